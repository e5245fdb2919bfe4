#include "node/encryption.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "backup/encrypted_store.h"
#include "backup/repository.h"
#include "backup/schedule.h"
#include "base/annotate.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "cluster/metadata_log.h"
#include "encryption/file_contents.h"
#include "node/node_options.h"
#include "ring/features.h"
#include "storage/disk/disk_budget.h"
#include "storage/upkeep.h"

namespace tholos::node {
namespace {

using encryption::KeyId;
using encryption::ShowKeyId;

constexpr uint64_t kRewriteBytesPerSecond = 64 << 20;
constexpr int kRewritePassesMax = 5;

// The files at the top have the node's identity and progress, and no user's data. The console's history can name a partition.
bool StaysPlain(const std::string& root, const std::string& path) {
  const std::string name = path.substr(path.rfind('/') + 1);
  if (name.starts_with(".stamp") || name == ".probe") return true;
  return !name.starts_with("history") && path == encryption::NormalPath(root + "/" + name);
}

absl::Status MissingKey(const std::string& what, KeyId key, bool has_key_file) {
  return base::ForOperator(absl::FailedPreconditionError(base::StrCat(
      what, " is encrypted with the master key ", ShowKeyId(key),
      has_key_file ? ", which is not in the key file" : ", and the setting master_key is not given",
      " (docs/guides/encryption.md)")));
}

// Nothing if the file is plain or cannot be read. Whoever opens it reports that.
base::Task<std::optional<KeyId>> KeyOfFile(base::FileSystem& fs, std::string path) {
  const auto file = co_await fs.Open(path, base::OpenMode::kRead);
  if (!file.ok()) co_return std::nullopt;
  const auto first = co_await (*file)->Read(0, encryption::FileHeader::kBytes);
  const auto header =
      encryption::FileHeader::Decode(first.value_or(""), path).value_or(std::nullopt);
  co_return header.has_value() ? std::optional(header->key) : std::nullopt;
}

}  // namespace

Encryption::Encryption(const NodeOptions& options, base::FileSystem& fs, base::Random& random)
    : options_(options),
      fs_(fs),
      keyring_(options.keyring != nullptr ? options.keyring
                                          : std::make_shared<encryption::Keyring>()) {
  if (options.keyring != nullptr)
    files_ = std::make_unique<encryption::EncryptedFiles>(
        encryption::EncryptedFiles::Options{std::bind_front(StaysPlain, options.data_directory),
                                            options.faults},
        fs, random, *keyring_);
  if (options.backup.stores != nullptr)
    stores_ = std::make_unique<backup::EncryptedStores>(
        *options.backup.stores, random, *keyring_, [this] { return cluster_encrypts_.load(); });
  idle_.Set();
}

Encryption::~Encryption() = default;

base::FileSystem& Encryption::files() { return files_ != nullptr ? *files_ : fs_; }

std::string Encryption::ListPath() const { return options_.data_directory + "/encryption"; }

// An operator may keep backups elsewhere below backup/.
base::Task<absl::StatusOr<std::vector<encryption::Tree>>> Encryption::Trees() const {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await fs_.List(options_.data_directory));
  std::vector<std::string> roots = {options_.data_directory + "/"};
  for (const base::DirectoryEntry& entry : entries)
    if (entry.is_directory && entry.name.starts_with("forked-"))
      roots.push_back(roots[0] + entry.name + "/");
  std::vector<encryption::Tree> trees;
  for (const std::string& root : roots) {
    trees.push_back({root + "history", root + "history.rewrite", /*is_file=*/true});
    for (const std::string name : {"metadata", "commitlog", "hints", "backup/log", "backup/spool",
                                   "backup/progress", "backup/empty", "backup/work", "tables"})
      trees.push_back({root + name, root + name.substr(0, name.find('/')) + "/.rewrite"});
  }
  co_return trees;
}

