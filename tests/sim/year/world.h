// The cluster of a year run, and the way in which scripts reach it.
//
// Clients, the operator and the faults are coroutines on one more simulated machine, the driver,
// which never fails. Everything here is for them, and confined to the driver's loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backup/testing/memory_stores.h"
#include "base/async/event.h"
#include "base/async/task.h"
#include "base/uuid.h"
#include "cluster/metadata.h"
#include "encryption/keyring.h"
#include "tests/sim/workloads/workload.h"
#include "tests/sim/world/planner.h"
#include "tests/sim/world/sim_cluster.h"
#include "tests/sim/year/features.h"
#include "tests/sim/year/history.h"
#include "tests/sim/year/links.h"

namespace tholos::node {
class RuntimeSettings;
}

namespace tholos::sim::year {

using base::Task;

inline constexpr char kKeyspace[] = "y";
// What is documented to end must do so within this time.
inline constexpr absl::Duration kLivenessMax = absl::Seconds(120);

// What a run has sent successfully, for the test that nothing is left out.
struct Coverage {
  std::set<std::string> statements;
  std::set<std::string> commands;  // methods of the admin service, and "ChangeRing/ACTION"
  std::string last_command;        // the run ends when this one has been given
  PreparedCounts prepared;
};

struct SendOptions {
  absl::Duration timeout = absl::Seconds(2);
  std::optional<Micros> timestamp;  // the protocol's default timestamp
  std::optional<base::Uuid> request_id;
  uint32_t page_size = 5000;
};

struct Answer {
  absl::Status status;
  std::vector<std::string> columns;
  std::vector<std::vector<std::optional<std::string>>> rows;  // of all pages
  uint64_t epoch = 0;                                         // of the coordinator afterwards
  int pages = 0;
};

class World {
 public:
  World(const RunOptions& options, Coverage* coverage);

  // Runs the script until it ends or there is a violation, and then destroys all coroutines.
  RunReport Run(Task<void> script);

  SimCluster& cluster() { return cluster_; }
  backup::MemoryStores& stores() { return stores_; }
  // The store as the tool sees it.
  std::unique_ptr<backup::Store> OpenStore();
  // All nodes share it. Null without Feature::kEncryption.
  const std::shared_ptr<encryption::Keyring>& keyring() const { return keyring_; }
  void AddMasterKey();
  base::sim::SimNode& driver() { return driver_; }
  Links& links() { return links_; }
  Timeline& timeline() { return timeline_; }
  RunReport& report() { return report_; }
  bool Has(Feature feature) const { return features_.Has(feature); }
  base::SeededBugs faults() const { return faults_; }
  Micros now() { return kNewYear + cluster_.simulation().now().nanos / 1000; }

  Planner& planner() { return planner_; }
  // Each function that draws has its own stream.
  base::RandomStream& random(Actor actor = Actor()) { return planner_.StreamOf(actor); }
  bool Chance(double probability, Actor actor = Actor()) {
    return random(actor).Chance(probability);
  }
  // The feature is on, and chance wants it this time.
  bool Sometimes(Feature feature, double probability, Actor actor = Actor()) {
    return Chance(probability, actor) && Has(feature);
  }
  absl::Duration Millis(int64_t least, int64_t most, Actor actor = Actor()) {
    return absl::Milliseconds(random(actor).Between(least, most));
  }
  template <typename T>
  T Pick(const std::vector<T>& choices, Actor actor = Actor()) {
    return choices[random(actor).Below(choices.size())];
  }
  std::vector<int> Shuffled(std::vector<int> nodes, Actor actor = Actor()) {
    return Shuffled(std::move(nodes), random(actor));
  }
  static std::vector<int> Shuffled(std::vector<int> nodes, base::RandomStream& random);
  // A positive number that no other call returns.
  int64_t NextValue() { return ++last_value_; }

  // Adds a line to the story of the run, which a violation prints.
  void Note(const std::string& what);
  void NoteCommand(const std::string& name);
  // The first one ends the run.
  void Violation(const std::string& what);

