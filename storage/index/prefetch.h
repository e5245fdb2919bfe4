// A search by a vector reads memory that no cache of the processor holds, and knows in advance which.
#pragma once

#include <cstddef>
#include <string_view>

namespace tholos::storage {

// Starts to load the bytes into the processor's cache, and does not wait for them.
inline void PrefetchBytes(std::string_view bytes) {
  constexpr size_t kLineBytes = 64;
  for (size_t at = 0; at < bytes.size(); at += kLineBytes) __builtin_prefetch(&bytes[at]);
  if (!bytes.empty()) __builtin_prefetch(&bytes.back());
}

}  // namespace tholos::storage
