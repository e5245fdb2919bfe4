#include "cli/load/counter_ids.h"

#include <algorithm>

#include "base/coding.h"

namespace tholos::cli {
namespace {

// Each reservation costs one write of the progress file.
constexpr uint64_t kRecordsReserved = 1024;

}  // namespace

absl::StatusOr<CounterIds> CounterIds::For(const LoadProgress& before, const LoadProgress& load,
                                           uint64_t seed) {
  CounterIds fresh({.seed = seed});
  if (before.table_id != load.table_id) return fresh;
  // A finished file that was replaced, or that is loaded again in the same way, is a new load.
  if (before.complete && (!before.IsOfSameFile(load) || before.IsOf(load))) return fresh;
  if (before.counters.has_value() && before.counters->sent == 0) return fresh;
  if (!before.IsOf(load)) {
    return absl::FailedPreconditionError(
        "an earlier load added rows of this file to the counters, and the file or the options have "
        "changed since");
  }
  if (!before.counters.has_value()) {
    return absl::FailedPreconditionError(
        "an earlier release began this load of counters, and did not record which rows it sent");
  }
  return CounterIds(*before.counters);
}

std::string CounterIds::IdOf(uint64_t record) const {
  std::string id;
  base::PutBigEndian64(&id, inherited_.seed);
  base::PutBigEndian64(&id, record);
  return id;
}

absl::Status CounterIds::CheckRemembered(uint64_t record, absl::Time now) const {
  const absl::Time since = absl::FromUnixSeconds(inherited_.sent_since);
  if (record >= inherited_.sent || now < since + kLifetime) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this load of counters was cut off more than an hour ago, so the cluster no longer knows "
      "which of its last rows were counted");
}

bool CounterIds::Reserve(uint64_t record, absl::Time now) {
  if (record < sent_) return false;
  sent_ = record + kRecordsReserved;
  reservations_.push_back({sent_, now});
  return true;
}

void CounterIds::StopBefore(uint64_t record) { sent_ = std::clamp(record, inherited_.sent, sent_); }

CounterProgress CounterIds::ProgressAt(uint64_t settled) {
  while (!reservations_.empty() && reservations_.front().end <= settled) reservations_.pop_front();
  CounterProgress progress = inherited_;
  progress.sent = sent_;
  if (settled >= inherited_.sent && !reservations_.empty()) {
    progress.sent_since = absl::ToUnixSeconds(reservations_.front().time);
  }
  return progress;
}

}  // namespace tholos::cli
