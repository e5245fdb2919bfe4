// The storage engine: the door to everything a node keeps on disk. It stands alone: open it on a
// directory, no server needed.
//
//   directory/
//     engine.lock
//     engine.meta                                         layout: shard count (directories.h)
//     commitlog/<layout>-<shard>/<segment>.log            docs/internals/format-commitlog.md
//     tables/<keyspace>.<table>-<id>/manifest             which SSTables are live (manifest.h)
//     tables/<keyspace>.<table>-<id>/<generation>.sst
//     tables/<keyspace>.<table>-<id>/indexes/<index>/     terms of each SSTable (index/index_file.h)
//     tables/<keyspace>.<table>-<id>/snapshots/<name>/    manifest and SSTables as above
//     tables/snapshots-of-<keyspace>.<table>-<id>/<name>/ the same, after the table was dropped
//     tables/<keyspace>.<table>-<id>/backups/             links of new SSTables, if asked for
//     tables/<keyspace>.<table>-<id>/outgoing/<name>/     token ranges on their way to other nodes
//     tables/<keyspace>.<table>-<id>/incoming/<name>/     and from them; a start empties both
//
// The number of shards is the executor's, at every start. When it has changed, what the old logs
// hold is flushed first, and SSTables are read by every shard that has tokens in them until
// compactions have split them.
//
// Promise: when Apply returned OK the mutation is on disk and survives a power loss (in the default
// mode of the commit log; engine_options.h says what `periodic` promises instead). Writes that
// arrive while a sync is in flight form the next group. After a failed sync no write is
// acknowledged any more: every later Apply returns kFailedPrecondition until the node is restarted.
// On a full disk Apply returns kResourceExhausted (nothing applied), and recovers when space
// returns. It still takes deletes (disk/disk_space.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"
#include "data/codec.h"
#include "data/encoded_result.h"
#include "data/index_query.h"
#include "data/read.h"
#include "data/row_state.h"
#include "data/schema/schema.h"
#include "storage/engine_options.h"
#include "storage/reconciled.h"
#include "storage/table_files.h"
#include "storage/table_stats.h"

namespace tholos::storage {

class ChangeLogs;
class DiskBudget;
class LogShipping;
class RangeSharing;
class Scanning;
class SnapshotKeeper;
class Upkeep;

struct EngineDeps {
  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  base::FileSystem& fs;
  base::Metrics& metrics;
  base::Log& log;
  const ReconciledHorizon* reconciled = nullptr;  // none: gc_grace alone decides what is purged
  SnapshotKeeper* keeper = nullptr;               // none: DROP and TRUNCATE take no snapshot
  LogShipping* shipping = nullptr;                // none: the commit log is never shipped
  std::shared_ptr<DiskBudget> disk = nullptr;     // none: the engine has one for itself
};

struct SnapshotInfo {
  data::TableId table;
  TableSnapshot snapshot;
};

// A file that holds a part of a table: an ordinary SSTable.
struct RangeFile {
  std::string path;         // readable through the FileSystem door
  uint64_t generation = 0;  // the number in its name, and in its footer
  uint64_t bytes = 0;
  uint64_t rows = 0;  // statistics; 0 if not known
};

// What an update makes of what it has read: a mutation of the same partition; or nothing, and it
// stays as it is; or an error, which is then the update's answer. Pure, and quick: it runs on the
// shard.
using UpdateFunction =
    std::function<absl::StatusOr<std::optional<data::Mutation>>(const data::ReadResult& found)>;

struct Updated {
  data::ReadResult found;  // as it was before
  std::string mutation;    // what was written, encoded; empty: nothing
};

// Usable from every shard: work is carried to the shard that owns the token and the result comes
// back.
class Engine {
 public:
  virtual ~Engine() = default;

  // Locks the directory, opens tables, replays the commit log; when it returns everything ever
  // acknowledged is readable. Mutations of tables that `schema` does not have are dropped.
  // kFailedPrecondition if another process has the directory; kDataLoss names file and offset of a
  // corruption that is not a torn tail. Runs on shard 0.
  static base::Task<absl::StatusOr<std::unique_ptr<Engine>>> Open(EngineOptions options,
                                                                  EngineDeps deps,
                                                                  data::Schema::Ptr schema);

  // Tables that are new become writable; those that are gone are dropped with their files, except
  // for their snapshots. From shard 0.
  virtual base::Task<absl::Status> SetSchema(data::Schema::Ptr schema) = 0;

