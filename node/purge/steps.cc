#include "node/purge/steps.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/annotate.h"
#include "base/status_macros.h"
#include "cluster/ring_mover.h"
#include "coordinator/coordinator_impl.h"
#include "coordinator/system_schema.h"
#include "data/pages.h"
#include "node/node_options.h"
#include "node/purge/remains.h"
#include "repair/service.h"
#include "replica/backdated.h"
#include "replica/decisions.h"
#include "storage/directories.h"
#include "storage/manifest.h"
#include "storage/upkeep.h"

namespace tholos::node {
namespace {

using base::Task;

// A wait that has lasted this long fails, and the purge can be resumed.
constexpr absl::Duration kPurgePatience = absl::Minutes(10);

class StepRunner {
 public:
  StepRunner(const PurgeContext& context, PurgeScope scope, int64_t before_micros,
             PurgeProgress& progress)
      : context_(context),
        node_(context.node),
        scope_(std::move(scope)),
        before_micros_(before_micros),
        progress_(progress) {}

  // A request writes its hints when it ends, and the replay of a batch can write more.
  Task<absl::Status> Deliver() {
    THOLOS_CO_RETURN_IF_ERROR(co_await Outwait(
        "requests in flight",
        std::max(ClockTime(), coordinator::CoordinatorOptions().request_time_max)));
    THOLOS_CO_ASSIGN_OR_RETURN(const auto batches, co_await TimestampsOfBatches());
    THOLOS_CO_RETURN_IF_ERROR(
        co_await Await("the replay of logged batches",
                       std::bind_front(&StepRunner::AreReplayed, this, batches.second)));
    THOLOS_CO_RETURN_IF_ERROR(co_await Await(
        "the delivery of hints", [&] { return Ready(context_.coordinator.HintBytes() == 0); }));
    co_return (co_await SweepPaxos(/*finishes_open=*/false)).status();
  }

  Task<absl::Status> Repair() {
    THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t open, co_await SweepPaxos(/*finishes_open=*/true));
    if (open > 0)
      progress_.remains.emplace_back(
          "Lightweight transactions that did not finish keep their values until the next one, or a "
          "SERIAL read, on their partitions.");
    const ring::ClusterState::Ptr state = node_.cluster();
    const auto rank = std::distance(state->nodes().begin(), state->nodes().find(node_.id()));
    const sstable::TokenInterval part = sstable::PartOfTokens(rank, state->nodes().size());
    for (const auto& table : scope_.tables) {
      const repair::JobRequest request{.table = table->id,
                                       .tokens = {part},
                                       .mode = {.bytes_per_second = context_.repair.manual_rate()}};
      absl::StatusOr<repair::JobProgress> job = repair::JobProgress();
      do {
        progress_.doing = base::StrCat("repairs ", table->QualifiedName(), ": ",
                                       static_cast<int>(100 * job->share_done), " %");
        job = co_await context_.repair.jobs().Poll(request, job->job);
        if (context_.jobs.stopping()) co_return Stopping();
      } while (job.ok() && job->job != 0);
      THOLOS_CO_RETURN_IF_ERROR(About(*table, job.status()));
    }
    co_return absl::OkStatus();
  }

  Task<absl::Status> CleanViews() {
    for (const data::ViewPtr& view : scope_.views) {
      progress_.doing = "removes stale entries of " + view->shown->QualifiedName();
      const auto left = co_await context_.views.RemoveStaleEntries(
          view, before_micros_, std::bind_front(&base::JobRunner::Sleep, &context_.jobs));
      THOLOS_CO_RETURN_IF_ERROR(About(*view->entries, left.status()));
      if (left.value_or(0) > 0)
        progress_.remains.push_back(base::StrCat(
            "The view ", view->shown->QualifiedName(),
            " has old keys that a write on its way could still need. Purge again in 70 minutes."));
    }
    co_return absl::OkStatus();
  }

