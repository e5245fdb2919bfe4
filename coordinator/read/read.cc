#include "coordinator/read/read.h"

#include <utility>

#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/generations.h"
#include "coordinator/own_replica.h"
#include "coordinator/plan_again.h"
#include "coordinator/progress.h"
#include "coordinator/read/including.h"
#include "coordinator/read/read_replicas.h"
#include "coordinator/requests.h"

namespace tholos::coordinator {
namespace {

// Raises the limit that an isolated read has lacked. Returns the bytes to reserve for its next attempt.
uint64_t Widen(const ReadPage& page, data::ReadCommand* command) {
  if (page.lacks == ReadPage::Lacks::kRows) {
    command->row_limit = static_cast<uint32_t>(
        std::min<uint64_t>(uint64_t{4} * command->row_limit + 16, UINT32_MAX));
    return command->bytes_max;
  }
  if (page.empty()) command->bytes_limit = std::max(command->bytes_limit, data::kIsolatedBytesMax);
  const uint64_t factor = command->bytes_max <= kSmallRangeRead ? 16 : 4;
  return std::min(factor * command->bytes_max, command->bytes_limit);
}

}  // namespace

base::Task<absl::StatusOr<ReadPage>> Reader::Read(data::ReadCommand command,
                                                  RequestOptions options) {
  base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) return base::Task<absl::StatusOr<ReadPage>>::Ready(Stopping());
  const base::MonotonicTime start = shard_.clock.Now();
  absl::Status admitted;
  if (command.key.has_value()) {
    admitted = AdmitPartition(shard_, PartitionRates::Kind::kRead, command.table,
                              command.key->token, start);
  }
  if (!admitted.ok()) return base::Task<absl::StatusOr<ReadPage>>::Ready(std::move(admitted));
  if (command.now_seconds == 0) command.now_seconds = shard_.clock.WallSeconds();
  if (MayReadOwnReplica(shard_, command, options))
    return ReadOwnFirst(std::move(inside), std::move(command), std::move(options), start,
                        shard_.cluster.state.last()->epoch());
  return ReadFromReplicas(std::move(inside), std::move(command), std::move(options), start);
}

base::Task<absl::StatusOr<ReadPage>> Reader::ReadOwnFirst(base::Gate::Holder inside,
                                                          data::ReadCommand command,
                                                          RequestOptions options,
                                                          base::MonotonicTime start,
                                                          uint64_t epoch) {
  std::optional<ReadPage> page = co_await ReadOwnReplica(shard_, command, options, epoch);
  if (!page.has_value())
    co_return co_await ReadFromReplicas(std::move(inside), std::move(command), std::move(options),
                                        start);
  shard_.metrics.reads.Count(options.consistency, shard_.clock.Now() - start, absl::OkStatus());
  co_return *std::move(page);
}

base::Task<absl::StatusOr<ReadPage>> Reader::ReadFromReplicas(base::Gate::Holder,
                                                              data::ReadCommand command,
                                                              RequestOptions options,
                                                              base::MonotonicTime start) {
  OperationMetrics& metrics =
      command.key.has_value() ? shard_.metrics.reads : shard_.metrics.range_reads;
  const std::string_view what = command.key.has_value() ? "read" : "range read";
  const data::TableId table = command.table;
  Admitted admitted;
  absl::StatusOr<ReadPage> page = co_await Perform(command, options, start, &admitted);
  const absl::Duration took = shard_.clock.Now() - start;
  metrics.Count(options.consistency, took, page.status());
  NoteIfSlow(shard_, {what, table, options.consistency, took, options.statement}, page.status());
  co_return page;
}

// No coroutine, as ReadOnce and ReadKey: every read goes through here.
base::Task<absl::StatusOr<ReadPage>> Reader::Perform(data::ReadCommand& command,
                                                     RequestOptions& options,
                                                     base::MonotonicTime start,
                                                     Admitted* admitted) {
  using Answer = base::Task<absl::StatusOr<ReadPage>>;
  if (command.row_limit == 0 || command.per_partition_limit == 0)
    return Answer::Ready(base::InvalidRequest("a read's row limit is at least 1"));
  admitted->cost =
      shard_.room.in_flight.TryAcquire(command.key.has_value() ? kReadCost : kRangeReadCost);
  if (!admitted->cost)
    return Answer::Ready(base::Overloaded("too many bytes of requests in flight"));
  options.deadline = EffectiveDeadline(shard_, options.deadline, start);
  if (command.key.has_value() &&
      !admitted->first.TryTake(&shard_.reads.sharing, command.key->token))
    return ReadPartition(command, options);
  return ReadInRoom(command, options);
}

