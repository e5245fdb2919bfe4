#include "storage/memtable/row_store.h"

#include "base/sim/test_world.h"
#include "base/strings.h"
#include "data/codec.h"
#include "gtest/gtest.h"

namespace tholos::storage {
namespace {

using data::Cell;

// One row, beside the same by the merge law.
class OneStoredRow {
 public:
  void Write(data::Row update) {
    data::ApplyDeletion(&update, data::Deletion());
    std::string body;
    data::EncodeRowBody(update, &body);
    base::Reader in(body);
    row_ = row_ == nullptr ? store.New("", body) : store.Merged(row_, data::TakeRowBodyView(&in));
    written_bytes += body.size();
    if (has_model) data::MergeInto(&model_, std::move(update));
  }
  void Cover(const data::Deletion& deletion) {
    if (row_ != nullptr) row_ = store.Covered(row_, deletion);
    data::ApplyDeletion(&model_, deletion);
  }
  bool has_layers() const { return row_ != nullptr && row_->plain_body().empty(); }
  testing::AssertionResult EqualsModel() const {
    data::Row decoded;
    std::string scratch;
    std::string expected;
    data::EncodeRowBody(model_, &expected);
    if (row_ != nullptr) row_->Decode(&decoded);
    return testing::AssertionResult(decoded == model_ &&
                                    (row_ == nullptr || row_->Body(&scratch) == expected));
  }

  Arena arena;
  RowStore store{arena};
  uint64_t written_bytes = 0;
  bool has_model = true;

 private:
  StoredRow* row_ = nullptr;
  data::Row model_;
};

data::Row ElementWrite(uint64_t number, data::Timestamp timestamp) {
  return {.cells = {Cell::Value(1, timestamp, "").At(base::StrCat(number))}};
}

data::Row RandomChange(base::RandomStream& random, data::Timestamp timestamp) {
  const std::string path = base::StrCat(random.Below(400));
  const auto column = static_cast<data::ColumnId>(1 + (2 * random.Below(2)));
  const uint64_t kind = random.Below(1000);
  if (kind < 600) return {.cells = {Cell::Value(column, timestamp, path).At(path)}};
  if (kind < 700) return {.cells = {Cell::Expiring(column, timestamp, "", 5, 7).At(path)}};
  if (kind < 850) return {.cells = {Cell::Tombstone(column, timestamp, 7).At(path)}};
  if (kind < 970) return {.cells = {Cell::Value(0, timestamp, path)}};
  if (kind < 980) return {.liveness = data::Liveness::At(timestamp)};
  if (kind < 988) return {.cells = {Cell::Value(2, timestamp, std::string(20'000, 'v'))}};
  if (kind < 994) return {.cells = {Cell::Tombstone(2, timestamp, 7)}};
  if (kind < 998) return {.complex_deletions = {{column, {timestamp, 7}}}};
  return {.deletion = {timestamp, 7}};
}

TEST(RowStore, LayersObeyTheMergeLawInAnyOrder) {
  base::RandomStream random(base::sim::SeedFromEnvironment(31));
  int with_layers = 0;
  for (const int64_t disorder : {0, 50, 2000}) {
    OneStoredRow row;
    for (data::Timestamp now = 1; now < 3000; ++now) {
      const data::Timestamp timestamp = now - random.Between(0, disorder);
      if (random.Chance(0.002)) row.Cover({timestamp - 100, 7});
      row.Write(RandomChange(random, timestamp));
      with_layers += row.has_layers() ? 1 : 0;
      if (now % 7 == 0) ASSERT_TRUE(row.EqualsModel()) << disorder << " " << now;
    }
  }
  EXPECT_GT(with_layers, 4000);
}

TEST(RowStore, TenTimesTheElementsCostLittleMoreForEach) {
  const auto rewritten_share = [](uint64_t elements) {
    OneStoredRow row;
    row.has_model = false;
    for (uint64_t i = 0; i < elements; ++i)
      row.Write(ElementWrite(1'000'000 + (i * 7919 % elements), static_cast<int64_t>(i)));
    // The arena keeps a free piece of each small size.
    EXPECT_LT(row.arena.bytes(), (3 * row.written_bytes) + 400'000);
    return static_cast<double>(row.store.rewritten_bytes()) /
           static_cast<double>(row.written_bytes);
  };
  EXPECT_LT(rewritten_share(30'000), 1.5 * rewritten_share(3000));
}

TEST(RowStore, ASmallColumnDoesNotRewriteALargeOne) {
  OneStoredRow row;
  row.Write({.cells = {Cell::Value(2, 1, std::string(1 << 20, 'v'))}});
  for (data::Timestamp now = 2; now < 1000; ++now) {
    row.Write({.complex_deletions = {{1, {now - 1, 7}}},
               .cells = {Cell::Value(0, now, "small"), Cell::Value(1, now, "").At("element")}});
  }
  EXPECT_TRUE(row.EqualsModel());
  EXPECT_LT(row.store.rewritten_bytes(), 100'000U);
  EXPECT_LT(row.arena.bytes(), (1U << 20) + 10'000);
}

TEST(RowStore, DeletingTheHeavyColumnFreesIt) {
  const data::Row deletions[] = {{.deletion = {9, 7}},
                                 {.cells = {Cell::Tombstone(2, 9, 7)}},
                                 {.cells = {Cell::Value(2, 9, "small")}}};
  for (const data::Row& deletion : deletions) {
    OneStoredRow row;
    row.Write({.cells = {Cell::Value(2, 1, std::string(1 << 20, 'v'))}});
    row.Write(ElementWrite(1, 20));
    EXPECT_TRUE(row.has_layers());
    row.Write(deletion);
    EXPECT_FALSE(row.has_layers());
    EXPECT_LT(row.arena.bytes(), 1000U);
    EXPECT_TRUE(row.EqualsModel());
  }
}

TEST(RowStore, ASmallRowStaysOneBody) {
  OneStoredRow row;
  for (int i = 0; i < 40; ++i) row.Write(ElementWrite(i, i));
  EXPECT_FALSE(row.has_layers());
  EXPECT_TRUE(row.EqualsModel());
}

}  // namespace
}  // namespace tholos::storage
