#include "base/job_runner.h"

#include "base/backoff.h"
#include "base/errors.h"
#include "base/job_pace.h"
#include "base/strings.h"

namespace tholos::base {
namespace {

constexpr absl::Duration kPatience = absl::Minutes(1);
constexpr absl::Duration kOverdueAfter = absl::Minutes(10);

// Other errors come from peers that restart, peaks of load, and races with a change of the schema or the ring.
bool IsLasting(const absl::Status& error) {
  if (absl::IsResourceExhausted(error))
    return GetRequestError(error).value_or(RequestError()).kind != RequestErrorKind::kOverloaded;
  return absl::IsDataLoss(error) || absl::IsInternal(error) || absl::IsInvalidArgument(error) ||
         absl::IsPermissionDenied(error);
}

}  // namespace

void JobRunner::Launch(const JobOptions& options, Job::Step step) {
  if (stopping()) return;
  const auto job = jobs_.emplace_back(std::make_shared<Job>(*this, options));
  std::tie(job->entry_, job->instance_) =
      list_.Add(options.name, [&loop = Loop::Current(), weak = std::weak_ptr(job)] {
        loop.Post([weak] {
          if (const auto alive = weak.lock()) alive->Wake();
        });
      });
  const OwnerScope owner(options.owner);
  scope_.Spawn(Job::Run(job, std::move(step)));
}

Task<absl::Status> JobRunner::OkAfter(Task<void> task) {
  co_await std::move(task);
  co_return absl::OkStatus();
}

Task<bool> JobRunner::Sleep(absl::Duration time) {
  return SleepUntil(Loop::Current().clock().Now() + time);
}

Task<bool> JobRunner::SleepUntil(MonotonicTime time) {
  co_await stopping_.WaitUntil(time);
  co_return !stopping();
}

void JobRunner::BeginStop() {
  stopping_.Set();
  for (const auto& job : jobs_) job->Wake();
}

Task<void> JobRunner::Stop() {
  BeginStop();
  return scope_.Stop();
}

void Job::Wake() {
  timer_.Pulse();
  if (options_.trigger != nullptr) options_.trigger->Pulse();
}

Task<void> Job::Run(std::shared_ptr<Job> self, Step step) {
  Job& job = *self;
  const JobOptions& options = job.options_;
  const Clock& clock = Loop::Current().clock();
  const auto jittered = [&options](absl::Duration time) {
    return options.jitter == nullptr ? time : time * (0.5 + options.jitter->Unit());
  };
  Event& trigger = options.trigger == nullptr ? job.timer_ : *options.trigger;
  const absl::Duration period = job_pace ? options.period * job_pace(options.name) : options.period;
  job.pause_ = options.at_once ? absl::ZeroDuration() : period;
  while (!job.runner_.stopping()) {
    if (job.pause_ > absl::ZeroDuration())
      co_await trigger.WaitUntil(clock.Now() + jittered(job.pause_));
    if (job.runner_.stopping()) break;
    trigger.Reset();
    job.pause_ = period;
    job.rest_ = absl::ZeroDuration();
    job.skipped_ = false;
    const MonotonicTime began = clock.Now();
    ++job.entry_->running;
    Timer overdue;
    if (!options.is_bulk)
      overdue.Start(began + kOverdueAfter, [&] { job.RecordOverdue(began, clock); });
    absl::Status outcome = co_await step(job);
    overdue.Cancel();
    --job.entry_->running;
    job.Record(std::move(outcome), began, clock);
    if (job.finished_ || job.runner_.stopping()) break;
    if (job.failures_ > 0 && !job.skipped_ && options.retry > absl::ZeroDuration()) {
      job.rest_ = jittered(Backoff(options.retry, options.retry_max, job.failures_));
      job.pause_ = absl::ZeroDuration();
    }
    if (job.rest_ > absl::ZeroDuration()) {
      co_await job.timer_.WaitUntil(clock.Now() + job.rest_);
    } else if (job.pause_ <= absl::ZeroDuration() || trigger.is_set()) {
      co_await Yield();
    }
  }
  job.runner_.list_.Remove(*job.entry_, job.instance_);
  job.runner_.jobs_.remove(self);
}

void Job::RecordOverdue(MonotonicTime began, const Clock& clock) {
  const absl::Status error = absl::DeadlineExceededError(
      StrCat("a step has not ended after ", absl::FormatDuration(kOverdueAfter)));
  if (failures_++ == 0) first_failure_ = began;
  failing_ = error.code();
  runner_.log_.Warning(options_.name.substr(0, options_.name.find('.')),
                       StrCat("the job ", options_.name, " fails: ", error.message()));
  runner_.list_.NoteOutcome(*entry_, instance_, error, clock.WallSeconds(), first_failure_);
}

void Job::Record(absl::Status outcome, MonotonicTime began, const Clock& clock) {
  if (absl::Status injected = runner_.list_.Injected(*entry_); !injected.ok()) {
    outcome = std::move(injected);
    skipped_ = false;
  }
  entry_->micros.Add(static_cast<uint64_t>(clock.Now().nanos / 1000 - began.nanos / 1000));
  if (skipped_ || runner_.stopping()) return;
  entry_->steps.Add();
  if (outcome.ok()) entry_->last_success_seconds.Set(clock.WallSeconds());
  finished_ |= outcome.ok() && options_.until_ok;
  if (outcome.ok() && failures_ == 0) return;
  if (failures_ == 0) first_failure_ = clock.Now();
  failures_ = outcome.ok() ? 0 : failures_ + 1;
  // A run of errors gets a line for each change of a lasting error's code, and one at its end.
  const std::string_view part = options_.name.substr(0, options_.name.find('.'));
  if (outcome.ok()) {
    if (std::exchange(failing_, std::nullopt).has_value())
      runner_.log_.Info(part, StrCat("the job ", options_.name, " works again"));
  } else if (IsLasting(outcome)
                 ? failing_ != outcome.code()
                 : !failing_.has_value() && clock.Now() - first_failure_ >= kPatience) {
    failing_ = outcome.code();
    runner_.log_.Warning(part, StrCat("the job ", options_.name, " fails: ", outcome.message()));
  }
  runner_.list_.NoteOutcome(*entry_, instance_, outcome, clock.WallSeconds(),
                            failing_.has_value() ? std::optional(first_failure_) : std::nullopt);
}

}  // namespace tholos::base
