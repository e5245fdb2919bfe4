#include "storage/disk/snapshot_space.h"

#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/format.h"
#include "storage/directories.h"

namespace tholos::storage {
namespace {

// Directories come and go meanwhile.
base::Task<absl::Status> CollectSSTables(base::FileSystem& fs, std::string directory, int depth,
                                         LinkedSSTables* found) {
  const auto entries = co_await fs.List(directory);
  if (!entries.ok())
    co_return absl::IsNotFound(entries.status()) ? absl::OkStatus() : entries.status();
  for (const base::DirectoryEntry& entry : *entries) {
    std::string path = base::StrCat(directory, "/", entry.name);
    if (const auto generation = sstable::ParseFileName(entry.name)) {
      found->try_emplace(*generation, std::move(path));
    } else if (entry.is_directory && depth > 0) {
      THOLOS_CO_RETURN_IF_ERROR(co_await CollectSSTables(fs, std::move(path), depth - 1, found));
    }
  }
  co_return absl::OkStatus();
}

}  // namespace

base::Task<absl::StatusOr<LinkedSSTables>> FindLinkedSSTables(base::FileSystem& fs,
                                                              std::string table_directory) {
  LinkedSSTables linked;
  THOLOS_CO_RETURN_IF_ERROR(
      co_await CollectSSTables(fs, table_directory + "/snapshots", 1, &linked));
  THOLOS_CO_RETURN_IF_ERROR(co_await CollectSSTables(fs, table_directory + "/backups", 0, &linked));
  co_return linked;
}

base::Task<absl::StatusOr<SnapshotSpace>> MeasureSnapshots(base::FileSystem& fs, std::string root) {
  SnapshotSpace space;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto tables, co_await fs.List(TablesDirectory(root)));
  for (const base::DirectoryEntry& table : tables) {
    const std::string directory = base::StrCat(TablesDirectory(root), "/", table.name);
    LinkedSSTables linked;
    LinkedSSTables live;
    if (IsKeptSnapshotsName(table.name)) {
      THOLOS_CO_RETURN_IF_ERROR(co_await CollectSSTables(fs, directory, 1, &linked));
    } else if (table.is_directory && ParseTableDirectoryName(table.name).has_value()) {
      THOLOS_CO_ASSIGN_OR_RETURN(linked, co_await FindLinkedSSTables(fs, directory));
      if (!linked.empty())
        THOLOS_CO_RETURN_IF_ERROR(co_await CollectSSTables(fs, directory, 0, &live));
    }
    for (const auto& [generation, path] : linked) {
      const auto file = co_await fs.Open(path, base::OpenMode::kRead);
      if (absl::IsNotFound(file.status())) continue;
      if (!file.ok()) co_return file.status();
      THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t bytes, co_await (*file)->Size());
      (live.contains(generation) ? space.shared_bytes : space.own_bytes) += bytes;
    }
  }
  co_return space;
}

}  // namespace tholos::storage
