#include "cli/ring/jobs.h"

#include <algorithm>
#include <iostream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "cli/json_output.h"
#include "cli/table.h"
#include "cli/view_reader.h"

namespace tholos::cli {
namespace {

// Sorts the rows with the failing ones first, and reports them as the member `name`.
void ReportJobs(const std::string& name, std::vector<ViewContents::Row>& rows) {
  std::ranges::sort(rows, {}, [](const auto& row) {
    return std::tuple(row.at("state").text() != "failing", row.at("name").text(),
                      row.at("node").text());
  });
  std::vector<std::string> objects;
  for (ViewContents::Row& row : rows) {
    std::vector<std::pair<std::string, std::string>> members = {
        {"total_ms", absl::StrFormat("%.1f", row["total_ms"].double_())}};
    for (const char* column : {"name", "node", "state", "last_error"})
      members.emplace_back(column, JsonText(row[column].text()));
    for (const char* column : {"steps", "failures"})
      members.emplace_back(column, std::to_string(row[column].bigint()));
    for (const char* column : {"last_success_at", "last_error_at"})
      members.emplace_back(
          column, row[column].has_timestamp() ? std::to_string(row[column].timestamp()) : "null");
    objects.push_back(JsonObject(members));
  }
  ReportJson(name, JsonArray(objects));
}

std::string JobTime(const v1::Value& time) {
  if (!time.has_timestamp()) return "-";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(time.timestamp()),
                          absl::UTCTimeZone());
}

}  // namespace

void PrintJobs(Connection& connection) {
  absl::StatusOr<ViewContents> view = ReadView(connection, "jobs");
  if (!view.ok()) Fail(std::string(view.status().message()));
  ReportJobs("jobs", view->rows);
  std::vector<std::vector<std::string>> lines;
  for (ViewContents::Row& row : view->rows) {
    const std::string& error = row["last_error"].text();
    lines.push_back({row["name"].text(), row["node"].text(), row["state"].text(),
                     FormatCount(row["steps"].bigint()), FormatCount(row["failures"].bigint()),
                     absl::StrFormat("%.1f", row["total_ms"].double_() / 1000),
                     JobTime(row["last_success_at"]),
                     error.empty() ? "" : JobTime(row["last_error_at"]) + " " + error});
  }
  std::cout << RenderListing({{"job"},
                              {"node"},
                              {"state"},
                              {"steps", true},
                              {"failures", true},
                              {"seconds", true},
                              {"last success"},
                              {"last error"}},
                             lines);
  if (!view->warnings.empty()) Fail(absl::StrJoin(view->warnings, "; "));
}

void PrintFailingJobs(Connection& connection) {
  absl::StatusOr<ViewContents> view = ReadView(connection, "jobs");
  if (absl::IsPermissionDenied(view.status())) return;
  if (!view.ok()) {
    std::cerr << "warning: the background jobs are unknown: " << view.status().message() << "\n";
    return;
  }
  std::erase_if(view->rows, [](const auto& row) { return row.at("state").text() != "failing"; });
  ReportJobs("failing_jobs", view->rows);
  for (ViewContents::Row& row : view->rows)
    std::cout << "the job " << row["name"].text() << " fails on " << row["node"].text() << ": "
              << absl::Utf8SafeCEscape(row["last_error"].text()) << "\n";
}

}  // namespace tholos::cli
