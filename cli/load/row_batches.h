// Groups the rows of a load into unlogged batches.
//
// A node writes all rows of a batch that share a partition as one mutation, which costs a fraction of one
// mutation for each. The loader therefore sorts a window of consecutive rows by token and key, and cuts that
// into batches. A batch then covers a narrow token range, so it mostly concerns one shard and one replica set.
//
// All rows of a batch get the same timestamp, but of two rows with one primary key the later in the file must
// win. Only the first row of each key therefore goes into a batch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "data/key.h"
#include "data/types/data_type.h"

namespace tholos::cli {

// These lengths stand for no value in ExecuteRequest.raw_values.
inline constexpr int32_t kNullLength = -1;
inline constexpr int32_t kUnsetLength = -2;

struct LoadRow {
  std::string values;      // encoded as ExecuteRequest.raw_values
  std::string request_id;  // only for counters
  std::string record;      // the text, for the file of bad rows
  uint64_t number = 0;     // among the records of the file
  uint64_t line = 0;
  int attempts = 0;
  // The RowKeys that sets these gives equal keys to rows that can overwrite each other. The key is empty if a
  // key column has no valid value.
  data::Token token = 0;
  std::string key;
  // Only if the file has static columns: a hash of their values, or 0 if all are null, and the partition's key.
  uint64_t statics = 0;
  std::string partition = {};
  bool only_statics = false;  // It has no clustering key, and needs a statement of its own.
  bool has_nulls = false;     // Some of its values delete what the row has (new_rows.h).
};

// Computes the token and the key of a row from its values.
class RowKeys {
 public:
  struct Column {
    size_t index = 0;  // among the values
    data::DataType type;
  };
  RowKeys(std::vector<Column> partition, std::vector<Column> clustering,
          std::vector<Column> statics = {})
      : partition_(std::move(partition)),
        clustering_(std::move(clustering)),
        statics_(std::move(statics)) {}

  void Set(const std::vector<data::Value>& values, LoadRow* row) const;

 private:
  std::vector<Column> partition_;
  std::vector<Column> clustering_;
  std::vector<Column> statics_;
};

struct BatchBounds {
  size_t rows_max = 0;
  size_t bytes_max = 0;  // as BatchedBytes counts them
};

// At least what the row adds to the size that a node compares with its batch_bytes_max.
size_t BatchedBytes(const LoadRow& row, size_t columns);

// Each row of the window is in exactly one place of the plan.
struct BatchPlan {
  // These have two rows or more, and can be written in any order.
  std::vector<std::vector<LoadRow*>> batches;
  // These must be written after the batches, one by one and in this order, which is that of the file.
  std::vector<LoadRow*> singles;
};

// `window` is in the order of the file, and outlives the result.
BatchPlan PlanBatches(std::vector<LoadRow>& window, size_t columns, BatchBounds bounds);

}  // namespace tholos::cli
