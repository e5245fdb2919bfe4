// One shard of the engine: its commit log, its part of every table, and the background work over
// them.
//
// Confined to its loop; every call here is made on it.
//
// A write: deadline, size and encoding are checked, the table is found, memory is there -> commit
// log -> (durable) -> memtable -> OK. The memtable is written in the order of the log, after the
// sync: nobody reads what could still be lost, and "everything of this table before log position p
// is in the memtable" holds at any moment, which is what a flush records.
//
// An update reads and writes in a turn of its own (partition_turns.h); a write of that partition waits
// for it before the log.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "base/job_runner.h"
#include "storage/cache/row_cache.h"
#include "storage/commitlog/commit_log.h"
#include "storage/disk/disk_use.h"
#include "storage/engine.h"
#include "storage/memory_budget.h"
#include "storage/partition_turns.h"
#include "storage/read/cursor_memory.h"
#include "storage/table.h"
#include "storage/write_moments.h"
#include "storage/write_outcomes.h"
#include "storage/write_pressure.h"

namespace tholos::storage {

class ScanStep;

// The files of the tables of a schema.
using FilesOfTables = std::map<data::TableId, std::shared_ptr<TableFiles>>;
using ChangeLogsOfTables = std::map<data::TableId, std::shared_ptr<ChangeLog>>;

// What the shards of an engine share.
struct ShardEnvironment {
  EngineOptions options;
  EngineDeps deps;
  Layout layout;
  std::shared_ptr<CompactionThrottle> throttle;
  std::shared_ptr<MemoryBudget> budget;
  std::shared_ptr<WriteMoments> moments;
  std::shared_ptr<WritePressure> pressure;
  ChangeLogsOfTables change_logs;
  std::shared_ptr<ReadCaches> caches;
  std::shared_ptr<CursorMemory> cursor_memory;
};

class ShardEngine final : public ReplaySink {
 public:
  // This shard takes its share of the memory. The directory of the engine exists; `files` has those
  // of every table of the schema.
  static base::Task<absl::StatusOr<std::unique_ptr<ShardEngine>>> Open(ShardEnvironment environment,
                                                                       uint32_t shard,
                                                                       data::Schema::Ptr schema,
                                                                       FilesOfTables files);
  ~ShardEngine() override;

