// The engine: carries every call to the shard that has the data, and does what concerns all shards
// of a table at once.
//
//   engine.cc              reads, writes and the other calls
//   engine_find.cc         index queries
//   engine_open.cc         opening, and what a changed number of shards needs
//   engine_schema.cc       created and dropped tables
//   engine_maintenance.cc  truncation and snapshots
//   engine_cut.cc          snapshots of several tables as of one moment
//   engine_snapshots.cc    snapshots that outlive their tables
//   engine_ranges.cc       token ranges that come and go
//   engine_upkeep.cc       what repair needs
//   shards/splitter.cc     SSTables that several shards share
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/async/semaphore.h"
#include "base/async/when_all.h"
#include "base/job_runner.h"
#include "storage/changes/change_logs.h"
#include "storage/engine.h"
#include "storage/range_sharing.h"
#include "storage/scan/scanning.h"
#include "storage/shard_engine.h"

namespace tholos::storage {

class ShardedEngine final : public Engine, public RangeSharing, public Upkeep, public Scanning {
 public:
  ShardedEngine(EngineOptions options, EngineDeps deps)
      : options_(std::move(options)),
        deps_(WithBudget(deps, DiskUse::kState)),
        throttle_(std::make_shared<CompactionThrottle>(options_.compaction_rate)),
        moments_(std::make_shared<WriteMoments>()),
        pressure_(std::make_shared<WritePressure>()) {}

  base::Task<absl::Status> Start(data::Schema::Ptr schema);

