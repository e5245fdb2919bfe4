// Sketches of vectors: one bit for each dimension, from which a search learns that most vectors cannot be near.
//
// A search is limited by the bytes that it pulls from memory. A vector of 384 dimensions has 392 bytes in its compact
// form and 60 as a sketch. The estimator is that of RaBitQ (Gao and Long, SIGMOD 2024).
//
// A vector x is split into a part along a centre c and a residual r that is orthogonal to c: x = a c + r. The sketch
// keeps the signs s (1 or -1) of r's components after a fixed pseudo-random rotation, and w = |r|^2 / <r, s>. For a
// query q, whose part orthogonal to c is q':
//
//   <q, x> = a <q, c> + <q', r>
//          ~ a <q, c> + w <q', s>  =  (a - w <c, s> / <c, c>) <q, c> + w <q, s>
//                                     `-------- along -------'
//
// After the rotation the components of r are about normally distributed, whatever the data. The error is then about
// normal too, with a standard deviation of at most sqrt(1 - 2 / pi) w |q'| = 0.6 w |q'|. A vector is skipped if its
// estimate, plus a multiple of that deviation, is below what the search already has. A poor centre makes the filter
// skip fewer vectors, but does not make it lose more of the near ones.
//
// Sketches are stored in groups of 16, of which the last is filled up with zeros (docs/internals/format-sstable.md):
//
//   group   along (16 floats) | w (16 floats) | |x| (16 floats) | row 0 | row 1 | ...
//   row j   one byte of each vector; bit b is set if component 8 j + b of the rotated residual is not negative
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "data/similarity.h"
#include "storage/index/compact_vectors.h"

namespace tholos::storage {

// With fewer dimensions a compact vector is one cache line at most, and a sketch would save nothing.
inline constexpr size_t kSketchedDimensionMin = 64;
// SketchFilter prefetches this far ahead.
inline constexpr size_t kSketchPrefetchBytes = 2048;

// The bytes of the groups that hold `count` sketches.
size_t SketchBytes(size_t dimension, size_t count);

// Builds the sketches of vectors relative to one centre. A regular value.
class VectorSketches {
 public:
  // Only the direction of the centre matters. It may be all zeros.
  explicit VectorSketches(std::span<const int8_t> centre);

  // Appends the sketch of vector i, which has the dimension of the centre.
  void Add(const CompactVectors& vectors, size_t i);

  const std::string& groups() const { return groups_; }

 private:
  std::vector<float> centre_;  // rotated
  float centre_square_;
  size_t count_ = 0;
  std::string groups_;
};

// Selects by their sketches the vectors that may be near one query.
class SketchFilter {
 public:
  // `query` has one vector, and outlives the filter.
  SketchFilter(data::Similarity function, const CompactVectors& query);

  // Names the centre of the sketches that Select gets from now on.
  void SetCentre(std::span<const int8_t> centre);

  // Sets `selected` to the ascending numbers of the vectors whose similarity (CompactVectors::Compare) may exceed
  // `least`. A vector that only just exceeds it is missed about once in a hundred times, a nearer one less often.
  // `groups` has SketchBytes(dimension, count) bytes, of any content.
  void Select(std::string_view groups, size_t count, float least,
              std::vector<uint32_t>* selected) const;

 private:
  const data::Similarity function_;
  const CompactVectors& query_;
  double query_square_ = 0;
  // <q, s> is step_ * (the sum of the table entries that s selects) + base_.
  std::vector<uint8_t> low_;
  std::vector<uint8_t> high_;
  float step_ = 0;
  float base_ = 0;
  float centre_product_ = 0;  // <q, c>
  float margin_ = 0;          // added to <q, s> to cover the error
};

}  // namespace tholos::storage
