// Finds an SSTable's large partitions in its index, where consecutive blocks begin with the same partition key.
#include <algorithm>
#include <bit>
#include <utility>

#include "base/coding.h"
#include "base/executor.h"
#include "base/status_macros.h"
#include "sstable/reader.h"

namespace tholos::sstable {
namespace {

constexpr uint64_t kLargePartitionBytes = 1 << 20;
constexpr size_t kLargePartitionsMax = 20;

// The data blocks that one partition fills alone.
struct BlockRun {
  std::string prefix;
  uint64_t blocks = 0;
  uint64_t stored_bytes = 0;
  std::vector<BlockHandle> samples;  // the 1st, 2nd, 4th, ... block, for the compression ratio

  void Add(BlockHandle block) {
    stored_bytes += block.stored_bytes;
    if (std::has_single_bit(++blocks)) samples.push_back(block);
  }
  // Assumes the default block size, which is good enough to rank the runs of one file.
  uint64_t weight() const { return std::max(stored_bytes, blocks * (16 << 10)); }
};

void KeepIfHeavy(BlockRun run, std::vector<BlockRun>* heaviest) {
  if (run.blocks == 0) return;
  heaviest->push_back(std::move(run));
  if (heaviest->size() > kLargePartitionsMax)
    heaviest->erase(std::ranges::min_element(*heaviest, {}, &BlockRun::weight));
}

base::Task<absl::StatusOr<uint64_t>> RawBytesOfRun(base::File* file, uint64_t file_id,
                                                   BlockRun run) {
  double raw = 0;
  double stored = 0;
  for (const BlockHandle block : run.samples) {
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes,
                               co_await file->Read(block.offset, block.stored_bytes));
    THOLOS_CO_ASSIGN_OR_RETURN(const SealedBlock sealed, CheckSeal(bytes, file_id, block.offset));
    raw += sealed.raw_size;
    stored += block.stored_bytes;
  }
  co_return static_cast<uint64_t>(static_cast<double>(run.stored_bytes) * raw / stored);
}

}  // namespace

base::Task<absl::StatusOr<std::vector<PartitionSize>>> SSTable::LargePartitions() const {
  if (large_partitions_.has_value()) co_return *large_partitions_;
  std::vector<PartitionSize> sizes;
  const SizeHistogram& known = metadata_.statistics.partition_bytes;
  const uint64_t bound = known.empty() ? metadata_.statistics.raw_data_bytes : known.max();
  if (bound < kLargePartitionBytes) co_return sizes;

  std::vector<BlockRun> runs;
  BlockRun run;
  BlockHandle previous;
  for (BlockCursor pages(root_); pages.Next();) {
    THOLOS_CO_ASSIGN_OR_RETURN(const BlockHandle handle, DecodeHandle(pages.value()));
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string stored,
                               co_await ReadFrom(handle, handle.stored_bytes));
    THOLOS_CO_ASSIGN_OR_RETURN(auto page, ParseBlock(stored, handle, "index page"));
    for (BlockCursor block(std::move(page)); block.Next();) {
      THOLOS_CO_ASSIGN_OR_RETURN(const size_t length, PartitionPrefixLength(block.key()));
      if (const std::string_view prefix = block.key().substr(0, length); prefix == run.prefix) {
        run.Add(previous);
      } else {
        KeepIfHeavy(std::exchange(run, {.prefix = std::string(prefix)}), &runs);
      }
      base::Reader in(block.value());
      previous = {in.Varint(), static_cast<uint32_t>(in.Varint())};
      if (!in.ok() || previous.end() > footer_.body_bytes)
        co_return Corrupt("index page", handle.offset, "malformed block handle");
    }
    co_await base::Yield();
  }
  KeepIfHeavy(std::move(run), &runs);
  for (const BlockRun& heavy : runs) {
    THOLOS_CO_ASSIGN_OR_RETURN(data::DecoratedKey key, DecodePartitionPrefix(heavy.prefix));
    THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t bytes,
                               co_await RawBytesOfRun(file_.get(), footer_.file_id, heavy));
    if (bytes >= kLargePartitionBytes) sizes.push_back({std::move(key), std::min(bytes, bound)});
  }
  large_partitions_ = sizes;
  co_return sizes;
}

}  // namespace tholos::sstable
