#include "storage/disk/disk_budget.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/byte_words.h"
#include "base/check.h"
#include "base/executor.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/directories.h"
#include "storage/disk/budgeted_files.h"

namespace tholos::storage {
namespace {

constexpr std::array<std::string_view, 9> kDiskUseNames = {
    "the node's state",       "a flush",  "a compaction", "deletes", "streamed data", "read repair",
    "Paxos and the batchlog", "new data", "hints"};
constexpr absl::Duration kStreamStarvedFor = absl::Seconds(10);
constexpr absl::Duration kDiskContestedFor = absl::Seconds(20);
// Another program may take what the reserve file releases, so that is little at a time.
constexpr int64_t kReleaseStepMax = 256 << 10;

bool IsAtOrBelow(std::string_view path, std::string_view directory) {
  return path.starts_with(directory) &&
         (path.size() == directory.size() || path[directory.size()] == '/');
}

absl::Status RefusalOfSideDisk(const SideDisk& disk, DiskUse use) {
  return absl::ResourceExhaustedError(base::StrCat("the disk of ", disk.path, " has no space for ",
                                                   kDiskUseNames.at(static_cast<size_t>(use)), ": ",
                                                   base::ShowBytes(disk.free), " are free"));
}

}  // namespace

DiskBudget::DiskBudget(Options options, base::FileSystem& fs, const base::Clock& clock)
    : options_(std::move(options)), fs_(fs), clock_(clock) {
  for (size_t use = 0; use < kDiskUseNames.size(); ++use)
    views_.push_back(BudgetedFileSystem(fs, *this, static_cast<DiskUse>(use)));
  // Two units hold two of the smallest commit log segments for each shard.
  space_.unit_min =
      static_cast<int64_t>(std::max<uint64_t>(options_.commitlog_segment_bytes / 32, 8 << 10)) *
      std::max(1, options_.shards / 4);
}

std::shared_ptr<DiskBudget> DiskBudget::OrUnlimited(std::shared_ptr<DiskBudget> budget,
                                                    base::FileSystem& fs,
                                                    const base::Clock& clock) {
  return budget != nullptr ? std::move(budget) : std::make_shared<DiskBudget>(Options(), fs, clock);
}

// A directory that is missing will be made on its parent's file system.
base::Task<void> DiskBudget::FindDisks() {
  const std::string& root = options_.directory;
  const uint64_t of_root = (co_await fs_.DeviceOf(root)).value_or(0);
  const uint64_t of_tables = (co_await fs_.DeviceOf(TablesDirectory(root))).value_or(of_root);
  covered_ = of_tables == of_root ? root : TablesDirectory(root);
  for (const std::string_view name : kNodeDirectories)
    directories_.emplace_back(base::StrCat(root, "/", name), std::nullopt);
  directories_.emplace_back(root, std::nullopt);
  std::map<uint64_t, size_t> by_device;
  for (auto& [path, disk] : directories_) {
    const uint64_t device = (co_await fs_.DeviceOf(path)).value_or(of_root);
    if (device == of_tables) continue;
    const base::MutexLock lock(&mutex_);
    const auto [known, is_new] = by_device.emplace(device, side_disks_.size());
    disk = known->second;
    if (is_new) side_disks_.emplace_back();
    if (const bool has_log = path == CommitLogsDirectory(root); is_new || has_log)
      side_disks_[known->second] = {device == of_root ? root : path, has_log,
                                    DiskSpace::kUnmeasured, space_.unit_min};
  }
}

base::Task<void> DiskBudget::Open() {
  if (home_ != nullptr) co_return;
  co_await FindDisks();
  home_ = &base::Loop::Current();
  const auto turn = co_await turn_.Acquire(1);
  uint64_t held = 0;
  // A copy of the file may be sparse. Whatever fails here, MaintainReserveFile makes the file again.
  if (const auto file = co_await fs_.Open(ReservePath(), base::OpenMode::kReadWrite);
      file.ok() && Covers(ReservePath())) {
    held = (co_await (*file)->Size()).value_or(0);
    if (!(co_await (*file)->HoldSpace(held)).ok()) {
      held = 0;
      (co_await (*file)->Truncate(0)).IgnoreError();
    }
  }
  co_await Measure(static_cast<int64_t>(held));
}

bool DiskBudget::Covers(std::string_view path) const {
  return home_ != nullptr && IsAtOrBelow(path, options_.directory) && !SideDiskOf(path).has_value();
}

// Side disks -------------------------------------------------------------------------------------

std::optional<size_t> DiskBudget::SideDiskOf(std::string_view path) const {
  for (const auto& [directory, disk] : directories_)
    if (IsAtOrBelow(path, directory)) return disk;
  return std::nullopt;
}

std::vector<SideDisk> DiskBudget::side_disks() const {
  const base::MutexLock lock(&mutex_);
  return side_disks_;
}

base::Task<void> DiskBudget::MeasureSideDisks() {
  const std::vector<SideDisk> disks = side_disks();
  for (size_t i = 0; i < disks.size(); ++i) {
    // Without a figure, the file system's own refusals are the limit.
    const uint64_t free = (co_await fs_.FreeBytes(disks[i].path)).value_or(DiskSpace::kUnmeasured);
    const base::MutexLock lock(&mutex_);
    side_disks_[i].free = static_cast<int64_t>(std::min<uint64_t>(free, DiskSpace::kUnmeasured));
  }
}

absl::Status DiskBudget::TakeFromSideDisk(size_t disk, DiskUse use, uint64_t bytes) {
  const base::MutexLock lock(&mutex_);
  SideDisk& side = side_disks_.at(disk);
  if (!side.Admits(use, static_cast<int64_t>(bytes))) return RefusalOfSideDisk(side, use);
  side.free -= std::min(side.free, static_cast<int64_t>(bytes));
  return absl::OkStatus();
}

// Figures ----------------------------------------------------------------------------------------

DiskSpace DiskBudget::space() const {
  const base::MutexLock lock(&mutex_);
  return space_;
}

void DiskBudget::Publish() {
  const auto log_disk = std::ranges::find(side_disks_, true, &SideDisk::has_log);
  space_.log_full = log_disk != side_disks_.end() && log_disk->IsFull();
  space_.full = space_.NextFull();
  plenty_.store(space_.log_full ? 0 : space_.Room(DiskUse::kData) - space_.TightBelow(),
                std::memory_order_relaxed);
  // A flush may have twice a shard's part of this, and must still fit the room that a full disk keeps for compaction.
  int64_t log_bytes = std::min(space_.LogBytes(), 3 * space_.Unit() * options_.shards);
  // A log can reach twice this size, and keeps spare segments of the same size again.
  if (log_disk != side_disks_.end())
    log_bytes = std::min(log_bytes, std::max(space_.unit_min, log_disk->free / 4));
  log_bytes_.store(static_cast<uint64_t>(log_bytes), std::memory_order_relaxed);
}

void DiskBudget::Report(uint32_t shard, const ShardUsage& usage) {
  const base::MutexLock lock(&mutex_);
  const ShardUsage before = std::exchange(shards_[shard], usage);
  space_.stored += static_cast<int64_t>(usage.stored - before.stored);
  space_.unflushed += static_cast<int64_t>(usage.unflushed - before.unflushed);
  space_.reclaimable += static_cast<int64_t>(usage.reclaimable - before.reclaimable);
  space_.freeing += static_cast<int64_t>(usage.freeing - before.freeing);
  unflushed_peak_ = std::max(unflushed_peak_, space_.unflushed);
  Publish();
}

base::Task<void> DiskBudget::Refresh(absl::Duration age_max) {
  {
    const base::MutexLock lock(&mutex_);
    if (home_ == nullptr || clock_.Now() - measured_at_ < age_max) co_return;
    measured_at_ = clock_.Now();
  }
  co_await base::RunOn(*home_, RefreshAtHome());
}

base::Task<void> DiskBudget::RefreshAtHome() {
  const auto turn = co_await turn_.Acquire(1);
  co_await Measure(space().reserve_file);
  const DiskSpace now = space();
  const int64_t returned =
      std::min(lent_, now.free - (filled_by_others_ ? now.Unit() / 16 : 4 * now.Unit()));
  // If another program was faster, MaintainReserveFile makes up for it later.
  if (returned > 0 && (co_await ResizeReserveFile(now.reserve_file + returned)).ok())
    lent_ -= returned;
}

// If the file system gives no figure, the estimate stays, and its own refusals are the limit.
base::Task<void> DiskBudget::Measure(int64_t reserve_file) {
  co_await MeasureSideDisks();
  int64_t written = 0;
  {
    const base::MutexLock lock(&mutex_);
    written = written_;
  }
  const absl::StatusOr<uint64_t> free = co_await fs_.FreeBytes(covered_);
  const base::MutexLock lock(&mutex_);
  const int64_t expected = space_.free + space_.reserve_file;
  if (free.ok())
    space_.free =
        static_cast<int64_t>(std::min<uint64_t>(*free, DiskSpace().free)) - (granted_ - written);
  space_.reserve_file = reserve_file;
  unmeasured_ = 0;
  // Blocks and directories explain small differences.
  const int64_t slack = space_.Unit() / 16;
  const int64_t measured = space_.free + (granted_ - written);
  if (reserve_file > 0 && measured < slack && expected - (measured + reserve_file) > slack) {
    contested_until_ = clock_.Now() + kDiskContestedFor;
    filled_by_others_ = true;
  } else if (measured > lent_ + (4 * space_.Unit())) {
    filled_by_others_ = false;
  }
  Publish();
}

DiskUse DiskBudget::UseOf(const data::TableSchema& table, std::string_view mutation) const {
  return options_.use_of_write == nullptr ? DiskUse::kData : options_.use_of_write(table, mutation);
}

bool DiskBudget::StarvesStreams() const {
  const base::MutexLock lock(&mutex_);
  return clock_.Now() < starved_until_;
}

bool DiskBudget::IsContested() const {
  const base::MutexLock lock(&mutex_);
  return clock_.Now() < contested_until_ && space_.free < 4 * space_.Unit();
}

absl::Status DiskBudget::Refusal(DiskUse use) const {
  const base::MutexLock lock(&mutex_);
  if (space_.log_full)
    return RefusalOfSideDisk(*std::ranges::find(side_disks_, true, &SideDisk::has_log), use);
  return absl::ResourceExhaustedError(base::StrCat(
      "the disk has no space for ", kDiskUseNames.at(static_cast<size_t>(use)), ": the last ",
      base::ShowBytes(std::max<int64_t>(0, space_.Room(DiskUse::kState))), " are kept in reserve",
      space_.unflushed > 2 * space_.Unit()
          ? ", and flushes need " + base::ShowBytes(space_.unflushed)
          : "",
      remark_.empty() ? "" : "; ", remark_));
}

void DiskBudget::SetRemark(std::string remark) {
  const base::MutexLock lock(&mutex_);
  remark_ = std::move(remark);
}

// Writes -----------------------------------------------------------------------------------------

bool DiskBudget::TryGrant(DiskUse use, int64_t bytes, bool measured) {
  const base::MutexLock lock(&mutex_);
  if (use != DiskUse::kState && space_.Room(use) < bytes) {
    if (measured && use == DiskUse::kStream) starved_until_ = clock_.Now() + kStreamStarvedFor;
    return false;
  }
  if (!measured && (unmeasured_ + bytes > space_.Unit() ||
                    (space_.DrawsOnReserveFile(bytes) && released_ < bytes)))
    return false;
  released_ = std::max<int64_t>(0, released_ - bytes);
  granted_ += bytes;
  unmeasured_ += bytes;
  space_.free -= bytes;
  Publish();
  return true;
}

base::Task<absl::Status> DiskBudget::BeginWrite(DiskUse use, uint64_t bytes) {
  if (TryGrant(use, static_cast<int64_t>(bytes), /*measured=*/false))
    return base::Task<absl::Status>::Ready(absl::OkStatus());
  return base::RunOn(*home_, BeginWriteAtHome(use, static_cast<int64_t>(bytes)));
}

base::Task<absl::Status> DiskBudget::BeginWriteAtHome(DiskUse use, int64_t bytes) {
  const auto turn = co_await turn_.Acquire(1);
  co_await Measure(space().reserve_file);
  if (const DiskSpace now = space(); now.Room(use) >= bytes && now.DrawsOnReserveFile(bytes))
    co_await ShrinkReserveFile(bytes);
  co_return TryGrant(use, bytes, /*measured=*/true) ? absl::OkStatus() : Refusal(use);
}

void DiskBudget::EndWrite(uint64_t bytes) {
  const base::MutexLock lock(&mutex_);
  written_ += static_cast<int64_t>(bytes);
  THOLOS_CHECK(written_ <= granted_);
}

DiskBudget::Reservation::~Reservation() {
  if (base::Loop::CurrentCrashed()) return;
  const base::MutexLock lock(&budget_.mutex_);
  if (is_next_) budget_.space_.awaited = false;
  budget_.space_.reserved -= bytes_;
  budget_.space_.borrowed -= borrowed_;
  budget_.Publish();
}

bool DiskBudget::Reservation::TryTake(uint64_t bytes, bool frees_space) {
  THOLOS_CHECK(bytes_ == 0);
  const base::MutexLock lock(&budget_.mutex_);
  if (std::exchange(is_next_, false)) budget_.space_.awaited = false;
  if (!budget_.space_.MayReserve(static_cast<int64_t>(bytes), frees_space)) {
    is_next_ = !std::exchange(budget_.space_.awaited, true);
    return false;
  }
  bytes_ = static_cast<int64_t>(bytes);
  budget_.space_.reserved += bytes_;
  budget_.Publish();
  return true;
}

void DiskBudget::Reservation::SetGrowth(int64_t bytes) {
  const base::MutexLock lock(&budget_.mutex_);
  budget_.space_.borrowed -= borrowed_;
  borrowed_ = std::clamp<int64_t>(bytes, 0, bytes_);
  budget_.space_.borrowed += borrowed_;
  budget_.Publish();
}

// The reserve file -------------------------------------------------------------------------------

base::Task<bool> DiskBudget::Relieve(uint64_t bytes) {
  return base::RunOn(*home_, RelieveAtHome(static_cast<int64_t>(bytes)));
}

base::Task<bool> DiskBudget::RelieveAtHome(int64_t bytes) {
  const auto turn = co_await turn_.Acquire(1);
  co_await Measure(space().reserve_file);
  co_return co_await ShrinkReserveFile(bytes);
}

// After an error here, the write that needs the space fails and is reported.
base::Task<bool> DiskBudget::ShrinkReserveFile(int64_t bytes) {
  const DiskSpace now = space();
  bytes = std::min(now.reserve_file, bytes + std::min(now.Unit() / 32, kReleaseStepMax));
  if (bytes == 0 || !(co_await ResizeReserveFile(now.reserve_file - bytes)).ok()) co_return false;
  lent_ += bytes;
  const base::MutexLock lock(&mutex_);
  released_ = bytes;
  co_return true;
}

// Some file systems hand freed blocks out again only after a sync.
base::Task<absl::Status> DiskBudget::ResizeReserveFile(int64_t bytes) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto file,
                             co_await fs_.Open(ReservePath(), base::OpenMode::kOpenOrCreate));
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t size, co_await file->Size());
  // Somebody may have removed the file.
  const int64_t before = std::min(space().reserve_file, static_cast<int64_t>(size));
  const bool grows = bytes > space().reserve_file;
  absl::Status status;
  if (grows) status = co_await file->HoldSpace(bytes);
  if (!grows || !status.ok()) {
    bytes = std::min(bytes, before);
    THOLOS_CO_RETURN_IF_ERROR(co_await file->Truncate(bytes));
    status.Update(co_await file->Sync());
  }
  co_await Measure(bytes);
  co_return status;
}

base::Task<absl::Status> DiskBudget::MaintainReserveFile() {
  if (!Covers(ReservePath()))
    co_return absl::UnimplementedError(
        "the tables are on another file system than the data directory");
  const auto turn = co_await turn_.Acquire(1);
  THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await fs_.Exists(ReservePath()));
  if (!exists) co_await Measure(0);
  int64_t wanted = 0;
  {
    const base::MutexLock lock(&mutex_);
    wanted = space_.ReserveFileBytes(unflushed_peak_);
    if (wanted == space_.reserve_file) co_return absl::OkStatus();
  }
  lent_ = 0;
  co_return co_await ResizeReserveFile(wanted);
}

}  // namespace tholos::storage
