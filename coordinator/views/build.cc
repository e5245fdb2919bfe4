// The build of a view. The first node sets the fence and begins alone, which completes a small table with two schema changes.
// The others of its site join once it has stored some progress. Tokens whose replicas are not all there are scanned at EACH_QUORUM,
// and again when they are back.
#include "base/async/scheduler.h"
#include "base/async/when_all.h"
#include "base/rate_limiter.h"
#include "base/status_macros.h"
#include "coordinator/views/upkeep.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kBuildAlone = absl::Seconds(2);
// A site stores progress about this often, so each node does it less often the more nodes there are.
constexpr absl::Duration kProgressInterval = absl::Seconds(5);
constexpr absl::Duration kSchemaChangeTimeout = absl::Seconds(10);
constexpr size_t kProblemBytesMax = 1500;
// While the node serves clients.
constexpr uint64_t kGentleRowsPerShardSecond = 200;
constexpr uint64_t kGentlePagesPerSecond = 20;

}  // namespace

base::Task<absl::Status> ViewUpkeep::RunBuilds(base::Job& job) {
  absl::Status status;
  for (const data::ViewPtr& view : Views(IsBuilding)) {
    job.RunAgainIn(absl::Seconds(1));
    status.Update(About(*view, co_await Build(view)));
  }
  co_return status;
}

base::Task<absl::Status> ViewUpkeep::Build(data::ViewPtr view) {
  const Crew crew = CrewOf(*view);
  const bool catches_up = view->build.complete;
  if (!crew.has_self() || (catches_up && (!crew.is_whole || deps_.shard.options.faults.Has(
                                                                "absent_replica_not_scanned"))))
    co_return absl::OkStatus();
  const BuildProgress progress = BuildProgress::Of(view->build, crew.sites);
  const replica::TokenSet done =
      catches_up ? progress.by_site.at(crew.site) : progress.ReadableIn(crew.site);
  const bool alone = done.empty();
  if (alone && crew.rank > 0) co_return absl::OkStatus();
  if (view->build.fence_epoch == 0) {
    co_return co_await ChangeBuild(
        view, [epoch = deps_.shard.cluster.state.Get()->epoch()](data::ViewBuild& build) {
          if (build.fence_epoch == 0) build.fence_epoch = epoch;
        });
  }
  absl::Status status = co_await BuildPart(
      view, crew, replica::Minus({sstable::PartOfTokens(crew.rank, alone ? 1 : crew.size)}, done),
      deps_.shard.clock.Now() + (alone ? kBuildAlone : crew.size * kProgressInterval));
  // Only a row that does not fit replaces another problem, so that retries do not keep changing the schema.
  const std::string problem = status.message().size() <= kProblemBytesMax
                                  ? std::string(status.message())
                                  : "see the logs of the nodes";
  if (!status.ok() && !jobs_.stopping() && !catches_up &&
      (view->build.problem.empty() ||
       (absl::IsInvalidArgument(status) &&
        !view->build.problem.starts_with(problem.substr(0, problem.find(':'))))))
    status.Update(co_await ChangeBuild(view, [problem](data::ViewBuild& build) {
      if (!build.complete) build.problem = problem;
    }));
  co_return status;
}

base::Task<absl::Status> ViewUpkeep::BuildPart(data::ViewPtr view, Crew crew,
                                               replica::TokenSet tokens, base::Deadline pause_at) {
  replica::TokenSet by_all;
  replica::TokenSet by_quorums;
  absl::Status status = co_await BuildTokens(view, tokens, crew.all(), pause_at, &by_all);
  if (!status.ok() && !absl::IsInvalidArgument(status) && !view->build.complete) {
    const bool by_one = deps_.shard.options.faults.Has("view_built_by_one");
    status = co_await BuildTokens(view, replica::Minus(tokens, by_all),
                                  by_one ? ConsistencyLevel::kOne : ConsistencyLevel::kEachQuorum,
                                  pause_at, &by_quorums);
  }
  if (by_all.empty() && by_quorums.empty()) co_return status;
  const auto add = [&holder = deps_.shard.cluster.holder, view, crew, by_all,
                    by_quorums](data::ViewBuild& build) {
    if (SitesOf(*holder.Get(), view->table->keyspace) != crew.sites) return;
    BuildProgress progress = BuildProgress::Of(build, crew.sites);
    progress.by_site[crew.site] = replica::Union(progress.by_site[crew.site], by_all);
    progress.by_quorums = replica::Union(progress.by_quorums, by_quorums);
    progress.Store(&build);
    build.problem.clear();
  };
  status.Update(co_await ChangeBuild(view, add));
  co_return status;
}

