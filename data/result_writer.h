// ResultWriter: makes the EncodedResult of a command from merged rows. It gives the bytes of EncodeReadResult(Collect(...)).
//
// A row is copied as it is, unless it has an expired value or a column that the command does not need.
#pragma once

#include <string>
#include <string_view>

#include "data/encoded_result.h"
#include "data/result_limits.h"
#include "data/row_state.h"
#include "data/source.h"

namespace tholos::data {

// Until full(), for each partition: BeginPartition, AddRow and AddChange until partition_ended(), EndPartition.
class ResultWriter {
 public:
  // `command` outlives it. If it names one row by its full key, what is left out of that row does not count for the limits, since
  // no other follows.
  explicit ResultWriter(const ReadCommand& command, bool is_one_row = false);

  void BeginPartition(const PartitionHeader& header);
  // For these two, false means that the body is malformed. In the first, it is the static row, which `header` lacks.
  [[nodiscard]] bool BeginPartition(const PartitionHeader& header, std::string_view static_body);
  [[nodiscard]] bool AddRow(std::string_view clustering, std::string_view body);
  void AddRow(const Row& row);
  void AddChange(std::string_view at, const Deletion& deletion) {
    limits_.TakeChange(at, deletion);
  }
  bool partition_ended() const { return limits_.partition_ended(); }
  void EndPartition();
  bool full() const { return limits_.more(); }
  EncodedResult Finish();

 private:
  std::string& out() { return result_.partitions.bytes; }
  // The static row of `head_` is prepared.
  void WriteHead(const PartitionHeader& header, size_t left_out);

  const ReadCommand& command_;
  const bool is_one_row_;
  ResultLimits limits_;
  EncodedResult result_;
  bool descending_ = false;
  // The present partition without its rows, and where its parts are in the output.
  Partition head_;
  size_t partition_at_ = 0;
  size_t rows_at_ = 0;
  std::string encoded_;
  std::string reduced_;
};

// ReadOf, encoded.
EncodedResult EncodedReadOf(RowState state, const ReadCommand& command);

}  // namespace tholos::data
