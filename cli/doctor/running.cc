// tholos running, and tholos running cancel.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <span>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cli/doctor/commands.h"
#include "cli/json_output.h"
#include "cli/table.h"
#include "cli/view_reader.h"
#include "cql/ast.h"

namespace tholos::cli {
namespace {

struct RunningArguments {
  std::string id;
  std::string role;
  size_t limit = 20;
};

void ListRunning(const GlobalOptions& global, const RunningArguments& arguments) {
  Connection connection(global);
  absl::StatusOr<ViewContents> view = ReadView(connection, "running_statements");
  if (!view.ok()) Fail(std::string(view.status().message()));
  if (!arguments.role.empty())
    std::erase_if(view->rows,
                  [&](const auto& row) { return row.at("role").text() != arguments.role; });
  std::ranges::sort(view->rows, std::greater(),
                    [](const auto& row) { return row.at("age_ms").double_(); });
  std::vector<std::vector<std::string>> lines;
  std::vector<std::string> objects;
  for (ViewContents::Row& row :
       std::span(view->rows).first(std::min(arguments.limit, view->rows.size()))) {
    const std::string age = absl::StrFormat("%.1f", row["age_ms"].double_());
    const std::string cpu = absl::StrFormat("%.1f", row["cpu_ms"].double_());
    lines.push_back({row["id"].text(), age, cpu, row["role"].text(), row["client"].text(),
                     row["node"].text(), row["query"].text()});
    std::vector<std::pair<std::string, std::string>> members = {
        {"age_ms", age},
        {"cpu_ms", cpu},
        {"cancellable", row["cancellable"].boolean() ? "true" : "false"}};
    for (const char* name :
         {"id", "role", "client", "node", "keyspace_name", "table_name", "query"})
      members.emplace_back(name, JsonText(row[name].text()));
    objects.push_back(JsonObject(members));
  }
  ReportJson("statements", JsonArray(objects));
  std::cout << RenderListing({{"id"},
                              {"age_ms", true},
                              {"cpu_ms", true},
                              {"role"},
                              {"client"},
                              {"node"},
                              {"statement"}},
                             lines)
            << lines.size() << " of " << view->rows.size() << " running statements\n";
  if (!view->warnings.empty()) Fail(absl::StrJoin(view->warnings, "; "));
}

void CancelRunning(const GlobalOptions& global, const RunningArguments& arguments) {
  if (arguments.id.empty() == arguments.role.empty())
    throw CLI::ValidationError("give either an id or --role");
  Connection connection(global);
  v1::ExecuteRequest request;
  request.set_query(arguments.id.empty()
                        ? "CANCEL STATEMENTS OF " + cql::QuoteString(arguments.role)
                        : "CANCEL STATEMENT " + cql::QuoteString(arguments.id));
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::ExecuteResponse response;
  const grpc::Status status = connection.cql().Execute(&context, request, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  if (response.rows().rows_size() != 1 || response.rows().rows(0).values_size() != 1)
    Fail("the node sent a malformed row");
  const int64_t count = response.rows().rows(0).values(0).bigint();
  ReportJson("cancelled", std::to_string(count));
  std::cout << "Cancelled " << count << (count == 1 ? " read\n" : " reads\n");
  if (!response.warnings().empty()) Fail(absl::StrJoin(response.warnings(), "; "));
}

}  // namespace

void AddRunning(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<RunningArguments>();
  CLI::App* list =
      app.add_subcommand("running", "Lists the statements that are running now, the oldest first");
  list->add_option("--role", arguments->role, "Only those of this role");
  list->add_option("--limit", arguments->limit, "How many to list")
      ->check(CLI::Range(1, 2000))
      ->capture_default_str();
  CLI::App* cancel =
      list->add_subcommand("cancel", "Cancels a running read, or all those of a role");
  cancel->add_option("id", arguments->id, "The id of the statement");
  cancel->add_option("--role", arguments->role, "Cancel all reads of this role");
  list->callback([arguments, cancel, &global] {
    (cancel->parsed() ? CancelRunning : ListRunning)(global, *arguments);
  });
}

}  // namespace tholos::cli
