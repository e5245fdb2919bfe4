#include "cli/doctor/commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cli/doctor/bundle.h"
#include "cli/json_output.h"
#include "cli/table.h"
#include "cli/view_reader.h"

namespace tholos::cli {
namespace {

constexpr int kExitNoBundle = 4;

struct DoctorArguments {
  std::optional<std::string> bundle;
};

int RunDoctor(const GlobalOptions& global, const DoctorArguments& arguments) {
  Connection connection(global);
  const std::vector<doctor::Finding> findings = doctor::RequestFindings(connection, global);
  std::cout << (global.json ? doctor::FindingsAsJson(findings) : doctor::FindingsAsText(findings))
            << std::flush;
  if (!arguments.bundle) return doctor::ExitCodeOf(findings);
  const auto missing = doctor::WriteBundle(global, findings, *arguments.bundle);
  if (!missing.ok()) {
    std::cerr << "tholos: " << missing.status().message() << "\n";
    return kExitNoBundle;
  }
  for (const std::string& part : *missing) std::cerr << "the bundle lacks " << part << "\n";
  std::cerr << "wrote " << *arguments.bundle << "\n";
  return std::max(doctor::ExitCodeOf(findings), missing->empty() ? 0 : 1);
}

struct StatementsArguments {
  std::vector<std::string> figures = {"calls",    "errors",    "total_ms",      "mean_ms",
                                      "p99th_ms", "rows_read", "rows_returned", "tombstones_read"};
  std::string by = "total_ms";
  size_t limit = 20;
};

void RunStatements(const GlobalOptions& global, const StatementsArguments& arguments) {
  Connection connection(global);
  absl::StatusOr<ViewContents> view = ReadView(connection, "statements");
  if (!view.ok()) Fail(std::string(view.status().message()));
  std::ranges::stable_sort(view->rows, std::greater(), [&arguments](const ViewContents::Row& row) {
    return std::pair(row.at(arguments.by).bigint(), row.at(arguments.by).double_());
  });
  std::vector<TableColumn> columns;
  columns.reserve(arguments.figures.size() + 3);
  for (const std::string& name : arguments.figures) columns.push_back({name, true});
  columns.insert(columns.end(), {{"keyspace"}, {"statement"}, {"roles"}});
  std::vector<std::vector<std::string>> lines(std::min(arguments.limit, view->rows.size()));
  std::vector<std::string> statements;
  for (size_t i = 0; i < lines.size(); ++i) {
    ViewContents::Row& row = view->rows[i];
    for (const std::string& name : arguments.figures)
      lines[i].push_back(name.ends_with("_ms") ? absl::StrFormat("%.2f", row[name].double_())
                                               : FormatCount(row[name].bigint()));
    lines[i].insert(lines[i].end(), {row["keyspace_name"].text(), row["query"].text()});
    std::vector<std::string> roles;
    for (const v1::Value& role : row["roles"].list().values()) roles.push_back(role.text());
    row.erase("roles");
    lines[i].push_back(absl::StrJoin(roles, ", "));
    std::ranges::transform(roles, roles.begin(), JsonText);
    std::vector<std::pair<std::string, std::string>> members = {{"roles", JsonArray(roles)}};
    for (const auto& [name, value] : row) {
      const std::string number = name.ends_with("_ms") ? absl::StrFormat("%.3f", value.double_())
                                                       : std::to_string(value.bigint());
      members.emplace_back(name, value.has_text() ? JsonText(value.text()) : number);
    }
    statements.push_back(JsonObject(members));
  }
  ReportJson("statements", JsonArray(statements));
  std::cout << RenderListing(columns, lines) << lines.size() << " of " << view->rows.size()
            << " statements\n";
  if (!view->warnings.empty()) Fail(absl::StrJoin(view->warnings, "; "));
}

}  // namespace

void AddDoctor(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<DoctorArguments>();
  CLI::App* command = app.add_subcommand(
      "doctor", "Checks the cluster, and prints what is wrong and how to fix it");
  command->add_flag("--json", global.json, "Print the findings as JSON");
  command->add_option_function<std::string>(
      "--bundle", [arguments](const std::string& path) { arguments->bundle = path; },
      "Also write this new .tar.gz file for a bug report");
  command->callback([arguments, &global] {
    if (const int code = RunDoctor(global, *arguments); code != 0) throw CLI::RuntimeError(code);
  });
}

void AddStatements(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<StatementsArguments>();
  CLI::App* command =
      app.add_subcommand("statements", "Lists the statements that take the most time");
  command->add_option("--by", arguments->by, "The column to sort by")
      ->check(CLI::IsMember(arguments->figures))
      ->capture_default_str();
  command->add_option("--limit", arguments->limit, "How many to list")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  command->callback([arguments, &global] { RunStatements(global, *arguments); });
}

}  // namespace tholos::cli
