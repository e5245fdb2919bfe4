// A table on one shard: its memtables and its part of the table's SSTables.
//
//   writes -> active memtable --freeze--> frozen memtables --flush--> SSTables --compaction-->
//   fewer SSTables; reads -> the merge of all of them
//
// Confined to its shard; flush and compaction write on background loops, over immutable inputs, and
// come back to install their result: first the manifest (table_files.h), then memory. One flush at
// a time; compactions of disjoint sets of SSTables side by side.
//
// An SSTable may hold tokens of other shards too (shards/ownership.h). Reads of a token range go by the views that all
// shards publish (shards/range_view.h).
//
// Damage. A listed SSTable that is missing or whose footer, index or statistics are damaged makes
// the table damaged: reads answer kDataLoss naming the file (other replicas must answer), writes
// and flushes go on, nothing is compacted or removed. Its files are tried again now and then
// (OpenAgain): a disk error that passes needs no restart. A damaged block is found when it is read:
// that read alone fails. Repair heals both kinds (upkeep.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/random.h"
#include "base/seeded_bugs.h"
#include "data/dropped_cells.h"
#include "data/row_state.h"
#include "data/schema/schema.h"
#include "data/source.h"
#include "sstable/block_cache.h"
#include "sstable/compaction.h"
#include "sstable/compaction/picker.h"
#include "sstable/reader.h"
#include "storage/cache/row_cache.h"
#include "storage/compaction_throttle.h"
#include "storage/dead_reads.h"
#include "storage/index/table_indexes.h"
#include "storage/memtable/lookahead.h"
#include "storage/memtable/memtable.h"
#include "storage/purge_guard.h"
#include "storage/purge_watch.h"
#include "storage/reconciled.h"
#include "storage/shards/ownership.h"
#include "storage/shards/read_caches.h"
#include "storage/shards/table_view.h"
#include "storage/storage_metrics.h"
#include "storage/table_files.h"
#include "storage/table_stats.h"
#include "storage/upkeep.h"

namespace tholos::storage {

class ChangeLog;
class DiskBudget;

struct TableOptions {
  uint32_t shard = 0;
  bool incremental_backups = false;
  int64_t clock_ahead_seconds = 0;  // EngineOptions::clock_ahead_max
  base::SeededBugs faults = {};
  uint64_t index_build_bytes_max = kIndexBuildBytesMin;
};

// All outlive the table.
struct TableDeps {
  const base::Clock& clock;
  base::Executor& executor;
  base::FileSystem& fs;
  base::Log& log;
  base::RandomStream& random;
  ReadCaches& caches;
  RowCache& row_cache;
  StorageMetrics& metrics;
  CompactionThrottle& throttle;
  const ReconciledHorizon* reconciled;         // nullptr: gc_grace alone decides
  std::shared_ptr<DiskBudget> disk = nullptr;  // null: no limit
};

class Table : public std::enable_shared_from_this<Table> {
 public:
  // Opens what the manifest lists for the shard. Damaged SSTables are no error here.
  static base::Task<absl::StatusOr<std::shared_ptr<Table>>> Open(
      TableOptions options, TableDeps deps, std::shared_ptr<TableFiles> files,
      std::shared_ptr<const data::TableSchema> schema);
  ~Table();
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  const data::TableSchema& schema() const { return *schema_; }
  const data::DroppedCells& dropped_cells() const { return dropped_; }
  void SetSchema(std::shared_ptr<const data::TableSchema> schema);

  // Every write holds a PurgeGuard::Writing from before the log to Apply.
  PurgeGuard& purge_guard() { return purge_guard_; }

  // `update` is a write that will be applied soon.
  Lookahead AheadOf(const data::MutationView& update) const { return {*active_, update}; }
  Lookahead AheadOf(const data::DecoratedKey& key) const { return {*active_, key}; }
  // The change of memtable_bytes(). `ahead`, or null, has taken its steps since this memtable is
  // written to.
  int64_t Apply(const data::MutationView& update, LogPosition position,
                const Lookahead* ahead = nullptr);

