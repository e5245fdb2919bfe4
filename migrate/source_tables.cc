#include "migrate/source_tables.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/parser.h"
#include "cql/script.h"
#include "cql/statements/options.h"
#include "data/schema/validate.h"
#include "migrate/dropped_columns.h"
#include "migrate/file_name.h"
#include "migrate/managed_backups.h"
#include "migrate/missing_files.h"
#include "migrate/missing_types.h"

namespace tholos::migrate {
namespace {

using base::Task;

constexpr int kSearchDepthMax = 16;
constexpr uint64_t kSchemaFileBytesMax = 16 << 20;

// Returns the 32 digits at the end of TABLE-ID, or an empty string.
std::string TableIdInPath(const std::string& path) {
  const size_t dash = path.find_last_not_of("0123456789abcdef");
  const bool has_id = dash != std::string::npos && path[dash] == '-' && path.size() - dash == 33;
  return has_id ? path.substr(dash + 1) : "";
}

// The result has the same form as that of TableIdInPath.
std::string TableIdInScript(const SchemaScript& script) {
  for (const cql::Option& option : script.table.options) {
    data::TableSchema table;
    if (option.name == "id" && cql::ApplyTableOption(option, &table).ok())
      return absl::StrReplaceAll(table.id.ToString(), {{"-", ""}});
  }
  return "";
}

// An SSTable's directory, split at the parts that Cassandra's layout gives a meaning.
struct SourceDirectory {
  TableName name;
  std::string snapshot;
  std::string table_path;  // without `snapshots/NAME` or `backups`
};

SourceDirectory SplitSourceDirectory(const std::string& path) {
  SourceDirectory split{.table_path = path};
  if (ParentOfPath(path).ends_with("/snapshots")) {
    split.snapshot = path.substr(path.rfind('/') + 1);
    split.table_path = ParentOfPath(ParentOfPath(path));
  } else if (path.ends_with("/backups")) {
    split.table_path = ParentOfPath(path);
  }
  const std::vector<std::string> parts = absl::StrSplit("//" + split.table_path, '/');
  split.name = {parts[parts.size() - 2], parts.back().substr(0, parts.back().find('-'))};
  return split;
}

// The snapshot of an empty table has no SSTables.
bool IsFileOfTable(const base::DirectoryEntry& entry) {
  return IsSignOfSSTable(entry.name) || entry.name == "schema.cql" || entry.name == "manifest.json";
}

class SourceFinder {
 public:
  SourceFinder(base::FileSystem& fs, SourceSearch search) : fs_(fs), search_(std::move(search)) {}

  Task<SourceTables> Run() {
    std::map<std::string, std::vector<Candidate>> below;
    for (const std::string& path : search_.paths) {
      const size_t before = found_.left_out.size();
      has_backups_ = false;
      Note(co_await Search(path));
      for (const Candidate& candidate : candidates_) co_await Survey(candidate);
      if (!candidates_.empty() || (found_.left_out.size() == before && !has_backups_))
        below[path] = std::exchange(candidates_, {});
    }
    for (const std::string& path : search_.paths) {
      if (!below.contains(path)) continue;
      const size_t before = directories_ + found_.left_out.size();
      for (const Candidate& candidate : below[path]) Note(co_await Take(candidate));
      if (directories_ + found_.left_out.size() > before) continue;
      Note(absl::NotFoundError(base::StrCat(
          path, " has no SSTables of user tables ",
          search_.snapshot.empty() ? "outside of snapshots. Choose a snapshot with --snapshot NAME"
                                   : "in a snapshot " + search_.snapshot)));
    }
    const std::vector<BackupTable> managed = co_await backups_.Tables(search_.snapshot);
    for (const BackupTable& table : managed) Note(TakeFromBackup(table));
    Note(co_await AddDroppedColumns());
    if (!search_.into.has_value()) RefuseMixedIncarnations();
    co_await AddMissingTypes(fs_, &found_);
    co_return std::move(found_);
  }

