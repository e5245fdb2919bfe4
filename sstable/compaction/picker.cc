#include "sstable/compaction/picker.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <map>
#include <ranges>
#include <span>

#include "base/strings.h"
#include "sstable/compaction/garbage.h"
#include "sstable/compaction/steps.h"

namespace tholos::sstable {
namespace {

using Candidates = std::vector<CompactionCandidate>;

// Fewer partitions than this say nothing about how the next ones will spread.
constexpr uint64_t kPartitionsForSpan = 64;
constexpr double kSpanMin = 1.0 / (1 << 20);
constexpr int kLevelMax = 40;
constexpr uint32_t kSplitsMax = 1024;
// An SSTable is rewritten once this part of it is data that is not held any more.
constexpr double kDroppedPartMax = 0.02;
// So many neighbours, each smaller than this part of the target, are joined, if as many as that make
// one: outputs that are split at the same tokens again would be joined for ever.
constexpr size_t kJoinMin = 8;
constexpr uint64_t kJoinPart = 4;
constexpr size_t kJoinedMin = 4;

const LevelScaling& ScalingOf(const CompactionStrategy& strategy, int level) {
  const size_t last = strategy.scaling.size() - 1;
  return strategy.scaling[std::min(static_cast<size_t>(level), last)];
}

CompactionPick MakePick(CompactionPick::Reason reason, int level, const Candidates& tables) {
  CompactionPick pick{.reason = reason, .level = level};
  for (const CompactionCandidate& table : tables) {
    pick.generations.push_back(table.generation);
    pick.bytes += table.bytes;
    pick.freed_bytes += table.dropped_bytes;
  }
  if (reason == CompactionPick::Reason::kExpired) pick.freed_bytes += pick.bytes;
  std::sort(pick.generations.begin(), pick.generations.end());
  return pick;
}

// Tables that are connected by overlap; ascending by first token.
std::vector<Candidates> ConnectedByOverlap(Candidates tables) {
  std::sort(tables.begin(), tables.end(), [](const auto& a, const auto& b) {
    return std::pair(a.tokens.first, a.generation) < std::pair(b.tokens.first, b.generation);
  });
  std::vector<Candidates> groups;
  data::Token end = 0;
  for (CompactionCandidate& table : tables) {
    if (groups.empty() || table.tokens.first > end) {
      groups.emplace_back();
      end = table.tokens.last;
    }
    end = std::max(end, table.tokens.last);
    groups.back().push_back(std::move(table));
  }
  return groups;
}

uint64_t BytesOf(const Candidates& tables) {
  uint64_t bytes = 0;
  for (const CompactionCandidate& table : tables) bytes += table.bytes;
  return bytes;
}

// The largest number of tables over one token.
size_t MaxOverlap(const Candidates& tables) {
  std::vector<std::pair<data::Token, int>> edges;  // starts before ends at the same token
  for (const CompactionCandidate& table : tables) {
    edges.emplace_back(table.tokens.first, -1);
    edges.emplace_back(table.tokens.last, 1);
  }
  std::sort(edges.begin(), edges.end());
  int overlap = 0;
  int most = 0;
  for (const auto& [token, edge] : edges) {
    overlap -= edge;
    most = std::max(most, overlap);
  }
  return static_cast<size_t>(most);
}

// Fragments that lie side by side count as one table.
size_t RunsIn(std::span<const CompactionCandidate> tables) {
  Candidates fragments;
  std::ranges::copy_if(tables, std::back_inserter(fragments),
                       [](const auto& table) { return table.fragment_share > 0; });
  return tables.size() - fragments.size() + MaxOverlap(fragments);
}

// The oldest ones, if there are too many.
void Limit(Candidates* tables, size_t tables_max) {
  if (RunsIn(*tables) <= tables_max) return;
  std::sort(tables->begin(), tables->end(),
            [](const auto& a, const auto& b) { return a.generation < b.generation; });
  const auto counts = std::views::iota(tables_max, tables->size());
  tables->resize(*std::ranges::partition_point(counts, [&](size_t count) {
    return RunsIn(std::span(*tables).first(count + 1)) <= tables_max;
  }));
}

// The strategy's parts are halved until each has at most `fragment_bytes`.
std::vector<data::Token> SplitPointsWithin(uint64_t fragment_bytes, const Candidates& inputs,
                                           const TokenInterval& slice,
                                           const CompactionStrategy& strategy) {
  if (inputs.empty()) return {};
  CompactionCandidate whole{.tokens = inputs.front().tokens};
  for (const CompactionCandidate& input : inputs) {
    whole.bytes += input.bytes;
    whole.partitions = std::max(whole.partitions, input.partitions);
    whole.tokens.first = std::min(whole.tokens.first, input.tokens.first);
    whole.tokens.last = std::max(whole.tokens.last, input.tokens.last);
  }
  std::vector<data::Token> points =
      SplitPoints(slice, SplitsOf(DensityOf(whole, slice, strategy), strategy));
  if (whole.bytes > fragment_bytes) points = WithStepsHalved(points, inputs, slice, fragment_bytes);
  std::erase_if(points, [&whole](data::Token point) {
    return point <= whole.tokens.first || point > whole.tokens.last;
  });
  return points;
}

// Where tables lie wholly between others.
class Gaps {
 public:
  explicit Gaps(const Candidates& tables) {
    for (const CompactionCandidate& table : tables) tokens_.push_back(table.tokens);
    std::sort(tokens_.begin(), tokens_.end());
    for (size_t i = tokens_.size(); i-- > 1;) {
      tokens_[i - 1].last = std::min(tokens_[i - 1].last, tokens_[i].last);
    }
  }
  // Whether one begins behind `last` and ends before `first`.
  bool HaveOneBetween(data::Token last, data::Token first) const {
    const auto next = std::upper_bound(
        tokens_.begin(), tokens_.end(), last,
        [](data::Token token, const TokenInterval& each) { return token < each.first; });
    return next != tokens_.end() && next->last < first;
  }

