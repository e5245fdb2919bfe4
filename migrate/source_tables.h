// Finds the SSTables below some paths, and groups them by table.
//
//   KEYSPACE/TABLE[-ID]/                   live files
//   KEYSPACE/TABLE[-ID]/snapshots/NAME/    with schema.cql
//   KEYSPACE/TABLE[-ID]/backups/           incremental backups
//
// A search does not take `snapshots/NAME` and `backups` by itself. They may hold rows that were truncated,
// or whose tombstones the live files have purged. It follows symbolic links. If a directory's role is
// unclear, the search reports it and does not take its files. For Medusa and ScyllaDB Manager, see managed_backups.h.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/file_system.h"
#include "migrate/schema_script.h"

namespace tholos::migrate {

struct SourceSearch {
  std::vector<std::string> paths;  // absolute; directories or Data.db files
  std::string snapshot;            // if not empty, only the files of snapshots of this name
  std::optional<TableName> into;   // otherwise schema.cql or the directory names the table
};

struct SourceTable {
  std::set<std::string> data_files;
  std::vector<SchemaScript> scripts;  // the different ones
  bool scripts_omit_drops = false;
  DropTimes dropped = {};  // from the source's system_schema, if its files were found
  // The files have these columns, but scripts that omit drops do not.
  std::set<std::string> unlisted_columns = {};
};

struct SourceTables {
  std::map<TableName, SourceTable> tables;  // without system tables
  std::vector<absl::Status> left_out;       // for each path that cannot be used, why
  std::vector<std::string> warnings;    // why the files that were taken may bring deleted rows back
  std::vector<std::string> notes = {};  // of the views and indexes that were skipped
  std::map<TableName, cql::ViewStatement> views = {};
};

base::Task<SourceTables> FindSourceTables(base::FileSystem& fs, SourceSearch search);

}  // namespace tholos::migrate
