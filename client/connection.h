// One node as a client reaches it: its channel, the streams that are open, and how long it is left
// out after it could not be reached.
//
// The first stream runs on a shard of the node's choice, and tells how many shards there are. Calls for
// the tokens of another shard then open a stream to that shard, on the same channel.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "base/mutex.h"
#include "base/real/real_clock.h"
#include "client/channels.h"
#include "client/session.h"
#include "data/key.h"

namespace tholos::client {

// Thread-safe; held by a shared_ptr, which its streams' ends do not extend.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // `lost` is called on a thread of gRPC's when a stream has ended that was not cancelled. `channels` lives until Close.
  Connection(std::string address, Channels& channels, absl::AnyInvocable<void()> lost);
  // Cancels the streams.
  ~Connection();

  const std::string& address() const { return address_; }
  std::shared_ptr<tholos::v1::Tholos::Stub> stub() const;
  // The datacenter of the node that has answered a probe at this address. Nothing: none has.
  std::optional<std::string> probed_datacenter() const;
  void NoteProbed(std::string datacenter);
  // Calls under way.
  size_t open() const;
  // Whether UseSession would give a stream.
  bool available(base::MonotonicTime now) const;
  // The stream for the token's shard, open or new; null while the node is left out.
  std::shared_ptr<Session> UseSession(base::MonotonicTime now, std::optional<data::Token> token);
  // True once a second while calls get no response.
  bool Sweep(base::MonotonicTime now);
  // Ends the streams and leaves the node out, unless it has responded since Sweep was true.
  void BreakIfSilent();
  // Why the last stream ended; OK if it did not.
  absl::Status last_end() const;
  // No stream is open when it returns, and none is opened any more.
  void Close();

 private:
  bool IsAvailable(base::MonotonicTime now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::vector<std::shared_ptr<Session>> OpenSessions() const;
  void OnEnded(size_t slot, bool connected, const absl::Status& why);

  const std::string address_;
  Channels& channels_;
  absl::AnyInvocable<void()> lost_;
  const base::RealClock clock_;
  mutable base::Mutex mutex_;
  std::shared_ptr<tholos::v1::Tholos::Stub> stub_ ABSL_GUARDED_BY(mutex_);
  std::optional<std::string> probed_datacenter_ ABSL_GUARDED_BY(mutex_);
  // Slot 0 has the first stream, and slot 1 + n that of shard n. A slot is null once its stream has ended.
  std::vector<std::shared_ptr<Session>> sessions_ ABSL_GUARDED_BY(mutex_) = {nullptr};
  int failures_ ABSL_GUARDED_BY(mutex_) = 0;  // in a row
  base::MonotonicTime back_at_ ABSL_GUARDED_BY(mutex_);
  absl::Status last_end_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<base::MonotonicTime> probe_at_ ABSL_GUARDED_BY(mutex_);
  bool silent_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace tholos::client
