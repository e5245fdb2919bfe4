// What can be done with a location without a cluster: list, verify and prune its backups.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "backup/manifest.h"
#include "base/seeded_bugs.h"

namespace tholos::backup {

struct BackupSummary {
  BackupManifest manifest;  // without its tables and its metadata
  std::string cluster;      // its ClusterKey
  uint64_t tables = 0;
  uint64_t bytes = 0;
  std::map<std::string, bool> has_data = {};  // by table; only for retention
  bool has_plain_objects = false;             // although the store encrypts; only in a listing
};

struct Listing {
  // A span of time to each microsecond of which the cluster can be restored.
  struct Window {
    int64_t first_micros = 0;
    int64_t last_micros = 0;
    std::string cluster;
    // These tables cannot, at these times: they were restored or imported, and the next backup was still to come.
    std::map<std::string, TokenSet> except = {};
  };
  std::vector<BackupSummary> backups;  // the oldest first
  std::vector<Window> windows;
  std::vector<std::string> problems;  // manifests that cannot be read
};
Task<absl::StatusOr<Listing>> ListBackups(Store& store);

// The backups whose manifests the store cannot read for want of a key, the oldest first.
Task<absl::StatusOr<std::map<uint64_t, std::vector<std::string>>>> BackupsByMissingKey(
    Store& store);

struct Verification {
  uint64_t backups = 0;
  uint64_t objects = 0;
  uint64_t bytes = 0;
  std::vector<std::string> problems;  // Each names an object or a time.
  std::vector<std::string> notes;     // gaps that nodes have left on purpose
};
// Without ids it reads all backups and all shipped logs, and checks the logs' chains.
Task<absl::StatusOr<Verification>> VerifyBackups(Store& store, std::vector<std::string> ids);

struct PruneOptions {
  int64_t now_micros = 0;
  // Backups that began earlier are removed, unless a later point in time needs them or no newer one has their tables.
  int64_t before_micros = 0;
  // If not empty, only the backups that the schedule of the cluster with this ClusterKey has taken are removed.
  std::string scheduled_by;
  std::vector<std::string> ids;  // These are removed whatever their age.
  bool plan_only = false;
  base::SeededBugs faults = {};
};
struct Pruned {
  std::vector<std::string> ids;
  std::vector<std::string> notes;  // about the backups that stay
  // A bucket with versioning has only hidden so many of the objects, and this is why.
  uint64_t hidden = 0;
  std::string why_hidden;
  std::string DescribeHidden() const;
  uint64_t objects = 0;
  uint64_t bytes = 0;
};
// Safe beside running backups and other prunes, and at whichever step it is interrupted.
Task<absl::StatusOr<Pruned>> PruneBackups(Store& store, PruneOptions options);

// Returns those of `keys` that no prune will remove. A pending marker of the caller lists them already.
Task<absl::StatusOr<std::set<std::string>>> SafeToReuse(Store& store, std::set<std::string> keys);

}  // namespace tholos::backup
