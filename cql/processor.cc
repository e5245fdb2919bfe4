#include "cql/processor.h"

#include <array>
#include <atomic>
#include <limits>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/redacted_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/trace.h"
#include "cql/analysis/timeout.h"
#include "cql/auth/roles.h"
#include "cql/binding.h"
#include "cql/forwarder.h"
#include "cql/plan.h"
#include "cql/planner.h"
#include "cql/prepared_cache.h"
#include "cql/processor_shard.h"
#include "cql/statement_audit.h"
#include "cql/statements/batch.h"
#include "cql/statements/point_read.h"
#include "cql/statements/point_write.h"
#include "cql/statistics/shard_statistics.h"
#include "cql/system/traces.h"
#include "cql/transaction/derived_id.h"
#include "cql/watchable.h"

namespace tholos::cql {
namespace {

// A statement of a batch takes so much while the batch is built.
constexpr size_t kStatementBytes = 384;
constexpr size_t kFewStatements = 128;
// PREPARE has no deadline of its own.
constexpr absl::Duration kPrepareWaitMax = absl::Seconds(10);

bool IsAboutData(const Plan& plan) {
  if (plan.needs().all.empty()) return false;  // It reads a table that drivers need.
  return plan.write_plan() != nullptr || plan.kind() == "select" || plan.kind() == "batch" ||
         plan.kind() == "transaction";
}

absl::Status ReserveRows(ResultReceiver* receiver, const QueryResult& result) {
  const auto* rows = std::get_if<RowsResult>(&result.result);
  return rows == nullptr ? absl::OkStatus() : ReserveResult(receiver, rows->rows.size());
}

base::Task<absl::Status> ChargeBinding(StatementPools& pools, BindingBytes bytes,
                                       base::Deadline deadline, StatementMemory& memory) {
  THOLOS_CO_RETURN_IF_ERROR(memory.CheckFits(pools, bytes.parts));
  co_return co_await memory.Charge(pools, bytes.parts + bytes.copies, deadline);
}

// Every execution ends here. A statement with an effect has reserved its result before that effect.
absl::Status OutcomeOf(const Request& request, absl::Status status) {
  if (!status.ok()) return request.effects.ErrorFor(std::move(status), request.routing.consistency);
  return request.effects.possible ? status : ReserveRows(request.receiver, request.result);
}

class QueryProcessorImpl final : public Processor, public PointWrites {
  using Shard = ProcessorShard;

 public:
  explicit QueryProcessorImpl(QueryProcessorDeps deps)
      : deps_(std::move(deps)),
        texts_(deps_.limits.prepared_bytes_max),
        prepared_bytes_(
            deps_.metrics.AddGauge("tholos_cql_prepared_bytes", "Texts of prepared statements.")),
        roles_({.clock = deps_.clock,
                .executor = deps_.executor,
                .random = deps_.random,
                .state = deps_.state,
                .log = deps_.roles,
                .queries = *this,
                .local_node = deps_.local_node,
                .enforced = deps_.enforce_permissions}) {
    for (int i = 0; i < deps_.executor.shard_count(); ++i) {
      shards_.push_back(std::make_unique<Shard>(deps_, roles_, classes_, overdraft_, i));
      forwarders_.push_back(std::make_unique<Forwarder>(deps_, *shards_.back(), *this, i));
    }
  }

  base::WorkOwner OwnerOf(const auth::Identity& who) override {
    return CurrentShard().OwnerOf(who);
  }
  std::string_view NameOfClass(uint32_t work_class) const override {
    return classes_.NameOf(work_class);
  }

  auth::Roles& roles() override { return roles_; }
  PointWrites* point_writes() override { return this; }

