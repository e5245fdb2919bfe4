#include "cluster/fresh_start.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "cluster/sealed_file.h"
#include "storage/directories.h"

namespace tholos::cluster {
namespace {

using storage::kNodeDirectories;

constexpr std::string_view kNodeFiles[] = {
    "engine.meta",  "ring.moved", "ring.epoch",     "repair.ledger", "repair.marks",
    "repair.peers", "ring.kept",  "peers.bin",      "schema.bin",    "node.meta",
    "history",      "leaving",    "decommissioned", "stamps",        "is-a-copy"};
constexpr int kTreeDepthMax = 8;

SealedFile DiscardMarker(const std::string& directory) {
  return {.path = directory + "/discarding", .magic = "THOLDISC"};
}

SealedFile DecommissionedMarker(const std::string& directory) {
  return {.path = directory + "/decommissioned", .magic = "THOLDECO"};
}

SealedFile ForkedMarker(const std::string& directory) {
  return {.path = directory + "/forked", .magic = "THOLFORK"};
}

base::Task<absl::Status> RemoveIfThere(base::FileSystem& fs, std::string path) {
  const absl::Status removed = co_await fs.Remove(std::move(path));
  co_return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

base::Task<absl::Status> Discard(base::FileSystem& fs, std::string directory) {
  for (const std::string_view name : kNodeDirectories) {
    // The directory itself stays if it is a mount point or a link.
    const std::string path = base::StrCat(directory, "/", name);
    const absl::Status removed = co_await storage::RemoveTree(fs, path, kTreeDepthMax);
    if (removed.ok()) continue;
    const auto left = co_await fs.List(path);
    if (!left.ok() || !left->empty()) co_return removed;
    THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(path));
  }
  for (const std::string_view name : kNodeFiles)
    THOLOS_CO_RETURN_IF_ERROR(co_await RemoveIfThere(fs, base::StrCat(directory, "/", name)));
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(directory));
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(DiscardMarker(directory).path));
  co_return co_await fs.SyncDirectory(directory);
}

// Returns null if the log cannot be read.
base::Task<Metadata::Ptr> ReadOwnMetadata(std::string directory, ring::NodeId self,
                                          raft::LogDeps deps) {
  raft::LogOptions options;
  options.directory = std::move(directory);
  options.self = self;
  const auto log = co_await MetadataLog::Open(std::move(options), std::move(deps));
  if (!log.ok()) co_return nullptr;
  Metadata::Ptr metadata = (*log)->metadata();
  co_await (*log)->log().Stop();
  co_return metadata;
}

// Also true if that is unknown. Files can outlast their keyspace, so the metadata alone does not tell.
base::Task<bool> HasUserTables(base::FileSystem& fs, const StartSettings* settings) {
  const auto entries = co_await fs.List(storage::TablesDirectory(settings->directory));
  if (!entries.ok()) co_return true;
  co_return std::ranges::any_of(*entries, [settings](const base::DirectoryEntry& entry) {
    if (entry.name.starts_with(storage::kStampName)) return false;
    const auto id = storage::ParseTableDirectoryName(entry.name);
    return !id.has_value() || settings->system_schema.FindTable(*id) == nullptr;
  });
}

bool PlaceChanged(const Place& stored, const Place& wanted) {
  return stored.cluster_name != wanted.cluster_name ||
         (!wanted.datacenter.empty() && stored.datacenter != wanted.datacenter) ||
         (!wanted.rack.empty() && stored.rack != wanted.rack);
}

