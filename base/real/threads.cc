#include "base/real/threads.h"

#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/real/real_loop.h"

namespace tholos::base {

std::thread StartThread(std::string name, absl::AnyInvocable<void()> body) {
  name.resize(std::min<size_t>(name.size(), 15));
  // A new thread inherits the mask, so no signal finds it with an open one.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  std::thread thread([name = std::move(name), body = std::move(body)]() mutable {
    pthread_setname_np(pthread_self(), name.c_str());
    body();
  });
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return thread;
}

void YieldToOthers() {
  // Nice values are a thread's own on Linux. What cannot be changed does no harm.
  constexpr int kNicer = 10;
  const auto thread = static_cast<id_t>(gettid());
  (void)setpriority(PRIO_PROCESS, thread, getpriority(PRIO_PROCESS, thread) + kNicer);
}

absl::Duration ThreadCpuTime() {
  timespec used;
  // A loop compares its readings, also those that it takes as a guest of another thread.
  const RealLoop* const loop = RealLoop::CurrentOrNull();
  clock_gettime(loop != nullptr ? loop->cpu_clock() : CLOCK_THREAD_CPUTIME_ID, &used);
  return absl::DurationFromTimespec(used);
}

}  // namespace tholos::base
