#include "cql/planner.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "cql/analysis/context.h"
#include "cql/analysis/type_revisions.h"
#include "cql/auth/hide_password.h"
#include "cql/lexer.h"
#include "cql/parser.h"
#include "cql/statements/statements.h"
#include "cql/statistics/shard_statistics.h"
#include "cql/text.h"

namespace tholos::cql {
namespace {

// The log of slow requests shows this much of a statement's text.
constexpr size_t kTextShown = 200;
// A short statement takes a few milliseconds at most.
constexpr size_t kShortTextBytes = 256 << 10;
constexpr size_t kShortTokens = 8 << 10;
constexpr size_t kShortPlanBytes = 4 << 20;
constexpr size_t kTreeBytesOfToken = 72;

ParseOptions OptionsOf(const QueryLimits& limits, bool is_short) {
  ParseOptions options{.statement_bytes_max = limits.statement_bytes_max,
                       .nesting_depth_max = limits.nesting_depth_max};
  if (is_short) {
    options.statement_bytes_max = std::min(options.statement_bytes_max, kShortTextBytes);
    options.tokens_max = kShortTokens;
  }
  return options;
}

absl::Status ErrorOfParser(const absl::Status& status) {
  const std::string_view message = base::ToStd(status.message());
  return absl::IsInvalidArgument(status) ? base::SyntaxError(message)
                                         : base::InvalidRequest(message);
}

// Its functions read only what never changes, so they may run on any loop.
struct Planning {
  const QueryProcessorDeps& deps;
  const PlanRequest& request;
  bool has_statistics = false;

  // A null plan means that the statement is not short, or that its plan needs more than `plan_bytes_max`.
  absl::StatusOr<PlanPtr> Try(bool is_short, size_t plan_bytes_max) const {
    const std::string_view text = request.text;
    const absl::StatusOr<ParsedStatement> parsed = Parse(text, OptionsOf(deps.limits, is_short));
    if (is_short && absl::IsResourceExhausted(parsed.status())) return PlanPtr();
    if (!parsed.ok()) return ErrorOfParser(parsed.status());
    const std::optional<std::string> own_keyspace = OwnKeyspace(parsed->statement);
    AnalysisContext context;
    context.state = request.state;
    context.keyspace = own_keyspace.value_or(std::string(request.keyspace));
    context.limits = deps.limits;
    context.transactions_return_applied = deps.transactions_return_applied;
    context.statement_hash = base::Checksum64(
        text, base::Checksum64(own_keyspace ? std::string_view() : request.keyspace));
    context.parameters.resize(parsed->markers.size());
    context.plan_bytes_max = plan_bytes_max;
    context.request_memory_max = deps.request_memory_max;
    context.CountText(text.size(), parsed->tokens);
    absl::StatusOr<PlanPtr> analyzed = AnalyzeStatement(parsed->statement, &context);
    if (!analyzed.ok()) return context.CheckPlanBytes().ok() ? analyzed : PlanPtr();
    Plan& plan = **analyzed;
    plan.set_text(Abbreviate(HidePassword(text), kTextShown));
    if (!own_keyspace.has_value()) plan.set_session_keyspace(request.keyspace);
    if (request.type_revisions != nullptr) *request.type_revisions = TypeRevisionsOf(text, context);
    plan.set_statement_hash(context.statement_hash);
    if (has_statistics)
      plan.set_fingerprint(ShardStatistics::FingerprintOf(plan, parsed->fingerprint));
    return analyzed;
  }

