#include "migrate/file_name.h"

#include <array>
#include <utility>

#include "base/strings.h"

namespace tholos::migrate {
namespace {

constexpr std::string_view kDataComponent = "Data.db";
constexpr auto kReleaseOfVersion = std::to_array<std::pair<std::string_view, int>>({{"ma", 3},
                                                                                    {"mb", 3},
                                                                                    {"mc", 3},
                                                                                    {"md", 3},
                                                                                    {"me", 3},
                                                                                    {"ms", 3},
                                                                                    {"mt", 3},
                                                                                    {"na", 4},
                                                                                    {"nb", 4},
                                                                                    {"oa", 5},
                                                                                    {"da", 5}});

}  // namespace

bool IsDataFile(std::string_view path) { return path.ends_with("-Data.db"); }

absl::StatusOr<Version> VersionOf(std::string_view data_path) {
  const std::string_view name = data_path.substr(data_path.rfind('/') + 1);
  for (const auto& [version, release] : kReleaseOfVersion) {
    if (IsDataFile(name) && name.starts_with(base::StrCat(version, "-")))
      return Version{std::string(version), release};
  }
  return absl::UnimplementedError(base::StrCat(
      data_path,
      ": unknown SSTable version. The name must begin with ma to me, ms, mt, na, nb, oa or da"));
}

std::string ComponentPath(std::string_view data_path, std::string_view component) {
  data_path.remove_suffix(kDataComponent.size());
  return base::StrCat(data_path, component);
}

bool IsSourceSystemKeyspace(std::string_view name) {
  for (const char* suffix : {"", "_auth", "_auth_v2", "_distributed", "_distributed_everywhere",
                             "_replicated_keys", "_schema", "_traces"})
    if (name == base::StrCat("system", suffix)) return true;
  return false;
}

std::string ParentOfPath(const std::string& path) { return path.substr(0, path.rfind('/')); }

}  // namespace tholos::migrate
