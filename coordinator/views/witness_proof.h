// Asks replicas for the rows of some entries, and judges the witnesses by each response. The replicas need not be equal.
#pragma once

#include <span>
#include <vector>

#include "coordinator/shard_context.h"
#include "coordinator/views/entries.h"

namespace tholos::coordinator {

inline constexpr size_t kProvedAtOnce = 128;

enum class ProofBy : uint8_t {
  kNearest,  // One replica's verdict, which only selects candidates.
  kQuorums,  // kSuperseded needs the replicas of a write at EACH_QUORUM, or all. The other states need all.
};

// Has a state for each cell of an entry. What could not be proved is kNeeded.
using WitnessStates = std::vector<WitnessState>;

// The view and the pointers, at most kProvedAtOnce, outlive the task. `superseding` gets the rows by which witnesses are superseded.
base::Task<std::vector<WitnessStates>> ProveWitnesses(
    ShardContext& shard, const data::View& view, std::span<const ViewPointer> pointers, ProofBy by,
    int64_t now_seconds, std::vector<data::Partition>* superseding = nullptr);

}  // namespace tholos::coordinator
