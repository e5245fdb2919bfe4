// JobList: the state of a node's background jobs (job_runner.h), by name. The metrics, system_views.jobs and the doctor read it.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/clock.h"
#include "base/metrics.h"
#include "base/mutex.h"

namespace tholos::base {

// A job may run once for each shard or table. This covers all of its instances.
struct JobStatus {
  std::string name;
  uint64_t instances = 0;
  uint64_t running = 0;  // instances that are in a step
  uint64_t steps = 0;
  uint64_t failures = 0;
  absl::Duration time;               // in steps, their waits included
  int64_t last_success_seconds = 0;  // wall times, or 0
  int64_t last_error_seconds = 0;
  std::string last_error;
  // It is set while an instance is failing: it has had only errors for a minute, or since one that will not pass by itself, such as
  // a full disk. This is the time since the first of them.
  std::optional<absl::Duration> failing_for;
};

// Thread-safe.
class JobList {
 public:
  explicit JobList(Metrics& metrics) : metrics_(metrics) {}

  // The jobs that have been started, in the order of their names.
  std::vector<JobStatus> Read(const Clock& clock) const;
  // For tests: the job takes a step now, and its steps end with this error until OK is injected.
  void Inject(std::string_view name, absl::Status error);

 private:
  friend class Job;
  friend class JobRunner;
  struct Entry {
    Counter& steps;
    Counter& failures;
    Counter& micros;
    Gauge& failing;
    Gauge& last_success_seconds;
    std::atomic<uint64_t> running = 0;
    std::atomic<bool> injects = false;
    // The list's mutex guards the rest. The keys are numbers of instances.
    std::map<uint64_t, std::function<void()>> wakers;
    std::map<uint64_t, MonotonicTime> failing_since;
    int64_t last_error_seconds = 0;
    absl::Status last_error;
    absl::Status injected;
  };

  // Returns the entry, which lives as long as the list, and the number of the instance.
  std::pair<Entry*, uint64_t> Add(std::string_view name, std::function<void()> wake);
  void Remove(Entry& entry, uint64_t instance);
  // Call this for each error, and for the first success after one.
  void NoteOutcome(Entry& entry, uint64_t instance, const absl::Status& outcome,
                   int64_t wall_seconds, std::optional<MonotonicTime> failing_since);
  absl::Status Injected(const Entry& entry) const;

  Metrics& metrics_;
  mutable Mutex mutex_;
  uint64_t instances_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<std::string, std::unique_ptr<Entry>, std::less<>> entries_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::base
