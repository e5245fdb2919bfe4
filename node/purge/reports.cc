#include "node/purge/reports.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "backup/codec.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "storage/directories.h"

namespace tholos::node {
namespace {

constexpr size_t kPurgeReportsMax = 10'000;
constexpr uint64_t kPurgeReportBytesMax = 64 << 20;

// There they are encrypted, and are discarded with the node's identity.
std::string ReportsDirectory(const std::string& root) { return root + "/metadata/purges"; }

// Oldest first.
base::Task<absl::StatusOr<std::vector<std::string>>> ListReports(base::FileSystem& fs,
                                                                 std::string directory) {
  const auto entries = co_await fs.List(directory);
  if (!entries.ok() && !absl::IsNotFound(entries.status())) co_return entries.status();
  std::vector<std::string> paths;
  for (const auto& entry : entries.value_or(std::vector<base::DirectoryEntry>()))
    if (entry.name.ends_with(".report")) paths.push_back(directory + "/" + entry.name);
  std::ranges::sort(paths);
  co_return paths;
}

bool NamesOverlap(const std::string& a, const std::string& b) {
  return a == b || a.starts_with(b + ".") || b.starts_with(a + ".");
}

}  // namespace

std::string PurgeReport::ToString() const {
  std::string text = base::StrCat("the purge of ", absl::StrJoin(names, ", "), " is complete (id ",
                                  id, "). These can still hold older data:");
  for (const Remains& each : remains) {
    base::StrAppend(&text, " ", each.sentence);
    if (each.nodes.size() < nodes)
      base::StrAppend(&text, " (", absl::StrJoin(each.nodes, ", "), ")");
  }
  return text;
}

base::Task<absl::Status> StorePurgeReport(base::FileSystem& fs, std::string data_directory,
                                          PurgeReport report) {
  const std::string directory = ReportsDirectory(data_directory);
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(fs, directory));
  const std::string path = absl::StrFormat("%s/%020d-%016x.report", directory, report.id,
                                           base::Checksum64(absl::StrJoin(report.names, ",")));
  THOLOS_CO_RETURN_IF_ERROR(
      co_await base::WriteFileAtomically(fs, path, backup::EncodeFile(report)));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto paths, co_await ListReports(fs, directory));
  for (size_t i = 0; i + kPurgeReportsMax < paths.size(); ++i)
    THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(paths[i]));
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<std::vector<PurgeReport>>> ReadPurgeReports(
    base::FileSystem& fs, std::string data_directory, std::vector<std::string> names,
    size_t count) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto paths,
                             co_await ListReports(fs, ReportsDirectory(data_directory)));
  std::vector<PurgeReport> reports;
  for (; !paths.empty() && reports.size() < count; paths.pop_back()) {
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes,
                               co_await base::ReadFile(fs, paths.back(), kPurgeReportBytesMax));
    THOLOS_CO_ASSIGN_OR_RETURN(PurgeReport report,
                               backup::DecodeFile<PurgeReport>(bytes, paths.back()));
    if (names.empty() ||
        std::ranges::find_first_of(names, report.names, NamesOverlap) != names.end())
      reports.push_back(std::move(report));
  }
  std::ranges::reverse(reports);
  co_return reports;
}

}  // namespace tholos::node
