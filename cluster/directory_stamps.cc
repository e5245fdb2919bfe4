#include "cluster/directory_stamps.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "cluster/local_node.h"
#include "cluster/sealed_file.h"
#include "storage/directories.h"

namespace tholos::cluster {
namespace {

constexpr char kAcceptName[] = "accept";
constexpr char kStampRunbook[] = " (docs/runbooks/node-does-not-start.md)";

using StampList = std::map<std::string, base::Uuid>;  // by the name of the directory

struct DirectoryStamp {
  ring::NodeId node;
  base::Uuid id;
};

// What a start finds in one directory.
struct FoundDirectory {
  std::string name;
  std::string path;
  std::optional<DirectoryStamp> stamp;
  bool is_accepted = false;
  std::set<std::string> entries;  // without those that an empty disk may have
};

SealedFile StampFile(const std::string& path) {
  return {
      .path = base::StrCat(path, "/", storage::kStampName), .magic = "THOLSTMP", .bytes_max = 4096};
}

SealedFile StampListFile(const std::string& root) {
  return {.path = root + "/stamps", .magic = "THOLSTMS", .bytes_max = 4096};
}

base::Task<absl::StatusOr<StampList>> ReadStampList(base::FileSystem& fs, std::string root) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto stored, co_await ReadSealed(fs, StampListFile(root)));
  const std::string body = stored.value_or("");
  base::Reader in(body);
  StampList list;
  while (in.ok() && !in.AtEnd()) {
    const std::string name(in.Bytes());
    list[name] = base::TakeUuid(&in);
  }
  THOLOS_CO_RETURN_IF_ERROR(in.status(StampListFile(root).path));
  co_return list;
}

base::Task<absl::Status> WriteStampList(base::FileSystem& fs, const std::string& root,
                                        const StampList& list) {
  std::string body;
  for (const auto& [name, id] : list) {
    base::PutBytes(&body, name);
    base::PutUuid(&body, id);
  }
  return WriteSealed(fs, StampListFile(root), std::move(body));
}

base::Task<absl::StatusOr<base::Uuid>> WriteNewStamp(base::FileSystem& fs, base::Random& random,
                                                     std::string path, ring::NodeId self) {
  base::RandomStream ids = random.Stream("stamps");
  const base::Uuid id = base::Uuid::Random(ids);
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(fs, path));
  THOLOS_CO_RETURN_IF_ERROR(
      co_await WriteSealed(fs, StampFile(path), base::StrCat(self.AsBytes(), id.AsBytes())));
  co_return id;
}

base::Task<absl::StatusOr<FoundDirectory>> InspectDirectory(base::FileSystem& fs, std::string root,
                                                            std::string name) {
  FoundDirectory found{.name = name, .path = base::StrCat(root, "/", name)};
  const auto entries = co_await fs.List(found.path);
  if (absl::IsNotFound(entries.status())) co_return found;
  if (!entries.ok()) co_return entries.status();
  for (const base::DirectoryEntry& entry : *entries)
    if (!entry.name.starts_with('.') && entry.name != "lost+found")
      found.entries.insert(entry.name);
  found.is_accepted = found.entries.erase(kAcceptName) > 0;
  const auto stored = co_await ReadSealed(fs, StampFile(found.path));
  if (!stored.ok() && !found.is_accepted) co_return stored.status();
  const std::string body = stored.value_or(std::nullopt).value_or("");
  base::Reader in(body);
  const DirectoryStamp stamp{base::TakeUuid(&in), base::TakeUuid(&in)};
  if (in.ok()) found.stamp = stamp;
  co_return found;
}

