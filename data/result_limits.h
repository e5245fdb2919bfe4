// ResultLimits: decides where the result of a read command ends. source.h (Collect) has the rules.
//
// It sees only the sizes of rows, so it serves results that are decoded (collect.cc) and those that stay encoded
// (result_writer.h). For each partition:
//
//   BeginPartition, then TakeRow and TakeChange until partition_ended(), then EndPartition
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "data/range_collector.h"
#include "data/read.h"

namespace tholos::data {

// Expires a row and leaves the columns that `command` needs. Returns the bytes that were left out, as KeepColumns does.
size_t PrepareRow(const ReadCommand& command, Row* row);
// The same; a row of which nothing is left is removed.
size_t PrepareRow(const ReadCommand& command, std::optional<Row>* row);

class ResultLimits {
 public:
  // A result also ends when this much of its rows was left out. Its work, and the blocks that it holds, then have the bounds that
  // they have with whole rows.
  static uint64_t LeftOutBytesMax(const ReadCommand& command) {
    return std::clamp(std::min(command.bytes_limit, command.bytes_max), kReadBytesDefault,
                      kIsolatedBytesMax);
  }

  // `command` outlives it.
  explicit ResultLimits(const ReadCommand& command);

  // The static row is prepared. False: it is left out.
  bool BeginPartition(const DecoratedKey& key, const Deletion& deletion,
                      const std::optional<Row>& static_row, size_t left_out);
  // The row is prepared and not empty, and `bytes` are its ApproximateBytes. `left_out` is from PrepareRow. False: it is left out.
  bool TakeRow(std::string_view clustering, size_t bytes, size_t left_out, bool live);
  void TakeChange(std::string_view at, const Deletion& deletion);
  // The result ends, or the partition has all the rows that it may have.
  bool partition_ended() const { return last_.has_value(); }
  // `has_header`: the partition has a tombstone or a static row. False: it is left out.
  bool EndPartition(bool has_header, RangeTombstones* ranges);

  // These describe the latest partition.
  uint64_t rows() const { return rows_; }
  uint32_t live_rows() const { return live_rows_; }
  bool is_static_row_alone() const { return live_static_ && live_rows_ == 0; }

  // These are as in ReadResult. No partition may begin once there is `more`.
  bool more() const { return more_; }
  bool omitted() const { return omitted_; }
  uint64_t needed() const { return needed_; }
  const std::optional<Position>& end() const { return end_; }
  // LastPosition of a result with `more`.
  std::optional<Position> Next() const;

 private:
  // A range tombstone costs its size when it begins, so what fits depends on the data alone, and not on how sources cut it.
  struct Budget {
    uint32_t rows = 0;
    uint64_t bytes = 0;  // up to bytes_limit
    uint64_t room = 0;   // up to bytes_max
  };

  void Count(size_t bytes) {
    budget_.bytes -= std::min<uint64_t>(budget_.bytes, bytes);
    budget_.room -= std::min<uint64_t>(budget_.room, bytes);
    taken_ += bytes;
  }
  void CountLiveRow() { budget_.rows -= budget_.rows > 0 ? 1 : 0; }
  // Not while it depends on rows to come whether the static row is a row of the result.
  bool MayStopForBytes() const {
    return budget_.room == 0 ||
           ((budget_.bytes == 0 || left_out_ >= left_out_max_) && !is_static_row_alone());
  }
  void Refuse(std::optional<std::string_view> clustering, size_t bytes);
  void StopBehind(std::string_view last);

  const ReadCommand& command_;
  Budget budget_;
  const uint64_t left_out_max_ = LeftOutBytesMax(command_);
  uint64_t left_out_ = 0;
  bool more_ = false;
  bool omitted_ = false;
  uint64_t needed_ = 0;
  std::optional<Position> end_;
  std::optional<DecoratedKey> kept_key_;  // of the last partition in the result

  // These belong to the present partition.
  DecoratedKey key_;
  Budget before_;
  uint64_t taken_ = 0;  // bytes
  uint64_t rows_ = 0;
  uint32_t live_rows_ = 0;
  bool live_static_ = false;
  // The key does not fit. That ends the result only if the partition has something, because a source may or may not give one that
  // has nothing.
  bool key_refused_ = false;
  // The result ends before a row: behind the rows of this partition or, without any, before the partition.
  bool before_row_ = false;
  std::string last_row_;
  RangeCollector ranges_;
  std::optional<std::string> last_;     // Nothing behind this key is taken.
  std::optional<std::string> stop_at_;  // The same, but a row of this key is, if there is one.
};

}  // namespace tholos::data
