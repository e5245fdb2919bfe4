#include "storage/index/vector_sketches.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/random.h"
#include "base/sim/test_world.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/partition.h"
#include "gtest/gtest.h"
#include "sstable/block_cache.h"
#include "storage/index/find_nearest.h"
#include "storage/index/index_file.h"
#include "storage/index/places.h"
#include "storage/index/sign_sums.h"

namespace tholos::storage {
namespace {

enum class Shape : uint8_t { kEven, kSparse, kFarFromOrigin, kOfAnyLength };

std::vector<float> ShapedVector(Shape shape, size_t dimension, base::RandomStream& random) {
  const auto any = [&] { return static_cast<float>(random.Between(-1000, 1000)) / 1000; };
  const float length = shape == Shape::kOfAnyLength ? 50 * (1.2F + any()) : 1;
  std::vector<float> vector(dimension);
  for (size_t i = 0; i < dimension; ++i) {
    if (shape == Shape::kSparse && i >= 4) break;
    vector[i] = length * any() + (shape == Shape::kFarFromOrigin ? 3.0F : 0.0F);
  }
  return vector;
}

CompactVectors ShapedVectors(Shape shape, size_t dimension, size_t count,
                             base::RandomStream& random) {
  CompactVectors vectors(dimension);
  for (size_t i = 0; i < count; ++i) vectors.Add(ShapedVector(shape, dimension, random));
  return vectors;
}

std::string GroupsOf(const CompactVectors& vectors, std::span<const int8_t> centre) {
  VectorSketches sketches(centre);
  for (size_t i = 0; i < vectors.size(); ++i) sketches.Add(vectors, i);
  return sketches.groups();
}

TEST(SignSums, AreTheSameWithAndWithoutSimd) {
  base::RandomStream random(1);
  // 258 rows of the largest entries come within 3 of the largest sum.
  for (const size_t rows : {0, 2, 48, 258}) {
    for (const int entry_min : {0, int{kSignTableEntryMax}}) {
      std::vector<uint8_t> signs(rows * kSignLanes);
      std::vector<uint8_t> tables(2 * signs.size());
      for (uint8_t& byte : signs) byte = static_cast<uint8_t>(random.Below(256));
      for (uint8_t& entry : tables) {
        entry = static_cast<uint8_t>(random.Between(entry_min, kSignTableEntryMax));
      }
      const SignRows input{signs.data(), tables.data(), tables.data() + signs.size(), rows};
      EXPECT_EQ(SumSigns(input), SumSignsPlainly(input)) << rows;
    }
  }
}

// Files hold these bytes, so a change needs a new kSketchVersion.
TEST(VectorSketches, KeepTheirFormat) {
  CompactVectors vectors(70);
  for (size_t i = 0; i < 20; ++i) {
    std::vector<float> vector(vectors.dimension());
    for (size_t d = 0; d < vector.size(); ++d) vector[d] = static_cast<float>((i + 3) * d % 23) - 9;
    vectors.Add(vector);
  }
  const std::string groups = GroupsOf(vectors, vectors.components(0));
  EXPECT_EQ(groups.size(), 2 * (192 + 160));
  EXPECT_EQ(base::Checksum64(groups), 7526930013203129119U);
}

struct FilterCounts {
  size_t near = 0;
  size_t missed = 0;
  size_t selected = 0;
};

// Filters `count` vectors for the 20 nearest of each query.
FilterCounts FilterNearest(data::Similarity function, Shape shape, size_t dimension, size_t count,
                           size_t queries) {
  base::RandomStream random(2);
  const CompactVectors vectors = ShapedVectors(shape, dimension, count, random);
  CompactVectors centre(dimension);
  centre.Add(std::vector<float>(dimension, 1));
  const std::string groups = GroupsOf(vectors, centre.components(0));
  FilterCounts counts;
  for (size_t round = 0; round < queries; ++round) {
    const CompactVectors query = ShapedVectors(shape, dimension, 1, random);
    std::vector<float> similarities(count);
    query.Compare(function, 0, vectors.view(), similarities);
    std::vector<float> sorted = similarities;
    std::ranges::nth_element(sorted, sorted.begin() + 20, std::greater<>());
    SketchFilter filter(function, query);
    filter.SetCentre(centre.components(0));
    std::vector<uint32_t> selected;
    filter.Select(groups, count, sorted[20], &selected);
    counts.selected += selected.size();
    for (uint32_t i = 0; i < count; ++i) {
      if (similarities[i] <= sorted[20]) continue;
      ++counts.near;
      counts.missed += std::ranges::binary_search(selected, i) ? 0 : 1;
    }
  }
  return counts;
}

class SketchFilterTest : public ::testing::TestWithParam<std::tuple<data::Similarity, Shape>> {};

TEST_P(SketchFilterTest, KeepsTheNearVectorsAndSkipsMostOthers) {
  const auto [function, shape] = GetParam();
  constexpr size_t kCount = 1001;
  constexpr size_t kQueries = 20;
  for (const size_t dimension : {64, 100, 496}) {
    const FilterCounts counts = FilterNearest(function, shape, dimension, kCount, kQueries);
    EXPECT_LE(counts.missed, counts.near / 50) << dimension;
    EXPECT_LT(counts.selected, kQueries * kCount * 6 / 10) << dimension;
  }
}

INSTANTIATE_TEST_SUITE_P(
    All, SketchFilterTest,
    ::testing::Combine(::testing::Values(data::Similarity::kCosine, data::Similarity::kDotProduct,
                                         data::Similarity::kEuclidean),
                       ::testing::Values(Shape::kEven, Shape::kSparse, Shape::kFarFromOrigin,
                                         Shape::kOfAnyLength)));

TEST(SketchFilter, KeepsTheNearVectorsAtTheLargestDimension) {
  const FilterCounts counts =
      FilterNearest(data::Similarity::kCosine, Shape::kEven, data::kVectorDimensionMax, 24, 5);
  EXPECT_LE(counts.missed, counts.near / 50);
}

// Searches in 300 vectors, which fill one row of a cluster and begin a second.
class SketchedSearch : public ::testing::Test {
 protected:
  static constexpr size_t kDimensions = 96;
  static constexpr size_t kCount = 300;
  static constexpr size_t kRowVectors = 256;
  static constexpr uint64_t kCacheBytes = 1 << 20;
  // Returns column 2 of a row, given the groups of its sketches.
  using SketchCell = std::function<std::optional<std::string>(std::string groups)>;

