#include "backup/directory_store.h"

#include <algorithm>
#include <set>
#include <utility>

#include "backup/encrypted_store.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/directories.h"

namespace tholos::backup {
namespace {

class DirectoryStore final : public Store {
 public:
  DirectoryStore(base::FileSystem& fs, std::string root, uint64_t first_id,
                 std::unique_ptr<base::FileSystem> owned = nullptr)
      : owned_(std::move(owned)), fs_(fs), root_(std::move(root)), next_id_(first_id) {}

  Task<absl::Status> Put(std::string key, std::string_view bytes) override {
    THOLOS_CO_ASSIGN_OR_RETURN(const MultipartUpload upload, co_await BeginParts(std::move(key)));
    absl::Status status = (co_await PutPart(upload, 1, 0, bytes)).status();
    if (status.ok()) status = co_await FinishParts(upload, {});
    // The first error is the one to report. No reader takes the temporary file for an object.
    if (!status.ok()) (co_await AbortParts(upload)).IgnoreError();
    co_return status;
  }

  Task<absl::StatusOr<std::string>> Get(std::string key, uint64_t offset,
                                        uint64_t length) override {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto file,
                               co_await fs_.Open(NameOf(key), base::OpenMode::kRead));
    THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t size, co_await file->Size());
    if (offset >= size) co_return std::string();
    co_return co_await file->Read(offset, std::min(length, size - offset));
  }

  Task<absl::StatusOr<std::vector<StoredObject>>> List(std::string prefix) override {
    THOLOS_CO_RETURN_IF_ERROR(co_await CheckRoot());
    std::vector<StoredObject> objects;
    THOLOS_CO_RETURN_IF_ERROR(co_await Walk(std::move(prefix), kDepthMax, &objects));
    std::ranges::sort(objects, {}, &StoredObject::key);
    co_return objects;
  }

  Task<absl::Status> Remove(std::string key) override {
    const absl::Status removed = co_await fs_.Remove(NameOf(key));
    if (!removed.ok()) co_return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
    THOLOS_CO_RETURN_IF_ERROR(co_await fs_.SyncDirectory(DirectoryOf(key)));
    // The directory of a backup's files goes with the last of them. Until then, removing it fails.
    if (key.starts_with("data/")) (co_await fs_.Remove(DirectoryOf(key))).IgnoreError();
    co_return absl::OkStatus();
  }

