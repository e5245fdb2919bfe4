// SeedList: the configured seeds, as the addresses that they have now.
//
// A node that advertises an IP address compares and contacts IP addresses, so it looks the names up,
// again and again: containers get new addresses when they restart. A node that advertises a name
// takes the names as they are, and the transport looks them up for each connection.
//
// Shard 0 only.
#pragma once

#include <vector>

#include "base/async/task.h"
#include "base/endpoint.h"
#include "rpc/resolver.h"

namespace tholos::cluster {

class SeedList {
 public:
  // `resolver` outlives the list. Without one, every seed is taken for an address.
  SeedList(std::vector<base::Endpoint> configured, base::Endpoint self, rpc::Resolver* resolver);

  // Some seed is a name other than localhost. That nobody responds at a name proves nothing, because
  // DNS can be late or out of date.
  bool has_names() const { return has_names_; }
  bool needs_lookups() const { return needs_lookups_; }
  // Takes at most two seconds.
  base::Task<void> Refresh();

  const std::vector<base::Endpoint>& addresses() const { return addresses_; }
  const std::vector<base::Endpoint>& unresolved() const { return unresolved_; }

 private:
  base::Task<std::vector<base::Endpoint>> AddressesOf(base::Endpoint seed) const;

  const std::vector<base::Endpoint> configured_;
  const base::Endpoint self_;
  rpc::Resolver* const resolver_;
  bool has_names_ = false;
  bool needs_lookups_ = false;
  std::vector<base::Endpoint> addresses_;
  std::vector<base::Endpoint> unresolved_;
};

}  // namespace tholos::cluster
