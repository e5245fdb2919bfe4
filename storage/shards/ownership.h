// Which shards use an SSTable, and for what. docs/internals/shards.md has the whole design.
//
// Without ignored bits, a shard holds its slice of every file, and compacts that by itself.
//
// With stripes, a file that a shard has written is that shard's alone. Any other file is shared until it is split (splitter.cc):
// all shards that have tokens in it read it, and none compacts it. One of them, its keeper, counts, indexes, checks and exports it.
// Either way the manifest's `held` says which tokens of the file are live, and never lists stripes.
#pragma once

#include <algorithm>
#include <optional>

#include "storage/directories.h"
#include "storage/manifest.h"

namespace tholos::storage {

// All tokens of the shard lie within it.
inline sstable::TokenInterval SliceOf(const Layout& layout, uint32_t shard) {
  return layout.sharding().striped() ? sstable::TokenInterval::All()
                                     : sstable::PartOfTokens(shard, layout.shards);
}

inline bool IsShared(const Layout& layout, const LiveTable& file) {
  return layout.sharding().striped() && !file.owner.has_value();
}

// REQUIRES: the layout has stripes.
inline uint32_t KeeperOf(const Layout& layout, const LiveTable& file) {
  return file.owner.value_or(file.generation % layout.shards);
}

// Whether the shard answers for what it holds of the file.
inline bool Keeps(const Layout& layout, uint32_t shard, const LiveTable& file) {
  return !layout.sharding().striped() || KeeperOf(layout, file) == shard;
}

// Returns the file as the shard is to open it, if at all.
inline std::optional<LiveTable> HeldBy(const Layout& layout, uint32_t shard,
                                       const LiveTable& file) {
  const auto has_stripe = [&](const sstable::TokenInterval& tokens) {
    return layout.sharding()
        .FirstTokenOf(static_cast<int>(shard), tokens.first, tokens.last)
        .has_value();
  };
  if (!Keeps(layout, shard, file) &&
      !(IsShared(layout, file) && std::ranges::any_of(file.held, has_stripe)))
    return std::nullopt;
  LiveTable part = file;
  part.held = sstable::Intersection(file.held, SliceOf(layout, shard));
  return part.held.empty() ? std::nullopt : std::optional(std::move(part));
}

// Returns the entry of a file that the shard has written.
inline LiveTable WrittenBy(const Layout& layout, uint32_t shard, uint64_t generation,
                           sstable::TokenInterval tokens) {
  return {generation,
          generation,
          {tokens},
          layout.sharding().striped() ? std::optional(shard) : std::nullopt};
}

}  // namespace tholos::storage