 private:
  TokenIntervals tokens_;  // by first token; `last` is the smallest from there on
};

class Picker {
 public:
  Picker(const PickerState& state, const CompactionStrategy& strategy)
      : state_(state), strategy_(strategy) {}

  std::vector<CompactionPick> Pick() {
    Candidates dropped;
    Candidates rest;
    for (const CompactionCandidate& table : state_.tables)
      (!table.busy && MayDropUnread(table, state_) ? dropped : rest).push_back(table);
    if (!dropped.empty()) picks_.push_back(MakePick(CompactionPick::Reason::kExpired, 0, dropped));
    if (strategy_.window_micros > 0) {
      PickWindows(rest);
    } else {
      if (std::isfinite(SpaceBound())) PickSpace(&rest);
      PickLevels(rest);
    }
    PickParts(state_.tables);
    if (strategy_.by_density && strategy_.window_micros == 0) PickJoins(rest);
    PickGarbage();
    return std::move(picks_);
  }

  uint64_t ReplacedBytes() const {
    uint64_t bytes = 0;
    for (const Candidates& group : ConnectedByOverlap(state_.tables))
      bytes += ReplacedIn(group).bytes;
    return bytes;
  }

 private:
  double DensityOf(const CompactionCandidate& table) const {
    return sstable::DensityOf(table, state_.slice, strategy_);
  }

  double SpaceBound() const {
    const double of_disk = state_.space_bound.value_or(std::numeric_limits<double>::infinity());
    const bool bounded = strategy_.by_density && strategy_.space_amplification_max > 0;
    return bounded ? std::min(of_disk, strategy_.space_amplification_max - 1) : of_disk;
  }