  // `Bytes` is std::string, which the task takes, or std::string_view, whose bytes must outlive the
  // task. `moment` is the last one when the write was accepted (write_moments.h). `in_turn` says
  // that the caller has the partition for itself.
  template <typename Bytes>
  base::Task<absl::Status> Apply(Bytes encoded_mutation, base::Deadline deadline, uint64_t moment,
                                 bool in_turn = false, DiskUse use = DiskUse::kData);
  base::Task<absl::StatusOr<Updated>> Update(data::ReadCommand command, UpdateFunction function,
                                             base::Deadline deadline, uint64_t moment);
  // Begins at once; the task is ready if memory has the answer to a read of one row.
  base::Task<absl::StatusOr<data::ReadResult>> Read(data::ReadCommand command,
                                                    base::Deadline deadline);
  // The same for any read of one partition that ends within a turn. `command` outlives the task.
  base::Task<absl::StatusOr<data::EncodedResult>> ReadEncoded(const data::ReadCommand& command,
                                                              base::Deadline deadline);
  bool PeekRow(data::RowKey key, data::RowState* state);
  void PrefetchReads(std::span<const data::ReadCommand* const> commands);  // prefetch.h
  base::Task<absl::StatusOr<data::IndexMatches>> Find(data::IndexQuery query,
                                                      base::Deadline deadline);
  // A whole step, over the data of all shards (scan/scanning.h).
  base::Task<absl::Status> Scan(ScanStep* step);
  // Opens what is new and lets go of what is gone; directories are left to the engine.
  base::Task<absl::Status> SetSchema(data::Schema::Ptr schema, FilesOfTables files,
                                     ChangeLogsOfTables change_logs = {});
  // Discards the table's memtables and leaves its files alone. OK if it is not open.
  base::Task<absl::Status> CloseTable(data::TableId id);
  // Returns when the table has all the writes that it will ever accept.
  base::Task<void> EndWrites(data::TableId id);
  base::Task<absl::Status> Flush(std::optional<data::TableId> table);
  base::Task<absl::Status> CompactAll(data::TableId table, bool always = false);
  base::Task<absl::Status> Cleanup(data::TableId table);
  // Table's calls of the same name (table.h).
  // See Table::BeginCut. Tables that are gone are skipped.
  base::Task<void> BeginCut(const std::vector<data::TableId>& tables);
  base::Task<absl::Status> FlushCut(data::TableId table);
  base::Task<void> EndCut(data::TableId table);
  base::Task<absl::StatusOr<TableFiles::Change>> BeginTruncate(data::TableId table, bool flush);
  base::Task<void> EndTruncate(data::TableId table, bool truncated);
  base::Task<absl::Status> IndexIncoming(data::TableId table, std::vector<LiveTable> tables,
                                         const std::atomic<bool>* stop);
  base::Task<void> ForgetIncoming(data::TableId table, std::vector<uint64_t> generations);
  base::Task<absl::Status> BeginAdopt(data::TableId table, std::vector<LiveTable> tables);
  base::Task<std::vector<IncomingFile>> IncomingFiles(data::TableId table);
  // Returns the tokens of what was adopted.
  base::Task<std::vector<sstable::TokenInterval>> EndAdopt(data::TableId table, bool adopted);
  base::Task<void> EndSplit(data::TableId table, bool installed, std::vector<uint64_t> inputs);
  base::Task<void> FollowKeeper(data::TableId table, LiveTable left);
  // Frees the segments that no table needs any more.
  base::Task<void> DiscardLog();
  absl::StatusOr<std::shared_ptr<Table>> FindTable(const data::TableId& id) const;
  // Dropping token ranges: when FreezeForDrop returns, all that came before `moment` is apart from
  // what comes later, and writes that are held may go on.
  base::Task<absl::Status> FreezeForDrop(data::TableId table, uint64_t moment);
  base::Task<void> WritesReleased();
  base::Task<absl::StatusOr<TableFiles::Change>> BeginDrop(data::TableId table,
                                                           sstable::TokenIntervals tokens);
  base::Task<void> EndDrop(data::TableId table, bool dropped);
  // Puts all that came before `moment` into SSTables.
  base::Task<absl::Status> FlushForExport(data::TableId table, uint64_t moment);
  base::Task<absl::Status> SetAutoCompaction(std::optional<data::TableId> table, bool enabled);
  base::Task<absl::StatusOr<TableStats>> Stats(data::TableId table);
  // Upkeep's calls of the same name (upkeep.h); engine_upkeep.cc.
  base::Task<absl::StatusOr<data::ReadResult>> ReadGently(data::ReadCommand command);
  base::Task<std::vector<data::TableId>> SuspectTables();
  base::Task<absl::StatusOr<std::vector<Damage>>> FindDamage(data::TableId table, bool all_files,
                                                             const std::atomic<bool>* stop);
  base::Task<absl::Status> SetAside(data::TableId table, Damage damage);
  base::Task<LogPosition> EndOfLog();
  base::Task<absl::Status> SyncLog();
  base::Task<absl::Status> RenewLog(bool discard);
  WriteOutcomes outcomes() const { return outcomes_.Read(); }  // from any thread
  base::Task<absl::Status> CheckWritable();
  base::Task<absl::Status> AddLargePartitions(data::TableId id, base::Deadline deadline,
                                              Upkeep::PartitionSizes* sizes);
  // All but the reads.
  base::Task<EngineActivity> Activity();
  // SSTables and memtables. From any thread.
  uint64_t live_bytes() const { return live_bytes_; }

  base::Task<void> Stop();

 private:
  using TablePtr = std::shared_ptr<Table>;

  // Writes that wait for flushes or for disk space: as much as the commit log may have pending.
  static constexpr uint64_t kWaitingBytesMax = 32 << 20;

  ShardEngine(ShardEnvironment environment, uint32_t shard);
  base::Task<absl::Status> OpenTables(const data::Schema& schema, const FilesOfTables& files);
  base::Task<absl::Status> OpenTable(std::shared_ptr<const data::TableSchema> schema,
                                     const FilesOfTables& files);
  base::Task<absl::Status> OpenLog();
  // So that what it holds is flushed.
  bool log_is_long() const;
  // For a start to read.
  bool log_takes_long() const;
  // Where writes wait for flushes.
  uint64_t log_bytes_max() const;
  uint64_t LogBytesMaxFor(uint64_t flushed_from) const;
  bool is_full() const;
  uint64_t batch_bytes() const override;
  absl::Status Replay(std::span<ReplayRecord> records) override;
  absl::Status ReplayOne(ReplayRecord* record);
  base::Task<absl::Status> AfterBatch(LogPosition end) override;