  base::Task<absl::StatusOr<PreparedStatementInfo>> Prepare(std::string query,
                                                            PrepareOptions options) override {
    if (options.who.login_granted) {
      // PREPARE needs no permission, so other errors wait for the execution.
      const absl::Status login = roles_.Check(options.who, {});
      if (auth::IsLoginEnded(login)) co_return login;
    }
    Shard& shard = CurrentShard();
    std::string& keyspace = options.keyspace;
    const ring::ClusterState::Ptr state = shard.State();
    coordinator::TraceHandle trace;
    if (IsTraced(shard, options.tracing)) {
      trace = deps_.coordinator.BeginTrace(
          {.request = "Preparing CQL3 query",
           .client = options.client,
           .parameters = {{"query", std::string(TracedText(query, deps_.limits))}},
           .owner = TraceOwnerOf(options.who)});
    }
    std::string type_revisions;
    absl::StatusOr<PlanPtr> plan = co_await MakePlan(
        deps_, shard,
        {query, keyspace, state, deps_.clock.Now() + kPrepareWaitMax, &type_revisions},
        options.memory);
    if (!plan.ok()) co_return Failed(shard, plan.status(), trace, options.tracing);
    keyspace = (*plan)->session_keyspace();
    PreparedStatementInfo info;
    info.tracing_id = EndTrace(trace, options.tracing);
    info.id = MakePreparedId(keyspace, query, type_revisions);
    info.parameters = (*plan)->parameters();
    info.parameters_id = ParametersDigest(**plan);
    info.applies_once = (*plan)->applies_once();
    info.splits_by_token = (*plan)->splits_by_token();
    (*plan)->set_parameters_id(info.parameters_id);
    info.result_columns = (*plan)->result_columns();
    if (const KeyMarkers& markers = (*plan)->key_markers();
        !std::ranges::count(markers, KeyMarkers::value_type())) {
      for (const auto& marker : markers) info.partition_key_indexes.push_back(*marker);
    }
    KeepPlan(deps_, shard, info.id, *plan, *state);
    texts_.Put(info.id, {std::move(keyspace), std::move(query), info.parameters_id});
    prepared_bytes_.Set(static_cast<int64_t>(texts_.bytes()));
    co_return info;
  }

  // A lightweight transaction goes to its partition five times, so it runs on the shard that has it.
  base::Task<absl::StatusOr<QueryResult>> ExecutePrepared(PreparedId id,
                                                          QueryOptions options) override {
    const PreparedPlan* known = deps_.partition_write_rate == 0 && options.memory.is_free()
                                    ? CurrentShard().plans.Find(id)
                                    : nullptr;
    if (const auto token =
            known == nullptr ? std::nullopt : TokenOfConditional(*known->plan, options.values)) {
      const int owner = deps_.executor.sharding().ShardOf(*token);
      if (owner != deps_.executor.current_shard())
        return ExecuteOn(owner, std::move(id), std::move(options));
    }
    return ExecuteHere(std::move(id), std::move(options));
  }

  // The receiver and the page memory are confined to this shard. A conditional write announces no columns, and only
  // one that was not applied has a result that needs a reservation.
  base::Task<absl::StatusOr<QueryResult>> ExecuteOn(int owner, PreparedId id,
                                                    QueryOptions options) {
    options.page_memory = nullptr;
    ResultReceiver* const receiver = std::exchange(options.receiver, nullptr);
    base::Loop& home = base::Loop::Current();
    co_await base::SwitchTo(deps_.executor.shard(owner));
    absl::StatusOr<QueryResult> result = co_await ExecuteHere(std::move(id), std::move(options));
    co_await base::SwitchTo(home);
    if (result.ok()) THOLOS_CO_RETURN_IF_ERROR(ReserveRows(receiver, *result));
    co_return result;
  }

