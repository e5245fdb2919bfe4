// What a member does for as long as it runs.
#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/follower.h"
#include "cluster/membership.h"
#include "cluster/proposal_time.h"
#include "cluster/voters.h"

namespace tholos::cluster {
namespace {

using gossip::StateKey;

constexpr absl::Duration kRetry = absl::Seconds(1);
constexpr size_t kEnoughVoters = 3;
constexpr absl::Duration kVoterInterval = absl::Seconds(1);
constexpr absl::Duration kLookInterval = absl::Seconds(2);
// A voter that is away for longer is replaced, if another member can be one.
constexpr absl::Duration kVoterAwayMax = absl::Minutes(5);

// Returns the dead node that `id` replaces, if that replacement is not forced and can still be.
std::optional<ring::NodeId> ReplacedUnforced(const Metadata& now, const ring::NodeId& id) {
  const auto self = now.members.find(id);
  if (self == now.members.end()) return std::nullopt;
  if (const auto turn = now.turns.find(id); turn != now.turns.end())
    return turn->second.forced ? std::nullopt : turn->second.replaces;
  for (const auto& [other, member] : now.members) {
    if (other != id && now.RemovesAsDead(other) && member.node.tokens == self->second.node.tokens)
      return now.ring_change->forced ? std::nullopt : std::optional(other);
  }
  return std::nullopt;
}

bool HasAddresses(const ring::NodeInfo& node, const MembershipOptions& options) {
  return node.internode == options.internode && node.client == options.client &&
         node.native == options.native;
}

}  // namespace

void Membership::SetServing(bool serving) {
  deps_.gossiper.SetOwn(StateKey::kServing, serving ? "1" : "0");
  RefreshMoments();
}

void Membership::OnEvent(const gossip::PeerEvent& event) {
  if (joined_ && event.kind == gossip::PeerEvent::Kind::kChanged) RefreshMoments();
}

void Membership::RefreshMoments() {
  Moments moments;
  for (const auto& [id, state] : deps_.gossiper.state().endpoints()) {
    Moment& moment = moments[id];
    moment.serving = state.Get(StateKey::kServing) == "1";
    moment.epoch = EpochOf(state);
  }
  deps_.publisher.SetMoments(std::move(moments));
}

// A member accepts requests at a new address as soon as the log has it. Before this node plans
// requests by that entry, it must stop sending there what is meant for the address's last owner.
void Membership::NoteNewAddresses(const Metadata::Ptr& newest) {
  const Metadata::Ptr before = std::exchange(last_seen_, newest);
  for (const auto& [id, member] : newest->members) {
    const auto old = before->members.find(id);
    if (old != before->members.end() && old->second.node.internode != member.node.internode)
      deps_.gossiper.Displace(id, member.node.internode);
  }
  // A node that was restored from an old disk learns only now that it had moved since.
  const auto self = newest->members.find(local_.id);
  const auto was = before->members.find(local_.id);
  if (joined_ && !jobs_.stopping() && !correcting_ && corrections_left_ > 0 &&
      self != newest->members.end() && was != before->members.end() &&
      HasAddresses(was->second.node, options_) && !HasAddresses(self->second.node, options_)) {
    correcting_ = true;
    --corrections_left_;
    // The pause lets the log catch up first.
    jobs_.Start({.name = "cluster.member_record", .period = kRetry, .until_ok = true},
                &Membership::CorrectRecord, this);
  }
}

void Membership::StartUpkeep() {
  jobs_.Start({.name = "cluster.new_addresses", .period = NewAddresses::kAnnounceInterval},
              &NewAddresses::Run, &new_addresses_);
  jobs_.Start({.name = "cluster.copy_check", .period = CopyCheck::kInterval}, &CopyCheck::Run,
              &copy_check_);
  // Soon after a node has joined: until there are three voters, one that is cut off can change the
  // schema while the other two go on without it.
  deps_.in_force.Observe([this, members = size_t{0}](uint64_t) mutable {
    if (std::exchange(members, metadata().members.size()) != metadata().members.size()) look_.Set();
  });
  jobs_.Start({.name = "cluster.voters", .period = kVoterInterval, .trigger = &look_},
              &Membership::ChooseVoters, this);
}

base::Task<void> Membership::FollowSeeds(base::Job& job) {
  co_await seeds_.Refresh();
  deps_.gossiper.SetSeeds(seeds_.addresses());
  job.RunAgainIn(joined_ ? kLookInterval : kRetry / 2);
}

// OK: the log has what is new of this node, or will never take it.
base::Task<absl::Status> Membership::ProposeRecord() {
  // The level that it would hold may have risen while it was away.
  const uint32_t level = SelfAsMember().format_level;
  absl::Status told = co_await (holds_level_ ? UpdateRecord() : TellChanges());
  if (!absl::IsFailedPrecondition(told) || SelfAsMember().format_level != level) co_return told;
  deps_.log.Error("cluster",
                  base::StrCat("the cluster does not take this node back: ", told.message()));
  co_return absl::OkStatus();
}

base::Task<absl::Status> Membership::CorrectRecord() {
  absl::Status proposed = co_await ProposeRecord();
  correcting_ = !proposed.ok();
  co_return proposed;
}

void Membership::StartReturn() {
  jobs_.Start(
      {.name = "cluster.member_record", .period = kRetry, .at_once = true, .until_ok = true},
      &Membership::ComeBack, this);
}

base::Task<absl::Status> Membership::ComeBack() {
  THOLOS_CO_RETURN_IF_ERROR(co_await ProposeRecord());
  if (local_.unsaved)
    THOLOS_CO_RETURN_IF_ERROR(co_await SaveLocalNode(deps_.fs, options_.directory, local_));
  local_.unsaved = false;
  jobs_.Start({.name = "cluster.other_founders", .period = kLookInterval, .at_once = true},
              &Membership::LookForOthers, this);
  co_return absl::OkStatus();
}

base::Task<absl::Status> Membership::UpdateRecord() {
  THOLOS_CO_RETURN_IF_ERROR(
      co_await deps_.metadata.log().ReadBarrier(base::Loop::Current().clock().Now() + kProposal));
  co_return co_await TellChanges();
}

base::Task<absl::Status> Membership::TellChanges() {
  const auto turn = co_await telling_.Acquire(1);
  const base::Clock& clock = base::Loop::Current().clock();
  const Member self = SelfAsMember();
  const auto known = metadata().members.find(local_.id);
  if (known == metadata().members.end()) {
    co_return absl::FailedPreconditionError("it is not a member any more");
  }
  const bool same = HasAddresses(known->second.node, options_) &&
                    known->second.release == self.release &&
                    known->second.format_level == self.format_level;
  if (!same) {
    const auto told = co_await deps_.metadata.Propose(Return{self}, clock.Now() + kProposal);
    THOLOS_CO_RETURN_IF_ERROR(told.status());
  }
  if (const auto dead = ReplacedUnforced(metadata(), local_.id);
      dead.has_value() && options_.replace_forced) {
    const auto forced = co_await deps_.metadata.Propose(
        Leave{.node = *dead, .dead = true, .forced = true, .in_turn = true},
        clock.Now() + kProposal);
    // The replacement may be over by now.
    if (!absl::IsFailedPrecondition(forced.status())) THOLOS_CO_RETURN_IF_ERROR(forced.status());
  }
  // A new release may bring tables of its own.
  if (metadata().schema->Merge(options_.system_schema).digest() != metadata().schema->digest()) {
    const auto added =
        co_await deps_.metadata.Propose(AddSchema{options_.system_schema}, clock.Now() + kProposal);
    THOLOS_CO_RETURN_IF_ERROR(added.status());
  }
  co_return absl::OkStatus();
}

// The log's leader sees to it who votes.
base::Task<absl::Status> Membership::ChooseVoters() {
  const base::Clock& clock = base::Loop::Current().clock();
  raft::ReplicatedLog& log = deps_.metadata.log();
  if (!log.is_leader() || !metadata().founded()) {
    last_alive_.clear();
    co_return absl::OkStatus();
  }
  const base::MonotonicTime now = clock.Now();
  for (const auto& [id, member] : metadata().members) {
    if (deps_.gossiper.IsAlive(id) || !last_alive_.contains(id)) last_alive_[id] = now;
  }
  const std::vector<ring::NodeId> voters = log.voters();
  // Votes change hands when the data have: until then who leaves is as good as ever, and new machines may
  // fail together. Without enough others those that join vote at once.
  std::vector<ring::NodeInfo> members = metadata().Nodes();
  const auto& change = metadata().ring_change;
  const bool moved = change.has_value() && change->switched;
  std::vector<ring::NodeInfo> proven = members;
  std::erase_if(proven, [&](const ring::NodeInfo& node) {
    const bool joins = node.status == ring::NodeStatus::kJoining;
    return moved ? node.status == ring::NodeStatus::kLeaving || metadata().IsToJoin(node.id)
                 : joins;
  });
  if (moved || proven.size() >= kEnoughVoters) members = std::move(proven);
  std::vector<ring::NodeId> wanted =
      cluster::ChooseVoters(members, voters, [&](const ring::NodeId& id) {
        // A new voter must be there now.
        const bool votes = std::find(voters.begin(), voters.end(), id) != voters.end();
        return votes ? now - last_alive_[id] < kVoterAwayMax : deps_.gossiper.IsAlive(id);
      });
  // Once the leaving nodes have given up their votes, the live voters must still be a majority.
  const auto alive = [this](const ring::NodeId& id) { return deps_.gossiper.IsAlive(id); };
  // If no voter leaves, none is dropped: after a restart, gossip does not know yet who is alive.
  const bool voter_leaves = std::ranges::any_of(voters, [&members](const ring::NodeId& id) {
    return std::ranges::count(members, id, &ring::NodeInfo::id) == 0;
  });
  if (moved && voter_leaves &&
      2 * static_cast<size_t>(std::ranges::count_if(wanted, alive)) <= wanted.size()) {
    std::erase_if(members, [&alive](const ring::NodeInfo& node) { return !alive(node.id); });
    if (members.empty()) co_return absl::OkStatus();
    wanted = cluster::ChooseVoters(members, voters, alive);
  }
  // A sole voter that adds a dead one loses its majority, and gossip takes seconds to notice a death.
  if (voters.size() == 1 && wanted != voters) {
    std::vector<base::Endpoint> addresses;
    for (const ring::NodeInfo& node : members)
      if (node.id != voters[0] && std::ranges::count(wanted, node.id) > 0)
        addresses.push_back(node.internode);
    const Answers answers = co_await Ask(std::move(addresses));
    std::erase_if(wanted, [&](const ring::NodeId& id) {
      return id != voters[0] && std::ranges::none_of(answers.hellos, [&id](const auto& answer) {
               return answer.second.id == id;
             });
    });
    if (wanted.empty() || jobs_.stopping()) co_return absl::OkStatus();
  }
  std::vector<ring::NodeId> sorted = voters;
  std::sort(sorted.begin(), sorted.end());
  if (wanted == sorted) co_return absl::OkStatus();
  absl::Status stepped = co_await log.StepVotersTowards(std::move(wanted), clock.Now() + kProposal);
  if (stepped.ok() && log.voters() != voters) look_.Set();
  co_return stepped;
}

// Seeds that could not hear each other when they first started have founded a cluster each. One that has
// nothing in it gives way (hello.h).
base::Task<void> Membership::LookForOthers(base::Job& job) {
  if (metadata().members.size() != 1 || (OtherSeeds().empty() && !seeds_.needs_lookups()) ||
      metadata().HasKeyspacesBeside(options_.system_schema))
    co_return job.Finish();
  const Answers answers = co_await Ask(OtherSeeds());
  const auto other = std::ranges::find_if(answers.hellos, [this](const auto& answer) {
    return GivesWay(Self(/*with_schema=*/false), answer.second);
  });
  // A cluster that lists this address has lost a node here, which only the operator may replace.
  const bool gives_way =
      other != answers.hellos.end() &&
      !(co_await peer_check_.Examine(other->first, other->second)).value_or(true) &&
      GivesWay(Self(/*with_schema=*/false), other->second);
  if (!gives_way) co_return;
  deps_.log.Info(
      "cluster",
      "a cluster of this name was founded apart; this node, which has no data yet, joins it");
  local_.tokens.clear();
  rejoining_ = true;
  absl::Status joined = co_await deps_.metadata.log().Forget();
  if (joined.ok()) joined = co_await JoinAnew();
  rejoining_ = !joined.ok();
  if (joined.ok() || jobs_.stopping()) co_return;
  job.Finish();
  Fail(absl::FailedPreconditionError(
      base::StrCat("this node is in no cluster and must be restarted: ", joined.message())));
}

}  // namespace tholos::cluster
