// Between std::string_view, which our interfaces use, and absl::string_view: Debian builds Abseil
// for C++14, so the two are different types there and only conversions written out work.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace tholos::base {

inline absl::string_view ToAbsl(std::string_view s) { return {s.data(), s.size()}; }
inline std::string_view ToStd(absl::string_view s) { return {s.data(), s.size()}; }

namespace internal {
template <typename T>
decltype(auto) StrCatPiece(const T& piece) {
  if constexpr (std::is_same_v<T, std::string_view>) {
    return ToAbsl(piece);
  } else {
    return (piece);
  }
}
}  // namespace internal

// absl::StrCat and absl::StrAppend that also take std::string_view. They are not inlined, because each piece takes code and
// 48 bytes of stack.
template <typename... Pieces>
[[gnu::noinline]] std::string StrCat(const Pieces&... pieces) {
  return absl::StrCat(internal::StrCatPiece(pieces)...);
}
template <typename... Pieces>
[[gnu::noinline]] void StrAppend(std::string* out, const Pieces&... pieces) {
  absl::StrAppend(out, internal::StrCatPiece(pieces)...);
}

}  // namespace tholos::base
