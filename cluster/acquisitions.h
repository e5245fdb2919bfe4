// Acquisitions: since which epoch each node has replicated each of its token ranges without a break.
//
// A replica's copy of a range is valid only if the node has received every write since it streamed the
// range. What it stored during an earlier ownership lacks the deletions made in between, and their
// tombstones may have been purged everywhere else:
//
//     epoch      10             20                   30            31
//     node n     replica ...... loses the range      pending       replica
//     the row    written        deleted, purged                    must not be back
//
// A node cannot rely on having seen epoch 20. It may have been down, and may catch up from a snapshot of
// the metadata log. The metadata therefore records that n acquired the range at epoch 30, and n drops
// what it stored before that (range_cleanup.h). All functions here are pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "ring/cluster_state.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::cluster {

struct Metadata;

// The node became a pending replica of these tokens at this epoch.
struct Acquisition {
  sstable::TokenInterval tokens;
  uint64_t epoch = 0;
  friend bool operator==(const Acquisition&, const Acquisition&) = default;
};

// By node and keyspace, oldest first. The intervals of one list are disjoint.
using Acquisitions = std::map<std::pair<ring::NodeId, std::string>, std::vector<Acquisition>>;

// A longer list forgets its oldest entries, but none of the running change. A node has some 50 ranges of a
// keyspace. A forgotten entry matters only to a copy of the data directory that is older than the entry.
inline constexpr size_t kAcquisitionsMax = 256;

// Set operations. Arguments and results are ascending and disjoint.
sstable::TokenIntervals Difference(sstable::TokenIntervals a, const sstable::TokenIntervals& b);
sstable::TokenIntervals Common(const sstable::TokenIntervals& a, const sstable::TokenIntervals& b);
sstable::TokenIntervals Union(const sstable::TokenIntervals& a, const sstable::TokenIntervals& b);

// A node's part in the ranges of one keyspace.
struct NodeTokens {
  sstable::TokenIntervals held;       // It accepts writes for these.
  sstable::TokenIntervals pending;    // It holds these, and reads do not go to it.
  sstable::TokenIntervals elsewhere;  // Reads of these go to at least one other node.
};
NodeTokens TokensOfNode(const std::vector<ring::RangeReplicas>& ranges, const ring::NodeId& node);

// This is part of Apply. If the entry gave the ring change a new plan, it records the ranges that are
// pending in `next` and were not in `before`.
void RecordAcquisitions(const Metadata& before, Metadata* next);

// Returns the tokens that `node` acquired after `epoch`; it may have lost some of them again. `tokens` is
// its part in the keyspace now. Below format level 6 nothing is recorded, so a pending range without a
// record counts as acquired when the running change began.
sstable::TokenIntervals AcquiredAfter(const Metadata& now, const ring::NodeId& node,
                                      const std::string& keyspace, const NodeTokens& tokens,
                                      uint64_t epoch);

}  // namespace tholos::cluster
