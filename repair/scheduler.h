// Scheduler: keeps every range of this node repaired, without a command.
//
//   first    gaps: tokens in which this node has lost data
//   then     tokens whose last pass is older than half their table's interval, or older than a crash;
//            those that have waited longest go first
//   beside   ranges for which this node had to drop hints (coordinator/hints/repair_needs.h)
//
// Every replica of a range runs this. Whoever comes first repairs the range, and its commit tells the others
// that nothing is due. The schedule follows from the ledger, so it survives restarts and ring changes.
//
// Confined to shard 0.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock_jumps.h"
#include "coordinator/hints/repair_needs.h"
#include "repair/bisection.h"
#include "repair/pass.h"
#include "repair/rate.h"

namespace tholos::repair {

// Returns the time within which each range of the table is to be repaired.
absl::Duration IntervalOf(const Options& options, const data::TableSchema& table);

class Scheduler {
 public:
  Scheduler(Context& context, Ledger& ledger, Participant& participant, Initiator& initiator);

  // `needs` outlives the runner's stop.
  void Start(coordinator::RepairNeeds& needs);

  // Returns why the table's ranges cannot be repaired at present, or nothing.
  std::string ProblemOf(const ring::ClusterState& state, const data::TableSchema& table) const;
  // Whether a range of the table has not been repaired within its interval.
  bool IsOverdue(const ring::ClusterState& state, const data::TableSchema& table) const;

  // These are in stored bytes per second, and 0 means no limit. Somebody waits for a pass of the second kind.
  uint64_t ScheduledRate() const;
  uint64_t RequestedRate() const;

 private:
  struct Work {
    TokenSet tokens;
    bool heals = false;
    bool urgent = false;  // A ring change waits for it.
  };
  struct Failure {
    std::string text;
    int count = 0;
    base::MonotonicTime retry;
    TokenSet tokens;      // These have failed,
    int64_t seconds = 0;  // the last of them at this wall second.
    Bisection bisection;
  };
  // The times are monotonic milliseconds.
  struct Pace {
    int64_t first_seen = 0;
    PassTimes retries;  // Tokens that have failed wait until then.
    // By the clock of another replica, tokens that were just repaired can look due again.
    PassTimes rests;
    // When the head start of hints ends: kUnlimited while a replica is away. A pass that is due grants only one.
    PassTimes hints_first;
    uint64_t gap_version = 0;
  };

  base::Task<absl::Status> Run(base::Job& job);
  base::Task<absl::Status> RepairNeededRanges(coordinator::RepairNeeds* needs);
  // Lowers `next_look_` to the time at which the table needs another look.
  std::optional<Work> WorkOn(const ring::ClusterState& state, const data::TableSchema& table,
                             bool heal_only);
  // Returns those of `tokens` whose last pass proves nothing: there was none, a node has crashed since, or its
  // time lies in the future.
  TokenSet Unproven(const TableRecord& record, const TokenSet& tokens) const;
  // Returns those of `tokens` whose pass is due.
  TokenSet Due(const data::TableSchema& table, const TableRecord& record, const TokenSet& tokens);
  void LookAgainIn(absl::Duration time);
  void NoteFailure(const data::TableId& table, const Work& work, const absl::Status& error);
  void NoticeChanges();
  base::Task<bool> RunRound(bool heal_only);
  base::Task<void> Perform(data::TableId table, Work work);
  base::Task<absl::Status> RepairNeed(coordinator::RepairNeed need, TokenSet tokens,
                                      std::map<data::TableId, TokenSet>* done);
  void UpdateRate();
  void Report();

  Context& context_;
  Ledger& ledger_;
  Participant& participant_;
  Initiator& initiator_;
  base::RandomStream random_;

  base::MonotonicTime next_look_;
  base::MonotonicTime next_report_;
  std::map<uint64_t, base::MonotonicTime> quiet_;  // by RepairNeed::noted
  std::map<data::TableId, base::MonotonicTime>
      idle_until_;  // Nothing of these tables is due before.
  uint64_t derived_rate_ = kDerivedRateMin;
  base::MonotonicTime derived_until_;
  ring::ClusterState::Ptr seen_;
  bool was_paused_ = false;
  int64_t seen_crash_seconds_ = kNever;
  base::ClockJumps jumps_{{absl::Seconds(2)}};
  std::map<data::TableId, Failure> failures_;
  std::map<data::TableId, Pace> paces_;
  std::string reported_;
  base::Gauge& overdue_tables_;
  base::Gauge& incomplete_tables_;
};

}  // namespace tholos::repair