// Equal reads of a partition that many ask for at once share answers.
base::Task<absl::StatusOr<ReadPage>> Reader::ReadPartition(data::ReadCommand& command,
                                                           const RequestOptions& options) {
  std::string key = data::EncodeReadCommand(command);
  key.push_back(static_cast<char>(options.consistency));
  key.push_back(static_cast<char>((options.repair ? 1 : 0) + (options.background ? 2 : 0) +
                                  (options.encoded ? 4 : 0) + (options.with_removed ? 8 : 0) +
                                  (options.isolated ? 16 : 0) + (options.ahead ? 32 : 0)));
  // A read would otherwise wait for one of a busier class.
  base::PutFixed32(&key, base::CurrentOwner().work_class);
  for (const ring::NodeId& node : options.including) key.append(node.AsBytes());
  ReadSharing::Turn turn(&shard_.reads.sharing, std::move(key));
  std::optional<absl::StatusOr<ReadPage>> shared = co_await turn.Wait(options.deadline);
  if (shared.has_value()) {
    if (shared->ok() || base::GetRequestError(shared->status()).has_value()) {
      shard_.metrics.shared_reads.Add();
      co_return *std::move(shared);
    }
    co_return Progress({1}).Error(options.consistency, {});
  }
  absl::StatusOr<ReadPage> page = co_await ReadInRoom(command, options);
  if (base::StatementIsCancelled()) page = CancelledRead(options.consistency);
  turn.Done(page);
  co_return page;
}

base::Task<absl::StatusOr<ReadPage>> Reader::ReadInRoom(data::ReadCommand& command,
                                                        const RequestOptions& options) {
  const ReadSizes::Kind kind = options.isolated && command.after.has_value()
                                   ? ReadSizes::Kind::kFurtherPage
                                   : ReadSizes::KindOf(command);
  const int64_t small = command.key.has_value() ? kSmallRead : kSmallRangeRead;
  const uint64_t share = command.bytes_max;
  const base::MonotonicTime start = shard_.clock.Now();
  const auto page_bytes = static_cast<int64_t>(
      std::min(command.bytes_limit, options.isolated ? data::kReadBytesDefault : kRowBytesMax));
  const uint32_t rows_wanted = command.row_limit;
  int plans = 0;
  int followed = 0;
  uint64_t needed = 0;
  uint64_t tombstones = 0;
  uint64_t repaired = 0;
  bool first_round = true;
  while (true) {
    const int64_t expected = shard_.reads.sizes.Expected(command.table, kind);
    const auto limit = std::min<uint64_t>(
        share, std::max(needed, static_cast<uint64_t>(ReadSizes::LimitFor(expected, page_bytes))));
    ReadMemory::Room room;
    command.bytes_max = limit;
    if (limit > static_cast<uint64_t>(small)) {
      const int64_t charge = ReadMemory::ChargeOf(limit);
      room = shard_.reads.memory.TryTake(charge);
      const bool large = needed != 0 || expected >= ReadSizes::kLarge;
      if (!room && large && !options.ahead) {
        shard_.metrics.read_waits.Add();
        THOLOS_CO_ASSIGN_OR_RETURN(room,
                                   co_await shard_.reads.memory.Wait(charge, options.deadline));
      } else if (!room) {
        command.bytes_max = std::min(limit, static_cast<uint64_t>(small));
      }
    }
    if (base::StatementIsCancelled()) co_return CancelledRead(options.consistency);
    absl::StatusOr<ReadPage> page = co_await ReadOnce(command, options);
    if (!page.ok() && followed++ < kTruncationsFollowedMax &&
        FollowTruncation(shard_.cluster, &command.table))
      continue;
    if (IsPlanAgain(page.status()) && ++plans < kPlansMax) continue;
    if (!page.ok()) co_return page;
    if (page->live_rows() >= rows_wanted) page->lacks = ReadPage::Lacks::kNothing;
    if (page->lacks != ReadPage::Lacks::kNothing && !options.ahead) {
      repaired += page->repaired;
      needed = std::max(needed, Widen(*page, &command));
      continue;
    }
    if (!std::exchange(first_round, false)) page->newest.reset();
    page->tombstones += std::exchange(tombstones, 0);
    page->repaired += std::exchange(repaired, 0);
    if (page->needed != 0 && !options.ahead) {
      if (page->needed > kRowBytesMax) {
        co_return base::InvalidRequest(base::StrCat("a row of ", page->needed, " bytes: at most ",
                                                    kRowBytesMax, " can be read"));
      }
      needed = std::max(needed, page->needed);
      shard_.reads.sizes.Observe(command.table, kind, static_cast<int64_t>(needed));
    } else {
      const bool short_page = page->next.has_value() && command.bytes_max < command.bytes_limit;
      uint64_t bytes = std::max(page->answer_bytes, page->needed);
      if (options.isolated && kind == ReadSizes::Kind::kPartition && page->live_rows() > 1)
        bytes = std::min(bytes, std::max(data::kReadBytesDefault, bytes / page->live_rows()));
      const bool cut =
          short_page && bytes >= command.bytes_max / 2 && (!options.isolated || options.ahead);
      shard_.reads.sizes.Observe(
          command.table, kind,
          static_cast<int64_t>(
              cut ? std::max(bytes, std::min(2 * command.bytes_max, command.bytes_limit)) : bytes));
      const bool go_on = short_page && page->empty() && !options.ahead &&
                         page->tombstones < shard_.options.page_tombstones_max &&
                         shard_.clock.Now() < start + (options.deadline - start) / 2;
      if (!go_on) {
        if (room) page->room = std::make_shared<const ReadMemory::Room>(std::move(room));
        co_return page;
      }
      command.after = std::move(page->next);
    }
    tombstones = page->tombstones;
    repaired = page->repaired;
  }
}