 private:
  struct Candidate {
    std::string path;
    std::vector<base::DirectoryEntry> entries;
    bool is_named = false;  // The user gave its path, or that of its one entry.
  };

  void Note(const absl::Status& status) {
    if (!status.ok()) found_.left_out.push_back(status);
  }

  // Nothing is taken before the walk has ended, because a cycle of links shows the same files under
  // the names of other tables.
  Task<absl::Status> Search(std::string path) {
    candidates_.clear();
    if (!IsDataFile(path) || !search_.snapshot.empty()) {
      for (size_t end = path.find('/', 1); end != std::string::npos;
           end = path.find('/', end + 1)) {
        has_backups_ = co_await backups_.Claim(path.substr(0, end), path);
        if (has_backups_) co_return absl::OkStatus();
      }
    }
    if (IsDataFile(path)) {
      const base::DirectoryEntry file{.name = path.substr(path.rfind('/') + 1)};
      candidates_.push_back({.path = ParentOfPath(path), .entries = {file}, .is_named = true});
    } else {
      const absl::Status walked = co_await Walk(path, 0);
      if (!walked.ok()) candidates_.clear();
      if (!walked.ok())
        co_return absl::InvalidArgumentError(base::StrCat("all of ", path, ": ", walked.message()));
    }
    co_return absl::OkStatus();
  }

  // It is equal for the directories of one snapshot of a table, on all disks and nodes.
  static std::string SnapshotKeyOf(const std::string& directory) {
    const SourceDirectory split = SplitSourceDirectory(directory);
    const std::string id = TableIdInPath(split.table_path);
    return id.empty() ? directory : base::StrCat(id, "/", split.snapshot);
  }

  // Only one of a node's data directories has schema.cql and manifest.json. Take reports a file that cannot be read.
  Task<void> Survey(const Candidate& candidate) {
    const std::string key = SnapshotKeyOf(candidate.path);
    const auto text =
        co_await base::ReadFile(fs_, candidate.path + "/schema.cql", kSchemaFileBytesMax);
    if (text.ok() && DefinesOnlyViewOrIndex(*text) && views_.insert(key).second)
      NoteDerived(SplitSourceDirectory(candidate.path).name, *text);
    if (std::ranges::count(candidate.entries, "manifest.json", &base::DirectoryEntry::name) > 0 ||
        !surveyed_.insert(candidate.path).second)
      co_return;
    for (const base::DirectoryEntry& entry : candidate.entries)
      without_manifest_[key].insert(entry.name);
  }

  // The files of a view are not needed, because it is built from its table.
  void NoteDerived(const TableName& name, std::string_view script) {
    for (const cql::ScriptStatement& each : cql::SplitScript(script).statements) {
      auto parsed = cql::Parse(each.text);
      const auto* view =
          parsed.ok() ? std::get_if<cql::ViewStatement>(&parsed->statement) : nullptr;
      if (view == nullptr || view->kind != cql::ViewStatement::Kind::kCreate ||
          search_.into.has_value())
        continue;
      found_.views[name] = *view;
      return;
    }
    found_.notes.push_back(name.ToString() +
                           " is a view, an index or an internal log, and is skipped");
  }

  bool IsTableDirectory(const std::string& path) const {
    return !TableIdInPath(path).empty() || with_sstables_.contains(path);
  }

