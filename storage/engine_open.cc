// Opening the engine.
//
// A changed number of shards. SSTables name the tokens they hold, so any layout can read them; the
// commit logs are what is bound to a layout. So the engine is opened in the old layout, on as many
// loops as there are, and everything is flushed; then engine.meta names the new layout, in one
// atomic step, and the old logs, whose every record is in SSTables, are removed. A crash before the
// step starts over; one after it leaves logs to remove.
//
// Other ignored bits at the same number of shards keep the logs. Their records are never replayed, because every manifest has
// them as flushed, and log shipping and change logs go on without a gap.
#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/directories.h"
#include "storage/disk/disk_budget.h"
#include "storage/sharded_engine.h"
#include "storage/shards/index_links.h"

namespace tholos::storage {

using base::Task;

namespace {

template <typename T>
Task<T> RunInTurn(base::Semaphore& turns, Task<T> task) {
  const auto turn = co_await turns.Acquire(1);
  co_return co_await std::move(task);
}

// The last process may have been killed between a rename and the sync of its directory. This one acts on what it finds, and
// removes the files that a new manifest has replaced, so a power loss must not take that rename back.
Task<absl::Status> SyncDirectories(base::FileSystem& fs, std::string path, int depth) {
  absl::StatusOr<std::vector<base::DirectoryEntry>> entries = std::vector<base::DirectoryEntry>();
  if (depth > 0) entries = co_await fs.List(path);
  const absl::Status synced = entries.ok() ? co_await fs.SyncDirectory(path) : entries.status();
  // No process of this user has written there, as in lost+found.
  if (absl::IsNotFound(synced) || absl::IsPermissionDenied(synced)) co_return absl::OkStatus();
  if (!synced.ok()) co_return synced;
  for (const base::DirectoryEntry& entry : *entries)
    if (entry.is_directory)
      THOLOS_CO_RETURN_IF_ERROR(co_await SyncDirectories(fs, path + "/" + entry.name, depth - 1));
  co_return absl::OkStatus();
}

// A start appends the last records of a log once more. If the replay has flushed them already, no later flush covers the copies.
Task<absl::Status> MarkAsFlushed(TableFiles& files, const LogEnds& ends) {
  std::vector<TableFiles::Change> changes;
  for (uint32_t shard = 0; shard < ends.shards.size(); ++shard) {
    const LogPosition flushed = files.manifest().flushed_before[shard];
    if (flushed != LogPosition() && flushed < ends.shards[shard])
      changes.push_back({.shard = shard, .flushed_before = ends.shards[shard]});
  }
  if (changes.empty()) co_return absl::OkStatus();
  co_return co_await files.Install(std::move(changes));
}

}  // namespace

EngineDeps ShardedEngine::WithBudget(const EngineDeps& deps, DiskUse use) const {
  std::shared_ptr<DiskBudget> disk = deps.disk;
  if (disk == nullptr) {
    disk = std::make_shared<DiskBudget>(
        DiskBudget::Options{options_.directory, options_.commitlog_segment_bytes,
                            deps.executor.shard_count()},
        deps.fs, deps.clock);
  }
  return {deps.clock, deps.random,     deps.executor, disk->files(use), deps.metrics,
          deps.log,   deps.reconciled, deps.keeper,   deps.shipping,    disk};
}

Task<absl::Status> ShardedEngine::Start(data::Schema::Ptr schema) {
  schema_ = schema;
  THOLOS_CO_RETURN_IF_ERROR(co_await PrepareDirectory());
  THOLOS_CO_RETURN_IF_ERROR(co_await TidyTableDirectories(*schema));
  if (layout_.sharding() != deps_.executor.sharding()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await ChangeLayout(schema));
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await RemoveOldLogs());
  THOLOS_CO_RETURN_IF_ERROR(co_await OpenAll(std::move(schema), options_.compactions_per_shard));
  if (layout_.sharding().striped() && options_.compactions_per_shard > 0)
    jobs_.Start(
        {.name = "storage.split", .is_bulk = true, .at_once = true, .trigger = &split_wanted_},
        &ShardedEngine::SplitDueTables, this);
  co_return absl::OkStatus();
}

Task<absl::Status> ShardedEngine::PrepareDirectory() {
  const std::string& root = options_.directory;
  THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectoriesDurably(deps_.fs, root));
  THOLOS_CO_ASSIGN_OR_RETURN(lock_, co_await deps_.fs.LockFile(root + "/engine.lock"));
  co_await deps_.disk->Open();
  for (const std::string& directory :
       {TablesDirectory(root), CommitLogsDirectory(root), root + "/hints", root + "/backup"})
    THOLOS_CO_RETURN_IF_ERROR(co_await SyncDirectories(deps_.fs, directory, /*depth=*/2));
  THOLOS_CO_ASSIGN_OR_RETURN(
      layout_, co_await ReadOrWriteLayout(deps_.fs, root,
                                          static_cast<uint32_t>(deps_.executor.shard_count()),
                                          deps_.executor.sharding().bits));
  THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectoriesDurably(deps_.fs, CommitLogsDirectory(root)));
  co_return co_await MakeDirectoriesDurably(deps_.fs, TablesDirectory(root));
}

