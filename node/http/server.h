// A small HTTP/1.1 server for what watches a node: GET and HEAD of a few pages, and the console.
//
// It has a thread of its own and no part in the shards' loops, so that it also answers while these
// are busy, recover data or are stuck. It holds 64 connections; a new one takes the place of the
// one that was idle for longest. A request beyond the limits of request.h is refused; one
// that takes longer than 10 s to come, or whose answer is not read for so long, is cut off.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/endpoint.h"
#include "node/http/request.h"
#include "rpc/tls/tls.h"

namespace tholos::node::http {

struct Page {
  int status = 200;
  std::string text;
  std::string_view type = "text/plain; charset=utf-8";
  std::string headers = {};  // further lines, each with its CRLF
};

struct Peer {
  std::string host;  // an IP address without brackets
  bool tls = false;
  std::string certificate;  // the verified name, if it showed one
  std::shared_ptr<const std::atomic<bool>> has_left =
      {};  // It is set once the connection has ended.
};

// Serves /console and all below it.
struct ConsoleRoute {
  using Reply = std::function<void(Page)>;  // It is called once, from any thread.
  std::function<void(Request, Peer, Reply)>
      handle;                      // on the server's thread; null: there is no console
  rpc::TlsContext* tls = nullptr;  // If set, the port takes both TLS and plain connections.
};

class Server {
 public:
  // The page at a path ("/metrics"), made anew for each request on the server's thread; nothing:
  // there is none.
  using Pages = std::function<std::optional<Page>(std::string_view path)>;

  // kFailedPrecondition names the address if it cannot be listened on.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const base::Endpoint& listen,
                                                       const base::Clock& clock, Pages pages,
                                                       ConsoleRoute console = {});
  ~Server();

 private:
  class Impl;
  explicit Server(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace tholos::node::http
