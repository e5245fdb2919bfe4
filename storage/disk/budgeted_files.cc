#include "storage/disk/budgeted_files.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/status_macros.h"
#include "storage/disk/disk_budget.h"

namespace tholos::storage {
namespace {

using base::Task;
using DiskOperation = std::function<Task<absl::Status>()>;

// Another program may be faster at taking the released space.
Task<absl::Status> RunWithRelief(DiskBudget& budget, uint64_t bytes, DiskOperation operation) {
  constexpr int kReliefsMax = 4;
  absl::Status status = co_await operation();
  for (int i = 0; i < kReliefsMax && absl::IsResourceExhausted(status); ++i) {
    if (!co_await budget.Relieve(bytes)) break;
    status = co_await operation();
  }
  co_return status;
}

class BudgetedFile final : public base::File {
 public:
  BudgetedFile(std::unique_ptr<base::File> file, uint64_t size, DiskBudget& budget, DiskUse use)
      : file_(std::move(file)), size_(size), budget_(budget), use_(use) {}

  Task<absl::Status> Write(uint64_t offset, std::string_view data) override {
    if (offset + data.size() <= size_) return file_->Write(offset, data);
    return Grow(offset + data.size(), /*syncs=*/false,
                [=, this] { return file_->Write(offset, data); });
  }
  Task<absl::Status> WriteDurably(uint64_t offset, std::string_view data) override {
    if (offset + data.size() <= size_) return file_->WriteDurably(offset, data);
    return Grow(offset + data.size(), /*syncs=*/true,
                [=, this] { return file_->WriteDurably(offset, data); });
  }
  Task<absl::Status> Allocate(uint64_t length) override {
    if (length <= size_) return file_->Allocate(length);
    return Grow(length, /*syncs=*/false, [=, this] { return file_->Allocate(length); });
  }
  Task<absl::Status> Truncate(uint64_t length) override {
    size_ = std::min(size_, length);
    return file_->Truncate(length);
  }
  Task<absl::StatusOr<std::string>> Read(uint64_t offset, size_t length) override {
    return file_->Read(offset, length);
  }
  Task<absl::Status> Sync() override { return file_->Sync(); }
  Task<absl::StatusOr<uint64_t>> Size() override { return file_->Size(); }
  Task<absl::Status> Close() override { return file_->Close(); }
  const std::string& path() const override { return file_->path(); }

 private:
  Task<absl::Status> Grow(uint64_t end, bool syncs, DiskOperation operation) {
    const uint64_t bytes = end - std::min(end, size_);
    if (const auto disk = budget_.SideDiskOf(path())) {
      THOLOS_CO_RETURN_IF_ERROR(budget_.TakeFromSideDisk(*disk, use_, bytes));
      THOLOS_CO_RETURN_IF_ERROR(co_await operation());
      size_ = std::max(size_, end);
      co_return absl::OkStatus();
    }
    if (syncs) co_await budget_.Refresh();
    THOLOS_CO_RETURN_IF_ERROR(co_await budget_.BeginWrite(use_, bytes));
    Task<absl::Status> writing = syncs ? operation() : RunWithRelief(budget_, bytes, operation);
    absl::Status status = co_await std::move(writing);
    budget_.EndWrite(bytes);
    if (status.ok()) size_ = std::max(size_, end);
    co_return status;
  }

  const std::unique_ptr<base::File> file_;
  uint64_t size_;  // The file has at least this size.
  DiskBudget& budget_;
  const DiskUse use_;
};

class BudgetedFiles final : public base::FileSystem {
 public:
  using Opened = absl::StatusOr<std::unique_ptr<base::File>>;

  BudgetedFiles(base::FileSystem& fs, DiskBudget& budget, DiskUse use)
      : fs_(fs), budget_(budget), use_(use) {}

  Task<Opened> Open(std::string path, base::OpenMode mode) override {
    if (mode == base::OpenMode::kRead ||
        (!budget_.Covers(path) && !budget_.SideDiskOf(path).has_value()))
      return fs_.Open(std::move(path), mode);
    return OpenForWriting(std::move(path), mode);
  }
  Task<absl::Status> Rename(std::string from, std::string to) override {
    return Freeing(AddName(to, [=, this] { return fs_.Rename(from, to); }));
  }
  Task<absl::Status> Link(std::string from, std::string to) override {
    return AddName(to, [=, this] { return fs_.Link(from, to); });
  }
  Task<absl::Status> MakeDirectories(std::string path) override {
    return AddName(path, [=, this] { return fs_.MakeDirectories(path); });
  }
  Task<absl::Status> Remove(std::string path) override {
    return Freeing(fs_.Remove(std::move(path)));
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
  Task<absl::Status> Freeing(Task<absl::Status> operation) {
    THOLOS_CO_RETURN_IF_ERROR(co_await std::move(operation));
    if (budget_.space().IsShort()) co_await budget_.Refresh();
    co_return absl::OkStatus();
  }

  Task<absl::Status> AddName(std::string_view path, DiskOperation operation) {
    if (!budget_.Covers(path)) return operation();
    return RunWithRelief(budget_, base::File::kBlockBytes, std::move(operation));
  }

  Task<absl::Status> OpenInto(std::string path, base::OpenMode mode,
                              std::unique_ptr<base::File>* file) {
    THOLOS_CO_ASSIGN_OR_RETURN(*file, co_await fs_.Open(std::move(path), mode));
    co_return absl::OkStatus();
  }

  Task<Opened> OpenForWriting(std::string path, base::OpenMode mode) {
    if (mode == base::OpenMode::kCreate && budget_.Covers(path))
      THOLOS_CO_RETURN_IF_ERROR(co_await budget_.BeginWrite(use_, 0));
    std::unique_ptr<base::File> file;
    THOLOS_CO_RETURN_IF_ERROR(co_await AddName(path, [&] { return OpenInto(path, mode, &file); }));
    uint64_t size = 0;
    if (mode == base::OpenMode::kReadWrite) {
      THOLOS_CO_ASSIGN_OR_RETURN(size, co_await file->Size());
    }
    co_return std::make_unique<BudgetedFile>(std::move(file), size, budget_, use_);
  }

  base::FileSystem& fs_;
  DiskBudget& budget_;
  const DiskUse use_;
};

}  // namespace

std::unique_ptr<base::FileSystem> BudgetedFileSystem(base::FileSystem& fs, DiskBudget& budget,
                                                     DiskUse use) {
  return std::make_unique<BudgetedFiles>(fs, budget, use);
}

}  // namespace tholos::storage
