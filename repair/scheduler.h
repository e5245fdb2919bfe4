// Scheduler: keeps every range of this node repaired, without a command.
//
//   first    gaps: tokens in which this node has lost data
//   then     tokens whose last pass is older than half their table's interval, or older than a crash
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

#include "coordinator/hints/repair_needs.h"
#include "repair/pass.h"

namespace tholos::repair {

// Returns the time within which each range of the table is to be repaired.
absl::Duration IntervalOf(const Options& options, const data::TableSchema& table);

class Scheduler {
 public:
  Scheduler(Context& context, Ledger& ledger, Participant& participant, Initiator& initiator);

  // These run until the node stops. After a crash, every range is due soon.
  base::Task<void> Run(bool crashed);
  base::Task<void> RepairNeededRanges(coordinator::RepairNeeds& needs);

  // Returns why the table's ranges cannot be repaired at present, or nothing.
  std::string ProblemOf(const ring::ClusterState& state, const data::TableSchema& table) const;
  // Whether a range of the table has not been repaired within its interval.
  bool IsOverdue(const ring::ClusterState& state, const data::TableSchema& table) const;

 private:
  struct Work {
    TokenSet tokens;
    bool heals = false;
    data::Token group = 0;  // Its first token.
    bool urgent = false;    // A ring change waits for it.
  };
  struct Failure {
    std::string text;
    absl::Duration pause;
    base::MonotonicTime retry;
  };

  // Lowers `next_due_seconds_` to the time at which the table needs another look.
  std::optional<Work> WorkOn(const ring::ClusterState& state, const data::TableSchema& table,
                             bool heal_only);
  base::Task<bool> RunRound(bool heal_only);
  base::Task<void> Perform(data::TableId table, Work work);
  base::Task<absl::Status> RepairNeed(coordinator::RepairNeed need, TokenSet tokens);
  void Report();

  Context& context_;
  Ledger& ledger_;
  Participant& participant_;
  Initiator& initiator_;
  base::RandomStream random_;

  int64_t started_seconds_ = 0;
  bool crashed_ = false;
  int64_t next_due_seconds_ = kNever;
  std::map<data::TableId, Failure> failures_;
  // By the clock of another replica, a group that was just repaired can look due again.
  std::map<std::pair<data::TableId, data::Token>, base::MonotonicTime> resting_;
  std::string reported_;
  base::Gauge& overdue_tables_;
  base::Gauge& incomplete_tables_;
};

}  // namespace tholos::repair
