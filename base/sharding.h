// Sharding: which shard of a node owns a token.
//
// The top `bits` bits of the token are ignored, and the rest is divided into equal parts. The ring is therefore 2^bits rounds
// over all shards, and every shard has a stripe of each round. With three shards:
//
//   0 bits   |       0       |       1       |       2       |
//   2 bits   | 0 | 1 | 2 | 0 | 1 | 2 | 0 | 1 | 2 | 0 | 1 | 2 |
//   a range of the node    [-----------]
//
// This is ScyllaDB's "biased-token-round-robin", which shard-aware drivers know.
#pragma once

#include <cstdint>
#include <optional>

namespace tholos::base {

struct Sharding {
  // docs/internals/shards.md has the reasons for both.
  static constexpr int kDefaultBits = 10;
  static constexpr int kBitsMax = 12;

  int count = 1;
  int bits = 0;

  bool striped() const { return count > 1 && bits > 0; }
  // With stripes, a token range has files of every shard. Transfers take ranges this many times as large, to keep those from being tiny.
  uint64_t TransferScale() const { return striped() && count > 4 ? count / 4 : 1; }
  int ShardOf(int64_t token) const {
    const uint64_t fraction = (static_cast<uint64_t>(token) ^ (uint64_t{1} << 63)) << bits;
    return static_cast<int>(
        (static_cast<unsigned __int128>(fraction) * static_cast<unsigned>(count)) >> 64);
  }
  // Returns the shard's smallest token in [first, last].
  std::optional<int64_t> FirstTokenOf(int shard, int64_t first, int64_t last = INT64_MAX) const;

  friend bool operator==(const Sharding&, const Sharding&) = default;
};

}  // namespace tholos::base
