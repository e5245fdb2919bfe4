// The build of a view. The first node sets the fence and begins alone, which completes a small table with two schema changes.
// The others join once it has stored some progress.
#include "base/status_macros.h"
#include "coordinator/views/upkeep.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kBuildAlone = absl::Seconds(2);
// The cluster stores progress about this often, so each node does it less often the more nodes there are.
constexpr absl::Duration kProgressInterval = absl::Seconds(5);
// This many intervals fit into an extension. Progress beyond them is made again.
constexpr size_t kDoneIntervalsMax = 400;
constexpr size_t kProblemBytesMax = 1500;

replica::TokenSet DoneTokensOf(const data::ViewBuild& build) {
  base::Reader in(build.done_tokens);
  const replica::TokenSet done = replica::TakeTokenSet(&in);
  return in.ok() ? done : replica::TokenSet();
}

void AddDoneTokens(const replica::TokenSet& tokens, data::ViewBuild& build) {
  replica::TokenSet done = replica::Union(DoneTokensOf(build), tokens);
  done.resize(std::min(done.size(), kDoneIntervalsMax));
  build.complete = replica::Minus({sstable::TokenInterval::All()}, done).empty();
  build.done_tokens.clear();
  build.problem.clear();
  if (!build.complete) replica::PutTokenSet(&build.done_tokens, done);
}

}  // namespace

double BuiltShareOf(const data::View& view) {
  return view.build.complete ? 1 : replica::ShareOf(DoneTokensOf(view.build));
}

base::Task<void> ViewUpkeep::RunBuilds() {
  while (co_await AwaitViews(/*complete=*/false, absl::Milliseconds(1))) {
    const uint64_t epoch = deps_.shard.cluster.state.Get()->epoch();
    for (const data::ViewPtr& view : Views(/*complete=*/false))
      Report(*view, "build", co_await Build(view));
    if (deps_.shard.cluster.state.Get()->epoch() == epoch)
      co_await changed_.WaitUntil(deps_.shard.clock.Now() + absl::Seconds(1));
  }
}

base::Task<absl::Status> ViewUpkeep::Build(data::ViewPtr view) {
  const auto [rank, nodes] = Rank();
  const bool alone = view->build.done_tokens.empty();
  if (rank == nodes || (alone && rank > 0)) co_return absl::OkStatus();
  if (view->build.fence_epoch == 0) {
    co_return co_await ChangeBuild(
        view, [epoch = deps_.shard.cluster.state.Get()->epoch()](data::ViewBuild& build) {
          if (build.fence_epoch == 0) build.fence_epoch = epoch;
        });
  }
  const base::Deadline pause_at =
      deps_.shard.clock.Now() + (alone ? kBuildAlone : nodes * kProgressInterval);
  replica::TokenSet done;
  absl::Status status;
  for (const sstable::TokenInterval& tokens : replica::Minus(
           {sstable::PartOfTokens(rank, alone ? 1 : nodes)}, DoneTokensOf(view->build))) {
    if (status.ok() && deps_.shard.clock.Now() < pause_at)
      status = co_await BuildInterval(view, tokens, pause_at, &done);
  }

  if (!done.empty())
    status.Update(co_await ChangeBuild(view, std::bind_front(AddDoneTokens, done)));
  // Only a row that does not fit replaces another problem, so that retries do not keep changing the schema.
  const std::string problem = status.message().size() <= kProblemBytesMax
                                  ? std::string(status.message())
                                  : "see the logs of the nodes";
  if (!status.ok() && !stopping_.is_set() &&
      (view->build.problem.empty() ||
       (absl::IsInvalidArgument(status) &&
        !view->build.problem.starts_with(problem.substr(0, problem.find(':'))))))
    status.Update(
        co_await ChangeBuild(view, [problem](data::ViewBuild& build) { build.problem = problem; }));
  co_return status;
}

// Progress counts whole tokens, so it goes on after `pause_at` until it has finished one.
base::Task<absl::Status> ViewUpkeep::BuildInterval(data::ViewPtr view,
                                                   sstable::TokenInterval tokens,
                                                   base::Deadline pause_at,
                                                   replica::TokenSet* done) {
  THOLOS_CHECK(view->build.fence_epoch != 0);
  data::ReadCommand command{.table = view->table->id, .range = sstable::RangeOf(tokens)};
  const TakePage enter = std::bind_front(&ViewUpkeep::Enter, this, view);
  do {
    if (deps_.shard.cluster.state.Get()->schema().PeekTable(view->entries->id) == nullptr) break;
    THOLOS_CO_RETURN_IF_ERROR((co_await Step(&command, enter)).status());
    if (!command.after.has_value()) {
      *done = replica::Union(*done, {tokens});
    } else if (command.after->key.token > tokens.first) {
      *done = replica::Union(*done, {{tokens.first, command.after->key.token - 1}});
    }
  } while (command.after.has_value() && (done->empty() || deps_.shard.clock.Now() < pause_at));
  co_return absl::OkStatus();
}

base::Task<absl::Status> ViewUpkeep::Enter(data::ViewPtr view, std::vector<data::Partition> rows) {
  std::vector<data::Mutation> entries;
  co_await base::YieldIfDue();
  THOLOS_CO_RETURN_IF_ERROR(AddFoundEntries(*view, rows, &entries));
  co_await base::YieldIfDue();
  co_return co_await deps_.writer.WriteEntries(std::move(entries), AtAll());
}

base::Task<absl::Status> ViewUpkeep::EnterRows(data::TableId table,
                                               std::vector<data::Partition> rows) {
  const base::Gate::Holder inside = scope_.Enter();
  if (!inside) co_return absl::UnavailableError("the node is stopping");
  const ring::ClusterState::Ptr state = deps_.shard.cluster.state.Get();
  for (const data::ViewPtr& view : state->schema().ViewsOf(table))
    THOLOS_CO_RETURN_IF_ERROR(co_await Enter(view, rows));
  co_return absl::OkStatus();
}

// WithViewsInStep creates the new table in the same schema change.
base::Task<absl::Status> ViewUpkeep::Rebuild(data::TableId entries) {
  const base::Gate::Holder inside = scope_.Enter();
  if (!inside || change_schema_ == nullptr)
    co_return absl::UnavailableError("the node is starting or stopping");
  const auto step = [entries](const data::Schema& schema,
                              int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const auto present = schema.FindTable(entries);
    if (present == nullptr) return schema;
    THOLOS_CHECK(data::IsEntriesName(present->name));
    return schema.WithoutTable(present->keyspace, present->name, now_micros);
  };
  co_return (co_await change_schema_(step, AtAll().deadline)).status();
}

base::Task<absl::Status> ViewUpkeep::ChangeBuild(data::ViewPtr view,
                                                 std::function<void(data::ViewBuild&)> change) {
  const auto step = [id = view->entries->id, change](
                        const data::Schema& schema,
                        int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const auto present = schema.FindTable(id);
    if (present == nullptr) return schema;
    data::ViewBuild build = data::ViewBuildOf(*present);
    if (build.complete) return schema;
    change(build);
    data::TableSchema entries = *present;
    data::SetViewBuild(build, &entries);
    return schema.WithAlteredTable(std::move(entries), now_micros);
  };
  co_return (co_await change_schema_(step, AtAll().deadline)).status();
}

}  // namespace tholos::coordinator
