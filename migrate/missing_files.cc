#include "migrate/missing_files.h"

#include <map>
#include <optional>
#include <set>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/json/json.h"

namespace tholos::migrate {
namespace {

constexpr uint64_t kSnapshotManifestBytesMax = 64 << 20;

std::optional<std::string> DataFileOfComponent(std::string_view name) {
  for (const std::string_view suffix :
       {"-Data.db", "-Statistics.db", "-CompressionInfo.db", "-TOC.txt"}) {
    if (name.ends_with(suffix))
      return base::StrCat(name.substr(0, name.size() - suffix.size()), "-Data.db");
  }
  return std::nullopt;
}

// ScyllaDB lists objects, each with the name of a TOC.txt.
void AddDataFilesOf(const cql::JsonValue& sstables, std::vector<std::string>* names) {
  const auto* list = std::get_if<cql::JsonArray>(&sstables.value);
  for (size_t i = 0; list != nullptr && i < list->size(); ++i) {
    const auto* sstable = std::get_if<cql::JsonObject>(&(*list)[i].value);
    if (sstable == nullptr) continue;
    for (const auto& [name, value] : *sstable) {
      const auto* toc = std::get_if<std::string>(&value.value);
      if (name == "toc_name" && toc != nullptr)
        names->push_back(DataFileOfComponent(*toc).value_or(*toc));
    }
  }
}

// The result has no files of secondary indexes, whose paths begin with a dot.
absl::StatusOr<std::vector<std::string>> FilesOfManifest(std::string_view text) {
  THOLOS_ASSIGN_OR_RETURN(const cql::JsonValue manifest, cql::ParseJson(text));
  const auto* members = std::get_if<cql::JsonObject>(&manifest.value);
  if (members == nullptr) return absl::DataLossError("it is not a JSON object");
  std::vector<std::string> names;
  for (const cql::JsonMember& member : *members) {
    if (member.name == "sstables") AddDataFilesOf(member.value, &names);
    if (member.name != "files") continue;
    const auto* files = std::get_if<cql::JsonArray>(&member.value.value);
    if (files == nullptr) return absl::DataLossError("`files` is not an array");
    for (const cql::JsonValue& file : *files) {
      const auto* name = std::get_if<std::string>(&file.value);
      if (name == nullptr) return absl::DataLossError("a file name is not a string");
      if (!name->starts_with('.')) names.push_back(*name);
    }
  }
  return names;
}

}  // namespace

bool IsSignOfSSTable(std::string_view name) { return DataFileOfComponent(name).has_value(); }

base::Task<std::vector<absl::Status>> FindMissingFiles(base::FileSystem& fs, std::string directory,
                                                       std::vector<base::DirectoryEntry> entries,
                                                       std::multiset<std::string>* elsewhere) {
  std::set<std::string> present;
  std::map<std::string, std::string> expected;  // by file name, with the reason
  for (const base::DirectoryEntry& entry : entries) {
    present.insert(entry.name);
    if (const auto data_file = DataFileOfComponent(entry.name))
      expected.try_emplace(*data_file, entry.name + " is there");
  }
  std::vector<absl::Status> errors;
  if (present.contains("manifest.json")) {
    const std::string path = directory + "/manifest.json";
    const auto text = co_await base::ReadFile(fs, path, kSnapshotManifestBytesMax);
    const auto listed = text.ok() ? FilesOfManifest(*text) : text.status();
    if (listed.ok()) {
      for (const std::string& name : *listed) {
        if (!expected.contains(name) && !present.contains(name) &&
            !elsewhere->extract(name).empty())
          present.insert(name);
        expected.try_emplace(name, "manifest.json lists it");
      }
    } else {
      errors.push_back(absl::DataLossError(
          base::StrCat("the files that only ", path, " lists, if any: ", listed.status().message(),
                       ". Repair or remove it")));
    }
  }
  for (const auto& [name, reason] : expected) {
    if (present.contains(name)) continue;
    errors.push_back(
        absl::NotFoundError(base::StrCat(directory, "/", name, " is missing, although ", reason)));
  }
  co_return errors;
}

}  // namespace tholos::migrate
