// One node as a client reaches it: its route, its sessions, and how long it is left out after it
// could not be reached.
//
// The first session runs on a shard of the node's choice, and tells how many shards there are. Calls for
// the tokens of another shard then open a session to that shard, on the same route.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "base/mutex.h"
#include "base/real/real_clock.h"
#include "client/route.h"
#include "client/session.h"
#include "data/key.h"

namespace tholos::client {

// Thread-safe; held by a shared_ptr, which its streams' ends do not extend.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // `lost` is called on a thread of gRPC's when a stream was lost (Session::Loss).
  Connection(std::shared_ptr<Route> route, absl::AnyInvocable<void()> lost);
  // Cancels the streams.
  ~Connection();

  const std::string& address() const { return route_->address(); }
  // Null once it is closed.
  std::shared_ptr<tholos::v1::Tholos::Stub> stub() const;
  // The datacenter of the node that has answered a probe at this address. Nothing: none has.
  std::optional<std::string> probed_datacenter() const;
  void NoteProbed(std::string datacenter);
  // Calls under way.
  size_t open() const;
  // Whether UseSession would give a session.
  bool available(base::MonotonicTime now) const;
  // A stream was silent, and nothing has responded at this address since. A call there may wait for long.
  bool is_silent() const;
  // The session for the token's shard; null while the node is left out.
  std::shared_ptr<Session> UseSession(base::MonotonicTime now, std::optional<data::Token> token);
  // True once a second while it is silent.
  bool Sweep(base::MonotonicTime now);
  // Why the last stream was lost; OK if none was.
  absl::Status last_end() const;
  // No stream is open when it returns, and none is opened any more.
  void Close();

 private:
  std::vector<std::shared_ptr<Session>> OpenSessions() const;
  void OnLost(const Session::Loss& loss);

  const std::shared_ptr<Route> route_;
  absl::AnyInvocable<void()> lost_;
  const base::RealClock clock_;
  mutable base::Mutex mutex_;
  std::optional<std::string> probed_datacenter_ ABSL_GUARDED_BY(mutex_);
  // Slot 0 has the first session, and slot 1 + n that of shard n. A slot is null until it is used.
  std::vector<std::shared_ptr<Session>> sessions_ ABSL_GUARDED_BY(mutex_) = {nullptr};
  int failures_ ABSL_GUARDED_BY(mutex_) = 0;  // in a row
  base::MonotonicTime back_at_ ABSL_GUARDED_BY(mutex_);
  absl::Status last_end_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<base::MonotonicTime> probe_at_
      ABSL_GUARDED_BY(mutex_);  // It is set while it is silent.
};

}  // namespace tholos::client
