// Follower: reads the change logs of all replicas of some tokens into a backlog, and keeps the cursor.
//
// It follows every replica, not just a quorum, because a write that timed out may be on any one of them. It
// never waits: replies arrive in the mailbox, so a replica that hangs delays no other.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "watch/backlog.h"
#include "watch/coverage.h"
#include "watch/hub.h"

namespace tholos::watch {

class Follower {
 public:
  struct Options {
    data::TableId table;
    sstable::TokenInterval tokens;
    coordinator::ConsistencyLevel consistency;
  };
  // A cursor without logs starts at their ends.
  Follower(Hub& hub, Mailbox& mailbox, Options options, Cursor cursor);

  // Takes the replies and judges coverage. kOutOfRange: writes may have been missed.
  absl::Status Advance(ring::ClusterState::Ptr state);
  void SendPolls();
  // When these two have work without news in the mailbox.
  base::Deadline next_retry() const;
  // Reads all logs to their present ends.
  void PollAll();

  // It has its starting positions.
  bool started() const { return started_; }
  // The table has changed in a way that the logs do not describe.
  bool needs_snapshot() const { return needs_snapshot_; }
  // All that can be read is in the backlog, and no gap is possible.
  bool at_end() const;
  // A log that counts has more pages, which can be read.
  bool is_behind() const;
  // Whether the cursor has changed in a way that matters, since the last call.
  bool TakeProgress() { return std::exchange(progressed_, false); }
  // kUnavailable: the logs of too few replicas of some token can be read.
  absl::Status CheckAvailable() const;
  // For a backlog of which nothing can be delivered. kUnavailable says what keeps the logs from being read to their ends.
  absl::Status CheckNotStalled() const;

  bool IsReadable(const ring::NodeId& node) const;
  bool Counts(const ring::NodeId& node) const;  // towards the consistency level
  size_t quorum() const { return quorum_; }
  bool HasReadableQuorum(const ring::ReplicaSet& replicas) const;
  // All that are readable. After failed pages only a quorum of each range, of those with the fewest failures.
  std::vector<ring::NodeId> SnapshotReplicas(const std::map<ring::NodeId, int>& failures) const;
  // Call this before the first row of a write is delivered, and again after its last read.
  void NoteRead(const Backlog::Write& write);
  // A snapshot has read these tokens from `replicas`. The other replicas become inexact.
  void NoteSnapshotPage(const std::vector<ring::NodeId>& replicas, sstable::TokenInterval tokens);

  Backlog& backlog() { return backlog_; }
  const Backlog& backlog() const { return backlog_; }
  Cursor MakeCursor() const;

 private:
  struct Log {
    uint64_t serial = 0;  // of the poll under way, or 0
    absl::Status error;
    bool due = true;
    bool more = false;
    bool restoring = false;
    bool verifies = false;  // Its next poll only checks that it still reaches Cursor::read_to.
    // Polls up to this serial may have missed a write that was delivered without a quorum of reports.
    std::optional<uint64_t> lags_until = 0;
    // Polls up to this serial were sent before the last PollAll. It is empty once a later one has reached the end.
    std::optional<uint64_t> stale_until = 0;
    int64_t wall_micros = 0;  // of its last entry
    int retries = 0;
    base::Deadline retry_at = base::Deadline::Infinite();
  };

  const std::string& keyspace() const { return mailbox_.access->keyspace; }
  bool is_local() const {
    return options_.consistency == coordinator::ConsistencyLevel::kLocalQuorum;
  }
  void FollowRing();
  void Follow(const ring::NodeId& node);
  absl::Status Take(const Mailbox::Reply& reply);
  absl::Status TakeEntries(const ring::NodeId& node, const PollResponse& response);
  void NoteGap(const ring::NodeId& node);
  void AddUnlogged(const Origin& origin, const TokenSet& tokens);
  bool IsReading(const ring::NodeId& node) const;
  bool IsHeldBack(const ring::NodeId& node) const;
  bool AllRead() const;
  absl::Status JudgeCoverage();
  void DropFormerReplicas();
  bool MayBeUndone() const;
  bool QuorumLags() const;

  Hub& hub_;
  Mailbox& mailbox_;
  const Options options_;
  Cursor cursor_;  // Its positions are those of the next polls.
  std::map<ring::NodeId, Log> logs_;
  Backlog backlog_;
  ring::ClusterState::Ptr state_;
  std::vector<Placement> placements_;
  size_t quorum_ = 1;
  // The last report in the backlog when all logs had been read after the last PollAll.
  std::optional<uint64_t> barrier_;
  bool started_;
  bool needs_snapshot_ = false;
  bool progressed_ = false;
};

}  // namespace tholos::watch
