#include <utility>

#include "cql/statement_parser.h"
#include "cql/text.h"

namespace tholos::cql {

using ResourceKind = auth::Resource::Kind;

bool StatementParser::AtRoleName(size_t ahead) const {
  return AtName(ahead) || At(TokenKind::kString, ahead) || At(TokenKind::kDollarString, ahead);
}

// A name, or a string, whose letters keep their case.
bool StatementParser::RoleName(Identifier* out) {
  if (AtName() || !AtRoleName()) return Name("a role name", out);
  out->position = position();
  out->name = StringOf(Take());
  return !out->name.empty() || Contradicts(out->position, "Role name can't be an empty string");
}

// In USER statements the letters of a name keep their case even without quotes.
bool StatementParser::UserName(Identifier* out) {
  const bool plain = At(TokenKind::kWord) && AtName();
  const std::string text(Peek().text);
  if (!RoleName(out)) return false;
  if (plain) out->name = text;
  return true;
}

// ---- CREATE, ALTER and DROP ----

bool StatementParser::CreateRole(bool user, CreateRoleStatement* out) {
  if (!IfNotExists(&out->if_not_exists)) return false;
  if (!user) return RoleName(&out->role) && RoleOptionList(&out->options);
  if (!UserName(&out->role) || !UserOptions(&out->options)) return false;
  out->options.login = true;
  if (!out->options.superuser) out->options.superuser = false;
  return true;
}

bool StatementParser::AlterRole(bool user, AlterRoleStatement* out) {
  if (!IfExists(&out->if_exists)) return false;
  if (user) return UserName(&out->role) && UserOptions(&out->options);
  return RoleName(&out->role) && RoleOptionList(&out->options);
}

bool StatementParser::DropRole(bool user, DropRoleStatement* out) {
  return IfExists(&out->if_exists) && (user ? UserName(&out->role) : RoleName(&out->role));
}

// [WITH [HASHED] PASSWORD 'secret'] [SUPERUSER | NOSUPERUSER]
bool StatementParser::UserOptions(RoleOptions* out) {
  if (Accept(Keyword::kWith)) {
    out->hashed = Accept(Keyword::kHashed);
    if (!Expect(Keyword::kPassword) || !StringOption(&out->password)) return false;
  }
  if (Accept(Keyword::kSuperuser)) {
    out->superuser = true;
  } else if (Accept(Keyword::kNoSuperuser)) {
    out->superuser = false;
  }
  return true;
}

// [WITH option AND option ...]
bool StatementParser::RoleOptionList(RoleOptions* out) {
  if (!Accept(Keyword::kWith)) return true;
  do {
    if (!OneRoleOption(out)) return false;
  } while (Accept(Keyword::kAnd));
  return true;
}

bool StatementParser::OneRoleOption(RoleOptions* out) {
  const Position start = position();
  const auto twice = [&](std::string_view name) {
    return Fail(start, Concat({"Multiple definition for property '", name, "'"}));
  };
  const bool hashed = Accept(Keyword::kHashed);
  if (hashed || At(Keyword::kPassword)) {
    if (!Expect(Keyword::kPassword)) return false;
    if (out->password) {
      if (out->hashed == hashed) return twice(hashed ? "HASHED PASSWORD" : "PASSWORD");
      return Fail(start, "Options 'password' and 'hashed password' are mutually exclusive");
    }
    out->hashed = hashed;
    return Expect(TokenKind::kEqual) && StringOption(&out->password);
  }
  if (Accept(Keyword::kLogin)) {
    return out->login ? twice("LOGIN") : Expect(TokenKind::kEqual) && BooleanOption(&out->login);
  }
  if (Accept(Keyword::kSuperuser)) {
    return out->superuser ? twice("SUPERUSER")
                          : Expect(TokenKind::kEqual) && BooleanOption(&out->superuser);
  }
  if (At(Keyword::kOptions)) return Unsupported(start, "OPTIONS of a role");
  if (!Expect(Keyword::kAccess)) return false;
  if (Accept(Keyword::kFrom)) {  // of all addresses: it says nothing
    if (At(Keyword::kCidrs)) return Unsupported(start, "ACCESS FROM CIDRS");
    return Expect(Keyword::kAll) && Expect(Keyword::kCidrs);
  }
  if (out->datacenters) return twice("DATACENTERS");
  return Expect(Keyword::kTo) && Datacenters(&out->datacenters.emplace());
}

// ALL DATACENTERS, or DATACENTERS {'a', 'b'}
bool StatementParser::Datacenters(std::vector<std::string>* out) {
  if (Accept(Keyword::kAll)) return Expect(Keyword::kDatacenters);
  if (!Expect(Keyword::kDatacenters) || !Expect(TokenKind::kLeftBrace)) return false;
  do {
    std::optional<std::string> name;
    if (!StringOption(&name)) return false;
    out->push_back(*std::move(name));
  } while (Accept(TokenKind::kComma));
  return Expect(TokenKind::kRightBrace);
}

bool StatementParser::StringOption(std::optional<std::string>* out) {
  if (!At(TokenKind::kString) && !At(TokenKind::kDollarString)) return Unexpected("a string");
  *out = StringOf(Take());
  return true;
}

bool StatementParser::BooleanOption(std::optional<bool>* out) {
  *out = Accept(Keyword::kTrue);
  return **out || Expect(Keyword::kFalse);
}

// ---- GRANT and REVOKE ----

// What is followed by TO (or FROM) is the name of a role, whatever it is called.
bool StatementParser::Grant(Statement* out) {
  const Token verb = Take();
  const bool revoke = verb.keyword == Keyword::kRevoke;
  const Keyword preposition = revoke ? Keyword::kFrom : Keyword::kTo;
  if (AtRoleName() && At(preposition, 1)) {
    auto& grant = out->emplace<GrantRoleStatement>();
    grant.position = verb.position;
    grant.revoke = revoke;
    return RoleName(&grant.role) && Expect(preposition) && RoleName(&grant.grantee);
  }
  auto& grant = out->emplace<GrantPermissionsStatement>();
  grant.position = verb.position;
  grant.revoke = revoke;
  return Permissions(&grant.permissions) && Expect(Keyword::kOn) && OneResource(&grant.resource) &&
         Expect(preposition) && RoleName(&grant.grantee);
}

// ALL [PERMISSIONS], or SELECT [PERMISSION], MODIFY [PERMISSION]
bool StatementParser::Permissions(auth::PermissionSet* out) {
  if (Accept(Keyword::kAll)) {
    Accept(Keyword::kPermissions);
    *out = auth::PermissionSet::All();
    return true;
  }
  do {
    const auto permission = auth::PermissionFromName(Spelling(Peek().keyword));
    if (!permission) return Unexpected("a permission");
    out->Add(*permission);
    Take();
    Accept(Keyword::kPermission);
  } while (Accept(TokenKind::kComma));
  return true;
}

bool StatementParser::OneResource(ResourceName* out) {
  out->position = position();
  if (At(Keyword::kAll) && (AtName(1) && !At(TokenKind::kDot, 1))) return AllOfResource(out);
  const bool is_word = !At(TokenKind::kDot, 1);
  if (is_word && At(Keyword::kRole) && AtRoleName(1)) {
    Take();
    out->kind = ResourceKind::kRole;
    return RoleInResource(out);
  }
  if (is_word && AtName(1) && (At(Keyword::kFunction) || At(Keyword::kMbean))) {
    return Unsupported(position(), Concat({"permissions on a ", Spelling(Peek().keyword)}));
  }
  if (Accept(Keyword::kKeyspace)) {
    out->kind = ResourceKind::kKeyspace;
    return KeyspaceInResource(out);
  }
  if (!Accept(Keyword::kTable)) Accept(Keyword::kColumnFamily);
  return TableName(&out->name);
}

bool StatementParser::AllOfResource(ResourceName* out) {
  Take();
  if (Accept(Keyword::kKeyspaces)) {
    out->kind = ResourceKind::kAllKeyspaces;
    return true;
  }
  if (Accept(Keyword::kRoles)) {
    out->kind = ResourceKind::kAllRoles;
    return true;
  }
  if (At(Keyword::kMbeans)) return Unsupported(position(), "permissions on MBEANS");
  if (Accept(Keyword::kTables)) {
    out->kind = ResourceKind::kAllTables;
    return Expect(Keyword::kIn) && Expect(Keyword::kKeyspace) && KeyspaceInResource(out);
  }
  if (!Expect(Keyword::kFunctions)) return false;
  out->kind = ResourceKind::kAllFunctions;
  if (!Accept(Keyword::kIn)) return true;
  out->kind = ResourceKind::kFunctions;
  return Expect(Keyword::kKeyspace) && KeyspaceInResource(out);
}

bool StatementParser::KeyspaceInResource(ResourceName* out) {
  Identifier keyspace;
  if (!KeyspaceName(&keyspace)) return false;
  out->name.position = keyspace.position;
  out->name.name = std::move(keyspace.name);
  return true;
}

bool StatementParser::RoleInResource(ResourceName* out) {
  Identifier role;
  if (!RoleName(&role)) return false;
  out->name.position = role.position;
  out->name.name = std::move(role.name);
  return true;
}

// ---- LIST ----

bool StatementParser::List(Statement* out) {
  const Position start = Take().position;
  const bool users = Accept(Keyword::kUsers);
  if (users || Accept(Keyword::kRoles)) {
    auto& list = out->emplace<ListRolesStatement>();
    list.position = start;
    list.users = users;
    return users || ListedRole(&list.of, &list.recursive);
  }
  auto& list = out->emplace<ListPermissionsStatement>();
  list.position = start;
  if (!Permissions(&list.permissions)) return false;
  if (Accept(Keyword::kOn) && !OneResource(&list.resource.emplace())) return false;
  return ListedRole(&list.of, &list.recursive);
}

bool StatementParser::ListedRole(std::optional<Identifier>* of, bool* recursive) {
  if (Accept(Keyword::kOf) && !RoleName(&of->emplace())) return false;
  *recursive = !Accept(Keyword::kNoRecursive);
  return true;
}

}  // namespace tholos::cql
