#include "storage/disk/disk_space.h"

#include <algorithm>
#include <array>

namespace tholos::storage {
namespace {

constexpr int64_t kDiskUnits = 256;
// The default strategy writes SSTables of up to 1.4 GiB.
constexpr int64_t kDiskUnitMax = int64_t{2} << 30;
constexpr int64_t kCompactionUnits = 8;
constexpr int64_t kReserveUnits = 14;
// By DiskUse.
constexpr std::array<int64_t, 9> kUnitsLeft = {
    0, 0, 1, 1 + kCompactionUnits, 11, 12, 13, kReserveUnits, 2 * kReserveUnits};

}  // namespace

int64_t DiskSpace::Unit() const {
  return std::max(unit_min, std::min((free + reserve_file + stored) / kDiskUnits, kDiskUnitMax));
}

int64_t DiskSpace::Room(DiskUse use) const {
  const int64_t available = free + reserve_file;
  if (use == DiskUse::kState) return available;
  if (use == DiskUse::kFlush) return available - (Unit() / 2);
  const int64_t room = available - unflushed - (kUnitsLeft.at(static_cast<size_t>(use)) * Unit());
  if (use == DiskUse::kCompaction) return room;
  return room + borrowed - std::max<int64_t>(0, reserved - (kCompactionUnits * Unit()));
}

int64_t DiskSpace::LastingRoom() const {
  return std::max<int64_t>(0, CompactionRoomMax() - ((kReserveUnits - 1) * Unit()));
}

bool DiskSpace::Admits(DiskUse use, uint64_t write_bytes) const {
  if (use == DiskUse::kState) return true;
  if (full && use >= DiskUse::kData) return false;
  return Room(use) > std::max<int64_t>(0, (2 * static_cast<int64_t>(write_bytes)) - Unit());
}

// A flush frees commit log segments of about its own size. The step that a compaction is at is not in `borrowed` yet.
DiskSpace DiskSpace::AfterBackgroundWork() const {
  DiskSpace after = *this;
  after.free += freeing + reserved;
  after.stored -= freeing + reserved;
  after.reserved = after.borrowed = after.freeing = 0;
  if (unflushed > Unit()) after.unflushed = 0;
  after.full = after.NextFull();
  return after;
}

double DiskSpace::Backpressure() const {
  if (freeing < Unit()) return 0;
  const double left = static_cast<double>(Room(DiskUse::kData)) / static_cast<double>(TightBelow());
  return std::clamp(1 - left, 0.0, 1.0);
}

int64_t DiskSpace::CompactionRoomMax() const {
  return std::max<int64_t>(0, Room(DiskUse::kCompaction) + borrowed);
}

// Writes need room meanwhile, unless they are refused anyway.
int64_t DiskSpace::CompactionRoom() const {
  const int64_t most = CompactionRoomMax();
  if (full) return most;
  return std::min(most, (kCompactionUnits * Unit()) + (LastingRoom() / 3 * 2));
}

bool DiskSpace::MayReserve(int64_t bytes, bool frees_space) const {
  // Flushes must be compacted also beside merges that take hours.
  if (bytes <= Unit()) return reserved + bytes <= CompactionRoomMax();
  if (awaited) return false;
  if (reserved == 0) return bytes <= CompactionRoomMax();
  return reserved + bytes <= (frees_space ? CompactionRoom() : CompactionRoom() / 4 * 3);
}

// Replaced rows may take two thirds of the room that live rows leave. To free less than 2 %, each byte would be
// written 50 times, so the disk counts as full instead.
std::optional<double> DiskSpace::SpaceBound() const {
  if (!IsShort()) return std::nullopt;

  return std::max(0.02, 2 * static_cast<double>(LastingRoom()) / static_cast<double>(stored + 1));
}

int64_t DiskSpace::LogBytes() const { return std::max(2 * Unit(), Room(DiskUse::kData) / 8); }

// It has the size of the reserve on a disk that holds nothing else. Small differences are left alone.
int64_t DiskSpace::ReserveFileBytes(int64_t unflushed_peak) const {
  const int64_t spare = free - (4 * Unit());
  const int64_t unit =
      std::max(unit_min, std::min(stored / (kDiskUnits - kReserveUnits), kDiskUnitMax));
  const int64_t wanted = (kReserveUnits * unit) + std::min(unflushed_peak, 2 * LogBytes());
  const bool is_near = wanted < reserve_file + unit && reserve_file < wanted + (wanted / 4);
  return spare <= 0 || is_near ? reserve_file : std::min(wanted, reserve_file + spare);
}

}  // namespace tholos::storage
