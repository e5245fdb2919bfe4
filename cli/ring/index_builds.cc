#include "cli/ring/index_builds.h"

#include <cmath>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "cli/connection.h"
#include "cli/json_output.h"
#include "cli/table.h"

namespace tholos::cli {

std::string IndexBuildsText(const v1::GetActivityResponse& activity) {
  std::string text;
  for (const v1::IndexBuild& build : activity.index_builds()) {
    const auto done = static_cast<double>(build.done_bytes());
    const auto total = static_cast<double>(build.total_bytes());
    absl::StrAppend(&text, "index ", build.index(), " of ", build.keyspace(), ".", build.table(),
                    " is being built on this node: ", FormatBytes(done), " of ",
                    FormatBytes(total));
    if (total > 0) absl::StrAppendFormat(&text, " (%d%%)", static_cast<int>(100 * done / total));
    if (build.has_seconds_left()) {
      const auto seconds = static_cast<int64_t>(std::ceil(build.seconds_left()));
      absl::StrAppend(&text, ", ", absl::FormatDuration(absl::Seconds(seconds)), " left");
    }
    absl::StrAppend(&text, "\n");
  }
  for (const v1::ViewStatus& view : activity.views()) {
    if (!view.complete())
      absl::StrAppend(&text, "materialized view ", view.keyspace(), ".", view.view(),
                      " is being built: ", static_cast<int>(100 * view.built_share()), "%",
                      view.problem().empty() ? "" : ", and waits: ", view.problem(), "\n");
  }
  return text;
}

std::string AskForIndexBuilds(Connection& connection) {
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::GetActivityResponse activity;
  const grpc::Status status = connection.admin().GetActivity(&context, {}, &activity);
  if (status.ok()) ReportJson("activity", activity);
  return connection.Supports(status) ? IndexBuildsText(activity) : "";
}

}  // namespace tholos::cli
