#include "storage/scan/scan_cursor.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/coding.h"
#include "base/strings.h"
#include "sstable/entry.h"

namespace tholos::storage {
namespace {

// A partition of up to this size is copied in one piece, so a write to it is seen whole or not at all.
constexpr size_t kScanBatchBytes = 16 << 10;
// A step leaves half of this unused in each SSTable. Larger reads would also miss the CPU's caches.
constexpr uint64_t kScanReadAheadBytes = 64 << 10;

// Items lie in the arena in the order of their writes, so each is a cache miss. This requests them a few
// places before they are read.
template <typename Item>
class ItemPrefetcher {
 public:
  using Place = PrefixTree<Item>::Place;
  ItemPrefetcher(const PrefixTree<Item>& tree, Place first) : tree_(tree), ahead_(first) {
    for (int i = 0; i < kDistance; ++i) Advance();
  }
  void Advance() {
    if (ahead_.at_end()) return;
    Prefetch(ahead_.item(), kItemBytes);
    ahead_ = tree_.Next(ahead_);
  }

 private:
  static constexpr int kDistance = 12;
  static constexpr size_t kItemBytes = 96;
  const PrefixTree<Item>& tree_;
  Place ahead_;
};

}  // namespace

ScanCursor::ScanCursor(std::shared_ptr<const sstable::SSTable> table,
                       sstable::TokenInterval interval, uint64_t read_ahead_bytes_max)
    : first_token_(std::max(interval.first, table->metadata().statistics.first_key.token)),
      unopened_(std::move(table)),
      read_ahead_bytes_(std::min(read_ahead_bytes_max, kScanReadAheadBytes)),
      last_(interval.last) {}

ScanCursor::ScanCursor(std::shared_ptr<const Memtable> memtable, sstable::TokenInterval interval)
    : first_token_(interval.first),
      memtable_(std::move(memtable)),
      last_(interval.last),
      partition_{interval.first, ""} {}

void ScanCursor::Open() {
  if (unopened_ != nullptr)
    file_.emplace(std::move(unopened_), sstable::TokenInterval{first_token_, last_});
}

// A step over many shards needs only a few blocks of each SSTable, and would waste most of what it read ahead.
base::Task<absl::Status> ScanCursor::Load() {
  constexpr uint64_t kSingleBlocks = 12;
  file_->set_read_ahead_bytes(loads_++ < kSingleBlocks ? 0 : read_ahead_bytes_);
  return file_->Load();
}

void ScanCursor::Close() {
  file_.reset();
  memtable_.reset();
  std::string().swap(batch_);
}

absl::Status ScanCursor::Locate(const absl::Status& error) const {
  return file_.has_value() ? file_->Corrupt(base::ToStd(error.message())) : error;
}

bool ScanCursor::NextInMemtable() {
  if (read_ == filled_) FillBatch();
  valid_ = read_ < filled_;
  if (!valid_) return true;
  const char* const entry = batch_.data() + read_;
  key_ = {entry + 8, base::LoadFixed32(entry)};
  value_ = {key_.end(), base::LoadFixed32(entry + 4)};
  read_ += 8 + key_.size() + value_.size();
  return true;
}

void ScanCursor::FillBatch() {
  read_ = filled_ = 0;
  const base::MutexLock lock(&memtable_->mutex());
  const Memtable::Partitions& all = memtable_->partitions();
  auto place = all.LowerBound(Memtable::KeyOf(partition_.token, partition_.key));
  ItemPrefetcher prefetcher(all, place);
  for (; !place.at_end() && filled_ < kScanBatchBytes; place = all.Next(place)) {
    const data::Token token = Memtable::TokenOf(place.prefix());
    if (token > last_) break;
    prefetcher.Advance();
    partition_.token = token;
    partition_.key.assign(place.item()->key());
    if (!resume_at_.has_value()) CopyHeader(*place.item());
    if (!CopyRows(*place.item())) break;
    resume_at_.reset();
    partition_.key.push_back('\0');
  }
}

void ScanCursor::CopyHeader(const Memtable::Partition& partition) {
  prefix_.clear();
  sstable::AppendPartitionPrefix(partition_.token, partition_.key, &prefix_);
  data::PartitionHeader header;
  if (const Memtable::Contents* contents = partition.contents()) {
    header.deletion = contents->deletion;
    if (contents->static_row != nullptr) contents->static_row->Decode(&header.static_row.emplace());
  }
  std::string value;
  sstable::EncodeHeader(header, &value);
  CopyEntry({&sstable::kHeaderKind, 1}, value);
  prefix_.push_back(sstable::kRowKind);
}

// A tombstone that arrives between two batches removes rows and range tombstones. The second batch
// therefore begins with the deletion in effect, or what those shadowed in SSTables would come back.
bool ScanCursor::CopyRows(const Memtable::Partition& partition) {
  const Memtable::Contents* contents = partition.contents();
  if (contents == nullptr) {
    if (const Memtable::Row* row = partition.only_row()) CopyEntry(row->key(), row->Body(&merged_));
    return true;
  }
  const std::string from = resume_at_.value_or("");
  const size_t batch_end = filled_ + kScanBatchBytes;
  const RangeDeletions::Changes& changes = contents->ranges.changes();
  auto change = changes.upper_bound(from);
  auto row = contents->rows.LowerBound(Memtable::KeyOf(from));
  ItemPrefetcher prefetcher(contents->rows, row);
  std::optional<std::string_view> change_at;
  if (contents->deletions != 0) change_at = from;
  while (change_at.has_value() || !row.at_end()) {
    const bool has_row = !row.at_end() && (!change_at || row.item()->key() <= *change_at);
    const std::string_view at = has_row ? row.item()->key() : *change_at;
    const std::string_view body = has_row ? row.item()->Body(&merged_) : std::string_view();
    if (change_at == at) {
      std::string value;
      sstable::EncodeChange(data::Reconcile(contents->ranges.At(at), contents->deletion), &value);
      CopyEntry(at, value.append(body));
      change_at.reset();
      if (change != changes.end()) change_at = (change++)->first;
    } else {
      CopyEntry(at, body);
    }
    if (has_row) {
      row = contents->rows.Next(row);
      prefetcher.Advance();
    }
    if (filled_ >= batch_end) {
      resume_at_ = data::Behind(at);
      return false;
    }
  }
  return true;
}

// The entry's key is prefix_ and `suffix`.
inline void ScanCursor::CopyEntry(std::string_view suffix, std::string_view value) {
  const uint32_t lengths[] = {static_cast<uint32_t>(prefix_.size() + suffix.size()),
                              static_cast<uint32_t>(value.size())};
  const size_t end = filled_ + sizeof(lengths) + lengths[0] + lengths[1];
  if (batch_.size() < end + kSlackBytes) batch_.resize(end + kSlackBytes + (4 << 10));
  char* to = batch_.data() + filled_;
  std::memcpy(to, lengths, sizeof(lengths));
  to = std::copy_n(prefix_.data(), prefix_.size(), to + sizeof(lengths));
  // Unlike std::ranges::copy, std::copy_n compiles to memmove.
  std::copy_n(value.begin(), value.size(), std::copy_n(suffix.begin(), suffix.size(), to));
  filled_ = end;
}

}  // namespace tholos::storage
