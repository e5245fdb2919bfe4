#include "node/native/peer.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include "data/types/inet.h"

namespace tholos::node::native {

base::Endpoint PeerOf(int fd) {
  sockaddr_storage address{};
  socklen_t length = sizeof(address);
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&address), &length) != 0) return {};
  if (address.ss_family == AF_INET) {
    const auto* v4 = reinterpret_cast<const sockaddr_in*>(&address);
    return {data::FormatInet({reinterpret_cast<const char*>(&v4->sin_addr), 4}),
            ntohs(v4->sin_port)};
  }
  if (address.ss_family == AF_INET6) {
    const auto* v6 = reinterpret_cast<const sockaddr_in6*>(&address);
    std::string_view bytes(reinterpret_cast<const char*>(&v6->sin6_addr), 16);
    // An IPv4 client of a port that is bound to [::].
    if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr)) bytes.remove_prefix(12);
    return {data::FormatInet(bytes), ntohs(v6->sin6_port)};
  }
  return {};
}

}  // namespace tholos::node::native
