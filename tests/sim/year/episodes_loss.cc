// Episodes in which a node loses data that it has acknowledged, and the check that repair leaves no difference.
#include <map>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/system_schema.h"
#include "rpc/verbs/datacenters.h"
#include "rpc/verbs/read_many.h"
#include "rpc/verbs/repair.h"
#include "tests/sim/year/disks.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {
namespace {

// What a node has of a table, without tombstones and expired values.
using LiveData = std::map<data::DecoratedKey, data::Partition>;

Task<absl::Status> ReadLiveData(node::Node& node, data::TableId table, int64_t now_seconds,
                                LiveData* live) {
  constexpr data::Timestamp kAny = std::numeric_limits<data::Timestamp>::max();
  auto result = co_await node.engine().Read(
      {.table = table, .row_limit = 1 << 30, .bytes_limit = 1 << 30, .now_seconds = now_seconds},
      base::Deadline::Infinite());
  if (!result.ok()) co_return result.status();
  for (data::Partition& partition : result->partitions) {
    data::Partition kept{.key = partition.key};
    if (partition.static_row.has_value() &&
        data::PurgeRow(&*partition.static_row, now_seconds + 2, kAny))
      kept.static_row = partition.static_row;
    for (data::Row& row : partition.rows)
      if (data::PurgeRow(&row, now_seconds + 2, kAny)) kept.rows.push_back(std::move(row));
    if (!kept.IsEmpty()) live->emplace(partition.key, std::move(kept));
  }
  co_return absl::OkStatus();
}

Task<absl::Status> CheckBatchlogIsEmpty(int64_t now_seconds, node::Node& node) {
  LiveData batches;
  THOLOS_CO_RETURN_IF_ERROR(
      co_await ReadLiveData(node, coordinator::BatchesTable().id, now_seconds, &batches));
  co_return batches.empty() ? absl::OkStatus() : absl::UnavailableError("the batchlog has some");
}

}  // namespace

Task<void> Year::BeginLoss(int n) {
  co_await world_.PauseClients();
  co_await AwaitRest();
  if (!world_.Has(Feature::kLoseUnrepaired)) co_await RepairAll();
  // Writes that timed out may still arrive, and their progress mark takes half a second more.
  co_await base::SleepFor(absl::Seconds(3));
  const bool has_only_acceptor =
      world_.cluster().datacenter(n) == 0 && Replication::Of(world_).HasOneReplicaIn(0);
  if (!world_.Has(Feature::kPaxosAfterLoss)) banks_.Retire();
  if (!world_.Has(Feature::kPaxosAfterLoss) || has_only_acceptor)
    locks_.RetireKeys(/*local_only=*/world_.Has(Feature::kPaxosAfterLoss));
  world_.timeline().damages.push_back({world_.now(), kNever});
  ++world_.report().faults;
  co_await storm_.Kill(n, false);
}

Task<void> Year::EndLoss() {
  co_await world_.PauseClients();
  co_await world_.Insist("the restoring of lost data", [this] { return admin_.CheckRepaired(0); });
  if (Overlaps(world_.timeline().ring_changes, world_.now(), world_.now()))
    co_await AwaitEndOfRingChange();
  world_.timeline().damages.back().ended = world_.now();
  if (!world_.Has(Feature::kTrustDamagedNode)) co_await RepairAll();
  co_await Audit();
}

// Peers learn a node's progress only twice a second, so this node leads counters again as if it had lost nothing.
Task<void> Year::RollBackUnnoticed(int n) {
  SimCluster& cluster = world_.cluster();
  base::sim::DiskImage& disk = cluster.machine(n).files().image();
  co_await world_.PauseClients();
  co_await AwaitRest();
  co_await RepairAll();
  co_await base::SleepFor(absl::Seconds(3));
  const DirectoryCopy copy = CopyDirectory(disk, cluster.DataDirectory(n));
  co_await tables_.IncrementOnAllReplicas(n);
  world_.timeline().damages.push_back({world_.now(), kNever});
  ++world_.report().faults;
  co_await storm_.Kill(n, false);
  world_.Note(base::StrCat("n", n, " is rolled back by its last increments"));
  ReplaceDirectory(disk, cluster.DataDirectory(n), copy);
  storm_.BootIfDown(n);
  co_await AwaitRest();
  co_await tables_.IncrementOnAllReplicas(n);
  co_await RepairAll();
  co_await EndLoss();
}