  // shard_reads.cc. Commands that are passed by reference outlive the tasks.
  using ReadAnswer = absl::StatusOr<data::EncodedResult>;
  using Began = std::optional<base::MonotonicTime>;  // RequestTimes::Begin
  struct TableRead;
  struct PartitionRead;
  absl::Status BeginRead(const data::ReadCommand& command, base::Deadline deadline,
                         TableRead* read);
  ReadAnswer EndRead(const TableRead& read, ReadAnswer&& result);
  template <typename Result>
  absl::StatusOr<Result> EndRowRead(const TableRead& read, const data::ReadCommand& command,
                                    absl::StatusOr<data::RowState>&& state);
  template <typename Result, typename Command>
  base::Task<absl::StatusOr<Result>> AwaitRow(TableRead read, Command command,
                                              base::Task<absl::StatusOr<data::RowState>> state);
  base::Task<absl::StatusOr<data::ReadResult>> DecodeRows(TableRead read, data::ReadCommand command,
                                                          base::Deadline deadline);
  base::Task<ReadAnswer> ReadRows(TableRead read, const data::ReadCommand& command,
                                  base::Deadline deadline);
  base::Task<ReadAnswer> AwaitPartition(TableRead read, std::unique_ptr<PartitionRead> partition);
  base::Task<ReadAnswer> ReadRangeOf(TableRead read, const data::ReadCommand& command,
                                     base::Deadline deadline);
  base::Task<ReadAnswer> ReadRange(Table& table, const data::ReadCommand& command,
                                   base::Deadline deadline, bool gently);
  // Returns the status that the reader is to get.
  absl::Status NoteFailedRead(Table& table, const absl::Status& status);
  absl::Status CheckDeadline(base::Deadline deadline) const;
  base::Task<absl::Status> WaitForRelease(WriteMoments::Write write, base::Deadline deadline);
  bool HasReserveForLightWrites() const;
  absl::Duration DelayOf(size_t bytes) const;
  static absl::Duration ScaledDelay(absl::Duration delay, size_t bytes);
  base::Task<absl::Status> SlowDown(absl::Duration delay, base::Deadline deadline);
  base::Task<absl::Status> WaitForFlush(base::Deadline deadline, uint64_t bytes);
  void ApplyDurable(LogPosition position);
  int64_t ApplyTogether(std::span<const data::MutationView* const> writes, LogPosition position);
  void AddMemtableBytes(int64_t delta);
  void TellBudget();

  // disk/shard_disk.cc
  base::Task<absl::Status> WaitForDisk(DiskUse use, std::string_view mutation,
                                       base::Deadline deadline);
  void ReportDiskUsage();
  void FlushIfDiskIsFull();
  base::Task<uint64_t> NextSegmentBytes();

  // changes/shard_changes.cc
  void AttachChangeLogs(const ChangeLogsOfTables& logs);
  void LogChanges(LogPosition group, std::span<const data::MutationView* const> writes);
  void ReplayChanges(std::span<const ReplayRecord> records);

  // shard_background.cc: background work.
  // What the flushes' job saw when it had nothing to do.
  struct Idle {
    base::MonotonicTime since;
    uint64_t segment = 0;
    bool disk_is_tight = false;
  };
  void StartJobs();
  std::map<data::TableId, TablePtr> cut_tables_;  // They may have been dropped since.
  base::Task<absl::Status> FlushNext(std::optional<Idle>& idle, base::Job& job);
  base::Task<void> EndIdleTime(Idle idle);
  // Between the cache and the memtables, by what each needs.
  void ShareMemory();
  uint64_t LendToRequests(uint64_t spare);
  std::vector<TablePtr> DamagedTables() const;
  // As long as a table is damaged.
  base::Task<absl::Status> OpenDamagedTables();
  // Secondary indexes that lack something.
  base::Task<void> CheckIndexes(base::Job& job);
  base::Task<absl::Status> CompleteIndexes(data::TableId id);

