#include "repair/page.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "base/checksum.h"
#include "base/coding.h"
#include "data/codec.h"
#include "data/range_tombstones.h"

namespace tholos::repair {
namespace {

bool HasHead(const data::Partition& partition) {
  return !partition.deletion.live() || partition.static_row.has_value();
}

bool HasTombstonesBefore(const data::Partition& partition, int64_t seconds) {
  const auto is_old = [seconds](const auto& each) {
    return !each.deletion.live() && each.deletion.local_seconds < seconds;
  };
  const auto has_old = [&](const data::Row& row) {
    return is_old(row) || row.liveness.expires_at < seconds ||
           std::ranges::any_of(row.complex_deletions, is_old) ||
           std::ranges::any_of(
               row.cells,
               [seconds](const data::Cell& cell) { return cell.local_seconds < seconds; });
  };
  return is_old(partition) ||
         (partition.static_row.has_value() && has_old(*partition.static_row)) ||
         std::ranges::any_of(partition.range_tombstones, is_old) ||
         std::ranges::any_of(partition.rows, has_old);
}

template <typename T>
std::vector<T> TakeSecondHalf(std::vector<T>* items) {
  const auto middle = items->begin() + static_cast<ptrdiff_t>(items->size() / 2);
  std::vector<T> half(std::make_move_iterator(middle), std::make_move_iterator(items->end()));
  items->erase(middle, items->end());
  return half;
}

// Moves a part of `update` into the result. The result is empty if `update` cannot be divided.
data::Partition SplitOff(data::Partition* update) {
  data::Partition part{.key = update->key};
  const size_t ranges = update->range_tombstones.size();
  const size_t items = update->rows.size() + ranges + (update->static_row.has_value() ? 1 : 0);
  if (items > 1) {
    if (update->rows.empty()) {
      part.range_tombstones = TakeSecondHalf(&update->range_tombstones);
    } else {
      part.rows = TakeSecondHalf(&update->rows);
    }
  } else if (update->static_row.has_value() && update->static_row->cells.size() > 1) {
    part.static_row = data::Row{.cells = TakeSecondHalf(&update->static_row->cells)};
  } else if (!update->rows.empty() && update->rows[0].cells.size() > 1) {
    data::Row& row = update->rows[0];
    part.rows.push_back({.clustering = row.clustering, .cells = TakeSecondHalf(&row.cells)});
  }
  return part;
}

}  // namespace

bool EndsBefore(const PageEnd& a, const PageEnd& b) {
  if (!a.has_value() || !b.has_value()) return a.has_value();
  if (a->key != b->key) return a->key < b->key;
  return a->clustering.has_value() &&
         (!b->clustering.has_value() || *a->clustering < *b->clustering);
}

std::vector<data::Partition> Page::Purge(int64_t cut_off_seconds) {
  constexpr data::Timestamp kAny = std::numeric_limits<data::Timestamp>::max();
  const auto is_purged = [cut_off_seconds](data::Row& row) {
    return !data::PurgeRow(&row, cut_off_seconds, kAny);
  };
  std::vector<data::Partition> removed;
  for (data::Partition& partition : partitions) {
    if (!HasTombstonesBefore(partition, cut_off_seconds)) continue;
    const data::Partition whole = partition;
    data::PurgeDeletion(&partition.deletion, cut_off_seconds, kAny);
    if (partition.static_row.has_value() && is_purged(*partition.static_row))
      partition.static_row.reset();
    std::erase_if(partition.range_tombstones, [cut_off_seconds](const data::RangeTombstone& range) {
      return range.deletion.local_seconds < cut_off_seconds;
    });
    for (data::Row& row : partition.rows) is_purged(row);
    std::erase_if(partition.rows, [](const data::Row& row) { return row.IsEmpty(); });
    if (auto difference = data::Difference(whole, partition))
      removed.push_back(*std::move(difference));
  }
  std::erase_if(partitions, [](const data::Partition& each) { return each.IsEmpty(); });
  return removed;
}

std::vector<data::Partition> Shadowing(const std::vector<data::Partition>& tombstones,
                                       const std::vector<data::Partition>& updates) {
  std::vector<data::Partition> shadowing;
  for (const data::Partition& update : updates) {
    const auto found = std::ranges::lower_bound(tombstones, update.key, {}, &data::Partition::key);
    if (found == tombstones.end() || found->key != update.key) continue;
    data::Partition merged = update;
    data::MergeInto(&merged, *found);
    if (data::Difference(update, merged).has_value()) shadowing.push_back(*found);
  }
  return shadowing;
}

void Page::Trim(const PageEnd& new_end) {
  if (!new_end.has_value() || !EndsBefore(new_end, end)) return;
  end = new_end;
  while (!partitions.empty() && new_end->key < partitions.back().key) partitions.pop_back();
  if (partitions.empty() || partitions.back().key != new_end->key ||
      !new_end->clustering.has_value()) {
    return;
  }
  data::Partition& last = partitions.back();
  const std::string& clustering = *new_end->clustering;
  while (!last.rows.empty() && last.rows.back().clustering > clustering) last.rows.pop_back();
  last.range_tombstones =
      data::ClipRanges(last.range_tombstones, {data::Slice{.upper = data::Behind(clustering)}});
  if (last.IsEmpty()) partitions.pop_back();
}

void Page::Merge(std::vector<data::Partition> others) {
  std::vector<data::Partition> merged;
  merged.reserve(partitions.size() + others.size());
  std::ranges::sort(others, {}, &data::Partition::key);
  auto own = partitions.begin();
  for (data::Partition& other : others) {
    for (; own != partitions.end() && !(other.key < own->key); ++own)
      merged.push_back(std::move(*own));
    if (merged.empty() || merged.back().key != other.key) {
      merged.push_back(std::move(other));
    } else {
      data::MergeInto(&merged.back(), std::move(other));
    }
  }
  std::move(own, partitions.end(), std::back_inserter(merged));
  partitions = std::move(merged);
}

void Page::Hash(uint64_t seed) {
  hashes.clear();
  checksum = encoded_bytes = 0;
  std::string bytes;
  for (const data::Partition& partition : partitions) {
    // A partition also has its token and a header entry.
    encoded_bytes += partition.key.key.size() + 16;
    const uint64_t key_hash = base::Checksum64(partition.key.key, seed);
    const auto add = [&](uint64_t kind) {
      hashes.push_back(base::Checksum64(bytes, key_hash + kind));
      checksum ^= hashes.back();
      encoded_bytes += bytes.size();
      bytes.clear();
    };
    if (HasHead(partition)) {
      base::PutU8(&bytes, partition.deletion.live() ? 0 : 1);
      if (!partition.deletion.live()) data::EncodeDeletion(partition.deletion, &bytes);
      if (partition.static_row.has_value()) data::EncodeRow(*partition.static_row, &bytes);
      add(0);
    }
    for (const data::RangeTombstone& range : partition.range_tombstones) {
      base::PutBytes(&bytes, range.range.lower);
      base::PutBytes(&bytes, range.range.upper);
      data::EncodeDeletion(range.deletion, &bytes);
      add(1);
    }
    for (const data::Row& row : partition.rows) {
      data::EncodeRow(row, &bytes);
      add(2);
    }
  }
}

std::vector<data::Partition> Page::Select(const std::function<bool(uint64_t)>& wanted) const {
  std::vector<data::Partition> selected;
  size_t item = 0;
  for (const data::Partition& partition : partitions) {
    data::Partition part;
    if (HasHead(partition) && wanted(hashes[item++])) {
      part.deletion = partition.deletion;
      part.static_row = partition.static_row;
    }
    for (const data::RangeTombstone& range : partition.range_tombstones)
      if (wanted(hashes[item++])) part.range_tombstones.push_back(range);
    for (const data::Row& row : partition.rows)
      if (wanted(hashes[item++])) part.rows.push_back(row);
    if (part.IsEmpty()) continue;
    part.key = partition.key;
    selected.push_back(std::move(part));
  }
  return selected;
}

void AppendMutations(const data::TableId& table, data::Partition update, uint64_t bytes_max,
                     std::vector<std::string>* mutations) {
  std::vector<data::Partition> left;
  left.push_back(std::move(update));
  while (!left.empty()) {
    data::Mutation mutation{table, std::move(left.back())};
    left.pop_back();
    std::string encoded = data::EncodeMutation(mutation);
    data::Partition part =
        encoded.size() > bytes_max ? SplitOff(&mutation.update) : data::Partition();
    if (part.IsEmpty()) {
      mutations->push_back(std::move(encoded));
      continue;
    }
    left.push_back(std::move(part));
    left.push_back(std::move(mutation.update));
  }
}

std::vector<std::string> EncodeInParts(std::vector<data::Partition> items, uint64_t bytes_max) {
  std::vector<data::Partition> small;
  std::vector<std::string> parts;
  for (data::Partition& item : items) {
    if (data::ApproximateBytes(item) <= bytes_max) {
      small.push_back(std::move(item));
    } else {
      AppendMutations({}, std::move(item), bytes_max, &parts);
    }
  }
  for (std::string& part : parts)
    part = data::EncodePartitions({data::DecodeMutation(part).value().update});
  if (!small.empty()) parts.push_back(data::EncodePartitions(small));
  return parts;
}

}  // namespace tholos::repair