  Task<absl::Status> Erase() {
    const int64_t began_seconds = context_.deps.clock.WallSeconds();
    if (!scope_.views.empty())
      THOLOS_CO_RETURN_IF_ERROR(co_await Outwait("reads of views in flight", ClockTime()));
    THOLOS_CO_RETURN_IF_ERROR(co_await Await("the cleanup after a ring change", [this] {
      return Ready(context_.ring.HasDroppedUnowned());
    }));
    progress_.doing = "replaces the commit log";
    THOLOS_CO_RETURN_IF_ERROR(co_await context_.engine.upkeep().RenewLogs(/*discard=*/true));
    for (const auto& table : scope_.tables) THOLOS_CO_RETURN_IF_ERROR(co_await Rewrite(*table));
    for (const data::ViewPtr& view : scope_.views)
      THOLOS_CO_RETURN_IF_ERROR(co_await RewriteEntries(*view, began_seconds));
    for (const auto& table : scope_.paxos_tables)
      THOLOS_CO_RETURN_IF_ERROR(co_await Rewrite(*table));
    for (const data::TableSchema* table :
         {&coordinator::BatchesTable(), &coordinator::SessionsTable(), &coordinator::EventsTable()})
      THOLOS_CO_RETURN_IF_ERROR(co_await Rewrite(*table));
    THOLOS_CO_RETURN_IF_ERROR(
        co_await context_.deps.fs.SyncDirectory(context_.options.data_directory + "/hints"));
    THOLOS_CO_ASSIGN_OR_RETURN(const auto remains, co_await FindRemains(context_, scope_));
    progress_.remains.insert(progress_.remains.end(), remains.begin(), remains.end());
    co_return absl::OkStatus();
  }

 private:
  using Condition = std::function<Task<absl::StatusOr<bool>>()>;
  using Generations = std::set<uint64_t>;
  using Span = std::pair<data::Timestamp, data::Timestamp>;

  static absl::Status Stopping() { return absl::UnavailableError("the node is stopping"); }
  static Task<absl::StatusOr<bool>> Ready(bool value) {
    return Task<absl::StatusOr<bool>>::Ready(value);
  }

  // A table that was dropped or truncated meanwhile has lost its files.
  absl::Status About(const data::TableSchema& table, const absl::Status& status) const {
    if (node_.cluster()->schema().PeekTable(table.id) == nullptr) return absl::OkStatus();
    return base::Annotated(table.QualifiedName(), status);
  }

  // A compaction takes nothing for expired that a peer's clock could still show as live.
  absl::Duration ClockTime() const {
    const absl::Duration skew = context_.options.clock_skew_max;
    return absl::Seconds(2) +
           (skew == absl::InfiniteDuration() ? absl::Seconds(10) : std::min(skew, absl::Hours(1)));
  }
  Task<absl::Status> Outwait(std::string what, absl::Duration time) {
    progress_.doing = base::StrCat("waits ", absl::FormatDuration(time), " for ", what);
    co_return co_await context_.jobs.Sleep(time) ? absl::OkStatus() : Stopping();
  }

  Task<absl::Status> Await(std::string what, Condition condition) {
    progress_.doing = "waits for " + what;
    const base::Deadline deadline = context_.deps.clock.Now() + kPurgePatience;
    while (context_.deps.clock.Now() < deadline) {
      THOLOS_CO_ASSIGN_OR_RETURN(const bool is_met, co_await condition());
      if (is_met) co_return absl::OkStatus();
      if (!co_await context_.jobs.Sleep(absl::Milliseconds(250))) co_return Stopping();
    }
    co_return absl::DeadlineExceededError("it has waited ten minutes for " + what);
  }

