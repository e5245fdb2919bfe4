#include "tests/sim/quorum_check.h"

#include "absl/container/flat_hash_set.h"
#include "base/check.h"
#include "base/strings.h"
#include "data/read.h"
#include "tests/sim/ring_operator.h"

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

}  // namespace

std::vector<std::string> ElementsWithoutQuorum(
    SimCluster& cluster, const std::string& table,
    const std::map<std::string, std::vector<uint64_t>>& acknowledged, bool at_all) {
  const cluster::Metadata::Ptr before = NewestMetadata(cluster);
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
    for (const uint64_t element : elements) {
      size_t without = 0;
      for (const ring::NodeId& id : *replicas) {
        const auto node = nodes.find(id);
        if (node == nodes.end()) continue;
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
