// PathUses: who uses which path, so that a file can be replaced with an equal copy while its owner goes on.
//
//   BeginCopy ──── copy ──── BeginSwap ── rename ── EndCopy
//   fails if the path       fails if it has been    readers move to the copy,
//   is being changed        changed; changes wait   and changes go on
//
// A change is a rename, a link or a removal of the path or of a directory above it, or a writer that has the file open. One copy is
// made at a time. Thread-safe.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "encryption/file_contents.h"

namespace tholos::encryption {

class PathUses : public std::enable_shared_from_this<PathUses> {
 public:
  // It counts until it is destroyed.
  class Use {
   public:
    Use(std::shared_ptr<PathUses> all, bool reads) : all_(std::move(all)), reads_(reads) {}
    Use(const Use&) = delete;
    Use& operator=(const Use&) = delete;
    ~Use();

    // Of a reader.
    FileContents::Ptr contents() const;
    // Does nothing unless the contents are still `expected`.
    void SetContents(const FileContents::Ptr& expected, FileContents::Ptr contents);

   private:
    friend class PathUses;
    const std::shared_ptr<PathUses> all_;
    const bool reads_;
    std::optional<std::multimap<std::string, Use*>::iterator> entry_;  // under all_->mutex_
    mutable base::Mutex mutex_;
    FileContents::Ptr contents_ ABSL_GUARDED_BY(mutex_);
  };
  using UsePtr = std::unique_ptr<Use>;

  // Both come before the operation.
  UsePtr Read(const std::string& path);
  Task<UsePtr> Change(std::string path);
  // The path, and all below it, may name other files than their readers have.
  void ForgetReaders(const std::string& path);
  // Writers follow their files.
  void NoteRename(const std::string& from, const std::string& to);

  bool BeginCopy(const std::string& path);
  bool BeginSwap();
  // `swapped` is null if the file has stayed.
  void EndCopy(const FileContents::Ptr& swapped);

 private:
  UsePtr Add(std::string path, bool reads) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  UsePtr TryChange(const std::string& path);
  std::vector<Use*> UsesWithin(const std::string& path) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  base::Mutex mutex_;
  std::multimap<std::string, Use*> uses_ ABSL_GUARDED_BY(mutex_);
  std::string copied_ ABSL_GUARDED_BY(mutex_);
  bool changed_ ABSL_GUARDED_BY(mutex_) = false;
  bool swapping_ ABSL_GUARDED_BY(mutex_) = false;
};

// One spelling for "./a//b" and "a/b/".
std::string NormalPath(const std::string& path);

}  // namespace tholos::encryption
