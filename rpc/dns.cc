#include "rpc/dns.h"

#include <netdb.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <utility>

#include "base/async/event.h"
#include "base/async/loop.h"
#include "base/mutex.h"
#include "base/real/threads.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "rpc/grpc_address.h"

namespace tholos::rpc {
namespace {

// More than the largest cluster has nodes.
constexpr size_t kRememberedNamesMax = 4096;

struct DnsTable {
  base::Mutex mutex;
  // A name has an entry for as long as its thread runs.
  std::map<std::string, std::map<const DnsLookup*, DnsLookup::Done>> waiting ABSL_GUARDED_BY(mutex);
  std::map<std::string, std::vector<std::string>> last ABSL_GUARDED_BY(mutex);
};

// It is never destroyed, because a lookup can outlast main().
DnsTable& TheDnsTable() {
  static auto* table = new DnsTable;
  return *table;
}

void RunDnsLookup(const std::string& name) {
  absl::StatusOr<std::vector<std::string>> found = LookUpNow(name);
  DnsTable& table = TheDnsTable();
  const base::MutexLock lock(&table.mutex);
  if (found.ok()) {
    if (table.last.size() >= kRememberedNamesMax) table.last.clear();
    table.last[name] = *found;
  } else if (const auto last = table.last.find(name); last != table.last.end()) {
    found = last->second;
  }
  for (const auto& [lookup, done] : table.waiting[name]) done(found);
  table.waiting.erase(name);
}

}  // namespace

absl::StatusOr<std::vector<std::string>> LookUpNow(const std::string& name) {
  THOLOS_ASSIGN_OR_RETURN(const std::vector<SocketAddress> addresses, ResolveAddress({name, 0}));
  std::vector<std::string> hosts;
  for (const SocketAddress& address : addresses) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(reinterpret_cast<const sockaddr*>(&address.storage), address.length,
                    text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0) {
      continue;
    }
    const std::string bare = text.data();
    std::string host = address.storage.ss_family == AF_INET6 ? base::StrCat("[", bare, "]") : bare;
    if (std::ranges::find(hosts, host) == hosts.end()) hosts.push_back(std::move(host));
  }
  if (hosts.empty())
    return absl::UnavailableError(base::StrCat("the host ", name, " has no address"));
  return hosts;
}

DnsLookup::DnsLookup(std::string name, Done done) : name_(std::move(name)) {
  DnsTable& table = TheDnsTable();
  const base::MutexLock lock(&table.mutex);
  const auto [entry, is_first] = table.waiting.try_emplace(name_);
  entry->second.emplace(this, std::move(done));
  if (is_first) base::StartThread("dns", [name = name_] { RunDnsLookup(name); }).detach();
}

DnsLookup::~DnsLookup() {
  DnsTable& table = TheDnsTable();
  const base::MutexLock lock(&table.mutex);
  if (const auto entry = table.waiting.find(name_); entry != table.waiting.end())
    entry->second.erase(this);
}

base::Task<std::vector<std::string>> DnsResolver::Resolve(std::string name,
                                                          base::Deadline deadline) {
  struct Response {
    base::Event arrived;
    std::vector<std::string> hosts;
  };
  const auto response = std::make_shared<Response>();
  base::Loop* const loop = &base::Loop::Current();
  const DnsLookup lookup(std::move(name), [loop, response](const auto& found) {
    loop->Post([response, hosts = found.value_or(std::vector<std::string>())] {
      response->hosts = hosts;
      response->arrived.Set();
    });
  });
  (void)co_await response->arrived.WaitUntil(deadline);
  co_return response->hosts;
}

}  // namespace tholos::rpc