Task<absl::Status> ShardedEngine::ChangeLayout(data::Schema::Ptr schema) {
  const auto shards = static_cast<uint32_t>(deps_.executor.shard_count());
  const bool only_bits = shards == layout_.shards;
  const Layout next{layout_.number + (only_bits ? 0 : 1), shards, deps_.executor.sharding().bits};
  const std::string what =
      only_bits ? base::StrCat("from ", layout_.bits, " to ", next.bits, " ignored token bits")
                : base::StrCat("from ", layout_.shards, " to ", shards, " shards");
  deps_.log.Info("storage", what + ": flushing what the commit logs hold");
  absl::Status changed = co_await OpenAll(std::move(schema), /*compactions=*/0);
  if (changed.ok()) {
    changed =
        co_await TryOnEveryShard([](ShardEngine& shard) { return shard.Flush(std::nullopt); });
    const LogEnds ends = co_await EndsOfLogs();
    for (const auto& [id, files] : files_) {
      if (changed.ok() && only_bits) changed = co_await MarkAsFlushed(*files, ends);
      if (changed.ok())
        changed =
            co_await LinkIndexFiles(deps_.fs, files->directory(), files->manifest(), layout_, next);
    }
    co_await StopAll();
  }
  if (changed.ok()) changed = co_await WriteLayout(deps_.fs, options_.directory, next);
  // A node with a full disk must start, and it can do so with the bits that it has.
  if (only_bits && absl::IsResourceExhausted(changed) &&
      (co_await ReadLayout(deps_.fs, options_.directory)).value_or(next) == layout_) {
    deps_.log.Warning("storage", base::StrCat("the change ", what,
                                              " waits for the next start: ", changed.message()));
    deps_.executor.SetShardingBits(layout_.bits);
    co_return absl::OkStatus();
  }
  if (!changed.ok()) {
    co_return absl::Status(changed.code(), base::StrCat("storage: changing ", what, ": ",
                                                        base::ToStd(changed.message())));
  }
  layout_ = next;
  co_return absl::OkStatus();
}

Task<absl::Status> ShardedEngine::RemoveOldLogs() {
  const std::string logs = CommitLogsDirectory(options_.directory);
  THOLOS_CO_ASSIGN_OR_RETURN(auto entries, co_await deps_.fs.List(logs));
  for (const base::DirectoryEntry& entry : entries) {
    const auto number = ParseCommitLogDirectoryName(entry.name);
    if (!number.has_value() || *number >= layout_.number) continue;
    THOLOS_CO_RETURN_IF_ERROR(co_await RemoveTree(deps_.fs, base::StrCat(logs, "/", entry.name)));
  }
  co_return absl::OkStatus();
}

Task<absl::Status> ShardedEngine::OpenAll(data::Schema::Ptr schema, uint32_t compactions) {
  absl::Status opened = co_await OpenFiles(*schema);
  if (opened.ok()) opened = co_await OpenShards(std::move(schema), compactions);
  if (!opened.ok()) co_await StopAll();
  change_logs_.Publish();
  co_return opened;
}

Task<absl::Status> ShardedEngine::OpenShards(data::Schema::Ptr schema, uint32_t compactions) {
  ShardEnvironment environment{
      options_,
      deps_,
      layout_,
      throttle_,
      std::make_shared<MemoryBudget>(options_.memtable_bytes_max, layout_.shards),
      moments_,
      pressure_,
      change_logs_.opened(),
      std::shared_ptr<ReadCaches>(new ReadCaches{
          CurrentBlockCache(deps_.executor, layout_.shards),
          std::make_shared<sstable::FileCache>(deps_.fs, deps_.metrics, options_.open_sstables_max),
          std::make_shared<sstable::FilterCache>(
              deps_.fs, options_.filter_bytes_min + options_.cache_bytes_max / 4 * 3)}),
      std::make_shared<CursorMemory>(std::max<uint64_t>(options_.cache_bytes_max / 2, 32 << 20))};
  environment.options.compactions_per_shard = compactions;
  // A shard that replays its log holds a whole segment. They share the part of the cache that filters cannot take.
  base::Semaphore turns(static_cast<int64_t>(
      std::max<uint64_t>(2, options_.cache_bytes_max / 4 / options_.commitlog_segment_bytes)));
  std::vector<Task<absl::StatusOr<ShardPtr>>> opening;
  for (uint32_t i = 0; i < layout_.shards; ++i) {
    opening.push_back(RunInTurn(
        turns, base::RunOn(LoopOf(i), ShardEngine::Open(environment, i, schema, files_))));
  }
  absl::Status first_error;
  for (absl::StatusOr<ShardPtr>& opened : co_await base::WhenAll(std::move(opening))) {
    first_error.Update(opened.status());
    shards_.push_back(opened.ok() ? *std::move(opened) : nullptr);
  }
  co_return first_error;
}

Task<void> ShardedEngine::StopAll() {
  std::vector<Task<void>> stopping;
  for (size_t i = 0; i < shards_.size(); ++i) {
    if (shards_[i] == nullptr) continue;
    stopping.push_back(base::RunOn(LoopOf(i), shards_[i]->Stop()));
  }
  co_await base::WhenAll(std::move(stopping));
  co_await change_logs_.Stop();
  for (auto& [id, files] : files_) co_await files->Stop();
  files_.clear();
  shards_.clear();
}

}  // namespace tholos::storage