  // Applies an encoded mutation (data/codec.h); durable when it returns OK. kNotFound: no such
  // table; kDataLoss: malformed bytes; kDeadlineExceeded: expired before it touched the log.
  virtual base::Task<absl::Status> Apply(std::string encoded_mutation, base::Deadline deadline) = 0;
  // The same without a copy: the caller keeps the bytes until the task has ended.
  virtual base::Task<absl::Status> ApplyKept(std::string_view encoded_mutation,
                                             base::Deadline deadline) = 0;

  // kNotFound: no such table. kDataLoss names the corrupt file and block: this replica cannot
  // answer.
  virtual base::Task<absl::StatusOr<data::ReadResult>> Read(data::ReadCommand command,
                                                            base::Deadline deadline) = 0;

  // Looks up one row if that needs no disk wait. The task is ready on the shard that owns the row.
  // False means that the caller must use Read, which also reports errors.
  virtual base::Task<bool> PeekRow(data::RowKey /*key*/, data::RowState* /*state*/) {
    return base::Task<bool>::Ready(false);
  }

  // By a secondary index of a table: where rows are that may have a value. kNotFound: no such table or
  // index. kUnavailable: the index is still being built. Some of the places may hold nothing of the
  // kind: whoever asks reads them.
  virtual base::Task<absl::StatusOr<data::IndexMatches>> Find(data::IndexQuery query,
                                                              base::Deadline deadline) = 0;

  // Reads a partition (or rows of it) and applies what `function` makes of it; no other write of the
  // partition comes in between. When it returns OK that is durable. `command` has a key, and its
  // limits hold all that it asks for: kFailedPrecondition if there is more. kOverloaded (nothing
  // written): too many updates wait on the shard. Those of one partition follow each other, each
  // after a sync of the log. Other errors are those of Read, Apply and `function`.
  virtual base::Task<absl::StatusOr<Updated>> Update(data::ReadCommand command,
                                                     UpdateFunction function,
                                                     base::Deadline deadline) = 0;

  // Writes all memtables (of one table, or of all) to SSTables.
  virtual base::Task<absl::Status> Flush(std::optional<data::TableId> table) = 0;
  // Merges all SSTables of a table into one run a shard.
  virtual base::Task<absl::Status> CompactAll(data::TableId table) = 0;

  // Removes everything that was applied before the call, on all shards at once: durable when it
  // returns OK, and a crash before that leaves all or nothing. With a name, a snapshot of what is
  // removed is taken first; without that, nothing is flushed, so it works on a full disk too.
  virtual base::Task<absl::Status> Truncate(data::TableId table,
                                            std::optional<std::string> snapshot) = 0;

  // Flushes a table and keeps its SSTables, by hard links, under a name that it does not have yet.
  // kAlreadyExists; kInvalidArgument for what is no name.
  virtual base::Task<absl::StatusOr<TableSnapshot>> Snapshot(data::TableId table,
                                                             std::string name) = 0;
  // The same for several tables, with a status for each. The snapshots have no write that is applied after the call of `on_cut`,
  // which comes before any of them is flushed. If it returns an error, none is taken.
  virtual base::Task<std::vector<absl::Status>> SnapshotTogether(
      std::vector<data::TableId> tables, std::string name,
      std::function<absl::Status()> on_cut) = 0;
  virtual base::Task<absl::StatusOr<std::vector<SnapshotInfo>>> ListSnapshots() = 0;
  virtual base::Task<absl::Status> RemoveSnapshot(data::TableId table, std::string name) = 0;
  // Adds a snapshot's data to the table: what is newer there stays. All or nothing, durable when it
  // returns OK. kNotFound; kDataLoss names a damaged file, and nothing has been added.
  virtual base::Task<absl::Status> RestoreSnapshot(data::TableId table, std::string name) = 0;

  // Token ranges move between nodes as SSTables:
  //
  //   one node      ExportRanges ─> outgoing/<name>/7.sst 8.sst ─> RemoveExport     later DropRanges
  //                                       │ somebody copies the files
  //   another one   MakeIncoming ─> incoming/<name>/7.sst 8.sst ─> AdoptIncoming
  //
  // A name is a file name of [A-Za-z0-9_.-], up to 128 bytes (kInvalidArgument). A start empties
  // both directories. "Before the call" means what Apply or Update had accepted by then, also if it
  // was still on its way to its shard, waited for memory or lay in the commit log's open group.

