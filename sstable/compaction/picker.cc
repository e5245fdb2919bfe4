#include "sstable/compaction/picker.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <map>

#include "base/strings.h"
#include "sstable/compaction/garbage.h"

namespace tholos::sstable {
namespace {

using Candidates = std::vector<CompactionCandidate>;

// Fewer partitions than this say nothing about how the next ones will spread.
constexpr uint64_t kPartitionsForSpan = 64;
constexpr double kSpanMin = 1.0 / (1 << 20);
constexpr int kLevelMax = 40;
constexpr uint32_t kSplitsMax = 1024;
// An SSTable is rewritten once this part of it is data that is not held any more.
constexpr double kDroppedPartMax = 1.0 / 3;
// So many neighbours, each smaller than this part of the target, are joined, if as many as that make
// one: outputs that are split at the same tokens again would be joined for ever.
constexpr size_t kJoinMin = 8;
constexpr uint64_t kJoinPart = 4;
constexpr size_t kJoinedMin = 4;
// Larger groups are merged for space a part of the tokens at a time.
constexpr uint64_t kSpaceMergeBytesMax = uint64_t{16} << 30;

const LevelScaling& ScalingOf(const CompactionStrategy& strategy, int level) {
  const size_t last = strategy.scaling.size() - 1;
  return strategy.scaling[std::min(static_cast<size_t>(level), last)];
}

CompactionPick MakePick(CompactionPick::Reason reason, int level, const Candidates& tables) {
  CompactionPick pick{.reason = reason, .level = level};
  for (const CompactionCandidate& table : tables) {
    pick.generations.push_back(table.generation);
    pick.bytes += table.bytes;
  }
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

// The oldest ones, if there are too many.
void Limit(Candidates* tables, size_t tables_max) {
  if (tables->size() <= tables_max) return;
  std::sort(tables->begin(), tables->end(),
            [](const auto& a, const auto& b) { return a.generation < b.generation; });
  tables->resize(tables_max);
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
      if (strategy_.by_density && strategy_.space_amplification_max > 0) PickSpace(&rest);
      PickLevels(rest);
    }
    PickParts(rest);
    if (strategy_.by_density && strategy_.window_micros == 0) PickJoins(rest);
    PickGarbage();
    return std::move(picks_);
  }

 private:
  double DensityOf(const CompactionCandidate& table) const {
    return sstable::DensityOf(table, state_.slice, strategy_);
  }

  // Groups that are due go from `tables`; groups that will be soon are left out of levels.
  void PickSpace(Candidates* tables) {
    Candidates others;
    for (Candidates& group : ConnectedByOverlap(*tables)) {
      if (BytesOf(group) <= kSpaceMergeBytesMax) {
        ConsiderSpace(std::move(group), &others);
        continue;
      }
      for (Candidates& part : PartsOfLargest(std::move(group), &others)) {
        ConsiderSpace(std::move(part), &others);
      }
    }
    *tables = std::move(others);
  }

  // By the tables of the largest run: those with everything inside their tokens. The rest, which is
  // small beside them, goes to `others`.
  std::vector<Candidates> PartsOfLargest(Candidates group, Candidates* others) const {
    std::vector<Candidates> parts;
    std::map<data::Token, size_t> by_first_token;
    for (CompactionCandidate& table : LargestRun(group)) {
      by_first_token[table.tokens.first] = parts.size();
      parts.push_back({std::move(table)});
    }
    for (CompactionCandidate& table : group) {
      const auto next = by_first_token.upper_bound(table.tokens.first);
      Candidates* part = next == by_first_token.begin() ? nullptr : &parts[std::prev(next)->second];
      if (part == nullptr || !(*part)[0].tokens.Contains(table.tokens)) {
        others->push_back(std::move(table));
      } else if ((*part)[0].generation != table.generation) {
        part->push_back(std::move(table));
      }
    }
    return parts;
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

  void ConsiderSpace(Candidates group, Candidates* others) {
    const Replaced replaced = ReplacedIn(group);
    const double bound = strategy_.space_amplification_max - 1;
    const bool busy =
        std::any_of(group.begin(), group.end(), [](const auto& table) { return table.busy; });
    if (replaced.share >= bound && !busy && group.size() <= strategy_.tables_max) {
      CompactionPick pick = MakePick(CompactionPick::Reason::kSpace, 0, group);
      pick.replaced_bytes = replaced.bytes;
      pick.split_points = SplitPointsFor(group, state_.slice, strategy_);
      picks_.push_back(std::move(pick));
      return;
    }
    const auto runs_max = 2 * static_cast<size_t>(ScalingOf(strategy_, 0).threshold);
    if (replaced.share >= bound / 2 && !busy && MaxOverlap(group) <= runs_max) return;
    std::move(group.begin(), group.end(), std::back_inserter(*others));
  }

  // What newer runs replace, in bytes and as a part of the largest run.
  struct Replaced {
    uint64_t bytes = 0;
    double share = 0;
  };
  Replaced ReplacedIn(const Candidates& group) const {
    const Candidates largest = LargestRun(group);
    const double bound = strategy_.space_amplification_max - 1;
    const auto of_largest = static_cast<double>(BytesOf(largest));
    const double newer_bytes = static_cast<double>(BytesOf(group)) - of_largest;
    if (newer_bytes < of_largest * bound / 2) return {};
    // Levels take care of a run that is only a few flushes.
    const double density = DensityOf(*std::max_element(
        largest.begin(), largest.end(),
        [this](const auto& a, const auto& b) { return DensityOf(a) < DensityOf(b); }));
    if (LevelOf(density, strategy_, state_.flush_bytes) == 0) return {};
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
    const double bytes = newer_bytes * (state_.replacing ? state_.replacing(newer, old) : 1);
    return {static_cast<uint64_t>(bytes), bytes / of_largest};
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
      const size_t overlap = strategy_.by_density ? MaxOverlap(group) : group.size();
      if (overlap < threshold) continue;
      Limit(&group, std::max(strategy_.tables_max, threshold));
      CompactionPick pick = MakePick(CompactionPick::Reason::kLevel, level, group);
      pick.split_points = SplitPointsFor(group, state_.slice, strategy_);
      picks_.push_back(std::move(pick));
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
      if (window >= newest) {
        PickLevels(in_window);
      } else if (in_window.size() >= 2) {
        Limit(&in_window, strategy_.tables_max);
        picks_.push_back(MakePick(CompactionPick::Reason::kWindow, 0, in_window));
      }
    }
  }