// The node must not count for any quorum until it has everything again. In particular, it must not
// erase counter increments when it leads again, nor bring back rows whose tombstones are purged.
Task<void> Year::LoseRecentWrites(bool rollback) {
  using enum Feature;
  SimCluster& cluster = world_.cluster();
  if (Replication::Of(world_).total() < 2) co_return;
  const int n = world_.AnyNode();
  if (rollback && world_.Has(kQuickRollback) && world_.Has(kCounters))
    co_return co_await RollBackUnnoticed(n);
  base::sim::DiskImage& disk = cluster.machine(n).files().image();
  const auto count = [this, n]() -> Task<void> {
    for (int i = 0; i < 6 && world_.Has(kCounters); ++i) co_await tables_.Increment(n);
  };
  co_await count();
  if (world_.Chance(0.5)) (void)co_await admin_.Flush(n);
  const DirectoryCopy copy =
      rollback ? CopyDirectory(disk, cluster.DataDirectory(n)) : DirectoryCopy();
  if (rollback && world_.Has(kOldCopy)) {
    for (int i = 0; i < 12; ++i) co_await tables_.DeleteFromLedger();
    co_await Purge();
  }
  Rules rules = world_.Has(kLoseUnrepaired) ? DisturbWrites() : Rules();
  co_await count();
  co_await base::SleepFor(world_.Millis(200, 1500));
  rules.clear();
  co_await BeginLoss(n);
  world_.Note(
      base::StrCat("n", n, rollback ? " is rolled back" : " loses the tail of its commit log"));
  if (rollback) ReplaceDirectory(disk, cluster.DataDirectory(n), copy);
  if (!rollback) CutCommitLog(disk, cluster.DataDirectory(n), world_.random());
  // The node stays incomplete for a while, and requests meet it.
  Links::Handle slow =
      world_.links().Add({.verbs = {rpc::kRepairVerb}, .delay = world_.Millis(0, 150)});
  const size_t errors = cluster.errors().size();
  storm_.BootIfDown(n);
  co_await world_.Await("a start or its refusal",
                        [&] { return cluster.serving(n) || cluster.errors().size() > errors; });
  if (!rollback && !cluster.serving(n)) {
    co_await storm_.Kill(n, false);
    world_.Note(base::StrCat("n", n, " starts without its commit log"));
    RemoveCommitLog(disk, cluster.DataDirectory(n));
    storm_.BootIfDown(n);
  }
  if (world_.Chance(0.5)) world_.ResumeClients();
  co_await AwaitRest();
  if (world_.Sometimes(kOverlap, 0.6)) co_await BeginFurtherChange(/*may_leave=*/true);
  co_await count();
  world_.ResumeClients();
  co_await base::SleepFor(absl::Seconds(2));
  slow.reset();
  co_await EndLoss();
}

// Reads and compactions find most damage. The operator's scrub finds the rest.
Task<void> Year::DamageFile() {
  SimCluster& cluster = world_.cluster();
  if (Replication::Of(world_).total() < 2) co_return;
  const int n = world_.AnyNode();
  Rules rules = world_.Has(Feature::kLoseUnrepaired) ? DisturbWrites() : Rules();
  ledger_burst_ = true;
  co_await base::SleepFor(absl::Seconds(2));
  ledger_burst_ = false;
  rules.clear();
  (void)co_await admin_.Flush(n);
  co_await BeginLoss(n);
  world_.Note(base::StrCat("n", n, " has damage in ",
                           DamageSSTables(cluster.machine(n).files().image(),
                                          cluster.DataDirectory(n), kKeyspace, world_.random())));
  storm_.BootIfDown(n);
  co_await AwaitRest();
  world_.ResumeClients();
  if (world_.Sometimes(Feature::kOverlap, 0.6)) co_await BeginFurtherChange(/*may_leave=*/true);
  co_await base::SleepFor(absl::Seconds(3));
  co_await world_.PauseClients();
  const auto scrub = [&]() -> Task<absl::Status> {
    co_return cluster.in_use(n) ? co_await admin_.Scrub(n) : absl::OkStatus();
  };
  co_await world_.Insist("a scrub", scrub);
  co_await EndLoss();
}

Task<void> Year::CheckReplicasBecomeEqual() {
  co_await world_.PauseClients();
  // A hint that arrives after the pass would be a new write. So would a fold of counter shards, which
  // begins with a read of all replicas, and the replay of a batch, which reaches its own node without a message.
  const Links::Handle hints =
      world_.links().Add({.verbs = {rpc::Verb::kHint, rpc::kRelayHintsVerb}});
  for (const int n : world_.Serving()) {
    co_await world_.Insist("the replay of all logged batches", [this, n] {
      return world_.Call(n, std::bind_front(CheckBatchlogIsEmpty, world_.now() / kSecond));
    });
  }
  const Links::Handle held =
      world_.links().Add({.verbs = {rpc::Verb::kReplayWrite, rpc::Verb::kReadData,
                                    rpc::Verb::kReadDigest, rpc::kReadManyVerb}});
  co_await base::SleepFor(absl::Seconds(2));
  if (world_.Has(Feature::kScheduledRepair)) {
    co_await Leap(absl::Microseconds(kGrace / 2));
    const Micros since = world_.now() - 2 * kSecond;
    co_await world_.Insist("a scheduled pass over every range",
                           [this, since] { return admin_.CheckRepaired(since); });
  } else {
    co_await RepairAll();
  }
  const int64_t now_seconds = world_.now() / kSecond;
  for (const std::string table : {"cells", "ledger", "counters", "locks"}) {
    std::map<int, LiveData> nodes;
    for (const int n : world_.Serving()) {
      const absl::Status read = co_await world_.Call(n, [&](node::Node& node) {
        return ReadLiveData(node, node.cluster()->schema().FindTable(kKeyspace, table)->id,
                            now_seconds, &nodes[n]);
      });
      if (!read.ok())
        world_.Violation(base::StrCat("n", n, " cannot read ", table, ": ", read.ToString()));
    }
    for (const auto& [n, live] : nodes) {
      for (const auto& [key, partition] : live) {
        const std::vector<int> replicas = world_.ReplicasOf(NumberOf(key.key));
        for (const int other :
             std::ranges::count(replicas, n) > 0 ? replicas : std::vector<int>()) {
          const auto there = nodes[other].find(key);
          if (there != nodes[other].end() && there->second == partition) continue;
          world_.Violation(base::StrCat(table, ": partition ", NumberOf(key.key), " differs on n",
                                        n, " and n", other, " after a repair"));
        }
      }
    }
  }
}

}  // namespace tholos::sim::year