  // Groups that are due go from `tables`; groups that will be soon are left out of levels.
  void PickSpace(Candidates* tables) {
    Candidates others;
    for (Candidates& group : ConnectedByOverlap(*tables)) {
      // In a large table, some flushes are being compacted at any time.
      Candidates idle;
      std::ranges::remove_copy_if(group, std::back_inserter(idle), &CompactionCandidate::busy);
      const bool is_free = idle.size() > 1 && BytesOf(group) - BytesOf(idle) <= BytesOf(group) / 32;
      if (is_free && ConsiderSpace(idle)) continue;
      // On a short disk, one large compaction after another must not keep the merge from starting.
      const bool waits =
          !is_free && state_.space_bound.has_value() && ReplacedIn(group).share > SpaceBound();
      const double density_max = waits ? DensityOf(LargestRun(group).front()) / 32 : 0;
      for (const CompactionCandidate& table : group)
        if (!IsPicked(table.generation) && (!waits || table.busy || DensityOf(table) < density_max))
          others.push_back(table);
    }
    *tables = std::move(others);
  }

  // The densest tables that do not overlap.
  Candidates LargestRun(Candidates group) const {
    std::sort(group.begin(), group.end(), [this](const auto& a, const auto& b) {
      return std::pair(DensityOf(a), b.generation) > std::pair(DensityOf(b), a.generation);
    });
    Candidates run;
    std::map<data::Token, data::Token> taken;  // first and last ones of each
    for (CompactionCandidate& table : group) {
      const auto behind = taken.upper_bound(table.tokens.last);
      if (behind != taken.begin() && std::prev(behind)->second >= table.tokens.first) continue;
      taken[table.tokens.first] = table.tokens.last;
      run.push_back(std::move(table));
    }
    return run;
  }

  // Returns whether the group waits for a merge that will be due soon.
  bool ConsiderSpace(const Candidates& group) {
    const Replaced replaced = ReplacedIn(group);
    const size_t runs = MaxOverlap(group);
    const bool spares_writes = strategy_.space_follows_disk && state_.disk_is_mostly_empty;
    if (replaced.share < (spares_writes ? 1 : SpaceBound())) {
      // Flushes that wait would add to the room that the merge needs.
      return replaced.share >= SpaceBound() / 2 && !state_.space_bound.has_value() &&
             runs <= 2 * static_cast<size_t>(ScalingOf(strategy_, 0).threshold);
    }
    if (runs < 2 || (runs > strategy_.tables_max && !state_.space_bound.has_value())) return false;
    std::optional<CompactionPick> pick;
    if (runs <= strategy_.tables_max)
      pick = PickFitting(CompactionPick::Reason::kSpace, group, state_, strategy_);
    if (!pick.has_value() || pick->generations.size() < group.size()) {
      if (auto first = PrepareMerge(group)) pick = std::move(first);
    }
    if (!pick.has_value() || (state_.has_long_merge && pick->IsLongMerge())) return false;
    if (pick->generations.size() == group.size()) pick->replaced_bytes = replaced.bytes;
    pick->freed_bytes += replaced.bytes;
    picks_.push_back(*std::move(pick));
    return false;
  }

  // A merge that does not fit would rewrite the largest run for a part of the gain. It costs less to make one run of fragments
  // of the small runs first, or to split a large file.
  std::optional<CompactionPick> PrepareMerge(const Candidates& group) const {
    const double density_max = DensityOf(LargestRun(group).front()) / 8;
    Candidates small;
    std::ranges::copy_if(group, std::back_inserter(small),
                         [&](const auto& table) { return DensityOf(table) < density_max; });
    Limit(&small, strategy_.tables_max);
    if (MaxOverlap(small) > 1) {
      if (auto pick = PickFitting(CompactionPick::Reason::kLevel, small, state_, strategy_))
        return pick;
    }
    const CompactionCandidate largest = std::ranges::max(group, {}, &CompactionCandidate::bytes);
    if (largest.bytes <= 2 * state_.fragment_bytes) return std::nullopt;
    auto pick = PickFitting(CompactionPick::Reason::kSplit, {largest}, state_, strategy_);
    return pick.has_value() && !pick->split_points.empty() ? pick : std::nullopt;
  }

