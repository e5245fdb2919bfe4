#include "base/job_list.h"

#include <algorithm>

#include "base/check.h"

namespace tholos::base {

std::pair<JobList::Entry*, uint64_t> JobList::Add(std::string_view name,
                                                  std::function<void()> wake) {
  const MutexLock lock(&mutex_);
  std::unique_ptr<Entry>& entry = entries_[std::string(name)];
  if (entry == nullptr) {
    const Metrics::Labels job = {{"name", std::string(name)}};
    entry = std::make_unique<Entry>(
        metrics_.AddCounter("tholos_job_steps_total", "Steps of a background job.", job),
        metrics_.AddCounter("tholos_job_failures_total", "Steps of a background job that failed.",
                            job),
        metrics_.AddCounter("tholos_job_microseconds_total",
                            "Time in the steps of a background job, their waits included.", job),
        metrics_.AddGauge("tholos_job_failing",
                          "Instances of a background job that have a lasting error.", job),
        metrics_.AddGauge("tholos_job_last_success_timestamp_seconds",
                          "When a step of a background job last succeeded; 0 if none has.", job));
  }
  entry->wakers[++instances_] = std::move(wake);
  return {entry.get(), instances_};
}

void JobList::Remove(Entry& entry, uint64_t instance) {
  const MutexLock lock(&mutex_);
  entry.wakers.erase(instance);
  entry.failing_since.erase(instance);
  entry.failing.Set(std::ssize(entry.failing_since));
}

void JobList::NoteOutcome(Entry& entry, uint64_t instance, const absl::Status& outcome,
                          int64_t wall_seconds, std::optional<MonotonicTime> failing_since) {
  const MutexLock lock(&mutex_);
  entry.failing_since.erase(instance);
  if (failing_since.has_value()) entry.failing_since[instance] = *failing_since;
  entry.failing.Set(std::ssize(entry.failing_since));
  if (outcome.ok()) return;
  entry.failures.Add();
  entry.last_error = outcome;
  entry.last_error_seconds = wall_seconds;
}

std::vector<JobStatus> JobList::Read(const Clock& clock) const {
  std::vector<JobStatus> all;
  const MutexLock lock(&mutex_);
  for (const auto& [name, entry] : entries_) {
    JobStatus status{.name = name,
                     .instances = entry->wakers.size(),
                     .running = entry->running,
                     .steps = entry->steps.value(),
                     .failures = entry->failures.value(),
                     .time = absl::Microseconds(entry->micros.value()),
                     .last_success_seconds = entry->last_success_seconds.value(),
                     .last_error_seconds = entry->last_error_seconds,
                     .last_error = std::string(entry->last_error.message())};
    for (const auto& [instance, since] : entry->failing_since)
      status.failing_for = std::max(status.failing_for, std::optional(clock.Now() - since));
    all.push_back(std::move(status));
  }
  return all;
}

void JobList::Inject(std::string_view name, absl::Status error) {
  const MutexLock lock(&mutex_);
  const auto found = entries_.find(name);
  THOLOS_CHECK(found != entries_.end()) << "no job " << name;
  found->second->injects = !error.ok();
  found->second->injected = std::move(error);
  for (const auto& [instance, wake] : found->second->wakers) wake();
}

absl::Status JobList::Injected(const Entry& entry) const {
  if (!entry.injects) return absl::OkStatus();
  const MutexLock lock(&mutex_);
  return entry.injected;
}

}  // namespace tholos::base