base::Task<absl::Status> Encryption::Open() {
  const auto list = co_await base::ReadFile(fs_, ListPath(), 1 << 20);
  if (!list.ok() && !absl::IsNotFound(list.status())) co_return list.status();
  const std::string text = list.value_or("");
  for (const absl::string_view word :
       absl::StrSplit(text, absl::ByAnyChar(" \r\n"), absl::SkipEmpty())) {
    const std::optional<KeyId> key = encryption::ParseKeyId(base::ToStd(word));
    if (!key.has_value())
      co_return base::DamagedFile(ListPath(), "expected one key id on each line");
    recorded_.insert(*key);
  }
  if (files_ == nullptr) {
    // The old files of a forked node have no list.
    const std::optional<KeyId> key =
        recorded_.empty() ? co_await KeyOfFile(fs_, options_.data_directory + "/metadata/log")
                          : *recorded_.begin();
    co_return key.has_value() ? MissingKey(options_.data_directory, *key, false) : absl::OkStatus();
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckUnlistedKeys(keyring_->listed()));
  // A new node has no earlier release to go back to.
  THOLOS_CO_ASSIGN_OR_RETURN(const bool was_used,
                             co_await fs_.Exists(options_.data_directory + "/node.meta"));
  if (!was_used && recorded_.empty()) THOLOS_CO_RETURN_IF_ERROR(co_await UseNewestKey());
  // A start can still be refused, so a new key waits for Prepare.
  for (const KeyId key : keyring_->listed())
    if (recorded_.contains(key) && files_->key() != keyring_->newest()) files_->SetKey(key);
  key_of_open_files_ = files_->key();
  co_return absl::OkStatus();
}

base::Task<absl::Status> Encryption::CheckUnlistedKeys(std::set<KeyId> listed) {
  if (std::ranges::includes(listed, recorded_)) co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(const encryption::Survey survey, co_await Survey());
  for (const auto& [key, share] : survey.by_key)
    if (key.has_value() && !listed.contains(*key)) co_return MissingKey(share.example, *key, true);
  co_return absl::IsDataLoss(survey.unreadable) ? absl::OkStatus() : survey.unreadable;
}

base::Task<absl::Status> Encryption::CheckNextStart(std::set<KeyId> keys) {
  if (recorded_.empty())
    co_return keys.empty() ? absl::OkStatus()
                           : cluster::CheckMasterKey(*node_->metadata().metadata(), keys);
  if (keys.empty()) co_return MissingKey(options_.data_directory, files_->key().value_or(0), false);
  const absl::Status status = co_await CheckUnlistedKeys(std::move(keys));
  if (!absl::IsFailedPrecondition(status)) co_return status;
  co_return absl::FailedPreconditionError(base::StrCat(
      status.message(), ". The running node still has that key: `tholos encryption rewrite` moves ",
      "its files to the newest one, and `tholos encryption save-keys` writes its keys to a file"));
}

base::Task<absl::Status> Encryption::Prepare(cluster::Metadata::Ptr metadata) {
  if (files_ == nullptr) co_return absl::OkStatus();
  if (recorded_.empty())
    THOLOS_CO_RETURN_IF_ERROR(cluster::CheckMasterKey(*metadata, keyring_->listed()));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto trees, co_await Trees());
  for (const encryption::Tree& tree : trees) {
    const absl::Status removed = co_await fs_.Remove(tree.work_file);
    if (!removed.ok() && !absl::IsNotFound(removed)) co_return removed;
  }
  absl::Status recorded = co_await UseNewestKey();
  if (recorded.ok()) recorded = co_await Record(keyring_->listed());
  // On a full disk the node goes on with its earlier key, and the job tries again.
  co_return absl::IsResourceExhausted(recorded) && files_->key().has_value() ? absl::OkStatus()
                                                                             : recorded;
}

base::Task<absl::Status> Encryption::UseNewestKey() {
  const std::optional<KeyId> newest = keyring_->newest();
  std::set<KeyId> keys = keyring_->listed();
  keys.insert(recorded_.begin(), recorded_.end());
  THOLOS_CO_RETURN_IF_ERROR(co_await Record(std::move(keys)));
  if (newest.has_value() && recorded_.contains(*newest)) files_->SetKey(*newest);
  co_return absl::OkStatus();
}

base::Task<absl::Status> Encryption::Record(std::set<KeyId> keys) {
  if (keys == recorded_) co_return absl::OkStatus();
  std::string text;
  for (const KeyId key : keys) base::StrAppend(&text, ShowKeyId(key), "\n");
  THOLOS_CO_RETURN_IF_ERROR(co_await base::WriteFileAtomically(fs_, ListPath(), std::move(text)));
  recorded_ = std::move(keys);
  co_return absl::OkStatus();
}

