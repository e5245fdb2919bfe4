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

// Nodes that agree on a setting share its row.
template <typename Request>
void CallForSettings(const GlobalOptions& global, bool cluster,
                     grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*, const Request&,
                                                             v1::Settings*),
                     const Request& request) {
  using Row = std::vector<std::string>;
  std::map<Row, std::vector<std::string>> nodes_by_row;
  const auto call = [&](Connection& connection, grpc::ClientContext* context,
                        const RepairNode& node) {
    v1::Settings response;
    grpc::Status status = (connection.admin().*method)(context, request, &response);
    if (status.error_code() == grpc::UNIMPLEMENTED)
      status = {grpc::UNIMPLEMENTED, "the node needs release 0.5 for this"};
    if (!status.ok() &&
        (!cluster || (nodes_by_row.empty() && status.error_code() == grpc::INVALID_ARGUMENT)))
      Fail(connection.Explain(status));
    if (status.ok()) ReportJsonOf("nodes", node.address, response);
    for (const v1::Settings::Setting& each : response.settings())
      nodes_by_row[{each.name(), each.value(), each.source(), each.changeable() ? "no" : "yes"}]
          .push_back(node.address);
    return status;
  };
  std::map<std::string, RepairNode> nodes = {
      {"", {CompleteTarget(global.host), true, global.host}}};
  if (cluster) nodes = RepairNodes(global);
  const NodeResponses responses = OnEveryNode(global, nodes, call);
  std::vector<TableColumn> columns = {{"Setting"}, {"Value"}, {"Source"}, {"Needs restart"}};
  if (cluster) columns.push_back({"Nodes"});
  std::vector<Row> rows;
  for (auto& [row, addresses] : nodes_by_row) {
    rows.push_back(row);
    std::ranges::sort(addresses);
    if (cluster)
      rows.back().push_back(addresses.size() == nodes.size() ? "all"
                                                             : absl::StrJoin(addresses, ", "));
  }
  std::cout << RenderListing(columns, rows);
  if (!responses.all())
    Fail(absl::StrCat("only ", responses.answered, " of ", nodes.size(),
                      " nodes have confirmed this"));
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
  CLI::App* set = show->add_subcommand("set", "Changes settings until the node restarts");
  CLI::App* reset =
      show->add_subcommand("reset", "Gives settings the values that the node started with");
  show->add_option("names", arguments->words, "Only these settings");
  set->add_option("assignments", arguments->words, "NAME=VALUE")->required();
  reset->add_option("names", arguments->words, "The settings")->required();
  for (CLI::App* command : {show, set, reset})
    command->add_flag("--cluster", arguments->cluster, "On all nodes");
  show->callback([arguments, set, reset, &global] {
    const auto& [words, cluster] = *arguments;
    if (set->parsed()) {
      CallForSettings(global, cluster, &v1::Admin::Stub::SetSettings, ParseAssignments(words));
    } else if (reset->parsed()) {
      v1::SetSettingsRequest request;
      request.mutable_reset()->Assign(words.begin(), words.end());
      CallForSettings(global, cluster, &v1::Admin::Stub::SetSettings, request);
    } else {
      v1::GetSettingsRequest request;
      request.mutable_names()->Assign(words.begin(), words.end());
      CallForSettings(global, cluster, &v1::Admin::Stub::GetSettings, request);
    }
  });
}

}  // namespace tholos::cli
