#include "node/http/server.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <netdb.h>
#include <algorithm>
#include <boost/beast/http/status.hpp>
#include <future>
#include <list>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/real/threads.h"
#include "base/strings.h"
#include "node/http/request.h"
#include "node/listen.h"

namespace tholos::node::http {
namespace {

constexpr size_t kConnectionsMax = 64;
constexpr absl::Duration kAcceptRetry = absl::Milliseconds(100);
constexpr absl::Duration kRequestMax = absl::Seconds(10);
// Longer than a scraper waits between two requests.
constexpr absl::Duration kIdleMax = absl::Minutes(2);

std::string_view Reason(int status) {
  return obsolete_reason(boost::beast::http::int_to_status(status));
}

std::string ToAnswer(const Page& page, const Request& request) {
  std::string answer = base::StrCat(
      "HTTP/1.1 ", page.status, " ", Reason(page.status), "\r\nContent-Type: ", page.type,
      "\r\nContent-Length: ", page.text.size(), "\r\nCache-Control: no-store\r\n", page.headers,
      page.status == 405 ? "Allow: GET, HEAD\r\n" : "",
      request.keep_alive ? "" : "Connection: close\r\n", "\r\n");
  if (!request.head) answer += page.text;
  return answer;
}

// Wakes the server's thread. A late reply may keep it beyond the server's end.
struct Waker {
  ~Waker() { close(fd); }
  void Wake() const {
    eventfd_write(fd, 1);
  }  // It fails only if the counter is full, and so readable.
  const int fd = eventfd(0, EFD_CLOEXEC);
};

std::string NumericHost(const sockaddr_storage& address, socklen_t length) {
  char host[NI_MAXHOST];
  if (getnameinfo(reinterpret_cast<const sockaddr*>(&address), length, host, sizeof(host), nullptr,
                  0, NI_NUMERICHOST) != 0)
    return "";
  const std::string_view text = host;
  return std::string(text.starts_with("::ffff:") ? text.substr(7) : text);
}

// Its socket is closed with it.
struct Connection {
  explicit Connection(int fd) : fd(fd) {}
  ~Connection() {
    *has_left = true;
    close(fd);
  }
  Connection(const Connection&) = delete;

  const int fd;
  const std::shared_ptr<std::atomic<bool>> has_left = std::make_shared<std::atomic<bool>>();
  std::string in;
  std::string out;
  std::string host;
  bool has_read = false;
  std::optional<rpc::TlsSession> tls;  // If set, `out` is encrypted.
  Request answering;                   // only `head` and `keep_alive`
  std::future<Page> reply;             // valid while the console works on the request
  bool last = false;                   // is closed when `out` is sent
  base::MonotonicTime idle_since;
  base::Deadline deadline;
};

}  // namespace

class Server::Impl {
 public:
  Impl(int listener, const base::Clock& clock, Pages pages, ConsoleRoute console)
      : listener_(listener),
        clock_(clock),
        pages_(std::move(pages)),
        console_(std::move(console)),
        thread_(base::StartThread("http", [this] { Run(); })) {}
  ~Impl() {
    stopping_ = true;
    waker_->Wake();
    thread_.join();
    close(listener_);
  }

 private:
  void Run();
  void Accept();
  // False: the connection is at its end.
  bool Serve(Connection& connection, short ready);
  bool Read(Connection& connection);
  // Makes the answer to the next request; false: none has come whole, or the console will reply.
  bool Answer(Connection& connection);
  void Send(Connection& connection, const Page& page);
  bool Write(Connection& connection);
  int PollMillis() const;

