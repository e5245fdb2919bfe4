// What the IN lists of a statement will multiply to, so that its request is charged before the keys are made.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace tholos::cql {

// The alternatives for one key column, or for several side by side.
struct KeyFactor {
  size_t count = 1;
  size_t constant_bytes = 0;
  std::vector<uint16_t> markers = {};
  std::optional<uint16_t> list = std::nullopt;  // The marker of `IN ?`, whose value has the count.
};

// The factors of a partition key, or of a clustering prefix.
using KeyProduct = std::vector<KeyFactor>;

}  // namespace tholos::cql
