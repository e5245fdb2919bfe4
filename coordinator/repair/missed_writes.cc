#include "coordinator/repair/missed_writes.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/time/time.h"
#include "base/async/when_all.h"
#include "base/clock.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "replica/decisions.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kAskTimeout = absl::Seconds(2);
// The nodes of a cluster that was stopped as a whole do not start at the same moment.
constexpr absl::Duration kSilentPeerWait = absl::Seconds(10);
constexpr size_t kEntryBytes = base::kUuidBytes + 8;

// By table (nil: all of them), in wall microseconds.
using MissedSince = absl::btree_map<data::TableId, int64_t>;

struct MissedReport {
  MissedSince missed;
  int64_t last_purge_micros = std::numeric_limits<int64_t>::max();
};

base::Task<absl::StatusOr<std::string>> Answer(const RepairNeeds& needs, std::string body) {
  base::Reader in(body);
  const ring::NodeId node = base::TakeUuid(&in);
  THOLOS_CO_RETURN_IF_ERROR(in.status("question for missed writes"));
  MissedSince missed;
  for (const RepairNeed& need : needs.List()) {
    if (need.node != node || need.why == kValuesOutlivedGrace) continue;
    const auto [since, fresh] = missed.emplace(need.table, need.since_micros);
    since->second = std::min(since->second, need.since_micros);
  }
  std::string out;
  base::PutVarint(&out, missed.size());
  for (const auto& [table, since] : missed) {
    base::PutUuid(&out, table);
    base::PutFixed64(&out, static_cast<uint64_t>(since));
  }
  // Releases up to 0.3 neither send nor read this field.
  if (const auto micros = needs.last_purge_micros())
    base::PutFixed64(&out, static_cast<uint64_t>(*micros));
  co_return out;
}

base::Task<std::optional<MissedReport>> AskForMissed(rpc::Transport& transport,
                                                     const base::Clock& clock, base::Endpoint to,
                                                     ring::NodeId self) {
  std::string question;
  base::PutUuid(&question, self);
  const auto answer = co_await transport.Call(
      {.to = std::move(to), .verb = rpc::Verb::kMissedWrites, .body = std::move(question)},
      clock.Now() + kAskTimeout);
  if (!answer.ok()) co_return std::nullopt;
  MissedReport report;
  base::Reader in(*answer);
  for (size_t left = in.Count(kEntryBytes); left > 0 && in.ok(); --left) {
    const data::TableId table = base::TakeUuid(&in);
    report.missed[table] = static_cast<int64_t>(in.Fixed64());
  }
  if (const auto micros = static_cast<int64_t>(in.Fixed64()); in.ok())
    report.last_purge_micros = micros;
  co_return report;
}

absl::Status Check(const ring::ClusterState& state, const data::TableSchema& table,
                   int64_t missed_since, int64_t until_micros, const ring::NodeId& self) {
  // In the releases that purge without repair, Paxos state expires before its tombstones do. So none can come back.
  if (table.name == replica::kDecisionsTable) return absl::OkStatus();
  const bool replicated = state.StrategyOf(table.keyspace).ok();
  const absl::Duration away = absl::Microseconds(until_micros - missed_since);
  if (!replicated || away <= absl::Seconds(table.gc_grace_seconds)) return absl::OkStatus();
  const ring::NodeInfo* node = state.Find(self);
  return absl::FailedPreconditionError(base::StrCat(
      "this node lacks writes of ", table.QualifiedName(), " since ",
      absl::FormatTime(absl::FromUnixMicros(missed_since), absl::UTCTimeZone()),
      ", longer than its gc_grace_seconds (", table.gc_grace_seconds,
      "): rows that were deleted meanwhile would come back. Start a new node instead, on an empty "
      "directory, with --replace ",
      node == nullptr ? self.ToString() : node->internode.ToString()));
}

absl::Status CheckReports(const ring::ClusterState& state, const std::vector<MissedReport>& reports,
                          int64_t until_micros, const ring::NodeId& self) {
  for (const MissedReport& report : reports) {
    for (const auto& [id, since] : report.missed) {
      for (const auto& table : state.schema().tables()) {
        if (!id.IsNil() && id != table->id) continue;
        THOLOS_RETURN_IF_ERROR(Check(state, *table, since, until_micros, self));
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace

void TellMissedWrites(rpc::Transport& transport, const RepairNeeds& needs) {
  transport.Handle(rpc::Verb::kMissedWrites, [&needs](rpc::Incoming message) {
    return Answer(needs, std::move(message.body));
  });
}

base::Task<absl::Status> CheckMissedWrites(rpc::Transport& transport, const base::Clock& clock,
                                           ring::ClusterState::Ptr state, ring::NodeId self,
                                           base::Log* log) {
  std::vector<base::Endpoint> silent;
  for (const auto& [id, node] : state->nodes())
    if (id != self) silent.push_back(node.internode);
  std::vector<MissedReport> reports;
  int64_t last_purge_micros = 0;
  for (base::Deadline warn_at = clock.Now() + kSilentPeerWait;;) {
    const std::vector<base::Endpoint> asked = std::exchange(silent, {});
    std::vector<base::Task<std::optional<MissedReport>>> asking;
    asking.reserve(asked.size());
    for (const base::Endpoint& peer : asked)
      asking.push_back(AskForMissed(transport, clock, peer, self));
    const auto responses = co_await base::WhenAll(std::move(asking));
    for (size_t i = 0; i < asked.size(); ++i) {
      if (responses[i].has_value()) {
        reports.push_back(*responses[i]);
        last_purge_micros = std::max(last_purge_micros, responses[i]->last_purge_micros);
      } else {
        silent.push_back(asked[i]);
      }
    }
    const int64_t now_micros = clock.WallMicros();
    THOLOS_CO_RETURN_IF_ERROR(
        CheckReports(*state, reports, std::min(now_micros, last_purge_micros), self));
    if (silent.empty()) co_return absl::OkStatus();
    const absl::Status at_worst = CheckReports(*state, reports, now_micros, self);
    if (at_worst.ok()) co_return at_worst;
    if (log != nullptr && clock.Now() >= warn_at) {
      warn_at = clock.Now() + absl::Minutes(1);
      log->Warning(
          "node",
          base::StrCat("waiting for node ", silent.front().ToString(),
                       ": this node has missed writes, and must learn whether tombstones were "
                       "purged since. Start that node (docs/runbooks/node-does-not-start.md)"));
    }
    co_await base::SleepFor(absl::Milliseconds(200));
  }
}

}  // namespace tholos::coordinator
