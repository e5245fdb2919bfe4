// tholos settings: shows the settings of a node or of all, and changes those that need no restart.
#include <CLI/CLI.hpp>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/json_output.h"
#include "cli/maintenance/repairer.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

struct SettingsArguments {
  std::vector<std::string> words;
  bool cluster = false;
};

// Nodes that agree on a setting share its row. Returns what is missing, or an empty text if all nodes have answered.
template <typename Request>
std::string CallForSettings(const GlobalOptions& global, bool cluster,
                            grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*,
                                                                    const Request&, v1::Settings*),
                            const Request& request) {
  using Row = std::vector<std::string>;
  std::map<Row, std::vector<std::string>> nodes_by_row;
  const auto call = [&](Connection& connection, grpc::ClientContext* context,
                        const RepairNode& node) {
    v1::Settings response;
    grpc::Status status = (connection.admin().*method)(context, request, &response);
    if (!status.ok() &&
        (!cluster || (nodes_by_row.empty() && status.error_code() == grpc::INVALID_ARGUMENT)))
      Fail(connection.Explain(status));
    if (status.ok()) ReportJsonOf("nodes", node.address, response);
    for (const v1::Settings::Setting& each : response.settings())
      nodes_by_row[{each.name(), each.value(), each.source(), each.changeable() ? "no" : "yes",
                    absl::StrJoin(each.overrides(), ", ")}]
          .push_back(node.address);
    return status;
  };
  std::map<std::string, RepairNode> nodes = {
      {"", {CompleteTarget(global.host), true, global.host}}};
  if (cluster) nodes = RepairNodes(global);
  const NodeResponses responses = OnEveryNode(global, nodes, call);
  std::vector<TableColumn> columns = {{"Setting"}, {"Value"}, {"Source"}, {"Needs restart"}};
  if (cluster) columns.push_back({"Nodes"});
  const bool overrides = std::ranges::any_of(
      nodes_by_row, [](const auto& each) { return !each.first.back().empty(); });
  if (overrides) columns.push_back({"Overrides"});
  std::vector<Row> rows;
  for (auto& [cells, addresses] : nodes_by_row) {
    Row& row = rows.emplace_back(cells.begin(), cells.end() - 1);
    std::ranges::sort(addresses);
    if (cluster)
      row.push_back(addresses.size() == nodes.size() ? "all" : absl::StrJoin(addresses, ", "));
    if (overrides) row.push_back(cells.back());
  }
  std::cout << RenderListing(columns, rows);
  if (responses.all()) return "";
  return absl::StrCat("only ", responses.answered, " of ", nodes.size(),
                      " nodes have confirmed this");
}

void FailIfAny(const std::string& missing) {
  if (!missing.empty()) Fail(missing);
}

// Where nothing can be stored, the nodes that answer still get the values, until they restart.
void ChangeForCluster(const GlobalOptions& global, const v1::SetSettingsRequest& temporary) {
  v1::SetSettingsRequest request = temporary;
  request.set_stored(true);
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::Settings stored;
  const grpc::Status status = connection.admin().SetSettings(&context, request, &stored);
  const bool lacks_majority =
      status.error_code() == grpc::UNAVAILABLE || status.error_code() == grpc::DEADLINE_EXCEEDED;
  if (!status.ok() && !lacks_majority) Fail(connection.Explain(status));
  if (!status.ok()) {
    const std::string failure =
        absl::StrCat("the change may not be stored (", status.error_message(), "). ");
    if (temporary.values().empty())
      Fail(failure + "Until it is, `tholos settings set` gives the nodes other values");
    CallForSettings(global, true, &v1::Admin::Stub::SetSettings,
                    temporary);  // It names the nodes that have not answered.
    Fail(failure + "The nodes above have it until they restart");
  }
  v1::GetSettingsRequest names;
  for (const v1::Settings::Setting& each : stored.settings()) names.add_names(each.name());
  if (!CallForSettings(global, true, &v1::Admin::Stub::GetSettings, names).empty())
    std::cout << "The change is stored. The other nodes take it when they are back.\n";
}

void ChangeSettings(const GlobalOptions& global, bool cluster,
                    const v1::SetSettingsRequest& request) {
  if (cluster) return ChangeForCluster(global, request);
  FailIfAny(CallForSettings(global, false, &v1::Admin::Stub::SetSettings, request));
}

v1::SetSettingsRequest ParseAssignments(const std::vector<std::string>& words) {
  v1::SetSettingsRequest request;
  for (const std::string& word : words) {
    const size_t equals = word.find('=');
    if (equals == std::string::npos) throw CLI::ValidationError(word, "expected NAME=VALUE");
    (*request.mutable_values())[word.substr(0, equals)] = word.substr(equals + 1);
  }
  return request;
}

}  // namespace

void AddSettings(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<SettingsArguments>();
  CLI::App* show = app.add_subcommand(
      "settings", "Shows the settings and their sources, or changes them without a restart");
  show->require_subcommand(0, 1);
  CLI::App* set = show->add_subcommand(
      "set", "Changes settings until the node restarts, or with --cluster for good");
  CLI::App* reset = show->add_subcommand(
      "reset", "Removes temporary values, and with --cluster also the stored ones");
  show->add_option("names", arguments->words, "Only these settings");
  set->add_option("assignments", arguments->words, "NAME=VALUE")->required();
  reset->add_option("names", arguments->words, "The settings")->required();
  show->add_flag("--cluster", arguments->cluster, "On all nodes");
  for (CLI::App* command : {set, reset})
    command->add_flag("--cluster", arguments->cluster,
                      "On all nodes, also those that are down, restart or join later");
  show->callback([arguments, set, reset, &global] {
    const auto& [words, cluster] = *arguments;
    if (set->parsed()) {
      ChangeSettings(global, cluster, ParseAssignments(words));
    } else if (reset->parsed()) {
      v1::SetSettingsRequest request;
      request.mutable_reset()->Assign(words.begin(), words.end());
      ChangeSettings(global, cluster, request);
    } else {
      v1::GetSettingsRequest request;
      request.mutable_names()->Assign(words.begin(), words.end());
      FailIfAny(CallForSettings(global, cluster, &v1::Admin::Stub::GetSettings, request));
    }
  });
}

}  // namespace tholos::cli
