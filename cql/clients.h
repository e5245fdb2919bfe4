// Who is connected: what system_views.clients shows.
//
// A connection owns its ConnectedClient and keeps it up to date; the list holds on to none, so a
// client is gone from it with its connection.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/endpoint.h"

namespace tholos::cql {

// Written by the connection's shard, read by all.
class ConnectedClient {
 public:
  struct Facts {
    base::Endpoint address;
    int version = 0;                             // of the native protocol; 0: gRPC
    std::map<std::string, std::string> options;  // of STARTUP; DRIVER_NAME, DRIVER_VERSION, ...
    std::string tls_protocol;                    // empty: a plain connection
    std::string tls_cipher;
  };
  // Only this many options are kept, and only short ones.
  static constexpr size_t kOptionsMax = 16;
  static constexpr size_t kOptionBytesMax = 256;
  explicit ConnectedClient(Facts facts);

  const Facts& facts() const { return facts_; }
  void SetRole(std::string role);
  void SetKeyspace(std::string keyspace);
  std::string role() const;
  std::string keyspace() const;
  void CountRequest(int64_t count = 1) { requests_.fetch_add(count, std::memory_order_relaxed); }
  int64_t requests() const { return requests_.load(std::memory_order_relaxed); }

 private:
  const Facts facts_;
  std::atomic<int64_t> requests_ = 0;
  mutable absl::Mutex mutex_;
  std::string role_ ABSL_GUARDED_BY(mutex_);  // empty: it has not said yet who it is
  std::string keyspace_ ABSL_GUARDED_BY(mutex_);
};

// Thread-safe.
class ClientList {
 public:
  std::shared_ptr<ConnectedClient> Add(ConnectedClient::Facts facts);
  std::vector<std::shared_ptr<const ConnectedClient>> All() const;

 private:
  mutable absl::Mutex mutex_;
  std::vector<std::weak_ptr<const ConnectedClient>> clients_ ABSL_GUARDED_BY(mutex_);
  size_t swept_ ABSL_GUARDED_BY(mutex_) = 0;  // how many were left when the last gone ones went
};

}  // namespace tholos::cql
