// Raft: one node's part in keeping a log that a majority of the voters agrees on (Ongaro and
// Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014; the numbers below are
// sections of Ongaro's thesis of the same year).
//
// A pure step function: no I/O, no clock, no coroutine. Whoever drives it tells it what happened and
// does what it wants done, in this order, after every call:
//
//     Tick(now)                    time; before any other call that depends on it
//     Receive, Propose, ...        what happened
//     TakeMessages()               to send now
//     BeginWrite()                 to write and sync, one batch at a time; then Written()
//     applicable()                 entries up to there may be applied
//     TakeReads(), TakeBehind()    reads that may be answered; whom to fetch the log from
//
// Messages that must not be sent before something is on disk are held back until Written(). A leader
// sends entries at once, so its disk and those of the others work side by side (10.2.1):
//
//     leader     propose ──┬─ write ───────┐ commit ── write ── apply
//                          │ kAppend       ▲   │ kAppend (the commit)
//     follower             └────── write ──┘   └────── write ── apply
//                                      kAppended
//
// The second write holds the commit index: what was applied is applied again after a restart, before
// anybody else is heard. A log with a single voter needs the first one alone: what it has is
// committed.
//
// What else there is: a candidate asks first whether it would win (pre-vote, 9.6), so that a node
// that was cut off disturbs nobody when it comes back. Nobody votes within `election_timeout` of
// hearing from a leader, and a leader that hears from no majority for so long resigns (check-quorum,
// 6.2). Voters change one at a time (4.1), by a leader that has committed an entry of its own term,
// and not before the last change is committed. Reads ask for one round of heartbeats (6.4).
//
// Entries and snapshots that another node knows to be committed may come from anywhere:
// TakeCommitted and TakeSnapshot. This is how nodes follow that are no voters, and how those catch
// up whose next entries the leader no longer has.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/random.h"
#include "base/seeded_bugs.h"
#include "base/time.h"
#include "cluster/raft/entry_log.h"
#include "cluster/raft/message.h"
#include "cluster/raft/types.h"

namespace tholos::cluster::raft {

struct RaftOptions {
  NodeId self;
  absl::Duration heartbeat = absl::Milliseconds(200);
  absl::Duration election_timeout = absl::Seconds(1);  // up to twice that, at random
  uint64_t append_bytes_max = 1 << 20;                 // of entries in a message; or a single one
  base::SeededBugs faults;
};

class Raft {
 public:
  enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

  // `stored`: what was written before, or nothing.
  Raft(RaftOptions options, base::RandomStream random, Stored stored);
  Raft(const Raft&) = delete;
  Raft& operator=(const Raft&) = delete;

  // Begins an empty log, if there is none.
  void Found(LogId log, std::vector<NodeId> first_voters);
  // As if there had never been one.
  void Forget();

  // Time has come to `now`; next_tick() says when that is of interest again.
  void Tick(base::MonotonicTime now);
  base::MonotonicTime next_tick() const;

  // Messages of this log, in any order, any number of times.
  void Receive(const Message& message);

  // On the leader; nothing elsewhere, or while it hands its place over. Where the entry will be
  // committed, unless another leader puts another one there.
  std::optional<Position> Propose(std::string data);
  // The same for a set of voters that differs from the last in one node. Nothing, too, while a
  // change is not committed, or this leader has not committed anything.
  std::optional<Position> ChangeVoters(std::vector<NodeId> voters);
  // On the leader: the number under which TakeReads answers.
  std::optional<uint64_t> AskRead();
  // On the leader: makes the most advanced of the others take its place. False if there is none.
  bool HandOver();
  // No longer leads; votes and follows as before.
  void Resign();
  // Becomes the only voter, with all that it has, and the leader.
  void TakeOverAlone();

  // What others know to be committed: entries that may begin before commit() + 1, not behind it.
  // kDataLoss: they contradict what was committed here.
  absl::Status TakeCommitted(const std::vector<EntryPtr>& entries);
  // All up to there is committed and in a snapshot that whoever calls has. False: it is known here.
  // Otherwise the next batch has it, and the snapshot must be durable before that is written.
  bool TakeSnapshot(SnapshotInfo info);
  // What a snapshot is called that has the entries up to `index`, which were applied.
  SnapshotInfo Describe(uint64_t index) const;
  // Entries up to `index`, which a snapshot has, are not needed here any more.
  void Compact(uint64_t index);

  std::vector<Message> TakeMessages() { return std::exchange(ready_, {}); }
  // Nothing if there is nothing new, or a batch is being written.
  std::optional<Batch> BeginWrite();
  void Written();
  // Nothing is to be written, or being written.
  bool all_written() const;

  struct ReadAnswer {
    uint64_t read = 0;
    // All that was committed when it was asked for is applied by this index; nothing: the leader is
    // one no more, ask again.
    std::optional<uint64_t> index;
  };
  std::vector<ReadAnswer> TakeReads() { return std::exchange(answered_reads_, {}); }
  // A node that knows more to be committed than this one, which the leader cannot or does not tell.
  struct Behind {
    NodeId node;
    uint64_t commit = 0;
  };
  std::optional<Behind> TakeBehind() { return std::exchange(behind_, std::nullopt); }

