// Episodes in which a disk is not what it seems: a copy of a running node's, or an empty mount point.
#include <algorithm>
#include <deque>

#include "absl/strings/match.h"
#include "base/strings.h"
#include "gossip/gossip_state.h"
#include "node/node_options.h"
#include "storage/directories.h"
#include "tests/sim/year/copied_node.h"
#include "tests/sim/year/disks.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {
namespace {

bool AnyNodeUsesAddress(World& world, const base::Endpoint& address) {
  return std::ranges::any_of(world.Serving(), [&](int n) {
    const node::Node& node = *world.cluster().node(n);
    const ring::ClusterState::Ptr state = node.cluster();
    return std::ranges::any_of(state->nodes(), [&](const auto& member) {
      const gossip::EndpointState* heard = node.gossip().Find(member.first);
      return member.second.internode == address ||
             (heard != nullptr && heard->Get(gossip::StateKey::kInternode) == address.ToString());
    });
  });
}

}  // namespace

// Copies that are cut off at first take the originals for dead, and may form a majority before they meet them.
Task<void> Year::StartCopies() {
  co_await AwaitRest();
  std::vector<int> originals = world_.Shuffled(world_.cluster().InUse());
  const size_t members = originals.size();
  originals.resize(1 + world_.random().Below(members));
  const bool as_new_cluster = world_.Chance(0.25);
  const bool with_seeds = world_.Chance(0.7);
  const bool cut_off = world_.Chance(0.6);
  std::deque<CopiedNode> copies;
  std::vector<base::Endpoint> addresses;
  NodeSet machines = 0;
  for (const int n : originals) {
    copies.emplace_back(world_.cluster(), n);
    addresses.push_back(CopiedNode::AddressOf(n));
    machines |= Only(CopiedNode::NumberOf(n));
  }
  co_await base::SleepFor(world_.Millis(0, 2000));
  world_.Note(base::StrCat("copies of ", originals.size(), " nodes start",
                           as_new_cluster ? " as a new cluster" : "",
                           cut_off ? ", cut off at first" : ""));
  ++world_.report().faults;
  Rules rules = cut_off ? world_.links().CutOff(machines) : Rules();
  for (CopiedNode& copy : copies) {
    copy.Boot(
        [=, faults = world_.faults(), keyring = world_.keyring()](node::NodeOptions& options) {
          options.keyring = keyring;
          options.faults = faults;
          if (with_seeds) options.seeds = addresses;
          if (as_new_cluster) options.copy_of = std::exchange(options.cluster_name, "staging");
        });
  }
  const auto is_displaced = [&] {
    return std::ranges::any_of(addresses, std::bind_front(AnyNodeUsesAddress, std::ref(world_)));
  };
  for (int round = 0; round < 3; ++round) {
    if (co_await world_.Within(absl::Seconds(round == 0 && cut_off ? 12 : 3), is_displaced))
      world_.Violation("a copy has displaced a running node");
    for (CopiedNode& copy : copies) copy.Send("DROP TABLE y.ledger");
    rules.clear();
  }
  // A full set that has recorded its moves has no address of the original left.
  if (!as_new_cluster && (!cut_off || originals.size() < members)) {
    co_await world_.Await("the stop of the copies", [&copies] {
      return std::ranges::all_of(copies, [](const CopiedNode& copy) {
        return absl::IsFailedPrecondition(copy.failure());
      });
    });
  }
  copies.clear();
  co_await Audit();
}

Task<void> Year::StartWithoutDirectory() {
  SimCluster& cluster = world_.cluster();
  co_await AwaitRest();
  const int n = world_.AnyNode();
  const std::string name(world_.Pick<std::string_view>(
      {storage::kNodeDirectories.begin(), storage::kNodeDirectories.end()}));
  const std::string root = cluster.DataDirectory(n);
  const std::string path = base::StrCat(root, "/", name);
  co_await world_.Await("the stamp of " + path, [&] {
    return absl::StrContains(cluster.machine(n).files().Peek(root + "/stamps").value_or(""), name);
  });
  const bool is_lost = world_.Chance(0.5) && (name == "commitlog" || name == "tables") &&
                       Replication::Of(world_).total() >= 2;
  co_await (is_lost ? BeginLoss(n) : storm_.Kill(n, world_.Chance(0.5)));

  base::sim::DiskImage& disk = cluster.machine(n).files().image();
  const DirectoryCopy unmounted = CopyDirectory(disk, path);
  ReplaceDirectory(disk, path, {});
  const DirectoryCopy before = CopyDirectory(disk, root);
  world_.Note(base::StrCat("n", n, " lacks the disk of ", name, is_lost ? " for good" : ""));
  const size_t errors = cluster.errors().size();
  storm_.BootIfDown(n);
  co_await world_.Await("a start or its refusal",
                        [&] { return cluster.serving(n) || cluster.errors().size() > errors; });
  if (cluster.serving(n))
    world_.Violation(base::StrCat("n", n, " serves without its directory ", name));
  if (CopyDirectory(disk, root) != before)
    world_.Violation(base::StrCat("n", n, " has changed files without its directory ", name));

  co_await storm_.Kill(n, false);
  ReplaceDirectory(disk, path, is_lost ? DirectoryCopy{{path + "/accept", ""}} : unmounted);
  storm_.BootIfDown(n);
  co_await AwaitRest();
  world_.ResumeClients();
  co_await base::SleepFor(absl::Seconds(2));
  co_await (is_lost ? EndLoss() : Audit());
}

}  // namespace tholos::sim::year
