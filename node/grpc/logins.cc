#include "node/grpc/logins.h"

#include <fstream>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "rpc/tls/token.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kCheckTimeout = absl::Seconds(5);
constexpr absl::Duration kStatusCheckTimeout = absl::Milliseconds(500);
constexpr std::string_view kBasic = "Basic ";
constexpr char kBearer[] = "Bearer ";
constexpr size_t kBearerBytes = sizeof(kBearer) - 1;

// As SASL PLAIN has them. Names and passwords may both have colons, so each reading that names a role counts, the longest name first.
absl::StatusOr<std::vector<std::string>> TokensOf(std::string_view authorization,
                                                  const cluster::RoleBook::Ptr& book) {
  constexpr size_t kColonsMax = 16;
  std::string login;
  if (!absl::StartsWithIgnoreCase(base::ToAbsl(authorization), base::ToAbsl(kBasic)) ||
      !absl::Base64Unescape(base::ToAbsl(authorization.substr(kBasic.size())), &login)) {
    return absl::UnauthenticatedError(
        "the metadata `authorization` is not \"Basic \" and the base64 of NAME:PASSWORD");
  }
  const size_t first = login.find(':');
  if (first == std::string::npos)
    return absl::UnauthenticatedError("the metadata `authorization` has no password");
  const auto token = [&login](size_t colon) {
    return '\0' + login.substr(0, colon) + '\0' + login.substr(colon + 1);
  };
  std::vector<std::string> tokens;
  for (size_t colon = first, i = 0; book != nullptr && colon != std::string::npos && i < kColonsMax;
       colon = login.find(':', colon + 1), ++i) {
    const cluster::Role* const role = book->roles.Find(std::string_view(login).substr(0, colon));
    if (role != nullptr && role->can_login.value) tokens.insert(tokens.begin(), token(colon));
  }
  if (tokens.empty()) tokens.push_back(token(first));
  return tokens;
}

}  // namespace

base::Task<absl::StatusOr<Caller>> Logins::Identify(Claim claim) {
  // This node has taken over an address. The error sends the client to its other nodes.
  if (!claim.cluster.empty() && claim.cluster != deps_.cluster_name &&
      !deps_.cluster_id.Matches(claim.cluster))
    co_return base::Overloaded("this node belongs to another cluster");
  Caller caller{claim.host, cql::auth::Identity::Role(cql::auth::Identity::kAnonymous)};
  // Where nobody is asked who he is, nobody is refused for what he says.
  if (!asks_for_logins_) co_return caller;
  if (absl::StartsWithIgnoreCase(claim.authorization, kBearer)) {
    absl::StatusOr<std::string> named =
        co_await RoleOfToken(claim.authorization.substr(kBearerBytes));
    if (!named.ok()) {
      Refused(caller, std::move(claim.call), named.status());
      co_return named.status();
    }
    // Who may not log in any more may not do so with a token either.
    THOLOS_CO_ASSIGN_OR_RETURN(caller.who, co_await deps_.authenticator.AuthenticateCertificate(
                                               *std::move(named), caller.host));
  } else if (!claim.authorization.empty()) {
    THOLOS_CO_ASSIGN_OR_RETURN(caller.who, co_await CheckBasic(claim.authorization, caller.host));
  } else if (claim.is_local_socket) {
    caller.who = cql::auth::Identity::Node();
  } else if (deps_.certificates_are_roles && !claim.certificate.empty()) {
    const auto role = co_await deps_.authenticator.AuthenticateCertificate(
        std::move(claim.certificate), caller.host);
    if (role.ok()) caller.who = *role;
    if (!role.ok() && !absl::IsUnauthenticated(role.status())) co_return role.status();
  }
  if (caller.who.role == cql::auth::Identity::kAnonymous) {
    caller.needs_anonymous_role = true;
    const absl::Status known = co_await CheckAnonymous();
    if (!known.ok()) {
      Refused(caller, std::move(claim.call), known);
      co_return known;
    }
  }
  co_return caller;
}

base::Task<absl::StatusOr<cql::auth::Identity>> Logins::CheckBasic(std::string authorization,
                                                                   std::string host) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto tokens, TokensOf(authorization, deps_.roles.book()));
  absl::StatusOr<cql::auth::Identity> who;
  for (std::string& token : tokens) {
    who = co_await deps_.authenticator.Authenticate(std::move(token), host);
    if (!absl::IsUnauthenticated(who.status())) break;
  }
  co_return who;
}

base::Task<absl::Status> Logins::CheckAnonymous() const {
  return deps_.roles.AdmitAnonymous(deps_.clock.Now() + kCheckTimeout);
}

base::Task<bool> Logins::AdmitsAnonymous() const {
  if (!asks_for_logins_) co_return false;
  co_return (co_await deps_.roles.AdmitAnonymous(deps_.clock.Now() + kStatusCheckTimeout)).ok();
}

// Off the shard: a file is read, and a signature checked.
base::Task<absl::StatusOr<std::string>> Logins::RoleOfToken(std::string token) const {
  if (deps_.authority.empty() || deps_.background == nullptr)
    co_return absl::UnauthenticatedError("this node has no certificates to check a token with");
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(*deps_.background);
  std::ostringstream authorities;
  authorities << std::ifstream(deps_.authority).rdbuf();
  auto role =
      rpc::CheckToken(token, authorities.str(), absl::FromUnixMicros(deps_.clock.WallMicros()));
  co_await base::SwitchTo(home);
  co_return role;
}

base::Task<absl::StatusOr<Caller>> Logins::Authorize(Claim claim, cql::auth::Needs needs) {
  const std::string call = claim.call;
  THOLOS_CO_ASSIGN_OR_RETURN(const Caller caller, co_await Identify(std::move(claim)));
  const absl::Status allowed = deps_.roles.Check(caller.who, needs);
  if (allowed.ok()) co_return caller;
  Refused(caller, call, allowed);
  co_return allowed;
}

void Logins::Record(const Caller& caller, std::string call, const absl::Status& outcome) const {
  if (deps_.audit == nullptr || call.empty()) return;
  deps_.audit->Record({"operation", caller.who.role, caller.host, std::move(call), outcome});
}

void Logins::Refused(const Caller& caller, std::string call, const absl::Status& why) const {
  if (deps_.audit == nullptr) return;
  if (call.empty()) call = "a call";
  deps_.audit->Record({"refused", caller.who.role, caller.host, std::move(call), why});
}

}  // namespace tholos::node
