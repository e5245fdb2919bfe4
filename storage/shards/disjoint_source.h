// Joins sources of which no two have the same token, such as the shards of a table or the SSTables of a sorted run.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "data/source.h"

namespace tholos::storage {

// Source i has no token below `first_tokens[i]`. `open(i)` is called only when the read gets there, so a page costs what it
// reads, however many sources there are. Rows pass through without a copy.
using OpenSource = std::function<std::unique_ptr<data::PartitionSource>(size_t)>;
std::unique_ptr<data::PartitionSource> JoinDisjoint(const std::vector<data::Token>& first_tokens,
                                                    OpenSource open);

}  // namespace tholos::storage
