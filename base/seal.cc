#include "base/seal.h"

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/strings.h"

namespace tholos::base {
namespace {

constexpr size_t kSealMagicBytes = 8;
constexpr size_t kSealHeaderBytes = kSealMagicBytes + 4;
constexpr size_t kSealChecksumBytes = 8;

}  // namespace

std::string Seal(std::string_view magic, uint32_t version, std::string_view body) {
  THOLOS_CHECK(magic.size() == kSealMagicBytes);
  std::string bytes(magic);
  PutFixed32(&bytes, version);
  bytes += body;
  PutFixed64(&bytes, Checksum64(bytes));
  return bytes;
}

absl::StatusOr<Unsealed> Unseal(std::string_view bytes, std::string_view magic,
                                uint32_t oldest_version, uint32_t newest_version) {
  if (bytes.size() < kSealHeaderBytes + kSealChecksumBytes)
    return absl::DataLossError(StrCat("cut off at ", bytes.size(), " bytes"));
  if (!bytes.starts_with(magic)) return absl::DataLossError(StrCat("does not begin with ", magic));
  const std::string_view covered = bytes.substr(0, bytes.size() - kSealChecksumBytes);
  if (LoadFixed64(bytes.data() + covered.size()) != Checksum64(covered))
    return absl::DataLossError("checksum mismatch");
  const uint32_t version = LoadFixed32(covered.data() + kSealMagicBytes);
  if (version < oldest_version || version > newest_version) {
    return absl::FailedPreconditionError(StrCat("format version ", version, ", this release reads ",
                                                oldest_version, " to ", newest_version));
  }
  return Unsealed{version, covered.substr(kSealHeaderBytes)};
}

}  // namespace tholos::base
