#include "storage/index/vector_file.h"

#include <algorithm>
#include <cmath>
#include <set>

#include "base/random.h"
#include "base/sim/test_world.h"
#include "base/strings.h"
#include "gtest/gtest.h"
#include "storage/index/dot_products.h"
#include "storage/index/find_nearest.h"
#include "storage/index/index_file.h"
#include "storage/index/places.h"

namespace tholos::storage {
namespace {

using base::Task;

constexpr size_t kDimension = 24;

// Vectors around some centres, as those of texts and pictures are.
std::vector<std::vector<float>> SomeVectors(base::RandomStream& random, size_t count) {
  const auto component = [&] { return static_cast<float>(random.Below(2001)) / 1000 - 1; };
  std::vector<std::vector<float>> centres(20, std::vector<float>(kDimension));
  for (auto& centre : centres) std::generate(centre.begin(), centre.end(), component);
  std::vector<std::vector<float>> vectors;
  for (size_t i = 0; i < count; ++i) {
    std::vector<float> vector = centres[random.Below(centres.size())];
    for (float& each : vector) each += component() / 2;
    vectors.push_back(std::move(vector));
  }
  return vectors;
}

std::string ValueOf(const std::vector<float>& vector) {
  std::string value;
  for (const float component : vector) value += data::EncodeFloat(component);
  return value;
}

TEST(DotProducts, AreTheSameWhateverTheProcessor) {
  base::RandomStream random(3);
  for (const size_t dimension : {1, 31, 32, 33, 128, 1000, 8192}) {
    for (const size_t count : {0, 1, 4, 7}) {
      for (const bool extreme : {false, true}) {
        std::vector<int8_t> bytes((count + 1) * dimension);
        for (int8_t& byte : bytes)
          byte = static_cast<int8_t>(extreme ? -127 : random.Between(-127, 127));
        std::vector<int32_t> quick(count), plain(count);
        DotProducts(bytes.data(), bytes.data() + dimension, dimension, quick);
        DotProductsPlainly(bytes.data(), bytes.data() + dimension, dimension, plain);
        EXPECT_EQ(quick, plain) << dimension << " x " << count;
        if (extreme && count > 0) EXPECT_EQ(quick.back(), 127 * 127 * dimension);
      }
    }
  }
}

TEST(CompactVectors, AreAlmostAsAlikeAsTheVectors) {
  base::RandomStream random(5);
  const auto vectors = SomeVectors(random, 50);
  CompactVectors compact(kDimension);
  for (const auto& vector : vectors) compact.Add(vector);
  for (size_t i = 0; i + 1 < vectors.size(); ++i) {
    double dot = 0, b = 0;
    for (size_t d = 0; d < kDimension; ++d) {
      dot += vectors[i][d] * vectors[i + 1][d];
      b += vectors[i + 1][d] * vectors[i + 1][d];
    }
    const auto with_next = [&](data::Similarity function) {
      float similarity = 0;
      compact.Compare(function, i, compact, i + 1, std::span(&similarity, 1));
      return similarity;
    };
    EXPECT_NEAR(with_next(data::Similarity::kDotProduct), dot, 0.05);
    EXPECT_NEAR(with_next(data::Similarity::kCosine), dot / std::sqrt(b), 0.05);
    EXPECT_NEAR(with_next(data::Similarity::kEuclidean), 2 * dot - b, 0.1);
  }
  std::string bytes;
  compact.AppendTo(&bytes);
  CompactVectors back;
  base::Reader in(bytes);
  EXPECT_TRUE(back.TakeFrom(&in).ok());
  EXPECT_EQ(back.Floats(7), compact.Floats(7));
  for (size_t size = 0; size < 30; ++size) {
    base::Reader cut(std::string_view(bytes).substr(0, size));
    EXPECT_FALSE(back.TakeFrom(&cut).ok()) << size;
  }
}

// At least 9.5 of the 10 nearest are found on average, in memory and in a file alike.
class NearestTest : public ::testing::TestWithParam<data::Similarity> {};

TEST_P(NearestTest, FindsMostOfTheNearest) {
  const data::Similarity function = GetParam();
  base::sim::TestWorld world;
  base::RandomStream random(9);
  const auto vectors = SomeVectors(random, 4000);
  auto set = std::make_shared<VectorSet>(kDimension);
  for (size_t i = 0; i < vectors.size(); ++i) {
    std::string place;
    const data::DecoratedKey key = data::DecoratedKey::Of(base::StrCat(i));
    AppendPlaceOfRow(key.token, key.key, "", &place);
    set->Add(place, ValueOf(vectors[i]));
  }
  const absl::Status tested = world.Run([&]() -> Task<absl::Status> {
    absl::Status made = co_await world.files().MakeDirectories("/v");
    if (made.ok()) {
      made = co_await WriteVectorFile(
          world.files(), {.directory = "/v", .generation = 1, .file_id = 1}, function, set);
    }
    if (!made.ok()) co_return made;
    auto table =
        co_await sstable::SSTable::Open(world.files(), {.directory = "/v", .generation = 1});
    if (!table.ok()) co_return table.status();
    const auto file = std::make_shared<VectorFile>(*table);
    for (const bool in_memory : {true, false}) {
      int found_of_nearest = 0;
      constexpr int kQueries = 40;
      for (int q = 0; q < kQueries; ++q) {
        std::vector<float> wanted = vectors[random.Below(vectors.size())];
        for (float& each : wanted) each += 0.01F;
        std::vector<std::pair<float, size_t>> exact;
        for (size_t i = 0; i < vectors.size(); ++i) {
          exact.emplace_back(-data::SimilarityOf(function, wanted, vectors[i]), i);
        }
        std::sort(exact.begin(), exact.end());
        std::optional<uint64_t> damaged;
        std::vector<std::shared_ptr<const VectorSet>> memory;
        std::vector<std::shared_ptr<VectorFile>> files;
        if (in_memory) memory.push_back(set);
        if (!in_memory) files.push_back(file);
        const auto found = co_await FindNearest({{.near = ValueOf(wanted), .limit = 40}}, function,
                                                memory, files, &damaged);
        if (!found.ok()) co_return found.status();
        EXPECT_TRUE(std::is_sorted(found->similarities.rbegin(), found->similarities.rend()));
        std::set<std::string> keys;
        for (const data::Position& place : found->places) keys.insert(place.key.key);
        for (int i = 0; i < 10; ++i)
          found_of_nearest += keys.contains(base::StrCat(exact[i].second));
      }
      EXPECT_GE(found_of_nearest, 9.5 * kQueries) << (in_memory ? "in memory" : "in a file");
    }
    // Parts of the tokens that have a few vectors, of which most are far away: all are found.
    const data::Token width = int64_t{1} << 55;
    const data::IndexQuery query{
        .near = ValueOf(vectors[0]), .limit = 100, .parts = {{-width, 0}, {5 * width, 6 * width}}};
    size_t inside = 0;
    for (size_t i = 0; i < vectors.size(); ++i) {
      const data::Token token = data::TokenOf(base::StrCat(i));
      inside += query.parts[0].Contains(token) || query.parts[1].Contains(token);
    }
    std::optional<uint64_t> damaged;
    const auto few = co_await FindNearest({query}, function, {}, {file}, &damaged);
    if (!few.ok()) co_return few.status();
    EXPECT_GT(inside, 5);
    EXPECT_EQ(few->places.size(), inside);
    EXPECT_FALSE(few->more);
    co_return absl::OkStatus();
  });
  EXPECT_EQ(tested, absl::OkStatus());
}

INSTANTIATE_TEST_SUITE_P(All, NearestTest,
                         testing::Values(data::Similarity::kCosine, data::Similarity::kDotProduct,
                                         data::Similarity::kEuclidean));

}  // namespace
}  // namespace tholos::storage