  const int listener_;
  const std::shared_ptr<Waker> waker_ = std::make_shared<Waker>();
  std::atomic<bool> stopping_ = false;
  const base::Clock& clock_;
  const Pages pages_;
  const ConsoleRoute console_;
  std::list<Connection> connections_;
  std::optional<base::MonotonicTime> accept_again_;
  std::thread thread_;  // last: it uses all others
};

int Server::Impl::PollMillis() const {
  base::Deadline first = accept_again_.value_or(base::Deadline::Infinite());
  for (const Connection& connection : connections_) first = std::min(first, connection.deadline);
  if (first == base::Deadline::Infinite()) return -1;
  return static_cast<int>(
             absl::ToInt64Milliseconds(std::max(first - clock_.Now(), absl::ZeroDuration()))) +
         1;
}

void Server::Impl::Run() {
  std::vector<pollfd> fds;
  while (true) {
    if (accept_again_.has_value() && *accept_again_ <= clock_.Now()) accept_again_.reset();
    fds.assign({{waker_->fd, POLLIN, 0}, {accept_again_.has_value() ? -1 : listener_, POLLIN, 0}});
    for (const Connection& connection : connections_) {
      const bool waits = connection.reply.valid();
      const short wanted = waits ? POLLRDHUP : connection.out.empty() ? POLLIN : POLLOUT;
      fds.push_back({waits && *connection.has_left ? -1 : connection.fd, wanted, 0});
    }
    if (poll(fds.data(), fds.size(), PollMillis()) < 0 && errno != EINTR) return;
    if (eventfd_t count; fds[0].revents != 0) eventfd_read(waker_->fd, &count);
    if (stopping_) return;
    const base::MonotonicTime now = clock_.Now();
    size_t i = 2;
    for (auto connection = connections_.begin(); connection != connections_.end(); ++i) {
      const bool goes_on = Serve(*connection, fds[i].revents) && connection->deadline > now;
      connection = goes_on ? std::next(connection) : connections_.erase(connection);
    }
    if (fds[1].revents != 0) Accept();
  }
}

void Server::Impl::Accept() {
  sockaddr_storage address{};
  socklen_t length = sizeof(address);
  const int fd = accept4(listener_, reinterpret_cast<sockaddr*>(&address), &length,
                         SOCK_NONBLOCK | SOCK_CLOEXEC);
  // Out of descriptors, the listener stays readable, and polling it would spin.
  if (fd < 0 && errno != EAGAIN) accept_again_ = clock_.Now() + kAcceptRetry;
  if (fd < 0) return;
  if (connections_.size() >= kConnectionsMax) {
    connections_.erase(std::min_element(connections_.begin(), connections_.end(),
                                        [](const Connection& a, const Connection& b) {
                                          return std::pair(a.reply.valid(), a.idle_since) <
                                                 std::pair(b.reply.valid(), b.idle_since);
                                        }));
  }
  Connection& connection = connections_.emplace_back(fd);
  connection.host = NumericHost(address, length);
  connection.idle_since = clock_.Now();
  connection.deadline = connection.idle_since + kRequestMax;
}

bool Server::Impl::Serve(Connection& connection, short ready) {
  if (connection.reply.valid()) {
    // A client that has closed only its own side still gets a response.
    if (ready != 0) *connection.has_left = true;
    if (connection.reply.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
      return true;
    Send(connection, connection.reply.get());
  } else if (ready == 0) {
    return true;
  }
  if (connection.out.empty() && !Read(connection)) return false;
  // One answer at a time: a client that asks much and reads little holds no more than one.
  while (!connection.out.empty() || Answer(connection)) {
    if (!Write(connection)) return false;
    if (!connection.out.empty()) return true;
  }
  return true;
}

bool Server::Impl::Read(Connection& connection) {
  char buffer[4096];
  const ssize_t n = recv(connection.fd, buffer, sizeof(buffer), 0);
  if (n < 0) return errno == EAGAIN || errno == EINTR;
  if (n == 0) return false;
  if (connection.in.empty()) connection.deadline = clock_.Now() + kRequestMax;
  if (!std::exchange(connection.has_read, true) && console_.tls != nullptr &&
      rpc::LooksLikeTls(buffer[0])) {
    // Wrong files leave the old certificates in use. The other ports log that.
    console_.tls->ReloadIfChanged().IgnoreError();
    connection.tls.emplace(*console_.tls);
  }
  if (!connection.tls) {
    connection.in.append(buffer, static_cast<size_t>(n));
    return true;
  }
  connection.tls->Feed({buffer, static_cast<size_t>(n)});
  int plain = 0;
  while ((plain = connection.tls->Read(buffer, sizeof(buffer))) > 0)
    connection.in.append(buffer, static_cast<size_t>(plain));
  connection.tls->TakeOutput(&connection.out);
  connection.last = plain < 0;
  return !connection.last || !connection.out.empty();
}

bool Server::Impl::Answer(Connection& connection) {
  Request request = ReadRequest(connection.in);
  if (request.bytes == 0) return false;
  connection.in.erase(0, request.bytes);
  connection.answering = {.head = request.head, .keep_alive = request.keep_alive};
  if (console_.handle && (request.path == "/console" || request.path.starts_with("/console/"))) {
    const auto reply = std::make_shared<std::promise<Page>>();
    connection.reply = reply->get_future();
    connection.deadline = clock_.Now() + kIdleMax;
    console_.handle(std::move(request),
                    {connection.host, connection.tls.has_value(),
                     connection.tls ? connection.tls->peer_name() : "", connection.has_left},
                    [reply, waker = waker_](Page page) {
                      reply->set_value(std::move(page));
                      waker->Wake();
                    });
    return false;
  }
  std::optional<Page> page;
  if (request.error != 0) {
    page = Page{request.error, base::StrCat(Reason(request.error), "\n")};
  } else {
    page = pages_(request.path);
    if (!page.has_value()) page = Page{404, base::StrCat("there is no page ", request.path, "\n")};
  }
  Send(connection, *page);
  return true;
}

void Server::Impl::Send(Connection& connection, const Page& page) {
  connection.out = ToAnswer(page, connection.answering);
  connection.last = !connection.answering.keep_alive;
  if (connection.tls) {
    connection.tls->Write(std::exchange(connection.out, {}));
    if (connection.last) connection.tls->End();
    connection.tls->TakeOutput(&connection.out);
  }
  connection.idle_since = clock_.Now();
  connection.deadline = connection.idle_since + kRequestMax;
}

bool Server::Impl::Write(Connection& connection) {
  const ssize_t n = send(connection.fd, connection.out.data(), connection.out.size(), MSG_NOSIGNAL);
  if (n < 0) return errno == EAGAIN || errno == EINTR;
  connection.out.erase(0, static_cast<size_t>(n));
  connection.deadline = std::min(clock_.Now() + kRequestMax, connection.idle_since + kIdleMax);
  if (!connection.out.empty()) return true;
  if (connection.in.empty()) connection.deadline = connection.idle_since + kIdleMax;
  return !connection.last;
}

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const base::Endpoint& listen,
                                                      const base::Clock& clock, Pages pages,
                                                      ConsoleRoute console) {
  const auto listener = Listen(listen, /*shared=*/false);
  if (!listener.ok()) {
    return absl::FailedPreconditionError(base::StrCat(
        "cannot listen for HTTP on ", listen.ToString(), ": ", listener.status().message()));
  }
  return std::unique_ptr<Server>(
      new Server(std::make_unique<Impl>(*listener, clock, std::move(pages), std::move(console))));
}

Server::Server(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Server::~Server() = default;

}  // namespace tholos::node::http
