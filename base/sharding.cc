#include "base/sharding.h"

namespace tholos::base {

std::optional<int64_t> Sharding::FirstTokenOf(int shard, int64_t first, int64_t last) const {
  using Wide = unsigned __int128;
  constexpr uint64_t kSign = uint64_t{1} << 63;
  if (first > last) return std::nullopt;
  const int owner = ShardOf(first);
  if (owner == shard) return first;
  const Wide round =
      (Wide{static_cast<uint64_t>(first) ^ kSign} >> (64 - bits)) + (owner > shard ? 1 : 0);
  const Wide start =
      (round << (64 - bits)) + (((static_cast<Wide>(shard) << (64 - bits)) + count - 1) / count);
  if (start > (static_cast<uint64_t>(last) ^ kSign)) return std::nullopt;
  return static_cast<int64_t>(static_cast<uint64_t>(start) ^ kSign);
}

}  // namespace tholos::base
