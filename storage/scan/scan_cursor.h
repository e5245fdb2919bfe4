// ScanCursor: the entries of an SSTable or of a memtable within an interval of tokens, in the form
// that data blocks have (sstable/entry.h). It is used like sstable::TableScan.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "sstable/table_scan.h"
#include "storage/memtable/memtable.h"

namespace tholos::storage {

// Confined to the shard that scans. A memtable's entries are copied in batches, so writes may go on meanwhile.
class ScanCursor {
 public:
  // This many bytes behind the end of key() are readable.
  static constexpr size_t kSlackBytes = 8;
  static_assert(kSlackBytes <= sstable::TableScan::kSlackBytes);

  ScanCursor(std::shared_ptr<const sstable::SSTable> table, sstable::TokenInterval interval,
             uint64_t read_ahead_bytes_max);
  ScanCursor(std::shared_ptr<const Memtable> memtable, sstable::TokenInterval interval);
  ScanCursor(const ScanCursor&) = delete;
  ScanCursor& operator=(const ScanCursor&) = delete;

  // It comes before the first TryNext.
  void Open();
  // False: Load must be awaited, and TryNext called again.
  [[gnu::always_inline]] bool TryNext() {
    if (!file_.has_value()) return NextInMemtable();
    if (!file_->TryNext()) return false;
    valid_ = file_->valid();
    key_ = file_->key();
    value_ = file_->value();
    return true;
  }
  base::Task<absl::Status> Load();
  // Frees the buffers of a cursor that has reached its end.
  void Close();

  // No entry has a smaller token.
  data::Token first_token() const { return first_token_; }
  bool valid() const { return valid_; }
  std::string_view key() const { return key_; }
  std::string_view value() const { return value_; }
  // Adds file and block to an error about the present entry.
  absl::Status Locate(const absl::Status& error) const;

  // Its rows must be decoded.
  bool may_have_dropped_cells = false;

 private:
  bool NextInMemtable();
  void FillBatch();
  void CopyHeader(const Memtable::Partition& partition);
  // False if the partition is so large that the batch ends inside it.
  bool CopyRows(const Memtable::Partition& partition);
  void CopyEntry(std::string_view suffix, std::string_view value);

  const data::Token first_token_;
  std::shared_ptr<const sstable::SSTable> unopened_;
  std::optional<sstable::TableScan> file_;
  uint64_t loads_ = 0;
  uint64_t read_ahead_bytes_ = 0;
  bool valid_ = false;
  std::string_view key_;
  std::string_view value_;

  std::shared_ptr<const Memtable> memtable_;
  data::Token last_ = 0;
  data::DecoratedKey partition_;          // The next batch begins here or behind it.
  std::optional<std::string> resume_at_;  // The clustering key, if partition_ was begun.
  std::string prefix_;                    // Of the entry keys of partition_.
  std::string merged_;                    // The body of a row with layers.
  // Entries up to `filled_`: the lengths of key and value (4 bytes each), the key, and the value.
  std::string batch_;
  size_t filled_ = 0;
  size_t read_ = 0;
};

}  // namespace tholos::storage