  // The latest view of this shard.
  const TableView::Ptr& view() const { return view_; }
  const std::shared_ptr<TableViews>& views() const { return views_; }

  // The clustering key if `command` asks for one row by its full primary key.
  std::optional<std::string_view> RowOf(const data::ReadCommand& command) const;
  // What is known of that row, canonical. Where memory has it the task is ready, and nothing was
  // allocated for it; otherwise the caller holds the table for longer than the task. `key` and
  // `clustering` are not needed once FindRow has returned.
  base::Task<absl::StatusOr<data::RowState>> FindRow(const data::DecoratedKey& key,
                                                     std::string_view clustering);
  // FindRow decodes every cell, while a merge of cursors steps over the collections that a read does not name. After FindRow has
  // found large ones, SkipsFindRow says true for as many reads as that decoding has cost.
  void NoteFoundRow(const data::RowState& state);
  bool SkipsFindRow() {
    if (reads_without_lookup_ == 0) return false;
    --reads_without_lookup_;
    return true;
  }

  // Secondary indexes (index/table_indexes.h); table_find.cc.
  //
  // Places of rows, as storage::Engine::Find. Waits a little for an index that is being built.
  base::Task<absl::StatusOr<data::IndexMatches>> Find(data::IndexQuery query,
                                                      base::Deadline deadline);
  // Whether an index lacks what memtables have: a flush makes up for it; or what SSTables have: that is
  // built by CompleteIndexes.
  bool IndexesLackMemtables() const;
  bool IndexesLackFiles() const;
  base::Task<absl::Status> CompleteIndexes();
  // How far each is.
  std::vector<IndexBuild> IndexBuilds() const;
  // Removes the files of indexes and SSTables that are no more.
  base::Task<void> TidyIndexes();
  // Builds the index files of SSTables that will be adopted; or they will not, after all. `stop` may be
  // nullptr.
  base::Task<absl::Status> IndexIncoming(std::vector<LiveTable> tables,
                                         const std::atomic<bool>* stop);
  void ForgetIndexesOf(const std::vector<uint64_t>& generations) {
    if (indexes_ != nullptr) indexes_->Remove(generations);
  }

  // Writes all memtables to SSTables. `log_end` gives the place before which all records of this
  // table have been applied. On an error the memtables stay as they are; it can be tried again.
  base::Task<absl::Status> Flush(std::function<LogPosition()> log_end);

  // Whether compactions are due without being asked for.
  void SetAutoCompaction(bool enabled) {
    compacts_by_itself_ = enabled;
    Publish();
  }
  void AddRunningCompactions(std::vector<RunningCompaction>* out) const;
  // Compactions that are due and share no SSTable with each other or with one that runs.
  std::vector<sstable::CompactionPick> DueCompactions() const {
    return DueCompactionsBeside(false);
  }
  std::vector<sstable::CompactionPick> DueCompactionsBeside(bool long_merge) const;
  // What merging all runs would free, estimated.
  uint64_t ReplacedBytes() const;
  // What compactions have yet to read, roughly.
  uint64_t CompactionBacklog() const;
  // A compaction failed: its inputs are left alone until then. Others are compacted meanwhile.
  std::optional<base::MonotonicTime> compaction_retry() const;
  // Runs one of them; Claim() keeps others from getting it before it has started. kCancelled if the
  // table is stopping or a truncation or restore wants to go first.
  void Claim(const sstable::CompactionPick& pick);
  base::Task<absl::Status> Compact(sstable::CompactionPick pick);
  // All SSTables into one (or as many as the strategy splits that into).
  // With `always`, a single SSTable is rewritten even if it seems to have nothing to lose.
  base::Task<absl::Status> CompactAll(bool always = false);
  // Rewrites the SSTables that have dropped ranges.
  base::Task<absl::Status> Cleanup();

