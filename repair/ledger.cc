#include "repair/ledger.h"

#include <algorithm>

#include "base/check.h"
#include "base/costly_check.h"
#include "base/disk_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "cluster/sealed_file.h"
#include "data/schema/stored_tables.h"
#include "data/schema/tombstone_gc.h"
#include "data/schema/views.h"
#include "ring/features.h"
#include "storage/changes/change_logs.h"

namespace tholos::repair {
namespace {

// It stands in for the progress mark until the gaps are recorded, so that no earlier save hides the damage.
constexpr int64_t kLedgerWasDamaged = -1;
// SaveIfDue keeps to this rate, and always saves a smaller ledger.
constexpr size_t kSavedBytesPerSecond = 32 << 10;

cluster::SealedFile LedgerFile(const Context& context) {
  return {.path = context.directory + "/repair.ledger",
          .magic = "THOLREPL",
          .version = kLedgerVersion,
          .bytes_max = uint64_t{1} << 30};
}

// A table has at most 2^16 marked intervals of 16 bytes.
cluster::SealedFile MarksFile(const Context& context) {
  return {.path = context.directory + "/repair.marks", .magic = "THOLREPM"};
}

// A token that the node no longer shares has kNever.
bool NoTimeFalls(const PassTimes& before, const PassTimes& after) {
  const auto holds = [&](const auto& step) {
    const int64_t time = after.At(step.first);
    return time == kNever || time >= before.At(step.first);
  };
  return before.steps == after.steps ||
         (std::ranges::all_of(before.steps, holds) && std::ranges::all_of(after.steps, holds));
}

}  // namespace

// A write that was under way when the pass began has a time from its coordinator's clock.
int64_t Ledger::HorizonOf(int64_t pass_began_seconds) const {
  return pass_began_seconds -
         absl::ToInt64Seconds(context_.options.request_time_max +
                              2 * std::min(context_.clock_skew_max, absl::Hours(1)));
}

bool Ledger::AllReadNewestStatistics() const {
  return feature::kFileStatistics.IsOnAt(context_.cluster.Get()->transition().format_level);
}

int64_t Ledger::TrustedSeconds(int64_t wall_seconds) const {
  if (context_.faults.Has("wall_clock_trusted")) return wall_seconds;
  return context_.time.MayExpire() ? std::min(wall_seconds, context_.NowSeconds()) : 0;
}

int64_t Ledger::ReconciledUpTo(const data::TableId& table, data::Token first,
                               data::Token last) const {
  if (context_.faults.Has("purge_by_timer")) return kUnlimited;
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const auto schema = state->schema().FindTable(table);
  if (schema == nullptr) return kNever;
  const base::MutexLock lock(&mutex_);
  const auto record = records_.find(table);
  if (record != records_.end() && !record->second.gap.tokens.empty()) return kNever;
  const auto gc = data::TombstoneGcOf(*schema);
  if (CareOf(*state, *schema) != Care::kFull || data::IsEntriesName(schema->name) ||
      (gc.has_value() && gc->mode == data::TombstoneGc::Mode::kImmediate)) {
    return kUnlimited;
  }
  const auto groups = GroupsLocked(*state, schema->keyspace);
  constexpr size_t kHorizonsMax = 1 << 14;
  if (horizons_[table].size() >= kHorizonsMax) horizons_.erase(table);
  const auto [known, is_new] = horizons_[table].try_emplace({first, last});
  Horizon& horizon = known->second;
  if (is_new) {
    const TokenSet shared = replica::Common(SharedTokens(*groups, context_.self), {{first, last}});
    if (shared.empty()) {
      horizon.of_passes = kUnlimited;
    } else if (record != records_.end()) {
      int64_t pass = record->second.passes.Span(shared).first;
      if (const auto held_back = held_horizons_.find(table); held_back != held_horizons_.end())
        pass = std::min(pass, held_back->second.passes.Span(shared).first);
      horizon = {HorizonOf(pass), record->second.horizon_limits.Span(shared).first};
    }
  }
  // A horizon in the future comes from clocks that were wrong.
  if (horizon.of_passes != kUnlimited && horizon.of_passes > context_.NowSeconds()) return kNever;
  return std::min(horizon.of_passes, horizon.limit);
}

std::shared_ptr<const std::vector<Group>> Ledger::GroupsLocked(const ring::ClusterState& state,
                                                               const std::string& keyspace) const {
  if (std::exchange(groups_epoch_, state.epoch()) != state.epoch()) {
    groups_.clear();
    horizons_.clear();
  }
  auto& groups = groups_[keyspace];
  if (groups == nullptr) groups = std::make_shared<std::vector<Group>>(GroupsOf(state, keyspace));
  return groups;
}

std::shared_ptr<const std::vector<Group>> Ledger::Groups(const ring::ClusterState& state,
                                                         const std::string& keyspace) const {
  const base::MutexLock lock(&mutex_);
  return GroupsLocked(state, keyspace);
}

TableRecord Ledger::Get(const data::TableId& table) const { return Peek(table); }

const TableRecord& Ledger::Peek(const data::TableId& table) const {
  const base::MutexLock lock(&mutex_);
  const auto found = records_.find(table);
  return found == records_.end() ? no_record_ : found->second;
}

void Ledger::Change(const data::TableId& table, const std::function<void(TableRecord&)>& change) {
  const base::MutexLock lock(&mutex_);
  TableRecord& record = records_[table];
  const TokenSet lost_before = record.unrecoverable;
  const PassTimes proven_before = base::runs_costly_checks ? record.proofs.times : PassTimes();
  change(record);
  THOLOS_COSTLY_CHECK(NoTimeFalls(proven_before, record.proofs.times))
      << "the pass that proves a horizon goes back";
  // Watchers may have received rows that no replica has any more.
  if (TokenSet lost = replica::Minus(record.unrecoverable, lost_before);
      !lost.empty() && context_.engine != nullptr) {
    if (const auto log = context_.engine->change_logs().Find(table))
      log->Mark({.tokens = std::move(lost)});
  }
  if (record.gap.tokens.empty()) record.gap = {.version = record.gap.version};
  record.gap.filled = replica::Common(record.gap.filled, record.gap.tokens);
  THOLOS_CHECK(record.passes.steps.begin()->first == data::kMinToken) << "every token has a time";
  // A view that has lost entries refuses reads until its new build replaces the table of its entries.
  const ring::ClusterState::Ptr state =
      record.unrecoverable.empty() ? nullptr : context_.cluster.Get();
  const bool is_view = state != nullptr && data::ViewOfEntries(state->schema(), table) != nullptr;
  context_.state.SetGap(
      table, is_view ? replica::Union(record.gap.tokens, record.unrecoverable) : record.gap.tokens);
  horizons_.erase(table);
  ++changes_;
}

// Healing proves by the passes that a row without a tombstone was deleted, so a crash must not forget one that allowed a purge.
void Ledger::HoldHorizon(const data::TableId& table) {
  const base::MutexLock lock(&mutex_);
  const auto [entry, is_new] = held_horizons_.try_emplace(table);
  if (is_new) entry->second.passes = records_[table].passes;
  entry->second.until_changes = changes_ + 1;
}

void Ledger::ReleaseHorizons(uint64_t changes) {
  const base::MutexLock lock(&mutex_);
  for (const auto& [table, entry] : held_horizons_) horizons_.erase(table);
  std::erase_if(held_horizons_,
                [changes](const auto& of) { return of.second.until_changes <= changes; });
}

void Ledger::OpenGap(const data::TableId& table, const Gap& more) {
  Change(table, [&](TableRecord& record) {
    Gap& gap = record.gap;
    gap = {.tokens = replica::Union(gap.tokens, more.tokens),
           .complete_before_seconds =
               std::min(gap.complete_before_seconds, more.complete_before_seconds),
           .lost_until_seconds = std::max(gap.lost_until_seconds, more.lost_until_seconds),
           .copy_mark = std::min(gap.copy_mark, more.copy_mark),
           .filled = replica::Minus(gap.filled, more.tokens),
           .version = gap.version + 1,
           .epoch = std::max(gap.epoch, more.epoch),
           .quiet = context_.clock.Now() + context_.options.request_time_max};
  });
}

std::set<data::TableId> Ledger::TablesWithUnrecoverableTokens() const {
  const base::MutexLock lock(&mutex_);
  std::set<data::TableId> tables;
  for (const auto& [table, record] : records_)
    if (!record.unrecoverable.empty()) tables.insert(table);
  return tables;
}

void Ledger::KeepOnlyTablesOf(const ring::ClusterState& state) {
  const base::MutexLock lock(&mutex_);
  const auto is_early = [&state](const auto& of) { return of.second.gap.epoch > state.epoch(); };
  if (std::ranges::any_of(records_, is_early)) return;
  context_.state.KeepOnlyTablesOf(state.schema());
  const auto is_dropped = [&state](const auto& of) {
    return state.schema().FindTable(of.first) == nullptr;
  };
  std::erase_if(records_, is_dropped);
  std::erase_if(rounds_, is_dropped);
}

void Ledger::ForgetFuture(const data::TableId& table) {
  if (!IsInFuture(Peek(table).passes.Span({sstable::TokenInterval::All()}).second))
    context_.state.ReturnToPresent(table, context_.NowSeconds());
}

void Ledger::NoteCrash(int64_t seconds) {
  if (const int64_t last = CrashSeconds(); !IsInFuture(last)) seconds = std::max(seconds, last);
  if (!IsInFuture(node_.crash_seconds)) seconds = std::max(seconds, node_.crash_seconds);
  int64_t newest_pass = kNever;
  {
    const base::MutexLock lock(&mutex_);
    for (const auto& [table, record] : records_)
      newest_pass =
          std::max(newest_pass, record.passes.Span({sstable::TokenInterval::All()}).second);
  }
  early_crash_seconds_.reset();
  if (IsInFuture(newest_pass) && !context_.faults.Has("early_crash_forgotten"))
    early_crash_seconds_ = std::exchange(seconds, newest_pass);
  if (seconds != node_.crash_seconds) ChangeNode().crash_seconds = seconds;
}

int64_t Ledger::CrashSeconds() const {
  if (!early_crash_seconds_.has_value()) return node_.crash_seconds;
  return IsInFuture(node_.crash_seconds) ? *early_crash_seconds_
                                         : std::max(node_.crash_seconds, context_.NowSeconds());
}

void Ledger::FitCrashToClock() {
  if (IsInFuture(CrashSeconds()) ||
      (early_crash_seconds_.has_value() && !IsInFuture(node_.crash_seconds)))
    NoteCrash(context_.NowSeconds());
}

int64_t Ledger::HighestProof() const {
  const base::MutexLock lock(&mutex_);
  int64_t highest = kNever;
  for (const auto& [table, record] : records_)
    highest = std::max(highest, record.proofs.times.Span({sstable::TokenInterval::All()}).second);
  return highest;
}

int64_t Ledger::HighestArrival() const {
  const base::MutexLock lock(&mutex_);
  int64_t highest = kNever;
  for (const auto& [table, record] : records_) {
    for (const replica::Arrival& each : record.arrivals)
      highest = std::max(highest, each.after_seconds);
  }
  return highest;
}

void Ledger::LowerProofsAndArrivals(int64_t seconds) {
  const base::MutexLock lock(&mutex_);
  for (auto& [table, record] : records_) {
    for (auto& [token, time] : record.proofs.times.steps) time = std::min(time, seconds);
    for (replica::Arrival& each : record.arrivals)
      each.after_seconds = std::min(each.after_seconds, seconds + kAdoptionSeconds);
  }
  ++falls_;
  ++changes_;
}

// After a rollback that nobody has noticed, a replica has its earlier proof and lacks what the last pass saw. Healing would drop
// those values without their arrivals. So an arrival stays until a second round of passes, which gives them to that replica again.
int64_t Ledger::SeenTwiceBefore(const data::TableId& table, const TokenSet& shared) {
  const auto [oldest, newest] = Peek(table).proofs.times.Span(shared);
  if (context_.faults.Has("arrivals_seen_once")) return oldest;
  Round& round = rounds_.try_emplace(table, Round{oldest, newest}).first->second;
  // Proofs fall with a clock, and with a new range.
  round = {std::min(round.oldest, oldest), std::min(round.newest, newest)};
  return oldest > round.newest ? std::exchange(round, {oldest, newest}).oldest : kNever;
}

void Ledger::FitToRing(const ring::ClusterState& state, const data::TableSchema& table) {
  const TableRecord& before = Peek(table.id);
  if (before.gap.epoch > state.epoch()) return;
  const auto groups = Groups(state, table.keyspace);
  const TokenSet shared = SharedTokens(*groups, context_.self);
  const TokenSet unshared = replica::Minus({sstable::TokenInterval::All()}, shared);
  const int64_t seen_before = SeenTwiceBefore(table.id, shared);
  const auto was_seen = [seen_before](const replica::Arrival& each) {
    return each.after_seconds < seen_before;
  };
  if (replica::Common(before.gap.tokens, unshared).empty() &&
      before.passes.Span(unshared).second == kNever &&
      std::ranges::none_of(before.arrivals, was_seen)) {
    return;
  }
  TokenSet lost = replica::Common(replica::Common(before.gap.Unfilled(), unshared),
                                  ServedTokens(*groups, context_.self));
  if (CareOf(state, table) != Care::kFull) lost.clear();
  Change(table.id, [&](TableRecord& record) {
    record.gap.tokens = replica::Common(record.gap.tokens, shared);
    record.unrecoverable = replica::Union(record.unrecoverable, lost);
    record.passes.Set(unshared, kNever);
    record.full_passes.Set(unshared, kNever);
    record.proofs = record.proofs.Within(shared);
    std::erase_if(record.arrivals, was_seen);
  });
  if (lost.empty()) return;
  context_.log.Error("repair",
                     base::StrCat("this node has lost data of ", table.QualifiedName(),
                                  " in the token ranges ", replica::DescribeTokens(lost, 100),
                                  ", and no other replica has them. Rows may be missing there"));
}

base::Task<absl::Status> Ledger::RecordArrival(data::TableId table, replica::Arrival arrival) {
  // The pass clock may have fallen since another shard dated the arrival.
  arrival.after_seconds = std::min(
      arrival.after_seconds,
      std::max(context_.state.PassClock(table), context_.clock.WallSeconds() + kAdoptionSeconds));
  const uint64_t falls = falls_;
  replica::Arrivals recorded;
  Change(table, [&](TableRecord& record) {
    replica::AddArrival(arrival, &record.arrivals);
    THOLOS_CHECK(std::ranges::any_of(record.arrivals, [&](const auto& each) {
      return each.Covers(arrival);
    })) << "a recorded arrival is covered";
    for (const replica::Arrival& each : record.arrivals)
      if (each.after_seconds == arrival.after_seconds) recorded.push_back(each);
  });
  THOLOS_CO_RETURN_IF_ERROR(co_await Save());
  // The pass clock may have fallen meanwhile, and these entries with it.
  if (falls == falls_ && arrival.after_seconds <= context_.state.PassClock(table))
    context_.state.SetRecorded(table, std::move(recorded));
  co_return absl::OkStatus();
}

base::Task<absl::Status> Ledger::LimitHorizon(data::TableId table, data::Token token,
                                              int64_t seconds) {
  const TableRecord& before = Peek(table);
  int64_t pass = before.passes.At(token);
  {
    // After the clocks were set back, the file may still have a pass with a higher time.
    const base::MutexLock lock(&mutex_);
    if (const auto saved = held_horizons_.find(table); saved != held_horizons_.end())
      pass = std::max(pass, saved->second.passes.At(token));
  }
  if (seconds >= HorizonOf(pass)) co_return absl::OkStatus();
  if (seconds < before.horizon_limits.At(token)) {
    // All tokens and a margin, so that the writes that follow need no save.
    constexpr int64_t kMarginSeconds = 60;
    const int64_t limit = std::max(seconds, kNever + kMarginSeconds) - kMarginSeconds;
    Change(table, [limit](TableRecord& record) {
      PassTimes& limits = record.horizon_limits;
      limits.Set(limits.Outside({sstable::TokenInterval::All()}, kNever, limit), limit);
    });
    changes_with_limits_ = changes_;
  }
  if (changes_saved_ >= changes_with_limits_) co_return absl::OkStatus();
  co_return co_await Save();
}

std::string Ledger::Encode() const {
  const base::MutexLock lock(&mutex_);
  return EncodeRecords(node_, records_);
}

base::Task<absl::Status> Ledger::SaveIfDue() {
  if (save_error_.ok() && context_.clock.Now() < save_due_)
    return base::Task<absl::Status>::Ready(absl::OkStatus());
  return Save();
}

base::Task<absl::Status> Ledger::Save() {
  const uint64_t wanted = changes_;
  const auto turn = co_await saving_.Acquire(1);
  if (changes_saved_ >= wanted) co_return absl::OkStatus();
  const uint64_t changes = changes_;
  cluster::SealedFile file = LedgerFile(context_);
  std::string body = Encode();
  save_due_ = context_.clock.Now() + absl::Seconds(body.size() / kSavedBytesPerSecond);
  const absl::Status saved =
      co_await cluster::WriteSealed(context_.fs, std::move(file), std::move(body));
  if (saved.ok()) changes_saved_ = changes;
  ReleaseHorizons(changes);
  const bool failed_before = !std::exchange(save_error_, saved).ok();
  if (failed_before && saved.ok()) context_.log.Info("repair", "repair.ledger is saved again");
  if (!failed_before && !saved.ok()) {
    context_.log.Error("repair",
                       base::StrCat("repair.ledger could not be saved, and the node keeps trying: ",
                                    saved.message()));
  }
  co_return saved;
}

base::Task<absl::StatusOr<bool>> Ledger::Load() {
  uint32_t version = 1;
  const auto body = co_await cluster::ReadSealed(context_.fs, LedgerFile(context_), &version);
  if (!body.ok() && (!absl::IsDataLoss(body.status()) || base::IsDiskError(body.status())))
    co_return body.status();
  std::optional<Records> records =
      body.ok() ? DecodeRecords(body->value_or(""), version) : std::nullopt;
  if (!records.has_value()) {
    node_.mark = kLedgerWasDamaged;
    co_return false;
  }
  node_ = records->node;
  is_new_ = !body->has_value() || node_.mark == kLedgerWasDamaged;
  for (auto& [table, loaded] : records->tables) {
    loaded.gap.quiet = context_.clock.Now() + context_.options.request_time_max;
    context_.state.NotePass(table, loaded.passes.Span({sstable::TokenInterval::All()}).second);
    // A large ledger may lack the latest passes.
    if ((*body)->size() >= kSavedBytesPerSecond)
      context_.state.NotePass(table, context_.clock.WallSeconds());
    Change(table, [&loaded](TableRecord& record) { record = std::move(loaded); });
  }
  changes_saved_ = changes_;
  co_return node_.mark != kLedgerWasDamaged;
}

base::Task<absl::StatusOr<bool>> Ledger::LoadMarks() {
  THOLOS_CO_ASSIGN_OR_RETURN(const bool stopped_cleanly, co_await TakeMarksFile());
  if (stopped_cleanly) co_return true;
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  for (const auto& table : state->schema().tables()) {
    if (CareOf(*state, *table) != Care::kFull) continue;
    const auto stats = co_await context_.engine->Stats(table->id);
    if (!stats.ok() || stats->sstables > 0 || stats->memtable_bytes > 0)
      context_.state.MarksOf(table->id)->Add({sstable::TokenInterval::All()});
  }
  co_return false;
}

// The file must be gone before the next write, because it would not have that write's mark after a crash.
base::Task<absl::StatusOr<bool>> Ledger::TakeMarksFile() {
  const cluster::SealedFile file = MarksFile(context_);
  const auto body = co_await cluster::ReadSealed(context_.fs, file);
  if (body.ok() && !body->has_value()) co_return false;
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.fs.Remove(file.path));
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.fs.SyncDirectory(context_.directory));
  if (!body.ok()) co_return false;
  base::Reader in(**body);
  while (in.ok() && !in.AtEnd()) {
    const data::TableId table = base::TakeUuid(&in);
    context_.state.MarksOf(table)->Add(replica::TakeTokenSet(&in));
  }
  co_return in.ok();
}

base::Task<void> Ledger::SaveMarks() {
  std::string out;
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  for (const auto& table : state->schema().tables()) {
    const auto marks = context_.state.FindMarks(table->id);
    if (marks == nullptr || CareOf(*state, *table) != Care::kFull) continue;
    out += table->id.AsBytes();
    replica::PutTokenSet(&out, marks->Peek({sstable::TokenInterval::All()}));
  }
  // Without the file, the next passes compare everything.
  if (out.size() > MarksFile(context_).bytes_max / 2) co_return;
  const absl::Status saved =
      co_await cluster::WriteSealed(context_.fs, MarksFile(context_), std::move(out));
  if (saved.ok()) co_return;
  context_.log.Warning("repair",
                       base::StrCat("the next passes will compare everything: ", saved.message()));
}

}  // namespace tholos::repair