  base::Task<absl::StatusOr<PlanPtr>> TryLong(size_t plan_bytes_max) const {
    co_return Try(/*is_short=*/false, plan_bytes_max);
  }
  base::Task<absl::StatusOr<size_t>> Count() const {
    co_return CountTokens(request.text, OptionsOf(deps.limits, /*is_short=*/false));
  }
};

// The plans of a batch grow with the columns of its tables, and literals with the fields of their types, which the words do not show. So the charge doubles until they fit.
base::Task<absl::StatusOr<PlanPtr>> PlanLong(const Planning& planning, StatementPools& pools,
                                             StatementMemory& memory) {
  const PlanRequest& request = planning.request;
  base::Executor& executor = planning.deps.executor;
  const absl::StatusOr<size_t> tokens =
      co_await base::RunOn(executor.background(), planning.Count());
  if (!tokens.ok()) co_return ErrorOfParser(tokens.status());
  AnalysisContext estimate;
  estimate.CountText(request.text.size(), *tokens);
  const size_t tree_bytes = kTreeBytesOfToken * *tokens;
  THOLOS_CO_RETURN_IF_ERROR(memory.CheckFits(pools, tree_bytes + estimate.plan_bytes));
  // A batch of short statements has plans of about three times the estimate, and should not be parsed twice.
  const bool is_batch = Lexer(request.text).Next().keyword == Keyword::kBegin;
  size_t plan_bytes = std::min((is_batch ? 3 : 1) * estimate.plan_bytes,
                               pools.node.bytes_max - memory.charged() - tree_bytes);
  for (size_t more = tree_bytes + plan_bytes;; plan_bytes += more) {
    THOLOS_CO_RETURN_IF_ERROR(memory.CheckFits(pools, more));
    THOLOS_CO_RETURN_IF_ERROR(co_await memory.Charge(pools, more, request.deadline));
    THOLOS_CO_ASSIGN_OR_RETURN(
        const PlanPtr plan, co_await base::RunOn(executor.background(),
                                                 planning.TryLong(plan_bytes + kShortPlanBytes)));
    if (plan != nullptr) co_return plan;
    const size_t left = pools.node.bytes_max - memory.charged();
    more = left == 0 ? plan_bytes : std::min(left, plan_bytes + kShortPlanBytes);
  }
}

absl::Status Unprepared(const PreparedId& id) {
  return base::MakeRequestError({.kind = base::RequestErrorKind::kUnprepared, .name = id},
                                "the prepared statement is not known here: prepare it again");
}

}  // namespace

uint64_t ParametersDigest(const Plan& plan) {
  std::string text;
  for (const ResultColumn& parameter : plan.parameters()) {
    base::PutBytes(&text, parameter.name);
    parameter.type.AppendTo(&text);
  }
  return base::Checksum64(text);
}

base::Task<absl::StatusOr<PlanPtr>> MakePlan(const QueryProcessorDeps& deps, ProcessorShard& shard,
                                             PlanRequest request, StatementMemory& memory) {
  shard.analyses->Add();
  StatementPools& pools = shard.services.statement_pools;
  const Planning planning{deps, request, shard.services.statistics != nullptr};
  THOLOS_CO_ASSIGN_OR_RETURN(PlanPtr plan, planning.Try(/*is_short=*/true, kShortPlanBytes));
  if (plan == nullptr) co_return co_await PlanLong(planning, pools, memory);
  const size_t bytes = plan->bytes();
  THOLOS_CO_RETURN_IF_ERROR(memory.CheckFits(pools, bytes));
  if (memory.TryCharge(pools, bytes)) co_return plan;
  // A request that waits holds no more than its text.
  plan.reset();
  THOLOS_CO_RETURN_IF_ERROR(co_await memory.Charge(pools, bytes, request.deadline));
  co_return planning.Try(/*is_short=*/true, SIZE_MAX);
}

// One plan may exceed the cache. Otherwise each of its executions would make a copy.
void KeepPlan(const QueryProcessorDeps& deps, ProcessorShard& shard, const PreparedId& id,
              const PlanPtr& plan, const ring::ClusterState& state) {
  shard.plans.Put(id, {plan, state.schema_ptr()},
                  std::min(plan->bytes(), deps.limits.prepared_plan_bytes_max / 3 * 2));
}

absl::StatusOr<PlanPtr> FindPlan(ProcessorShard& shard, const PreparedId& id,
                                 uint64_t parameters_id, const ring::ClusterState& state) {
  const PreparedPlan* known = shard.plans.Find(id);
  if (known == nullptr || known->schema.get() != &state.schema()) return PlanPtr();
  if (parameters_id != 0 && parameters_id != known->plan->parameters_id()) return Unprepared(id);
  return known->plan;
}

base::Task<absl::StatusOr<PlanPtr>> PlanAgain(const QueryProcessorDeps& deps, PreparedTexts& texts,
                                              ProcessorShard& shard, const PreparedId& id,
                                              uint64_t parameters_id,
                                              const ring::ClusterState::Ptr& state,
                                              base::Deadline deadline, StatementMemory& memory) {
  // Executions that come while another one plans take its plan.
  while (shard.being_planned.contains(id)) {
    if (!co_await shard.planned.WaitUntil(deadline))
      co_return base::Overloaded("the node is still planning the statement");
    THOLOS_CO_ASSIGN_OR_RETURN(const PlanPtr plan, FindPlan(shard, id, parameters_id, *state));
    if (plan != nullptr) co_return plan;
  }
  const std::optional<PreparedText> text = texts.Find(id);
  if (!text || (parameters_id != 0 && parameters_id != text->parameters)) co_return Unprepared(id);
  shard.being_planned.insert(id);
  const absl::StatusOr<PlanPtr> made =
      co_await MakePlan(deps, shard, {text->text, text->keyspace, state, deadline}, memory);
  shard.being_planned.erase(id);
  shard.planned.Pulse();
  THOLOS_CO_ASSIGN_OR_RETURN(const PlanPtr plan, made);
  if (ParametersDigest(*plan) != text->parameters) co_return Unprepared(id);
  plan->set_parameters_id(text->parameters);
  KeepPlan(deps, shard, id, plan, *state);
  co_return plan;
}

// In a statement with a syntax error, any quoted text may be a password. A long one is not parsed for this.
std::string_view TracedText(std::string_view text, const QueryLimits& limits) {
  return HidePassword(Parse(text, OptionsOf(limits, /*is_short=*/true)).ok()
                          ? text
                          : text.substr(0, text.find_first_of("'\"$")));
}

}  // namespace tholos::cql
