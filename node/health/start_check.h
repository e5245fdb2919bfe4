// StartCheck: whether this node could start again. Shard 0 only.
//
// A running node has its settings and its keys in memory, so it notices nothing when their files or the key server go wrong. The check
// opens them as a start would, and compares the result with the node's files and with what the cluster demands. It runs when the files
// change, every day, and for the doctor and `can-stop`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/async/event.h"
#include "base/job_runner.h"
#include "node/health/context.h"

namespace tholos::node {

struct StartVerdict {
  ring::NodeId id;
  std::string failure;  // why the next start would fail, or may fail
  std::string warning;  // why a later one would
  static auto Fields(auto& m) { return std::tie(m.id, m.failure, m.warning); }
};

class StartCheck {
 public:
  explicit StartCheck(const HealthContext& context);
  void Start(base::JobRunner& jobs);

  // Checks anew. A check that does not end within a few seconds counts as a failure.
  base::Task<StartVerdict> Fresh();
  // The fresh verdicts of these nodes, which may include this one.
  base::Task<ResponsesByNode<StartVerdict>> Ask(std::vector<ring::NodeId> nodes);

 private:
  base::Task<absl::Status> Step();
  base::Task<absl::Status> Check();
  base::Task<absl::StatusOr<std::string>> Respond();

  const HealthContext& context_;
  base::JobRunner* jobs_ = nullptr;
  uint64_t requested_ = 0;  // checks
  uint64_t answered_ = 0;   // of those, by a check that began later
  base::Event wanted_;
  base::Event checked_;  // pulsed
  std::optional<uint64_t> inputs_;
  base::MonotonicTime due_;
  StartVerdict verdict_;
};

}  // namespace tholos::node