  // What newer runs replace, in bytes and as a part of the largest run.
  struct Replaced {
    uint64_t bytes = 0;
    double share = 0;
  };
  Replaced ReplacedIn(const Candidates& group) const {
    if (group.size() < 2) return {};
    const bool is_short = state_.space_bound.has_value();
    const Candidates largest = LargestRun(group);
    const auto of_largest = static_cast<double>(BytesOf(largest));
    const double newer_bytes = static_cast<double>(BytesOf(group)) - of_largest;
    if (!is_short && newer_bytes < of_largest * SpaceBound() / 2) return {};
    // Levels take care of a run that is only a few flushes.
    const double density = DensityOf(*std::max_element(
        largest.begin(), largest.end(),
        [this](const auto& a, const auto& b) { return DensityOf(a) < DensityOf(b); }));
    if (!is_short && LevelOf(density, strategy_, state_.flush_bytes) == 0) return {};
    std::vector<uint64_t> newer;
    std::vector<uint64_t> old;
    for (const CompactionCandidate& table : largest) old.push_back(table.generation);
    std::sort(old.begin(), old.end());
    for (const CompactionCandidate& table : group) {
      if (!std::binary_search(old.begin(), old.end(), table.generation)) {
        newer.push_back(table.generation);
      }
    }
    std::sort(newer.begin(), newer.end());
    const double replacing = state_.replacing ? state_.replacing(newer, old) : 1;
    const double bytes =
        std::max(newer_bytes * replacing, is_short ? DeletedBytes(group, newer, replacing) : 0);
    return {static_cast<uint64_t>(bytes), bytes / std::max(of_largest, 1.0)};
  }

  // A merge frees what a tombstone covers, also within the grace period. A partition without cells may be deleted whole.
  static double DeletedBytes(const Candidates& group, const std::vector<uint64_t>& newer,
                             double replacing) {
    double rows = 1, partitions = 1, deleted_rows = 0, deleted_partitions = 0;
    for (const CompactionCandidate& table : group) {
      rows += static_cast<double>(table.rows);
      partitions += static_cast<double>(table.partitions);
      if (!std::ranges::binary_search(newer, table.generation)) continue;
      deleted_rows += replacing * static_cast<double>(std::min(table.tombstones, table.rows));
      deleted_partitions +=
          static_cast<double>(std::min(table.tombstones, table.partitions_without_cells));
    }
    return static_cast<double>(BytesOf(group)) *
           std::min(1.0, std::max(deleted_rows / rows, deleted_partitions / partitions));
  }

  void PickLevels(const Candidates& tables) {
    std::map<int, Candidates> levels;
    for (const CompactionCandidate& table : tables) {
      if (table.busy) continue;
      const double density = DensityOf(table);
      levels[LevelOf(density, strategy_, state_.flush_bytes)].push_back(table);
    }
    for (auto& [level, on_level] : levels) PickLevel(level, std::move(on_level));
  }

  void PickLevel(int level, Candidates tables) {
    const size_t threshold = static_cast<size_t>(ScalingOf(strategy_, level).threshold);
    std::vector<Candidates> groups;
    if (strategy_.by_density) {
      groups = ConnectedByOverlap(std::move(tables));
    } else {
      groups.push_back(std::move(tables));
    }
    for (Candidates& group : groups) {
      const size_t overlap = strategy_.by_density ? MaxOverlap(group) : RunsIn(group);
      if (overlap < threshold) continue;
      Limit(&group, std::max(strategy_.tables_max, threshold));
      AddPick(CompactionPick::Reason::kLevel, level, group);
    }
  }

  int64_t WindowOf(data::Timestamp timestamp) const {
    const int64_t window = timestamp / strategy_.window_micros;
    return timestamp % strategy_.window_micros < 0 ? window - 1 : window;
  }