  base::Task<absl::Status> SetSchema(data::Schema::Ptr schema) override;
  base::Task<absl::Status> Apply(std::string encoded_mutation, base::Deadline deadline) override;
  base::Task<absl::Status> ApplyKept(std::string_view encoded_mutation,
                                     base::Deadline deadline) override;
  base::Task<absl::StatusOr<data::ReadResult>> Read(data::ReadCommand command,
                                                    base::Deadline deadline) override;
  base::Task<absl::StatusOr<data::EncodedResult>> ReadEncoded(const data::ReadCommand& command,
                                                              base::Deadline deadline) override;
  base::Task<bool> PeekRow(data::RowKey key, data::RowState* state) override;
  void PrefetchReads(std::span<const data::ReadCommand* const> commands) override;
  base::Task<absl::StatusOr<data::IndexMatches>> Find(data::IndexQuery query,
                                                      base::Deadline deadline) override;
  base::Task<absl::StatusOr<data::ScanResult>> Scan(const data::ScanCommand& command,
                                                    base::Deadline deadline) override;
  base::Task<absl::StatusOr<Updated>> Update(data::ReadCommand command, UpdateFunction function,
                                             base::Deadline deadline) override;
  base::Task<absl::Status> Flush(std::optional<data::TableId> table) override;
  base::Task<absl::Status> CompactAll(data::TableId table) override;
  base::Task<absl::Status> Cleanup(data::TableId table) override;
  base::Task<absl::Status> ApplyReadRepair(std::string_view encoded_mutation,
                                           base::Deadline deadline) override;
  base::Task<absl::Status> Truncate(data::TableId table,
                                    std::optional<std::string> snapshot) override;
  base::Task<absl::StatusOr<TableSnapshot>> Snapshot(data::TableId table,
                                                     std::string name) override;
  base::Task<std::vector<absl::Status>> SnapshotTogether(
      std::vector<data::TableId> tables, std::string name,
      std::function<absl::Status()> on_cut) override;
  base::Task<absl::StatusOr<std::vector<SnapshotInfo>>> ListSnapshots() override;
  base::Task<absl::Status> RemoveSnapshot(data::TableId table, std::string name) override;
  base::Task<absl::Status> RestoreSnapshot(data::TableId table, std::string name) override;
  base::Task<absl::StatusOr<std::vector<RangeFile>>> ExportRanges(
      data::TableId table, std::vector<data::TokenRange> ranges, std::string name,
      uint64_t file_bytes_max) override;
  base::Task<absl::StatusOr<std::vector<SharedFile>>> ShareRanges(
      data::TableId table, std::vector<data::TokenRange> ranges, std::string name) override;
  base::Task<absl::Status> RemoveExport(data::TableId table, std::string name) override;
  base::Task<absl::StatusOr<std::string>> MakeIncoming(data::TableId table,
                                                       std::string name) override;
  base::Task<absl::Status> AdoptIncoming(data::TableId table, std::string name) override;
  base::Task<absl::Status> AdoptChecked(data::TableId table, std::string name,
                                        sstable::TokenIntervals within) override;
  base::Task<absl::Status> DropRanges(data::TableId table,
                                      std::vector<data::TokenRange> ranges) override;
  base::Task<absl::Status> SetAutoCompaction(std::optional<data::TableId> table,
                                             bool enabled) override;
  base::Task<absl::StatusOr<TableStats>> Stats(data::TableId table) override;
  base::Task<EngineActivity> Activity() override;
  uint64_t LiveBytes() const override;
  double WritePressureNow() override { return pressure_->Get(deps_.clock.Now()); }
  base::Task<absl::StatusOr<data::ReadResult>> ReadGently(data::ReadCommand command) override;
  base::Task<std::vector<data::TableId>> SuspectTables() override;
  base::Task<absl::StatusOr<std::vector<Damage>>> FindDamage(
      data::TableId table, bool all_files, const std::atomic<bool>* stop) override;
  base::Task<absl::Status> SetAside(data::TableId table, Damage damage) override;
  void OnAdoption(AdoptionListener listener) override { on_adoption_ = std::move(listener); }
  void BeforeAdoption(const AdoptionCheck& check) override { before_adoption_ = check; }
  base::Task<FileNumbers> NewestFiles() override;
  base::Task<LogEnds> EndsOfLogs() override;
  base::Task<absl::Status> SyncLogs() override;
  base::Task<absl::Status> RenewLogs(bool discard) override;
  base::Task<absl::Status> RewriteAll(data::TableId table) override;
  std::vector<WriteOutcomes> OutcomesOfWrites() const override;
  base::Task<absl::Status> CheckWritable() override;
  base::Task<absl::StatusOr<PartitionSizes>> LargePartitions(data::TableId table,
                                                             base::Deadline deadline) override;
  StoredSize SizeOf(const data::TableId& table) const override;
  Upkeep& upkeep() override { return *this; }
  RangeSharing& sharing() override { return *this; }
  Scanning& scanning() override { return *this; }
  ChangeLogs& change_logs() override { return change_logs_; }
  base::Task<void> Stop() override;

 private:
  int ReaderOf(const data::ReadCommand& command) const;
  using ShardPtr = std::unique_ptr<ShardEngine>;
  using FilesPtr = std::shared_ptr<TableFiles>;

  EngineDeps WithBudget(const EngineDeps& deps, DiskUse use) const;
  int ShardOf(data::Token token) const { return layout_.sharding().ShardOf(token); }
  // Any shard can read a token range, so they take turns.
  size_t NextReader() {
    return range_reads_.fetch_add(1, std::memory_order_relaxed) % shards_.size();
  }
  using Found = base::Task<absl::StatusOr<data::IndexMatches>>;
  Found FindNearest(data::IndexQuery query, base::Deadline deadline);
  Found FindInSlices(data::IndexQuery query, std::vector<size_t> shards, base::Deadline deadline);
  Found FindInStripes(data::IndexQuery query, std::vector<size_t> shards, base::Deadline deadline);
  // Shards of a former layout may be more than loops.
  base::Loop& LoopOf(size_t shard) {
    return deps_.executor.shard(static_cast<int>(shard) % deps_.executor.shard_count());
  }
  // `call` on every shard at once; all results, in the order of the shards.
  template <typename Call>
  auto OnEveryShard(Call call) {
    using Result = decltype(call(*shards_[0]));
    std::vector<Result> calls;
    for (size_t i = 0; i < shards_.size(); ++i) {
      calls.push_back(base::RunOn(LoopOf(i), call(*shards_[i])));
    }
    return base::WhenAll(std::move(calls));
  }
  // The same; the first error.
  template <typename Call>
  base::Task<absl::Status> TryOnEveryShard(Call call) {
    absl::Status first_error;
    for (const absl::Status& status : co_await OnEveryShard(std::move(call))) {
      first_error.Update(status);
    }
    co_return first_error;
  }

