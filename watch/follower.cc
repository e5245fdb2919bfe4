#include "watch/follower.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <ranges>
#include <set>
#include <utility>

#include "base/costly_check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "ring/quorums.h"

namespace tholos::watch {

Follower::Follower(Hub& hub, Mailbox& mailbox, Options options, Cursor cursor)
    : hub_(hub),
      mailbox_(mailbox),
      options_(options),
      cursor_(std::move(cursor)),
      started_(!cursor_.logs.empty()) {
  for (const auto& [node, from] : cursor_.logs)
    logs_[node].verifies = cursor_.read_to.contains(node);
}

absl::Status Follower::Advance(ring::ClusterState::Ptr state) {
  const ring::ClusterState::Ptr before = std::exchange(state_, std::move(state));
  if (before == nullptr || before->epoch() != state_->epoch()) FollowRing();
  if (before != nullptr && before->transition().epoch != state_->transition().epoch) PollAll();
  backlog_.set_bytes_max(hub_.backlog_share());
  backlog_.ForgetOldIds(hub_.context().clock.Now());
  for (const Mailbox::Reply& reply : std::exchange(mailbox_.replies, {}))
    THOLOS_RETURN_IF_ERROR(Take(reply));
  for (const ring::NodeId& node : std::exchange(mailbox_.notified, {})) {
    if (const auto log = logs_.find(node); log != logs_.end()) log->second.due = true;
  }
  if (AllRead() && !needs_snapshot_) {
    started_ = started_ || CheckAvailable().ok();
    if (!cursor_.unlogged.empty()) THOLOS_RETURN_IF_ERROR(JudgeCoverage());
    if (cursor_.unlogged.empty()) DropFormerReplicas();
    if (cursor_.ahead_of_quorum && !QuorumLags()) {
      cursor_.ahead_of_quorum = false;
      progressed_ = true;
    }
    if (backlog_.empty() && std::ranges::none_of(logs_, [](const auto& log) {
          return log.second.stale_until.has_value();
        }))
      cursor_.has_provisional = false;
    if (!cursor_.inexact.empty()) needs_snapshot_ |= HasAllReplicas(placements_, cursor_.inexact);
  }
  return absl::OkStatus();
}

void Follower::FollowRing() {
  THOLOS_COSTLY_CHECK(cursor_.epoch <= state_->epoch()) << "a cursor's epoch goes back";
  cursor_.epoch = state_->epoch();
  cursor_.read_locally |= is_local() && !ring::IsInOneDatacenter(*state_, options_.table);
  if (!started_) cursor_.ring_epoch = state_->transition().epoch;
  placements_ = PlacementsOf(*state_, keyspace(), options_.tokens);
  const auto has_left = [this](const auto& each) { return state_->Find(each.first) == nullptr; };
  std::erase_if(logs_, has_left);
  if (std::erase_if(cursor_.logs, has_left) > 0 && MayBeUndone()) needs_snapshot_ = true;
  std::erase_if(cursor_.inexact, has_left);
  for (const Placement& placement : placements_) {
    for (const ring::NodeId& node : placement.natural) Follow(node);
    for (const ring::NodeId& node : placement.pending) Follow(node);
  }
  const ring::NodeInfo* self = state_->Find(hub_.context().self);
  if (const auto strategy = state_->StrategyOf(keyspace()); strategy.ok() && self != nullptr)
    quorum_ = coordinator::RequiredAnswers(
        options_.consistency,
        is_local() ? (*strategy)->FactorIn(self->datacenter) : (*strategy)->factor);
}

void Follower::Follow(const ring::NodeId& node) {
  if (state_->Find(node) == nullptr || !logs_.try_emplace(node).second) return;
  cursor_.logs[node].kind = started_ ? ReadFrom::Kind::kRingEpoch : ReadFrom::Kind::kEnd;
}

absl::Status Follower::Take(const Mailbox::Reply& reply) {
  const auto found = logs_.find(reply.node);
  if (found == logs_.end() || found->second.serial != reply.serial) return absl::OkStatus();
  Log& log = found->second;
  log.serial = 0;
  log.error = reply.response.status();
  log.restoring = reply.response.ok() && reply.response->restoring;
  if (IsReadable(reply.node)) {
    log.retries = 0;
  } else if (hub_.IsConnected(reply.node)) {
    log.retry_at = hub_.context().clock.Now() + absl::Milliseconds(50 << log.retries);
    log.retries = std::min(log.retries + 1, 6);
  }
  if (!reply.response.ok()) return absl::OkStatus();
  if (std::exchange(log.verifies, false)) {
    log.due = true;
    if (reply.response->skipped) NoteGap(reply.node);
    return absl::OkStatus();
  }
  // The page is read again when there is room.
  if (backlog_.IsFull(reply.node)) {
    log.due |= !log.restoring;
    log.more |= !log.restoring;
    return absl::OkStatus();
  }
  const PollResponse& response = *reply.response;
  log.more = response.more;
  log.due |= log.more;
  if (!log.more && log.lags_until < reply.serial) log.lags_until.reset();
  if (!log.more && log.stale_until.has_value() && *log.stale_until < reply.serial) {
    log.stale_until.reset();
    barrier_.reset();
  }
  const ReadFrom from =
      std::exchange(cursor_.logs[reply.node], {ReadFrom::Kind::kPosition, response.next});
  // After a crash, a log's lost end is read again from the start of the next run (ChangeLog::Resolve).
  THOLOS_COSTLY_CHECK(from.kind != ReadFrom::Kind::kPosition || response.skipped ||
                      from.position.run != response.next.run ||
                      from.position.offset <= response.next.offset)
      << "a cursor goes back in a log without a gap";
  const bool late = started_ && from.kind == ReadFrom::Kind::kEnd;
  cursor_.late_start |= late;
  if (response.skipped) {
    NoteGap(reply.node);
  } else if (late) {
    AddUnlogged({.node = reply.node}, {options_.tokens});
  }
  if (const auto further = cursor_.read_to.find(reply.node);
      further != cursor_.read_to.end() &&
      (!log.more || response.next.offset >= further->second.offset))
    cursor_.read_to.erase(further);
  return TakeEntries(reply.node, response);
}

void Follower::NoteGap(const ring::NodeId& node) {
  needs_snapshot_ |= cursor_.ahead_of_quorum;
  cursor_.read_to.erase(node);
  AddUnlogged({.node = node}, {options_.tokens});
}

absl::Status Follower::TakeEntries(const ring::NodeId& node, const PollResponse& response) {
  const base::MonotonicTime now = hub_.context().clock.Now();
  const base::SeededBugs& faults = hub_.context().faults;
  if (faults.Has("one_log_followed") && node != logs_.begin()->first) return absl::OkStatus();
  Log& log = logs_.at(node);
  for (base::Reader in(response.entries); !in.AtEnd();) {
    const uint64_t offset = in.Varint();
    const storage::ChangeEntry entry = storage::TakeChange(&in);
    THOLOS_RETURN_IF_ERROR(in.status("page of a change log"));
    log.wall_micros = entry.wall_micros;
    progressed_ = true;
    if (entry.type == storage::ChangeType::kWrite) {
      backlog_.Add(node, {response.next.run, offset}, entry, offset < response.ring_start, now);
      continue;
    }
    THOLOS_ASSIGN_OR_RETURN(storage::ChangeMarker marker, storage::DecodeChangeMarker(entry));
    const TokenSet tokens =
        replica::Common(replica::Normalized(std::move(marker.tokens)), {options_.tokens});
    if (tokens.empty()) continue;
    if (marker.type == storage::ChangeType::kReloaded) {
      needs_snapshot_ = true;
    } else {
      AddUnlogged({marker.epoch, node, marker.source}, tokens);
    }
  }
  return absl::OkStatus();
}

void Follower::AddUnlogged(const Origin& origin, const TokenSet& tokens) {
  if (hub_.context().faults.Has("log_gaps_ignored")) return;
  TokenSet& known = cursor_.unlogged[origin];
  known = replica::Union(known, tokens);
  Follow(origin.source);
  PollAll();
}

void Follower::PollAll() {
  barrier_.reset();
  for (auto& [node, log] : logs_) {
    log.due = true;
    log.stale_until = log.serial;
  }
}

bool Follower::IsReading(const ring::NodeId& node) const {
  return logs_.at(node).error.ok() && !backlog_.IsFull(node);
}

bool Follower::AllRead() const {
  return std::ranges::none_of(logs_, [this](const auto& log) {
    return log.second.stale_until.has_value() && IsReading(log.first);
  });
}

bool Follower::IsHeldBack(const ring::NodeId& node) const {
  return Counts(node) && IsReadable(node) && backlog_.IsFull(node);
}

bool Follower::at_end() const {
  return started_ && cursor_.unlogged.empty() &&
         std::ranges::none_of(logs_, [this](const auto& each) {
           const Log& log = each.second;
           return IsHeldBack(each.first) ||
                  (IsReading(each.first) && (log.more || log.stale_until.has_value()));
         });
}

bool Follower::is_behind() const {
  return std::ranges::any_of(logs_, [this](const auto& log) {
    return log.second.more && IsReading(log.first) && Counts(log.first);
  });
}

// It judges once as if the logs that cannot be read now were complete, and once as if they were lost.
// While the two results differ, the question stays in the cursor.
absl::Status Follower::JudgeCoverage() {
  const TokenSet all = {options_.tokens};
  const auto inherited = [&](const TokensByNode& undelivered) {
    return Inherited(cursor_.unlogged, [&](const ring::NodeId& node) {
      return logs_.contains(node) ? TokensOf(undelivered, node) : all;
    });
  };
  if (HidesQuorum(*state_, keyspace(), placements_, inherited({}), {})) {
    needs_snapshot_ = cursor_.late_start;
    if (needs_snapshot_) return absl::OkStatus();
    return absl::OutOfRangeError(
        base::StrCat("the change logs of ", keyspace(), ".", mailbox_.access->table,
                     " no longer cover the cursor: entries have expired, cdc was switched off, or "
                     "most replicas were replaced. Start again with a snapshot"));
  }
  if (!barrier_.has_value()) barrier_ = backlog_.last_order();
  TokensByNode unread = backlog_.TokensUpTo(*barrier_);
  // Writes that are about to be delivered should make no replica inexact.
  const auto first = backlog_.writes().upper_bound(*barrier_);
  if (first != backlog_.writes().begin() &&
      hub_.context().clock.Now() < std::prev(first)->second.since + absl::Seconds(1))
    return absl::OkStatus();
  for (const auto& [node, log] : logs_) {
    if (log.stale_until.has_value() || log.restoring) unread[node] = all;
  }
  const TokensByNode possible = inherited(unread);
  // A local watch does not wait for another datacenter. Its logs stay in the cursor, and are read when it returns.
  std::erase_if(unread, [this](const auto& of) { return !Counts(of.first); });
  if (HidesQuorum(*state_, keyspace(), placements_, possible, unread)) return absl::OkStatus();
  for (const TokensByNode& more : {possible, inherited(cursor_.inexact)}) {
    for (const auto& [node, tokens] : more)
      cursor_.inexact[node] = replica::Union(cursor_.inexact[node], tokens);
  }
  cursor_.unlogged.clear();
  cursor_.late_start = false;
  progressed_ = true;
  return absl::OkStatus();
}

// A former replica's log matters until all present ones have shown what they streamed from it.
void Follower::DropFormerReplicas() {
  if (cursor_.ring_epoch == state_->transition().epoch) return;
  std::set<ring::NodeId> present;
  for (const Placement& placement : placements_) {
    present.insert(placement.natural.begin(), placement.natural.end());
    present.insert(placement.pending.begin(), placement.pending.end());
  }
  for (const auto& [node, log] : logs_) {
    if (log.stale_until.has_value() ||
        (!present.contains(node) && backlog_.FirstOf(node).has_value()))
      return;
  }
  const auto is_former = [&present](const auto& each) { return !present.contains(each.first); };
  std::erase_if(logs_, is_former);
  std::erase_if(cursor_.logs, is_former);
  cursor_.ring_epoch = state_->transition().epoch;
  progressed_ = true;
}

// While it catches up, the log that is furthest behind goes first. The reports of a write then arrive
// close together, and are recognised as one.
void Follower::SendPolls() {
  int64_t oldest = std::numeric_limits<int64_t>::max();
  for (const auto& [node, log] : logs_) {
    if (log.more && IsReading(node)) oldest = std::min(oldest, log.wall_micros);
  }
  for (auto& [node, log] : logs_) {
    if (log.retry_at <= hub_.context().clock.Now()) {
      log.due = true;
      log.retry_at = base::Deadline::Infinite();
    }
    if (!log.due || log.serial != 0) continue;
    // Only a poll shows that a node can be read again, which its backlog may be waiting for.
    const bool waits = backlog_.IsFull(node) || log.wall_micros > oldest;
    if (waits && IsReadable(node)) continue;
    log.due = false;
    const ReadFrom from = log.verifies
                              ? ReadFrom{ReadFrom::Kind::kPosition, cursor_.read_to.at(node)}
                              : cursor_.logs[node];
    log.serial = hub_.Poll(node, {.stream = mailbox_.id,
                                  .table = options_.table,
                                  .tokens = options_.tokens,
                                  .from = from,
                                  .ring_epoch = cursor_.ring_epoch});
  }
}

base::Deadline Follower::next_retry() const {
  base::Deadline next = base::Deadline::Infinite();
  if (!cursor_.unlogged.empty() && backlog_.bytes() > 0)
    next = hub_.context().clock.Now() + absl::Seconds(1);
  for (const auto& [node, log] : logs_) next = std::min(next, log.retry_at);
  return next;
}

bool Follower::IsReadable(const ring::NodeId& node) const {
  const auto found = logs_.find(node);
  return found != logs_.end() && found->second.error.ok() && !found->second.restoring;
}

bool Follower::Counts(const ring::NodeId& node) const {
  return !is_local() || state_->DatacenterOf(node) == state_->DatacenterOf(hub_.context().self);
}

absl::Status Follower::CheckAvailable() const {
  for (const Placement& placement : placements_) {
    size_t responding = 0;
    absl::Status why;
    for (const ring::NodeId& node : placement.natural) {
      if (!Counts(node)) continue;
      responding += logs_.at(node).error.ok() ? 1 : 0;
      why.Update(logs_.at(node).error);
    }
    if (responding < quorum_)
      return absl::UnavailableError(base::StrCat("Watch requires ", quorum_, " of the replicas of ",
                                                 keyspace(), " and reaches ", responding,
                                                 why.ok() ? "" : ": ", why.message()));
  }
  return absl::OkStatus();
}

absl::Status Follower::CheckNotStalled() const {
  const bool is_undecided = !cursor_.unlogged.empty() && AllRead();
  for (const auto& [node, log] : logs_) {
    if (IsHeldBack(node))
      return absl::UnavailableError(base::StrCat("the watch cannot read more changes of ",
                                                 state_->Find(node)->internode.ToString(),
                                                 " until the ring change ends"));
    if (is_undecided && !IsReadable(node))
      return absl::UnavailableError(base::StrCat(
          "the watch cannot rule out a gap until ", state_->Find(node)->internode.ToString(),
          log.restoring ? " has restored its lost data" : " responds",
          ". Resume it, or start again with a snapshot"));
  }
  return absl::OkStatus();
}

bool Follower::HasReadableQuorum(const ring::ReplicaSet& replicas) const {
  return std::cmp_greater_equal(
      std::ranges::count_if(
          replicas, [this](const ring::NodeId& node) { return Counts(node) && IsReadable(node); }),
      quorum_);
}

std::vector<ring::NodeId> Follower::SnapshotReplicas(
    const std::map<ring::NodeId, int>& failures) const {
  std::vector<ring::NodeId> readable;
  for (const auto& [node, log] : logs_) {
    if (IsReadable(node)) readable.push_back(node);
  }
  if (failures.empty()) return readable;
  std::erase_if(readable, [this](const ring::NodeId& node) { return !Counts(node); });
  std::ranges::stable_sort(readable, std::greater(), [&failures](const ring::NodeId& node) {
    return failures.contains(node) ? failures.at(node) : 0;
  });
  return ReduceToQuorums(placements_, readable, quorum_);
}

void Follower::NoteSnapshotPage(const std::vector<ring::NodeId>& replicas,
                                sstable::TokenInterval tokens) {
  for (const Placement& placement : placements_) {
    const auto part = sstable::Intersection(placement.tokens, tokens);
    if (!part.has_value()) continue;
    ring::ReplicaSet unread = placement.pending;
    for (const ring::NodeId& node : placement.natural) {
      if (std::ranges::count(replicas, node) == 0) unread.push_back(node);
    }
    for (const ring::NodeId& node : unread)
      cursor_.inexact[node] = replica::Union(cursor_.inexact[node], {*part});
  }
}

void Follower::NoteRead(const Backlog::Write& write) {
  if (write.reports.size() >= quorum_) return;
  cursor_.ahead_of_quorum = true;
  for (auto& [node, log] : logs_) {
    if (std::ranges::count(write.reports, node, &Backlog::Write::Report::node) > 0) continue;
    log.lags_until = log.serial;
    log.due |= IsReadable(node);
  }
}

// The read has brought such a write to a quorum, but not to every one. So all logs that can be read count.
bool Follower::QuorumLags() const {
  const auto lags = [this](const ring::NodeId& node) {
    return Counts(node) && IsReadable(node) && logs_.at(node).lags_until.has_value();
  };
  return std::ranges::any_of(placements_, [&](const Placement& placement) {
    return !HasReadableQuorum(placement.natural) || std::ranges::any_of(placement.natural, lags);
  });
}

bool Follower::MayBeUndone() const {
  return cursor_.has_provisional || std::ranges::any_of(backlog_.writes(), [](const auto& write) {
           return write.second.provisional;
         });
}

Cursor Follower::MakeCursor() const {
  THOLOS_COSTLY_CHECK(std::ranges::equal(std::views::keys(logs_), std::views::keys(cursor_.logs)))
      << "a cursor has other logs than those that are read";
  Cursor cursor = cursor_;
  cursor.has_provisional = MayBeUndone();
  if (hub_.context().faults.Has("cursor_passes_backlog")) return cursor;
  std::erase_if(cursor.read_to, [this](const auto& of) { return !logs_.contains(of.first); });
  for (auto& [node, from] : cursor.logs) {
    const std::optional<storage::ChangePosition> undelivered = backlog_.FirstOf(node);
    if (!undelivered.has_value()) continue;
    cursor.read_to.try_emplace(node, from.position);
    from.position = *undelivered;
  }
  return cursor;
}

}  // namespace tholos::watch
