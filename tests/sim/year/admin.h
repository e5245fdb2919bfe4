// The operator's commands. Each runs the function that the admin service runs for it, without
// gRPC in between. Nodes are named by their machines.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class Admin {
 public:
  explicit Admin(World& world) : world_(world) {}

  // These ask any node that serves.
  Task<absl::Status> Decommission(int n);
  Task<absl::Status> Remove(int n, bool force);
  // Without a node it cancels the whole change.
  Task<absl::Status> Cancel(std::optional<int> n);
  // Gives the node random tokens in place of most of its own.
  Task<absl::Status> Move(int n);
  Task<absl::Status> Rebuild(int n);
  Task<absl::Status> Balance();
  Task<absl::Status> Weigh(int n, double weight);
  // For the whole cluster. An empty value resets it.
  Task<absl::Status> StoreSetting(std::string name, std::string value);
  // Returns when the node has applied all that the metadata log had committed.
  Task<absl::Status> ReadBarrier(int n);
  Task<absl::Status> TakeOverMetadataLog(int n);

  // OK if all other nodes count, and the keyspace would keep its QUORUM.
  Task<absl::Status> CanStop(int n, std::string keyspace);
  // OK if the node has got the lease for its own stop.
  Task<absl::Status> ReserveStop(int n, uint32_t seconds);
  Task<absl::Status> ReleaseStop(int n);
  Task<absl::Status> HoldUpgrade(int n);
  Task<absl::Status> FinalizeUpgrade(int n);

  // Repairs one table over the whole ring.
  Task<absl::Status> Repair(std::string table);
  Task<absl::Status> PauseRepair(int n, bool paused);
  // Checks and heals all tables of the keyspace on one node. `discard` gives up lost rows, in all keyspaces.
  Task<absl::Status> Scrub(int n, bool discard = false);
  // OK if no node lacks data, and every range of the keyspace had a pass that began after `since`.
  Task<absl::Status> CheckRepaired(Micros since);
  // Takes the ranges off the nodes' lists that have lacked writes since before that time.
  Task<void> ClearRepairNeeds(Micros before);
  // Whether some node lists a range of that one as needing repair.
  Task<bool> IsListedForRepair(int n);

  Task<absl::Status> Flush(int n);
  Task<absl::Status> Compact(int n);
  Task<absl::Status> Snapshot(int n, std::string table, std::string name);
  Task<absl::Status> Restore(int n, std::string table, std::string name);
  Task<absl::Status> RemoveSnapshot(int n, std::string table, std::string name);
  Task<absl::Status> SetAutoCompaction(int n, bool enabled);
  Task<absl::Status> SetStreamLimits(int n, uint64_t bytes_per_second);
  Task<absl::Status> SetTraceProbability(int n, double probability);
  // These two only begin the work.
  Task<absl::Status> CountEncryptedFiles(int n);
  Task<absl::Status> Reencrypt(int n);
  // One poll of the keyspace's purge. `id` is 0 before it begins, and again when it is complete.
  Task<absl::Status> Purge(int n, std::shared_ptr<int64_t> id);
  // Returns when the process waits to be stopped.
  Task<absl::Status> Drain(int n);

 private:
  struct RingCommand;
  using TableCommand = std::function<Task<absl::Status>(storage::Engine&, data::TableId)>;

  Task<absl::Status> ChangeRing(RingCommand command);
  Task<absl::Status> Run(int n, std::string name, World::Command command);
  Task<absl::Status> RunOnTable(int n, std::string name, std::string table, TableCommand command);

  World& world_;
};

}  // namespace tholos::sim::year
