// What the encoders and decoders of read results share. read.h has the layout.
#pragma once

#include <cstdint>

#include "data/encoded_result.h"
#include "data/encoded_row.h"

namespace tholos::data {

inline constexpr uint8_t kReadVersion = 2;

enum ResultFlags : uint8_t {
  kMore = 0x01,
  kDescending = 0x02,
  kEnd = 0x04,
  kEndClustering = 0x08,
  kNeeded = 0x10,
  kOmitted = 0x20,
  kResultFlagsAll = 0x3F,
};

// These add to the figures of a result. `head` is a partition without its rows.
void CountHead(const Partition& head, uint32_t live_rows, const ReadCommand& command,
               EncodedResult* result);
inline void CountRow(size_t clustering_bytes, const RowFacts& row, EncodedResult* result) {
  result->counted_bytes += clustering_bytes + row.counted_bytes;
  result->dead_rows += row.live ? 0 : 1;
  result->tombstones += row.dead_cells + row.deletions;
  result->newest = std::max(result->newest, row.newest);
}

}  // namespace tholos::data
