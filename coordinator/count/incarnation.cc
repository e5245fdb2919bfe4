#include "coordinator/count/incarnation.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "data/types/data_type.h"
#include "storage/upkeep.h"

namespace tholos::coordinator {
namespace {

constexpr char kCutKey[] = "counter cut";
// Hours may pass between two readings, so a tolerance for fast slewing would hide a jump.
constexpr base::ClockTolerance kJumpTolerance{absl::Seconds(1), 0.001};

}  // namespace

CounterIncarnation::CounterIncarnation(const Deps& deps, base::RandomStream random)
    : deps_(deps),
      table_(deps.engine, ClockTable()),
      random_(random),
      jumps_(kJumpTolerance, base::ClockReading::Of(deps.clock)) {}

base::Task<absl::Status> CounterIncarnation::Load() {
  const auto entry = co_await table_.Get(kCutKey);
  if (!entry.ok()) co_return absl::IsDataLoss(entry.status()) ? absl::OkStatus() : entry.status();
  if (entry->has_value()) {
    stored_cut_ = (*entry)->timestamp;
    const base::MutexLock lock(&mutex_);
    cut_ = stored_cut_;
  }
  co_return absl::OkStatus();
}

CounterIncarnation::Lease CounterIncarnation::Acquire(uint64_t ring_epoch) {
  const base::MutexLock lock(&mutex_);
  CheckClock();
  if (ring_epoch > ring_epoch_ && !deps_.faults.Has("shards_outlive_ring")) Retire();
  ring_epoch_ = std::max(ring_epoch_, ring_epoch);
  // The clock makes the birth safe even if no peer could confirm the cut.
  const data::Timestamp birth = std::max(cut_ + 1, jumps_.last().wall_micros);
  // A birth from a clock that was since set back would keep every shard's clock ahead.
  if (current_ != nullptr && current_->birth > birth && !deps_.faults.Has("counted_by_wall_clock"))
    Retire();
  if (current_ == nullptr) {
    ShardOwner owner{base::Uuid::Random(random_), birth};
    if (deps_.faults.Has("shards_outlive_restart")) {
      owner = {deps_.self, cut_ + 1};
      owner.id.bytes[0] ^= deps_.self.bytes.back();
      owner.id.bytes[1] ^= static_cast<uint8_t>(ring_epoch_);
    }
    current_ = std::make_shared<const ShardOwner>(owner);
  }
  return current_;
}

ShardOwner CounterIncarnation::OwnerOfRequestIds(uint64_t instance) const {
  const base::MutexLock lock(&mutex_);
  return {.id = OwnerIdOfInstance(deps_.faults.Has("datacenters_share_a_shard") ? 0 : instance),
          .birth = cut_ == 0 ? 0 : cut_ + 1};
}

data::Timestamp CounterIncarnation::cut() const {
  const base::MutexLock lock(&mutex_);
  return cut_;
}

base::Task<absl::Status> CounterIncarnation::RaiseCut(data::Timestamp cut,
                                                      base::Deadline deadline) {
  {
    const base::MutexLock lock(&mutex_);
    cut_ = std::max(cut_, cut);
    if (current_ != nullptr && current_->birth <= cut_) Retire();
  }
  if (cut <= stored_cut_) co_return absl::OkStatus();
  // The row's timestamp is the cut, so the largest one stays on disk.
  THOLOS_CO_RETURN_IF_ERROR(co_await table_.Put({kCutKey, data::EncodeBigint(cut), cut}, deadline));
  // With periodic syncs a fold could outlast its cut, and would then hide all increments under the earlier one.
  THOLOS_CO_RETURN_IF_ERROR(co_await deps_.engine.upkeep().SyncLogs());
  stored_cut_ = cut;
  co_return absl::OkStatus();
}

bool CounterIncarnation::IsCountingUpTo(data::Timestamp cut) {
  const base::MutexLock lock(&mutex_);
  return std::ranges::any_of(retired_, [cut](const std::weak_ptr<const ShardOwner>& retired) {
    const Lease held = retired.lock();
    return held != nullptr && held->birth <= cut;
  });
}

bool CounterIncarnation::IsCutConfirmed() {
  const base::MutexLock lock(&mutex_);
  CheckClock();
  return cut_confirmed_;
}

void CounterIncarnation::ConfirmCut() {
  const base::MutexLock lock(&mutex_);
  cut_confirmed_ = true;
}

void CounterIncarnation::CheckClock() {
  if (jumps_.Observe(base::ClockReading::Of(deps_.clock)) <= absl::ZeroDuration() ||
      deps_.faults.Has("counted_by_wall_clock"))
    return;
  Retire();
  cut_confirmed_ = false;
}

void CounterIncarnation::Retire() {
  retired_.emplace_back(std::exchange(current_, nullptr));
  std::erase_if(retired_, [](const auto& retired) { return retired.expired(); });
}

}  // namespace tholos::coordinator
