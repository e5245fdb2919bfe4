// Splits shared SSTables (ownership.h) into files of one shard each. A node runs one split at a time.
//
//   1. One pass over the inputs writes all outputs. It purges nothing.
//   2. The shards index and open their outputs, as for an adoption.
//   3. One change of the manifest replaces the inputs, unless they have lost tokens meanwhile.
//   4. The shards switch over, while reads of ranges wait (TableViews::Change).
//
// Until then the inputs keep every shard from purging the tombstones that shadow their rows.
#include <algorithm>
#include <utility>

#include "base/annotate.h"
#include "base/byte_words.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/sole_owner.h"
#include "storage/disk/disk_budget.h"
#include "storage/disk/snapshot_space.h"
#include "storage/sharded_engine.h"
#include "storage/shards/split_picker.h"

namespace tholos::storage {
namespace {

using base::Task;

constexpr uint64_t kSplitBytesMax = 1 << 30;
constexpr absl::Duration kSplitRetryDelay = absl::Seconds(10);
constexpr absl::Duration kUnreadableRetryDelay = absl::Minutes(30);
constexpr absl::Duration kSplitRoomInterval = absl::Milliseconds(20);

bool HasSharedFiles(const TableFiles& files) {
  return std::ranges::any_of(files.manifest().tables, [&files](const LiveTable& file) {
    return IsShared(files.layout(), file);
  });
}

}  // namespace

class ShardedEngine::Split {
 public:
  Split(ShardedEngine& engine, FilesPtr files, Table& table, const std::atomic<bool>& stop)
      : engine_(engine),
        disk_(*engine.deps_.disk),
        files_(std::move(files)),
        id_(table.schema().id),
        strategy_(sstable::ParseCompactionStrategy(table.schema().options.compaction)),
        disk_factor_(data::IndexesOf(table.schema()).empty() ? 1 : 2),
        options_(table.OutputOptions()),
        room_(disk_) {
    options_.sharding = engine.layout_.sharding();
    options_.stop = &stop;
    options_.dropped = table.dropped_cells();
    options_.next_output = [next = std::move(options_.next_output), dropped = options_.dropped] {
      const sstable::OutputId id = next();
      return sstable::OutputId{id.generation, dropped.MarkFileId(id.file_id, id.generation)};
    };
  }

  // Returns false if there is nothing to split.
  Task<absl::StatusOr<bool>> Run(SplitGoal goal, uint64_t generation) {
    THOLOS_CO_RETURN_IF_ERROR(FindWanted(goal, generation));
    if (inputs_.empty()) co_return false;
    THOLOS_CO_RETURN_IF_ERROR(co_await Pick());
    THOLOS_CO_RETURN_IF_ERROR(co_await ReserveRoom());
    THOLOS_CO_RETURN_IF_ERROR(co_await Write());
    const absl::Status installed = co_await Install();
    if (!installed.ok()) co_await Discard();
    if (!installed.ok() && !absl::IsAborted(installed)) co_return installed;
    co_return true;
  }

 private:
  absl::Status FindWanted(SplitGoal goal, uint64_t generation) {
    const TableViews::Snapshot views = files_->views()->Latest();
    const bool by_itself = strategy_.enabled && views.shards[0]->compacts_by_itself;
    for (const TableView::Ptr& view : views.shards) {
      if (!view->damage.ok())
        return goal == SplitGoal::kDue ? absl::CancelledError("the table is damaged")
                                       : view->damage;
      for (const ViewedFile& file : view->files) {
        if (!file.shared || !file.kept || (generation != 0 && file.live.generation != generation))
          continue;
        if (goal == SplitGoal::kDue &&
            (!by_itself || engine_.unreadable_until_.contains(file.table->path())))
          continue;
        if (goal != SplitGoal::kCleanup || file.dropped_bytes > 0) inputs_.push_back(file);
      }
    }
    return absl::OkStatus();
  }

