// What a role can be allowed to do, and with what: the vocabulary of GRANT.
//
//   resource                        stored as         permissions
//   ALL KEYSPACES                   data              CREATE ALTER DROP SELECT MODIFY AUTHORIZE
//   └ KEYSPACE ks                   data/ks             UNMASK SELECT_MASKED
//     └ ALL TABLES IN KEYSPACE ks   data/ks/*         the same
//       └ TABLE ks.t                data/ks/t         the same without CREATE
//   ALL ROLES                       roles             CREATE ALTER DROP AUTHORIZE DESCRIBE
//   └ ROLE r                        roles/r           ALTER DROP AUTHORIZE DESCRIBE
//   ALL FUNCTIONS                   functions         CREATE ALTER DROP AUTHORIZE EXECUTE
//   └ ALL FUNCTIONS IN KEYSPACE ks  functions/ks      the same
//
// What is allowed with a resource is allowed with all below it. Names and forms are Cassandra's.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tholos::cql::auth {

// In the order in which lists show them. The number is in the metadata log: add at the end.
enum class Permission : uint8_t {
  kCreate,
  kAlter,
  kDrop,
  kSelect,
  kModify,
  kAuthorize,
  kDescribe,
  kExecute,
  kUnmask,  // these two are kept for tools: no column is masked
  kSelectMasked,
};
inline constexpr int kPermissionCount = 10;

std::string_view PermissionName(Permission permission);  // "SELECT"
std::optional<Permission> PermissionFromName(std::string_view name);

class PermissionSet {
 public:
  constexpr PermissionSet() = default;
  constexpr PermissionSet(std::initializer_list<Permission> all) {
    for (const Permission permission : all) Add(permission);
  }
  static constexpr PermissionSet All() { return PermissionSet((1u << kPermissionCount) - 1); }
  // The metadata log has these bits.
  static constexpr PermissionSet OfBits(uint32_t bits) { return PermissionSet(bits) & All(); }
  constexpr uint32_t bits() const { return bits_; }

  constexpr void Add(Permission permission) { bits_ |= Bit(permission); }
  constexpr bool Has(Permission permission) const { return (bits_ & Bit(permission)) != 0; }
  constexpr bool empty() const { return bits_ == 0; }
  std::vector<Permission> List() const;
  std::string Shown() const;  // "SELECT, MODIFY"

  friend constexpr PermissionSet operator&(PermissionSet a, PermissionSet b) {
    return PermissionSet(a.bits_ & b.bits_);
  }
  friend constexpr PermissionSet operator|(PermissionSet a, PermissionSet b) {
    return PermissionSet(a.bits_ | b.bits_);
  }
  friend constexpr PermissionSet operator-(PermissionSet a, PermissionSet b) {
    return PermissionSet(a.bits_ & ~b.bits_);
  }
  friend bool operator==(PermissionSet, PermissionSet) = default;

 private:
  explicit constexpr PermissionSet(uint32_t bits) : bits_(bits) {}
  static constexpr uint32_t Bit(Permission permission) {
    return 1u << static_cast<uint32_t>(permission);
  }
  uint32_t bits_ = 0;
};

struct Resource {
  enum class Kind : uint8_t {
    kAllKeyspaces,
    kKeyspace,
    kAllTables,  // of a keyspace
    kTable,
    kAllRoles,
    kRole,
    kAllFunctions,
    kFunctions,  // of a keyspace
  };

  static Resource AllKeyspaces() { return {Kind::kAllKeyspaces, "", ""}; }
  static Resource Keyspace(std::string name) { return {Kind::kKeyspace, std::move(name), ""}; }
  static Resource AllTables(std::string name) { return {Kind::kAllTables, std::move(name), ""}; }
  static Resource Table(std::string keyspace, std::string name) {
    return {Kind::kTable, std::move(keyspace), std::move(name)};
  }
  static Resource AllRoles() { return {Kind::kAllRoles, "", ""}; }
  static Resource Role(std::string name) { return {Kind::kRole, "", std::move(name)}; }
  static Resource AllFunctions() { return {Kind::kAllFunctions, "", ""}; }
  static Resource Functions(std::string name) { return {Kind::kFunctions, std::move(name), ""}; }

  std::string Stored() const;  // "data/ks/t"
  std::string Shown() const;   // "<table ks.t>"
  // Nothing, if it is none that is known here: a function, an MBean.
  static std::optional<Resource> FromStored(std::string_view stored);
  std::optional<Resource> Parent() const;
  // What can be granted on it.
  PermissionSet Applicable() const;

  friend bool operator==(const Resource&, const Resource&) = default;

  Kind kind = Kind::kAllKeyspaces;
  std::string keyspace;
  std::string name;  // of a table or role
};

}  // namespace tholos::cql::auth
