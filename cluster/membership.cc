#include "cluster/membership.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/async/when_all.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/foreign_cluster.h"
#include "cluster/ring_plan.h"
#include "rpc/verbs/datacenters.h"

namespace tholos::cluster {
namespace {

using gossip::StateKey;

constexpr absl::Duration kHelloTimeout = absl::Milliseconds(900);
// A new node that was heard of within this time is still starting.
constexpr absl::Duration kStartingFor = absl::Seconds(2);
constexpr absl::Duration kJoinAttempt = absl::Seconds(10);

std::string Names(const std::vector<base::Endpoint>& endpoints) {
  return absl::StrJoin(endpoints, ", ", [](std::string* out, const base::Endpoint& endpoint) {
    out->append(endpoint.ToString());
  });
}

// A few seeds keep their equal shares.
size_t FounderCount(size_t least, size_t seeds) {
  return seeds <= 6 ? std::max(least, seeds) : least;
}

// Returns a user's keyspace that has a range on `node` alone, or else an empty text.
std::string KeyspaceOnlyOn(const Metadata& now, const ring::NodeId& node,
                           const data::Schema& system) {
  const ring::ClusterState::Ptr state = now.State();
  for (const data::KeyspaceSchema* keyspace : now.schema->keyspaces()) {
    const auto ranges = state->Ranges(keyspace->name);
    if (system.FindKeyspace(keyspace->name) != nullptr || !ranges.ok()) continue;
    for (const ring::RangeReplicas& range : *ranges) {
      if (range.replicas.size() == 1 && range.replicas[0] == node) return keyspace->name;
    }
  }
  return "";
}

}  // namespace

Membership::Membership(MembershipOptions options, MembershipDeps deps, LocalNode local)
    : options_(std::move(options)),
      deps_(deps),
      local_(std::move(local)),
      random_(deps.random.Stream("membership")),
      seeds_(options_.seeds, options_.internode, options_.resolver),
      new_addresses_(local_.id, {options_.internode, options_.client, options_.native},
                     {deps.transport, deps.gossiper, deps.publisher, deps.in_force, deps.faults}),
      peer_check_(
          {options_.directory, options_.system_schema,
           [this] { return Self(/*with_schema=*/false); },
           [this](const absl::Status& why) { Fail(why); },
           [this](const base::Endpoint& peer) { return new_addresses_.IsAgreedWith(peer); }},
          {deps.fs, deps.log, deps.transport, deps.metadata, deps.in_force, deps.faults}),
      copy_check_({options_.directory, deps.random.Stream("process nonce").Next(),
                   std::bind_front(&Membership::Fail, this), deps.faults},
                  {deps.fs, deps.log, deps.transport, deps.gossiper, deps.metadata}),
      last_seen_(deps.metadata.metadata()),
      goes_by_log_(!local_.of_first_release) {
  deps_.gossiper.SetPeerCheck(std::bind_front(&Membership::CheckGossip, this));
  deps_.gossiper.Observe([this](const gossip::PeerEvent& event) { OnEvent(event); });
  deps_.metadata.Observe([this](const Metadata::Ptr& newest) {
    NoteNewAddresses(newest);
    if (goes_by_log_) GoByLog();
  });
  deps_.in_force.Observe([this](uint64_t) { new_addresses_.Publish(); });
  deps_.gossiper.SetSeeds(seeds_.addresses());
  new_addresses_.Publish();
}

void Membership::RegisterHandlers() {
  copy_check_.RegisterHandlers();
  deps_.transport.Handle(rpc::kNewAddressVerb,
                         std::bind_front(&NewAddresses::Answer, &new_addresses_));
  deps_.transport.Handle(rpc::Verb::kHello,
                         [this](rpc::Incoming in) { return HandleHello(std::move(in)); });
}

base::Task<void> Membership::Stop() {
  co_await jobs_.Stop();
  co_await peer_check_.Stop();
}

void Membership::Fail(const absl::Status& why) {
  deps_.log.Error("cluster", base::ToStd(why.message()));
  if (options_.on_fatal_error != nullptr) options_.on_fatal_error(why);
}

void Membership::GoByLog() {
  const Metadata::Ptr& newest = deps_.metadata.metadata();
  const auto tables = options_.system_schema.tables();
  const bool complete = std::all_of(tables.begin(), tables.end(), [&newest](const auto& table) {
    return newest->schema->FindTable(table->id) != nullptr;
  });
  if (complete) return deps_.in_force.Take(newest);
  auto completed = std::make_shared<Metadata>(*newest);
  completed->schema =
      std::make_shared<const data::Schema>(newest->schema->Merge(options_.system_schema));
  deps_.in_force.Take(std::move(completed));
}

// --- what it is -----------------------------------------------------------------------------------

Member SelfAsMember(const MembershipOptions& options, const LocalNode& local) {
  Member member;
  member.node.id = local.id;
  member.node.internode = options.internode;
  member.node.client = options.client;
  member.node.native = options.native;
  member.node.datacenter = local.place.datacenter;
  member.node.rack = options.rack_shown.empty() ? local.place.rack : options.rack_shown;
  member.node.tokens = local.tokens;
  member.release = options.release;
  member.format_level = options.format_level;
  return member;
}

Member Membership::SelfAsMember() const {
  Member member = cluster::SelfAsMember(options_, local_);
  if (holds_level_ && metadata().founded())
    member.format_level = std::min(member.format_level, metadata().FormatLevel());
  return member;
}

bool Membership::IsMember() const { return metadata().members.contains(local_.id); }

Hello Membership::Self(bool with_schema) const {
  Hello hello;
  hello.cluster_name = local_.place.cluster_name;
  hello.id = local_.id;
  hello.migrates = migrates_;
  if (metadata().founded()) {
    hello.state = Hello::State::kMember;
    hello.log = deps_.metadata.log().id();
    hello.epoch = metadata().epoch;
    hello.members = metadata().members.size();
    hello.has_keyspaces = metadata().HasKeyspacesBeside(options_.system_schema);
  } else if (local_.of_first_release) {
    hello.state = Hello::State::kUpgraded;
    if (with_schema) {
      hello.self = SelfAsMember();
      hello.schema = options_.first_release.schema->Encode();
    }
  } else if (founding_) {
    hello.state = Hello::State::kFounding;
  }
  return hello;
}

// --- who is there ---------------------------------------------------------------------------------

base::Task<absl::Status> Membership::CheckGossip(ring::NodeId id, base::Endpoint from) {
  // The sender would take kUnavailable for this node's death.
  if (const absl::Status admitted = co_await copy_check_.Admit(from, id); !admitted.ok())
    co_return absl::AbortedError(admitted.message());
  co_return co_await peer_check_.CheckGossip(id, std::move(from));
}

base::Task<absl::StatusOr<std::string>> Membership::HandleHello(rpc::Incoming incoming) {
  THOLOS_CO_ASSIGN_OR_RETURN(const Hello hello, DecodeHello(incoming.body));
  std::string refusal;
  if (hello.cluster_name != local_.place.cluster_name) {
    refusal = base::StrCat("cluster name \"", hello.cluster_name, "\" is not \"",
                           local_.place.cluster_name, "\"");
  } else if (hello.id == local_.id && incoming.from != options_.internode) {
    refusal = base::StrCat("host id ", local_.id.ToString(), " is taken by the node at ",
                           options_.internode.ToString());
  }
  if (!refusal.empty()) {
    deps_.log.Warning("cluster", base::StrCat("refused the node at ", incoming.from.ToString(),
                                              ": its ", refusal));
    co_return absl::FailedPreconditionError(refusal);
  }
  if (hello.state == Hello::State::kNew || hello.state == Hello::State::kFounding) {
    starting_[incoming.from] = base::Loop::Current().clock().Now();
  }
  co_return Encode(Self(/*with_schema=*/hello.state == Hello::State::kUpgraded));
}

std::vector<base::Endpoint> Membership::OtherSeeds() const {
  std::vector<base::Endpoint> others;
  for (const base::Endpoint& seed : seeds_.addresses()) {
    if (seed != options_.internode) others.push_back(seed);
  }
  return others;
}

base::Task<Membership::Answers> Membership::Ask(std::vector<base::Endpoint> others) {
  Answers answers;
  std::vector<base::Task<void>> calls;
  for (base::Endpoint& other : others) calls.push_back(AskOne(std::move(other), &answers));
  answers.asked = static_cast<int>(calls.size());
  co_await base::WhenAll(std::move(calls));
  co_return answers;
}

base::Task<void> Membership::AskOne(base::Endpoint other, Answers* answers) {
  const base::Clock& clock = base::Loop::Current().clock();
  const base::MonotonicTime asked = clock.Now();
  const auto answer = co_await deps_.transport.Call(
      {.to = other, .verb = rpc::Verb::kHello, .body = Encode(Self(/*with_schema=*/false))},
      clock.Now() + kHelloTimeout);
  if (absl::IsUnavailable(answer.status())) {
    ++answers->refused;
    // It may have started since, and have asked this node.
    if (const auto it = starting_.find(other); it != starting_.end() && it->second < asked) {
      starting_.erase(it);
    }
  }
  if (absl::IsFailedPrecondition(answer.status())) {
    answers->rejection = absl::FailedPreconditionError(
        base::StrCat("seed ", other.ToString(), ": ", base::ToStd(answer.status().message())));
  }
  if (!answer.ok()) co_return;
  auto hello = DecodeHello(*answer);
  if (hello.ok()) answers->hellos[other] = *std::move(hello);
}

// --- a new node -----------------------------------------------------------------------------------

base::Task<absl::Status> Membership::Join() {
  for (const auto& [id, member] : deps_.in_force.metadata()->members) {
    deps_.gossiper.Remember(id, {{StateKey::kInternode, member.node.internode.ToString()}});
  }
  deps_.gossiper.SetOwn(StateKey::kInternode, options_.internode.ToString());
  deps_.metadata.log().Start();
  if (seeds_.needs_lookups())
    jobs_.Start({.name = "cluster.seed_names", .at_once = true}, &Membership::FollowSeeds, this);
  const bool upgrades = local_.of_first_release;
  if (!upgrades && !IsMember() && metadata().founded() && !local_.tokens.empty()) {
    co_return base::ForOperator(absl::FailedPreconditionError(
        base::StrCat("this node has left the cluster. To join it again, start with an empty "
                     "directory instead of ",
                     options_.directory)));
  }
  if (!upgrades && !IsMember()) THOLOS_CO_RETURN_IF_ERROR(co_await JoinAnew());
  joined_ = true;
  RefreshMoments();
  upgrades ? StartUpgrade() : StartReturn();
  StartUpkeep();
  co_return absl::OkStatus();
}

// A node that replaces another may be its own only seed. The old peers still gossip to its address.
base::Task<Membership::Answers> Membership::AskForCluster() {
  Answers answers = co_await Ask(OtherSeeds());
  const bool found = std::ranges::any_of(answers.hellos, [](const auto& answer) {
    return answer.second.state == Hello::State::kMember;
  });
  const bool replaces =
      !options_.replace.empty() || (options_.auto_replace && OtherSeeds().empty());
  if (found || !replaces || !answers.rejection.ok()) co_return answers;
  co_return co_await Ask(peer_check_.callers());
}

std::vector<base::Endpoint> Membership::SilentSeeds(const Answers& answers) const {
  std::vector<base::Endpoint> silent = seeds_.unresolved();
  for (const base::Endpoint& seed : OtherSeeds()) {
    if (!answers.hellos.contains(seed)) silent.push_back(seed);
  }
  return silent;
}

bool Membership::AwaitsSeeds(const std::vector<base::Endpoint>& silent,
                             absl::Duration waited) const {
  if (deps_.faults.Has("named_seeds_not_awaited")) return false;
  // Old peers need a few seconds to contact a node that is its own only seed.
  if (options_.auto_replace && OtherSeeds().empty() && waited < kSeedPatience) return true;
  return !seeds_.unresolved().empty() || (seeds_.has_names() && !silent.empty());
}

absl::Status Membership::JoinTimedOut() const {
  const std::string timeout = absl::FormatDuration(options_.join_timeout);
  if (metadata().founded()) {
    return absl::UnavailableError(base::StrCat(
        "the cluster's metadata log did not record this node within ", timeout,
        ". Start the voters that are down (`tholos metadata` lists them). If a majority of them "
        "has lost its data, run `tholos --host NODE metadata take-over --voters-are-lost` on one "
        "node that has not. Then start this node again"));
  }
  return absl::UnavailableError(base::StrCat(
      "no seed (", Names(options_.seeds), ") told of a cluster to join within ", timeout,
      options_.replace.empty() ? ""
                               : ". A node with --replace never founds a cluster: start the other "
                                 "nodes, and name one of them with --seeds"));
}

base::Task<absl::Status> Membership::JoinAnew() {
  const base::Clock& clock = base::Loop::Current().clock();
  const base::MonotonicTime begin = clock.Now();
  base::MonotonicTime report_at = begin + kSeedPatience;
  while (true) {
    const Answers answers = co_await AskForCluster();
    THOLOS_CO_RETURN_IF_ERROR(answers.rejection);
    const absl::Duration waited = clock.Now() - begin;
    const std::vector<base::Endpoint> silent = SilentSeeds(answers);
    FoundQuestion question{.self = options_.internode,
                           .seeds = seeds_.addresses(),
                           .asked = answers.asked,
                           .heard = static_cast<int>(answers.hellos.size()) + answers.refused,
                           .waited = waited,
                           .awaits_seeds = AwaitsSeeds(silent, waited)};
    std::optional<std::pair<base::Endpoint, Hello>> has_log;
    for (const auto& [seed, hello] : answers.hellos) {
      if (hello.state == Hello::State::kMember &&
          (!has_log.has_value() || GivesWay(has_log->second, hello))) {
        has_log = {seed, hello};
      }
      // The nodes of the first release will have one in a moment.
      question.founding |=
          hello.state == Hello::State::kFounding || hello.state == Hello::State::kUpgraded;
      if (hello.state == Hello::State::kNew) starting_[seed] = clock.Now();
    }
    for (const auto& [other, heard] : starting_) {
      if (clock.Now() - heard < kStartingFor) question.starting.push_back(other);
    }
    if (has_log.has_value()) {
      const absl::Status taken = co_await TakeLog(has_log->first, has_log->second);
      if (!taken.ok()) {
        deps_.log.Warning(
            "cluster", base::StrCat("the cluster's log was not taken from ",
                                    has_log->first.ToString(), ": ", base::ToStd(taken.message())));
      }
    }
    if (metadata().founded()) {
      const absl::Status joined = co_await JoinLog(waited);
      if (!absl::IsUnavailable(joined) && !absl::IsAborted(joined)) co_return joined;
    } else if (!has_log.has_value() && options_.replace.empty() && ShouldFound(question)) {
      co_return co_await FoundCluster();
    }
    const bool awaits_seeds = question.awaits_seeds && !silent.empty() && !metadata().founded();
    if (awaits_seeds && clock.Now() >= report_at) {
      report_at = clock.Now() + options_.join_timeout;
      deps_.log.Warning(
          "cluster",
          base::StrCat(
              "waiting for the seeds ", Names(silent),
              ". Seeds that are given by name found a new cluster only when all of them respond"));
    }
    // Behind other changes of the ring it waits as long as they take. Seeds wait for each other without
    // a limit: restarted with a growing delay, they might never run at the same time.
    const bool patient =
        !waits_for_.empty() || (awaits_seeds && OtherSeeds().size() < seeds_.addresses().size());
    if (waited > options_.join_timeout && !patient) co_return JoinTimedOut();
    if (!co_await jobs_.Sleep(options_.join_retry))
      co_return absl::UnavailableError("the node is stopping");
  }
}

base::Task<absl::Status> Membership::TakeLog(base::Endpoint from, Hello theirs) {
  raft::ReplicatedLog& log = deps_.metadata.log();
  // This node began to found a cluster, and was stopped before there was one; or it was about to join
  // one that has given way meanwhile.
  if (log.exists() && log.id() != theirs.log && !IsMember()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await log.Forget());
  }
  if (metadata().epoch >= theirs.epoch) co_return absl::OkStatus();
  co_return co_await log.CatchUp(theirs.epoch, std::move(from),
                                 base::Loop::Current().clock().Now() + kJoinAttempt);
}

