#include "cluster/peer_check.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/async/when_all.h"
#include "base/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/foreign_cluster.h"
#include "gossip/endpoint_state.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kGreetingTimeout = absl::Milliseconds(500);
constexpr absl::Duration kGreetingKept = absl::Milliseconds(200);
// More nodes of the other cluster may have started, so it is examined again while it keeps calling.
constexpr absl::Duration kExamineInterval = absl::Seconds(2);
constexpr absl::Duration kReadForeignTimeout = absl::Seconds(10);
constexpr size_t kOtherClustersMax = 16;
constexpr size_t kCallersMax = 16;
constexpr size_t kAdvisedSeedsMax = 3;

const base::Clock& LoopClock() { return base::Loop::Current().clock(); }

}  // namespace

PeerCheck::PeerCheck(Options options, Deps deps)
    : options_(std::move(options)), deps_(deps), warnings_(LoopClock(), deps.log) {}

// --- one peer -------------------------------------------------------------------------------------

base::Task<absl::Status> PeerCheck::CheckGossip(ring::NodeId id, base::Endpoint from) {
  if (deps_.faults.Has("foreign_nodes_accepted")) co_return absl::OkStatus();
  if (deps_.in_force.metadata()->members.contains(id)) Accept(id, from);
  if (const auto it = accepted_.find(from); it != accepted_.end() && it->second == id) {
    co_return absl::OkStatus();
  }
  const Relation relation = co_await Identify(from, id);
  if (relation == Relation::kOwnCluster) co_return absl::OkStatus();
  if (relation == Relation::kUnknown) {
    co_return absl::AbortedError("it is not known yet whether both nodes are of one cluster");
  }
  co_return absl::FailedPreconditionError(base::StrCat(
      deps_.transport.self().ToString(), " and ", from.ToString(),
      " belong to two different clusters of one name; the log of the former has the details"));
}

base::Task<PeerFence::Verdict> PeerCheck::CheckRequest(base::Endpoint from) {
  using Verdict = PeerFence::Verdict;
  const auto& members = deps_.in_force.metadata()->members;
  if (const auto self = members.find(options_.self().id);
      self != members.end() && self->second.node.internode != deps_.transport.self() &&
      !options_.uses_new_address(from) && !deps_.faults.Has("old_addresses_trusted")) {
    co_return Verdict::kMoved;
  }
  if (deps_.faults.Has("foreign_nodes_accepted") || from == deps_.transport.self() ||
      accepted_.contains(from)) {
    co_return Verdict::kOwnCluster;
  }
  const Relation relation = co_await Identify(from, std::nullopt);
  if (relation == Relation::kOwnCluster) co_return Verdict::kOwnCluster;
  // A member that has just started can send before this node's connection to it is up again.
  const bool presumed = relation == Relation::kUnknown && IsMemberAddress(from);
  co_return presumed ? Verdict::kPresumedOwn : Verdict::kRefused;
}

base::Task<PeerCheck::Relation> PeerCheck::Identify(base::Endpoint peer,
                                                    std::optional<ring::NodeId> expected_id) {
  const Hello self = options_.self();
  if (self.state != Hello::State::kMember && self.state != Hello::State::kUpgraded) {
    if (callers_.size() >= kCallersMax) callers_.erase(callers_.begin());
    callers_.insert(peer);
    co_return Relation::kUnknown;
  }
  const std::optional<Hello> theirs = co_await Greet(peer);
  if (!theirs.has_value() || theirs->id != expected_id.value_or(theirs->id) ||
      (theirs->state != Hello::State::kMember && theirs->state != Hello::State::kUpgraded)) {
    co_return Relation::kUnknown;
  }
  // A node of the first release has no log yet, but the id of its log is already determined.
  const auto log_of = [](const Hello& hello) {
    return hello.state == Hello::State::kMember ? hello.log : FirstReleaseLogId(hello.cluster_name);
  };
  if (log_of(*theirs) == log_of(self)) {
    Accept(theirs->id, peer);
    co_return Relation::kOwnCluster;
  }
  accepted_.erase(peer);
  if (theirs->state == Hello::State::kMember && self.state == Hello::State::kMember) {
    base::MonotonicTime& after = Remembered(theirs->log).examine_after;
    if (LoopClock().Now() >= after) {
      after = base::MonotonicTime::Infinite();
      scope_.Spawn(ExamineInBackground(peer, *theirs));
    }
  }
  co_return Relation::kOtherCluster;
}

