// JobRunner: runs the background work of one part of a node.
//
//   jobs_.Start({.name = "storage.open_again", .period = absl::Seconds(10)}, &Engine::OpenAgain, this);
//   co_await jobs_.Stop();
//
// A job repeats a step, and its steps never overlap. The runner waits between them, backs off after errors, logs them, and keeps the
// node's JobList current. An error of a step that ends during the stop does not count.
//
// Confined to one loop. It must be stopped, or have no work, when it is destroyed.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string_view>
#include <type_traits>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/annotate.h"
#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/job_list.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"

namespace tholos::base {

struct JobOptions {
  std::string_view name;  // "module.work", a literal
  // Its steps may take any time, because that grows with the data. Otherwise the job is failing once a step has taken ten minutes.
  bool is_bulk = false;
  // The pause between two steps.
  absl::Duration period = absl::InfiniteDuration();
  bool at_once = false;   // The first step has no pause before it.
  bool until_ok = false;  // The first success ends the job.
  // Setting or pulsing it ends a pause. The runner resets it before each step, and pulses it to stop the job.
  Event* trigger = nullptr;
  // The pause after an error, which no trigger ends. It doubles up to `retry_max`. Zero: an error changes no pause.
  absl::Duration retry = absl::ZeroDuration();
  absl::Duration retry_max = retry;
  // If set, each pause has 0.5 to 1.5 times its length, so that nodes do not act in step.
  RandomStream* jitter = nullptr;
  // Only work that requests or peers wait for belongs to the node's class.
  WorkOwner owner = {};
};

class JobRunner;

// What a step can tell the runner. It applies to this step alone.
class Job {
 public:
  Job(JobRunner& runner, const JobOptions& options) : runner_(runner), options_(options) {}

  // Replaces the period.
  void RunAgainIn(absl::Duration pause) { pause_ = pause; }
  // Adds a pause before that one, which no trigger ends.
  void RestFor(absl::Duration rest) { rest_ = rest; }
  // The job ends.
  void Finish() { finished_ = true; }
  // Return this from a step that has tried nothing, so that an earlier error stands.
  [[nodiscard]] absl::Status Skip() {
    skipped_ = true;
    return absl::OkStatus();
  }

 private:
  friend class JobRunner;
  using Step = absl::AnyInvocable<Task<absl::Status>(Job&)>;
  static Task<void> Run(std::shared_ptr<Job> self, Step step);
  void Record(absl::Status outcome, MonotonicTime began, const Clock& clock);
  void RecordOverdue(MonotonicTime began, const Clock& clock);
  void Wake();

  JobRunner& runner_;
  const JobOptions options_;
  JobList::Entry* entry_ = nullptr;
  uint64_t instance_ = 0;
  Event timer_;  // Only Wake ends a wait for it.
  absl::Duration pause_;
  absl::Duration rest_;
  bool finished_ = false;
  bool skipped_ = false;
  int64_t failures_ = 0;  // in a row
  MonotonicTime first_failure_;
  std::optional<absl::StatusCode> failing_;  // the code of the error that was logged last
};

class JobRunner {
 public:
  // Both outlive the runner.
  JobRunner(Metrics& metrics, Log& log) : list_(metrics.jobs()), log_(log) {}

  // Each step is std::invoke(step, bound...), with a Job& as its last argument if it takes one. It returns a status or nothing, or a
  // task of either. After the stop has begun, this does nothing.
  template <typename Function, typename... Bound>
  void Start(const JobOptions& options, Function step, Bound... bound) {
    Launch(options, [call = std::bind_front(step, bound...)](Job& job) mutable {
      if constexpr (std::is_invocable_v<decltype(call)&, Job&>) {
        return AsStep([&] { return call(job); });
      } else {
        return AsStep(call);
      }
    });
  }
  // For work that runs once. Stop waits for it.
  Scope& scope() { return scope_; }

  bool stopping() const { return stopping_.is_set(); }
  // A pause within a step. It ends early, with false, when the stop begins.
  Task<bool> Sleep(absl::Duration time);
  Task<bool> SleepUntil(MonotonicTime time);
  // No further step begins.
  void BeginStop();
  // Also waits for the steps and the tasks that are running.
  Task<void> Stop();

 private:
  friend class Job;
  static Task<absl::Status> OkAfter(Task<void> task);
  template <typename Call>
  static Task<absl::Status> AsStep(Call&& call) {
    using Result = decltype(call());
    if constexpr (std::is_same_v<Result, Task<absl::Status>>) {
      return call();
    } else if constexpr (std::is_same_v<Result, Task<void>>) {
      return OkAfter(call());
    } else if constexpr (std::is_void_v<Result>) {
      call();
      return Task<absl::Status>::Ready(absl::OkStatus());
    } else {
      return Task<absl::Status>::Ready(call());
    }
  }
  void Launch(const JobOptions& options, Job::Step step);

  JobList& list_;
  Log& log_;
  std::list<std::shared_ptr<Job>> jobs_;
  Event stopping_;
  Scope scope_;
};

}  // namespace tholos::base
