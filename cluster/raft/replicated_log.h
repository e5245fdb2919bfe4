// A log that all nodes of a cluster agree on: the driver of Raft (raft.h decides, this carries out).
//
// A few nodes are voters; the others follow by asking (CatchUp), for instance when a message carries
// a larger index than they have. Every node applies the same entries in the same order to its
// StateMachine, and comes back after a restart with at least what it had applied before.
//
//     Propose ─> leader ─> on disk at a majority ─> committed ─> noted on disk ─> Apply, on every node
//
// Shard 0 only. Order of calls:
//
//     Open                restores the state machine from the disk alone
//     RegisterHandlers    before the transport starts
//     Start               takes part from now on
//     Stop                before the transport stops; a leader hands its place over
//     destructor          after the transport stopped: handlers refer to this object
//
// A disk that fails: what is on it is never guessed. Everything since the last good write is written
// to a new file, once a second until that succeeds; meanwhile the node acknowledges nothing and leads
// nobody.
//
// Metrics: tholos_metadata_log_*. Formats: docs/internals/format-metadata-log.md.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/async/event.h"
#include "base/async/loop.h"
#include "base/async/scope.h"
#include "base/async/task.h"
#include "base/endpoint.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"
#include "base/seeded_bugs.h"
#include "base/time.h"
#include "cluster/raft/fetch.h"
#include "cluster/raft/log_store.h"
#include "cluster/raft/proposal.h"
#include "cluster/raft/raft.h"
#include "rpc/transport.h"

namespace tholos::cluster::raft {

// What the entries mean. Called on shard 0, in the order of the log, and only for entries whose
// commitment is durable on this node.
class StateMachine {
 public:
  virtual ~StateMachine() = default;
  // Every index comes once, or is in a snapshot. Entries of the log's own (a leader's first, a change
  // of voters) come empty.
  virtual void Apply(uint64_t index, std::string_view entry) = 0;
  virtual std::string Snapshot() const = 0;  // of all that was applied
  // Replaces everything. After an error nothing more is applied in this life of the node.
  virtual absl::Status Restore(uint64_t index, std::string_view snapshot) = 0;
  // Back to what it was before the first entry: ReplicatedLog::Forget.
  virtual void Reset() = 0;
};

struct LogOptions {
  std::string directory;  // the node's; the files are in metadata/ there
  NodeId self;
  absl::Duration heartbeat = absl::Milliseconds(200);
  absl::Duration election_timeout = absl::Seconds(1);  // up to twice that, at random
  // Behind the snapshot, for nodes that are a little behind. There is a new snapshot after as many.
  uint64_t entries_kept = 1000;
  base::SeededBugs faults;  // seeded bugs for the tests
};

struct LogDeps {
  base::Random& random;
  base::FileSystem& fs;
  base::Log& log;
  base::Metrics& metrics;
  rpc::Transport& transport;
  // Nodes come back with other addresses.
  std::function<std::optional<base::Endpoint>(const NodeId&)> address_of;
  std::function<bool(const NodeId&)> is_alive;
};

class ReplicatedLog {
 public:
  // Restores the snapshot and applies what was known to be committed, before anything is heard from
  // others. kDataLoss names the file that is damaged.
  static base::Task<absl::StatusOr<std::unique_ptr<ReplicatedLog>>> Open(LogOptions options,
                                                                         LogDeps deps,
                                                                         StateMachine& machine);
  ~ReplicatedLog();
  ReplicatedLog(const ReplicatedLog&) = delete;
  ReplicatedLog& operator=(const ReplicatedLog&) = delete;

  void RegisterHandlers();
  void Start();
  base::Task<void> Stop();

  // False until Found, or until CatchUp brought the log of others.
  bool exists() const { return !id().IsNil(); }
  // Messages of another log are refused, with one line in the node's log.
  LogId id() const { return raft_.state().log; }
  // Starts a log whose first voters are these; all of them call it with the same id and voters. OK,
  // too, if this node has that log already; kFailedPrecondition if it has another.
  base::Task<absl::Status> Found(LogId id, std::vector<NodeId> voters);

  // Gives the log up, in memory at once, and returns when the disk has forgotten it, too: exists() is
  // false again, applied() 0, pending calls end with kUnavailable, and CatchUp may bring another one.
  // For clusters that were founded apart. A voter that forgets what it voted for may break the
  // promises of the log that it leaves.
  base::Task<absl::Status> Forget();

