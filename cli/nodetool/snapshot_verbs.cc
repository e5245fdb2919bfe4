// Snapshots: a name over several tables, as Cassandra has them, of snapshots of single tables.
#include <algorithm>
#include <filesystem>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "cli/backup_job.h"
#include "cli/nodetool/tables.h"
#include "cli/nodetool/text.h"
#include "cli/nodetool/verbs.h"

namespace tholos::cli::nodetool {
namespace {

std::vector<TableName> TablesToKeep(const pb::GetSchemaResponse& schema,
                                    const Arguments& arguments) {
  const std::vector<std::string>& keyspaces = arguments.positional;
  if (const auto list = arguments.Value("-kt")) {
    if (!keyspaces.empty() || arguments.Has("-cf"))
      throw UsageError("-kt names the tables: it goes without keyspaces and -cf");
    std::vector<TableName> tables;
    for (const std::string& name : std::vector<std::string>(absl::StrSplit(*list, ','))) {
      const std::vector<std::string> parts = absl::StrSplit(name, absl::MaxSplits('.', 1));
      if (parts.size() != 2) throw UsageError(absl::StrCat("'", name, "' is not keyspace.table"));
      for (TableName& table : TablesOf(schema, parts)) tables.push_back(std::move(table));
    }
    return tables;
  }
  if (const auto table = arguments.Value("-cf")) {
    if (keyspaces.size() != 1) throw UsageError("-cf is of one keyspace: name it, too");
    return TablesOf(schema, {keyspaces[0], *table});
  }
  return TablesOfKeyspaces(schema, keyspaces);
}

std::string AllOr(const std::vector<std::string>& keyspaces) {
  return keyspaces.empty() ? "all keyspaces" : absl::StrJoin(keyspaces, ", ");
}

std::string TimeOf(int64_t millis) {
  if (millis == 0) return "";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(millis),
                          absl::UTCTimeZone());
}

}  // namespace

void Snapshot(NodeClient& node, const Arguments& arguments) {
  const std::vector<TableName> tables = TablesToKeep(
      SchemaForNames(node, !arguments.positional.empty() || arguments.Has("-kt")), arguments);
  const std::string name =
      arguments.Value("-t").value_or(absl::StrCat(absl::ToUnixMillis(absl::Now())));
  std::cout << "Requested creating snapshot(s) for ["
            << arguments.Value("-kt").value_or(AllOr(arguments.positional))
            << "] with snapshot name [" << name << "] and options {skipFlush=false}" << std::endl;
  // Looked at before anything is made.
  for (const auto answer = node.Call(&pb::Admin::Stub::ListSnapshots);
       const auto& each : answer.snapshots()) {
    const bool taken = std::any_of(tables.begin(), tables.end(), [&](const TableName& table) {
      return !each.dropped() && each.name() == name && each.keyspace() == table.keyspace &&
             each.table() == table.table;
    });
    if (taken) throw Failure(2, absl::StrCat("error: Snapshot ", name, " already exists."));
  }
  for (const TableName& table : tables) {
    pb::SnapshotRequest request;
    request.set_keyspace(table.keyspace);
    request.set_table(table.table);
    request.set_name(name);
    node.CallLong(&pb::Admin::Stub::Snapshot, request);
  }
  std::cout << "Snapshot directory: " << name << "\n";
}

void Import(NodeClient& node, const Arguments& arguments) {
  const std::vector<std::string>& words = arguments.positional;
  if (words.size() < 3) throw UsageError("import takes a keyspace, a table and a directory");
  for (size_t i = 2; i < words.size(); ++i) {
    pb::RestoreTablesRequest request;
    request.set_source(pb::RestoreTablesRequest::DIRECTORY);
    request.add_names(absl::StrCat(words[0], ".", words[1]));
    request.set_location(std::filesystem::absolute(words[i]).lexically_normal());
    const absl::Status imported =
        FollowJob(node.options(), &pb::Admin::Stub::RestoreTables, request);
    if (!imported.ok()) throw Failure(2, absl::StrCat("error: ", imported.message()));
  }
}

void ListSnapshots(NodeClient& node, const Arguments&) {
  const pb::ListSnapshotsResponse listed = node.Call(&pb::Admin::Stub::ListSnapshots);
  std::cout << "Snapshot Details: \n";
  if (listed.snapshots().empty()) {
    std::cout << "There are no snapshots\n";
    return;
  }
  Rows rows = {{"Snapshot name", "Keyspace name", "Column family name", "True size", "Size on disk",
                "Creation time", "Expiration time"}};
  uint64_t own_bytes = 0;
  for (const pb::SnapshotInfo& each : listed.snapshots()) {
    own_bytes += each.own_bytes();
    rows.push_back({each.name(), each.keyspace(), each.table(), FileSize(each.own_bytes()),
                    FileSize(each.bytes()), TimeOf(each.created_millis()),
                    TimeOf(each.expires_millis())});
  }
  std::sort(rows.begin() + 1, rows.end());
  std::cout << Columns(rows, " ") << "\nTotal TrueDiskSpaceUsed: " << FileSize(own_bytes) << "\n\n";
}

void ClearSnapshot(NodeClient& node, const Arguments& arguments) {
  const std::optional<std::string> name = arguments.Value("-t");
  if (name.has_value() == arguments.Has("--all"))
    throw UsageError(name.has_value() ? "Specify only one of snapshot name or --all"
                                      : "Specify snapshot name or --all");
  std::cout << "Requested clearing snapshot(s) for [" << AllOr(arguments.positional) << "] with "
            << (name.has_value() ? absl::StrCat("snapshot name [", *name, "]") : "[all snapshots]")
            << std::endl;
  const std::vector<std::string>& keyspaces = arguments.positional;
  for (const auto answer = node.Call(&pb::Admin::Stub::ListSnapshots);
       const pb::SnapshotInfo& each : answer.snapshots()) {
    if (name.has_value() && each.name() != *name) continue;
    if (!keyspaces.empty() &&
        std::find(keyspaces.begin(), keyspaces.end(), each.keyspace()) == keyspaces.end())
      continue;
    pb::RemoveSnapshotRequest request;
    request.set_keyspace(each.keyspace());
    request.set_table(each.table());
    request.set_name(each.name());
    node.CallLong(&pb::Admin::Stub::RemoveSnapshot, request);
  }
}

}  // namespace tholos::cli::nodetool
