#include "watch/partition_read.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/status_macros.h"
#include "cql/analysis/clustering.h"
#include "replica/timestamp_source.h"

namespace tholos::watch {

using PartKind = storage::ChangedPart::Kind;

void PartitionRead::Add(Write write, std::vector<storage::ChangedPart> parts) {
  writes_.push_back(write);
  for (storage::ChangedPart& part : parts) {
    if (Change probe; part.kind == PartKind::kRange && !format_->SetBounds(part.rows, &probe))
      part.kind = PartKind::kPartition;
    if (part.kind == PartKind::kPartition && format_->table().clustering_size() == 0)
      part.kind = PartKind::kUpdate;
    if (part.kind == PartKind::kPartition) deleted_.emplace_back();
    if (part.kind == PartKind::kRange) deleted_.push_back(part.rows);
    if (part.kind <= PartKind::kUpdate) {
      rows_.push_back({std::move(part), write});
    } else {
      others_.push_back({std::move(part), write});
    }
  }
}

data::ReadCommand PartitionRead::NextCommand(int64_t now_seconds) const {
  std::vector<data::Slice> slices = deleted_;
  for (const Part& row : rows_)
    slices.push_back({row.changed.rows.lower, data::Behind(row.changed.rows.lower)});
  // No row of a table with static columns has the empty key.
  if (slices.empty()) slices.push_back({"", data::Behind("")});
  return {.table = format_->table().id,
          .key = key_,
          .slices = slices.size() == 1 && deleted_.empty() ? std::move(slices)
                                                           : cql::Union(std::move(slices)),
          .after = after_,
          .bytes_limit = 128 << 10,
          .now_seconds = now_seconds};
}

OrderedChange PartitionRead::Identified(Change change, const Part& part, bool shows_write) const {
  std::string all;
  all.reserve(120);
  all.append(format_->table().id.AsBytes());
  base::PutBytes(&all, key_.key);
  base::PutBytes(&all, part.changed.rows.lower);
  base::PutBytes(&all, part.changed.rows.upper);
  base::PutU8(&all, static_cast<uint8_t>(part.changed.kind));
  base::PutU8(&all, static_cast<uint8_t>(part.write.standing));
  // Hints can bring a failed write back, so each ring change may show it and undo it anew.
  // A replica may also have lost and regained its range since it reported the write.
  if (part.write.standing != Standing::kFinal || (part.write.predates_ring && !shows_write))
    base::PutVarint(&all, part.write.ring_epoch);
  base::PutSignedVarint(&all, part.changed.timestamp);
  base::PutFixed64(&all, part.changed.content_hash);
  const base::Hash128 id = base::ContentHash128(all);
  base::PutFixed64(&change.id, id.high);
  base::PutFixed64(&change.id, id.low);
  change.timestamp = part.changed.timestamp;
  return {part.write.order, std::move(change)};
}

absl::Status PartitionRead::AddDeletions(const data::Partition& found, int64_t now_seconds,
                                         std::vector<OrderedChange>* out) {
  THOLOS_ASSIGN_OR_RETURN(const Change statics,
                          format_->Render(Change::Kind::kStatic, found, nullptr, now_seconds));
  THOLOS_ASSIGN_OR_RETURN(const Change whole, format_->Render(Change::Kind::kDeletePartition,
                                                              {.key = key_}, nullptr, now_seconds));
  for (const Part& part : std::exchange(others_, {})) {
    Change change = part.changed.kind == PartKind::kStatic ? statics : whole;
    if (part.changed.kind == PartKind::kRange && format_->SetBounds(part.changed.rows, &change))
      change.kind = Change::Kind::kDeleteRange;
    out->push_back(Identified(std::move(change), part));
    const bool hides_rows =
        part.changed.kind == PartKind::kRange && statics.kind == Change::Kind::kTooLarge;
    if (hides_rows || (part.changed.kind == PartKind::kPartition && found.static_row.has_value()))
      out->emplace_back(part.write.order, statics);
  }
  deleted_ = cql::Union(std::move(deleted_));
  return absl::OkStatus();
}

absl::Status PartitionRead::TakePage(const coordinator::ReadPage& page, int64_t now_seconds,
                                     const base::SeededBugs& faults,
                                     std::vector<OrderedChange>* out) {
  const data::Partition nothing{.key = key_};
  const data::Partition& found = page.partitions.empty() ? nothing : page.partitions.front();
  after_ = page.next;
  done_ = !after_.has_value() || !after_->clustering.has_value();
  if (!others_.empty()) THOLOS_RETURN_IF_ERROR(AddDeletions(found, now_seconds, out));

  const bool omitted = found.static_row.has_value() && found.static_row->IsEmpty();
  absl::InlinedVector<Change, 1> current;
  for (const data::Row& row : found.rows) {
    THOLOS_ASSIGN_OR_RETURN(current.emplace_back(),
                            format_->Render(Change::Kind::kCurrent, found, &row, now_seconds));
  }
  for (Part& part : std::exchange(rows_, {})) {
    const std::string& clustering = part.changed.rows.lower;
    if (!done_ && clustering > *after_->clustering) {
      rows_.push_back(std::move(part));
      continue;
    }
    const auto row = std::ranges::lower_bound(found.rows, clustering, {}, &data::Row::clustering);
    Change change;
    const bool exists = row != found.rows.end() && row->clustering == clustering;
    if (exists) {
      change = current[row - found.rows.begin()];
      if (change.kind != Change::Kind::kTooLarge)
        change.kind =
            part.changed.kind == PartKind::kInsert ? Change::Kind::kInsert : Change::Kind::kUpdate;
    } else {
      const data::Row absent{.clustering = clustering};
      THOLOS_ASSIGN_OR_RETURN(
          change, format_->Render(omitted ? Change::Kind::kTooLarge : Change::Kind::kDelete,
                                  nothing, &absent, now_seconds));
    }
    out->push_back(Identified(std::move(change), part,
                              exists && replica::LargestTimestamp(*row) == part.changed.timestamp));
  }
  done_ |= rows_.empty() && deleted_.empty();
  if (faults.Has("range_survivors_lost")) return absl::OkStatus();
  for (size_t i = 0; i < current.size(); ++i) {
    const std::string& clustering = found.rows[i].clustering;
    const auto later = std::ranges::upper_bound(deleted_, clustering, {}, &data::Slice::lower);
    if (later != deleted_.begin() && later[-1].Contains(clustering))
      out->emplace_back(writes_.back().order, std::move(current[i]));
  }
  return absl::OkStatus();
}

}  // namespace tholos::watch