  // Copies what the table has of `ranges`, with all that was accepted before the call, into new
  // SSTables in outgoing/<name>/, emptied first. Nothing is purged: tombstones and expired values
  // travel. Files in token order, none if there is nothing; none is larger than `file_bytes_max`, unless a
  // single row is: a large partition goes on in the next one. Written on a background loop at the rate of
  // compactions, which yield to reads. An export of the same name that is under way ends with
  // kCancelled. kNotFound: no such table; kDataLoss: the table is damaged; after an error nothing is
  // left.
  virtual base::Task<absl::StatusOr<std::vector<RangeFile>>> ExportRanges(
      data::TableId table, std::vector<data::TokenRange> ranges, std::string name,
      uint64_t file_bytes_max) = 0;
  // Removes the files; ends an export that is under way. OK if there is nothing.
  virtual base::Task<absl::Status> RemoveExport(data::TableId table, std::string name) = 0;

  // Makes incoming/<name>/, or empties it, for files of another node; gives its path. They are to
  // be called as they were there: `<generation>.sst` (sstable::FileName), and need not be synced.
  virtual base::Task<absl::StatusOr<std::string>> MakeIncoming(data::TableId table,
                                                               std::string name) = 0;
  // Adds these files, all or nothing, to the running table, and removes the directory: durable when
  // it returns OK. What is newer in the table stays. Every byte is checked: kDataLoss names a damaged
  // file. kNotFound: no such table; or no directory, as after a start or when all is adopted already.
  // After an error nothing has been added, and the files are still there to be tried again.
  virtual base::Task<absl::Status> AdoptIncoming(data::TableId table, std::string name) = 0;

  // The table has nothing of these tokens any more: removes all that was accepted before the call,
  // durably, in one step, on all shards. What comes later stays, and waits until the memtables have
  // been divided, an Update until the end. Cheap but for a flush: SSTables stay, hold less, and are
  // compacted later. After an error nothing has been removed.
  virtual base::Task<absl::Status> DropRanges(data::TableId table,
                                              std::vector<data::TokenRange> ranges) = 0;

  // Whether tables are compacted without being asked (CompactAll always works): of one, or of all that
  // there are now. On until it is turned off; nothing is kept over a restart.
  virtual base::Task<absl::Status> SetAutoCompaction(std::optional<data::TableId> table,
                                                     bool enabled) = 0;

  virtual base::Task<absl::StatusOr<TableStats>> Stats(data::TableId table) = 0;
  virtual base::Task<EngineActivity> Activity() = 0;
  // Bytes of all SSTables and memtables: the load a node tells its peers.
  virtual uint64_t LiveBytes() const = 0;

  // Flushes nothing (the log has everything), ends background work, closes files.
  virtual base::Task<void> Stop() = 0;

  // As ApplyKept, for a write that a read waits for. A full disk takes some of those.
  virtual base::Task<absl::Status> ApplyReadRepair(std::string_view encoded_mutation,
                                                   base::Deadline deadline) {
    return ApplyKept(encoded_mutation, deadline);
  }
  // Frees the space of dropped ranges now, also where compaction is switched off.
  virtual base::Task<absl::Status> Cleanup(data::TableId table) { return CompactAll(table); }

  // Read, with rows that stay encoded. `command` outlives the task. On the shard that owns the partition, the task is ready unless
  // the read needs the disk or more than one turn. By default it encodes what Read returns.
  virtual base::Task<absl::StatusOr<data::EncodedResult>> ReadEncoded(
      const data::ReadCommand& command, base::Deadline deadline);
  // Lets the cache misses of up to kPrefetchedReadsMax reads overlap (memtable/lookahead.h). It changes nothing but time.
  // REQUIRES: the commands have keys of the current shard.
  static constexpr size_t kPrefetchedReadsMax = 16;
  virtual void PrefetchReads(std::span<const data::ReadCommand* const> commands) = 0;

  // Its further interfaces, which live as long as it does.
  virtual Upkeep& upkeep() = 0;           // upkeep.h
  virtual RangeSharing& sharing() = 0;    // range_sharing.h
  virtual Scanning& scanning() = 0;       // scan/scanning.h
  virtual ChangeLogs& change_logs() = 0;  // changes/change_logs.h
};

}  // namespace tholos::storage
