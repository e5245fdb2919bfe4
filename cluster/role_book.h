// RoleBook: the roles, their grants and the service levels, as one immutable value in the metadata.
//
// A statement turns the book into a list of edits, and one entry of the log applies them all. An edit of one role or grant takes
// logarithmic time, because the next book shares the rest with this one. A resource is named as in system_auth.role_permissions, such as
// "data/ks/t", and cql/auth/permission.h gives the bits of a grant their meaning.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "base/async/owner.h"
#include "base/coding.h"
#include "base/mutex.h"
#include "base/persistent_map.h"
#include "data/schema/schema.h"

namespace tholos::cluster {

// Its tables show the book. Below level 14 they store it.
inline constexpr char kRolesKeyspace[] = "system_auth";

struct ServiceLevel {
  // Of several levels, a role has the greatest of these. The number is in the log.
  enum class Workload : uint8_t { kUnspecified = 0, kInteractive = 1, kBatch = 2 };

  // Takes the stricter value of each option.
  void Merge(const ServiceLevel& other);

  absl::Duration timeout = absl::InfiniteDuration();
  Workload workload = Workload::kUnspecified;
  uint16_t shares = base::WorkOwner::kSharesMax;
};

// An option of a role, and when it was set, in microseconds since 1970. A restore keeps the later of two values.
template <typename Value>
struct Dated {
  Value value = {};
  int64_t micros = 0;
};

struct Role {
  Dated<bool> is_superuser = {};
  Dated<bool> can_login = {};
  Dated<std::string> salted_hash = {};  // empty: it has no password
  // It rises whenever a role of this name gets LOGIN, so that no earlier login becomes valid again.
  int64_t login_granted = 0;
  std::vector<std::string> member_of = {};    // sorted
  std::vector<std::string> datacenters = {};  // none: all
  std::string service_level = {};             // empty: none
  base::PersistentMap<uint32_t> grants = {};  // by resource
};

// It creates or changes a role, and leaves its grants as they are.
struct PutRole {
  std::string name;
  Role role;
};
// The role's members and the grants on it go too.
struct DropRole {
  std::string name;
};
// It replaces what the role has on the resource, and does nothing if there is no such role.
struct SetGrant {
  std::string role;
  std::string resource;
  uint32_t permissions = 0;
};
struct PutLevel {
  std::string name;
  ServiceLevel level;
};
// It also detaches the level from all roles.
struct DropLevel {
  std::string name;
};
// The roles of the stored tables come in several entries. The first empties the book, and the last puts it in force.
struct BeginMove {
  uint64_t id = 0;
};
struct EndMove {};
// The position is in the log: add at the end.
using RoleEdit = std::variant<PutRole, DropRole, SetGrant, PutLevel, DropLevel, BeginMove, EndMove>;
using RoleEdits = std::vector<RoleEdit>;

struct RoleBook {
  using Ptr = std::shared_ptr<const RoleBook>;
  static const Ptr& Empty();

  void Apply(const RoleEdit& edit);
  // Removes the grants on the keyspaces, tables and views that `after` lacks. Returns false if there were none.
  bool ForgetDropped(const data::Schema& before, const data::Schema& after);
  // Returns a time for an option that is set now, which is later than all in the book.
  int64_t NextMicros(int64_t now_micros) const { return std::max(now_micros, latest_micros + 1); }

  uint64_t epoch = 0;   // of its last change
  bool in_log = false;  // Otherwise the stored tables count, if there are any.
  uint64_t move = 0;    // BeginMove::id
  int64_t latest_micros = 0;
  base::PersistentMap<Role> roles;
  base::PersistentMap<ServiceLevel> levels;
};

// The layout is in docs/internals/format-metadata-log.md. What is malformed makes the reader fail.
void PutRoleBook(std::string* out, const RoleBook& book);
RoleBook TakeRoleBook(base::Reader* in);
void PutRoleEdits(std::string* out, std::span<const RoleEdit> edits);
RoleEdits TakeRoleEdits(base::Reader* in);

// The book by which this node decides. Thread-safe.
class RoleBookHolder {
 public:
  // Null: the log has no book in force, and the stored tables have not been read.
  RoleBook::Ptr Get() const;
  // It changes after Get has.
  uint64_t version() const { return version_.load(std::memory_order_acquire); }

  void SetFromLog(RoleBook::Ptr book);
  // It does nothing once the log's book is in force.
  void SetFromTables(RoleBook::Ptr book);

 private:
  mutable base::Mutex mutex_;
  RoleBook::Ptr book_ ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> version_ = 1;
};

}  // namespace tholos::cluster
