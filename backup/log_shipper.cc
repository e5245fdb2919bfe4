#include "backup/log_shipper.h"

#include <algorithm>
#include <set>

#include "backup/batch_replay.h"
#include "backup/location.h"
#include "backup/open_transactions.h"
#include "backup/text.h"
#include "backup/transaction_replay.h"
#include "base/check.h"
#include "base/disk_error.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "data/codec.h"
#include "data/schema/staging.h"
#include "replica/decisions.h"
#include "ring/features.h"
#include "storage/commitlog/segment_format.h"
#include "storage/directories.h"
#include "storage/disk/disk_budget.h"
#include "storage/upkeep.h"

namespace tholos::backup {
namespace {

constexpr absl::Duration kTick = absl::Seconds(1);
constexpr absl::Duration kStoreWait = absl::Seconds(5);
constexpr uint64_t kPositionBytesMax = 1 << 20;
constexpr uint64_t kStateBytesMax = 1 << 30;
constexpr size_t kUnwrittenStatesMax = 256;
// The end of the active segment is read while it is written to, so one failure proves nothing.
constexpr int kDamagedRoundsMax = 3;

}  // namespace

// A round while it is read and sent, on a background loop.
struct LogShipper::Round {
  Store& store;
  std::string prefix;
  int64_t from_micros = 0;
  int64_t to_micros = 0;
  std::set<data::TableId> unshipped;  // the tables that are not backed up
  std::set<data::TableId> paxos_tables = {};
  LogPart part = {};
  uint64_t part_bytes = 0;
  uint32_t parts_sent = 0;

  std::string KeyOfPart(bool last) const {
    return prefix + RoundName(from_micros, to_micros, parts_sent, last);
  }
  Task<absl::Status> SendPart(bool last) {
    const std::string bytes = EncodeFile(std::exchange(part, {}));
    part_bytes = 0;
    THOLOS_CO_RETURN_IF_ERROR(co_await store.Put(KeyOfPart(last), bytes));
    if (!last) ++parts_sent;
    co_return absl::OkStatus();
  }
};

LogShipper::LogShipper(Context& context)
    : context_(context),
      shipping_(context.directory + "/backup/spool"),
      shipped_seconds_(context.metrics.AddGauge(
          "tholos_backup_log_shipped_timestamp_seconds",
          "Time up to which this node's commit logs are shipped; 0 if they are not")) {}

Task<absl::Status> LogShipper::Open() {
  const auto bytes =
      co_await base::ReadFile(context_.fs, Directory() + "/cursor", kPositionBytesMax);
  if (!bytes.ok() && !absl::IsNotFound(bytes.status())) co_return bytes.status();
  if (auto cursor = DecodeFile<Cursor>(bytes.value_or(""), ""); cursor.ok())
    cursor_ = *std::move(cursor);
  // Without this file, the worst that happens is a needless hole.
  const auto chain =
      co_await base::ReadFile(context_.fs, Directory() + "/chain", kPositionBytesMax);
  chain_ = DecodeFile<Chain>(chain.value_or(""), "").value_or(Chain());
  shipping_.Switch(cursor_.has_value());
  if (cursor_.has_value()) PublishCursor();
  context_.cluster.log().Observe(
      [this](const cluster::Metadata::Ptr& metadata) { OnMetadata(metadata); });
  co_return absl::OkStatus();
}

// Notes ------------------------------------------------------------------------------------------

std::string LogShipper::NotesDirectory(const base::Uuid& stream) const {
  return base::StrCat(Directory(), "/", stream.ToString());
}

int64_t LogShipper::NoteMicros() {
  return context_.clock_guard.InDoubt() ? context_.clock_guard.SteadyMicros()
                                        : context_.NowMicros();
}

void LogShipper::OnMetadata(const cluster::Metadata::Ptr& metadata) {
  const auto layout_epoch = [](const cluster::Metadata::Ptr& of) {
    return std::max(of->schema_epoch, of->members_epoch);
  };
  const uint64_t changed = std::max(layout_epoch(metadata), metadata->roles->epoch);
  // Each state has all roles, so of several changes of them that wait, the last stands for all. The first state may be being written.
  if (changed != noted_epoch_ && states_.size() > 1 &&
      layout_epoch(states_[states_.size() - 2].second) == layout_epoch(metadata))
    states_.pop_back();
  if (changed == noted_epoch_ || states_.size() >= kUnwrittenStatesMax ||
      Schedule::Of(*metadata).log_stream.IsNil())
    return;
  noted_epoch_ = changed;
  states_.emplace_back(NoteMicros(), metadata);
}

Task<absl::Status> LogShipper::WriteNote(std::string name, std::string contents) {
  const base::Uuid stream = CurrentSchedule().log_stream;
  if (stream.IsNil()) co_return absl::OkStatus();
  const std::string directory = NotesDirectory(stream);
  if (!(co_await context_.fs.Exists(directory)).value_or(false))
    THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(context_.fs, directory));
  co_return co_await base::WriteFileAtomically(context_.fs, directory + "/" + name,
                                               std::move(contents), kStateBytesMax);
}

