// The TRUNCATEs of releases up to 4c14128, which emptied a table in place and noted the time in
// system_local.truncations. Hints, batches and Paxos proposals that those releases left on disk are
// checked against these times. Nothing is added to them: see data/schema/generation.cc.
#pragma once

#include <cstdint>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "base/async/task.h"
#include "data/schema/schema.h"
#include "replica/own_table.h"
#include "storage/engine.h"

namespace tholos::coordinator {

// Immutable, and usable from every shard, after Load.
class Truncations {
 public:
  explicit Truncations(storage::Engine& engine);

  base::Task<absl::Status> Load();
  // Whether the table was emptied at or after `created_micros` on this node's clock.
  bool Covers(const data::TableId& table, int64_t created_micros) const;

 private:
  replica::OwnTable table_;
  absl::btree_map<data::TableId, int64_t> moments_;
};

}  // namespace tholos::coordinator