// Progress counts whole tokens, so it goes on after `pause_at` until it has finished one.
base::Task<absl::Status> ViewUpkeep::BuildTokens(data::ViewPtr view, replica::TokenSet tokens,
                                                 ConsistencyLevel level, base::Deadline pause_at,
                                                 replica::TokenSet* done) {
  THOLOS_CHECK(view->build.fence_epoch != 0);
  for (const sstable::TokenInterval& interval : tokens) {
    data::ReadCommand command{.table = view->table->id, .range = sstable::RangeOf(interval)};
    do {
      if (deps_.shard.cluster.state.Get()->schema().PeekTable(view->entries->id) == nullptr ||
          (!done->empty() && deps_.shard.clock.Now() >= pause_at))
        co_return absl::OkStatus();
      THOLOS_CO_RETURN_IF_ERROR(co_await BuildPage(view, &command, level));
      if (!command.after.has_value()) {
        *done = replica::Union(*done, {interval});
      } else if (command.after->key.token > interval.first) {
        *done = replica::Union(*done, {{interval.first, command.after->key.token - 1}});
      }
    } while (command.after.has_value());
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> ViewUpkeep::BuildPage(data::ViewPtr view, data::ReadCommand* command,
                                               ConsistencyLevel level) {
  if (base::CurrentClientLoad() == base::ClientLoad::kNone) {
    command->row_limit = kPageRowsMax;
    const TakePage enter =
        std::bind_front(&ViewUpkeep::Enter, this, view, EntryTime::Source::kBuild, level);
    co_return (co_await Step(command, level, enter)).status();
  }
  const uint64_t rate = kGentleRowsPerShardSecond * deps_.shards;
  command->row_limit = std::min<uint64_t>(rate / kGentlePagesPerSecond, kPageRowsMax);
  const base::MonotonicTime end =
      base::RateLimiter().Take(deps_.shard.clock.Now(), command->row_limit, rate);
  const TakePage enter = std::bind_front(&ViewUpkeep::EnterEvenly, this, view, level, rate);
  THOLOS_CO_ASSIGN_OR_RETURN(const bool more, co_await Step(command, level, enter));
  if (more) co_await jobs_.SleepUntil(end);
  co_return absl::OkStatus();
}

// A burst of writes keeps all shards of all replicas busy at once, and reads wait for it. Single writes delay them less.
base::Task<absl::Status> ViewUpkeep::EnterEvenly(data::ViewPtr view, ConsistencyLevel level,
                                                 uint64_t rate, std::vector<data::Partition> rows) {
  std::vector<data::Mutation> entries;
  THOLOS_CO_RETURN_IF_ERROR(AddFoundEntries(*view, rows, EntryTime::Source::kBuild, &entries));
  base::RateLimiter pace;
  std::vector<base::Task<absl::Status>> writes;
  writes.reserve(entries.size());
  for (data::Mutation& entry : entries)
    writes.push_back(
        WriteEntryAt(pace.Take(deps_.shard.clock.Now(), 1, rate), std::move(entry), level));
  absl::Status status;
  for (const absl::Status& written : co_await base::WhenAll(std::move(writes)))
    status.Update(written);
  co_return status;
}

base::Task<absl::Status> ViewUpkeep::WriteEntryAt(base::MonotonicTime time, data::Mutation entry,
                                                  ConsistencyLevel level) {
  co_await jobs_.SleepUntil(time);
  std::vector<data::Mutation> entries;
  entries.push_back(std::move(entry));
  co_return co_await deps_.writer.WriteEntries(std::move(entries), At(level));
}

base::Task<absl::Status> ViewUpkeep::Enter(data::ViewPtr view, EntryTime::Source source,
                                           ConsistencyLevel level,
                                           std::vector<data::Partition> rows) {
  std::vector<data::Mutation> entries;
  co_await base::YieldIfDue();
  THOLOS_CO_RETURN_IF_ERROR(AddFoundEntries(*view, rows, source, &entries));
  co_await base::YieldIfDue();
  co_return co_await deps_.writer.WriteEntries(std::move(entries), At(level));
}

base::Task<absl::Status> ViewUpkeep::EnterRows(data::TableId table,
                                               std::vector<data::Partition> rows) {
  const base::Gate::Holder inside = jobs_.scope().Enter();
  if (!inside) co_return absl::UnavailableError("the node is stopping");
  const ring::ClusterState::Ptr state = deps_.shard.cluster.state.Get();
  for (const data::ViewPtr& view : state->schema().ViewsOf(table))
    THOLOS_CO_RETURN_IF_ERROR(
        co_await Enter(view, EntryTime::Source::kLoadOrSweep, ConsistencyLevel::kAllInRing, rows));
  co_return absl::OkStatus();
}

// WithViewsInStep creates the new table in the same schema change.
base::Task<absl::Status> ViewUpkeep::Rebuild(data::TableId entries) {
  const base::Gate::Holder inside = jobs_.scope().Enter();
  if (!inside || change_schema_ == nullptr)
    co_return absl::UnavailableError("the node is starting or stopping");
  const auto step = [entries](const data::Schema& schema,
                              int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const auto present = schema.FindTable(entries);
    if (present == nullptr) return schema;
    THOLOS_CHECK(data::IsEntriesName(present->name));
    return schema.WithoutTable(present->keyspace, present->name, now_micros);
  };
  co_return (co_await change_schema_(step, deps_.shard.clock.Now() + kSchemaChangeTimeout))
      .status();
}

base::Task<absl::Status> ViewUpkeep::ChangeBuild(data::ViewPtr view,
                                                 std::function<void(data::ViewBuild&)> change) {
  const auto step = [id = view->entries->id, change](
                        const data::Schema& schema,
                        int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const auto present = schema.FindTable(id);
    if (present == nullptr) return schema;
    data::ViewBuild build = data::ViewBuildOf(*present);
    if (build.complete && build.done_tokens.empty()) return schema;
    change(build);
    data::TableSchema entries = *present;
    data::SetViewBuild(build, &entries);
    return schema.WithAlteredTable(std::move(entries), now_micros);
  };
  co_return (co_await change_schema_(step, deps_.shard.clock.Now() + kSchemaChangeTimeout))
      .status();
}

}  // namespace tholos::coordinator
