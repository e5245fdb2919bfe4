#include "repair/stale.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace tholos::repair {
namespace {

data::Row TombstonesForRow(data::Token token, const data::Row& row, const data::Row& intact,
                           const StaleRule& rule) {
  // Returns the local time of the tombstone, or nothing if the value stays.
  const auto judge = [&](data::Timestamp timestamp,
                         data::Timestamp other) -> std::optional<int64_t> {
    if (other >= timestamp || timestamp == kUnlimited ||
        !rule.was_on_intact_replica(token, timestamp))
      return std::nullopt;
    if (other == data::kNoTimestamp) return kLongAgoSeconds;
    return rule.drops_older_versions ? std::optional(rule.now_seconds) : std::nullopt;
  };
  data::Row tombstones{.clustering = row.clustering};
  if (row.liveness.LiveAt(rule.now_seconds)) {
    // Of two markers with one timestamp, the one that expires later would win.
    if (const auto seconds = judge(row.liveness.timestamp, intact.liveness.timestamp))
      tombstones.liveness = {row.liveness.timestamp + 1, /*ttl_seconds=*/1, *seconds};
  }
  for (const data::Cell& cell : row.cells) {
    if (cell.tombstone) continue;
    const data::Cell* const other = intact.Find(cell.column, cell.path);
    if (const auto seconds =
            judge(cell.timestamp, other == nullptr ? data::kNoTimestamp : other->timestamp))
      tombstones.cells.push_back(
          data::Cell::Tombstone(cell.column, cell.timestamp, *seconds).At(cell.path));
  }
  return tombstones;
}

int64_t LatestIntactPass(const std::vector<Standing>& replicas, data::Token token) {
  int64_t pass = kNever;
  for (const Standing& each : replicas) pass = std::max(pass, each.intact_since.At(token));
  return pass;
}

template <typename T, typename Key>
const T& FindOr(const std::vector<T>& sorted, Key T::* member, const Key& key, const T& none) {
  const auto found = std::ranges::lower_bound(sorted, key, {}, member);
  return found != sorted.end() && (*found).*member == key ? *found : none;
}

}  // namespace

Standing StandingOf(const TableRecord& record, const TokenSet& tokens) {
  const Gap& gap = record.gap;
  Standing standing{replica::Common(gap.Unfilled(), tokens),
                    gap.complete_before_seconds,
                    gap.lost_until_seconds,
                    record.passes,
                    {}};
  const TokenSet intact =
      replica::Minus(tokens, replica::Union(standing.suspect, record.unrecoverable));
  standing.intact_since.Set(replica::Minus({sstable::TokenInterval::All()}, intact), kNever);
  if (!standing.suspect.empty()) standing.arrivals = record.arrivals;
  for (replica::Arrival& arrival : standing.arrivals)
    if (arrival.mark >= gap.copy_mark) arrival.after_seconds = kUnlimited;
  return standing;
}

std::string Encode(const Standing& standing) {
  std::string out;
  replica::PutTokenSet(&out, standing.suspect);
  base::PutSignedVarint(&out, standing.complete_before_seconds);
  base::PutSignedVarint(&out, standing.lost_until_seconds);
  PutPassTimes(&out, standing.intact_since);
  replica::PutArrivals(&out, standing.arrivals);
  return out;
}

absl::StatusOr<Standing> DecodeStanding(std::string_view bytes) {
  base::Reader in(bytes);
  Standing standing{replica::TakeTokenSet(&in), in.SignedVarint(), in.SignedVarint(),
                    TakePassTimes(&in), replica::TakeArrivals(&in)};
  if (!in.ok()) return absl::DataLossError("malformed standing of a replica");
  return standing;
}

bool WasOnIntactReplica(const std::vector<Standing>& replicas, int64_t lag_seconds,
                        data::Token token, data::Timestamp timestamp) {
  const int64_t pass = LatestIntactPass(replicas, token);
  const int64_t horizon = pass - lag_seconds;
  if (pass == kNever || !replica::IsBefore(timestamp, horizon)) return false;
  const replica::Arrival value{{token, token}, timestamp, timestamp, pass};
  const auto was_written = [&](const auto& one) {
    return !one.IsOnlyOfFiles() && one.Covers(value);
  };
  bool may_lack_tombstones = false;
  for (const Standing& each : replicas) {
    if (!replica::Contains(each.suspect, token)) continue;
    if (std::ranges::any_of(each.arrivals, was_written)) return false;
    may_lack_tombstones |= each.complete_before_seconds < horizon;
  }
  return may_lack_tombstones;
}

bool MayHaveArrivedLate(const std::vector<Standing>& replicas, size_t replica, data::Token token,
                        data::Timestamp timestamp) {
  const Standing& standing = replicas[replica];
  const replica::Arrival value{
      {token, token}, timestamp, timestamp, LatestIntactPass(replicas, token)};
  return replica::Contains(standing.suspect, token) &&
         std::ranges::any_of(standing.arrivals, [&](const auto& one) { return one.Covers(value); });
}

std::vector<data::Partition> TombstonesForStale(const std::vector<data::Partition>& merged,
                                                const std::vector<data::Partition>& intact,
                                                const StaleRule& rule) {
  const data::Partition no_partition;
  const data::Row no_row;
  std::vector<data::Partition> all;
  for (const data::Partition& partition : merged) {
    const data::Token token = partition.key.token;
    const data::Partition& other =
        FindOr(intact, &data::Partition::key, partition.key, no_partition);
    data::Partition tombstones{.key = partition.key};
    if (partition.static_row.has_value()) {
      data::Row row =
          TombstonesForRow(token, *partition.static_row, other.static_row.value_or(no_row), rule);
      if (!row.IsEmpty()) tombstones.static_row = std::move(row);
    }
    for (const data::Row& each : partition.rows) {
      data::Row row = TombstonesForRow(
          token, each, FindOr(other.rows, &data::Row::clustering, each.clustering, no_row), rule);
      if (!row.IsEmpty()) tombstones.rows.push_back(std::move(row));
    }
    if (!tombstones.IsEmpty()) all.push_back(std::move(tombstones));
  }
  return all;
}

}  // namespace tholos::repair
