#include "node/signals.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cerrno>

#include "node/self_restart.h"

namespace tholos::node {
namespace {

sigset_t EndingSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  return signals;
}

sigset_t TakenSignals() {
  sigset_t signals = EndingSignals();
  sigaddset(&signals, kRestartSignal);
  return signals;
}

int DescriptorOfSignals(sigset_t signals) { return signalfd(-1, &signals, SFD_CLOEXEC); }

}  // namespace

void BlockSignals() {
  const sigset_t signals = TakenSignals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);
}

int WaitForSignal() {
  const sigset_t signals = TakenSignals();
  int number = 0;
  sigwait(&signals, &number);
  return number;
}

void EndOnNextSignal() {
  signal(SIGINT, SIG_DFL);
  signal(SIGTERM, SIG_DFL);
  const sigset_t signals = EndingSignals();
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}

void FatalError::StopProcess(const absl::Status& why) {
  const absl::MutexLock lock(&mutex_);
  status_.Update(why);
  (void)kill(getpid(), SIGTERM);
}

absl::Status FatalError::status() const {
  const absl::MutexLock lock(&mutex_);
  return status_;
}

EndsOnSignal::EndsOnSignal(ProcessLog& log, const FatalError& fatal)
    : signals_(DescriptorOfSignals(EndingSignals())),
      done_(eventfd(0, EFD_CLOEXEC)),
      log_(log),
      fatal_(fatal),
      thread_([this] { Watch(); }) {}

EndsOnSignal::~EndsOnSignal() {
  const uint64_t one = 1;
  [[maybe_unused]] const ssize_t n = write(done_, &one, sizeof(one));
  thread_.join();
  close(signals_);
  close(done_);
}

void EndsOnSignal::Watch() {
  pollfd fds[] = {{signals_, POLLIN, 0}, {done_, POLLIN, 0}};
  while (poll(fds, 2, -1) < 0 && errno == EINTR) {
  }
  if (fds[1].revents != 0 || fds[0].revents == 0) return;
  const bool has_failed = !fatal_.status().ok();
  if (!has_failed) log_.Info("node", "stopped before it was up");
  log_.Flush();
  _exit(has_failed ? 1 : 0);
}

}  // namespace tholos::node
