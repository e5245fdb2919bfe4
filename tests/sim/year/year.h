// A year of a cluster: clients run all the time while the operator goes through a few episodes,
// such as a ring change, a dead machine or a long quiet spell. Each episode ends with the cluster
// at rest and an audit of all tables.
//
//   features.h           what a seed may contain
//   history.h, *_model.h what may be answered; they share no code with the product
//   world.h              the cluster, and how scripts reach it
//   tables.h, locks.h    the clients; also catalog.h
//   admin.h              the operator's commands; also backups.h and intent.h
//   storm.h              background faults; links.h and disks.h have the means
//   drill.h              the recovery drill, with a model of its own
//   vault.h              the checkers of havoc, which hold under any number of faults
//   side_tables.h        counters, transactions and a view in havoc
//   episodes_*.cc        the episodes, with the faults that are aimed at them
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "tests/sim/year/admin.h"
#include "tests/sim/year/backups.h"
#include "tests/sim/year/banks.h"
#include "tests/sim/year/documents.h"
#include "tests/sim/year/intent.h"
#include "tests/sim/year/leaderboards.h"
#include "tests/sim/year/locks.h"
#include "tests/sim/year/replication.h"
#include "tests/sim/year/side_tables.h"
#include "tests/sim/year/storm.h"
#include "tests/sim/year/tables.h"
#include "tests/sim/year/vault.h"
#include "tests/sim/year/watchers.h"
#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class Year {
 public:
  // `coverage` may be null.
  Year(const RunOptions& options, Coverage* coverage)
      : world_(options, coverage),
        admin_(world_),
        tables_(world_),
        locks_(world_),
        backups_(world_, tables_),
        storm_(world_),
        vault_(world_) {}

  RunReport Run() { return world_.Run(Script()); }

 private:
  using Rules = std::vector<Links::Handle>;
  using Begin = std::function<Task<void>()>;
  static constexpr size_t kNodesMax = 7;

  // year.cc
  Task<void> Script();
  Task<void> SetUp();
  Task<void> RunEpisodes();
  void StartClients();
  Task<void> RunEpisode(Feature kind);
  Task<void> Maintain();
  Task<void> ReserveStop();
  Task<void> RotateKeys();
  void CheckKeyStreams();
  // The clients are paused.
  Task<void> CheckAccountsReturnToZero();
  // Returns when the cluster is at rest; it is a violation if it never is.
  Task<void> AwaitRest();
  // Pauses the clients, checks all tables at rest, and resumes the clients.
  Task<void> Audit();
  // No hint is delivered until `stalled_hints_` is reset.
  void StallHints();
  // Loses or delays some of the writes to replicas, if the seed has these features.
  Rules DisturbWrites();
  // The clients are paused and the cluster is at rest.
  Task<void> RepairAll();

  // episodes_ring.cc. An episode does nothing if the cluster is too small or too large for it.
  Task<void> Join();
  Task<void> Decommission();
  Task<void> Move();
  Task<void> ChangeReplication();
  Task<void> Evacuate();
  Task<void> RangesReturn();
  Task<void> LeaveWithHints();
  Task<void> ShrinkToOne();
  // Calls `begin` amid faults, and sees the change to its end. `subject` may be cancelled alone.
  Task<void> ChangeRing(Begin begin, std::optional<int> subject, bool may_cancel = true);
  Task<void> AlterKeyspace(Replication next, bool may_cancel);
  Task<void> SendAlter(Replication next);
  Task<void> BeginDecommission(int n);
  Task<void> CancelSoon(std::optional<int> subject);
  Task<void> HoldBackMetadata();
  Task<void> CutAtSwitch();
  Task<void> OvertakeWrites();
  void RingChangeBegins(bool loses_replicas);
  Task<void> RingChangeEnds();
  Task<void> AwaitEndOfRingChange();
  bool RingIsChanging();
  std::optional<int> SpareMachine(int datacenter, NodeSet taken = 0);
  // Whether enough nodes stay without these.
  bool CanSpare(NodeSet gone);

  // episodes_overlap.cc
  enum class Overlap : uint8_t { kNone, kRestarts, kRingChange, kSickDisk, kRepair, kLongPause };
  Overlap DrawOverlap();
  Task<void> RunOverlap(Overlap overlap);
  Task<void> BeginFurtherChange(bool may_leave);
  Task<void> ChangeRingOverLongPause(Begin begin);

  // episodes_deaths.cc
  struct Dead {
    int machine = 0;
    ring::NodeId id;
  };
  Task<void> DeadNode();
  Task<void> DeathInChange();
  Task<void> SeveralDead();
  Task<void> LostDatacenter();
  Dead Die(int n);
  Task<void> PrepareForLoss();
  Task<void> TakeOverIfVotersAreLost();
  // With `may_force`, the command is given again with force if the change waits.
  Task<void> RemoveDead(Dead dead, bool may_force);
  Task<void> ReplaceDead(Dead dead, int machine, bool may_force);

  // episodes_unattended.cc
  Task<void> UnattendedRemoval();
  Task<void> CutOffTwo();
  Task<void> SetRemoveDeadAfter(std::string value);

  // episodes_upkeep.cc
  Task<void> BadDay();
  Task<void> PaxosCuts();
  Task<void> Purge();
  Task<void> Leap(absl::Duration time);
  Task<void> SnapshotAndDrain();
  Task<void> Upgrade();

  // episodes_loss.cc
  Task<void> LoseRecentWrites(bool rollback);
  Task<void> RollBackUnnoticed(int n);
  Task<void> DamageFile();
  // Pauses the clients, and kills the node when its peers know how far it has come.
  Task<void> BeginLoss(int n);
  Task<void> EndLoss();
  // The clients are paused and the cluster is at rest.
  Task<void> CheckReplicasBecomeEqual();

  // episodes_identity.cc
  Task<void> StartCopies();
  Task<void> StartWithoutDirectory();

  // episodes_sickness.cc
  Task<void> SickNode();
  // All operations that begin before `end` complete at about that time.
  Task<void> HangDisk(int n, Micros end);

  // episodes_havoc.cc
  struct HavocState {
    absl::Duration grace;
    std::map<int, DirectoryCopy> copies;
    std::map<int, absl::Duration> steps;  // of the clocks that are wrong
    NodeSet away = 0;
    NodeSet struck = 0;
    bool has_death = false;
    bool has_ring_change = false;
  };
  Task<void> Havoc();
  Task<void> PrepareHavoc();
  Task<void> WreakHavoc();
  Task<void> WriteInHavoc();
  Task<void> CheckSideTables();
  Task<void> Strike(bool may_roll_back);
  Task<void> BeginAnyRingChange();
  Task<void> StepClocks();
  void CorrectClocks();
  Task<void> FlushSome(double compacting);
  // Stops the node cleanly, or kills it.
  Task<void> StopNode(int n);
  Task<void> ReplaceLostNodes();
  Task<void> Recover();
  Task<void> KeepTableBusy();
  Task<void> LoseRowsSilently();

  World world_;
  Admin admin_;
  Intent intent_{world_, admin_};
  Tables tables_;
  Leaderboards leaderboards_{world_};
  Documents documents_{world_};
  Locks locks_;
  Backups backups_;
  Storm storm_;
  Vault vault_;
  SideTables side_tables_{world_};
  Watchers watchers_{world_, &tables_};
  Banks banks_{world_};
  HavocState havoc_;
  Links::Handle stalled_hints_;
  bool ledger_burst_ = false;  // more clients write to the ledger
  bool tables_stay_ = false;   // no table is emptied
};

}  // namespace tholos::sim::year
