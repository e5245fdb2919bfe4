// Replicas of another datacenter that lack the same rows get them in one message.
//
//   kRelayRepair   count (varint) | the replicas' ids (16 each) | the step   ->   the reply of each (bytes)
#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"
#include "repair/pass.h"
#include "rpc/verbs/datacenters.h"

namespace tholos::repair {

base::Task<absl::StatusOr<std::vector<Reply>>> Initiator::PushAll(std::vector<Push> pushes,
                                                                  Totals* totals) {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  std::vector<Push> joined;
  for (Push& push : pushes) {
    const ring::DatacenterId there = state->DatacenterOf(push.replicas[0]);
    const bool relays = there != state->DatacenterOf(context_.self);
    const auto twin = std::ranges::find_if(joined, [&](const Push& other) {
      return relays && state->DatacenterOf(other.replicas[0]) == there &&
             other.step.amount == push.step.amount && other.step.items == push.step.items;
    });
    if (twin == joined.end()) {
      joined.push_back(std::move(push));
    } else {
      twin->replicas.push_back(push.replicas[0]);
    }
  }
  std::vector<Reply> replies;
  std::vector<base::Task<absl::Status>> sending;
  sending.reserve(joined.size());
  for (Push& push : joined) sending.push_back(PushOne(std::move(push), &replies, totals));
  for (const absl::Status& sent : co_await base::WhenAll(std::move(sending)))
    if (!sent.ok()) co_return sent;
  co_return replies;
}

base::Task<absl::Status> Initiator::PushOne(Push push, std::vector<Reply>* replies,
                                            Totals* totals) {
  if (push.replicas.size() == 1) {
    THOLOS_CO_ASSIGN_OR_RETURN(Reply reply,
                               co_await Ask(push.replicas[0], std::move(push.step), totals));
    replies->push_back(std::move(reply));
    co_return absl::OkStatus();
  }
  std::string body;
  base::PutVarint(&body, push.replicas.size());
  for (const ring::NodeId& replica : push.replicas) base::PutUuid(&body, replica);
  body += Encode(push.step);
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string response,
      co_await Call(push.replicas[0], rpc::kRelayRepairVerb, std::move(body), kStepTime, totals));
  base::Reader in(response);
  for (size_t i = 0; i < push.replicas.size(); ++i) {
    THOLOS_CO_ASSIGN_OR_RETURN(Reply reply, DecodeReply(in.Bytes()));
    replies->push_back(std::move(reply));
  }
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<std::string>> Initiator::Relay(rpc::Incoming message) {
  base::Reader in(message.body);
  ring::ReplicaSet replicas(in.Count(base::kUuidBytes));
  for (ring::NodeId& replica : replicas) replica = base::TakeUuid(&in);
  if (replicas.size() > ring::ReplicationStrategy::kFactorMax * size_t{2}) in.Fail();
  THOLOS_CO_RETURN_IF_ERROR(in.status("relayed step of a repair session"));
  Totals totals;
  std::vector<base::Task<absl::StatusOr<std::string>>> calls;
  for (const ring::NodeId& replica : replicas) {
    std::string step(in.rest());
    calls.push_back(replica == context_.self ? Answer({.body = std::move(step)})
                                             : Call(replica, rpc::kRelayedRepairVerb,
                                                    std::move(step), kStepTime, &totals));
  }
  std::string response;
  for (const absl::StatusOr<std::string>& reply : co_await base::WhenAll(std::move(calls))) {
    if (!reply.ok()) co_return reply.status();
    base::PutBytes(&response, *reply);
  }
  co_return response;
}

}  // namespace tholos::repair
