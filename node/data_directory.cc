#include "node/data_directory.h"

#include <optional>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/fresh_start.h"
#include "cluster/local_node.h"
#include "cluster/new_cluster.h"
#include "coordinator/system_schema.h"
#include "gossip/gossip_state.h"
#include "node/node_options.h"
#include "ring/features.h"

namespace tholos::node {
namespace {

// Writes node.meta in the version of the format level, unless `barred` is that level. It waits if the membership has yet to save the file.
base::Task<absl::Status> BarEarlierReleases(ClusterMember& node, base::FileSystem& fs,
                                            std::string directory, uint32_t* barred) {
  const uint32_t level = node.cluster()->transition().format_level;
  if (level <= *barred) co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(const auto local, co_await cluster::ReadLocalNode(fs, directory));
  if (!local.has_value() || local->generation != node.gossip().own().generation)
    co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(
      co_await cluster::SaveLocalNode(fs, std::move(directory), *local, level));
  *barred = level;
  co_return absl::OkStatus();
}

base::Task<absl::Status> Stamp(ClusterMember& node, const NodeOptions& options,
                               const NodeDeps& deps, cluster::StampLocks& locks) {
  absl::Status stamped =
      co_await cluster::WriteMissingStamps(deps.fs, deps.random, options.data_directory, node.id());
  stamped.Update(co_await locks.Renew(deps.fs, options.data_directory));
  co_return base::Annotated(
      "a directory is not stamped yet, so a start without its disk may go unnoticed", stamped);
}

}  // namespace

base::Task<absl::Status> PrepareDataDirectory(const NodeOptions& options, const NodeDeps& deps,
                                              cluster::StampLocks& locks) {
  const std::string& directory = options.data_directory;
  THOLOS_CO_RETURN_IF_ERROR(co_await locks.Renew(deps.fs, directory));
  THOLOS_CO_RETURN_IF_ERROR(
      co_await cluster::SetAsideIfForked(deps.fs, directory, options.replace));
  THOLOS_CO_ASSIGN_OR_RETURN(const bool is_discarding,
                             co_await cluster::IsBeingDiscarded(deps.fs, directory));
  if (!is_discarding && !options.faults.Has("missing_directory_created"))
    THOLOS_CO_RETURN_IF_ERROR(
        co_await cluster::CheckStamps(deps.fs, deps.random, deps.log, directory));
  THOLOS_CO_RETURN_IF_ERROR(co_await cluster::ConvertCopy(
      deps.fs, deps.log, {directory, options.copy_of, options.cluster_name}));
  if (!options.may_start_fresh) co_return absl::OkStatus();
  co_return co_await cluster::DiscardIfUnneeded(
      {.directory = directory,
       .place = {options.cluster_name, options.datacenter, options.rack},
       .internode = deps.transport.self(),
       .seeds = options.seeds,
       .system_schema = coordinator::WithSystemTables(data::Schema())},
      {deps.random, deps.fs, deps.log, deps.metrics, deps.transport,
       [](const ring::NodeId&) { return std::optional<base::Endpoint>(); },
       [](const ring::NodeId&) { return false; }});
}

base::Task<void> StampNowOrLater(ClusterMember& node, const NodeOptions& options,
                                 const NodeDeps& deps, cluster::StampLocks& locks,
                                 base::JobRunner& jobs) {
  jobs.Start({.name = "node.format_version",
              .period = absl::Seconds(1),
              .at_once = true,
              .retry = absl::Seconds(30)},
             [&, barred = uint32_t{0}](base::Job& job) mutable {
               if (feature::kNodeFile.IsOnAt(barred)) job.Finish();
               return BarEarlierReleases(node, deps.fs, options.data_directory, &barred);
             });
  if ((co_await Stamp(node, options, deps, locks)).ok()) co_return;
  jobs.Start({.name = "node.directory_stamps",
              .period = absl::Seconds(1),
              .until_ok = true,
              .retry = absl::Seconds(30)},
             [&] { return Stamp(node, options, deps, locks); });
}

}  // namespace tholos::node
