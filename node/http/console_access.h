// Who may reach the console, before any login.
//
// A foreign page can make a browser send requests to loopback. It cannot forge Origin, and if it points its own
// DNS name at loopback, Host has that name. Other machines are refused unless the operator lists a name for them,
// because the port is often open for /metrics alone.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/http/server.h"

namespace tholos::node::http {

struct ConsoleAccess {
  std::vector<std::string> hosts;  // the setting console_hosts, in lower case
  bool requires_tls = false;

  // Returns the response to a request that the console must not serve.
  std::optional<Page> Refusal(const Request& request, const Peer& peer) const;
};

}  // namespace tholos::node::http
