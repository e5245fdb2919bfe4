#include "coordinator/hints/late_hint.h"

#include <gtest/gtest.h>

#include "data/counter.h"

namespace tholos::coordinator {
namespace {

constexpr int64_t kLateSeconds = 1000;

TEST(LateHintTest, KeepsDeletionsAndExpiredValuesOnly) {
  data::Partition update;
  update.rows.push_back({.clustering = "a",
                         .liveness = data::Liveness::At(5),
                         .complex_deletions = {{.column = 3, .deletion = {4, 10}}},
                         .cells = {data::Cell::Value(0, 5, "live"), data::Cell::Tombstone(1, 5, 10),
                                   data::Cell::Expiring(2, 5, "expired", 60, 10)}});
  update.rows.push_back({.clustering = "b", .cells = {data::Cell::Value(0, 5, "live")}});
  EXPECT_TRUE(RemoveLiveValues(&update, kLateSeconds));
  ASSERT_EQ(update.rows.size(), 1);
  const data::Row& left = update.rows.front();
  EXPECT_FALSE(left.LiveAt(0));
  EXPECT_EQ(left.cells.size(), 2);
  EXPECT_EQ(left.complex_deletions.size(), 1);
  EXPECT_FALSE(RemoveLiveValues(&update, kLateSeconds));
}

TEST(LateHintTest, DropsTheOverwriteOfACollectionWhole) {
  data::Partition update;
  update.rows.push_back({.complex_deletions = {{.column = 0, .deletion = {4, 10}}},
                         .cells = {data::Cell::Value(0, 5, "new").At("key")}});
  EXPECT_TRUE(RemoveLiveValues(&update, kLateSeconds));
  EXPECT_TRUE(update.IsEmpty());
}

TEST(LateHintTest, DropsACounterFoldWholeButKeepsTheDeletionOfACounter) {
  constexpr data::Timestamp kCut = 100;
  const data::Cell sum =
      data::Cell::Value(0, kCut + 1, std::string(8, 1)).At(std::string(16, '\xFF'));
  data::Partition update;
  update.rows.push_back({.complex_deletions = {{.column = 0, .deletion = {kCut, 10}},
                                               {.column = 1, .deletion = {kCut, 10}}},
                         .cells = {sum}});
  ASSERT_EQ(data::FoldedCut(update.rows.front().cells), kCut);
  EXPECT_TRUE(RemoveLiveValues(&update, kLateSeconds));
  ASSERT_EQ(update.rows.size(), 1);
  ASSERT_EQ(update.rows.front().complex_deletions.size(), 1);
  EXPECT_EQ(update.rows.front().complex_deletions.front().column, 1);
}

}  // namespace
}  // namespace tholos::coordinator