  base::Task<absl::StatusOr<QueryResult>> ExecuteHere(PreparedId id, QueryOptions options) {
    Shard& shard = CurrentShard();
    const base::MonotonicTime began = shard.StartTime();
    const ring::ClusterState::Ptr state = shard.State();
    coordinator::TraceHandle trace;
    if (IsTraced(shard, options.tracing)) {
      const std::optional<PreparedText> text = texts_.Find(id);
      trace = BeginTrace(options, "Execute CQL3 prepared query",
                         text.has_value() ? text->text : std::string());
    }
    absl::StatusOr<PlanPtr> plan = FindPlan(shard, id, options.parameters_id, *state);
    if (plan.ok() && *plan == nullptr)
      plan = co_await PlanAgain(deps_, texts_, shard, id, options.parameters_id, state,
                                options.deadline, options.memory);
    if (plan.ok() && options.receiver != nullptr && !(*plan)->result_columns().empty()) {
      if (absl::Status known = options.receiver->CheckColumns((*plan)->shared_result_columns());
          !known.ok())
        plan = std::move(known);
    }
    if (!plan.ok()) co_return Failed(shard, plan.status(), trace, options.tracing);
    Request request;
    const auto audit = StatementAudit::Begin(deps_.audit, options);
    const std::string_view role = shard.classes.Of(options.who).role;
    absl::Status status = roles_.Check(options.who, (*plan)->needs());
    if (const BindingBytes bytes =
            status.ok() ? BytesToBind(**plan, options.values) : BindingBytes();
        bytes.parts + bytes.copies > 0)
      status = co_await ChargeBinding(shard.services.statement_pools, bytes, options.deadline,
                                      options.memory);
    if (status.ok()) status = Bind(shard, **plan, state, options, trace, &request);
    if (status.ok() && !(*plan)->key_products().empty())
      status = co_await request.Charge(BytesOfKeys(**plan, request.values, deps_.limits));
    if (status.ok()) {
      Execution execution(shard, plan->get(), request.who, options, began);
      const auto describe = [this, &id](size_t, ForwardedStatement* into) {
        DescribePrepared(id, into);
      };
      if (execution.Begin(request)) status = co_await ExecutePlan(*plan, describe, request);
      status = OutcomeOf(request, execution.End(request, std::move(status)));
    }
    if (ShardStatistics* statistics = shard.services.statistics)
      statistics->Record(
          {&*plan, 1}, [&](size_t) { return PreparedTextOf(id); }, began, request, &status, role);
    if (audit != nullptr) {
      const std::optional<PreparedText> text = texts_.Find(id);
      audit->End(**plan, text.has_value() ? text->text : std::string((*plan)->text()), status);
    }
    if (!status.ok()) co_return Failed(shard, std::move(status), trace, options.tracing);
    request.result.tracing_id = EndTrace(trace, options.tracing);
    co_return std::move(request.result);
  }

  const RowsResult* ExecuteAtOnce(const PointQuery& query, const auth::Identity& who) override {
    Shard& shard = CurrentShard();
    const PreparedPlan* known = shard.plans.Find(query.id);
    const PointReadPlan* plan = known == nullptr ? nullptr : known->plan->point_read();
    if (plan == nullptr || !TakesValuesOf(*plan, query)) return nullptr;
    const ring::ClusterState& state = *shard.State();
    if (!MaySkipTheGeneralPath(*known, state, who)) return nullptr;
    ShardStatistics::Entry* entry = nullptr;
    if (plan->fingerprint() != 0) {
      entry = shard.services.statistics->Find(plan->fingerprint());
      if (entry == nullptr) return nullptr;  // ExecutePrepared creates it.
    }
    const bool timed = entry != nullptr && entry->WantsTiming();
    const int64_t began_nanos = timed ? deps_.clock.Now().nanos : 0;
    if (!plan->TryAtOnce(query, shard.services, state, &shard.point_buffers, &shard.point_result)) {
      return nullptr;
    }
    shard.Count(plan->kind());
    if (timed) entry->at_once_nanos = deps_.clock.Now().nanos - began_nanos;
    const uint32_t rows = shard.point_result.row_count;
    if (entry != nullptr) {
      entry->Count(entry->at_once_nanos, rows, rows);
      entry->NoteRole(shard.classes.Of(who).role);
    }
    return &shard.point_result;
  }

  std::optional<base::Task<absl::Status>> StartWrite(const PointWrite& write,
                                                     const auth::Identity& who,
                                                     std::vector<std::string>* warnings) override {
    Shard& shard = CurrentShard();
    const ring::ClusterState::Ptr& state = shard.State();
    StartedWrite started{.level = write.consistency};
    shard.point_plans.clear();
    for (const PointStatement& statement : write.statements) {
      const Plan* plan = FindPointWrite(shard, *state, statement.id, who, &started);
      if (plan == nullptr || !TakesValuesOf(*plan, statement)) return std::nullopt;
      shard.point_plans.push_back(plan->write_plan());
    }
    if (started.plans.empty()) return std::nullopt;
    // The statistics tell a batch from its statement by the number of plans.
    if (started.plans.size() == 1 && write.statements.size() > 1)
      started.Add(started.plans[0], started.ids[0]);
    started.began = shard.StartTime();
    started.role = shard.classes.Of(who).role;
    started.client = write.client;
    std::optional<PointWrite> limited;
    if (const absl::Duration timeout = shard.TimeoutOf(who); timeout != absl::InfiniteDuration()) {
      limited.emplace(write).deadline = deps_.clock.Now() + std::min(timeout, absl::Hours(1));
      if (limited->deadline > write.deadline)
        return std::nullopt;  // Only a driver's deadline is prolonged.
    }
    auto writing = shard.point_writer.Start(shard.point_plans, state, limited ? *limited : write,
                                            &started.effects, warnings);
    if (!writing.has_value()) return std::nullopt;
    shard.Count(write.batch.has_value() ? "batch" : started.plans[0]->kind());
    return AwaitWrite(shard, std::move(started), *std::move(writing));
  }

