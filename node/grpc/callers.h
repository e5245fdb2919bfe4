// Callers: for whom the scheduler counts the work of a call.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "node/grpc/client_service.h"

namespace tholos::node {

// Usable from every shard.
class Callers {
 public:
  static constexpr uint64_t kOperatorKey = 0;

  explicit Callers(const ClientServiceDeps& deps)
      : deps_(deps), owners_(deps.executor.shard_count()) {}

  // Equal for equal credentials, whether or not they are valid. From any thread.
  static uint64_t KeyOf(const Claim& claim);
  base::WorkOwner OwnerOf(const Caller& caller, uint64_t key) const {
    return key == kOperatorKey ? base::WorkOwner::Operator() : deps_.queries.OwnerOf(caller.who);
  }
  // A login is the work of its role if its credentials were valid before, and else that of logins.
  base::WorkOwner OwnerOfLogin(uint64_t key);
  void NoteLogin(uint64_t key, base::WorkOwner owner);

 private:
  const ClientServiceDeps deps_;
  std::vector<absl::flat_hash_map<uint64_t, base::WorkOwner>> owners_;  // by shard and key
};

}  // namespace tholos::node
