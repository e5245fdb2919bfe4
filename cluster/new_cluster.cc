#include "cluster/new_cluster.h"

#include <memory>
#include <utility>
#include <variant>

#include "base/checksum.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/copy_check.h"
#include "cluster/local_node.h"
#include "cluster/metadata.h"
#include "cluster/raft/log_store.h"
#include "storage/directories.h"

namespace tholos::cluster {
namespace {

// The name is part of the path, so a log is never installed under a name that it was not written for.
std::string ConvertedLogDirectory(const std::string& directory, const std::string& cluster_name) {
  return base::StrCat(directory, "/metadata/converted-", base::Checksum64(cluster_name));
}

// It has version 8 and so no age, which keeps the cluster from being taken for a mistake (foreign_cluster.h).
raft::LogId ConvertedLogId(const raft::LogId& old, const std::string& cluster_name) {
  const base::Hash128 hash = base::ContentHash128(base::StrCat(old.AsBytes(), cluster_name));
  std::string bytes;
  base::PutBigEndian64(&bytes, (hash.high & ~uint64_t{0xF000}) | 0x8000);
  base::PutBigEndian64(&bytes, hash.low);
  return *base::Uuid::FromBytes(bytes);
}

void ForgetClientAddresses(Member* member) {
  member->node.client = member->node.native = ring::UnknownClientAddress();
}

absl::StatusOr<raft::EntryPtr> ConvertEntry(raft::Entry stored, const std::string& cluster_name) {
  if (stored.kind == raft::EntryKind::kData) {
    THOLOS_ASSIGN_OR_RETURN(Entry entry, DecodeEntry(stored.data));
    if (auto* found = std::get_if<Found>(&entry.change)) {
      found->cluster_name = cluster_name;
      for (Member& member : found->members) ForgetClientAddresses(&member);
    }
    if (auto* join = std::get_if<Join>(&entry.change)) ForgetClientAddresses(&join->member);
    if (auto* back = std::get_if<Return>(&entry.change)) ForgetClientAddresses(&back->member);
    if (auto* backups = std::get_if<SetBackups>(&entry.change)) *backups = {};
    stored.data = EncodeEntry(entry);
  }
  return std::make_shared<const raft::Entry>(std::move(stored));
}

absl::Status ConvertSnapshot(const std::string& cluster_name, raft::Snapshot* snapshot) {
  THOLOS_ASSIGN_OR_RETURN(Metadata metadata, Metadata::Decode(snapshot->data));
  if (metadata.founded()) metadata.cluster_name = cluster_name;
  metadata.backups.clear();
  for (auto& [id, member] : metadata.members) ForgetClientAddresses(&member);
  snapshot->data = metadata.Encode();
  return absl::OkStatus();
}

base::Task<absl::Status> WriteConvertedLog(base::FileSystem& fs, std::string directory,
                                           std::string cluster_name) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto old, co_await raft::LogStore::Open(fs, directory + "/metadata"));
  co_await old.store->Close();
  const raft::Stored& stored = old.store->stored();
  raft::Batch whole{.state = stored.state, .restart = true, .start = stored.log.start()};
  whole.state.log = ConvertedLogId(stored.state.log, cluster_name);
  for (uint64_t index = stored.log.first_index(); index <= stored.log.last_index(); ++index) {
    THOLOS_CO_ASSIGN_OR_RETURN(whole.entries.emplace_back(),
                               ConvertEntry(*stored.log.At(index), cluster_name));
  }
  if (old.snapshot.has_value())
    THOLOS_CO_RETURN_IF_ERROR(ConvertSnapshot(cluster_name, &*old.snapshot));

  const std::string target = ConvertedLogDirectory(directory, cluster_name);
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::RemoveTree(fs, target));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto converted, co_await raft::LogStore::Open(fs, target));
  absl::Status written = co_await converted.store->Write(whole);
  if (written.ok() && old.snapshot.has_value())
    written = co_await converted.store->WriteSnapshot(whole.state.log, *old.snapshot);
  co_await converted.store->Close();
  co_return written;
}

// The files are copied, and the source goes with its log first. A repetition thus finds either all of it, or nothing left to do.
base::Task<absl::Status> InstallConvertedLog(base::FileSystem& fs, std::string directory,
                                             std::string cluster_name) {
  const std::string source = ConvertedLogDirectory(directory, cluster_name);
  THOLOS_CO_ASSIGN_OR_RETURN(const bool has_source, co_await fs.Exists(source));
  if (!has_source) co_return absl::OkStatus();
  // The process that renamed node.meta may have been killed before it synced that.
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(directory));
  THOLOS_CO_ASSIGN_OR_RETURN(const bool is_pending, co_await fs.Exists(source + "/log"));
  if (is_pending) {
    for (const char* name : {"/snapshot", "/log"}) {
      auto bytes = co_await base::ReadFile(fs, source + name, 4 * raft::kSnapshotBytesMax);
      if (absl::IsNotFound(bytes.status())) continue;
      if (!bytes.ok()) co_return bytes.status();
      THOLOS_CO_RETURN_IF_ERROR(co_await base::WriteFileAtomically(
          fs, base::StrCat(directory, "/metadata", name), *std::move(bytes)));
    }
    absl::Status unmarked = co_await fs.Remove(CopyMarkerPath(directory));
    if (!unmarked.ok() && !absl::IsNotFound(unmarked)) co_return unmarked;
    THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(directory));
    THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(source + "/log"));
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(source));
  co_return co_await storage::RemoveTree(fs, source);
}

}  // namespace

base::Task<absl::Status> ConvertCopy(base::FileSystem& fs, base::Log& log, CopySettings settings) {
  const auto& [directory, copy_of, cluster_name] = settings;
  if (!copy_of.empty() && copy_of == cluster_name)
    co_return base::ForOperator(absl::FailedPreconditionError(
        base::StrCat("`copy_of` and `cluster_name` are both \"", copy_of,
                     "\". Give the new cluster a name of its own")));
  THOLOS_CO_ASSIGN_OR_RETURN(auto stored, co_await ReadLocalNode(fs, directory));
  if (!stored.has_value()) co_return absl::OkStatus();
  LocalNode node = *std::move(stored);
  THOLOS_CO_RETURN_IF_ERROR(co_await InstallConvertedLog(fs, directory, node.place.cluster_name));
  if (copy_of.empty() || node.place.cluster_name != copy_of) co_return absl::OkStatus();
  if (node.of_first_release || node.tokens.empty())
    co_return base::ForOperator(absl::FailedPreconditionError(
        base::StrCat(directory, " cannot become part of a new cluster, because ",
                     node.of_first_release ? "release 0.1 wrote it. Upgrade the original first"
                                           : "its node had not joined yet. Empty it")));
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteConvertedLog(fs, directory, cluster_name));
  node.place.cluster_name = cluster_name;
  THOLOS_CO_RETURN_IF_ERROR(co_await SaveLocalNode(fs, directory, node));
  log.Info("cluster", base::StrCat("this copy of a node of \"", copy_of,
                                   "\" now belongs to the new cluster \"", cluster_name,
                                   "\", which has no backup schedule"));
  co_return co_await InstallConvertedLog(fs, directory, cluster_name);
}

}  // namespace tholos::cluster
