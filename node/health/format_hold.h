// FormatHold: keeps the cluster's format level from rising, so that upgraded nodes can go back.
//
// The level is the lowest one that a member records in the metadata log. A node with the file `hold-format-level` in its data directory
// records the level that is in force instead of its own. Earlier releases thus need to know nothing of it. One such node is enough, but it
// may be lost, so the others adopt the hold while an upgrade is unfinished. Shard 0 only.
#pragma once

#include <string>
#include <tuple>

#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/async/semaphore.h"
#include "node/health/context.h"

namespace tholos::node {

// The response to kFormatHoldVerb, whose request is the number of a FormatHold::Action.
struct FormatReport {
  ring::NodeId id;
  uint32_t known_level = 0;
  bool holds = false;
  static auto Fields(auto& m) { return std::tie(m.id, m.known_level, m.holds); }
};

inline std::string HoldFileIn(const std::string& directory) {
  return directory + "/hold-format-level";
}

class FormatHold {
 public:
  enum class Action : uint8_t { kReport, kHold, kRelease };

  explicit FormatHold(const HealthContext& context);
  // Before the node joins or returns.
  base::Task<absl::Status> Load();
  void Start(base::JobRunner& jobs);
  base::Task<void> Stop() { return changes_.Close(); }

  // Takes the action on this node and on all that it reaches. The result has every member.
  base::Task<ResponsesByNode<FormatReport>> Everywhere(Action action);
  // Both return when the metadata log has the outcome, and can be repeated after an error.
  base::Task<absl::Status> Hold();
  // kFailedPrecondition: a node is down or runs another release, and nothing was changed.
  base::Task<absl::Status> Finalize();
  // This node keeps the level below its own.
  bool holds_back() const { return holds_ && IsUnfinished(); }

 private:
  base::Task<absl::Status> Adopt(int64_t& rounds, base::Job& job);
  std::string Path() const;
  bool IsUnfinished() const;
  base::Task<absl::StatusOr<FormatReport>> Take(Action action);
  base::Task<absl::StatusOr<std::string>> Respond(std::string request);
  absl::Status ErrorOf(const ring::NodeId& node, std::string_view outcome,
                       std::string_view why) const;

  const HealthContext& context_;
  bool started_ = false;
  bool holds_ = false;
  bool was_released_ = false;  // It adopts no hold from peers whose release is still under way.
  base::Semaphore turn_{1};
  base::Gate changes_;
};

}  // namespace tholos::node
