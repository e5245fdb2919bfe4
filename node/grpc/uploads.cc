#include "node/grpc/uploads.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <algorithm>
#include <charconv>

#include "base/async/scope.h"
#include "base/errors.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kUploadPeriod = absl::Milliseconds(10);
// Refusing a request of which less has arrived would free too little.
constexpr int64_t kSmallUploadBytes = 64 << 10;

// 0 if the descriptor is no TCP connection any more. Both families have the port at the same offset.
uint32_t PeerPortOf(int socket) {
  sockaddr_in6 address = {};
  socklen_t size = sizeof(address);
  if (getpeername(socket, reinterpret_cast<sockaddr*>(&address), &size) != 0 ||
      address.sin6_family == AF_UNIX)
    return 0;
  return ntohs(address.sin6_port);
}

// The C library's tcp_info ends before the kernel's field tcpi_bytes_received.
int64_t BytesReceivedOn(int socket) {
  struct {
    char earlier[128];
    int64_t bytes_received;
  } info = {};
  socklen_t size = sizeof(info);
  return getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.bytes_received : 0;
}

}  // namespace

void Uploads::AddSocket(int socket) {
  const uint32_t port = PeerPortOf(socket);
  if (port == 0) return;
  const std::lock_guard lock(mutex_);
  for (auto [known, end] = sockets_.equal_range(port); known != end;)
    known = known->second == socket || PeerPortOf(known->second) != port ? sockets_.erase(known)
                                                                         : std::next(known);
  sockets_.emplace(port, socket);
}

bool Uploads::HasOpenSocket() {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(
      sockets_, [](const auto& known) { return PeerPortOf(known.second) == known.first; });
}

bool Uploads::HasOpenSocket(uint32_t peer_port) {
  const std::lock_guard lock(mutex_);
  const auto [first, end] = sockets_.equal_range(peer_port);
  return std::any_of(first, end,
                     [](const auto& known) { return PeerPortOf(known.second) == known.first; });
}

uint64_t Uploads::Begin(Call* call, std::string_view peer) {
  Upload upload{.call = call};
  peer.remove_prefix(peer.rfind(':') + 1);
  std::from_chars(peer.begin(), peer.end(), upload.port);  // The socket file has no port.
  std::unique_lock lock(mutex_);
  const uint64_t number = ++last_number_;
  uploads_.emplace(number, upload);
  const bool starts = !std::exchange(supervising_, true);
  lock.unlock();
  if (starts) base::SpawnDetached(loop_, Supervise(shared_from_this()));
  return number;
}

bool Uploads::End(uint64_t number) {
  const std::lock_guard lock(mutex_);
  return uploads_.erase(number) > 0;
}

base::Task<void> Uploads::Supervise(std::shared_ptr<Uploads> /*self*/) {
  for (bool goes_on = true; goes_on;) {
    co_await base::SleepFor(kUploadPeriod);
    std::unique_lock lock(mutex_);
    Measure();
    const auto refused = TakeRefused();
    goes_on = supervising_ = !uploads_.empty();
    lock.unlock();
    for (const auto& [call, why] : refused) call->Refuse(why);
  }
}

// The uploads that have lasted a whole period share what their connection has received in it.
void Uploads::Measure() {
  std::map<uint32_t, std::vector<Upload*>> lasting;
  for (auto& [number, upload] : uploads_) {
    std::vector<Upload*>& of_port = lasting[upload.port];
    if (number <= measured_number_) of_port.push_back(&upload);
  }
  measured_number_ = last_number_;
  std::map<uint32_t, int64_t> before = std::exchange(received_, {});
  for (const auto& [port, uploads] : lasting) {
    for (auto [known, end] = sockets_.equal_range(port); known != end; ++known) {
      if (PeerPortOf(known->second) == port) received_[port] += BytesReceivedOn(known->second);
    }
    const int64_t bytes = std::max<int64_t>(received_[port] - before[port], 0);
    for (Upload* upload : uploads) {
      upload->bytes += bytes / std::ssize(uploads);
      upload->idle_periods = bytes > 0 ? 0 : upload->idle_periods + 1;
    }
  }
}

std::vector<std::pair<Uploads::Call*, absl::Status>> Uploads::TakeRefused() {
  std::vector<std::pair<Call*, absl::Status>> refused;
  int64_t held = 0;
  for (auto each = uploads_.begin(); each != uploads_.end();) {
    const Upload& upload = each->second;
    const bool stalled = upload.idle_periods * kUploadPeriod > stall_timeout_;
    if (stalled ||
        (held > 0 && upload.bytes > kSmallUploadBytes && held + upload.bytes > bytes_max_)) {
      refused.emplace_back(
          upload.call,
          base::Overloaded(stalled ? "the request has stopped arriving"
                                   : "too many bytes of requests are arriving at once"));
      each = uploads_.erase(each);
    } else {
      held += upload.bytes;
      ++each;
    }
  }
  return refused;
}

}  // namespace tholos::node
