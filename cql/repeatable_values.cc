#include "cql/repeatable_values.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <bit>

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

// Nodes of all releases must agree on it. EVP_Digest allocates and wipes a context, which costs more than hashing one block.
base::Uuid RepeatableValues::Hash(uint64_t number) const {
  static_assert(std::endian::native == std::endian::little);
  const std::array<uint64_t, 2> numbers = {static_cast<uint64_t>(micros_), number};
  std::array<uint8_t, SHA256_DIGEST_LENGTH> digest{};
  SHA256_CTX context;
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  THOLOS_CHECK(SHA256_Init(&context) == 1 &&
               SHA256_Update(&context, id_.bytes.data(), id_.bytes.size()) == 1 &&
               SHA256_Update(&context, numbers.data(), sizeof(numbers)) == 1 &&
               SHA256_Final(digest.data(), &context) == 1);
#pragma GCC diagnostic pop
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