base::Task<std::optional<Hello>> PeerCheck::Greet(base::Endpoint peer) {
  const base::MonotonicTime now = LoopClock().Now();
  std::erase_if(greetings_, [now](const auto& entry) { return entry.second->expires <= now; });
  if (const auto it = greetings_.find(peer); it != greetings_.end()) {
    const std::shared_ptr<Greeting> shared = it->second;
    co_await shared->done.Wait();
    co_return shared->answer;
  }
  if (greetings_.size() >= gossip::kEndpointsMax) co_return std::nullopt;
  const auto greeting = std::make_shared<Greeting>();
  greetings_[peer] = greeting;
  const auto answer = co_await deps_.transport.Call(
      {.to = peer, .verb = rpc::Verb::kHello, .body = Encode(options_.self())},
      now + kGreetingTimeout);
  if (answer.ok()) {
    if (auto hello = DecodeHello(*answer); hello.ok()) greeting->answer = *std::move(hello);
  }
  greeting->expires = LoopClock().Now() + kGreetingKept;
  greeting->done.Set();
  co_return greeting->answer;
}

void PeerCheck::Accept(const ring::NodeId& id, const base::Endpoint& address) {
  if (accepted_.size() >= gossip::kEndpointsMax && !accepted_.contains(address)) accepted_.clear();
  accepted_[address] = id;
}

bool PeerCheck::IsMemberAddress(const base::Endpoint& address) const {
  return std::ranges::any_of(deps_.in_force.metadata()->members, [&address](const auto& member) {
    return member.second.node.internode == address;
  });
}

// --- the other cluster ----------------------------------------------------------------------------

PeerCheck::OtherCluster& PeerCheck::Remembered(const base::Uuid& log) {
  if (other_clusters_.size() >= kOtherClustersMax && !other_clusters_.contains(log)) {
    other_clusters_.erase(other_clusters_.begin());
  }
  return other_clusters_[log];
}

// Below level 14, a node that asks for passwords creates system_auth by itself, before any client has come.
bool PeerCheck::HasUserKeyspaces(const Metadata& metadata) const {
  return std::ranges::any_of(metadata.schema->keyspaces(), [this](const auto* keyspace) {
    return keyspace->name != "system_auth" &&
           options_.system_schema.FindKeyspace(keyspace->name) == nullptr;
  });
}

base::Task<void> PeerCheck::ExamineInBackground(base::Endpoint from, Hello theirs) {
  const absl::StatusOr<bool> lists_address = co_await Examine(from, theirs);
  Remembered(theirs.log).examine_after = LoopClock().Now() + kExamineInterval;
  if (lists_address.value_or(false)) co_return;
  std::string line = base::StrCat("refused the node at ", from.ToString(),
                                  ": it belongs to another cluster that is also named \"",
                                  theirs.cluster_name, "\". Check the seeds of both clusters");
  if (!lists_address.ok()) {
    base::StrAppend(&line, ". Its metadata could not be read: ", lists_address.status().message());
  }
  warnings_.Warning("cluster", std::move(line));
}