  // The oldest and the newest of the batches that this node keeps.
  Task<absl::StatusOr<Span>> TimestampsOfBatches() {
    Span span(std::numeric_limits<data::Timestamp>::max(), data::kNoTimestamp);
    for (data::Pages pages(context_.engine, {.table = coordinator::BatchesTable().id},
                           base::Deadline::Infinite());
         pages.more();) {
      THOLOS_CO_ASSIGN_OR_RETURN(const data::ReadResult page, co_await pages.Next());
      for (const data::Partition& partition : page.partitions)
        replica::ForEachValue(partition, [&span](std::string_view, data::Timestamp timestamp) {
          span = {std::min(span.first, timestamp), std::max(span.second, timestamp)};
        });
    }
    co_return span;
  }
  Task<absl::StatusOr<bool>> AreReplayed(data::Timestamp newest) {
    THOLOS_CO_ASSIGN_OR_RETURN(const Span left, co_await TimestampsOfBatches());
    co_return left.first > newest;
  }

  Task<absl::StatusOr<uint64_t>> SweepPaxos(bool finishes_open) {
    progress_.doing = "checks the Paxos state";
    const coordinator::StateSweep sweep{
        .age_min = absl::Microseconds(context_.deps.clock.WallMicros() - before_micros_) -
                   absl::Seconds(1),
        .finishes_open = finishes_open,
        .rest = [this](absl::Duration) { return context_.jobs.Sleep(absl::ZeroDuration()); }};
    uint64_t open = 0;
    for (const auto& table : scope_.paxos_tables) {
      THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t left,
                                 co_await context_.coordinator.SweepPaxosState(table->id, sweep));
      open += left;
    }
    co_return open;
  }

  // The tombstone of an entry has the old value in its key. A compaction keeps it if a write with an old timestamp comes in between.
  Task<absl::Status> RewriteEntries(const data::View& view, int64_t deleted_by_seconds) {
    constexpr int kAttemptsMax = 3;
    for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
      THOLOS_CO_RETURN_IF_ERROR(co_await Rewrite(*view.entries));
      const auto kept = co_await HasTombstones(view.entries->id, deleted_by_seconds);
      THOLOS_CO_RETURN_IF_ERROR(About(*view.entries, kept.status()));
      if (!kept.value_or(false)) co_return absl::OkStatus();
      THOLOS_CO_RETURN_IF_ERROR(
          About(*view.entries, co_await context_.engine.Flush(view.entries->id)));
    }
    progress_.remains.push_back(
        base::StrCat("Tombstones of the view ", view.shown->QualifiedName(),
                     " keep old keys, because it was written to meanwhile. Purge again."));
    co_return absl::OkStatus();
  }

  // Only those count that are all that is left of their entry.
  Task<absl::StatusOr<bool>> HasTombstones(data::TableId entries, int64_t deleted_by_seconds) {
    THOLOS_CO_ASSIGN_OR_RETURN(const storage::TableStats stats,
                               co_await context_.engine.Stats(entries));
    const auto is_old = [&](const data::Cell& cell) {
      return cell.tombstone && cell.local_seconds <= deleted_by_seconds;
    };
    const auto is_dead = [&](const data::Row& row) {
      return std::ranges::all_of(row.cells, is_old);
    };
    for (data::Pages pages(context_.engine, {.table = entries, .row_limit = 500},
                           base::Deadline::Infinite());
         stats.tombstones > 0 && pages.more();) {
      THOLOS_CO_ASSIGN_OR_RETURN(const data::ReadResult page, co_await pages.Next());
      for (const data::Partition& partition : page.partitions)
        if (std::ranges::any_of(partition.rows, is_dead)) co_return true;
    }
    co_return false;
  }

  // A read or a stream keeps a replaced SSTable until it ends. That may also be one that was written during the rewrite.
  Task<absl::Status> Rewrite(const data::TableSchema& table) {
    const std::string directory =
        base::StrCat(storage::TablesDirectory(context_.options.data_directory), "/",
                     storage::TableDirectoryName(table));
    progress_.doing = "rewrites " + table.QualifiedName();
    absl::Status status = co_await context_.engine.upkeep().RewriteAll(table.id);
    Generations written;
    if (status.ok()) status = co_await ListGenerations(directory, 2, &written);
    if (status.ok())
      status =
          co_await Await("the removal of the old files of " + table.QualifiedName(),
                         std::bind_front(&StepRunner::AreLiveOrGone, this, directory, written));
    if (context_.jobs.stopping()) co_return Stopping();
    co_return About(table, status);
  }

  Task<absl::StatusOr<bool>> AreLiveOrGone(std::string directory, Generations generations) {
    const auto manifest = co_await storage::ReadManifest(context_.deps.fs, directory);
    if (!manifest.ok() && !absl::IsNotFound(manifest.status())) co_return manifest.status();
    for (size_t i = 0; manifest.ok() && i < manifest->tables.size(); ++i)
      generations.erase(manifest->tables[i].generation);
    Generations present;
    THOLOS_CO_RETURN_IF_ERROR(co_await ListGenerations(directory, 2, &present));
    co_return std::ranges::none_of(generations,
                                   [&present](uint64_t each) { return present.contains(each); });
  }

  // The names of SSTables and of their index files begin with their generation. What is not listed stays gone after a power loss.
  Task<absl::Status> ListGenerations(std::string directory, int depth, Generations* found) {
    const auto entries = co_await context_.deps.fs.List(directory);
    if (!entries.ok())
      co_return absl::IsNotFound(entries.status()) ? absl::OkStatus() : entries.status();
    for (const base::DirectoryEntry& entry : *entries) {
      uint64_t generation = 0;
      if (!entry.is_directory &&
          absl::SimpleAtoi(entry.name.substr(0, entry.name.find_first_of(".-")), &generation))
        found->insert(generation);
      if (entry.is_directory && (depth == 1 || (depth == 2 && entry.name == "indexes")))
        THOLOS_CO_RETURN_IF_ERROR(
            co_await ListGenerations(directory + "/" + entry.name, depth - 1, found));
    }
    co_return co_await context_.deps.fs.SyncDirectory(directory);
  }

  const PurgeContext& context_;
  ClusterMember& node_;
  const PurgeScope scope_;
  const int64_t before_micros_;
  PurgeProgress& progress_;
};

}  // namespace