  // Inputs that a snapshot links free no space, so their outputs would use up the reserve for good.
  Task<absl::Status> Pick() {
    co_await disk_.Refresh();
    const DiskSpace space = disk_.space();
    LinkedSSTables linked;
    if (space.Room(DiskUse::kHint) <= 0) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          linked, co_await FindLinkedSSTables(engine_.deps_.fs, files_->directory()));
    }
    const uint64_t room =
        static_cast<uint64_t>(disk_.IsContested() ? 0 : space.CompactionRoom()) / disk_factor_;
    std::vector<sstable::CompactionCandidate> fitting;
    for (const ViewedFile& file : inputs_) {
      const sstable::TableMetadata& metadata = file.table->metadata();
      if (file.bytes > room || linked.contains(file.live.generation)) continue;
      fitting.push_back({.generation = file.live.generation,
                         .bytes = file.bytes,
                         .tokens = sstable::ContentsOf(metadata),
                         .partitions = metadata.statistics.partitions,
                         .max_timestamp = metadata.statistics.max_timestamp});
    }
    const std::vector<uint64_t> picked =
        PickSplit(std::move(fitting), strategy_,
                  std::min({kSplitBytesMax, room, static_cast<uint64_t>(space.Unit())}));
    std::erase_if(inputs_, [&picked](const ViewedFile& file) {
      return std::ranges::count(picked, file.live.generation) == 0;
    });
    if (!inputs_.empty()) co_return absl::OkStatus();
    co_return absl::ResourceExhaustedError(
        base::StrCat("the disk has no space to split the SSTables of ", files_->manifest().name,
                     " among the shards",
                     linked.empty() ? ": it has room for " + base::ShowBytes(room)
                                    : " while snapshots or its backups/ directory hold them"));
  }

  // Waits while compactions have the room.
  Task<absl::Status> ReserveRoom() {
    for (const ViewedFile& file : inputs_) bytes_ += file.bytes;
    while (!room_.TryTake(bytes_ * disk_factor_, /*frees_space=*/true)) {
      co_await base::SleepFor(kSplitRoomInterval);
      if (*options_.stop) co_return absl::CancelledError("the table is closing");
      if (std::cmp_greater(bytes_ * disk_factor_, disk_.space().CompactionRoomMax()))
        co_return disk_.Refusal(DiskUse::kCompaction);
    }
    co_return absl::OkStatus();
  }

  Task<absl::Status> Write() {
    const EngineDeps& deps = engine_.deps_;
    for (const ViewedFile& file : inputs_) {
      sstable::TokenIntervals read =
          sstable::Intersection(file.live.held, sstable::ContentsOf(file.table->metadata()));
      if (!read.empty())
        options_.inputs.push_back({file.live.generation, file.live.written_as, std::move(read)});
    }
    const auto fs =
        ThrottledFileSystem(disk_.files(DiskUse::kCompaction), *engine_.throttle_, deps.clock);
    const auto result =
        co_await base::RunOn(deps.executor.background(), sstable::Compact(*fs, options_));
    if (absl::IsDataLoss(result.status()) || absl::IsNotFound(result.status()))
      NoteUnreadable(result.status());
    if (!result.ok()) co_return result.status();
    for (const sstable::TableMetadata& output : result->outputs) {
      const sstable::TokenInterval contents = sstable::ContentsOf(output);
      const int owner = engine_.ShardOf(contents.first);
      THOLOS_CHECK(owner == engine_.ShardOf(contents.last));
      outputs_.push_back(
          WrittenBy(engine_.layout_, static_cast<uint32_t>(owner), output.generation, contents));
    }
    StorageMetrics metrics(deps.metrics, 0);
    metrics.compaction_read_bytes.Add(bytes_);
    metrics.compaction_written_bytes.Add(result->output_bytes);
    co_return absl::OkStatus();
  }

  // The other files must not wait for this one.
  void NoteUnreadable(const absl::Status& error) {
    files_->NoteCorruption(error);
    for (const ViewedFile& file : inputs_) {
      if (base::IsAboutFile(error, file.table->path()))
        engine_.unreadable_until_[file.table->path()] =
            engine_.deps_.clock.Now() + kUnreadableRetryDelay;
    }
  }

  Task<absl::Status> Install() {
    THOLOS_CO_RETURN_IF_ERROR(co_await engine_.TryOnEveryShard(
        [this](ShardEngine& shard) { return shard.IndexIncoming(id_, outputs_, options_.stop); }));
    const auto lock = co_await engine_.maintenance_.Acquire(1);
    std::vector<LiveTable> replaced;
    std::vector<uint64_t> gone;
    for (const ViewedFile& file : inputs_) {
      gone.push_back(file.live.generation);
      if (!engine_.options_.faults.Has("split_undoes_drop")) {
        replaced.push_back(file.live);
      } else if (const LiveTable* listed = files_->manifest().Find(file.live.generation)) {
        replaced.push_back(*listed);
      }
    }
    absl::Status status = co_await engine_.TryOnEveryShard(
        [this](ShardEngine& shard) { return shard.BeginAdopt(id_, outputs_); });
    if (status.ok()) status = co_await files_->InstallLinked(outputs_, std::move(replaced));
    const TableViews::Change change(files_->views());
    co_await engine_.OnEveryShard(
        [&](ShardEngine& shard) { return shard.EndSplit(id_, status.ok(), gone); });
    co_return status;
  }

  Task<void> Discard() {
    std::vector<uint64_t> generations(outputs_.size());
    std::ranges::transform(outputs_, generations.begin(), &LiveTable::generation);
    co_await engine_.OnEveryShard(
        [&](ShardEngine& shard) { return shard.ForgetIncoming(id_, generations); });
    co_await files_->Discard(std::move(generations));
  }

  ShardedEngine& engine_;
  DiskBudget& disk_;
  const FilesPtr files_;
  const data::TableId id_;
  const sstable::CompactionStrategy strategy_;
  const uint64_t disk_factor_;  // Index files are taken to be as large as their SSTables.
  sstable::CompactionOptions options_;
  DiskBudget::Reservation room_;
  std::vector<ViewedFile> inputs_;
  uint64_t bytes_ = 0;
  std::vector<LiveTable> outputs_;
};

