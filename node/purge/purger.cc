#include "node/purge/purger.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/annotate.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "cluster/metadata_log.h"
#include "coordinator/coordinator_impl.h"
#include "coordinator/system_schema.h"
#include "cql/audit.h"
#include "data/schema/purge_option.h"
#include "data/schema/views.h"
#include "node/health/context.h"
#include "node/node_options.h"
#include "ring/features.h"
#include "rpc/verbs/purge.h"

namespace tholos::node {
namespace {

constexpr size_t kPurgeWorksMax = 64;

bool IsSameStep(const PurgeStepRequest& a, const PurgeStepRequest& b) {
  return a.id == b.id && a.names == b.names && a.members_epoch == b.members_epoch &&
         a.step == b.step;
}

bool HasName(const data::Schema& schema, const std::string& name) {
  return !coordinator::IsBuiltInKeyspace(name) &&
         (schema.FindKeyspace(name) != nullptr || !PurgeScope::Of(schema, {name}).tables.empty());
}

// The schema keeps the name of what was dropped.
bool HadName(const data::Schema& schema, const std::string& name) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(name, absl::MaxSplits('.', 1));
  return schema.HasDropped(parts.first, parts.second, {}) ||
         schema.HasDropped(parts.first, data::EntriesName(parts.second), {});
}

absl::Status CheckName(const data::Schema& schema, const std::string& name, bool dropped) {
  const auto is_known = [&](const std::string& each) {
    return HasName(schema, each) || (dropped && HadName(schema, each));
  };
  if (is_known(name)) return absl::OkStatus();
  const std::string unquoted = absl::StrReplaceAll(name, {{"\"", ""}});
  std::string stored = absl::AsciiStrToLower(unquoted);
  for (const auto& table : schema.tables()) {
    for (const std::string& each : {table->keyspace, table->keyspace + "." + table->name})
      if (absl::EqualsIgnoreCase(each, unquoted)) stored = each;
  }
  return base::InvalidRequest(
      base::StrCat(dropped ? "there has never been a" : "there is no", " keyspace or table ", name,
                   is_known(stored) ? ". CQL has stored that name as " + stored
                   : dropped        ? ""
                                    : ". If it was dropped, add --dropped"));
}

}  // namespace

Purger::Purger(const PurgeContext& context) : context_(context) {
  context.deps.transport.Handle(rpc::kPurgeVerb, [this](rpc::Incoming request) {
    return base::RunOn(context_.deps.executor.shard(0), Respond(std::move(request.body)));
  });
  context.deps.transport.Handle(rpc::kPurgeReportVerb, [this](rpc::Incoming request) {
    return base::RunOn(context_.deps.executor.shard(0), Store(std::move(request.body)));
  });
}

void Purger::Start() {
  const base::WorkOwner owner = base::WorkOwner::Maintenance();
  context_.jobs.Start(
      {.name = "node.purge", .is_bulk = true, .period = absl::Minutes(1), .owner = owner},
      &Purger::PurgeByOption, this);
  context_.jobs.Start({.name = "paxos.sweep",
                       .is_bulk = true,
                       .period = absl::Hours(6),
                       .retry = absl::Minutes(10),
                       .owner = owner},
                      &Purger::SweepPaxosState, this);
}

absl::Status Purger::CheckCluster(const PurgeRequest& request) const {
  const ClusterMember& node = context_.node;
  const ring::ClusterState::Ptr state = node.cluster();
  if (request.names.empty()) return base::InvalidRequest("name a keyspace or a table");
  for (const std::string& name : request.names)
    THOLOS_RETURN_IF_ERROR(CheckName(state->schema(), name, request.dropped));
  if (context_.node.metadata().metadata()->ring_change.has_value())
    return absl::FailedPreconditionError(
        "a purge cannot run during a ring change. `tholos tasks --wait` waits for its end");
  for (const auto& [id, peer] : state->nodes()) {
    if (id != node.id() && !node.liveness().IsAlive(id))
      return absl::UnavailableError(base::StrCat("node ", peer.internode.ToString(),
                                                 " is down, and a purge needs all nodes"));
  }
  return absl::OkStatus();
}

base::Task<absl::StatusOr<PurgeStatus>> Purger::Poll(PurgeRequest request) {
  THOLOS_CO_RETURN_IF_ERROR(CheckCluster(request));
  const int64_t now = context_.deps.clock.WallMicros();
  if (request.id != 0 && (request.id < now / 2 || request.id > now + 60'000'000))
    co_return base::InvalidRequest("that is no id of a purge");
  PurgeStatus status{.id = request.id == 0 ? now : request.id};
  const cluster::Metadata::Ptr metadata = context_.node.metadata().metadata();
  PurgeStepRequest step{status.id, request.names, metadata->members_epoch, 0, metadata->epoch};
  for (; step.step < static_cast<uint8_t>(PurgeStep::kCount); ++step.step) {
    THOLOS_CO_RETURN_IF_ERROR(co_await AskAll(step, &status));
    if (!status.doing.empty()) break;
  }
  status.step = static_cast<PurgeStep>(step.step);
  THOLOS_CO_RETURN_IF_ERROR(CheckCluster(request));
  if (context_.node.metadata().metadata()->members_epoch != step.members_epoch)
    status.step = PurgeStep::kDeliver;
  if (status.step == PurgeStep::kCount)
    THOLOS_CO_RETURN_IF_ERROR(
        co_await Publish({status.id, request.names, status.nodes, status.remains}));
  co_return status;
}

