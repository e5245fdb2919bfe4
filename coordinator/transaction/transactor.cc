#include "coordinator/transaction/transactor.h"

#include <algorithm>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/common.h"
#include "coordinator/generations.h"
#include "coordinator/transaction/attempt.h"
#include "coordinator/transaction/transaction.h"
#include "ring/quorums.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kLeaseMax = absl::Seconds(5);
// After so many attempts that gave way, a transaction runs alone and takes its locks in order.
constexpr int kGaveWayInGroupsMax = 3;

}  // namespace

Transactor::Transactor(ShardContext& shard, Decider& decider, BatchWriter& batches,
                       base::RandomStream random, base::Metrics& metrics, int index)
    : shard_(shard),
      decider_(decider),
      batches_(batches),
      random_(random),
      aborts_(metrics.AddCounter(
          "tholos_transaction_aborts_total",
          "Attempts of transactions that other requests have aborted or overtaken",
          {{"shard", base::StrCat(index)}})),
      lock_micros_(metrics.AddCounter("tholos_transaction_lock_microseconds_total",
                                      "Time that transactions spent getting their locks",
                                      {{"shard", base::StrCat(index)}})),
      grouped_(metrics.AddCounter(
          "tholos_transactions_grouped_total",
          "Transactions that have shared their locks and their commit with others",
          {{"shard", base::StrCat(index)}})) {}

base::Task<absl::Status> Transactor::Run(Transaction transaction, RequestOptions options) {
  THOLOS_CHECK(transaction.reads.size() > 1 &&
               transaction.reads.size() <= Transaction::kPartitionsMax);
  const base::MonotonicTime start = shard_.clock.Now();
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  if (transaction.serial != ConsistencyLevel::kSerial &&
      !std::ranges::all_of(transaction.reads, [&state](const data::ReadCommand& read) {
        return ring::IsInOneDatacenter(state, read.table);
      }))
    co_return base::InvalidRequest(
        "with replicas in several datacenters, a transaction over several partitions needs SERIAL, "
        "not "
        "LOCAL_SERIAL");
  if (shard_.time.skew.TooWrong()) co_return RefuseClock(shard_.time);
  for (size_t i = 0; i < transaction.reads.size() && !IsForwarded(options.forwarding); ++i) {
    const data::ReadCommand& read = transaction.reads[i];
    if (std::ranges::count(transaction.only_read, i) == 0)
      THOLOS_CO_RETURN_IF_ERROR(
          AdmitPartition(shard_, PartitionRates::Kind::kWrite, read.table, read.key->token, start));
  }
  options.deadline = EffectiveDeadline(shard_, options.deadline);
  if (options.forwarding != nullptr) transaction.forward = options.forwarding->note;
  const ConsistencyLevel serial = transaction.serial;
  const data::TableId table = transaction.reads[0].table;
  const absl::Status status = co_await RunAttempts(
      std::make_shared<Member>(shard_, decider_, changing_, std::move(transaction), options));
  if (!status.ok() && status == Forwarding::Redirect()) co_return status;
  const absl::Duration took = shard_.clock.Now() - start;
  shard_.metrics.decisions.Count(serial, took, status);
  NoteIfSlow(shard_, {"transaction", table, serial, took, options.statement}, status);
  co_return status;
}

