// TimestampSource: a node's hybrid clock for mutations. Wall time as long as it advances; else the
// last timestamp plus one, so that timestamps strictly increase over all shards.
//
// It follows the clocks of other nodes, which travel with their writes (write.h). It never follows
// the timestamps in the data, because clients choose those.
#pragma once

#include <array>
#include <atomic>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "data/partition.h"

namespace tholos::replica {

// Usable from every thread. Only the methods for ballots take a lock.
class TimestampSource {
 public:
  // A peer's clock that is further than `followed_ahead` ahead of the wall clock is wrong, and is not
  // followed. A node passes its clock_skew_max.
  static constexpr absl::Duration kFollowedAhead = absl::Hours(1);

  explicit TimestampSource(const base::Clock& clock, absl::Duration followed_ahead = kFollowedAhead)
      : clock_(clock), followed_ahead_micros_(absl::ToInt64Microseconds(followed_ahead)) {}

  // Microseconds since 1970: max(wall clock, last + 1).
  data::Timestamp Next();
  // Where the next one starts: max(wall clock, last).
  data::Timestamp Latest() const;
  // The last one given or seen; 0: none since the start.
  data::Timestamp last() const { return last_.load(std::memory_order_relaxed); }
  // How far the last timestamp is ahead of the wall clock. It is negative as a rule.
  absl::Duration Lead() const { return absl::Microseconds(last() - clock_.WallMicros()); }
  // Goes on from here, whatever the clock says and whatever was given before.
  void Restore(data::Timestamp ceiling) { last_.store(ceiling, std::memory_order_relaxed); }
  // Whether it may move this clock.
  bool Follows(data::Timestamp timestamp) const {
    return timestamp <= clock_.WallMicros() + followed_ahead_micros_;
  }
  // A node's clock showed `timestamp`. Later results of Next are greater, if it is followed.
  void Observe(data::Timestamp timestamp);

  // Observes a Paxos ballot, and remembers it for its partition. A proposer starts from the wall
  // clock and from this: with a slow clock it can still compete for a busy partition, and a ballot
  // from a fast clock does not raise the ballots of other partitions.
  void ObserveBallot(const data::TableId& table, data::Token token, data::Timestamp ballot);
  // Returns kNoTimestamp if none is remembered. The acceptors then report it in their refusals.
  data::Timestamp LatestBallot(const data::TableId& table, data::Token token) const;

 private:
  // A slot of a direct-mapped cache.
  struct SeenBallot {
    data::TableId table;
    data::Token token = 0;
    data::Timestamp ballot = data::kNoTimestamp;
  };
  static constexpr size_t kBallotSlots = 1024;

  const base::Clock& clock_;
  const int64_t followed_ahead_micros_;
  std::atomic<data::Timestamp> last_ = 0;
  mutable base::Mutex mutex_;
  std::array<SeenBallot, kBallotSlots> ballots_ ABSL_GUARDED_BY(mutex_);
};

// The largest timestamp in it, of data or of tombstones; kNoTimestamp if there is none.
data::Timestamp LargestTimestamp(const data::Partition& partition);
data::Timestamp LargestTimestamp(const data::Row& row);

}  // namespace tholos::replica
