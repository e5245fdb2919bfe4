// Abseil's function for this differs between its releases.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace tholos::base {

// `digits` is an even number of hexadecimal digits.
inline std::string BytesOfHex(std::string_view digits) {
  std::string bytes;
  for (size_t i = 0; i + 1 < digits.size(); i += 2) {
    uint8_t byte = 0;
    std::from_chars(&digits[i], &digits[i + 1] + 1, byte, 16);
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

}  // namespace tholos::base
