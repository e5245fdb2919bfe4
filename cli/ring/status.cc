// tholos status, tholos ring: what the cluster looks like from one node.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/clock_words.h"
#include "cli/backup/backup_job.h"
#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/options.h"
#include "cli/ring/index_builds.h"
#include "cli/ring/ring_change_text.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;

struct StatusOptions {
  std::string keyspace;
  int wait_up = 0;
  bool restored = false;
  double timeout_seconds = 60;
};

// "UN": up or down, then normal, joining, leaving or restoring.
std::string StateLetters(bool up, const std::string& state) {
  return absl::StrCat(up ? "U" : "D", state.substr(0, 1));
}

// Whoever waits for one node does not expect it to have peers.
bool IsReady(const pb::NodeStatus& node, const StatusOptions& options) {
  if (node.readiness() == pb::NodeStatus::NOT_READY ||
      (node.readiness() == pb::NodeStatus::ISOLATED && options.wait_up > 1))
    return false;
  return !options.restored || (!node.restoring() && node.readiness() != pb::NodeStatus::RESTORING);
}

int CountUp(const pb::GetStatusResponse& status, const StatusOptions& options) {
  int up = 0;
  for (const auto& node : status.nodes())
    up += node.up() && node.state() == "NORMAL" && IsReady(node, options);
  return up;
}

// "+12 ms", "-1h0m0s", "-": not measured.
std::string ClockOffset(const pb::NodeStatus& node) {
  if (!node.has_clock_offset_micros()) return "-";
  const absl::Duration offset = absl::Microseconds(node.clock_offset_micros());
  const absl::Duration size = absl::AbsDuration(offset);
  const std::string sign = offset <= -absl::Milliseconds(1) ? "-" : "+";
  if (size < absl::Seconds(10)) return absl::StrCat(sign, absl::ToInt64Milliseconds(size), " ms");
  return absl::StrCat(sign, absl::FormatDuration(absl::Trunc(size, absl::Seconds(1))));
}

void PrintDiskNote(const pb::NodeStatus& node) {
  const pb::DiskStatus& disk = node.disk();
  const auto show = [](uint64_t bytes) { return FormatBytes(static_cast<double>(bytes)); };
  std::string note = disk.full() ? " Its disk is full, and it refuses new data." : "";
  if (disk.reclaimable_bytes() > std::max<uint64_t>(node.load_bytes() / 100, 1 << 20))
    absl::StrAppend(&note, " Compaction can reclaim ", show(disk.reclaimable_bytes()),
                    " of its load.");
  if (disk.snapshot_bytes() > disk.room_bytes())
    absl::StrAppend(&note, " Snapshots hold ", show(disk.snapshot_bytes()),
                    "; see `tholos snapshots`.");
  if (!disk.full() && (!note.empty() || disk.room_bytes() < node.load_bytes() / 4))
    absl::StrAppend(&note, " Its disk has room for ", show(disk.room_bytes()), ".");
  if (!note.empty()) std::cout << "Node " << node.client_address() << ":" << note << "\n";
}

void PrintStatus(const pb::GetStatusResponse& status) {
  std::cout << "Cluster: " << status.cluster_name() << "   epoch " << status.epoch() << "\n";
  std::vector<std::vector<std::string>> rows;
  std::vector<std::string> versions;
  std::vector<pb::NodeStatus> nodes(status.nodes().begin(), status.nodes().end());
  std::sort(nodes.begin(), nodes.end(),
            [](const auto& a, const auto& b) { return a.client_address() < b.client_address(); });
  const bool has_weights = std::ranges::any_of(
      nodes, [](const auto& node) { return node.weight() != 0 && node.weight() != 1; });
  for (const auto& node : nodes) {
    const bool restoring = node.up() && node.restoring() && node.state() == "NORMAL";
    rows.push_back({StateLetters(node.up(), restoring ? "RESTORING" : node.state()),
                    node.client_address(), FormatBytes(static_cast<double>(node.load_bytes())),
                    absl::StrCat(node.tokens()), absl::StrFormat("%.1f%%", node.owns() * 100),
                    ClockOffset(node), node.host_id(), node.datacenter(), node.rack(),
                    node.release()});
    if (has_weights) rows.back().push_back(absl::StrCat(node.weight()));
    if (node.up()) versions.push_back(node.schema_version());
  }
  std::vector<TableColumn> columns = {
      {"--"},          {"Address"}, {"Load", true}, {"Tokens", true}, {"Owns", true},
      {"Clock", true}, {"Host ID"}, {"DC"},         {"Rack"},         {"Version"}};
  if (has_weights) columns.push_back({"Weight", true});
  std::cout << RenderListing(columns, rows);
  if (!status.keyspace().empty()) {
    std::cout << "(Owns: share of keyspace '" << status.keyspace() << "', replicas included)\n";
  }
  for (const auto& node : nodes) {
    if (!node.sickness().empty())
      std::cout << "Node " << node.client_address() << ": " << node.sickness() << ".\n";
    if (node.up() && node.readiness() == pb::NodeStatus::NOT_READY)
      std::cout << "Node " << node.client_address() << " is not ready: " << node.not_ready_because()
                << ".\n";
    if (node.stop_reserved())
      std::cout << "Node " << node.client_address() << ": its stop is reserved.\n";
    if (node.up() && node.has_disk()) PrintDiskNote(node);
    if (!node.up() || !node.restoring()) continue;
    std::cout << "Node " << node.client_address()
              << " is restoring lost data, and serves no reads of it. Stop no other node "
                 "meanwhile; see `tholos repair status`.\n";
  }
  std::vector<std::string> open(status.open().begin(), status.open().end());
  if (std::erase(open, "DROP ROLE anonymous") > 0) {
    std::cout << "Warning: gRPC clients are admitted without a login, as the role anonymous. Give "
                 "each client a role and a password, then close the port: DROP ROLE anonymous\n";
  }
  if (!open.empty()) {
    std::cout << "The network is open (open_network: true): anyone who reaches this node has "
                 "access. To secure it, set "
              << absl::StrJoin(open, ", ") << "\n";
  }
  if (status.clock_refused()) {
    std::cout << "The clock of this node is "
              << base::AheadOfClusters(absl::Microseconds(status.clock_ahead_micros()))
              << ": it refuses writes that need it.\n";
  }
  std::sort(versions.begin(), versions.end());
  if (std::unique(versions.begin(), versions.end()) - versions.begin() > 1) {
    std::cout
        << "Schema versions differ between the nodes that are up: a change is still spreading.\n";
  }
}

