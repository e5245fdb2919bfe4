// Writes that the processor treats specially, to keep their memory in one core's caches.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/executor.h"
#include "base/tunable.h"
#include "cql/plan.h"
#include "cql/point_writes.h"
#include "cql/statements/write_plan.h"

namespace tholos::cql {

// Returns the partition's token if markers give the whole key of a statement with conditions.
std::optional<data::Token> TokenOfConditional(const Plan& plan,
                                              const std::vector<BoundValue>& values);

// Whether the plan can take the path of cql/point_writes.h.
bool IsPointWrite(const Plan& plan);

// Makes the mutations of that path. Confined to the shard of its services.
class PointWriter {
 public:
  PointWriter(Services& services, base::Executor& executor,
              const base::Tunable<uint32_t>& write_rate)
      : executor_(executor), write_rate_(write_rate) {
    request_.services = &services;
  }

  // PointWrites::StartWrite. `plans` has that of each statement, and they are current and permitted. They outlive the task.
  // `*effects` describe what the task may have done if it fails.
  std::optional<base::Task<absl::Status>> Start(std::span<const WritePlan* const> plans,
                                                const ring::ClusterState::Ptr& state,
                                                const PointWrite& write, Effects* effects,
                                                std::vector<std::string>* warnings);

 private:
  bool Add(const WritePlan& plan, std::string_view values);
  std::optional<base::Task<absl::Status>> StartStatement(const WritePlan& plan,
                                                         const PointWrite& write);
  std::optional<base::Task<absl::Status>> StartBatch(std::span<const WritePlan* const> plans,
                                                     const PointWrite& write);

  base::Executor& executor_;
  const base::Tunable<uint32_t> write_rate_;
  // Each execution reuses these.
  Request request_;
  std::vector<ArgumentView> views_;
  WriteBuffers buffers_;
};

}  // namespace tholos::cql