  // Fails only at the depth limit. Other errors are noted, and the walk continues.
  Task<absl::Status> Walk(std::string directory, int depth) {
    if (depth == kSearchDepthMax) {
      co_return absl::InvalidArgumentError(
          directory + " is nested too deeply. Check for a cycle of symbolic links");
    }
    if (co_await backups_.Claim(directory, directory)) {
      has_backups_ = true;
      co_return absl::OkStatus();
    }
    const auto entries = co_await fs_.List(directory);
    Note(entries.status());
    if (!entries.ok()) co_return absl::OkStatus();
    if (std::ranges::any_of(*entries, IsSignOfSSTable, &base::DirectoryEntry::name))
      with_sstables_.insert(directory);
    if (std::ranges::any_of(*entries, IsFileOfTable)) {
      const bool is_named = std::ranges::count(search_.paths, directory) > 0;
      if (!is_named && SkipsSnapshotOrBackups(directory)) co_return absl::OkStatus();
      if (IsInChosenSnapshot(directory)) candidates_.push_back({directory, *entries, is_named});
    }
    for (const base::DirectoryEntry& entry : *entries) {
      // Hidden directories hold secondary indexes.
      if (entry.name.starts_with('.') || IsSignOfSSTable(entry.name) ||
          (entry.name == "lost+found" && !IsTableDirectory(directory)))
        continue;
      const std::string path = directory + "/" + entry.name;
      bool enters = entry.is_directory;
      if (!enters) enters = co_await IsLinkToDirectory(path);
      if (!enters) continue;
      THOLOS_CO_RETURN_IF_ERROR(co_await Walk(path, depth + 1));
    }
    co_return absl::OkStatus();
  }

  // A broken link is noted, because it may stand for a disk that is not mounted.
  Task<bool> IsLinkToDirectory(std::string path) {
    const auto exists = co_await fs_.Exists(path);
    if (!exists.value_or(false)) {
      Note(exists.ok() ? absl::NotFoundError(path + " is a broken symbolic link")
                       : exists.status());
      co_return false;
    }
    // Only a directory has this entry.
    const auto is_directory = co_await fs_.Exists(path + "/..");
    Note(is_directory.status());
    co_return is_directory.value_or(false);
  }

  // A skipped directory is noted unless it clearly belongs to a table. A table may itself be named
  // `backups`, and a keyspace `snapshots`.
  bool SkipsSnapshotOrBackups(const std::string& directory) {
    const SourceDirectory split = SplitSourceDirectory(directory);
    if (split.table_path == directory || !search_.snapshot.empty()) return false;
    if (IsTableDirectory(split.table_path) || IsSourceSystemKeyspace(split.name.keyspace))
      return true;
    Note(absl::FailedPreconditionError(
        base::StrCat(directory, " seems to hold ",
                     split.snapshot.empty() ? "incremental backups. To import it,"
                                            : "a snapshot. To import it, use --snapshot NAME or",
                     " give its path")));
    return true;
  }

  // A subdirectory of the snapshot counts too, so that Take reports its files.
  bool IsInChosenSnapshot(const std::string& directory) const {
    const std::string suffix = "/snapshots/" + search_.snapshot;
    const std::string parent = ParentOfPath(directory);
    return search_.snapshot.empty() || directory.ends_with(suffix) ||
           (parent.ends_with(suffix) && with_sstables_.contains(parent));
  }

  // Files in a subdirectory of a table, such as ScyllaDB's `upload`, may be obsolete. The parent is no
  // table if the subdirectory has an id, or a schema.cql of another table.
  bool IsInsideTable(const Candidate& candidate, const std::optional<SchemaScript>& script) const {
    const std::string parent = ParentOfPath(candidate.path);
    return !candidate.is_named && IsTableDirectory(parent) &&
           TableIdInPath(candidate.path).empty() &&
           (!script.has_value() || script->name() == SplitSourceDirectory(parent).name);
  }

