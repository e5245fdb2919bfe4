#include "data/row_parts.h"

#include <algorithm>

#include "base/sim/test_world.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/mutation_builder.h"
#include "data/mutation_view.h"
#include "data/testing/random_data.h"
#include "gtest/gtest.h"

namespace tholos::data {
namespace {

std::string EncodedBodyOf(const auto& row) {
  std::string body;
  EncodeRowBody(row, &body);
  return body;
}

RowParts PartsOfRow(const Row& row) {
  RowParts parts{row.liveness, row.deletion};
  parts.complex_deletions.assign(row.complex_deletions.begin(), row.complex_deletions.end());
  for (const Cell& cell : row.cells) parts.cells.push_back(CellView::Of(cell));
  return parts;
}

Row RowOfParts(const RowParts& parts) {
  Row row;
  CopyRow(parts, &row);
  return row;
}

TEST(RowParts, MergeAndEncodeAsRowsDo) {
  base::RandomStream random(base::sim::SeedFromEnvironment(21));
  for (int round = 0; round < 5000; ++round) {
    const PartitionShape shape{.elements_max = round % 10 == 0 ? 60U : 3U,
                               .realistic_times = round % 2 == 0};
    Row a = RandomRow(random, "", shape);
    const Row b = RandomRow(random, "", shape);
    // Values on both sides of what the encoder buffers.
    for (Cell& cell : a.cells)
      if (!cell.tombstone && random.Chance(0.3)) cell.value.resize(random.Between(250, 260), 'v');
    const std::string body = EncodedBodyOf(a);
    RowParts parts;
    ViewRowBody(body, &parts);
    ASSERT_EQ(RowOfParts(parts), a) << round;
    ASSERT_EQ(EncodedBodyOf(parts), body) << round;

    RowParts unsorted = parts;
    const RowParts of_b = PartsOfRow(b);
    unsorted.cells.insert(unsorted.cells.begin(), of_b.cells.rbegin(), of_b.cells.rend());
    MergeInto(&parts, of_b);
    MergeInto(&a, b);
    ASSERT_EQ(RowOfParts(parts), a) << round;

    unsorted.liveness = a.liveness;
    unsorted.deletion = a.deletion;
    for (const ComplexDeletion& each : b.complex_deletions)
      unsorted.complex_deletions.push_back(each);
    SortParts(&unsorted);
    const Deletion covering = RandomRow(random, "", shape).deletion;
    ApplyDeletion(&unsorted, covering);
    ApplyDeletion(&a, covering);
    ASSERT_EQ(RowOfParts(unsorted), a) << round;
  }
}

Row Postponed(Row row, Timestamp by) {
  if (!row.liveness.empty()) row.liveness.timestamp += by;
  if (!row.deletion.live()) row.deletion.timestamp += by;
  for (ComplexDeletion& each : row.complex_deletions) each.deletion.timestamp += by;
  for (Cell& cell : row.cells) cell.timestamp += by;
  return row;
}

TEST(Supersedes, HoldsWithTombstonesCollectionsAndTtls) {
  base::RandomStream random(base::sim::SeedFromEnvironment(22));
  int found_with_deletions = 0;
  for (int round = 0; round < 30'000; ++round) {
    const Row older = RandomRow(random, "");
    Row newer =
        Postponed(random.Chance(0.5) ? older : RandomRow(random, ""), random.Between(0, 20));
    if (random.Chance(0.7)) ApplyDeletion(&newer, Deletion());
    const std::string body = EncodedBodyOf(newer);
    base::Reader in(body);
    const RowView view = TakeRowBodyView(&in);
    Row merged;
    MergeInto(&merged, newer);
    ASSERT_TRUE(view.may_shadow_itself || merged == newer) << round;
    if (!Supersedes(view, EncodedBodyOf(older))) continue;
    found_with_deletions += view.has_deletions ? 1 : 0;
    MergeInto(&merged, older);
    ASSERT_EQ(merged, newer) << round;
  }
  EXPECT_GT(found_with_deletions, 300);
}

TEST(MutationBuilder, GivesWhatTheMergeLawGives) {
  base::RandomStream random(base::sim::SeedFromEnvironment(23));
  MutationBuilder builder;
  for (int round = 0; round < 1500; ++round) {
    std::vector<Mutation> expected;
    const uint64_t keys = round % 3 == 0 ? 20 : 2;
    for (int statement = 0; statement < 1 + (round % 30); ++statement) {
      TableId table;
      table.bytes[0] = static_cast<uint8_t>(random.Below(2));
      Partition update = RandomPartition(random, base::StrCat("k", random.Below(keys)));
      if (round % 2 == 0) update = {.key = update.key, .rows = update.rows};
      ApplyDeletions(&update);
      if (update.IsEmpty()) continue;
      const MutationBuilder::Target target{table, update.key.key};
      if (random.Chance(0.5)) std::ranges::reverse(update.rows);
      for (const Row& row : update.rows) builder.AddRow(target, row.clustering, PartsOfRow(row));
      builder.AddDeletions(target, update.deletion, update.range_tombstones);
      if (update.static_row) builder.AddStaticRow(target, PartsOfRow(*update.static_row));
      std::ranges::sort(update.rows, {}, &Row::clustering);
      auto same = std::ranges::find_if(expected, [&](const Mutation& each) {
        return each.table == table && each.update.key == update.key;
      });
      if (same == expected.end()) same = expected.insert(same, {table, {.key = update.key}});
      MergeInto(&same->update, std::move(update));
    }
    ASSERT_EQ(builder.size(), expected.size()) << round;
    for (size_t i = 0; i < expected.size(); ++i) {
      const EncodedMutation built = builder.Take(i);
      ASSERT_EQ(built.bytes, EncodeMutation(expected[i])) << round;
      EXPECT_EQ(built.key, expected[i].update.key);
      const auto view = MutationView::Parse(
          built.bytes, [&](const RowView& row) { EXPECT_GE(built.newest, row.max_timestamp); });
      EXPECT_TRUE(view.ok());
    }
    builder.Clear();
  }
}

TEST(MutationBuilder, CountsManyRowsInEitherOrder) {
  for (const bool descending : {false, true}) {
    MutationBuilder builder;
    Mutation expected{.update = {.key = DecoratedKey::Of("k")}};
    for (int i = 1000; i < 1200; ++i) {
      expected.update.rows.push_back({base::StrCat(i), Liveness::At(5)});
      builder.AddRow({expected.table, "k"}, base::StrCat(descending ? 2199 - i : i),
                     {Liveness::At(5)});
    }
    EXPECT_EQ(builder.Take(0).Decode(), expected);
  }
}

}  // namespace
}  // namespace tholos::data
