// Text to plan, within the account of the request (statement_memory.h). Internal to processor.cc.
//
// A short statement is planned at once, and then charged. A long one is charged first, by the count of its words, and planned on a
// background loop. So no text holds a shard, or takes memory that it was not given.
#pragma once

#include <string>
#include <string_view>

#include "cql/plan.h"
#include "cql/processor_shard.h"

namespace tholos::cql {

// What it refers to outlives the task.
struct PlanRequest {
  std::string_view text;
  std::string_view keyspace;  // of the session
  const ring::ClusterState::Ptr& state;
  base::Deadline deadline;
  std::string* type_revisions = nullptr;  // If set, it gets those of the plan.
};

base::Task<absl::StatusOr<PlanPtr>> MakePlan(const QueryProcessorDeps& deps, ProcessorShard& shard,
                                             PlanRequest request, StatementMemory& memory);

// Which values a statement takes: of which types, for which columns.
uint64_t ParametersDigest(const Plan& plan);

// The shard's cache of prepared plans. kUnprepared: the node lacks the text, or the parameters are no longer those of `parameters_id`.
void KeepPlan(const QueryProcessorDeps& deps, ProcessorShard& shard, const PreparedId& id,
              const PlanPtr& plan, const ring::ClusterState& state);
// Null: the shard has none for this schema, so call PlanAgain.
absl::StatusOr<PlanPtr> FindPlan(ProcessorShard& shard, const PreparedId& id,
                                 uint64_t parameters_id, const ring::ClusterState& state);
base::Task<absl::StatusOr<PlanPtr>> PlanAgain(const QueryProcessorDeps& deps, PreparedTexts& texts,
                                              ProcessorShard& shard, const PreparedId& id,
                                              uint64_t parameters_id,
                                              const ring::ClusterState::Ptr& state,
                                              base::Deadline deadline, StatementMemory& memory);

// What a trace may show of the text.
std::string_view TracedText(std::string_view text, const QueryLimits& limits);

}  // namespace tholos::cql
