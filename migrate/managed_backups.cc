#include "migrate/managed_backups.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "migrate/dropped_columns.h"
#include "migrate/file_name.h"

namespace tholos::migrate {
namespace {

bool IsAtOrBelow(const std::string& path, const std::string& ancestor) {
  return (path + "/").starts_with(ancestor + "/");
}

// If a later backup has another file of the same name, ScyllaDB Manager appends that backup's name to the older one.
bool WasReplacedAfter(const std::vector<std::string>& sorted_paths, const std::string& path,
                      const std::string& backup) {
  const auto next = std::ranges::upper_bound(sorted_paths, base::StrCat(path, ".", backup));
  return next != sorted_paths.end() && next->starts_with(path + ".sm_");
}

}  // namespace

// Each part of `pattern` is a name or a star. The result is sorted.
base::Task<std::vector<std::string>> ManagedBackups::Glob(std::string directory,
                                                          std::string pattern) {
  std::vector<std::string> paths = {directory};
  const std::vector<std::string> parts = absl::StrSplit(pattern, '/');
  for (const std::string& part : parts) {
    const std::vector<std::string> parents = std::exchange(paths, {});
    for (const std::string& parent : parents) {
      // Most paths that are tried are no directories. A caller reports the files that it misses.
      const auto entries = co_await fs_.List(parent.empty() ? "/" : parent);
      if (!entries.ok()) continue;
      for (const base::DirectoryEntry& entry : *entries)
        if (part == entry.name || (part == "*" && !entry.name.starts_with('.')))
          paths.push_back(parent + "/" + entry.name);
    }
  }
  std::ranges::sort(paths);
  co_return paths;
}

// The manifest.json of a snapshot is an object.
base::Task<bool> ManagedBackups::HasMedusaManifest(std::string directory) {
  const auto file = co_await fs_.Open(directory + "/manifest.json", base::OpenMode::kRead);
  if (!file.ok()) co_return false;
  const std::string start = (co_await (*file)->Read(0, 4096)).value_or("");
  co_return absl::StripLeadingAsciiWhitespace(start).substr(0, 1) == "[" &&
      (start.find("\"columnfamily\"") != std::string::npos ||
       start.find("\"objects\"") != std::string::npos);
}

base::Task<bool> ManagedBackups::IsMedusaBackup(std::string directory) {
  if ((co_await fs_.Exists(directory + "/meta/tokenmap.json")).value_or(false)) co_return true;
  co_return co_await HasMedusaManifest(directory + "/meta");
}

void ManagedBackups::AddMedusa(const std::string& directory, const std::string& scope) {
  const NodeBackup backup{.name = directory.substr(directory.rfind('/') + 1),
                          .schema = directory + "/meta/schema.cql",
                          .data = directory + "/data",
                          .shared_data = ParentOfPath(directory) + "/data"};
  const bool is_whole = scope == directory || IsAtOrBelow(scope, directory + "/meta");
  backups_.try_emplace(directory + "/meta/manifest.json", backup)
      .first->second.scopes.insert(is_whole ? "" : scope);
}

base::Task<bool> ManagedBackups::ClaimManager(std::string root, std::string scope) {
  std::set<std::string> nodes;  // such as /cluster/C/dc/D/node/N
  for (const std::string& tree : {root + "/meta", root + "/sst"}) {
    const auto paths = co_await Glob(tree, "cluster/*/dc/*/node/*");
    for (const std::string& path : paths) nodes.insert(path.substr(tree.size()));
  }
  for (const std::string& node : nodes) {
    const std::string data = base::StrCat(root, "/sst", node);
    const bool selects_data = IsAtOrBelow(data, scope) || IsAtOrBelow(scope, data);
    const auto paths = co_await Glob(base::StrCat(root, "/meta", node), "*");
    bool has_manifest = false;
    for (const std::string& path : paths) {
      const std::string file = path.substr(path.rfind('/') + 1);
      const size_t tag = file.find("_tag_sm_");
      const size_t end = file.find("_manifest.json.gz", tag);
      if (end == std::string::npos) continue;
      has_manifest = true;
      if (!selects_data && !IsAtOrBelow(path, scope)) continue;
      const NodeBackup backup{
          .of_medusa = false,
          .name = file.substr(tag + 5, end - tag - 5),
          .schema = base::StrCat(root, "/schema", node.substr(0, node.find("/dc/")), "/",
                                 file.substr(0, end), "_schema_with_internals.json.gz"),
          .data = data};
      // An unfinished manifest ends with .tmp.
      const std::string finished =
          base::StrCat(ParentOfPath(path), "/", file.substr(0, end), "_manifest.json.gz");
      backups_.try_emplace(finished, backup).first->second.scopes.insert(selects_data ? scope : "");
    }
    if (has_manifest || !selects_data) continue;
    report_.left_out.push_back(absl::NotFoundError(
        base::StrCat(data, ": there is no readable manifest in ", root, "/meta", node)));
  }
  co_return !nodes.empty();
}

base::Task<bool> ManagedBackups::Claim(std::string directory, std::string scope) {
  const bool found = co_await FindManifests(directory, scope);
  if (found && scope != directory) unused_.insert(scope);
  co_return found;
}

base::Task<bool> ManagedBackups::FindManifests(std::string directory, std::string scope) {
  if (directory.ends_with("/meta") || directory.ends_with("/sst")) {
    if (co_await ClaimManager(ParentOfPath(directory), scope)) co_return true;
  }
  if (co_await IsMedusaBackup(directory)) {
    AddMedusa(directory, scope);
    co_return true;
  }
  if (co_await HasMedusaManifest(directory)) {
    const std::string manifest = directory + "/manifest.json";
    const NodeBackup download{
        .schema = directory + "/schema.cql", .data = directory, .shared_data = directory};
    backups_.try_emplace(manifest, download)
        .first->second.scopes.insert(scope == manifest ? "" : scope);
    co_return true;
  }
  if (!directory.ends_with("/data")) co_return false;
  bool is_shared = false;
  const auto siblings = co_await Glob(ParentOfPath(directory), "*");
  for (const std::string& sibling : siblings) {
    if (!co_await IsMedusaBackup(sibling)) continue;
    AddMedusa(sibling, scope);
    is_shared = true;
  }
  co_return is_shared;
}

base::Task<absl::StatusOr<std::string>> ManagedBackups::ReadText(std::string path) {
  auto bytes = co_await base::ReadFile(fs_, path, kBackupManifestBytesMax);
  if (bytes.ok() && path.ends_with(".gz")) co_return GunzipManifest(*bytes);
  co_return bytes;
}

base::Task<std::vector<std::string>> ManagedBackups::PresentFiles(std::string directory,
                                                                  const ManifestTable& table,
                                                                  const NodeBackup& backup) {
  const std::vector<std::string> stored = co_await Glob(directory, "*");
  std::vector<std::string> present;
  for (const auto& [name, listed_size] : table.data_files) {
    const std::string path = base::StrCat(directory, "/", name);
    const auto file = co_await fs_.Open(path, base::OpenMode::kRead);
    absl::StatusOr<uint64_t> size;
    if (file.ok()) size = co_await (*file)->Size();
    std::string problem;
    if (!backup.of_medusa && WasReplacedAfter(stored, path, backup.name)) {
      problem = " was replaced by a later backup. Import the newest backup";
    } else if (absl::IsNotFound(file.status())) {
      problem = " is missing, although the backup's manifest lists it";
    } else if (size.ok() && listed_size.value_or(*size) != *size) {
      problem =
          base::StrCat(" has ", *size, " bytes, but the backup's manifest lists ", *listed_size);
    }
    // The conversion reports a file that cannot be read.
    if (problem.empty()) present.push_back(path);
    if (!problem.empty()) report_.left_out.push_back(absl::DataLossError(path + problem));
  }
  co_return present;
}

base::Task<absl::Status> ManagedBackups::ReadNode(std::string path, const NodeBackup& backup) {
  const auto text = co_await ReadText(path);
  if (absl::IsNotFound(text.status()))
    co_return absl::NotFoundError("it is missing, so the backup or its copy is unfinished");
  if (!text.ok()) co_return text.status();
  THOLOS_CO_ASSIGN_OR_RETURN(
      const BackupManifest manifest,
      backup.of_medusa ? ParseMedusaManifest(*text, backup.name) : ParseManagerManifest(*text));
  auto schema = co_await ReadText(backup.schema);
  if (schema.ok() && !backup.of_medusa) schema = ParseManagerSchema(*schema);
  if (!schema.ok() && !absl::IsNotFound(schema.status()))
    co_return absl::DataLossError(base::StrCat(backup.schema, ": ", schema.status().message()));
  std::map<TableName, std::string> scripts = SplitClusterSchema(schema.value_or(""));
  // A full backup may have been renamed.
  const bool has_own_data = (co_await fs_.Exists(backup.data)).value_or(false);
  const std::string& data =
      manifest.is_differential && !has_own_data ? backup.shared_data : backup.data;
  bool has_selected = false;
  for (const ManifestTable& table : manifest.tables) {
    const std::string directory = base::StrCat(data, "/", table.directory);
    const bool is_selected = !IsSourceSystemKeyspace(table.name.keyspace) &&
                             std::ranges::any_of(backup.scopes, [&](const std::string& scope) {
                               return IsAtOrBelow(directory, scope);
                             });
    has_selected = has_selected || is_selected;
    std::erase_if(unused_, [&](const std::string& scope) {
      return IsAtOrBelow(directory, scope) || IsAtOrBelow(path, scope);
    });
    if (!is_selected && !IsDroppedColumnsTable(table.name)) continue;
    if (!is_selected && !table.data_files.empty() &&
        !(co_await fs_.Exists(directory)).value_or(true)) {
      report_.warnings.push_back(
          directory +
          " is missing, so a column that was dropped and added again shows its old values");
      continue;
    }
    auto files = co_await PresentFiles(directory, table, backup);
    tables_.push_back(
        {table.name, table.id, backup.name, directory, std::move(files), scripts[table.name]});
  }
  co_return has_selected ? absl::OkStatus()
                         : absl::NotFoundError("it lists no user table below the given paths");
}

// Directories may have been renamed, so Medusa's nodes are only counted. ScyllaDB Manager records no list of nodes.
base::Task<void> ManagedBackups::CheckNodes(std::string name, std::vector<std::string> manifests) {
  std::set<std::string> nodes;
  std::set<std::string> others;
  for (const auto& [path, backup] : backups_)
    if (!backup.name.empty())
      others.insert(backup.of_medusa ? ParentOfPath(backup.shared_data) : backup.data);
  for (const std::string& manifest : manifests) {
    const NodeBackup& backup = backups_.at(manifest);
    others.erase(backup.of_medusa ? ParentOfPath(backup.shared_data) : backup.data);
    const std::string path = ParentOfPath(manifest) + "/tokenmap.json";
    const auto text = co_await ReadText(path);
    auto listed = text.ok() ? ParseMedusaTokenMap(*text) : text.status();
    if (listed.ok()) nodes.merge(*listed);
    if (!listed.ok() && !absl::IsNotFound(listed.status()))
      report_.left_out.push_back(absl::DataLossError(base::StrCat(
          "the nodes that only ", path, " lists, if any: ", listed.status().message())));
  }
  if (manifests.size() < nodes.size()) {
    report_.left_out.push_back(absl::NotFoundError(
        base::StrCat("the rest of the backup: the paths have ", manifests.size(), " of its ",
                     nodes.size(), " nodes (", absl::StrJoin(nodes, ", "), ")")));
  }
  if (!nodes.empty() && manifests.size() > nodes.size())
    report_.warnings.emplace_back(
        "the paths have more manifests than the cluster had nodes, so they mix different backups");
  for (const std::string& node : others) {
    report_.left_out.push_back(absl::NotFoundError(base::StrCat(
        node, " has no backup ", name,
        ". If it was not a member then, give only the directories of the other nodes")));
  }
}

base::Task<std::vector<BackupTable>> ManagedBackups::Tables(std::string name) {
  std::set<std::string> names;
  for (const auto& [path, backup] : backups_)
    if (!backup.name.empty()) names.insert(backup.name);
  if (name.empty() && names.size() == 1) name = *names.begin();
  if (!names.empty() && !names.contains(name)) {
    report_.left_out.push_back(absl::FailedPreconditionError(base::StrCat(
        "the backups ", absl::StrJoin(names, ", "), ". Choose one of them with --snapshot NAME")));
    co_return std::vector<BackupTable>();
  }
  std::vector<std::string> manifests;
  for (const auto& [path, backup] : backups_) {
    if (!backup.name.empty() && backup.name != name) continue;
    manifests.push_back(path);
    const absl::Status read = co_await ReadNode(path, backup);
    if (!read.ok())
      report_.left_out.emplace_back(read.code(),
                                    base::StrCat("the files of ", path, ": ", read.message()));
  }
  co_await CheckNodes(name, std::move(manifests));
  for (const std::string& path : unused_)
    report_.left_out.push_back(
        absl::NotFoundError(path + " is not a keyspace or table of the chosen backup"));
  co_return std::move(tables_);
}

}  // namespace tholos::migrate
