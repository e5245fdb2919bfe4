#include "coordinator/transaction/transactor.h"

#include <algorithm>
#include <tuple>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/common.h"
#include "coordinator/decide/resend.h"
#include "coordinator/generations.h"
#include "coordinator/overwrite.h"
#include "coordinator/trace.h"
#include "coordinator/transaction/attempt.h"
#include "coordinator/transaction/resolver.h"
#include "coordinator/transaction/transaction.h"
#include "coordinator/views/write_entries.h"
#include "replica/request_notes.h"
#include "ring/quorums.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kFirstLease = absl::Milliseconds(300);
constexpr absl::Duration kLeaseMax = absl::Seconds(5);
constexpr absl::Duration kReleaseTime = absl::Seconds(1);
// A queue pauses now and then, so that those who poll for its partition from elsewhere get the lock too.
constexpr double kPauseShare = 0.2;
constexpr absl::Duration kPauseForPollers = absl::Milliseconds(4);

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
  for (size_t i = 0; i < transaction.reads.size(); ++i) {
    const data::ReadCommand& read = transaction.reads[i];
    if (std::ranges::count(transaction.only_read, i) == 0)
      THOLOS_CO_RETURN_IF_ERROR(
          AdmitPartition(shard_, PartitionRates::Kind::kWrite, read.table, read.key->token, start));
  }
  options.deadline = EffectiveDeadline(shard_, options.deadline);
  const absl::Status status = co_await RunAttempts(transaction, options);
  const absl::Duration took = shard_.clock.Now() - start;
  shard_.metrics.decisions.Count(transaction.serial, took, status);
  NoteIfSlow(
      shard_,
      {"transaction", transaction.reads[0].table, transaction.serial, took, options.statement},
      status);
  co_return status;
}

base::Task<absl::Status> Transactor::RunAttempts(Transaction& transaction,
                                                 const RequestOptions& options) {
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) co_return Stopping();
  CommitFence::Pass pass;
  if (transaction.may_write) {
    THOLOS_CO_ASSIGN_OR_RETURN(pass, co_await shard_.commits.Enter(options.deadline));
  }
  absl::Duration lease = kFirstLease;
  SharedReads shared(shard_, decider_, changing_, transaction, options);
  bool in_order = false;
  do {
    const auto attempt = std::make_shared<Attempt>(
        options, Resolver(decider_.proposer(), options.deadline),
        TransactionRecord{.id = base::Uuid::Random(random_), .lease = lease});
    const base::MonotonicTime began = shard_.clock.Now();
    attempt->in_order = in_order;
    const absl::StatusOr<bool> done = co_await Try(transaction, shared, *attempt);
    in_order |= attempt->gave_way;
    // The background scope stops only after the last request has left.
    THOLOS_CHECK(shard_.work.background.Spawn(End(attempt, inside.Another())));
    if (done.value_or(false)) co_return co_await MeetLevel(*attempt);
    if (attempt->record.is_commit() && MayBeApplied(done.status())) co_return done.status();
    if (done.ok()) aborts_.Add();
    bool truncated = false;
    for (data::ReadCommand& read : transaction.reads)
      truncated |= FollowTruncation(shard_.cluster, &read.table);
    if (!done.ok() && !truncated) co_return done.status();
    if (!attempt->gave_way)
      lease = std::min(kLeaseMax, 2 * std::max(lease, shard_.clock.Now() - began));
  } while (shard_.clock.Now() < options.deadline);
  co_return base::Overloaded(
      "the transaction was not applied: it lost its locks to other requests");
}

base::Task<absl::StatusOr<bool>> Transactor::TryWithoutLocks(const Transaction& transaction,
                                                             RequestOptions options) {
  THOLOS_CHECK(transaction.only_read.size() == 1 && transaction.reads.size() == 1);
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside || shard_.time.skew.TooWrong()) co_return false;
  options.deadline = EffectiveDeadline(shard_, options.deadline);
  SharedReads shared(shard_, decider_, changing_, transaction, options);
  if (!shared.Has(0)) co_return false;
  Attempt attempt{options, Resolver(decider_.proposer(), options.deadline)};
  absl::StatusOr<bool> done = co_await Try(transaction, shared, attempt);
  data::TableId table = transaction.reads[0].table;
  if (FollowTruncation(shard_.cluster, &table)) co_return false;
  co_return done;
}