  base::Task<absl::Status> PrepareDirectory();
  base::Task<absl::Status> TidyTableDirectories(const data::Schema& schema);
  base::Task<absl::StatusOr<bool>> IsDropped(std::string directory, const data::Schema& schema);
  base::Task<absl::Status> ChangeLayout(data::Schema::Ptr schema);
  base::Task<absl::Status> RemoveOldLogs();
  base::Task<absl::Status> OpenAll(data::Schema::Ptr schema, uint32_t compactions);
  base::Task<absl::Status> OpenShards(data::Schema::Ptr schema, uint32_t compactions);
  base::Task<void> StopAll();

  template <typename Bytes>
  base::Task<absl::Status> ApplyThere(Bytes encoded_mutation, base::Deadline deadline,
                                      DiskUse use = DiskUse::kData);
  std::string DirectoryOf(const data::TableSchema& table) const;
  base::Task<absl::Status> OpenFiles(const data::Schema& schema);
  base::Task<absl::Status> CloseTruncated(const data::Schema& next);
  base::Task<absl::Status> RemoveDropped(FilesPtr files);
  base::Task<absl::Status> RemoveDirectory(std::string name);
  base::Task<absl::Status> KeepSnapshots(std::string name);
  base::Task<absl::Status> RemoveDroppedDirectory(std::string name);
  std::function<std::string()> BeginNote(const data::TableId& id, bool automatic);
  base::Task<absl::Status> SnapshotOfCut(data::TableId table, std::string name,
                                         std::function<std::string()> note);
  base::Task<void> TakeLastSnapshots(const data::Schema& next);
  base::Task<absl::Status> TakeLastSnapshot(data::TableId table, std::string name);
  absl::StatusOr<FilesPtr> FindFiles(const data::TableId& table) const;
  base::Task<absl::Status> TruncateFrozen(FilesPtr files, data::TableId table,
                                          std::optional<std::string> snapshot);
  base::Task<absl::Status> Adopt(FilesPtr files, data::TableId table, std::vector<LiveTable> linked,
                                 sstable::TokenIntervals within);
  // `transfer` is null for the files of a snapshot.
  base::Task<absl::Status> AdoptIndexed(FilesPtr files, data::TableId table,
                                        std::vector<LiveTable> linked,
                                        TableFiles::TransferPtr transfer);
  base::Task<absl::Status> AdoptLinked(FilesPtr files, data::TableId table,
                                       std::vector<LiveTable> linked,
                                       sstable::TokenIntervals within,
                                       std::vector<IncomingFile>* incoming);
  base::Task<absl::Status> CheckAdoption(data::TableId table, std::vector<IncomingFile> incoming,
                                         bool readable);