  // Purges that reads prompt (table_purge.cc). These two take what a read has found. True: some shards have to call
  // FollowPurgeDemand.
  bool NoteDeadParts(const data::EncodedResult& result);
  PurgeableParts NewPurgeableParts() const;
  bool NoteDeadParts(const PurgeableParts& passed);
  bool NoteDeadParts(const data::DecoratedKey& key, const data::RowState& state) {
    const auto cells_of = [](const auto& row) { return row.has_value() ? row->cells.size() : 0; };
    return cells_of(state.row) + cells_of(state.static_row) >= 2 * DeadReads::kPartsMin &&
           NoteDeadPartsOfRow(key, state);
  }
  // True: a compaction is due, and before it perhaps a flush.
  bool FollowPurgeDemand();
  bool flushes_for_purge() const { return flushes_for_purge_; }

  // A cut (engine_cut.cc). BeginCut freezes the memtable, and FlushCut writes it. Until EndCut no later write reaches an SSTable:
  // flushes, truncations, drops of ranges and Stop wait.
  void BeginCut(LogPosition end);
  base::Task<absl::Status> FlushCut();
  void EndCut();

  // Truncation, over all shards at once: BeginTruncate freezes the memtable (what is written from
  // then on stays), flushes it if `flush`, and gives what is to be removed; until EndTruncate there
  // is no flush and no compaction. Reads see the old data until EndTruncate(true).
  base::Task<absl::StatusOr<TableFiles::Change>> BeginTruncate(std::function<LogPosition()> log_end,
                                                               bool flush);
  void EndTruncate(bool truncated);
  // SSTables that come from outside (a restored snapshot, a range of another node). BeginAdopt opens
  // them; reads see them after EndAdopt(true). To compactions that purge they are like a write that
  // is under way from the one to the other (purge_guard.h), so neither waits for the other.
  base::Task<absl::Status> BeginAdopt(std::vector<LiveTable> tables);
  void EndAdopt(bool adopted);
  // The same for the outputs of a split, which replace its inputs.
  void EndSplit(bool installed, const std::vector<uint64_t>& inputs);
  // The keeper of a shared file has set a part of it aside.
  void FollowKeeper(const LiveTable& left);
  // Links an SSTable into backups/, if incremental backups are on.
  base::Task<void> BackUp(uint64_t generation);
  // The tokens of the files between the two. They may overlap.
  std::vector<sstable::TokenInterval> IncomingTokens() const;
  std::vector<IncomingFile> IncomingFiles() const;

  // Dropping token ranges, over all shards at once (table_ranges.cc).
  //
  //   PauseForDrop     no compaction from here on: SSTables of before and after stay apart
  //   FreezeForDrop    what was written before is in frozen memtables and SSTables; what comes later
  //                    is not
  //   BeginDrop        writes the former to SSTables, and gives what is left of each
  //   EndDrop          reads see the old data until EndDrop(true)
  base::Task<absl::Status> PauseForDrop();
  void FreezeForDrop(LogPosition end);
  base::Task<absl::StatusOr<TableFiles::Change>> BeginDrop(sstable::TokenIntervals tokens);
  void EndDrop(bool dropped);

  // These options describe only what is written; with them nothing is purged.
  sstable::CompactionOptions OutputOptions();

  // The log is needed from there; nothing if all is flushed.
  std::optional<LogPosition> first_unflushed() const;
  // Records before it must not be replayed.
  LogPosition flushed_before() const { return flushed_before_; }
  uint64_t memtable_bytes() const;
  // These are the bytes of the memtable that is written to, which is what a flush would begin with.
  uint64_t active_bytes() const {
    return active_->bytes() + (indexes_ == nullptr ? 0 : indexes_->active_bytes());
  }
  // A flush failed and nobody is at it.
  bool needs_retry() const {
    return !frozen_.empty() && flushing_.available() > 0 && !cut_.has_value();
  }
  size_t sstables() const { return parts_.size() + unopened_.size(); }
  uint64_t sstable_bytes() const { return view_->bytes; }
  // The files have these bytes too, of tokens that they no longer hold.
  uint64_t dropped_bytes() const { return view_->dropped_bytes; }
  // Marked (base/disk_error.h) if the disk did not give a file; then it names that one.
  const absl::Status& damage() const { return damage_; }
  TableStats Stats() const;
  void CountFilesRead(size_t files) { sstables_per_read_.Add(files); }
  base::Task<absl::Status> AddLargePartitions(base::Deadline deadline,
                                              Upkeep::PartitionSizes* sizes) const;
  RequestTimes& read_times() { return read_times_; }
  RequestTimes& write_times() { return write_times_; }
  // Opens what could not be opened before: if all of it can, the table is damaged no more.
  base::Task<void> OpenAgain();

