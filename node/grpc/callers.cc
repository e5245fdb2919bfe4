#include "node/grpc/callers.h"

#include "absl/hash/hash.h"

namespace tholos::node {
namespace {

constexpr size_t kKnownCredentialsMax = 10'000;

}  // namespace

uint64_t Callers::KeyOf(const Claim& claim) {
  if (claim.authorization.empty() && claim.is_local_socket) return kOperatorKey;
  return absl::HashOf(claim.authorization, claim.certificate) | 1;
}

base::WorkOwner Callers::OwnerOfLogin(uint64_t key) {
  const auto& known = owners_[deps_.executor.current_shard()];
  const auto found = known.find(key);
  return found == known.end() ? base::WorkOwner::Logins() : found->second;
}

void Callers::NoteLogin(uint64_t key, base::WorkOwner owner) {
  auto& known = owners_[deps_.executor.current_shard()];
  if (known.size() == kKnownCredentialsMax) known.clear();
  known[key] = owner;
}

}  // namespace tholos::node
