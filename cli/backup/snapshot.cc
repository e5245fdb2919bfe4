// tholos snapshot, snapshots, restore: of the tables of one node, or with --cluster of all nodes.
#include <CLI/CLI.hpp>
#include <iostream>

#include "base/words.h"
#include "cli/backup/backup_job.h"
#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/options.h"
#include "cli/table_names.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;

struct Arguments {
  std::string table;
  std::string name;
  bool remove = false;
  bool cluster = false;
  std::string ttl;
};

template <typename Request>
Request RequestFor(const Arguments& arguments) {
  const size_t dot = arguments.table.find('.');
  if (dot == std::string::npos) Fail("'" + arguments.table + "' is not KEYSPACE.TABLE");
  Request request;
  request.set_keyspace(arguments.table.substr(0, dot));
  request.set_table(arguments.table.substr(dot + 1));
  request.set_name(arguments.name);
  return request;
}

void Print(const pb::SnapshotInfo& snapshot) {
  std::cout << snapshot.keyspace() << "." << snapshot.table() << " " << snapshot.name() << ": "
            << base::Counted(snapshot.sstables(), "SSTable") << ", " << snapshot.bytes()
            << " bytes";
  if (snapshot.dropped()) std::cout << ", of a dropped table";
  if (snapshot.expires_millis() != 0)
    std::cout << ", until " << ShowSecond(snapshot.expires_millis() * 1000);
  std::cout << "\n";
}

void SnapshotCluster(const GlobalOptions& global, const Arguments& arguments) {
  pb::SnapshotClusterRequest request;
  if (arguments.table != "*") request.add_names(arguments.table);
  request.set_snapshot(arguments.name);
  request.set_remove(arguments.remove);
  if (!arguments.ttl.empty()) request.set_ttl_seconds(SecondsOf("--ttl", arguments.ttl));
  RunJob(global, &pb::Admin::Stub::SnapshotCluster, request);
}

pb::ListSnapshotsResponse ListSnapshots(Connection& connection) {
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  pb::ListSnapshotsResponse response;
  const grpc::Status status = connection.admin().ListSnapshots(&context, {}, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  ReportJson("snapshots", response);
  return response;
}

// Such a snapshot may be the table's last copy, so the name of its keyspace does not remove it.
void ReportKeptSnapshots(Connection& connection, const Arguments& arguments) {
  const pb::ListSnapshotsResponse list = ListSnapshots(connection);
  for (const pb::SnapshotInfo& each : list.snapshots()) {
    const std::string table = each.keyspace() + "." + each.table();
    const bool selected =
        arguments.table == "*" || arguments.table == each.keyspace() || arguments.table == table;
    if (!selected || !each.dropped() || each.name() != arguments.name) continue;
    std::cerr
        << "note: the snapshot of a dropped table is kept. To remove it, run `tholos snapshot "
        << table << " " << each.name() << " --remove`\n";
  }
}

// A flush comes first, and restoring waits for compactions to stop: no deadline.
void Snapshot(const GlobalOptions& global, const Arguments& arguments) {
  if (arguments.table.empty()) Fail("the name of the keyspace or table is empty");
  if (arguments.cluster) return SnapshotCluster(global, arguments);
  Connection connection(global);
  grpc::Status missing;
  bool done = false;
  for (const NamedTable& table : ResolveTables(connection, arguments.table)) {
    const Arguments one = {.table = table.ToString(), .name = arguments.name};
    grpc::ClientContext context;
    pb::RemoveSnapshotResponse removed;
    pb::SnapshotResponse taken;
    const grpc::Status status =
        arguments.remove
            ? connection.admin().RemoveSnapshot(
                  &context, RequestFor<pb::RemoveSnapshotRequest>(one), &removed)
            : connection.admin().Snapshot(&context, RequestFor<pb::SnapshotRequest>(one), &taken);
    // A table may be newer than the snapshot of its keyspace.
    if (arguments.remove && status.error_code() == grpc::StatusCode::NOT_FOUND) {
      missing = status;
      continue;
    }
    if (!status.ok()) Fail(connection.Explain(status));
    if (taken.has_snapshot()) Print(taken.snapshot());
    done = true;
  }
  if (arguments.remove) ReportKeptSnapshots(connection, arguments);
  if (!done && !missing.ok()) Fail(connection.Explain(missing));
}

void PrintSnapshots(const GlobalOptions& global) {
  Connection connection(global);
  const pb::ListSnapshotsResponse list = ListSnapshots(connection);
  for (const pb::SnapshotInfo& snapshot : list.snapshots()) Print(snapshot);
}

}  // namespace

void AddSnapshot(CLI::App& app, GlobalOptions& global) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* snapshot = app.add_subcommand(
      "snapshot", "Takes a snapshot on this node, or with --cluster on all nodes");
  snapshot->add_option("table", arguments->table, "KEYSPACE, KEYSPACE.TABLE, or '*' for all")
      ->required();
  snapshot->add_option("name", arguments->name, "Name of the snapshot")->required();
  snapshot->add_flag("--remove", arguments->remove, "Removes the snapshot instead");
  CLI::Option* cluster = snapshot->add_flag(
      "--cluster", arguments->cluster,
      "On all nodes at once; `tholos undrop KEYSPACE --snapshot NAME --replace` restores it");
  snapshot
      ->add_option("--ttl", arguments->ttl,
                   "The snapshot is removed after this time, such as 12h or 7d")
      ->needs(cluster);
  snapshot->callback([&global, arguments] { Snapshot(global, *arguments); });
  CLI::App* list = app.add_subcommand("snapshots", "Lists this node's snapshots");
  list->callback([&global] { PrintSnapshots(global); });
}

}  // namespace tholos::cli
