// The options of repair.
#pragma once

#include <cstdint>

#include "absl/time/time.h"

namespace tholos::repair {

struct Options {
  // Every range is repaired within this time, or within half its table's grace period if that is less.
  // Infinite: only lost data is repaired without a command.
  absl::Duration interval = absl::Hours(24);
  // The stored bytes that a pass reads per second on each replica. 0: no limit.
  uint64_t bytes_per_second = 32 << 20;
  // Every SSTable is read within this time. Infinite: only when a read or a compaction has failed.
  absl::Duration scrub_interval = absl::Hours(7 * 24);
  // No write and no Paxos round takes longer (coordinator/options.h).
  absl::Duration request_time_max = absl::Seconds(30);

  // Replicas compare this much at a time. Three sessions hold three such pages in memory.
  uint64_t page_bytes = 2 << 20;
  // The page of a pass with a rate limit, between nearby replicas.
  uint64_t throttled_page_bytes = 128 << 10;
  // A session covers this much of a table, so an interruption costs no more.
  uint64_t session_bytes = 256 << 20;
  // Reading through an unwritten stretch of less than this is cheaper than seeking in every SSTable.
  uint64_t skip_bytes_min = 128 << 10;
  // Scheduled passes take the rate that their interval needs (rate.h), and others at least that.
  bool derives_rate = true;
};

}  // namespace tholos::repair
