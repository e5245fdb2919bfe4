#include "node/monitor/ring_checks.h"

#include <map>

#include "absl/strings/str_format.h"
#include "cluster/metadata_log.h"
#include "cluster/ring_mover.h"
#include "cql/auth/needs.h"
#include "node/monitor/doctor.h"

namespace tholos::node::monitor {
namespace {

void ReportRemoval(Examination& exam, const ring::NodeInfo& dead,
                   const cluster::RingMover::Removal& removal) {
  const std::string address = dead.internode.ToString();
  if (removal.obstacle.empty()) {
    exam.Add({Finding::kNotice,
              "removal_due",
              address,
              base::StrCat("remove_dead_after has it removed in about ",
                           absl::FormatDuration(absl::Ceil(removal.left, absl::Seconds(1)))),
              "If it is to come back, start it before that, or switch the removal off.",
              {Destructive("tholos settings set remove_dead_after=0 --cluster",
                           "ONLY if the node will return")}});
    return;
  }
  exam.Add(
      {removal.left == absl::ZeroDuration() ? Finding::kWarning : Finding::kNotice,
       "removal_blocked",
       address,
       "remove_dead_after does not remove it: " + removal.obstacle,
       "Start it, replace it, or resolve that (docs/runbooks/dead-node.md#unattended-removal).",
       {}});
}

}  // namespace

std::vector<CrowdedRack> FindCrowdedRacks(const cluster::Metadata& metadata) {
  std::vector<ring::NodeInfo> nodes = metadata.Nodes();
  std::erase_if(nodes, [](const auto& node) { return node.status == ring::NodeStatus::kLeaving; });
  const ring::Weights weights = metadata.Weights();
  std::map<std::string, CrowdedRack> by_datacenter;
  for (const data::KeyspaceSchema* keyspace : metadata.schema->keyspaces()) {
    const auto strategy = ring::ReplicationStrategy::Parse(keyspace->replication);
    if (!strategy.ok() || cql::auth::IsKeyspaceOfNodes(keyspace->name)) continue;
    const std::optional<ring::SmallRack> rack = ring::FindSmallRack(nodes, weights, *strategy);
    if (!rack.has_value()) continue;
    CrowdedRack& worst = by_datacenter[rack->datacenter];
    if (!worst.keyspace.empty() && worst.rack.owned / worst.rack.fair >= rack->owned / rack->fair)
      continue;
    const std::string who =
        rack->nodes == 1 ? "the only node" : base::StrCat("each of the ", rack->nodes, " nodes");
    worst = {keyspace->name, *rack,
             absl::StrFormat("%s of rack %s in %s owns %.0f%% of keyspace %s, instead of %.0f%%",
                             who, rack->rack, rack->datacenter, 100 * rack->owned, keyspace->name,
                             100 * rack->fair)};
  }
  std::vector<CrowdedRack> racks;
  racks.reserve(by_datacenter.size());
  for (auto& [datacenter, rack] : by_datacenter) racks.push_back(std::move(rack));
  return racks;
}

base::Task<void> CheckRing(Examination* exam) {
  const cluster::Metadata::Ptr metadata = exam->node.metadata().metadata();
  for (const CrowdedRack& crowded : FindCrowdedRacks(*metadata)) {
    const ring::SmallRack& rack = crowded.rack;
    exam->Add({rack.owned > 1.5 * rack.fair ? Finding::kWarning : Finding::kNotice,
               "uneven_racks",
               base::StrCat(rack.datacenter, "/", rack.rack),
               crowded.evidence,
               base::StrCat(kRackAdvice, "."),
               {base::StrCat("tholos plan join --datacenter ", ShellWord(rack.datacenter),
                             " --rack ", ShellWord(rack.rack))},
               crowded.keyspace});
  }
  if (const auto& change = metadata->ring_change; change.has_value() && change->unattended) {
    exam->Add(
        {Finding::kNotice,
         "removal_due",
         exam->node.cluster_name(),
         change->what,
         "The other nodes are streaming its data. To keep the node, cancel that and start it.",
         {Destructive("tholos cancel", "ONLY if the node will return")}});
  }
  for (const auto& removal : co_await exam->parts.ring.UnattendedRemovals()) {
    if (!exam->node.liveness().IsAlive(removal.node))
      ReportRemoval(*exam, metadata->members.at(removal.node).node, removal);
  }
}

}  // namespace tholos::node::monitor
