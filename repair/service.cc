#include "repair/service.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/system_schema.h"
#include "repair/manifests.h"
#include "rpc/verbs/datacenters.h"
#include "rpc/verbs/progress.h"
#include "rpc/verbs/repair.h"

namespace tholos::repair {
namespace {

constexpr absl::Duration kGossipTime = absl::Seconds(4);
constexpr absl::Duration kWatchInterval = absl::Milliseconds(500);

}  // namespace

Service::Service(std::unique_ptr<Context> context)
    : context_(std::move(context)),
      ledger_(*context_),
      participant_(*context_, ledger_),
      initiator_(*context_, ledger_, participant_),
      scheduler_(*context_, ledger_, participant_, initiator_),
      jobs_(*context_, ledger_, initiator_),
      scrubber_(*context_, ledger_) {}

base::Task<absl::Status> Service::Load() {
  context_->state.Start(
      context_->clock.WallSeconds(), -ledger_.HorizonOf(0),
      [this](data::TableId table, replica::Arrival arrival) {
        return base::RunOn(context_->executor.shard(0), ledger_.RecordArrival(table, arrival));
      },
      [this](data::TableId table, data::Token token, int64_t expiry_seconds) {
        return base::RunOn(context_->executor.shard(0),
                           participant_.HoldExpiry(table, token, expiry_seconds));
      });
  THOLOS_CO_ASSIGN_OR_RETURN(ledger_intact_, co_await ledger_.Load());
  THOLOS_CO_ASSIGN_OR_RETURN(lost_directories_, co_await CheckManifests(*context_, ledger_));
  co_return absl::OkStatus();
}

base::Task<absl::Status> Service::Open(storage::Engine& engine, replica::CatchUp catch_up) {
  context_->engine = &engine;
  engine.upkeep().OnAdoption([this](const data::TableId& table, sstable::TokenInterval tokens) {
    context_->state.MarksOf(table)->Add({tokens});
    context_->state.NoteWrite();
  });
  engine.upkeep().BeforeAdoption(std::bind_front(&Service::RecordAdoption, this));
  THOLOS_CO_ASSIGN_OR_RETURN(const bool stopped_cleanly, co_await ledger_.LoadMarks());
  crashed_ = !stopped_cleanly;
  detector_ = std::make_unique<LossDetector>(*context_, ledger_, std::move(catch_up));
  THOLOS_CO_RETURN_IF_ERROR(co_await detector_->Load(
      !ledger_intact_,
      stopped_cleanly && lost_directories_.contains(coordinator::ClockTable().id)));
  for (const rpc::Verb verb : {rpc::kRepairVerb, rpc::kRelayedRepairVerb})
    context_->transport.Handle(verb, std::bind_front(&Initiator::Answer, &initiator_));
  context_->transport.Handle(rpc::kRelayRepairVerb,
                             std::bind_front(&Initiator::Relay, &initiator_));
  context_->transport.Handle(rpc::kProgressVerb, [this](rpc::Incoming message) {
    return detector_->Answer(std::move(message));
  });
  opened_ = true;
  co_return absl::OkStatus();
}

// A pass that begins before the file is readable does not see it. The ledger logs a failed save, and retries it.
base::Task<absl::Status> Service::RecordAdoption(data::TableId table, storage::IncomingFile file) {
  // An entry of one token stands for a write, and would soon be widened to all tokens.
  if (file.tokens.first == file.tokens.last)
    file.tokens.first == data::kMinToken ? ++file.tokens.last : --file.tokens.first;
  replica::Arrival arrival{file.tokens, file.oldest, file.newest, context_->state.PassClock(table)};
  const auto covers = [&arrival](const replica::Arrival& each) { return each.Covers(arrival); };
  if (!file.readable) {
    arrival.after_seconds =
        std::max(arrival.after_seconds, context_->clock.WallSeconds() + kAdoptionSeconds);
  } else if (std::ranges::any_of(ledger_.Peek(table).arrivals, covers)) {
    return base::Task<absl::Status>::Ready(absl::OkStatus());
  }
  return ledger_.RecordArrival(table, arrival);
}

base::Task<void> Service::Start(coordinator::RepairNeeds& needs) {
  needs_ = &needs;
  co_await detector_->Verify();
  detector_->Start();
  if (crashed_) ledger_.NoteCrash(context_->NowSeconds());
  ListenToPeers();
  context_->runner.Start({.name = "repair.notices", .period = kWatchInterval}, &Service::Watch,
                         this);
  scheduler_.Start(needs);
  scrubber_.Start();
}

base::Task<void> Service::StopWork() {
  co_await context_->runner.Stop();
  if (needs_ != nullptr) co_await detector_->Stop();
}

base::Task<void> Service::Watch() {
  ListenToPeers();
  WatchHints();
  co_await RememberManifests(*context_, ledger_);
}

// A hint from before a loss can be the last copy of its write, and it reaches only one replica.
void Service::WatchHints() {
  const bool has_hints = context_->hint_bytes() > 0;
  if (!has_hints && std::exchange(has_old_hints_, false)) ledger_.NoteCrash(context_->NowSeconds());
  const int64_t crash = ledger_.CrashSeconds();
  has_old_hints_ |= std::exchange(seen_crash_seconds_, crash) != crash && has_hints;
  if (has_old_hints_) peers_told_ = context_->clock.Now() + kGossipTime;
}

void Service::ListenToPeers() {
  std::vector<PeerClock> clocks;
  for (const cluster::RepairNotice& notice : context_->notices()) {
    clocks.push_back({notice.clock_lead_seconds, notice.trusted_seconds});
    if (notice.crash_seconds != 0 && notice.crash_seconds > ledger_.CrashSeconds() &&
        notice.crash_seconds <= context_->NowSeconds() + context_->state.lag_seconds())
      ledger_.NoteCrash(notice.crash_seconds);
  }
  context_->time.Observe(context_->cluster.Get()->nodes().size() > 1, clocks);
}

base::Task<void> Service::NoteFlushed() {
  if (opened_) co_await RememberManifests(*context_, ledger_);
}

base::Task<void> Service::Close() {
  participant_.EndStaleSessions();
  co_await NoteFlushed();
  if (opened_) co_await ledger_.SaveMarks();
}

cluster::RepairNotice Service::Notice() const {
  cluster::RepairNotice notice{.restoring = context_->state.has_gaps(),
                               .crash_seconds = std::max<int64_t>(0, ledger_.CrashSeconds()),
                               .clock_lead_seconds = context_->time.LeadSeconds(),
                               .has_hints = context_->hint_bytes() > 0};
  if (notice.clock_lead_seconds != 0) notice.trusted_seconds = context_->NowSeconds();
  if (!notice.restoring) return notice;
  const ring::ClusterState::Ptr state = context_->cluster.Get();
  for (const auto& table : state->schema().tables()) {
    const auto groups = ledger_.Groups(*state, table->keyspace);
    if (!TakesPartInChange(*groups, context_->self)) continue;
    const TokenSet lacking = replica::Common(ledger_.Peek(table->id).gap.Unfilled(),
                                             ServedTokens(*groups, context_->self));
    notice.holds_ring_change |= !context_->state.CheckComplete(table->id, lacking).ok();
  }
  return notice;
}

base::Task<absl::Status> Service::RepairSources(data::TableId table,
                                                std::vector<data::TokenRange> ranges, bool damaged,
                                                std::function<bool()> stop) {
  sstable::TokenIntervals tokens(ranges.size());
  std::ranges::transform(ranges, tokens.begin(), sstable::IntervalOf);
  JobRequest request{
      table,
      replica::Normalized(std::move(tokens)),
      {},
      {.full = damaged, .bytes_per_second = damaged ? 0 : 4 * manual_rate(), .heals = damaged}};
  if (!damaged) request.patience = absl::Seconds(20);
  // A replica that loses power never responds, and streaming can do without this repair.
  constexpr absl::Duration kSilenceMax = absl::Minutes(1);
  base::MonotonicTime progressed = context_->clock.Now();
  for (JobProgress progress; !stop();) {
    const double before = progress.share_done;
    THOLOS_CO_ASSIGN_OR_RETURN(progress, co_await jobs_.Poll(request, progress.job));
    if (progress.job == 0) co_return absl::OkStatus();
    if (progress.share_done > before) progressed = context_->clock.Now();
    if (!damaged && context_->clock.Now() > progressed + kSilenceMax)
      co_return absl::DeadlineExceededError("repair has made no progress for a minute");
  }
  co_return absl::CancelledError("the ring change is over");
}

// The caller drops all that the node has of these tokens, so none of its rows can be stale.
base::Task<absl::Status> Service::RecordLoss(ring::ClusterState::Ptr state,
                                             const data::TableSchema& table, TokenSet tokens) {
  if (CareOf(*state, table) == Care::kNone) co_return absl::OkStatus();
  ledger_.OpenGap(table.id,
                  {.tokens = replica::Normalized(std::move(tokens)), .epoch = state->epoch()});
  co_return co_await ledger_.Save();
}

base::Task<std::vector<TableStatus>> Service::Status() {
  std::vector<TableStatus> all;
  const std::vector<data::TableId> suspects = co_await context_->engine->upkeep().SuspectTables();
  std::set<data::TableId> lacking_hints;  // The nil id stands for all tables.
  if (needs_ != nullptr)
    for (const coordinator::RepairNeed& need : needs_->List()) lacking_hints.insert(need.table);
  const auto doubt_about = [&](const data::TableId& table) -> std::string {
    if (!context_->state.CheckComplete(table, {}).ok()) return "a replica is verifying its data";
    if (std::ranges::count(suspects, table) > 0)
      return "a file could not be read, and is being checked";
    if (!ledger_.save_error().ok())
      return base::StrCat("repair.ledger cannot be saved: ", ledger_.save_error().message());
    if (lacking_hints.contains(table) || lacking_hints.contains({}))
      return "hints were dropped, and a pass is due";
    return context_->clock.Now() < peers_told_ ? "hints are being delivered" : "";
  };
  const ring::ClusterState::Ptr state = context_->cluster.Get();
  for (const auto& table : state->schema().tables()) {
    const TableRecord& record = ledger_.Peek(table->id);
    const std::string loss = scrubber_.LossOf(table->id);
    const bool repaired = CareOf(*state, *table) == Care::kFull;
    if (!repaired && record.gap.tokens.empty() && loss.empty()) continue;
    const TokenSet shared = SharedTokens(*ledger_.Groups(*state, table->keyspace), context_->self);
    TableStatus status{.keyspace = table->keyspace,
                       .table = table->name,
                       .replicated = !shared.empty(),
                       .last_pass_seconds = record.passes.Span(shared).first,
                       .gaps = record.gap.tokens,
                       .overdue = scheduler_.IsOverdue(*state, *table),
                       .problem = loss.empty() ? scheduler_.ProblemOf(*state, *table) : loss,
                       .rows_lost = !loss.empty()};
    if (status.problem.empty()) status.problem = doubt_about(table->id);
    if (status.last_pass_seconds != kNever)
      status.horizon_seconds = std::min(ledger_.HorizonOf(status.last_pass_seconds),
                                        record.horizon_limits.Span(shared).first);
    constexpr double kMarkBuckets = 1 << 17;  // replica::WriteMarks
    const double held = replica::ShareOf(shared);
    const double marked = replica::ShareOf(participant_.Unrepaired(table->id, shared));
    if (marked > 0) {
      // With few partitions most buckets of marks are empty, and the marked ones hold all the more.
      const auto stats = co_await context_->engine->Stats(table->id);
      const double partitions = stats.ok() ? static_cast<double>(stats->partitions) : 0;
      const double occupied = -std::expm1(-(partitions + 1) / (held * kMarkBuckets));
      status.debt_bytes =
          static_cast<uint64_t>(std::min(held, marked / occupied) *
                                static_cast<double>(participant_.BytesOfAllTokens(table->id)));
    }
    all.push_back(std::move(status));
  }
  co_return all;
}

}  // namespace tholos::repair
