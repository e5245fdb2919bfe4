// OwnTable: a table that a node keeps for itself, on itself alone: one value under each key. It stands
// past all gates, for no request reaches it.
//
// It belongs to its storage engine and must not outlive it. It is usable from every loop that the
// engine is.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/time.h"
#include "data/schema/schema.h"
#include "storage/engine.h"

namespace tholos::replica {

class OwnTable {
 public:
  // `table` has one regular column, and its partition key is one that is kept as it is given (text,
  // blob, uuid). It outlives this.
  OwnTable(storage::Engine& engine, const data::TableSchema& table);

  struct Entry {
    std::string key;
    std::string value;
    data::Timestamp timestamp = 0;
  };

  // OK: durable. The largest timestamp wins, and of equal ones a removal.
  base::Task<absl::Status> Put(Entry entry, base::Deadline deadline = base::Deadline::Infinite());
  base::Task<absl::Status> Remove(std::string key, data::Timestamp timestamp, int64_t now_seconds,
                                  base::Deadline deadline = base::Deadline::Infinite());
  // Nothing: there is none. kDataLoss names the damaged file, as in ForEach.
  base::Task<absl::StatusOr<std::optional<Entry>>> Get(
      std::string key, base::Deadline deadline = base::Deadline::Infinite());
  // All of them, in no order that means anything; what is put meanwhile may be among them.
  base::Task<absl::Status> ForEach(std::function<void(Entry)> visit);
  base::Task<absl::Status> Clear();

 private:
  base::Task<absl::Status> Visit(data::ReadCommand command, std::function<void(Entry)> visit,
                                 base::Deadline deadline);

  storage::Engine& engine_;
  const data::TableSchema& table_;
  const data::ColumnId column_;
};

}  // namespace tholos::replica