  // Through the leader, wherever it is, and through another voter if this node does not reach it. Returns the entry's index when it is committed and applied
  // here. Errors:
  //   kUnavailable       nothing was appended. At once, if a majority of the voters is not alive; at
  //                      the deadline, if there was no leader.
  //   kDeadlineExceeded  it may have been appended, and may yet be committed. At once, if the leader
  //                      was lost that had it.
  //   kInvalidArgument   the entry is empty or larger than 16 MiB.
  base::Task<absl::StatusOr<uint64_t>> Propose(std::string entry, base::Deadline deadline);
  // Returns when all that was committed before the call is applied here. kUnavailable as above;
  // kDeadlineExceeded.
  base::Task<absl::Status> ReadBarrier(base::Deadline deadline);
  // Asks `from`, any node that has the log, for what was committed up to `index` at least, and
  // applies it (entries, or a snapshot). This is how nodes that are no voters follow, how a new node
  // gets the log (exists() is false before, id() is taken over), and how a voter that is cut off from
  // its leader catches up. Concurrent calls share one exchange. At once if it is applied already.
  // Errors: those of the call to `from`; kFailedPrecondition if it has another log or none; what
  // StateMachine::Restore says.
  base::Task<absl::Status> CatchUp(uint64_t index, base::Endpoint from, base::Deadline deadline);
  // Until `index` is applied here, or the deadline has passed.
  base::Task<void> WaitApplied(uint64_t index, base::Deadline deadline);

  uint64_t applied() const { return applied_; }
  bool is_leader() const { return raft_.is_leader(); }
  // As far as this node has heard; one that is no voter, from those that it asked.
  std::optional<NodeId> leader() const;
  std::vector<NodeId> voters() const { return raft_.log().voters(); }

  // On the leader: takes one step towards this set of voters. Removes a dead one, adds a node (after
  // it has caught up), or removes a live one, in this order, itself last. OK when the step is
  // committed, or nothing is left to do: then voters() is `wanted`, in any order. kFailedPrecondition:
  // not the leader. kUnavailable: not now, nothing was changed. kDeadlineExceeded: perhaps.
  base::Task<absl::Status> StepVotersTowards(std::vector<NodeId> wanted, base::Deadline deadline);
  // A majority of the voters is lost for good: this node becomes the only voter, with all that it
  // has. Refused (kFailedPrecondition) while a majority is alive. The lost ones must never come back
  // with their data: among themselves they would still be a majority of the old log.
  base::Task<absl::Status> TakeOverAlone();
  // If this node leads, it asks the voter with the longest log to take over.
  void HandOver();
  // Has the log written to a new file soon, for example under another key.
  void RenewFile();

  const Raft& raft() const { return raft_; }  // for tests and status pages

 private:
  using Outcome = ProposalAnswer::Outcome;
  // An entry of this node's that is not committed yet.
  struct Waiting {
    uint64_t term = 0;
    ProposalAnswer answer;
    base::Event settled;
  };
  using WaitingPtr = std::shared_ptr<Waiting>;
  struct Leader {
    NodeId id;
    base::Endpoint address;
    bool relays = false;  // It is another voter, because this node may not reach the leader.
  };

  ReplicatedLog(LogOptions options, LogDeps deps, StateMachine& machine, LogStore::Opened opened);
  absl::Status RestoreFromDisk(const std::optional<Snapshot>& snapshot);

  // replicated_log.cc: does what the step function wants done.
  void Tick();
  void Go();
  void SendMessages();
  void AnswerReads();
  void NoteChanges();
  void SetTimer();
  base::Task<absl::StatusOr<std::string>> OnMessage(rpc::Incoming incoming);
  absl::Status CheckLog(const LogId& log, const base::Endpoint& from);
  std::optional<base::Endpoint> AddressOf(const NodeId& id) const;
  base::MonotonicTime Now() const;
  bool stopping() const { return stop_.is_set(); }
  // Until something has changed, or a heartbeat's time or the deadline has passed.
  base::Task<void> WaitForNews(base::Deadline deadline);

  // write.cc: the disk, and what may be applied then.
  base::Task<void> WriteAll();
  base::Task<bool> WriteOne(Batch batch, const std::optional<Snapshot>* snapshot);
  base::Task<absl::Status> WaitWritten();
  void RestoreFrom(Snapshot snapshot);
  void ApplyCommitted();
  base::Task<void> TakeSnapshotIfDue();

