// The result of a read in the form in which it travels (read.h has the layout).
//
// A replica writes it from the rows as they are stored. The same bytes are its response and make its digest, and the coordinator
// writes the client's rows from them. It decodes them only if replicas disagree.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/checksum.h"
#include "data/read.h"

namespace tholos::data {

// Well-formed partitions, one behind the other, with their tombstones. PartitionReader goes through them.
struct EncodedPartitions {
  bool empty() const { return count == 0; }
  std::string_view view() const { return std::string_view(bytes).substr(begin, end - begin); }
  void Append(EncodedPartitions later);
  // All of its rows must be live.
  void Append(const Partition& later);

  std::string bytes;
  size_t begin = 0;
  size_t end = 0;
  uint32_t count = 0;
  uint32_t live_rows = 0;  // as CountLiveRows
};

struct EncodedResult {
  // kDataLoss unless the bytes can be a response to `command`: well formed, within its partition or range, behind its `after`, not
  // beyond its bytes_max, and with some progress if they say that there is more. Resolution would otherwise go wrong or in circles.
  static absl::StatusOr<EncodedResult> Parse(std::string bytes, const ReadCommand& command);

  // As EncodeReadResult gives them.
  const std::string& bytes() const { return partitions.bytes; }
  base::Hash128 Digest() const { return base::ContentHash128(bytes()); }
  ReadResult Decode() const;

  EncodedPartitions partitions;
  // These three are as in ReadResult.
  bool more = false;
  bool omitted = false;
  uint64_t needed = 0;
  std::optional<Position> next;  // LastPosition, if there is more
  uint64_t counted_bytes = 0;    // as CountBytes
  uint64_t dead_rows = 0;
  // Of cells, collections, rows, ranges and partitions. Expired values have become tombstones.
  uint64_t tombstones = 0;
  Timestamp newest = kNoTimestamp;  // the largest timestamp
  // Some partition has a live static row and no live row.
  bool has_static_row_alone = false;
  // Its replica awaited a peer that could know of a rollback (replica/unconfirmed_result.h). This is not part of the bytes.
  bool unconfirmed = false;
};

}  // namespace tholos::data
