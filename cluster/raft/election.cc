// How a leader is found.
//
//  1. A voter that hears from no leader for its election timeout asks the others whether they would
//     vote for it (pre-vote). This changes nothing anywhere.
//  2. If a majority would, it begins a new term, votes for itself, and asks for votes.
//  3. A node votes once in a term, for a log that has at least what its own has, and not while it
//     hears from a leader, unless that leader wants it so.
//  4. Who has the votes of a majority leads the term. Its first entry commits what older terms left.
#include <algorithm>

#include "cluster/raft/raft.h"

namespace tholos::cluster::raft {

bool Raft::HearsLeader() const {
  return is_leader() || (!leader_.IsNil() && now_ - leader_heard_ < options_.election_timeout);
}

void Raft::AskForVotes(bool pre, bool transfer) {
  role_ = pre ? Role::kPreCandidate : Role::kCandidate;
  leader_ = {};
  granted_.clear();
  SetTimer();
  Message own = To(options_.self, MessageKind::kVoted);
  own.pre = pre;
  own.granted = true;
  own.term = state_.term + (pre ? 1 : 0);
  for (const NodeId& id : log_.voters()) {
    if (id == options_.self) continue;
    Message message = To(id, MessageKind::kVote);
    message.pre = pre;
    message.transfer = transfer;
    message.term = own.term;
    message.last = log_.last();
    Send(std::move(message), Needs::kState);
  }
  // Its own vote counts when it is on disk, as that of any other.
  Send(std::move(own), Needs::kState);
}

void Raft::BeginElection(bool transfer) {
  SetTerm(state_.term + 1, options_.self);
  AskForVotes(/*pre=*/false, transfer);
}

void Raft::OnVote(const Message& message) {
  const bool disturbs = !message.transfer && HearsLeader() && message.from != leader_;
  bool granted = false;
  if (!disturbs && message.term >= state_.term) {
    const bool complete = message.last >= log_.last() || options_.faults.Has("vote_for_older_log");
    if (message.pre) {
      granted = complete && message.term > state_.term;
    } else {
      if (message.term > state_.term) Follow(message.term, {});
      granted = complete && (state_.vote.IsNil() || state_.vote == message.from);
    }
  }
  Message answer = To(message.from, MessageKind::kVoted);
  answer.pre = message.pre;
  answer.granted = granted;
  if (granted && message.pre) answer.term = message.term;
  if (granted && !message.pre) {
    SetTerm(state_.term, message.from);
    SetTimer();
    if (options_.faults.Has("vote_not_synced")) return SendNow(std::move(answer));
  }
  Send(std::move(answer), Needs::kState);
}

void Raft::OnVoted(const Message& message) {
  if (!message.granted) {
    // Whoever was removed while it was away hears of it in this way, too.
    if (message.commit > state_.commit) behind_ = {message.from, message.commit};
    return;
  }
  const Role asking = message.pre ? Role::kPreCandidate : Role::kCandidate;
  if (role_ != asking || message.term != state_.term + (message.pre ? 1 : 0)) return;
  if (!IsVoter(message.from)) return;
  granted_.insert(message.from);
  if (static_cast<int>(granted_.size()) < Majority()) return;
  if (message.pre) {
    BeginElection(/*transfer=*/false);
  } else {
    Lead();
  }
}

void Raft::Lead() {
  role_ = Role::kLeader;
  leader_ = options_.self;
  granted_.clear();
  leading_since_ = now_;
  heartbeat_at_ = now_ + options_.heartbeat;
  progress_.clear();
  FollowVoters();
  begin_index_ = log_.last_index() + 1;
  AppendEntry(EntryKind::kBegin, {});
  SendEntriesToAll(/*even_if_none=*/true);
}

void Raft::OnTakeOver() {
  if (is_leader() || !MayLead()) return;
  BeginElection(/*transfer=*/true);
}

}  // namespace tholos::cluster::raft
