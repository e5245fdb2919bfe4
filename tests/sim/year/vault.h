// The table `vault`, and two checkers that hold under any number of faults.
//
//   No last copy is removed   A fault may destroy any row. A census of all disks just after it shows which
//                             rows have survived, and these must all be there just before the next fault.
//   Status is true            When every node reports "ok", all replicas are equal and have those rows.
//
// Each row is written once, and deleted at most once.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/year/census.h"
#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class Vault {
 public:
  static constexpr char kTable[] = "vault";

  explicit Vault(World& world) : world_(world) {}

  Task<void> Create(absl::Duration grace);
  data::TableId id() const { return table_; }

  // These send their statements side by side. Some rows get timestamps of years ago.
  Task<void> Insert(int rows, bool with_ttl = false);
  Task<void> Delete(int rows);
  // Writes deleted rows again with their first timestamps. Either outcome is right, if the replicas agree.
  Task<void> WriteDeletedRowsAgain();

  // Calls `fault` between two censuses. It changes the disks of `victims`, and those of `lost` count no more.
  Task<void> Suffer(cluster::Metadata::Ptr metadata, NodeSet victims, NodeSet lost,
                    std::function<void()> fault);
  // No node can know the time, so values may expire early. Returns the rows that have a TTL.
  std::set<int64_t> ForgetRowsWithTtl();

  // Returns an error unless all nodes report "ok". Otherwise it checks the replicas. No write is in flight.
  Task<absl::Status> CheckIfOk();

 private:
  struct Row {
    int64_t partition = 0;
    Micros timestamp = 0;
    bool expires = false;
    RequestPtr request;  // the last one
  };
  using Rows = std::set<int64_t>;
  using Disks = std::map<int, Census>;

  Task<void> Write(int64_t number, bool again);
  Task<void> Erase(int64_t number);
  Census CensusOf(int n);
  Rows LiveRows(const std::vector<data::Partition>& partitions);
  Task<std::map<int, Rows>> Count(Disks disks, bool intact_files_only);
  std::vector<int> KeepersOf(const cluster::Metadata& metadata, const ring::ClusterState& state,
                             int64_t number);
  Task<absl::Status> AskForStatus();
  void Fail(const std::string& what, int64_t number, const std::map<int, Rows>& nodes);

  World& world_;
  data::Schema::Ptr schema_;
  data::TableId table_;
  std::map<int64_t, Row> rows_;
  Rows kept_;     // These are acknowledged and not deleted, and no fault has taken their last copy.
  Rows settled_;  // These were on all replicas at the last check.
  Rows deleted_;  // These were deleted, and a replica without any loss has the deletion.
  NodeSet struck_ = 0;                     // since the last check
  cluster::Metadata::Ptr metadata_at_ok_;  // when all nodes last reported ok
};

}  // namespace tholos::sim::year
