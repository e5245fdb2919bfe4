#include "cluster/seed_list.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/async/loop.h"
#include "base/async/when_all.h"
#include "base/clock.h"
#include "base/host.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kSeedLookupTimeout = absl::Seconds(2);

bool IsDnsName(const std::string& host) { return !base::IsIpAddress(host) && host != "localhost"; }

}  // namespace

SeedList::SeedList(std::vector<base::Endpoint> configured, base::Endpoint self,
                   rpc::Resolver* resolver)
    : configured_(std::move(configured)), self_(std::move(self)), resolver_(resolver) {
  for (const base::Endpoint& seed : configured_) {
    const bool is_name = resolver_ != nullptr && !base::IsIpAddress(seed.host);
    const bool looked_up = is_name && base::IsIpAddress(self_.host);
    has_names_ |= is_name && IsDnsName(seed.host);
    needs_lookups_ |= looked_up;
    (looked_up ? unresolved_ : addresses_).push_back(seed);
  }
}

base::Task<std::vector<base::Endpoint>> SeedList::AddressesOf(base::Endpoint seed) const {
  if (base::IsIpAddress(seed.host)) co_return std::vector{seed};
  const base::Deadline deadline = base::Loop::Current().clock().Now() + kSeedLookupTimeout;
  const std::vector<std::string> hosts = co_await resolver_->Resolve(seed.host, deadline);
  std::vector<base::Endpoint> found;
  // A seed with addresses of both families is one seed.
  for (const std::string& host : hosts) {
    if (base::IsIpv6(host) == base::IsIpv6(self_.host)) found.push_back({host, seed.port});
  }
  co_return found;
}

base::Task<void> SeedList::Refresh() {
  if (!needs_lookups_) co_return;
  std::vector<base::Task<std::vector<base::Endpoint>>> lookups;
  lookups.reserve(configured_.size());
  for (const base::Endpoint& seed : configured_) lookups.push_back(AddressesOf(seed));
  const auto found = co_await base::WhenAll(std::move(lookups));
  addresses_.clear();
  unresolved_.clear();
  std::map<base::Endpoint, base::Endpoint> name_at;
  for (size_t i = 0; i < found.size(); ++i) {
    const base::Endpoint& seed = configured_[i];
    bool resolved = false;
    for (const base::Endpoint& address : found[i]) {
      if (std::ranges::find(addresses_, address) == addresses_.end()) addresses_.push_back(address);
      // If two names have one address, one of them is out of date.
      resolved |= !IsDnsName(seed.host) || name_at.try_emplace(address, seed).first->second == seed;
    }
    if (!resolved) unresolved_.push_back(seed);
  }
}

}  // namespace tholos::cluster