  base::Task<absl::StatusOr<QueryResult>> Execute(std::string query,
                                                  QueryOptions options) override {
    Shard& shard = CurrentShard();
    const base::MonotonicTime began = shard.StartTime();
    const ring::ClusterState::Ptr state = shard.State();
    coordinator::TraceHandle trace;
    if (IsTraced(shard, options.tracing)) trace = BeginTrace(options, "Execute CQL3 query", query);
    Request request;
    const absl::StatusOr<PlanPtr> plan = co_await MakePlan(
        deps_, shard, {query, options.keyspace, state, options.deadline}, options.memory);
    if (!plan.ok()) co_return Failed(shard, plan.status(), trace, options.tracing);
    const auto audit = StatementAudit::Begin(deps_.audit, options);
    const std::string_view role = shard.classes.Of(options.who).role;
    absl::Status status = roles_.Check(options.who, (*plan)->needs());
    if (const BindingBytes bytes =
            status.ok() ? BytesToBind(**plan, options.values) : BindingBytes();
        bytes.parts + bytes.copies > 0)
      status = co_await ChargeBinding(shard.services.statement_pools, bytes, options.deadline,
                                      options.memory);
    if (status.ok()) status = Bind(shard, **plan, state, options, trace, &request);
    if (status.ok() && !(*plan)->key_products().empty())
      status = co_await request.Charge(BytesOfKeys(**plan, request.values, deps_.limits));
    if (status.ok()) {
      Execution execution(shard, plan->get(), request.who, options, began);
      const auto describe = [&query](size_t, ForwardedStatement* into) { into->text = query; };
      if (execution.Begin(request)) status = co_await ExecutePlan(*plan, describe, request);
      status = OutcomeOf(request, execution.End(request, std::move(status)));
    }
    if (ShardStatistics* statistics = shard.services.statistics)
      statistics->Record({&*plan, 1}, [&](size_t) { return query; }, began, request, &status, role);
    if (audit != nullptr) audit->End(**plan, query, status);
    if (!status.ok()) co_return Failed(shard, std::move(status), trace, options.tracing);
    request.result.tracing_id = EndTrace(trace, options.tracing);
    co_return std::move(request.result);
  }

  base::Task<absl::StatusOr<QueryResult>> ExecuteBatch(BatchType type, std::vector<BatchItem> items,
                                                       QueryOptions options) override {
    Shard& shard = CurrentShard();
    const base::MonotonicTime began = shard.StartTime();
    shard.Count("batch");
    Request request;
    request.services = &shard.services;
    request.state = shard.State();
    coordinator::TraceHandle trace;
    if (IsTraced(shard, options.tracing))
      trace = BeginTrace(options, "Execute batch of CQL3 queries", "");
    const auto audit = StatementAudit::Begin(deps_.audit, options);
    absl::Status status = Begin(options, trace, &request);
    if (status.ok()) {
      std::vector<PlanPtr> plans;
      status =
          OutcomeOf(request, co_await RunBatch(shard, type, items, options, began, plans, request));
      const auto text_of = [&](size_t i) {
        const auto& statement = items[i].statement;
        return statement.index() == 0 ? std::get<0>(statement)
                                      : PreparedTextOf(std::get<1>(statement));
      };
      if (ShardStatistics* statistics = shard.services.statistics)
        statistics->Record(plans, text_of, began, request, &status,
                           shard.classes.Of(request.who).role);
      if (audit != nullptr) audit->EndBatch(plans, status);
    }
    if (!status.ok()) co_return Failed(shard, std::move(status), trace, options.tracing);
    request.result.tracing_id = EndTrace(trace, options.tracing);
    co_return std::move(request.result);
  }