// Nothing may be awaited between the decision and `founding_`: from here on others are told.
base::Task<absl::Status> Membership::FoundCluster() {
  founding_ = true;
  const base::Clock& clock = base::Loop::Current().clock();
  local_.tokens = ChooseTokens({.cluster_name = local_.place.cluster_name,
                                .self = options_.internode,
                                .seeds = seeds_.addresses()},
                               random_);
  raft::ReplicatedLog& log = deps_.metadata.log();
  if (!log.exists()) {
    THOLOS_CO_RETURN_IF_ERROR(
        co_await log.Found(NewLogId(clock.WallMicros(), random_), {local_.id}));
  }
  const auto founded = co_await deps_.metadata.Propose(
      Found{local_.place.cluster_name, {SelfAsMember()}, options_.system_schema},
      clock.Now() + kJoinAttempt);
  founding_ = false;
  THOLOS_CO_RETURN_IF_ERROR(founded.status());
  deps_.log.Info("cluster", base::StrCat("founded the cluster \"", local_.place.cluster_name,
                                         "\" as node ", local_.id.ToString()));
  THOLOS_CO_RETURN_IF_ERROR(co_await deps_.in_force.Wait(*founded, clock.Now() + kJoinAttempt));
  co_return co_await SaveLocalNode(deps_.fs, options_.directory, local_);
}

