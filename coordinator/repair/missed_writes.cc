#include "coordinator/repair/missed_writes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/time/time.h"
#include "base/async/when_all.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "replica/decisions.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kAskTimeout = absl::Seconds(2);
constexpr size_t kEntryBytes = base::kUuidBytes + 8;

// By table (nil: all of them), in wall microseconds.
using MissedSince = absl::btree_map<data::TableId, int64_t>;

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
  co_return out;
}

base::Task<MissedSince> AskForMissed(rpc::Transport& transport, const base::Clock& clock,
                                     base::Endpoint to, ring::NodeId self) {
  std::string question;
  base::PutUuid(&question, self);
  const auto answer = co_await transport.Call(
      {.to = std::move(to), .verb = rpc::Verb::kMissedWrites, .body = std::move(question)},
      clock.Now() + kAskTimeout);
  MissedSince missed;
  if (!answer.ok()) co_return missed;
  base::Reader in(*answer);
  for (size_t left = in.Count(kEntryBytes); left > 0 && in.ok(); --left) {
    const data::TableId table = base::TakeUuid(&in);
    missed[table] = static_cast<int64_t>(in.Fixed64());
  }
  co_return missed;
}

absl::Status Check(const ring::ClusterState& state, const data::TableSchema& table,
                   int64_t missed_since, int64_t now_micros, const ring::NodeId& self) {
  // In the releases that purge without repair, Paxos state expires before its tombstones do. So none can come back.
  if (table.name == replica::kDecisionsTable) return absl::OkStatus();
  const bool replicated = state.StrategyOf(table.keyspace).ok();
  const absl::Duration away = absl::Microseconds(now_micros - missed_since);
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

}  // namespace

void TellMissedWrites(rpc::Transport& transport, const RepairNeeds& needs) {
  transport.Handle(rpc::Verb::kMissedWrites, [&needs](rpc::Incoming message) {
    return Answer(needs, std::move(message.body));
  });
}

base::Task<absl::Status> CheckMissedWrites(rpc::Transport& transport, const base::Clock& clock,
                                           ring::ClusterState::Ptr state, ring::NodeId self) {
  std::vector<base::Task<MissedSince>> asking;
  for (const auto& [id, node] : state->nodes())
    if (id != self) asking.push_back(AskForMissed(transport, clock, node.internode, self));
  for (const MissedSince& missed : co_await base::WhenAll(std::move(asking))) {
    for (const auto& [id, since] : missed) {
      for (const auto& table : state->schema().tables()) {
        if (!id.IsNil() && id != table->id) continue;
        THOLOS_CO_RETURN_IF_ERROR(Check(*state, *table, since, clock.WallMicros(), self));
      }
    }
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::coordinator
