#include "tests/sim/year/disks.h"

#include <algorithm>
#include <vector>

#include "base/check.h"

namespace tholos::sim::year {

DirectoryCopy CopyDirectory(const base::sim::DiskImage& disk, const std::string& directory) {
  DirectoryCopy copy;
  std::vector<std::string> left = {directory};
  while (!left.empty()) {
    const std::string parent = std::move(left.back()) + "/";
    left.pop_back();
    const base::sim::DiskNodePtr listed = disk.Find(parent);
    if (listed == nullptr) continue;
    for (const auto& [name, node] : listed->current) {
      const std::string path = parent + name;
      copy[path] = node->is_directory ? std::nullopt : std::optional(node->content.current());
      if (node->is_directory) left.push_back(path);
    }
  }
  return copy;
}

// A directory sorts before its entries, so they are removed backwards and created forwards.
void ReplaceDirectory(base::sim::DiskImage& disk, const std::string& directory,
                      const DirectoryCopy& copy) {
  if (!disk.Exists(directory)) return;
  const DirectoryCopy present = CopyDirectory(disk, directory);
  for (auto entry = present.rbegin(); entry != present.rend(); ++entry)
    THOLOS_CHECK(disk.Remove(entry->first).ok()) << entry->first;
  for (const auto& [path, content] : copy) {
    if (!content.has_value()) {
      THOLOS_CHECK(disk.MakeDirectories(path).ok()) << path;
      continue;
    }
    const auto file = disk.Open(path, base::OpenMode::kCreate);
    THOLOS_CHECK(file.ok()) << file.status();
    // The disk may be full of another program's files meanwhile, and the copy has no hard links.
    (*file)->content.Write(0, *content, disk.sequence());
    (*file)->content.Sync(disk.sequence());
  }
  THOLOS_CHECK(disk.SyncDirectory(directory, disk.sequence()).ok());
  for (const auto& [path, content] : copy)
    if (!content.has_value()) THOLOS_CHECK(disk.SyncDirectory(path, disk.sequence()).ok());
}

void CutCommitLog(base::sim::DiskImage& disk, const std::string& data_directory,
                  base::RandomStream& random) {
  constexpr size_t kSector = base::sim::FileContent::kSectorBytes;
  const std::string directory = data_directory + "/commitlog";
  DirectoryCopy copy = CopyDirectory(disk, directory);
  for (auto& [path, content] : copy) {
    if (!content.has_value() || !path.ends_with(".log")) continue;
    // A segment that was rewritten under another key is never written again, and so loses no tail.
    const bool is_encrypted = content->starts_with("THOLCRYP");
    if (is_encrypted && (*content)[12] != 2) continue;
    const size_t header = is_encrypted ? base::File::kBlockBytes : 0;
    const size_t last = content->find_last_not_of('\0');
    if (last == std::string::npos || last < header + kSector) continue;
    const size_t kept = header + (1 + random.Below((last - header) / kSector)) * kSector;
    content->replace(kept, std::string::npos, content->size() - kept, '\0');
  }
  ReplaceDirectory(disk, directory, copy);
}

void RemoveCommitLog(base::sim::DiskImage& disk, const std::string& data_directory) {
  const std::string directory = data_directory + "/commitlog";
  DirectoryCopy copy = CopyDirectory(disk, directory);
  std::erase_if(copy, [](const auto& entry) { return entry.first.ends_with(".log"); });
  ReplaceDirectory(disk, directory, copy);
}

std::string DamageSSTables(base::sim::DiskImage& disk, const std::string& data_directory,
                           const std::string& keyspace, base::RandomStream& random) {
  const std::string directory = data_directory + "/tables";
  const std::string prefix = directory + "/" + keyspace + ".";
  DirectoryCopy copy = CopyDirectory(disk, directory);
  std::string names;
  for (auto next = copy.begin(); next != copy.end();) {
    const auto file = next++;
    auto& [path, content] = *file;
    const bool is_live = path.starts_with(prefix) && path.ends_with(".sst") &&
                         content.has_value() && path.find('/', prefix.size()) == path.rfind('/');
    if (!is_live || content->empty() || !random.Chance(0.4)) continue;
    const bool removed = random.Chance(0.15);
    names += path.substr(directory.size() + 1) + (removed ? " (removed) " : " ");
    removed ? void(copy.erase(file)) : void((*content)[random.Below(content->size())] ^= 0x10);
  }
  ReplaceDirectory(disk, directory, copy);
  return names;
}

}  // namespace tholos::sim::year
