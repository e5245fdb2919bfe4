#include "node/service_manager.h"

#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sysexits.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>

#include "base/needs_operator.h"

namespace tholos::node {

ServiceManager::ServiceManager() {
  const char* path = getenv("NOTIFY_SOCKET");
  if (path == nullptr || (path[0] != '/' && path[0] != '@')) return;
  address_ = path;
  if (address_.size() >= sizeof(sockaddr_un::sun_path)) return;
  if (address_[0] == '@') address_[0] = '\0';  // no file, but a name in the kernel
  socket_ = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  // A manager that does not read must not hold the node up.
  const timeval patience{.tv_sec = 1, .tv_usec = 0};
  setsockopt(socket_, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
}

ServiceManager::~ServiceManager() {
  if (socket_ >= 0) close(socket_);
}

void ServiceManager::Tell(std::string_view state) const {
  if (socket_ < 0) return;
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  memcpy(name.sun_path, address_.data(), address_.size());
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + address_.size());
  (void)sendto(socket_, state.data(), state.size(), MSG_NOSIGNAL,
               reinterpret_cast<const sockaddr*>(&name), length);
}

int ServiceManager::Fail(const absl::Status& error, int exit_status) const {
  std::string reason(error.message());
  std::ranges::replace(reason, '\n', ' ');
  Tell("STATUS=" + reason);
  const bool lasts = absl::IsInvalidArgument(error) || base::NeedsOperator(error);
  return socket_ >= 0 && lasts ? EX_CONFIG : exit_status;
}

}  // namespace tholos::node
