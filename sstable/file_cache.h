// FileCache: lets any number of immutable files be open with a bounded number of descriptors.
//
// When the bound is reached, a file that was not read lately gives up its descriptor (the CLOCK algorithm). Its next read opens it
// again by its path, so it must keep that name. If it is gone by then, the read fails with kDataLoss.
#pragma once

#include <atomic>
#include <cstddef>
#include <list>
#include <memory>
#include <string>

#include "base/file_system.h"
#include "base/metrics.h"
#include "base/mutex.h"

namespace tholos::sstable {

// Thread-safe, as its files are. It is owned by a shared_ptr.
class FileCache : public std::enable_shared_from_this<FileCache> {
 public:
  // `fs` and `metrics` outlive all reads.
  FileCache(base::FileSystem& fs, base::Metrics& metrics, size_t descriptors_max);

  // As FileSystem::Open for reading.
  base::Task<absl::StatusOr<std::unique_ptr<base::File>>> Open(std::string path);
  size_t descriptors() const { return descriptors_; }

 private:
  class CachedFile;
  struct Descriptor;

  // False: all descriptors are being read from.
  bool TryReserve();

  base::FileSystem& fs_;
  base::Counter& reopened_;
  const size_t descriptors_max_;
  std::atomic<size_t> descriptors_ = 0;
  base::Mutex mutex_;  // It is locked before that of a file.
  std::list<CachedFile*> open_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::sstable
