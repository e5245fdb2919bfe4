#include "node/disk_monitor.h"

#include <algorithm>
#include <utility>

#include "base/byte_words.h"
#include "base/strings.h"
#include "node/node_options.h"

namespace tholos::node {
namespace {

using storage::DiskUse;

constexpr absl::Duration kDiskInterval = absl::Seconds(1);

bool DiffersMuch(uint64_t a, uint64_t b) {
  return std::max(a, b) - std::min(a, b) > std::max(a, b) / 64;
}

}  // namespace

DiskMonitor::DiskMonitor(const NodeOptions& options, NodeDeps deps, storage::DiskBudget& disk,
                         gossip::Gossiper& gossiper)
    : directory_(options.data_directory),
      deps_(deps),
      disk_(disk),
      gossiper_(gossiper),
      keeps_reserve_file_(options.keeps_reserve_file),
      full_(deps.metrics.AddGauge("tholos_disk_full",
                                  "1 while the node refuses new data for lack of disk space.")),
      room_bytes_(deps.metrics.AddGauge("tholos_disk_room_bytes",
                                        "Disk space that new data may still take.")),
      reclaimable_bytes_(deps.metrics.AddGauge(
          "tholos_disk_reclaimable_bytes",
          "Estimated bytes of SSTables that cleanup and compaction can free.")),
      reserve_file_bytes_(deps.metrics.AddGauge(
          "tholos_disk_reserve_file_bytes",
          "Size of the file that keeps the node's reserve from other programs.")) {}

void DiskMonitor::Start(base::JobRunner& jobs) {
  jobs.Start({.name = "node.disk_space", .period = kDiskInterval, .at_once = true},
             &DiskMonitor::Run, this);
}

base::Task<absl::Status> DiskMonitor::Run() {
  co_await disk_.Refresh();
  absl::Status reserved;
  if (keeps_reserve_file_)
    reserved = base::Annotated("the disk reserve is not protected from other programs",
                               co_await disk_.MaintainReserveFile());
  if (absl::IsUnimplemented(reserved)) {
    keeps_reserve_file_ = false;
    deps_.log.Warning("storage", base::ToStd(std::exchange(reserved, {}).message()));
  }
  co_await MeasureSnapshots();
  Report();
  co_return reserved.ok() ? measured_ : reserved;
}

// It opens every linked file, so it rests 100 times as long as it took.
base::Task<void> DiskMonitor::MeasureSnapshots() {
  const base::MonotonicTime start = deps_.clock.Now();
  if (!disk_.space().IsShort()) {
    snapshots_ = {};
    measured_ = absl::OkStatus();
  } else if (start >= next_measurement_) {
    const auto measured = co_await storage::MeasureSnapshots(deps_.fs, directory_);
    measured_ = base::Annotated("the size of the snapshots is unknown", measured.status());
    snapshots_ = measured.value_or(storage::SnapshotSpace());
    next_measurement_ = start + (100 * (deps_.clock.Now() - start));
  }
  std::string remark;
  if (snapshots_.own_bytes + snapshots_.shared_bytes > 0) {
    remark = base::StrCat("snapshots hold ",
                          base::ShowBytes(snapshots_.own_bytes + snapshots_.shared_bytes),
                          ", of which the tables still use ",
                          base::ShowBytes(snapshots_.shared_bytes), " (`tholos snapshots`)");
  }
  disk_.SetRemark(std::move(remark));
}

void DiskMonitor::Report() {
  storage::DiskSpace space = disk_.space();
  // Writes wait out a moment without room.
  full_intervals_ = space.full ? std::min(full_intervals_ + 1, 3) : 0;
  space.full =
      space.full && (reported_.full || full_intervals_ == 3 || space.AfterBackgroundWork().full);
  const int64_t room = space.full ? 0 : space.LastingRoom();
  full_.Set(space.full ? 1 : 0);
  room_bytes_.Set(room);
  reclaimable_bytes_.Set(space.reclaimable);
  reserve_file_bytes_.Set(space.reserve_file);
  const cluster::DiskNotice notice{.full = space.full,
                                   .room_bytes = static_cast<uint64_t>(room),
                                   .reclaimable_bytes = static_cast<uint64_t>(space.reclaimable),
                                   .snapshot_bytes = snapshots_.own_bytes + snapshots_.shared_bytes,
                                   .spare_bytes = static_cast<uint64_t>(space.Unit())};
  if (notice.full && !reported_.full)
    deps_.log.Error("storage", base::ToStd(disk_.Refusal(DiskUse::kData).message()));
  if (!notice.full && reported_.full)
    deps_.log.Info("storage", "the disk has space again, and new data is accepted");
  if (notice.full == reported_.full && !DiffersMuch(notice.room_bytes, reported_.room_bytes) &&
      !DiffersMuch(notice.reclaimable_bytes, reported_.reclaimable_bytes) &&
      notice.snapshot_bytes == reported_.snapshot_bytes)
    return;
  reported_ = notice;
  gossiper_.SetOwn(gossip::StateKey::kDisk, notice.Encode());
}

}  // namespace tholos::node
