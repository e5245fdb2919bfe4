// For tests: nodes with a replicated log each, over the simulated network and disk.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/metrics.h"
#include "base/sim/sim_node.h"
#include "base/sim/simulation.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/raft/replicated_log.h"
#include "rpc/sim_network.h"
#include "rpc/sim_transport.h"

namespace tholos::cluster::raft {

// Keeps all entries.
class TestingMachine final : public StateMachine {
 public:
  void Apply(uint64_t index, std::string_view entry) override {
    THOLOS_CHECK(index == entries.size() + 1) << index << " after " << entries.size();
    entries.emplace_back(entry);
    if (on_change) on_change(entries);
  }
  std::string Snapshot() const override {
    std::string out;
    for (const std::string& entry : entries) base::PutBytes(&out, entry);
    return out;
  }
  absl::Status Restore(uint64_t index, std::string_view snapshot) override {
    ++restored;
    entries.clear();
    base::Reader reader(snapshot);
    while (reader.ok() && reader.remaining() > 0) entries.emplace_back(reader.Bytes());
    THOLOS_CHECK(reader.ok() && entries.size() == index) << index << ", has " << entries.size();
    if (on_change) on_change(entries);
    return absl::OkStatus();
  }
  void Reset() override { entries.clear(); }

  std::vector<std::string> entries;  // by index - 1
  int restored = 0;
  // Called with all entries whenever there are new ones.
  std::function<void(const std::vector<std::string>&)> on_change;
};

class TestingLogs {
 public:
  struct Process {
    Process(TestingLogs& cluster, base::sim::SimNode& node, int n, base::Endpoint address)
        : cluster(cluster),
          node(node),
          n(n),
          transport(cluster.network, node, std::move(address)) {}

    base::Task<absl::Status> Start() {
      LogOptions options{.directory = "/data", .self = Id(n)};
      options.entries_kept = cluster.entries_kept;
      options.faults = cluster.faults;
      LogDeps deps{node.random(),
                   node.files(),
                   node.log(),
                   metrics,
                   transport,
                   [this](const NodeId& id) { return cluster.AddressOf(id); },
                   [this](const NodeId& id) { return cluster.IsAlive(id); }};
      THOLOS_CO_ASSIGN_OR_RETURN(log, co_await ReplicatedLog::Open(options, deps, machine));
      applied_at_start = log->applied();
      log->RegisterHandlers();
      THOLOS_CO_RETURN_IF_ERROR(co_await transport.Start());
      log->Start();
      co_return absl::OkStatus();
    }
    base::Task<void> Stop() {
      if (log != nullptr) co_await log->Stop();
      co_await transport.Stop();
    }
    base::Deadline In(absl::Duration span) const {
      return base::Loop::Current().clock().Now() + span;
    }

    TestingLogs& cluster;
    base::sim::SimNode& node;
    const int n;
    base::Metrics metrics;
    TestingMachine machine;
    uint64_t applied_at_start = 0;
    std::optional<absl::Status> started;
    rpc::SimTransport transport;
    std::unique_ptr<ReplicatedLog> log;
  };

  explicit TestingLogs(uint64_t seed) : simulation({.seed = seed}), network(simulation) {}

  static NodeId Id(int n) {
    NodeId id;
    id.bytes[15] = static_cast<uint8_t>(n);
    return id;
  }
  static std::vector<NodeId> Ids(std::vector<int> numbers) {
    std::vector<NodeId> ids;
    for (const int n : numbers) ids.push_back(Id(n));
    return ids;
  }
  static LogId Log(int n = 1) {
    LogId id;
    id.bytes[0] = static_cast<uint8_t>(n);
    return id;
  }
  static std::string Name(int n) { return base::StrCat("n", n); }

  std::optional<base::Endpoint> AddressOf(const NodeId& id) const {
    const auto it = addresses.find(id.bytes[15]);
    if (it == addresses.end()) return std::nullopt;
    return it->second;
  }
  // What a failure detector would say in time.
  bool IsAlive(const NodeId& id) const {
    const int n = id.bytes[15];
    return processes.contains(n) && !cut_off.contains(n);
  }

