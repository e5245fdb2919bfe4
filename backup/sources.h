// What a restore reads: a backup with or without shipped logs, snapshots on the nodes, or a directory.
#pragma once

#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "backup/coverage.h"
#include "backup/log_replay.h"
#include "backup/peers.h"

namespace tholos::backup {

struct RestoreRequest {
  enum class From : uint8_t { kBackup, kSnapshots, kDirectory };
  // By default a directory and the undoing of a TRUNCATE merge into a table. Backups, other snapshots, and restores
  // under another name need to be told what to do with a table that exists.
  enum class Mode : uint8_t { kDefault, kReplace, kMerge };

  // As a point in time: as late as the shipped logs allow.
  static constexpr int64_t kLatest = std::numeric_limits<int64_t>::max();

  From from = From::kBackup;
  std::string location;  // of the backups, or the directory on this node
  std::string id;  // of the backup or the snapshot; empty: the newest backup or automatic snapshot
  std::optional<int64_t> at_micros;
  std::vector<std::string> names;  // of keyspaces and tables; none: all
  std::string as;                  // another name for the only one of `names`
  Mode mode = Mode::kDefault;
  bool roles = false;    // Missing roles and permissions come back too.
  bool partial = false;  // It takes what there is, although that may not be all.
  bool plan_only = false;
  bool ignore_space = false;  // It begins although the data seems too large for some disk.
  bool allow_unencrypted =
      false;  // A node with a master key also takes objects that it cannot authenticate.

  // It names no state of the tables and makes no copy of them, so it is for the latest state.
  bool IsRecovery() const {
    return from == From::kBackup && id.empty() && as.empty() && !at_micros;
  }
  bool HasFixedTime() const { return at_micros.has_value() && *at_micros != kLatest; }
  std::vector<std::string> NamesWithRoles() const {
    std::vector<std::string> all = names;
    if (roles && !all.empty()) all.emplace_back(kRolesKeyspace);
    return all;
  }
};

struct TableSource {
  data::TableSchema table;  // Its id is the one that the shipped logs name.
  std::vector<SourceFile> files;
  RestoreRequest::Mode default_mode = RestoreRequest::Mode::kDefault;
  std::string origin;  // Equal origins have equal data. It is shown to people.
  Redundancy redundancy = {};
};

struct Sources {
  std::vector<data::KeyspaceSchema> keyspaces;  // of the tables, and those that were asked for
  std::vector<data::UserType> types;            // of the keyspaces that were asked for as a whole
  std::vector<TableSource> tables;
  std::optional<int64_t> as_of_micros = {};
  bool of_other_cluster = false;
  cluster::RoleBook::Ptr roles = nullptr;  // if they are asked for, and in no tables
};

// The logs become files in `directory` (log_replay.h). That takes long, so `check` may refuse the tables first.
struct LogWork {
  std::string directory;
  std::function<absl::Status(const Sources&)> check;
};
Task<absl::StatusOr<Sources>> SourcesOfBackup(Context& context, Peers& peers, Job& job,
                                              Store& store, RestoreRequest request, LogWork work);
// Of a TableSource::origin that SourcesOfBackup has returned.
std::string BackupIdOf(const std::string& origin);
Task<absl::StatusOr<Sources>> SourcesOfSnapshots(Context& context, Peers& peers, Job& job,
                                                 const RestoreRequest& request);
// The files are for the one table in `names`, which exists.
Task<absl::StatusOr<Sources>> SourcesOfDirectory(Context& context, const RestoreRequest& request);

}  // namespace tholos::backup
