#include "tests/sim/checkers/quorum_check.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "base/check.h"
#include "base/strings.h"
#include "data/read.h"
#include "tests/sim/world/ring_operator.h"

namespace tholos::sim {
namespace {

using Elements = std::map<std::string, absl::flat_hash_set<uint64_t>>;

// Nothing if the node cannot be asked.
std::optional<Elements> ElementsAt(SimCluster& cluster, int n, const std::string& table) {
  const auto contents = cluster.Contents(n, "t", table);
  if (!contents.ok() || !cluster.serving(n)) return std::nullopt;
  const auto schema = cluster.node(n)->cluster()->schema().FindTable("t", table);
  const auto result = data::DecodeReadResult(*contents);
  THOLOS_CHECK(result.ok()) << result.status();
  Elements elements;
  for (const data::Partition& partition : result->partitions) {
    for (const data::Row& row : partition.rows) {
      const auto clustering = data::DecodeClustering(*schema, row.clustering);
      elements[partition.key.key].insert(
          static_cast<uint64_t>(data::DecodeBigint(clustering->front())));
    }
  }
  return elements;
}

void UpdateDowntimes(SimCluster& cluster, const cluster::Metadata& metadata,
                     const std::map<std::string, std::vector<uint64_t>>& acknowledged,
                     Downtimes* downtimes) {
  Downtimes now;
  for (const auto& [id, member] : metadata.members) now[id] = {};
  for (const int n : cluster.InUse()) {
    const std::optional<ring::NodeId> there = MemberOf(metadata, n);
    if (!there.has_value()) continue;
    // A replacement may have the address of the member that it replaces.
    for (const auto& [id, member] : metadata.members) {
      if (member.node.internode != metadata.members.at(*there).node.internode) continue;
      if (cluster.machine(n).running()) {
        now.erase(id);
      } else {
        now[id].incarnation = cluster.machine(n).incarnation();
      }
    }
  }
  for (auto& [id, downtime] : now) {
    const auto earlier = downtimes->find(id);
    if (earlier != downtimes->end() && earlier->second.incarnation == downtime.incarnation) {
      downtime = earlier->second;
      continue;
    }
    for (const auto& [partition, elements] : acknowledged)
      downtime.acknowledged[partition] = elements.size();
  }
  *downtimes = std::move(now);
}

// `index` counts the partition's acknowledged elements. The first one that was acknowledged during
// the downtime may have been sent before it.
bool WasDownDuring(const Downtimes* downtimes, const ring::NodeId& id, const std::string& partition,
                   size_t index) {
  if (downtimes == nullptr || !downtimes->contains(id)) return false;
  const std::map<std::string, size_t>& before = downtimes->at(id).acknowledged;
  return index > (before.contains(partition) ? before.at(partition) : 0);
}

}  // namespace

std::vector<std::string> ElementsWithoutQuorum(
    SimCluster& cluster, const std::string& table,
    const std::map<std::string, std::vector<uint64_t>>& acknowledged, bool at_all,
    Downtimes* downtimes) {
  if (at_all) {
    const auto serves = [&](int n) { return cluster.serving(n); };
    cluster.simulation().RunUntil([&] { return std::ranges::all_of(cluster.InUse(), serves); },
                                  absl::Minutes(1));
  }
  const cluster::Metadata::Ptr before = NewestMetadata(cluster);
  if (downtimes != nullptr) UpdateDowntimes(cluster, *before, acknowledged, downtimes);
  std::map<ring::NodeId, Elements> nodes;
  for (const int n : cluster.InUse()) {
    const std::optional<ring::NodeId> id = MemberOf(*before, n);
    if (!id.has_value()) continue;
    if (auto elements = ElementsAt(cluster, n, table)) nodes[*id] = *std::move(elements);
  }
  if (!before->founded() || NewestMetadata(cluster)->members_epoch != before->members_epoch)
    return {};
  const ring::ClusterState::Ptr state = before->State();
  std::vector<std::string> lacking;
  for (const auto& [partition, elements] : acknowledged) {
    const auto replicas = state->ReplicasOf("t", data::TokenOf(partition));
    THOLOS_CHECK(replicas.ok()) << replicas.status();
    for (size_t index = 0; index < elements.size(); ++index) {
      const uint64_t element = elements[index];
      size_t without = 0;
      for (const ring::NodeId& id : *replicas) {
        const auto node = nodes.find(id);
        if (node == nodes.end()) {
          without += at_all || WasDownDuring(downtimes, id, partition, index) ? 1 : 0;
          continue;
        }
        const auto found = node->second.find(partition);
        without += found == node->second.end() || !found->second.contains(element) ? 1 : 0;
      }
      if (at_all ? without == 0 : replicas->size() - without > replicas->size() / 2) continue;
      lacking.push_back(base::StrCat("element ", element, " of ", partition,
                                     " was acknowledged, and ", without, " of ", replicas->size(),
                                     " that keep it by epoch ", before->epoch, " lack it"));
    }
  }
  return lacking;
}

}  // namespace tholos::sim