  base::Task<absl::StatusOr<WatchedRows>> ResolveWatch(std::string query,
                                                       QueryOptions options) override {
    Shard& shard = CurrentShard();
    const ring::ClusterState::Ptr state = shard.State();
    THOLOS_CO_ASSIGN_OR_RETURN(
        const PlanPtr plan,
        co_await MakePlan(deps_, shard, {query, options.keyspace, state, options.deadline},
                          options.memory));
    const auto* select = plan->point_read() == nullptr ? dynamic_cast<const SelectPlan*>(plan.get())
                                                       : &plan->point_read()->general();
    if (select == nullptr) co_return base::InvalidRequest("Watch takes a SELECT statement");
    Request request;
    const auto audit = StatementAudit::Begin(deps_.audit, options);
    absl::Status status = roles_.Check(options.who, plan->needs());
    if (status.ok())
      status =
          co_await ChargeBinding(shard.services.statement_pools, BytesToBind(*plan, options.values),
                                 options.deadline, options.memory);
    if (status.ok()) status = Bind(shard, *plan, state, options, nullptr, &request);
    if (audit != nullptr) audit->End(*plan, "WATCH " + query, status);
    if (!status.ok()) co_return status;
    co_return select->Watched(request);
  }

  base::Task<absl::StatusOr<StatementMemory>> Reserve(size_t bytes,
                                                      base::Deadline deadline) override {
    StatementMemory memory;
    THOLOS_CO_RETURN_IF_ERROR(co_await ChargeBinding(CurrentShard().services.statement_pools,
                                                     {.parts = bytes}, deadline, memory));
    co_return memory;
  }
  size_t reserved_bytes_max() const override { return overdraft_.bytes_max; }

  base::Task<absl::StatusOr<std::string>> ServeForward(std::string message,
                                                       base::Deadline deadline) override {
    co_return co_await CurrentForwarder().Serve(std::move(message), deadline);
  }

  void SetLimitsOfShard(const QueryLimits& limits) override {
    CurrentShard().services.limits = limits;
  }

 private:
  using IdBytes = std::array<char, 16>;
  // What a write of the short path holds while it waits.
  struct StartedWrite {
    static constexpr size_t kPlansMax = 16;
    void Add(PlanPtr plan, IdBytes id) {
      plans.push_back(std::move(plan));
      ids.push_back(id);
    }
    absl::InlinedVector<PlanPtr, 2> plans = {};  // each once
    absl::InlinedVector<IdBytes, 2> ids = {};
    coordinator::ConsistencyLevel level = {};
    Effects effects = {};
    base::MonotonicTime began = {};
    std::string_view role = {};
    std::string_view client = {};
  };

  // Null unless the statement may take the short path.
  const Plan* FindPointWrite(Shard& shard, const ring::ClusterState& state, std::string_view id,
                             const auth::Identity& who, StartedWrite* started) {
    IdBytes bytes;
    if (id.size() != bytes.size()) return nullptr;
    std::copy_n(id.begin(), bytes.size(), bytes.begin());
    for (size_t i = 0; i < started->ids.size(); ++i)
      if (started->ids[i] == bytes) return started->plans[i].get();
    const PreparedPlan* known = shard.plans.Find(id);
    if (known == nullptr || started->plans.size() == StartedWrite::kPlansMax ||
        !IsPointWrite(*known->plan) || !MaySkipTheGeneralPath(*known, state, who))
      return nullptr;
    started->Add(known->plan, bytes);
    return known->plan.get();
  }

  // The client has encoded the values for the types that the plan's parameters have.
  static bool TakesValuesOf(const Plan& plan, const auto& execution) {
    const auto fits = [](const GivenKind& kind, const ResultColumn& parameter) {
      return CheckKind(kind, parameter.type).ok();
    };
    return (execution.parameters_id == 0 || execution.parameters_id == plan.parameters_id()) &&
           (execution.kinds.empty() ||
            std::ranges::equal(execution.kinds, plan.parameters(), fits));
  }

