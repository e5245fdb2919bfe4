// Time, terms, and what is written before what is said.
#include "cluster/raft/raft.h"

#include <algorithm>

#include "base/check.h"

namespace tholos::cluster::raft {

Raft::Raft(RaftOptions options, base::RandomStream random, Stored stored)
    : options_(options),
      random_(random),
      state_(std::move(stored.state)),
      log_(std::move(stored.log)) {
  state_.commit = std::max(state_.commit, log_.start().last.index);
  durable_commit_ = state_.commit;
  if (DecidesAlone()) state_.commit = log_.last_index();
  THOLOS_CHECK(state_.commit <= log_.last_index()) << "a commit without its entries";
  durable_ = log_.last_index();
  durable_commit_ = state_.commit;
  next_to_write_ = durable_ + 1;
}

void Raft::Found(LogId log, std::vector<NodeId> first_voters) {
  THOLOS_CHECK(state_.log.IsNil() && !log.IsNil()) << "a log was there already";
  state_.log = log;
  state_.first_voters = first_voters;
  log_ = EntryLog({.last = {}, .voters = std::move(first_voters)});
  restart_ = true;
  state_in_ = batch_begun_ + 1;
  // The first of them need not wait for the others to fall silent.
  SetTimer(/*at_once=*/!log_.voters().empty() && log_.voters().front() == options_.self);
}

void Raft::Forget() {
  Follow(state_.term, {});
  state_ = {};
  log_ = EntryLog({});
  held_.clear();
  ready_.clear();
  behind_.reset();
  durable_ = durable_commit_ = being_written_ = commit_being_written_ = 0;
  next_to_write_ = 1;
  restart_ = true;
  state_in_ = batch_begun_ + 1;
}

bool Raft::IsVoter(const NodeId& id) const {
  return std::find(log_.voters().begin(), log_.voters().end(), id) != log_.voters().end();
}

bool Raft::OnlyVoter() const {
  return log_.voters().size() == 1 && log_.voters().front() == options_.self;
}

uint64_t Raft::applicable() const {
  return options_.faults.Has("commit_not_noted") ? state_.commit : durable_commit_;
}

// What the only voter has on disk is committed: nobody else can have put anything there. But as long
// as it is not committed that it is the only one, another node may lead, and must not know less; and as
// long as that is not noted, a restart would not find the same.
bool Raft::DecidesAlone() const { return OnlyVoter() && log_.voters_index() <= durable_commit_; }

// A voter; or one that is to be removed, until that is committed: it may be the only one that has the
// entry which removes it, and then nobody else can win an election.
bool Raft::MayLead() const {
  if (IsVoter(options_.self)) return true;
  if (voters_settled() || state_.commit < log_.start().last.index) return false;
  const std::vector<NodeId>& settled = log_.VotersAt(state_.commit);
  return std::find(settled.begin(), settled.end(), options_.self) != settled.end();
}

void Raft::SetTimer(bool at_once) {
  const absl::Duration more = random_.Unit() * options_.election_timeout;
  election_at_ = at_once ? now_ : now_ + (options_.election_timeout + more);
}

void Raft::Tick(base::MonotonicTime now) {
  now_ = std::max(now, now_);
  if (!ticked_) {
    ticked_ = true;
    SetTimer(/*at_once=*/OnlyVoter());
  }
  if (is_leader()) {
    if (handing_over_until_.has_value() && now_ >= *handing_over_until_) {
      handing_over_until_.reset();
    }
    if (now_ < heartbeat_at_) return;
    // Long enough for a majority to have answered (6.2).
    if (now_ - leading_since_ > options_.election_timeout &&
        !Connected(options_.election_timeout)) {
      return Resign();
    }
    Heartbeat();
  } else if (MayLead() && now_ >= election_at_) {
    AskForVotes(/*pre=*/true, /*transfer=*/false);
  }
}

base::MonotonicTime Raft::next_tick() const {
  if (is_leader()) return heartbeat_at_;
  return MayLead() ? election_at_ : base::MonotonicTime::Infinite();
}

bool Raft::Connected(absl::Duration span) const {
  if (!is_leader()) return !leader_.IsNil() && now_ - leader_heard_ <= span;
  int heard = 0;
  for (const NodeId& id : log_.voters()) {
    heard += id == options_.self || now_ - progress_.at(id).heard <= span;
  }
  return heard >= Majority();
}

void Raft::SetTerm(uint64_t term, NodeId vote) {
  THOLOS_CHECK(term >= state_.term) << "term " << term << " after " << state_.term;
  if (term == state_.term && vote == state_.vote) return;
  state_.term = term;
  state_.vote = vote;
  state_in_ = batch_begun_ + 1;
}

void Raft::SetCommit(uint64_t commit) {
  THOLOS_CHECK(commit <= log_.last_index()) << "commit " << commit << " of " << log_.last_index();
  if (commit <= state_.commit) return;
  state_.commit = commit;
  commit_in_ = batch_begun_ + 1;
}

// Joins `term`, in which `leader` leads if it is not nil.
void Raft::Follow(uint64_t term, NodeId leader) {
  if (term > state_.term) SetTerm(term, {});
  if (is_leader()) {
    DropReads();
    progress_.clear();
    handing_over_until_.reset();
  }
  if (role_ != Role::kFollower || leader_ != leader) SetTimer();
  role_ = Role::kFollower;
  leader_ = leader;
  granted_.clear();
}

void Raft::Resign() {
  if (!is_leader()) return;
  Follow(state_.term, {});
}

void Raft::Receive(const Message& message) {
  if (message.log != state_.log || message.to != options_.self) return;
  if (message.kind == MessageKind::kVote) return OnVote(message);
  // A granted pre-vote names the term that the asker would begin.
  const bool of_future = message.kind == MessageKind::kVoted && message.pre && message.granted;
  if (message.term > state_.term && !of_future) {
    const bool from_leader = message.kind == MessageKind::kAppend ||
                             message.kind == MessageKind::kBehind ||
                             message.kind == MessageKind::kTakeOver;
    Follow(message.term, from_leader ? message.from : NodeId());
  }
  if (message.term < state_.term) {
    // A leader of the past hears that there is a newer term, and a node whose term is ahead of all
    // others comes back into the fold.
    if (message.kind == MessageKind::kAppend || message.kind == MessageKind::kBehind) {
      Message answer = To(message.from, MessageKind::kAppended);
      answer.last = message.last;
      Send(std::move(answer), Needs::kState);
    }
    return;
  }
  switch (message.kind) {
    case MessageKind::kVote:
      return;
    case MessageKind::kVoted:
      return OnVoted(message);
    case MessageKind::kAppend:
      return OnAppend(message);
    case MessageKind::kAppended:
      return OnAppended(message);
    case MessageKind::kBehind:
      return OnBehind(message);
    case MessageKind::kTakeOver:
      return OnTakeOver();
  }
}

Message Raft::To(const NodeId& to, MessageKind kind) const {
  Message message;
  message.kind = kind;
  message.log = state_.log;
  message.from = options_.self;
  message.to = to;
  message.term = state_.term;
  message.commit = state_.commit;
  return message;
}

void Raft::SendNow(Message message) {
  if (message.to == options_.self) return Receive(message);
  ready_.push_back(std::move(message));
}

void Raft::Send(Message message, Needs needs) {
  const uint64_t batch = needs == Needs::kState ? state_in_ : std::max(state_in_, entries_in_);
  if (batch <= batch_done_) return SendNow(std::move(message));
  held_.push_back({batch, std::move(message)});
}

void Raft::AppendEntry(EntryKind kind, std::string data) {
  AppendEntry(std::make_shared<const Entry>(
      Entry{log_.last_index() + 1, state_.term, kind, std::move(data)}));
}

void Raft::AppendEntry(EntryPtr entry) {
  log_.Append(std::move(entry));
  entries_in_ = batch_begun_ + 1;
}

void Raft::TruncateFrom(uint64_t index) {
  THOLOS_CHECK(index > state_.commit) << "entry " << index << " is committed";
  log_.TruncateFrom(index);
  next_to_write_ = std::min(next_to_write_, index);
  being_written_ = std::min(being_written_, index - 1);
  durable_ = std::min(durable_, index - 1);
}

SnapshotInfo Raft::Describe(uint64_t index) const {
  const bool one_more = options_.faults.Has("snapshot_drops_entry") && log_.Has(index + 1);
  return log_.InfoAt(one_more ? index + 1 : index);
}

void Raft::Compact(uint64_t index) {
  THOLOS_CHECK(index <= applicable()) << "entry " << index << " may not be applied";
  log_.CompactTo(index);
}

std::optional<Batch> Raft::BeginWrite() {
  if (batch_done_ < batch_begun_) return std::nullopt;
  if (std::max({state_in_, commit_in_, entries_in_}) <= batch_begun_) return std::nullopt;
  ++batch_begun_;
  Batch batch;
  batch.state = state_;
  batch.restart = std::exchange(restart_, false);
  if (batch.restart) {
    batch.start = log_.start();
    next_to_write_ = log_.first_index();
  }
  for (; next_to_write_ <= log_.last_index(); ++next_to_write_) {
    batch.entries.push_back(log_.At(next_to_write_));
  }
  being_written_ = log_.last_index();
  commit_being_written_ = state_.commit;
  return batch;
}

bool Raft::all_written() const {
  return std::max({state_in_, commit_in_, entries_in_}) <= batch_done_;
}

void Raft::Written() {
  THOLOS_CHECK(batch_done_ < batch_begun_) << "nothing was being written";
  batch_done_ = batch_begun_;
  durable_ = std::max(durable_, being_written_);
  durable_commit_ = std::max(durable_commit_, commit_being_written_);
  if (DecidesAlone()) {
    // A restart finds the same (see the constructor), so there is nothing more to write.
    state_.commit = std::max(state_.commit, durable_);
    durable_commit_ = std::max(durable_commit_, durable_);
  }
  std::vector<Held> held;
  held.swap(held_);
  for (Held& one : held) {
    if (one.batch > batch_done_) {
      held_.push_back(std::move(one));
    } else if (one.message.term == state_.term || one.message.pre) {
      // What was said for a term that has passed meanwhile is not worth saying.
      SendNow(std::move(one.message));
    }
  }
  if (is_leader()) AdvanceCommit();
}

absl::Status Raft::TakeCommitted(const std::vector<EntryPtr>& entries) {
  for (const EntryPtr& entry : entries) {
    if (entry->index < log_.first_index()) continue;
    if (entry->index > state_.commit + 1 ||
        log_.TermAt(entry->index - 1).value_or(0) > entry->term) {
      return absl::InvalidArgumentError("committed entries that do not follow this node's");
    }
    const std::optional<uint64_t> term = log_.TermAt(entry->index);
    // A leader lacks a committed entry only if a majority was rolled back. No fork has begun yet.
    if (!term.has_value() && is_leader()) Resign();
    if (term != entry->term) {
      if (entry->index <= state_.commit || (is_leader() && entry->term <= state_.term)) {
        return absl::DataLossError("what another node has committed contradicts this node's log");
      }
      // The term counts as heard of: whoever led before it must not undo this.
      if (entry->term > state_.term) Follow(entry->term, {});
      if (term.has_value()) TruncateFrom(entry->index);
      AppendEntry(entry);
    }
    SetCommit(entry->index);
  }
  return absl::OkStatus();
}

bool Raft::TakeSnapshot(SnapshotInfo info) {
  if (info.last.index <= state_.commit) return false;
  if (info.last.term > state_.term) Follow(info.last.term, {});
  Resign();
  if (log_.TermAt(info.last.index) == info.last.term) {
    SetCommit(info.last.index);
    log_.CompactTo(info.last.index);
  } else {
    log_ = EntryLog(info);
    SetCommit(info.last.index);
  }
  // All of it is written anew; until then nothing of it counts as durable.
  restart_ = true;
  durable_ = being_written_ = commit_being_written_ = 0;
  entries_in_ = batch_begun_ + 1;
  return true;
}

void Raft::TakeOverAlone() {
  Follow(state_.term + 1, {});
  SetTerm(state_.term, options_.self);
  AppendEntry(EntryKind::kVoters, EncodeVoters({options_.self}));
  Lead();
}

}  // namespace tholos::cluster::raft
