#include "sstable/file_cache.h"

#include <utility>

#include "base/annotate.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/status_macros.h"

namespace tholos::sstable {

using base::Task;

// It counts against the bound until its last read has ended.
struct FileCache::Descriptor {
  explicit Descriptor(std::shared_ptr<FileCache> owner) : cache(std::move(owner)) {}
  ~Descriptor() { --cache->descriptors_; }
  const std::shared_ptr<FileCache> cache;
  std::unique_ptr<base::File> file;
};

class FileCache::CachedFile final : public base::File {
 public:
  using Bytes = absl::StatusOr<std::string>;
  using DescriptorPtr = std::shared_ptr<Descriptor>;

  CachedFile(std::shared_ptr<FileCache> cache, std::string path)
      : cache_(std::move(cache)), path_(std::move(path)) {}
  ~CachedFile() override {
    const base::MutexLock cache_lock(&cache_->mutex_);
    const base::MutexLock lock(&mutex_);
    if (descriptor_ != nullptr) cache_->open_.erase(position_);
  }

  Task<absl::Status> Load() {
    THOLOS_CO_ASSIGN_OR_RETURN(const DescriptorPtr descriptor, co_await OpenDescriptor());
    THOLOS_CO_ASSIGN_OR_RETURN(size_, co_await descriptor->file->Size());
    co_return absl::OkStatus();
  }

  // A file that was read since the last call gets a second chance.
  bool TryEvict() {
    const base::MutexLock lock(&mutex_);
    if (std::exchange(used_, false) || descriptor_.use_count() > 1) return false;
    descriptor_.reset();
    return true;
  }

  Task<Bytes> Read(uint64_t offset, size_t length) override {
    DescriptorPtr descriptor = Use();
    if (descriptor == nullptr) return ReopenAndRead(offset, length);
    Task<Bytes> read = descriptor->file->Read(offset, length);
    if (auto ready = read.TakeReady()) return Task<Bytes>::Ready(*std::move(ready));
    return AwaitRead(std::move(descriptor), std::move(read));
  }
  Task<absl::StatusOr<uint64_t>> Size() override {
    return Task<absl::StatusOr<uint64_t>>::Ready(size_);
  }
  const std::string& path() const override { return path_; }
  Task<absl::Status> Close() override { return Task<absl::Status>::Ready(absl::OkStatus()); }

  Task<absl::Status> Write(uint64_t, std::string_view) override { return Refuse(); }
  Task<absl::Status> WriteDurably(uint64_t, std::string_view) override { return Refuse(); }
  Task<absl::Status> Sync() override { return Refuse(); }
  Task<absl::Status> Allocate(uint64_t) override { return Refuse(); }
  Task<absl::Status> Truncate(uint64_t) override { return Refuse(); }

 private:
  Task<absl::Status> Refuse() const {
    return Task<absl::Status>::Ready(
        absl::FailedPreconditionError(path_ + " is open for reading only"));
  }

  DescriptorPtr Use() {
    const base::MutexLock lock(&mutex_);
    used_ = true;
    return descriptor_;
  }

  static Task<Bytes> AwaitRead(DescriptorPtr /*kept_open*/, Task<Bytes> read) {
    co_return co_await std::move(read);
  }

  Task<Bytes> ReopenAndRead(uint64_t offset, size_t length) {
    cache_->reopened_.Add();
    const absl::StatusOr<DescriptorPtr> descriptor = co_await OpenDescriptor();
    if (absl::IsNotFound(descriptor.status()))
      co_return base::WithFile(path_, absl::DataLossError(descriptor.status().message()));
    if (!descriptor.ok()) co_return descriptor.status();
    co_return co_await (*descriptor)->file->Read(offset, length);
  }

  Task<absl::StatusOr<DescriptorPtr>> OpenDescriptor() {
    while (!cache_->TryReserve()) {
      co_await base::SleepFor(absl::Milliseconds(1));
      if (DescriptorPtr of_another_read = Use()) co_return of_another_read;
    }
    auto opened = std::make_shared<Descriptor>(cache_);
    THOLOS_CO_ASSIGN_OR_RETURN(opened->file,
                               co_await cache_->fs_.Open(path_, base::OpenMode::kRead));
    co_return Install(std::move(opened));
  }

  DescriptorPtr Install(DescriptorPtr opened) {
    const base::MutexLock cache_lock(&cache_->mutex_);
    const base::MutexLock lock(&mutex_);
    if (descriptor_ != nullptr) return descriptor_;
    position_ = cache_->open_.insert(cache_->open_.end(), this);
    return descriptor_ = std::move(opened);
  }

  const std::shared_ptr<FileCache> cache_;
  const std::string path_;
  uint64_t size_ = 0;
  base::Mutex mutex_;
  DescriptorPtr descriptor_ ABSL_GUARDED_BY(mutex_);
  std::list<CachedFile*>::iterator position_
      ABSL_GUARDED_BY(mutex_);  // It is valid while there is a descriptor.
  bool used_ ABSL_GUARDED_BY(mutex_) = false;
};

FileCache::FileCache(base::FileSystem& fs, base::Metrics& metrics, size_t descriptors_max)
    : fs_(fs),
      reopened_(metrics.AddCounter(
          "tholos_sstable_reopens_total",
          "Reads that had to open their SSTable again, because descriptors are short")),
      descriptors_max_(descriptors_max) {
  THOLOS_CHECK(descriptors_max > 0);
}

Task<absl::StatusOr<std::unique_ptr<base::File>>> FileCache::Open(std::string path) {
  auto file = std::make_unique<CachedFile>(shared_from_this(), std::move(path));
  THOLOS_CO_RETURN_IF_ERROR(co_await file->Load());
  co_return std::unique_ptr<base::File>(std::move(file));
}

bool FileCache::TryReserve() {
  const base::MutexLock lock(&mutex_);
  for (size_t steps = 2 * open_.size(); descriptors_ >= descriptors_max_; --steps) {
    if (steps == 0 || open_.empty()) return false;
    if (open_.front()->TryEvict()) {
      open_.pop_front();
    } else {
      open_.splice(open_.end(), open_, open_.begin());
    }
  }
  ++descriptors_;
  return true;
}

}  // namespace tholos::sstable