base::Task<absl::Status> Transactor::RunAttempts(MemberPtr member) {
  const base::Deadline deadline = member->options.deadline;
  member->inside = shard_.work.requests.Enter();
  if (!member->inside) co_return Stopping();
  if (member->transaction.may_write) {
    THOLOS_CO_ASSIGN_OR_RETURN(member->pass, co_await shard_.commits.Enter(deadline));
  }
  do {
    const base::MonotonicTime began = shard_.clock.Now();
    const int gave_way = member->gave_way;
    const absl::StatusOr<bool> done = co_await Try(member);
    if (done.value_or(false)) co_return co_await MeetLevel(*member);
    if (member->given_up || (member->part.is_noted && MayBeApplied(done.status())))
      co_return done.status();
    if (done.ok()) aborts_.Add();
    bool truncated = false;
    for (data::ReadCommand& read : member->transaction.reads)
      truncated |=
          !HasTwoRuns(member->options.forwarding) && FollowTruncation(shard_.cluster, &read.table);
    if (!done.ok() && !truncated) co_return done.status();
    if (const auto stuck_at = member->part.stuck_at; stuck_at.has_value() && !truncated)
      THOLOS_CO_RETURN_IF_ERROR(co_await AwaitPartition(*member, *stuck_at));
    member->alone |= member->gave_way >= kGaveWayInGroupsMax;
    if (member->gave_way == gave_way)
      member->lease = std::min(kLeaseMax, 2 * std::max(member->lease, shard_.clock.Now() - began));
  } while (shard_.clock.Now() < deadline);
  co_return base::Overloaded(
      "the transaction was not applied: it lost its locks to other requests");
}

base::Task<absl::StatusOr<bool>> Transactor::TryWithoutLocks(Transaction& transaction,
                                                             RequestOptions options) {
  THOLOS_CHECK(transaction.only_read.size() == 1 && transaction.reads.size() == 1);
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside || shard_.time.skew.TooWrong()) co_return false;
  options.deadline = EffectiveDeadline(shard_, options.deadline);
  const auto member =
      std::make_shared<Member>(shard_, decider_, changing_, std::move(transaction), options);
  absl::StatusOr<bool> done = false;
  if (member->shared.Has(0)) done = co_await Try(member);
  transaction = std::move(member->transaction);
  data::TableId table = transaction.reads[0].table;
  if (FollowTruncation(shard_.cluster, &table)) co_return false;
  co_return done;
}

base::Task<absl::StatusOr<bool>> Transactor::Try(MemberPtr member) {
  Member::Part& part = member->part = {};
  member->answered.Reset();
  THOLOS_CO_RETURN_IF_ERROR(co_await Plan(*member));
  if (Redirects(*member)) co_return Forwarding::Redirect();
  // This can wait for the locks of others, so it comes before the transaction holds up anybody.
  if (!member->shared.empty()) {
    const absl::Status read = co_await member->shared.Read(part.places, &part.found);
    if (absl::IsDeadlineExceeded(read) && member->transaction.may_write)
      co_return OutcomeUnknown(ConsistencyLevel::kSerial,
                               "the transaction timed out while it read, and was not applied");
    if (!read.ok()) co_return read;
  }
  const uint64_t read_bytes = member->shared.empty() ? 0 : member->shared.bytes();
  part.memory = shard_.room.in_flight.TryAcquire(
      static_cast<int64_t>((kReadCost * part.places.size()) + read_bytes));
  if (!part.memory) co_return base::Overloaded("too many bytes of requests in flight");
  if (!part.locks.empty()) co_return co_await AwaitGroup(std::move(member));
  Attempt attempt = MakeAttempt({member});
  THOLOS_CO_RETURN_IF_ERROR(co_await RunAttempt(attempt));
  co_return part.outcome;
}

base::Task<absl::Status> Transactor::Plan(Member& member) {
  const RequestOptions& options = member.options;
  Member::Part& part = member.part;
  for (const data::ReadCommand& read : member.transaction.reads) {
    THOLOS_CO_ASSIGN_OR_RETURN(const data::TableId decisions,
                               co_await decider_.FindDecisionsTable(read.table, options.deadline));
    const ring::ClusterState& state = *shard_.cluster.state.Get();
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(state, read.table));
    THOLOS_CO_RETURN_IF_ERROR(PlanKey(shard_.cluster, state, keyspace, read.key->token,
                                      ConsistencyLevel::kSerial, PlanDecision)
                                  .status());
    if (ExceedsQuorum(ConsistencyLevel::kSerial, options.consistency, shard_.cluster, read.table))
      THOLOS_CO_RETURN_IF_ERROR(
          PlanKey(shard_.cluster, state, keyspace, read.key->token, options.consistency, PlanWrite)
              .status());
    if (!member.shared.Has(part.places.size())) part.locks.push_back(part.places.size());
    part.places.push_back({decisions, read.table, *read.key});
  }
  part.found.resize(part.places.size());
  co_return absl::OkStatus();
}