  // What is not held as a whole, and no other pick takes.
  void PickParts(const Candidates& tables) {
    for (const CompactionCandidate& table : tables) {
      const auto dropped = static_cast<double>(table.dropped_bytes);
      const double part = dropped / (dropped + static_cast<double>(table.bytes) + 1);
      if (!table.spans_shards && part < kDroppedPartMax) continue;
      if (table.busy || IsPicked(table.generation)) continue;
      const auto reason =
          table.spans_shards ? CompactionPick::Reason::kSplit : CompactionPick::Reason::kDropped;
      AddPick(reason, 0, {table});
    }
  }

  void PickGarbage() {
    const auto is_taken = [this](const CompactionCandidate& table) {
      return table.busy || IsPicked(table.generation);
    };
    for (const CompactionCandidate& table : state_.tables) {
      const Candidates inputs = InputsToFreeGarbageOf(table, state_, strategy_);
      // A shard runs one of these at a time.
      if (!inputs.empty() && std::ranges::none_of(inputs, is_taken))
        return AddPick(CompactionPick::Reason::kGarbage, 0, inputs);
    }
  }

  void PickJoins(const Candidates& tables) {
    std::vector<uint64_t> picked;
    for (const CompactionPick& pick : picks_) {
      picked.insert(picked.end(), pick.generations.begin(), pick.generations.end());
    }
    std::sort(picked.begin(), picked.end());
    const Gaps gaps(tables);
    std::map<int, Candidates> levels;
    for (const CompactionCandidate& table : tables) {
      levels[LevelOf(DensityOf(table), strategy_, state_.flush_bytes)].push_back(table);
    }
    for (auto& [level, on_level] : levels) {
      Candidates chain;
      uint64_t bytes = 0;
      const auto end_chain = [&, level = level] {
        const size_t outputs = 1 + SplitPointsFor(chain, state_.slice, strategy_).size();
        if (chain.size() >= std::max(kJoinMin, kJoinedMin * outputs)) {
          AddPick(CompactionPick::Reason::kJoin, level, chain);
        }
        chain.clear();
        bytes = 0;
      };
      for (const Candidates& group : ConnectedByOverlap(std::move(on_level))) {
        const CompactionCandidate& table = group.front();
        const bool joins = group.size() == 1 && !table.busy &&
                           table.bytes < strategy_.target_bytes / kJoinPart &&
                           !std::binary_search(picked.begin(), picked.end(), table.generation);
        const bool full =
            bytes + table.bytes > strategy_.target_bytes || chain.size() >= strategy_.tables_max;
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

  void AddPick(CompactionPick::Reason reason, int level, const Candidates& tables) {
    CompactionPick pick = MakePick(reason, level, tables);
    if (strategy_.by_density) pick.split_points = SplitPointsFor(tables, state_.slice, strategy_);
    picks_.push_back(std::move(pick));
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
  if (!strategy.by_density || table.partitions < kPartitionsForSpan) return bytes;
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
  if (inputs.empty() || !strategy.by_density) return {};
  CompactionCandidate whole{.tokens = inputs.front().tokens};
  for (const CompactionCandidate& input : inputs) {
    whole.bytes += input.bytes;
    whole.partitions = std::max(whole.partitions, input.partitions);
    whole.tokens.first = std::min(whole.tokens.first, input.tokens.first);
    whole.tokens.last = std::max(whole.tokens.last, input.tokens.last);
  }
  std::vector<data::Token> points =
      SplitPoints(slice, SplitsOf(DensityOf(whole, slice, strategy), strategy));
  std::erase_if(points, [&whole](data::Token point) {
    return point <= whole.tokens.first || point > whole.tokens.last;
  });
  return points;
}

std::vector<CompactionPick> PickCompactions(const PickerState& state,
                                            const CompactionStrategy& strategy) {
  if (!strategy.enabled) return {};
  return Picker(state, strategy).Pick();
}

uint64_t CompactionBacklog(const PickerState& state, const CompactionStrategy& strategy) {
  PickerState future = state;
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
