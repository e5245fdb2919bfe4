#include "repair/stale.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"

namespace tholos::repair {
namespace {

data::Row TombstonesForRow(data::Token token, const data::Row& row, const data::Row& intact,
                           const StaleRule& rule,
                           absl::FunctionRef<bool(const ValueId&)> is_proven) {
  // Returns the local time of the tombstone, or nothing if the value stays.
  const auto judge = [&](data::Timestamp timestamp,
                         data::Timestamp other) -> std::optional<int64_t> {
    if (other >= timestamp || timestamp == kUnlimited ||
        !is_proven({token, timestamp, replica::FilterOfRow(token, row.clustering)}))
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

// Whatever has reached the holder since a witness's pass began, came while its pass clock and its floor showed at least this.
struct Proven {
  int64_t clock_seconds = kNever;
  int64_t floor_seconds = clock_seconds;
};

Proven ProvenBy(const Standing& witness, const Standing& holder, data::Token token) {
  if (holder.starts.empty()) return {witness.intact_since.At(token)};
  const int64_t mark = witness.proofs.MarkOf(holder.node, token);
  if (mark == kNever) return {};
  const int64_t pass = witness.proofs.times.At(token);
  int64_t since = std::min(mark, holder.copy_mark);
  // A proof of release 0.4 has no marks. It may be older than any start that shows a wrong clock.
  for (const ClockStart& start : holder.starts) {
    const bool fell = start.seconds < std::max(start.floor_seconds, (start.mark / 1'000'000) - 2);
    if (mark == kUnlimited && start.seconds != kNever && fell) since = std::min(since, start.mark);
  }
  return {std::min(pass, LowestClockSince(holder.starts, since)),
          std::min(pass, LowestFloorSince(holder.starts, since))};
}

template <typename T, typename Key>
const T& FindOr(const std::vector<T>& sorted, Key T::* member, const Key& key, const T& none) {
  const auto found = std::ranges::lower_bound(sorted, key, {}, member);
  return found != sorted.end() && (*found).*member == key ? *found : none;
}

}  // namespace

Standing StandingOf(const TableRecord& record, const TokenSet& tokens, ClockStarts starts) {
  const Gap& gap = record.gap;
  const TokenSet suspect = replica::Common(gap.Unfilled(), tokens);
  const TokenSet intact = replica::Minus(tokens, replica::Union(suspect, record.unrecoverable));
  Standing standing{.suspect = suspect,
                    .complete_before_seconds = gap.complete_before_seconds,
                    .lost_until_seconds = gap.lost_until_seconds,
                    .intact_since = record.passes.Within(intact),
                    .proofs = record.proofs.Within(intact),
                    .starts = std::move(starts),
                    .copy_mark = gap.copy_mark};
  if (!suspect.empty()) standing.arrivals = record.arrivals;
  // Without starts, no pass counts as later than what may have arrived since the copy. No start is over 2 s before its mark.
  for (replica::Arrival& arrival : standing.arrivals)
    if (standing.starts.empty() && arrival.after_seconds >= (gap.copy_mark / 1'000'000) - 2)
      arrival.after_seconds = kUnlimited;
  return standing;
}

std::string Encode(const Standing& standing) {
  std::string out;
  replica::PutTokenSet(&out, standing.suspect);
  base::PutSignedVarint(&out, standing.complete_before_seconds);
  base::PutSignedVarint(&out, standing.lost_until_seconds);
  PutPassTimes(&out, standing.intact_since);
  replica::PutArrivals(&out, standing.arrivals);
  PutProofs(&out, standing.proofs);
  PutClockStarts(&out, standing.starts);
  base::PutSignedVarint(&out, standing.copy_mark);
  return out;
}

absl::StatusOr<Standing> DecodeStanding(std::string_view bytes) {
  base::Reader in(bytes);
  Standing standing{replica::TakeTokenSet(&in), in.SignedVarint(), in.SignedVarint(),
                    TakePassTimes(&in), replica::TakeArrivals(&in)};
  standing.proofs = TakeProofs(&in);
  standing.starts = TakeClockStarts(&in);
  standing.copy_mark = in.SignedVarint();
  if (!in.ok()) return absl::DataLossError("malformed standing of a replica");
  return standing;
}

bool WasOnIntactReplica(const std::vector<Standing>& replicas, int64_t lag_seconds, size_t holder,
                        const ValueId& value) {
  const Standing& own = replicas.at(holder);
  THOLOS_CHECK(replica::Contains(own.suspect, value.token))
      << "an intact replica has no stale values";
  return std::ranges::any_of(replicas, [&](const Standing& witness) {
    const Proven proven = ProvenBy(witness, own, value.token);
    const int64_t horizon = proven.floor_seconds - lag_seconds;
    const replica::Arrival since{{value.token, value.token},
                                 value.timestamp,
                                 value.timestamp,
                                 proven.clock_seconds,
                                 value.row};
    return proven.clock_seconds != kNever && own.complete_before_seconds < horizon &&
           replica::IsBefore(value.timestamp, horizon) &&
           std::ranges::none_of(
               own.arrivals, [&since](const auto& each) { return each.Covers(since); });
  });
}

std::vector<data::Partition> TombstonesForStale(const std::vector<data::Partition>& merged,
                                                const std::vector<data::Partition>& intact,
                                                const StaleRule& rule,
                                                absl::FunctionRef<bool(const ValueId&)> is_proven) {
  const data::Partition no_partition;
  const data::Row no_row;
  std::vector<data::Partition> all;
  for (const data::Partition& partition : merged) {
    const data::Token token = partition.key.token;
    const data::Partition& other =
        FindOr(intact, &data::Partition::key, partition.key, no_partition);
    data::Partition tombstones{.key = partition.key};
    if (partition.static_row.has_value()) {
      data::Row row = TombstonesForRow(token, *partition.static_row,
                                       other.static_row.value_or(no_row), rule, is_proven);
      if (!row.IsEmpty()) tombstones.static_row = std::move(row);
    }
    for (const data::Row& each : partition.rows) {
      data::Row row = TombstonesForRow(
          token, each, FindOr(other.rows, &data::Row::clustering, each.clustering, no_row), rule,
          is_proven);
      if (!row.IsEmpty()) tombstones.rows.push_back(std::move(row));
    }
    if (!tombstones.IsEmpty()) all.push_back(std::move(tombstones));
  }
  return all;
}

}  // namespace tholos::repair
