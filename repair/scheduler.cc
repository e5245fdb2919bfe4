#include "repair/scheduler.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/tombstone_gc.h"

namespace tholos::repair {
namespace {

constexpr absl::Duration kTick = absl::Seconds(1);
constexpr absl::Duration kIntervalMin = absl::Seconds(20);
constexpr absl::Duration kNeedsInterval = absl::Seconds(3);
constexpr absl::Duration kReportInterval = absl::Seconds(10);
constexpr absl::Duration kFailurePauseMax = absl::Minutes(1);
constexpr absl::Duration kRest = absl::Seconds(8);
constexpr int64_t kBlockedSeconds = 3;
// Hints get a head start after a crash, because they are cheaper than a pass.
constexpr int64_t kAfterCrashSeconds = 3;

}  // namespace

absl::Duration IntervalOf(const Options& options, const data::TableSchema& table) {
  if (options.interval == absl::InfiniteDuration()) return options.interval;
  return std::min(options.interval,
                  std::max(kIntervalMin, absl::Seconds(data::GraceSeconds(table)) / 2));
}

Scheduler::Scheduler(Context& context, Ledger& ledger, Participant& participant,
                     Initiator& initiator)
    : context_(context),
      ledger_(ledger),
      participant_(participant),
      initiator_(initiator),
      random_(context.random.Stream("repair scheduler")),
      overdue_tables_(context.metrics.AddGauge("tholos_repair_overdue_tables",
                                               "Tables with a range that was not repaired within "
                                               "its interval, and keeps its tombstones")),
      incomplete_tables_(context.metrics.AddGauge(
          "tholos_repair_incomplete_tables",
          "Tables of which this node has lost data that repair has not restored yet")) {}

std::optional<Scheduler::Work> Scheduler::WorkOn(const ring::ClusterState& state,
                                                 const data::TableSchema& table, bool heal_only) {
  const Care care = CareOf(state, table);
  if (care == Care::kNone) return std::nullopt;
  const auto groups = ledger_.Groups(state, table.keyspace);
  ledger_.FitToRing(state, table);
  const TableRecord record = ledger_.Get(table.id);
  const absl::Duration interval = IntervalOf(context_.options, table);
  const bool scheduled = !heal_only && care == Care::kFull && !participant_.paused &&
                         interval != absl::InfiniteDuration();
  const int64_t now = context_.clock.WallSeconds();
  const int64_t half = scheduled ? absl::ToInt64Seconds(interval) / 2 : 0;
  const auto failure = failures_.find(table.id);
  const bool waits = failure != failures_.end() && context_.clock.Now() < failure->second.retry;
  const auto due_at = [this](int64_t seconds) {
    next_due_seconds_ = std::min(next_due_seconds_, seconds);
  };

  // A group that keeps failing must not starve the others.
  const size_t first = failure == failures_.end() ? 0 : random_.Below(groups->size() + 1);
  for (size_t i = 0; i < groups->size(); ++i) {
    const Group& group = (*groups)[(first + i) % groups->size()];
    if (!group.Has(context_.self)) continue;
    const TokenSet gap = replica::Common(record.gap.tokens, group.tokens);
    Work work{replica::Minus(gap, record.gap.filled), /*heals=*/true};
    if (work.tokens.empty() && context_.clock.Now() >= record.gap.quiet) work.tokens = gap;
    const auto rest = resting_.find({table.id, group.tokens.front().first});
    const bool rests = rest != resting_.end() && context_.clock.Now() < rest->second;
    if (rests || !gap.empty()) due_at(now + kBlockedSeconds);
    if (gap.empty() && !rests && scheduled && !group.changing && group.replicas.size() > 1) {
      const auto [oldest, newest] = record.passes.Span(group.tokens);
      const int64_t valid_from = crashed_ ? std::min(started_seconds_ - 1, now) : kNever + 1;
      // A time in the future comes from clocks that were wrong.
      const int64_t valid_to = now + 7200;
      const int64_t due = oldest < valid_from || newest > valid_to
                              ? std::min(now + kAfterCrashSeconds,
                                         started_seconds_ + (crashed_ ? kAfterCrashSeconds : 0))
                              : oldest + half;
      if (due > now) due_at(due);
      // Ranges that will be due soon go along, so that a group does not fall apart into slivers.
      if (due <= now)
        work = {
            record.passes.Outside(group.tokens, std::max(valid_from, now - half / 2), valid_to)};
    }
    if (work.tokens.empty()) continue;
    work.group = group.tokens.front().first;
    work.urgent = work.heals && TakesPartInChange(*groups, context_.self);
    if (!waits && initiator_.CheckReplicas(state, group, work.heals).ok()) return work;
    due_at(now + kBlockedSeconds);
  }
  return std::nullopt;
}

base::Task<void> Scheduler::Perform(data::TableId table, Work work) {
  // Requests depend on lost data coming back soon.
  const Mode mode{.scheduled = !work.heals,
                  .bytes_per_second =
                      work.urgent ? 0 : context_.options.bytes_per_second * (work.heals ? 4 : 1),
                  .heals = work.heals};
  Totals totals;
  const absl::Status status = co_await initiator_.RepairSome(table, mode, &work.tokens, &totals);
  if (status.ok()) {
    failures_.erase(table);
    if (!work.heals && work.tokens.empty())
      resting_[{table, work.group}] = context_.clock.Now() + kRest;
    co_return;
  }
  Failure& failure = failures_[table];
  // Meeting another session is no problem that an operator could act on.
  failure.text = absl::IsAborted(status) ? "" : std::string(status.message());
  failure.pause = absl::IsAborted(status) ? kTick
                                          : std::clamp(2 * failure.pause, kTick,
                                                       work.heals ? 4 * kTick : kFailurePauseMax);
  failure.retry = context_.clock.Now() + failure.pause * (0.5 + random_.Unit());
}

// One session for each table that needs one, so that a large table does not hold up the others.
base::Task<bool> Scheduler::RunRound(bool heal_only) {
  bool worked = false;
  const data::Schema::Ptr schema = context_.cluster.Get()->schema_ptr();
  for (const auto& listed : schema->tables()) {
    if (context_.stopping.is_set()) break;
    const ring::ClusterState::Ptr state = context_.cluster.Get();
    const auto table = state->schema().FindTable(listed->id);
    std::optional<Work> work = table == nullptr ? std::nullopt : WorkOn(*state, *table, heal_only);
    if (!work.has_value()) continue;
    co_await Perform(table->id, *std::move(work));
    worked = true;
    if (!heal_only && context_.state.has_gaps()) break;
  }
  co_return worked;
}

base::Task<void> Scheduler::Run(bool crashed) {
  crashed_ = crashed;
  started_seconds_ = context_.clock.WallSeconds();
  uint64_t epoch = 0;
  bool paused = false;
  base::MonotonicTime next_report = context_.clock.Now();
  bool worked = false;
  while (worked ? !context_.stopping.is_set()
                : co_await context_.Sleep(kTick * (0.5 + random_.Unit()))) {
    participant_.EndStaleSessions();
    const ring::ClusterState::Ptr state = context_.cluster.Get();
    if (std::exchange(epoch, state->epoch()) != state->epoch()) {
      ledger_.KeepOnlyTablesOf(*state);
      std::erase_if(failures_, [&state](const auto& of) {
        return state->schema().FindTable(of.first) == nullptr;
      });
      next_due_seconds_ = kNever;
    }
    if (std::exchange(paused, participant_.paused) != participant_.paused)
      next_due_seconds_ = kNever;
    worked = context_.state.has_gaps() && co_await RunRound(/*heal_only=*/true);
    if (!worked && context_.clock.WallSeconds() >= next_due_seconds_) {
      // The bound covers a wall clock that is set back.
      next_due_seconds_ = context_.clock.WallSeconds() + 600;
      worked = co_await RunRound(/*heal_only=*/false);
      if (worked) next_due_seconds_ = kNever;
    }
    if (context_.clock.Now() < next_report) continue;
    next_report = context_.clock.Now() + kReportInterval;
    Report();
    (co_await ledger_.Save()).IgnoreError();  // It logs its failures.
    std::erase_if(resting_, [this](const auto& of) { return of.second < context_.clock.Now(); });
  }
}

bool Scheduler::IsOverdue(const ring::ClusterState& state, const data::TableSchema& table) const {
  if (CareOf(state, table) != Care::kFull) return false;
  const TokenSet shared = SharedTokens(*ledger_.Groups(state, table.keyspace), context_.self);
  if (shared.empty()) return false;
  const int64_t oldest = ledger_.Get(table.id).passes.Span(shared).first;
  // Without a schedule, the operator is expected to repair once in a grace period.
  const absl::Duration interval =
      std::min(IntervalOf(context_.options, table),
               std::max(kIntervalMin, absl::Seconds(data::GraceSeconds(table))));
  const absl::Duration age =
      absl::Seconds(context_.clock.WallSeconds() - (oldest == kNever ? started_seconds_ : oldest));
  return age > interval && (oldest != kNever || !ProblemOf(state, table).empty());
}

std::string Scheduler::ProblemOf(const ring::ClusterState& state,
                                 const data::TableSchema& table) const {
  bool changing = false;
  bool replicated = false;
  const auto groups = ledger_.Groups(state, table.keyspace);
  for (const Group& group : *groups) {
    if (!group.Has(context_.self) || group.replicas.size() < 2) continue;
    const absl::Status replicas = initiator_.CheckReplicas(state, group, /*heals=*/false);
    if (!replicas.ok()) return std::string(replicas.message());
    changing |= group.changing;
    replicated = true;
  }
  if (!replicated) return "";
  if (changing) return "the ring is changing";
  if (participant_.paused) return "repair is paused";
  if (context_.options.interval == absl::InfiniteDuration()) return "repair_interval is 0";
  // Another replica may have repaired the table since this node's attempt failed.
  const auto failure = failures_.find(table.id);
  const bool recent =
      failure != failures_.end() && context_.clock.Now() < failure->second.retry + 10 * kTick;
  return recent ? failure->second.text : "";
}

void Scheduler::Report() {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  int64_t overdue = 0;
  int64_t incomplete = 0;
  std::string first;
  for (const auto& table : state->schema().tables()) {
    if (context_.state.has_gaps() && !ledger_.Get(table->id).gap.tokens.empty()) ++incomplete;
    if (!IsOverdue(*state, *table)) continue;
    ++overdue;
    const std::string problem = first.empty() ? ProblemOf(*state, *table) : "";
    if (!problem.empty())
      first = base::StrCat(table->QualifiedName(),
                           " is overdue for repair and keeps its tombstones: ", problem);
  }
  overdue_tables_.Set(overdue);
  incomplete_tables_.Set(incomplete);
  if (std::exchange(reported_, first) != first && !first.empty())
    context_.log.Warning("repair", first + ". `tholos repair status` lists all such tables");
}

base::Task<absl::Status> Scheduler::RepairNeed(coordinator::RepairNeed need, TokenSet tokens) {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const Mode mode{.scheduled = true, .bytes_per_second = context_.options.bytes_per_second};
  for (const auto& table : state->schema().tables()) {
    if ((!need.table.IsNil() && need.table != table->id) || CareOf(*state, *table) != Care::kFull)
      continue;
    TokenSet left;
    const auto groups = ledger_.Groups(*state, table->keyspace);
    for (const Group& group : *groups) {
      // The ranges of a node that has left are with any of the others.
      if (group.replicas.size() > 1 && (group.Has(need.node) || state->Find(need.node) == nullptr))
        left = replica::Union(left, replica::Common(group.tokens, tokens));
    }
    for (Totals totals; !left.empty();)
      THOLOS_CO_RETURN_IF_ERROR(co_await initiator_.RepairSome(table->id, mode, &left, &totals));
  }
  co_return absl::OkStatus();
}

base::Task<void> Scheduler::RepairNeededRanges(coordinator::RepairNeeds& needs) {
  while (co_await context_.Sleep(kNeedsInterval * (0.5 + random_.Unit()))) {
    if (needs.ranges() == 0 || participant_.paused ||
        context_.options.interval == absl::InfiniteDuration()) {
      continue;
    }
    std::map<std::pair<ring::NodeId, data::TableId>, std::vector<coordinator::RepairNeed>> batches;
    for (coordinator::RepairNeed& need : needs.List()) {
      const bool gone = context_.cluster.Get()->Find(need.node) == nullptr;
      if (gone || need.node == context_.self || context_.liveness.IsAlive(need.node))
        batches[{need.node, need.table}].push_back(std::move(need));
    }
    for (const auto& [key, batch] : batches) {
      sstable::TokenIntervals tokens;
      for (const auto& need : batch) tokens.push_back(sstable::IntervalOf(need.range));
      if (!(co_await RepairNeed(batch.front(), replica::Normalized(std::move(tokens)))).ok())
        continue;
      for (const auto& need : batch) (co_await needs.Clear(need)).IgnoreError();
    }
  }
}

}  // namespace tholos::repair
