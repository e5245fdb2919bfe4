// The statements on the table `counters`.
#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {
namespace {

constexpr int kCounterDigits = 31;  // 4^31 is the first power of four beyond a bigint's sum
constexpr int kIncrementAttemptsMax = 3;

}  // namespace

Tables::Modification Tables::NextIncrement(size_t partition, int row) {
  Counters& counters = counters_[partition];
  const int digit = counters.increments[row]++;
  return {.text = base::StrCat("UPDATE y.counters SET n = n + ", int64_t{1} << (2 * digit),
                               " WHERE p = ", partition, " AND c = ", row),
          .model = &counters.model,
          .changes = {{.cells = CellRange::Of({row, 'n', digit}), .value = 1}}};
}

Task<void> Tables::Increment(int n) {
  size_t& hot = hot_counters_[world_.random().Below(hot_counters_.size())];
  const size_t partition = hot;
  Counters& counters = counters_[partition];
  std::vector<Modification> parts = {NextIncrement(partition, 0)};
  std::string text = parts[0].text;
  if (world_.Sometimes(Feature::kBatches, 0.2)) {
    parts.push_back(NextIncrement(partition, 1));
    text = base::StrCat("BEGIN COUNTER BATCH ", text, "; ", parts[1].text, "; APPLY BATCH");
  }
  const bool deletes = world_.Sometimes(Feature::kDeletes, 0.04);
  if (deletes || counters.increments[0] == kCounterDigits) {
    hot = counters_.size();
    counters_.push_back({CellModel(world_.timeline(), "counters")});
  }
  SendOptions options;
  if (world_.Chance(0.25)) options.request_id = base::Uuid::Random(world_.random());
  const RequestPtr request = world_.NewRequest(
      n, world_.Sometimes(Feature::kOtherLevels, 0.2) ? Level::kAll : Level::kQuorum, text);
  counters.requests.push_back(request);
  co_await Modify(request, std::move(parts), options);
  for (int attempt = 1; attempt < kIncrementAttemptsMax; ++attempt) {
    if (!options.request_id.has_value() || request->result == Result::kDone) break;
    request->node = world_.AnyNode();
    (void)co_await world_.Send(request, options);
  }
  // A shard with a later timestamp than the delete would contain earlier increments again.
  const auto is_open = [](const RequestPtr& each) {
    return each->result == Result::kPending || each->result == Result::kUnknown;
  };
  if (!deletes || std::ranges::any_of(counters.requests, is_open)) co_return;
  co_await base::SleepFor(absl::Microseconds(2 * world_.timeline().clock_error) +
                          world_.Millis(2, 50));
  std::vector<Modification> erase = {
      {.text = base::StrCat("DELETE FROM y.counters WHERE p = ", partition),
       .model = &counters.model,
       .changes = {CellChange()}}};
  const RequestPtr last = world_.NewRequest(world_.AnyNode(), Level::kQuorum, erase[0].text);
  co_await Modify(last, std::move(erase), {});
}

Task<void> Tables::IncrementOnAllReplicas(int n) {
  for (const size_t partition : hot_counters_) {
    // The last digit is left to Increment, which then turns to a new partition.
    if (counters_[partition].increments[0] + 1 >= kCounterDigits) continue;
    std::vector<Modification> parts = {NextIncrement(partition, 0)};
    const RequestPtr request = world_.NewRequest(n, Level::kAll, parts[0].text);
    counters_[partition].requests.push_back(request);
    co_await Modify(request, std::move(parts), {});
  }
}

Task<absl::Status> Tables::ReadCounters(size_t partition, Level level) {
  const std::string text = base::StrCat("SELECT p, c, n FROM y.counters WHERE p = ", partition);
  return ReadPartition(world_.NewRequest(world_.AnyNode(), level, text),
                       &counters_[partition].model, {}, {});
}

Task<void> Tables::UseCounters() {
  if (world_.Chance(0.75)) co_return co_await Increment(world_.AnyNode());
  const size_t partition =
      world_.Chance(0.7) ? world_.Pick(hot_counters_) : world_.random().Below(counters_.size());
  (void)co_await ReadCounters(partition, ReadLevel());
}

}  // namespace tholos::sim::year
