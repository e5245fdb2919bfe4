// Page: a stretch of one replica's table in the form in which replicas compare it. All of it is pure.
//
// A page consists of items, and each item has a hash. An item is a row, a range tombstone, or the head of a
// partition (its tombstone and static row). A page can end inside a partition, so a partition of any size
// is compared in bounded memory, and only its differing rows travel.
//
// Replicas compact at different times. A page therefore leaves out the tombstones that some replica may
// have purged already, by a cut-off that the replicas agree on.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "data/partition.h"
#include "data/read.h"

namespace tholos::repair {

// Where a page ends. Nothing stands for the end of what was asked for.
using PageEnd = std::optional<data::Position>;
bool EndsBefore(const PageEnd& a, const PageEnd& b);

struct Page {
  std::vector<data::Partition> partitions;
  PageEnd end;
  std::vector<uint64_t> hashes;  // of the items, in their order; set by Hash
  uint64_t checksum = 0;         // of the hashes
  uint64_t encoded_bytes =
      0;  // of the items, about as in an SSTable before compression; set by Hash

  // Removes the tombstones and expired values from before this wall second, and returns them.
  std::vector<data::Partition> Purge(int64_t cut_off_seconds);
  // Removes what lies beyond `new_end`.
  void Trim(const PageEnd& new_end);
  // Merges the items of another replica into the page.
  void Merge(std::vector<data::Partition> others);
  void Hash(uint64_t seed);

  // Returns the items whose hash is wanted.
  std::vector<data::Partition> Select(const std::function<bool(uint64_t)>& wanted) const;
};

// Returns those of `tombstones` that shadow something in `updates`. Both are in the order of their keys.
std::vector<data::Partition> Shadowing(const std::vector<data::Partition>& tombstones,
                                       const std::vector<data::Partition>& updates);

// Encodes `update` as mutations of at most `bytes_max` each, as far as single cells allow.
void AppendMutations(const data::TableId& table, data::Partition update, uint64_t bytes_max,
                     std::vector<std::string>* mutations);

// Encodes `items` as lists of partitions. A partition of more than `bytes_max` is divided among further lists.
std::vector<std::string> EncodeInParts(std::vector<data::Partition> items, uint64_t bytes_max);

}  // namespace tholos::repair
