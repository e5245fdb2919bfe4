// The doctor's checks of what the nodes that are up can still serve.
#include "absl/strings/str_join.h"
#include "cluster/metadata_log.h"
#include "gossip/gossip_state.h"
#include "node/monitor/doctor.h"

namespace tholos::node::monitor {
namespace {

using DownNodes = std::set<ring::NodeId>;

// The fewest live replicas that some range has in the datacenter, or in all if it is empty.
size_t FewestAlive(const Examination& exam, const std::vector<ring::RangeReplicas>& ranges,
                   const DownNodes& down, std::string_view datacenter) {
  size_t fewest = SIZE_MAX;
  for (const ring::RangeReplicas& range : ranges)
    fewest = std::min<size_t>(
        fewest, std::ranges::count_if(range.replicas, [&](const ring::NodeId& id) {
          return !down.contains(id) &&
                 (datacenter.empty() || exam.state->Find(id)->datacenter == datacenter);
        }));
  return fewest;
}

// ALL fails whenever a replica is down, which alone is no finding.
void CheckLevelsOf(Examination& exam, const std::string& keyspace, const DownNodes& down) {
  const auto strategy = exam.state->StrategyOf(keyspace);
  // The check of replication reports these errors, and a single datacenter with too few nodes.
  if (!strategy.ok() || (down.empty() && (*strategy)->by_datacenter.size() < 2)) return;
  const auto ranges = exam.state->Ranges(keyspace);
  if (!ranges.ok()) return;
  std::vector<std::string> working;
  std::vector<std::string> failing;
  const size_t alive = FewestAlive(exam, *ranges, down, "");
  (alive > 0 ? working : failing).emplace_back("ONE");
  (alive > (*strategy)->factor / 2 ? working : failing).emplace_back("QUORUM");
  for (const auto& [datacenter, factor] : (*strategy)->by_datacenter) {
    const size_t local = FewestAlive(exam, *ranges, down, datacenter);
    (local > 0 ? working : failing).push_back("LOCAL_ONE in " + datacenter);
    (local > factor / 2 ? working : failing).push_back("LOCAL_QUORUM in " + datacenter);
  }
  if (failing.empty()) return;
  exam.Add(
      {Finding::kCritical,
       "levels_unavailable",
       keyspace,
       base::StrCat("some rows are unavailable at ", absl::StrJoin(failing, ", "),
                    working.empty() ? "" : "; all are available at ", absl::StrJoin(working, ", ")),
       down.empty() ? "A datacenter has too few nodes. Add nodes, or lower its replication factor."
                    : "Start the nodes that are down (docs/runbooks/requests-fail.md).",
       {},
       keyspace});
}

base::Task<void> CheckMetadataLog(Examination* exam, DownNodes down) {
  const auto voters = exam->node.metadata().log().voters();
  std::vector<std::string> commands;
  for (const ring::NodeId& id : voters)
    if (down.contains(id)) commands.push_back(StartCommand(exam->state->Find(id)->internode));
  if (!commands.empty() && 2 * commands.size() >= voters.size()) {
    exam->Add({Finding::kCritical, "metadata_majority", exam->node.cluster_name(),
               base::StrCat(commands.size(), " of the metadata log's ", voters.size(),
                            " voters are down"),
               "Neither the schema nor the ring can change. Start them "
               "(docs/runbooks/schema-changes-fail.md).",
               commands});
    co_return;
  }
  const base::MonotonicTime now = exam->local.deps().clock.Now();
  const absl::Status led = co_await exam->node.metadata().log().ReadBarrier(
      now + std::min((exam->deadline - now) / 2, absl::Seconds(5)));
  if (!led.ok())
    exam->Add({Finding::kWarning,
               "metadata_leader",
               exam->node.cluster_name(),
               base::StrCat("the metadata log does not respond: ", led.message()),
               "Neither the schema nor the ring can change. An election takes a few seconds "
               "(docs/runbooks/schema-changes-fail.md).",
               {"tholos metadata"}});
}

}  // namespace

base::Task<void> CheckAvailability(Examination* exam) {
  const DownNodes down = exam->DownMembers();
  const size_t nodes = exam->state->nodes().size();
  // A node that has announced its stop is not serving behind a partition.
  const size_t silent = std::ranges::count_if(down, [exam](const ring::NodeId& id) {
    const gossip::EndpointState* const state = exam->node.gossip().Find(id);
    return state == nullptr || !state->IsShutdown();
  });
  if (silent > 0 && 2 * silent >= nodes)
    exam->Add({Finding::kCritical,
               "node_isolated",
               "",
               base::StrCat("it reaches only ", nodes - down.size(), " of ", nodes,
                            " nodes, including itself"),
               "If the nodes that seem down are running, this one is cut off, and all findings are "
               "from its side. "
               "Check its network then, and ask one of them before you change anything.",
               {}});
  for (const data::KeyspaceSchema* keyspace : exam->state->schema().keyspaces())
    if (!cql::auth::IsKeyspaceOfNodes(keyspace->name)) CheckLevelsOf(*exam, keyspace->name, down);
  return CheckMetadataLog(exam, down);
}

}  // namespace tholos::node::monitor
