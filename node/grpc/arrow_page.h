// The rows of a page, by column in Apache Arrow's memory layout (docs/reference/arrow.md).
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "cql/query_processor.h"
#include "proto/tholos/v1/tholos.pb.h"

namespace tholos::node {

using ArrowArrays = google::protobuf::RepeatedPtrField<tholos::v1::ArrowArray>;
using ArrowChoices = google::protobuf::RepeatedPtrField<tholos::v1::ArrowChoice>;

// A null takes the whole width of its type, so the arrays can be far larger than the rows. Beyond this they are refused.
inline constexpr size_t kArrowPageBytesMax = 128 << 20;

struct ArrowPage {
  uint32_t rows = 0;
  size_t bytes = 0;    // at least those of the encoded arrays
  ArrowArrays arrays;  // Empty unless `rows` are all rows.
};

// If the first N rows fit into `bytes_max` and the next does not, the result has only that number. The first row always counts as fitting.
// kInvalid names a wrong choice, or a column whose value its Arrow type cannot hold exactly. It yields. The arguments outlive the task.
base::Task<absl::StatusOr<ArrowPage>> ToArrowPage(const cql::RowsResult& rows,
                                                  const ArrowChoices& choices, size_t bytes_max);

}  // namespace tholos::node
