#include "coordinator/read/read_repair.h"

#include <algorithm>
#include <memory>

#include "base/async/when_all.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/plan_again.h"
#include "coordinator/read/split_update.h"
#include "coordinator/views/build_progress.h"
#include "coordinator/write/write.h"
#include "replica/backdated.h"
#include "replica/expiry_faults.h"
#include "replica/write.h"
#include "rpc/verbs/repair_source.h"

namespace tholos::coordinator {
namespace {

// Held by every task that works on the repair: it may outlive the read.
class Repairing {
 public:
  Repairing(ShardContext& shard, ReadRepair repair)
      : shard_(shard), repair_(std::move(repair)), progress_(repair_.needs) {
    for (const ReplicaPlan::Target& replica : repair_.up_to_date)
      progress_.Already(replica.group, replica.other_group);
    for (const auto& [replica, updates] : repair_.lacking)
      progress_.Asked(replica.group, replica.other_group);
  }

  static base::Task<absl::Status> Run(std::shared_ptr<Repairing> self) {
    ShardContext& shard = self->shard_;
    self->room_ = shard.reads.memory.Take(self->Bytes());
    for (auto& [replica, updates] : self->repair_.lacking) {
      shard.metrics.repaired_partitions.Add(updates.size());
      shard.work.background.Spawn(BringUpToDate(self, replica, std::move(updates)));
    }
    if (self->progress_.verdict() == Verdict::kEnough) co_return absl::OkStatus();
    if (!shard.options.faults.Has("repair_awaits_its_replica")) co_await TrySparesWhileSlow(self);
    co_await self->decided_.WaitUntil(self->repair_.deadline);
    if (self->progress_.verdict() == Verdict::kEnough) co_return absl::OkStatus();
    absl::Status error = self->progress_.Error(self->repair_.level, {.data_present = true});
    if (AnyRefused(self->failed_) &&
        co_await CatchUpWithRefusals(shard.cluster, self->failed_, self->repair_.deadline)) {
      co_return PlanAgain(std::move(error));
    }
    co_return error;
  }

 private:
  // A replica whose disk hangs still reads from memory, so it is the one that lacks recent writes.
  static base::Task<void> TrySparesWhileSlow(std::shared_ptr<Repairing> self) {
    const ShardContext& shard = self->shard_;
    const base::Deadline deadline = self->repair_.deadline;
    absl::Duration patience =
        std::max(shard.options.slow_read_min, 2 * shard.reads.latency.Percentile(90));
    for (size_t left = self->repair_.spares.size(); left > 0; --left, patience *= 2) {
      const base::MonotonicTime now = shard.clock.Now();
      if (co_await self->decided_.WaitUntil(now + std::min(patience, (deadline - now) / 4)))
        co_return;
      for (int group = 0; std::cmp_less(group, self->progress_.groups()); ++group) {
        if (!self->progress_.satisfied(group)) TrySpare(self, group);
      }
    }
  }

  static base::Task<void> BringUpToDate(std::shared_ptr<Repairing> self,
                                        ReplicaPlan::Target replica,
                                        std::vector<data::Partition> updates) {
    absl::Status outcome = co_await self->CheckSources(replica.node, updates);
    if (!outcome.ok()) updates.clear();
    std::vector<base::Task<absl::Status>> writes;
    for (data::Partition& update : updates)
      writes.push_back(self->Write(replica.node, std::move(update)));
    for (const absl::Status& status : co_await base::WhenAll(std::move(writes)))
      outcome.Update(status);
    if (outcome.ok()) {
      self->progress_.Answered(replica.group, replica.other_group);
    } else {
      // The plan is out of date, and a replica that hangs would keep the read from a new one.
      if (EpochOfRefusal(outcome) != 0) self->decided_.Set();
      TrySpare(self, replica.group);
      self->failed_.push_back({replica.node, outcome});
      self->progress_.Failed(outcome, replica.group, replica.other_group);
    }
    if (self->progress_.verdict() != Verdict::kPending) self->decided_.Set();
  }

