// Snapshots: this node's snapshots, also those of dropped tables, with what a restore must know of them.
//
// Every snapshot gets a note: the ring and the table's definition at that time, and the tokens of which this
// node had all data. A restore can then tell whether the snapshots of several nodes are enough, whatever
// has happened to the ring since. DROP, TRUNCATE and a restore take an automatic snapshot. Those, and others
// with a time to live, are removed in the background.
//
// Confined to shard 0.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backup/context.h"
#include "backup/manifest.h"
#include "storage/manifest.h"
#include "storage/snapshot_keeper.h"

namespace tholos::backup {

struct SnapshotNote {
  static constexpr std::string_view kMagic = "THOLSNAP";

  std::string
      metadata;  // cluster::Metadata, whose schema has only this table. Empty: there is no note.
  TokenSet owned;
  TokenSet complete;  // the owned tokens in which the node had lost nothing
  int64_t created_micros = 0;
  int64_t expires_micros = 0;  // 0: never; automatic snapshots go by the node's setting
  bool automatic = false;

  static auto Fields(auto& m) {
    return std::tie(m.metadata, m.owned, m.complete, m.created_micros, m.expires_micros,
                    m.automatic);
  }
};

// One node's snapshot of one table. Without metadata in its note it is damaged: `table` is then the declared id, and `name` its path.
struct Copy {
  ring::NodeId node;
  data::TableId table;
  std::string
      name;  // Empty: there is only a note, of an empty table or of a snapshot that is gone.
  SnapshotNote note;
  std::vector<SourceFile> files;

  static auto Fields(auto& m) { return std::tie(m.node, m.table, m.name, m.note, m.files); }
};

struct LocalSnapshot {
  std::string keyspace;
  std::string table;
  std::string name;
  std::string table_directory;  // as it is called while the table exists
  std::string path;
  bool dropped = false;
  storage::Manifest manifest;
  SnapshotNote note;
  bool note_is_damaged = false;
};

// Backups take snapshots with this prefix, which last only as long as they are used.
inline constexpr std::string_view kBackupSnapshotPrefix = "tholos-backup-";
inline constexpr std::string_view kTruncatedPrefix = "auto-truncated-";
inline constexpr std::string_view kDroppedPrefix = "auto-dropped-";
inline constexpr std::string_view kReplacedPrefix = "auto-replaced-";

class Snapshots final : public storage::SnapshotKeeper {
 public:
  explicit Snapshots(Context& context)
      : context_(context), jumps_(kClockTolerance, {{context.clock.Now(), context.NowMicros()}}) {}

  Note BeginNote(const data::TableSchema& table, bool automatic) override;
  std::string LastSnapshotName(const data::TableSchema& table, const data::Schema& next) override;
  Task<void> OnEmpty(data::TableId table, std::string note) override;
  Task<void> OnNoSnapshot(data::TableSchema table) override;
  void OnLastSnapshot() override { next_scan_micros_ = 0; }

  // `expires_micros` 0: never. kAlreadyExists if the table has a snapshot of that name.
  Task<absl::Status> Take(data::TableId table, std::string name, int64_t expires_micros);
  // The same for several tables, as Engine::SnapshotTogether.
  Task<std::vector<absl::Status>> Take(std::vector<data::TableId> tables, std::string name,
                                       int64_t expires_micros,
                                       std::function<absl::Status()> on_cut);
  Task<absl::Status> SetExpiry(const data::TableSchema& table, std::string name,
                               int64_t expires_micros);
  Task<absl::StatusOr<LocalSnapshot>> FindLive(const data::TableSchema& table, std::string name);
  // Snapshots whose manifests cannot be read are left out.
  // `unreadable` gets their names and directories.
  Task<absl::StatusOr<std::vector<LocalSnapshot>>> List(
      std::vector<LocalSnapshot>* unreadable = nullptr);
  Task<absl::Status> Remove(LocalSnapshot snapshot);
  // The expiry of a new snapshot, by the clock that will remove it.
  int64_t ExpiryAfter(absl::Duration kept) const {
    return context_.NowMicros() + absl::ToInt64Microseconds(kept);
  }
  // Returns 0 if the snapshot stays. The expiry moves with a clock that jumps ahead.
  int64_t ExpiryOf(const SnapshotNote& note) const;
  // A job uses the snapshot, so it neither expires nor gives way for a while.
  void Touch(const std::string& name);
  // A bulk load goes on, and may still need the snapshots that FindCopies has returned.
  void TouchSources();

  // Reads the footers of the snapshot's files.
  Task<absl::StatusOr<Copy>> Describe(LocalSnapshot snapshot);
  // The copies with notes of the tables in `names`: the automatic ones if `name` is empty.
  Task<absl::StatusOr<std::vector<Copy>>> FindCopies(std::vector<std::string> names,
                                                     std::string name);

  // Removes what has expired, until the node stops.
  void Start();

 private:
  std::string EmptyDirectory() const { return context_.directory + "/backup/empty"; }
  TokenSet CompleteTokens(const data::TableSchema& table) const;
  Task<absl::StatusOr<LocalSnapshot>> Read(std::string table_directory, bool dropped,
                                           std::string name);
  Task<absl::StatusOr<std::vector<Copy>>> EmptyCopies();
  Task<void> NoteMissing(data::TableId table, SnapshotNote note);
  Task<absl::Status> Run();
  // `now` is the time in microseconds that `jumps_` has seen last.
  Task<absl::Status> RemoveExpired(int64_t now);
  Task<bool> IsSpaceShort();

  Context& context_;
  base::ClockJumps jumps_;
  std::map<std::string, base::MonotonicTime> used_;
  int64_t next_scan_micros_ = 0;
  bool has_automatic_ = false;
};

// Opens a file of this node by the key that a Copy or a work directory gives it. From any loop.
Task<absl::StatusOr<std::unique_ptr<base::File>>> OpenLocal(const Context& context,
                                                            std::string key);
std::string WorkKey(std::string_view directory, uint64_t generation);

}  // namespace tholos::backup
