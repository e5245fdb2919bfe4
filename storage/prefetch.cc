#include "absl/container/inlined_vector.h"
#include "storage/shard_engine.h"
#include "storage/sharded_engine.h"

namespace tholos::storage {

void ShardedEngine::PrefetchReads(std::span<const data::ReadCommand* const> commands) {
  shards_[deps_.executor.current_shard()]->PrefetchReads(commands);
}

void ShardEngine::PrefetchReads(std::span<const data::ReadCommand* const> commands) {
  absl::InlinedVector<Lookahead, Engine::kPrefetchedReadsMax> ahead;
  for (const data::ReadCommand* command : commands) {
    if (const auto table = tables_.find(command->table);
        table != tables_.end() && command->key.has_value())
      ahead.push_back(table->second->AheadOf(*command->key));
  }
  LookAhead({ahead.data(), ahead.size()});
}

}  // namespace tholos::storage
