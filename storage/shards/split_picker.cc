#include "storage/shards/split_picker.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace tholos::storage {

std::vector<uint64_t> PickSplit(std::vector<sstable::CompactionCandidate> files,
                                const sstable::CompactionStrategy& strategy, uint64_t bytes_max) {
  // Each input takes a descriptor, and 512 KiB to read ahead.
  constexpr size_t kInputsMax = 32;
  const auto kind = [&strategy](const sstable::CompactionCandidate& file) {
    return std::pair(
        strategy.window_micros > 0 ? file.max_timestamp / strategy.window_micros : 0,
        sstable::LevelOf(sstable::DensityOf(file, sstable::TokenInterval::All(), strategy),
                         strategy, 0));
  };
  std::ranges::sort(files, {}, [&kind](const auto& file) {
    return std::tuple(kind(file), file.tokens.first, file.generation);
  });
  std::vector<uint64_t> picked;
  uint64_t bytes = 0;
  for (const sstable::CompactionCandidate& file : files) {
    bytes += file.bytes;
    if (!picked.empty() &&
        (bytes > bytes_max || picked.size() == kInputsMax || kind(file) != kind(files.front())))
      break;
    picked.push_back(file.generation);
  }
  return picked;
}

}  // namespace tholos::storage
