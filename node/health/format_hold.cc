#include "node/health/format_hold.h"

#include <algorithm>

#include "base/backoff.h"
#include "base/status_macros.h"
#include "cluster/membership.h"
#include "node/node_options.h"
#include "rpc/verbs/health.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kHoldTimeout = absl::Seconds(8);
constexpr absl::Duration kAdoptionPauseMax = absl::Seconds(30);

}  // namespace

FormatHold::FormatHold(const HealthContext& context) : context_(context) {
  context.deps.transport.Handle(rpc::kFormatHoldVerb, [this](rpc::Incoming request) {
    return base::RunOn(context_.deps.executor.shard(0), Respond(std::move(request.body)));
  });
}

std::string FormatHold::Path() const { return HoldFileIn(context_.options.data_directory); }

bool FormatHold::IsUnfinished() const {
  return context_.node.metadata().metadata()->FormatLevel() < context_.membership.known_level();
}

base::Task<absl::Status> FormatHold::Load() {
  THOLOS_CO_ASSIGN_OR_RETURN(holds_, co_await context_.deps.fs.Exists(Path()));
  context_.membership.set_holds_level(holds_ &&
                                      !context_.options.faults.Has("hold_ends_with_restart"));
  if (holds_)
    context_.deps.log.Info("cluster",
                           "this node holds the format level until `tholos upgrade finalize`");
  co_return absl::OkStatus();
}

void FormatHold::Start(base::JobRunner& jobs) {
  started_ = true;
  jobs.Start({.name = "cluster.format_hold", .period = absl::Seconds(1)}, &FormatHold::Adopt, this,
             int64_t{0});
}

base::Task<absl::Status> FormatHold::Adopt(int64_t& rounds, base::Job& job) {
  job.RunAgainIn(base::Backoff(absl::Seconds(2), kAdoptionPauseMax, ++rounds));
  if (holds_ || was_released_ || !IsUnfinished()) co_return absl::OkStatus();
  const auto reports = co_await Everywhere(Action::kReport);
  const auto holds = [](const auto& each) { return each.second.ok() && each.second->holds; };
  if (was_released_ || std::ranges::none_of(reports, holds)) co_return absl::OkStatus();
  co_return (co_await Take(Action::kHold)).status();
}

base::Task<absl::StatusOr<FormatReport>> FormatHold::Take(Action action) {
  if (action != Action::kReport) {
    const base::Gate::Holder inside = changes_.Enter();
    if (!inside || !started_) co_return absl::UnavailableError("it is starting or stopping");
    const bool holds = action == Action::kHold;
    was_released_ = !holds;
    const auto turn = co_await turn_.Acquire(1);
    holds_ &= holds;  // From here on, the level may rise.
    base::FileSystem& fs = context_.deps.fs;
    if (holds) {
      THOLOS_CO_RETURN_IF_ERROR(co_await base::WriteFileAtomically(fs, Path(), ""));
    } else {
      if (const absl::Status removed = co_await fs.Remove(Path());
          !removed.ok() && !absl::IsNotFound(removed))
        co_return removed;
      THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(context_.options.data_directory));
    }
    context_.membership.set_holds_level(holds);
    THOLOS_CO_RETURN_IF_ERROR(co_await context_.membership.UpdateRecord());
    holds_ = holds;
    context_.deps.log.Info("cluster", holds ? "this node holds the format level"
                                            : "this node has released the format level");
  }
  co_return FormatReport{context_.node.id(), context_.membership.known_level(), holds_};
}

base::Task<absl::StatusOr<std::string>> FormatHold::Respond(std::string request) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto number, backup::DecodeRecord<uint64_t>(
                                                    request, "the request about the format level"));
  if (number > static_cast<uint64_t>(Action::kRelease))
    co_return absl::UnimplementedError("an unknown action");
  THOLOS_CO_ASSIGN_OR_RETURN(const FormatReport report, co_await Take(static_cast<Action>(number)));
  co_return backup::EncodeRecord(report);
}

base::Task<ResponsesByNode<FormatReport>> FormatHold::Everywhere(Action action) {
  absl::StatusOr<FormatReport> own = co_await Take(action);
  auto reports = co_await AskPeers<FormatReport>(
      context_.deps, context_.ReachablePeers(),
      {.verb = rpc::kFormatHoldVerb, .body = backup::EncodeRecord(static_cast<uint64_t>(action))},
      action == Action::kReport ? kHoldTimeout / 4 : kHoldTimeout);
  reports[context_.node.id()] = std::move(own);
  for (const auto& [id, member] : context_.node.metadata().metadata()->members)
    reports.try_emplace(id, absl::UnavailableError("it is down"));
  co_return reports;
}

absl::Status FormatHold::ErrorOf(const ring::NodeId& node, std::string_view outcome,
                                 std::string_view why) const {
  const ring::ClusterState::Ptr state = context_.node.cluster();
  const ring::NodeInfo* info = state->Find(node);
  return absl::FailedPreconditionError(
      base::StrCat(outcome, ": node ",
                   info == nullptr ? node.ToString() : info->internode.ToString(), ": ", why));
}

base::Task<absl::Status> FormatHold::Hold() {
  const auto reports = co_await Everywhere(Action::kHold);
  const absl::Status& own = reports.at(context_.node.id()).status();
  co_return own.ok()
      ? own
      : ErrorOf(context_.node.id(), "the level may not be held", base::ToStd(own.message()));
}

base::Task<absl::Status> FormatHold::Finalize() {
  const auto before = co_await Everywhere(Action::kReport);
  for (const auto& [id, report] : before) {
    if (report.ok() && report->known_level != context_.membership.known_level())
      co_return ErrorOf(id, "nothing was finalized", "it runs another release");
    if (!report.ok())
      co_return ErrorOf(id, "nothing was finalized", base::ToStd(report.status().message()));
  }
  const auto after = co_await Everywhere(Action::kRelease);
  for (const auto& [id, report] : after) {
    if (!report.ok())
      co_return ErrorOf(id, "the upgrade may not be final, so repeat the command",
                        base::ToStd(report.status().message()));
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.node.metadata().log().ReadBarrier(
      context_.deps.clock.Now() + kHoldTimeout));
  co_return IsUnfinished()
      ? absl::AbortedError("a node has gone back or was told to hold the level meanwhile")
      : absl::OkStatus();
}

}  // namespace tholos::node