  // The plan is current, nothing traces or audits it, and the role may run it.
  bool MaySkipTheGeneralPath(const PreparedPlan& known, const ring::ClusterState& state,
                             const auth::Identity& who) {
    const auth::Needs& needs = known.plan->needs();
    const bool observed = (deps_.trace_probability != nullptr &&
                           deps_.trace_probability->load(std::memory_order_relaxed) > 0) ||
                          (deps_.audit != nullptr && deps_.audit->Wants(needs, who.role));
    if (observed || !known.plan->timeouts().empty() || known.schema.get() != &state.schema())
      return false;
    return roles_.Check(who, needs).ok();
  }

  base::Task<absl::Status> AwaitWrite(Shard& shard, StartedWrite started,
                                      base::Task<absl::Status> writing) {
    RunningStatement running(shard.running, {.text = started.plans[0]->text(),
                                             .role = started.role,
                                             .client = started.client,
                                             .began = started.began,
                                             .needs = &started.plans[0]->needs()});
    absl::Status status = co_await std::move(writing);
    if (!status.ok()) status = started.effects.ErrorFor(std::move(status), started.level);
    const auto text_of = [&](size_t i) {
      return PreparedTextOf({started.ids[i].begin(), started.ids[i].end()});
    };
    if (ShardStatistics* statistics = shard.services.statistics)
      statistics->Record(started.plans, text_of, started.began, no_reads_, &status, started.role);
    if (!status.ok()) shard.errors->Add();
    co_return status;
  }

  Shard& CurrentShard() {
    const int index = deps_.executor.current_shard();
    THOLOS_CHECK(index >= 0) << "the query processor was called on no shard";
    return *shards_[index];
  }

  Forwarder& CurrentForwarder() { return *forwarders_[deps_.executor.current_shard()]; }

  base::Task<absl::Status> ExecutePlan(const PlanPtr& plan, const auto& describe,
                                       Request& request) {
    return deps_.forward != nullptr && plan->is_decided()
               ? CurrentForwarder().Execute(plan, describe, request)
               : plan->Execute(request);
  }

  // Without the text, a proposer that lacks the plan sends the statement back.
  void DescribePrepared(const PreparedId& id, ForwardedStatement* into) {
    into->id = id;
    if (std::optional<PreparedText> text = texts_.Find(id)) into->text = std::move(text->text);
  }

  // A shard can keep a plan for longer than the node keeps its text.
  std::string PreparedTextOf(const PreparedId& id) {
    const std::optional<PreparedText> text = texts_.Find(id);
    return text.has_value() ? text->text : "(evicted prepared statement)";
  }

  coordinator::TraceHandle BeginTrace(const QueryOptions& options, std::string request,
                                      const std::string& text) const {
    coordinator::TraceRequest traced{.request = std::move(request),
                                     .client = options.client,
                                     .owner = TraceOwnerOf(options.who)};
    if (!text.empty()) traced.parameters["query"] = TracedText(text, deps_.limits);
    traced.parameters["consistency_level"] =
        std::string(coordinator::ConsistencyName(options.consistency));
    traced.parameters["page_size"] = base::StrCat(options.page_size);
    return deps_.coordinator.BeginTrace(std::move(traced));
  }

  // Everything of a request but its values.
  absl::Status Begin(QueryOptions& options, coordinator::TraceHandle trace,
                     Request* request) const {
    request->who = std::move(options.who);
    request->memory = std::move(options.memory);
    request->routing.consistency = options.consistency;
    request->serial_consistency = options.serial_consistency;
    request->routing.deadline = options.deadline;
    request->routing.trace = std::move(trace);
    request->page_size = options.page_size;
    request->unpaged = options.unpaged;
    request->page_memory = std::move(options.page_memory);
    request->paging_state = std::move(options.paging_state);
    request->timestamp = options.timestamp;
    request->id = options.request_id;
    request->attempt = options.request_id.has_value() ? options.attempt : 0;
    request->has_request_time = options.request_id.has_value() && options.request_time != 0;
    request->repeatable = RepeatableValues::Of(options.request_id, options.request_time);
    request->routing.attempts_stay_local =
        request->has_request_time &&
        (options.consistency == coordinator::ConsistencyLevel::kLocalOne ||
         options.consistency == coordinator::ConsistencyLevel::kLocalQuorum);
    request->receiver = options.receiver;
    request->wall_micros = deps_.clock.WallMicros();
    request->now_seconds = options.now_seconds;
    if (request->timestamp == data::kNoTimestamp) {
      return base::InvalidRequest(base::StrCat("Out of bound timestamp, must be in [",
                                               data::kNoTimestamp + 1, ", ",
                                               std::numeric_limits<int64_t>::max(), "]"));
    }
    return absl::OkStatus();
  }

