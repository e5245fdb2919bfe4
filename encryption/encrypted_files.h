// EncryptedFiles: a file system that encrypts the files that it creates, and reads both encrypted and plain ones.
//
// Sizes and offsets are those of the plain text, and the promises of base/file_system.h hold. file_writer.h has the rules for writes.
// Nothing is bound to a path, so files can be renamed, linked and copied to other nodes that have the key. Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/file_system.h"
#include "base/random.h"
#include "base/seeded_bugs.h"
#include "encryption/path_uses.h"

namespace tholos::encryption {

class EncryptedFiles final : public base::FileSystem {
 public:
  struct Options {
    // It is given normal paths. Such files bypass this file system. Null: none do.
    std::function<bool(const std::string&)> stays_plain = nullptr;
    base::SeededBugs faults = {};
  };
  // The references outlive it and its files.
  EncryptedFiles(Options options, base::FileSystem& fs, base::Random& random,
                 const Keyring& keyring);

  // New files are plain until it has a key.
  void SetKey(KeyId key);
  std::optional<KeyId> key() const;

  struct Facts {
    std::optional<KeyId> key;
    uint64_t bytes = 0;
    std::string salt;
  };
  // It needs no key.
  Task<absl::StatusOr<Facts>> Inspect(std::string path);
  bool StaysPlain(const std::string& path) const;

  // Calls `make_copy`, which leaves a synced file with the same text at `copy`, and renames that to `path`. Open readers go on with the copy.
  // kAborted: the file is being written, or has changed meanwhile. One call at a time.
  Task<absl::Status> Replace(std::string path, std::string copy,
                             std::function<Task<absl::Status>()> make_copy);

  Task<absl::StatusOr<std::unique_ptr<base::File>>> Open(std::string path,
                                                         base::OpenMode mode) override;
  Task<absl::Status> Rename(std::string from, std::string to) override;
  Task<absl::Status> Remove(std::string path) override;
  Task<absl::Status> Link(std::string from, std::string to) override;
  Task<absl::Status> MakeDirectories(std::string path) override {
    return fs_.MakeDirectories(std::move(path));
  }
  Task<absl::StatusOr<std::vector<base::DirectoryEntry>>> List(std::string path) override {
    return fs_.List(std::move(path));
  }
  Task<absl::StatusOr<bool>> Exists(std::string path) override {
    return fs_.Exists(std::move(path));
  }
  Task<absl::Status> SyncDirectory(std::string path) override {
    return fs_.SyncDirectory(std::move(path));
  }
  Task<absl::StatusOr<uint64_t>> FreeBytes(std::string path) override {
    return fs_.FreeBytes(std::move(path));
  }
  Task<absl::StatusOr<uint64_t>> DeviceOf(std::string path) override {
    return fs_.DeviceOf(std::move(path));
  }
  Task<absl::StatusOr<std::unique_ptr<Lock>>> LockFile(std::string path) override {
    return fs_.LockFile(std::move(path));
  }

 private:
  Task<absl::StatusOr<FileContents::Ptr>> OpenContents(std::string path);
  std::optional<FileHeader> NewHeader(const std::string& path, FileHeader::Mode mode);

  const Options options_;
  base::FileSystem& fs_;
  base::Random& random_;
  const Keyring& keyring_;
  const uint64_t process_;
  const std::shared_ptr<PathUses> uses_ = std::make_shared<PathUses>();
  mutable base::Mutex mutex_;
  std::optional<KeyId> key_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::encryption
