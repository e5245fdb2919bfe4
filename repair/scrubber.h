// Scrubber: finds damaged SSTables, and has repair restore what they held.
//
//   a read fails, or a table's scrub is due
//     ─> read the file, and find the lost tokens (storage/upkeep.h)
//     ─> record them as a gap, durably
//     ─> set the file aside, keeping what is readable
//     ─> the scheduler fills the gap from the other replicas
//
// Where there is no other replica, the file stays as it is, so that reads keep failing instead of missing
// rows. The log and the status name the lost ranges. A view that has lost entries is built again from its table.
//
// Confined to shard 0.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "repair/context.h"
#include "repair/ledger.h"
#include "storage/upkeep.h"

namespace tholos::repair {

struct Finding {
  std::string error;
  TokenSet lost;
  TokenSet lost_for_good;  // No other replica has these.
  bool set_aside = false;
};

class Scrubber {
 public:
  enum class Action : uint8_t {
    kReport,   // changes nothing
    kHeal,     // sets a file aside if other replicas have all that it lost
    kDiscard,  // sets it aside in any case
  };

  Scrubber(Context& context, Ledger& ledger);

  void Start();

  base::Task<absl::StatusOr<std::vector<Finding>>> Scrub(data::TableId table, bool all_files,
                                                         Action action);
  // Describes the table's damage that cannot be healed. It is empty if there is none.
  std::string LossOf(const data::TableId& table) const;

 private:
  base::Task<absl::Status> WatchSuspects();
  base::Task<absl::Status> ScrubSlowly();
  bool IsOfView(const data::TableId& table) const;
  base::Task<absl::Status> RebuildView(data::TableId entries, std::string why);
  base::Task<void> ScrubOrRetry(data::TableId table, bool all_files);
  base::Task<absl::StatusOr<Finding>> Handle(data::TableId table, storage::Damage damage,
                                             Action action);

  Context& context_;
  Ledger& ledger_;
  struct Retry {
    int failures = 0;
    absl::Status error;
  };
  std::map<data::TableId, Retry> retries_;  // tables whose scrub has failed
  std::map<data::TableId, base::MonotonicTime> next_checks_;
  std::map<data::TableId, std::string> losses_;
  std::map<data::TableId, std::string> disk_errors_;  // These tables could not be checked.
  base::Counter& damaged_files_;
  base::Gauge& lost_tables_;
};

}  // namespace tholos::repair