  // The newest window first: that is where reads go. A table belongs to the window of its newest
  // data.
  void PickWindows(const Candidates& tables) {
    int64_t newest = WindowOf(state_.now_micros);
    std::map<int64_t, Candidates, std::greater<>> windows;
    for (const CompactionCandidate& table : tables) {
      const int64_t window = WindowOf(table.max_timestamp);
      newest = std::max(newest, window);
      if (!table.busy) windows[window].push_back(table);
    }
    for (auto& [window, in_window] : windows) {
      if (state_.space_bound.has_value()) PickSpace(&in_window);
      if (window >= newest) {
        PickLevels(in_window);
      } else if (RunsIn(in_window) >= 2) {
        Limit(&in_window, strategy_.tables_max);
        AddPick(CompactionPick::Reason::kWindow, 0, in_window);
      }
    }
  }

  // What is not held as a whole, and no other pick takes.
  void PickParts(const Candidates& tables) {
    for (const CompactionCandidate& table : tables) {
      const auto dropped = static_cast<double>(table.dropped_bytes);
      const double part = dropped / (dropped + static_cast<double>(table.bytes) + 1);
      const bool has_dropped = state_.space_bound.has_value() ? part > 0 : part >= kDroppedPartMax;
      const bool splits = table.spans_shards || (!has_dropped && IsTooLarge(table));
      if (!splits && !has_dropped) continue;
      if (table.busy || IsPicked(table.generation)) continue;
      const auto reason =
          splits ? CompactionPick::Reason::kSplit : CompactionPick::Reason::kDropped;
      AddPick(reason, 0, {table});
    }
  }

  // It is split while the disk still has room for that.
  bool IsTooLarge(const CompactionCandidate& table) const {
    return table.bytes > std::max(3 * state_.fragment_bytes, state_.room_bytes / 2) &&
           !SplitPointsWithin(state_.fragment_bytes, {table}, state_.slice, strategy_).empty();
  }

  void PickGarbage() {
    const auto is_taken = [this](const CompactionCandidate& table) {
      return table.busy || IsPicked(table.generation);
    };
    Candidates slow;
    std::ranges::copy_if(state_.tables, std::back_inserter(slow),
                         &CompactionCandidate::slows_reads);
    Limit(&slow, strategy_.tables_max);
    if (!slow.empty() && std::ranges::none_of(slow, is_taken) &&
        AddPick(CompactionPick::Reason::kGarbage, 0, slow)) {
      picks_.back().prompted = true;
      return;
    }
    for (const CompactionCandidate& table : state_.tables) {
      const Candidates inputs = InputsToFreeGarbageOf(table, state_, strategy_);
      // A shard runs one of these at a time.
      if (!inputs.empty() && std::ranges::none_of(inputs, is_taken) &&
          AddPick(CompactionPick::Reason::kGarbage, 0, inputs))
        return;
    }
  }

  void PickJoins(const Candidates& tables) {
    std::vector<uint64_t> picked;
    for (const CompactionPick& pick : picks_) {
      picked.insert(picked.end(), pick.generations.begin(), pick.generations.end());
    }
    std::sort(picked.begin(), picked.end());
    const Gaps gaps(tables);
    const uint64_t target_bytes = std::min(strategy_.target_bytes, state_.fragment_bytes);
    std::map<int, Candidates> levels;
    for (const CompactionCandidate& table : tables) {
      levels[LevelOf(DensityOf(table), strategy_, state_.flush_bytes)].push_back(table);
    }
    for (auto& [level, on_level] : levels) {
      Candidates chain;
      uint64_t bytes = 0;
      const auto end_chain = [&, level = level] {
        const size_t outputs =
            1 + SplitPointsWithin(state_.fragment_bytes, chain, state_.slice, strategy_).size();
        if (chain.size() >= std::max(kJoinMin, kJoinedMin * outputs)) {
          AddPick(CompactionPick::Reason::kJoin, level, chain);
        }
        chain.clear();
        bytes = 0;
      };
      for (const Candidates& group : ConnectedByOverlap(std::move(on_level))) {
        const CompactionCandidate& table = group.front();
        const bool joins = group.size() == 1 && !table.busy &&
                           table.bytes < target_bytes / kJoinPart &&
                           !std::binary_search(picked.begin(), picked.end(), table.generation);
        const bool full =
            bytes + table.bytes > target_bytes || chain.size() >= strategy_.tables_max;
        const bool apart =
            !chain.empty() && gaps.HaveOneBetween(chain.back().tokens.last, table.tokens.first);
        if (!joins || full || apart) end_chain();
        if (!joins) continue;
        bytes += table.bytes;
        chain.push_back(table);
      }
      end_chain();
    }
  }

