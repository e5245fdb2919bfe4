#include "cql/auth/permission.h"

#include <algorithm>
#include <iterator>

#include "base/strings.h"

namespace tholos::cql::auth {
namespace {

constexpr std::string_view kNames[] = {"CREATE", "ALTER",        "DROP",     "SELECT",
                                       "MODIFY", "AUTHORIZE",    "DESCRIBE", "EXECUTE",
                                       "UNMASK", "SELECT_MASKED"};
static_assert(std::size(kNames) == kPermissionCount);

}  // namespace

std::string_view PermissionName(Permission permission) {
  return kNames[static_cast<size_t>(permission)];
}

std::optional<Permission> PermissionFromName(std::string_view name) {
  const auto* found = std::ranges::find(kNames, name);
  if (found == std::end(kNames)) return std::nullopt;
  return static_cast<Permission>(found - std::begin(kNames));
}

std::vector<Permission> PermissionSet::List() const {
  std::vector<Permission> all;
  for (int i = 0; i < kPermissionCount; ++i) {
    if (Has(static_cast<Permission>(i))) all.push_back(static_cast<Permission>(i));
  }
  return all;
}

std::string PermissionSet::Shown() const {
  std::string shown;
  for (const Permission permission : List())
    base::StrAppend(&shown, shown.empty() ? "" : ", ", PermissionName(permission));
  return shown;
}

std::string Resource::Stored() const {
  switch (kind) {
    case Kind::kAllKeyspaces:
      return "data";
    case Kind::kKeyspace:
      return base::StrCat("data/", keyspace);
    case Kind::kAllTables:
      return base::StrCat("data/", keyspace, "/*");
    case Kind::kTable:
      return base::StrCat("data/", keyspace, "/", name);
    case Kind::kAllRoles:
      return "roles";
    case Kind::kRole:
      return base::StrCat("roles/", name);
    case Kind::kAllFunctions:
      return "functions";
    case Kind::kFunctions:
      return base::StrCat("functions/", keyspace);
  }
  return "";
}

std::string Resource::Shown() const {
  switch (kind) {
    case Kind::kAllKeyspaces:
      return "<all keyspaces>";
    case Kind::kKeyspace:
      return base::StrCat("<keyspace ", keyspace, ">");
    case Kind::kAllTables:
      return base::StrCat("<all tables in ", keyspace, ">");
    case Kind::kTable:
      return base::StrCat("<table ", keyspace, ".", name, ">");
    case Kind::kAllRoles:
      return "<all roles>";
    case Kind::kRole:
      return base::StrCat("<role ", name, ">");
    case Kind::kAllFunctions:
      return "<all functions>";
    case Kind::kFunctions:
      return base::StrCat("<all functions in ", keyspace, ">");
  }
  return "";
}

// Names of keyspaces and tables have no slash; those of roles may.
std::optional<Resource> Resource::FromStored(std::string_view stored) {
  const size_t slash = stored.find('/');
  const std::string_view root = stored.substr(0, slash);
  const std::string rest(slash == std::string_view::npos ? "" : stored.substr(slash + 1));
  const bool whole = slash == std::string_view::npos;
  if (root == "roles") return whole ? AllRoles() : Role(rest);
  const size_t second = rest.find('/');
  if (root == "functions" && second == std::string::npos) {
    return whole ? AllFunctions() : Functions(rest);
  }
  if (root != "data") return std::nullopt;
  if (whole) return AllKeyspaces();
  if (second == std::string::npos) return Keyspace(rest);
  const std::string table = rest.substr(second + 1);
  if (table == "*") return AllTables(rest.substr(0, second));
  return Table(rest.substr(0, second), table);
}

std::optional<Resource> Resource::Parent() const {
  switch (kind) {
    case Kind::kKeyspace:
      return AllKeyspaces();
    case Kind::kAllTables:
      return Keyspace(keyspace);
    case Kind::kTable:
      return AllTables(keyspace);
    case Kind::kRole:
      return AllRoles();
    case Kind::kFunctions:
      return AllFunctions();
    case Kind::kAllKeyspaces:
    case Kind::kAllRoles:
    case Kind::kAllFunctions:
      break;
  }
  return std::nullopt;
}

PermissionSet Resource::Applicable() const {
  using enum Permission;
  constexpr PermissionSet kOfTable = {kAlter,     kDrop,   kSelect,      kModify,
                                      kAuthorize, kUnmask, kSelectMasked};
  switch (kind) {
    case Kind::kAllKeyspaces:
    case Kind::kKeyspace:
    case Kind::kAllTables:
      return kOfTable | PermissionSet{kCreate};
    case Kind::kTable:
      return kOfTable;
    case Kind::kAllRoles:
      return {kCreate, kAlter, kDrop, kAuthorize, kDescribe};
    case Kind::kRole:
      return {kAlter, kDrop, kAuthorize, kDescribe};
    case Kind::kAllFunctions:
    case Kind::kFunctions:
      return {kCreate, kAlter, kDrop, kAuthorize, kExecute};
  }
  return {};
}

}  // namespace tholos::cql::auth
