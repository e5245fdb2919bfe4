// Changes of the schema, in one order for all nodes.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/time.h"
#include "cluster/role_book.h"
#include "data/schema/schema.h"

namespace tholos::cluster {

class SchemaService {
 public:
  virtual ~SchemaService() = default;

  // A pure step from the current schema to the next; may run more than once. Its errors are
  // returned as they are.
  using Change =
      std::function<absl::StatusOr<data::Schema>(const data::Schema&, int64_t now_micros)>;

  // OK: the change is in the log, and in force on every node that is alive. The strings are for the
  // client: what may go wrong although it is done. kTimeout: it is in the log, and not known to be in
  // force everywhere. kUnavailable: it was not made. From any shard.
  base::Task<absl::StatusOr<std::vector<std::string>>> Apply(Change change,
                                                             base::Deadline deadline) {
    return ApplyWithGrants(std::move(change), {}, deadline);
  }
  // If the schema changes and the log has the roles, the same entry makes these edits of them.
  virtual base::Task<absl::StatusOr<std::vector<std::string>>> ApplyWithGrants(
      Change change, RoleEdits grants, base::Deadline deadline) = 0;
};

}  // namespace tholos::cluster