  void Spawn(Task<void> task);
  // Tries every `pause` until `attempt` returns OK. After kLivenessMax that is a violation, and
  // the task never returns.
  Task<void> Insist(std::string what, std::function<Task<absl::Status>()> attempt,
                    absl::Duration pause = absl::Milliseconds(300));
  Task<void> Await(std::string what, std::function<bool()> condition);
  // Returns whether the condition held within that time.
  Task<bool> Within(absl::Duration time, std::function<bool()> condition);

  // Calls `step` again and again with pauses of up to `pause_max`, except while clients are paused.
  void StartClient(std::function<Task<void>()> step, absl::Duration pause_max);
  // Returns when no step of a client is under way.
  Task<void> PauseClients();
  void ResumeClients() { clients_run_.Set(); }

  // The nodes that serve and are neither frozen nor being drained.
  std::vector<int> Serving();
  // One of them; if there is none, a node that will refuse.
  int AnyNode(Actor actor = Actor());
  // Returns when node n has no request left. It gets no more until it restarts.
  Task<void> CloseToClients(int n);
  // From its next start on, machine n has the setting replace_forced, or not.
  void SetReplaceForced(int n, bool forced) {
    replace_forced_ = forced ? replace_forced_ | Only(n) : replace_forced_ & ~Only(n);
  }
  // From their next start on, the nodes know the newest format level.
  void InstallNewRelease() { has_old_release_ = false; }
  // From their next start on, all nodes repair by themselves.
  void UseHavocSettings(bool hints) {
    havoc_ = true;
    hints_ = hints;
  }
  // Those of the process that runs on machine n. Only its shard 0 may use them.
  node::RuntimeSettings& settings(int n) { return *settings_.at(n); }
  // The newest metadata that a serving node has.
  cluster::Metadata::Ptr Metadata();
  std::optional<ring::NodeId> IdOf(int n);
  // The machines that hold a partition of the keyspace, whose key is a bigint.
  std::vector<int> ReplicasOf(int64_t partition);
  // No ring change is under way or waits, all members are up, and all have the same epoch.
  bool AtRest();

  RequestPtr NewRequest(int n, Level level, std::string text);
  // Sends the request, reads all pages and records the outcome in it. A request that is sent again
  // stays unknown once an attempt was.
  Task<Answer> Send(RequestPtr request, SendOptions options = {});
  // Sends a statement through any node until it succeeds.
  Task<Answer> Execute(std::string text);
  // Runs `command` on shard 0 of node n. kUnavailable: the node does not serve, or died.
  using Command = std::function<Task<absl::Status>(node::Node&)>;
  Task<absl::Status> Call(int n, Command command);

  struct Page {
    absl::StatusOr<cql::QueryResult> result;
    uint64_t epoch = 0;
  };
  // For clients that keep their own history.
  Task<Page> SendPage(int n, std::string text, cql::QueryOptions options, absl::Duration timeout);

 private:
  ClusterOptions MakeClusterOptions(const RunOptions& options);
  void AttachSettings(int n, node::NodeOptions& options);
  Task<void> RunScript(Task<void> script);
  Task<void> RunClient(std::function<Task<void>()> step, absl::Duration pause_max);

  uint64_t EpochOf(int n);
  bool IsOpen(int n);
  std::string DescribeCluster();

  Planner planner_;
  const Features features_;
  const base::SeededBugs faults_;
  const bool print_history_;
  Coverage* const coverage_;
  NodeSet replace_forced_ = 0;
  bool has_old_release_ = Has(Feature::kUpgrade);
  bool havoc_ = false;
  bool hints_ = true;
  backup::MemoryStores stores_;
  std::vector<std::string> master_keys_;
  std::shared_ptr<encryption::Keyring> keyring_;
  std::unique_ptr<backup::Stores> stores_of_tool_;
  PreparedCounts prepared_;
  std::map<int, std::shared_ptr<node::RuntimeSettings>> settings_;
  SimCluster cluster_;
  Links links_;
  base::sim::SimNode& driver_;
  Timeline timeline_;
  RunReport report_;
  std::vector<std::string> story_;
  std::vector<int> requests_open_;             // by machine
  std::vector<uint64_t> closed_incarnations_;  // by machine
  base::Event clients_run_;
  int clients_busy_ = 0;
  int64_t last_value_ = 0;
  bool over_ = false;
};

}  // namespace tholos::sim::year
