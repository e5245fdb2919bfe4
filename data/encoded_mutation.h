// A mutation as codec.h encodes it, with what a coordinator needs to route it.
#pragma once

#include <cstddef>
#include <string>

#include "data/partition.h"

namespace tholos::data {

// It is well formed, changes something, and has a key that is not empty.
struct EncodedMutation {
  // `bytes` have room for so many more, which the coordinator appends.
  static constexpr size_t kSpareBytes = 8;

  Mutation Decode() const;

  std::string bytes;
  TableId table;
  DecoratedKey key;
  Timestamp newest = kNoTimestamp;  // It is at least the largest timestamp.
};

}  // namespace tholos::data
