#include "storage/shards/index_links.h"

#include <set>

#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/format.h"
#include "storage/shards/ownership.h"

namespace tholos::storage {

std::string IndexDirectoryPrefix(const Layout& layout, uint32_t shard) {
  return base::StrCat(layout.number, layout.bits == 0 ? "" : base::StrCat(".", layout.bits), "-",
                      shard, "-");
}

base::Task<absl::Status> LinkIndexFiles(base::FileSystem& fs, std::string table_directory,
                                        Manifest manifest, Layout from, Layout to) {
  if (!to.sharding().striped()) co_return absl::OkStatus();
  const std::string root = table_directory + "/indexes/";
  const auto directories = co_await fs.List(root);
  if (!directories.ok())
    co_return absl::IsNotFound(directories.status()) ? absl::OkStatus() : directories.status();
  std::set<std::string> targets;
  for (LiveTable& file : manifest.tables) {
    const auto shard =
        from.sharding().striped()
            ? KeeperOf(from, file)
            : static_cast<uint32_t>(from.sharding().ShardOf(file.held.front().first));
    if (!SliceOf(from, shard).Contains(file.held.back().last)) continue;
    file.owner.reset();
    const std::string prefix = IndexDirectoryPrefix(from, shard);
    const std::string name = "/" + sstable::FileName(file.generation);
    for (const base::DirectoryEntry& directory : *directories) {
      if (!directory.name.starts_with(prefix)) continue;
      const std::string target = base::StrCat(root, IndexDirectoryPrefix(to, KeeperOf(to, file)),
                                              directory.name.substr(prefix.size()));
      if (targets.insert(target).second)
        THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectoriesDurably(fs, target));
      // An index that lacks the file builds it.
      const absl::Status linked =
          co_await fs.Link(base::StrCat(root, directory.name, name), target + name);
      if (!linked.ok() && !absl::IsNotFound(linked) && !absl::IsAlreadyExists(linked))
        co_return linked;
    }
  }
  for (const std::string& target : targets)
    THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(target));
  co_return absl::OkStatus();
}

}  // namespace tholos::storage