base::Task<absl::StatusOr<ReadPage>> Reader::ReadOnce(const data::ReadCommand& command,
                                                      const RequestOptions& options) {
  return command.key.has_value() ? ReadKey(command, options) : ReadPieces(command, options);
}

base::Task<absl::StatusOr<ReadPage>> Reader::ReadPieces(const data::ReadCommand& command,
                                                        const RequestOptions& options) {
  absl::StatusOr<ReadPage> page = co_await ReadRange(shard_, command, options);
  while (ReplicaQueues::IsRefusal(page.status()) &&
         co_await AwaitRoom(shard_, page.status(), options.deadline)) {
    page = co_await ReadRange(shard_, command, options);
  }
  co_return page;
}

base::Task<absl::StatusOr<ReadPage>> Reader::ReadKey(const data::ReadCommand& command,
                                                     const RequestOptions& options) {
  absl::StatusOr<KeyPlan> plan = Plan(command, options);
  if (ReplicaQueues::IsRefusal(plan.status())) return ReadKeyLater(plan.status(), command, options);
  if (!plan.ok()) return base::Task<absl::StatusOr<ReadPage>>::Ready(plan.status());
  return ReadReplicas(shard_, command, std::move(plan->replicas), plan->policy, options);
}

base::Task<absl::StatusOr<ReadPage>> Reader::ReadKeyLater(absl::Status refusal,
                                                          const data::ReadCommand& command,
                                                          const RequestOptions& options) {
  absl::StatusOr<KeyPlan> plan = std::move(refusal);
  while (ReplicaQueues::IsRefusal(plan.status()) &&
         co_await AwaitRoom(shard_, plan.status(), options.deadline)) {
    plan = Plan(command, options);
  }
  if (!plan.ok()) co_return plan.status();
  co_return co_await ReadReplicas(shard_, command, std::move(plan->replicas), plan->policy,
                                  options);
}

absl::StatusOr<Reader::KeyPlan> Reader::Plan(const data::ReadCommand& command,
                                             const RequestOptions& options) {
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  const auto table = state.schema().FindTable(command.table);
  if (table == nullptr) return KeyspaceOf(state, command.table).status();
  THOLOS_ASSIGN_OR_RETURN(ReplicaPlan plan,
                          PlanKey(shard_.cluster, state, table->keyspace, command.key->token,
                                  options.consistency, PlanRead));
  if (!options.including.empty())
    IncludeReplicas(options.including, state,
                    **state.FindReplicas(table->keyspace, command.key->token), &plan);
  THOLOS_RETURN_IF_ERROR(AdmitPlan(shard_, ReplicaQueues::Kind::kRead, options.deadline, &plan));
  return KeyPlan{std::move(plan), shard_.reads.policies.Of(table)};
}

}  // namespace tholos::coordinator