  // engine_ranges.cc: on shard 0, where the files of tables are at home.
  struct Export {
    data::TableId table;
    sstable::TokenIntervals tokens;  // ascending
    std::string name;
    uint64_t file_bytes_max = 0;
    uint64_t moment = 0;
    bool shared = false;  // ShareRanges
  };
  using Exported = absl::StatusOr<std::vector<SharedFile>>;
  // This stops the transfers of tables that `remaining` does not have, or of all tables if it is
  // null. An adoption waits for maintenance, which must not wait for it in turn: so this comes
  // before.
  base::Task<void> StopTransfers(data::Schema::Ptr remaining);
  base::Task<void> LetWritesArrive();
  base::Task<void> LetWritesArriveFromHere();
  base::Task<Exported> RunExport(Export what, std::vector<data::TokenRange> ranges);
  base::Task<Exported> ExportHere(Export what);
  base::Task<Exported> ExportInto(TableFiles::TransferPtr transfer, FilesPtr files, Export what);
  base::Task<Exported> CopyRange(TableFiles::TransferPtr transfer,
                                 sstable::CompactionOptions options);
  base::Task<Exported> LinkOrMerge(TableFiles::TransferPtr transfer, FilesPtr files,
                                   sstable::CompactionOptions options);
  base::Task<absl::Status> RemoveExportHere(data::TableId table, std::string name);
  base::Task<absl::StatusOr<std::string>> MakeIncomingHere(data::TableId table, std::string name);
  base::Task<absl::Status> AdoptIncomingHere(data::TableId table, std::string name, bool checked,
                                             sstable::TokenIntervals within);
  base::Task<absl::Status> AdoptTransferred(TableFiles::TransferPtr transfer, FilesPtr files,
                                            data::TableId table, bool checked);
  base::Task<absl::Status> AdoptLinks(TableFiles::TransferPtr transfer, FilesPtr files,
                                      data::TableId table, std::vector<LiveTable> tables);
  base::Task<absl::Status> AddSnapshotFiles(data::TableId table, std::string name);
  // engine_maintenance.cc: a snapshot of another table.
  base::Task<absl::Status> RestoreCopies(FilesPtr files, data::TableId table, std::string name,
                                         std::vector<LiveTable> tables);
  base::Task<absl::Status> DropRangesHere(data::TableId table, sstable::TokenIntervals tokens,
                                          uint64_t moment);
  base::Task<absl::Status> FreezeForDrop(data::TableId table, uint64_t moment);
  base::Task<absl::Status> DropFrozen(data::TableId table, sstable::TokenIntervals tokens);

  // shards/splitter.cc: on shard 0.
  enum class SplitGoal : uint8_t { kDue, kAll, kCleanup };
  class Split;
  base::Task<void> FindOwners(FilesPtr files, data::TableId table, std::vector<LiveTable>* linked);
  struct SplitFailure {
    absl::Status error;
    base::MonotonicTime retry;
  };
  base::Task<absl::Status> SplitDueTables(base::Job& job);
  base::Task<absl::StatusOr<bool>> SplitSome(data::TableId table, SplitGoal goal,
                                             uint64_t generation = 0);
  base::Task<absl::Status> SplitAll(data::TableId table, SplitGoal goal);
  base::Task<absl::Status> SetAsideShared(data::TableId table, Damage damage);

  const EngineOptions options_;
  const EngineDeps deps_;
  const std::shared_ptr<CompactionThrottle> throttle_;
  const std::shared_ptr<WriteMoments> moments_;
  const std::shared_ptr<WritePressure> pressure_;
  std::unique_ptr<base::FileSystem::Lock> lock_;
  Layout layout_;
  ChangeLogs change_logs_{options_, WithBudget(deps_, DiskUse::kFlush)};
  std::vector<ShardPtr> shards_;
  data::Schema::Ptr schema_;  // under maintenance_, as files_ is
  FilesOfTables files_;       // with those of dropped tables whose removal failed
  AdoptionListener on_adoption_;
  AdoptionCheck before_adoption_;
  std::atomic<bool> stopped_ = false;
  std::atomic<size_t> range_reads_ = 0;
  base::Event split_wanted_;
  base::Semaphore splitting_{1};
  base::Semaphore cutting_{1};
  std::map<std::string, base::MonotonicTime> unreadable_until_;  // shared files, by path
  std::map<data::TableId, SplitFailure> split_failures_;
  base::JobRunner jobs_{deps_.metrics, deps_.log};
  // Schema changes, truncation, snapshots and stopping, one at a time. All on shard 0.
  base::Semaphore maintenance_{1};
};

}  // namespace tholos::storage
