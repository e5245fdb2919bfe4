// The frame around a small file or a header.
//
//     magic     8 bytes   which file it is
//     version   4 bytes   little-endian
//     body
//     checksum  8 bytes   Checksum64 of all before it, seeded with 0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace tholos::base {

std::string Seal(std::string_view magic, uint32_t version, std::string_view body);

struct Unsealed {
  uint32_t version = 0;
  std::string_view body;  // a part of the bytes
};

// kDataLoss if the bytes are damaged, and kFailedPrecondition if they have another version. The caller adds the file's name.
absl::StatusOr<Unsealed> Unseal(std::string_view bytes, std::string_view magic,
                                uint32_t oldest_version, uint32_t newest_version);

}  // namespace tholos::base
