// A checker for the simulator: no key stream is used for two different texts, on any machine and in any process.
//
// It stands between a simulated disk and the encryption, and knows only the format of the header. Equal headers mean equal key streams.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/sim/sim_file_system.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::encryption {

class KeyStreams {
 public:
  // The result refers to this object and the disk.
  std::unique_ptr<base::FileSystem> Watch(base::sim::SimFileSystem& disk) {
    return std::make_unique<WatchedDisk>(*this, disk);
  }
  // The first reuse, or an empty text.
  const std::string& violation() const { return violation_; }
  size_t streams() const { return used_.size(); }

 private:
  template <typename T>
  using Task = base::Task<T>;

  // Returns the key id and the salt, or an empty text if the file has no key stream.
  static std::string StreamOf(std::string_view first) {
    if (first.size() < 64 || !first.starts_with("THOLCRYP") || first[12] != 1) return "";
    return base::StrCat(first.substr(16, 8), first.substr(32, 24));
  }

  // A write counts even if it fails, because a part of it may be on the disk.
  void Note(const std::string& stream, const std::string& path, uint64_t offset,
            std::string_view bytes) {
    std::string& used = used_[stream];
    const std::string_view before =
        std::string_view(used).substr(std::min<size_t>(offset, used.size()), bytes.size());
    if (violation_.empty() && !bytes.starts_with(before))
      violation_ = base::StrCat("a key stream is used twice, at byte ", offset, " of ", path);
    used.resize(std::max(used.size(), offset + bytes.size()));
    used.replace(offset, bytes.size(), bytes);
  }

  class WatchedFile final : public base::File {
   public:
    WatchedFile(KeyStreams& all, std::unique_ptr<base::File> file, std::string stream)
        : all_(all), file_(std::move(file)), stream_(std::move(stream)) {}

    Task<absl::Status> Write(uint64_t offset, std::string_view data) override {
      Note(offset, data);
      return file_->Write(offset, data);
    }
    Task<absl::Status> WriteDurably(uint64_t offset, std::string_view data) override {
      Note(offset, data);
      return file_->WriteDurably(offset, data);
    }
    Task<absl::StatusOr<std::string>> Read(uint64_t offset, size_t length) override {
      return file_->Read(offset, length);
    }
    Task<absl::Status> Sync() override { return file_->Sync(); }
    Task<absl::Status> Allocate(uint64_t length) override { return file_->Allocate(length); }
    Task<absl::Status> HoldSpace(uint64_t length) override { return file_->HoldSpace(length); }
    Task<absl::Status> Truncate(uint64_t length) override { return file_->Truncate(length); }
    Task<absl::StatusOr<uint64_t>> Size() override { return file_->Size(); }
    Task<absl::Status> Close() override { return file_->Close(); }
    const std::string& path() const override { return file_->path(); }

   private:
    void Note(uint64_t offset, std::string_view data) {
      if (data.empty()) return;
      if (offset == 0) stream_ = StreamOf(data);
      if (!stream_.empty())
        all_.Note(stream_, path(), offset == 0 ? 0 : offset - 64,
                  data.substr(offset == 0 ? 64 : 0));
    }

    KeyStreams& all_;
    const std::unique_ptr<base::File> file_;
    std::string stream_;
  };

  class WatchedDisk final : public base::FileSystem {
   public:
    WatchedDisk(KeyStreams& all, base::sim::SimFileSystem& disk) : all_(all), disk_(disk) {}

    Task<absl::StatusOr<std::unique_ptr<base::File>>> Open(std::string path,
                                                           base::OpenMode mode) override {
      THOLOS_CO_ASSIGN_OR_RETURN(auto file, co_await disk_.Open(path, mode));
      if (mode == base::OpenMode::kRead) co_return file;
      co_return std::make_unique<WatchedFile>(all_, std::move(file),
                                              StreamOf(disk_.Peek(path).value_or("")));
    }
    Task<absl::Status> Rename(std::string from, std::string to) override {
      return disk_.Rename(from, to);
    }
    Task<absl::Status> Remove(std::string path) override { return disk_.Remove(path); }
    Task<absl::Status> Link(std::string from, std::string to) override {
      return disk_.Link(from, to);
    }
    Task<absl::Status> MakeDirectories(std::string path) override {
      return disk_.MakeDirectories(path);
    }
    Task<absl::StatusOr<std::vector<base::DirectoryEntry>>> List(std::string path) override {
      return disk_.List(path);
    }
    Task<absl::StatusOr<bool>> Exists(std::string path) override { return disk_.Exists(path); }
    Task<absl::Status> SyncDirectory(std::string path) override {
      return disk_.SyncDirectory(path);
    }
    Task<absl::StatusOr<uint64_t>> FreeBytes(std::string path) override {
      return disk_.FreeBytes(path);
    }
    Task<absl::StatusOr<std::unique_ptr<Lock>>> LockFile(std::string path) override {
      return disk_.LockFile(path);
    }

   private:
    KeyStreams& all_;
    base::sim::SimFileSystem& disk_;
  };

  std::map<std::string, std::string> used_;  // the ciphertext of each stream
  std::string violation_;
};

}  // namespace tholos::encryption