  Task<absl::Status> Take(const Candidate& candidate) {
    const std::string& directory = candidate.path;
    if (views_.contains(SnapshotKeyOf(directory))) {
      ++directories_;
      co_return absl::OkStatus();
    }
    TableName name = SplitSourceDirectory(directory).name;
    const std::string path = directory + "/schema.cql";
    const auto text = co_await base::ReadFile(fs_, path, kSchemaFileBytesMax);
    if (!text.ok() && !absl::IsNotFound(text.status())) co_return text.status();
    std::optional<SchemaScript> script;
    if (text.ok()) {
      auto parsed = ParseSchemaScript(*text);
      if (parsed.ok()) {
        script = *std::move(parsed);
        name = script->name();
      } else if (!IsSourceSystemKeyspace(name.keyspace) ||
                 !absl::StrContains(*text, " " + name.keyspace + ".")) {
        co_return absl::DataLossError(base::StrCat("the files in ", directory, ": ", path, ": ",
                                                   parsed.status().message(),
                                                   ". Repair or remove that file"));
      }
    }
    if (IsDroppedColumnsTable(name)) {
      has_dropped_columns_ = true;
      for (const base::DirectoryEntry& entry : candidate.entries)
        if (IsDataFile(entry.name)) dropped_columns_.insert(directory + "/" + entry.name);
    }
    if (IsSourceSystemKeyspace(name.keyspace)) co_return absl::OkStatus();
    const auto missing = co_await FindMissingFiles(fs_, directory, candidate.entries,
                                                   &without_manifest_[SnapshotKeyOf(directory)]);
    for (const absl::Status& why : missing) Note(why);
    if (!script.has_value() &&
        std::ranges::none_of(candidate.entries, IsDataFile, &base::DirectoryEntry::name))
      co_return absl::OkStatus();
    THOLOS_CO_RETURN_IF_ERROR(AddFiles(candidate, name, script));
    if (script.has_value() && seen_scripts_.insert(*text).second)
      TargetOf(name).scripts.push_back(*script);
    co_return absl::OkStatus();
  }

  absl::Status TakeFromBackup(const BackupTable& source) {
    const TableName& name = source.name;
    if (IsDroppedColumnsTable(name)) {
      has_dropped_columns_ = true;
      dropped_columns_.insert(source.data_files.begin(), source.data_files.end());
      return absl::OkStatus();
    }
    if (DefinesOnlyViewOrIndex(source.schema) || name.table.ends_with("_scylla_cdc_log") ||
        name.table.ends_with("$paxos")) {
      if (views_.insert(name.ToString()).second) NoteDerived(name, source.schema);
      return absl::OkStatus();
    }
    if (!source.schema.empty() && !seen_scripts_.contains(source.schema)) {
      const auto script = ParseSchemaScript(source.schema);
      if (!script.ok())
        return absl::DataLossError(base::StrCat("the files in ", source.directory,
                                                ": the backup's definition of ", name.ToString(),
                                                ": ", script.status().message()));
      seen_scripts_.insert(source.schema);
      TargetOf(name).scripts.push_back(*script);
      TargetOf(name).scripts_omit_drops = true;
    }
    NoteOrigin(name, source.id, source.backup, source.directory);
    TargetOf(name).data_files.insert(source.data_files.begin(), source.data_files.end());
    return absl::OkStatus();
  }

  SourceTable& TargetOf(const TableName& name) {
    taken_.insert(name);
    return found_.tables[search_.into.value_or(name)];
  }

  Task<absl::Status> AddDroppedColumns() {
    if (!has_dropped_columns_ && std::ranges::any_of(found_.tables, [](const auto& each) {
          return each.second.scripts_omit_drops;
        })) {
      found_.notes.emplace_back(
          "the backup lacks system_schema.dropped_columns, so a column that was dropped and added "
          "again may show its old values");
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const auto dropped,
                               co_await ReadDroppedColumns(fs_, dropped_columns_));
    // A column that neither the schema nor this table has was added while the backup ran.
    for (auto& [name, table] : found_.tables) table.scripts_omit_drops &= !has_dropped_columns_;
    for (const auto& [name, times] : dropped) {
      if (!taken_.contains(name)) continue;
      TargetOf(name).dropped = times;
      if (!search_.into.has_value() || taken_.size() == 1) continue;
      found_.tables.clear();
      co_return absl::FailedPreconditionError(
          name.ToString() +
          " has dropped columns, so --table cannot merge it with others. Import it alone");
    }
    co_return absl::OkStatus();
  }

