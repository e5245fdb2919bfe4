// The changes of a partition, a token range or a table that has the option `cdc` (docs/guides/watch.md).
//
//   auto watcher = client->Watch({"SELECT * FROM chat.messages WHERE room = ?", {"lobby"}}, {.snapshot = true});
//   if (!watcher.ok()) ...
//   while (true) {
//     absl::StatusOr<client::ChangeBatch> batch = (*watcher)->Next();
//     if (!batch.ok()) ...
//     for (const client::Change& change : batch->changes) Apply(change.kind, change.row());
//     if (!batch->cursor.empty()) Store(batch->cursor);
//   }
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/result.h"

namespace tholos::client {

struct WatchOptions {
  std::string cursor;     // The watch resumes here. Without a cursor it starts now.
  bool snapshot = false;  // Without a cursor, it begins with the current rows.
  // Once the watch has started, Next tries the other nodes for this long before it fails.
  absl::Duration outage_max = absl::Minutes(5);
  // A row whose selected values are larger arrives as kTooLarge. 0: only those that no SELECT can read do.
  uint32_t row_bytes_max = 0;
};

// The message Change in proto/tholos/v1/tholos.proto describes the fields.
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
  struct Bound {
    std::vector<std::string> values;  // CQL bytes, for Decode (client/value.h)
    bool inclusive = false;
  };
  Kind kind = Kind::kCurrent;
  std::string id;
  Result values;  // one row, or none in kReset
  int64_t timestamp = 0;
  int64_t first_expiry = 0;
  int64_t row_expiry = 0;
  Bound start;
  Bound end;

  // It refers to `values`. In kReset it has no columns.
  Row row() const { return values.One().value_or(Row()); }
};

struct ChangeBatch {
  std::vector<Change> changes;
  std::string cursor;  // If it is empty, keep the previous one.
  bool caught_up = false;
  // A row begins with this many columns of the partition key, and of the clustering key.
  size_t partition_key_size = 0;
  size_t clustering_key_size = 0;
  std::vector<std::string> static_columns = {};  // among the selected ones
};

class Watcher {
 public:
  virtual ~Watcher() = default;
  // Blocks until there are changes or a new cursor. One thread at a time may call it. An error is final:
  // kOutOfRange if the change logs no longer cover the cursor, and kCancelled after Cancel.
  virtual absl::StatusOr<ChangeBatch> Next() = 0;
  // From any thread.
  virtual void Cancel() = 0;
};

}  // namespace tholos::client
