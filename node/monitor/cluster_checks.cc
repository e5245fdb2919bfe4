// The doctor's checks of the ring, of replication and of the backup schedule.
#include <cstring>
#include <map>
#include <set>

#include "backup/schedule.h"
#include "backup/text.h"
#include "cluster/metadata_log.h"
#include "cluster/ring_mover.h"
#include "cluster/ring_obstacles.h"
#include "cluster/ring_plan.h"
#include "data/types/quote_name.h"
#include "node/monitor/doctor.h"

namespace tholos::node::monitor {
namespace {

void CheckReleases(Examination& exam) {
  const std::vector<PeerView> peers = exam.node.Peers();
  std::string newest;
  for (const PeerView& peer : peers)
    if (strverscmp(peer.release.c_str(), newest.c_str()) > 0) newest = peer.release;
  for (const PeerView& peer : peers) {
    if (peer.release.empty() || peer.release == newest) continue;
    const base::Endpoint& address = peer.info.internode;
    std::vector<std::string> commands = exam.RollingRestart(address);
    commands.insert(commands.begin(),
                    "# " + OnHost(address, "sudo apt install ./tholos-server_*.deb"));
    exam.Add({Finding::kWarning, "mixed_versions", address.ToString(),
              base::StrCat("it runs ", peer.release, ", and another node ", newest),
              "New features stay off until all nodes are upgraded. Upgrade one node at a time.",
              commands});
  }
}

void CheckLoginsAgree(Examination& exam, const cluster::Metadata& metadata) {
  const cluster::Access strictest = metadata.AccessOf(ring::NodeId());
  for (const auto& [id, access] : metadata.access) {
    if (access == strictest) continue;
    exam.Add(
        {Finding::kCritical,
         "mixed_logins",
         metadata.members.at(id).node.internode.ToString(),
         base::StrCat("it demands ", cluster::AccessName(access),
                      " of clients, but other nodes demand ", cluster::AccessName(strictest)),
         "All data is open through this node. Give it the others' authenticator and authorizer, "
         "and restart it.",
         {"tholos logins"}});
  }
}

void CheckRingChange(Examination& exam, const cluster::Metadata& metadata,
                     const cluster::NodeSet& down) {
  const auto way_out = cluster::FindWayOut(metadata, down);
  const auto turns = cluster::ExplainTurns(metadata, down);
  const std::vector<cluster::RingMover::Part> parts = exam.parts.ring.Parts();
  if (metadata.ring_change.has_value() &&
      std::ranges::none_of(parts, &cluster::RingMover::Part::IsHeldUp))
    exam.Add({Finding::kNotice,
              "ring_change",
              metadata.ring_change->what,
              "it is under way",
              "It ends by itself. A node that joins takes no clients until then.",
              {"tholos tasks"}});
  for (const cluster::RingMover::Part& part : parts) {
    if (!part.IsHeldUp()) continue;
    std::optional<cluster::Remedy> remedy;
    if (const auto turn = turns.find(part.node); turn != turns.end()) {
      remedy = turn->second.remedy;
      if (!remedy) continue;
    }
    if (way_out) remedy = way_out->remedy;
    const ring::NodeInfo* node = exam.state->Find(part.node);
    exam.Add({Finding::kWarning,
              "ring_change_waits",
              metadata.ring_change ? metadata.ring_change->what : cluster::DescribeTurns(metadata),
              base::StrCat(node == nullptr ? part.node.ToString() : node->internode.ToString(),
                           ": ", part.progress.waits_for),
              "It continues by itself once that is resolved (docs/runbooks/ring-change-stuck.md).",
              {remedy ? Destructive(remedy->Command(metadata),
                                    "ONLY if the nodes that are down will not return")
                      : "tholos tasks"}});
  }
}

struct DatacenterLayout {
  size_t nodes = 0;
  std::set<std::string> racks;
};
using ClusterLayout = std::map<std::string, DatacenterLayout>;

// The fewest replicas that some range keeps after a loss. A datacenter with one rack does not use racks.
struct Survivors {
  size_t of_node = SIZE_MAX;
  size_t of_rack = SIZE_MAX;
};

Survivors CountSurvivors(const ring::ClusterState& state, const ClusterLayout& layout,
                         const std::vector<ring::RangeReplicas>& ranges) {
  Survivors fewest;
  for (const ring::RangeReplicas& range : ranges) {
    fewest.of_node = std::min(fewest.of_node, std::max<size_t>(range.replicas.size(), 1) - 1);
    std::map<std::pair<std::string_view, std::string_view>, size_t> by_rack;
    for (const ring::NodeId& id : range.replicas) {
      const ring::NodeInfo& node = *state.Find(id);
      if (layout.at(node.datacenter).racks.size() > 1)
        fewest.of_rack = std::min(fewest.of_rack,
                                  range.replicas.size() - ++by_rack[{node.datacenter, node.rack}]);
    }
  }
  return fewest;
}

// The keyspace is altered only once there are enough nodes, because QUORUM would fail until then.
std::string BetterReplication(const Examination& exam, const ClusterLayout& layout,
                              const std::string& keyspace,
                              const ring::ReplicationStrategy& strategy, bool for_racks) {
  std::string factors;
  for (const auto& [name, datacenter] : layout) {
    if (strategy.FactorIn(name) == 0) continue;
    if (datacenter.nodes < 3)
      return exam.AddNodeCommand("new machines, until each datacenter has three");
    if (for_racks && datacenter.racks.size() == 2)
      return exam.AddNodeCommand("a new machine in a third rack");
    // Four replicas on three racks lose their quorum with the rack that has two.
    const uint32_t factor =
        for_racks ? 3 : std::clamp<uint32_t>(strategy.FactorIn(name), 3, datacenter.nodes);
    base::StrAppend(&factors, ", ", data::QuoteString(name), ": ", factor);
  }
  if (factors.empty()) factors = ", 'replication_factor': 3";
  const std::string command = CqlCommand(
      base::StrCat("ALTER KEYSPACE ", data::QuoteName(keyspace),
                   " WITH replication = {'class': 'NetworkTopologyStrategy'", factors, "}"));
  return Destructive(
      command, "ONLY with all nodes up; more replicas take more disk space, and slow QUORUM down");
}

void CheckReplicationOf(Examination& exam, const ClusterLayout& layout,
                        const std::string& keyspace) {
  const auto ranges = exam.state->Ranges(keyspace);
  const auto strategy = exam.state->StrategyOf(keyspace);
  if (!ranges.ok() || !strategy.ok()) {
    exam.NotChecked("replication", ranges.ok() ? strategy.status() : ranges.status());
    return;
  }
  const size_t quorum = ((*strategy)->factor / 2) + 1;
  const Survivors survivors = CountSurvivors(*exam.state, layout, *ranges);
  const bool for_racks = survivors.of_node >= quorum;
  const size_t left = for_racks ? survivors.of_rack : survivors.of_node;
  if (left >= quorum) return;
  if (survivors.of_node + 1 < quorum) {
    exam.Add({Finding::kCritical,
              "replication",
              keyspace,
              base::StrCat("QUORUM fails: there are too few nodes for ", (*strategy)->factor,
                           " replicas"),
              "Add nodes, or lower the replication factor.",
              {BetterReplication(exam, layout, keyspace, **strategy, false)},
              keyspace});
    return;
  }
  const bool is_trial = exam.host.loopback && exam.state->nodes().size() == 1;
  exam.Add({is_trial ? Finding::kNotice : Finding::kWarning,
            for_racks ? "rack_replication" : "replication",
            keyspace,
            base::StrCat("the loss of one ", for_racks ? "rack" : "node",
                         left == 0 ? " loses data" : " stops QUORUM", ": some rows keep ", left,
                         " of ", (*strategy)->factor, " replicas"),
            "Use three replicas, on three racks if you have racks. The nodes stream the data by "
            "themselves.",
            {BetterReplication(exam, layout, keyspace, **strategy, for_racks)},
            keyspace});
}

void CheckBackupAge(Examination& exam, const backup::Schedule& schedule) {
  if (std::ranges::none_of(exam.state->schema().tables(),
                           [](const auto& table) { return IsUserTable(table.get()); }))
    return;
  const bool is_scheduled = !schedule.location.empty();
  Finding finding{Finding::kWarning,
                  "no_backup",
                  exam.node.cluster_name(),
                  "the cluster has no complete backup",
                  "Backups are scheduled. Unless one is running, start one to see why they fail "
                  "(docs/runbooks/backups-fail.md).",
                  {"tholos backup create"}};
  if (!is_scheduled) {
    finding.advice =
        "Replicas do not protect against mistakes. Schedule backups to s3://BUCKET/PREFIX, or to a "
        "directory that all nodes share.";
    finding.commands = {
        "tholos backup schedule --location " +
        (schedule.last_id.empty() ? "\"$LOCATION\"" : ShellWord(schedule.last_location))};
  }
  if (!schedule.last_id.empty()) {
    const absl::Duration age = absl::Seconds(exam.now_seconds - (schedule.last_micros / 1'000'000));
    if (age < 2 * (is_scheduled ? absl::Seconds(schedule.every_seconds) : absl::Hours(24)) +
                  absl::Minutes(1))
      return;
    finding.check = "old_backup";
    finding.evidence = "the last complete backup is " + absl::FormatDuration(age) + " old";
  } else if (exam.host.loopback && !is_scheduled) {
    finding.severity = Finding::kNotice;
  }
  exam.Add(std::move(finding));
}

}  // namespace

void CheckCluster(Examination* exam) {
  const cluster::Metadata::Ptr metadata = exam->node.metadata().metadata();
  const cluster::NodeSet down = exam->DownMembers();
  ClusterLayout layout;
  for (const auto& [id, node] : exam->state->nodes()) {
    ++layout[node.datacenter].nodes;
    layout[node.datacenter].racks.insert(node.rack);
  }
  CheckReleases(*exam);
  CheckLoginsAgree(*exam, *metadata);
  CheckRingChange(*exam, *metadata, down);
  for (const data::KeyspaceSchema* keyspace : exam->state->schema().keyspaces())
    if (!cql::auth::IsKeyspaceOfNodes(keyspace->name))
      CheckReplicationOf(*exam, layout, keyspace->name);
  CheckBackupAge(*exam, backup::Schedule::Of(*metadata));
}

}  // namespace tholos::node::monitor