// Returns an empty text if the directory is needed.
base::Task<std::string> WhyUnneeded(const StartSettings* settings, bool was_leaving,
                                    raft::LogDeps deps) {
  const auto stored = co_await ReadLocalNode(deps.fs, settings->directory);
  if (!stored.ok() || !stored->has_value()) co_return "";
  const LocalNode local = stored->value_or(LocalNode());
  if (local.of_first_release || local.tokens.empty()) co_return "";
  const bool place_changed = PlaceChanged(local.place, settings->place);
  const bool has_other_seeds = std::ranges::any_of(
      settings->seeds, [settings](const auto& seed) { return seed != settings->internode; });
  const bool may_be_unused =
      (place_changed || has_other_seeds) && !co_await HasUserTables(deps.fs, settings);
  if (!was_leaving && !may_be_unused) co_return "";

  const Metadata::Ptr metadata = co_await ReadOwnMetadata(settings->directory, local.id, deps);
  if (metadata == nullptr || !metadata->founded()) co_return "";
  const auto self = metadata->members.find(local.id);
  if (self == metadata->members.end()) {
    const auto marker = co_await ReadSealed(deps.fs, DecommissionedMarker(settings->directory));
    if (was_leaving && marker.ok() && marker->has_value()) co_return "this node was decommissioned";
    co_return "";
  }
  // The decommission did not begin, or was cancelled. A later one by hand must not end in a new start.
  if (was_leaving && self->second.node.status == ring::NodeStatus::kNormal &&
      !metadata->turns.contains(local.id))
    (void)co_await deps.fs.Remove(settings->directory + "/leaving");
  const bool unused = may_be_unused && metadata->members.size() == 1 &&
                      !metadata->HasKeyspacesBeside(settings->system_schema);
  const bool changed = place_changed || self->second.node.internode != settings->internode;
  if (!unused || !changed) co_return "";
  co_return "the settings have changed, and this node has no user data";
}

base::Task<absl::StatusOr<bool>> HasEntries(base::FileSystem& fs, std::string path) {
  const auto entries = co_await fs.List(std::move(path));
  if (absl::IsNotFound(entries.status())) co_return false;
  if (!entries.ok()) co_return entries.status();
  co_return std::ranges::any_of(*entries,
                                [](const auto& entry) { return entry.name != "lost+found"; });
}

// Fails for a mount point, a link to another disk and a relative link, which must go on serving the node.
base::Task<absl::Status> RenameDirectory(base::FileSystem& fs, std::string root, std::string from,
                                         std::string to) {
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t device, co_await fs.DeviceOf(from));
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t home, co_await fs.DeviceOf(std::move(root)));
  if (device != home) co_return absl::FailedPreconditionError(from + " is on another disk");
  THOLOS_CO_ASSIGN_OR_RETURN(const bool has_begun, co_await fs.Exists(to));
  if (has_begun) co_return absl::FailedPreconditionError(from + " still has files");
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.Rename(from, to));
  if (!absl::IsNotFound((co_await fs.List(to)).status())) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.Rename(to, from));
  co_return absl::FailedPreconditionError(from + " is a relative link");
}

// Succeeds once the files of `root`/`name` are in `aside`/`name`. What cannot be renamed, the operator moves.
base::Task<absl::Status> SetAside(base::FileSystem& fs, std::string root, std::string name,
                                  std::string aside) {
  const std::string from = base::StrCat(root, "/", name);
  const std::string to = base::StrCat(aside, "/", name);
  const std::string stamp = base::StrCat(to, "/", storage::kStampName);
  std::string advice;
  THOLOS_CO_ASSIGN_OR_RETURN(const bool has_files, co_await HasEntries(fs, from));
  if (has_files) {
    const absl::Status renamed = co_await RenameDirectory(fs, root, from, to);
    if (renamed.ok()) co_return renamed;
    advice = base::StrCat(renamed.message(), ". Move its files, also the hidden ones, to ", to);
  } else {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool is_stamped, co_await fs.Exists(root + "/stamps"));
    THOLOS_CO_ASSIGN_OR_RETURN(const bool has_arrived, co_await fs.Exists(stamp));
    if (has_arrived || !is_stamped) co_return co_await storage::MakeDirectoriesDurably(fs, to);
    advice = base::StrCat(from, " is empty or missing. Mount its disk. If that is lost, create ",
                          "the empty file ", stamp);
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(fs, to));
  co_return base::ForOperator(absl::FailedPreconditionError(
      advice + ", and start again with the same --replace (docs/runbooks/forked-metadata.md)"));
}

