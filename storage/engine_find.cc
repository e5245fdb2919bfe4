// Index queries: each shard searches the indexes of its memtables and of the SSTables that it keeps.
#include <algorithm>
#include <cmath>
#include <iterator>
#include <utility>

#include "base/status_macros.h"
#include "data/index_places.h"
#include "storage/sharded_engine.h"

namespace tholos::storage {
namespace {

std::vector<size_t> ShardsToSearch(const data::IndexQuery& query, base::Sharding sharding,
                                   const TableViews::Snapshot& views) {
  sstable::TokenInterval tokens = sstable::IntervalOf(query.range);
  if (query.after.has_value()) tokens.first = std::max(tokens.first, query.after->key.token);
  std::vector<size_t> shards;
  for (size_t shard = 0; shard < views.shards.size(); ++shard) {
    const TableView& view = *views.shards[shard];
    const bool may_keep_shared_files =
        view.shared_bytes > 0 || (sharding.striped() && !view.damage.ok());
    if (may_keep_shared_files ||
        sharding.FirstTokenOf(static_cast<int>(shard), tokens.first, tokens.last).has_value())
      shards.push_back(shard);
  }
  return shards;
}

// Returns the token at which the answers together have `count` places, or the largest token.
data::Token TokenOfPlace(const std::vector<data::IndexMatches>& answers, size_t count) {
  std::vector<data::Token> tokens;
  for (const data::IndexMatches& answer : answers)
    for (const data::Position& place : answer.places) tokens.push_back(place.key.token);
  if (tokens.size() < count) return sstable::TokenInterval::All().last;
  std::ranges::nth_element(tokens, tokens.begin() + static_cast<ptrdiff_t>(count - 1));
  return tokens[count - 1];
}

}  // namespace

ShardedEngine::Found ShardedEngine::Find(data::IndexQuery query, base::Deadline deadline) {
  const int here = deps_.executor.current_shard();
  if (here < 0)
    co_return co_await base::RunOn(LoopOf(NextReader()), Find(std::move(query), deadline));
  if (stopped_) co_return absl::UnavailableError("storage: the node is stopping");
  THOLOS_CO_ASSIGN_OR_RETURN(const auto table,
                             shards_[static_cast<size_t>(here)]->FindTable(query.table));
  const base::Sharding sharding = layout_.sharding();
  // A split moves postings from one shard to the others, so a search beside it could miss them. The deadline ends the retries.
  while (true) {
    TableViews::Snapshot views = co_await table->views()->Consistent();
    std::vector<size_t> shards = ShardsToSearch(query, sharding, views);
    views.shards.clear();
    Found search = !query.near.empty() ? FindNearest(query, deadline)
                   : sharding.striped() && shards.size() > 1
                       ? FindInStripes(query, std::move(shards), deadline)
                       : FindInSlices(query, std::move(shards), deadline);
    absl::StatusOr<data::IndexMatches> found = co_await std::move(search);
    if (!found.ok() || !sharding.striped() || table->views()->changes() == views.changes)
      co_return found;
  }
}

ShardedEngine::Found ShardedEngine::FindInSlices(data::IndexQuery query, std::vector<size_t> shards,
                                                 base::Deadline deadline) {
  data::IndexMatches all;
  for (const size_t shard : shards) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        data::IndexMatches part,
        co_await base::RunOn(LoopOf(shard), shards_[shard]->Find(query, deadline)));
    all.more = part.more;
    all.reversed = part.reversed;
    query.limit -= static_cast<uint32_t>(part.places.size());
    std::ranges::move(part.places, std::back_inserter(all.places));
    if (all.more) break;
  }
  co_return all;
}

// Each shard is asked for a little more than its share. Those that turn out to have more of the first places are asked again.
ShardedEngine::Found ShardedEngine::FindInStripes(data::IndexQuery query,
                                                  std::vector<size_t> shards,
                                                  base::Deadline deadline) {
  const uint32_t limit = query.limit;
  const double share = static_cast<double>(limit) / static_cast<double>(shards.size());
  query.limit = static_cast<uint32_t>(std::min<double>(limit, share + (4 * std::sqrt(share)) + 8));
  std::vector<data::IndexMatches> answers(shards_.size());
  while (!shards.empty()) {
    std::vector<Found> searches;
    searches.reserve(shards.size());
    for (const size_t shard : shards)
      searches.push_back(base::RunOn(LoopOf(shard), shards_[shard]->Find(query, deadline)));
    auto found = co_await base::WhenAll(std::move(searches));
    for (size_t i = 0; i < shards.size(); ++i) {
      THOLOS_CO_ASSIGN_OR_RETURN(answers[shards[i]], std::move(found[i]));
    }
    if (std::exchange(query.limit, limit) == limit) break;
    const data::Token needed = TokenOfPlace(answers, limit);
    std::erase_if(shards, [&](size_t shard) {
      return !answers[shard].more || answers[shard].places.back().key.token > needed;
    });
  }
  data::IndexMatches all = data::Together(std::move(answers));
  all.more |= all.places.size() >= limit;
  if (all.places.size() > limit) all.places.resize(limit);
  co_return all;
}

// The answer has the nearest places among those of all shards.
base::Task<absl::StatusOr<data::IndexMatches>> ShardedEngine::FindNearest(data::IndexQuery query,
                                                                          base::Deadline deadline) {
  std::vector<data::IndexMatches> parts;
  for (auto& part :
       co_await OnEveryShard([&](ShardEngine& shard) { return shard.Find(query, deadline); })) {
    if (!part.ok()) co_return part.status();
    parts.push_back(*std::move(part));
  }
  co_return data::Nearest(std::move(parts), query.limit);
}

}  // namespace tholos::storage
