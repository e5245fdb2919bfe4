// Roles: the decision about every statement, and the way to change roles.
//
//   statement ──analysis──> Plan::needs() ──┐
//   client ──connection──> Identity ────────┴─> Check ──> it runs, or kUnauthorized
//
// Every node decides by its own copy of the book of roles (cluster/role_book.h), which the metadata log keeps current. Below
// level 14 the book comes from stored tables instead (role_tables.h), which node/role_upkeep.h reads every second.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/random.h"
#include "cluster/role_service.h"
#include "cql/auth/rights.h"
#include "ring/cluster_state.h"

namespace tholos::cql {
class QueryProcessor;
}

namespace tholos::cql::auth {

// Usable from every shard, by tasks of a shard.
class Roles {
 public:
  // All outlive it.
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    base::Random& random;
    const ring::ClusterStateHolder& state;
    cluster::RoleService& log;
    QueryProcessor& queries;
    ring::NodeId local_node;
    bool enforced = false;  // Otherwise every role may do everything.
  };
  explicit Roles(Deps deps);

  bool enforced() const { return deps_.enforced; }
  // kUnauthorized says what is missing. A login that has ended is refused even if permissions are not enforced.
  absl::Status Check(const Identity& who, const Needs& needs);
  // Whether a client without a login is admitted, as the role `anonymous`. An old disk may still have that role, so the first success
  // since the start needs a majority of the metadata log. kUnauthorized: it is not.
  base::Task<absl::Status> AdmitAnonymous(base::Deadline deadline);
  // It is valid until the next call of this object, or until the caller waits. Null: the stored tables have not been read.
  const Rights* RightsOf(const std::string& role);

  // The book that Check uses, or null.
  RoleBook::Ptr book() { return Here().book; }
  // The same, but stored tables are read again.
  base::Task<absl::StatusOr<RoleBook::Ptr>> Newest();
  // Waits until the stored tables have been read once more, unless the log has the roles.
  base::Task<void> AwaitNextRead(base::Deadline deadline);
  cluster::RoleService& log() { return deps_.log; }

  using Change = cluster::RoleService::Change;
  // Returns warnings for the client. The outcomes are those of cluster::RoleService::Apply.
  base::Task<absl::StatusOr<std::vector<std::string>>> Apply(Change change,
                                                             base::Deadline deadline);
  // The same, if `who` has what it needs by the very book that is changed. `who` and `needs` outlive the task.
  base::Task<absl::StatusOr<std::vector<std::string>>> ApplyAs(const Identity& who,
                                                               const Needs& needs, Change change,
                                                               base::Deadline deadline);
  // What gives a role all permissions on something that it creates.
  cluster::RoleEdits GrantsOfCreator(const Identity& who, const std::vector<Resource>& made) const;

  // What is stored of a password; on a background loop. kOverloaded: too many are changed at once.
  base::Task<absl::StatusOr<std::string>> Hash(std::string password);

 private:
  struct Shard {
    uint64_t version = 0;  // of the holder
    RoleBook::Ptr book;
    absl::flat_hash_map<std::string, Rights> rights;  // by that book
  };

  Shard& Here();
  bool HasStoredTables() const;
  absl::Status CheckDatacenter(const Rights& rights) const;
  base::Task<absl::StatusOr<std::vector<std::string>>> ApplyToTables(Change change,
                                                                     base::Deadline deadline);

  const Deps deps_;
  std::atomic<bool> has_caught_up_ = false;
  std::atomic<int> hashing_ = 0;
  std::vector<Shard> shards_;
};

// The error while Roles::book is null.
absl::Status RolesNotReadYet();

}  // namespace tholos::cql::auth
