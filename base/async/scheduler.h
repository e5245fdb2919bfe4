// Scheduler: the order of a loop's ready work. The real loop and the simulated one both use it.
//
//   node       [sync][send][gossip]
//   class A    short [r][r]       long [scan][scan][scan]
//   class B    short [w]          long
//
// Of the classes that have work, the one with the least time per share gets the next slice (start-time fair queuing: Goyal, Vin and
// Cheng, SIGCOMM 1996). Its two queues share that time in the same way, four to one. Whoever has been idle is owed at most
// kCreditNanos, so a light client runs at once and cannot save up.
//
// No queued work overtakes the node's own work, so a request sees the effect of whatever was posted before it. While one queue has the loop
// to itself, the node's work also waits its turn, for at most kNodeWaitNanos: a sync or a send then serves a whole batch of requests.
// Under contention it runs between any two slices.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/async/statement_ledger.h"
#include "base/async/task.h"
#include "base/async/work.h"

namespace tholos::base {

// What roles have lately asked of a loop.
enum class ClientLoad : uint8_t {
  kNone,  // fewer than a hundred slices a second, as from a tool that polls
  kLight,
  kHeavy,  // over a quarter of its time, without the node's work for them
};

// Confined to its loop.
class Scheduler {
 public:
  static constexpr int64_t kSliceNanos = 500'000;
  // For short requests that have the loop to themselves. They share syncs and sends, so large batches are cheaper.
  static constexpr int64_t kBatchSliceNanos = 2'000'000;
  static constexpr int64_t kContendedSliceNanos = 100'000;
  // For maintenance beside a light load. A request passes several loops, and may meet such a slice on each.
  static constexpr int64_t kMaintenanceSliceNanos = 25'000;
  static constexpr int64_t kContentionNanos =
      100'000'000;  // It lasts this long after a change of queue.
  static constexpr int64_t kCreditNanos = 10'000'000;
  static constexpr int64_t kNodeWaitNanos = 4'000'000;
  static constexpr int64_t kShortWeight = 4;

  // `read_nanos` is a monotonic clock.
  explicit Scheduler(absl::AnyInvocable<int64_t()> read_nanos)
      : read_nanos_(std::move(read_nanos)) {}

  void Push(Work&& work);
  size_t size() const { return size_; }
  // Drops all work.
  void Clear();

  // The time since the last piece was nobody's.
  void Resume() {
    now_ = read_nanos_();
    resumed_ = now_;
    untimed_ = 0;
  }
  // The caller runs the piece, and then calls EndPiece. REQUIRES: there is work.
  Work BeginPiece();
  // Returns the time since the last reading of the clock. In a run of tiny pieces most get no reading, and return 0.
  int64_t EndPiece();
  // The last reading of the clock between two pieces.
  int64_t now() const { return now_; }

  // For the node's callbacks that have received requests: runs `work` at once if the short work of `owner` has the loop to itself.
  // New writes then join the sync that is about to begin. False: the caller must queue it.
  bool TryRunNow(WorkOwner owner, absl::FunctionRef<void()> work);
  // It hears of each such run, and its time.
  void ObserveRuns(absl::AnyInvocable<void(WorkOwner, int64_t)> observer) {
    observer_ = std::move(observer);
  }

  bool contended() const { return now_ < contended_until_; }
  ClientLoad client_load() const {
    if (heavy_until_ - now_ > kLoadMemoryNanos / 10) return ClientLoad::kHeavy;
    return light_until_ - now_ > kLoadMemoryNanos / 2 ? ClientLoad::kLight : ClientLoad::kNone;
  }
  bool ran_maintenance() const { return running_.work_class == WorkOwner::kMaintenance; }
  bool gives_way() const { return ran_maintenance() && client_load() == ClientLoad::kLight; }
  int64_t slice_nanos() const {
    if (gives_way()) return kMaintenanceSliceNanos;
    if (contended()) return kContendedSliceNanos;
    return is_long_ || class_ == nullptr ? kSliceNanos : kBatchSliceNanos;
  }
  bool SliceIsOver() {
    untimed_ = 0;
    return read_nanos_() - now_ >= slice_nanos();
  }
  // How long the oldest piece has waited.
  int64_t LagNanos() const { return now_ - std::min(now_, OldestStamp()); }
  // Each piece gets a greater stamp than the one before. Without work the oldest is INT64_MAX.
  int64_t last_stamp() const { return last_stamp_; }
  int64_t OldestStamp() const;
  // Of the roles with full shares, the one whose short work has waited longest. Without one it is the node.
  WorkOwner BusiestRole() const;

  StatementLedger& statements() { return statements_; }
  // The time of each class since the last call. This also forgets the classes that had none.
  std::vector<std::pair<uint32_t, int64_t>> TakeUsedNanos();

 private:
  class Queue {
   public:
    bool empty() const { return first_ == end_; }
    // The stamp of the first piece. REQUIRES: there is one.
    int64_t oldest() const { return ring_[first_ & mask_].stamp; }
    void Push(Work&& work, int64_t stamp);
    Work Pop();

   private:
    struct Entry {
      Work work;
      int64_t stamp = 0;
    };
    void Grow();
    std::vector<Entry> ring_;
    size_t mask_ = SIZE_MAX;  // The ring's size is the next number.
    size_t first_ = 0;
    size_t end_ = 0;
  };
  struct Class {
    bool empty() const { return queues[0].empty() && queues[1].empty(); }
    std::array<Queue, 2> queues;  // short, long
    uint32_t id = 0;
    int64_t shares = WorkOwner::kSharesMax;
    __int128 virtual_nanos = 0;  // its time, as if it had kSharesMax
    int64_t short_lead = 0;      // The short queue has had this much more than its part.
    int64_t used_nanos = 0;
    bool is_active = false;
  };

  static constexpr int64_t kLoadMemoryNanos = 1'000'000'000;

  void NoteClientSlice(int64_t nanos);
  Class& ClassOf(uint32_t id);
  void EndSlice();
  void BeginSlice();
  bool NodeGoesFirst() const;

  absl::AnyInvocable<int64_t()> read_nanos_;
  absl::AnyInvocable<void(WorkOwner, int64_t)> observer_;
  int64_t now_ = 0;
  int64_t resumed_ = 0;
  int64_t last_stamp_ = 0;  // Stamps are times that are made unique.
  size_t size_ = 0;
  Queue node_;
  int64_t node_due_ = 0;  // The node's work up to this stamp runs before the slice.
  int64_t node_nanos_ = 0;
  std::map<uint32_t, Class> classes_;
  Class* pushed_last_ = nullptr;
  std::vector<Class*> active_;
  __int128 virtual_now_ = 0;
  int64_t contended_until_ = 0;
  // Two leaky buckets, which each slice of a role fills: by a fixed amount, and by its length.
  int64_t light_until_ = 0;
  int64_t heavy_until_ = 0;

  // The present slice, or with a null queue the last one.
  Class* class_ = nullptr;
  bool is_long_ = false;
  Queue* queue_ = nullptr;
  int64_t slice_used_ = 0;
  int untimed_ = 0;                        // So many more pieces need no reading.
  std::pair<uint32_t, bool> served_last_;  // the class and queue, of a role
  WorkOwner running_;
  StatementLedger statements_;
};

// Returns when all pieces have run that the current loop has queued now. Yield waits only for those of the node and the caller.
Task<void> AwaitQueuedWork();
// That of the current loop. Beside clients, maintenance takes small steps.
ClientLoad CurrentClientLoad();
// Yields behind the short requests of the busiest role, which shows how long they wait.
Task<void> YieldToShortWork();

}  // namespace tholos::base
