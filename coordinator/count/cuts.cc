#include "coordinator/count/cuts.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/async/when_all.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/requests.h"
#include "rpc/verbs/counter_cut.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kCutAnswerTime = absl::Seconds(2);
// One peer is enough unless it was restored from an old disk too, so the others get little time.
constexpr absl::Duration kPatienceWithPeers = absl::Milliseconds(100);

bool IsValidCut(data::Timestamp cut) {
  return cut >= 0 && cut < std::numeric_limits<data::Timestamp>::max();
}

// A cut ahead of the true time would push the clocks of all new shards ahead. The lower median is
// not ahead unless most clocks are.
data::Timestamp MedianClock(std::vector<CutReport> reports) {
  std::ranges::sort(reports, {}, &CutReport::wall_micros);
  return reports[(reports.size() - 1) / 2].wall_micros;
}

}  // namespace

std::string EncodeCutReport(const CutReport& report) {
  std::string out;
  base::PutFixed64(&out, static_cast<uint64_t>(report.cut));
  base::PutFixed64(&out, static_cast<uint64_t>(report.wall_micros));
  base::PutFixed64(&out, report.epoch);
  base::PutU8(&out, report.quiet ? 1 : 0);
  return out;
}

absl::StatusOr<CutReport> DecodeCutReport(std::string_view bytes) {
  base::Reader in(bytes);
  CutReport report{.cut = static_cast<int64_t>(in.Fixed64()),
                   .wall_micros = static_cast<int64_t>(in.Fixed64()),
                   .epoch = in.Fixed64()};
  const uint8_t quiet = in.U8();
  report.quiet = quiet == 1;
  if (!in.ok() || !in.AtEnd() || quiet > 1 || !IsValidCut(report.cut))
    return absl::DataLossError("malformed answer to a counter cut");
  return report;
}

base::Task<absl::Status> CounterCuts::Learn(bool needs_peer, base::Deadline deadline) {
  if (incarnation_.IsCutConfirmed()) return base::Task<absl::Status>::Ready(absl::OkStatus());
  return Inquire(needs_peer, deadline);
}

base::Task<absl::Status> CounterCuts::Inquire(bool needs_peer, base::Deadline deadline) {
  if (inquiry_ == nullptr) BeginInquiry();
  if (const std::shared_ptr<Inquiry> inquiry = inquiry_; inquiry != nullptr) {
    if (shard_.clock.Now() < inquiry->patience)
      (void)co_await inquiry->all.WaitUntil(std::min(deadline, inquiry->patience));
    if (needs_peer) (void)co_await inquiry->first.WaitUntil(deadline);
    if (inquiry->answered) incarnation_.ConfirmCut();
  }
  if (!needs_peer || incarnation_.IsCutConfirmed()) co_return absl::OkStatus();
  co_return base::Overloaded(
      "nothing was counted: no other node has confirmed yet which counter shards are folded");
}

void CounterCuts::BeginInquiry() {
  const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
  const auto alive = shard_.cluster.liveness.Snapshot();
  const auto inquiry = std::make_shared<Inquiry>();
  inquiry->patience = shard_.clock.Now() + kPatienceWithPeers;
  for (const auto& [id, node] : state->nodes()) {
    if (id != shard_.options.self && alive->contains(id) &&
        shard_.work.background.Spawn(InquireOf(id, inquiry))) {
      ++inquiry->pending;
    }
  }
  if (inquiry->pending > 0) inquiry_ = inquiry;
}

base::Task<void> CounterCuts::InquireOf(ring::NodeId peer, std::shared_ptr<Inquiry> inquiry) {
  const absl::StatusOr<CutReport> report = co_await Announce(peer, 0);
  if (report.ok()) {
    // If the disk fails, the cut still holds for this process.
    (void)co_await incarnation_.RaiseCut(report->cut, shard_.clock.Now() + kCutAnswerTime);
    inquiry->answered = true;
    inquiry->first.Set();
  }
  if (--inquiry->pending > 0) co_return;
  if (inquiry->answered) incarnation_.ConfirmCut();
  inquiry_ = nullptr;
  inquiry->first.Set();
  inquiry->all.Set();
}

