// A compaction goes through the tokens in steps, which end at its split points. All of this is pure.
//
// Each step writes one SSTable, a fragment of the new run. One change of the manifest adds it, and takes the step's tokens
// from all inputs. So a token is read either from all inputs or from the output, and a purged tombstone exposes nothing.
// An input is deleted after its last step:
//
//   step          1     2     3     4
//   older run   [ a ] [ b ] [ c ] [ d ]      After step 2, a, b and e are gone.
//   newer run   [    e    ] [    f    ]      Step 3 needs room for c, f and g at most.
//   a flush     [          g          ]
//
// With cold inputs (CompactionInput::cold), a step writes a fragment of each of two runs, and the same change adds both.
#pragma once

#include <cstdint>
#include <vector>

#include "sstable/compaction/picker.h"

namespace tholos::sstable {

// No step is halved below this part of a shard's tokens.
inline constexpr uint32_t kFragmentsMax = 1 << 14;

// Together they cover all tokens.
TokenIntervals StepsOf(const std::vector<data::Token>& split_points);

// Halves each step while its inputs have more than `bytes_max` in it. A node's data is not spread evenly over the tokens.
std::vector<data::Token> WithStepsHalved(const std::vector<data::Token>& split_points,
                                         const std::vector<CompactionCandidate>& inputs,
                                         const TokenInterval& slice, uint64_t bytes_max);

// The disk space that a compaction needs beyond its inputs.
class StepRoom {
 public:
  // `split_points` outlives it.
  explicit StepRoom(const std::vector<data::Token>& split_points)
      : split_points_(split_points), bytes_(split_points.size() + 1) {}

  // Adds the input unless a step would then need more than `bytes_max`.
  bool TryAdd(const CompactionCandidate& input, uint64_t bytes_max);
  uint64_t peak() const;

 private:
  const std::vector<data::Token>& split_points_;
  std::vector<uint64_t> bytes_;  // by step
};

}  // namespace tholos::sstable
