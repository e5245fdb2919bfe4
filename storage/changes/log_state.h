// The file `state` of a change log. It lists all that is durable, so recovery reads no segment.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/schema/schema.h"
#include "storage/commitlog/log_position.h"

namespace tholos::storage {

// A byte offset in one node's change log. A crash can take the end of the log away, and a rollback more, so
// an offset has a meaning only together with the run of the process that reported it.
struct ChangePosition {
  uint64_t run = 0;
  uint64_t offset = 0;
  friend bool operator==(const ChangePosition&, const ChangePosition&) = default;
};

struct ChangeLogState {
  struct Segment {
    uint64_t bytes = 0;
    uint64_t checksum = 0;
    int64_t newest_seconds = 0;
  };
  struct Run {
    uint64_t id = 0;
    uint64_t start = 0;
    std::optional<uint64_t> replayed;  // the offset at which its replay of the commit log ended
  };
  data::TableId table;
  uint64_t layout = 0;
  std::vector<LogPosition>
      covered;            // For each shard, the last commit log group that has its entries.
  std::vector<Run> runs;  // oldest first
  bool loading = false;   // A bulk load may have ended without its marker.
  uint64_t first = 0;     // the offset of the first segment
  std::vector<Segment> segments;

  std::string Encode() const;
  // kDataLoss: it is damaged, or of an unknown version.
  static absl::StatusOr<ChangeLogState> Decode(std::string_view bytes);
};

}  // namespace tholos::storage
