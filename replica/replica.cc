#include "replica/replica.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/check.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/transactional.h"
#include "data/schema/views.h"
#include "replica/decisions.h"
#include "replica/digest.h"
#include "replica/generation.h"
#include "replica/repair_state.h"
#include "replica/stored_data.h"
#include "replica/unconfirmed_result.h"
#include "ring/features.h"
#include "storage/scan/scanning.h"

namespace tholos::replica {
namespace {

// One attempt to catch up with a newer state of the cluster may take so long.
constexpr absl::Duration kAttemptTime = absl::Seconds(2);
constexpr absl::Duration kAttemptPause = absl::Milliseconds(50);
constexpr int kAttemptsMax = 10;
// A request waits this long for the cluster state to follow the engine's schema.
constexpr absl::Duration kInstallTime = absl::Seconds(10);
constexpr absl::Duration kInstallPause = absl::Milliseconds(2);

// Read repairs and recovered Paxos commits have no timestamp in their trailer, and reads wait for them.
base::Task<absl::Status> StoreWrite(storage::Engine& engine, std::string_view mutation,
                                    const Write& write, const Request& request) {
  if (write.timestamp == data::kNoTimestamp && !request.late)
    return ApplyForRead(engine, mutation, request.deadline);
  return engine.ApplyKept(mutation, request.deadline);
}

}  // namespace

Replica::Replica(ReplicaOptions options, Deps deps)
    : options_(std::move(options)), deps_(std::move(deps)) {
  for (int i = 0; i < deps_.executor.shard_count(); ++i)
    shards_.push_back(std::make_unique<Shard>(deps_.cluster));
}

Replica::Shard& Replica::Here() {
  const int shard = deps_.executor.current_shard();
  THOLOS_CHECK(shard >= 0) << "a replica is used on a shard";
  return *shards_[static_cast<size_t>(shard)];
}

template <typename Result>
base::Task<Result> Replica::Access(base::Task<Result> access, data::TableId table,
                                   base::Deadline deadline, std::optional<data::Token> written) {
  Result result = co_await std::move(access);
  if (written.has_value()) MarkForRepair(table, *written);
  if (result.ok()) co_return result;
  absl::Status error;
  if constexpr (std::is_same_v<Result, absl::Status>) {
    error = result;
  } else {
    error = result.status();
  }
  if (absl::IsNotFound(error) || absl::IsUnavailable(error))
    THOLOS_CO_RETURN_IF_ERROR(co_await CheckClosedTable(table, deadline));
  co_return error;
}

base::Task<absl::Status> Replica::CheckClosedTable(data::TableId table, base::Deadline deadline) {
  const auto listed = [&] { return Here().state.Get()->schema().FindTable(table) != nullptr; };
  if (listed() && absl::IsNotFound((co_await deps_.engine.Stats(table)).status())) {
    deadline = std::min(deadline, deps_.clock.Now() + kInstallTime);
    while (listed() && deps_.clock.Now() < deadline) co_await base::SleepFor(kInstallPause);
  }
  co_return CheckGeneration(*Here().state.Get(), table);
}

WriteMarks& Replica::MarksOf(const data::TableId& table) {
  Shard& here = Here();
  if (const uint64_t epoch = here.state.Get()->epoch(); epoch != here.marks_epoch) {
    here.marks.clear();
    here.marks_epoch = epoch;
  }
  std::shared_ptr<WriteMarks>& marks = here.marks[table];
  if (marks == nullptr) marks = deps_.repair->MarksOf(table);
  return *marks;
}

void Replica::MarkForRepair(const data::TableId& table, data::Token token) {
  if (deps_.repair == nullptr) return;
  MarksOf(table).Add(token);
  deps_.repair->NoteWrite();
}

absl::Status Replica::CheckComplete(const data::TableId& table,
                                    const data::TokenRange& range) const {
  if (deps_.repair == nullptr || !deps_.repair->has_gaps()) return absl::OkStatus();
  return deps_.repair->CheckComplete(table, {sstable::IntervalOf(range)});
}

bool Replica::MarksResults() {
  return deps_.repair != nullptr && deps_.repair->awaits_peers() &&
         feature::kUnconfirmedResults.IsOnAt(Here().state.Get()->transition().format_level);
}

base::Task<absl::Status> Replica::CheckRepairSource(data::TableId table, data::Token first,
                                                    data::Token last, ring::NodeId target,
                                                    base::Deadline deadline) const {
  if (deps_.repair == nullptr) co_return absl::OkStatus();
  while (deps_.repair->Awaits(target)) {
    if (deps_.clock.Now() + kAttemptPause >= deadline)
      co_return absl::AbortedError(base::StrCat(
          "node ", target.ToString(), " has not confirmed that this replica's disk is current"));
    co_await base::SleepFor(kAttemptPause);
  }
  // A node that learns of a loss refuses its tokens before it stops awaiting the peer.
  co_return deps_.repair->CheckComplete(table, {{first, last}});
}

// A pass that begins while the write is on its way to the memtable may miss it, so this repeats.
base::Task<absl::Status> Replica::ApplyRenewed(const Write& write, Request request) {
  int64_t expiry = data::kNoExpiry;
  for (std::optional<std::pair<int64_t, int64_t>> checked;;) {
    const int64_t pass = deps_.repair->LatestPass(write.table);
    // While the latest pass lies in the future, a new one raises only the pass clock.
    const std::pair times(pass, deps_.repair->PassClock(write.table));
    if (checked == times) break;
    THOLOS_CO_ASSIGN_OR_RETURN(data::Mutation mutation, data::DecodeMutation(write.mutation()));
    const int64_t floor_seconds = MarksOf(write.table).floor_seconds;
    const auto arrival = ArrivalOf(mutation.update, floor_seconds);
    // A spare gets all that a read has found. Its arrival would cover the deleted rows between, which healing could then not drop.
    if (arrival.has_value() && request.read_repair && !checked.has_value() &&
        !options_.faults.Has("restoring_replica_repaired"))
      THOLOS_CO_RETURN_IF_ERROR(CheckComplete(write.table, RangeOf(write.token)));
    if (arrival.has_value() && !options_.faults.Has("arrivals_forgotten"))
      THOLOS_CO_RETURN_IF_ERROR(co_await deps_.repair->RecordArrival(write.table, *arrival));
    // An expired value deletes what it has overwritten. Renewing its time would change how long it lives.
    if (!request.read_repair && !options_.faults.Has("early_expiry_purged"))
      expiry = EarliestExpiryOf(mutation.update);
    const bool holds = expiry < floor_seconds && !checked.has_value();
    if (holds)
      THOLOS_CO_RETURN_IF_ERROR(
          co_await deps_.repair->HoldExpiry(write.table, write.token, expiry));
    // A read repair has no timestamp in its trailer. It copies tombstones that a pass may have seen.
    const bool is_new =
        write.timestamp != data::kNoTimestamp && !options_.faults.Has("slow_deletions_kept");
    const int64_t unseen_before = request.late ? pass
                                  : is_new     ? pass - deps_.repair->lag_seconds()
                                               : 0;
    const bool renewed = RenewDeletions(unseen_before, std::max(pass, deps_.clock.WallSeconds()),
                                        &mutation.update, floor_seconds);
    if (!renewed && checked.has_value()) break;
    std::string encoded = renewed ? data::EncodeMutation(mutation) : std::string(write.mutation());
    // The ring may have changed while the ledger was saved.
    if (!checked.has_value() && (arrival.has_value() || holds))
      THOLOS_CO_RETURN_IF_ERROR(
          co_await Pass(write.table, RangeOf(write.token), Use::kWrite, request));
    THOLOS_CO_RETURN_IF_ERROR(co_await Access(StoreWrite(deps_.engine, encoded, write, request),
                                              write.table, request.deadline, write.token));
    checked = times;
  }
  // A pass that began after the first hold would lift it, although it may have missed the write.
  if (expiry < MarksOf(write.table).floor_seconds) {
    const absl::Status held = co_await deps_.repair->HoldExpiry(write.table, write.token, expiry);
    // A refusal would tell the coordinator that nothing was applied.
    if (!held.ok()) co_return absl::InternalError(held.message());
  }
  co_return CheckKnowsSchema(write.table, request);
}

base::Task<absl::Status> Replica::FinishApply(base::Task<absl::Status> applying, const Write& write,
                                              Request request, int64_t oldest_seconds) {
  absl::Status status = co_await std::move(applying);
  if (!status.ok()) {
    co_return co_await Access(base::Task<absl::Status>::Ready(std::move(status)), write.table,
                              request.deadline, write.token);
  }
  WriteMarks& marks = MarksOf(write.table);
  marks.Add(write.token);
  deps_.repair->NoteWrite();
  if (oldest_seconds >= marks.floor_seconds) co_return CheckKnowsSchema(write.table, request);
  // A refusal would tell the coordinator that nothing was applied.
  status = co_await ApplyLater(write, request);
  co_return status.ok() ? status : absl::InternalError(status.message());
}

bool Replica::IsBackdated(const UpdateTarget& target) {
  if (deps_.repair == nullptr || target.now_seconds >= MarksOf(target.table).floor_seconds ||
      options_.faults.Has("arrivals_forgotten"))
    return false;
  // Paxos state has no passes.
  const auto table = Here().state.Get()->schema().FindTable(target.table);
  return table != nullptr && table->name != kDecisionsTable;
}

// The timestamps are not known before the update, so this covers all up to the floor.
base::Task<absl::Status> Replica::RecordArrival(UpdateTarget target) {
  const int64_t floor_seconds = MarksOf(target.table).floor_seconds;
  const absl::Status recorded =
      co_await deps_.repair->RecordArrival(target.table, {.tokens = {target.token, target.token},
                                                          .oldest = target.now_seconds * 1'000'000,
                                                          .newest = floor_seconds * 1'000'000});
  // A refusal would tell the coordinator that nothing was applied.
  co_return recorded.ok() ? recorded : absl::InternalError(recorded.message());
}

base::Task<absl::StatusOr<storage::Updated>> Replica::FinishUpdate(
    base::Task<absl::StatusOr<storage::Updated>> updating, UpdateTarget target,
    base::Deadline deadline) {
  absl::StatusOr<storage::Updated> updated = co_await std::move(updating);
  if (!updated.ok()) {
    co_return co_await Access(base::Task<absl::Status>::Ready(updated.status()), target.table,
                              deadline, target.token);
  }
  if (updated->mutation.empty()) co_return updated;
  MarkForRepair(target.table, target.token);
  // A pass that began meanwhile may have missed the update.
  if (IsBackdated(target)) THOLOS_CO_RETURN_IF_ERROR(co_await RecordArrival(target));
  co_return updated;
}

// No coroutines: all that a node reads and writes goes through here.

base::Task<absl::Status> Replica::Apply(const Write& write, Request request) {
  if (request.late || !PassesAtOnce(request)) return ApplyLater(write, request);
  if (deps_.repair == nullptr) {
    return Access(StoreWrite(deps_.engine, write.mutation(), write, request), write.table,
                  request.deadline);
  }
  const int64_t oldest = OldestSecondsOf(write.mutation());
  if (oldest < MarksOf(write.table).floor_seconds) return ApplyLater(write, request);
  return FinishApply(StoreWrite(deps_.engine, write.mutation(), write, request), write, request,
                     oldest);
}

base::Task<absl::StatusOr<data::ReadResult>> Replica::Read(data::ReadCommand command,
                                                           Request request) {
  if (!PassesAtOnce(request)) return ReadLater(std::move(command), request);
  using Answer = base::Task<absl::StatusOr<data::ReadResult>>;
  const data::TableId table = command.table;
  Answer read = deps_.engine.Read(std::move(command), request.deadline);
  auto ready = read.TakeReady();
  if (ready.has_value() && ready->ok()) return Answer::Ready(*std::move(ready));
  return Access(ready.has_value() ? Answer::Ready(*std::move(ready)) : std::move(read), table,
                request.deadline);
}

base::Task<absl::StatusOr<data::EncodedResult>> Replica::ReadEncoded(
    const data::ReadCommand& command, Request request) {
  if (!PassesAtOnce(request)) return ReadEncodedLater(command, request);
  using Answer = base::Task<absl::StatusOr<data::EncodedResult>>;
  Answer read = deps_.engine.ReadEncoded(command, request.deadline);
  auto ready = read.TakeReady();
  if (ready.has_value() && ready->ok()) return Answer::Ready(*std::move(ready));
  return Access(ready.has_value() ? Answer::Ready(*std::move(ready)) : std::move(read),
                command.table, request.deadline);
}

base::Task<absl::StatusOr<data::EncodedResult>> Replica::ReadEncodedLater(
    const data::ReadCommand& command, Request request) {
  const data::TokenRange range =
      command.key.has_value() ? RangeOf(command.key->token) : command.range;
  THOLOS_CO_RETURN_IF_ERROR(co_await Pass(command.table, range, Use::kRead, request));
  co_return co_await Access(deps_.engine.ReadEncoded(command, request.deadline), command.table,
                            request.deadline);
}

base::Task<std::optional<data::EncodedResult>> Replica::PeekPartition(
    const data::ReadCommand& command, Request request) {
  base::Loop& owner =
      deps_.executor.shard(deps_.executor.sharding().ShardOf(command.RoutingToken()));
  if (base::Loop::CurrentOrNull() != &owner) return PeekPartitionOn(owner, command, request);
  return base::Task<std::optional<data::EncodedResult>>::Ready(PeekPartitionHere(command, request));
}

base::Task<std::optional<data::EncodedResult>> Replica::PeekPartitionOn(
    base::Loop& owner, const data::ReadCommand& command, Request request) {
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(owner);
  std::optional<data::EncodedResult> result = PeekPartitionHere(command, request);
  co_await base::SwitchTo(home);
  co_return result;
}

std::optional<data::EncodedResult> Replica::PeekPartitionHere(const data::ReadCommand& command,
                                                              const Request& request) {
  if (!PassesAtOnce(request)) return std::nullopt;
  auto ready = deps_.engine.ReadEncoded(command, request.deadline).TakeReady();
  if (!ready.has_value() || !ready->ok()) return std::nullopt;
  return **std::move(ready);
}

base::Task<absl::StatusOr<data::IndexMatches>> Replica::Find(data::IndexQuery query,
                                                             Request request) {
  if (!PassesAtOnce(request)) {
    if (query.parts.empty())
      THOLOS_CO_RETURN_IF_ERROR(co_await Pass(query.table, query.range, Use::kRead, request));
    for (const data::TokenRange& part : query.parts)
      THOLOS_CO_RETURN_IF_ERROR(co_await Pass(query.table, part, Use::kRead, request));
  }
  const data::TableId table = query.table;
  co_return co_await Access(deps_.engine.Find(std::move(query), request.deadline), table,
                            request.deadline);
}

// A step may wait in the engine. The second check finds a range that was cleaned up or lost meanwhile.
base::Task<absl::StatusOr<data::ScanResult>> Replica::Scan(const data::ScanCommand& command,
                                                           Request request) {
  storage::Scanning* engine = &deps_.engine.scanning();
  if (!PassesAtOnce(request))
    THOLOS_CO_RETURN_IF_ERROR(co_await Pass(command.table, command.range, Use::kRead, request));
  auto result =
      co_await Access(engine->Scan(command, request.deadline), command.table, request.deadline);
  if (result.ok() && !PassesAtOnce(request))
    THOLOS_CO_RETURN_IF_ERROR(co_await Pass(command.table, command.range, Use::kRead, request));
  co_return result;
}

base::Task<absl::StatusOr<storage::Updated>> Replica::Update(data::ReadCommand command,
                                                             storage::UpdateFunction function,
                                                             Request request, Use use) {
  const UpdateTarget target{command.table, command.key->token, command.now_seconds};
  if (!PassesAtOnce(request) || (deps_.repair != nullptr && deps_.repair->awaits_peers()) ||
      IsBackdated(target))
    return UpdateLater(std::move(command), std::move(function), request, use);
  return FinishUpdate(
      deps_.engine.Update(std::move(command), std::move(function), request.deadline), target,
      request.deadline);
}

base::Task<absl::Status> Replica::ApplyLater(const Write& write, Request request) {
  if (options_.faults.Has("truncated_writes_kept")) {
    if (const auto table = Here().state.Get()->schema().FindTruncatedTable(write.table)) {
      const Write kept = Readdressed(write, table->id);
      co_return co_await deps_.engine.ApplyKept(kept.mutation(), request.deadline);
    }
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await Pass(write.table, RangeOf(write.token), Use::kWrite, request));
  THOLOS_CO_RETURN_IF_ERROR(CheckKnowsSchema(write.table, request));
  if (deps_.repair != nullptr) co_return co_await ApplyRenewed(write, request);
  co_return co_await Access(StoreWrite(deps_.engine, write.mutation(), write, request), write.table,
                            request.deadline, write.token);
}

base::Task<absl::StatusOr<data::ReadResult>> Replica::ReadLater(data::ReadCommand command,
                                                                Request request) {
  const data::TokenRange range =
      command.key.has_value() ? RangeOf(command.key->token) : command.range;
  THOLOS_CO_RETURN_IF_ERROR(co_await Pass(command.table, range, Use::kRead, request));
  const data::TableId table = command.table;
  co_return co_await Access(deps_.engine.Read(std::move(command), request.deadline), table,
                            request.deadline);
}

base::Task<absl::StatusOr<storage::Updated>> Replica::UpdateLater(data::ReadCommand command,
                                                                  storage::UpdateFunction function,
                                                                  Request request, Use use) {
  const data::TableId table = command.table;
  const data::Token token = command.key->token;
  const UpdateTarget target{table, token, command.now_seconds};
  if (IsBackdated(target)) THOLOS_CO_RETURN_IF_ERROR(co_await RecordArrival(target));
  THOLOS_CO_RETURN_IF_ERROR(co_await Pass(table, RangeOf(token), use, request));
  THOLOS_CO_RETURN_IF_ERROR(CheckComplete(table, RangeOf(token)));
  if (deps_.repair != nullptr && deps_.repair->awaits_peers())
    THOLOS_CO_RETURN_IF_ERROR(deps_.repair->CheckMayVote(
        *Here().state.Get(), options_.self, table, token,
        request.local_serial && !options_.faults.Has("local_serial_awaits_all")));
  co_return co_await FinishUpdate(
      deps_.engine.Update(std::move(command), std::move(function), request.deadline), target,
      request.deadline);
}

// The node knows of a later ring than that of `state`, and drops data that `state` would still let requests
// reach (cluster/range_cleanup.h).
static bool IsSuspended(const ring::ClusterState& state) {
  return state.transition().epoch > state.epoch();
}

bool Replica::PassesAtOnce(const Request& request) {
  const ring::ClusterState& state = *Here().state.Get();
  return request.planned && request.epoch == state.epoch() && !IsSuspended(state) &&
         !MayStandIn(state, options_.self) &&
         (deps_.repair == nullptr || !deps_.repair->has_gaps());
}

base::Task<absl::Status> Replica::Pass(data::TableId table, data::TokenRange range, Use use,
                                       Request request) {
  THOLOS_CO_RETURN_IF_ERROR(co_await CatchUpWith(request));
  for (int waits = 0; IsSuspended(*Here().state.Get()); ++waits) {
    if (waits == kAttemptsMax || deps_.clock.Now() >= request.deadline)
      co_return absl::DeadlineExceededError("this node is cleaning up after a ring change");
    co_await base::SleepFor(kAttemptPause);
  }
  THOLOS_CO_RETURN_IF_ERROR(CheckRange(table, range, use, request));
  co_return use == Use::kRead ? CheckComplete(table, range) : absl::OkStatus();
}

// Messages of a new state come in crowds: the first asks for it, the others wait. Whoever sent a
// request may be behind itself, if it only hands on what another node has planned: so it is asked
// again.
base::Task<absl::Status> Replica::CatchUpWith(Request request) {
  Shard& here = Here();
  const auto is_behind = [&] { return here.state.Get()->epoch() < request.epoch; };
  absl::Status last;
  int attempts = 0;
  while (is_behind() && request.from != nullptr && attempts < kAttemptsMax) {
    const base::MonotonicTime now = deps_.clock.Now();
    if (now >= request.deadline) break;
    if (here.catching_up) {
      (void)co_await here.caught_up.WaitUntil(request.deadline);
      continue;
    }
    here.catching_up = true;
    last = co_await deps_.catch_up(request.epoch, *request.from,
                                   std::min(request.deadline, now + kAttemptTime));
    if (is_behind()) co_await base::SleepFor(kAttemptPause);
    here.catching_up = false;
    here.caught_up.Pulse();
    ++attempts;
  }
  if (!is_behind()) co_return absl::OkStatus();
  co_return absl::DeadlineExceededError(
      base::StrCat("this node did not reach epoch ", request.epoch, " in time; it is at ",
                   here.state.Get()->epoch(), ". ", base::ToStd(last.message())));
}

// This is also checked after a write, because the build of a view, or a transaction's read, may have passed the row while the write
// waited for the disk.
absl::Status Replica::CheckKnowsSchema(const data::TableId& table, const Request& request) {
  const ring::ClusterState& state = *Here().state.Get();
  if (request.epoch >= state.epoch() || request.epoch == 0) return absl::OkStatus();
  // The coordinator of a plain write must learn that the table orders its writes by now (coordinator::CheckUnordered).
  if (const data::TableSchema* schema = state.schema().PeekTable(table);
      schema != nullptr && data::IsTransactional(*schema) && !request.late &&
      !request.read_repair && request.epoch < state.transition().schema_epoch &&
      !options_.faults.Has("ordered_table_not_fenced"))
    return base::MakeRequestError(
        {.kind = base::RequestErrorKind::kNotReplica, .epoch = state.epoch()},
        "the write was planned by an older schema of " + schema->QualifiedName());
  for (const data::ViewPtr& view : state.schema().ViewsOf(table)) {
    if (request.epoch < view->build.fence_epoch && !options_.faults.Has("view_not_fenced"))
      return base::MakeRequestError(
          {.kind = base::RequestErrorKind::kNotReplica, .epoch = state.epoch()},
          "the write was planned before the view " + view->shown->QualifiedName() + " was created");
  }
  return absl::OkStatus();
}

absl::Status Replica::CheckRange(const data::TableId& table, const data::TokenRange& range, Use use,
                                 const Request& request) {
  const ring::ClusterState& state = *Here().state.Get();
  const auto schema = state.schema().FindTable(table);
  if (schema == nullptr) {
    THOLOS_RETURN_IF_ERROR(CheckGeneration(state, table));
    const std::string why =
        base::StrCat("no table ", table.ToString(), " here, at epoch ", state.epoch());
    // After a mere failure the coordinator would ask the next replica, which may not know of the DROP either.
    if (use == Use::kRead && request.planned && request.epoch != 0 && request.epoch < state.epoch())
      return base::MakeRequestError(
          {.kind = base::RequestErrorKind::kNotReplica, .epoch = state.epoch()}, why);
    return absl::NotFoundError(why);
  }
  // Planned by an older ring: where it was to go may no longer be all that keep, or will keep, the range.
  const bool outdated = request.planned && request.epoch != 0 &&
                        request.epoch < state.transition().epoch &&
                        !options_.faults.Has("old_plans_taken");
  if (!outdated && Holds(state, options_.self, schema->keyspace, range, use))
    return absl::OkStatus();
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kNotReplica, .epoch = state.epoch()},
      base::StrCat("node ", options_.self.ToString(),
                   outdated ? " was chosen before the ring changed, for (" : " does not hold (",
                   range.start, ", ", range.end, "] of ", schema->QualifiedName(), " at epoch ",
                   state.epoch(), "; it was chosen at epoch ", request.epoch));
}

base::Hash128 Replica::DigestOf(const data::ReadResult& result) const {
  return AnswerDigest(result, options_.faults);
}

base::Hash128 Replica::DigestOf(const data::EncodedResult& result) const {
  return AnswerDigest(result, options_.faults);
}

}  // namespace tholos::replica
