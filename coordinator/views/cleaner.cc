#include "coordinator/views/cleaner.h"

#include <algorithm>

#include "base/status_macros.h"
#include "coordinator/read/batch_round.h"

namespace tholos::coordinator {
namespace {

constexpr int kOffersMax = 4;
constexpr size_t kCleanedAtOnce = 128;
constexpr absl::Duration kCleanTimeout = absl::Seconds(5);
// Entries that cannot be removed yet would otherwise double the cost of every read that meets them.
constexpr absl::Duration kPauseAfterNothing = absl::Milliseconds(100);

bool MayDelete(WitnessState state, EntryCleaner::Evidence evidence) {
  return state == WitnessState::kSuperseded ||
         (state == WitnessState::kRedundant && evidence != EntryCleaner::Evidence::kRead) ||
         (state == WitnessState::kOrphaned && evidence == EntryCleaner::Evidence::kOutwaited);
}

}  // namespace

base::Task<std::vector<std::optional<data::Partition>>> EntryCleaner::ReadAgreed(
    const data::View& view, std::span<const ViewPointer> pointers, int64_t now_seconds) {
  const RequestOptions options{.consistency = shard_.options.faults.Has("entries_cleaned_by_one")
                                                  ? ConsistencyLevel::kOne
                                                  : ConsistencyLevel::kAll,
                               .deadline = shard_.clock.Now() + kCleanTimeout};
  std::vector<KeyRead> reads;
  for (const ViewPointer& pointer : pointers)
    reads.emplace_back(pointer.ReadOfRow(view, now_seconds)).command.bytes_max =
        Coordinator::kReadManyBytes / kCleanedAtOnce;
  auto outcomes = co_await ReadBatchRound(shard_, reads, options);
  std::vector<std::optional<data::Partition>> found(reads.size());
  for (size_t i = 0; i < reads.size(); ++i) {
    std::optional<data::EncodedResult> result = std::move(outcomes[i].agreed);
    if (result.has_value() && result->more) {
      const uint64_t bytes = reads[i].command.bytes_limit = reads[i].command.bytes_max =
          result->needed + Coordinator::kReadManyBytes;
      if (const auto room = shard_.reads.memory.TryTake(ReadMemory::ChargeOf(bytes)))
        result = std::move((co_await ReadBatchRound(shard_, {&reads[i], 1}, options))[0].agreed);
    }
    if (!result.has_value() || result->more) continue;
    data::Partition partition =
        result->partitions.empty() ? data::Partition() : std::move(result->Decode().partitions[0]);
    partition.static_row.reset();
    for (data::Row& row : partition.rows)
      for (data::Cell& cell : row.cells)
        if (cell.column != view.by_column) std::string().swap(cell.value);
    found[i] = std::move(partition);
  }
  co_return found;
}

base::Task<absl::StatusOr<std::vector<ViewPointer>>> EntryCleaner::Clean(
    data::ViewPtr view, std::vector<ViewPointer> pointers, Evidence evidence) {
  std::vector<ViewPointer> orphans;
  std::vector<data::Mutation> deletions;
  const int64_t now_seconds = NowSeconds();
  for (size_t first = 0; first < pointers.size() && !shard_.time.skew.TooWrong();
       first += kCleanedAtOnce) {
    const auto part =
        std::span(pointers).subspan(first, std::min(kCleanedAtOnce, pointers.size() - first));
    const auto found = co_await ReadAgreed(*view, part, now_seconds);
    for (size_t i = 0; i < part.size(); ++i) {
      const std::optional<data::Partition>& rows = found[i];
      if (!rows.has_value()) continue;
      data::Row row{.clustering = part[i].entry.clustering};
      bool has_orphan = false;
      for (const data::Cell& witness : part[i].entry.cells) {
        const WitnessState state = JudgeWitness(*view, part[i], witness, *rows, now_seconds);
        has_orphan |= state == WitnessState::kOrphaned && evidence != Evidence::kOutwaited;
        if (MayDelete(state, evidence) ||
            (evidence == Evidence::kRead && shard_.options.faults.Has("early_entries_cleaned")))
          row.cells.push_back(data::Cell::Tombstone(witness.column, witness.timestamp, now_seconds)
                                  .At(witness.path));
      }
      if (!row.cells.empty())
        deletions.push_back(
            {view->entries->id, {.key = part[i].entry_key, .rows = {std::move(row)}}});
      if (has_orphan) orphans.push_back(std::move(part[i]));
    }
  }
  const size_t count = deletions.size();
  if (count == 0 && evidence == Evidence::kRead)
    quiet_until_ = shard_.clock.Now() + kPauseAfterNothing;
  THOLOS_CO_RETURN_IF_ERROR(co_await writer_.WriteEntries(
      std::move(deletions), {.deadline = shard_.clock.Now() + kCleanTimeout, .background = true}));
  shard_.metrics.entries_cleaned.Add(count);
  co_return orphans;
}

void EntryCleaner::Offer(data::ViewPtr view, std::vector<ViewPointer> stale) {
  if (!stale.empty() && offers_ < kOffersMax && shard_.clock.Now() >= quiet_until_)
    shard_.work.background.SpawnNow(CleanOffered(std::move(view), std::move(stale)));
}

base::Task<void> EntryCleaner::CleanOffered(data::ViewPtr view, std::vector<ViewPointer> stale) {
  ++offers_;
  // A stale entry changes no result, and the sweep reports an error that lasts.
  (co_await Clean(std::move(view), std::move(stale), Evidence::kRead)).IgnoreError();
  --offers_;
}

}  // namespace tholos::coordinator