  base::sim::SimNode& Node(int n) {
    base::sim::SimNode* node = simulation.FindNode(Name(n));
    return node != nullptr ? *node : simulation.AddNode(Name(n), {.shards = 1});
  }
  Process& Boot(int n) { return Boot(n, {Name(n), 7000}); }
  Process& Boot(int n, base::Endpoint address) {
    base::sim::SimNode& node = Node(n);
    node.Boot();
    addresses[n] = address;
    Process& process = node.Own(std::make_unique<Process>(*this, node, n, std::move(address)));
    processes[n] = &process;
    if (on_boot) on_boot(process);
    node.Spawn(RunStart(&process));
    return process;
  }
  // All of them, with a log of these voters.
  void BootAll(int nodes, std::vector<int> voters) {
    for (int n = 1; n <= nodes; ++n) Boot(n);
    for (const int n : voters) {
      THOLOS_CHECK_OK(Run(n, FoundOn(processes.at(n), Log(), Ids(voters))));
    }
  }
  void Kill(int n, bool power_loss = false) {
    processes.erase(n);
    if (!Node(n).running()) return;
    power_loss ? Node(n).PowerLoss() : Node(n).Kill();
  }
  void Stop(int n) {
    Run(n, processes.at(n)->Stop());
    processes.erase(n);
    Node(n).Shutdown();
  }
  void Isolate(int n) {
    cut_off.insert(n);
    network.Isolate(Name(n));
  }
  void Heal() {
    cut_off.clear();
    network.HealAll();
  }
  Process& operator[](int n) { return *processes.at(n); }

  // Runs `task` on node n and the simulation until it has ended.
  template <typename T>
  T Run(int n, base::Task<T> task, absl::Duration max = absl::Minutes(2)) {
    const auto result = std::make_shared<std::optional<T>>();
    Node(n).Spawn(Await(std::move(task), result));
    simulation.RunUntil([&] { return result->has_value(); }, max);
    THOLOS_CHECK(result->has_value()) << "a task on node " << n << " did not end";
    return *std::move(*result);
  }
  void Run(int n, base::Task<void> task) { Run(n, Always(std::move(task))); }

  absl::StatusOr<uint64_t> Propose(int n, std::string entry,
                                   absl::Duration timeout = absl::Seconds(10)) {
    return Run(n, ProposeOn(processes.at(n), std::move(entry), timeout));
  }
  absl::Status Read(int n, absl::Duration timeout = absl::Seconds(10)) {
    return Run(n, ReadOn(processes.at(n), timeout));
  }
  absl::Status Step(int n, std::vector<int> wanted, absl::Duration timeout = absl::Seconds(10)) {
    return Run(n, StepOn(processes.at(n), Ids(std::move(wanted)), timeout));
  }
  absl::Status CatchUp(int n, uint64_t index, int from,
                       absl::Duration timeout = absl::Seconds(10)) {
    return Run(n, CatchUpOn(processes.at(n), index, addresses.at(from), timeout));
  }

  // Who leads, and is followed by a majority; 0 if nobody does.
  int Leader() const {
    for (const auto& [n, process] : processes) {
      if (process->log != nullptr && process->log->is_leader() &&
          process->log->raft().has_begun()) {
        return n;
      }
    }
    return 0;
  }
  int WaitForLeader(absl::Duration max = absl::Minutes(1)) {
    simulation.RunUntil([&] { return Leader() != 0; }, max);
    return Leader();
  }

  static base::Task<absl::StatusOr<uint64_t>> ProposeOn(Process* process, std::string entry,
                                                        absl::Duration timeout) {
    co_return co_await process->log->Propose(std::move(entry), process->In(timeout));
  }
  static base::Task<absl::Status> ReadOn(Process* process, absl::Duration timeout) {
    co_return co_await process->log->ReadBarrier(process->In(timeout));
  }
  static base::Task<absl::Status> StepOn(Process* process, std::vector<NodeId> wanted,
                                         absl::Duration timeout) {
    co_return co_await process->log->StepVotersTowards(std::move(wanted), process->In(timeout));
  }
  static base::Task<absl::Status> CatchUpOn(Process* process, uint64_t index, base::Endpoint from,
                                            absl::Duration timeout) {
    co_return co_await process->log->CatchUp(index, std::move(from), process->In(timeout));
  }
  // When it has started.
  static base::Task<absl::Status> FoundOn(Process* process, LogId id, std::vector<NodeId> voters) {
    while (!process->started.has_value()) co_await base::SleepFor(absl::Milliseconds(1));
    co_return co_await process->log->Found(id, std::move(voters));
  }

  uint64_t entries_kept = 1000;
  base::SeededBugs faults;
  // Called for each new process, before it starts.
  std::function<void(Process&)> on_boot;
  base::sim::Simulation simulation;
  std::map<int, base::Endpoint> addresses;
  std::set<int> cut_off;
  std::map<int, Process*> processes;
  rpc::SimNetwork network;  // ends all processes when it goes

 private:
  static base::Task<void> RunStart(Process* process) {
    process->started = co_await process->Start();
  }
  static base::Task<bool> Always(base::Task<void> task) {
    co_await std::move(task);
    co_return true;
  }
  template <typename T>
  static base::Task<void> Await(base::Task<T> task, std::shared_ptr<std::optional<T>> result) {
    *result = co_await std::move(task);
  }
};

}  // namespace tholos::cluster::raft
