// Callers: who uses the client service, for the scheduler and for system_views.clients.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/mutex.h"
#include "cql/clients.h"
#include "node/grpc/client_service.h"

namespace tholos::node {

// Usable from every shard.
class Callers {
 public:
  static constexpr uint64_t kOperatorKey = 0;

  Callers(const ClientServiceDeps& deps, std::shared_ptr<Uploads> uploads)
      : deps_(deps), uploads_(std::move(uploads)), owners_(deps.executor.shard_count()) {}

  // Equal for equal credentials, whether or not they are valid. From any thread.
  static uint64_t KeyOf(const Claim& claim);
  // Every unary call logs in. That is the work of its role if its credentials were valid before, and else that of logins.
  base::WorkOwner OwnerOfLogin(uint64_t key);
  base::WorkOwner OwnerOf(uint64_t key, const Caller& caller);
  // Lists the connection until it closes. Null for the socket file.
  std::shared_ptr<cql::ConnectedClient> Show(const grpc::CallbackServerContext& call,
                                             const std::string& peer, const Caller& caller);

 private:
  const ClientServiceDeps deps_;
  const std::shared_ptr<Uploads> uploads_;
  std::vector<absl::flat_hash_map<uint64_t, base::WorkOwner>> owners_;  // by shard and key
  base::Mutex mutex_;
  absl::flat_hash_map<std::string, std::shared_ptr<cql::ConnectedClient>> shown_
      ABSL_GUARDED_BY(mutex_);                // by peer
  size_t swept_ ABSL_GUARDED_BY(mutex_) = 0;  // how many the last sweep has left
};

}  // namespace tholos::node
