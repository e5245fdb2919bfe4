#include "coordinator/transfer/transfer_client.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"
#include "coordinator/write/batchlog.h"
#include "rpc/verbs/transfer.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kTransferTime = absl::Seconds(2);  // for one peer
constexpr size_t kPeersTriedMax = 3;

std::string TransferHeader(TransferKind kind) { return {static_cast<char>(kind)}; }

}  // namespace

bool TransferClient::IsLeaving() const {
  if (deps_.faults.Has("hints_left_behind")) return false;
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  const ring::NodeInfo* self = state->Find(deps_.self);
  if (self == nullptr) return !state->nodes().empty();
  return self->status == ring::NodeStatus::kLeaving && state->transition().switched;
}

base::Task<absl::StatusOr<std::string>> TransferClient::Send(std::string body,
                                                             int64_t token) const {
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  const ring::DatacenterId own = state->DatacenterOf(deps_.self);
  std::vector<const ring::NodeInfo*> peers;
  for (const auto& [id, node] : state->nodes()) {
    const bool stays = node.status != ring::NodeStatus::kLeaving && !node.tokens.empty();
    if (id != deps_.self && stays && deps_.liveness.IsAlive(id)) peers.push_back(&node);
  }
  // The token spreads the load, and keeps one full peer from refusing everything.
  if (!peers.empty()) {
    const auto first = static_cast<std::ptrdiff_t>(static_cast<uint64_t>(token) % peers.size());
    std::rotate(peers.begin(), peers.begin() + first, peers.end());
  }
  std::ranges::stable_partition(
      peers, [&](const ring::NodeInfo* node) { return state->DatacenterOf(node->id) == own; });
  peers.resize(std::min(peers.size(), kPeersTriedMax));
  absl::StatusOr<std::string> answer = absl::UnavailableError("no node that stays is alive");
  for (const ring::NodeInfo* peer : peers) {
    answer = co_await deps_.transport.Call({.to = peer->internode,
                                            .verb = rpc::kTransferVerb,
                                            .token = token,
                                            .body = body,
                                            .epoch = state->epoch()},
                                           deps_.clock.Now() + kTransferTime);
    if (answer.ok()) break;
  }
  co_return answer;
}

base::Task<absl::StatusOr<bool>> TransferClient::SendHint(ring::NodeId target,
                                                          replica::WritePtr write,
                                                          int64_t created_micros) const {
  std::string body = TransferHeader(TransferKind::kHint);
  base::PutUuid(&body, target);
  base::PutFixed64(&body, static_cast<uint64_t>(created_micros));
  body += write->body;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string kept, co_await Send(std::move(body), write->token));
  co_return kept == "\1";
}

base::Task<absl::Status> TransferClient::SendBatch(std::string encoded) const {
  const data::Token token = GuardToken(encoded);
  co_return (co_await Send(TransferHeader(TransferKind::kBatch) + encoded, token)).status();
}

base::Task<absl::Status> TransferClient::SendRepairNeeds(std::vector<RepairNeed> needs) const {
  if (needs.empty()) co_return absl::OkStatus();
  std::string body = TransferHeader(TransferKind::kRepairNeeds);
  for (const RepairNeed& need : needs) {
    base::PutUuid(&body, need.node);
    base::PutUuid(&body, need.table);
    for (const int64_t number : {need.range.start, need.range.end, need.since_micros})
      base::PutFixed64(&body, static_cast<uint64_t>(number));
    base::PutBytes(&body, need.why);
  }
  co_return (co_await Send(std::move(body), rpc::kNoToken)).status();
}

base::Task<bool> TransferClient::IsDone(base::Endpoint leaving) const {
  const auto answer = co_await deps_.transport.Call({.to = std::move(leaving),
                                                     .verb = rpc::kTransferVerb,
                                                     .body = TransferHeader(TransferKind::kIsDone)},
                                                    deps_.clock.Now() + 2 * kTransferTime);
  co_return answer.ok() && *answer == "\1";
}

}  // namespace tholos::coordinator
