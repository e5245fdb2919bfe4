#include "base/async/scheduler.h"

#include <algorithm>

#include "base/check.h"
#include "base/clock.h"

namespace tholos::base {
namespace {

constexpr size_t kFirstRingEntries = 16;
constexpr size_t kUsualFrameBytes = 512;
// A shorter piece of a short request is not worth an entry in the ledger.
constexpr int64_t kLedgerNanos = 100'000;
// After pieces that took less than this together, so many run without a reading of the clock.
constexpr int64_t kTinyNanos = 20'000;
constexpr int kUntimedPieces = 7;
// A longer piece was probably interrupted by the kernel, and its class must not wait for a multiple of that.
constexpr int64_t kChargeNanosMax = 10'000'000;

// These have a little work every second, also beside a role that is alone. They cause contention only in proportion to it.
bool IsUpkeep(uint32_t work_class) {
  return work_class == WorkOwner::kLogins || work_class == WorkOwner::kMaintenance;
}
constexpr int64_t kContentionPerUpkeep = 10;

}  // namespace

void Scheduler::Queue::Grow() {
  std::vector<Entry> larger(std::max(2 * ring_.size(), kFirstRingEntries));
  for (size_t i = first_; i != end_; ++i)
    larger[i & (larger.size() - 1)] = std::move(ring_[i & mask_]);
  ring_ = std::move(larger);
  mask_ = ring_.size() - 1;
}

inline void Scheduler::Queue::Push(Work&& work, int64_t stamp) {
  if (end_ - first_ == mask_ + 1) Grow();
  ring_[end_++ & mask_] = {std::move(work), stamp};
}

inline Work Scheduler::Queue::Pop() {
  Work work = std::move(ring_[first_++ & mask_].work);
  if (empty()) {
    first_ = end_ = 0;
  } else if (const std::coroutine_handle<> next = ring_[first_ & mask_].work.handle) {
    // A frame that has waited for the disk has left the cache, and one from another shard is in that shard's.
    const auto* frame = static_cast<const char*>(next.address());
    for (size_t at = 0; at < kUsualFrameBytes; at += 64) __builtin_prefetch(frame + at, 1);
  }
  return work;
}

inline Scheduler::Class& Scheduler::ClassOf(uint32_t id) {
  if (pushed_last_ == nullptr || pushed_last_->id != id) {
    pushed_last_ = &classes_[id];
    pushed_last_->id = id;
  }
  return *pushed_last_;
}

void Scheduler::Push(Work&& work) {
  ++size_;
  last_stamp_ = std::max(last_stamp_ + 1, now_);
  const WorkOwner owner = work.owner;
  if (owner.work_class == WorkOwner::kNode) return node_.Push(std::move(work), last_stamp_);
  Class& target = ClassOf(owner.work_class);
  target.shares = owner.shares;
  if (!std::exchange(target.is_active, true)) {
    target.virtual_nanos = std::max(target.virtual_nanos, virtual_now_ - kCreditNanos);
    active_.push_back(&target);
  }
  target.queues[owner.is_long() ? 1 : 0].Push(std::move(work), last_stamp_);
}

void Scheduler::Clear() {
  size_ = 0;
  untimed_ = 0;
  active_.clear();
  pushed_last_ = class_ = nullptr;
  queue_ = nullptr;
  running_ = {};
  node_ = {};
  classes_.clear();
}

inline void Scheduler::NoteClientSlice(int64_t nanos) {
  const int64_t full = now_ + kLoadMemoryNanos;
  // It holds some seconds more, so that maintenance does not speed up in each pause of an application.
  light_until_ = std::min(std::max(light_until_, now_) + (kLoadMemoryNanos / 100),
                          full + (4 * kLoadMemoryNanos));
  heavy_until_ = std::min(std::max(heavy_until_, now_) + (4 * nanos), full);
}

void Scheduler::EndSlice() {
  const int64_t charge = std::min(slice_used_, kChargeNanosMax);
  if (IsUpkeep(class_->id)) {
    contended_until_ = std::max(contended_until_, now_ + kContentionPerUpkeep * charge);
  } else {
    NoteClientSlice(charge);
  }
  class_->used_nanos += std::exchange(slice_used_, 0);
  class_->virtual_nanos += class_->shares == WorkOwner::kSharesMax
                               ? charge
                               : charge * WorkOwner::kSharesMax / class_->shares;
  class_->short_lead = std::clamp(class_->short_lead + (is_long_ ? -kShortWeight * charge : charge),
                                  -kCreditNanos, kSliceNanos);
  queue_ = nullptr;
  if (!class_->empty()) return;
  class_->is_active = false;
  std::erase(active_, class_);
}

void Scheduler::BeginSlice() {
  Class* const next = *std::ranges::min_element(active_, {}, &Class::virtual_nanos);
  const bool is_long =
      next->queues[0].empty() || (!next->queues[1].empty() && next->short_lead > 0);
  const std::pair served = IsUpkeep(next->id) ? served_last_ : std::pair(next->id, is_long);
  if (served != served_last_ && served_last_.first != WorkOwner::kNode)
    contended_until_ = now_ + kContentionNanos;
  if (active_.size() > 1) contended_until_ = std::max(contended_until_, now_ + kBatchSliceNanos);
  served_last_ = served;
  virtual_now_ = std::max(virtual_now_, next->virtual_nanos);
  class_ = next;
  is_long_ = is_long;
  queue_ = &next->queues[is_long ? 1 : 0];
  node_due_ = contended() || is_long ? last_stamp_ : now_ - kNodeWaitNanos;
}

inline bool Scheduler::NodeGoesFirst() const {
  return queue_ == nullptr ||
         (!node_.empty() && node_.oldest() <= std::max(node_due_, queue_->oldest()));
}

Work Scheduler::BeginPiece() {
  THOLOS_CHECK(size_ > 0);
  --size_;
  if (queue_ == nullptr && !active_.empty()) BeginSlice();
  Work work = (NodeGoesFirst() ? node_ : *queue_).Pop();
  running_ = work.owner;
  return work;
}

int64_t Scheduler::EndPiece() {
  if (untimed_ > 0 && !queue_->empty() && !NodeGoesFirst()) {
    --untimed_;
    return 0;
  }
  untimed_ = 0;
  const int64_t began = std::exchange(now_, read_nanos_());
  const int64_t nanos = now_ - began;
  if (running_.work_class == WorkOwner::kNode) {
    node_nanos_ += nanos;
    // The node's work may have made a lighter class ready.
    if (queue_ != nullptr && slice_used_ == 0 && !NodeGoesFirst()) {
      const int64_t due = node_due_;
      BeginSlice();
      node_due_ = due;
    }
    return nanos;
  }
  if (running_.statement != 0 && (is_long_ || nanos >= kLedgerNanos))
    statements_.Charge(running_.statement, nanos);
  slice_used_ += nanos;
  if (queue_->empty() || slice_used_ >= slice_nanos() ||
      (active_.size() > 1 && slice_used_ >= kContendedSliceNanos)) {
    EndSlice();
  } else if (nanos < kTinyNanos && !is_long_ && !contended() && !NodeGoesFirst()) {
    untimed_ = kUntimedPieces;
  }
  return nanos;
}

bool Scheduler::TryRunNow(WorkOwner owner, absl::FunctionRef<void()> work) {
  const bool is_alone = !contended() && class_ != nullptr && class_->id == owner.work_class &&
                        !is_long_ && !owner.is_long() &&
                        active_.size() == (class_->is_active ? 1 : 0);
  if (!is_alone || CurrentOwner().work_class != WorkOwner::kNode ||
      now_ - resumed_ >= 2 * kBatchSliceNanos)
    return false;
  const OwnerScope scope(owner);
  work();
  const int64_t began = std::exchange(now_, read_nanos_());
  class_->used_nanos += now_ - began;
  if (!IsUpkeep(owner.work_class)) NoteClientSlice(now_ - began);
  if (observer_) observer_(owner, now_ - began);
  return true;
}

int64_t Scheduler::OldestStamp() const {
  int64_t oldest = node_.empty() ? INT64_MAX : node_.oldest();
  for (const Class* each : active_)
    for (const Queue& queue : each->queues)
      if (!queue.empty()) oldest = std::min(oldest, queue.oldest());
  return oldest;
}

WorkOwner Scheduler::BusiestRole() const {
  WorkOwner busiest;
  int64_t oldest = INT64_MAX;
  for (const Class* each : active_) {
    if (each->shares < WorkOwner::kSharesMax || each->queues[0].empty() ||
        each->queues[0].oldest() > oldest)
      continue;
    oldest = each->queues[0].oldest();
    busiest.work_class = each->id;
  }
  return busiest;
}

ClientLoad CurrentClientLoad() {
  const Scheduler* const scheduler = Loop::Current().scheduler();
  return scheduler == nullptr ? ClientLoad::kNone : scheduler->client_load();
}

Task<void> YieldToShortWork() {
  const Scheduler* const scheduler = Loop::Current().scheduler();
  const OwnerScope scope(scheduler == nullptr ? WorkOwner() : scheduler->BusiestRole());
  co_await Yield();
}

Task<void> AwaitQueuedWork() {
  const Scheduler* const scheduler = Loop::Current().scheduler();
  if (scheduler == nullptr) co_return co_await Yield();
  const int64_t stamp = scheduler->last_stamp();
  while (scheduler->OldestStamp() <= stamp) co_await base::SleepFor(absl::Milliseconds(1));
}

std::vector<std::pair<uint32_t, int64_t>> Scheduler::TakeUsedNanos() {
  pushed_last_ = nullptr;
  std::erase_if(classes_, [this](const auto& entry) {
    return entry.second.used_nanos == 0 && !entry.second.is_active && &entry.second != class_;
  });
  std::vector<std::pair<uint32_t, int64_t>> used = {
      {WorkOwner::kNode, std::exchange(node_nanos_, 0)}};
  for (auto& [id, each] : classes_) used.emplace_back(id, std::exchange(each.used_nanos, 0));
  return used;
}

}  // namespace tholos::base
