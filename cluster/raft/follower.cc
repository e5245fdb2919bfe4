// What a follower does: makes its log the leader's.
#include <algorithm>

#include "cluster/raft/raft.h"

namespace tholos::cluster::raft {

// Committed entries are the same everywhere, so they match whoever asks.
bool Raft::Matches(const Position& position) const {
  return position.index <= state_.commit || log_.TermAt(position.index) == position.term;
}

// Skips the whole term that this node has there: one message a term, not one an entry.
uint64_t Raft::MayMatchUpTo(const Position& position) const {
  if (position.index > log_.last_index()) return log_.last_index();
  const std::optional<uint64_t> term = log_.TermAt(position.index);
  uint64_t index = position.index - 1;
  while (index > state_.commit && log_.TermAt(index) == term) --index;
  return index;
}

void Raft::OnAppend(const Message& message) {
  if (is_leader()) return;
  Follow(state_.term, message.from);
  leader_heard_ = now_;
  SetTimer();

  Message answer = To(message.from, MessageKind::kAppended);
  answer.last = message.last;
  answer.round = message.round;
  if (!Matches(message.last)) {
    answer.match = MayMatchUpTo(message.last);
    return Send(std::move(answer), Needs::kState);
  }
  for (const EntryPtr& entry : message.entries) {
    if (entry->index <= state_.commit) continue;
    const std::optional<uint64_t> term = log_.TermAt(entry->index);
    if (term == entry->term) continue;
    if (term.has_value()) {
      if (options_.faults.Has("conflict_not_truncated")) continue;
      TruncateFrom(entry->index);
    }
    // No leader's log is like that.
    if (entry->index != log_.last_index() + 1 || entry->term < log_.last().term) return;
    AppendEntry(entry);
  }
  // What may stand behind them here is not known to be the leader's.
  const uint64_t last = message.last.index + message.entries.size();
  const uint64_t same = options_.faults.Has("commit_beyond_match") ? log_.last_index() : last;
  SetCommit(std::min(message.commit, same));

  answer.granted = true;
  if (message.entries.empty() || last <= durable_) {
    answer.match = std::min(last, durable_);
    return Send(std::move(answer), Needs::kState);
  }
  answer.match = last;
  if (options_.faults.Has("entries_not_synced")) return SendNow(std::move(answer));
  Send(std::move(answer), Needs::kEntries);
}

void Raft::OnBehind(const Message& message) {
  if (is_leader()) return;
  Follow(state_.term, message.from);
  leader_heard_ = now_;
  SetTimer();
  if (message.commit > state_.commit) behind_ = {message.from, message.commit};
  Message answer = To(message.from, MessageKind::kAppended);
  answer.last = message.last;
  answer.round = message.round;
  answer.granted = true;
  answer.match = std::min(state_.commit, durable_);
  Send(std::move(answer), Needs::kState);
}

}  // namespace tholos::cluster::raft
