#include "repair/pass_clock.h"

#include <algorithm>

#include "base/check.h"

namespace tholos::repair {
namespace {

// Until then the clocks may be corrected, and the proofs of earlier passes are worth recording every write.
constexpr absl::Duration kFallAfter = absl::Hours(1);
constexpr absl::Duration kCheckInterval = absl::Seconds(5);
// A mark follows the writes before it within this time.
constexpr int64_t kMarkDelaySeconds = 2;

bool IsBehindMark(int64_t seconds, int64_t mark) {
  return seconds + kMarkDelaySeconds < mark / 1'000'000;
}

}  // namespace

base::Task<void> PassClock::Start(int64_t mark) {
  was_right_ = context_.clock.Now();
  const ClockStarts& starts = ledger_.node().starts;
  const int64_t now = context_.clock.WallSeconds();
  int64_t seconds = std::max({now, ledger_.HighestProof(), ledger_.HighestArrival()});
  // With a clock that is behind, the values on disk would look like new ones. Marks that a fall has found wrong do not count.
  const bool marks_are_ahead = !starts.empty() && starts.back().seconds != kNever &&
                               starts.back().floor_seconds == starts.back().seconds &&
                               IsBehindMark(starts.back().seconds, starts.back().mark) &&
                               !IsBehindMark(starts.back().mark / 1'000'000, mark);
  if (IsBehindMark(now, mark) && !marks_are_ahead)
    seconds =
        std::max(seconds, (mark / 1'000'000) + kMarkDelaySeconds + context_.state.lag_seconds());
  // Lost marks can also have moved the last start's mark ahead. Then no fall has given up its pass clock.
  if (marks_are_ahead) seconds = std::max(seconds, starts.back().seconds);
  context_.state.SetBase(seconds, seconds);
  AddClockStart({mark, ledger_.is_new() ? kNever : seconds}, &ledger_.ChangeNode().starts);
  // The next mark tells later passes from earlier ones.
  context_.state.NoteWrite();
  // A full disk must not keep the node from starting. The ledger logs the failure, and retries.
  (co_await ledger_.Save()).IgnoreError();
}

// A machine that is rolled back together with its memory goes on with old pass clocks, and has no start since the copy.
void PassClock::StartAfterResume(int64_t mark) {
  const int64_t seconds = (mark / 1'000'000) + context_.state.lag_seconds();
  const data::Schema::Ptr schema = context_.cluster.Get()->schema_ptr();
  for (const auto& table : schema->tables()) {
    const int64_t pass_clock = context_.state.PassClock(table->id);
    ledger_.Change(table->id, [&](TableRecord& record) {
      for (replica::Arrival& each : record.arrivals)
        if (each.after_seconds >= pass_clock)
          each.after_seconds = std::max(each.after_seconds, seconds);
    });
  }
  AddClockStart({mark, seconds}, &ledger_.ChangeNode().starts);
  context_.state.SetBase(std::max(seconds, context_.state.base_seconds()),
                         context_.state.floor_seconds());
}

void PassClock::NoteLostMarks(int64_t first, int64_t last) {
  if (LowestClockSince(ledger_.node().starts, first) == kUnlimited) StartAfterResume(first);
  for (ClockStart& start : ledger_.ChangeNode().starts)
    if (start.mark >= first) start.mark = std::max(start.mark, last);
}

base::Task<void> PassClock::Watch() {
  replica::RepairState& state = context_.state;
  const base::MonotonicTime time = context_.clock.Now();
  const int64_t now = context_.NowSeconds();
  state.MoveFutureToBase(now);
  if (state.floor_seconds() <= now + state.lag_seconds()) {
    was_right_ = time;
  } else if (time >= was_right_ + kFallAfter) {
    was_right_ = time;
    co_await Fall(now, now);
  } else if (time >= next_check_ && !state.has_gaps() && !state.awaits_peers()) {
    // Later passes would not count for arrivals with a time in the future. Only healing needs these times, for the earlier passes.
    next_check_ = time + kCheckInterval;
    const int64_t lowest = std::max(now, ledger_.HighestProof());
    if (state.base_seconds() > lowest + state.lag_seconds())
      co_await Fall(lowest, state.floor_seconds());
  }
}

// If the ledger cannot be saved, it logs that, and the pass clock stays until the next try.
base::Task<void> PassClock::Fall(int64_t seconds, int64_t floor_seconds) {
  AddClockStart({ledger_.node().mark, seconds, floor_seconds}, &ledger_.ChangeNode().starts);
  if (!(co_await ledger_.Save()).ok()) co_return;
  seconds = std::max(seconds, context_.NowSeconds());
  THOLOS_CHECK(LowestClockSince(ledger_.node().starts, MarkForPass(ledger_.node())) <= seconds)
      << "a fall limits every pass that has begun";
  ledger_.LowerProofsAndArrivals(seconds);
  context_.state.SetBase(seconds, floor_seconds);
  context_.state.NoteWrite();
}

int64_t MarkForPass(const NodeRecord& node) {
  THOLOS_CHECK(!node.starts.empty()) << "no pass begins before the start";
  return std::max<int64_t>(
      0, std::min(node.mark, std::ranges::max(node.starts, {}, &ClockStart::mark).mark + 1));
}

}  // namespace tholos::repair
