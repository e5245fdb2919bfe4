// Service: the doors of this node's replica (replica.h) to the coordinators of other nodes. Answers
// kWrite, kRepairWrite, kHint, kReplayWrite, kReadData, kReadDigest and those of repair, kFind, kScan,
// kForwardWrite through the forwarder (coordinator/write/forward.h), and kTraced around them.
//
// Before the replica's own gates there is one here, for memory: writes in progress are bounded, and
// refused beyond that; reads with large answers wait in turn.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/executor.h"
#include "data/read.h"
#include "replica/replica.h"
#include "replica/steps.h"
#include "replica/timestamp_source.h"
#include "replica/write.h"
#include "rpc/transport.h"

namespace tholos::replica {

struct ServiceOptions {
  // Writes being applied, a shard. Beyond it a write is refused: its coordinator hints it.
  int64_t in_flight_bytes_max = 128 << 20;
  // Answers of reads being made, a shard: what ChargeOfAnswer says, beyond kSmallAnswer. Beyond it
  // reads wait in turn; what expires meanwhile is dropped. What has been made is the transport's,
  // whose queues have bounds of their own.
  int64_t answer_bytes_max = 64 << 20;
};

// Lives until the transport has stopped; it has no work of its own.
class Service {
 public:
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    Replica& replica;
    TimestampSource& timestamps;  // follows what peers write
  };
  Service(ServiceOptions options, Deps deps);

  // Who answers kForwardWrite, with the notes of a traced request, else nullptr.
  using Forward = std::function<base::Task<absl::StatusOr<std::string>>(rpc::Incoming, StepNotes*)>;
  // Both before the transport starts. SetForward is for nodes that relay.
  void SetForward(Forward forward) { forward_ = std::move(forward); }
  void RegisterWith(rpc::Transport& transport);

  // Applies a write that came with `message`, whose body is not looked at. On a shard. `notes`: of a
  // traced request, else nullptr.
  base::Task<absl::StatusOr<std::string>> Apply(Write write, rpc::Incoming message,
                                                StepNotes* notes);

 private:
  // Confined to its shard.
  struct Shard {
    explicit Shard(const ServiceOptions& options)
        : in_flight(base::Semaphore::ByOwner{options.in_flight_bytes_max}),
          answers(base::Semaphore::ByOwner{options.answer_bytes_max}) {}
    base::Semaphore in_flight;
    base::Semaphore answers;
  };

  Shard& Here();
  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message, StepNotes* notes);
  base::Task<absl::StatusOr<std::string>> AnswerTraced(rpc::Incoming message);
  base::Task<absl::StatusOr<std::string>> Read(rpc::Incoming message, StepNotes* notes);
  base::Task<absl::StatusOr<std::string>> CheckRepairSource(rpc::Incoming message);
  base::Task<absl::StatusOr<std::string>> ReadMany(rpc::Incoming message);
  base::Task<absl::StatusOr<std::string>> Find(rpc::Incoming message, StepNotes* notes);
  base::Task<absl::StatusOr<std::string>> Scan(rpc::Incoming message, StepNotes* notes);

  const Deps deps_;
  Forward forward_;
  std::vector<std::unique_ptr<Shard>> shards_;
};

}  // namespace tholos::replica
