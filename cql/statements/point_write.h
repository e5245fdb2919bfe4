// Writes of one partition that the processor treats specially, to keep their memory in one core's caches.
#pragma once

#include <optional>
#include <vector>

#include "base/executor.h"
#include "base/tunable.h"
#include "cql/plan.h"
#include "cql/point_writes.h"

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

  // PointWrites::StartWrite, for a plan that is current and permitted. The plan outlives the task.
  std::optional<base::Task<absl::Status>> Start(const WritePlan& plan,
                                                const ring::ClusterState::Ptr& state,
                                                const PointWrite& write);

 private:
  bool MakeMutation(const WritePlan& plan, const PointWrite& write, data::Mutation* mutation);

  base::Executor& executor_;
  const base::Tunable<uint32_t> write_rate_;
  Request request_;  // Each execution reuses it.
};

}  // namespace tholos::cql