base::Task<absl::StatusOr<bool>> Transactor::Try(const Transaction& transaction,
                                                 SharedReads& shared, Attempt& attempt) {
  if (transaction.own_timestamp.has_value()) attempt.clock = shard_.time.source.last();
  THOLOS_CO_RETURN_IF_ERROR(Charge(kReadCost * transaction.reads.size(), attempt));
  THOLOS_CO_RETURN_IF_ERROR(co_await Plan(transaction, shared, attempt));
  const base::MonotonicTime began = shard_.clock.Now();
  const absl::Status locked = co_await LockAll(transaction, shared, attempt);
  lock_micros_.Add(static_cast<uint64_t>(absl::ToInt64Microseconds(shard_.clock.Now() - began)));
  if (!locked.ok()) co_return locked;
  if (attempt.gave_way) co_return false;
  if (attempt.repeated) {
    if (transaction.connection_note.has_value())
      co_return TakenForResend(ConsistencyLevel::kSerial);
    if (transaction.on_repeated != nullptr) transaction.on_repeated();
    attempt.updates = std::move(attempt.found);
    for (const size_t partition : transaction.only_read) attempt.updates[partition] = {};
    co_return true;
  }
  if (attempt.superseded) co_return Superseded(ConsistencyLevel::kSerial);
  // An error of the function counts only if the rows were of one moment.
  const data::Timestamp timestamp = std::max(attempt.resolver.latest(), attempt.not_before);
  absl::Status made;
  if (transaction.read_page != nullptr)
    THOLOS_CO_RETURN_IF_ERROR((co_await transaction.read_page(timestamp)).status());
  THOLOS_CO_ASSIGN_OR_RETURN(const bool confirmed,
                             co_await shared.Confirm(attempt.found, timestamp));
  if (!confirmed) co_return false;
  if (transaction.read_page == nullptr) made = MakeCommit(transaction, attempt);
  if (attempt.record.is_commit()) {
    co_await attempt.guarded->decided.WaitUntil(attempt.options.deadline);
    if (!attempt.guarded->stored)
      co_return base::Overloaded(
          "the transaction was not applied: no node could store it in its batchlog");
  }
  for (const replica::DecisionPlace& place : attempt.places)
    THOLOS_CO_RETURN_IF_ERROR(KeyspaceOf(*shard_.cluster.state.Get(), place.table).status());
  THOLOS_CO_ASSIGN_OR_RETURN(const bool committed,
                             co_await attempt.resolver.Commit(attempt.record));
  if (attempt.options.trace != nullptr)
    attempt.options.trace->Add(committed ? "the transaction has committed"
                                         : "another request has aborted the transaction");
  if (committed && !made.ok()) co_return made;
  co_return committed;
}

base::Task<absl::Status> Transactor::Plan(const Transaction& transaction, const SharedReads& shared,
                                          Attempt& attempt) {
  for (const data::ReadCommand& read : transaction.reads) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        const data::TableId decisions,
        co_await decider_.FindDecisionsTable(read.table, attempt.options.deadline));
    const ring::ClusterState& state = *shard_.cluster.state.Get();
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(state, read.table));
    THOLOS_CO_RETURN_IF_ERROR(PlanKey(shard_.cluster, state, keyspace, read.key->token,
                                      ConsistencyLevel::kSerial, PlanDecision)
                                  .status());
    if (ExceedsQuorum(ConsistencyLevel::kSerial, attempt.options.consistency, shard_.cluster,
                      read.table))
      THOLOS_CO_RETURN_IF_ERROR(PlanKey(shard_.cluster, state, keyspace, read.key->token,
                                        attempt.options.consistency, PlanWrite)
                                    .status());
    attempt.record.epoch = state.epoch();
    if (!shared.Has(attempt.places.size())) attempt.lock_order.push_back(attempt.places.size());
    attempt.places.push_back({decisions, read.table, *read.key});
  }
  std::ranges::sort(attempt.lock_order, {}, [&attempt](size_t i) {
    const replica::DecisionPlace& place = attempt.places[i];
    return std::tie(place.decisions, place.key, place.table);
  });
  std::vector<replica::DecisionPlace>& anchors = attempt.record.anchors;
  for (const size_t i : attempt.lock_order)
    if (anchors.empty() || anchors.back().decisions != attempt.places[i].decisions)
      anchors.push_back(attempt.places[i]);
  attempt.found.resize(attempt.places.size());
  co_return absl::OkStatus();
}

absl::Status Transactor::Charge(size_t bytes, Attempt& attempt) {
  attempt.memory.push_back(shard_.room.in_flight.TryAcquire(static_cast<int64_t>(bytes)));
  return attempt.memory.back() ? absl::OkStatus()
                               : base::Overloaded("too many bytes of requests in flight");
}

