#include "backup/location.h"

#include <algorithm>
#include <vector>

#include "backup/log_index.h"

namespace tholos::backup {

Task<absl::Status> CheckScheduleMarker(Store& store, Schedule schedule) {
  const absl::Status status =
      (co_await store.Get(StreamMarkerKey(schedule.log_stream), 0, 1)).status();
  if (!absl::IsNotFound(status)) co_return status;
  co_return absl::FailedPreconditionError(base::StrCat(
      schedule.location,
      " no longer has what the schedule wrote there. Mount its file system again. If it was "
      "replaced or emptied on purpose, run `tholos backup schedule --location ",
      schedule.location, "`"));
}

// The paths are not compared, because either may be relative or lead through a link.
Task<absl::StatusOr<bool>> IsInDataDirectory(Context& context, std::string location,
                                             std::string key, bool with_logs) {
  constexpr std::string_view kOwn[] = {"/tables/",          "/commitlog/",   "/hints/",
                                       "/backup/log/",      "/backup/work/", "/backup/spool/",
                                       "/backup/progress/", "/backup/empty/"};
  if (!location.starts_with('/')) co_return false;
  std::vector<std::string> tails = {"/backup/", "/"};
  for (size_t at = 0; at != std::string::npos; at = location.find('/', at + 1))
    tails.push_back(location.substr(at) + "/");
  for (const std::string& tail : tails) {
    // A path that cannot be looked up is not the one that was just written.
    if (!(co_await context.fs.Exists(base::StrCat(context.directory, tail, key))).value_or(false))
      continue;
    const auto is_own = [&](std::string_view own) {
      return (with_logs ? tail + "log/" : tail).starts_with(own);
    };
    if (std::ranges::none_of(kOwn, is_own)) co_return true;
    co_return absl::FailedPreconditionError("the node keeps its own files in " + location +
                                            ". Choose a location outside its data directory");
  }
  co_return false;
}

}  // namespace tholos::backup