Task<absl::Status> LogShipper::NoteLoad(data::TableId table) {
  const auto turn = co_await noting_.Acquire(1);
  co_return co_await WriteNote(LoadName(NoteMicros(), table), "");
}

Task<absl::Status> LogShipper::WriteStates() {
  const auto turn = co_await noting_.Acquire(1);
  while (!states_.empty()) {
    const auto [micros, metadata] = states_.front();
    THOLOS_CO_RETURN_IF_ERROR(co_await WriteNote(StateName(micros, metadata->epoch),
                                                 EncodeFile(LogState{metadata->Encode()})));
    states_.pop_front();
  }
  co_return absl::OkStatus();
}

// Returns their names. They stay on the disk until a round has named them.
Task<absl::StatusOr<std::vector<std::string>>> LogShipper::ShipNotes(Store& store,
                                                                     std::string prefix) {
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteStates());
  const std::string directory = NotesDirectory(cursor_->stream);
  const auto entries = co_await context_.fs.List(directory);
  std::vector<std::string> names;
  if (absl::IsNotFound(entries.status())) co_return names;
  if (!entries.ok()) co_return entries.status();
  for (const base::DirectoryEntry& entry : *entries) {
    if (!entry.name.ends_with(".state") && !entry.name.ends_with(".load")) continue;
    THOLOS_CO_ASSIGN_OR_RETURN(
        const std::string bytes,
        co_await base::ReadFile(context_.fs, directory + "/" + entry.name, kStateBytesMax));
    THOLOS_CO_RETURN_IF_ERROR(co_await store.Put(prefix + entry.name, bytes));
    names.push_back(entry.name);
  }
  co_return names;
}

// The chain --------------------------------------------------------------------------------------

// A node with a slow clock can date a transaction's write before the end of this node's round, although this node accepted
// the commit after that end. A round therefore also has the records until all clocks have passed its end. The next round
// repeats them, so it does not depend on this one.
absl::Duration LogShipper::CommitWait() const {
  if (TablesWithCommits(*context_.ring.Get()).empty()) return absl::ZeroDuration();
  return std::min(context_.skew.spread() + kSkewMeasuringError,
                  absl::Microseconds(kClockErrorMicros));
}

// The time comes first: what was acknowledged by then lies before the positions.
Task<LogShipper::Cursor> LogShipper::CursorOfNow(base::Uuid stream) {
  Cursor cursor{.stream = stream, .micros = context_.clock.WallMicros()};
  const storage::LogEnds ends = co_await context_.engine->upkeep().EndsOfLogs();
  cursor.layout = ends.layout;
  for (const storage::LogPosition& end : ends.shards)
    cursor.shards.push_back({end.segment, end.offset});
  co_return cursor;
}

void LogShipper::PublishCursor() {
  std::vector<storage::LogPosition> shipped;
  shipped.reserve(cursor_->shards.size());
  for (const Position& position : cursor_->shards)
    shipped.push_back({position.segment, position.offset});
  shipping_.SetShipped(std::move(shipped));
}

