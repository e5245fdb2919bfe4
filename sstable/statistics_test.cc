#include "sstable/statistics.h"

#include <string>

#include "base/sim/test_world.h"
#include "data/codec.h"
#include "data/testing/random_data.h"
#include "gtest/gtest.h"

namespace tholos::sstable {
namespace {

// Purging relies on these figures, so a row that is not decoded must give the same ones.
TEST(TableStatistics, AnEncodedRowCountsAsTheDecodedOne) {
  base::RandomStream random(base::sim::SeedFromEnvironment(7));
  int shortcuts = 0;
  for (int i = 0; i < 5000; ++i) {
    data::Row row = data::RandomRow(random, "c");
    if (row.IsEmpty()) continue;
    for (data::Cell& cell : row.cells) {
      if (row.liveness.empty() || cell.tombstone || random.Chance(0.1)) continue;
      cell.timestamp = row.liveness.timestamp;
      if (random.Chance(0.1)) continue;
      cell.ttl_seconds = row.liveness.ttl_seconds;
      cell.local_seconds = row.liveness.expires_at;
    }
    std::string body;
    data::EncodeRowBody(row, &body);
    base::Reader in(body);
    const data::RowView view = data::TakeRowBodyView(&in);
    shortcuts += view.cells_follow_liveness && view.cells > 0 && !view.timeless ? 1 : 0;
    TableStatistics of_view;
    TableStatistics of_row;
    of_view.Add(view);
    of_row.Add(row);
    ASSERT_EQ(EncodeStatistics(of_view), EncodeStatistics(of_row)) << "row " << i;
  }
  EXPECT_GT(shortcuts, 50);
}

}  // namespace
}  // namespace tholos::sstable
