// The native protocol's server as something that is opened and shut while the node runs. All other nodes,
// and through them all clients, are told whether this one takes any.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "cql/auth/authenticator.h"
#include "node/errands.h"
#include "node/native/event_source.h"
#include "node/native/server.h"
#include "node/node.h"

namespace tholos::node {

// Thread-safe; every call blocks, so none is for a loop's thread.
class DriverDoor {
 public:
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    base::Metrics& metrics;
    base::Log& log;
    Node& node;
    // Called once, when the door is opened first.
    std::function<absl::StatusOr<std::unique_ptr<cql::auth::Authenticator>>()> make_authenticator;
    storage::RequestMemory* request_memory = nullptr;  // null: requests have their own share only
  };
  DriverDoor(native::ServerOptions options, Deps deps)
      : options_(std::move(options)), deps_(std::move(deps)) {}
  ~DriverDoor() { ShutForGood(); }

  // OK if it is open already. kFailedPrecondition: the port is in use, or the door was shut for good.
  absl::Status Open();
  // The requests in progress are answered first. Only then are the peers and the drivers told, because a driver that
  // learns of it may close its connections, and resend what has already run.
  void Shut();
  // Begins a Shut, and returns whether the port is closed and all its requests are answered. It does not block.
  bool ShutInBackground();
  void ShutForGood();
  // Resume opens the port only if Suspend closed it, and nobody has called Shut since.
  void Suspend();
  absl::Status Resume();
  bool is_open() const { return is_open_; }

 private:
  absl::Status OpenHere() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ShutHere() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const native::ServerOptions options_;
  const Deps deps_;
  std::atomic<bool> is_open_ = false;
  std::atomic<bool> has_server_ = false;
  std::atomic<bool> shut_pending_ = false;
  std::atomic<bool> suspended_ = false;
  absl::Mutex mutex_;
  bool for_good_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<cql::auth::Authenticator> authenticator_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<native::Server> server_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<native::EventSource> events_ ABSL_GUARDED_BY(mutex_);
  Errands errands_;  // last: it uses all others
};

}  // namespace tholos::node
