#include "coordinator/read/read_many.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "coordinator/read/agreed_page.h"
#include "coordinator/read/batch_round.h"
#include "coordinator/read/read.h"
#include "coordinator/requests.h"
#include "rpc/verbs/read_many.h"

namespace tholos::coordinator {
namespace {

// This bounds a message, also if each read names thousands of rows.
constexpr size_t kBatchRequestBytes = 1 << 20;

size_t ReadsThatFit(const std::vector<KeyRead>& reads, size_t most) {
  size_t count = 0;
  for (size_t bytes = 0; count < std::min(most, reads.size()) && bytes < kBatchRequestBytes;
       ++count) {
    const data::ReadCommand& command = reads[count].command;
    THOLOS_CHECK(command.key.has_value() && !command.after.has_value() &&
                 command.table == reads[0].command.table);
    bytes += command.key.has_value() ? command.key->key.size() : 0;
    for (const data::Slice& slice : command.slices)
      bytes += sizeof(slice) + slice.lower.size() + slice.upper.size();
  }
  return count;
}

// Returns nothing if the result ends before its first live row, so that the read has to go on.
std::optional<ReadPage> PageOfBatch(const data::ReadCommand& command, data::EncodedResult&& result,
                                    bool encoded) {
  if (result.needed != 0) return ReadPage{.needed = result.needed};
  if (result.more && !IsPage(result)) return std::nullopt;
  return PageOfAgreed(command, std::move(result), encoded);
}

base::Task<void> ReadOutsideBatch(ShardContext* shard, base::Gate::Holder inside, KeyRead read,
                                  RequestOptions options, base::MonotonicTime start,
                                  absl::StatusOr<ReadPage>* page) {
  options.including = read.including;
  Reader reader(*shard);
  *page = co_await reader.ReadFromReplicas(std::move(inside), std::move(read.command),
                                           std::move(options), start);
}

// Drops the reads that have to wait, gives the others their shares, and returns the memory for them, as read_memory.h describes.
ReadMemory::Room ShareBatchBytes(ShardContext& shard, std::vector<KeyRead>* reads) {
  const int64_t expected =
      shard.reads.sizes.Expected(reads->front().command.table, ReadSizes::Kind::kPartition);
  const uint64_t wanted = ReadSizes::LimitFor(expected, Coordinator::kReadManyBytes);
  // One batch takes at most a quarter of the shard's free budget for requests.
  const size_t most = std::min<size_t>(Coordinator::kReadManyBytes / wanted,
                                       shard.room.in_flight.available() / (4 * kReadCost));
  reads->resize(ReadsThatFit(
      *reads, std::clamp(most, Coordinator::kReadsAtOnceMin, Coordinator::kReadsAtOnceMax)));
  const uint64_t share = Coordinator::kReadManyBytes / reads->size();
  const uint64_t limit = std::min(wanted, share);
  ReadMemory::Room room;
  if (limit > kSmallRead)
    room = shard.reads.memory.TryTake(ReadMemory::ChargeOf(limit * reads->size()));
  for (KeyRead& read : *reads) {
    read.command.bytes_limit = share;
    read.command.bytes_max = room ? limit : kSmallRead;
    if (read.command.now_seconds == 0) read.command.now_seconds = shard.clock.WallSeconds();
  }
  return room;
}

}  // namespace

bool CanBatchReads(const RequestOptions& options) {
  return options.trace == nullptr && !options.background && !IsSerial(options.consistency);
}

base::Task<ReadPages> ReadInBatches(ShardContext& shard, std::vector<KeyRead> reads,
                                    RequestOptions options) {
  const base::Gate::Holder inside = shard.work.requests.Enter();
  if (!inside) co_return ReadPages(reads.size(), Stopping());
  const base::MonotonicTime start = shard.clock.Now();
  const data::TableId table = reads.front().command.table;
  options.deadline = EffectiveDeadline(shard, options.deadline, start);
  options.ahead = true;
  const auto room = std::make_shared<const ReadMemory::Room>(ShareBatchBytes(shard, &reads));
  auto outcomes = co_await ReadBatchRound(shard, reads, options);

  const absl::Duration took = shard.clock.Now() - start;
  ReadPages pages(reads.size());
  std::vector<base::Task<void>> repeats;
  uint64_t largest = 0;
  absl::Status failure;
  for (size_t i = 0; i < reads.size(); ++i) {
    BatchOutcome& outcome = outcomes[i];
    std::optional<ReadPage> page;
    if (outcome.agreed.has_value())
      page = PageOfBatch(reads[i].command, *std::move(outcome.agreed), options.encoded);
    if (page.has_value()) {
      largest = std::max({largest, page->answer_bytes, page->needed});
      if (*room) page->room = room;
      pages[i] = *std::move(page);
    } else if (!outcome.error.ok()) {
      pages[i] = failure = outcome.error;
    } else {
      repeats.push_back(ReadOutsideBatch(&shard, inside.Another(), std::move(reads[i]), options,
                                         start, &pages[i]));
      continue;
    }
    shard.metrics.reads.Count(options.consistency, took, outcome.error);
  }
  shard.reads.sizes.Observe(table, ReadSizes::Kind::kPartition, static_cast<int64_t>(largest));
  NoteIfSlow(shard, {"read", table, options.consistency, took, options.statement}, failure);
  co_await base::WhenAll(std::move(repeats));
  co_return pages;
}

}  // namespace tholos::coordinator
