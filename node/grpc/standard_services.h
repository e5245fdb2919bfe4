// The services that gRPC's tools expect of a server: health checks and reflection. Neither needs a login.
#pragma once

#include <atomic>
#include <list>
#include <memory>

#include "base/async/event.h"
#include "node/grpc/stream_call.h"

namespace tholos::node {

// It outlives the calls of its port.
class HealthService {
 public:
  // "" is the whole server. It and tholos.v1.Tholos are serving only in the first state, and tholos.v1.Admin also in the second.
  enum class State : uint8_t { kServing, kAdminOnly, kStopping };

  explicit HealthService(ClientPort& port);
  // From any thread.
  void Report(State state);

 private:
  base::Task<absl::Status> Check(StreamCall& call);
  base::Task<absl::Status> Watch(StreamCall& call);

  base::Loop& first_shard_;
  std::atomic<State> state_ = State::kServing;
  const std::shared_ptr<std::list<base::Event>> watches_ =
      std::make_shared<std::list<base::Event>>();  // on shard 0
};

void AddReflection(ClientPort& port);

}  // namespace tholos::node