// `node` has a nil id before the first start.
absl::Status JudgeDirectory(const FoundDirectory& found, const LocalNode& node,
                            const StampList& list) {
  const std::string& path = found.path;
  if (found.stamp.has_value() && found.stamp->node != node.id && !found.entries.empty()) {
    return absl::DataLossError(base::StrCat(
        path, " has files of node ", found.stamp->node.ToString(), ", but ",
        node.id.IsNil() ? "node.meta is missing" : "this is node " + node.id.ToString(),
        ". Mount the disks of one node, or empty this directory if nothing in it is needed",
        kStampRunbook));
  }
  const bool has_joined = !node.tokens.empty();
  if (found.name == "metadata" && has_joined && !node.of_first_release &&
      !found.entries.contains("log")) {
    return absl::DataLossError(base::StrCat(path,
                                            "/log is missing. If its disk is not mounted, mount it "
                                            "and start again. If it is lost, replace the node",
                                            kStampRunbook));
  }
  const auto listed = list.find(found.name);
  // Before it has stamps, a node can only tell that it must have a commit log. tables/ is empty until the first flush.
  const bool is_right = listed == list.end()
                            ? !(found.name == "commitlog" && has_joined && found.entries.empty())
                            : found.stamp.has_value() && found.stamp->id == listed->second;
  if (is_right || found.is_accepted) return absl::OkStatus();
  std::string problem = found.entries.empty()
                            ? " is empty or missing"
                            : base::StrCat(" lacks its file ", storage::kStampName);
  if (found.stamp.has_value() && listed != list.end())
    problem = " is not the directory that this node last used there";
  return absl::DataLossError(base::StrCat(
      path, problem,
      ". If its disk is not mounted, mount it and start again. If the disk is lost, create the "
      "empty file ",
      path, "/", kAcceptName, " to start without it. Data that no other replica has is then lost",
      kStampRunbook));
}

}  // namespace

base::Task<absl::Status> StampLocks::Renew(base::FileSystem& fs, std::string root) {
  locks_.clear();
  for (const std::string_view name : storage::kNodeDirectories) {
    const std::string path = base::StrCat(root, "/", name);
    THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await fs.Exists(StampFile(path).path));
    if (!exists) continue;
    auto lock = co_await fs.LockFile(StampFile(path).path);
    if (absl::IsFailedPrecondition(lock.status()))
      co_return absl::FailedPreconditionError(
          base::StrCat(path, " leads to a directory that is in use already. If ", root,
                       " is a copy, copy what its links lead to as well, as `cp -aL` does "
                       "(docs/guides/copy-a-cluster.md)"));
    THOLOS_CO_ASSIGN_OR_RETURN(locks_.emplace_back(), std::move(lock));
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> CheckStamps(base::FileSystem& fs, base::Random& random, base::Log& log,
                                     std::string root) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto stored, co_await ReadLocalNode(fs, root));
  const LocalNode node = stored.value_or(LocalNode());
  THOLOS_CO_ASSIGN_OR_RETURN(StampList list, co_await ReadStampList(fs, root));
  if (!stored.has_value() && !list.empty())
    co_return absl::DataLossError(
        base::StrCat(root,
                     "/node.meta is missing, but the file stamps is there: restore node.meta, or "
                     "start with an empty directory"));
  std::vector<FoundDirectory> accepted;
  for (const std::string_view name : storage::kNodeDirectories) {
    THOLOS_CO_ASSIGN_OR_RETURN(FoundDirectory found,
                               co_await InspectDirectory(fs, root, std::string(name)));
    THOLOS_CO_RETURN_IF_ERROR(JudgeDirectory(found, node, list));
    if (found.is_accepted) accepted.push_back(std::move(found));
  }
  for (const FoundDirectory& found : accepted) {
    if (list.contains(found.name)) {
      THOLOS_CO_ASSIGN_OR_RETURN(list[found.name],
                                 co_await WriteNewStamp(fs, random, found.path, node.id));
      THOLOS_CO_RETURN_IF_ERROR(co_await WriteStampList(fs, root, list));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(base::StrCat(found.path, "/", kAcceptName)));
    THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(found.path));
    log.Warning("node", base::StrCat(found.path,
                                     " is accepted as it is, and replaces the earlier directory"));
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> WriteMissingStamps(base::FileSystem& fs, base::Random& random,
                                            std::string root, ring::NodeId self) {
  THOLOS_CO_ASSIGN_OR_RETURN(StampList list, co_await ReadStampList(fs, root));
  const size_t listed = list.size();
  absl::Status first_error;
  for (const std::string_view name : storage::kNodeDirectories) {
    if (list.contains(std::string(name))) continue;
    const auto id = co_await WriteNewStamp(fs, random, base::StrCat(root, "/", name), self);
    if (id.ok()) list.emplace(name, *id);
    first_error.Update(id.status());
  }
  if (list.size() > listed) first_error.Update(co_await WriteStampList(fs, root, list));
  co_return first_error;
}

}  // namespace tholos::cluster
