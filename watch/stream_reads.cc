// How a stream reads the rows of logged writes, and the pages of a snapshot.
#include <algorithm>

#include "absl/container/flat_hash_map.h"
#include "base/status_macros.h"
#include "replica/answer_room.h"
#include "rpc/verbs/read_many.h"
#include "watch/stream.h"

namespace tholos::watch {
namespace {

// A read that overtakes a write on its way to a quorum would repair it, and so write it twice.
constexpr absl::Duration kQuorumWait = absl::Milliseconds(50);
constexpr absl::Duration kReadTimeout = absl::Seconds(5);
constexpr absl::Duration kReadRetryPause = absl::Milliseconds(250);
constexpr int kReadFailuresMax = 8;
constexpr size_t kPartitionsAtOnce = coordinator::Coordinator::kReadsAtOnceMax;
constexpr size_t kWritesAtOnce = 512;
// A cursor follows each round of reads, and a stream holds one round for its consumer.
constexpr size_t kRoundBytes = 1 << 20;

constexpr absl::Duration kSnapshotFailuresKept = absl::Minutes(1);

bool IsBeforeSwitch(const ring::ClusterState& state, const ring::TokenReplicas& replicas) {
  return !replicas.other.empty() && !state.transition().switched;
}

}  // namespace

// Streaming takes earlier writes to the future replicas. A later one that failed may be lost at the switch.
Standing LogStream::StandingOf(const Backlog::Write& write,
                               const ring::TokenReplicas& replicas) const {
  const auto reports_in = [&write](const ring::ReplicaSet& nodes) {
    return std::ranges::count_if(write.reports, [&nodes](const auto& report) {
      return std::ranges::count(nodes, report.node) > 0;
    });
  };
  if (reports_in(replicas.natural) + reports_in(replicas.pending) == 0) return Standing::kOrphaned;
  ring::ReplicaSet future;
  for (const ring::NodeId& node : replicas.other)
    if (follower_->Counts(node)) future.push_back(node);
  const bool is_final = !IsBeforeSwitch(*state_, replicas) || write.predates_ring ||
                        2 * reports_in(future) > std::ssize(future);
  return is_final || context().faults.Has("undone_writes_kept") ? Standing::kFinal
                                                                : Standing::kProvisional;
}

std::optional<ring::ReplicaSet> LogStream::WitnessesOf(const Backlog::Write& write,
                                                       const ring::TokenReplicas& replicas,
                                                       Standing standing) {
  ring::ReplicaSet readable;
  ring::ReplicaSet quorum;
  for (const Backlog::Write::Report& report : write.reports) {
    if (std::ranges::count(replicas.natural, report.node) == 0 ||
        !follower_->IsReadable(report.node))
      continue;
    readable.push_back(report.node);
    if (!follower_->Counts(report.node)) continue;
    if (quorum.size() < follower_->quorum()) {
      quorum.push_back(report.node);
    } else if (report.node == context().self && !quorum.empty()) {
      quorum.back() = report.node;
    }
  }
  if (standing == Standing::kFinal && write.failures == 0 && quorum.size() == follower_->quorum())
    return quorum;
  // Its replicas are pending, down or restoring. It waits for one of them, or for another report.
  if (readable.empty() && standing != Standing::kOrphaned) return std::nullopt;
  if (const base::Deadline due =
          write.since + (write.failures == 0 ? kQuorumWait : kReadRetryPause);
      Now() < due) {
    wake_at_ = std::min(wake_at_, due);
    return std::nullopt;
  }
  if (!readable.empty()) return ring::ReplicaSet{readable[write.failures % readable.size()]};
  for (const ring::NodeId& node : replicas.natural) {
    if (follower_->IsReadable(node)) readable.push_back(node);
  }
  return readable;
}

absl::StatusOr<bool> LogStream::IsBacklogDelivered() const {
  absl::Status stalled;
  for (const auto& [order, write] : follower_->backlog().writes()) {
    THOLOS_ASSIGN_OR_RETURN(const ring::TokenReplicas* replicas,
                            state_->FindTokenReplicas(watched_.table->keyspace, write.token));
    if (StandingOf(write, *replicas) == Standing::kOrphaned) return false;
    if (write.provisional && IsBeforeSwitch(*state_, *replicas)) continue;
    for (const Backlog::Write::Report& report : write.reports) {
      if (follower_->IsReadable(report.node) &&
          std::ranges::count(replicas->natural, report.node) > 0)
        return false;
    }
    // If a quorum's logs lack the write, it was not acknowledged at this level.
    if (stalled.ok() && !follower_->HasReadableQuorum(replicas->natural))
      stalled =
          absl::UnavailableError("the replicas that have a change are down or restoring lost data");
  }
  if (!stalled.ok()) return stalled;
  THOLOS_RETURN_IF_ERROR(follower_->CheckNotStalled());
  return true;
}

absl::Status LogStream::PlanReads() {
  size_t planned = 0;
  std::vector<uint64_t> needless;
  absl::flat_hash_map<std::string, size_t> index_of;
  const size_t most =
      std::min({round_writes_, kPartitionsAtOnce, follower_->backlog().writes().size()});
  index_of.reserve(most);
  reads_.reserve(most);
  for (const auto& [order, write] : follower_->backlog().writes()) {
    THOLOS_ASSIGN_OR_RETURN(const ring::TokenReplicas* replicas,
                            state_->FindTokenReplicas(watched_.table->keyspace, write.token));
    const Standing standing = StandingOf(write, *replicas);
    if (write.provisional && standing != Standing::kOrphaned &&
        IsBeforeSwitch(*state_, *replicas)) {
      if (standing == Standing::kFinal) needless.push_back(order);
      continue;
    }
    const auto witnesses = WitnessesOf(write, *replicas, standing);
    if (!witnesses.has_value()) continue;
    THOLOS_ASSIGN_OR_RETURN(storage::LoggedWrite logged, storage::DecodeLoggedWrite(write.body));
    data::DecoratedKey key = data::DecoratedKey::Of(std::move(logged.key));
    if (key.token != write.token || (watched_.key.has_value() && key != *watched_.key)) {
      needless.push_back(order);
      continue;
    }
    auto read = reads_.begin() +
                static_cast<ptrdiff_t>(index_of.try_emplace(key.key, reads_.size()).first->second);
    if (++planned > round_writes_ || (read == reads_.end() && reads_.size() == kPartitionsAtOnce))
      break;
    if (read == reads_.end()) read = reads_.emplace(read, format_, std::move(key));
    read->Add({order, standing, write.reports.size(), state_->transition().epoch,
               write.predates_ring, replicas->natural.size() + replicas->pending.size()},
              std::move(logged.parts));
    follower_->NoteRead(write);
    if (context().faults.Has("reporter_not_read")) continue;
    for (const ring::NodeId& node : *witnesses) {
      if (std::ranges::count(read->including, node) == 0) read->including.push_back(node);
    }
  }
  for (const uint64_t order : needless) follower_->backlog().Remove(order, /*remember=*/true);
  planned_ring_ = state_->transition().epoch;
  return absl::OkStatus();
}

coordinator::RequestOptions LogStream::ReadOptions() const {
  return {.consistency = consistency_,
          .deadline = Now() + kReadTimeout,
          .statement = "WATCH",
          .repair = true};
}

// Under another ring, the read may have left out a replica that it had to include.
absl::Status LogStream::CheckReadIsCurrent() const {
  const ring::ClusterState::Ptr now = context().cluster.Get();
  if (now->transition().epoch != planned_ring_ ||
      now->schema().FindTable(watched_.table->id) == nullptr)
    return absl::AbortedError("the ring or the table has changed during a read");
  return absl::OkStatus();
}

base::Task<absl::StatusOr<coordinator::ReadPage>> LogStream::Read(
    data::ReadCommand command, std::span<const ring::NodeId> including) {
  command.row_bytes_max = replica::kRowBytesMax;
  coordinator::RequestOptions options = ReadOptions();
  options.including = including;
  auto page = co_await context().coordinator.Read(std::move(command), std::move(options));
  THOLOS_CO_RETURN_IF_ERROR(CheckReadIsCurrent());
  if (page.ok()) THOLOS_CO_RETURN_IF_ERROR(format_.Shorten(context().now_seconds(), &*page));
  co_return page;
}

base::Task<coordinator::ReadPages> LogStream::ReadPartitions(int64_t now_seconds) {
  coordinator::ReadPages pages;
  // Equal single reads of many watches share their results.
  if (PartitionRead& first = reads_.front(); first.alone || reads_.size() == 1) {
    first.alone = true;
    pages.push_back(co_await Read(first.NextCommand(now_seconds),
                                  {first.including.data(), first.including.size()}));
    co_return pages;
  }
  std::vector<coordinator::KeyRead> reads;
  reads.reserve(reads_.size());
  for (const PartitionRead& read : reads_)
    reads.push_back(
        {read.NextCommand(now_seconds), {read.including.data(), read.including.size()}});
  pages = co_await context().coordinator.ReadMany(std::move(reads), ReadOptions());
  const absl::Status current = CheckReadIsCurrent();
  for (auto& page : pages) {
    const absl::Status status =
        current.ok() && page.ok() ? format_.Shorten(now_seconds, &*page) : current;
    if (!status.ok()) page = status;
  }
  co_return pages;
}

absl::Status LogStream::NoteFailure(const PartitionRead& read, const absl::Status& why) {
  // The consumer may have half of a range deletion, so no cursor must follow.
  if (read.begun()) return absl::UnavailableError(why.message());
  for (const PartitionRead::Write& each : read.writes()) {
    Backlog::Write& write = follower_->backlog().writes().at(each.order);
    write.since = Now();
    if (++write.failures == kReadFailuresMax) return absl::UnavailableError(why.message());
  }
  return absl::OkStatus();
}

// A batch is followed by single reads of the partitions that exceeded their shares. A read that is dropped here is planned again.
base::Task<absl::Status> LogStream::ReadChanges() {
  const auto turn = co_await hub_.reads().Acquire(std::min<int64_t>(std::ssize(reads_), 4));
  wake_at_ = Now();
  if (ended() || hub_.is_full()) co_return absl::OkStatus();
  const int64_t now_seconds = context().now_seconds();
  const coordinator::ReadPages pages = co_await ReadPartitions(now_seconds);
  // Other streams may have filled the budget meanwhile.
  if (hub_.is_full()) co_return absl::OkStatus();

  std::vector<OrderedChange> changes;
  changes.reserve(pages.size());
  std::vector<PartitionRead> unfinished;
  size_t writes = 0;
  size_t bytes = 0;
  for (size_t i = 0; i < reads_.size(); ++i) {
    PartitionRead& read = reads_[i];
    if (i >= pages.size() || bytes >= kRoundBytes) {
      if (read.begun() || (read.alone && pages[0].ok())) unfinished.push_back(std::move(read));
      continue;
    }
    if (!pages[i].ok()) {
      THOLOS_CO_RETURN_IF_ERROR(NoteFailure(read, pages[i].status()));
      continue;
    }
    const coordinator::ReadPage& page = *pages[i];
    const size_t before = changes.size();
    if (read.alone || (page.needed == 0 && !page.next.has_value()))
      THOLOS_CO_RETURN_IF_ERROR(read.TakePage(page, now_seconds, context().faults, &changes));
    size_t rendered = 0;
    for (size_t added = before; added < changes.size(); ++added)
      rendered += changes[added].second.row->size();
    // Replicas send whole rows, also if few columns are selected.
    bytes += std::max({rendered, page.answer_bytes, page.needed});
    writes += std::min(read.writes().size(), changes.size() - before);
    read.alone = true;
    read.done() ? FinishWrites(read) : unfinished.push_back(std::move(read));
  }
  reads_ = std::move(unfinished);
  // Aiming at half of the bytes leaves each row some slack in its share.
  if (bytes > 0)
    round_writes_ = std::clamp<size_t>(writes * kRoundBytes / (2 * bytes), 1, kWritesAtOnce);
  if (!std::ranges::is_sorted(changes, {}, &OrderedChange::first))
    std::ranges::stable_sort(changes, {}, &OrderedChange::first);
  changes_.reserve(changes_.size() + changes.size());
  for (OrderedChange& change : changes) changes_.push_back(std::move(change.second));
  co_return absl::OkStatus();
}

void LogStream::FinishWrites(const PartitionRead& read) {
  Backlog& backlog = follower_->backlog();
  for (const PartitionRead::Write& planned : read.writes()) {
    Backlog::Write& write = backlog.writes().at(planned.order);
    follower_->NoteRead(write);
    write.provisional = planned.standing == Standing::kProvisional;
    const bool is_final = planned.standing == Standing::kFinal;
    // A present replica may have reported an orphaned write since the read was planned.
    if (is_final || (!write.provisional && write.reports.size() == planned.reports))
      backlog.Remove(planned.order,
                     /*remember=*/is_final && write.reports.size() != planned.replicas);
  }
}

base::Task<absl::Status> LogStream::ReadSnapshot() {
  const auto turn = co_await hub_.reads().Acquire(4);
  wake_at_ = std::min(wake_at_, Now() + kReadRetryPause);
  if (ended() || hub_.is_full()) co_return absl::OkStatus();
  const int64_t now_seconds = context().now_seconds();
  if (Now() >= snapshot_failures_until_) snapshot_failures_.clear();
  const std::vector<ring::NodeId> replicas = follower_->SnapshotReplicas(snapshot_failures_);
  planned_ring_ = state_->transition().epoch;
  const auto page = co_await Read({.table = watched_.table->id,
                                   .key = watched_.key,
                                   .range = watched_.range,
                                   .after = snapshot_after_,
                                   .row_limit = 1000,
                                   .bytes_limit = 512 << 10,
                                   .now_seconds = now_seconds},
                                  replicas);
  // Replicas that are left out become inexact, so a single failure changes nothing.
  const bool failed_before = snapshot_failing_since_.has_value();
  THOLOS_CO_RETURN_IF_ERROR(CheckProgress(page.status(), kStallMax, &snapshot_failing_since_));
  if (failed_before && !page.ok() && !absl::IsAborted(page.status())) {
    // Chance breaks ties, so that a resumed stream tries other replicas.
    for (const ring::NodeId& node : replicas)
      snapshot_failures_[node] += 1000 + static_cast<int>(hub_.random().Below(100));
    snapshot_failures_until_ = Now() + kSnapshotFailuresKept;
  }
  if (!page.ok() || hub_.is_full()) co_return absl::OkStatus();
  for (const data::Partition& partition : page->partitions) {
    if (partition.static_row.has_value()) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          changes_.emplace_back(),
          format_.Render(Change::Kind::kStatic, partition, nullptr, now_seconds));
    }
    for (const data::Row& row : partition.rows) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          changes_.emplace_back(),
          format_.Render(Change::Kind::kCurrent, partition, &row, now_seconds));
    }
  }
  in_snapshot_ = page->next.has_value();
  follower_->NoteSnapshotPage(
      replicas, {snapshot_after_.has_value() ? snapshot_after_->key.token : tokens_.first,
                 in_snapshot_ ? page->next->key.token : tokens_.last});
  snapshot_after_ = page->next;
  wake_at_ = Now();
  co_return absl::OkStatus();
}

}  // namespace tholos::watch
