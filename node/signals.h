// How signals end the server, before and after its node is up.
#pragma once

#include <csignal>
#include <thread>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "node/log.h"

namespace tholos::node {

// Before any thread is started. Only the code below then takes SIGINT, SIGTERM and kRestartSignal.
void BlockSignals();
// Returns the number of one of these three.
int WaitForSignal();
// A second signal ends the process at once: everything acknowledged is on disk anyway.
void EndOnNextSignal();

// The reason why the node asked to be stopped, if it did. Thread-safe.
class FatalError {
 public:
  void StopProcess(const absl::Status& why);
  absl::Status status() const;

 private:
  mutable absl::Mutex mutex_;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

// Until it is destroyed a signal ends the process at once, with 0 unless there is a fatal error: a start may be cut off anywhere.
class EndsOnSignal {
 public:
  EndsOnSignal(ProcessLog& log, const FatalError& fatal);
  ~EndsOnSignal();

 private:
  void Watch();

  const int signals_;
  const int done_;
  ProcessLog& log_;
  const FatalError& fatal_;
  std::thread thread_;
};

}  // namespace tholos::node