  bool AddPick(CompactionPick::Reason reason, int level, const Candidates& tables) {
    std::optional<CompactionPick> pick = PickFitting(reason, tables, state_, strategy_);
    if (!pick.has_value()) return false;
    pick->level = level;
    picks_.push_back(*std::move(pick));
    return true;
  }

  bool IsPicked(uint64_t generation) const {
    return std::any_of(picks_.begin(), picks_.end(), [generation](const CompactionPick& pick) {
      return std::binary_search(pick.generations.begin(), pick.generations.end(), generation);
    });
  }

  const PickerState& state_;
  const CompactionStrategy& strategy_;
  std::vector<CompactionPick> picks_;
};

}  // namespace

double DensityOf(const CompactionCandidate& table, const TokenInterval& slice,
                 const CompactionStrategy& strategy) {
  const auto bytes = static_cast<double>(table.bytes);
  if (!strategy.by_density || table.partitions < kPartitionsForSpan)
    return table.fragment_share > 0 ? bytes / std::max(table.fragment_share, 1.0 / kFragmentsMax)
                                    : bytes;
  const double span = std::clamp(table.tokens.width() / slice.width(), kSpanMin, 1.0);
  return bytes / span;
}

int LevelOf(double density, const CompactionStrategy& strategy, uint64_t flush_bytes) {
  double end = static_cast<double>(std::max(strategy.base_bytes_min, flush_bytes));
  for (int level = 0; level < kLevelMax; ++level) {
    end *= ScalingOf(strategy, level).fanout;
    if (density < end) return level;
  }
  return kLevelMax;
}

uint32_t SplitsOf(double density, const CompactionStrategy& strategy) {
  if (!strategy.by_density) return 1;
  const double base = strategy.base_splits;
  const double targets = density / (static_cast<double>(strategy.target_bytes) * base);
  if (targets >= 1) {
    const double splits = std::exp2(std::round(std::log2(targets))) * base;
    return static_cast<uint32_t>(std::min<double>(splits, kSplitsMax));
  }
  // Halves, quarters, ... as long as parts keep their minimum; at most base_splits.
  const double parts =
      density / static_cast<double>(std::max<uint64_t>(strategy.split_bytes_min, 1));
  uint32_t splits = 1;
  while (splits * 2 <= strategy.base_splits && splits * 2 <= parts) splits *= 2;
  return parts >= base ? strategy.base_splits : splits;
}

std::vector<data::Token> SplitPointsFor(const std::vector<CompactionCandidate>& inputs,
                                        const TokenInterval& slice,
                                        const CompactionStrategy& strategy) {
  return SplitPointsWithin(PickerState().fragment_bytes, inputs, slice, strategy);
}

std::optional<CompactionPick> PickFitting(CompactionPick::Reason reason, Candidates tables,
                                          const PickerState& state,
                                          const CompactionStrategy& strategy) {
  const std::vector<data::Token> points =
      SplitPointsWithin(state.fragment_bytes, tables, state.slice, strategy);
  std::ranges::stable_sort(tables, std::greater(), [&](const auto& table) {
    return DensityOf(table, state.slice, strategy);
  });
  StepRoom room(points);
  Candidates fitting;
  for (const CompactionCandidate& table : tables)
    if (room.TryAdd(table, state.room_bytes)) fitting.push_back(table);
  if (fitting.size() < tables.size()) {
    for (const Candidates& group : ConnectedByOverlap(std::exchange(fitting, {})))
      if (group.size() > 1) fitting.insert(fitting.end(), group.begin(), group.end());
  }
  if (fitting.empty()) return std::nullopt;
  CompactionPick pick = MakePick(reason, 0, fitting);
  pick.split_points = points;
  pick.room_bytes = room.peak();
  return pick;
}

uint64_t ReplacedBytes(const PickerState& state, const CompactionStrategy& strategy) {
  // Windows are not merged with each other for space.
  return strategy.window_micros > 0 ? 0 : Picker(state, strategy).ReplacedBytes();
}

std::vector<CompactionPick> PickCompactions(const PickerState& state,
                                            const CompactionStrategy& strategy) {
  if (!strategy.enabled) return {};
  return Picker(state, strategy).Pick();
}

uint64_t CompactionBacklog(const PickerState& state, const CompactionStrategy& strategy) {
  PickerState future = state;
  future.room_bytes = PickerState().room_bytes;
  for (CompactionCandidate& table : future.tables) {
    table.busy = false;
    // Garbage can wait, so it must not slow writes down.
    table.recently_written = true;
    table.has_dropped_columns = false;
  }
  uint64_t backlog = 0;
  uint64_t next_generation = std::numeric_limits<uint64_t>::max();
  // Each round replaces at least two tables by one.
  for (int round = 0; round < kLevelMax; ++round) {
    uint64_t due = 0;
    Candidates results;
    std::vector<std::pair<uint64_t, size_t>> inputs;  // generation, place of its result
    for (const CompactionPick& pick : PickCompactions(future, strategy)) {
      if (pick.reason == CompactionPick::Reason::kExpired) continue;
      for (const uint64_t input : pick.generations) inputs.emplace_back(input, results.size());
      results.push_back({.generation = next_generation--,
                         .tokens = {std::numeric_limits<data::Token>::max(),
                                    std::numeric_limits<data::Token>::min()},
                         .min_timestamp = std::numeric_limits<data::Timestamp>::max(),
                         .max_timestamp = std::numeric_limits<data::Timestamp>::min()});
      due += pick.bytes;
    }
    if (due == 0) break;
    backlog += due;
    std::sort(inputs.begin(), inputs.end());
    std::erase_if(future.tables, [&](const CompactionCandidate& table) {
      const auto input =
          std::lower_bound(inputs.begin(), inputs.end(), std::pair(table.generation, size_t{0}));
      if (input == inputs.end() || input->first != table.generation) return false;
      CompactionCandidate& merged = results[input->second];
      merged.bytes += table.bytes;
      merged.partitions = std::max(merged.partitions, table.partitions);
      merged.tokens = {std::min(merged.tokens.first, table.tokens.first),
                       std::max(merged.tokens.last, table.tokens.last)};
      merged.min_timestamp = std::min(merged.min_timestamp, table.min_timestamp);
      merged.max_timestamp = std::max(merged.max_timestamp, table.max_timestamp);
      return true;
    });
    std::move(results.begin(), results.end(), std::back_inserter(future.tables));
  }
  return backlog;
}

std::string CompactionPick::ToString() const {
  std::string out;
  switch (reason) {
    case Reason::kExpired:
      out = "expired:";
      break;
    case Reason::kLevel:
      out = base::StrCat("level ", level, ":");
      break;
    case Reason::kSpace:
      out = "space:";
      break;
    case Reason::kWindow:
      out = "window:";
      break;
    case Reason::kSplit:
      out = "split:";
      break;
    case Reason::kDropped:
      out = "dropped:";
      break;
    case Reason::kJoin:
      out = "join:";
      break;
    case Reason::kGarbage:
      out = "garbage:";
      break;
  }
  for (const uint64_t generation : generations) base::StrAppend(&out, " ", generation);
  base::StrAppend(&out, ", ", bytes, " bytes");
  if (!split_points.empty()) base::StrAppend(&out, ", ", split_points.size(), " splits");
  return out;
}

}  // namespace tholos::sstable
