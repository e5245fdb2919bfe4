// Host name lookups that block no loop.
//
// getaddrinfo() blocks for many seconds while DNS is down, and cannot be cancelled. Each name that is
// being looked up therefore has one thread, which everybody who wants that name shares and which
// nobody waits for. When a lookup fails, it returns the addresses that the name had last, so that
// nodes can reconnect during a DNS outage. The handshake notices if another node is there by now.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/resolver.h"

namespace tholos::rpc {

// Returns addresses written as hosts of an Endpoint. Blocks. kUnavailable: the name has none.
absl::StatusOr<std::vector<std::string>> LookUpNow(const std::string& name);

class DnsLookup {
 public:
  // It is called at most once, on another thread, and never after the destructor. It may only post.
  using Done = std::function<void(const absl::StatusOr<std::vector<std::string>>&)>;
  DnsLookup(std::string name, Done done);
  ~DnsLookup();
  DnsLookup(const DnsLookup&) = delete;
  DnsLookup& operator=(const DnsLookup&) = delete;

 private:
  const std::string name_;
};

class DnsResolver final : public Resolver {
 public:
  base::Task<std::vector<std::string>> Resolve(std::string name, base::Deadline deadline) override;
};

}  // namespace tholos::rpc
