#include "node/driver_door.h"

#include <utility>

#include "base/real/block_on.h"
#include "coordinator/coordinator_impl.h"

namespace tholos::node {
namespace {

base::Task<void> StartEvents(native::EventSource* events, Node* node) {
  node->SetServing(true);
  events->Start();
  co_return;
}

base::Task<void> StopEvents(native::EventSource* events, Node* node) {
  node->SetServing(false);
  co_await events->Stop();
}

}  // namespace

absl::Status DriverDoor::Open() {
  absl::MutexLock lock(&mutex_);
  return OpenHere();
}

void DriverDoor::Suspend() {
  absl::MutexLock lock(&mutex_);
  suspended_ = server_ != nullptr;
  ShutHere();
}

absl::Status DriverDoor::Resume() {
  absl::MutexLock lock(&mutex_);
  return suspended_ && !for_good_ ? OpenHere() : absl::OkStatus();
}

absl::Status DriverDoor::OpenHere() {
  if (for_good_) {
    return absl::FailedPreconditionError(
        "the native protocol's port is permanently closed: the node was drained or is stopping");
  }
  if (server_ != nullptr) return absl::OkStatus();
  if (authenticator_ == nullptr) {
    auto authenticator = deps_.make_authenticator();
    if (!authenticator.ok()) return authenticator.status();
    authenticator_ = *std::move(authenticator);
  }
  auto server = native::Server::Start(
      options_, {deps_.clock, deps_.executor, deps_.node.queries(), *authenticator_, deps_.metrics,
                 deps_.log, &deps_.node.clients(), deps_.request_memory, &deps_.node.failures()});
  if (!server.ok()) return server.status();
  server_ = *std::move(server);
  has_server_ = true;
  events_ = std::make_unique<native::EventSource>(deps_.node, *server_, deps_.metrics, deps_.log);
  base::BlockOn(deps_.executor.shard(0), StartEvents(events_.get(), &deps_.node));
  is_open_ = true;
  return absl::OkStatus();
}

void DriverDoor::Shut() {
  absl::MutexLock lock(&mutex_);
  suspended_ = false;
  ShutHere();
}

bool DriverDoor::ShutInBackground() {
  suspended_ = false;
  if (!has_server_) return true;
  if (!shut_pending_.exchange(true)) {
    errands_.Add([this] {
      Shut();
      shut_pending_ = false;
    });
  }
  return false;
}

void DriverDoor::ShutForGood() {
  absl::MutexLock lock(&mutex_);
  // A statement with USING TIMEOUT would hold the stop up for an hour. gRPC is served until the drivers are gone.
  if (!std::exchange(for_good_, true))
    base::BlockOn(deps_.executor.shard(0),
                  deps_.node.coordinator().EndRequestsBy(
                      deps_.clock.Now() + options_.request_timeout + absl::Seconds(15)));
  ShutHere();
  authenticator_.reset();
}

void DriverDoor::ShutHere() {
  if (server_ == nullptr) return;
  is_open_ = false;
  server_->Quiesce();
  base::BlockOn(deps_.executor.shard(0), StopEvents(events_.get(), &deps_.node));
  events_.reset();
  server_.reset();
  has_server_ = false;
}

}  // namespace tholos::node
