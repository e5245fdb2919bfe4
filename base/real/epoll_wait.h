// epoll_pwait2(), also where the kernel lacks it (before Linux 5.11) or a sandbox blocks it.
#pragma once

#include <poll.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

namespace tholos::base {

// A null `timeout` waits without a limit. Thread-safe.
inline int WaitForEpoll(int epoll_fd, epoll_event* events, int events_max,
                        const timespec* timeout) {
  constexpr int kEpollPwait2 = 441;  // on x86-64 and arm64
  static std::atomic<bool> has_pwait2 = true;
  if (has_pwait2.load(std::memory_order_relaxed)) {
    // glibc has a function for it only from 2.35.
    const int count =
        static_cast<int>(syscall(kEpollPwait2, epoll_fd, events, events_max, timeout, nullptr, 0L));
    if (count >= 0 || (errno != ENOSYS && errno != EPERM)) return count;
    has_pwait2.store(false, std::memory_order_relaxed);
  }
  // The timeout of epoll_wait() has only milliseconds.
  pollfd set{.fd = epoll_fd, .events = POLLIN, .revents = 0};
  const int ready = ppoll(&set, 1, timeout, nullptr);
  return ready <= 0 ? ready : epoll_wait(epoll_fd, events, events_max, 0);
}

}  // namespace tholos::base
