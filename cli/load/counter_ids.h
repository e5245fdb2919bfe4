// The request ids that make a resumed load of counters count each record once.
//
//   records   0 ............ settled ............ sent ............ end
//                counted      perhaps counted      not counted
//
// A record's id is the load's random seed followed by the record's number. The progress file holds the
// seed, and it holds `sent` before any record below `sent` goes out. A resumed load therefore repeats the
// records in doubt with their first ids, and the cluster counts those that it has not counted yet.
//
// The cluster guarantees to remember an id for one hour (docs/reference/counters.md). After that, nobody knows which
// of the records in doubt were counted, and the load refuses to resume. A load that stopped in an orderly
// way has no records in doubt, and can resume at any time.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/load/load_progress.h"

namespace tholos::cli {

class CounterIds {
 public:
  static constexpr absl::Duration kLifetime = absl::Hours(1);

  // `before` is the content of the progress file, and `load` describes the load that is starting. `seed` is
  // random, and is used unless the load resumes. kFailedPrecondition: rows could be counted twice.
  static absl::StatusOr<CounterIds> For(const LoadProgress& before, const LoadProgress& load,
                                        uint64_t seed);

  std::string IdOf(uint64_t record) const;
  // kFailedPrecondition: an earlier run may have sent the record, and its id may be forgotten by now.
  absl::Status CheckRemembered(uint64_t record, absl::Time now) const;

  // Call this before a record is first sent. If it returns true, save the progress before sending.
  bool Reserve(uint64_t record, absl::Time now);
  // No record from `record` on was sent by this run, and none will be.
  void StopBefore(uint64_t record);
  // What the progress file must hold when the first `settled` records are settled.
  CounterProgress ProgressAt(uint64_t settled);

 private:
  explicit CounterIds(CounterProgress inherited) : inherited_(inherited), sent_(inherited.sent) {}

  struct Reservation {
    uint64_t end = 0;
    absl::Time time;
  };

  CounterProgress inherited_;
  uint64_t sent_;
  std::deque<Reservation> reservations_;  // of this run, while they have unsettled records
};

}  // namespace tholos::cli
