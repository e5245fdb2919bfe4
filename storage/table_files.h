// The files of one table: its directory, its manifest (manifest.h), snapshots and backups.
//
//   tables/<keyspace>.<table>-<id>/manifest
//   tables/<keyspace>.<table>-<id>/<generation>.sst
//   tables/<keyspace>.<table>-<id>/snapshots/<name>/   a manifest, hard links, and the schema
//   tables/<keyspace>.<table>-<id>/backups/<generation>.sst   a link of every new SSTable
//   tables/<keyspace>.<table>-<id>/outgoing/<name>/<generation>.sst   a range on its way to a node
//   tables/<keyspace>.<table>-<id>/incoming/<name>/<generation>.sst   one on its way from a node
//
// One for all shards of a table. The manifest is changed on the loop that opened it (home); calls
// may come from every loop and are carried there. A file is removed when no manifest lists it any
// more and the last reader on any shard has let go of it.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/mutex.h"
#include "sstable/reader.h"
#include "storage/directories.h"
#include "storage/manifest.h"

namespace tholos::storage {

class TableViews;

struct TableFilesOptions {
  std::string directory;
  Layout layout;
};

struct TableSnapshot {
  std::string name;
  uint64_t sstables = 0;
  uint64_t bytes = 0;      // of the files, whoever else links them
  uint64_t own_bytes = 0;  // of those that the table does not have any more
};

class TableFiles : public std::enable_shared_from_this<TableFiles> {
 public:
  // Removes leftovers. kDataLoss names a damaged manifest. The doors outlive it.
  static base::Task<absl::StatusOr<std::shared_ptr<TableFiles>>> Open(
      TableFilesOptions options, base::FileSystem& fs, base::Log& log,
      std::shared_ptr<const data::TableSchema> schema);
  ~TableFiles();
  TableFiles(const TableFiles&) = delete;
  TableFiles& operator=(const TableFiles&) = delete;

  const std::string& directory() const { return options_.directory; }
  const Layout& layout() const { return options_.layout; }

  // The generation is for a new SSTable and is never given twice. Any thread may ask.
  uint64_t NextGeneration() { return next_generation_++; }

  // Says that an SSTable is open, or closed, somewhere. From any thread.
  void Pin(uint64_t generation);
  void Unpin(uint64_t generation);

  // Opens and pins an SSTable. All shards get the same object for a shared one, with one filter and one descriptor.
  using OpenedSSTable = absl::StatusOr<std::shared_ptr<sstable::SSTable>>;
  base::Task<OpenedSSTable> OpenSSTable(sstable::OpenOptions options, bool shared);
  // From any thread. The views pin files, so the shards own them, and not this object.
  std::shared_ptr<TableViews> views();
  // Any shard may meet the damage of any file. Both are for any thread.
  void NoteCorruption(const absl::Status& error);
  std::vector<uint64_t> TakeSuspects(uint32_t shard);
  // Home only.
  const Manifest& manifest() const { return manifest_; }

  // What a shard is to open.
  struct Part {
    std::vector<LiveTable> tables;  // `held` is that of the shard alone
    LogPosition flushed_before;
  };
  base::Task<Part> PartOf(uint32_t shard);

  // What a flush, a compaction, a truncation or dropped ranges change.
  struct Change {
    uint32_t shard = 0;
    std::vector<uint64_t> removed;    // the shard's part of them
    std::vector<uint64_t> added;      // they hold the tokens of the shard
    std::vector<LiveTable> narrowed;  // what the shard still holds of each; nothing: as if removed
    std::optional<LogPosition> flushed_before;
    std::vector<LiveTable> fragments = {};  // as `added`, but they hold only some tokens
  };
  // Durable, all or nothing, when it returns OK. After an error: either, until a later change
  // succeeds.
  base::Task<absl::Status> Install(std::vector<Change> changes);
  base::Task<absl::Status> Install(Change change);

  // Makes the directory, durably, before the first file is written.
  base::Task<absl::Status> EnsureDirectory();
  // Removes SSTables that were never installed.
  base::Task<void> Discard(std::vector<uint64_t> generations);