  Task<absl::StatusOr<MultipartUpload>> BeginParts(std::string key) override {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await fs_.Exists(DirectoryOf(key)));
    if (!exists) {
      THOLOS_CO_RETURN_IF_ERROR(co_await CheckRoot());
      THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(fs_, DirectoryOf(key)));
    }
    MultipartUpload upload{key, base::StrCat(NameOf(key), ".", absl::Hex(next_id_++), ".tmp")};
    THOLOS_CO_ASSIGN_OR_RETURN(const auto file,
                               co_await fs_.Open(upload.id, base::OpenMode::kCreate));
    THOLOS_CO_RETURN_IF_ERROR(co_await file->Close());
    co_return upload;
  }

  // Each part is synced through the descriptor that wrote it, which is the one that learns of an error.
  Task<absl::StatusOr<std::string>> PutPart(MultipartUpload upload, uint32_t, uint64_t offset,
                                            std::string_view bytes) override {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto file,
                               co_await fs_.Open(upload.id, base::OpenMode::kReadWrite));
    // Whole blocks go past the page cache, where they would displace the node's data.
    const size_t blocks = bytes.size() - (bytes.size() % base::File::kBlockBytes);
    if (blocks > 0)
      THOLOS_CO_RETURN_IF_ERROR(co_await file->WriteDurably(offset, bytes.substr(0, blocks)));
    if (blocks < bytes.size())
      THOLOS_CO_RETURN_IF_ERROR(co_await file->Write(offset + blocks, bytes.substr(blocks)));
    THOLOS_CO_RETURN_IF_ERROR(co_await file->Sync());
    THOLOS_CO_RETURN_IF_ERROR(co_await file->Close());
    co_return std::string();
  }

  Task<absl::Status> FinishParts(MultipartUpload upload, std::vector<std::string>) override {
    THOLOS_CO_RETURN_IF_ERROR(co_await fs_.Rename(upload.id, NameOf(upload.key)));
    co_return co_await fs_.SyncDirectory(DirectoryOf(upload.key));
  }

  Task<absl::Status> AbortParts(MultipartUpload upload) override { return fs_.Remove(upload.id); }

  Task<absl::StatusOr<std::vector<MultipartUpload>>> ListParts(std::string) override {
    co_return std::vector<MultipartUpload>();
  }

  std::string NameOf(std::string_view key) const override { return base::StrCat(root_, "/", key); }

 private:
  static constexpr int kDepthMax = 4;

  std::string DirectoryOf(std::string_view key) const {
    const std::string path = NameOf(key);
    return path.substr(0, path.rfind('/'));
  }

  // It is never created, because a mistyped path or a missing mount must not take a backup.
  Task<absl::Status> CheckRoot() {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await fs_.Exists(root_));
    co_return exists
        ? absl::OkStatus()
        : absl::FailedPreconditionError("there is no directory " + root_ + " on this node");
  }

  // Others may remove files meanwhile. A round of a log is removed after the one that replaces it was
  // written (log_shipper.cc), so the directory is then read again, for the new names only.
  Task<absl::Status> Walk(std::string prefix, int depth, std::vector<StoredObject>* objects) {
    constexpr int kPassesMax = 8;
    std::set<std::string> seen;
    for (int pass = 0; pass < kPassesMax; ++pass) {
      const auto entries = co_await fs_.List(DirectoryOf(prefix));
      if (!entries.ok())
        co_return absl::IsNotFound(entries.status()) ? absl::OkStatus() : entries.status();
      bool replaced = false;
      for (const base::DirectoryEntry& entry : *entries) {
        if (!seen.insert(entry.name).second) continue;
        const std::string key = prefix + entry.name;
        absl::Status added = co_await Add(key, entry.is_directory, depth, objects);
        if (!added.ok() && !absl::IsNotFound(added)) co_return added;
        replaced =
            replaced || (!added.ok() && (key.ends_with(".last") ||
                                         key.ends_with(base::StrCat(".last", kEncryptedSuffix))));
      }
      if (!replaced) co_return absl::OkStatus();
    }
    co_return absl::UnavailableError(NameOf(prefix) + " changed while it was listed");
  }

  Task<absl::Status> Add(std::string key, bool is_directory, int depth,
                         std::vector<StoredObject>* objects) {
    if (is_directory && depth == 1) co_return absl::OkStatus();
    if (is_directory) co_return co_await Walk(key + "/", depth - 1, objects);
    THOLOS_CO_ASSIGN_OR_RETURN(const auto file,
                               co_await fs_.Open(NameOf(key), base::OpenMode::kRead));
    THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t bytes, co_await file->Size());
    objects->push_back({key, bytes});
    co_return absl::OkStatus();
  }

  const std::unique_ptr<base::FileSystem> owned_;
  base::FileSystem& fs_;
  const std::string root_;
  std::atomic<uint64_t> next_id_;
};

}  // namespace

std::unique_ptr<Store> MakeDirectoryStore(base::FileSystem& fs, std::string root,
                                          base::RandomStream random) {
  return std::make_unique<DirectoryStore>(fs, std::move(root), random.Next());
}

std::unique_ptr<Store> MakeDirectoryStore(std::unique_ptr<base::FileSystem> fs, std::string root,
                                          base::RandomStream random) {
  base::FileSystem& files = *fs;
  return std::make_unique<DirectoryStore>(files, std::move(root), random.Next(), std::move(fs));
}

}  // namespace tholos::backup
