#include "replica/backdated.h"

#include <algorithm>
#include <limits>
#include <ranges>
#include <utility>

#include "absl/numeric/int128.h"
#include "base/check.h"
#include "base/checksum.h"
#include "data/mutation_view.h"

namespace tholos::replica {
namespace {

constexpr int64_t kMicrosPerSecond = 1'000'000;
constexpr int64_t kEarliest = std::numeric_limits<int64_t>::min();
constexpr int64_t kLatest = std::numeric_limits<int64_t>::max();
constexpr data::Timestamp kYear2200 = 7'258'118'400 * kMicrosPerSecond;
// A smaller lead is the usual difference between clocks. A larger one is a mistake, and its tombstone
// would hide all writes for that long.
constexpr int64_t kLeadSecondsMin = 3;
constexpr int64_t kLeadSecondsMax = 86400;
constexpr size_t kWriteArrivalsMax = 64;
constexpr size_t kFileArrivalsMax = 192;
// So many arrivals between two sessions are recorded exactly.
constexpr int kExactArrivals = 8;
// Hints come in ascending order from each node. Their entry must not grow into older timestamps.
constexpr int kExactLowerings = 16;

int64_t SecondsOf(data::Timestamp timestamp) {
  return timestamp >= kYear2200 ? kEarliest : timestamp / kMicrosPerSecond;
}

bool LeadsLocalTime(data::Timestamp timestamp, int64_t local_seconds,
                    int64_t floor_seconds = kEarliest) {
  const int64_t seconds = timestamp / kMicrosPerSecond;
  return local_seconds <= seconds - kLeadSecondsMin &&
         std::max(local_seconds, floor_seconds) >= seconds - kLeadSecondsMax;
}

data::Timestamp Clamped(absl::int128 value) {
  return static_cast<int64_t>(std::clamp<absl::int128>(value, kEarliest, kLatest));
}

absl::int128 DistanceOf(const Arrival& a, const Arrival& b) {
  return absl::int128(std::max(a.oldest, b.oldest)) - std::min(a.newest, b.newest);
}

// An entry that stands for a write has one token or all.
bool IsOnlyOfFiles(const Arrival& arrival) {
  return arrival.tokens.first != arrival.tokens.last &&
         !arrival.tokens.Contains(sstable::TokenInterval::All());
}

void Include(const Arrival& other, Arrival* into) {
  const bool has_writes = !IsOnlyOfFiles(*into) || !IsOnlyOfFiles(other);
  into->tokens = {std::min(into->tokens.first, other.tokens.first),
                  std::max(into->tokens.last, other.tokens.last)};
  // Single writes scatter over all tokens, and files do not.
  if (has_writes) into->tokens = sstable::TokenInterval::All();
  into->oldest = std::min(into->oldest, other.oldest);
  into->newest = std::max(into->newest, other.newest);
  into->after_seconds = std::max(into->after_seconds, other.after_seconds);
  into->rows = kAllRows;
  THOLOS_CHECK(into->Covers(other)) << "an entry only grows";
}

// The tokens between two entries, which one entry for both would claim although nothing has arrived there.
absl::int128 TokensBetween(const Arrival& a, const Arrival& b) {
  return std::max<absl::int128>(0, absl::int128(std::max(a.tokens.first, b.tokens.first)) -
                                       std::min(a.tokens.last, b.tokens.last) - 1);
}

// A stream brings scattered ranges, and between them lie those that the node had before. Entries of one range are merged first.
void AddFileArrival(const Arrival& arrival, Arrivals* arrivals) {
  const auto covers = [&arrival](const Arrival& each) {
    return IsOnlyOfFiles(each) && each.after_seconds == arrival.after_seconds &&
           each.Covers(arrival);
  };
  if (std::ranges::any_of(*arrivals, covers)) return;
  arrivals->push_back(arrival);
  std::vector<Arrival*> files;
  for (Arrival& each : *arrivals)
    if (IsOnlyOfFiles(each)) files.push_back(&each);
  if (files.size() <= kFileArrivalsMax) return;
  std::ranges::stable_sort(files, {}, &Arrival::tokens);
  const auto distance = [&files](size_t i) {
    return std::pair(TokensBetween(*files[i - 1], *files[i]), DistanceOf(*files[i - 1], *files[i]));
  };
  const size_t closest = std::ranges::min(std::views::iota(size_t{1}, files.size()), {}, distance);
  Include(*files[closest], files[closest - 1]);
  arrivals->erase(arrivals->begin() + (files[closest] - arrivals->data()));
}

}  // namespace

bool IsBefore(data::Timestamp timestamp, int64_t seconds) { return SecondsOf(timestamp) < seconds; }

int64_t OldestSecondsOf(std::string_view mutation) {
  int64_t oldest = kLatest;
  const auto note = [&oldest](data::Timestamp newest, int64_t local_seconds) {
    oldest = std::min({oldest, SecondsOf(newest),
                       LeadsLocalTime(newest, local_seconds) ? kEarliest : local_seconds});
  };
  const auto note_row = [&note](const data::RowView& row) {
    if (!row.empty) note(row.max_timestamp, row.min_local_seconds);
  };
  const auto view = data::MutationView::Parse(mutation, note_row);
  if (!view.ok()) return kLatest;  // The engine refuses it.
  if (!view->deletion().live()) note(view->deletion().timestamp, view->deletion().local_seconds);
  if (view->has_range_tombstones()) {
    for (const data::RangeTombstone& range : view->range_tombstones())
      note(range.deletion.timestamp, range.deletion.local_seconds);
  }
  if (const auto& row = view->static_row(); row.has_value()) note_row(*row);
  return std::min(oldest, SecondsOf(view->min_timestamp()));
}

bool RenewDeletions(int64_t before_seconds, int64_t now_seconds, data::Partition* update,
                    int64_t floor_seconds) {
  bool renewed = false;
  const auto renew = [&](data::Timestamp timestamp, int64_t* seconds) {
    if (timestamp == data::kNoTimestamp) return;
    const int64_t given = *seconds;
    if (LeadsLocalTime(timestamp, given, floor_seconds)) *seconds = timestamp / kMicrosPerSecond;
    if (*seconds < std::min(before_seconds, now_seconds)) *seconds = now_seconds;
    renewed |= *seconds != given;
  };
  const auto renew_row = [&](data::Row* row) {
    renew(row->deletion.timestamp, &row->deletion.local_seconds);
    for (data::ComplexDeletion& each : row->complex_deletions)
      renew(each.deletion.timestamp, &each.deletion.local_seconds);
    for (data::Cell& cell : row->cells)
      if (cell.tombstone && !cell.expiring()) renew(cell.timestamp, &cell.local_seconds);
  };
  renew(update->deletion.timestamp, &update->deletion.local_seconds);
  for (data::RangeTombstone& range : update->range_tombstones)
    renew(range.deletion.timestamp, &range.deletion.local_seconds);
  if (update->static_row.has_value()) renew_row(&*update->static_row);
  for (data::Row& row : update->rows) renew_row(&row);
  return renewed;
}

int64_t EarliestExpiryOf(const data::Partition& update) {
  int64_t earliest = data::kNoExpiry;
  const auto note_row = [&earliest](const data::Row& row) {
    if (row.liveness.expiring()) earliest = std::min(earliest, row.liveness.expires_at);
    for (const data::Cell& cell : row.cells)
      if (cell.expiring()) earliest = std::min(earliest, cell.local_seconds);
  };
  if (update.static_row.has_value()) note_row(*update.static_row);
  std::ranges::for_each(update.rows, note_row);
  return earliest;
}

bool Arrival::Covers(const Arrival& other) const {
  return tokens.Contains(other.tokens) && oldest <= other.oldest && other.newest <= newest &&
         (other.rows & ~rows) == 0 && after_seconds >= other.after_seconds;
}

int64_t FilterOfRow(data::Token token, std::string_view clustering) {
  uint64_t hash = base::Checksum64(clustering, static_cast<uint64_t>(token));
  int64_t filter = 0;
  for (int i = 0; i < 4; ++i, hash /= 63) filter |= int64_t{1} << (hash % 63);
  return filter;
}

void ForEachValue(const data::Partition& partition,
                  absl::FunctionRef<void(std::string_view, data::Timestamp)> visit) {
  const auto visit_row = [visit](const data::Row& row) {
    if (!row.liveness.empty()) visit(row.clustering, row.liveness.timestamp);
    for (const data::Cell& cell : row.cells)
      if (!cell.tombstone) visit(row.clustering, cell.timestamp);
  };
  if (partition.static_row.has_value()) visit_row(*partition.static_row);
  std::ranges::for_each(partition.rows, visit_row);
}

std::optional<Arrival> ArrivalOf(const data::Partition& update, int64_t before_seconds) {
  Arrival arrival{{update.key.token, update.key.token}, kLatest, kEarliest};
  arrival.rows = 0;
  ForEachValue(update, [&](std::string_view clustering, data::Timestamp timestamp) {
    if (!IsBefore(timestamp, before_seconds)) return;
    arrival.oldest = std::min(arrival.oldest, timestamp);
    arrival.newest = std::max(arrival.newest, timestamp);
    arrival.rows |= FilterOfRow(update.key.token, clustering);
  });
  return arrival.oldest <= arrival.newest ? std::optional(arrival) : std::nullopt;
}

void AddArrival(const Arrival& arrival, Arrivals* arrivals) {
  if (IsOnlyOfFiles(arrival)) return AddFileArrival(arrival, arrivals);
  Arrival* nearest = nullptr;
  int current = 0;
  for (Arrival& each : *arrivals) {
    if (each.after_seconds != arrival.after_seconds || IsOnlyOfFiles(each)) continue;
    if (each.Covers(arrival)) return;
    ++current;
    if (nearest == nullptr || DistanceOf(each, arrival) < DistanceOf(*nearest, arrival))
      nearest = &each;
  }
  // Timestamps of different ages stay apart for longer. One entry for both would cover all between them.
  const bool near = nearest != nullptr && DistanceOf(*nearest, arrival) < 3600 * kMicrosPerSecond;
  if (nearest != nullptr && current >= (near ? kExactArrivals : 2 * kExactArrivals)) {
    const bool raises = arrival.newest > nearest->newest;
    const bool lowers = arrival.oldest < nearest->oldest && ++nearest->lowerings > kExactLowerings;
    Include(arrival, nearest);
    const absl::int128 width = absl::int128(nearest->newest) - nearest->oldest;
    if (raises) nearest->newest = Clamped(nearest->newest + width);
    if (lowers) nearest->oldest = Clamped(nearest->oldest - width);
    return;
  }
  arrivals->push_back(arrival);
  if (arrivals->size() - std::ranges::count_if(*arrivals, IsOnlyOfFiles) <= kWriteArrivalsMax)
    return;
  const auto oldest = std::ranges::find_if_not(*arrivals, IsOnlyOfFiles);
  const Arrival first = *oldest;
  arrivals->erase(oldest);
  const auto distance = [&first](const Arrival& each) {
    return std::pair(IsOnlyOfFiles(each), DistanceOf(each, first));
  };
  Include(first, &*std::ranges::min_element(*arrivals, {}, distance));
}

void PutArrivals(std::string* out, const Arrivals& arrivals) {
  base::PutVarint(out, arrivals.size());
  for (const Arrival& each : arrivals) {
    for (const int64_t number : {each.tokens.first, each.tokens.last, each.oldest, each.newest,
                                 each.after_seconds, each.rows}) {
      base::PutSignedVarint(out, number);
    }
  }
}

Arrivals TakeArrivals(base::Reader* in) {
  Arrivals arrivals(in->Count(6));
  for (Arrival& each : arrivals) {
    for (int64_t* number : {&each.tokens.first, &each.tokens.last, &each.oldest, &each.newest,
                            &each.after_seconds, &each.rows}) {
      *number = in->SignedVarint();
    }
  }
  return arrivals;
}

}  // namespace tholos::replica
