#include "node/grpc/callers.h"

#include <grpc/grpc_security_constants.h>

#include "absl/hash/hash.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"

namespace tholos::node {
namespace {

constexpr size_t kKnownCredentialsMax = 10'000;

cql::ConnectedClient::Facts FactsOfCall(const grpc::CallbackServerContext& call) {
  cql::ConnectedClient::Facts facts{.options = {{"DRIVER_NAME", "gRPC"}}};
  if (const auto agent = call.client_metadata().find("user-agent");
      agent != call.client_metadata().end())
    facts.options["DRIVER_VERSION"] =
        absl::CHexEscape({agent->second.data(), agent->second.size()});
  if (const auto context = call.auth_context())
    for (const grpc::string_ref& type :
         context->FindPropertyValues(GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME))
      facts.is_grpc_with_tls = type != "insecure";
  return facts;
}

}  // namespace

uint64_t Callers::KeyOf(const Claim& claim) {
  if (claim.authorization.empty() && claim.peer.starts_with("unix:")) return kOperatorKey;
  return absl::HashOf(claim.authorization, claim.certificate) | 1;
}

base::WorkOwner Callers::OwnerOfLogin(uint64_t key) {
  const auto& known = owners_[deps_.executor.current_shard()];
  const auto found = known.find(key);
  return found == known.end() ? base::WorkOwner::Logins() : found->second;
}

base::WorkOwner Callers::OwnerOf(uint64_t key, const Caller& caller) {
  auto& known = owners_[deps_.executor.current_shard()];
  if (known.size() == kKnownCredentialsMax) known.clear();
  return known[key] =
             key == kOperatorKey ? base::WorkOwner::Operator() : deps_.queries.OwnerOf(caller.who);
}

std::shared_ptr<cql::ConnectedClient> Callers::Show(const grpc::CallbackServerContext& call,
                                                    const std::string& peer, const Caller& caller) {
  uint32_t port = 0;
  if (!absl::SimpleAtoi(peer.substr(peer.rfind(':') + 1), &port)) return nullptr;
  const base::MutexLock lock(&mutex_);
  if (shown_.size() >= (2 * swept_) + 64) {
    absl::erase_if(shown_, [](const auto& entry) { return !entry.second->facts().is_open(); });
    swept_ = shown_.size();
  }
  std::shared_ptr<cql::ConnectedClient>& client = shown_[peer];
  if (client == nullptr) {
    cql::ConnectedClient::Facts facts = FactsOfCall(call);
    facts.address = {caller.host, static_cast<uint16_t>(port)};
    facts.is_open = [uploads = uploads_, port] { return uploads->HasOpenSocket(port); };
    client = deps_.node.clients().Add(std::move(facts));
  }
  client->SetRole(caller.who.role);
  return client;
}

}  // namespace tholos::node