Task<absl::Status> LogShipper::Save(std::string name, std::string contents) {
  if (!(co_await context_.fs.Exists(Directory())).value_or(false))
    THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(context_.fs, Directory()));
  co_return co_await base::WriteFileAtomically(context_.fs, Directory() + "/" + name,
                                               std::move(contents), kPositionBytesMax);
}

// A cursor that could not be saved costs a hole after the next start, which finds its segments gone.
Task<void> LogShipper::Advance(Cursor cursor) {
  cursor_ = cursor;
  advanced_at_ = context_.clock.Now();
  context_.WarnIfFailed("save the position of log shipping",
                        co_await Save("cursor", EncodeFile(cursor)));
  PublishCursor();
  const auto spools = co_await context_.fs.List(shipping_.spool_directory());
  for (const base::DirectoryEntry& spool : spools.value_or(std::vector<base::DirectoryEntry>())) {
    const std::string path = shipping_.spool_directory() + "/" + spool.name;
    uint64_t needed_from = UINT64_MAX;
    for (size_t shard = 0; shard < cursor.shards.size(); ++shard)
      if (spool.name == base::StrCat(cursor.layout, "-", shard))
        needed_from = cursor.shards[shard].segment;
    const auto segments = co_await context_.fs.List(path);
    for (const base::DirectoryEntry& segment :
         segments.value_or(std::vector<base::DirectoryEntry>())) {
      if (storage::ParseSegmentFileName(segment.name).value_or(UINT64_MAX) < needed_from)
        context_.WarnIfFailed("remove files of log shipping",
                              co_await context_.fs.Remove(path + "/" + segment.name));
    }
  }
}

// The caller has the turn.
Task<void> LogShipper::FollowSchedule() {
  const base::Uuid stream = CurrentSchedule().log_stream;
  if (cursor_.has_value() && cursor_->stream == stream) co_return;
  if (cursor_.has_value()) {
    shipping_.Switch(false);
    shipped_seconds_.Set(0);
    context_.WarnIfFailed("remove files of log shipping",
                          co_await context_.fs.Remove(Directory() + "/cursor"));
    context_.WarnIfFailed(
        "remove files of log shipping",
        co_await storage::RemoveTree(context_.fs, NotesDirectory(cursor_->stream)));
    context_.WarnIfFailed("remove files of log shipping",
                          co_await storage::RemoveTree(context_.fs, shipping_.spool_directory()));
    cursor_.reset();
  }
  if (stream.IsNil()) co_return;
  gap_.clear();
  behind_cursor_since_.reset();
  shipping_.SetShipped({});
  shipping_.Switch(true);
  Cursor cursor = co_await CursorOfNow(stream);
  // A beginning is the other way round: the chain has only what lies behind the positions.
  cursor.micros = context_.clock.WallMicros();
  idle_.reset();
  chain_ = {cursor.micros, cursor.micros};
  context_.WarnIfFailed("save the position of log shipping",
                        co_await Save("chain", EncodeFile(chain_)));
  compared_with_store_ = true;
  shipped_seconds_.Set(cursor.micros / 1'000'000);
  co_await Advance(std::move(cursor));
}

Task<void> LogShipper::BeginChain() {
  if (cursor_.has_value() && cursor_->stream == CurrentSchedule().log_stream) co_return;
  const auto turn = co_await turn_.Acquire(1);
  co_await FollowSchedule();
}

// The caller has the turn.
Task<void> LogShipper::BreakChain(std::string why) {
  if (!cursor_.has_value()) co_return;
  context_.log.Warning("backup", base::StrCat("this node does not ship its commit log from ",
                                              ShowTime(cursor_->micros), " until now: ", why,
                                              ". A restore to a time after that needs the logs of "
                                              "the other replicas, or a newer backup"));
  context_.WarnIfFailed("remove files of log shipping",
                        co_await context_.fs.Remove(Directory() + "/cursor"));
  cursor_.reset();
  damaged_rounds_ = 0;
  co_await FollowSchedule();
}

