#include "node/http/console_access.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "node/config.h"

namespace tholos::node::http {

std::optional<Page> ConsoleAccess::Refusal(const Request& request, const Peer& peer) const {
  const std::string authority = absl::AsciiStrToLower(request.Header("host"));
  const size_t before_port = authority.find_last_not_of("0123456789");
  const bool has_port = before_port != std::string::npos && authority[before_port] == ':';
  const std::string name = has_port ? authority.substr(0, before_port) : authority;
  const bool is_local = (IsLoopback(peer.host) || peer.host == "::1") && IsLoopback(name) &&
                        name.find('\0') == std::string::npos;
  if (!is_local && std::ranges::count(hosts, name) == 0)
    return Page{
        403, "The console serves only this machine, and the names in the setting console_hosts.\n"};
  const std::string origin = absl::AsciiStrToLower(request.Header("origin"));
  // Behind a proxy that ends TLS, the origin is https although the connection is plain.
  if (request.headers.contains("origin") && origin != "https://" + authority &&
      (peer.tls || origin != "http://" + authority))
    return Page{403, "The console refuses requests from another origin.\n"};
  if (requires_tls && !peer.tls)
    return Page{.status = request.post ? 403 : 307,
                .text = "The console needs https.\n",
                .headers = "Location: https://" + authority + "/console/\r\n"};
  // A form cannot send this type, and a foreign script cannot without a preflight.
  if (request.post && !request.Header("content-type").starts_with("application/json"))
    return Page{400, "Content-Type must be application/json.\n"};
  return std::nullopt;
}

}  // namespace tholos::node::http
