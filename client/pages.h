// The pages of a query as one result.
#pragma once

#include <cstddef>
#include <functional>

#include "absl/status/statusor.h"
#include "client/future.h"
#include "client/result.h"
#include "client/statement.h"

namespace tholos::client {

inline constexpr size_t kResultBytesMax = 64 << 20;

inline bool AsksForOnePage(const Statement& statement) {
  return statement.page_size != 0 || !statement.paging_state.empty();
}

// A page with the columns of an earlier one, after the table was altered between them.
absl::StatusOr<Result> WithColumns(const Columns& wanted, const Result& page);

using PageFetcher = std::function<Future<absl::StatusOr<Result>>(Statement)>;
// All rows, or an error: kInvalidArgument if there are further pages after kResultBytesMax.
Future<absl::StatusOr<Result>> FetchAllPages(Statement statement, PageFetcher fetch);

}  // namespace tholos::client
