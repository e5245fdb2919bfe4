// Service levels, as in ScyllaDB. The first one creates their tables, which are read and written like those of role_store.h:
//
//   system_auth.service_levels        service_level, timeout, workload_type, shares
//              .role_service_levels   role, service_level
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cql/auth/role_store.h"
#include "data/schema/schema.h"

namespace tholos::cql::auth {

struct ServiceLevel {
  // Of several levels, a role has the greatest of these.
  enum class Workload : uint8_t { kUnspecified, kInteractive, kBatch };

  // From the columns in the order above. A value that a statement could not have set counts as null.
  static ServiceLevel FromRow(const std::vector<data::Value>& row);
  std::vector<data::Value> ToRow() const;
  // Takes the stricter value of each option.
  void Merge(const ServiceLevel& other);

  std::string name = {};
  absl::Duration timeout = absl::InfiniteDuration();
  Workload workload = Workload::kUnspecified;
  uint16_t shares = base::WorkOwner::kSharesMax;
};

// For one statement, which ends at `deadline`.
class ServiceLevelStore {
 public:
  static constexpr char kColumns[] = "service_level, timeout, workload_type, shares";
  using Attachments = std::map<std::string, std::string>;  // by role

  ServiceLevelStore(RoleStore& roles, const data::Schema& schema, base::Deadline deadline)
      : roles_(roles),
        has_tables_(schema.FindTable("system_auth", "role_service_levels") != nullptr),
        deadline_(deadline) {}

  base::Task<absl::Status> MakeTables();
  // That of the name, or all by name.
  base::Task<absl::StatusOr<std::vector<ServiceLevel>>> Levels(std::optional<std::string> name);
  // That of the role, or all.
  base::Task<absl::StatusOr<Attachments>> Attached(std::optional<std::string> role);
  // The level that is attached to the role itself, or one without a name that sets nothing.
  base::Task<absl::StatusOr<ServiceLevel>> LevelOf(std::string role);

  // Writes only these columns, so that concurrent changes of others stay.
  base::Task<absl::Status> Set(std::string name, std::map<std::string, data::Value> options);
  // Also detaches it from all roles.
  base::Task<absl::Status> Drop(std::string name);
  base::Task<absl::Status> Attach(std::string role, std::string name);
  base::Task<absl::Status> Detach(std::string role);

 private:
  base::Task<absl::StatusOr<RoleStore::Rows>> Select(std::string query, std::string key_column,
                                                     std::optional<std::string> key);

  RoleStore& roles_;
  bool has_tables_;
  const base::Deadline deadline_;
};

}  // namespace tholos::cql::auth