  // Upkeep (upkeep.h); table_damage.cc. NoteCorruption makes the file that an error names a suspect.
  void NoteCorruption(const absl::Status& status) { files_->NoteCorruption(status); }
  bool CollectSuspects();  // Returns whether there are any.
  base::Task<absl::StatusOr<std::vector<Damage>>> FindDamage(bool all_files,
                                                             const std::atomic<bool>* stop);
  base::Task<absl::Status> SetAside(Damage damage);

  // Makes compactions that run end early; nothing new is begun.
  void BeginStop();
  const absl::Status& closed() const { return closed_; }
  // The table is about to be dropped or truncated, and its last snapshot is being taken.
  void RefuseWrites() { refuses_writes_ = true; }
  bool refuses_writes() const { return refuses_writes_; }
  // Null unless the table has the option `cdc`. A flush syncs it before it updates the manifest.
  const std::shared_ptr<ChangeLog>& change_log() const { return change_log_; }
  void SetChangeLog(std::shared_ptr<ChangeLog> log) { change_log_ = std::move(log); }
  // The same for a table that was dropped or truncated. A flush that runs skips its index files, too.
  void BeginDiscard();
  // Waits for background work to end; afterwards nothing is written. Memtables are forgotten (the
  // log has them).
  base::Task<void> Stop();

 private:
  struct Frozen {
    std::shared_ptr<const Memtable> memtable;
    LogPosition end;
  };
  using SSTablePtr = std::shared_ptr<sstable::SSTable>;
  // What is known of an SSTable that a compaction of this process wrote.
  struct Rewritten {
    int64_t seconds = 0;  // It has no value that had expired by then.
    int in_vain = 0;      // So many rewrites for garbage in a row have freed little.
  };
  // The shard's part of an SSTable.
  struct Part {
    SSTablePtr table;
    LiveTable live;
    bool whole = true;           // everything in the file is held
    uint64_t bytes = 0;          // of what is held, estimated
    uint64_t dropped_bytes = 0;  // of the shard's tokens, what is not
    std::optional<Rewritten> rewritten = {};
    sstable::TokenInterval contents = {};
    int64_t disk_bytes() const { return static_cast<int64_t>(bytes + dropped_bytes); }
    uint64_t generation() const { return live.generation; }
  };
  // Background work that is kept from beginning.
  struct Pause {
    base::Semaphore::Units flushing;
    base::Semaphore::Units compacting;
  };

  struct Drop {
    LogPosition end;              // of what was written before
    std::vector<uint64_t> later;  // SSTables of what was written since
    std::vector<LiveTable> left;  // of the others: what is held when it is done
  };

  Table(TableOptions options, TableDeps deps, std::shared_ptr<TableFiles> files,
        std::shared_ptr<const data::TableSchema> schema);

  // table_lookup.cc
  using FoundRow = absl::StatusOr<data::RowState>;
  base::Task<FoundRow> FindStoredRow(const data::DecoratedKey& key, std::string_view clustering);
  base::Task<FoundRow> FindRowInSources(const data::DecoratedKey& key, std::string_view clustering);
  base::Task<FoundRow> CacheRow(base::Task<FoundRow> found, CachedRows::Ticket ticket,
                                data::DecoratedKey key, std::string clustering);
  CachedRows::Moment PurgedBefore() const { return {GraceEndSeconds()}; }

