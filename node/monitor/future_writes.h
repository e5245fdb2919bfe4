// Finds rows whose timestamps are far ahead of the clock. Later writes and deletes of them have no effect.
#pragma once

#include <string>
#include <vector>

#include "node/cluster_member.h"
#include "node/node_deps.h"
#include "storage/engine.h"

namespace tholos::node::monitor {

struct FutureWrites {
  struct Row {
    std::string key;            // "id = 7 AND day = 3", or else the token
    bool is_condition = false;  // `key` selects the row, or its static columns
    bool is_deletion = false;
    std::string static_columns = {};  // "a, b": those with such values, if it is the static row
  };
  static constexpr size_t kRowsMax = 10;

  bool found() const { return !rows.empty() || !complete; }
  // "values or deletions dated up to 2031-01-01 00:00:00 UTC, at id = 7; id = 9"
  std::string Describe() const;

  data::Timestamp newest = data::kNoTimestamp;
  std::vector<Row> rows;
  bool complete = true;  // There are no others on this node.
};

// It reads this node's data only if their statistics show such a time, and begins no page after `until`.
base::Task<absl::StatusOr<FutureWrites>> FindFutureWrites(
    const ClusterMember& node, storage::Engine& engine, const NodeOptions& options,
    const base::Clock& clock, const data::TableSchema& table, base::Deadline until);

}  // namespace tholos::node::monitor
