// Engine::PeekRow: one row from memory or the page cache, without a read command.
#include <utility>

#include "storage/shard_engine.h"
#include "storage/sharded_engine.h"

namespace tholos::storage {
namespace {

base::Task<bool> PeekOnOwner(base::Loop* owner, ShardEngine* shard, data::RowKey key,
                             data::RowState* state) {
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(*owner);
  // Nothing bounds the number of rows that are on their way between shards, so a large one is left to Read.
  constexpr size_t kPeekBytesMax = 64 << 10;
  const bool found = shard->PeekRow(key, state) && data::ApproximateBytes(*state) <= kPeekBytesMax;
  if (!found) *state = {};
  co_await base::SwitchTo(home);
  co_return found;
}

}  // namespace

base::Task<bool> ShardedEngine::PeekRow(data::RowKey key, data::RowState* state) {
  const int index = ShardOf(key.partition.token);
  base::Loop& owner = deps_.executor.shard(index);
  ShardEngine& shard = *shards_[static_cast<size_t>(index)];
  if (base::Loop::CurrentOrNull() != &owner) return PeekOnOwner(&owner, &shard, key, state);
  return base::Task<bool>::Ready(shard.PeekRow(key, state));
}

bool ShardEngine::PeekRow(data::RowKey key, data::RowState* state) {
  const base::Gate::Holder holder = gate_.Enter();
  const auto found = tables_.find(key.table);
  if (!holder || found == tables_.end()) return false;
  Table& table = *found->second;
  if (table.SkipsFindRow()) return false;
  const Began began = table.read_times().Begin(deps_.clock);
  auto ready = table.FindRow(key.partition, key.clustering).TakeReady();
  if (!ready.has_value() || !ready->ok()) return false;
  table.read_times().End(began, deps_.clock);
  metrics_.reads.Add();
  *state = **std::move(ready);
  table.NoteFoundRow(*state);
  if (table.NoteDeadParts(key.partition, *state)) budget_->WakeAll();
  return true;
}

}  // namespace tholos::storage
