// A schema change, as a plan: a pure step from one schema to the next, for the schema service.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/plan.h"
#include "cql/position.h"
#include "data/schema/schema.h"

namespace tholos::cql {

// The answer is a VoidResult if nothing changed.
class SchemaPlan final : public Plan {
 public:
  struct Spec {
    std::string_view kind;
    SchemaChangeResult result;
    // The next schema; the given one, if nothing changes. The change may run more than once, on any
    // thread.
    std::function<absl::StatusOr<data::Schema>(const data::Schema&, int64_t now_micros)> change;
    // Whether there is nothing to do: IF [NOT] EXISTS.
    std::function<bool(const data::Schema&)> already_done;
    // The client gets these warnings only if the change was made, or if it is an ALTER.
    std::vector<std::string> warnings = {};
    // If set, it runs first, and its error refuses the change.
    std::function<base::Task<absl::Status>(Request&)> check = nullptr;
  };
  SchemaPlan(auth::Needs needs, Spec spec) : needs_(std::move(needs)), spec_(std::move(spec)) {}

  base::Task<absl::Status> Execute(Request& request) const override;
  std::string_view kind() const override { return spec_.kind; }
  const auth::Needs& needs() const override { return needs_; }

 private:
  const auth::Needs needs_;
  Spec spec_;
};

// What is wrong with a name (data/schema/validate.h), with its place.
absl::Status CheckedName(const absl::Status& name, Position position);

}  // namespace tholos::cql
