// tholos snapshot, snapshots, restore: of the tables of one node, or with --cluster of all nodes.
#include <CLI/CLI.hpp>
#include <iostream>

#include "cli/backup_job.h"
#include "cli/connection.h"
#include "cli/options.h"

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
            << snapshot.sstables() << " SSTables, " << snapshot.bytes() << " bytes";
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

// A flush comes first, and restoring waits for compactions to stop: no deadline.
void Snapshot(const GlobalOptions& global, const Arguments& arguments) {
  if (arguments.cluster) return SnapshotCluster(global, arguments);
  Connection connection(global);
  grpc::ClientContext context;
  if (arguments.remove) {
    const auto request = RequestFor<pb::RemoveSnapshotRequest>(arguments);
    pb::RemoveSnapshotResponse response;
    const grpc::Status status = connection.admin().RemoveSnapshot(&context, request, &response);
    if (!status.ok()) Fail(connection.Explain(status));
    return;
  }
  const auto request = RequestFor<pb::SnapshotRequest>(arguments);
  pb::SnapshotResponse response;
  const grpc::Status status = connection.admin().Snapshot(&context, request, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  Print(response.snapshot());
}

pb::ListSnapshotsResponse ListSnapshots(Connection& connection) {
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  pb::ListSnapshotsResponse response;
  const grpc::Status status = connection.admin().ListSnapshots(&context, {}, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  return response;
}

void PrintSnapshots(const GlobalOptions& global) {
  Connection connection(global);
  const pb::ListSnapshotsResponse list = ListSnapshots(connection);
  for (const pb::SnapshotInfo& snapshot : list.snapshots()) Print(snapshot);
}

void Restore(const GlobalOptions& global, const Arguments& arguments) {
  Connection connection(global);
  grpc::ClientContext context;
  const auto request = RequestFor<pb::RestoreRequest>(arguments);
  pb::RestoreResponse response;
  const grpc::Status status = connection.admin().Restore(&context, request, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  std::cout << "Added to " << arguments.table << " on this node:\n";
  const pb::ListSnapshotsResponse list = ListSnapshots(connection);
  for (const pb::SnapshotInfo& snapshot : list.snapshots()) {
    const bool is_it = snapshot.keyspace() == request.keyspace() &&
                       snapshot.table() == request.table() && snapshot.name() == request.name();
    if (is_it) Print(snapshot);
  }
  for (const std::string& note : response.notes()) std::cout << note << "\n";
  std::cout << "What was written or deleted after the snapshot is newer and stays as it is: rows "
               "deleted since then do not come back.\nTo go back to exactly the snapshot, "
               "TRUNCATE "
            << arguments.table << " and restore again.\n";
}

}  // namespace

void AddSnapshot(CLI::App& app, GlobalOptions& global) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* snapshot =
      app.add_subcommand("snapshot", "Keeps a node's SSTables of a table under a name");
  snapshot->add_option("table", arguments->table, "KEYSPACE.TABLE")->required();
  snapshot->add_option("name", arguments->name, "NAME")->required();
  snapshot->add_flag("--remove", arguments->remove, "Removes the snapshot instead");
  CLI::Option* cluster =
      snapshot->add_flag("--cluster", arguments->cluster,
                         "On all nodes at once; the table may then be a KEYSPACE, or '*' for all");
  snapshot
      ->add_option("--ttl", arguments->ttl,
                   "The snapshot is removed after this time, such as 12h or 7d")
      ->needs(cluster);
  snapshot->callback([&global, arguments] { Snapshot(global, *arguments); });
  CLI::App* list = app.add_subcommand("snapshots", "Lists a node's snapshots");
  list->callback([&global] { PrintSnapshots(global); });
  CLI::App* restore =
      app.add_subcommand("restore", "Adds a snapshot's data to the table, on a node");
  restore->add_option("table", arguments->table, "KEYSPACE.TABLE")->required();
  restore->add_option("name", arguments->name, "NAME")->required();
  restore->callback([&global, arguments] { Restore(global, *arguments); });
}

}  // namespace tholos::cli