// Rounds -----------------------------------------------------------------------------------------

absl::Status LogShipper::CheckClock() {
  const bool stepped = context_.clock_guard.InDoubt();
  if (!stepped && !context_.skew.TooWrong()) return absl::OkStatus();
  gap_ = stepped ? "its clock has jumped" : "its clock was wrong";
  return absl::FailedPreconditionError(stepped ? "this node's clock has just jumped"
                                               : "this node's clock is wrong");
}

Task<absl::Status> LogShipper::CheckNotRolledBack(Store& store, std::string prefix) {
  if (compared_with_store_) co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List(std::move(prefix)));
  const LogIndex index = LogIndex::Of(objects);
  const int64_t sent = std::max(cursor_->micros, chain_.sent_micros);
  if (std::ranges::any_of(index.rounds,
                          [sent](const auto& round) { return round.to_micros > sent; }))
    co_await BreakChain("its data directory is older than what it has shipped");
  compared_with_store_ = true;
  co_return absl::OkStatus();
}

// The clock is behind the last round. If it is right now, rounds have claimed times that are still to come.
Task<absl::Status> LogShipper::RecoverFromClockJump(Store& store) {
  const base::MonotonicTime now = context_.clock.Now();
  if (!behind_cursor_since_.has_value()) behind_cursor_since_ = now;
  if (now >= *behind_cursor_since_ + ClockGuard::kDoubt ||
      context_.clock_guard.SteppedWithin(2 * ClockGuard::kDoubt)) {
    const base::Uuid stream = base::Uuid::Random(context_.names);
    const auto renew = [old = cursor_->stream, stream](Schedule& schedule) {
      if (schedule.log_stream != old) return;
      schedule.log_stream = stream;
      schedule.scheduled_micros = schedule.wanted_micros = 0;
    };
    THOLOS_CO_RETURN_IF_ERROR(co_await store.Put(StreamMarkerKey(stream), "tholos"));
    THOLOS_CO_RETURN_IF_ERROR(co_await context_.ChangeSchedule(renew));
  }
  co_return absl::UnavailableError("the clock has gone back");
}

// On a background loop.
Task<absl::Status> LogShipper::ReadShard(Round& round, uint32_t shard, Position from, Cursor next) {
  storage::LogTail tail(
      context_.fs,
      {.directory = storage::CommitLogDirectory(context_.directory, next.layout, shard),
       .spool_directory = base::StrCat(shipping_.spool_directory(), "/", next.layout, "-", shard),
       .from = {from.segment, from.offset},
       .to = {next.shards[shard].segment, next.shards[shard].offset}});
  int64_t micros = round.from_micros;
  const bool ships_batches =
      feature::kShippedBatches.IsOnAt(context_.ring.Get()->transition().format_level);
  const auto visit = [&](int64_t marked_micros, std::string_view mutation) {
    if (marked_micros != 0) micros = std::max(marked_micros, round.from_micros);
    const auto header = data::PeekMutation(mutation);
    if (header.ok() && round.paxos_tables.contains(header->table)) {
      if (auto shipped = ShippedPaxosWrite(mutation)) {
        round.part_bytes += shipped->size();
        round.part.records.push_back({micros, *std::move(shipped)});
      }
    }
    if (!header.ok()) return;
    const bool is_shipped = header->table == coordinator::BatchesTable().id
                                ? ships_batches && IsShippedBatch(mutation)
                                : !round.unshipped.contains(header->table);
    if (!is_shipped) return;
    round.part.records.push_back({micros, std::string(mutation)});
    round.part_bytes += mutation.size();
  };
  while (!tail.done()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await tail.ReadSegment(visit));
    if (round.part_bytes >= context_.options.part_bytes)
      THOLOS_CO_RETURN_IF_ERROR(co_await round.SendPart(/*last=*/false));
    co_await base::Yield();
  }
  co_return absl::OkStatus();
}

