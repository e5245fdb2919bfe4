// ReplicaClient: what a coordinator asks of a replica, whether it is this node's (replica/replica.h) or
// another's (over the transport).
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/checksum.h"
#include "coordinator/coordinator.h"
#include "data/index_query.h"
#include "data/read.h"
#include "gossip/liveness.h"
#include "replica/replica.h"
#include "replica/write.h"
#include "ring/cluster_state.h"
#include "rpc/transport.h"

namespace tholos::coordinator {

// A read command and its bytes, encoded once for all replicas.
struct ReadMessage {
  data::ReadCommand command;
  std::string body;
  bool background = false;  // in the class of repair
  // How a replica is asked for the data, or for its digest.
  rpc::Verb verb(bool data) const;
  static std::shared_ptr<const ReadMessage> Of(data::ReadCommand command, bool background = false);
};

struct ReplicaDeps {
  rpc::Transport& transport;
  replica::Replica& own;
  const ring::ClusterStateHolder& cluster;
  // Told of nodes that refuse a call, so that their death is found soon.
  const gossip::LivenessView& liveness;
};

// How a replica is asked.
struct Asking {
  base::Deadline deadline;
  uint64_t epoch = 0;  // of the cluster state by which it was chosen; 0: by none, or long ago
  TraceHandle trace = nullptr;  // gets the replica's steps
};

// Usable from every shard; the caller's loop is resumed. kDeadlineExceeded means no answer in time,
// rpc::IsBrokenOff none any more; every other error that the replica, or the way to it, failed.
class ReplicaClient {
 public:
  ReplicaClient(ring::NodeId self, ReplicaDeps deps) : self_(self), deps_(deps) {}

  // `verb`: kWrite, kRepairWrite, kReplayWrite or kHint. OK: durable there.
  base::Task<absl::Status> Apply(ring::NodeId to, rpc::Verb verb, replica::WritePtr write,
                                 Asking asking) const;
  // The same of another node than this, without a task or a trace: the answer comes to
  // `sink` (rpc/transport.h), which hands it to Note. `state` is a current one.
  struct Question {
    ring::NodeId to;
    rpc::Verb verb = rpc::Verb::kEcho;
    int64_t token = rpc::kNoToken;
    std::string_view body;
    uint64_t epoch = 0;  // as of Asking
  };
  void Ask(const ring::ClusterState& state, const Question& question, base::Deadline deadline,
           std::shared_ptr<rpc::AnswerSink> sink, uint32_t which) const;
  // What a replica answered: one that refuses is looked after.
  void Note(ring::NodeId node, const absl::Status& answer) const;

  // kDataLoss also for an answer that is no answer to the command (data::EncodedResult::Parse).
  base::Task<absl::StatusOr<data::EncodedResult>> ReadData(
      ring::NodeId from, std::shared_ptr<const ReadMessage> message, Asking asking) const;
  base::Task<absl::StatusOr<base::Hash128>> ReadDigest(ring::NodeId from,
                                                       std::shared_ptr<const ReadMessage> message,
                                                       Asking asking) const;
  // `body`: the query, encoded once for all replicas.
  base::Task<absl::StatusOr<data::IndexMatches>> Find(ring::NodeId from, data::IndexQuery query,
                                                      std::string body, Asking asking) const;
  // This node's own, without a message.
  replica::Replica& own() const { return deps_.own; }

  // Anything else, of another node. Its answer's body is dropped.
  struct Message {
    rpc::Verb verb = rpc::Verb::kEcho;
    int64_t token = rpc::kNoToken;
    std::string body;
  };
  base::Task<absl::Status> Ask(ring::NodeId to, Message message, Asking asking) const;
  // The same with its answer's body.
  base::Task<absl::StatusOr<std::string>> AskForAnswer(ring::NodeId to, Message message,
                                                       Asking asking) const;

 private:
  base::Task<absl::Status> ApplyHere(rpc::Verb verb, replica::WritePtr write, Asking asking) const;
  // What it answers goes to Note, too.
  base::Task<absl::StatusOr<std::string>> Call(ring::NodeId to, Message message,
                                               Asking asking) const;
  base::Task<absl::StatusOr<std::string>> CallTraced(ring::NodeId to, Message message,
                                                     Asking asking) const;

  const ring::NodeId self_;
  const ReplicaDeps deps_;
};

}  // namespace tholos::coordinator
