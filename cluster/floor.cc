// The floor: no node serves in a cluster whose format level is below that of the previous release.
//
// A node with older data first runs only gossip and the metadata log. It records its own level, and waits until all members have done
// so. Then it starts again, and only then opens its storage. Beside a member that still serves at such a level it changes nothing, so the
// earlier release can go on with its directory.
#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/membership.h"
#include "cluster/proposal_time.h"
#include "cluster/ring_plan.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kFloorPoll = absl::Milliseconds(200);
constexpr absl::Duration kFirstWaitReport = absl::Seconds(5);
constexpr absl::Duration kWaitReportInterval = absl::Seconds(30);

absl::Status BelowFloor(const std::string& finding, std::string_view advice) {
  return base::ForOperator(absl::FailedPreconditionError(
      base::StrCat(finding, ". This release runs only beside ", feature::kFloorRelease,
                   ", once the upgrade to that is final. ", advice, " (docs/guides/upgrade.md)")));
}

}  // namespace

// A simulated node of an earlier release has no floor above its own level.
uint32_t Membership::Floor() const { return std::min(feature::kFloorLevel, options_.format_level); }

absl::Status Membership::CheckFloorOfJoin() const {
  if (metadata().FormatLevel() >= Floor()) return absl::OkStatus();
  return BelowFloor(
      base::StrCat("the cluster has format level ", metadata().FormatLevel()),
      "Upgrade the cluster before this node joins it, or wait until its migration is over");
}

base::Task<absl::Status> Membership::CheckNoOlderPeer() {
  if (deps_.faults.Has("older_peer_ignored")) co_return absl::OkStatus();
  std::vector<base::Endpoint> others = OtherSeeds();
  for (const auto& [id, member] : metadata().members) {
    const base::Endpoint address = deps_.gossiper.AddressOf(id).value_or(member.node.internode);
    if (id != local_.id && std::ranges::count(others, address) == 0) others.push_back(address);
  }
  const Answers answers = co_await Ask(std::move(others));
  for (const auto& [address, hello] : answers.hellos) {
    if (hello.migrates || hello.log != deps_.metadata.log().id() ||
        !metadata().members.contains(hello.id))
      continue;
    // The log of a node that was down can lag behind a cluster that has reached the floor.
    const absl::Status caught_up = co_await deps_.metadata.log().CatchUp(
        hello.epoch, address, base::Loop::Current().clock().Now() + kProposal);
    if (!caught_up.ok() || metadata().FormatLevel() >= Floor()) continue;
    co_return BelowFloor(
        base::StrCat("node ", address.ToString(), " is serving at format level ",
                     metadata().FormatLevel()),
        base::StrCat("No data was changed here. Either go back, and upgrade all nodes to ",
                     feature::kFloorRelease,
                     " first. Or stop all nodes, and start all with this release"));
  }
  co_return absl::OkStatus();
}

// The floor, and not the newest level, so that a node that turns out to be alive can still run the previous release.
base::Task<absl::Status> Membership::RaiseDeadMembers() {
  for (const absl::string_view name :
       absl::StrSplit(options_.migrate_without, ',', absl::SkipWhitespace())) {
    const auto id = FindMember(metadata(), std::string(absl::StripAsciiWhitespace(name)));
    if (!id.ok())
      co_return base::ForOperator(absl::FailedPreconditionError(
          base::StrCat("migrate_without: ", id.status().message(),
                       ". Give its host id, or the address that it had before")));
    Member member = metadata().members.at(*id);
    if (*id == local_.id || member.format_level >= Floor()) continue;
    member.format_level = Floor();
    const auto raised = co_await deps_.metadata.Propose(
        Return{std::move(member)}, base::Loop::Current().clock().Now() + kProposal);
    if (!raised.ok()) co_return absl::UnavailableError(raised.status().message());
  }
  co_return absl::OkStatus();
}

std::string Membership::DescribeWait() const {
  std::vector<std::string> absent;
  for (const auto& [id, member] : deps_.in_force.metadata()->members) {
    if (id != local_.id && !deps_.gossiper.IsAlive(id) &&
        (member.format_level < Floor() || local_.of_first_release))
      absent.push_back(member.node.internode.ToString());
  }
  std::ranges::sort(absent);
  const std::vector<ring::NodeId> voters = deps_.metadata.log().voters();
  const size_t present = std::ranges::count_if(voters, [this](const ring::NodeId& id) {
    return id == local_.id || deps_.gossiper.IsAlive(id);
  });
  return base::StrCat(
      "the migration waits for ",
      absent.empty() ? "the other members" : absl::StrJoin(absent, ", "),
      ". Start them with this release, and with a common seed if their addresses have changed. ",
      2 * present > voters.size()
          ? "Name those that are lost for good in the setting migrate_without"
          : "It needs a majority of the metadata log's voters in any case",
      " (docs/guides/upgrade.md)");
}

base::Task<absl::Status> Membership::AwaitFloor() {
  THOLOS_CHECK(migrates_ && joined_);
  const base::Clock& clock = base::Loop::Current().clock();
  base::MonotonicTime report_at = clock.Now() + kFirstWaitReport;
  // The next start tells a node that it has been removed.
  while (local_.of_first_release || (IsMember() && metadata().FormatLevel() < Floor())) {
    THOLOS_CO_RETURN_IF_ERROR(co_await CheckNoOlderPeer());
    // Without a majority it is tried again, and the report says so.
    if (!local_.of_first_release)
      if (absl::Status raised = co_await RaiseDeadMembers();
          !raised.ok() && !absl::IsUnavailable(raised))
        co_return raised;
    if (clock.Now() >= report_at) {
      deps_.log.Warning("cluster", DescribeWait());
      report_at = clock.Now() + kWaitReportInterval;
    }
    if (!co_await jobs_.Sleep(kFloorPoll)) co_return absl::UnavailableError("the node is stopping");
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::cluster