  // table_open.cc
  base::Task<absl::Status> Recover();
  base::Task<absl::StatusOr<Part>> OpenPart(LiveTable live);
  void Measure(Part* part) const;
  void NoteDamage(const absl::Status& status);
  // It follows every change of the memtables, the SSTables or the damage, before the next suspension.
  void Publish();
  bool IsShared(const Part& part) const { return storage::IsShared(files_->layout(), part.live); }
  bool Keeps(const LiveTable& live) const {
    return storage::Keeps(files_->layout(), options_.shard, live);
  }
  void TakeIncoming(bool adopted);
  void Adopt(Part part);
  void Remove(const std::vector<uint64_t>& generations);
  base::Task<void> PauseCompactions(Pause* pause);

  // table_find.cc
  std::vector<LiveTable> LiveTables() const;
  std::vector<uint64_t> Generations() const;
  std::vector<TableIndexes::Input> IndexInputs() const;
  base::Task<absl::Status> BuildIndexesOf(std::vector<LiveTable> tables,
                                          const std::atomic<bool>* stop);

  // table_ranges.cc
  void Narrow(LiveTable left);

  // table_flush.cc
  void Freeze(LogPosition end);
  base::Task<void> AwaitEndOfCut();
  base::Task<absl::Status> FlushFrozen();
  base::Task<absl::Status> FlushOldest();
  bool WritesPartitionMarks() const;

  // table_purge.cc
  bool NoteDeadPartsOfRow(const data::DecoratedKey& key, const data::RowState& state);
  std::vector<const Part*> FilesToPurge(const PurgeDemand& where, bool and_memtables) const;
  void MarkPaidPurge(std::vector<sstable::CompactionCandidate>* candidates) const;
  void NotePurge(const sstable::CompactionResult& result);

  // table_compaction.cc
  sstable::PickerState PickerStateNow() const;
  sstable::CompactionCandidate CandidateOf(const Part& part) const;
  void DescribeGarbage(const Part& part, const sstable::PickerState& state,
                       sstable::CompactionCandidate* candidate) const;
  void NoteRewritten(const sstable::CompactionPick& pick, const sstable::CompactionResult& result,
                     Rewritten before);
  bool MayHaveDroppedCells(const Part& part) const {
    return dropped_cells().MayBeIn(part.table->metadata().file_id, part.live.written_as);
  }
  int64_t TrustedSeconds() const;
  int64_t ExpiredBeforeSeconds() const { return TrustedSeconds() - options_.clock_ahead_seconds; }
  int64_t GraceEndSeconds() const;
  int64_t GcBeforeSeconds() const { return GcBeforeSeconds(slice_); }
  int64_t GcBeforeSeconds(sstable::TokenInterval tokens) const;
  bool ExpiresWithoutRepair(const Part& part) const;
  data::Timestamp MemtableMinTimestamp() const;
  double PartitionsReplaced(const std::vector<uint64_t>& newer,
                            const std::vector<uint64_t>& largest) const;
  void NoteReplaced(const sstable::CompactionPick& pick, const sstable::CompactionResult& result);
  bool MayDrop(const std::vector<uint64_t>& generations) const;
  data::Timestamp NewestOf(const std::vector<uint64_t>& generations) const;
  base::Task<absl::Status> DropExpired(std::vector<uint64_t> generations);

  bool WaitsForRetry(uint64_t generation) const;
  void NoteCompaction(const std::vector<uint64_t>& inputs, const absl::Status& status);
  // Index files are taken to be as large as their SSTables.
  uint64_t DiskFactor() const { return indexes_ == nullptr || indexes_->empty() ? 1 : 2; }
  base::Task<absl::StatusOr<bool>> MergeRequested(std::vector<sstable::CompactionCandidate> tables);

  // table_merge.cc
  //
  // Where the disk has no room, a merge that is due ends with kCancelled, and others with kResourceExhausted.
  enum class MergeKind : uint8_t { kDue, kRequested, kWithoutPurge };
  class Merger;
  base::Task<absl::Status> Merge(sstable::CompactionPick pick, MergeKind kind);

