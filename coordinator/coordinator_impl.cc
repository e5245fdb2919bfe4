#include "coordinator/coordinator_impl.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/serial_read.h"
#include "coordinator/generations.h"
#include "coordinator/own_replica.h"
#include "coordinator/read/read_indexed.h"
#include "coordinator/read/read_many.h"
#include "coordinator/read/scan_request.h"
#include "coordinator/requests.h"
#include "coordinator/system_schema.h"
#include "coordinator/transaction/transaction.h"
#include "coordinator/views/read_view.h"
#include "rpc/verbs/counter_cut.h"

namespace tholos::coordinator {

namespace {

// What a node cannot do without, nor make again.
absl::Status Needed(std::string_view table, const absl::Status& status) {
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(
      base::StrCat("the start needs ", kLocalKeyspace, ".", table,
                   ", which is damaged: ", base::ToStd(status.message()),
                   "; to start without it move its directory out of the data directory "
                   "(docs/runbooks/node-does-not-start.md says what "
                   "is lost)"));
}

}  // namespace

base::Task<absl::StatusOr<std::unique_ptr<ClusterCoordinator>>> ClusterCoordinator::Open(
    CoordinatorOptions options, CoordinatorDeps deps) {
  auto repairs = std::make_unique<RepairNeeds>(RepairNeeds::Deps{
      deps.clock, deps.executor, deps.log, deps.engine, deps.cluster, deps.metrics});
  THOLOS_CO_RETURN_IF_ERROR(co_await repairs->Load());
  auto transfer = std::make_unique<TransferClient>(TransferClient::Deps{
      deps.clock, deps.transport, deps.cluster, deps.liveness, options.self, options.faults});
  THOLOS_CO_ASSIGN_OR_RETURN(
      std::unique_ptr<HintStore> hints,
      co_await HintStore::Open(options.hints,
                               {deps.expiry_clock, deps.fs, deps.log, options.faults, repairs.get(),
                                transfer.get(), &deps.cluster},
                               deps.executor, deps.metrics));
  std::unique_ptr<ClusterCoordinator> coordinator(new ClusterCoordinator(
      std::move(options), deps, std::move(repairs), std::move(transfer), std::move(hints)));
  if (!coordinator->options_.faults.Has("timestamps_forgotten"))
    THOLOS_CO_RETURN_IF_ERROR(co_await coordinator->ceiling_.Load());
  THOLOS_CO_RETURN_IF_ERROR(co_await coordinator->incarnation_.Load());
  THOLOS_CO_RETURN_IF_ERROR(
      Needed(TruncationsTable().name, co_await coordinator->truncations_.Load()));
  THOLOS_CO_RETURN_IF_ERROR(
      Needed(BatchesTable().name, co_await coordinator->batchlog_->Recover()));
  co_return coordinator;
}

ClusterCoordinator::ClusterCoordinator(CoordinatorOptions options, CoordinatorDeps deps,
                                       std::unique_ptr<RepairNeeds> repairs,
                                       std::unique_ptr<TransferClient> transfer,
                                       std::unique_ptr<HintStore> hints)
    : options_(std::move(options)),
      deps_(deps),
      replicas_(options_.self, {deps_.transport, deps_.replica, deps_.cluster, deps_.liveness}),
      repairs_(std::move(repairs)),
      transfer_(std::move(transfer)),
      hints_(std::move(hints)),
      truncations_(deps_.engine),
      forwarder_({deps_.executor, deps_.transport, replicas_}),
      ceiling_({deps_.clock, deps_.executor, deps_.metrics, deps_.log, deps_.engine,
                deps_.timestamps, &deps_.skew}),
      incarnation_({deps_.clock, deps_.engine, options_.self, options_.faults},
                   deps_.random.Stream("counter incarnations")),
      acceptor_({options_.faults.Has("forgotten_means_unchosen") ? deps_.clock : deps_.expiry_clock,
                 deps_.replica, deps_.timestamps, options_.faults, deps_.cluster}) {
  for (int i = 0; i < deps_.executor.shard_count(); ++i) {
    shards_.push_back(std::make_unique<Shard>(*this, *hints_, i));
    Shard* shard = shards_.back().get();
    replayers_.push_back(std::make_unique<HintReplayer>(
        HintReplayer::Deps{deps_.expiry_clock, deps_.log, *hints_, replicas_, deps_.cluster,
                           deps_.liveness, truncations_, options_.self,
                           [this, shard] { return IsBusy(*shard); }, *transfer_,
                           [shard](replica::WritePtr write, RequestOptions how) {
                             return shard->writer.WriteAgain(std::move(write), std::move(how));
                           },
                           bulk_traffic_, deps_.executor.shard(0), options_.faults,
                           std::bind_front(&Writer::WriteEntriesFor, &shard->writer)},
        deps_.metrics));
  }
  std::vector<Writer*> writers;
  for (const auto& shard : shards_) writers.push_back(&shard->writer);
  batchlog_ = std::make_unique<Batchlog>(
      BatchlogOptions{.request_time_max = options_.request_time_max},
      Batchlog::Deps{deps_.expiry_clock, deps_.executor, deps_.metrics, deps_.log, deps_.engine,
                     deps_.cluster, truncations_, *transfer_, deps_.catch_up, options_.faults,
                     std::bind_front(&ClusterCoordinator::FinishTransaction, this)},
      std::move(writers));
  for (const auto& shard : shards_) shard->batch_writer.SetBatchlog(batchlog_.get());
  transfer_service_ = std::make_unique<TransferService>(
      TransferService::Deps{deps_.executor, deps_.cluster, deps_.catch_up, *transfer_, *hints_,
                            *batchlog_, *repairs_, options_.faults, deps_.drain_drivers});
}

void ClusterCoordinator::RegisterWith(rpc::Transport& transport, replica::Service& own) {
  acceptor_.RegisterWith(transport);
  batchlog_->RegisterWith(transport);
  transfer_service_->RegisterWith(transport);
  forwarder_.RegisterWith(transport, own);
  hint_relay_.RegisterWith(transport, own);
  transport.Handle(rpc::Verb::kCount, [this](rpc::Incoming message) {
    return Here().counts.Answer(std::move(message));
  });
  transport.Handle(rpc::kCounterCutVerb, [this](rpc::Incoming message) {
    return Here().cuts.Answer(std::move(message));
  });
}

ClusterCoordinator::Shard::Shard(ClusterCoordinator& owner, HintStore& hints, int index)
    : context{.options = owner.options_,
              .clock = owner.deps_.clock,
              .replicas = owner.replicas_,
              .metrics = RequestMetrics(owner.deps_.metrics, index),
              .cluster = {.self = owner.options_.self,
                          .faults = owner.options_.faults,
                          .clock = owner.deps_.clock,
                          .holder = owner.deps_.cluster,
                          .liveness = owner.deps_.liveness,
                          .catch_up = owner.deps_.catch_up,
                          .planned_again = context.metrics.planned_again},
              .slow = {owner.deps_.log, {}},
              .writes = {hints, owner.forwarder_, writer},
              .time = {.clock = owner.deps_.clock,
                       .skew = owner.deps_.skew,
                       .source = owner.deps_.timestamps,
                       .ceiling = owner.ceiling_,
                       .ahead_max = owner.options_.timestamp_ahead_max,
                       .refused = context.metrics.clock_refused}},
      batch_writer(context, writer, owner.deps_.random.Stream(base::StrCat("batches ", index))),
      traces(context, writer, owner.deps_.transport.self(),
             owner.deps_.random.Stream(base::StrCat("traces ", index))),
      decider(context,
              Proposer(context, writer, owner.acceptor_, owner.truncations_, owner.popular_,
                       owner.deps_.random.Stream(base::StrCat("decisions ", index))),
              owner.deps_.make_decisions_table, owner.deps_.executor.shard_count()),
      cuts(context, owner.incarnation_),
      folder(context, owner, cuts, owner.deps_.metrics),
      counts({context, writer, decider, cuts, folder},
             owner.deps_.random.Stream(base::StrCat("counts ", index))),
      scanner({context, reader, owner.deps_.metrics, index, owner.deps_.executor.shard_count()}),
      transactor(context, decider, batch_writer,
                 owner.deps_.random.Stream(base::StrCat("transactions ", index)),
                 owner.deps_.metrics, index),
      cleaner(context, writer, owner.deps_.expiry_clock) {}

std::unique_ptr<ViewUpkeep> ClusterCoordinator::MakeViewUpkeep() {
  Shard& first = *shards_[0];
  return std::make_unique<ViewUpkeep>(ViewUpkeep::Deps{
      first.context, *this, first.writer, first.cleaner, deps_.random.Stream("views"),
      deps_.metrics, static_cast<uint64_t>(deps_.executor.shard_count())});
}

void ClusterCoordinator::Start() {
  for (size_t i = 0; i < replayers_.size(); ++i) {
    deps_.executor.shard(static_cast<int>(i)).Post([replayer = replayers_[i].get()] {
      replayer->Start();
    });
  }
  batchlog_->Start();
  ceiling_.Start();
}

base::Task<void> ClusterCoordinator::EndRequestsBy(base::Deadline deadline) {
  for (int i = deps_.executor.shard_count() - 1; i >= 0; --i) {
    co_await base::SwitchTo(deps_.executor.shard(i));
    shards_[i]->context.work.last_deadline = deadline;
  }
}

base::Task<bool> ClusterCoordinator::PauseCommits(std::string name, base::Deadline lease_end) {
  std::vector<base::Task<bool>> closing;
  for (int i = 0; i < deps_.executor.shard_count(); ++i)
    closing.push_back(
        base::RunOn(deps_.executor.shard(i), shards_[i]->context.commits.Close(name, lease_end)));
  co_return std::ranges::count(co_await base::WhenAll(std::move(closing)), false) == 0;
}

base::Task<absl::Status> ClusterCoordinator::CompleteBatchlog(std::set<std::string> keyspaces,
                                                              base::Deadline deadline) {
  std::vector<base::Task<absl::Status>> completing;
  for (int i = 0; i < deps_.executor.shard_count(); ++i)
    completing.push_back(
        base::RunOn(deps_.executor.shard(i), batchlog_->CompleteHere(keyspaces, deadline)));
  absl::Status status;
  for (const absl::Status& each : co_await base::WhenAll(std::move(completing)))
    status.Update(each);
  co_return status;
}

base::Task<bool> ClusterCoordinator::ResumeCommits(std::string name) {
  base::Loop& home = base::Loop::Current();
  bool held = true;
  for (int i = 0; i < deps_.executor.shard_count(); ++i) {
    co_await base::SwitchTo(deps_.executor.shard(i));
    held &= shards_[i]->context.commits.Open(name);
  }
  co_await base::SwitchTo(home);
  co_return held;
}

base::Task<void> ClusterCoordinator::Stop() {
  for (size_t i = 0; i < replayers_.size(); ++i) {
    co_await base::RunOn(deps_.executor.shard(static_cast<int>(i)), replayers_[i]->Stop());
  }
  co_await batchlog_->Stop();
  co_await forwarder_.Stop();
  co_await ceiling_.Stop();
  for (int i = 0; i < deps_.executor.shard_count(); ++i) {
    co_await base::SwitchTo(deps_.executor.shard(i));
    co_await shards_[i]->folder.Stop();
    co_await shards_[i]->context.work.requests.Close();
    co_await shards_[i]->context.work.background.Stop();
  }
  co_await base::SwitchTo(deps_.executor.shard(0));
  co_await hints_->Stop();
  co_await repairs_->Stop();
}

absl::StatusOr<data::Timestamp> ClusterCoordinator::NextTimestamp() {
  if (deps_.skew.TooWrong()) return RefuseClock(Here().context.time);
  if (deps_.skew.confirmed()) THOLOS_RETURN_IF_ERROR(CheckTimestampLead(Here().context.time));
  return deps_.timestamps.Next();
}

absl::Status ClusterCoordinator::CheckClock() {
  return deps_.skew.TooWrong() ? RefuseClock(Here().context.time) : absl::OkStatus();
}

base::Task<absl::Status> ClusterCoordinator::Write(data::Mutation mutation,
                                                   RequestOptions options) {
  return Here().writer.Write(mutation, std::move(options));
}

base::Task<absl::Status> ClusterCoordinator::WriteBatch(std::vector<data::Mutation> mutations,
                                                        bool logged, RequestOptions options) {
  std::vector<data::EncodedMutation> encoded;
  for (const data::Mutation& mutation : MergeByPartition(std::move(mutations))) {
    auto one = replica::CheckAndEncode(mutation);
    if (!one.ok()) return base::Task<absl::Status>::Ready(one.status());
    encoded.push_back(*std::move(one));
  }
  return WriteEncodedBatch(std::move(encoded), logged, std::move(options));
}

base::Task<absl::Status> ClusterCoordinator::WriteEncoded(data::EncodedMutation mutation,
                                                          RequestOptions options) {
  return Here().writer.Write(std::move(mutation), std::move(options));
}

base::Task<absl::Status> ClusterCoordinator::WriteEncodedBatch(
    std::vector<data::EncodedMutation> mutations, bool logged, RequestOptions options) {
  return Here().batch_writer.Write(std::move(mutations), logged, std::move(options));
}

base::Task<absl::Status> ClusterCoordinator::Count(data::Mutation mutation,
                                                   std::optional<base::Uuid> request,
                                                   RequestOptions options) {
  Shard& shard = Here();
  for (int followed = 0;; ++followed) {
    const absl::Status outcome = co_await shard.counts.Count(mutation, request, options);
    // An increment that may have been counted before the TRUNCATE must not count after it as well.
    if (outcome.ok() || MayBeApplied(outcome) || followed == kTruncationsFollowedMax ||
        !FollowTruncation(shard.context.cluster, &mutation.table)) {
      co_return outcome;
    }
  }
}

base::Task<absl::StatusOr<ReadPage>> ClusterCoordinator::Read(data::ReadCommand command,
                                                              RequestOptions options) {
  if (IsView(command.table))
    return ReadView(Here().context, *this, Here().cleaner, std::move(command), std::move(options));
  if (IsSerial(options.consistency) && command.key.has_value())
    return ReadSerial(Here().context, Here().decider, std::move(command), std::move(options));
  return Here().reader.Read(std::move(command), options);
}

base::Task<ReadPages> ClusterCoordinator::ReadMany(std::vector<KeyRead> reads,
                                                   RequestOptions options) {
  if (reads.empty() || IsView(reads[0].command.table) || !CanBatchReads(options))
    return Coordinator::ReadMany(std::move(reads), std::move(options));
  return ReadInBatches(Here().context, std::move(reads), std::move(options));
}

base::Task<absl::Status> ClusterCoordinator::ReadOneState(data::TableId table,
                                                          data::DecoratedKey key,
                                                          RequestOptions options, StateRead read) {
  return ReadSerial(Here().context, Here().decider, table, std::move(key), std::move(options),
                    std::move(read));
}

base::Task<bool> ClusterCoordinator::PeekRow(RowPeek peek, data::RowState* state) {
  return PeekOwnRow(Here().context, peek, state);
}

base::Task<absl::StatusOr<ReadPage>> ClusterCoordinator::Find(IndexCondition condition,
                                                              data::ReadCommand command,
                                                              RequestOptions options) {
  AllShards all{deps_.executor, [this](int shard) -> ShardContext& {
                  return shards_[static_cast<size_t>(shard)]->context;
                }};
  ShardContext& shard = Here().context;
  for (int followed = 0;; ++followed) {
    absl::StatusOr<ReadPage> page = co_await ReadIndexed(shard, all, condition, command, options);
    if (page.ok() || followed == kTruncationsFollowedMax ||
        !FollowTruncation(shard.cluster, &command.table))
      co_return page;
  }
}

base::Task<absl::StatusOr<bool>> ClusterCoordinator::Scan(const ScanRequest& request,
                                                          RequestOptions options, ScanPage* page) {
  if (IsView(request.command.table)) return Coordinator::Scan(request, std::move(options), page);
  return Here().scanner.Scan(request, std::move(options), page);
}

base::Task<std::vector<IndexName>> ClusterCoordinator::UnbuiltIndexes() {
  const storage::EngineActivity activity = co_await deps_.engine.Activity();
  std::vector<IndexName> names;
  for (const storage::IndexBuild& build : activity.index_builds)
    names.push_back({build.table, build.index});
  co_return names;
}

base::Task<absl::StatusOr<bool>> ClusterCoordinator::Decide(Conditional conditional,
                                                            RequestOptions options) {
  Shard& shard = Here();
  for (int followed = 0;; ++followed) {
    absl::StatusOr<bool> applied = co_await shard.decider.Decide(conditional, options);
    // A proposal that may have been chosen before the TRUNCATE must not be applied after it as well.
    if (applied.ok() || MayBeApplied(applied.status()) || HasTwoRuns(options.forwarding) ||
        followed == kTruncationsFollowedMax ||
        !FollowTruncation(shard.context.cluster, &conditional.read.table)) {
      co_return applied;
    }
    conditional.decide = [decide = std::move(conditional.decide), table = conditional.read.table](
                             const data::Partition& found, data::Timestamp timestamp) {
      absl::StatusOr<std::optional<data::Mutation>> decided = decide(found, timestamp);
      if (decided.ok() && decided->has_value()) (*decided)->table = table;
      return decided;
    };
  }
}

namespace {

// After a conflict, one Paxos ballot is cheaper than a lock.
base::Task<absl::Status> ReadOnePartition(Coordinator& coordinator, Transactor& transactor,
                                          Transaction transaction, RequestOptions options) {
  THOLOS_CO_ASSIGN_OR_RETURN(const bool done,
                             co_await transactor.TryWithoutLocks(transaction, options));
  if (done) co_return absl::OkStatus();
  co_return co_await coordinator.Coordinator::Transact(std::move(transaction), std::move(options));
}

}  // namespace

base::Task<absl::Status> ClusterCoordinator::Transact(Transaction transaction,
                                                      RequestOptions options) {
  if (transaction.own_timestamp.has_value()) {
    if (absl::Status valid = CheckTimestamp(Here().context.time, *transaction.own_timestamp);
        !valid.ok())
      return base::Task<absl::Status>::Ready(std::move(valid));
  }
  if (transaction.reads.size() == 1) {
    if (transaction.only_read.empty() || transaction.serial != ConsistencyLevel::kSerial)
      return Coordinator::Transact(std::move(transaction), std::move(options));
    return ReadOnePartition(*this, Here().transactor, std::move(transaction), std::move(options));
  }
  return Here().transactor.Run(std::move(transaction), std::move(options));
}

TraceHandle ClusterCoordinator::BeginTrace(TraceRequest request) {
  return Here().traces.Begin(std::move(request));
}

void ClusterCoordinator::EndTrace(TraceHandle trace) { Here().traces.End(std::move(trace)); }

// Half of what it may have in flight.
bool ClusterCoordinator::IsBusy(const Shard& shard) const {
  const base::Semaphore& in_flight = shard.context.room.in_flight;
  return in_flight.available() < in_flight.capacity() / 2;
}

ClusterCoordinator::Shard& ClusterCoordinator::Here() {
  const int shard = deps_.executor.current_shard();
  THOLOS_CHECK(shard >= 0) << "a coordinator is called on a shard";
  return *shards_[shard];
}

}  // namespace tholos::coordinator
