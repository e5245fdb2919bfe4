// Calls to one node through a client::Session, for a caller that blocks while too many are open.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/synchronization/mutex.h"
#include "cli/options.h"
#include "client/channels.h"
#include "client/session.h"
#include "client/timers.h"

namespace tholos::cli {

// Whether an error with this absl::StatusCode may pass, and how often a call is tried.
bool IsRetriable(uint32_t code);
inline constexpr int kAttemptsMax = 8;

// Thread-safe.
class Pipeline {
 public:
  // It is called once, on any thread. If the stream has broken, the answer has an error with the code UNAVAILABLE.
  using Callback = std::function<void(const tholos::v1::SessionAnswer&)>;

  Pipeline(const GlobalOptions& options, const std::string& target);
  // Waits for every open call.
  ~Pipeline();

  void Submit(tholos::v1::SessionCall call, Callback done);
  // Blocks until fewer than `limit` calls are open. A call is open until its callback has returned.
  void WaitBelow(int limit);

 private:
  void ScheduleSweep();

  const uint32_t timeout_ms_;
  client::Channels channels_;  // It outlives the session, whose channel it destroys.
  std::shared_ptr<client::Session> session_;
  client::Timers timers_;
  absl::Mutex mutex_;
  int open_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace tholos::cli
