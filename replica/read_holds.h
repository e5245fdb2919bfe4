// ReadHolds: lets a long SERIAL read finish on a partition that is written all the time.
//
// Such a read starts again whenever a write overtakes it (coordinator/decide/serial_read.h). It then asks the acceptors
// to refuse the ballots of writers for a while. If any was refused, the writers get as much time before the next hold.
// Holds are in memory and serve only progress: the read is checked whether or not they have lasted.
//
//   HOLD   table id (16) | token (8) | reader (8) | microseconds (varint; 0 releases)  ->  AcceptAnswer
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "base/time.h"
#include "replica/decisions.h"

namespace tholos::replica {

inline constexpr absl::Duration kHoldMax = absl::Seconds(2);

struct HoldMessage {
  data::TableId table;
  data::Token token = 0;
  uint64_t reader = 0;
  absl::Duration time;
};
std::string Encode(const HoldMessage& message);
absl::StatusOr<HoldMessage> DecodeHoldMessage(std::string_view bytes);

// No hold refuses a ballot with this mark. It proposes no new write.
void MarkAsReaders(Ballot* ballot);
bool IsReaders(const Ballot& ballot);

class ReadHolds {
 public:
  // Takes or releases a hold. A result above zero is the time after which to try again.
  absl::Duration Apply(const HoldMessage& message, base::MonotonicTime now);
  bool RefusesWriter(const DecisionPlace& place, base::MonotonicTime now);

 private:
  struct Hold {
    base::MonotonicTime began;
    base::MonotonicTime ends;
    std::set<uint64_t> readers;
    bool has_refused = false;

    base::MonotonicTime EndOfWritersTurn() const;
  };
  void ForgetEnded(base::MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::atomic<bool> any_ = false;
  base::Mutex mutex_;
  std::map<std::pair<data::TableId, data::Token>, Hold> holds_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::replica