base::Task<absl::Status> CounterCuts::Prove(data::Timestamp wanted) {
  const ring::ClusterState::Ptr state = shard_.cluster.state.Get();

  // A new cut makes every node begin new shards, so a known one is preferred.
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<CutReport> reports, co_await AnnounceToAll(state, 0));
  if (!std::ranges::all_of(reports, &CutReport::quiet))
    co_return absl::UnavailableError("a node holds hints");
  data::Timestamp cut = std::ranges::max(reports, {}, &CutReport::cut).cut;
  if (const data::Timestamp now = MedianClock(reports); cut < wanted && wanted <= now) cut = now;
  if (cut <= proved_) co_return absl::OkStatus();

  THOLOS_CO_RETURN_IF_ERROR((co_await AnnounceToAll(state, cut)).status());
  THOLOS_CO_ASSIGN_OR_RETURN(reports, co_await AnnounceToAll(state, cut));
  if (!std::ranges::all_of(reports, &CutReport::quiet))
    co_return absl::UnavailableError("a node holds hints, or still counts in an old shard");

  // This node must know every member, and the Paxos table if any node has used it.
  auto node = state->nodes().begin();
  for (const CutReport& report : reports) {
    const base::Endpoint from = (node++)->second.internode;
    if (report.epoch <= shard_.cluster.state.Get()->epoch()) continue;
    THOLOS_CO_RETURN_IF_ERROR(
        co_await shard_.cluster.catch_up(report.epoch, from, shard_.clock.Now() + kCutAnswerTime));
  }
  if (shard_.cluster.state.Get()->transition().epoch != state->transition().epoch)
    co_return absl::UnavailableError("the ring has changed");
  proved_ = cut;
  co_return absl::OkStatus();
}

// The reports are in the order of the state's nodes.
base::Task<absl::StatusOr<std::vector<CutReport>>> CounterCuts::AnnounceToAll(
    ring::ClusterState::Ptr state, data::Timestamp cut) {
  if (state->Find(shard_.options.self) == nullptr)
    co_return absl::FailedPreconditionError("this node cannot fold counters now");
  const auto alive = shard_.cluster.liveness.Snapshot();
  std::vector<base::Task<absl::StatusOr<CutReport>>> asking;
  for (const auto& [id, node] : state->nodes()) {
    if (id != shard_.options.self && !alive->contains(id))
      co_return absl::UnavailableError(base::StrCat("node ", id.ToString(), " is down"));
    asking.push_back(Announce(id, cut));
  }
  std::vector<CutReport> reports;
  for (const absl::StatusOr<CutReport>& report : co_await base::WhenAll(std::move(asking))) {
    if (!report.ok()) co_return report.status();
    reports.push_back(*report);
  }
  co_return reports;
}

base::Task<absl::StatusOr<CutReport>> CounterCuts::Announce(ring::NodeId node,
                                                            data::Timestamp cut) {
  const base::Deadline deadline = shard_.clock.Now() + kCutAnswerTime;
  if (node == shard_.options.self) co_return co_await Respect(cut, deadline);
  ReplicaClient::Message message{.verb = rpc::kCounterCutVerb};
  base::PutFixed64(&message.body, static_cast<uint64_t>(cut));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string answer,
      co_await shard_.replicas.AskForAnswer(
          node, std::move(message),
          {.deadline = deadline, .epoch = shard_.cluster.state.Get()->epoch()}));
  co_return DecodeCutReport(answer);
}

base::Task<absl::StatusOr<std::string>> CounterCuts::Answer(rpc::Incoming message) {
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) co_return Stopping();
  base::Reader in(message.body);
  const auto cut = static_cast<data::Timestamp>(in.Fixed64());
  if (!in.ok() || !in.AtEnd() || !IsValidCut(cut))
    co_return absl::DataLossError("malformed counter cut");
  THOLOS_CO_ASSIGN_OR_RETURN(const CutReport report,
                             co_await Respect(cut, EffectiveDeadline(shard_, message.deadline)));
  co_return EncodeCutReport(report);
}

base::Task<absl::StatusOr<CutReport>> CounterCuts::Respect(data::Timestamp cut,
                                                           base::Deadline deadline) {
  THOLOS_CO_RETURN_IF_ERROR(co_await incarnation_.RaiseCut(cut, deadline));
  HintStore& hints = shard_.writes.hints;
  const bool has_hints = hints.totals().pending_bytes > 0 || hints.totals().BytesOnDisk() > 0;
  co_return CutReport{.cut = incarnation_.cut(),
                      .wall_micros = shard_.clock.WallMicros(),
                      .epoch = shard_.cluster.state.Get()->epoch(),
                      .quiet = !has_hints && !incarnation_.IsCountingUpTo(cut)};
}

}  // namespace tholos::coordinator
