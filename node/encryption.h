// Encryption: a node's files and backups under its master keys (docs/internals/format-encryption.md).
//
// The file `encryption` in the data directory lists the keys that its files may need. An id is added before its key is used, and is
// removed only after the headers of all files have shown that none needs it. A start thus finds a missing key before it changes anything.
//
// Shard 0 only, but for the file system and the stores.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/async/semaphore.h"
#include "base/job_runner.h"
#include "base/rate_limiter.h"
#include "cluster/metadata.h"
#include "encryption/rewrite.h"
#include "node/cluster_member.h"
#include "node/node_deps.h"
#include "storage/engine.h"

namespace tholos::backup {
class Stores;
}

namespace tholos::node {

struct EncryptionStatus {
  bool has_key = false;
  std::optional<encryption::KeyId> key;  // of new files; nothing while they are plain
  bool working = false;
  uint64_t rewritten_bytes = 0;
  encryption::Survey survey;  // the last one
  absl::Status error;         // of the last work
};

class Encryption {
 public:
  // The arguments outlive it, and it outlives all files.
  Encryption(const NodeOptions& options, base::FileSystem& fs, base::Random& random);
  ~Encryption();

  base::FileSystem& files();
  // Null if the node has no backups.
  backup::Stores* stores() const { return stores_.get(); }

  // Comes first, with the directory locked. kFailedPrecondition: a key is missing, and nothing has been changed.
  base::Task<absl::Status> Open();
  // When all disks are known to be there, and before the storage engine opens.
  base::Task<absl::Status> Prepare(cluster::Metadata::Ptr metadata);
  // `node` and `jobs` outlive the work.
  void Start(ClusterMember& node, storage::Engine& engine, storage::DiskBudget& disk,
             const NodeDeps& deps, base::JobRunner& jobs);
  void BeginStop() { stop_ = true; }

  const encryption::Keyring& keyring() const { return *keyring_; }
  // Whether a start with these keys could read the node's files. Without the setting there are none.
  base::Task<absl::Status> CheckNextStart(std::set<encryption::KeyId> keys);
  // By key that the key file lacks, the backups of the schedule's location that need it, as of the last look.
  const std::map<encryption::KeyId, std::vector<std::string>>& backups_without_key() const {
    return backups_without_key_;
  }

  enum class Work : uint8_t { kNone, kSurvey, kRewrite };
  // Begins the work in the background, and waits up to two seconds for the end of all work. A rewrite ends with a survey.
  base::Task<absl::StatusOr<EncryptionStatus>> Poll(Work work);

 private:
  std::string ListPath() const;
  base::Task<absl::StatusOr<std::vector<encryption::Tree>>> Trees() const;
  base::Task<absl::Status> CheckUnlistedKeys(std::set<encryption::KeyId> listed);
  base::Task<absl::Status> UseNewestKey();
  base::Task<absl::Status> Record(std::set<encryption::KeyId> keys);
  base::Task<absl::Status> FollowKeyFile();
  base::Task<absl::Status> TellCluster();
  base::Task<absl::Status> CompareWithBackups();
  base::Task<absl::Status> RenewOpenFiles(bool discard);
  base::Task<void> RunWork();
  base::Task<absl::Status> Rewrite();
  base::Task<absl::Status> Pace(uint64_t bytes);
  base::Task<absl::StatusOr<encryption::Survey>> Survey();

  const NodeOptions& options_;
  base::FileSystem& fs_;
  const std::shared_ptr<encryption::Keyring> keyring_;
  std::unique_ptr<encryption::EncryptedFiles> files_;  // Null: the node has no key.
  std::atomic<bool> cluster_encrypts_ = false;
  std::unique_ptr<backup::Stores> stores_;
  std::set<encryption::KeyId> recorded_;
  std::optional<encryption::KeyId> key_of_open_files_;
  std::optional<encryption::KeyId> key_told_;  // TellCluster has dealt with it.
  absl::Status reloaded_;                      // the last reading of the key file
  std::map<encryption::KeyId, std::vector<std::string>> backups_without_key_;
  std::string compared_;  // the keys and the location, at the last CompareWithBackups
  base::MonotonicTime compare_at_;

  ClusterMember* node_ = nullptr;
  storage::Engine* engine_ = nullptr;
  storage::DiskBudget* disk_ = nullptr;
  const NodeDeps* deps_ = nullptr;
  base::JobRunner* jobs_ = nullptr;
  std::atomic<bool> stop_ = false;
  base::Semaphore following_{1};
  Work wanted_ = Work::kNone;
  base::Event idle_;
  base::RateLimiter pace_;
  std::atomic<uint64_t> rewritten_bytes_ = 0;
  EncryptionStatus status_;
};

}  // namespace tholos::node