absl::Status Membership::AddressTaken(const absl::Status& refusal) const {
  return absl::FailedPreconditionError(
      base::StrCat(base::ToStd(refusal.message()), ", and ", options_.directory,
                   " is not its data directory. Start it with that one; or, if that is lost, with "
                   "--replace ",
                   options_.internode.ToString(), ": then it takes the place of the lost node"));
}

// Nothing: the node takes nobody's place.
base::Task<absl::StatusOr<std::optional<ring::NodeId>>> Membership::Replaced() {
  if (options_.replace.empty()) {
    const auto own = FindMember(metadata(), options_.internode.ToString());
    if (!options_.auto_replace || !own.ok()) co_return std::nullopt;
    // The directory may only be unmounted, so a replacement that loses data is the operator's decision.
    const std::string keyspace = KeyspaceOnlyOn(metadata(), *own, options_.system_schema);
    if (keyspace.empty()) co_return *own;
    co_return AddressTaken(absl::FailedPreconditionError(
        base::StrCat("node ", options_.internode.ToString(),
                     " has the only replica of a part of keyspace ", keyspace)));
  }
  const auto id = FindMember(metadata(), options_.replace);
  if (absl::IsNotFound(id.status())) {
    co_return absl::FailedPreconditionError(
        base::StrCat("there is no node ", options_.replace, " to replace in this cluster"));
  }
  THOLOS_CO_RETURN_IF_ERROR(id.status());
  const base::Endpoint address = metadata().members.at(*id).node.internode;
  Answers answers;
  if (address != options_.internode) co_await AskOne(address, &answers);
  const auto answer = answers.hellos.find(address);
  if (answer == answers.hellos.end() || answer->second.id != *id) co_return *id;
  co_return absl::FailedPreconditionError(base::StrCat(
      "node ", address.ToString(), " is to be replaced, and is alive. Stop it for good first"));
}

