// RoleServiceImpl: changes of the roles by way of the metadata log, in the steps of schema_service_impl.h.
#pragma once

#include <string>
#include <vector>

#include "base/async/semaphore.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/seeded_bugs.h"
#include "cluster/follower.h"
#include "cluster/metadata_log.h"
#include "cluster/role_service.h"

namespace tholos::cluster {

class RoleServiceImpl final : public RoleService {
 public:
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    MetadataLog& log;
    Follower& follower;
    const base::SeededBugs& faults;
  };
  // On shard 0.
  explicit RoleServiceImpl(Deps deps);
  // Waits for the changes that are under way.
  base::Task<void> Stop() { co_await gate_.Close(); }

  using Warnings = std::vector<std::string>;
  base::Task<absl::StatusOr<Warnings>> Apply(Change change, base::Deadline deadline) override;
  base::Task<absl::StatusOr<uint32_t>> CatchUp(base::Deadline deadline) override;

 private:
  base::Task<absl::StatusOr<Warnings>> ApplyHere(Change change, base::Deadline deadline);
  // Returns the epoch from which the change, or its absence, holds.
  base::Task<absl::StatusOr<uint64_t>> ChangeLog(Change change, base::Deadline deadline);
  base::Task<absl::StatusOr<uint32_t>> CatchUpHere(base::Deadline deadline);

  const Deps deps_;
  base::Semaphore one_change_{1};
  base::Gate gate_;
};

}  // namespace tholos::cluster
