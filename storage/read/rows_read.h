// Runs a read command over the merged rows of a table, in turns that end by time.
#pragma once

#include <cstdint>
#include <optional>

#include "base/clock.h"
#include "data/encoded_result.h"
#include "data/result_writer.h"
#include "storage/read/merged_rows.h"

namespace tholos::storage {

// Confined to the shard that reads.
//
//   RowsRead read(command, dropped, options);
//   read.rows().AddPartitionOf(view);
//   if (!read.TryFinish()) THOLOS_CO_RETURN_IF_ERROR(co_await read.Finish());
//   co_return read.TakeResult();
class RowsRead {
 public:
  // Other requests of the shard wait for at most this long, and for the work up to the first look at the clock.
  static constexpr absl::Duration kTurnTime = absl::Microseconds(400);
  struct Options {
    const base::Clock& clock;
    base::Deadline deadline = base::Deadline::Infinite();
    // A turn also ends after so many rows, changes and partitions. The simulator's clock stands still during a turn.
    uint32_t turn_steps = 8192;
    MergedRows::Options merge = {};
    bool is_one_row = false;  // as for data::ResultWriter
  };
  // `command` outlives it.
  RowsRead(const data::ReadCommand& command, data::DroppedCells dropped, const Options& options);

  const data::Selection& selection() const { return selection_; }
  MergedRows& rows() { return rows_; }

  // Runs for one turn, or until it needs the disk. True: the result is complete.
  bool TryFinish();
  // Does the rest after TryFinish returned false. kDataLoss names the file and block; kDeadlineExceeded.
  base::Task<absl::Status> Finish();
  data::EncodedResult TakeResult() { return writer_.Finish(); }

 private:
  enum class Outcome : uint8_t { kDone, kWait, kTurnEnded, kMalformed };
  Outcome RunTurn();
  bool IsTurnOver();

  const Options options_;
  const data::ReadCommand& command_;
  const data::Selection selection_;
  MergedRows rows_;
  data::ResultWriter writer_;
  Outcome outcome_ = Outcome::kDone;
  bool in_partition_ = false;
  // These belong to the present turn.
  uint32_t steps_ = 0;
  uint64_t bytes_since_check_ = 0;
  std::optional<base::MonotonicTime> turn_end_;
};

}  // namespace tholos::storage