base::Task<absl::Status> Purger::Publish(PurgeReport report) {
  const std::string body = backup::EncodeRecord(report);
  if (body == published_) co_return absl::OkStatus();
  const ring::ClusterState::Ptr state = context_.node.cluster();
  if (feature::kPurgeReports.IsOnAt(state->transition().format_level)) {
    std::vector<ring::NodeInfo> peers;
    for (const auto& [id, peer] : state->nodes())
      if (id != context_.node.id()) peers.push_back(peer);
    for (const auto& [id, stored] : co_await AskPeers<PurgeStepReport>(
             context_.deps, std::move(peers), {.verb = rpc::kPurgeReportVerb, .body = body},
             absl::Seconds(5)))
      if (!stored.ok())
        co_return base::Annotated("node " + state->Find(id)->internode.ToString(), stored.status());
    THOLOS_CO_RETURN_IF_ERROR((co_await Store(body)).status());
  }
  published_ = body;
  context_.deps.log.Info("node", report.ToString());
  if (context_.options.audit != nullptr)
    context_.options.audit->Record({"operation", "", "", report.ToString(), absl::OkStatus()});
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<std::string>> Purger::Store(std::string body) {
  const base::Gate::Holder holder = context_.jobs.scope().Enter();
  if (!holder) co_return absl::UnavailableError("it is stopping");
  THOLOS_CO_ASSIGN_OR_RETURN(PurgeReport report,
                             backup::DecodeRecord<PurgeReport>(body, "the report of a purge"));
  const auto turn = co_await storing_.Acquire(1);
  THOLOS_CO_RETURN_IF_ERROR(co_await StorePurgeReport(
      context_.deps.fs, context_.options.data_directory, std::move(report)));
  co_return backup::EncodeRecord(PurgeStepReport{context_.node.id(), true, "", {}});
}

base::Task<absl::StatusOr<std::vector<PurgeReport>>> Purger::Reports(std::vector<std::string> names,
                                                                     size_t count) {
  return ReadPurgeReports(context_.deps.fs, context_.options.data_directory, std::move(names),
                          count);
}

base::Task<absl::Status> Purger::AskAll(PurgeStepRequest request, PurgeStatus* status) {
  const ring::ClusterState::Ptr state = context_.node.cluster();
  std::vector<ring::NodeInfo> peers;
  for (const auto& [id, peer] : state->nodes())
    if (id != context_.node.id()) peers.push_back(peer);
  auto reports = co_await AskPeers<PurgeStepReport>(
      context_.deps, std::move(peers),
      {.verb = rpc::kPurgeVerb, .body = backup::EncodeRecord(request)}, absl::Seconds(5));
  reports[context_.node.id()] = co_await Take(std::move(request));
  status->nodes = reports.size();
  for (const auto& [id, peer] : state->nodes()) {
    const std::string address = peer.internode.ToString();
    const absl::StatusOr<PurgeStepReport>& report = reports.at(id);
    if (!report.ok()) co_return base::Annotated("node " + address, report.status());
    if (!report->done) status->doing[address] = report->doing;
    for (const std::string& sentence : report->remains) {
      auto known = std::ranges::find(status->remains, sentence, &PurgeReport::Remains::sentence);
      if (known == status->remains.end()) known = status->remains.insert(known, {sentence, {}});
      known->nodes.push_back(address);
    }
  }
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<std::string>> Purger::Respond(std::string body) {
  THOLOS_CO_ASSIGN_OR_RETURN(PurgeStepRequest request,
                             backup::DecodeRecord<PurgeStepRequest>(body, "the step of a purge"));
  if (request.step >= static_cast<uint8_t>(PurgeStep::kCount))
    co_return absl::UnimplementedError("an unknown step");
  THOLOS_CO_ASSIGN_OR_RETURN(const PurgeStepReport report, co_await Take(std::move(request)));
  co_return backup::EncodeRecord(report);
}

// A failure is reported once, so that the next request tries again.
base::Task<absl::StatusOr<PurgeStepReport>> Purger::Take(PurgeStepRequest request) {
  const ring::NodeId& self = context_.node.id();
  if (context_.jobs.stopping()) co_return absl::UnavailableError("it is stopping");
  const auto known = std::ranges::find_if(
      works_, [&](const auto& each) { return IsSameStep(each->request, request); });
  if (known != works_.end()) {
    works_.splice(works_.begin(), works_, known);
  } else {
    if (context_.node.cluster()->epoch() < request.epoch)
      co_return PurgeStepReport{self, false, "waits for the schema", {}};
    if (works_.size() >= kPurgeWorksMax && !works_.back()->done.is_set())
      co_return base::Overloaded("too many purges are running");
    if (works_.size() >= kPurgeWorksMax) works_.pop_back();
    const bool erases = request.step == static_cast<uint8_t>(PurgeStep::kErase);
    works_.push_front(std::make_shared<Work>());
    works_.front()->request = std::move(request);
    works_.front()->progress.doing = "waits for another purge";
    const base::OwnerScope owner(base::WorkOwner::Maintenance());
    (erases ? erasing_ : context_.jobs.scope()).Spawn(Run(works_.front()));
  }
  const std::shared_ptr<Work> work = works_.front();
  const bool done =
      co_await work->done.WaitUntil(context_.deps.clock.Now() + absl::Milliseconds(500));
  if (!done) co_return PurgeStepReport{self, false, work->progress.doing, {}};
  if (work->status.ok()) co_return PurgeStepReport{self, true, "", work->progress.remains};
  works_.remove(work);
  co_return work->status;
}

base::Task<void> Purger::Run(std::shared_ptr<Work> work) {
  const PurgeStepRequest& request = work->request;
  const auto step = static_cast<PurgeStep>(request.step);
  std::optional<base::Semaphore::Units> turn;
  if (step == PurgeStep::kErase) turn.emplace(co_await turn_.Acquire(1));
  work->status =
      context_.jobs.stopping()
          ? absl::UnavailableError("it is stopping")
          : co_await RunPurgeStep(context_, step,
                                  PurgeScope::Of(context_.node.cluster()->schema(), request.names),
                                  request.id, work->progress);
  work->done.Set();
}

// A purge begins in each half of the option's time, and has the other half to finish. Its id is the beginning of that half, so the
// peers of a coordinator that has restarted remember their steps.
base::Task<absl::Status> Purger::PurgeByOption(base::Job& job) {
  const ring::ClusterState::Ptr state = context_.node.cluster();
  const auto coordinator = std::ranges::find_if(state->nodes(), [this](const auto& each) {
    return each.first == context_.node.id() || context_.node.liveness().IsAlive(each.first);
  });
  const bool coordinates =
      coordinator != state->nodes().end() && coordinator->first == context_.node.id();
  const int64_t now = context_.deps.clock.WallMicros();
  PurgeRequest due{.dropped = true};
  int64_t late_at = std::numeric_limits<int64_t>::max();
  for (const auto& table : state->schema().tables()) {
    const int64_t half = int64_t{data::PurgeSecondsOf(*table)} * 500'000;
    if (half == 0 || !coordinates || coordinator::IsHiddenTable(table->name)) continue;
    if (std::ranges::count(scheduled_.names, table->QualifiedName()) > 0)
      late_at = std::min(late_at, scheduled_.id + half);
    if (purged_[table->QualifiedName()] / half == now / half) continue;
    due.id = std::max(due.id, now / half * half);
    due.names.push_back(table->QualifiedName());
  }
  if (late_at == std::numeric_limits<int64_t>::max() || scheduled_.id > now)
    scheduled_ = std::move(due);
  if (scheduled_.names.empty()) co_return absl::OkStatus();
  const std::string what = "the purge of " + absl::StrJoin(scheduled_.names, ", ");
  const auto status = co_await Poll(scheduled_);
  if (status.ok()) job.RunAgainIn(absl::Seconds(2));
  if (status.ok() && status->step == PurgeStep::kCount) {
    for (const std::string& name : std::exchange(scheduled_.names, {}))
      purged_[name] = scheduled_.id;
    co_return absl::OkStatus();
  }
  if (now < late_at) co_return absl::OkStatus();
  co_return base::Annotated(
      what + " is later than purge_within_seconds allows",
      status.ok() ? absl::DeadlineExceededError("it is still running") : status.status());
}

// It scans for a twentieth of the time.
base::Task<absl::Status> Purger::SweepPaxosState() {
  const coordinator::StateSweep sweep{
      .age_min = absl::Minutes(10), .rest = [this](absl::Duration took) {
        return context_.jobs.Sleep(std::min(19 * took, absl::Minutes(1)));
      }};
  const ring::ClusterState::Ptr state = context_.node.cluster();
  absl::Status status;
  for (const auto& table : state->schema().tables()) {
    if (table->name == replica::kDecisionsTable && !context_.jobs.stopping())
      status.Update((co_await context_.coordinator.SweepPaxosState(table->id, sweep)).status());
  }
  co_return status;
}

}  // namespace tholos::node