// As a transfer, the split is stopped and awaited before its table is closed.
Task<absl::StatusOr<bool>> ShardedEngine::SplitSome(data::TableId id, SplitGoal goal,
                                                    uint64_t generation) {
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(id));
  if (!HasSharedFiles(*files)) co_return false;
  const auto turn = co_await splitting_.Acquire(1);
  THOLOS_CO_ASSIGN_OR_RETURN(const auto table, shards_[0]->FindTable(id));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto transfer,
      co_await files->BeginTransfer(TableFiles::Direction::kIncoming, "shard-split"));
  absl::StatusOr<bool> done =
      co_await Split(*this, files, *table, transfer->stop).Run(goal, generation);
  files->EndTransfer(transfer);
  co_return done;
}

Task<absl::Status> ShardedEngine::SplitAll(data::TableId table, SplitGoal goal) {
  while (true) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool worked, co_await SplitSome(table, goal));
    if (!worked) co_return absl::OkStatus();
  }
}

// The tables take turns. A table whose split has failed waits.
Task<absl::Status> ShardedEngine::SplitDueTables(base::Job& job) {
  std::erase_if(unreadable_until_,
                [this](const auto& of) { return of.second <= deps_.clock.Now(); });
  FilesOfTables tables = files_;
  std::erase_if(tables, [](const auto& of) { return !HasSharedFiles(*of.second); });
  std::erase_if(split_failures_, [&tables](const auto& of) { return !tables.contains(of.first); });
  absl::Status status;
  for (const auto& [id, files] : tables) {
    job.RunAgainIn(kSplitRetryDelay);
    SplitFailure& failure = split_failures_[id];
    if (!jobs_.stopping() && deps_.clock.Now() >= failure.retry) {
      const absl::StatusOr<bool> worked = co_await SplitSome(id, SplitGoal::kDue);
      if (worked.value_or(false)) split_wanted_.Set();
      if (!worked.ok()) failure.retry = deps_.clock.Now() + kSplitRetryDelay;
      failure.error = worked.status();
    }
    if (files_.contains(id) && shards_[0]->FindTable(id).ok())
      status.Update(base::Annotated("a split of " + files->manifest().name, failure.error));
  }
  co_return status;
}

// Files from a node with the same sharding need no split. One that cannot be read stays shared, and its readers report that.
Task<void> ShardedEngine::FindOwners(FilesPtr files, data::TableId table,
                                     std::vector<LiveTable>* linked) {
  for (LiveTable& live : *linked) {
    const auto file = co_await sstable::SSTable::Open(deps_.fs, {.directory = files->directory(),
                                                                 .generation = live.generation,
                                                                 .written_as = live.written_as,
                                                                 .table = table,
                                                                 .load_filter = false});
    if (file.ok())
      live.owner =
          (co_await sstable::SoleOwnerOf(*file, layout_.sharding())).value_or(std::nullopt);
  }
}

Task<absl::Status> ShardedEngine::SetAsideShared(data::TableId table, Damage damage) {
  {
    const auto lock = co_await maintenance_.Acquire(1);
    THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
    THOLOS_CO_RETURN_IF_ERROR(
        co_await base::RunOn(LoopOf(damage.shard), shards_[damage.shard]->SetAside(table, damage)));
    const LiveTable* const listed = files->manifest().Find(damage.generation);
    const LiveTable left = listed == nullptr ? LiveTable{.generation = damage.generation} : *listed;
    co_await OnEveryShard([&](ShardEngine& shard) { return shard.FollowKeeper(table, left); });
  }
  // Snapshots and streams take whole files, so the damaged one must go. After a failure the loop retries, and logs it.
  (co_await SplitSome(table, SplitGoal::kAll, damage.generation)).IgnoreError();
  unreadable_until_.clear();
  co_return absl::OkStatus();
}

}  // namespace tholos::storage
