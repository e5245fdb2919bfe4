// Readiness: the verdict that /readyz, `tholos status --wait-up` and `tholos can-stop` share.
//
// That a node reaches its peers does not mean that they reach it. So it asks them until all that are alive use it. Afterwards it asks one
// now and then, and only several denials in a row count, because a peer that has just restarted uses nobody.
#pragma once

#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/async/event.h"
#include "base/mutex.h"
#include "node/health/context.h"

namespace tholos::node {

struct ReadinessVerdict {
  // As in admin.proto. With kIsolated or kRestoring, nothing else is wrong.
  static constexpr uint8_t kReady = 1;
  static constexpr uint8_t kNotReady = 2;
  static constexpr uint8_t kIsolated = 3;
  static constexpr uint8_t kRestoring = 4;

  uint8_t state = kReady;
  std::string reason;  // empty if it is ready
  static auto Fields(auto& m) { return std::tie(m.state, m.reason); }
};

// The response to kReadinessVerb.
struct ReadinessReport {
  ring::NodeId id;
  ReadinessVerdict verdict;
  std::vector<ring::NodeId>
      used;  // the members that it believes alive, and that respond to its probes
  static auto Fields(auto& m) { return std::tie(m.id, m.verdict, m.used); }
  bool Uses(const ring::NodeId& node) const;
};

// Shard 0 only, except for verdict() and CanCoordinate().
class Readiness {
 public:
  explicit Readiness(const HealthContext& context);
  void Start(base::JobRunner& jobs);
  void Stop();

  ReadinessVerdict verdict() const;
  // For gRPC's health service, whose clients drop their open connections too. So it is false only if these would fail as well.
  bool CanCoordinate() const;
  // What DiskHealth has found, if that is a reason to prefer other nodes. Empty: nothing.
  void SetTrouble(std::string trouble);
  // The present reports of this node and of the peers that it reaches.
  base::Task<ResponsesByNode<ReadinessReport>> Survey();

 private:
  struct PeerCount {
    int all = 0;
    int alive = 0;
  };
  PeerCount CountPeers() const;
  bool IsIsolated(PeerCount peers) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  ReadinessReport OwnReport() const;
  base::Task<absl::StatusOr<std::string>> Respond(std::string request);
  base::Task<ResponsesByNode<ReadinessReport>> Ask(std::vector<ring::NodeInfo> peers);
  // Why the peers' reports do not confirm this node. It is empty if they do.
  std::string Objection(const ResponsesByNode<ReadinessReport>& reports) const;
  struct Progress {
    base::MonotonicTime began;
    bool confirmed = false;
    int64_t attempts = 0;
    size_t seconds = 0;  // since the confirmation
    int denials = 0;
  };
  base::Task<void> SeekConfirmation(Progress& progress, base::Job& job);
  base::Task<void> CheckConfirmation(Progress& progress, base::Job& job);

  const HealthContext& context_;
  bool started_ = false;
  bool stopped_ = false;
  mutable base::Mutex mutex_;
  std::string objection_ ABSL_GUARDED_BY(mutex_) = "starting";
  std::string trouble_ ABSL_GUARDED_BY(mutex_);
  bool has_listened_ ABSL_GUARDED_BY(mutex_) = false;  // Live peers have had the time to respond.
};

}  // namespace tholos::node
