// What a stream delivers. WatchResponse in proto/tholos/v1/tholos.proto describes the fields.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cql/query_processor.h"

namespace tholos::watch {

struct RangeBound {
  std::vector<std::string> values;
  bool inclusive = false;
};

struct Change {
  enum class Kind : uint8_t {
    kInsert = 1,
    kUpdate,
    kDelete,
    kDeleteRange,
    kDeletePartition,
    kStatic,
    kCurrent,
    kReset,
    kTooLarge
  };
  Kind kind = Kind::kCurrent;
  std::string id;
  // In the layout of cql/rows.h; null in kReset. Changes of one row share it.
  std::shared_ptr<const std::string> row;
  int64_t timestamp = 0;
  int64_t first_expiry = 0;
  int64_t row_expiry = 0;
  RangeBound start;
  RangeBound end;
};

struct Columns {
  std::vector<cql::ResultColumn> all;
  uint32_t partition_key_size = 0;
  uint32_t clustering_key_size = 0;
  std::vector<std::string> static_columns;
};

struct Batch {
  std::vector<Change> changes;
  std::string cursor;
  bool caught_up = false;
  std::shared_ptr<const Columns> columns;  // The pointer stays the same while the table does.
};

}  // namespace tholos::watch
