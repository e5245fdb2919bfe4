#include "cql/auth/needs.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/cord.h"
#include "base/errors.h"

namespace tholos::cql::auth {
namespace {

constexpr char kLoginEndedPayload[] = "tholos/login-ended";

}  // namespace

bool IsKeyspaceOfNodes(std::string_view keyspace) {
  constexpr std::string_view kAll[] = {
      "system",       "system_schema",      "system_auth",  "system_traces",
      "system_local", "system_distributed", "system_views", "system_virtual_schema"};
  return std::ranges::find(kAll, keyspace) != std::end(kAll);
}

Need::Need(Permission permission, const Resource& resource)
    : permission(permission), resource(resource.Shown()) {
  for (std::optional<Resource> at = resource; at; at = at->Parent()) {
    const bool all = at->kind == Resource::Kind::kAllKeyspaces;
    if (all && IsKeyspaceOfNodes(resource.keyspace)) break;
    granted_on.push_back(at->Stored());
  }
}

absl::Status Unauthorized(std::string_view message) {
  return base::MakeRequestError({.kind = base::RequestErrorKind::kUnauthorized}, message);
}

absl::Status LoginEnded(std::string_view message) {
  absl::Status status = Unauthorized(message);
  status.SetPayload(kLoginEndedPayload, absl::Cord());
  return status;
}

bool IsLoginEnded(const absl::Status& status) {
  return status.GetPayload(kLoginEndedPayload).has_value();
}

Needs To(Permission permission, const Resource& resource) {
  Needs needs;
  needs.all.emplace_back(permission, resource);
  return needs;
}

Needs OfDuty(Duty duty) {
  return {.superusers_only = duty == Duty::kMonitor    ? "This needs the role tholos_monitor"
                             : duty == Duty::kOperator ? "This needs the role tholos_operator"
                                                       : "Only superusers may ask this of a node",
          .duty = duty};
}

Needs ToRead(const std::string& keyspace, const std::string& table) {
  return To(Permission::kSelect, Resource::Table(keyspace, table));
}

Needs ToWrite(const std::string& keyspace, const std::string& table, bool reads) {
  Needs needs = To(Permission::kModify, Resource::Table(keyspace, table));
  if (reads) needs.all.emplace_back(Permission::kSelect, Resource::Table(keyspace, table));
  return needs;
}

}  // namespace tholos::cql::auth