  // A value of any age may have been deleted and purged, because the grace period may have been shorter than it is now.
  base::Task<absl::Status> CheckSources(ring::NodeId target,
                                        const std::vector<data::Partition>& updates) {
    if (repair_.sources.empty() || shard_.options.faults.Has("repair_source_unchecked"))
      co_return absl::OkStatus();
    std::vector<data::Token> tokens;
    for (const data::Partition& update : updates) {
      bool has_value = false;
      replica::ForEachValue(update, [&has_value](auto...) { has_value = true; });
      if (has_value) tokens.push_back(update.key.token);
    }
    if (tokens.empty()) co_return absl::OkStatus();
    const auto [first, last] = std::ranges::minmax(tokens);
    std::string body = base::StrCat(repair_.table.AsBytes(), target.AsBytes());
    base::PutFixed64(&body, static_cast<uint64_t>(first));
    base::PutFixed64(&body, static_cast<uint64_t>(last));
    std::vector<base::Task<absl::Status>> checks;
    for (const ring::NodeId& source : repair_.sources) {
      if (source == target) continue;
      checks.push_back(source == shard_.options.self
                           ? shard_.replicas.own().CheckRepairSource(repair_.table, first, last,
                                                                     target, repair_.deadline)
                           : shard_.replicas.Ask(source, {rpc::kRepairSourceVerb, first, body},
                                                 {.deadline = repair_.deadline}));
    }
    absl::Status outcome;
    for (const absl::Status& status : co_await base::WhenAll(std::move(checks)))
      outcome.Update(status);
    co_return outcome;
  }

  // Its parts one after the other: a commit log has little more than one of them wait for the disk.
  base::Task<absl::Status> Write(ring::NodeId replica, data::Partition update) {
    for (data::Partition& part :
         SplitUpdate(std::move(update), shard_.options.mutation_bytes_max)) {
      THOLOS_CO_RETURN_IF_ERROR(co_await WriteOne(replica, {repair_.table, std::move(part)}));
    }
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> WriteOne(ring::NodeId replica, data::Mutation mutation) {
    const auto bytes = static_cast<int64_t>(data::ApproximateBytes(mutation.update));
    // The writes to a replica that hangs may hold all of it, so spares get as much again.
    base::Semaphore& memory = shard_.reads.repairs;
    const bool is_spare = std::ranges::none_of(
        repair_.lacking, [&replica](const auto& each) { return each.first.node == replica; });
    base::Semaphore::Units turn;
    if (is_spare && bytes <= memory.capacity() + memory.available()) {
      turn = memory.Overdraw(bytes);
    } else {
      turn = co_await memory.Acquire(bytes);
    }
    if (shard_.options.faults.Has("repairs_never_expire")) replica::ForgetTtls(&mutation.update);
    auto write = std::make_shared<const replica::Write>(replica::Write::Again(mutation));
    mutation = {};
    if (MayLackEntries())
      THOLOS_CO_RETURN_IF_ERROR(co_await shard_.writes.writer.WriteEntriesFor(
          write, {.consistency = QuorumOfRead(), .deadline = repair_.deadline}));
    co_return co_await shard_.replicas.Apply(
        replica, rpc::Verb::kRepairWrite, std::move(write),
        {.deadline = repair_.deadline, .epoch = repair_.epoch, .trace = repair_.trace});
  }

  // A value that is older than a view has no entry until the build has scanned a replica that has it.
  bool MayLackEntries() const {
    const auto views = shard_.cluster.state.Get()->schema().ViewsOf(repair_.table);
    return std::ranges::any_of(views,
                               [](const data::ViewPtr& view) { return IsBuilding(*view); }) &&
           !shard_.options.faults.Has("repairs_lack_entries");
  }

  ConsistencyLevel QuorumOfRead() const {
    using enum ConsistencyLevel;
    const ConsistencyLevel level = repair_.level;
    return level == kLocalQuorum || level == kLocalSerial || level == kAllInDatacenter
               ? kLocalQuorum
               : kQuorum;
  }

  int64_t Bytes() const {
    uint64_t bytes = 0;
    for (const auto& [replica, updates] : repair_.lacking) {
      for (const data::Partition& update : updates) bytes += data::ApproximateBytes(update);
    }
    for (const data::Partition& update : repair_.found) bytes += data::ApproximateBytes(update);
    return static_cast<int64_t>(bytes);
  }

  static void TrySpare(const std::shared_ptr<Repairing>& self, int group) {
    std::vector<ReplicaPlan::Target>& spares = self->repair_.spares;
    const auto spare = std::find_if(spares.begin(), spares.end(),
                                    [group](const auto& target) { return target.group == group; });
    if (self->decided_.is_set() || spare == spares.end()) return;
    const ReplicaPlan::Target replica = *spare;
    spares.erase(spare);
    self->progress_.Asked(group);
    self->shard_.work.background.Spawn(BringUpToDate(self, replica, self->repair_.found));
  }

  ShardContext& shard_;
  ReadRepair repair_;
  ReadMemory::Room room_;
  Progress progress_;
  std::vector<FailedReplica> failed_;
  base::Event decided_;
};

}  // namespace

base::Task<absl::Status> Repair(ShardContext& shard, ReadRepair repair) {
  return Repairing::Run(std::make_shared<Repairing>(shard, std::move(repair)));
}

}  // namespace tholos::coordinator
