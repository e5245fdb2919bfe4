#include "repair/ledger.h"

#include <algorithm>
#include <iterator>

#include "base/checksum.h"
#include "base/disk_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "cluster/sealed_file.h"
#include "data/schema/tombstone_gc.h"

namespace tholos::repair {
namespace {

constexpr int64_t kUnlimited = std::numeric_limits<int64_t>::max();

cluster::SealedFile LedgerFile(const Context& context) {
  return {.path = context.directory + "/repair.ledger", .magic = "THOLREPL"};
}

// A table has at most 2^16 marked intervals of 16 bytes.
cluster::SealedFile MarksFile(const Context& context) {
  return {.path = context.directory + "/repair.marks", .magic = "THOLREPM"};
}

// Calls `visit(interval, seconds)` for each stretch of `tokens` that has one time.
template <typename Visit>
void ForEachStretch(const PassTimes& times, const TokenSet& tokens, Visit visit) {
  for (sstable::TokenInterval rest : tokens) {
    for (auto step = std::prev(times.steps.upper_bound(rest.first));; ++step) {
      const auto next = std::next(step);
      const bool is_last = next == times.steps.end() || next->first > rest.last;
      visit({rest.first, is_last ? rest.last : next->first - 1}, step->second);
      if (is_last) break;
      rest.first = next->first;
    }
  }
}

}  // namespace

void PassTimes::Set(const TokenSet& tokens, int64_t seconds) {
  for (const sstable::TokenInterval& interval : tokens) {
    if (interval.last != std::numeric_limits<data::Token>::max())
      steps.emplace(interval.last + 1, std::prev(steps.upper_bound(interval.last))->second);
    steps.erase(steps.lower_bound(interval.first), steps.upper_bound(interval.last));
    steps[interval.first] = seconds;
  }
  for (auto step = std::next(steps.begin()); step != steps.end();)
    step = step->second == std::prev(step)->second ? steps.erase(step) : std::next(step);
}

std::pair<int64_t, int64_t> PassTimes::Span(const TokenSet& tokens) const {
  std::pair<int64_t, int64_t> span(tokens.empty() ? kNever : kUnlimited, kNever);
  ForEachStretch(*this, tokens, [&span](sstable::TokenInterval, int64_t seconds) {
    span = {std::min(span.first, seconds), std::max(span.second, seconds)};
  });
  return span;
}

TokenSet PassTimes::Outside(const TokenSet& tokens, int64_t from, int64_t to) const {
  sstable::TokenIntervals outside;
  ForEachStretch(*this, tokens, [&](sstable::TokenInterval interval, int64_t seconds) {
    if (seconds < from || seconds > to) outside.push_back(interval);
  });
  return replica::Normalized(std::move(outside));
}

uint64_t PassTimes::Digest(const TokenSet& tokens) const {
  std::string bytes;
  ForEachStretch(*this, tokens, [&bytes](sstable::TokenInterval interval, int64_t seconds) {
    base::PutFixed64(&bytes, static_cast<uint64_t>(interval.first));
    base::PutSignedVarint(&bytes, seconds);
  });
  return base::Checksum64(bytes);
}

// A write that was under way when the pass began has a time from its coordinator's clock.
int64_t Ledger::HorizonOf(int64_t pass_began_seconds) const {
  return pass_began_seconds -
         absl::ToInt64Seconds(context_.options.request_time_max +
                              2 * std::min(context_.clock_skew_max, absl::Hours(1)));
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
  if (CareOf(*state, *schema) != Care::kFull ||
      (gc.has_value() && gc->mode == data::TombstoneGc::Mode::kImmediate)) {
    return kUnlimited;
  }
  const auto groups = GroupsLocked(*state, schema->keyspace);
  const auto [known, is_new] = horizons_[table].emplace(first, kNever);
  if (!is_new) return known->second;
  const TokenSet shared = replica::Common(SharedTokens(*groups, context_.self), {{first, last}});
  if (shared.empty()) {
    known->second = kUnlimited;
  } else if (record != records_.end()) {
    known->second = HorizonOf(record->second.passes.Span(shared).first);
  }
  return known->second;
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

TableRecord Ledger::Get(const data::TableId& table) const {
  const base::MutexLock lock(&mutex_);
  const auto found = records_.find(table);
  return found == records_.end() ? TableRecord() : found->second;
}

void Ledger::Change(const data::TableId& table, const std::function<void(TableRecord&)>& change) {
  const base::MutexLock lock(&mutex_);
  TableRecord& record = records_[table];
  change(record);
  if (record.gap.tokens.empty()) record.gap = {.version = record.gap.version};
  context_.state.SetGap(table, record.gap.tokens);
  horizons_.erase(table);
  ++changes_;
}

void Ledger::OpenGap(const data::TableId& table, const Gap& more) {
  Change(table, [&](TableRecord& record) {
    Gap& gap = record.gap;
    gap = {.tokens = replica::Union(gap.tokens, more.tokens),
           .complete_before_seconds =
               std::min(gap.complete_before_seconds, more.complete_before_seconds),
           .wants_snapshot = gap.wants_snapshot || more.wants_snapshot,
           .version = gap.version + 1,
           .discarded = replica::Minus(gap.discarded, more.tokens),
           .filled = replica::Minus(gap.filled, more.tokens),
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

void Ledger::KeepOnlyTablesOf(const data::Schema& schema) {
  context_.state.KeepOnlyTablesOf(schema);
  const base::MutexLock lock(&mutex_);
  std::erase_if(records_,
                [&schema](const auto& of) { return schema.FindTable(of.first) == nullptr; });
}

std::string Ledger::EncodeRecords() const {
  const base::MutexLock lock(&mutex_);
  std::string out;
  for (const auto& [table, record] : records_) {
    out += table.AsBytes();
    base::PutVarint(&out, record.passes.steps.size());
    for (const auto& [token, seconds] : record.passes.steps) {
      base::PutFixed64(&out, static_cast<uint64_t>(token));
      base::PutSignedVarint(&out, seconds);
    }
    replica::PutTokenSet(&out, record.gap.tokens);
    base::PutSignedVarint(&out, record.gap.complete_before_seconds);
    base::PutU8(&out, record.gap.wants_snapshot ? 1 : 0);
    base::PutSignedVarint(&out, record.pushed_micros);
    base::PutSignedVarint(&out, record.scrubbed_seconds);
    replica::PutTokenSet(&out, record.unrecoverable);
  }
  return out;
}

bool Ledger::DecodeRecords(std::string_view bytes) {
  base::Reader in(bytes);
  while (in.ok() && !in.AtEnd()) {
    const data::TableId table = base::TakeUuid(&in);
    TableRecord record;
    for (size_t count = in.Count(9); count > 0; --count) {
      const auto token = static_cast<data::Token>(in.Fixed64());
      record.passes.steps[token] = std::max(kNever, in.SignedVarint());
    }
    record.gap = {replica::TakeTokenSet(&in), in.SignedVarint(), in.U8() != 0};
    record.gap.quiet = context_.clock.Now() + context_.options.request_time_max;
    record.pushed_micros = in.SignedVarint();
    record.scrubbed_seconds = in.SignedVarint();
    record.unrecoverable = replica::TakeTokenSet(&in);
    if (!in.ok()) break;
    context_.state.NotePass(table, record.passes.Span({sstable::TokenInterval::All()}).second);
    Change(table, [&record](TableRecord& stored) { stored = record; });
  }
  return in.ok();
}

base::Task<absl::Status> Ledger::Save() {
  const uint64_t wanted = changes_;
  const auto turn = co_await saving_.Acquire(1);
  if (changes_saved_ >= wanted) co_return absl::OkStatus();
  const uint64_t changes = changes_;
  THOLOS_CO_RETURN_IF_ERROR(
      co_await cluster::WriteSealed(context_.fs, LedgerFile(context_), EncodeRecords()));
  changes_saved_ = changes;
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<Ledger::Loaded>> Ledger::Load() {
  Loaded loaded;
  const auto body = co_await cluster::ReadSealed(context_.fs, LedgerFile(context_));
  if (!body.ok() && (!absl::IsDataLoss(body.status()) || base::IsDiskError(body.status())))
    co_return body.status();
  loaded.damaged = !body.ok() || !DecodeRecords(body->value_or(""));
  changes_saved_ = changes_;
  THOLOS_CO_ASSIGN_OR_RETURN(loaded.stopped_cleanly, co_await LoadMarks());
  if (loaded.stopped_cleanly) co_return loaded;
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  for (const auto& table : state->schema().tables()) {
    if (CareOf(*state, *table) != Care::kFull) continue;
    const auto stats = co_await context_.engine->Stats(table->id);
    if (!stats.ok() || stats->sstables > 0 || stats->memtable_bytes > 0)
      context_.state.MarksOf(table->id)->Add({sstable::TokenInterval::All()});
  }
  co_return loaded;
}

// The file must be gone before the next write, because it would not have that write's mark after a crash.
base::Task<absl::StatusOr<bool>> Ledger::LoadMarks() {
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
  (co_await cluster::WriteSealed(context_.fs, MarksFile(context_), std::move(out))).IgnoreError();
}

}  // namespace tholos::repair
