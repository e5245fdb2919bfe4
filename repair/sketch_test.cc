#include "repair/sketch.h"

#include <algorithm>

#include "base/random.h"
#include "gtest/gtest.h"

namespace tholos::repair {
namespace {

struct TwoSets {
  TwoSets(base::RandomStream& random, size_t differences) {
    for (int i = 0; i < 300; ++i) one.push_back(random.Next());
    other = one;
    for (size_t i = 0; i < differences; ++i) {
      difference.push_back(random.Next());
      (random.Chance(0.5) ? one : other).push_back(difference.back());
    }
    std::ranges::sort(difference);
  }
  std::vector<uint64_t> one, other, difference;
};

TEST(Sketch, MostlySufficesAndIsNeverWrong) {
  base::RandomStream random(1);
  for (const size_t differences : {0, 1, 5, 60, 1000}) {
    int found = 0;
    for (int round = 0; round < 100; ++round) {
      const TwoSets sets(random, differences);
      const size_t cells = CellsFor(differences);
      const auto result = DifferenceOf(sets.one, MakeSketch(sets.other, cells), cells);
      found += result.has_value() ? 1 : 0;
      EXPECT_EQ(result.value_or(sets.difference), sets.difference);
    }
    EXPECT_GE(found, 90) << differences;
  }
}

TEST(Sketch, OneThatIsTooSmallSaysSoAndTheListAlwaysWorks) {
  base::RandomStream random(2);
  const TwoSets sets(random, 200);
  EXPECT_EQ(DifferenceOf(sets.one, MakeSketch(sets.other, CellsFor(20)), CellsFor(20)),
            std::nullopt);
  EXPECT_EQ(DifferenceOf(sets.one, MakeSketch(sets.other, 0), 0), sets.difference);
}

}  // namespace
}  // namespace tholos::repair
