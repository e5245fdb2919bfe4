// CountWriter: takes increments of counters to a replica that counts them (leader.h).
//
// This node leads if it is a replica; else the nearest one that is alive does. Increments of one counter are
// counted by whichever replicas their clients ask, and where many meet they are taken together: a hot
// counter is no slower for it.
//
//   kCount   level (1) | number (fixed64) | the mutation, encoded   ->   how it ended (base/errors.h,
//            EncodeStatus)
//
// A message may come twice. Its sender gives no number twice, and the leader remembers it as long as a copy may
// come: both get one answer.
//
// A leader that did not answer may have counted: then nobody else is asked, for it would count again. One that
// was not reached, or refused at its door, did not.
//
// An increment that is to count once, however often its client repeats it, is not a leader's, who may be away
// when it comes again. It is decided (decide/decider.h), which remembers what was applied; the shard that
// decisions count in is nobody else's. If all its attempts come to one datacenter, that datacenter's own Paxos instance
// decides it, in a shard of its own. A kCount at LOCAL_SERIAL has no increment: it ends what is open in that instance (folder.h).
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/random.h"
#include "coordinator/coordinator.h"
#include "coordinator/count/leader.h"
#include "coordinator/decide/decider.h"
#include "coordinator/shard_context.h"
#include "coordinator/write/write.h"
#include "rpc/transport.h"

namespace tholos::coordinator {

struct CountMessage {
  ConsistencyLevel level = ConsistencyLevel::kQuorum;
  uint64_t number = 0;
  data::Mutation increments;
  friend bool operator==(const CountMessage&, const CountMessage&) = default;
};
std::string EncodeCount(const CountMessage& message);
// kDataLoss if it is malformed.
absl::StatusOr<CountMessage> DecodeCount(std::string_view bytes);

// Confined to its shard.
class CountWriter {
 public:
  struct Deps {
    ShardContext& shard;
    Writer& writer;
    Decider& decider;
    CounterCuts& cuts;
    CounterFolder& folder;
  };
  CountWriter(Deps deps, base::RandomStream random)
      : shard_(deps.shard),
        writer_(deps.writer),
        decider_(deps.decider),
        cuts_(deps.cuts),
        folder_(deps.folder),
        random_(random),
        leader_(deps.shard, deps.writer, deps.cuts, deps.folder) {}

  // Coordinator::Count. `mutation` outlives the task.
  base::Task<absl::Status> Count(const data::Mutation& mutation, std::optional<base::Uuid> request,
                                 RequestOptions options);
  // Answers kCount.
  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message);

 private:
  base::Task<absl::Status> Perform(const data::Mutation& mutation,
                                   std::optional<base::Uuid> request,
                                   const RequestOptions& options);
  base::Task<absl::Status> PerformParts(const data::Mutation& mutation,
                                        std::optional<base::Uuid> request,
                                        const RequestOptions& options);
  base::Task<absl::Status> Increment(const data::Mutation& increments,
                                     std::optional<base::Uuid> request,
                                     const RequestOptions& options);
  base::Task<absl::Status> CountOnce(data::Mutation mutation, base::Uuid request,
                                     RequestOptions options);
  base::Task<absl::Status> CountSomewhere(const data::Mutation& increments,
                                          const RequestOptions& options);
  base::Task<absl::Status> CountAt(ring::NodeId leader, const std::string& message,
                                   data::Token token, uint64_t epoch,
                                   const RequestOptions& options);

  // A message that this node leads, until no copy of it can come any more.
  struct Led {
    base::Event done;
    absl::Status outcome;
  };
  using MessageId = std::pair<base::Endpoint, uint64_t>;
  // True if it is the first copy.
  bool Remember(const MessageId& id, base::MonotonicTime now, base::Deadline deadline,
                std::shared_ptr<Led>* led);

  ShardContext& shard_;
  Writer& writer_;
  Decider& decider_;
  CounterCuts& cuts_;
  CounterFolder& folder_;
  base::RandomStream random_;  // numbers the messages
  CountLeader leader_;
  std::map<MessageId, std::shared_ptr<Led>> led_;
  std::deque<std::pair<base::Deadline, MessageId>> forgotten_at_;  // in the order they came
};

}  // namespace tholos::coordinator