base::Task<absl::StatusOr<bool>> PeerCheck::Examine(base::Endpoint from, Hello theirs) {
  OtherCluster other = Remembered(theirs.log);
  if (other.epoch < theirs.epoch) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        const Metadata::Ptr read,
        co_await ReadForeignMetadata(deps_.transport, from, theirs.log, theirs.epoch,
                                     LoopClock().Now() + kReadForeignTimeout));
    other.epoch = read->epoch;
    other.has_keyspaces = HasUserKeyspaces(*read);
    other.members.clear();
    for (const auto& [id, member] : read->members) other.members[id] = member.node.internode;
    other.examine_after = Remembered(theirs.log).examine_after;
    Remembered(theirs.log) = other;
  }
  // The caller may have moved without a majority of its log to record that.
  if (other.members.contains(theirs.id)) other.members[theirs.id] = from;
  const auto listed_at = [&other](const base::Endpoint& address) {
    return std::ranges::find_if(
        other.members, [&address](const auto& member) { return member.second == address; });
  };
  const auto old_self = listed_at(deps_.transport.self());
  if (old_self == other.members.end() || old_self->first == options_.self().id) co_return false;

  std::vector<base::Endpoint> running = co_await FindRunning(other, theirs.log);
  const Hello self = options_.self();
  if (self.state != Hello::State::kMember || self.log == theirs.log) co_return true;
  const Metadata::Ptr own = deps_.metadata.metadata();
  const int64_t now_micros = LoopClock().WallMicros();
  AddressConflict conflict{.own_age = AgeOfLog(self.log, self.cluster_name, now_micros),
                           .own_members = own->members.size(),
                           .own_has_keyspaces = HasUserKeyspaces(*own),
                           .other_age = AgeOfLog(theirs.log, self.cluster_name, now_micros),
                           .other_members = other.members.size(),
                           .other_members_running = running.size(),
                           .other_has_keyspaces = other.has_keyspaces};
  for (const auto& [id, member] : own->members) {
    if (listed_at(member.node.internode) != other.members.end()) ++conflict.own_members_listed;
  }
  if (IsFoundedByMistake(conflict)) {
    co_await Halt(old_self->first, std::move(running));
    co_return true;
  }
  warnings_.Warning(
      "cluster",
      base::StrCat(
          "refused the node at ", from.ToString(),
          ": it belongs to another cluster of this name, which lists this node's address. ",
          running.size(), " of its ", other.members.size(),
          " nodes run. If that cluster is retired, stop them. If this node has lost its "
          "data and belongs there, stop it and start it on an empty directory with "
          "--replace ",
          deps_.transport.self().ToString(), " --seeds ", from.ToString()));
  co_return true;
}

// A node that runs at the address of one of this cluster's members is itself in the wrong place, so
// it does not count.
base::Task<std::vector<base::Endpoint>> PeerCheck::FindRunning(OtherCluster other, base::Uuid log) {
  std::vector<base::Endpoint> asked;
  std::vector<base::Task<std::optional<Hello>>> calls;
  for (const auto& [id, address] : other.members) {
    if (IsMemberAddress(address) || std::ranges::find(asked, address) != asked.end()) continue;
    asked.push_back(address);
    calls.push_back(Greet(address));
  }
  const std::vector<std::optional<Hello>> answers = co_await base::WhenAll(std::move(calls));
  std::vector<base::Endpoint> running;
  for (size_t i = 0; i < asked.size(); ++i) {
    const std::optional<Hello>& answer = answers[i];
    if (answer.has_value() && answer->log == log) running.push_back(asked[i]);
  }
  co_return running;
}

base::Task<void> PeerCheck::Halt(ring::NodeId old_self, std::vector<base::Endpoint> old_peers) {
  if (std::exchange(halted_, true)) co_return;
  std::ranges::sort(old_peers);
  if (old_peers.size() > kAdvisedSeedsMax) old_peers.resize(kAdvisedSeedsMax);
  const std::string seeds = absl::StrJoin(
      old_peers, ",", [](std::string* out, const auto& peer) { out->append(peer.ToString()); });
  const std::string address = deps_.transport.self().ToString();
  const std::string message = base::StrCat(
      "this node is in a new cluster that was founded on an empty data directory, but ", address,
      " is the address of node ", old_self.ToString(),
      " of a running cluster with the same name, \"", options_.self().cluster_name,
      "\". That node's data directory was lost or is not mounted. If it still exists, start with "
      "it. Otherwise move ",
      options_.directory, " aside and start on an empty directory with --replace ", address,
      " --seeds ", seeds,
      " (what clients wrote to the new cluster is not carried over). If half or more of the old "
      "cluster's nodes are lost, first run `tholos metadata take-over --voters-are-lost` on one of "
      "the others, and add --set replace_forced=true, which gives up the writes that only the lost "
      "nodes had. If the new cluster is intended, stop all nodes of the old one and delete ",
      MistakeMarkerPath(options_.directory));
  const absl::Status marked = co_await WriteMistakeMarker(deps_.fs, options_.directory, message);
  if (!marked.ok()) {
    deps_.log.Warning("cluster",
                      base::StrCat("the data directory could not be marked: ", marked.message()));
  }
  options_.on_fatal_error(absl::FailedPreconditionError(message));
}

}  // namespace tholos::cluster
