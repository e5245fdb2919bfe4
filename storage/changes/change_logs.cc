#include "storage/changes/change_logs.h"

#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::storage {

base::Task<absl::Status> ChangeLogs::Follow(const data::Schema& schema, Layout layout) {
  for (const auto& [id, log] : ByTable(opened_)) {
    const auto table = schema.FindTable(id);
    if (table != nullptr && table->options.cdc && !log->closed()) continue;
    complete_.erase(id);
    co_await log->Close();
    THOLOS_CO_RETURN_IF_ERROR(co_await RemoveChangeLog(deps_.fs, log->directory()));
    opened_.erase(id);
  }
  for (const auto& table : schema.tables()) {
    if (!table->options.cdc) continue;
    const std::string directory = base::StrCat(TablesDirectory(options_.directory), "/",
                                               TableDirectoryName(*table), "/changes");
    if (opened_.contains(table->id)) {
      opened_[table->id]->SetLimits(data::CdcLimitsOf(*table));
    } else {
      THOLOS_CO_ASSIGN_OR_RETURN(
          auto log,
          co_await ChangeLog::Open(
              {directory, table->id, layout, data::CdcLimitsOf(*table), options_.faults}, deps_));
      opened_[table->id] = std::move(log);
    }
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> RemoveChangeLog(base::FileSystem& fs, std::string directory) {
  THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await fs.Exists(directory));
  if (!exists) co_return absl::OkStatus();
  const absl::Status removed = co_await fs.Remove(directory + "/state");
  if (!removed.ok() && !absl::IsNotFound(removed)) co_return removed;
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(directory));
  co_return co_await RemoveTree(fs, directory);
}

void ChangeLogs::Publish() {
  complete_ = opened_;
  for (const auto& [id, log] : complete_) log->EndReplay();
}

base::Task<void> ChangeLogs::Stop() {
  complete_.clear();
  for (const auto& [id, log] : std::exchange(opened_, {})) {
    // The commit log has the writes whose entries are not synced.
    (co_await log->Sync()).IgnoreError();
    co_await log->Close();
  }
}

std::shared_ptr<ChangeLog> ChangeLogs::Find(const data::TableId& table) const {
  const auto found = complete_.find(table);
  return found == complete_.end() ? nullptr : found->second;
}

base::Task<absl::Status> ChangeLogs::Mark(data::TableId table, ChangeMarker marker) {
  const std::shared_ptr<ChangeLog> log = Find(table);
  if (log == nullptr) co_return absl::OkStatus();
  log->Mark(marker);
  co_return co_await log->Sync();
}

base::Task<absl::Status> ChangeLogs::Load(data::TableId table, sstable::TokenIntervals tokens,
                                          base::Task<absl::Status> load) {
  const std::shared_ptr<ChangeLog> before = Find(table);
  absl::Status status;
  if (before != nullptr) status = co_await before->BeginLoad();
  if (status.ok()) status = co_await std::move(load);
  if (const auto log = Find(table); log != nullptr && status.ok())
    log->Mark({.tokens = std::move(tokens)});
  if (before != nullptr) before->EndLoad();
  co_return status;
}

}  // namespace tholos::storage
