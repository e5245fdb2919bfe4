// Finds rows by the nearness of their vectors, in memory and in an index's files.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "data/index_query.h"
#include "data/similarity.h"
#include "storage/index/find.h"
#include "storage/index/vector_file.h"
#include "storage/index/vector_set.h"

namespace tholos::storage {

// As FindPlaces, of a query by a vector: places with their similarities, the nearest first, as many as the
// query's limit. A search of files does not find all of the nearest, but most of them.
base::Task<absl::StatusOr<data::IndexMatches>> FindNearest(
    PlaceSearch search, data::Similarity function,
    std::vector<std::shared_ptr<const VectorSet>> memory,
    std::vector<std::shared_ptr<VectorFile>> files, std::optional<uint64_t>* damaged);

}  // namespace tholos::storage
