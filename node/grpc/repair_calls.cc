#include "node/grpc/repair_calls.h"

#include <optional>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/coordinator_impl.h"
#include "data/schema/stored_tables.h"
#include "proto/tholos/v1/admin.pb.h"
#include "repair/service.h"

namespace tholos::node {
namespace {

absl::StatusOr<base::Uuid> ParseId(std::string_view what, const std::string& text) {
  const auto id = base::Uuid::Parse(text);
  if (!id.ok()) return base::InvalidRequest(base::StrCat(what, " '", text, "' is not a UUID"));
  return *id;
}

absl::StatusOr<std::vector<std::shared_ptr<const data::TableSchema>>> TablesToRepair(
    Node& node, const std::string& keyspace, const std::string& name) {
  if (node.life() != Node::Life::kServing)
    return absl::FailedPreconditionError("the node was drained: it has left the others");
  return data::StoredTablesOf(node.cluster()->schema(), keyspace, name);
}

// The cursor of a job is this prefix and the job's number. Another node begins the job anew.
constexpr std::string_view kJobCursor = "job:";

base::Task<absl::Status> PollRepairJob(Node& node, repair::JobRequest wanted,
                                       const v1::RepairRangeRequest& request,
                                       v1::RepairRangeResponse& response) {
  uint64_t job = 0;
  if (const std::string& cursor = request.cursor(); !cursor.empty()) {
    if (cursor.size() != kJobCursor.size() + 8 || !cursor.starts_with(kJobCursor))
      co_return base::InvalidRequest("that is no cursor of a repair");
    job = base::LoadFixed64(cursor.data() + kJobCursor.size());
  }
  wanted.mode = {.full = !request.incremental(),
                 .preview = request.preview(),
                 .bytes_per_second = request.has_bytes_per_second() ? request.bytes_per_second()
                                                                    : node.repair().manual_rate()};
  const auto polled = co_await node.repair().jobs().Poll(std::move(wanted), job);
  // Without its type, a client would take this error for a failure to reach this node.
  if (absl::IsUnavailable(polled.status())) {
    co_return base::MakeRequestError(
        {.kind = base::RequestErrorKind::kUnavailable, .consistency = "ALL"},
        base::ToStd(polled.status().message()));
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const repair::JobProgress progress, polled);
  response.set_partitions(progress.totals.partitions);
  response.set_rows(progress.totals.rows);
  response.set_bytes(progress.totals.bytes_read);
  response.set_repaired(progress.totals.repaired);
  response.set_bytes_moved(progress.totals.bytes_moved);
  response.set_share_done(progress.share_done);
  if (progress.job != 0) {
    response.set_cursor(std::string(kJobCursor));
    base::PutFixed64(response.mutable_cursor(), progress.job);
  }
  co_return absl::OkStatus();
}

}  // namespace

base::Task<absl::Status> FillRepairNeeds(Node& node, v1::ListRepairNeedsResponse& response) {
  const ring::ClusterState::Ptr cluster = node.cluster();
  for (const coordinator::RepairNeed& need : node.coordinator().repair_needs().List()) {
    v1::RepairNeed* message = response.add_needs();
    message->set_host_id(need.node.ToString());
    if (need.table != data::TableId()) {
      message->set_table_id(need.table.ToString());
      if (const auto table = data::BaseTableOf(cluster->schema(), need.table); table != nullptr) {
        message->set_keyspace(table->keyspace);
        message->set_table(table->name);
      }
    }
    message->set_start(need.range.start);
    message->set_end(need.range.end);
    message->set_since_micros(need.since_micros);
    message->set_why(need.why);
    message->set_noted(need.noted);
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> RunClearRepairNeed(Node& node, const v1::RepairNeed& request) {
  coordinator::RepairNeed need{.range = {request.start(), request.end()}, .noted = request.noted()};
  THOLOS_CO_ASSIGN_OR_RETURN(need.node, ParseId("host id", request.host_id()));
  if (!request.table_id().empty()) {
    THOLOS_CO_ASSIGN_OR_RETURN(need.table, ParseId("table id", request.table_id()));
  }
  co_return co_await node.coordinator().repair_needs().Clear(std::move(need));
}

base::Task<absl::Status> RunRepairRange(Node& node, const v1::RepairRangeRequest& request,
                                        v1::RepairRangeResponse& response) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto tables,
                             TablesToRepair(node, request.keyspace(), request.table()));
  if (request.start() > request.end() && request.end() != data::kMinToken) {
    co_return base::InvalidRequest(
        base::StrCat("the range (", request.start(), ", ", request.end(), "] is empty"));
  }
  repair::JobRequest wanted{.table = tables[0]->id,
                            .tokens = {sstable::IntervalOf({request.start(), request.end()})},
                            .with_views = true};
  if (!request.host_id().empty()) {
    THOLOS_CO_ASSIGN_OR_RETURN(wanted.node, ParseId("host id", request.host_id()));
  }
  co_return co_await PollRepairJob(node, std::move(wanted), request, response);
}

base::Task<absl::Status> FillRepairStatus(Node& node, v1::GetRepairStatusResponse& response) {
  const auto seconds = [](int64_t time) { return time == repair::kNever ? 0 : time; };
  for (const repair::TableStatus& status : co_await node.repair().Status()) {
    v1::TableRepairStatus* const table = response.add_tables();
    table->set_keyspace(status.keyspace);
    table->set_table(status.table);
    table->set_replicated(status.replicated);
    table->set_last_pass_seconds(seconds(status.last_pass_seconds));
    table->set_horizon_seconds(seconds(status.horizon_seconds));
    table->set_debt_bytes(status.debt_bytes);
    table->set_incomplete(replica::DescribeTokens(status.gaps, 2));
    table->set_overdue(status.overdue);
    table->set_problem(status.problem);
    table->set_rows_lost(status.rows_lost);
  }
  response.set_paused(node.repair().paused());
  response.set_bytes_per_second(node.repair().rate());
  co_return absl::OkStatus();
}

base::Task<absl::Status> RunSetRepair(Node& node, const v1::SetRepairRequest& request) {
  if (request.has_paused()) node.repair().SetPaused(request.paused());
  if (request.has_bytes_per_second()) node.repair().SetRate(request.bytes_per_second());
  if (request.confirm_disk()) co_return co_await node.repair().ConfirmDisk();
  co_return absl::OkStatus();
}

base::Task<absl::Status> RunSetStreamLimits(Node& node, const v1::StreamLimits& request,
                                            v1::StreamLimits& response) {
  replica::BulkTraffic& traffic = node.coordinator().bulk_traffic();
  response.set_all(traffic.limits().streams);
  response.set_between_datacenters(traffic.limits().between_datacenters);
  response.MergeFrom(request);
  if (request.has_all() || request.has_between_datacenters())
    traffic.SetLimits({response.all(), response.between_datacenters()});
  co_return absl::OkStatus();
}

base::Task<absl::Status> RunScrub(Node& node, const v1::ScrubRequest& request,
                                  v1::ScrubResponse& response) {
  using Action = repair::Scrubber::Action;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto tables,
                             TablesToRepair(node, request.keyspace(), request.table()));
  const Action action = request.action() == v1::ScrubRequest::HEAL      ? Action::kHeal
                        : request.action() == v1::ScrubRequest::DISCARD ? Action::kDiscard
                                                                        : Action::kReport;
  std::vector<repair::Finding> findings;
  for (const auto& table : tables) {
    const auto found =
        co_await node.repair().scrubber().Scrub(table->id, /*all_files=*/true, action);
    if (table != tables[0] && absl::IsNotFound(found.status())) continue;  // The view was dropped.
    if (!found.ok()) co_return found.status();
    findings.insert(findings.end(), found->begin(), found->end());
  }
  for (const repair::Finding& finding : findings) {
    v1::ScrubFinding* const message = response.add_findings();
    message->set_error(finding.error);
    message->set_lost(replica::DescribeTokens(finding.lost, 100));
    message->set_lost_for_good(replica::DescribeTokens(finding.lost_for_good, 100));
    message->set_set_aside(finding.set_aside);
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::node
