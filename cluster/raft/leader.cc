// What a leader does: sends its log to the others, and commits what a majority has on disk.
#include <algorithm>
#include <functional>

#include "base/check.h"
#include "cluster/raft/raft.h"

namespace tholos::cluster::raft {
namespace {

// Messages with entries to one node that it has not answered: 8 MiB of small ones.
constexpr int kInFlightMax = 8;

// The largest value that `count` of them reach.
uint64_t ReachedBy(std::vector<uint64_t> values, int count) {
  std::sort(values.begin(), values.end(), std::greater<>());
  return values[static_cast<size_t>(count - 1)];
}

// One node more or less.
bool IsOneStep(std::vector<NodeId> from, std::vector<NodeId> to) {
  std::sort(from.begin(), from.end());
  std::sort(to.begin(), to.end());
  std::vector<NodeId> difference;
  std::set_symmetric_difference(from.begin(), from.end(), to.begin(), to.end(),
                                std::back_inserter(difference));
  return difference.size() == 1;
}

}  // namespace

std::optional<Position> Raft::Propose(std::string data) {
  if (!is_leader() || handing_over_until_.has_value()) return std::nullopt;
  THOLOS_CHECK(data.size() <= kEntryBytesMax);
  AppendEntry(EntryKind::kData, std::move(data));
  SendEntriesToAll(/*even_if_none=*/false);
  return log_.last();
}

std::optional<Position> Raft::ChangeVoters(std::vector<NodeId> voters) {
  if (!is_leader() || handing_over_until_.has_value()) return std::nullopt;
  if (voters.empty() || voters.size() > kVotersMax) return std::nullopt;
  if (!IsOneStep(log_.voters(), voters)) return std::nullopt;
  // Two sets that differ in one node have a node in common in any two majorities; sets that are two
  // steps apart need not. An entry of its own term shows that this leader knows the last step.
  if (!voters_settled() && !options_.faults.Has("two_changes_of_voters")) return std::nullopt;
  if (!has_begun() && !options_.faults.Has("voters_changed_at_once")) return std::nullopt;
  AppendEntry(EntryKind::kVoters, EncodeVoters(voters));
  FollowVoters();
  SendEntriesToAll(/*even_if_none=*/false);
  return log_.last();
}

bool Raft::Follows(const NodeId& id) const {
  if (id == options_.self) return true;
  const auto found = progress_.find(id);
  return found != progress_.end() && found->second.match > 0 &&
         now_ - found->second.heard <= 2 * options_.heartbeat;
}

// Progress of exactly the voters, and of those that do not know yet that they are none.
void Raft::FollowVoters() {
  for (auto& [id, progress] : progress_) progress.leaving = !IsVoter(id);
  for (const NodeId& id : log_.voters()) {
    if (id == options_.self || progress_.contains(id)) continue;
    progress_[id] = {.next = log_.last_index() + 1, .heard = now_};
  }
}

void Raft::Heartbeat() {
  heartbeat_at_ = now_ + options_.heartbeat;
  ++round_;
  for (auto& [id, progress] : progress_) {
    progress.asked = false;
    progress.in_flight = 0;
    if (now_ - progress.heard > 2 * options_.heartbeat) {
      progress.probing = true;
      progress.next = progress.match + 1;
    }
  }
  SendEntriesToAll(/*even_if_none=*/true);
}

void Raft::SendEntriesToAll(bool even_if_none) {
  for (auto& [id, progress] : progress_) SendEntries(id, &progress, even_if_none);
}

void Raft::SendEntries(const NodeId& to, Progress* progress, bool even_if_none) {
  for (;; even_if_none = false) {
    const uint64_t before = progress->next - 1;
    const std::optional<uint64_t> term = log_.TermAt(before);
    Message message = To(to, term.has_value() ? MessageKind::kAppend : MessageKind::kBehind);
    message.last = {term.value_or(0), before};
    message.round = round_;
    // Nothing large goes to a node that is silent, and one thing at a time where logs may differ.
    const bool silent = now_ - progress->heard > 2 * options_.heartbeat;
    const bool waits = progress->probing && (progress->asked || silent);
    if (term.has_value() && !waits && progress->in_flight < kInFlightMax) {
      message.entries = log_.From(progress->next, options_.append_bytes_max);
    }
    if (message.entries.empty()) {
      if (even_if_none) ready_.push_back(std::move(message));
      return;
    }
    ++progress->in_flight;
    if (progress->probing) {
      progress->asked = true;
    } else {
      progress->next = message.entries.back()->index + 1;
    }
    ready_.push_back(std::move(message));
    if (progress->probing) return;
  }
}

void Raft::OnAppended(const Message& message) {
  const auto it = progress_.find(message.from);
  if (!is_leader() || it == progress_.end()) return;
  Progress& progress = it->second;
  progress.heard = now_;
  progress.round = std::max(progress.round, message.round);
  // No follower says so.
  if (message.match > log_.last_index() || (!message.granted && message.last.index == 0)) return;
  if (message.granted) {
    progress.match = std::max(progress.match, message.match);
    progress.next = std::max(progress.next, progress.match + 1);
    progress.in_flight = std::max(0, progress.in_flight - 1);
    progress.probing = progress.asked = false;
    FinishHandOver(message.from, progress);
    AdvanceCommit();
  } else if (progress.probing ? message.last.index == progress.next - 1
                              : message.last.index > progress.match) {
    progress.next = std::max(progress.match, std::min(message.last.index - 1, message.match)) + 1;
    progress.probing = true;
    progress.asked = false;
  }
  CheckReads();
  // Any of these may have ended the leadership.
  if (const auto still = progress_.find(message.from); still != progress_.end()) {
    SendEntries(message.from, &still->second, /*even_if_none=*/false);
  }
}

// What a majority has on disk is committed, if it is of this term: an entry of an older one could
// still be replaced by a leader that does not have it (the paper's figure 8).
void Raft::AdvanceCommit() {
  std::vector<uint64_t> matches;
  for (const NodeId& id : log_.voters()) {
    matches.push_back(id == options_.self ? durable_ : progress_.at(id).match);
  }
  const uint64_t reached = ReachedBy(std::move(matches), Majority());
  if (reached > state_.commit &&
      (log_.TermAt(reached) == state_.term || options_.faults.Has("commit_of_older_term"))) {
    SetCommit(reached);
    SendEntriesToAll(/*even_if_none=*/true);
  }
  if (!voters_settled()) return;
  TellLeaving();
  if (IsVoter(options_.self)) return;
  // This leader was removed, and everybody who must know does.
  HandOver();
  Resign();
}

// The news that it is committed has just been sent to them, too. If it is lost they will hear when
// they ask for votes.
void Raft::TellLeaving() {
  for (auto it = progress_.begin(); it != progress_.end();) {
    it = it->second.leaving ? progress_.erase(it) : std::next(it);
  }
}

bool Raft::HandOver() {
  if (!is_leader()) return false;
  const Progress* best = nullptr;
  for (const NodeId& id : log_.voters()) {
    if (id == options_.self) continue;
    const Progress& progress = progress_.at(id);
    if (now_ - progress.heard > 2 * options_.heartbeat) continue;
    if (best != nullptr && progress.match <= best->match) continue;
    best = &progress;
    successor_ = id;
  }
  if (best == nullptr) return false;
  handing_over_until_ = now_ + options_.election_timeout;
  FinishHandOver(successor_, *best);
  return true;
}

void Raft::FinishHandOver(const NodeId& id, const Progress& progress) {
  if (!handing_over_until_.has_value() || id != successor_) return;
  if (progress.match == log_.last_index()) ready_.push_back(To(id, MessageKind::kTakeOver));
}

std::optional<uint64_t> Raft::AskRead() {
  if (!is_leader()) return std::nullopt;
  const uint64_t number = ++reads_asked_;
  // With this leader's first entry everything is committed that was before it led.
  const uint64_t index = std::max(state_.commit, begin_index_);
  if (options_.faults.Has("read_without_quorum")) {
    answered_reads_.push_back({number, state_.commit});
    return number;
  }
  reads_.push_back({.number = number, .index = index});
  CheckReads();
  return number;
}

// Reads that come while a round is under way share the next one.
void Raft::CheckReads() {
  if (!is_leader() || reads_.empty()) return;
  const auto reached = [&] {
    std::vector<uint64_t> rounds;
    for (const NodeId& id : log_.voters()) {
      rounds.push_back(id == options_.self ? round_ : progress_.at(id).round);
    }
    return ReachedBy(std::move(rounds), Majority());
  };
  const auto answer = [&](uint64_t round) {
    std::erase_if(reads_, [&](const Read& read) {
      if (read.round == 0 || read.round > round) return false;
      answered_reads_.push_back({read.number, read.index});
      return true;
    });
  };
  answer(reached());
  if (reads_.empty() || reads_.front().round != 0) return;
  ++round_;
  for (Read& read : reads_) read.round = round_;
  SendEntriesToAll(/*even_if_none=*/true);
  answer(reached());
}

void Raft::DropReads() {
  for (const Read& read : std::exchange(reads_, {})) {
    answered_reads_.push_back({read.number, std::nullopt});
  }
}

}  // namespace tholos::cluster::raft