// A transaction belongs to the proposer of its most popular partition.
bool Transactor::Redirects(const Member& member) {
  const Member::Part& part = member.part;
  if (member.options.forwarding == nullptr || part.locks.empty()) return false;
  const replica::DecisionPlace& hottest =
      part.places[std::ranges::max(part.locks, {}, [&](size_t i) {
        return std::pair(popular_.HeatOf(part.places[i].key.token), part.places[i].key.token);
      })];
  return decider_.proposer().Redirects(hottest.table, hottest.key.token, ConsistencyLevel::kSerial,
                                       member.options);
}

// It queues for half of its time at most. Under overload, each would otherwise begin just before its deadline, and none would end.
base::Task<absl::StatusOr<bool>> Transactor::AwaitGroup(MemberPtr member) {
  const Member::Part& part = member->part;
  const base::Deadline deadline = member->options.deadline;
  const base::MonotonicTime now = shard_.clock.Now();
  for (const size_t i : part.locks) {
    if (!turns_.IsBusy(part.places[i])) continue;
    popular_.NoteQueue(part.places[i].key.token);
    if (member->options.forwarding != nullptr) member->options.forwarding->has_waited = true;
  }
  Start(turns_.Enter(member));
  if (part.group_size == 0) co_await member->answered.WaitUntil(now + (deadline - now) / 2);
  if (part.group_size == 0) {
    Start(turns_.Withdraw(member));
    co_return base::Overloaded(
        "the transaction was not applied: too many wait for one of its partitions");
  }
  // An attempt for this transaction alone ends by its deadline, and may be inside one of its functions.
  co_await member->answered.WaitUntil(part.group_size == 1 ? base::Deadline::Infinite() : deadline);
  if (member->answered.is_set()) co_return part.outcome;
  member->given_up = true;
  member->options.forwarding = nullptr;
  co_return OutcomeUnknown(ConsistencyLevel::kSerial,
                           "the transaction timed out, and its outcome is not known");
}

// The round of a SERIAL read ends when the partition has a quorum and no lock.
base::Task<absl::Status> Transactor::AwaitPartition(Member& member, size_t partition) {
  const replica::DecisionPlace& about = member.part.places[partition];
  const RequestOptions options{.consistency = ConsistencyLevel::kSerial,
                               .deadline = member.options.deadline};
  const absl::Status free =
      (co_await decider_.Settle(about.table, about.key, options, false)).status();
  co_return absl::IsDeadlineExceeded(free) ? LockTimedOut() : free;
}

base::Task<absl::Status> Transactor::MeetLevel(Member& member) {
  std::vector<base::Task<absl::Status>> writes;
  writes.reserve(member.part.written.size());
  for (data::Mutation& written : member.part.written)
    writes.push_back(decider_.proposer().WriteChosen(std::move(written), ConsistencyLevel::kSerial,
                                                     member.options));
  const std::vector<absl::Status> outcomes = co_await base::WhenAll(std::move(writes));
  for (const absl::Status& status : outcomes)
    if (!status.ok()) co_return status;
  co_return absl::OkStatus();
}

base::Task<absl::Status> Transactor::Finish(std::string record, base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(const TransactionRecord decoded, DecodeTransactionRecord(record));
  Resolver resolver(decider_.proposer(), deadline);
  THOLOS_CO_RETURN_IF_ERROR(co_await resolver.Finish(decoded));
  const bool released = co_await resolver.Release(decoded.id);
  co_return released ? absl::OkStatus()
                     : absl::UnavailableError("no quorum has noted the end of its transaction");
}

}  // namespace tholos::coordinator
