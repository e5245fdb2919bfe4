#include "sstable/table_cursor.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/entry.h"

namespace tholos::sstable {
namespace {
// Read-ahead doubles from this size on, so a short scan reads at most twice what it uses.
constexpr uint64_t kReadAheadBytesMin = 32 << 10;
}  // namespace

TableCursor::TableCursor(std::shared_ptr<const SSTable> table, ReadPattern pattern,
                         uint64_t read_ahead_bytes_max)
    : table_(std::move(table)),
      pattern_(pattern),
      read_ahead_bytes_max_(read_ahead_bytes_max),
      root_(table_->root_) {}

void TableCursor::BeginSeek(Move move, std::string_view key) {
  move_ = move;
  seeks_ = true;
  target_.Assign(key);
}

bool TableCursor::TrySeekAtOrAfter(std::string_view key) {
  if (SeekInBlock(key)) return true;
  BeginSeek(Move::kSeekAtOrAfter, key);
  return Continue();
}

bool TableCursor::TrySeekBefore(std::string_view key) {
  if (SeekInBlock(key)) return data_.cursor.Previous();
  BeginSeek(Move::kSeekBefore, key);
  return Continue();
}

bool TableCursor::TrySeekAtOrBefore(std::string_view key) {
  if (valid() && data_.cursor.key() == key) return true;
  if (SeekInBlock(key)) return data_.cursor.key() == key || data_.cursor.Previous();
  BeginSeek(Move::kSeekAtOrBefore, key);
  return Continue();
}

// A row is mostly in the block of its partition's header. If it is, then the cursor is on the first
// entry >= key, and there is one before it.
bool TableCursor::SeekInBlock(std::string_view key) {
  if (!valid() || data_.cursor.key() >= key) return false;
  data_.cursor.SeekAtOrAfter(key);
  return valid();
}

bool TableCursor::TryNextBlock() {
  seeks_ = false;
  return EnterNextBlock();
}

bool TableCursor::EnterNextBlock() {
  move_ = Move::kNextBlock;
  stage_ = Stage::kStep;
  return Continue();
}

bool TableCursor::TryPreviousBlock() {
  seeks_ = false;
  move_ = Move::kPreviousBlock;
  stage_ = Stage::kStep;
  return Continue();
}

bool TableCursor::Continue() {
  switch (move_) {
    case Move::kSeekAtOrAfter:
      return ContinueSeekAtOrAfter();
    case Move::kSeekBefore:
      return ContinueSeekBefore(&BlockCursor::SeekBefore);
    case Move::kSeekAtOrBefore:
      return ContinueSeekBefore(&BlockCursor::SeekAtOrBefore);
    case Move::kNextBlock:
      return ContinueNextBlock();
    case Move::kPreviousBlock:
      return ContinuePreviousBlock();
  }
  return true;
}

bool TableCursor::ContinueSeekAtOrAfter() {
  root_.SeekAtOrBefore(target_.view());
  if (!root_.valid() && !root_.Next()) return true;  // no entries at all
  if (!Load(root_, &page_)) return false;
  page_.cursor.SeekAtOrBefore(target_.view());
  if (!page_.cursor.valid() && !page_.cursor.Next()) return Fail(page_, "empty");
  if (!Load(page_.cursor, &data_)) return false;
  data_.cursor.SeekAtOrAfter(target_.view());
  return data_.cursor.valid() || EnterNextBlock();
}

bool TableCursor::ContinueSeekBefore(void (BlockCursor::*seek)(std::string_view)) {
  (root_.*seek)(target_.view());
  if (!root_.valid()) {
    page_.cursor = {};
    data_.cursor = {};
    return true;
  }
  if (!Load(root_, &page_)) return false;
  (page_.cursor.*seek)(target_.view());
  if (!page_.cursor.valid()) return Fail(page_, "its first key is not the root's");
  if (!Load(page_.cursor, &data_)) return false;
  (data_.cursor.*seek)(target_.view());
  return data_.cursor.valid() || Fail(data_, "its first key is not the index's");
}

bool TableCursor::ContinueNextBlock() {
  if (stage_ == Stage::kStep) {
    if (page_.cursor.Next()) {
      stage_ = Stage::kData;
    } else if (root_.Next()) {
      stage_ = Stage::kPage;
    } else {
      return true;
    }
  }
  if (stage_ == Stage::kPage) {
    if (!Load(root_, &page_)) return false;
    page_.cursor.ToBeforeFirst();
    if (!page_.cursor.Next()) return Fail(page_, "empty");
    stage_ = Stage::kData;
  }
  if (!Load(page_.cursor, &data_)) return false;
  data_.cursor.ToBeforeFirst();
  return data_.cursor.Next() || Fail(data_, "empty");
}

bool TableCursor::ContinuePreviousBlock() {
  if (stage_ == Stage::kStep) {
    if (page_.cursor.Previous()) {
      stage_ = Stage::kData;
    } else if (root_.Previous()) {
      stage_ = Stage::kPage;
    } else {
      return true;
    }
  }
  if (stage_ == Stage::kPage) {
    if (!Load(root_, &page_)) return false;
    page_.cursor.ToBehindLast();
    if (!page_.cursor.Previous()) return Fail(page_, "empty");
    stage_ = Stage::kData;
  }
  if (!Load(page_.cursor, &data_)) return false;
  data_.cursor.ToBehindLast();
  return data_.cursor.Previous() || Fail(data_, "empty");
}

bool TableCursor::Load(const BlockCursor& index, Slot* slot) {
  const absl::StatusOr<IndexEntry> entry = DecodeIndexEntry(index.value());
  if (!entry.ok()) {
    status_ = table_->Corrupt("index", 0, base::ToStd(entry.status().message()));
    return false;
  }
  const BlockHandle* handle = &entry->handle;
  if (slot->cursor.block() != nullptr && slot->handle == *handle) return true;
  std::shared_ptr<const Block> block;
  if (fetched_ != nullptr && missing_ == *handle) {
    block = std::exchange(fetched_, nullptr);
  } else if (table_->options_.cache != nullptr) {
    block = table_->options_.cache->Get(table_->footer_.file_id, handle->offset);
  }
  if (block == nullptr) {
    missing_ = *handle;
    missing_section_ = slot->section;
    if (!TryFetch()) return false;
    block = std::exchange(fetched_, nullptr);
  }
  slot->handle = *handle;
  slot->cursor = BlockCursor(std::move(block));
  return true;
}

bool TableCursor::Fail(const Slot& slot, std::string_view what) {
  status_ = table_->Corrupt(slot.section, slot.handle.offset, what);
  return false;
}

std::string_view TableCursor::indexed_header() const {
  const absl::StatusOr<IndexEntry> entry = DecodeIndexEntry(page_.cursor.value());
  return entry.ok() ? entry->header : std::string_view();
}

absl::Status TableCursor::Corrupt(std::string_view what) const {
  return table_->Corrupt(data_.section, data_.handle.offset, what);
}

base::Task<absl::Status> TableCursor::Complete() {
  while (status_.ok() && reading_.has_value()) {
    absl::StatusOr<std::string> bytes = co_await *std::move(reading_);
    reading_.reset();
    if (TakeRead(std::move(bytes)) && Continue()) break;
  }
  co_return status_;
}

// Seeks through short partitions go from one block to the next, like a scan.
bool TableCursor::ReadsAhead() const {
  if (!CachesMissing()) return true;
  return pattern_ == ReadPattern::kPaged && data_.cursor.block() != nullptr &&
         missing_.offset == data_.handle.end();
}

bool TableCursor::TryFetch() {
  if (missing_.end() > table_->footer_.body_bytes) {
    status_ =
        table_->Corrupt(missing_section_, missing_.offset, "the index points outside of the body");
    return false;
  }
  if (missing_.offset >= ahead_offset_ && missing_.end() <= ahead_offset_ + ahead_.size())
    return ParseMissing();
  uint64_t length = missing_.stored_bytes;
  if (ReadsAhead()) {
    const uint64_t rest = table_->footer_.body_bytes - missing_.offset;
    const uint64_t wanted = std::max<uint64_t>(2 * ahead_.size(), kReadAheadBytesMin);
    length = std::max(length, std::min({rest, wanted, read_ahead_bytes_max_}));
  }
  base::Task<absl::StatusOr<std::string>> read = table_->ReadFrom(missing_, length);
  if (auto bytes = read.TakeReady()) return TakeRead(*std::move(bytes));
  reading_.emplace(std::move(read));
  return false;
}

bool TableCursor::TakeRead(absl::StatusOr<std::string> bytes) {
  status_ = bytes.status();
  if (!bytes.ok()) return false;
  ahead_ = *std::move(bytes);
  ahead_offset_ = missing_.offset;
  const bool parsed = ParseMissing();
  if (ahead_.size() <= missing_.stored_bytes) std::string().swap(ahead_);
  return parsed;
}

// A file that is cut short gives fewer bytes than the block has.
bool TableCursor::ParseMissing() {
  absl::StatusOr<std::shared_ptr<const Block>> block = table_->ParseBlock(
      std::string_view(ahead_).substr(missing_.offset - ahead_offset_, missing_.stored_bytes),
      missing_, missing_section_);
  status_ = block.status();
  if (!block.ok()) return false;
  fetched_ = *std::move(block);
  if (CachesMissing() && table_->options_.cache != nullptr)
    table_->options_.cache->Put(table_->footer_.file_id, missing_.offset, fetched_);
  return true;
}

}  // namespace tholos::sstable
