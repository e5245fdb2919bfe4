// TableScan: all entries of a table, or of one interval of its tokens, in order and once: what a
// compaction reads. The stored bytes pass in large reads, each block is checked and decompressed
// into the same memory, and an entry is taken apart when it is reached; nothing is cached.
//
//   TableScan scan(table, interval);
//   while (true) {
//     if (!scan.TryNext()) THOLOS_CO_RETURN_IF_ERROR(co_await scan.Load());
//     ...                                 // TryNext again after a Load
//     if (!scan.valid()) break;
//     use(scan.key(), scan.value());      // until the next call
//   }
#pragma once

#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/coding.h"
#include "sstable/block.h"
#include "sstable/compaction/token_interval.h"
#include "sstable/format.h"
#include "sstable/reader.h"

namespace tholos::sstable {

class TableScan {
 public:
  // This many bytes behind the end of key() are readable. Their values are unspecified.
  static constexpr size_t kSlackBytes = 32;

  TableScan(std::shared_ptr<const SSTable> table, TokenInterval interval,
            uint64_t read_ahead_bytes = 512 << 10);

  // To the first entry, then each time to the next one, or to the end. False: the next block must
  // be loaded first, or the current one is damaged, which Load() then says.
  bool TryNext() { return TryShortEntry() || TryAnyEntry(); }
  base::Task<absl::Status> Load();
  void set_read_ahead_bytes(uint64_t bytes) { read_ahead_bytes_ = bytes; }

  bool valid() const { return valid_; }
  std::string_view key() const { return {key_.data(), key_size_}; }
  std::string_view value() const { return value_; }
  // The first 8 bytes of the key, as a number of the same order: the token.
  uint64_t head() const { return head_; }

  // What is wrong with the current entry's block, as an error that names it.
  absl::Status Corrupt(std::string_view what) const;

 private:
  // A token, an escaped empty key, and the kind.
  static constexpr size_t kKeyBytesMin = 8 + 2 + 1;

  bool TryShortEntry();
  bool TryAnyEntry();
  bool Fail(std::string_view what);
  bool TakeEntry();
  base::Task<absl::Status> NextBlock();
  base::Task<absl::Status> NextPage();
  absl::Status Unseal(std::string_view stored);
  absl::Status StartBlock(size_t payload_bytes);
  base::Task<absl::StatusOr<std::string_view>> ReadStored(BlockHandle handle);

  const std::shared_ptr<const SSTable> table_;
  const uint64_t last_head_;
  uint64_t read_ahead_bytes_;
  const std::string start_;  // of entry keys
  absl::Status status_;
  bool ended_ = false;

  BlockCursor root_;
  BlockCursor page_;
  BlockHandle block_;    // of the open data block
  std::string payload_;  // its contents, and at least kSlackBytes more
  const char* next_ = nullptr;
  const char* entries_end_ = nullptr;

  bool valid_ = false;
  std::string key_;  // has room for every key of a short entry, and kSlackBytes more
  size_t key_size_ = 0;
  std::string_view value_;
  uint64_t head_ = 0;

  // Stored bytes of the file from ahead_offset_ on.
  uint64_t ahead_offset_ = 0;
  std::string ahead_;
};

// Takes an entry whose three lengths have one byte each, with one copy of a fixed size. Returns false,
// having done nothing, for any other entry.
inline bool TableScan::TryShortEntry() {
  if (!valid_ || next_ == entries_end_) return false;
  const uint32_t lengths = base::LoadFixed32(next_);
  const size_t shared = lengths & 0xFF;
  const size_t unshared = lengths >> 8 & 0xFF;
  const size_t value_size = lengths >> 16 & 0xFF;
  if ((lengths & 0x808080) != 0 || unshared > kSlackBytes || shared > key_size_ ||
      shared + unshared < kKeyBytesMin ||
      3 + unshared + value_size > static_cast<size_t>(entries_end_ - next_)) [[unlikely]] {
    return false;
  }
  const char* const suffix = next_ + 3;
  char* const key = key_.data();
  std::memcpy(key + shared, suffix, kSlackBytes);
  key_size_ = shared + unshared;
  value_ = {suffix + unshared, value_size};
  next_ = suffix + unshared + value_size;
  head_ = base::LoadBigEndian64(key);
  if (head_ > last_head_) [[unlikely]] {
    valid_ = false;
    ended_ = true;
  }
  return true;
}

}  // namespace tholos::sstable