  // One execution of `plan`.
  absl::Status Bind(Shard& shard, const Plan& plan, const ring::ClusterState::Ptr& state,
                    QueryOptions& options, coordinator::TraceHandle trace, Request* request) const {
    if (options.select_only && plan.kind() != "select")
      return base::InvalidRequest("only a SELECT can return its rows in Arrow's format");
    if (options.tokens.has_value() && !plan.splits_by_token())
      return base::InvalidRequest(
          "token_range needs a SELECT of a stored table without a partition key, LIMIT, ORDER BY, "
          "GROUP BY and aggregates");
    shard.Count(plan.kind());
    request->tokens = options.tokens;
    request->services = &shard.services;
    request->state = state;
    THOLOS_RETURN_IF_ERROR(Begin(options, std::move(trace), request));
    request->routing.statement = plan.text();
    if (request->routing.trace != nullptr)
      request->routing.trace->Add(base::StrCat("executing ", plan.kind()));

    if (DerivedId::AppliesTo(options) && plan.is_transactional()) {
      DerivedId id;
      id.Add(plan, options.values);
      id.Assign(options, request);
    }
    request->values = std::move(options.values);
    THOLOS_RETURN_IF_ERROR(BindValues(plan.parameters(), deps_.limits, &request->values));
    StatementTimeout timeout(options);
    // A short timeout must not keep a superuser from changing it.
    if (const absl::Duration limit = shard.TimeoutOf(request->who);
        limit != absl::InfiniteDuration() && IsAboutData(plan))
      timeout.ApplyLevel(limit, plan.kind() == "select", request);
    return timeout.Apply(plan, request);
  }

  bool IsTraced(Shard& shard, bool asked) const {
    if (asked || deps_.trace_probability == nullptr) return asked;
    const double probability = deps_.trace_probability->load(std::memory_order_relaxed);
    return probability > 0 && shard.services.random.Chance(probability);
  }

  // Its id, if the client asked for the trace and there is one.
  std::optional<base::Uuid> EndTrace(const coordinator::TraceHandle& trace, bool asked) const {
    if (trace == nullptr) return std::nullopt;
    const base::Uuid id = trace->session();
    deps_.coordinator.EndTrace(trace);
    return asked ? std::optional(id) : std::nullopt;
  }

  // What a request that went wrong ends with.
  absl::Status Failed(Shard& shard, absl::Status status, const coordinator::TraceHandle& trace,
                      bool asked) const {
    shard.errors->Add();
    if (trace == nullptr) return status;
    trace->Add(base::StrCat("the request failed: ", base::WithoutValues(status).message()));
    if (const auto id = EndTrace(trace, asked)) base::SetTracingId(*id, &status);
    return status;
  }

