// Changes of the roles, in one order for all nodes. Usable from every shard.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/time.h"
#include "cluster/role_book.h"

namespace tholos::cluster {

class RoleService {
 public:
  virtual ~RoleService() = default;

  // A pure step from the log's newest book and schema. It may run more than once, on another thread, and its errors are returned as
  // they are. An error or an empty list counts only once the log has confirmed that the book was current.
  using Change = std::function<absl::StatusOr<RoleEdits>(const RoleBook&, const data::Schema&,
                                                         int64_t now_micros)>;
  // The outcomes are those of SchemaService::Apply: after OK, every live node decides by the new book.
  virtual base::Task<absl::StatusOr<std::vector<std::string>>> Apply(Change change,
                                                                     base::Deadline deadline) = 0;
  // Returns the format level, once this node has all that the log had committed.
  virtual base::Task<absl::StatusOr<uint32_t>> CatchUp(base::Deadline deadline) = 0;

  // A book is here as soon as this node's log has it, and so before the schema of the same entry is in force.
  RoleBookHolder& holder() { return holder_; }

 private:
  RoleBookHolder holder_;
};

}  // namespace tholos::cluster
