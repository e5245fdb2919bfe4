// Snapshots: a name over several tables, as Cassandra has them, of snapshots of single tables.
#include <algorithm>
#include <filesystem>
#include <iostream>

#include <set>
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "cli/backup/backup_job.h"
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

// Zero if the option is not given.
absl::Duration SpanOfOption(const Arguments& arguments, const char* option) {
  const std::string text = arguments.Value(option).value_or("0s");
  if (text.size() == 2 && text[0] == '0' && absl::ascii_isalpha(text[1]))
    return absl::ZeroDuration();
  const auto span = ParseSpan(text);
  if (!span.ok()) throw UsageError(absl::StrCat(option, ": ", span.status().message()));
  return *span;
}

// Only snapshots that were taken before this time are cleared.
std::optional<absl::Time> ClearedBefore(const Arguments& arguments) {
  const auto timestamp = arguments.Value("--older-than-timestamp");
  if (!timestamp.has_value() && !arguments.Has("--older-than")) return std::nullopt;
  if (arguments.Has("-t") || (timestamp.has_value() && arguments.Has("--older-than")))
    throw UsageError("Specify only one of -t, --older-than and --older-than-timestamp");
  if (!timestamp.has_value()) return absl::Now() - SpanOfOption(arguments, "--older-than");
  const auto time = ParseMoment(*timestamp, absl::Now());
  if (!time.ok())
    throw UsageError(absl::StrCat("--older-than-timestamp: ", time.status().message()));
  return *time;
}

}  // namespace

void Snapshot(NodeClient& node, const Arguments& arguments) {
  const int64_t ttl_seconds = absl::ToInt64Seconds(SpanOfOption(arguments, "--ttl"));
  if (arguments.Has("--ttl") && ttl_seconds == 0) throw UsageError("--ttl must be at least 1s");
  const std::vector<TableName> tables = TablesToKeep(
      SchemaForNames(node, !arguments.positional.empty() || arguments.Has("-kt")), arguments);
  const std::string name =
      arguments.Value("-t").value_or(absl::StrCat(absl::ToUnixMillis(absl::Now())));
  std::cout << "Requested creating snapshot(s) for ["
            << arguments.Value("-kt").value_or(AllOr(arguments.positional))
            << "] with snapshot name [" << name << "] and options {skipFlush=false"
            << (ttl_seconds > 0 ? ", ttl=" : "") << arguments.Value("--ttl").value_or("") << "}"
            << std::endl;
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
    request.set_ttl_seconds(static_cast<uint32_t>(ttl_seconds));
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

void ListSnapshots(NodeClient& node, const Arguments& arguments) {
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
    if (arguments.Has("-nt") && each.expires_millis() != 0) continue;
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
  const std::optional<absl::Time> before = ClearedBefore(arguments);
  std::cout << "Requested clearing snapshot(s) for [" << AllOr(arguments.positional) << "] with "
            << (name.has_value() ? absl::StrCat("snapshot name [", *name, "]") : "[all snapshots]")
            << std::endl;
  std::set<std::vector<std::string>> kept;
  const std::vector<std::string>& keyspaces = arguments.positional;
  for (const auto answer = node.Call(&pb::Admin::Stub::ListSnapshots);
       const pb::SnapshotInfo& each : answer.snapshots()) {
    if (name.has_value() && each.name() != *name) continue;
    if (!keyspaces.empty() &&
        std::find(keyspaces.begin(), keyspaces.end(), each.keyspace()) == keyspaces.end())
      continue;
    if (before.has_value() &&
        (each.created_millis() == 0 || absl::FromUnixMillis(each.created_millis()) >= *before)) {
      kept.insert({each.keyspace(), each.table(), each.name()});
      continue;
    }
    // The request would remove the newer snapshot of that name, which a table that was created again has.
    if (kept.contains({each.keyspace(), each.table(), each.name()})) {
      std::cerr << "warning: kept " << each.name() << " of a dropped " << each.keyspace() << "."
                << each.table() << ", because a newer snapshot has that name\n";
      continue;
    }
    pb::RemoveSnapshotRequest request;
    request.set_keyspace(each.keyspace());
    request.set_table(each.table());
    request.set_name(each.name());
    node.CallLong(&pb::Admin::Stub::RemoveSnapshot, request);
  }
}

}  // namespace tholos::cli::nodetool
