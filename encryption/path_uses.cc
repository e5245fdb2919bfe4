#include "encryption/path_uses.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/check.h"
#include "base/clock.h"

namespace tholos::encryption {
namespace {

bool IsWithin(std::string_view path, std::string_view tree) {
  return path.starts_with(tree) && (path.size() == tree.size() || path[tree.size()] == '/');
}

}  // namespace

std::string NormalPath(const std::string& path) {
  std::string normal = std::filesystem::path(path).lexically_normal();
  if (normal.size() > 1 && normal.ends_with('/')) normal.pop_back();
  return normal;
}

PathUses::Use::~Use() {
  const base::MutexLock lock(&all_->mutex_);
  if (entry_.has_value()) all_->uses_.erase(*entry_);
}

FileContents::Ptr PathUses::Use::contents() const {
  const base::MutexLock lock(&mutex_);
  return contents_;
}

void PathUses::Use::SetContents(const FileContents::Ptr& expected, FileContents::Ptr contents) {
  const base::MutexLock lock(&mutex_);
  if (contents_ == expected) contents_.swap(contents);
}

PathUses::UsePtr PathUses::Add(std::string path, bool reads) {
  auto use = std::make_unique<Use>(shared_from_this(), reads);
  use->entry_ = uses_.emplace(std::move(path), use.get());
  return use;
}

PathUses::UsePtr PathUses::Read(const std::string& path) {
  std::string normal = NormalPath(path);
  const base::MutexLock lock(&mutex_);
  return Add(std::move(normal), /*reads=*/true);
}

PathUses::UsePtr PathUses::TryChange(const std::string& path) {
  const base::MutexLock lock(&mutex_);
  if (!copied_.empty() && IsWithin(copied_, path)) {
    if (swapping_) return nullptr;
    changed_ = true;
  }
  return Add(path, /*reads=*/false);
}

Task<PathUses::UsePtr> PathUses::Change(std::string path) {
  path = NormalPath(path);
  UsePtr use;
  while ((use = TryChange(path)) == nullptr) co_await base::SleepFor(absl::Milliseconds(1));
  co_return use;
}

std::vector<PathUses::Use*> PathUses::UsesWithin(const std::string& path) {
  std::vector<Use*> found;
  for (auto at = uses_.lower_bound(path); at != uses_.end() && at->first.starts_with(path); ++at)
    if (IsWithin(at->first, path)) found.push_back(at->second);
  return found;
}

void PathUses::ForgetReaders(const std::string& path) {
  const std::string normal = NormalPath(path);
  const base::MutexLock lock(&mutex_);
  for (Use* use : UsesWithin(normal)) {
    if (!use->reads_ || !use->entry_.has_value()) continue;
    uses_.erase(*use->entry_);
    use->entry_.reset();
  }
}

void PathUses::NoteRename(const std::string& from, const std::string& to) {
  const std::string old_path = NormalPath(from);
  const std::string new_path = NormalPath(to);
  const base::MutexLock lock(&mutex_);
  for (Use* use : UsesWithin(old_path)) {
    if (use->reads_ || !use->entry_.has_value()) continue;
    auto entry = uses_.extract(*use->entry_);
    entry.key().replace(0, old_path.size(), new_path);
    use->entry_ = uses_.insert(std::move(entry));
  }
}

bool PathUses::BeginCopy(const std::string& path) {
  const std::string normal = NormalPath(path);
  const base::MutexLock lock(&mutex_);
  THOLOS_CHECK(copied_.empty()) << "one copy is made at a time";
  for (size_t end = normal.size(); end != std::string::npos && end > 0;
       end = normal.rfind('/', end - 1)) {
    const auto [first, last] = uses_.equal_range(normal.substr(0, end));
    if (std::any_of(first, last, [](const auto& use) { return !use.second->reads_; })) return false;
  }
  copied_ = normal;
  changed_ = false;
  return true;
}

bool PathUses::BeginSwap() {
  const base::MutexLock lock(&mutex_);
  swapping_ = !changed_;
  return swapping_;
}

void PathUses::EndCopy(const FileContents::Ptr& swapped) {
  std::vector<FileContents::Ptr> replaced;  // They are closed after the lock is released.
  const base::MutexLock lock(&mutex_);
  THOLOS_CHECK(swapped == nullptr || swapping_);
  for (Use* reader : swapped == nullptr ? std::vector<Use*>() : UsesWithin(copied_)) {
    const base::MutexLock of_reader(&reader->mutex_);
    replaced.push_back(std::exchange(reader->contents_, swapped));
  }
  copied_.clear();
  swapping_ = false;
}

}  // namespace tholos::encryption