// Each written partition gets the note of the request id, because a TRUNCATE removes a table's notes.
absl::Status Transactor::MakeCommit(const Transaction& transaction, Attempt& attempt) {
  const data::Timestamp timestamp = std::max(attempt.resolver.latest(), attempt.not_before);
  auto updates = transaction.decide(attempt.found, timestamp);
  absl::Status evaluated = updates.status();
  attempt.updates =
      std::move(updates).value_or(std::vector<data::Partition>(attempt.places.size()));
  THOLOS_CHECK(attempt.updates.size() == attempt.places.size());
  const uint64_t bytes_max = shard_.options.mutation_bytes_max;
  TransactionRecord commit = attempt.record;
  commit.timestamp = timestamp;
  const auto add_notes = [&](size_t partition) {
    if (!transaction.request.has_value()) return;
    const auto notes = commit.is_commit() ? NotesOf(transaction) : NotesOfUnapplied(transaction);
    const replica::DecisionPlace& place = attempt.places[partition];
    const int64_t now = shard_.clock.WallSeconds();
    data::Mutation noted =
        replica::MakeRequestNotes(*shard_.cluster.state.Get(), place, notes, timestamp, now);
    if (commit.is_commit() && partition == transaction.note_partition &&
        transaction.result != nullptr) {
      if (std::string result = transaction.result(); !result.empty())
        replica::AddResults(place, {{*transaction.request, std::move(result)}}, timestamp, now,
                            &noted);
    }
    commit.writes.push_back(replica::Write::Again(noted).body);
  };
  for (size_t i = 0; i < attempt.updates.size(); ++i) {
    if (attempt.updates[i].IsEmpty()) continue;
    const replica::DecisionPlace& place = attempt.places[i];
    THOLOS_CHECK(transaction.may_write && attempt.updates[i].key == place.key &&
                 std::ranges::count(attempt.lock_order, i) == 1);
    THOLOS_RETURN_IF_ERROR(
        CheckEntries(shard_, place.table, attempt.updates[i], ConsistencyLevel::kQuorum));
    if (!transaction.own_timestamp.has_value())
      RaiseAboveExisting(attempt.found[i], timestamp, &attempt.updates[i]);
    THOLOS_ASSIGN_OR_RETURN(
        replica::Write write,
        replica::Write::Of({place.table, attempt.updates[i]}, bytes_max, attempt.clock));
    commit.writes.push_back(std::move(write.body));
    add_notes(i);
  }
  if (!commit.is_commit() && (!IsNotedUnapplied(transaction, evaluated) ||
                              shard_.options.faults.Has("unapplied_not_noted")))
    return evaluated;
  if (attempt.updates[transaction.note_partition].IsEmpty()) add_notes(transaction.note_partition);
  const size_t bytes = Encode(commit).size();
  THOLOS_RETURN_IF_ERROR(replica::CheckWriteSize(bytes + kProposalOverhead, bytes_max / 2));
  THOLOS_RETURN_IF_ERROR(Charge(bytes, attempt));
  attempt.record = std::move(commit);
  return evaluated;
}

// A retry does not know what its first attempt wrote, so its updates are the rows that it has found.
base::Task<absl::Status> Transactor::MeetLevel(Attempt& attempt) {
  std::vector<base::Task<absl::Status>> writes;
  for (size_t i = 0; i < attempt.updates.size(); ++i) {
    const data::TableId& table = attempt.places[i].table;
    if (ExceedsQuorum(ConsistencyLevel::kSerial, attempt.options.consistency, shard_.cluster,
                      table))
      writes.push_back(decider_.proposer().WriteChosen({table, std::move(attempt.updates[i])},
                                                       ConsistencyLevel::kSerial, attempt.options));
  }
  const std::vector<absl::Status> written = co_await base::WhenAll(std::move(writes));
  for (const absl::Status& status : written)
    if (!status.ok()) co_return status;
  co_return absl::OkStatus();
}

// What fails here is left to the guards, and to the next request for each partition.
base::Task<void> Transactor::End(std::shared_ptr<Attempt> attempt, base::Gate::Holder /*inside*/) {
  Resolver& resolver = attempt->resolver;
  resolver.set_deadline(shard_.clock.Now() + kReleaseTime);
  if (resolver.in_doubt()) (co_await resolver.Finish(attempt->record)).IgnoreError();
  if (!resolver.in_doubt()) {
    const bool released = co_await resolver.Release(attempt->record.id);
    if (released && attempt->guarded != nullptr) batches_.Dismiss(*attempt->guarded);
  }
  const bool has_queue = std::ranges::any_of(
      attempt->places, [this](const auto& place) { return turns_.HasWaiters(place); });
  if (has_queue && random_.Chance(kPauseShare))
    co_await base::SleepFor(std::min(kFirstLease, kPauseForPollers + attempt->lock_time));
  for (size_t i = 0; i < attempt->turns; ++i) turns_.Leave(attempt->places[attempt->lock_order[i]]);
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
