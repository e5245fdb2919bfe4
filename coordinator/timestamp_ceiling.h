// TimestampCeiling: what keeps a node's timestamps from going back over a restart, also if its
// clock was set back in between.
//
// A little above the last timestamp there is always a ceiling on disk; a restarted node goes on
// from there. A write whose timestamp is above it (the first one after a while, or after a jump of
// the clock) makes a new one before it is sent.
//
// The ceiling is at most kAbove higher than the last timestamp. A node that starts waits until its
// clock has passed the ceiling, so restarts do not put timestamps ahead of the clock. A node that
// gives no timestamps writes no ceiling, so a wrong clock alone leaves no trace.
//
// Timestamps go back in one case. If they are more than kLeadMax ahead of a clock that the peers
// confirm, they came from a wrong date, and waiting for the clock could take years.
#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "base/async/event.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/job_runner.h"
#include "base/log.h"
#include "gossip/skew_view.h"
#include "replica/own_table.h"
#include "replica/timestamp_source.h"
#include "storage/engine.h"

namespace tholos::coordinator {

// A row of system_local.clock. On shard 0, but for Cover.
class TimestampCeiling {
 public:
  static constexpr absl::Duration kInterval = absl::Milliseconds(250);
  static constexpr absl::Duration kAbove = absl::Seconds(1);
  // Release 4c14128 kept its ceiling this far ahead. A larger lead is due to a clock that was set
  // back, and a start does not wait for that.
  static constexpr absl::Duration kStartWaitMax = absl::Seconds(2);
  static constexpr absl::Duration kLeadMax = absl::Hours(3);
  // Such a lead must last this long before it is given up, because the peers' confirmation is
  // outdated for a few seconds after a step of the clock.
  static constexpr absl::Duration kLeadLasting = absl::Seconds(10);

  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    base::Metrics& metrics;
    base::Log& log;
    storage::Engine& engine;
    replica::TimestampSource& timestamps;
    const gossip::SkewView* skew = nullptr;  // null: the clock is never confirmed
  };
  explicit TimestampCeiling(Deps deps);

  // Before the first timestamp. If the table is damaged it is emptied, with an error in the log:
  // the node then trusts its clock, as at its first start. kDataLoss names a file that the disk did
  // not give (EIO): what it holds may be whole, and is left alone.
  base::Task<absl::Status> Load();
  void Start();
  base::Task<void> Stop() { return jobs_.Stop(); }

  // After a restart all timestamps are above this one; if it is none that they follow, above what
  // was given until now. From any shard.
  bool Covers(data::Timestamp timestamp) const {
    const data::Timestamp ceiling = ceiling_.load(std::memory_order_relaxed);
    return timestamp <= ceiling || FollowedOf(timestamp) <= ceiling;
  }
  // OK: now it does. From any shard; the caller's is resumed.
  base::Task<absl::Status> RaiseAbove(data::Timestamp timestamp, base::Deadline deadline);

 private:
  data::Timestamp FollowedOf(data::Timestamp timestamp) const {
    return deps_.timestamps.Follows(timestamp) ? timestamp : deps_.timestamps.last();
  }
  // Many may wait for one.
  struct Raising {
    base::Event done;
    absl::Status status;
  };
  base::Task<void> RaiseOnce(std::shared_ptr<Raising> raising);
  base::Task<absl::Status> Run(base::Job& job);
  void ReportLead();
  bool HasWrongDate();
  base::Task<absl::Status> ReturnToClock();
  base::Task<absl::Status> ReadCeiling();
  base::Task<absl::Status> Raise(data::Timestamp ceiling);

  const Deps deps_;
  replica::OwnTable table_;
  std::atomic<data::Timestamp> ceiling_ = 0;  // on disk
  data::Timestamp wanted_ = 0;
  data::Timestamp loaded_ = 0;         // the ceiling that the start found
  data::Timestamp row_timestamp_ = 0;  // grows even if the ceiling is lowered
  std::optional<base::MonotonicTime> wrong_date_since_;
  absl::Duration raise_time_;  // of the last one
  bool lead_reported_ = false;
  std::shared_ptr<Raising> raising_;  // null: none is under way
  base::JobRunner jobs_{deps_.metrics, deps_.log};
};

}  // namespace tholos::coordinator
