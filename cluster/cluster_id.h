// The id by which clients know their cluster. It is the id of the metadata log, as text.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "base/uuid.h"

namespace tholos::cluster {

// Thread-safe.
class ClusterId {
 public:
  void Set(const base::Uuid& log) {
    if (log.IsNil()) return;
    const base::MutexLock lock(&mutex_);
    if (std::string id = log.ToString(); id != id_) former_ = std::exchange(id_, std::move(id));
  }

  std::string Get() const {
    const base::MutexLock lock(&mutex_);
    return id_;
  }

  bool Matches(std::string_view id) const {
    const base::MutexLock lock(&mutex_);
    return id == id_ || id == former_;
  }

 private:
  mutable base::Mutex mutex_;
  std::string id_ ABSL_GUARDED_BY(mutex_);
  // A seed that gives up its empty cluster for another (hello.h) keeps its clients.
  std::string former_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::cluster
