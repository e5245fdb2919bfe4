#include "backup/retention.h"

#include <algorithm>
#include <map>
#include <utility>

#include "backup/log_index.h"
#include "base/check.h"
#include "base/status_macros.h"

namespace tholos::backup {
namespace {

constexpr std::string_view kReducedSuffix = ".dropped";

// Returns the tables with data that no newer backup has, and adds the backup's tables to those.
std::set<std::string> TakeLastTables(const BackupSummary& backup, std::set<std::string>* in_newer) {
  std::set<std::string> last;
  for (const auto& [table, has_data] : backup.has_data) {
    if (has_data && !in_newer->contains(table)) last.insert(table);
    if (!backup.manifest.partial) in_newer->insert(table);
  }
  return last;
}

bool IsSuperseded(const BackupManifest& backup, const std::vector<const BackupManifest*>& newer) {
  const auto has_newer = [&](const std::vector<std::string>& names) {
    return std::ranges::any_of(newer, [&](const BackupManifest* other) {
      return other->Includes(names) && (backup.partial || !other->partial);
    });
  };
  if (backup.names.empty()) return has_newer({});
  return std::ranges::all_of(backup.names,
                             [&](const std::string& name) { return has_newer({name}); });
}

}  // namespace

Retention PlanRetention(std::vector<BackupSummary> backups, std::set<std::string> streams_in_span,
                        const PruneOptions& options) {
  std::ranges::sort(backups, &BackupManifest::IsNewerThan, &BackupSummary::manifest);
  Retention retention{.removed = {options.ids.begin(), options.ids.end()}};
  std::map<std::string, std::vector<const BackupManifest*>> kept;  // by cluster
  std::map<std::string, std::set<std::string>> in_newer;           // by cluster
  // A schedule keeps one backup before its span also without logs, in case that the clock is far ahead.
  bool lacks_older = !options.scheduled_by.empty();
  for (const BackupSummary& each : backups) {
    const BackupManifest& backup = each.manifest;
    const bool in_span =
        backup.ended_micros > options.before_micros || backup.began_micros >= options.before_micros;
    const bool is_base = !in_span && backup.whole() && !backup.log_stream.IsNil() &&
                         streams_in_span.erase(StreamPrefix(backup.log_stream)) > 0 &&
                         !options.faults.Has("base_of_span_pruned");
    const bool foreign = !options.scheduled_by.empty() && each.cluster != options.scheduled_by;
    const bool is_older =
        !in_span && !foreign && backup.whole() && std::exchange(lacks_older, false);
    const std::set<std::string> last = TakeLastTables(each, &in_newer[each.cluster]);
    const bool is_reduced = !last.empty() && backup.id.ends_with(kReducedSuffix);
    if (in_span || is_base || is_older || is_reduced || foreign ||
        !IsSuperseded(backup, kept[each.cluster])) {
      kept[each.cluster].push_back(&backup);
    } else {
      (options.scheduled_by.empty() || backup.scheduled ? retention.removed : retention.outdated)
          .insert(backup.id);
      if (!last.empty() && retention.removed.contains(backup.id))
        retention.last_of[backup.id] = last;
    }
    THOLOS_CHECK(!kept[each.cluster].empty());
  }
  return retention;
}

absl::StatusOr<BackupManifest> ReducedTo(const std::set<std::string>& tables,
                                         BackupManifest backup) {
  THOLOS_ASSIGN_OR_RETURN(const auto metadata, cluster::Metadata::Decode(backup.metadata));
  std::set<std::string> divided;  // These keyspaces have data that does not stay.
  for (const TableBackup& each : backup.tables) {
    const auto table = metadata.schema->FindTable(each.id);
    if (table != nullptr && !each.files.empty() && !tables.contains(table->QualifiedName()))
      divided.insert(table->keyspace);
  }
  std::set<std::string> names;
  for (const std::string& table : tables) {
    const std::string keyspace = table.substr(0, table.find('.'));
    names.insert(backup.Includes({keyspace}) && !divided.contains(keyspace) ? keyspace : table);
  }
  THOLOS_CHECK(!names.empty());
  backup.names = {names.begin(), names.end()};
  std::erase_if(backup.tables, [&](const TableBackup& each) {
    const auto table = metadata.schema->FindTable(each.id);
    return table == nullptr || !Selects(backup.names, *table);
  });
  if (metadata.roles->in_log) backup.SetMetadata(metadata);
  backup.id += kReducedSuffix;
  backup.log_stream = {};
  return backup;
}

}  // namespace tholos::backup
