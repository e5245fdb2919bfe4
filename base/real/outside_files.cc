#include "base/real/outside_files.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

namespace tholos::base {
namespace {

class OutsideFile final : public File {
 public:
  OutsideFile(std::shared_ptr<OutsideCalls> calls, OutsidePatience patience,
              std::shared_ptr<File> file)
      : calls_(std::move(calls)), patience_(patience), file_(std::move(file)) {}

  Task<absl::StatusOr<std::string>> Read(uint64_t offset, size_t length) override {
    return Call(&File::Read, offset, length);
  }
  Task<absl::Status> Write(uint64_t offset, std::string_view data) override {
    return CallWithCopy(&File::Write, offset, data);
  }
  Task<absl::Status> WriteDurably(uint64_t offset, std::string_view data) override {
    return CallWithCopy(&File::WriteDurably, offset, data);
  }
  Task<absl::Status> Sync() override { return Call(&File::Sync); }
  Task<absl::Status> Allocate(uint64_t length) override { return Call(&File::Allocate, length); }
  Task<absl::Status> HoldSpace(uint64_t length) override { return Call(&File::HoldSpace, length); }
  Task<absl::Status> Truncate(uint64_t length) override { return Call(&File::Truncate, length); }
  Task<absl::StatusOr<uint64_t>> Size() override { return Call(&File::Size); }
  Task<absl::Status> Close() override { return Call(&File::Close); }
  const std::string& path() const override { return file_->path(); }

 private:
  template <typename Result, typename... Numbers>
  Task<Result> Call(Task<Result> (File::*method)(Numbers...), Numbers... numbers) {
    return calls_->Run<Result>([=, file = file_] { return (*file.*method)(numbers...); },
                               patience_);
  }

  // The caller may free its bytes before an abandoned write ends. The copy is aligned, so that it can go past the page cache.
  Task<absl::Status> CallWithCopy(Task<absl::Status> (File::*method)(uint64_t, std::string_view),
                                  uint64_t offset, std::string_view data) {
    const size_t size = data.size();
    const std::shared_ptr<char> copy(static_cast<char*>(std::aligned_alloc(
                                         kBlockBytes, ((size / kBlockBytes) + 1) * kBlockBytes)),
                                     &std::free);
    std::ranges::copy(data, copy.get());
    return calls_->Run<absl::Status>(
        [=, file = file_] { return (*file.*method)(offset, {copy.get(), size}); }, patience_);
  }

  const std::shared_ptr<OutsideCalls> calls_;
  const OutsidePatience patience_;
  const std::shared_ptr<File> file_;
};

class OutsideFiles final : public FileSystem {
 public:
  explicit OutsideFiles(OutsideFilesOptions options) : options_(std::move(options)) {}

  Task<absl::StatusOr<std::unique_ptr<File>>> Open(std::string path, OpenMode mode) override {
    return IsOwn(path) ? options_.own_files->Open(std::move(path), mode)
                       : OpenOutside(std::move(path), mode);
  }
  Task<absl::Status> Rename(std::string from, std::string to) override {
    return Call(&FileSystem::Rename, std::move(from), std::move(to));
  }
  Task<absl::Status> Remove(std::string path) override {
    return Call(&FileSystem::Remove, std::move(path));
  }
  Task<absl::Status> Link(std::string from, std::string to) override {
    return Call(&FileSystem::Link, std::move(from), std::move(to));
  }
  Task<absl::Status> MakeDirectories(std::string path) override {
    return Call(&FileSystem::MakeDirectories, std::move(path));
  }
  Task<absl::StatusOr<std::vector<DirectoryEntry>>> List(std::string path) override {
    return Call(&FileSystem::List, std::move(path));
  }
  Task<absl::StatusOr<bool>> Exists(std::string path) override {
    return Call(&FileSystem::Exists, std::move(path));
  }
  Task<absl::Status> SyncDirectory(std::string path) override {
    return Call(&FileSystem::SyncDirectory, std::move(path));
  }
  Task<absl::StatusOr<uint64_t>> FreeBytes(std::string path) override {
    return Call(&FileSystem::FreeBytes, std::move(path));
  }
  Task<absl::StatusOr<uint64_t>> DeviceOf(std::string path) override {
    return Call(&FileSystem::DeviceOf, std::move(path));
  }
  Task<absl::StatusOr<std::unique_ptr<Lock>>> LockFile(std::string path) override {
    return Call(&FileSystem::LockFile, std::move(path));
  }

 private:
  bool IsOwn(std::string_view path) const {
    std::string_view directory = options_.own_directory;
    while (directory.ends_with('/')) directory.remove_suffix(1);
    return options_.own_files != nullptr && path.starts_with(directory) &&
           (path.size() == directory.size() || path[directory.size()] == '/');
  }

  template <typename Result, typename... More>
  Task<Result> Call(Task<Result> (FileSystem::*method)(std::string, More...), std::string path,
                    More... more) {
    if (IsOwn(path)) return (options_.own_files->*method)(std::move(path), std::move(more)...);
    return CallOutside(method, std::move(path), std::move(more)...);
  }

  template <typename Result, typename... Arguments>
  Task<Result> CallOutside(Task<Result> (FileSystem::*method)(Arguments...),
                           Arguments... arguments) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto calls, OutsideCalls::To(options_.resource));
    auto call = [=, files = &calls->files()] { return (files->*method)(arguments...); };
    co_return co_await calls->template Run<Result>(std::move(call), options_.patience);
  }

  Task<absl::StatusOr<std::unique_ptr<File>>> OpenOutside(std::string path, OpenMode mode) {
    THOLOS_CO_ASSIGN_OR_RETURN(auto calls, OutsideCalls::To(options_.resource));
    THOLOS_CO_ASSIGN_OR_RETURN(std::unique_ptr<File> file,
                               co_await CallOutside(&FileSystem::Open, std::move(path), mode));
    co_return std::make_unique<OutsideFile>(std::move(calls), options_.patience, std::move(file));
  }

  const OutsideFilesOptions options_;
};

}  // namespace

std::unique_ptr<FileSystem> MakeOutsideFiles(OutsideFilesOptions options) {
  return std::make_unique<OutsideFiles>(std::move(options));
}

}  // namespace tholos::base
