// The value of a counter cell in Cassandra and ScyllaDB: the shards of all nodes that have counted.
//
//   count:2  {flagged shard:2}...  {id:16 clock:8 count:8}...
//
// A negative entry flags a global shard, and another one a local shard. Of two versions of a global or
// unflagged shard, the higher clock wins. Local shards, which Cassandra wrote until 2.0, are added up.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "data/counter.h"

namespace tholos::migrate {

struct CounterContext {
  std::vector<data::CounterShard> shards;
  bool has_local_shards = false;
};

// Returns nothing if `value` is malformed.
std::optional<CounterContext> ParseCounterContext(std::string_view value);

}  // namespace tholos::migrate
