#include "embedded/watchers.h"

#include <utility>

#include "base/real/block_on.h"
#include "base/status_macros.h"
#include "embedded/convert.h"

namespace tholos::embedded {

class Watchers::Handle final : public client::Watcher {
 public:
  explicit Handle(std::shared_ptr<Watchers> all) : all_(std::move(all)) {}
  ~Handle() override { Cancel(); }

  absl::StatusOr<client::ChangeBatch> Next() override {
    if (first.has_value()) return *std::exchange(first, std::nullopt);
    watch::Batch batch;
    THOLOS_RETURN_IF_ERROR(all_->Run(all_->Read(this, &batch)));
    return ToChangeBatch(std::move(batch));
  }
  // It fails only after Close, which has removed the stream.
  void Cancel() override { all_->Run(all_->Remove(this)).IgnoreError(); }

  std::optional<client::ChangeBatch> first;

 private:
  const std::shared_ptr<Watchers> all_;
};

absl::StatusOr<std::unique_ptr<client::Watcher>> Watchers::Open(
    base::Task<absl::StatusOr<watch::Request>> request) {
  auto handle = std::make_unique<Handle>(shared_from_this());
  THOLOS_RETURN_IF_ERROR(Run(Add(handle.get(), std::move(request))));
  THOLOS_ASSIGN_OR_RETURN(handle->first, handle->Next());
  return handle;
}

absl::Status Watchers::Run(base::Task<absl::Status> task) {
  std::unique_lock lock(mutex_);
  absl::Status status;
  if (!closed_) {
    ++running_;
    lock.unlock();
    status = base::BlockOn(shard_, std::move(task));
    lock.lock();
    if (--running_ == 0) idle_.notify_all();
  }
  return closed_ ? absl::CancelledError("the database is closed") : status;
}

base::Task<absl::Status> Watchers::Add(const Handle* handle,
                                       base::Task<absl::StatusOr<watch::Request>> request) {
  THOLOS_CO_ASSIGN_OR_RETURN(watch::Request bound, co_await std::move(request));
  THOLOS_CO_ASSIGN_OR_RETURN(streams_[handle], co_await service_.Open(std::move(bound)));
  co_return absl::OkStatus();
}

base::Task<absl::Status> Watchers::Read(const Handle* handle, watch::Batch* batch) {
  if (!streams_.contains(handle)) co_return absl::CancelledError("the watch was cancelled");
  const std::shared_ptr<watch::Stream> stream = streams_[handle];
  THOLOS_CO_ASSIGN_OR_RETURN(*batch, co_await stream->Next());
  co_return absl::OkStatus();
}

base::Task<absl::Status> Watchers::Remove(const Handle* handle) {
  if (handle == nullptr) streams_.clear();
  if (const auto removed = streams_.extract(handle))
    removed.mapped()->End(absl::CancelledError("the watch was cancelled"));
  co_return absl::OkStatus();
}

void Watchers::Close() {
  std::unique_lock lock(mutex_);
  if (std::exchange(closed_, true)) return;
  service_.EndStreams();
  idle_.wait(lock, [this] { return running_ == 0; });
  THOLOS_CHECK_OK(base::BlockOn(shard_, Remove(nullptr)));
}

}  // namespace tholos::embedded
