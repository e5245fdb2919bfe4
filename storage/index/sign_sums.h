// Table look-ups for 16 vectors at once: the inner loop of a search by sketches (vector_sketches.h).
//
// A table of 16 bytes fits a SIMD register, and one shuffle instruction looks up 16 or 32 half-bytes in it (the "fast
// scan" of product quantization).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace tholos::storage {

inline constexpr size_t kSignLanes = 16;
inline constexpr uint8_t kSignTableEntryMax = 127;

using SignSums = std::array<uint16_t, kSignLanes>;

// Each pointer has `rows` rows of 16 bytes, and `rows` is even. A row of `signs` holds one byte of each of 16 vectors.
// The same row of `low` is the table for the lower half of those bytes, and that of `high` for the upper half.
struct SignRows {
  const uint8_t* signs;
  const uint8_t* low;
  const uint8_t* high;
  size_t rows;
};

// For each vector, the sum of the table entries that its half-bytes select. No entry may exceed kSignTableEntryMax,
// and no sum 65,535.
SignSums SumSigns(const SignRows& input);

// The same without SIMD instructions.
SignSums SumSignsPlainly(const SignRows& input);

}  // namespace tholos::storage
