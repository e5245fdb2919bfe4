#include "base/persistent_map.h"

#include <map>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"

namespace tholos::base {
namespace {

std::map<std::string, int> ContentsOf(const PersistentMap<int>& map, std::string_view prefix = {}) {
  std::map<std::string, int> contents;
  map.ForEach(
      [&contents](const std::string& key, int value) {
        EXPECT_TRUE(contents.empty() || contents.rbegin()->first < key);
        contents[key] = value;
      },
      prefix);
  return contents;
}

TEST(PersistentMap, EveryCopyStaysEqualToItsModel) {
  RandomStream random(1);
  std::vector<std::pair<PersistentMap<int>, std::map<std::string, int>>> copies(1);
  for (int step = 0; step < 4000; ++step) {
    auto [map, model] = copies.back();
    const std::string key = std::to_string(random.Below(300));
    if (random.Chance(0.4)) {
      map.Erase(key);
      model.erase(key);
    } else {
      map.Set(key, step);
      model[key] = step;
    }
    EXPECT_EQ(map.Find(key) != nullptr, model.contains(key));
    copies.emplace_back(map, model);
  }
  for (auto& [map, model] : copies) {
    ASSERT_EQ(ContentsOf(map), model);
    EXPECT_EQ(map.size(), model.size());
    std::erase_if(model, [](const auto& entry) { return !entry.first.starts_with("12"); });
    ASSERT_EQ(ContentsOf(map, "12"), model);
  }
}

// An unbalanced tree would overflow the stack.
TEST(PersistentMap, TakesAscendingKeys) {
  std::vector<PersistentMap<int>::Entry> sorted = {{"0", 0}, {"00", 0}, {"000", 0}};
  auto map = PersistentMap<int>::OfSorted(sorted);
  for (int i = 100'000; i < 200'000; ++i) map.Set(std::to_string(i), i);
  EXPECT_EQ(map.size(), 100'003);
  EXPECT_EQ(*map.Find("150000"), 150'000);
  EXPECT_NE(map.Find("00"), nullptr);
}

}  // namespace
}  // namespace tholos::base