void Encryption::Start(ClusterMember& node, storage::Engine& engine, storage::DiskBudget& disk,
                       const NodeDeps& deps, base::JobRunner& jobs) {
  node_ = &node;
  engine_ = &engine;
  disk_ = &disk;
  deps_ = &deps;
  jobs_ = &jobs;
  const auto follow = [this](const cluster::Metadata::Ptr& now) {
    cluster_encrypts_ = !now->master_keys.empty();
  };
  follow(node.metadata().metadata());
  node.metadata().Observe(follow);
  if (files_ == nullptr) return;
  jobs.Start({.name = "encryption.cluster_key", .period = absl::Seconds(2), .at_once = true},
             &Encryption::TellCluster, this);
  if (stores_ != nullptr)
    jobs.Start({.name = "encryption.backup_keys",
                .period = absl::Seconds(5),
                .retry = absl::Minutes(1),
                .retry_max = absl::Hours(1),
                .owner = base::WorkOwner::Maintenance()},
               &Encryption::CompareWithBackups, this);
  jobs.Start({.name = "encryption.keys",
              .period = absl::Seconds(5),
              .at_once = true,
              .retry = absl::Seconds(5),
              .retry_max = absl::Seconds(20)},
             &Encryption::FollowKeyFile, this);
}

// A file that cannot be read changes nothing, because the keyring keeps its keys. StartCheck reports it.
base::Task<absl::Status> Encryption::FollowKeyFile() {
  const auto turn = co_await following_.Acquire(1);
  reloaded_ = options_.reload_keys == nullptr ? absl::OkStatus() : co_await options_.reload_keys();
  THOLOS_CO_RETURN_IF_ERROR(co_await UseNewestKey());
  if (const std::optional<KeyId> key = files_->key(); key != key_of_open_files_) {
    THOLOS_CO_RETURN_IF_ERROR(co_await RenewOpenFiles(/*discard=*/false));
    key_of_open_files_ = key;
    deps_->log.Info("node",
                    "new files are encrypted with the master key " + ShowKeyId(key.value_or(0)));
  }
  const std::set<KeyId> listed = keyring_->listed();
  if (!reloaded_.ok() || recorded_.empty() || !(co_await CheckUnlistedKeys(listed)).ok())
    co_return absl::OkStatus();
  co_return co_await Record(listed);
}

// A node that starts with an outdated file must not turn the record back. It speaks once for each key, or `allow-plain-nodes` could
// not hold while it runs.
base::Task<absl::Status> Encryption::TellCluster() {
  const cluster::Metadata::Ptr now = node_->metadata().metadata();
  const std::optional<KeyId> key = files_->key();
  if (!key.has_value() || key == key_told_ || !feature::kMasterKeys.IsOnAt(now->FormatLevel()) ||
      !now->members.contains(node_->id()))
    co_return absl::OkStatus();
  const std::vector<KeyId>& known = now->master_keys;
  const bool is_news =
      known.empty() || (key_told_.has_value() ? known.back() != *key
                                              : std::ranges::count(known, *key) == 0 &&
                                                    keyring_->listed().contains(known.back()));
  if (is_news)
    THOLOS_CO_RETURN_IF_ERROR(
        (co_await node_->metadata().Propose(cluster::SetMasterKey{key, deps_->clock.WallMicros()},
                                            deps_->clock.Now() + absl::Seconds(5)))
            .status());
  key_told_ = key;
  co_return absl::OkStatus();
}

// The keyring also has the keys that have left the file, so a store without any tells which key each backup needs.
base::Task<absl::Status> Encryption::CompareWithBackups() {
  const std::string location = backup::Schedule::Of(*node_->metadata().metadata()).location;
  const std::set<KeyId> listed = keyring_->listed();
  const std::string subject = base::StrCat(location, " ", absl::StrJoin(listed, " "));
  if (subject == compared_ && deps_->clock.Now() < compare_at_) co_return absl::OkStatus();
  std::map<KeyId, std::vector<std::string>> missing;
  if (!location.empty()) {
    const encryption::Keyring none;
    backup::EncryptedStores keyless(*options_.backup.stores, deps_->random, none);
    THOLOS_CO_ASSIGN_OR_RETURN(const auto store, keyless.Open(location, stop_));
    THOLOS_CO_ASSIGN_OR_RETURN(missing, co_await backup::BackupsByMissingKey(*store));
    std::erase_if(missing, [&listed](const auto& each) { return listed.contains(each.first); });
  }
  backups_without_key_ = std::move(missing);
  compared_ = subject;
  compare_at_ =
      deps_->clock.Now() + (backups_without_key_.empty() ? absl::Hours(24) : absl::Minutes(1));
  co_return absl::OkStatus();
}

