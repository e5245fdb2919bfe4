// Who is believed alive, as every shard may ask at any time. The gossiper (shard 0) publishes;
// readers see the last published set.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "ring/cluster_state.h"

namespace tholos::gossip {

// Thread-safe.
class LivenessView {
 public:
  using Set = std::set<ring::NodeId>;
  enum class Own : uint8_t { kHealthy, kAvoided, kWithdrawn };
  LivenessView() : alive_(std::make_shared<const Set>()) {}

  bool IsAlive(const ring::NodeId& id) const { return Snapshot()->contains(id); }
  std::shared_ptr<const Set> Snapshot() const {
    absl::MutexLock lock(&mutex_);
    return alive_;
  }

  // The live nodes that requests use only if they must: their disks are sick, or they have missed a probe.
  // Those on standby are among them.
  std::shared_ptr<const Set> Avoided() const {
    absl::MutexLock lock(&mutex_);
    return avoided_;
  }
  // The nodes that respond but have withdrawn. A request uses them if it would be unavailable otherwise.
  struct Standby {
    Set for_reads;
    Set for_writes;  // Their disks work again.
  };
  std::shared_ptr<const Standby> OnStandby() const {
    absl::MutexLock lock(&mutex_);
    return standby_;
  }
  // These two are about this node, and take no lock. It counts as alive here even when it has withdrawn (health_notice.h).
  bool avoids_itself() const { return own_.load(std::memory_order_relaxed) != Own::kHealthy; }
  bool has_withdrawn() const { return own_.load(std::memory_order_relaxed) == Own::kWithdrawn; }

  // Another number after every Publish. Whoever keeps what follows from a Snapshot() reads it before.
  uint64_t version() const { return version_.load(std::memory_order_acquire); }

  // A hint from whoever talks to peers: a call to `id` found nobody there, or got no response. The
  // gossiper probes it at once instead of in its next round; cheap enough to be called for every
  // failed call.
  void Suspect(const ring::NodeId& id) const {
    absl::MutexLock lock(&mutex_);
    if (on_suspect_ && suspects_.insert(id).second && suspects_.size() == 1) on_suspect_();
  }

  // For the gossiper. `on_suspect` is called under a lock when the first suspect since the last
  // TakeSuspects comes in; it only posts.
  void Publish(Set alive, Set avoided = {}, Own own = Own::kHealthy, Standby standby = {}) {
    auto next = std::make_shared<const Set>(std::move(alive));
    absl::MutexLock lock(&mutex_);
    alive_ = std::move(next);
    avoided_ = std::make_shared<const Set>(std::move(avoided));
    standby_ = std::make_shared<const Standby>(std::move(standby));
    own_ = own;
    version_.fetch_add(1, std::memory_order_release);
  }
  void OnSuspect(std::function<void()> on_suspect) {
    absl::MutexLock lock(&mutex_);
    on_suspect_ = std::move(on_suspect);
    suspects_.clear();
  }
  Set TakeSuspects() {
    absl::MutexLock lock(&mutex_);
    return std::exchange(suspects_, {});
  }

 private:
  mutable absl::Mutex mutex_;
  std::shared_ptr<const Set> alive_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const Set> avoided_ ABSL_GUARDED_BY(mutex_) = std::make_shared<const Set>();
  std::shared_ptr<const Standby> standby_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<const Standby>();
  std::atomic<Own> own_ = Own::kHealthy;
  std::atomic<uint64_t> version_ = 1;
  mutable Set suspects_ ABSL_GUARDED_BY(mutex_);
  std::function<void()> on_suspect_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::gossip
