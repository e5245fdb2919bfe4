#include "data/encoded_result.h"

#include "base/sim/test_world.h"
#include "data/codec.h"
#include "data/encoded_row.h"
#include "data/partition_reader.h"
#include "data/testing/random_data.h"
#include "gtest/gtest.h"

namespace tholos::data {
namespace {

std::string BodyOf(const Row& row) {
  std::string body;
  EncodeRowBody(row, &body);
  return body;
}

ReadCommand::Columns SomeColumns(base::RandomStream& random) {
  ReadCommand::Columns columns;
  for (ColumnId id = 0; id < 8; ++id)
    if (random.Chance(0.3)) columns.push_back(id);
  return columns;
}

TEST(EncodedRow, GivesWhatTheDecodedRowGives) {
  base::RandomStream random(base::sim::SeedFromEnvironment());
  for (int i = 0; i < 5000; ++i) {
    const PartitionShape shape{.elements_max = 8, .realistic_times = random.Chance(0.5)};
    Row row = RandomRow(random, "", shape);
    const int64_t now = RandomSeconds(random, shape);
    const std::string body = BodyOf(row);
    const RowFacts facts = InspectRow(body + "what follows", now);
    ASSERT_EQ(facts.body_bytes, body.size());
    ASSERT_EQ(facts.counted_bytes, ApproximateBytes(row));
    ASSERT_EQ(facts.live, row.LiveAt(now));
    Row expired = row;
    ExpireRow(&expired, now);
    ASSERT_EQ(facts.has_expired_value, expired != row);
    ASSERT_EQ(InspectRow(body.substr(0, random.Below(body.size())), now).body_bytes, 0U);

    const ReadCommand::Columns columns = SomeColumns(random);
    const std::vector<ElementSlice> elements = RandomElements(random);
    std::string kept;
    const std::optional<size_t> left_out = KeepColumns({columns, elements}, now, body, &kept);
    if (!left_out.has_value()) kept = body;
    ASSERT_EQ(KeepColumns({columns, elements}, now, &row), left_out.value_or(0));
    ASSERT_EQ(kept, BodyOf(row));
    ASSERT_EQ(row.LiveAt(now), facts.live);
  }
}

// This is why a coordinator may trust equal digests of reduced rows.
TEST(KeepColumns, RowsThatLookEqualMergeToWhatTheyShow) {
  base::RandomStream random(base::sim::SeedFromEnvironment());
  int different_but_equal = 0;
  for (int i = 0; i < 20000; ++i) {
    const Row common = RandomRow(random, "");
    const int64_t now = RandomSeconds(random);
    const ReadCommand::Columns columns = SomeColumns(random);
    const std::vector<ElementSlice> elements = RandomElements(random);
    const auto shown = [&](Row row) {
      ExpireRow(&row, now);
      KeepColumns({columns, elements}, now, &row);
      return row;
    };
    Row a = common;
    Row b = common;
    for (Row* replica : {&a, &b}) {
      const auto column = static_cast<ColumnId>(random.Below(5));
      const std::string path(column % 2 == 0 ? 0 : 1 + random.Below(2), 'a');
      MergeInto(replica, {.cells = {RandomCell(random, column).At(path)}});
    }
    if (a == b || shown(a) != shown(b)) continue;
    ++different_but_equal;
    MergeInto(&b, a);
    ASSERT_EQ(shown(b), shown(a));
  }
  EXPECT_GT(different_but_equal, 1000);
}

TEST(KeepColumns, KeepsTheElementsOfAnySliceAndNoOthers) {
  base::RandomStream random(base::sim::SeedFromEnvironment());
  const ReadCommand::Columns columns = {0, 1, 3};
  for (int i = 0; i < 5000; ++i) {
    // Together they are in no order, and overlap.
    std::vector<ElementSlice> slices = RandomElements(random);
    std::ranges::move(RandomElements(random), std::back_inserter(slices));
    Row row = RandomRow(random, "", {.elements_max = 8});
    row.liveness = {.timestamp = 1};
    std::vector<Cell> expected = row.cells;
    std::erase_if(expected, [&slices](const Cell& cell) {
      const auto names_column = [&](const ElementSlice& slice) {
        return slice.column == cell.column;
      };
      const auto has_cell = [&](const ElementSlice& slice) {
        return names_column(slice) && slice.paths.Contains(cell.path);
      };
      return cell.column == 2 ||
             (std::ranges::any_of(slices, names_column) && std::ranges::none_of(slices, has_cell));
    });
    const std::vector<ComplexDeletion> deletions = row.complex_deletions;
    KeepColumns({columns, Normalized(slices)}, 0, &row);
    ASSERT_EQ(row.cells, expected);
    ASSERT_EQ(row.complex_deletions, deletions);
  }
}

TEST(KeepColumns, StepsOverLongCollectionsAsTheDecodedFormDoes) {
  base::RandomStream random(base::sim::SeedFromEnvironment());
  for (int i = 0; i < 1000; ++i) {
    Row row{.liveness = {.timestamp = 5}};
    for (const ColumnId column : {1, 3}) {
      for (int element = 0; element < 120; ++element) {
        std::string path = {static_cast<char>('a' + (element / 30)),
                            static_cast<char>('P' + (element % 30))};
        if (random.Chance(0.05)) path.append(random.Below(200), 'x');
        Cell usual = Cell::Value(column, 5,
                                 std::string(random.Below(random.Chance(0.05) ? 200 : 4), '\x10'));
        row.cells.push_back(
            (random.Chance(0.05) ? RandomCell(random, column) : std::move(usual)).At(path));
      }
    }
    const ReadCommand::Columns columns = SomeColumns(random);
    const std::vector<ElementSlice> elements = RandomElements(random);
    std::string kept = BodyOf(row);
    const std::optional<size_t> left_out = KeepColumns({columns, elements}, 0, BodyOf(row), &kept);
    ASSERT_EQ(KeepColumns({columns, elements}, 0, &row), left_out.value_or(0));
    ASSERT_EQ(kept, BodyOf(row));
  }
}

TEST(KeepColumns, TellsApartRowsThatAreLiveOnlyOnTheirOwn) {
  Row a{.cells = {Cell::Value(1, 5, "x"), Cell::Tombstone(2, 7, 0)}};
  Row b{.cells = {Cell::Tombstone(1, 6, 0), Cell::Value(2, 4, "y")}};
  const ReadCommand::Columns only_first = {0};
  KeepColumns({only_first}, 0, &a);
  KeepColumns({only_first}, 0, &b);
  EXPECT_EQ(a.cells, std::vector{Cell::Value(1, 5, "")});
  EXPECT_EQ(b.cells, std::vector{Cell::Value(2, 4, "")});
}

TEST(PartitionReader, GivesTheLiveRowsOfAppendedPages) {
  const Row live{.clustering = "b",
                 .cells = {Cell::Tombstone(0, 1, 0), Cell::Value(1, 1, "value")}};
  const Partition first{.key = DecoratedKey::Of("k"),
                        .static_row = Row{.cells = {Cell::Expiring(2, 1, "old", 5, 0)}},
                        .rows = {{.clustering = "a", .deletion = {1, 0}}, live}};
  const ReadResult page{.partitions = {first}, .more = true, .end = Position{first.key, "c"}};
  EncodedPartitions all;
  all.Append(EncodedResult::Parse(EncodeReadResult(page), {.now_seconds = 10}).value().partitions);
  all.Append(Partition{.key = DecoratedKey::Of("l"), .rows = {live}});
  EXPECT_EQ(all.live_rows, 2U);

  PartitionReader reader(all, 10);
  for (const char* key : {"k", "l"}) {
    ASSERT_TRUE(reader.NextPartition());
    EXPECT_EQ(reader.key().key, key);
    EXPECT_EQ(reader.static_row(), nullptr);
    ASSERT_TRUE(reader.NextLiveRow());
    EXPECT_EQ(reader.clustering(), "b");
    ASSERT_EQ(reader.cells().size(), 1U);
    EXPECT_EQ(reader.cells()[0].value, "value");
    EXPECT_FALSE(reader.NextLiveRow());
  }
  EXPECT_FALSE(reader.NextPartition());
}

}  // namespace
}  // namespace tholos::data