  const HardState& state() const { return state_; }
  const EntryLog& log() const { return log_; }
  Role role() const { return role_; }
  bool is_leader() const { return role_ == Role::kLeader; }
  // Nil if it is not known.
  const NodeId& leader() const { return leader_; }
  bool IsVoter(const NodeId& id) const;
  // Committed, and known to be so after a restart, too.
  uint64_t applicable() const;
  // Whether the last change of voters is committed.
  bool voters_settled() const { return log_.voters_index() <= state_.commit; }
  // The leader has committed an entry of its own term.
  bool has_begun() const { return state_.commit >= begin_index_; }
  // A leader that heard from a majority, or a follower that heard from the leader, in the last
  // `span`.
  bool Connected(absl::Duration span) const;
  // On the leader: whether this voter has taken its entries, and answers its heartbeats.
  bool Follows(const NodeId& id) const;

 private:
  // What the leader knows of another node.
  struct Progress {
    uint64_t match = 0;   // its log is the leader's up to here, on its disk
    uint64_t next = 1;    // the entry to send next
    bool probing = true;  // where the logs part is not known: one message at a time
    bool asked = false;   // probing: an answer is awaited
    int in_flight = 0;    // messages with entries
    uint64_t round = 0;   // the last heartbeat that it answered
    base::MonotonicTime heard;
    bool leaving = false;  // no voter any more; is told so once that is committed
  };
  struct Read {
    uint64_t number = 0;
    uint64_t index = 0;
    uint64_t round = 0;  // that a majority must answer; 0: the next one
  };
  // What must be on disk before a message is sent.
  enum class Needs : uint8_t { kState, kEntries };

  // raft.cc: time, terms, writing.
  bool OnlyVoter() const;
  bool DecidesAlone() const;
  bool MayLead() const;
  int Majority() const { return static_cast<int>(log_.voters().size() / 2) + 1; }
  void SetTimer(bool at_once = false);
  void Follow(uint64_t term, NodeId leader);
  void SetTerm(uint64_t term, NodeId vote);
  void SetCommit(uint64_t commit);
  void AppendEntry(EntryKind kind, std::string data);
  void AppendEntry(EntryPtr entry);
  void TruncateFrom(uint64_t index);
  void Send(Message message, Needs needs);
  void SendNow(Message message);
  Message To(const NodeId& to, MessageKind kind) const;

  // election.cc
  bool HearsLeader() const;
  void AskForVotes(bool pre, bool transfer);
  void BeginElection(bool transfer);
  void Lead();
  void OnVote(const Message& message);
  void OnVoted(const Message& message);
  void OnTakeOver();

  // leader.cc
  void Heartbeat();
  void SendEntries(const NodeId& to, Progress* progress, bool even_if_none);
  void SendEntriesToAll(bool even_if_none);
  void OnAppended(const Message& message);
  void AdvanceCommit();
  void TellLeaving();
  void FollowVoters();
  void FinishHandOver(const NodeId& id, const Progress& progress);
  void CheckReads();
  void DropReads();

  // follower.cc
  void OnAppend(const Message& message);
  void OnBehind(const Message& message);
  bool Matches(const Position& position) const;
  uint64_t MayMatchUpTo(const Position& position) const;

  const RaftOptions options_;
  base::RandomStream random_;
  HardState state_;
  EntryLog log_;

  base::MonotonicTime now_;
  bool ticked_ = false;
  Role role_ = Role::kFollower;
  NodeId leader_;
  base::MonotonicTime leader_heard_;
  base::MonotonicTime election_at_;

  // As a candidate.
  std::set<NodeId> granted_;

  // As the leader.
  std::map<NodeId, Progress> progress_;
  base::MonotonicTime heartbeat_at_;
  base::MonotonicTime leading_since_;
  uint64_t begin_index_ = 0;
  uint64_t round_ = 0;
  std::vector<Read> reads_;
  uint64_t reads_asked_ = 0;
  std::optional<base::MonotonicTime> handing_over_until_;
  NodeId successor_;

  // Writing. Batches are numbered; each thing that changes says which one it will be in.
  uint64_t batch_begun_ = 0;
  uint64_t batch_done_ = 0;
  uint64_t state_in_ = 0;
  uint64_t commit_in_ = 0;
  uint64_t entries_in_ = 0;
  uint64_t next_to_write_ = 1;  // entry
  uint64_t being_written_ = 0;  // the last entry of the batch
  uint64_t commit_being_written_ = 0;
  uint64_t durable_ = 0;  // entries up to here are on disk
  uint64_t durable_commit_ = 0;
  bool restart_ = false;  // the next batch begins the log anew
  struct Held {
    uint64_t batch = 0;
    Message message;
  };
  std::vector<Held> held_;

  std::vector<Message> ready_;
  std::vector<ReadAnswer> answered_reads_;
  std::optional<Behind> behind_;
};

}  // namespace tholos::cluster::raft
