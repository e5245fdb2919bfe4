#include "tests/sim/year/drill.h"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "backup/repository.h"
#include "base/strings.h"
#include "node/grpc/backup_calls.h"
#include "tests/sim/year/replication.h"
#include "tests/sim/year/watchers.h"

namespace tholos::sim::year {
namespace {

using DrillRows = std::map<int64_t, int64_t>;

constexpr Micros kLatestTime = std::numeric_limits<Micros>::max();

std::string DrillTable(const std::string& name) {
  return "CREATE TABLE IF NOT EXISTS " + name +
         " (k bigint PRIMARY KEY, v bigint) WITH gc_grace_seconds = 99999999";
}

std::string LiveText(DrillRows rows) {
  std::erase_if(rows, [](const auto& row) { return row.second < 0; });
  return "{" + absl::StrJoin(rows, " ", absl::PairFormatter("=")) + "}";
}

DrillRows MergedRows(DrillRows rows, const DrillRows& more) {
  for (const auto& [key, value] : more)
    if (std::abs(value) > std::abs(rows[key])) rows[key] = value;
  return rows;
}

std::optional<Micros> PrintedTime(const v1::BackupJob& job) {
  constexpr std::string_view kLine = "The data is as of ";
  absl::Time time;
  for (const std::string& line : job.lines()) {
    if (line.starts_with(kLine) &&
        absl::ParseTime(absl::RFC3339_full, line.substr(kLine.size()), &time, nullptr))
      return absl::ToUnixMicros(time);
  }
  return std::nullopt;
}

bool JobSays(const v1::BackupJob& job, const char* text) {
  return absl::StrContains(absl::StrJoin(job.lines(), "\n"), text);
}

v1::RestoreTablesRequest CopyRequest(const std::string& table, Micros at) {
  v1::RestoreTablesRequest request;
  request.add_names(table);
  request.set_new_name("d.copy");
  request.set_mode(v1::RestoreTablesRequest::REPLACE);
  request.set_at_micros(at);
  return request;
}

}  // namespace

Task<void> Drill::Run() {
  world_.planner().BeginPart("drill");
  world_.Note("episode: a recovery drill");
  (void)co_await world_.Execute("DROP KEYSPACE IF EXISTS y");
  const std::string replication = world_.Pick(Replication::Choices(world_)).ToCql();
  world_.Note(replication);
  (void)co_await world_.Execute("CREATE KEYSPACE IF NOT EXISTS d WITH " + replication);
  Watchers watchers(world_);
  for (const char* table : {"d.a", "d.b"}) {
    history_[table] = {{{}, {Clock(), kLatestTime}}};
    (void)co_await world_.Execute(DrillTable(table) + ChangeLogOption(world_));
    watchers.Add(table);
  }
  co_await Write(5);
  co_await BackUp(/*full=*/false);
  for (int round = 0; round < 2; ++round) {
    co_await AnyFault();
    co_await RestoreThePresent();
    co_await Write(3);
    co_await RestoreAnyhow();
    if (world_.Chance(0.4)) co_await Undrop();
    if (world_.Chance(0.5)) co_await Prune();
    co_await RestoreAnyhow();
    co_await watchers.CheckCopies();
  }
  watchers.Stop();
  (void)co_await world_.Execute("DROP KEYSPACE IF EXISTS d");
}

// The model --------------------------------------------------------------------------------------

void Drill::Record(const std::string& table, Rows rows, Micros began) {
  history_[table].back().span.ended = Clock();
  history_[table].push_back({std::move(rows), {began, kLatestTime}});
}

Task<void> Drill::Write(int count) {
  for (int i = 0; i < count; ++i) {
    co_await base::SleepFor(world_.Millis(500, 700));
    const std::string table = AnyTable();
    const int64_t key = world_.random().Between(0, 7);
    const int64_t value = world_.NextValue();
    const bool deletes = world_.Chance(0.2);
    const Micros began = Clock();
    const std::string text =
        base::StrCat(deletes ? "DELETE FROM " : "UPDATE ", table, " USING TIMESTAMP ", value,
                     deletes ? "" : base::StrCat(" SET v = ", value), " WHERE k = ", key);
    world_.Note(text);
    (void)co_await world_.Execute(text);
    Record(table, MergedRows(Present(table), {{key, deletes ? -value : value}}), began);
  }
  co_await base::SleepFor(absl::Milliseconds(500));
}

Task<void> Drill::Truncate(std::string table) {
  const Micros began = Clock();
  world_.Note("TRUNCATE " + table);
  (void)co_await world_.Execute("TRUNCATE " + table);
  Record(table, {}, began);
}

Task<Drill::Rows> Drill::Read(std::string table) {
  const Answer answer = co_await world_.Execute("SELECT k, v FROM " + table);
  ++world_.report().reads;
  Rows rows;
  for (const auto& row : answer.rows)
    rows[data::DecodeBigint(row[0].value_or(""))] = data::DecodeBigint(row[1].value_or(""));
  co_return rows;
}

Micros Drill::AnyTime(const std::string& table) {
  return world_.Pick(history_[table]).span.began + world_.random().Between(0, kSecond);
}

// Returns the states that the table may have had at the time that the job has printed, or none if the model cannot tell.
std::vector<Drill::Rows> Drill::Promised(const Restore& request, const v1::BackupJob& job) {
  const Micros time = PrintedTime(job).value_or(0);
  const bool complete = JobSays(job, "The restore is complete");
  if (!complete && !request.partial()) world_.Violation("a restore is partial without leave");
  if (complete && request.at_micros() == kLatestTime) return {Present(request.names(0))};
  if (complete && request.has_at_micros() && time != request.at_micros())
    world_.Violation("a complete restore has printed another time");
  // A backup without logs has the writes up to its time, and may have those during its snapshots.
  const Micros error = 2 * world_.timeline().clock_error;
  const Span span{time - error, time + error + (JobSays(job, "its logs until") ? 0 : kSecond)};
  if (JobSays(job, "rows may be missing") || Overlaps(merges_, span.began, span.ended)) return {};
  std::vector<Rows> states;
  for (const Version& version : history_[request.names(0)])
    if (version.span.began <= span.ended && span.began <= version.span.ended)
      states.push_back(version.rows);
  if (states.empty())
    world_.Violation("a restore has printed a time that the clocks never showed: " +
                     TimeText(time));
  return states;
}

// Commands ---------------------------------------------------------------------------------------

Task<v1::BackupJob> Drill::RunJob(
    std::function<Task<absl::Status>(node::Node&, v1::BackupJob&)> start) {
  v1::BackupJob job;
  const int n = world_.AnyNode();
  const auto attempt = [&]() -> Task<absl::Status> {
    job.Clear();
    const absl::Status status =
        co_await world_.Call(n, [&](node::Node& node) { return start(node, job); });
    co_return !status.ok() || job.done() ? status : absl::UnavailableError(job.phase());
  };
  co_await world_.Insist("a job of the drill", attempt, absl::Milliseconds(1));
  world_.Note(absl::StrJoin(job.lines(), " | ") + " | " + job.error());
  co_return job;
}

Task<v1::BackupJob> Drill::Send(Restore request) {
  world_.Note("restore " + request.ShortDebugString());
  request.set_job_id(base::Uuid::Random(world_.random()).ToString());
  return RunJob([request](node::Node& node, v1::BackupJob& job) {
    return RunRestoreTables(node, request, job);
  });
}

Task<void> Drill::BackUp(bool full) {
  v1::CreateBackupRequest request;
  request.set_job_id(base::Uuid::Random(world_.random()).ToString());
  request.set_full(full);
  const v1::BackupJob done = co_await RunJob(
      [&](node::Node& node, v1::BackupJob& job) { return RunCreateBackup(node, request, job); });
  if (!done.error().empty()) world_.Violation("a backup has failed: " + done.error());
}

Task<absl::Status> Drill::RestoreAndCheck(Restore request) {
  const std::string& table = request.names(0);
  const bool in_place = request.new_name().empty();
  const bool merges = request.mode() == Restore::MERGE;
  const Micros began = Clock();
  const v1::BackupJob job = co_await Send(request);
  const bool failed = !job.error().empty();
  std::vector<Rows> states = failed ? std::vector{Present(table)} : Promised(request, job);
  if (JobSays(job, "may have been merged")) states.clear();
  const std::string found =
      LiveText(co_await Read(in_place || failed ? table : request.new_name()));
  for (Rows& rows : states)
    if (merges) rows = MergedRows(rows, Present(table));
  const std::string expected = states.empty() ? found : LiveText(states.back());
  std::erase_if(states, [&found](const Rows& rows) { return LiveText(rows) != found; });
  if (states.empty() && expected != found)
    world_.Violation(
        base::StrCat("a restore of ", table, " has left ", found, " instead of ", expected));
  // A read does not show tombstones. If these are in doubt, the table begins anew.
  const bool known =
      !states.empty() && std::ranges::count(states, states.front()) == std::ssize(states);
  if (in_place && known) Record(table, states.front(), began);
  if (in_place && !known) co_await Truncate(table);
  if (in_place && (merges || !known)) merges_.push_back({began, Clock()});
  co_await base::SleepFor(absl::Milliseconds(500));
  co_return failed ? absl::UnavailableError(job.error()) : absl::OkStatus();
}

Task<void> Drill::RestoreAnyhow() {
  const std::string table = AnyTable();
  Restore request = CopyRequest(table, world_.Chance(0.4) ? kLatestTime : AnyTime(table));
  if (world_.Chance(0.15)) request.clear_at_micros();
  if (world_.Chance(0.5)) request.clear_new_name();
  request.set_partial(world_.Chance(0.3));
  if (request.new_name().empty() && !request.partial() && world_.Chance(0.5))
    request.set_mode(Restore::MERGE);
  (void)co_await RestoreAndCheck(request);
}

// The schedule must mend the window by itself.
Task<void> Drill::RestoreThePresent() {
  const Restore request = CopyRequest(AnyTable(), kLatestTime);
  co_await world_.Insist(
      "a restore of the present", [&] { return RestoreAndCheck(request); }, absl::Seconds(4));
}

Task<void> Drill::Undrop() {
  const std::string table = AnyTable();
  const Rows before = Present(table);
  // Undrop passes over an empty table.
  if (LiveText(before) == "{}") co_return;
  if (const Micros began = Clock(); world_.Chance(0.5)) {
    world_.Note("DROP TABLE " + table);
    (void)co_await world_.Execute("DROP TABLE IF EXISTS " + table);
    (void)co_await world_.Execute(DrillTable(table) + ChangeLogOption(world_));
    Record(table, {}, began);
  } else {
    co_await Truncate(table);
  }
  co_await Write(2);
  Restore request;
  request.set_source(Restore::SNAPSHOTS);
  request.add_names(table);
  request.set_mode(world_.Chance(0.5) ? Restore::MERGE : Restore::REPLACE);
  const Micros began = Clock();
  if (!(co_await Send(request)).error().empty()) co_return;
  Record(table, request.mode() == Restore::MERGE ? MergedRows(before, Present(table)) : before,
         began);
  merges_.push_back({began, Clock()});
  const std::string found = LiveText(co_await Read(table));
  if (found != LiveText(Present(table)))
    world_.Violation(
        base::StrCat("an undrop has left ", found, " instead of ", LiveText(Present(table))));
  co_await base::SleepFor(absl::Milliseconds(500));
}

// The tool's clock is two days ahead, so that old logs go too.
Task<void> Drill::Prune() {
  const std::string table = AnyTable();
  Restore plan = CopyRequest(table, std::min(AnyTime(table), Clock() - kSecond));
  plan.set_plan_only(true);
  const bool was_possible = (co_await Send(plan)).error().empty();
  const auto store = world_.OpenStore();
  const auto pruned =
      co_await backup::PruneBackups(*store, {.now_micros = Clock() + (kSecond * 2 * 86'400),
                                             .before_micros = plan.at_micros(),
                                             .faults = world_.faults()});
  world_.Note("prune: " +
              (pruned.ok() ? absl::StrJoin(pruned->ids, " ") : pruned.status().ToString()));
  if (was_possible && !(co_await Send(plan)).error().empty())
    world_.Violation("a prune has removed what a time within its span needs");
  plan.set_plan_only(false);
  (void)co_await RestoreAndCheck(plan);
}

}  // namespace tholos::sim::year
