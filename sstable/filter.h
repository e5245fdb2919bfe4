// A blocked Bloom filter over partition keys (Putze, Sanders, Singler: "Cache-, Hash- and
// Space-Efficient Bloom Filters", 2007). A key's bits lie in one block of 64 bytes: a probe costs
// one cache miss.
//
// 10 bits a key and 6 probes: a plain Bloom filter would answer 0.84 % of absent keys wrongly; with
// the uneven load of blocks 0.97 % are measured.
//
//   hash    = XXH3 of the partition key, 64 bits
//   block   = (hash >> 32) * blocks >> 32
//   bits    = (hash & 0xFFFFFFFF) * 0x9E3779B97F4A7C15; bits ^= bits >> 32; bits *=
//   0xBF58476D1CE4E5B9 probe i = bit (bits >> (10 + 9 i)) & 511 of the block; bit b is bit b % 8 of
//   byte b / 8 section = blocks of 64 bytes each, then u8 probes (1 to 6)
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace tholos::sstable {

uint64_t FilterHash(std::string_view partition_key);
// Returns the share of absent keys that a filter of this size lets pass, roughly.
double FalsePositiveRate(uint64_t filter_bytes, uint64_t keys);

class FilterBuilder {
 public:
  // At most `keys_max` keys will be added: their filter is made at once, 10 bits for each, and
  // folded in half as often as it can be if they come out fewer. (If they come out more it lets
  // more keys pass.) 0: not known; it keeps 8 bytes of each key until Finish.
  explicit FilterBuilder(uint64_t keys_max = 0);
  void Add(uint64_t hash);
  std::string Finish();

 private:
  void AddPending();

  uint64_t keys_ = 0;
  std::string filter_;
  std::vector<uint64_t> hashes_;
  // Hashes whose blocks are on their way to the processor: each costs a cache miss.
  std::array<uint64_t, 16> pending_ = {};
  size_t pending_count_ = 0;
};

// Immutable.
class Filter {
 public:
  // Lets every key pass.
  Filter() = default;
  // kDataLoss if malformed.
  static absl::StatusOr<Filter> Parse(std::string section);
  bool MayContain(uint64_t hash) const;
  // Brings what MayContain will look at nearer: worth it where several filters are asked.
  void Prefetch(uint64_t hash) const;
  size_t bytes() const { return section_.size(); }
  // Returns a filter in which every `fold` blocks are one. It lets more keys pass. REQUIRES: this one is not folded.
  Filter FoldedBy(uint32_t fold) const;

 private:
  const char* BlockFor(uint64_t hash) const;

  std::string section_;
  uint32_t fold_ = 1;
  uint32_t blocks_ = 0;
  int probes_ = 0;
};

}  // namespace tholos::sstable