  SketchedSearch() {
    base::RandomStream random(3);
    for (size_t i = 0; i < kCount; ++i) {
      std::string& value = values_.emplace_back();
      for (const float component : ShapedVector(Shape::kEven, kDimensions, random)) {
        value += data::EncodeFloat(component);
      }
      const data::DecoratedKey key = data::DecoratedKey::Of(base::StrCat(i));
      std::string place;
      AppendPlaceOfRow(key.token, key.key, "", &place);
      set_->Add(place, value);
    }
  }

  // Vectors and places are laid out as release 4c14128 writes them.
  data::Row RowFrom(size_t first, size_t count, const SketchCell& sketch_cell) const {
    CompactVectors vectors(kDimensions);
    std::string places;
    for (size_t i = first; i < first + count; ++i) {
      vectors.AddCopy(set_->vectors(), i);
      base::PutBytes(&places, set_->PlaceOf(i));
    }
    std::string encoded;
    vectors.AppendTo(&encoded);
    data::Row row;
    base::PutBigEndian32(&row.clustering, static_cast<uint32_t>(first / kRowVectors));
    row.cells = {data::Cell::Value(0, 0, encoded), data::Cell::Value(1, 0, places)};
    const auto cell = sketch_cell(GroupsOf(vectors, set_->vectors().components(0)));
    if (cell.has_value()) row.cells.push_back(data::Cell::Value(2, 0, *cell));
    return row;
  }

  // Writes one cluster, whose centre is the first vector.
  base::Task<absl::Status> WriteByHand(SketchCell sketch_cell) {
    THOLOS_CO_RETURN_IF_ERROR(co_await world_.files().MakeDirectories("/v"));
    THOLOS_CO_ASSIGN_OR_RETURN(
        const auto writer, co_await sstable::SSTableWriter::Create(
                               world_.files(), {.directory = "/v", .generation = 1, .file_id = 1}));
    data::Row centre = RowFrom(0, 1, sketch_cell);
    centre.cells.resize(1);
    THOLOS_CO_RETURN_IF_ERROR(co_await writer->AddPartition({.key = {0, "v"}}));
    THOLOS_CO_RETURN_IF_ERROR(co_await writer->AddRow(centre));
    THOLOS_CO_RETURN_IF_ERROR(co_await writer->AddPartition({.key = {1, "v"}}));
    for (size_t first = 0; first < kCount; first += kRowVectors) {
      const data::Row row = RowFrom(first, std::min(kRowVectors, kCount - first), sketch_cell);
      THOLOS_CO_RETURN_IF_ERROR(co_await writer->AddRow(row));
    }
    co_return (co_await writer->Finish()).status();
  }

  base::Task<absl::Status> Write() {
    THOLOS_CO_RETURN_IF_ERROR(co_await world_.files().MakeDirectories("/v"));
    co_return co_await WriteVectorFile(world_.files(),
                                       {.directory = "/v", .generation = 1, .file_id = 1},
                                       data::Similarity::kCosine, set_);
  }

