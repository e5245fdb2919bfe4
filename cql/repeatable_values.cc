#include "cql/repeatable_values.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <string>

#include "base/check.h"
#include "base/coding.h"

namespace tholos::cql {

std::optional<RepeatableValues> RepeatableValues::Of(const std::optional<base::Uuid>& id,
                                                     int64_t micros) {
  constexpr int64_t kYear2010 = 1'262'304'001'000'000;
  constexpr int64_t kYear2400 = 13'569'465'600'000'000;
  if (!id.has_value() || micros < kYear2010 || micros > kYear2400) return std::nullopt;
  return RepeatableValues(*id, micros);
}

// Nodes of all releases must agree on it.
base::Uuid RepeatableValues::Hash(uint64_t number) const {
  static const EVP_MD* const kSha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  std::string input(id_.AsBytes());
  base::PutFixed64(&input, static_cast<uint64_t>(micros_));
  base::PutFixed64(&input, number);
  std::array<uint8_t, EVP_MAX_MD_SIZE> digest{};
  THOLOS_CHECK(EVP_Digest(input.data(), input.size(), digest.data(), nullptr, kSha256, nullptr) ==
               1);
  base::Uuid hash;
  std::copy_n(digest.begin(), hash.bytes.size(), hash.bytes.begin());
  return hash;
}

base::Uuid RepeatableValues::NextUuid() {
  base::Uuid uuid = Hash(++uuids_);
  uuid.bytes[6] = (uuid.bytes[6] & 0x0F) | 0x40;
  uuid.bytes[8] = (uuid.bytes[8] & 0x3F) | 0x80;
  return uuid;
}

base::Uuid RepeatableValues::NextTimeUuid() {
  if (!time_uuids_.has_value()) {
    const base::Uuid hash = Hash(0);
    time_uuids_.emplace(base::LoadFixed64(&hash.AsBytes().front()));
  }
  return time_uuids_->Next(micros_);
}

}  // namespace tholos::cql
