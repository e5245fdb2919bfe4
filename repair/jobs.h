// Jobs: the repairs that an operator has asked for. A job runs in the background, and its client polls it.
// It stops after its current session when nobody has polled for a while.
//
// Confined to shard 0.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "repair/pass.h"

namespace tholos::repair {

struct JobRequest {
  data::TableId table;
  TokenSet tokens;
  // Only where this node is a replica. If it has left, everywhere.
  std::optional<ring::NodeId> node;
  Mode mode;
  // The job waits this long for other sessions and for ring changes.
  absl::Duration patience = absl::Minutes(5);
  // The same tokens of the table's views follow. Their entries do not count as partitions or rows.
  bool with_views = false;
};

struct JobProgress {
  uint64_t job = 0;  // for the next poll; 0: the job is done
  Totals totals;     // since the last poll
  double share_done = 0;
};

class Jobs {
 public:
  Jobs(Context& context, Ledger& ledger, Initiator& initiator);

  // Starts the request unless `job` is running, and waits up to two seconds for its end. Errors are those of
  // Initiator::RepairSome, and kResourceExhausted if too many jobs run.
  base::Task<absl::StatusOr<JobProgress>> Poll(JobRequest request, uint64_t job);

 private:
  struct Job {
    JobRequest request;
    double share = 0;  // of all tokens, at the start
    std::vector<data::TableId> tables;
    size_t tables_done = 0;
    Totals totals;
    absl::Status status;
    base::Event done;
    base::MonotonicTime polled;
  };

  base::Task<void> Run(std::shared_ptr<Job> job);
  base::Task<void> RepairTable(Job* job);
  bool IsAbandoned(const Job& job) const;

  Context& context_;
  Ledger& ledger_;
  Initiator& initiator_;
  base::RandomStream random_;
  std::map<uint64_t, std::shared_ptr<Job>> jobs_;
};

}  // namespace tholos::repair
