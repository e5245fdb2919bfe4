// The doctor's checks (docs/reference/doctor.md). A check that cannot run is a finding too.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/shell_word.h"
#include "node/monitor/local_reports.h"

namespace tholos::node::monitor {

// One run of the checks, on shard 0.
struct Examination {
  LocalReports& local;
  HostFacts host;
  base::Deadline deadline;
  ClusterMember& node = local.node();
  const Parts& parts = local.parts();
  ring::ClusterState::Ptr state = node.cluster();
  base::Endpoint self = local.deps().transport.self();
  int64_t now_seconds = local.deps().clock.WallSeconds();
  std::vector<Finding> findings;

  void Add(Finding finding);
  void Add(const data::TableSchema& table, Finding finding);
  void NotChecked(std::string_view what, const absl::Status& why);
  std::set<ring::NodeId> DownMembers() const;
  // The command of the tool, addressed to this node.
  std::string Tool(std::string_view arguments) const;
  // The commands that give this node these settings, each as "key: value".
  std::vector<std::string> Configure(const std::vector<std::string>& settings) const;
  // Restarts a node that is up, and waits until it is safe to stop the next one.
  std::vector<std::string> RollingRestart(const base::Endpoint& address) const;
  std::string AddNodeCommand(std::string_view where) const;
};

// Every node runs these, in this order.
base::Task<void> CheckSymptoms(Examination* exam);
void CheckSwitches(Examination* exam);
base::Task<void> CheckNode(Examination* exam);
base::Task<void> CheckTables(Examination* exam);
base::Task<void> CheckNextStart(Examination* exam);
void ReportMasterKey(Examination* exam);
// Only the coordinator runs these, on what all nodes agree on.
base::Task<void> CheckAvailability(Examination* exam);
void CheckCluster(Examination* exam);
// It removes the findings of ReportMasterKey.
void CompareMasterKeys(Examination* exam, std::vector<Finding>* of_all_nodes);

using base::ShellWord;
std::string CqlCommand(std::string_view statement);
// The command is commented out, so that pasting a finding destroys nothing and fails no request.
std::string Destructive(std::string_view command, std::string_view warning);
std::string OnHost(const base::Endpoint& node, std::string_view command);
// It does nothing to a node that is running.
std::string StartCommand(const base::Endpoint& node);
// It is commented out, as are the results of Configure and RollingRestart.
std::string RestartCommand(const base::Endpoint& node);

}  // namespace tholos::node::monitor
