#include "storage/directories.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "base/coding.h"
#include "base/seal.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/staging.h"

namespace tholos::storage {
namespace {

constexpr std::string_view kDropped = "dropped-";
constexpr std::string_view kKeptSnapshots = "snapshots-of-";
constexpr size_t kUuidText = 36;
constexpr std::string_view kMetaMagic = "THOLOSEM";
constexpr uint32_t kMetaVersion = 2;
constexpr uint32_t kMetaVersionWithBits = 3;

std::string SafeName(std::string_view name) {
  std::string out(name.substr(0, 64));
  for (char& c : out) {
    if (!absl::ascii_isalnum(static_cast<unsigned char>(c)) && c != '_') c = '_';
  }
  return out;
}

std::string ParentOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

absl::StatusOr<Layout> DecodeLayout(std::string_view bytes) {
  THOLOS_ASSIGN_OR_RETURN(const base::Unsealed file,
                          base::Unseal(bytes, kMetaMagic, kMetaVersion, kMetaVersionWithBits));
  base::Reader in(file.body);
  const uint32_t shards = in.Fixed32();
  const uint64_t number = in.Fixed64();
  const uint32_t bits = file.version == kMetaVersionWithBits ? in.Fixed32() : 0;
  if (!in.AtEnd()) return absl::DataLossError("not an engine.meta");
  if (bits > base::Sharding::kBitsMax) return absl::DataLossError("too many ignored bits");
  const Layout layout{number, shards, static_cast<int>(bits)};
  if (layout.shards == 0) return absl::DataLossError("no shards");
  return layout;
}

std::string EncodeLayout(const Layout& layout) {
  std::string out;
  base::PutFixed32(&out, layout.shards);
  base::PutFixed64(&out, layout.number);
  if (layout.bits != 0) base::PutFixed32(&out, static_cast<uint32_t>(layout.bits));
  return base::Seal(kMetaMagic, layout.bits == 0 ? kMetaVersion : kMetaVersionWithBits, out);
}

std::string MetaPath(const std::string& root) { return root + "/engine.meta"; }

}  // namespace

std::string CommitLogsDirectory(std::string_view root) { return base::StrCat(root, "/commitlog"); }

std::string CommitLogDirectory(std::string_view root, uint64_t layout, uint32_t shard) {
  return base::StrCat(CommitLogsDirectory(root), "/", layout, "-", shard);
}

std::optional<uint64_t> ParseCommitLogDirectoryName(std::string_view name) {
  const size_t dash = name.find('-');
  uint64_t layout = 0;
  if (dash == std::string_view::npos ||
      !absl::SimpleAtoi(base::ToAbsl(name.substr(0, dash)), &layout)) {
    return std::nullopt;
  }
  return layout;
}

std::string TablesDirectory(std::string_view root) { return base::StrCat(root, "/tables"); }

std::string TableDirectoryName(const data::TableSchema& table) {
  return base::StrCat(SafeName(table.keyspace), ".", SafeName(data::FinalName(table.name)), "-",
                      table.declared_id().ToString());
}

std::optional<data::TableId> ParseTableDirectoryName(std::string_view name) {
  if (name.size() <= kUuidText || IsDroppedDirectoryName(name) || IsKeptSnapshotsName(name))
    return std::nullopt;
  auto id = base::Uuid::Parse(name.substr(name.size() - kUuidText));
  if (!id.ok()) return std::nullopt;
  return *id;
}

std::string DroppedDirectoryName(std::string_view name) { return base::StrCat(kDropped, name); }

bool IsDroppedDirectoryName(std::string_view name) { return name.starts_with(kDropped); }

std::string KeptSnapshotsName(std::string_view name) {
  return base::StrCat(kKeptSnapshots,
                      name.substr(IsDroppedDirectoryName(name) ? kDropped.size() : 0));
}

bool IsKeptSnapshotsName(std::string_view name) { return name.starts_with(kKeptSnapshots); }

absl::Status CheckFileName(std::string_view name, std::string_view thing) {
  constexpr size_t kBytesMax = 128;
  // What ends in .tmp is a leftover to the next start.
  bool good =
      !name.empty() && name.size() <= kBytesMax && name[0] != '.' && !name.ends_with(".tmp");
  for (const char c : name) {
    good &= absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '-' || c == '.';
  }
  if (good) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat("'", name, "' is no name of ", thing, ": 1 to ",
                                                 kBytesMax, " of [A-Za-z0-9_.-]"));
}

base::Task<absl::Status> MakeDirectoriesDurably(base::FileSystem& fs, std::string path) {
  if (path.empty() || path == "." || path == "/") co_return absl::OkStatus();
  const std::string parent = ParentOf(path);
  THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await fs.Exists(path));
  if (!exists) {
    THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectoriesDurably(fs, parent));
    THOLOS_CO_RETURN_IF_ERROR(co_await fs.MakeDirectories(path));
  }
  // Also if it exists: the process that made it may have died before this.
  absl::Status synced = co_await fs.SyncDirectory(parent);
  if (exists && absl::IsPermissionDenied(synced)) co_return absl::OkStatus();
  co_return synced;
}

base::Task<absl::Status> RemoveTree(base::FileSystem& fs, std::string path, int depth) {
  auto entries = co_await fs.List(path);
  if (absl::IsNotFound(entries.status())) co_return absl::OkStatus();
  if (!entries.ok()) co_return entries.status();
  for (const base::DirectoryEntry& entry : *entries) {
    const std::string child = base::StrCat(path, "/", entry.name);
    if (entry.is_directory && depth > 1) {
      THOLOS_CO_RETURN_IF_ERROR(co_await RemoveTree(fs, child, depth - 1));
    } else {
      THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(child));
    }
  }
  co_return co_await fs.Remove(path);
}

base::Task<absl::Status> WriteLayout(base::FileSystem& fs, std::string root, Layout layout) {
  return base::WriteFileAtomically(fs, MetaPath(root), EncodeLayout(layout));
}

base::Task<absl::StatusOr<Layout>> ReadOrWriteLayout(base::FileSystem& fs, std::string root,
                                                     uint32_t shards_if_new, int bits_if_new) {
  const absl::StatusOr<Layout> stored = co_await ReadLayout(fs, root);
  if (!absl::IsNotFound(stored.status())) co_return stored;
  const Layout layout{.shards = shards_if_new, .bits = bits_if_new};
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteLayout(fs, root, layout));
  co_return layout;
}

base::Task<absl::StatusOr<Layout>> ReadLayout(base::FileSystem& fs, std::string root) {
  auto bytes = co_await base::ReadFile(fs, MetaPath(root), 4096);
  if (!bytes.ok()) co_return bytes.status();
  auto layout = DecodeLayout(*bytes);
  if (!layout.ok()) {
    co_return absl::Status(
        layout.status().code(),
        base::StrCat(MetaPath(root), ": ", base::ToStd(layout.status().message())));
  }
  co_return layout;
}

}  // namespace tholos::storage
