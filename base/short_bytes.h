// Copying and comparing keys and values, most of which are shorter than a call into the C library is worth.
#pragma once

#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>

namespace tholos::base {

// Returns the end of the copy. It touches no byte outside the two ranges, which must not overlap.
[[gnu::always_inline]] inline char* CopyShort(std::string_view bytes, char* to) {
  const char* const from = bytes.begin();
  const size_t size = bytes.size();
  // Two moves of a fixed width cover all sizes from that width to twice as much.
  const auto copy_ends = [=]<size_t kWidth>() {
    std::memcpy(to, from, kWidth);
    std::memcpy(to + size - kWidth, from + size - kWidth, kWidth);
  };
  if (size > 32) {
    std::memcpy(to, from, size);
  } else if (size >= 16) {
    copy_ends.operator()<16>();
  } else if (size >= 8) {
    copy_ends.operator()<8>();
  } else if (size >= 4) {
    copy_ends.operator()<4>();
  } else if (size > 0) {
    copy_ends.operator()<1>();
    to[size / 2] = from[size / 2];
  }
  return to + size;
}

// The same as `*to = bytes`, which must lie outside of it. It is faster where one value follows another of its size.
[[gnu::always_inline]] inline void AssignShort(std::string_view bytes, std::string* to) {
  if (to->size() == bytes.size()) {
    CopyShort(bytes, to->data());
  } else {
    to->assign(bytes);
  }
}

// The same as `a < b`. It is faster where they mostly differ in their first bytes.
[[gnu::always_inline]] inline bool IsShortBefore(std::string_view a, std::string_view b) {
  if (a.empty() || b.empty() || a[0] == b[0]) return a < b;
  return static_cast<unsigned char>(a[0]) < static_cast<unsigned char>(b[0]);
}

}  // namespace tholos::base