  void NoteOrigin(const TableName& name, const std::string& id, const std::string& snapshot,
                  const std::string& directory) {
    if (!id.empty()) incarnations_[name].try_emplace(id, directory);
    if (!directory.ends_with("/backups") &&
        snapshots_.try_emplace(name, snapshot).first->second != snapshot) {
      found_.warnings.push_back(directory +
                                " is not of the same snapshot as other files of its table. "
                                "Rows that were deleted in between may come back");
    }
  }

  absl::Status AddFiles(const Candidate& candidate, const TableName& name,
                        const std::optional<SchemaScript>& script) {
    const std::string& directory = candidate.path;
    if (IsInsideTable(candidate, script)) {
      return absl::FailedPreconditionError(
          directory + " seems to be inside a table's directory. To import it, give its path");
    }
    if (!search_.into.has_value() &&
        (!data::CheckKeyspaceName(name.keyspace).ok() || !data::CheckTableName(name.table).ok())) {
      return absl::InvalidArgumentError(
          directory + " is not named KEYSPACE/TABLE and has no schema.cql. Give --table");
    }
    const SourceDirectory split = SplitSourceDirectory(directory);
    std::string id = split.name.table == name.table ? TableIdInPath(split.table_path) : "";
    if (id.empty() && script.has_value()) id = TableIdInScript(*script);
    NoteOrigin(name, id, split.snapshot, directory);
    ++directories_;
    SourceTable& table = TargetOf(name);
    for (const base::DirectoryEntry& entry : candidate.entries) {
      const std::string path = directory + "/" + entry.name;
      if (IsDataFile(entry.name)) table.data_files.insert(path);
      if (!absl::StrContains(entry.name, "_txn_") || !entry.name.ends_with(".log")) continue;
      found_.warnings.push_back(
          path + " shows an unfinished compaction, whose files may be incomplete or obsolete");
    }
    return absl::OkStatus();
  }

  // A table that was dropped and created again has a new id. The old one's rows must not come back.
  void RefuseMixedIncarnations() {
    for (const auto& [name, directories] : incarnations_) {
      if (directories.size() == 1) continue;
      found_.tables.erase(name);
      std::vector<std::string> paths;
      for (const auto& [id, path] : directories) paths.push_back(path);
      Note(absl::FailedPreconditionError(base::StrCat(
          "table ", name.ToString(), " has different ids in ", absl::StrJoin(paths, " and "),
          ", so it may have been dropped and created again. Give only the paths of the current "
          "table, or merge them with --table")));
    }
  }

  base::FileSystem& fs_;
  const SourceSearch search_;
  SourceTables found_;
  ManagedBackups backups_{fs_, found_};
  bool has_backups_ = false;  // below the current path
  bool has_dropped_columns_ = false;
  std::set<std::string> dropped_columns_;  // the data files of that table
  std::set<TableName> taken_;
  std::vector<Candidate> candidates_;  // below the current path
  std::set<std::string> with_sstables_;
  std::set<std::string> seen_scripts_;
  std::set<std::string> surveyed_;
  std::set<std::string> views_;                                         // by SnapshotKeyOf
  std::map<std::string, std::multiset<std::string>> without_manifest_;  // file names, likewise
  std::map<TableName, std::string> snapshots_;  // the first of each table; empty for live files
  // The first directory of each table id.
  std::map<TableName, std::map<std::string, std::string>> incarnations_;
  size_t directories_ = 0;  // that were taken
};

}  // namespace

Task<SourceTables> FindSourceTables(base::FileSystem& fs, SourceSearch search) {
  SourceFinder finder(fs, std::move(search));
  co_return co_await finder.Run();
}

}  // namespace tholos::migrate
