// KeptBytes: memory for the values and paths that a write computes, so that it can refer to them like to those of its request.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tholos::cql {

// The views stay valid until Clear, also if it is moved.
class KeptBytes {
 public:
  KeptBytes() = default;
  KeptBytes(KeptBytes&&) = default;
  KeptBytes& operator=(KeptBytes&&) = default;

  std::string_view Copy(std::string_view bytes) {
    if (chunk_.capacity() - chunk_.size() < bytes.size()) {
      if (!chunk_.empty()) full_chunks_.push_back(std::exchange(chunk_, {}));
      chunk_.reserve(std::max(bytes.size(), kChunkBytes));
    }
    chunk_.insert(chunk_.end(), bytes.begin(), bytes.end());
    return {chunk_.end() - static_cast<ptrdiff_t>(bytes.size()), chunk_.end()};
  }
  std::string_view Keep(std::string bytes) {
    // A short string has its bytes inside itself, and they would move with it.
    return bytes.size() < kChunkBytes / 4 ? Copy(bytes) : large_.emplace_back(std::move(bytes));
  }
  // One chunk stays for the next use.
  void Clear() {
    chunk_.clear();
    if (chunk_.capacity() > kChunkBytes) chunk_ = std::vector<char>();
    if (!full_chunks_.empty()) full_chunks_ = decltype(full_chunks_)();
    if (!large_.empty()) large_ = decltype(large_)();
  }

 private:
  static constexpr size_t kChunkBytes = 512;
  std::vector<char> chunk_;
  std::vector<std::vector<char>> full_chunks_;
  std::vector<std::string> large_;
};

}  // namespace tholos::cql