  TablePtr PickForFlush() const;
  base::Task<absl::Status> FlushTable(TablePtr table);
  base::Task<absl::Status> AwaitFlush(TablePtr table, base::Task<absl::Status> flush);
  // The table's memtables or SSTables have changed.
  void NoteChanged(const Table& table);
  void NoteUsage();
  void FollowFilters();
  base::Task<absl::Status> RebalanceFilters(bool& again, base::Job& job);
  std::vector<TablePtr> AllTables() const;

  // shard_compactions.cc
  //
  // What the picker has last said of a table. It is asked again when the table changes, and for all tables by a timer.
  struct CompactionPlan {
    uint64_t backlog_bytes = 0;
    uint64_t reclaimable_bytes = 0;
    std::vector<sstable::CompactionPick> due;
  };
  absl::Status PlanCompactions(base::Job& job);
  void ReplanAll();
  std::set<data::TableId> UpdatePlans(bool is_short);
  void StartCompactions();
  base::Task<void> RunCompaction(TablePtr table, sstable::CompactionPick pick);

  const EngineOptions options_;
  const EngineDeps deps_;
  const std::shared_ptr<DiskBudget> disk_;
  const Layout layout_;
  const std::shared_ptr<CompactionThrottle> throttle_;
  const std::shared_ptr<WritePressure> pressure_;
  const std::shared_ptr<MemoryBudget> budget_;
  const std::shared_ptr<const WriteMoments> moments_;
  const std::shared_ptr<ReadCaches> caches_;
  const std::shared_ptr<CursorMemory> cursor_memory_;
  const uint32_t shard_;
  StorageMetrics metrics_;
  base::RandomStream random_;
  sstable::FifoBlockCache cache_;
  RowCache row_cache_;

  std::map<data::TableId, TablePtr> tables_;
  bool has_change_logs_ = false;
  std::unique_ptr<CommitLog> log_;
  WritesUnderWay writes_;
  base::Event writes_released_;
  PartitionTurns turns_;
  // These are the mutations of the log's group that has just become durable; they live in the
  // frames of their writers.
  std::vector<const data::MutationView*> durable_;
  uint64_t memtable_bytes_ = 0;
  uint64_t sstable_bytes_ = 0;
  uint64_t told_bytes_ = 0;     // what the budget knows
  uint64_t waiting_bytes_ = 0;  // of writes that wait for flushes
  base::Holdings writing_;      // the bytes of all writes in flight
  base::Holdings updating_;     // the number of updates
  uint64_t waiting_writes_ = 0;
  // What other shards reach this one by, on its loop; empty once it stops.
  std::shared_ptr<ShardEngine*> reached_;
  base::Event memory_freed_;
  absl::Status flush_status_;  // of the last attempt
  WriteOutcomeCounter outcomes_;
  // What is older is flushed, so that the next start is a short one.
  LogPosition flush_before_;
  uint32_t compactions_running_ = 0;
  std::map<data::TableId, CompactionPlan> plans_;  // Tables that have nothing to do are left out.
  std::set<data::TableId> unplanned_;
  std::map<data::TableId, absl::Status> compaction_errors_;
  base::MonotonicTime planned_all_at_;
  base::Deadline replan_at_;
  bool planned_as_short_ = false;
  bool runs_long_merge_ = false;
  uint64_t running_freed_bytes_ = 0;  // what those compactions are expected to free
  uint64_t freeing_bytes_ = 0;        // with those that are due
  uint64_t reclaimable_bytes_ = 0;
  bool has_unflushed_deletes_ = false;  // that a full disk took
  base::MonotonicTime flushed_for_space_at_;
  bool frees_garbage_ =
      false;  // One such compaction runs at a time, so that the others never wait for them.
  std::atomic<uint64_t> live_bytes_ = 0;

  base::Event flush_wanted_;
  base::Event compaction_wanted_;
  base::Event indexes_wanted_;
  std::set<data::TableId> unchecked_indexes_;
  std::set<data::TableId> indexing_;  // somebody is at the indexes of these
  base::Gate gate_;                   // requests other than writes
  base::Semaphore schema_change_{1};
  // Each step that runs takes a turn of the loop, and 512 KiB of read-ahead for each SSTable.
  base::Semaphore scans_{base::Semaphore::ByOwner{2}};
  base::JobRunner jobs_{deps_.metrics, deps_.log};
};

}  // namespace tholos::storage