// Nothing if the node does not say.
std::string AskForRingChange(Connection& connection) {
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  pb::GetRingChangeResponse change;
  if (!connection.Supports(connection.admin().GetRingChange(&context, {}, &change))) return "";
  ReportJson("ring_change", change);
  return ChangeText(change);
}

void Status(const GlobalOptions& global, const StatusOptions& options) {
  Connection connection(global);
  const absl::Time give_up = absl::Now() + absl::Seconds(options.timeout_seconds);
  // Gossip needs some seconds to show that another node has crashed, and come back with less data.
  const absl::Duration lasting = options.restored ? absl::Seconds(5) : absl::ZeroDuration();
  absl::Time up_since = absl::InfiniteFuture();
  while (true) {
    grpc::ClientContext context;
    connection.SetDeadline(&context);
    // A call that fails at once would not drive the connection that is being made.
    context.set_wait_for_ready(options.wait_up > 0);
    pb::GetStatusRequest request;
    request.set_keyspace(options.keyspace);
    request.set_readiness(options.wait_up > 0);
    pb::GetStatusResponse response;
    const grpc::Status status = connection.admin().GetStatus(&context, request, &response);
    if (options.wait_up == 0 && !status.ok()) Fail(connection.Explain(status));
    if (status.ok()) ReportJson("status", response);
    const bool up = status.ok() && CountUp(response, options) >= options.wait_up;
    up_since = up ? std::min(up_since, absl::Now()) : absl::InfiniteFuture();
    if (up && absl::Now() - up_since >= lasting) {
      PrintStatus(response);
      std::cout << AskForRingChange(connection) << AskForIndexBuilds(connection)
                << AskForBackups(connection);
      return;
    }
    if (!up && absl::Now() > give_up) {
      if (status.ok()) PrintStatus(response);
      Fail(status.ok() ? absl::StrCat(CountUp(response, options), " of ", options.wait_up,
                                      " nodes are up and normal after ", options.timeout_seconds,
                                      " s (only ready ones count)")
                       : connection.Explain(status));
    }
    absl::SleepFor(absl::Milliseconds(200));
  }
}

void Ring(const GlobalOptions& global, const std::string& keyspace) {
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  pb::GetRingRequest request;
  request.set_keyspace(keyspace);
  pb::GetRingResponse response;
  const grpc::Status status = connection.admin().GetRing(&context, request, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  ReportJson("ring", response);
  std::vector<std::vector<std::string>> rows;
  for (const auto& entry : response.entries()) {
    rows.push_back({absl::StrCat(entry.token()), StateLetters(entry.up(), entry.state()),
                    entry.address(), entry.datacenter(), entry.rack()});
    if (!keyspace.empty()) rows.back().push_back(absl::StrJoin(entry.replicas(), " "));
  }
  std::vector<TableColumn> columns = {{"Token", true}, {"--"}, {"Address"}, {"DC"}, {"Rack"}};
  if (!keyspace.empty()) columns.push_back({"Replicas"});
  std::cout << RenderListing(columns, rows);
}

}  // namespace

void AddStatus(CLI::App& app, GlobalOptions& global) {
  auto options = std::make_shared<StatusOptions>();
  CLI::App* command = app.add_subcommand(
      "status", "Shows each node's state (UN: up and normal), load, ownership and version");
  command->add_option("--keyspace", options->keyspace,
                      "Counts ownership with this keyspace's replication");
  command->add_option("--wait-up", options->wait_up,
                      "Waits until this many nodes are up, normal and ready");
  command
      ->add_flag("--restored", options->restored,
                 "With --wait-up, a node counts only when it has restored its lost data")
      ->needs("--wait-up");
  command->add_option("--timeout", options->timeout_seconds, "Seconds to wait")
      ->capture_default_str();
  command->callback([&global, options] { Status(global, *options); });
}

void AddRing(CLI::App& app, GlobalOptions& global) {
  auto keyspace = std::make_shared<std::string>();
  CLI::App* command = app.add_subcommand("ring", "Shows all tokens and their owners");
  command->add_option("--keyspace", *keyspace, "Shows the replicas of this keyspace too");
  command->callback([&global, keyspace] { Ring(global, *keyspace); });
}

}  // namespace tholos::cli
