// How alike two vectors of floats are: the functions by which CREATE INDEX on a vector<float, n> compares
// them, and similarity_cosine, similarity_dot_product and similarity_euclidean.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "data/schema/indexes.h"

namespace tholos::data {

enum class Similarity : uint8_t { kCosine = 0, kDotProduct = 1, kEuclidean = 2 };

// The index's options name the function; it is cosine if they say nothing.
Similarity SimilarityOf(const IndexSchema& index);

// From 0 to 1 for unit vectors, the more alike the greater, as Cassandra defines them. Both have the same
// size. Cosine: NaN if one of them is all zeros.
float SimilarityOf(Similarity function, std::span<const float> a, std::span<const float> b);

// `value` is a value of vector<float, n>, so its size is a multiple of 4.
std::vector<float> FloatsOf(std::string_view value);

}  // namespace tholos::data
