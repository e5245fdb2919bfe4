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
  // `command` outlives it.
  explicit ResultWriter(const ReadCommand& command);

  void BeginPartition(const PartitionHeader& header);
  // False: the body is malformed.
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

  const ReadCommand& command_;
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
