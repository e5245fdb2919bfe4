#include "coordinator/decide/reduced_rows.h"

#include <array>

#include "base/sim/test_world.h"
#include "data/encoded_row.h"
#include "data/result_limits.h"
#include "data/testing/random_data.h"
#include "gtest/gtest.h"

namespace tholos::coordinator {
namespace {

// What a condition can see of a row.
data::Row SeenOf(const data::ReadCommand& read, const data::Row& row, int64_t at_seconds) {
  data::Row seen{.clustering = row.clustering, .cells = row.cells};
  std::erase_if(seen.cells, [&](const data::Cell& cell) {
    return !cell.LiveAt(at_seconds) ||
           !data::NeededCells{read.columns.value(), read.elements}.Has(cell.column, cell.path);
  });
  return seen;
}

// Its live rows.
data::Partition SeenOf(const data::ReadCommand& read, const data::Partition& partition,
                       int64_t at_seconds) {
  data::Partition seen;
  if (partition.static_row.has_value() && partition.static_row->LiveAt(at_seconds))
    seen.static_row = SeenOf(read, *partition.static_row, at_seconds);
  for (const data::Row& row : partition.rows)
    if (row.LiveAt(at_seconds)) seen.rows.push_back(SeenOf(read, row, at_seconds));
  return seen;
}

TEST(ShowsWhichRowsLive, OnlyIfWholeRowsShowTheSame) {
  base::RandomStream random(base::sim::SeedFromEnvironment());
  const data::PartitionShape shape{.rows_max = 2, .ranges_max = 1};
  int trusted_although_different = 0;
  int rightly_refused = 0;
  for (int i = 0; i < 20000; ++i) {
    data::ReadCommand read{.now_seconds = data::RandomSeconds(random),
                           .elements = data::RandomElements(random)};
    read.columns = {static_cast<data::ColumnId>(random.Below(4))};
    const int64_t at_seconds = read.now_seconds + static_cast<int64_t>(random.Below(4));
    const data::Partition common = data::RandomPartition(random, "k", shape);
    data::Partition whole{.key = common.key};
    data::Partition merged = whole;
    std::array<data::Partition, 2> answers{whole, whole};
    for (data::Partition& answer : answers) {
      data::MergeInto(&answer, common);
      if (random.Chance(0.4)) data::MergeInto(&answer, data::RandomPartition(random, "k", shape));
      data::ExpirePartition(&answer, read.now_seconds);
      data::MergeInto(&whole, answer);
      data::PrepareRow(read, &answer.static_row);
      for (data::Row& row : answer.rows) data::PrepareRow(read, &row);
      data::MergeInto(&merged, answer);
    }
    const bool is_same = SeenOf(read, merged, at_seconds) == SeenOf(read, whole, at_seconds);
    const std::array<const data::Partition*, 2> pointers{&answers.front(), &answers.back()};
    if (ShowsWhichRowsLive(read, pointers, merged, at_seconds)) {
      ASSERT_TRUE(is_same) << i;
      trusted_although_different += answers[0] != answers[1] ? 1 : 0;
    } else {
      rightly_refused += is_same ? 0 : 1;
    }
  }
  EXPECT_GT(trusted_although_different, 500);
  EXPECT_GT(rightly_refused, 100);
}

}  // namespace
}  // namespace tholos::coordinator
