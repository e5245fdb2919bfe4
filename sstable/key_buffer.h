// KeyBuffer: an entry key that is put together again for each entry. Most keys need no allocation.
#pragma once

#include <cstddef>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "base/short_bytes.h"

namespace tholos::sstable {

class KeyBuffer {
 public:
  std::string_view view() const { return {bytes_.data(), size_}; }
  size_t size() const { return size_; }
  void Clear() { size_ = 0; }
  // Keeps the first `kept` bytes and appends `rest`, which is no part of this buffer.
  void Replace(size_t kept, std::string_view rest) {
    size_ = kept + rest.size();
    if (size_ > bytes_.size()) bytes_.resize(size_);
    base::CopyShort(rest, bytes_.data() + kept);
  }
  void Assign(std::string_view key) { Replace(0, key); }
  void Append(std::string_view rest) { Replace(size_, rest); }

 private:
  static constexpr size_t kInlineBytes = 56;
  absl::InlinedVector<char, kInlineBytes> bytes_ =
      absl::InlinedVector<char, kInlineBytes>(kInlineBytes);
  size_t size_ = 0;
};

}  // namespace tholos::sstable
