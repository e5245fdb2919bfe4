#include "coordinator/views/upkeep.h"

#include <algorithm>

#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/requests.h"

namespace tholos::coordinator {

void ViewUpkeep::Start(ChangeSchemaFunction change_schema) {
  change_schema_ = std::move(change_schema);
  const base::OwnerScope scope(base::WorkOwner::Maintenance());
  scope_.Spawn(RunBuilds());
  scope_.Spawn(RunSweeps());
}

base::Task<void> ViewUpkeep::Stop() {
  stopping_.Set();
  changed_.Set();
  co_await scope_.Stop();
}

RequestOptions ViewUpkeep::AtAll() const {
  return {.consistency = ConsistencyLevel::kAll,
          .deadline = deps_.shard.clock.Now() + absl::Seconds(10),
          .background = true,
          .repair = true};
}

// The repair leaves no replica with an older value, which a read at ONE could return without an entry.
base::Task<absl::StatusOr<bool>> ViewUpkeep::Step(data::ReadCommand* command,
                                                  const TakePage& take) {
  if (stopping_.is_set()) co_return Stopping();
  THOLOS_CO_RETURN_IF_ERROR(deps_.coordinator.CheckClock());
  command->row_limit = 1024;
  command->now_seconds = deps_.cleaner.NowSeconds();
  THOLOS_CO_ASSIGN_OR_RETURN(ReadPage page, co_await deps_.coordinator.Read(*command, AtAll()));
  page.room = nullptr;
  CutAtKeyBytes(&page.partitions, &page.next);
  THOLOS_CO_RETURN_IF_ERROR(co_await take(std::move(page.partitions)));
  command->after = std::move(page.next);
  co_return command->after.has_value();
}

absl::Status ViewUpkeep::AddFoundEntries(const data::View& view,
                                         const std::vector<data::Partition>& rows,
                                         std::vector<data::Mutation>* out) const {
  absl::Status status;
  for (const data::Partition& partition : rows) {
    const absl::Status added = AddEntries(
        view, partition, {PresentTime(deps_.shard.time) / 1'000'000, /*of_new_write=*/false}, out);
    if (!added.ok())
      status = base::InvalidRequest(base::StrCat(added.message(), "; change the row in ",
                                                 view.table->QualifiedName(), " at token ",
                                                 partition.key.token));
  }
  return status;
}

std::pair<uint32_t, uint32_t> ViewUpkeep::Rank() const {
  ClusterView& cluster = deps_.shard.cluster;
  std::vector<ring::NodeId> live;
  for (const auto& [id, node] : cluster.state.Get()->nodes())
    if (node.status == ring::NodeStatus::kNormal &&
        (id == cluster.self || cluster.liveness.IsAlive(id)))
      live.push_back(id);
  return {std::ranges::find(live, cluster.self) - live.begin(), live.size()};
}

std::vector<data::ViewPtr> ViewUpkeep::Views(bool complete) const {
  std::vector<data::ViewPtr> views;
  for (const auto& [id, view] : deps_.shard.cluster.state.Get()->schema().views())
    if (view->build.complete == complete) views.push_back(view);
  return views;
}

base::Task<bool> ViewUpkeep::AwaitViews(bool complete, absl::Duration pause) {
  while (Views(complete).empty() && !stopping_.is_set()) co_await changed_.Wait();
  co_return co_await Sleep(pause);
}

base::Task<bool> ViewUpkeep::Sleep(absl::Duration time) {
  co_return !co_await stopping_.WaitUntil(deps_.shard.clock.Now() + time);
}

void ViewUpkeep::Report(const data::View& view, std::string_view work, const absl::Status& status) {
  const data::Schema& schema = deps_.shard.cluster.state.Get()->schema();
  std::erase_if(failing_,
                [&schema](const auto& each) { return schema.PeekTable(each.first) == nullptr; });
  if (stopping_.is_set() || schema.PeekTable(view.entries->id) == nullptr) return;
  if (!std::exchange(failing_[view.entries->id], !status.ok()) && !status.ok())
    deps_.shard.slow.log.Warning("views",
                                 base::StrCat("the ", work, " of ", view.shown->QualifiedName(),
                                              " will be tried again: ", status.message()));
}

}  // namespace tholos::coordinator
