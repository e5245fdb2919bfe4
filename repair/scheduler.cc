#include "repair/scheduler.h"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <utility>

#include "base/backoff.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/tombstone_gc.h"

namespace tholos::repair {
namespace {

constexpr absl::Duration kTick = absl::Seconds(1);
constexpr absl::Duration kIntervalMin = absl::Seconds(20);
constexpr absl::Duration kNeedsInterval = absl::Seconds(3);
constexpr absl::Duration kNeedPatience = absl::Seconds(10);
constexpr absl::Duration kNeedRetryPause = absl::Milliseconds(300);
constexpr absl::Duration kReportInterval = absl::Seconds(10);
constexpr absl::Duration kFailurePauseMax = absl::Minutes(1);
constexpr absl::Duration kRest = absl::Seconds(4);
constexpr absl::Duration kBlockedPause = absl::Seconds(2);
constexpr absl::Duration kLookIntervalMax = absl::Minutes(10);
constexpr absl::Duration kFailureKept = absl::Seconds(30);
// Hints get a head start after a crash, because they are cheaper than a pass.
constexpr int64_t kAfterCrashSeconds = 3;
// After an outage, a pass would send across the link what hints are about to send.
constexpr absl::Duration kHintsHeadStartMax = absl::Minutes(30);

bool SpansDatacenters(const ring::ClusterState& state, const Group& group) {
  return std::ranges::any_of(group.replicas, [&](const ring::NodeId& replica) {
    return state.DatacenterOf(replica) != state.DatacenterOf(group.replicas.front());
  });
}

bool AnyNodeHasHints(const Context& context) {
  return context.hint_bytes() > 0 ||
         std::ranges::any_of(context.notices(), &cluster::RepairNotice::has_hints);
}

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

void Scheduler::LookAgainIn(absl::Duration time) {
  next_look_ = std::min(
      next_look_, context_.clock.Now() + std::clamp(time, absl::ZeroDuration(), kLookIntervalMax));
}

TokenSet Scheduler::Unproven(const TableRecord& record, const TokenSet& tokens) const {
  return record.passes.Outside(tokens, ledger_.CrashSeconds() + 1,
                               context_.NowSeconds() + context_.state.lag_seconds());
}

TokenSet Scheduler::Due(const data::TableSchema& table, const TableRecord& record,
                        const TokenSet& tokens) {
  const int64_t now = context_.NowSeconds();
  if (TokenSet unproven = Unproven(record, tokens); !unproven.empty()) {
    // The older half goes first, or frequent crashes would starve the end of a large table.
    const int64_t first = record.passes.Span(unproven).first;
    if (now >= ledger_.CrashSeconds() + kAfterCrashSeconds)
      return record.passes.UpTo(unproven, first + std::max<int64_t>(0, now - first) / 2);
    LookAgainIn(kTick);
    return {};
  }
  const TokenSet affordable = record.affordable.UpTo(tokens, context_.MonotonicMillis());
  if (affordable != tokens) {
    const int64_t next = record.affordable.Span(replica::Minus(tokens, affordable)).first;
    LookAgainIn(absl::Milliseconds(next - context_.MonotonicMillis()));
  }
  if (affordable.empty()) return {};
  const int64_t half = absl::ToInt64Seconds(IntervalOf(context_.options, table)) / 2;
  const int64_t oldest = record.passes.Span(affordable).first;
  if (oldest + half > now) {
    LookAgainIn(absl::Seconds(oldest + half - now));
    return {};
  }
  // Ranges that have waited almost as long go along, so that a group does not fall apart into slivers.
  return context_.faults.Has("first_range_first")
             ? affordable
             : record.passes.UpTo(affordable, oldest + half / 2);
}

std::optional<Scheduler::Work> Scheduler::WorkOn(const ring::ClusterState& state,
                                                 const data::TableSchema& table, bool heal_only) {
  const Care care = CareOf(state, table);
  if (care == Care::kNone) return std::nullopt;
  const auto groups = ledger_.Groups(state, table.keyspace);
  ledger_.FitToRing(state, table);
  const TableRecord& record = ledger_.Peek(table.id);
  const bool scheduled = !heal_only && care == Care::kFull && !participant_.paused &&
                         context_.options.interval != absl::InfiniteDuration();
  const int64_t millis = context_.MonotonicMillis();
  Pace& pace = paces_.try_emplace(table.id, Pace{.first_seen = millis}).first->second;
  // Passes that ran into a damaged file must not hold up the healing that follows its removal.
  if (std::exchange(pace.gap_version, record.gap.version) != record.gap.version) {
    pace.retries = {};
    failures_.erase(table.id);
  }

  std::optional<Work> longest_waiting;
  int64_t oldest = kUnlimited;
  for (const Group& group : *groups) {
    if (!group.Has(context_.self)) continue;
    const TokenSet ready = pace.retries.UpTo(group.tokens, millis);
    const TokenSet rested = replica::Minus(pace.rests.UpTo(ready, millis), record.gap.tokens);
    if (rested != group.tokens) LookAgainIn(kTick);
    Work work{replica::Common(record.gap.Unfilled(), ready), /*heals=*/true};
    if (work.tokens.empty() && context_.clock.Now() >= record.gap.quiet)
      work.tokens = replica::Common(record.gap.tokens, ready);
    if (work.tokens.empty() && scheduled && !group.changing && group.replicas.size() > 1)
      work = {Due(table, record, rested)};
    if (work.tokens.empty()) {
      if (scheduled && rested == group.tokens) pace.hints_first.Set(group.tokens, kNever);
      continue;
    }
    if (!initiator_.CheckReplicas(state, group, work.heals).ok()) {
      if (SpansDatacenters(state, group))
        pace.hints_first.Set(pace.hints_first.UpTo(group.tokens, kNever), kUnlimited);
      LookAgainIn(kBlockedPause);
      continue;
    }
    if (pace.hints_first.Span(group.tokens).second == kUnlimited) {
      const absl::Duration head_start =
          std::min(kHintsHeadStartMax, IntervalOf(context_.options, table) / 4);
      pace.hints_first.Set(group.tokens, millis + absl::ToInt64Milliseconds(head_start));
    }
    if (!work.heals && pace.hints_first.UpTo(work.tokens, millis).empty() &&
        AnyNodeHasHints(context_)) {
      LookAgainIn(kTick);
      continue;
    }
    work.urgent = work.heals && TakesPartInChange(*groups, context_.self);
    if (work.heals || context_.faults.Has("first_range_first")) return work;
    if (const int64_t last = record.passes.Span(work.tokens).first; last < oldest) {
      oldest = last;
      longest_waiting = std::move(work);
    }
  }
  return longest_waiting;
}

uint64_t Scheduler::ScheduledRate() const {
  return context_.options.derives_rate ? derived_rate_ : context_.options.bytes_per_second;
}

uint64_t Scheduler::RequestedRate() const {
  return std::max(ScheduledRate(), context_.options.bytes_per_second);
}

// Another replica's marks are not known here, so all due tokens count. Those without marks cost no time.
void Scheduler::UpdateRate() {
  const Options& options = context_.options;
  if (!options.derives_rate || options.interval == absl::InfiniteDuration() ||
      context_.clock.Now() < derived_until_)
    return;
  derived_until_ = context_.clock.Now() + std::min(kReportInterval, options.interval / 16);
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const int64_t now = context_.NowSeconds();
  std::vector<DueWork> due;
  for (const auto& table : state->schema().tables()) {
    if (CareOf(*state, *table) != Care::kFull) continue;
    const auto bytes = static_cast<double>(participant_.BytesOfAllTokens(table->id));
    if (bytes == 0) continue;
    const absl::Duration interval = std::clamp(absl::Seconds(2 * bytes / kAffordableBytesPerSecond),
                                               IntervalOf(options, *table), options.interval);
    const PassTimes& passes = ledger_.Peek(table->id).passes;
    const TokenSet shared = SharedTokens(*ledger_.Groups(*state, table->keyspace), context_.self);
    const TokenSet tokens = passes.UpTo(shared, now - absl::ToInt64Seconds(interval) / 2);
    due.push_back({static_cast<uint64_t>(bytes * replica::ShareOf(tokens)),
                   static_cast<uint64_t>(bytes * replica::ShareOf(shared)), interval,
                   absl::Seconds(now - passes.Span(tokens).first)});
  }
  derived_rate_ = DeriveRate(due);
}

base::Task<void> Scheduler::Perform(data::TableId table, Work work) {
  UpdateRate();
  // Requests depend on lost data coming back soon.
  const Mode mode{.scheduled = !work.heals,
                  .bytes_per_second = work.urgent  ? 0
                                      : work.heals ? 4 * RequestedRate()
                                                   : ScheduledRate(),
                  .heals = work.heals};
  const bool has_failed = failures_.contains(table);
  const TokenSet tried = has_failed ? failures_[table].bisection.Next(work.tokens) : work.tokens;
  TokenSet left = tried;
  Totals totals;
  const absl::Status status = co_await initiator_.RepairSome(table, mode, &left, &totals);
  if (!status.ok()) co_return NoteFailure(table, work, status);
  if (has_failed && left.empty()) failures_[table].bisection.Succeeded();
  paces_[table].rests.Set(replica::Minus(tried, left),
                          context_.MonotonicMillis() + absl::ToInt64Milliseconds(kRest));
}

void Scheduler::NoteFailure(const data::TableId& table, const Work& work,
                            const absl::Status& error) {
  TokenSet waiting = work.tokens;
  absl::Duration pause = kTick * (0.5 + random_.Unit());
  // Meeting another session is no problem that an operator could act on.
  if (!absl::IsAborted(error)) {
    Failure& failure = failures_[table];
    failure.text = std::string(error.message());
    if (Bisection::MayBeLocal(error)) waiting = failure.bisection.Failed(work.tokens);
    if (!waiting.empty()) {
      const bool soon =
          work.heals || absl::IsUnavailable(error) || absl::IsFailedPrecondition(error);
      pause = base::Backoff(kTick, soon ? 4 * kTick : kFailurePauseMax, ++failure.count) *
              (0.5 + random_.Unit());
      // Tokens that were repaired after their failure must not count as failed at this later time.
      failure.tokens = replica::Union(
          ledger_.Peek(table).passes.UpTo(failure.tokens, failure.seconds - 1), waiting);
      failure.seconds = context_.NowSeconds();
    }
    failure.retry = std::max(failure.retry, context_.clock.Now() + pause);
  }
  paces_[table].retries.Set(waiting, context_.MonotonicMillis() + absl::ToInt64Milliseconds(pause));
}

// One session for each table that needs one, so that a large table does not hold up the others.
base::Task<bool> Scheduler::RunRound(bool heal_only) {
  bool worked = false;
  const data::Schema::Ptr schema = context_.cluster.Get()->schema_ptr();
  for (const auto& listed : schema->tables()) {
    if (context_.runner.stopping()) break;
    if (const auto idle = idle_until_.find(listed->id);
        !heal_only && idle != idle_until_.end() && context_.clock.Now() < idle->second) {
      next_look_ = std::min(next_look_, idle->second);
      continue;
    }
    const ring::ClusterState::Ptr state = context_.cluster.Get();
    const auto table = state->schema().FindTable(listed->id);
    const base::MonotonicTime for_others =
        std::exchange(next_look_, context_.clock.Now() + kLookIntervalMax);
    std::optional<Work> work = table == nullptr ? std::nullopt : WorkOn(*state, *table, heal_only);
    idle_until_[listed->id] = heal_only || work.has_value() ? context_.clock.Now() : next_look_;
    next_look_ = std::min(next_look_, for_others);
    if (!work.has_value()) continue;
    co_await Perform(table->id, *std::move(work));
    worked = true;
    if (!heal_only && context_.state.has_gaps()) break;
  }
  co_return worked;
}

void Scheduler::NoticeChanges() {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const ring::ClusterState::Ptr before = std::exchange(seen_, state);
  bool changed = before == nullptr || before->epoch() != state->epoch();
  if (changed) {
    ledger_.KeepOnlyTablesOf(*state);
    const auto is_gone = [&state](const auto& of) {
      return state->schema().FindTable(of.first) == nullptr;
    };
    std::erase_if(failures_, is_gone);
    std::erase_if(paces_, is_gone);
    // A node that was removed has taken its hints with it, and streamed ranges are not compared yet.
    if (before != nullptr && before->transition().epoch != state->transition().epoch)
      ledger_.NoteCrash(context_.NowSeconds());
  }
  const int64_t now = context_.NowSeconds();
  ledger_.FitCrashToClock();
  const int64_t crash = ledger_.CrashSeconds();
  changed |= std::exchange(seen_crash_seconds_, crash) != crash;
  changed |= std::exchange(was_paused_, participant_.paused) != participant_.paused;
  changed |= jumps_.Observe({context_.clock.Now(), now * 1'000'000}) != absl::ZeroDuration();
  if (!changed) return;
  idle_until_.clear();
  LookAgainIn(absl::ZeroDuration());
}

void Scheduler::Start(coordinator::RepairNeeds& needs) {
  const base::WorkOwner owner = base::WorkOwner::Maintenance();
  context_.runner.Start({.name = "repair.passes",
                         .is_bulk = true,
                         .period = kTick,
                         .jitter = &random_,
                         .owner = owner},
                        &Scheduler::Run, this);
  context_.runner.Start({.name = "repair.missed_writes",
                         .is_bulk = true,
                         .period = kNeedsInterval,
                         .jitter = &random_,
                         .owner = owner},
                        &Scheduler::RepairNeededRanges, this, &needs);
}

base::Task<absl::Status> Scheduler::Run(base::Job& job) {
  participant_.EndStaleSessions();
  NoticeChanges();
  bool worked = context_.state.has_gaps() && co_await RunRound(/*heal_only=*/true);
  if (!worked && context_.clock.Now() >= next_look_) {
    next_look_ = context_.clock.Now() + kLookIntervalMax;
    worked = co_await RunRound(/*heal_only=*/false);
  }
  if (worked) {
    LookAgainIn(absl::ZeroDuration());
    job.RunAgainIn(absl::ZeroDuration());
  }
  if (context_.clock.Now() < next_report_) co_return job.Skip();
  next_report_ = context_.clock.Now() + kReportInterval;
  Report();
  absl::Status saved = co_await ledger_.SaveIfDue();
  saved.Update(ledger_.save_error());
  std::erase_if(failures_, [this](const auto& of) {
    return of.second.retry + kFailureKept < context_.clock.Now();
  });
  for (auto& [table, pace] : paces_) {
    for (PassTimes* times : {&pace.retries, &pace.rests})
      times->Set(times->UpTo({sstable::TokenInterval::All()}, context_.MonotonicMillis()), kNever);
  }
  // Another replica may repair the table instead, so a failed pass counts only if it keeps failing.
  if (!failures_.empty()) saved.Update(absl::UnavailableError(failures_.begin()->second.text));
  co_return saved;
}

bool Scheduler::IsOverdue(const ring::ClusterState& state, const data::TableSchema& table) const {
  if (CareOf(state, table) != Care::kFull) return false;
  const TokenSet shared = SharedTokens(*ledger_.Groups(state, table.keyspace), context_.self);
  if (shared.empty()) return false;
  const TableRecord& record = ledger_.Peek(table.id);
  // Without a schedule, the operator is expected to repair once in a grace period.
  const absl::Duration interval =
      std::min(IntervalOf(context_.options, table),
               std::max(kIntervalMin, absl::Seconds(data::GraceSeconds(table))));
  const int64_t long_ago = context_.MonotonicMillis() - absl::ToInt64Milliseconds(interval);
  const TokenSet expected =
      record.affordable.UpTo(shared, long_ago + absl::ToInt64Milliseconds(interval) / 2);
  if (expected.empty()) return false;
  const int64_t oldest = record.passes.Span(expected).first;
  if (oldest != kNever) return absl::Seconds(context_.NowSeconds() - oldest) > interval;
  const auto pace = paces_.find(table.id);
  return pace != paces_.end() && pace->second.first_seen < long_ago;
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
  // Since this node's attempt failed, another replica may have repaired the tokens, or a ring change may have moved them away.
  const auto failure = failures_.find(table.id);
  const TableRecord& record = ledger_.Peek(table.id);
  const TokenSet shared = SharedTokens(*groups, context_.self);
  if (failure != failures_.end() &&
      !record.passes
           .UpTo(replica::Common(failure->second.tokens, shared), failure->second.seconds - 1)
           .empty())
    return failure->second.text;
  if (const auto pace = paces_.find(table.id);
      pace != paces_.end() &&
      pace->second.hints_first.Span(shared).second > context_.MonotonicMillis() &&
      AnyNodeHasHints(context_))
    return "a pass waits for the delivery of hints";
  const bool is_proven = Unproven(record, shared).empty();
  // A table that was never written here has nothing that the others could lack.
  const bool is_unused = record.newest_file == 0 && context_.state.FindMarks(table.id) == nullptr;
  return is_proven || is_unused || CareOf(state, table) != Care::kFull ? "" : "a pass is due";
}

void Scheduler::Report() {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  int64_t overdue = 0;
  int64_t incomplete = 0;
  std::string first;
  for (const auto& table : state->schema().tables()) {
    if (context_.state.has_gaps() && !ledger_.Peek(table->id).gap.tokens.empty()) ++incomplete;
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

base::Task<absl::Status> Scheduler::RepairNeed(coordinator::RepairNeed need, TokenSet tokens,
                                               std::map<data::TableId, TokenSet>* done) {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const Mode mode{.scheduled = true, .bytes_per_second = RequestedRate()};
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
    // A pass covers all replicas of its tokens, so it serves the needs of each.
    left = replica::Minus(left, (*done)[table->id]);
    const TokenSet wanted = left;
    // Starting over after each meeting with another session would never end on a busy cluster.
    base::MonotonicTime progressed = context_.clock.Now();
    for (Totals totals; !left.empty();) {
      absl::Status status = co_await initiator_.RepairSome(table->id, mode, &left, &totals);
      if (status.ok()) {
        progressed = context_.clock.Now();
      } else if (!absl::IsAborted(status) || context_.clock.Now() > progressed + kNeedPatience ||
                 !co_await context_.runner.Sleep(kNeedRetryPause * (0.5 + random_.Unit()))) {
        co_return status;
      }
    }
    (*done)[table->id] = replica::Union((*done)[table->id], wanted);
  }
  co_return absl::OkStatus();
}

// A need is repaired at once, and again when its write can no longer be on the way to another replica.
base::Task<absl::Status> Scheduler::RepairNeededRanges(coordinator::RepairNeeds* needs) {
  if (needs->ranges() == 0 || participant_.paused ||
      context_.options.interval == absl::InfiniteDuration())
    co_return absl::OkStatus();
  std::map<std::pair<ring::NodeId, data::TableId>, std::vector<coordinator::RepairNeed>> batches;
  const base::MonotonicTime now = context_.clock.Now();
  const auto repaired_once = std::exchange(quiet_, {});
  for (coordinator::RepairNeed& need : needs->List()) {
    if (const auto found = repaired_once.find(need.noted); found != repaired_once.end()) {
      quiet_.insert(*found);
      if (now < found->second) continue;
    }
    const bool gone = context_.cluster.Get()->Find(need.node) == nullptr;
    if (gone || need.node == context_.self || context_.liveness.IsAlive(need.node))
      batches[{need.node, need.table}].push_back(std::move(need));
  }
  absl::Status status;
  std::map<data::TableId, TokenSet> done;
  for (const auto& [key, batch] : batches) {
    sstable::TokenIntervals tokens;
    for (const auto& need : batch) tokens.push_back(sstable::IntervalOf(need.range));
    const absl::Status repaired =
        co_await RepairNeed(batch.front(), replica::Normalized(std::move(tokens)), &done);
    status.Update(repaired);
    if (!repaired.ok()) continue;
    for (const auto& need : batch) {
      quiet_.try_emplace(need.noted, now + context_.options.request_time_max);
      if (repaired_once.contains(need.noted)) status.Update(co_await needs->Clear(need));
    }
  }
  co_return status;
}

}  // namespace tholos::repair
