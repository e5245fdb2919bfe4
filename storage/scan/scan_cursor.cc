#include "storage/scan/scan_cursor.h"

#include "base/strings.h"
#include "sstable/entry.h"

namespace tholos::storage {
namespace {

constexpr size_t kScanBatchBytes = 16 << 10;

}  // namespace

absl::Status ScanCursor::Locate(const absl::Status& error) const {
  return file_.has_value() ? file_->Corrupt(base::ToStd(error.message())) : error;
}

bool ScanCursor::NextInMemtable() {
  if (unread_.AtEnd()) FillBatch();
  valid_ = !unread_.AtEnd();
  if (!valid_) return true;
  key_ = unread_.Bytes();
  value_ = unread_.Bytes();
  return true;
}

void ScanCursor::FillBatch() {
  batch_.clear();
  const Memtable::Partitions& all = memtable_->partitions();
  auto place = all.LowerBound(Memtable::KeyOf(partition_.token, partition_.key));
  for (; !place.at_end() && batch_.size() < kScanBatchBytes; place = all.Next(place)) {
    const data::Token token = Memtable::TokenOf(place.prefix());
    if (token > last_) break;
    partition_.token = token;
    partition_.key.assign(place.item()->key());
    if (!resume_at_.has_value()) CopyHeader(*place.item());
    if (!CopyRows(*place.item())) break;
    resume_at_.reset();
    partition_.key.push_back('\0');
  }
  unread_ = base::Reader(batch_);
}

void ScanCursor::CopyHeader(const Memtable::Partition& partition) {
  prefix_.clear();
  sstable::AppendPartitionPrefix(partition_.token, partition_.key, &prefix_);
  base::PutVarint(&batch_, prefix_.size() + 1);
  batch_.append(prefix_).push_back(sstable::kHeaderKind);
  data::PartitionHeader header;
  if (const Memtable::Contents* contents = partition.contents()) {
    header.deletion = contents->deletion;
    if (contents->static_row != nullptr) contents->static_row->Decode(&header.static_row.emplace());
  }
  std::string value;
  sstable::EncodeHeader(header, &value);
  base::PutBytes(&batch_, value);
  prefix_.push_back(sstable::kRowKind);
}

// A tombstone that arrives between two batches removes rows and range tombstones. The second batch
// therefore begins with the deletion in effect, or what those shadowed in SSTables would come back.
bool ScanCursor::CopyRows(const Memtable::Partition& partition) {
  const Memtable::Contents* contents = partition.contents();
  if (contents == nullptr) {
    if (const Memtable::Row* row = partition.only_row())
      CopyEntry(row->key(), nullptr, row->body());
    return true;
  }
  const std::string from = resume_at_.value_or("");
  const RangeDeletions::Changes& changes = contents->ranges.changes();
  auto change = changes.upper_bound(from);
  auto row = contents->rows.LowerBound(Memtable::KeyOf(from));
  std::optional<std::string_view> change_at;
  if (contents->deletions != 0) change_at = from;
  while (change_at.has_value() || !row.at_end()) {
    const bool has_row = !row.at_end() && (!change_at || row.item()->key() <= *change_at);
    const std::string_view at = has_row ? row.item()->key() : *change_at;
    const std::string_view body = has_row ? row.item()->body() : std::string_view();
    if (change_at == at) {
      const data::Deletion deletion = data::Reconcile(contents->ranges.At(at), contents->deletion);
      CopyEntry(at, &deletion, body);
      change_at.reset();
      if (change != changes.end()) change_at = (change++)->first;
    } else {
      CopyEntry(at, nullptr, body);
    }
    if (has_row) row = contents->rows.Next(row);
    if (batch_.size() >= kScanBatchBytes) {
      resume_at_ = data::Behind(at);
      return false;
    }
  }
  return true;
}

void ScanCursor::CopyEntry(std::string_view clustering, const data::Deletion* change,
                           std::string_view body) {
  base::PutVarint(&batch_, prefix_.size() + clustering.size());
  batch_.append(prefix_).append(clustering);
  if (change == nullptr) return base::PutBytes(&batch_, body);
  std::string value;
  sstable::EncodeChange(*change, &value);
  base::PutBytes(&batch_, value.append(body));
}

}  // namespace tholos::storage
