#include "coordinator/views/upkeep.h"

#include <algorithm>

#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/requests.h"

namespace tholos::coordinator {

void ViewUpkeep::Start(ChangeSchemaFunction change_schema) {
  change_schema_ = std::move(change_schema);
  const base::WorkOwner owner = base::WorkOwner::Maintenance();
  jobs_.Start({.name = "views.build",
               .is_bulk = true,
               .at_once = true,
               .trigger = &changed_,
               .owner = owner},
              &ViewUpkeep::RunBuilds, this);
  jobs_.Start({.name = "views.sweep", .is_bulk = true, .period = absl::Minutes(10), .owner = owner},
              &ViewUpkeep::RunSweeps, this);
}

RequestOptions ViewUpkeep::At(ConsistencyLevel level) const {
  return {.consistency = level,
          .deadline = deps_.shard.clock.Now() + absl::Seconds(10),
          .background = true,
          .repair = true};
}

// The repair leaves none of these replicas with an older value, which a read at ONE could return without an entry.
base::Task<absl::StatusOr<bool>> ViewUpkeep::Step(data::ReadCommand* command,
                                                  ConsistencyLevel level, const TakePage& take) {
  if (jobs_.stopping()) co_return Stopping();
  THOLOS_CO_RETURN_IF_ERROR(deps_.coordinator.CheckClock());
  command->now_seconds = deps_.cleaner.NowSeconds();
  THOLOS_CO_ASSIGN_OR_RETURN(ReadPage page, co_await deps_.coordinator.Read(*command, At(level)));
  page.room = nullptr;
  CutAtKeyBytes(&page.partitions, &page.next);
  THOLOS_CO_RETURN_IF_ERROR(co_await take(std::move(page.partitions)));
  command->after = std::move(page.next);
  co_return command->after.has_value();
}

absl::Status ViewUpkeep::AddFoundEntries(const data::View& view,
                                         const std::vector<data::Partition>& rows,
                                         EntryTime::Source source,
                                         std::vector<data::Mutation>* out) const {
  absl::Status status;
  for (const data::Partition& partition : rows) {
    const absl::Status added =
        AddEntries(view, partition, {PresentTime(deps_.shard.time) / 1'000'000, source}, out);
    if (!added.ok())
      status = base::InvalidRequest(base::StrCat(added.message(), "; change the row in ",
                                                 view.table->QualifiedName(), " at token ",
                                                 partition.key.token));
  }
  return status;
}

ViewUpkeep::Crew ViewUpkeep::CrewOf(const data::View& view) const {
  ClusterView& cluster = deps_.shard.cluster;
  const ring::ClusterState& state = *cluster.state.Get();
  Crew crew{.sites = SitesOf(state, view.table->keyspace)};
  const auto self = state.nodes().find(cluster.self);
  if (self == state.nodes().end() || self->second.status != ring::NodeStatus::kNormal) return crew;
  if (!crew.sites[0].empty()) crew.site = self->second.datacenter;
  if (std::ranges::count(crew.sites, crew.site) == 0) return crew;
  for (const auto& [id, node] : state.nodes()) {
    if (node.status != ring::NodeStatus::kNormal ||
        (!crew.site.empty() && node.datacenter != crew.site))
      continue;
    if (id == cluster.self) crew.rank = crew.size;
    const bool alive = id == cluster.self || cluster.liveness.IsAlive(id);
    crew.is_whole &= alive;
    if (alive) ++crew.size;
  }
  return crew;
}

std::vector<data::ViewPtr> ViewUpkeep::Views(ViewFilter filter) const {
  std::vector<data::ViewPtr> views;
  for (const auto& [id, view] : deps_.shard.cluster.state.Get()->schema().views())
    if (filter(*view)) views.push_back(view);
  return views;
}

absl::Status ViewUpkeep::About(const data::View& view, const absl::Status& status) const {
  const bool exists =
      deps_.shard.cluster.state.Get()->schema().PeekTable(view.entries->id) != nullptr;
  return exists ? base::Annotated(view.shown->QualifiedName(), status) : absl::OkStatus();
}

}  // namespace tholos::coordinator
