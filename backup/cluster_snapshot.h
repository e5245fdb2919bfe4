// The snapshots of the selected tables on all nodes that are up.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backup/peers.h"

namespace tholos::backup {

class ClusterSnapshot {
 public:
  using Tables = std::vector<std::shared_ptr<const data::TableSchema>>;

  ClusterSnapshot(Context& context, Peers& peers, Job& job, std::string name)
      : context_(context), peers_(peers), job_(job), name_(std::move(name)) {}

  Task<absl::Status> Take(std::vector<std::string> names, bool partial, int64_t expires_micros,
                          bool with_logs = false);

  void LeaveOut(const ring::NodeId& node, const absl::Status& why);

  TokenSet Uncovered(size_t table, const std::set<ring::NodeId>& without = {}) const;

  absl::Status CheckCoverage() const;

  // A node that had a snapshot of that name already keeps it.
  Task<void> Remove(std::vector<std::string> names);

  cluster::Metadata::Ptr metadata;
  Tables tables;
  Tables
      new_tables;  // They were created or truncated after the backup began, so it has them empty.
  std::map<ring::NodeId, SnapshotResult> results;
  std::map<ring::NodeId, absl::Status> absent;
  int64_t began_micros = 0;
  int64_t ended_micros = 0;
  bool may_have_transactions = false;
  // Why a partial backup may have part of a logged batch or of a transaction.
  absl::Status no_cut;

 private:
  absl::Status TooFewReplicas(const data::TableSchema& table) const;

  absl::Status CheckLiveNodes() const;

  // Runs the step on `asked_`, which it sets, and returns their answers.
  Task<absl::StatusOr<std::vector<absl::StatusOr<std::string>>>> TakeAsOneCut(
      SnapshotStep step, std::vector<std::string> names, bool partial);

  // The second round reads the clocks when all nodes have finished (open_transactions.h).
  Task<void> FinishTransactions(bool partial);

  // A clock may have jumped before gossip could tell, so times far from the median do not count.
  void SettleTimes(absl::Duration elapsed);

  // Returns false if a table without a snapshot may have writes from before the backup.
  bool FollowSchema(const Tables& now);

  // The definitions are those from after the snapshots, so that they know every column in the files.
  Task<absl::Status> CatchUpWithNodes(std::vector<std::string> names);

  Context& context_;
  Peers& peers_;
  Job& job_;
  const std::string name_;
  ring::ClusterState::Ptr state_;
  cluster::Metadata::Ptr at_start_;
  std::vector<ring::NodeId> asked_;
  std::map<std::string, std::set<ring::NodeId>> lack_commits_;  // by keyspace
};

}  // namespace tholos::backup
