// A change in Debezium's envelope (docs/guides/watch.md).
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/watch.h"

namespace tholos::cli {

// One line of JSON, without its newline. Values look as in SELECT JSON.
std::string ToDebezium(const client::ChangeBatch& batch, const client::Change& change,
                       int64_t now_millis);

// Only the events that Debezium defines, each of which is about one row or the whole table.
struct StrictDebezium {
  // Returns the line of a change, or nothing if it needs none. An error says what the format cannot express.
  // `is_first`: the consumer has had no line yet.
  absl::StatusOr<std::string> Line(const client::ChangeBatch& batch, const client::Change& change,
                                   bool is_first, int64_t now_millis) const;
  static absl::Status RefuseStatic(std::string_view column);

  bool whole_table = true;
  std::vector<std::string> skipped;  // names of kinds, and "expiry"
  std::string version;
};

}  // namespace tholos::cli
