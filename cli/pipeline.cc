#include "cli/pipeline.h"

#include <utility>

#include "cli/connection.h"

namespace tholos::cli {

bool IsRetriable(uint32_t code) {
  using enum absl::StatusCode;
  const auto error = static_cast<absl::StatusCode>(code);
  return error == kUnavailable || error == kDeadlineExceeded || error == kAborted ||
         error == kResourceExhausted;
}

Pipeline::Pipeline(const GlobalOptions& options, const std::string& target)
    : timeout_ms_(static_cast<uint32_t>(absl::ToInt64Milliseconds(options.timeout()))),
      channels_(LoginOf(options)),
      session_(std::make_shared<client::Session>(
          std::make_shared<client::Route>(target, channels_, options.timeout()), nullptr)) {
  ScheduleSweep();
}

Pipeline::~Pipeline() {
  WaitBelow(1);
  timers_.Stop();
  session_->Cancel();
  session_->AwaitStreams();
}

void Pipeline::ScheduleSweep() {
  timers_.At(timers_.Now() + absl::Milliseconds(500), [this] {
    session_->Sweep(timers_.Now());
    channels_.Bury();
    ScheduleSweep();
  });
}

void Pipeline::Submit(v1::SessionCall call, Callback done) {
  if (call.timeout_ms() == 0) call.set_timeout_ms(timeout_ms_);
  {
    const absl::MutexLock lock(&mutex_);
    ++open_;
  }
  // The node's timeout begins when the call has arrived, which takes long on a slow link.
  const base::MonotonicTime give_up =
      timers_.Now() + absl::Milliseconds(call.timeout_ms()) + absl::Minutes(5);
  session_->Submit(
      std::move(call), give_up,
      [this, done = std::move(done)](const v1::SessionAnswer* answer,
                                     const client::Failure& failure) {
        if (answer != nullptr) {
          done(*answer);
        } else {
          v1::SessionAnswer broken;
          broken.mutable_error()->set_code(static_cast<uint32_t>(absl::StatusCode::kUnavailable));
          broken.mutable_error()->set_message(std::string(failure.status.message()));
          done(broken);
        }
        const absl::MutexLock lock(&mutex_);
        --open_;
      });
}

void Pipeline::WaitBelow(int limit) {
  const auto is_below = [this, limit]()
                            ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return open_ < limit; };
  const absl::MutexLock lock(&mutex_, absl::Condition(&is_below));
}

}  // namespace tholos::cli
