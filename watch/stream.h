// LogStream: one watch. It reads the rows that its follower reports, and the pages of a snapshot.
//
// The reads of one partition follow each other, and each repairs a quorum before it returns. So a row never
// goes back to an older state. The starting positions are taken before a snapshot, so no write falls in between.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "cql/watchable.h"
#include "watch/follower.h"
#include "watch/partition_read.h"
#include "watch/service.h"

namespace tholos::watch {

class LogStream final : public Stream {
 public:
  LogStream(Hub& hub, cql::WatchedRows watched, const Request& request);
  ~LogStream() override { hub_.Remove(&mailbox_); }
  absl::Status Start(const Request& request);

  base::Task<absl::StatusOr<Batch>> Next() override;
  void End(const absl::Status& why) override { mailbox_.End(why); }
  bool ended() const override { return !mailbox_.ended.ok(); }

 private:
  static constexpr absl::Duration kOutageMax = absl::Seconds(5);
  static constexpr absl::Duration kStallMax = absl::Seconds(30);

  const Context& context() const { return hub_.context(); }
  base::MonotonicTime Now() const { return context().clock.Now(); }
  uint64_t Subject() const;
  absl::Status CheckCursor(const Cursor& cursor) const;
  absl::Status FollowSchema();
  void Follow(Cursor cursor);
  void Reset();
  // One round of work. It sets `wake_at_` to when the next one is due without news.
  base::Task<absl::Status> Step();
  absl::Status CheckProgress(const absl::Status& status, absl::Duration patience,
                             std::optional<base::MonotonicTime>* failing_since);
  // A consumer that has emptied its copy must not have a cursor from which it would get no snapshot.
  bool MustAnnounceReset() const { return reset_due_ && cursor_skips_reset_; }
  bool HasBatch() const;
  Batch TakeBatch();

  // stream_reads.cc
  Standing StandingOf(const Backlog::Write& write, const ring::TokenReplicas& replicas) const;
  // The replicas that a read must include for this write, or nothing if it has to wait.
  std::optional<ring::ReplicaSet> WitnessesOf(const Backlog::Write& write,
                                              const ring::TokenReplicas& replicas,
                                              Standing standing);
  // Whether the backlog has no undelivered write that may have been acknowledged. An error says why the stream cannot get there.
  absl::StatusOr<bool> IsBacklogDelivered() const;
  void FinishWrites(const PartitionRead& read);
  absl::Status PlanReads();
  base::Task<absl::StatusOr<coordinator::ReadPage>> Read(data::ReadCommand command,
                                                         std::span<const ring::NodeId> including);
  coordinator::RequestOptions ReadOptions() const;
  absl::Status CheckReadIsCurrent() const;
  // Returns the pages of the first of `reads_`.
  base::Task<coordinator::ReadPages> ReadPartitions(int64_t now_seconds);
  absl::Status NoteFailure(const PartitionRead& read, const absl::Status& why);
  base::Task<absl::Status> ReadChanges();
  base::Task<absl::Status> ReadSnapshot();

  Hub& hub_;
  cql::WatchedRows watched_;
  const sstable::TokenInterval tokens_;
  const coordinator::ConsistencyLevel consistency_;
  const absl::Duration heartbeat_;
  const uint32_t row_bytes_max_;
  Mailbox mailbox_;
  ring::ClusterState::Ptr state_;
  RowFormat format_;
  uint64_t table_version_ = 0;
  std::optional<Follower> follower_;
  std::vector<PartitionRead> reads_;  // under way
  std::vector<Change> changes_;       // The first `sent_` are delivered.
  size_t sent_ = 0;
  size_t round_writes_ = 4;    // the most writes in the next round of reads
  uint64_t planned_ring_ = 0;  // the ring epoch by which the replicas of the reads were chosen

  bool resumable_ = false;  // If the consumer starts again now, it misses nothing.
  bool reset_due_ = false;
  bool cursor_skips_reset_ = false;  // the consumer's latest
  bool in_snapshot_ = false;
  std::optional<data::Position> snapshot_after_;
  int snapshot_yields_ = 0;  // to the logs, since its last page
  std::map<ring::NodeId, int>
      snapshot_failures_;  // the failed pages in which each replica took part
  base::Deadline snapshot_failures_until_;
  bool caught_up_ = false;
  bool told_caught_up_ = false;
  base::Deadline wake_at_;
  base::Deadline cursor_due_;
  base::Deadline heartbeat_at_;
  base::Deadline next_reset_;
  std::optional<base::MonotonicTime> unavailable_since_;
  std::optional<base::MonotonicTime> stalled_since_;
  std::optional<base::MonotonicTime> snapshot_failing_since_;
};

}  // namespace tholos::watch