Task<absl::Status> LogShipper::SendRound(Store& store, std::string prefix, Cursor next) {
  THOLOS_CHECK(cursor_->stream == next.stream && cursor_->micros < next.micros);
  Cursor end = next;
  if (const absl::Duration wait = CommitWait(); wait > absl::ZeroDuration()) {
    co_await context_.runner.Sleep(wait);
    end = co_await CursorOfNow(next.stream);
    THOLOS_CO_RETURN_IF_ERROR(CheckClock());
  }
  chain_.sent_micros = next.micros;
  // A full disk must not stop the shipping that frees it. A crash then costs a hole.
  context_.WarnIfFailed("save the position of log shipping",
                        co_await Save("chain", EncodeFile(chain_)));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto notes, co_await ShipNotes(store, prefix));
  Round round{store, std::move(prefix), cursor_->micros, next.micros, {}};
  round.part.SetLink({cursor_->micros == chain_.began_micros, notes});
  for (const auto& table : context_.ring.Get()->schema().tables()) {
    if (!IsBackedUp(*table) && !data::IsStagingName(table->name)) round.unshipped.insert(table->id);
    if (table->name == replica::kDecisionsTable) round.paxos_tables.insert(table->id);
  }
  base::Loop& background = context_.executor.background();
  for (uint32_t shard = 0; shard < next.shards.size(); ++shard)
    THOLOS_CO_RETURN_IF_ERROR(
        co_await base::RunOn(background, ReadShard(round, shard, cursor_->shards[shard], end)));
  if (!gap_.empty()) co_return absl::UnavailableError(gap_);
  const bool empty = round.parts_sent == 0 && round.part.records.empty();
  if (empty && idle_.has_value()) round.from_micros = idle_->first;
  THOLOS_CO_RETURN_IF_ERROR(co_await base::RunOn(background, round.SendPart(/*last=*/true)));
  shipped_seconds_.Set(next.micros / 1'000'000);
  co_await Advance(std::move(next));
  for (const std::string& name : notes)
    context_.WarnIfFailed(
        "remove a shipped file",
        co_await context_.fs.Remove(NotesDirectory(cursor_->stream) + "/" + name));
  if (empty && idle_.has_value())
    context_.WarnIfFailed("remove a replaced log object", co_await store.Remove(idle_->second));
  idle_ = empty ? std::optional(std::pair(round.from_micros, round.KeyOfPart(true))) : std::nullopt;
  co_return absl::OkStatus();
}

Task<absl::Status> LogShipper::ShipRound(const std::atomic<bool>& stop) {
  const auto turn = co_await turn_.Acquire(1);
  co_await FollowSchedule();
  const Schedule schedule = CurrentSchedule();
  if (!cursor_.has_value() || cursor_->stream != schedule.log_stream) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(CheckClock());
  // A cursor in the future is left to RecoverFromClockJump.
  if (!gap_.empty() && cursor_->micros < context_.clock.WallMicros()) co_await BreakChain(gap_);
  THOLOS_CO_ASSIGN_OR_RETURN(const auto store, OpenPatiently(*context_.options.stores,
                                                             schedule.location, stop, kStoreWait));
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckScheduleMarker(*store, schedule));
  const std::string prefix =
      base::StrCat(StreamPrefix(schedule.log_stream), context_.self.ToString(), "/");
  if (cursor_.has_value()) THOLOS_CO_RETURN_IF_ERROR(co_await CheckNotRolledBack(*store, prefix));
  Cursor next = co_await CursorOfNow(schedule.log_stream);
  if (!cursor_.has_value() || cursor_->stream != next.stream) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(CheckClock());
  if (next.layout != cursor_->layout || next.shards.size() != cursor_->shards.size()) {
    co_await BreakChain("its number of shards has changed");
    co_return absl::UnavailableError("the number of shards has changed");
  }
  if (next.micros <= cursor_->micros) co_return co_await RecoverFromClockJump(*store);
  behind_cursor_since_.reset();
  const absl::Status sent = co_await SendRound(*store, prefix, std::move(next));
  const bool damaged = absl::IsDataLoss(sent) && !base::IsDiskError(sent);
  damaged_rounds_ = damaged ? damaged_rounds_ + 1 : 0;
  if (damaged_rounds_ == kDamagedRoundsMax) co_await BreakChain(MessageOf(sent));
  co_return sent;
}

