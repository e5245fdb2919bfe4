#include "node/listen.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <string>

#include "cql/protocol/wire.h"

namespace tholos::node {
namespace {

constexpr int kBacklog = 1024;

struct Address {
  sockaddr_storage storage{};
  socklen_t length = 0;
};

absl::StatusOr<Address> ToAddress(const base::Endpoint& endpoint) {
  const std::string bytes = cql::protocol::AddressBytes(endpoint.host);
  Address address;
  if (bytes.size() == 4) {
    auto* v4 = reinterpret_cast<sockaddr_in*>(&address.storage);
    v4->sin_family = AF_INET;
    v4->sin_port = htons(endpoint.port);
    memcpy(&v4->sin_addr, bytes.data(), 4);
    address.length = sizeof(*v4);
  } else if (bytes.size() == 16) {
    auto* v6 = reinterpret_cast<sockaddr_in6*>(&address.storage);
    v6->sin6_family = AF_INET6;
    v6->sin6_port = htons(endpoint.port);
    memcpy(&v6->sin6_addr, bytes.data(), 16);
    address.length = sizeof(*v6);
  } else {
    return absl::FailedPreconditionError("the host is no IP address");
  }
  return address;
}

}  // namespace

absl::StatusOr<int> Listen(const base::Endpoint& endpoint, bool shared) {
  const auto address = ToAddress(endpoint);
  if (!address.ok()) return address.status();
  const int fd = socket(address->storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return absl::FailedPreconditionError(strerror(errno));
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  // [::] takes IPv4 connections too.
  const int off = 0;
  if (address->storage.ss_family == AF_INET6)
    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
  if (shared) setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
  const auto* name = reinterpret_cast<const sockaddr*>(&address->storage);
  if (bind(fd, name, address->length) != 0 || listen(fd, kBacklog) != 0) {
    const int error = errno;
    close(fd);
    return absl::FailedPreconditionError(strerror(error));
  }
  return fd;
}

absl::StatusOr<int> ListenOnPath(const std::string& path) {
  sockaddr_un address{.sun_family = AF_UNIX};
  path.copy(address.sun_path, sizeof(address.sun_path) - 1);
  unlink(path.c_str());
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  // Nobody can connect before listen(), so the mode is set in time.
  if (fd >= 0 && bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 &&
      chmod(path.c_str(), S_IRWXU) == 0 && listen(fd, kBacklog) == 0) {
    return fd;
  }
  const std::string why = strerror(errno);
  if (fd >= 0) close(fd);
  return absl::FailedPreconditionError("cannot listen on " + path + ": " + why);
}

}  // namespace tholos::node
