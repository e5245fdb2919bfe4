#include "node/health/disk_health.h"

#include <algorithm>
#include <set>

#include "base/disk_error.h"
#include "cluster/metadata_log.h"
#include "gossip/gossiper.h"
#include "node/monitor/failure_log.h"
#include "node/node_options.h"
#include "storage/disk/disk_budget.h"
#include "storage/upkeep.h"

namespace tholos::node {

constexpr absl::Duration kDiskTick = absl::Milliseconds(1000 / DiskJudge::kTicksPerSecond);

DiskHealth::DiskHealth(const HealthContext& context, TrialWrite& trial, Readiness& readiness)
    : context_(context),
      trial_(trial),
      readiness_(readiness),
      state_(context.deps.metrics.AddGauge(
          "tholos_disk_state",
          "0: healthy, 1: slow or flushes fail, 2: hanging, 3: failed or rejects writes.")),
      withdrawn_(context.deps.metrics.AddGauge(
          "tholos_node_withdrawn", "1 while the node sends its clients away because of its disk.")),
      sync_microseconds_(context.deps.metrics.AddGauge(
          "tholos_disk_sync_microseconds",
          "The median time of the last five probes of the slowest disk.")) {}

void DiskHealth::Start(base::JobRunner& jobs) {
  jobs.Start({.name = "node.disk_probe", .period = kDiskTick}, &DiskHealth::Tick, this);
}

// A disk that hangs holds up a stop too, and the peers must hear of it.
base::Task<void> DiskHealth::Stop() {
  while (probes_.running() > 0) {
    co_await base::SleepFor(kDiskTick);
    Judge();
  }
  disks_.clear();
}

void DiskHealth::Tick() {
  const NodeOptions& options = context_.options;
  // An embedded node has neither peers nor an operator to report to.
  if (options.host_facts == nullptr && context_.node.cluster()->nodes().size() == 1 &&
      disks_.empty())
    return;
  if (!options.faults.Has("outcomes_ignored")) {
    const storage::DiskSpace space = context_.disk.space();
    outcomes_.Tick({context_.engine.upkeep().OutcomesOfWrites(),
                    context_.failures.refused_connections(), space.full || space.IsTight()});
    if (outcomes_.TrialIsDue()) probes_.SpawnNow(TryWrite());
  }
  Judge();
  if (judge_.WantsRestart() && options.restart != nullptr && !std::exchange(restarts_, true)) {
    context_.deps.log.Warning(
        "storage", "the disk works again, so the node restarts to recover its commit log");
    options.restart();
  }
  if (judge_.ProbeIsDue()) probes_.SpawnNow(Probe());
}

void DiskHealth::Judge() {
  const DiskJudge::Surroundings around = LookAround();
  judge_.Tick(around);
  Report();
  // If most nodes have troubles, clients have no better one to turn to.
  const bool is_unfit = reported_.troubles.any() && 2 * around.untroubled_peers > around.peers;
  readiness_.SetTrouble(is_unfit ? reported_.Describe() : "");
  // The metadata log takes no entries during an attempt, and the successor may be sick too.
  const base::MonotonicTime now = context_.deps.clock.Now();
  if (!reported_.can_write() && around.can_do_without_it() && now >= next_hand_over_) {
    context_.node.metadata().log().HandOver();
    next_hand_over_ = now + absl::Seconds(10);
  }
}

base::Task<void> DiskHealth::FindDisks() {
  std::set<uint64_t> devices;
  for (const char* name : {"", "/commitlog", "/tables", "/metadata", "/hints"}) {
    const std::string directory = context_.options.data_directory + name;
    // If the device is unknown, the probe finds out why.
    const auto device = co_await context_.deps.fs.DeviceOf(directory);
    if (!absl::IsNotFound(device.status()) && (!device.ok() || devices.insert(*device).second))
      disks_.push_back({.path = directory + "/.probe"});
  }
}

base::Task<void> DiskHealth::TryWrite() {
  outcomes_.BeginTrial();
  rejection_ = co_await trial_.Run();
  outcomes_.EndTrial(rejection_.ok());
}

base::Task<void> DiskHealth::Probe() {
  using enum DiskJudge::Outcome;
  judge_.BeginProbe();
  if (disks_.empty()) co_await FindDisks();
  DiskJudge::Outcome worst = kWritten;
  absl::Duration longest;
  for (ProbeFile& disk : disks_) {
    const base::MonotonicTime began = context_.deps.clock.Now();
    if (const auto outcome = co_await WriteTo(disk); outcome != kWritten) worst = outcome;
    longest = std::max(longest, context_.deps.clock.Now() - began);
    if (worst == kError) break;
  }
  judge_.EndProbe(worst, longest);
}

// A disk that is full, or a process without descriptors, is no failure of the disk.
base::Task<DiskJudge::Outcome> DiskHealth::WriteTo(ProbeFile& disk) {
  using enum DiskJudge::Outcome;
  // Zeros could become a hole.
  alignas(base::File::kBlockBytes) static constexpr char kBlock[base::File::kBlockBytes] = "probe";
  base::FileSystem& fs = context_.deps.fs;
  culprit_ = "probing " + disk.path;
  absl::Status status;
  if (disk.file == nullptr) {
    auto opened = co_await fs.Open(disk.path, base::OpenMode::kOpenOrCreate);
    status = opened.status();
    if (!opened.ok() && !disk.has_failed && !base::IsDiskError(status)) co_return kNotTried;
    if (opened.ok()) {
      disk.file = *std::move(opened);
      status = co_await fs.Remove(disk.path);
    }
  }
  if (status.ok()) status = co_await disk.file->WriteDurably(0, {kBlock, sizeof(kBlock)});
  disk.has_failed = !status.ok() && !absl::IsResourceExhausted(status);
  culprit_ = std::string(status.message());
  if (status.ok()) co_return kWritten;
  disk.file.reset();
  co_return disk.has_failed ? kError : kNotTried;
}

DiskJudge::Surroundings DiskHealth::LookAround() const {
  const ClusterMember& node = context_.node;
  const ring::ClusterState::Ptr state = node.cluster();
  const ring::DatacenterId own = state->DatacenterOf(node.id());
  DiskJudge::Surroundings around;
  std::vector<absl::Duration> times;
  for (const bool everywhere : {false, true}) {
    around = {.log_has_failed = context_.disk.log_has_failed(), .troubles = outcomes_.troubles()};
    times.clear();
    for (const auto& [id, peer] : state->nodes()) {
      if (id == node.id() || peer.status == ring::NodeStatus::kJoining ||
          (!everywhere && state->DatacenterOf(id) != own))
        continue;
      ++around.peers;
      if (!context_.gossiper.IsReachable(id)) continue;
      const gossip::HealthNotice notice = context_.NoticeOf(id);
      around.writing_peers += notice.can_write() ? 1 : 0;
      around.untroubled_peers += notice.can_write() && !notice.troubles.any() ? 1 : 0;
      if (notice.sync_time > absl::ZeroDuration()) times.push_back(notice.sync_time);
    }
    if (around.peers >= 1) break;
  }
  std::ranges::sort(times);
  if (!times.empty()) around.peer_sync_time = times[times.size() / 2];
  if (context_.options.faults.Has("withdraws_with_all_others")) around.writing_peers = around.peers;
  return around;
}

void DiskHealth::Report() {
  if (context_.options.faults.Has("sick_disk_not_reported")) return;
  const gossip::HealthNotice& notice = judge_.notice();
  sync_microseconds_.Set(absl::ToInt64Microseconds(notice.sync_time));
  const bool has_changed = notice.disk != reported_.disk ||
                           notice.withdrawn != reported_.withdrawn ||
                           notice.troubles != reported_.troubles;
  if (!has_changed && std::max(notice.sync_time, reported_.sync_time) <=
                          2 * std::min(notice.sync_time, reported_.sync_time))
    return;
  reported_ = notice;
  context_.gossiper.SetOwn(gossip::StateKey::kHealth, notice.Encode());
  if (!has_changed) return;
  context_.gossiper.AnnounceHealth();
  state_.Set(static_cast<int64_t>(notice.disk));
  withdrawn_.Set(notice.withdrawn ? 1 : 0);
  const std::string text = notice.Describe();
  if (!notice.disk_is_usable() || notice.troubles.any()) {
    std::string cause = notice.disk_is_usable() || notice.troubles.writes_stall ? "" : culprit_;
    if (notice.troubles.rejects_writes) cause = std::string(rejection_.message());
    context_.deps.log.Warning(
        "storage", base::StrCat("this node is sick: ", text, cause.empty() ? "" : "; ", cause));
  } else {
    context_.deps.log.Info(
        "storage", text.empty() ? "this node is healthy again" : "this node reports that " + text);
  }
}

}  // namespace tholos::node
