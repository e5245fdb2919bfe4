// What every role may do, as this node knows it, and the decision about every statement.
//
//   statement ──analysis──> Plan::needs() ──┐
//   client ──connection──> Identity ────────┴─> Check ──> it runs, or kUnauthorized
//
// A role has its own permissions and those of all roles that it is a member of. Each shard remembers
// the rights of the roles that ask it, and reads them again (role_store.h) when they are a second old:
// one request does so, the others go on by what is known, for another second at most. So a change holds
// at once on the node that made it, and within two seconds on all others, for open connections
// too. While the tables cannot be read, what is known stays in force.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/random.h"
#include "cql/auth/needs.h"
#include "cql/auth/role_store.h"
#include "cql/auth/service_levels.h"
#include "ring/cluster_state.h"

namespace tholos::cql::auth {

// A role that does not exist has no rights.
struct Rights {
  using Ptr = std::shared_ptr<const Rights>;

  bool exists = false;
  bool can_login = false;
  int64_t login_granted = 0;  // as in Identity
  bool is_superuser = false;
  absl::flat_hash_set<std::string> roles;                       // itself and what it is a member of
  absl::flat_hash_map<std::string, PermissionSet> permissions;  // by Resource::Stored
  std::vector<std::string> datacenters;                         // none: all
  ServiceLevel level = {};  // merged from those of all its roles

  bool Allows(const Need& need) const;
};

// Usable from every shard, by tasks of a shard.
class Roles {
 public:
  // All outlive it.
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    base::Random& random;
    const ring::ClusterStateHolder& state;
    QueryProcessor& queries;
    ring::NodeId local_node;
    bool enforced = false;  // else everybody may do everything
  };
  explicit Roles(Deps deps);

  // kUnauthorized says what is missing. A login that has ended is refused even if permissions are not enforced.
  // `who` and `needs` outlive the task.
  base::Task<absl::Status> Check(const Identity& who, const Needs& needs, base::Deadline deadline);
  // Whether the role exists, also where permissions are not enforced. kUnauthorized if not.
  base::Task<absl::Status> CheckLogin(Identity who, base::Deadline deadline);
  bool enforced() const { return deps_.enforced; }

  // Whether `who` sees what others may do: superusers, and who has DESCRIBE on all roles.
  base::Task<absl::StatusOr<bool>> SeesAll(Identity who, base::Deadline deadline);
  base::Task<absl::StatusOr<Rights::Ptr>> RightsOf(std::string role, base::Deadline deadline);
  // What this shard has read last, however long ago, or null. It is valid until the caller waits.
  const Rights* LastKnown(const std::string& role) const;
  // As they are stored in this datacenter now.
  base::Task<absl::StatusOr<Rights::Ptr>> ReadRights(std::string role, base::Deadline deadline);

  // After every change of roles or permissions.
  void Forget() { changes_.fetch_add(1, std::memory_order_release); }
  // Who makes something may do everything with it; what is dropped takes the permissions on it along.
  base::Task<absl::Status> Made(Identity who, std::vector<Resource> made, base::Deadline deadline);
  base::Task<absl::Status> Dropped(std::vector<Resource> dropped, base::Deadline deadline);

  // What is stored of a password; on a background loop. kOverloaded: too many are changed at once.
  base::Task<absl::StatusOr<std::string>> Hash(std::string password);
  RoleStore& store() { return store_; }

 private:
  struct Known {
    Rights::Ptr rights;
    base::MonotonicTime read;
    uint64_t changes = 0;  // as it was read after so many
    std::shared_ptr<base::Event> reading;
  };
  using Shard = absl::flat_hash_map<std::string, Known>;

  // Null: they have to be read.
  Rights::Ptr Remembered(const std::string& role);
  // Remembers the login as valid if nothing is known of its role. REQUIRES: permissions are not enforced.
  void AssumeLogin(const Identity& who);
  base::Task<absl::Status> CheckAfterReading(const Identity& who, const Needs& needs,
                                             base::Deadline deadline);
  // The rights of the role that `who` has logged in as, or LoginEnded.
  base::Task<absl::StatusOr<Rights::Ptr>> RightsOfLogin(const Identity& who,
                                                        base::Deadline deadline);
  absl::Status Decide(const Identity& who, const Rights& rights, const Needs& needs) const;

  const Deps deps_;
  RoleStore store_;
  RoleStore local_store_{deps_.queries, coordinator::ConsistencyLevel::kLocalQuorum};
  std::atomic<uint64_t> changes_ = 0;
  std::atomic<int> hashing_ = 0;
  std::vector<Shard> shards_;
};

}  // namespace tholos::cql::auth
