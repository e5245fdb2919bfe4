// The watches of an embedded database.
#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>

#include "base/async/loop.h"
#include "client/watch.h"
#include "watch/service.h"

namespace tholos::embedded {

// Thread-safe. The streams live on one shard, and are destroyed there before their node is.
class Watchers : public std::enable_shared_from_this<Watchers> {
 public:
  Watchers(base::Loop& shard, watch::Service& service) : shard_(shard), service_(service) {}

  // Runs `request` on the shard, and blocks until the stream has its starting position.
  absl::StatusOr<std::unique_ptr<client::Watcher>> Open(
      base::Task<absl::StatusOr<watch::Request>> request);
  // Ends all streams. Their watchers return kCancelled from then on.
  void Close();

 private:
  class Handle;

  // Blocks until `task` has run on the shard. kCancelled after Close.
  absl::Status Run(base::Task<absl::Status> task);
  base::Task<absl::Status> Add(const Handle* handle,
                               base::Task<absl::StatusOr<watch::Request>> request);
  base::Task<absl::Status> Read(const Handle* handle, watch::Batch* batch);
  // Null stands for all.
  base::Task<absl::Status> Remove(const Handle* handle);

  base::Loop& shard_;
  watch::Service& service_;
  std::map<const Handle*, std::shared_ptr<watch::Stream>> streams_;  // on the shard
  std::mutex mutex_;
  std::condition_variable idle_;
  int running_ = 0;
  bool closed_ = false;
};

}  // namespace tholos::embedded