Task<absl::Status> LogShipper::ShipTo(base::Uuid stream) {
  THOLOS_CO_RETURN_IF_ERROR(co_await Ship());
  if (cursor_.has_value() && cursor_->stream == stream) co_return absl::OkStatus();
  co_return absl::UnavailableError("its log does not continue that of the backup");
}

// Running ----------------------------------------------------------------------------------------

// Unshipped segments must not fill the disk, however long a round hangs.
Task<void> LogShipper::FreeDisk() {
  const absl::Duration interval = absl::Seconds(CurrentSchedule().log_every_seconds);
  if (!shipping_.on() || context_.clock.Now() < advanced_at_ + interval + kStoreWait) co_return;
  const storage::DiskSpace space = context_.disk.space();
  const auto is_low = [this](int64_t free) {
    return std::cmp_less(free, context_.options.free_bytes_min / 2);
  };
  bool is_short = space.IsTight() || is_low(space.free);
  // Segments that cannot enter the spool stay in the commit log.
  const std::vector<storage::SideDisk> others = context_.disk.side_disks();
  for (size_t i = 0; i < others.size(); ++i) {
    if (others[i].has_log || context_.disk.SideDiskOf(shipping_.spool_directory()) == i)
      is_short |= is_low(others[i].free) || !others[i].Admits(storage::DiskUse::kHint, 0);
  }
  if (!is_short) co_return;
  gap_ = "the disk is nearly full";
  shipping_.Switch(false);
  context_.WarnIfFailed("remove files of log shipping",
                        co_await storage::RemoveTree(context_.fs, shipping_.spool_directory()));
}

// This goes on while a round waits for the store.
Task<absl::Status> LogShipper::Watch(bool& had_gaps) {
  if (!std::exchange(had_gaps, context_.repair.has_gaps()) && had_gaps) gap_ = "it has lost data";
  CheckClock().IgnoreError();  // It has noted the gap, and the next round reports the error.
  OnMetadata(context_.cluster.log().metadata());
  absl::Status written;
  if (!states_.empty()) written = co_await WriteStates();
  co_await FreeDisk();
  co_return written;
}

Task<absl::Status> LogShipper::ShipIfDue(base::MonotonicTime& due, base::Job& job) {
  const Schedule schedule = CurrentSchedule();
  const absl::Duration interval = absl::Seconds(schedule.log_every_seconds);
  due = std::min(due, context_.clock.Now() + interval);
  const bool changed =
      cursor_.has_value() ? cursor_->stream != schedule.log_stream : !schedule.log_stream.IsNil();
  if (!changed && !cursor_.has_value()) co_return absl::OkStatus();
  if (!changed && context_.clock.Now() < due) co_return job.Skip();
  absl::Status status = co_await Ship();
  due = context_.clock.Now() +
        (status.ok() ? interval - CommitWait() : std::min(interval, kStoreWait));
  if (status.ok() || context_.runner.stopping()) {
    last_error_.clear();
  } else if (std::exchange(last_error_, MessageOf(status)).empty()) {
    context_.log.Warning("backup", "the commit log cannot be shipped at present: " + last_error_);
  }
  co_return status;
}

void LogShipper::Start() {
  context_.runner.Start({.name = "backup.log_notes", .period = kTick, .at_once = true},
                        &LogShipper::Watch, this, false);
  context_.runner.Start(
      {.name = "backup.log_shipping", .is_bulk = true, .period = kTick, .at_once = true},
      &LogShipper::ShipIfDue, this, context_.clock.Now());
}

Task<void> LogShipper::ShipTheRest() {
  if (!cursor_.has_value()) co_return;
  std::atomic<bool> late = false;
  base::Timer limit;
  limit.Start(context_.clock.Now() + kStoreWait, [&late] { late = true; });
  context_.WarnIfFailed("ship the end of the commit log", co_await ShipRound(late));
}

}  // namespace tholos::backup
