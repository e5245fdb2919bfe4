#include "migrate/source_tables.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/validate.h"
#include "migrate/file_name.h"
#include "migrate/missing_types.h"

namespace tholos::migrate {
namespace {

using base::Task;

constexpr int kSearchDepthMax = 16;
constexpr uint64_t kSchemaFileBytesMax = 16 << 20;

bool IsSourceSystemKeyspace(std::string_view name) {
  for (const char* suffix : {"", "_auth", "_auth_v2", "_distributed", "_distributed_everywhere",
                             "_replicated_keys", "_schema", "_traces"})
    if (name == base::StrCat("system", suffix)) return true;
  return false;
}

// An SSTable's directory, split at the parts that Cassandra's layout gives a meaning.
struct SourceDirectory {
  TableName name;
  std::string snapshot;
};

SourceDirectory SplitSourceDirectory(const std::string& path) {
  std::vector<std::string> parts = absl::StrSplit("//" + path, '/');
  SourceDirectory split;
  if (parts[parts.size() - 2] == "snapshots") {
    split.snapshot = parts.back();
    parts.resize(parts.size() - 2);
  } else if (parts.back() == "backups") {
    parts.pop_back();
  }
  split.name = {parts[parts.size() - 2], parts.back().substr(0, parts.back().find('-'))};
  return split;
}

class SourceFinder {
 public:
  SourceFinder(base::FileSystem& fs, SourceSearch search) : fs_(fs), search_(std::move(search)) {}

  Task<SourceTables> Run() {
    for (const std::string& path : search_.paths) {
      const size_t before = directories_ + found_.left_out.size();
      if (IsDataFile(path)) {
        Note(co_await AddFiles(path.substr(0, path.rfind('/')), {path}));
      } else {
        Note(co_await Walk(path, kSearchDepthMax));
      }
      if (directories_ + found_.left_out.size() > before) continue;
      Note(absl::NotFoundError(base::StrCat(
          path, " has no SSTables of user tables ",
          search_.snapshot.empty() ? "outside of snapshots. Choose a snapshot with --snapshot NAME"
                                   : "in a snapshot " + search_.snapshot)));
    }
    co_await AddMissingTypes(fs_, &found_);
    co_return std::move(found_);
  }

 private:
  void Note(const absl::Status& status) {
    if (!status.ok()) found_.left_out.push_back(status);
  }

  bool Enters(const std::string& parent, const std::string& name,
              const std::vector<base::DirectoryEntry>& siblings) const {
    // Hidden directories hold secondary indexes.
    if (name.starts_with('.') || name == "lost+found") return false;
    if (parent.ends_with("/snapshots") && IsTableDirectory(parent.substr(0, parent.rfind('/')), {}))
      return name == search_.snapshot;
    if (!IsTableDirectory(parent, siblings)) return true;
    return name == "snapshots" && !search_.snapshot.empty();
  }

  // By its files, or by the 32 digits of a table id at the end of its name.
  static bool IsTableDirectory(std::string_view path,
                               const std::vector<base::DirectoryEntry>& entries) {
    const size_t dash = path.find_last_not_of("0123456789abcdef");
    return (dash != std::string_view::npos && path[dash] == '-' && path.size() - dash == 33) ||
           std::ranges::any_of(entries, IsDataFile, &base::DirectoryEntry::name);
  }

  Task<absl::Status> Walk(std::string directory, int depth_left) {
    if (depth_left == 0) co_return absl::InvalidArgumentError(directory + " is nested too deeply");
    THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await fs_.List(directory));
    std::vector<std::string> files;
    bool has_schema = false;  // The snapshot of an empty table has nothing else.
    for (const base::DirectoryEntry& entry : entries) {
      const std::string path = directory + "/" + entry.name;
      if (IsDataFile(entry.name)) {
        files.push_back(path);
      } else if (entry.name == "schema.cql") {
        has_schema = true;
      } else if (entry.is_directory && Enters(directory, entry.name, entries)) {
        Note(co_await Walk(path, depth_left - 1));
      } else if (search_.snapshot.empty() && absl::StrContains(entry.name, "_txn_")) {
        found_.warnings.push_back(
            path + " shows an unfinished compaction, whose files may be incomplete or obsolete");
      }
    }
    if ((files.empty() && !has_schema) ||
        (!search_.snapshot.empty() && SplitSourceDirectory(directory).snapshot != search_.snapshot))
      co_return absl::OkStatus();
    co_return co_await AddFiles(std::move(directory), std::move(files));
  }

  Task<absl::Status> AddFiles(std::string directory, std::vector<std::string> files) {
    auto [name, snapshot] = SplitSourceDirectory(directory);
    if (IsSourceSystemKeyspace(name.keyspace)) co_return absl::OkStatus();
    const std::string path = directory + "/schema.cql";
    const auto text = co_await base::ReadFile(fs_, path, kSchemaFileBytesMax);
    if (!text.ok() && !absl::IsNotFound(text.status())) co_return text.status();
    const auto script = text.ok() ? ParseSchemaScript(*text) : text.status();
    if (files.empty() && !script.ok()) co_return absl::OkStatus();
    if (script.ok()) {
      name = script->name();
    } else if (text.ok()) {
      found_.warnings.push_back(base::StrCat(path, " is ignored: ", script.status().message()));
    }
    if (!search_.into.has_value() &&
        (!data::CheckKeyspaceName(name.keyspace).ok() || !data::CheckTableName(name.table).ok())) {
      co_return absl::InvalidArgumentError(
          directory + " is not named KEYSPACE/TABLE and has no schema.cql. Give --table");
    }
    SourceTable& table = found_.tables[search_.into.value_or(name)];
    if (!directory.ends_with("/backups") &&
        snapshots_.try_emplace(name, snapshot).first->second != snapshot) {
      found_.warnings.push_back(directory +
                                " is not of the same snapshot as other files of its table. "
                                "Rows that were deleted in between may come back");
    }
    ++directories_;
    table.data_files.insert(files.begin(), files.end());
    if (script.ok() && seen_scripts_.insert(*text).second) table.scripts.push_back(*script);
    co_return absl::OkStatus();
  }

  base::FileSystem& fs_;
  const SourceSearch search_;
  SourceTables found_;
  std::set<std::string> seen_scripts_;
  std::map<TableName, std::string> snapshots_;  // the first of each table; empty for live files
  size_t directories_ = 0;                      // that were taken
};

}  // namespace

Task<SourceTables> FindSourceTables(base::FileSystem& fs, SourceSearch search) {
  SourceFinder finder(fs, std::move(search));
  co_return co_await finder.Run();
}

}  // namespace tholos::migrate
