#include "coordinator/overwrite.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coordinator/testing/test_cluster.h"

namespace tholos::coordinator {
namespace {

// Row "ahead" and the static row are from a client whose clock is ahead.
data::Partition PartlyAhead() {
  data::Partition found = PutRow("p", "ahead", 900, "old").update;
  data::MergeInto(&found, PutRow("p", "plain", 10, "old").update);
  data::MergeInto(&found, PutStatic("p", 800, "old").update);
  return found;
}

TEST(OverwriteTest, OnlyRowsWithNewerDataAreRaised) {
  data::Partition found = PartlyAhead();
  found.range_tombstones = {{{"r", "s"}, {700, 1}}};
  data::Partition update = PutStatic("p", 100, "new").update;
  for (const char* row : {"ahead", "new", "plain", "ranged"})
    update.rows.push_back(TextRow(row, 100, "new"));
  update.rows[0].complex_deletions = {{5, {99, 1}}};
  RaiseAboveExisting(found, 100, &update);
  EXPECT_EQ(update.static_row->cells[0].timestamp, 801);
  EXPECT_EQ(update.rows[0].complex_deletions[0].deletion.timestamp, 900);
  update.rows[0].complex_deletions.clear();
  EXPECT_THAT(update.rows,
              testing::ElementsAre(TextRow("ahead", 901, "new"), TextRow("new", 100, "new"),
                                   TextRow("plain", 100, "new"), TextRow("ranged", 701, "new")));
}

TEST(OverwriteTest, ADeletionOfThePartitionRemovesNewerRowsAndStaysInThePresent) {
  data::Partition found = PartlyAhead();
  data::Partition update{.key = found.key, .deletion = {100, 1}};
  RaiseAboveExisting(found, 100, &update);
  EXPECT_EQ(update.deletion.timestamp, 100);
  data::MergeInto(&found, update);
  EXPECT_FALSE(found.static_row->LiveAt(1));
  for (const data::Row& row : found.rows) EXPECT_FALSE(row.LiveAt(1)) << row.clustering;
}

TEST(OverwriteTest, TheLargestTimestampDoesNotWrapAround) {
  constexpr data::Timestamp kLast = std::numeric_limits<data::Timestamp>::max();
  data::Partition update = PutRow("p", "c", 100, "new").update;
  RaiseAboveExisting(PutRow("p", "c", kLast, "old").update, 100, &update);
  EXPECT_EQ(update.rows[0], TextRow("c", kLast, "new"));
}

}  // namespace
}  // namespace tholos::coordinator
