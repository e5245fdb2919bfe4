#include "backup/manifest.h"

#include <algorithm>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "storage/directories.h"

namespace tholos::backup {

uint64_t BackupManifest::bytes() const {
  std::set<std::string_view> seen;
  uint64_t sum = 0;
  for (const TableBackup& table : tables) {
    for (const SourceFile& file : table.files) sum += seen.insert(file.key).second ? file.bytes : 0;
  }
  return sum;
}

bool BackupManifest::Includes(const std::vector<std::string>& wanted) const {
  return names.empty() ||
         (!wanted.empty() && std::ranges::all_of(wanted, [this](const std::string& name) {
           return absl::c_linear_search(names, name) ||
                  absl::c_linear_search(names, name.substr(0, name.find('.')));
         }));
}

int64_t BackupManifest::MicrosOf(const ring::NodeId& node) const {
  const auto own = std::ranges::find(snapshots, node, &NodeTime::node);
  return own == snapshots.end() ? began_micros : own->micros;
}

void BackupManifest::SetMetadata(cluster::Metadata value) {
  if (!Includes({kRolesKeyspace})) value.roles = cluster::RoleBook::Empty();
  metadata = value.Encode();
}

void BackupManifest::DropContents() {
  tables = std::vector<TableBackup>();
  std::string().swap(metadata);
  if (extension.has_value()) extension->replicas = std::vector<ReplicaFiles>();
}

data::TableId AsRestoredId(data::TableId id) {
  constexpr size_t kOwnBytes = 12;
  uint64_t hash = base::Checksum64(id.AsBytes().substr(0, kOwnBytes));
  for (size_t i = kOwnBytes; i < id.bytes.size(); ++i, hash >>= 8)
    id.bytes[i] = static_cast<uint8_t>(hash);
  return id;
}

std::string PendingKey(int64_t micros, std::string_view attempt) {
  return base::StrCat(kPendingPrefix, micros, "-", attempt);
}

std::optional<std::pair<int64_t, std::string>> ParsePendingKey(std::string_view key) {
  const std::vector<std::string> parts = absl::StrSplit(base::ToAbsl(key), absl::ByAnyChar("/-."));
  int64_t micros = 0;
  if (parts.size() != 3 || !absl::SimpleAtoi(parts[1], &micros)) return std::nullopt;
  return std::pair(micros, base::StrCat(kDataPrefix, parts[2], "/"));
}

Task<absl::StatusOr<std::vector<std::string>>> ListBackupIds(Store& store) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List(kManifestPrefix));
  std::vector<std::string> ids;
  for (const StoredObject& object : objects) {
    std::string id = object.key.substr(std::string_view(kManifestPrefix).size());
    if (!storage::CheckFileName(id, "a backup").ok()) continue;
    // Another program's file has neither a name like 20260131T101500.000Z-... nor our magic.
    // A damaged or renamed manifest has one of them.
    if (id.size() < 21 || id[8] != 'T' || id.substr(19, 2) != "Z-" ||
        id.find('.', 21) != std::string::npos) {
      if (object.bytes < BackupManifest::kMagic.size()) continue;
      const auto magic = co_await store.Get(object.key, 0, BackupManifest::kMagic.size());
      if (!magic.ok() && !absl::IsNotFound(magic.status()) &&
          !absl::IsPermissionDenied(magic.status()))
        co_return magic.status();
      if (magic.value_or("") != BackupManifest::kMagic) continue;
    }
    ids.push_back(std::move(id));
  }
  co_return ids;
}

Task<absl::StatusOr<BackupManifest>> ReadBackup(Store& store, std::string id) {
  THOLOS_CO_RETURN_IF_ERROR(storage::CheckFileName(id, "a backup"));
  const std::string key = kManifestPrefix + id;
  const auto bytes = co_await GetWhole(store, key);
  if (absl::IsNotFound(bytes.status()))
    co_return absl::NotFoundError(
        base::StrCat("there is no backup ", id, " in ", store.NameOf("")));
  if (!bytes.ok()) co_return bytes.status();
  co_return DecodeFile<BackupManifest>(*bytes, store.NameOf(key));
}

bool Selects(const std::vector<std::string>& names, const data::TableSchema& table) {
  return names.empty() || std::ranges::any_of(names, [&table](const std::string& name) {
           return name == table.keyspace || name == table.QualifiedName();
         });
}

bool IsBackedUp(const data::TableSchema& table) {
  return !coordinator::IsBuiltInKeyspace(table.keyspace) && !coordinator::IsHiddenTable(table.name);
}

}  // namespace tholos::backup