// Once a file has moved, a start without --replace would find a part of the node.
base::Task<absl::StatusOr<bool>> HasBegunToMove(base::FileSystem& fs, std::string directory,
                                                std::string message) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await fs.List(std::move(directory)));
  co_return std::ranges::any_of(entries, [&message](const base::DirectoryEntry& entry) {
    constexpr std::string_view kPrefix = "forked-";
    return entry.name.starts_with(kPrefix) &&
           message.find("--replace " + entry.name.substr(kPrefix.size())) != std::string::npos;
  });
}

}  // namespace

bool HasStreamedOut(const Metadata& now, const ring::NodeId& self) {
  const auto member = now.members.find(self);
  return member != now.members.end() && member->second.node.status == ring::NodeStatus::kLeaving &&
         now.ring_change.has_value() && now.ring_change->switched && !now.RemovesAsDead(self);
}

base::Task<void> MarkDecommissioned(base::FileSystem& fs, base::Log& log, std::string directory) {
  const absl::Status marked = co_await WriteSealed(fs, DecommissionedMarker(directory), "");
  if (!marked.ok())
    log.Error("cluster",
              base::StrCat("cannot record the decommission, so wipe ", directory,
                           " before this node joins again: ", base::ToStd(marked.message())));
}

base::Task<absl::Status> MarkForked(base::FileSystem& fs, std::string directory,
                                    std::string message) {
  co_return co_await WriteSealed(fs, ForkedMarker(directory), std::move(message));
}

std::string ForkedDirectory(const std::string& directory, const ring::NodeId& self) {
  return base::StrCat(directory, "/forked-", self.ToString());
}

// The marker goes last, so the same command finishes a move that was interrupted.
base::Task<absl::Status> SetAsideIfForked(base::FileSystem& fs, std::string directory,
                                          std::string replace) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto message, co_await ReadSealed(fs, ForkedMarker(directory)));
  if (!message.has_value()) co_return absl::OkStatus();
  const auto id = base::Uuid::Parse(replace);
  if (!id.ok() || message->find("--replace " + id->ToString()) == std::string::npos) {
    const size_t undecided = message->find(kForkUndecided);
    if (undecided == std::string::npos) co_return absl::FailedPreconditionError(*message);
    THOLOS_CO_ASSIGN_OR_RETURN(const bool has_begun,
                               co_await HasBegunToMove(fs, directory, *message));
    if (has_begun)
      co_return absl::FailedPreconditionError(
          std::string(*message).erase(undecided, std::string_view(kForkUndecided).size()));
    co_return co_await fs.Remove(ForkedMarker(directory).path);
  }
  const std::string aside = ForkedDirectory(directory, *id);
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(fs, aside));
  for (const std::string_view name : kNodeDirectories)
    THOLOS_CO_RETURN_IF_ERROR(co_await SetAside(fs, directory, std::string(name), aside));
  for (const std::string_view name : kNodeFiles) {
    const absl::Status moved =
        co_await fs.Rename(base::StrCat(directory, "/", name), base::StrCat(aside, "/", name));
    if (!moved.ok() && !absl::IsNotFound(moved)) co_return moved;
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(aside));
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(directory));
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(ForkedMarker(directory).path));
  co_return co_await fs.SyncDirectory(directory);
}

base::Task<absl::StatusOr<bool>> IsBeingDiscarded(base::FileSystem& fs,
                                                  const std::string& directory) {
  return fs.Exists(DiscardMarker(directory).path);
}

base::Task<absl::Status> DiscardIfUnneeded(StartSettings settings, raft::LogDeps deps) {
  base::FileSystem& fs = deps.fs;
  const std::string& directory = settings.directory;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto begun, co_await ReadSealed(fs, DiscardMarker(directory)));
  if (begun.has_value()) co_return co_await Discard(fs, directory);

  THOLOS_CO_ASSIGN_OR_RETURN(const bool was_leaving, co_await fs.Exists(directory + "/leaving"));
  const std::string why = co_await WhyUnneeded(&settings, was_leaving, deps);
  if (why.empty()) co_return absl::OkStatus();
  deps.log.Info("cluster",
                base::StrCat(why, ": it empties ", directory, " and starts as a new node"));
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteSealed(fs, DiscardMarker(directory), why));
  co_return co_await Discard(fs, directory);
}

}  // namespace tholos::cluster
