// Session: many calls in flight to one shard of a node, answered in any order. What is submitted while a message is being written goes
// out together as the next one.
//
// The calls travel in streams of tholos.v1 Session, each of which is a lease (docs/guides/proxies.md):
//
//   opening ──> takes calls ──> closed for writes ──> ended
//   calls       until it is too large or too old, or its     Its unanswered calls fail, and the
//   queue up    channel is replaced or has got GOAWAY        next call opens another stream.
//
// No call is written before its stream has a connection, so a failure to connect is known to have had no effect.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "base/real/real_clock.h"
#include "client/retry.h"
#include "client/route.h"

namespace tholos::client {

// Thread-safe. It is held by a shared_ptr, also by its streams.
class Session : public std::enable_shared_from_this<Session> {
 public:
  // Called once a call, on one of gRPC's threads, the timers' thread, or inside Submit: with the
  // answer, whose parts may be moved out, or else with null and the failure.
  using Done = absl::AnyInvocable<void(tholos::v1::SessionAnswer*, const Failure&)>;
  // A stream has ended because the address could not be reached, or has fallen silent.
  struct Loss {
    absl::Status why;
    bool was_heard = false;
    bool is_silent = false;
  };
  using Lost = std::function<void(const Loss&)>;

  // `lost` may be null. It is called before the stream's calls fail. Without a `shard`, the node chooses one.
  Session(std::shared_ptr<Route> route, Lost lost, std::optional<int> shard = std::nullopt);

  // The node's shard that runs this session. Until the node has reported it, this is 0 of 1.
  struct alignas(8) Shard {
    int index;
    int count;
  };
  Shard shard() const { return shard_.load(std::memory_order_relaxed); }
  int sharding_bits() const { return sharding_bits_; }

  void Submit(tholos::v1::SessionCall call, base::MonotonicTime give_up, Done done);
  // Fails the calls whose time to give up has come, and ends streams that are old or silent. Call it at least once a second.
  // Returns whether a response has come since the last time.
  bool Sweep(base::MonotonicTime now);
  // Fails all calls, now and later. AwaitStreams returns when gRPC has let go of the streams.
  void Cancel();
  void AwaitStreams();
  size_t open() const { return open_count_.load(std::memory_order_relaxed); }

 private:
  class Stream;
  struct Open {
    base::MonotonicTime give_up;
    Done done;
    size_t bytes = 0;
    Stream* stream = nullptr;  // null until it is sent
  };
  using Calls = absl::flat_hash_map<uint64_t, Open>;

  // Releases the lock, and starts the next write or stream if there is one to start.
  void Proceed(std::unique_lock<std::mutex> lock);
  void OnResponse(Stream& stream, tholos::v1::SessionResponse& response);
  void OnEnded(Stream& stream, const grpc::Status& status);
  // These require the lock.
  bool FillRequest();
  void CloseCurrent();
  Done Remove(Calls::iterator call);

  const std::shared_ptr<Route> route_;
  const Lost lost_;
  const base::RealClock clock_;
  std::atomic<size_t> open_count_{0};
  std::atomic<Shard> shard_{Shard{0, 1}};
  std::atomic<int> sharding_bits_{0};
  std::atomic<int> delivering_{
      0};  // responses whose callbacks run, which keeps further ones from being read

  std::mutex mutex_;  // of all below, and of the streams' state
  std::condition_variable stream_ended_;
  std::optional<int> wanted_shard_;
  Calls open_;
  std::deque<tholos::v1::SessionCall> queued_;
  size_t sent_bytes_ = 0;  // of the open calls
  uint64_t next_id_ = 1;
  std::vector<Stream*> streams_;  // oldest first
  Stream* current_ = nullptr;     // It takes calls.
  base::MonotonicTime swept_at_ = clock_.Now();
  bool heard_ = false;
  bool is_cancelled_ = false;
};

}  // namespace tholos::client