// Elsewhere, the dead node's tokens would not give this node its ranges.
absl::Status Membership::TakeLocationOf(const ring::NodeInfo& dead) {
  if (options_.datacenter.empty()) local_.place.datacenter = dead.datacenter;
  if (options_.rack.empty()) local_.place.rack = dead.rack;
  const ring::NodeInfo self = SelfAsMember().node;
  if (self.datacenter == dead.datacenter && self.rack == dead.rack) return absl::OkStatus();
  return base::ForOperator(absl::FailedPreconditionError(base::StrCat(
      "node ", dead.internode.ToString(), " is in datacenter \"", dead.datacenter, "\", rack \"",
      dead.rack, "\", and its replacement cannot be in datacenter \"", self.datacenter,
      "\", rack \"", self.rack,
      "\". Correct `datacenter` and `rack`, or leave them out. To change the location, remove the "
      "dead node with `tholos remove`, and add this one as a new node")));
}

absl::Status Membership::WaitsFor(std::string_view change) {
  if (std::exchange(waits_for_, std::string(change)) != change)
    deps_.log.Info("cluster",
                   base::StrCat("waits until another change of the ring is done: ", change));
  return absl::AbortedError("another change of the ring is under way");
}

// kAborted, kUnavailable: to be tried again.
base::Task<absl::Status> Membership::JoinLog(absl::Duration waited) {
  const base::Clock& clock = base::Loop::Current().clock();
  const Metadata::Ptr seen = deps_.metadata.metadata();
  if (!seen->members.contains(local_.id)) {
    THOLOS_CO_RETURN_IF_ERROR(CheckFloorOfJoin());
    if (options_.access.has_value())
      THOLOS_CO_RETURN_IF_ERROR(CheckAccess(*seen, local_.id, *options_.access));
    // The log has the roles' password hashes, and must not stay here in clear.
    if (const absl::Status refusal = CheckMasterKey(*seen, options_.master_keys); !refusal.ok()) {
      THOLOS_CO_RETURN_IF_ERROR(co_await deps_.metadata.log().Forget());
      co_return refusal;
    }
    // The founders of an empty cluster join one by one, without the wait for others.
    const bool in_turn =
        seen->HasKeyspacesBeside(options_.system_schema) ||
        seen->members.size() >= FounderCount(options_.founders, seeds_.addresses().size());
    if (seen->ring_change.has_value() && !in_turn) co_return WaitsFor(seen->ring_change->what);
    THOLOS_CO_ASSIGN_OR_RETURN(const auto replaced, co_await Replaced());
    if (options_.datacenter.empty()) local_.place.datacenter = DefaultDatacenter(seen->Nodes());
    if (replaced.has_value())
      THOLOS_CO_RETURN_IF_ERROR(TakeLocationOf(seen->members.at(*replaced).node));
    local_.tokens = ChooseTokens({.cluster_name = local_.place.cluster_name,
                                  .self = options_.internode,
                                  .seeds = seeds_.addresses(),
                                  .members = seen->Nodes(),
                                  .waited = waited,
                                  .datacenter = local_.place.datacenter,
                                  .rack = SelfAsMember().node.rack},
                                 random_);
    if (local_.tokens.empty()) co_return absl::UnavailableError("waiting for seeds");
    // Said at once, also where the log has no majority to say it.
    if (const absl::Status taken = CheckAddress(*seen, SelfAsMember().node, replaced);
        !taken.ok()) {
      co_return AddressTaken(taken);
    }
    const cluster::Join join{SelfAsMember(), seen->members_epoch, replaced, options_.replace_forced,
                             in_turn};
    // The one that is to be replaced is on its way out.
    if (const absl::Status verdict = Apply(*seen, seen->epoch + 1, join).verdict;
        in_turn && absl::IsAborted(verdict)) {
      co_return WaitsFor(base::ToStd(verdict.message()));
    }
    const auto joined = co_await deps_.metadata.Propose(join, clock.Now() + kJoinAttempt);
    if (absl::IsFailedPrecondition(joined.status())) co_return AddressTaken(joined.status());
    if (absl::IsDeadlineExceeded(joined.status()))
      co_return absl::UnavailableError("no answer yet");
    if (!joined.ok() && !absl::IsAlreadyExists(joined.status())) co_return joined.status();
  }
  const auto self = metadata().members.find(local_.id);
  if (self == metadata().members.end())
    co_return absl::FailedPreconditionError("the join of this node was cancelled");
  // One that waits for its turn has none yet. Those of its own choice say in its file that it was a member.
  if (!metadata().IsToJoin(local_.id)) local_.tokens = self->second.node.tokens;
  deps_.log.Info("cluster",
                 base::StrCat("joined the cluster \"", local_.place.cluster_name, "\" of ",
                              metadata().members.size(), " nodes as ", local_.id.ToString(),
                              metadata().IsToJoin(local_.id)
                                  ? "; it waits for its turn to get tokens"
                                  : base::StrCat(" with ", local_.tokens.size(), " tokens")));
  THOLOS_CO_RETURN_IF_ERROR(
      co_await deps_.in_force.Wait(metadata().epoch, clock.Now() + kJoinAttempt));
  co_return co_await SaveLocalNode(deps_.fs, options_.directory, local_);
}

}  // namespace tholos::cluster
