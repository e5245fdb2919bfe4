#include "base/host.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <string>

#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::base {
namespace {

// Returns an empty text unless `host` is an IPv6 address in brackets.
std::string ShortestIpv6(std::string_view host) {
  if (!host.starts_with('[') || !host.ends_with(']')) return "";
  const std::string bare = WithoutBrackets(host);
  in6_addr address{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (inet_pton(AF_INET6, bare.c_str(), &address) != 1) return "";
  return StrCat("[", inet_ntop(AF_INET6, &address, text.data(), text.size()), "]");
}

}  // namespace

absl::StatusOr<Endpoint> ParseHostAndPort(std::string_view text, uint16_t default_port) {
  const auto colons = std::ranges::count(text, ':');
  std::string complete(text);
  if (colons > 1 && !text.starts_with('[')) {
    complete = StrCat("[", text, "]:", default_port);
  } else if (colons == 0 || text.ends_with(']')) {
    StrAppend(&complete, ":", default_port);
  }
  THOLOS_ASSIGN_OR_RETURN(Endpoint endpoint, Endpoint::Parse(complete));
  // An address with a zone, such as fe80::1%eth0, stays as it is written.
  if (!IsIpv6(endpoint.host) || endpoint.host.find('%') != std::string::npos) return endpoint;
  endpoint.host = ShortestIpv6(endpoint.host);
  if (!endpoint.host.empty()) return endpoint;
  return absl::InvalidArgumentError(
      StrCat("'", text, "' is no IPv6 address; one with a port is written [ADDRESS]:PORT"));
}

bool IsIpAddress(std::string_view host) {
  in_addr address{};
  return IsIpv6(host) || inet_pton(AF_INET, std::string(host).c_str(), &address) == 1;
}

}  // namespace tholos::base
