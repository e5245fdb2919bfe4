#include "storage/engine.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/mutation_view.h"
#include "storage/commitlog/commit_log.h"
#include "storage/sharded_engine.h"

namespace tholos::storage {
namespace {

// A shard begins to read when it is called, so it is called on its loop.
base::Task<absl::StatusOr<data::ReadResult>> ReadThere(ShardEngine& shard,
                                                       data::ReadCommand command,
                                                       base::Deadline deadline) {
  co_return co_await shard.Read(std::move(command), deadline);
}

base::Task<absl::StatusOr<data::EncodedResult>> ReadEncodedOn(base::Loop& loop, ShardEngine& shard,
                                                              const data::ReadCommand& command,
                                                              base::Deadline deadline) {
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(loop);
  absl::StatusOr<data::EncodedResult> result = co_await shard.ReadEncoded(command, deadline);
  co_await base::SwitchTo(home);
  co_return result;
}

// Unlike base::RunOn, it makes the write's frame on the shard that uses it, so that frame stays in one core's cache.
template <typename Bytes>
base::Task<absl::Status> ApplyOn(base::Loop& loop, ShardEngine& shard, Bytes mutation,
                                 base::Deadline deadline, uint64_t moment, DiskUse use) {
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(loop);
  absl::Status status =
      co_await shard.Apply(std::move(mutation), deadline, moment, /*in_turn=*/false, use);
  co_await base::SwitchTo(home);
  co_return status;
}

// Shards build side by side: it ends when the last of them does.
void AddBuild(const IndexBuild& build, std::vector<IndexBuild>* all) {
  const auto name = [](const IndexBuild& one) { return std::tie(one.table, one.index); };
  const auto at = std::ranges::lower_bound(*all, name(build), {}, name);
  if (at == all->end() || name(*at) != name(build)) {
    all->insert(at, build);
    return;
  }
  at->done_bytes += build.done_bytes;
  at->total_bytes += build.total_bytes;
  at->left = std::max(at->left, build.left);
}

}  // namespace

base::Task<void> ShardedEngine::Stop() {
  jobs_.BeginStop();
  co_await StopTransfers(nullptr);
  co_await jobs_.Stop();
  auto no_cut = co_await cutting_.Acquire(1);
  auto lock = co_await maintenance_.Acquire(1);
  if (stopped_.exchange(true)) co_return;
  std::vector<base::Task<void>> stopping;
  for (size_t i = 0; i < shards_.size(); ++i) {
    stopping.push_back(base::RunOn(LoopOf(i), shards_[i]->Stop()));
  }
  co_await base::WhenAll(std::move(stopping));
  co_await change_logs_.Stop();
  for (auto& [id, files] : files_) co_await files->Stop();
  lock_.reset();
}

base::Task<absl::Status> ShardedEngine::Apply(std::string encoded_mutation,
                                              base::Deadline deadline) {
  return ApplyThere(std::move(encoded_mutation), deadline);
}

base::Task<absl::Status> ShardedEngine::ApplyKept(std::string_view encoded_mutation,
                                                  base::Deadline deadline) {
  return ApplyThere(encoded_mutation, deadline);
}

base::Task<absl::Status> ShardedEngine::ApplyReadRepair(std::string_view encoded_mutation,
                                                        base::Deadline deadline) {
  return ApplyThere(encoded_mutation, deadline, DiskUse::kReadRepair);
}

template <typename Bytes>
base::Task<absl::Status> ShardedEngine::ApplyThere(Bytes encoded_mutation, base::Deadline deadline,
                                                   DiskUse use) {
  if (encoded_mutation.size() > options_.mutation_bytes_max) {
    return base::Task<absl::Status>::Ready(absl::InvalidArgumentError(
        base::StrCat("storage: a mutation of ", encoded_mutation.size(), " bytes; at most ",
                     options_.mutation_bytes_max, " are allowed")));
  }
  const auto token = data::PeekToken(encoded_mutation);
  if (!token.ok()) return base::Task<absl::Status>::Ready(token.status());
  const int shard = ShardOf(*token);
  base::Loop& loop = deps_.executor.shard(shard);
  if (base::Loop::CurrentOrNull() == &loop)
    return shards_[shard]->Apply(std::move(encoded_mutation), deadline, moments_->last(),
                                 /*in_turn=*/false, use);
  return ApplyOn(loop, *shards_[shard], std::move(encoded_mutation), deadline, moments_->last(),
                 use);
}

base::Task<absl::StatusOr<data::EncodedResult>> Engine::ReadEncoded(
    const data::ReadCommand& command, base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(const data::ReadResult result, co_await Read(command, deadline));
  co_return data::EncodedResult::Parse(data::EncodeReadResult(result), command);
}

int ShardedEngine::ReaderOf(const data::ReadCommand& command) const {
  // A small page of a range costs less than the way to another shard.
  constexpr uint32_t kSmallPageRows = 500;
  int shard =
      command.key.has_value() ? ShardOf(command.key->token) : deps_.executor.current_shard();
  if (!command.key.has_value() && (shard < 0 || command.row_limit > kSmallPageRows)) {
    // Consecutive pages mostly stay on one shard, which has their index pages cached, and their memory at hand.
    const data::Token first =
        command.after.has_value() ? command.after->key.token : command.range.start;
    shard = static_cast<int>((static_cast<uint64_t>(first) >> 54) % shards_.size());
  }
  return shard;
}

base::Task<absl::StatusOr<data::EncodedResult>> ShardedEngine::ReadEncoded(
    const data::ReadCommand& command, base::Deadline deadline) {
  const int shard = ReaderOf(command);
  base::Loop& loop = deps_.executor.shard(shard);
  ShardEngine& there = *shards_[static_cast<size_t>(shard)];
  if (base::Loop::CurrentOrNull() == &loop) return there.ReadEncoded(command, deadline);
  return ReadEncodedOn(loop, there, command, deadline);
}

base::Task<absl::StatusOr<data::ReadResult>> ShardedEngine::Read(data::ReadCommand command,
                                                                 base::Deadline deadline) {
  const int shard = ReaderOf(command);
  base::Loop& loop = deps_.executor.shard(shard);
  ShardEngine& there = *shards_[static_cast<size_t>(shard)];
  if (base::Loop::CurrentOrNull() == &loop) return there.Read(std::move(command), deadline);
  return base::RunOn(loop, ReadThere(there, std::move(command), deadline));
}

base::Task<absl::StatusOr<Updated>> ShardedEngine::Update(data::ReadCommand command,
                                                          UpdateFunction function,
                                                          base::Deadline deadline) {
  THOLOS_CHECK(command.key.has_value()) << "an update is of one partition";
  const int shard = ShardOf(command.key->token);
  base::Loop& loop = deps_.executor.shard(shard);
  auto update = shards_[static_cast<size_t>(shard)]->Update(std::move(command), std::move(function),
                                                            deadline, moments_->last());
  if (base::Loop::CurrentOrNull() == &loop) return update;
  return base::RunOn(loop, std::move(update));
}

base::Task<absl::Status> ShardedEngine::Flush(std::optional<data::TableId> table) {
  co_return co_await TryOnEveryShard([table](ShardEngine& shard) { return shard.Flush(table); });
}

// The shards' own files are compacted also where a split fails, since that may make the room for it.
base::Task<absl::Status> ShardedEngine::CompactAll(data::TableId table) {
  absl::Status status = co_await base::RunOn(LoopOf(0), SplitAll(table, SplitGoal::kAll));
  status.Update(
      co_await TryOnEveryShard([table](ShardEngine& shard) { return shard.CompactAll(table); }));
  co_return status;
}

base::Task<absl::Status> ShardedEngine::Cleanup(data::TableId table) {
  absl::Status status = co_await base::RunOn(LoopOf(0), SplitAll(table, SplitGoal::kCleanup));
  status.Update(
      co_await TryOnEveryShard([table](ShardEngine& shard) { return shard.Cleanup(table); }));
  co_return status;
}

base::Task<absl::StatusOr<TableStats>> ShardedEngine::Stats(data::TableId table) {
  TableStats sum;
  for (const auto& stats :
       co_await OnEveryShard([table](ShardEngine& shard) { return shard.Stats(table); })) {
    if (!stats.ok()) co_return stats.status();
    sum.Merge(*stats);
  }
  co_return sum;
}

base::Task<absl::Status> ShardedEngine::SetAutoCompaction(std::optional<data::TableId> table,
                                                          bool enabled) {
  co_return co_await TryOnEveryShard(
      [table, enabled](ShardEngine& shard) { return shard.SetAutoCompaction(table, enabled); });
}

base::Task<EngineActivity> ShardedEngine::Activity() {
  EngineActivity all;
  for (EngineActivity& one :
       co_await OnEveryShard([](ShardEngine& shard) { return shard.Activity(); })) {
    all.writes += one.writes;
    all.waiting_writes += one.waiting_writes;
    all.compactions_max += one.compactions_max;
    std::move(one.compactions.begin(), one.compactions.end(), std::back_inserter(all.compactions));
    for (const IndexBuild& build : one.index_builds) AddBuild(build, &all.index_builds);
  }
  std::erase_if(all.index_builds,
                [](const IndexBuild& build) { return build.done_bytes == build.total_bytes; });
  all.reads = throttle_->reading();
  co_return all;
}

uint64_t ShardedEngine::LiveBytes() const {
  uint64_t bytes = 0;
  for (const ShardPtr& shard : shards_) bytes += shard->live_bytes();
  return bytes;
}

base::Task<absl::StatusOr<std::unique_ptr<Engine>>> Engine::Open(EngineOptions options,
                                                                 EngineDeps deps,
                                                                 data::Schema::Ptr schema) {
  THOLOS_CHECK(options.mutation_bytes_max <=
               CommitLog::RecordBytesMax(options.commitlog_segment_bytes))
      << "a mutation must fit a commit log segment";
  auto engine = std::make_unique<ShardedEngine>(std::move(options), deps);
  THOLOS_CO_RETURN_IF_ERROR(co_await engine->Start(std::move(schema)));
  co_return std::unique_ptr<Engine>(std::move(engine));
}

}  // namespace tholos::storage