  base::Task<absl::Status> RunBatch(Shard& shard, BatchType type, std::vector<BatchItem>& items,
                                    const QueryOptions& options, base::MonotonicTime began,
                                    std::vector<PlanPtr>& plans, Request& request) {
    if (items.size() > deps_.limits.batch_statements_max) {
      co_return base::InvalidRequest(base::StrCat("a batch of ", items.size(),
                                                  " statements, the limit is ",
                                                  deps_.limits.batch_statements_max));
    }
    request.one_timestamp = true;
    plans.reserve(items.size());
    absl::flat_hash_map<std::string_view, PlanPtr> of_text;
    BindingBytes binding{.copies =
                             items.size() > kFewStatements ? items.size() * kStatementBytes : 0};
    for (const BatchItem& item : items) {
      absl::StatusOr<PlanPtr> plan;
      if (const std::string* text = std::get_if<0>(&item.statement)) {
        plan = of_text[*text];
        if (*plan == nullptr)
          plan = co_await MakePlan(deps_, shard,
                                   {*text, options.keyspace, request.state, options.deadline},
                                   request.memory);
        if (plan.ok()) of_text[*text] = *plan;
      } else {
        const PreparedId& id = std::get<1>(item.statement);
        plan = FindPlan(shard, id, item.parameters_id, *request.state);
        if (plan.ok() && *plan == nullptr)
          plan = co_await PlanAgain(deps_, texts_, shard, id, item.parameters_id, request.state,
                                    options.deadline, request.memory);
      }
      if (!plan.ok()) co_return plan.status();
      const BindingBytes bytes = BytesToBind(**plan, item.values);
      binding = {binding.parts + bytes.parts, binding.copies + bytes.copies};
      plans.push_back(*std::move(plan));
      if (plans.size() % BatchWrite::kStatementsBetweenChecks == 0) co_await base::YieldIfDue();
      THOLOS_CO_RETURN_IF_ERROR(roles_.Check(request.who, plans.back()->needs()));
    }
    if (binding.parts + binding.copies > 0)
      THOLOS_CO_RETURN_IF_ERROR(co_await ChargeBinding(shard.services.statement_pools, binding,
                                                       options.deadline, request.memory));
    // The first one names the batch.
    if (!plans.empty()) request.routing.statement = plans.front()->text();
    THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<ConditionalAnswer> answer,
                               AnswerOfBatch(plans, /*has_timestamp=*/false));
    if (DerivedId::AppliesTo(options) && std::ranges::any_of(plans, &Plan::is_transactional)) {
      DerivedId id;
      for (size_t i = 0; i < items.size(); ++i) id.Add(*plans[i], items[i].values);
      id.Assign(options, &request);
    }
    Execution execution(shard, nullptr, request.who, options, began);
    if (!plans.empty()) execution.running().Describe(plans.front()->text(), plans.front()->needs());
    StatementTimeout timeout(options);
    timeout.ApplyLevel(shard.TimeoutOf(request.who), /*is_read=*/false, &request);
    BatchWrite write(type, plans, answer ? &*answer : nullptr, request);
    size_t bytes = 0;
    for (const BatchItem& item : items)
      for (const BoundValue& bound : item.values)
        bytes += 4 + (bound.value ? bound.value->size() : 0);
    write.ExpectBytes(bytes);
    std::optional<ForwardOffer> offer;
    if (deps_.forward != nullptr && std::ranges::any_of(plans, &Plan::is_decided))
      offer.emplace(request);
    for (size_t i = 0; i < items.size(); ++i) {
      request.values = std::move(items[i].values);
      THOLOS_CO_RETURN_IF_ERROR(BindValues(plans[i]->parameters(), deps_.limits, &request.values));
      THOLOS_CO_RETURN_IF_ERROR(timeout.Apply(*plans[i], &request));
      if (!plans[i]->key_products().empty())
        THOLOS_CO_RETURN_IF_ERROR(
            co_await request.Charge(BytesOfKeys(*plans[i], request.values, deps_.limits)));
      if (offer.has_value()) offer->KeepValues();
      THOLOS_CO_RETURN_IF_ERROR(co_await write.Add(*plans[i], request));
    }
    const absl::Status status = co_await write.Write(request);
    if (!offer.has_value() || status != coordinator::Forwarding::Redirect()) co_return status;
    const auto describe = [this, &items](size_t i, ForwardedStatement* into) {
      if (items[i].statement.index() == 1)
        return DescribePrepared(std::get<1>(items[i].statement), into);
      into->text = std::get<0>(items[i].statement);
    };
    co_return co_await CurrentForwarder().Forward(plans, type, describe, *offer);
  }

  const QueryProcessorDeps deps_;
  const Request no_reads_ = {};
  Overdraft overdraft_{deps_.request_memory_max, deps_.metrics};
  PreparedTexts texts_;
  base::Gauge& prepared_bytes_;
  auth::Roles roles_;
  RoleClasses classes_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::vector<std::unique_ptr<Forwarder>> forwarders_;
};

}  // namespace

std::unique_ptr<Processor> MakeQueryProcessor(QueryProcessorDeps deps) {
  return std::make_unique<QueryProcessorImpl>(std::move(deps));
}

}  // namespace tholos::cql
