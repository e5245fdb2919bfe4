// A map whose keys are tuples with a partition key.
#pragma once

#include <cstddef>
#include <tuple>

#include "absl/container/node_hash_map.h"
#include "absl/hash/hash.h"
#include "data/key.h"

namespace tholos::coordinator {

struct PartitionHash {
  template <typename Tuple>
  size_t operator()(const Tuple& key) const {
    return absl::Hash<std::string>()(std::get<data::DecoratedKey>(key).key);
  }
};

// Its order differs from run to run, so it must not be iterated.
template <typename Tuple, typename Value>
using PartitionMap = absl::node_hash_map<Tuple, Value, PartitionHash>;

}  // namespace tholos::coordinator
