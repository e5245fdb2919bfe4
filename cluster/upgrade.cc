// From the first release, which had no metadata log, into the log: the nodes do it by themselves, before
// they serve (floor.cc).
//
//   1. each node asks all that it knew. Has one of them the log: it takes it, from 4 on
//   2. else all begin the same log: the same id, made of the cluster's name, and the same first voters,
//      the smallest of all ids. So a majority of them is needed, and no two logs can come of it
//   3. the leader merges its schema with those of the others that answer, by the rules of that release
//      (data::Schema::Merge), and proposes the cluster as a whole
//   4. each node brings in what it alone had, and then goes by the log
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/first_release.h"
#include "cluster/foreign_cluster.h"
#include "cluster/membership.h"
#include "cluster/proposal_time.h"
#include "cluster/voters.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kRetry = absl::Milliseconds(200);
// How long the leader waits for nodes that do not answer: what they had comes later.
constexpr absl::Duration kOthersPatience = absl::Seconds(3);

}  // namespace

void Membership::StartUpgrade() {
  deps_.log.Info("cluster",
                 "this data directory is of the first release; its schema and ring move into the "
                 "cluster's log");
  jobs_.Start({.name = "cluster.first_upgrade",
               .is_bulk = true,
               .period = kRetry,
               .at_once = true,
               .until_ok = true},
              &Membership::Upgrade, this);
}

base::Task<absl::Status> Membership::Upgrade() {
  THOLOS_CO_RETURN_IF_ERROR(co_await UpgradeStep());
  THOLOS_CHECK(goes_by_log_ && !local_.of_first_release) << "the upgrade is not complete";
  deps_.log.Info("cluster",
                 base::StrCat("upgraded: schema and ring are in the cluster's log, at epoch ",
                              metadata().epoch));
  StartReturn();
  co_return absl::OkStatus();
}

base::Task<absl::Status> Membership::UpgradeStep() {
  if (metadata().founded()) co_return co_await BringWhatItHad();
  const base::Clock& clock = base::Loop::Current().clock();
  std::vector<base::Endpoint> others = OtherSeeds();
  std::vector<ring::NodeId> voters = {local_.id};
  for (const auto& [id, member] : options_.first_release.members) {
    if (id == local_.id) continue;
    voters.push_back(id);
    others.push_back(deps_.gossiper.AddressOf(id).value_or(member.node.internode));
  }
  std::sort(others.begin(), others.end());
  others.erase(std::unique(others.begin(), others.end()), others.end());
  const Answers answers = co_await Ask(std::move(others));
  const base::Uuid log_id = FirstReleaseLogId(local_.place.cluster_name);
  for (const auto& [other, hello] : answers.hellos) {
    // Any other log was founded by a seed that has lost its data.
    if (hello.state != Hello::State::kMember || hello.log != log_id) continue;
    THOLOS_CO_RETURN_IF_ERROR(
        co_await deps_.metadata.log().CatchUp(hello.epoch, other, clock.Now() + kProposal));
    co_return co_await BringWhatItHad();
  }
  raft::ReplicatedLog& log = deps_.metadata.log();
  if (!log.exists()) {
    std::sort(voters.begin(), voters.end());
    if (voters.size() > kVotersMax) voters.resize(kVotersMax);
    THOLOS_CO_RETURN_IF_ERROR(co_await log.Found(log_id, std::move(voters)));
  }
  if (log.is_leader()) co_return co_await FoundUpgraded(answers);
  co_return absl::UnavailableError("a majority of the nodes has to be there");
}

base::Task<absl::Status> Membership::FoundUpgraded(const Answers& answers) {
  const base::Clock& clock = base::Loop::Current().clock();
  Metadata merged = options_.first_release;
  merged.members[local_.id] = SelfAsMember();
  data::Schema schema = merged.schema->Merge(options_.system_schema);
  size_t heard = 1;
  for (const auto& [other, hello] : answers.hellos) {
    if (!hello.self.has_value()) continue;
    THOLOS_CO_ASSIGN_OR_RETURN(const data::Schema theirs, data::Schema::Decode(hello.schema));
    schema = schema.Merge(theirs);
    merged.members[hello.self->node.id] = *hello.self;
    ++heard;
  }
  if (!leading_since_.has_value()) leading_since_ = clock.Now();
  if (heard < merged.members.size() && clock.Now() - *leading_since_ < kOthersPatience) {
    co_return absl::UnavailableError("not all nodes have answered");
  }
  Found found{.cluster_name = local_.place.cluster_name, .schema = std::move(schema)};
  for (auto& [id, member] : merged.members) found.members.push_back(std::move(member));
  const auto proposed = co_await deps_.metadata.Propose(std::move(found), clock.Now() + kProposal);
  if (!proposed.ok() && !absl::IsAlreadyExists(proposed.status())) co_return proposed.status();
  co_return co_await BringWhatItHad();
}

// Until now this node goes by its old schema: none of its tables may go before the log has them.
base::Task<absl::Status> Membership::BringWhatItHad() {
  const base::Clock& clock = base::Loop::Current().clock();
  const data::Schema& had = *options_.first_release.schema;
  if (metadata().schema->Merge(had).digest() != metadata().schema->digest()) {
    const auto added = co_await deps_.metadata.Propose(AddSchema{had}, clock.Now() + kProposal);
    THOLOS_CO_RETURN_IF_ERROR(added.status());
  }
  if (!IsMember()) {
    const auto joined = co_await deps_.metadata.Propose(
        cluster::Join{SelfAsMember(), metadata().members_epoch}, clock.Now() + kProposal);
    THOLOS_CO_RETURN_IF_ERROR(joined.status());
  }
  goes_by_log_ = true;
  GoByLog();
  THOLOS_CO_RETURN_IF_ERROR(
      co_await deps_.in_force.Wait(metadata().epoch, clock.Now() + kProposal));
  LocalNode upgraded = local_;
  upgraded.of_first_release = false;
  THOLOS_CO_RETURN_IF_ERROR(co_await SaveLocalNode(deps_.fs, options_.directory, upgraded));
  local_ = std::move(upgraded);
  co_return co_await RemoveFirstRelease(deps_.fs, options_.directory);
}

}  // namespace tholos::cluster
