#include "node/addresses.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>

#include "base/host.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "rpc/dns.h"

namespace tholos::node {
namespace {

bool KernelHasIpv6() {
  const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno != EAFNOSUPPORT;
  close(fd);
  return true;
}

// All ports understand "localhost", and earlier releases advertised it as it is.
absl::Status ToIpAddress(std::string_view setting, std::string* host) {
  if (base::IsIpAddress(*host) || *host == "localhost") return absl::OkStatus();
  const auto found = rpc::LookUpNow(*host);
  if (!found.ok())
    return absl::UnavailableError(base::StrCat(setting, ": ", found.status().message()));
  *host = found->front();
  return absl::OkStatus();
}

void FillIn(const std::string& host, uint16_t port, base::Endpoint* endpoint) {
  if (endpoint->host.empty()) endpoint->host = host;
  if (endpoint->port == 0) endpoint->port = port;
}

}  // namespace

absl::Status CompleteAddresses(Config* config) {
  for (std::string* host : {&config->listen, &config->http_listen}) {
    if (*host == "[::]" && !KernelHasIpv6()) *host = "0.0.0.0";
  }
  FillIn(config->listen, config->internode_port, &config->advertise);
  const std::string& advertised = config->advertise.host;
  const bool has_remote_seeds = std::ranges::any_of(config->seeds, [](const auto& seed) {
    return !IsLoopback(seed.host) && !base::IsWildcard(seed.host);
  });
  if (base::IsWildcard(advertised) && has_remote_seeds) {
    return absl::InvalidArgumentError(base::StrCat("listen: ", advertised,
                                                   " does not tell other nodes where to reach this "
                                                   "one; set advertise to its address or name"));
  }
  THOLOS_RETURN_IF_ERROR(ToIpAddress("listen", &config->listen));
  if (!config->http_listen.empty())
    THOLOS_RETURN_IF_ERROR(ToIpAddress("http_listen", &config->http_listen));
  FillIn(advertised, config->client_port, &config->advertise_client);
  const bool uses_bound = !base::IsIpAddress(advertised) && !base::IsWildcard(config->listen);
  FillIn(uses_bound ? config->listen : advertised, config->native_port, &config->advertise_native);
  return ToIpAddress("advertise_native", &config->advertise_native.host);
}

}  // namespace tholos::node