base::Task<absl::Status> Encryption::RenewOpenFiles(bool discard) {
  node_->metadata().log().RenewFile();
  return engine_->upkeep().RenewLogs(discard);
}

base::Task<absl::StatusOr<encryption::Survey>> Encryption::Survey() {
  THOLOS_CO_ASSIGN_OR_RETURN(auto trees, co_await Trees());
  auto survey = encryption::SurveyFiles(*files_, std::move(trees), [this] { return stop_.load(); });
  if (deps_ == nullptr) co_return co_await std::move(survey);
  co_return co_await base::RunOn(deps_->executor.background(), std::move(survey));
}

base::Task<absl::StatusOr<EncryptionStatus>> Encryption::Poll(Work work) {
  if (files_ == nullptr && work == Work::kRewrite)
    co_return absl::FailedPreconditionError("the setting master_key is not given");
  if (files_ == nullptr) co_return EncryptionStatus();
  if (stop_ || jobs_ == nullptr)
    co_return absl::UnavailableError("the node is starting or stopping");
  // A survey that is asked for during a rewrite gets the one with which that ends.
  if (work == Work::kRewrite || idle_.is_set()) wanted_ = work;
  if (wanted_ != Work::kNone && idle_.is_set()) {
    const base::OwnerScope scope(base::WorkOwner::Maintenance());
    if (jobs_->scope().Spawn(RunWork())) idle_.Reset();
  }
  co_await idle_.WaitUntil(deps_->clock.Now() + absl::Seconds(2));
  EncryptionStatus status = status_;
  status.has_key = true;
  status.key = files_->key();
  status.working = !idle_.is_set();
  status.rewritten_bytes = rewritten_bytes_;
  co_return status;
}

base::Task<void> Encryption::RunWork() {
  while (wanted_ != Work::kNone) {
    const bool rewrites = std::exchange(wanted_, Work::kNone) == Work::kRewrite;
    rewritten_bytes_ = 0;
    absl::Status status = rewrites ? co_await Rewrite() : absl::OkStatus();
    const auto survey = co_await Survey();
    status.Update(survey.ok() ? survey->unreadable : survey.status());
    if (rewrites && status.ok() && !reloaded_.ok())
      status = base::Annotated(
          "the files are rewritten, but the node would fail its next start. `tholos encryption "
          "save-keys` writes its keys to a file",
          reloaded_);
    status_.survey = survey.value_or(encryption::Survey());
    status_.error = status;
  }
  idle_.Set();
}

// A file that was in use, or has moved to a directory that was done, is found by the next pass.
base::Task<absl::Status> Encryption::Rewrite() {
  THOLOS_CO_RETURN_IF_ERROR(co_await FollowKeyFile());
  const encryption::RewriteDeps deps{*files_, disk_->files(storage::DiskUse::kData),
                                     std::bind_front(&Encryption::Pace, this)};
  THOLOS_CO_ASSIGN_OR_RETURN(const auto trees, co_await Trees());
  absl::Status status;
  for (int pass = 0; pass < kRewritePassesMax; ++pass) {
    THOLOS_CO_ASSIGN_OR_RETURN(encryption::Survey left, co_await Survey());
    left.by_key.erase(files_->key());
    if (left.by_key.empty()) co_return absl::OkStatus();
    if (pass == 0) THOLOS_CO_RETURN_IF_ERROR(co_await RenewOpenFiles(/*discard=*/true));
    if (pass > 0 && !co_await jobs_->Sleep(absl::Seconds(pass))) break;
    status =
        co_await base::RunOn(deps_->executor.background(), encryption::RewriteFiles(deps, trees));
    if (!status.ok() && !absl::IsAborted(status)) break;
  }
  co_return status;
}

base::Task<absl::Status> Encryption::Pace(uint64_t bytes) {
  rewritten_bytes_ += bytes;
  if (bytes > 0)
    co_await base::SleepUntil(pace_.Take(deps_->clock.Now(), bytes, kRewriteBytesPerSecond));
  co_return stop_ ? absl::CancelledError("the node is stopping") : absl::OkStatus();
}

}  // namespace tholos::node
