#include "tests/sim/year/backups.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/match.h"
#include "backup/repository.h"
#include "base/strings.h"
#include "node/grpc/backup_calls.h"

namespace tholos::sim::year {
namespace {

// These are the documented ways in which a job ends without having done its work.
bool IsExpectedFailure(const std::string& error) {
  for (const char* text : {"no progress for", "was cancelled", "another restore of it has begun",
                           "too few replicas", "there is no y.", "no node that is up has",
                           "the ring or the schema has changed", "exists", "has no replicas"}) {
    if (absl::StrContains(error, text)) return true;
  }
  return false;
}

}  // namespace

Task<void> Backups::SetUp() {
  v1::BackupSchedule schedule;
  schedule.set_location("/backups");
  schedule.set_every_seconds(86'400);
  schedule.set_keep_seconds(3650 * 86'400);
  schedule.set_ship_logs_every_seconds(2);
  v1::BackupSchedule response;
  co_await world_.Insist("setting the schedule", [&] {
    return world_.Call(world_.AnyNode(), [&](node::Node& node) {
      return RunSetBackupSchedule(node, schedule, response);
    });
  });
  world_.NoteCommand("SetBackupSchedule");
}

void Backups::BeginBackup() {
  v1::CreateBackupRequest request;
  request.set_job_id(base::Uuid::Random(world_.random()).ToString());
  const auto record = [this, began = world_.now()](const v1::BackupJob& job) {
    Moment& moment = moments_.emplace_back(Moment{.span = {began, world_.now()}});
    moment.restore.set_id(job.backup_id());
  };
  job_ = {"CreateBackup",
          [request](node::Node& node, v1::BackupJob& job) {
            return RunCreateBackup(node, request, job);
          },
          record, world_.AnyNode()};
  world_.Note(base::StrCat("n", job_->node, " begins a backup"));
}

void Backups::BeginSnapshot() {
  v1::SnapshotClusterRequest request;
  request.set_job_id(base::Uuid::Random(world_.random()).ToString());
  request.add_names(kKeyspace);
  request.set_snapshot(base::StrCat("all", world_.NextValue()));
  const auto record = [this, name = request.snapshot(),
                       began = world_.now()](const v1::BackupJob&) {
    Moment& moment = moments_.emplace_back(Moment{.span = {began, world_.now()}});
    moment.restore.set_source(v1::RestoreTablesRequest::SNAPSHOTS);
    moment.restore.set_id(name);
  };
  job_ = {"SnapshotCluster",
          [request](node::Node& node, v1::BackupJob& job) {
            return RunSnapshotCluster(node, request, job);
          },
          record, world_.AnyNode()};
  world_.Note(base::StrCat("n", job_->node, " begins the snapshot ", request.snapshot(),
                           " of the cluster"));
}

void Backups::BeginRestore(Moment moment) {
  const std::string table = world_.Sometimes(Feature::kCounters, 0.25) ? "counters"
                            : world_.Chance(0.4)                       ? "cells"
                                                                       : "ledger";
  v1::RestoreTablesRequest request = moment.restore;
  request.set_job_id(base::Uuid::Random(world_.random()).ToString());
  request.add_names("y." + table);
  request.set_new_name("y.copy");
  request.set_mode(v1::RestoreTablesRequest::REPLACE);
  const auto record = [this, copy = Copy{table, std::move(moment), world_.now()}](
                          const v1::BackupJob&) { copy_ = copy; };
  job_ = {"RestoreTables",
          [request](node::Node& node, v1::BackupJob& job) {
            return RunRestoreTables(node, request, job);
          },
          record, world_.AnyNode()};
  world_.Note(base::StrCat("n", job_->node, " begins to restore ", table, " of ",
                           request.has_at_micros() ? TimeText(request.at_micros()) : request.id()));
}

// What `list` shows must be restorable. Most of a long window is a leap, so the time is near its end.
Task<std::optional<Backups::Moment>> Backups::AnyPointInTime() {
  const auto store = world_.OpenStore();
  const auto listing = co_await backup::ListBackups(*store);
  if (!listing.ok() || listing->windows.empty()) co_return std::nullopt;
  const auto& [first, last, cluster, except] = listing->windows.back();
  const Micros at = world_.random().Between(std::max(first, last - 20 * kSecond), last);
  for (const auto& [table, times] : except)
    if (table != "y.copy" && !sstable::Intersection(times, {at, at}).empty())
      co_return std::nullopt;
  const Micros error = world_.timeline().clock_error;
  Moment moment{.span = {at - error, at + error}};
  moment.restore.set_at_micros(at);
  co_return moment;
}

// The job stays with its node while that is in the cluster, as it does with `tholos`, or moves at once.
Task<void> Backups::Poll() {
  if (std::exchange(job_->polled_node, job_->node) != job_->node) {
    world_.links().TakeUnreachable(job_->node);
    job_->unreachable = 0;
  }
  v1::BackupJob answer;
  const absl::Status status =
      co_await world_.Call(job_->node, [&](node::Node& node) { return job_->start(node, answer); });
  job_->unreachable |= world_.links().TakeUnreachable(job_->node);
  NodeSet down = kAllNodes;
  for (const int n : world_.Serving()) down &= ~Only(n);
  job_->unreachable |= down;
  if (!status.ok() || answer.interrupted()) {
    if (!world_.cluster().in_use(job_->node) || world_.Chance(0.3)) job_->node = world_.AnyNode();
    co_return;
  }
  if (!answer.done()) co_return;
  const Job job = *std::exchange(job_, std::nullopt);
  world_.Note(base::StrCat(job.command,
                           answer.error().empty() ? " is done" : " has failed: ", answer.error()));
  if (answer.error().empty()) {
    world_.NoteCommand(job.command);
    job.on_success(answer);
    co_return;
  }
  // Snapshots share the fate of their node's disk.
  const bool lost_snapshot =
      !world_.timeline().damages.empty() && absl::StrContains(answer.error(), ":snapshot/");
  // A node whose disk hangs or has failed cannot store a schema change that the others have.
  node::Node* const runner = world_.cluster().node(job.node);
  bool lacks_metadata = runner != nullptr && runner->liveness().avoids_itself() &&
                        absl::StrContains(answer.error(), "the metadata log is at entry");
  for (int n = 0; n < world_.cluster().size(); ++n)
    lacks_metadata |=
        (job.unreachable & (Only(n) | Only(job.node))) != 0 &&
        absl::StrContains(answer.error(), "LOG_FETCH to " + base::StrCat("10.0.0.", n + 1, ":"));
  if (!job.may_fail || !(IsExpectedFailure(answer.error()) || lost_snapshot || lacks_metadata)) {
    world_.Violation(base::StrCat(job.command, " has failed: ", answer.error()));
  }
}

Task<void> Backups::Step() {
  backup::MemoryStores& stores = world_.stores();
  if (world_.Chance(0.2)) {
    stores.down = !stores.down && world_.Chance(0.3);
    stores.error_share = world_.Chance(0.3) ? 0.1 : 0;
  }
  if (job_.has_value() && world_.Chance(0.02) &&
      (co_await world_.Call(world_.AnyNode(), node::RunCancelBackupJobs)).ok())
    world_.NoteCommand("CancelBackupJobs");
  if (job_.has_value()) co_return co_await Poll();
  if (!copy_.has_value() && !moments_.empty() && world_.Chance(0.5)) {
    const std::optional<Moment> point =
        world_.Chance(0.4) ? co_await AnyPointInTime() : std::nullopt;
    BeginRestore(point.value_or(world_.Chance(0.7) ? moments_.back() : world_.Pick(moments_)));
  } else if (world_.Chance(0.3)) {
    world_.Chance(0.75) ? BeginBackup() : BeginSnapshot();
  }
  if (job_.has_value()) co_await Poll();
}

Task<void> Backups::CheckCopy(int n, Level level) {
  const char* columns = copy_->table == "cells"    ? "v, s, m, e, l"
                        : copy_->table == "ledger" ? "v"
                                                   : "n";
  const std::string text = base::StrCat("SELECT p, c, ", columns, " FROM y.copy");
  Answer rows;
  const auto attempt = [&]() -> Task<absl::Status> {
    rows = co_await world_.Send(world_.NewRequest(n, level, text));
    co_return rows.status;
  };
  co_await world_.Insist("a read of the restored copy", attempt);
  ++world_.report().reads;
  const Request read{.text = base::StrCat("the copy as n", n, " reads it"),
                     .node = n,
                     .epoch = std::numeric_limits<uint64_t>::max(),
                     .began = copy_->moment.span.began,
                     .ended = copy_->moment.span.ended,
                     .result = Result::kDone,
                     .expiry_checked = world_.now()};
  tables_.CheckCopy(copy_->table, read, rows);
}

// A restore gives every replica all rows, so reads at ONE find them, unless a node has lost data since.
Task<void> Backups::Audit() {
  if (!copy_.has_value()) co_return;
  const Timeline& timeline = world_.timeline();
  if (!Overlaps(timeline.damages, copy_->began, world_.now())) {
    for (const int n : world_.Serving()) co_await CheckCopy(n, Level::kOne);
  }
  co_await CheckCopy(world_.AnyNode(), Level::kQuorum);
  if (world_.Has(Feature::kViews)) co_await DropWithViews(world_, "copy");
  (void)co_await world_.Execute("DROP TABLE IF EXISTS y.copy");
  copy_.reset();
}

Task<void> Backups::AwaitJob() {
  const auto attempt = [this]() -> Task<absl::Status> {
    if (job_.has_value()) co_await Poll();
    co_return job_.has_value() ? absl::UnavailableError(job_->command + " is running")
                               : absl::OkStatus();
  };
  co_await world_.Insist("the end of a backup job", attempt);
}

Task<void> Backups::Finish() {
  co_await world_.PauseClients();
  world_.stores().down = false;
  world_.stores().error_share = 0;
  co_await AwaitJob();
  co_await Audit();
  co_await world_.Insist(
      "cancelling", [this] { return world_.Call(world_.AnyNode(), node::RunCancelBackupJobs); });
  world_.NoteCommand("CancelBackupJobs");
  BeginBackup();
  job_->may_fail = false;
  co_await AwaitJob();
  BeginRestore(moments_.back());
  job_->may_fail = false;
  co_await AwaitJob();
  co_await Audit();
  if (world_.Has(Feature::kViews)) co_await DropWithViews(world_, "copy");
  (void)co_await world_.Execute("DROP TABLE IF EXISTS y.copy");
  world_.ResumeClients();
}

}  // namespace tholos::sim::year
