#include "coordinator/requests.h"

#include <algorithm>

#include "base/clock_words.h"
#include "base/error_cause.h"
#include "base/errors.h"
#include "base/redacted_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/progress.h"
#include "coordinator/system_schema.h"
#include "coordinator/write_type.h"
#include "data/schema/transactional.h"

namespace tholos::coordinator {
namespace {

absl::Status RefuseForClock(Timekeeping& time, std::string_view what) {
  time.refused.Add();
  return base::Overloaded(
      base::StrCat("this node's clock is ", base::AheadOfClusters(time.skew.ahead()), ", beyond ",
                   absl::FormatDuration(time.skew.max()), " (clock_skew_max): ", what));
}

}  // namespace

absl::Status CheckTimestamp(Timekeeping& time, data::Timestamp largest) {
  const data::Timestamp now = time.clock.WallMicros();
  const absl::Duration ahead_max = time.ahead_max;
  if (largest <= now || absl::Microseconds(largest - now) <= ahead_max) return absl::OkStatus();
  // This node may have given it.
  if (largest <= time.source.Latest()) return absl::OkStatus();
  if (time.skew.TooWrong()) {
    return RefuseForClock(
        time, base::StrCat("it cannot tell whether the timestamp ", largest,
                           " lies too far in the future, as it does by this clock, ", now,
                           " (microseconds). Ask another node"));
  }
  return base::InvalidRequest(
      absl::StrCat("timestamp ", largest, " lies in the future: at most ",
                   absl::FormatDuration(ahead_max), " are allowed beyond the present, ", now,
                   " (microseconds). Check its unit, and the client's clock"));
}

absl::Status CheckUnordered(ShardContext& shard, const data::TableId& table,
                            ConsistencyLevel level) {
  const data::TableSchema* schema = shard.cluster.state.Get()->schema().PeekTable(table);
  if (schema == nullptr || !data::IsTransactional(*schema)) return absl::OkStatus();
  const std::string why = schema->QualifiedName() +
                          " has just got a transactional_mode, so the write must be sent again";
  return base::MakeRequestError({.kind = base::RequestErrorKind::kTimeout,
                                 .write = true,
                                 .consistency = std::string(ConsistencyName(level)),
                                 .required = 1,
                                 .write_type = std::string(WriteTypeName(WriteType::kSimple))},
                                why);
}

absl::Status RefuseClock(Timekeeping& time) {
  return RefuseForClock(
      time,
      "it gives no timestamps and no TTLs until its clock is set right. Ask another "
      "node, or write without a TTL and with a timestamp");
}

absl::Status CheckTimestampLead(Timekeeping& time) {
  if (!time.skew.confirmed()) return absl::OkStatus();
  const absl::Duration lead = time.source.Lead();
  // Following a peer and then restarting explains a lead of this size.
  if (lead <= time.skew.max() + TimestampCeiling::kAbove) return absl::OkStatus();
  time.refused.Add();
  return base::Overloaded(base::StrCat(
      "this node's clock was wrong earlier, and its timestamps are still ",
      absl::FormatDuration(absl::Trunc(lead, absl::Seconds(1))),
      " ahead: it gives none until the clock has caught up. Ask another node, or write with a "
      "timestamp"));
}

data::Timestamp PresentTime(const Timekeeping& time) {
  const data::Timestamp wall = time.clock.WallMicros();
  return time.skew.TooWrong() ? wall - absl::ToInt64Microseconds(time.skew.ahead()) : wall;
}

void NoteIfSlow(ShardContext& shard, const Finished& request, const absl::Status& outcome) {
  if (request.took < shard.options.slow_request) return;
  shard.metrics.slow_requests.Add();
  const base::MonotonicTime now = shard.clock.Now();
  if (now < shard.slow.quiet_until) return;
  shard.slow.quiet_until = now + absl::Seconds(1);
  const auto table = shard.cluster.holder.Get()->schema().FindTable(request.table);
  const auto normalize = shard.options.normalize_statement;
  shard.slow.log.Warning(
      "slow", base::StrCat(request.what, " of ",
                           table == nullptr ? request.table.ToString() : table->QualifiedName(),
                           " at ", ConsistencyName(request.level), " took ",
                           absl::ToInt64Milliseconds(request.took),
                           " ms: ", outcome.ok() ? "done" : base::WithoutValues(outcome).message(),
                           request.statement.empty() || normalize == nullptr
                               ? ""
                               : "; " + normalize(request.statement)));
}

absl::Status WithReasons(const ring::ClusterState& state, absl::Status error,
                         const std::vector<FailedReplica>& failed) {
  auto request = base::GetRequestError(error);
  if (!request.has_value() || request->kind != base::RequestErrorKind::kFailure) return error;
  for (const FailedReplica& one : failed) {
    const ring::NodeInfo* node = state.Find(one.node);
    if (node == nullptr || IsUnanswered(one.why)) continue;
    request->reasons.push_back({node->internode.host, absl::IsNotFound(one.why)
                                                          ? base::ReplicaFailureCode::kUnknownTable
                                                          : base::ReplicaFailureCode::kUnknown});
  }
  return base::MakeRequestError(*request, base::ToStd(error.message()));
}

absl::Status AdmitPartition(ShardContext& shard, PartitionRates::Kind kind,
                            const data::TableId& table, data::Token token,
                            base::MonotonicTime now) {
  shard.room.partitions.Follow(*shard.cluster.state.Get());
  if (shard.room.partitions.Admits(kind, table, token, now)) return absl::OkStatus();
  const auto schema = shard.cluster.state.Get()->schema().FindTable(table);
  // A limit on the rows of roles would refuse the login of the operator who comes to lift it.
  if (schema == nullptr || IsBuiltInKeyspace(schema->keyspace) || schema->keyspace == "system_auth")
    return absl::OkStatus();
  shard.metrics.partition_limited.Add();
  const std::string_view what = kind == PartitionRates::Kind::kRead ? "reads" : "writes";
  const uint32_t rate = shard.room.partitions.RateOf(kind, table);
  const std::string source = rate == shard.room.partitions.RateOf(kind)
                                 ? base::StrCat("partition_", what, "_per_second")
                                 : data::kRateLimitOption;
  return base::WithCause(
      base::ErrorCause::kRateLimit,
      base::MakeRequestError(
          {.kind = base::RequestErrorKind::kOverloaded,
           .write = kind == PartitionRates::Kind::kWrite},
          base::StrCat("a partition of ", schema->QualifiedName(), " has more than ", rate, " ",
                       what, " a second (", source, ")")));
}

absl::Status AdmitPlan(ShardContext& shard, ReplicaQueues::Kind kind, base::Deadline deadline,
                       ReplicaPlan* plan) {
  absl::Status admitted = shard.room.replicas.Admit(kind, deadline, plan);
  if (!admitted.ok()) shard.metrics.replicas_full.Add();
  return admitted;
}

base::Task<bool> AwaitRoom(ShardContext& shard, absl::Status refusal, base::Deadline deadline) {
  const bool again = co_await shard.room.replicas.WaitForRoom(std::move(refusal), deadline);
  if (!again) shard.metrics.refused_early.Add();
  co_return again;
}

base::Deadline EffectiveDeadline(const ShardContext& shard, base::Deadline deadline) {
  return EffectiveDeadline(shard, deadline, shard.clock.Now());
}

base::Deadline EffectiveDeadline(const ShardContext& shard, base::Deadline deadline,
                                 base::MonotonicTime now) {
  return std::min({deadline, now + shard.options.request_time_max, shard.work.last_deadline});
}

absl::Status CancelledRead(ConsistencyLevel level) {
  return base::MakeRequestError({.kind = base::RequestErrorKind::kTimeout,
                                 .consistency = std::string(ConsistencyName(level))},
                                "the statement was cancelled");
}

absl::Status Stopping() {
  return base::WithCause(base::ErrorCause::kStopping, base::Overloaded("the node is stopping"));
}

}  // namespace tholos::coordinator
