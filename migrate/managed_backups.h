// Selects the SSTables of one backup of Medusa or ScyllaDB Manager. Backups share their directories, which therefore also hold
// rows that were deleted or truncated. Only a manifest shows which files belong together.
//
// clang-format off
//   Medusa             NODE/NAME/meta/{manifest.json,schema.cql,tokenmap.json}
//                      NODE[/NAME]/data/KEYSPACE/TABLE-ID/
//   medusa download    {manifest.json,schema.cql,tokenmap.json}   KEYSPACE/TABLE-ID/
//   ScyllaDB Manager   meta/cluster/C/dc/D/node/N/task_T_tag_NAME_manifest.json.gz
//                      schema/cluster/C/task_T_tag_NAME_schema_with_internals.json.gz
//                      sst/cluster/C/dc/D/node/N/keyspace/KEYSPACE/table/TABLE/ID/
// clang-format on
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/file_system.h"
#include "migrate/backup_manifest.h"
#include "migrate/source_tables.h"

namespace tholos::migrate {

// One table of one node.
struct BackupTable {
  TableName name;
  std::string id;
  std::string backup;
  std::string directory;
  std::vector<std::string> data_files;  // paths of files that exist
  std::string schema;                   // as in a snapshot's schema.cql; empty if unknown
};

class ManagedBackups {
 public:
  // Problems and notes go to `report`.
  ManagedBackups(base::FileSystem& fs, SourceTables& report) : fs_(fs), report_(report) {}

  // Returns whether manifests govern `directory`. If so, `scope` is selected, which is that directory or a path in it.
  base::Task<bool> Claim(std::string directory, std::string scope);
  // Returns the selected tables of the backup `name`. An empty name requires that there is only one backup.
  base::Task<std::vector<BackupTable>> Tables(std::string name);

 private:
  struct NodeBackup {
    bool of_medusa = true;
    std::string name;  // empty for a download
    std::string schema;
    std::string data;
    std::string shared_data;            // of a differential backup
    std::set<std::string> scopes = {};  // the empty one is the whole backup
  };

  base::Task<std::vector<std::string>> Glob(std::string directory, std::string pattern);
  base::Task<bool> HasMedusaManifest(std::string directory);
  base::Task<bool> IsMedusaBackup(std::string directory);
  void AddMedusa(const std::string& directory, const std::string& scope);
  base::Task<bool> FindManifests(std::string directory, std::string scope);
  base::Task<bool> ClaimManager(std::string root, std::string scope);
  base::Task<absl::StatusOr<std::string>> ReadText(std::string path);
  base::Task<absl::Status> ReadNode(std::string path, const NodeBackup& backup);
  base::Task<std::vector<std::string>> PresentFiles(std::string directory,
                                                    const ManifestTable& table,
                                                    const NodeBackup& backup);
  base::Task<void> CheckNodes(std::string name, std::vector<std::string> manifests);

  base::FileSystem& fs_;
  SourceTables& report_;
  std::map<std::string, NodeBackup> backups_;  // by the path of the manifest, which may be missing
  std::vector<BackupTable> tables_;
  std::set<std::string> unused_;  // paths inside backups that have selected nothing so far
};

}  // namespace tholos::migrate