  // Everything listed, by hard links; durable when it returns OK, nothing is left otherwise.
  // `definition`: what ReadSnapshot gives (snapshot_definition.h); `note`: snapshot_keeper.h.
  // kAlreadyExists; kInvalidArgument for a name that is no file name.
  base::Task<absl::StatusOr<TableSnapshot>> Snapshot(std::string name, std::string definition,
                                                     std::string note = "");
  base::Task<absl::StatusOr<std::vector<TableSnapshot>>> ListSnapshots();
  // kNotFound.
  base::Task<absl::Status> RemoveSnapshot(std::string name);
  struct SnapshotFiles {
    data::TableId table;     // another one's, if a backup was put there
    std::string definition;  // empty: an earlier version made it
    std::vector<LiveTable> tables;
  };
  // kNotFound; kDataLoss.
  base::Task<absl::StatusOr<SnapshotFiles>> ReadSnapshot(std::string name);
  // Links its SSTables under new generations, durably but not installed.
  base::Task<absl::StatusOr<std::vector<LiveTable>>> LinkSnapshot(std::string name,
                                                                  std::vector<LiveTable> tables);
  // kAborted: the manifest no longer lists one of `replaced` as it is given.
  base::Task<absl::Status> InstallLinked(std::vector<LiveTable> tables,
                                         std::vector<LiveTable> replaced = {});
  // Directories of files that come and go (table_transfer.cc). Leftovers are removed at open.
  //
  // Somebody's hold of one. Who wants it next sets `stop` and waits. Home only.
  struct Transfer {
    std::string path;
    std::atomic<bool> stop = false;
    base::Event ended;
    sstable::TokenIntervals within = {
        sstable::TokenInterval::All()};  // Its files hold no other token.
  };
  using TransferPtr = std::shared_ptr<Transfer>;
  enum class Direction : uint8_t { kOutgoing, kIncoming };
  // kInvalidArgument for a name that is no file name; kUnavailable once the table stops, which
  // waits for all transfers. Every one that has begun is to be ended.
  base::Task<absl::StatusOr<TransferPtr>> BeginTransfer(Direction direction, std::string name);
  void EndTransfer(TransferPtr transfer);
  // Ends those under way, and lets no more begin.
  base::Task<void> StopTransfers();
  // The caller must hold the transfer. Its directory is made, or emptied if it is there.
  base::Task<absl::Status> MakeEmpty(TransferPtr transfer);
  // Nothing is left of it; logged if it fails.
  base::Task<void> RemoveTransferred(TransferPtr transfer);
  // Checks every SSTable in it, and makes it durable. kNotFound: no such directory; kDataLoss names
  // a damaged file. For a background loop.
  base::Task<absl::StatusOr<std::vector<LiveTable>>> CheckIncoming(TransferPtr transfer,
                                                                   data::TableId id);
  // Copies a snapshot's SSTables there, as files of this table. kCancelled when the hold ends. For a
  // background loop.
  base::Task<absl::Status> CopySnapshot(std::string name, std::vector<LiveTable> tables,
                                        TransferPtr transfer, data::TableId id);
  // Links what CheckIncoming or ReadSnapshot gave, as LinkSnapshot does.
  base::Task<absl::StatusOr<std::vector<LiveTable>>> LinkIncoming(TransferPtr transfer,
                                                                  std::vector<LiveTable> tables);

  // Links an SSTable into backups/.
  base::Task<absl::Status> Backup(uint64_t generation);

  // Ends transfers; waits for them, and for removals.
  base::Task<void> Stop();

 private:
  enum class State : uint8_t {
    kNew,        // written, not installed yet
    kListed,     // in the manifest
    kUncertain,  // the manifest that lists it, or does not any more, may or may not be durable
    kGone,       // in no manifest
  };
  struct Use {
    State state = State::kNew;
    int pins = 0;
    std::weak_ptr<sstable::SSTable> shared;
  };

  TableFiles(TableFilesOptions options, base::FileSystem& fs, base::Log& log, Manifest manifest);
  base::Task<absl::Status> Recover(const data::TableSchema& schema);
  base::Task<absl::Status> AdoptManifest(Manifest manifest);
  base::Task<void> RemoveLeftovers(std::vector<base::DirectoryEntry> entries);
  base::Task<void> RemoveTornSnapshots();
  base::Task<void> RemoveTransfers();
  void NoteLeft(const absl::Status& removed);

  base::Task<Part> PartOfHere(uint32_t shard);
  base::Task<absl::Status> InstallHere(std::vector<Change> changes);
  base::Task<absl::Status> InstallLinkedHere(std::vector<LiveTable> tables,
                                             std::vector<LiveTable> replaced);
  base::Task<OpenedSSTable> OpenSharedHere(sstable::OpenOptions options);
  std::shared_ptr<sstable::SSTable> FindShared(uint64_t generation);
  base::Task<absl::Status> EnsureDirectoryHere();
  base::Task<void> DiscardHere(std::vector<uint64_t> generations);
  base::Task<absl::StatusOr<TableSnapshot>> SnapshotHere(std::string name, std::string definition,
                                                         std::string note);
  base::Task<absl::StatusOr<std::vector<TableSnapshot>>> ListSnapshotsHere();
  base::Task<absl::Status> RemoveSnapshotHere(std::string name);
  base::Task<absl::StatusOr<std::vector<LiveTable>>> LinkSnapshotHere(
      std::string name, std::vector<LiveTable> tables);
  base::Task<absl::StatusOr<std::vector<LiveTable>>> LinkFrom(std::string directory,
                                                              std::vector<LiveTable> tables);

  base::Task<absl::Status> MakeDirectory();
  base::Task<absl::Status> Commit(Manifest next);
  void MarkUncertain(const Manifest& next);
  void Resolve();
  base::Task<absl::Status> LinkAll(std::string to);
  base::Task<absl::StatusOr<TableSnapshot>> Measure(std::string name);
  base::Task<void> RemoveFile(uint64_t generation);
  std::string PathOf(uint64_t generation) const;
  std::string SnapshotPath(const std::string& name) const;

  const TableFilesOptions options_;
  base::FileSystem& fs_;
  base::Log& log_;
  base::Loop& home_;

  Manifest manifest_;  // home only
  bool made_ = false;  // home only
  std::atomic<uint64_t> next_generation_ = 1;
  base::Semaphore changing_{1};
  base::Semaphore opening_{1};
  base::Scope scope_;
  std::map<std::string, TransferPtr> transfers_;  // under way, by path; home only
  bool transfers_stopped_ = false;

  base::Mutex mutex_;
  std::map<uint64_t, Use> uses_ ABSL_GUARDED_BY(mutex_);
  std::weak_ptr<TableViews> views_ ABSL_GUARDED_BY(mutex_);
  std::map<uint32_t, std::set<uint64_t>> suspects_
      ABSL_GUARDED_BY(mutex_);  // generations, by keeper
};

}  // namespace tholos::storage
