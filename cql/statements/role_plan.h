// RolePlan: a statement that changes roles, grants or service levels, as one entry of the metadata log.
#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "cql/auth/roles.h"
#include "cql/plan.h"

namespace tholos::cql {

class RolePlan : public Plan {
 public:
  base::Task<absl::Status> Execute(Request& request) const override { return Change(request, ""); }
  std::string_view kind() const override { return kind_; }
  const auth::Needs& needs() const override { return needs_; }

 protected:
  struct Step {
    const auth::RoleBook& book;
    const data::Schema& schema;
    int64_t micros = 0;  // for the options that it sets
    const Request& request;
    const std::string& salted_hash;  // of the statement's password
    std::vector<std::string>& warnings;
  };

  RolePlan(std::string_view kind, auth::Needs needs) : kind_(kind), needs_(std::move(needs)) {}

  // It is pure, but for its warnings, and may run several times on another thread.
  virtual absl::StatusOr<cluster::RoleEdits> EditsOf(const Step& step) const = 0;

  base::Task<absl::Status> Change(Request& request, std::string salted_hash) const {
    std::vector<std::string> warnings;
    const auto change = [&](const auth::RoleBook& book, const data::Schema& schema, int64_t now) {
      warnings.clear();
      return EditsOf({book, schema, book.NextMicros(now), request, salted_hash, warnings});
    };
    THOLOS_CO_ASSIGN_OR_RETURN(request.result.warnings,
                               co_await request.services->roles->ApplyAs(
                                   request.who, needs_, change, request.routing.deadline));
    std::ranges::move(warnings, std::back_inserter(request.result.warnings));
    co_return absl::OkStatus();
  }

 private:
  const std::string_view kind_;
  const auth::Needs needs_;
};

// kInvalid if the role is a built-in one, which can only be granted and revoked.
inline absl::Status CheckNotBuiltIn(const auth::RoleBook& book, const std::string& role) {
  if (!auth::IsBuiltInRole(book, role)) return absl::OkStatus();
  return base::InvalidRequest(role + " is a built-in role. It can only be granted and revoked");
}

}  // namespace tholos::cql
