#include "backup/window.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "backup/location.h"
#include "backup/text.h"
#include "base/status_macros.h"

namespace tholos::backup {
namespace {

// The other replicas may cover such a hole, but the next fault would end the window.
bool HasNodeWithHole(const LogIndex& index, const BackupManifest& backup) {
  return std::ranges::any_of(index.CoveredTimes(), [&backup](const auto& entry) {
    const auto& [node, chains] = entry;
    return chains.size() > 1 || (std::ranges::count(backup.snapshots, node, &NodeTime::node) > 0 &&
                                 chains.front().first > backup.MicrosOf(node) + 1);
  });
}

std::optional<std::string> MissingKey(const BackupManifest& backup,
                                      const std::vector<StoredObject>& objects) {
  for (const TableBackup& table : backup.tables) {
    for (const SourceFile& file : table.files) {
      const auto found = std::ranges::lower_bound(objects, file.key, {}, &StoredObject::key);
      if (found == objects.end() || found->key != file.key || found->bytes != file.bytes)
        return file.key;
    }
  }
  return std::nullopt;
}

Task<absl::StatusOr<WindowCheck>> CheckLogsAfter(Store& store, BackupManifest backup,
                                                 cluster::Metadata::Ptr present,
                                                 int64_t now_micros) {
  constexpr int64_t kSlackSeconds = 60;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List(kDataPrefix));
  if (const auto key = MissingKey(backup, objects))
    co_return WindowCheck{store.NameOf(*key) + " of the last backup is missing", true};
  THOLOS_CO_ASSIGN_OR_RETURN(LogIndex index, co_await ReadLogIndex(store, backup.log_stream));
  index = index.Since(backup);
  THOLOS_CO_ASSIGN_OR_RETURN(const Reach reach, co_await ReachOf(store, index, backup, {}));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto then, cluster::Metadata::Decode(backup.metadata));
  WindowCheck check{.wants_backup = HasNodeWithHole(index, backup)};
  const int64_t lag_max =
      ((2 * Schedule::Of(*present).log_every_seconds) + kSlackSeconds) * 1'000'000;
  if (reach.leaves_logs || reach.last_micros < now_micros - lag_max) {
    check.error = "the shipped logs are complete only until " + ShowTime(reach.last_micros);
    // A backup does not help while nodes cannot ship, unless they have left.
    check.wants_backup = check.wants_backup || then.members_epoch != present->members_epoch ||
                         backup.snapshots.size() < present->members.size();
  } else if (const auto table = reach.LoadedAtEnd()) {
    check = {*table + " was restored or imported after the last backup", true, true};
  }
  co_return check;
}

}  // namespace

Task<absl::StatusOr<WindowCheck>> CheckWindow(Store& store, cluster::Metadata::Ptr present,
                                              int64_t now_micros) {
  const Schedule schedule = Schedule::Of(*present);
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckScheduleMarker(store, schedule));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store));
  for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
    auto backup = co_await ReadBackup(store, *id);
    if (absl::IsNotFound(backup.status())) continue;
    if (absl::IsDataLoss(backup.status()) || LacksItsKey(store, backup.status()))
      co_return WindowCheck{MessageOf(backup.status()), true};
    if (!backup.ok()) co_return backup.status();
    if (backup->whole() && backup->log_stream == schedule.log_stream &&
        backup->began_micros < now_micros + kClockErrorMicros)
      co_return co_await CheckLogsAfter(store, *std::move(backup), present, now_micros);
  }
  co_return WindowCheck{"the location has no backup that the shipped logs follow", true};
}

}  // namespace tholos::backup
