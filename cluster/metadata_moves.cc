// Members that stay, and move to other tokens or are rebuilt.
#include <algorithm>
#include <map>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/metadata.h"
#include "cluster/ring_entries.h"
#include "cluster/token_coding.h"
#include "ring/features.h"
#include "ring/transfers.h"

namespace tholos::cluster {
namespace {

absl::Status CheckMayMove(const Metadata& now, const ring::NodeId& id) {
  if (!feature::kMoves.WasOnAt(now.FormatLevel()))
    return Refused("nodes of an older release are in the cluster");
  const auto member = now.members.find(id);
  if (member == now.members.end())
    return Refused(base::StrCat("node ", id.ToString(), " is not a member"));
  return CheckStays(now, member->second.node);
}

absl::Status CheckTokens(const Metadata& now, const ring::TokensByNode& tokens) {
  std::map<data::Token, const ring::NodeInfo*> owners;
  for (const auto& [id, member] : now.members) {
    if (tokens.contains(id)) continue;
    for (const data::Token token : member.node.tokens) owners[token] = &member.node;
  }
  for (const auto& [id, those] : tokens) {
    const ring::NodeInfo& node = now.members.at(id).node;
    if (those.empty() || those.size() > kTokensMax)
      return Refused(base::StrCat(NameOf(node), " needs 1 to ", kTokensMax, " tokens"));
    for (const data::Token token : those) {
      if (token == data::kMinToken) return Refused(base::StrCat(token, " is not a token"));
      const auto [owner, free] = owners.emplace(token, &node);
      if (free) continue;
      return Refused(base::StrCat(
          "token ", token,
          owner->second == &node ? " is given twice" : " belongs to " + NameOf(*owner->second)));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckSources(const Metadata& next, const Rebuild& rebuild) {
  const auto& [datacenter, keyspace] = rebuild.what;
  const ring::ClusterState::Ptr state = next.State();
  const std::vector<std::string>& datacenters = state->datacenters();
  if (!datacenter.empty() &&
      !std::binary_search(datacenters.begin(), datacenters.end(), datacenter))
    return Refused(base::StrCat("there is no datacenter ", datacenter));
  if (!keyspace.empty() && next.schema->FindKeyspace(keyspace) == nullptr)
    return Refused(base::StrCat("there is no keyspace ", keyspace));
  const std::string name = NameOf(next.members.at(rebuild.node).node);
  const std::vector<ring::Transfer> transfers = ring::TransfersTo(*state, rebuild.node);
  if (transfers.empty())
    return Refused(base::StrCat("no other node has a replica of what ", name, " would fetch"));
  for (const ring::Transfer& transfer : transfers) {
    if (!transfer.others.empty()) continue;
    return Refused(base::StrCat("datacenter ", datacenter, " has no replica of keyspace ",
                                transfer.keyspace, " for ", name,
                                ". Name another one, or a keyspace"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status PutMove(const Move& move, Metadata* next) {
  if (absl::Status status = CheckQuiet(*next); !status.ok() && !next->TakesNodes()) return status;
  if (move.members_epoch != next->members_epoch)
    return absl::AbortedError("the ring has changed since the tokens were chosen");
  if (move.tokens.empty()) return Refused("no node is named");
  for (const auto& [id, tokens] : move.tokens) THOLOS_RETURN_IF_ERROR(CheckMayMove(*next, id));
  THOLOS_RETURN_IF_ERROR(CheckTokens(*next, move.tokens));
  const Metadata before = *next;
  RingChange change = next->ring_change.value_or(RingChange());
  change.tokens_after = move.tokens;
  change.evens_out = move.evens_out;
  change.weights_after = move.weights;
  for (auto& [id, tokens] : change.tokens_after) {
    std::sort(tokens.begin(), tokens.end());
    next->cancelled.erase(id);
  }
  next->tokens_pinned = !move.evens_out;
  if (!next->ring_change.has_value()) {
    BeginRingChange(std::move(change), next);
    return absl::OkStatus();
  }
  next->ring_change = std::move(change);
  return WidenRingChange(before, next);
}

absl::Status PutRebuild(const Rebuild& rebuild, Metadata* next) {
  const bool beside = next->ring_change.has_value() && !next->ring_change->rebuilds.empty();
  if (!beside) THOLOS_RETURN_IF_ERROR(CheckQuiet(*next));
  THOLOS_RETURN_IF_ERROR(CheckMayMove(*next, rebuild.node));
  next->cancelled.erase(rebuild.node);
  if (!beside) {
    BeginRingChange({.rebuilds = {{rebuild.node, rebuild.what}}}, next);
    return CheckSources(*next, rebuild);
  }
  // What each has fetched is noted under the change's name, so it can take part once.
  RingChange& change = *next->ring_change;
  if (change.narrowed || !change.rebuilds.emplace(rebuild.node, rebuild.what).second)
    return AnotherIsUnderWay(*next);
  change.what = DescribeMoves(*next, change);
  next->members_epoch = next->epoch;
  return CheckSources(*next, rebuild);
}

void EndMoves(bool done, Metadata* next) {
  const RingChange& change = *next->ring_change;
  for (auto& [id, member] : next->members) {
    if (!change.MovesOrRebuilds(id)) continue;
    if (!done && !change.received.contains(id)) next->cancelled.insert(id);
    const auto moved = change.tokens_after.find(id);
    if (moved == change.tokens_after.end()) continue;
    if (done) {
      member.node.tokens = moved->second;
      if (change.weights_after.contains(id))
        next->weights[id].thousandths = change.weights_after.at(id);
    } else {
      next->cancelled.insert(id);
      next->tokens_pinned = true;
    }
  }
  std::erase_if(next->cancelled,
                [next](const ring::NodeId& id) { return !next->members.contains(id); });
}

absl::Status WithdrawMove(const ring::NodeInfo& node, Metadata* next) {
  RingChange& change = *next->ring_change;
  if (change.tokens_after.contains(node.id)) {
    const bool alone = change.tokens_after.size() == 1 && change.replication_before.empty();
    return alone ? PutCancel({change.plan}, next) : CancelTheWhole(node);
  }
  if (change.received.contains(node.id))
    return Refused(base::StrCat("it is too late to cancel: ", NameOf(node), " is rebuilt"));
  change.rebuilds.erase(node.id);
  change.narrowed = true;
  next->cancelled.insert(node.id);
  change.what = DescribeMoves(*next, change);
  change.plan = next->members_epoch = next->epoch;
  return absl::OkStatus();
}

void DescribeMovesAndRebuilds(const Metadata& now, const RingChange& change,
                              std::vector<std::string>* parts) {
  const auto address = [&now](const ring::NodeId& id) {
    return now.members.at(id).node.internode.ToString();
  };
  std::vector<std::string> moving;
  for (const auto& [id, tokens] : change.tokens_after) moving.push_back(address(id));
  if (change.evens_out) {
    parts->emplace_back(kEvensOutPhrase);
  } else if (!moving.empty()) {
    parts->push_back(Those(moving, "moves to other tokens", "move to other tokens"));
  }
  std::map<std::string, std::vector<std::string>> by_source;
  for (const auto& [id, refetch] : change.rebuilds)
    by_source[refetch.datacenter].push_back(address(id));
  for (const auto& [datacenter, nodes] : by_source) {
    parts->push_back(base::StrCat(Those(nodes, "is rebuilt", "are rebuilt"),
                                  datacenter.empty() ? "" : " from ", datacenter));
  }
}

}  // namespace tholos::cluster
