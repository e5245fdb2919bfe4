#include "storage/memtable/memtable.h"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "data/row_parts.h"

namespace tholos::storage {
namespace {

// Gives `merge` what `covering` and the update's own tombstones leave of it, if they leave anything.
void WithUncovered(const data::RowView& update, const data::Deletion& covering, auto merge) {
  if (update.empty) return;
  if (!update.may_shadow_itself && !covering.Covers(update.min_timestamp)) return merge(update);
  data::RowParts parts;
  data::ViewRowBody(update.body, &parts);
  data::ApplyDeletion(&parts, covering);
  if (parts.IsEmpty()) return;
  std::string body;
  data::EncodeRowBody(parts, &body);
  base::Reader in(body);
  data::RowView left = data::TakeRowBodyView(&in);
  left.clustering = update.clustering;
  merge(left);
}

}  // namespace

TreeKey Memtable::KeyOf(std::string_view clustering) {
  if (clustering.size() >= 8) return {base::LoadBigEndian64(clustering.data()), clustering};
  char bytes[8] = {};
  std::copy(clustering.begin(), clustering.end(), bytes);
  return {base::LoadBigEndian64(bytes), clustering};
}

bool Memtable::HasPartition(const data::DecoratedKey& key) const {
  const base::MutexLock lock(&mutex_);
  return !partitions_.Find(KeyOf(key.token, key.key)).at_end();
}

// Partitions -------------------------------------------------------------------------------------

Memtable::Partition* Memtable::FindOrMake(const data::MutationView& update, const Hint* hint) {
  if (hint != nullptr && hint->changes == changes_ && !hint->place.at_end()) {
    return hint->place.item();
  }
  const auto make = [&] {
    auto* partition = reinterpret_cast<Partition*>(
        arena_.Allocate(offsetof(Partition, bytes_) + update.key().size()));
    partition->pointer_ = 0;
    partition->key_bytes_ = static_cast<uint16_t>(update.key().size());
    std::memcpy(partition->bytes_, update.key().data(), update.key().size());
    return partition;
  };
  const auto found = partitions_.FindOrInsert(arena_, KeyOf(update.token(), update.key()), make);
  changes_ += found.inserted;
  return found.place.item();
}

Memtable::Contents& Memtable::ContentsOf(Partition& partition) {
  if (Contents* contents = partition.contents(); contents != nullptr) return *contents;
  Contents& contents = contents_.emplace_back();
  contents_bytes_ += sizeof(Contents);
  if (Row* row = partition.only_row(); row != nullptr) {
    contents.rows.FindOrInsert(arena_, KeyOf(row->key()), [row] { return row; });
    ++changes_;
  }
  partition.pointer_ = reinterpret_cast<uintptr_t>(&contents) | Partition::kContents;
  return contents;
}

void Memtable::Apply(const data::MutationView& update, LogPosition position, const Hint* hint) {
  const base::MutexLock lock(&mutex_);
  if (!first_position_.has_value() || position < *first_position_) first_position_ = position;
  Partition& partition = *FindOrMake(update, hint);
  for (Observer* observer : observers_) observer->BeforeWrite(partition);
  if (!update.deletion().live()) ApplyDeletion(ContentsOf(partition), update.deletion());
  if (update.static_row().has_value()) ApplyStatic(ContentsOf(partition), *update.static_row());
  if (update.has_range_tombstones()) {
    for (const data::RangeTombstone& each : update.range_tombstones()) {
      ApplyRange(ContentsOf(partition), each);
    }
  }
  update.ForEachRow([&](const data::RowView& row) { ApplyRow(partition, row); });
}

void Memtable::ApplyDeletion(Contents& contents, const data::Deletion& deletion) {
  NoteTimes(deletion.timestamp, deletion.local_seconds);
  const data::Deletion merged = data::Reconcile(contents.deletion, deletion);
  if (merged == contents.deletion) return;
  contents.deletion = merged;
  ++contents.deletions;
  if (contents.static_row != nullptr)
    contents.static_row = rows_.Covered(contents.static_row, merged);
  contents_bytes_ -= contents.ranges.bytes();
  contents.ranges.DropCovered(merged);
  contents_bytes_ += contents.ranges.bytes();
  CoverRows(contents, data::Slice(), merged);
}

void Memtable::ApplyRange(Contents& contents, const data::RangeTombstone& tombstone) {
  NoteTimes(tombstone.deletion.timestamp, tombstone.deletion.local_seconds);
  if (contents.deletion.Covers(tombstone.deletion.timestamp)) return;
  ++contents.deletions;
  contents_bytes_ -= contents.ranges.bytes();
  contents.ranges.Add(tombstone.range, tombstone.deletion);
  contents_bytes_ += contents.ranges.bytes();
  CoverRows(contents, tombstone.range, tombstone.deletion);
}

void Memtable::CoverRows(Contents& contents, const data::Slice& range,
                         const data::Deletion& deletion) {
  Rows& rows = contents.rows;
  Rows::Place place = rows.LowerBound(KeyOf(range.lower));
  while (!place.at_end() && range.Contains(place.item()->key())) {
    if (Row* row = rows_.Covered(place.item(), deletion); row != nullptr) {
      place.Replace(row);
      place = rows.Next(place);
    } else {
      place = rows.Erase(place);
      ++changes_;
    }
  }
}

void Memtable::NoteTimes(const data::RowView& update) {
  if (update.empty) return;
  NoteTimes(update.min_timestamp, update.min_local_seconds);
  max_timestamp_ = std::max(max_timestamp_, update.max_timestamp);
  if (latest_expiry_ == data::kNoExpiry) return;
  if (update.timeless || update.cells_follow_liveness) {
    latest_expiry_ = std::max(latest_expiry_, update.min_expiry);
    return;
  }
  data::RowParts parts;
  data::ViewRowBody(update.body, &parts);
  if (!parts.liveness.empty()) latest_expiry_ = std::max(latest_expiry_, parts.liveness.expires_at);
  for (const data::CellView& cell : parts.cells) {
    if (!cell.tombstone)
      latest_expiry_ =
          std::max(latest_expiry_, cell.expiring() ? cell.local_seconds : data::kNoExpiry);
  }
}

void Memtable::ApplyStatic(Contents& contents, const data::RowView& update) {
  NoteTimes(update);
  WithUncovered(update, contents.deletion,
                [&](const data::RowView& left) { MergeStatic(contents, left); });
}

void Memtable::MergeStatic(Contents& contents, const data::RowView& update) {
  if (contents.static_row != nullptr) {
    contents.static_row = rows_.Merged(contents.static_row, update);
  } else {
    contents.static_row = rows_.New("", update.body);
  }
}

void Memtable::ApplyRow(Partition& partition, const data::RowView& update) {
  NoteTimes(update);
  data::Deletion covering;
  if (const Contents* contents = partition.contents(); contents != nullptr) {
    if (!contents->ranges.empty()) covering = contents->ranges.At(update.clustering);
    if (covering.live()) covering = contents->deletion;
  }
  WithUncovered(update, covering, [&](const data::RowView& left) { MergeRow(partition, left); });
}

void Memtable::MergeRow(Partition& partition, const data::RowView& update) {
  if (partition.pointer_ == 0) {
    partition.pointer_ = reinterpret_cast<uintptr_t>(rows_.New(update.clustering, update.body));
    ++changes_;
    return;
  }
  if (Row* row = partition.only_row(); row != nullptr && row->key() == update.clustering) {
    partition.pointer_ = reinterpret_cast<uintptr_t>(rows_.Merged(row, update));
    return;
  }
  Rows& rows = ContentsOf(partition).rows;
  const auto make = [&] { return rows_.New(update.clustering, update.body); };
  Rows::Found found = rows.FindOrInsert(arena_, KeyOf(update.clustering), make);
  if (!found.inserted) found.place.Replace(rows_.Merged(found.place.item(), update));
  changes_ += found.inserted;
}

}  // namespace tholos::storage