  // How many of the vectors are the best answer to a search for themselves.
  base::Task<absl::StatusOr<size_t>> CountFound(bool in_file) {
    std::vector<std::shared_ptr<const VectorSet>> memory;
    std::vector<std::shared_ptr<VectorFile>> files;
    if (in_file) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          const auto table,
          co_await sstable::SSTable::Open(world_.files(),
                                          {.directory = "/v", .generation = 1, .cache = &cache_}));
      files.push_back(std::make_shared<VectorFile>(table));
    } else {
      memory.push_back(set_);
    }
    size_t count = 0;
    for (size_t i = 0; i < kCount; ++i) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          const data::IndexMatches found,
          co_await FindNearest({{.near = values_[i], .limit = 1}}, data::Similarity::kCosine,
                               memory, files, &damaged_));
      count += found.places.at(0).key.key == base::StrCat(i) ? 1 : 0;
      if ((i + 1) % searches_between_evictions_ != 0) continue;
      cache_.LendToOthers(kCacheBytes);
      cache_.LendToOthers(0);
    }
    co_return count;
  }

  absl::StatusOr<size_t> CountFoundWith(const SketchCell& sketch_cell) {
    THOLOS_RETURN_IF_ERROR(world_.Run(WriteByHand(sketch_cell)));
    return world_.Run(CountFound(/*in_file=*/true));
  }

  base::sim::TestWorld world_;
  sstable::FifoBlockCache cache_{kCacheBytes};
  size_t searches_between_evictions_ = kCount;
  std::vector<std::string> values_;
  const std::shared_ptr<VectorSet> set_ = std::make_shared<VectorSet>(kDimensions);
  std::optional<uint64_t> damaged_;
};

TEST_F(SketchedSearch, FindsEveryVectorInMemory) {
  EXPECT_EQ(world_.Run(CountFound(/*in_file=*/false)).value_or(0), kCount);
}

TEST_F(SketchedSearch, FindsNothingForAnotherDimension) {
  for (const size_t bytes : {size_t{1}, size_t{8}, size_t{4} * (data::kVectorDimensionMax + 1)}) {
    const auto found = world_.Run(FindNearest({{.near = std::string(bytes, 'a')}},
                                              data::Similarity::kCosine, {set_}, {}, &damaged_));
    ASSERT_EQ(found.status(), absl::OkStatus());
    EXPECT_TRUE(found->places.empty()) << bytes;
  }
}

TEST_F(SketchedSearch, FindsEveryVectorInAFile) {
  ASSERT_EQ(world_.Run(Write()), absl::OkStatus());
  EXPECT_EQ(world_.Run(CountFound(/*in_file=*/true)).value_or(0), kCount);
}

TEST_F(SketchedSearch, ReadsEvictedClustersAgain) {
  searches_between_evictions_ = 30;
  const auto found = CountFoundWith([](const std::string& groups) { return '\1' + groups; });
  EXPECT_EQ(found.value_or(0), kCount);
  EXPECT_GE(cache_.misses(), 2 * kCount / 30);
  // The cache sees enough reads to keep the blocks, but most reads bypass it.
  EXPECT_GE(cache_.hits(), 2 * kCount / 30);
  EXPECT_LT(cache_.hits(), kCount);
}

TEST_F(SketchedSearch, ReadsAFileWithoutSketches) {
  EXPECT_EQ(CountFoundWith([](const std::string&) { return std::nullopt; }).value_or(0), kCount);
}

TEST_F(SketchedSearch, ReadsVersionOne) {
  const auto found = CountFoundWith([](const std::string& groups) { return '\1' + groups; });
  EXPECT_EQ(found.value_or(0), kCount);
}

// Sketches of zeros rule out every vector. Only the first row is compared, because there is no bound yet.
TEST_F(SketchedSearch, SkipsWhatTheSketchesRuleOut) {
  const auto found = CountFoundWith([](const std::string& groups) {
    std::string ruled_out(groups.size(), '\0');
    const float norm = 1;
    for (size_t group = 0; group < groups.size(); group += SketchBytes(kDimensions, 1)) {
      for (size_t lane = 0; lane < kSignLanes; ++lane) {
        std::memcpy(&ruled_out[group + sizeof norm * (2 * kSignLanes + lane)], &norm, sizeof norm);
      }
    }
    return '\1' + ruled_out;
  });
  EXPECT_EQ(found.value_or(0), kRowVectors);
}

TEST_F(SketchedSearch, IgnoresSketchesOfALaterVersion) {
  EXPECT_EQ(CountFoundWith([](const std::string&) { return "\2anything"; }).value_or(0), kCount);
}

TEST_F(SketchedSearch, ReportsSketchesOfTheWrongSize) {
  const auto found =
      CountFoundWith([](const std::string& groups) { return '\1' + groups.substr(1); });
  EXPECT_EQ(found.status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(damaged_, 1);
}

}  // namespace
}  // namespace tholos::storage