bool PurgeScope::Selects(std::string_view keyspace, std::string_view table) const {
  return std::ranges::count(names, keyspace) +
             std::ranges::count(names, base::StrCat(keyspace, ".", table)) >
         0;
}

// A view stands for its table, which has its values.
PurgeScope PurgeScope::Of(const data::Schema& schema, std::vector<std::string> names) {
  PurgeScope scope{std::move(names)};
  for (const auto& [id, view] : schema.views())
    if (scope.Selects(view->shown->keyspace, view->shown->name))
      scope.names.push_back(view->table->QualifiedName());
  for (const auto& table : schema.tables()) {
    // The record of a transaction has all its writes, and is stored in each of its keyspaces.
    if (table->name == replica::kDecisionsTable) scope.paxos_tables.push_back(table);
    if (coordinator::IsHiddenTable(table->name) ||
        coordinator::IsBuiltInKeyspace(table->keyspace) ||
        !scope.Selects(table->keyspace, table->name))
      continue;
    scope.tables.push_back(table);
    for (const data::ViewPtr& view : schema.ViewsOf(table->id)) scope.views.push_back(view);
  }
  return scope;
}

Task<absl::Status> RunPurgeStep(const PurgeContext& context, PurgeStep step, PurgeScope scope,
                                int64_t before_micros, PurgeProgress& progress) {
  constexpr std::array kSteps = {&StepRunner::Deliver, &StepRunner::Repair, &StepRunner::CleanViews,
                                 &StepRunner::Erase};
  StepRunner runner(context, std::move(scope), before_micros, progress);
  co_return co_await (runner.*kSteps.at(static_cast<size_t>(step)))();
}

}  // namespace tholos::node