  const TableOptions options_;
  const TableDeps deps_;
  const std::shared_ptr<DiskBudget> disk_;
  const std::shared_ptr<TableFiles> files_;
  const sstable::TokenInterval slice_;
  std::shared_ptr<const data::TableSchema> schema_;
  data::DroppedCells dropped_;
  sstable::CompactionStrategy strategy_;
  sstable::CompressionOptions compression_;

  std::unique_ptr<CachedRows> cached_rows_;  // null: the table has no row cache
  std::unique_ptr<TableIndexes> indexes_;    // null: it never had one
  base::Event indexes_built_;                // pulsed after each step

  std::shared_ptr<Memtable> active_;
  std::deque<Frozen> frozen_;  // oldest first
  std::vector<Part> parts_;
  std::vector<Part> borrowed_;  // shared files that other shards keep
  const std::shared_ptr<TableViews> views_ = files_->views();
  TableView::Ptr view_ = std::make_shared<TableView>();
  std::vector<Part> incoming_;                   // of BeginAdopt
  std::optional<PurgeGuard::Writing> adopting_;  // between BeginAdopt and EndAdopt
  std::vector<uint64_t> unopened_;               // listed and damaged: generations
  LogPosition flushed_before_;
  std::optional<LogPosition> truncate_end_;  // between BeginTruncate and EndTruncate
  std::optional<Drop> drop_;                 // between PauseForDrop and EndDrop
  uint64_t flush_bytes_average_ = 0;
  // Where newer runs have a partition too, they have this share of its rows. It is an estimate that
  // space compactions correct.
  double rows_replaced_ = 1;
  // Results of PartitionsReplaced since the last SSTable came, by its arguments.
  mutable std::map<std::pair<std::vector<uint64_t>, std::vector<uint64_t>>, double>
      partitions_replaced_;
  absl::Status damage_;
  std::set<uint64_t> suspects_;  // generations

  PurgeGuard purge_guard_;
  bool refuses_writes_ = false;
  std::shared_ptr<ChangeLog> change_log_;
  std::list<PurgeWatch> purge_watches_;  // one for each compaction that runs
  DeadReads dead_reads_;
  PurgeDemand purge_demand_;
  std::optional<PurgeDemand> paid_purge_;  // until its compaction is claimed
  bool flushes_for_purge_ = false;
  int purges_in_vain_ = 0;

  bool compacts_by_itself_ = true;
  std::set<uint64_t> compacting_now_;
  struct Merging {
    uint64_t first_input = 0;  // a generation: no other merge has it
    uint64_t input_bytes = 0;
    std::atomic<uint64_t> read_bytes = 0;
  };
  std::list<Merging> merging_;

  RequestTimes read_times_, write_times_;
  // Only reads of a row or of one partition are counted.
  mutable SizeHistogram sstables_per_read_;
  size_t reads_without_lookup_ = 0;
  uint64_t flushes_ = 0;
  // Read on background loops.
  std::atomic<bool> cancel_compactions_ = false;
  bool stopping_ = false;
  absl::Status closed_;  // Reads get it once the table is stopping.
  // These describe failed compactions that have not been done since: the generations of their
  // inputs, the failures in a row, and when they are due again.
  std::set<uint64_t> failed_inputs_;
  int compaction_failures_ = 0;
  base::MonotonicTime compaction_retry_;
  // Snapshots hold these generations, and the disk has no room for second copies.
  std::set<uint64_t> linked_;
  base::MonotonicTime linked_until_;
  base::Semaphore flushing_{1};
  std::optional<LogPosition> cut_;
  uint64_t cuts_begun_ = 0;
  base::Event cut_ended_;
  static constexpr int64_t kCompactionsMax = 1024;
  base::Semaphore compacting_{kCompactionsMax};
  std::optional<Pause> pause_;
};

}  // namespace tholos::storage
