// What a location holds (docs/internals/format-backup.md).
//
//   backups/<id>                    the manifest, which is written last
//   data/<attempt>/<identity>.sst   SSTables; later backups refer to those of earlier attempts
//   pending/<micros>-<attempt>      an attempt that has no manifest yet (prune.cc)
//   log/<stream>/...                shipped commit logs (log_index.h)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/codec.h"
#include "backup/store.h"
#include "cluster/metadata.h"

namespace tholos::backup {

// An SSTable somewhere, and the part of it that counts.
struct SourceFile {
  ring::NodeId node;  // Nil: the file is in a store.
  std::string key;
  std::string identity;  // Files with equal identities have equal bytes.
  uint64_t bytes = 0;
  TokenSet contents;  // from its first to its last partition
  TokenSet tokens;
  ring::NodeId replica = {};  // Whose file it was, if that is known. It is not encoded.

  static auto Fields(auto& m) {
    return std::tie(m.node, m.key, m.identity, m.bytes, m.contents, m.tokens);
  }
};

struct TableBackup {
  data::TableId id;
  std::vector<SourceFile> files;  // of all replicas

  static auto Fields(auto& m) { return std::tie(m.id, m.files); }
};

struct NodeTime {
  ring::NodeId node;
  int64_t micros = 0;

  static auto Fields(auto& m) { return std::tie(m.node, m.micros); }
};

// One replica's part of a TableBackup.
struct ReplicaFiles {
  data::TableId table;
  ring::NodeId node;
  TokenSet complete;
  uint64_t files = 0;  // They follow those of the table's earlier replicas.

  static auto Fields(auto& m) { return std::tie(m.table, m.node, m.complete, m.files); }
};

struct ManifestExtension {
  // It exceeds those of the backups that the location had before, whatever the clocks showed.
  uint64_t sequence = 0;
  std::vector<ReplicaFiles> replicas;

  static auto Fields(auto& m) { return std::tie(m.sequence, m.replicas); }
};

struct BackupManifest {
  static constexpr std::string_view kMagic = "THOLBKUP";

  std::string id;  // "20261224T183005.250Z-7f3a09c1"
  // It has the writes that were acknowledged before the first, and none accepted after the second.
  int64_t began_micros = 0;
  int64_t ended_micros = 0;
  std::vector<std::string> names;  // of the keyspaces and tables that were asked for; none: all
  bool scheduled = false;
  bool partial = false;             // Too many replicas were missing for that promise.
  base::Uuid log_stream;            // Nil: the commit logs were not being shipped to this location.
  std::string metadata;             // cluster::Metadata, with the schema and the ring
  std::vector<NodeTime> snapshots;  // when each node began its snapshot, by its own clock
  std::vector<TableBackup> tables;
  uint64_t sent_bytes = 0;
  std::optional<ManifestExtension> extension = {};

  static auto Fields(auto& m) {
    return std::tie(m.id, m.began_micros, m.ended_micros, m.names, m.scheduled, m.partial,
                    m.log_stream, m.metadata, m.snapshots, m.tables, m.sent_bytes);
  }
  // Each object counts once.
  uint64_t bytes() const;
  bool whole() const { return names.empty() && !partial; }
  // Whether it was taken of all that `wanted` selects.
  bool Includes(const std::vector<std::string>& wanted) const;
  uint64_t sequence() const { return extension.has_value() ? extension->sequence : 0; }
  bool IsNewerThan(const BackupManifest& other) const {
    return sequence() != other.sequence() ? sequence() > other.sequence() : id > other.id;
  }
  // When the node began its snapshot, or else when the backup began.
  int64_t MicrosOf(const ring::NodeId& node) const;
  // It has the roles, with their hashes, only if its names include them.
  void SetMetadata(cluster::Metadata value);
  // Frees the lists of files and the metadata.
  void DropContents();
};

// The objects of earlier attempts that an attempt may refer to.
struct PendingBackup {
  static constexpr std::string_view kMagic = "THOLPEND";
  std::vector<std::string> keys;

  static auto Fields(auto& m) { return std::tie(m.keys); }
};

// The clocks of two nodes are trusted to differ by at most this much.
inline constexpr int64_t kClockErrorMicros = 10'000'000;

inline constexpr char kManifestPrefix[] = "backups/";
inline constexpr char kDataPrefix[] = "data/";
inline constexpr char kPendingPrefix[] = "pending/";

std::string PendingKey(int64_t micros, std::string_view attempt);
// Returns the time and the attempt's prefix below data/, or nothing if this is no such key.
std::optional<std::pair<int64_t, std::string>> ParsePendingKey(std::string_view key);

// Ids begin with the time, so the oldest comes first.
Task<absl::StatusOr<std::vector<std::string>>> ListBackupIds(Store& store);
// kNotFound; kDataLoss.
Task<absl::StatusOr<BackupManifest>> ReadBackup(Store& store, std::string id);

// Whether `names` selects the table: by its keyspace, as KEYSPACE.TABLE, or by being empty.
bool Selects(const std::vector<std::string>& names, const data::TableSchema& table);
// False for the tables that nodes keep for themselves. The roles are backed up.
bool IsBackedUp(const data::TableSchema& table);
// The id of a table that a restore has created ends with a checksum of its other bytes.
data::TableId AsRestoredId(data::TableId id);
inline bool IsRestoredId(const data::TableId& id) { return AsRestoredId(id) == id; }
using cluster::kRolesKeyspace;

}  // namespace tholos::backup