  // propose.cc: through the leader.
  bool MajorityAlive() const;
  absl::Status CheckMajority() const;
  std::optional<Leader> WhomToAsk();
  void NoteLeader(const NodeId& asked, const NodeId& said);
  base::Task<absl::StatusOr<Leader>> FindLeader(base::Deadline deadline);
  base::Task<ProposalAnswer> Append(ProposalRequest request, base::Deadline deadline,
                                    bool relays = false);
  base::Task<ProposalAnswer> Relay(rpc::Verb verb, ProposalRequest request,
                                   base::Deadline deadline);
  base::Task<ProposalAnswer> Settle(WaitingPtr waiting, base::Deadline deadline);
  void SettleProposals();
  void EndProposals(Outcome outcome);
  base::Task<ProposalAnswer> ReadIndex(base::Deadline deadline);
  base::Task<absl::StatusOr<ProposalAnswer>> Ask(rpc::Verb verb, Leader leader,
                                                 ProposalRequest request, base::Deadline deadline);
  base::Task<absl::Status> ApplyUpTo(uint64_t index, Leader leader, base::Deadline deadline);
  base::Task<absl::StatusOr<std::string>> OnPropose(rpc::Incoming incoming);
  base::Task<absl::StatusOr<std::string>> OnRead(rpc::Incoming incoming);

  // catch_up.cc
  base::Task<absl::Status> Fetch(uint64_t index, base::Endpoint from, base::Deadline deadline);
  absl::Status TakeFetched(FetchAnswer answer, std::string snapshot);
  base::Task<void> FetchInBackground(Raft::Behind behind);
  base::Task<absl::StatusOr<std::string>> OnFetch(rpc::Incoming incoming);
  base::Task<absl::StatusOr<std::string>> OnFollow(rpc::Incoming incoming);
  SnapshotPiece PieceFor(const FetchRequest& request);

  // voters.cc
  std::optional<NodeId> NextStep(const std::vector<NodeId>& wanted) const;
  base::Task<absl::Status> LetFollow(NodeId id, base::Deadline deadline);

  const LogOptions options_;
  const LogDeps deps_;
  StateMachine& machine_;
  const std::unique_ptr<LogStore> store_;
  base::RandomStream random_;
  Raft raft_;
  uint64_t applied_ = 0;
  // Why nothing is applied any more: the state machine refused a snapshot.
  absl::Status refused_;

  bool started_ = false;
  bool writing_ = false;
  bool renews_file_ = false;
  absl::Status write_error_;             // of the last try
  uint64_t life_ = 0;                    // counts Forget
  std::optional<Snapshot> incoming_;     // of others, to be written
  uint64_t snapshot_index_ = 0;          // of the one on disk
  uint64_t snapshot_applied_bytes_ = 0;  // applied since

  std::multimap<uint64_t, WaitingPtr> waiting_;  // by index
  // So that a request which arrives twice is appended once; the oldest go first.
  std::map<base::Uuid, WaitingPtr> proposals_;
  std::deque<base::Uuid> proposals_by_age_;
  std::map<uint64_t, std::shared_ptr<base::Completion<std::optional<uint64_t>>>> reads_;

  std::set<base::Endpoint> fetching_;
  base::MonotonicTime fetch_overdue_;  // from then on another peer may be asked too
  std::optional<Snapshot> served_;     // to others, while they fetch it
  uint64_t served_checksum_ = 0;
  base::Timer served_timer_;

  NodeId known_leader_;  // of a node that is no voter
  size_t asked_ = 0;     // voters in turn, for the leader
  std::map<NodeId, base::Endpoint> heard_from_;
  std::set<LogId> refused_logs_;

  // What NoteChanges saw last.
  bool led_ = false;
  NodeId last_leader_;
  uint64_t last_commit_ = 0;
  std::vector<NodeId> last_voters_;

  base::Event news_;  // pulsed: the leader, the commit, or what is applied has changed
  base::Event stop_;
  base::Scope scope_;
  base::Timer timer_;
  base::MonotonicTime timer_at_;

  base::Gauge& applied_gauge_;
  base::Gauge& term_gauge_;
  base::Gauge& leads_gauge_;
  base::Counter& write_failures_;
  base::Counter& malformed_;
};

}  // namespace tholos::cluster::raft
