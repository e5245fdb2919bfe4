#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/year/cell_model.h"
#include "tests/sim/year/lock_model.h"

namespace tholos::sim::year {
namespace {

using ::testing::HasSubstr;

// A request of half a second that begins at that second.
RequestPtr At(int second, Result result = Result::kDone, Level level = Level::kQuorum) {
  const Micros began = kNewYear + second * kSecond;
  return std::make_shared<Request>(
      Request{.level = level, .began = began, .ended = began + kSecond / 2, .result = result});
}

Span Seconds(int first, int last) {
  return {kNewYear + first * kSecond, kNewYear + last * kSecond};
}

class YearCellModelTest : public ::testing::Test {
 protected:
  void Write(RequestPtr request, std::optional<int64_t> value, int ttl = 0) {
    model_.Add({.request = std::move(request),
                .cells = value.has_value() ? CellRange::Of({}) : CellRange(),
                .value = value,
                .ttl_seconds = ttl});
  }
  bool Reads(const RequestPtr& read, std::optional<int64_t> value) {
    return model_.Observe(read, {}, value.has_value() ? Cells{{Cell(), *value}} : Cells()).empty();
  }

  Timeline timeline_;
  CellModel model_{timeline_, "t"};
};

TEST_F(YearCellModelTest, FindsLostOverwrittenDeletedAndRefusedWrites) {
  Write(At(1), 1);
  EXPECT_FALSE(Reads(At(2), std::nullopt));
  EXPECT_FALSE(Reads(At(2), 7));
  Write(At(3), 2);
  EXPECT_TRUE(Reads(At(3), 1));
  EXPECT_FALSE(Reads(At(4), 1));
  EXPECT_TRUE(Reads(At(4, Result::kDone, Level::kOne), 1));
  Write(At(5, Result::kNotApplied), 3);
  EXPECT_FALSE(Reads(At(6), 3));
  Write(At(7), std::nullopt);
  EXPECT_FALSE(Reads(At(8), 2));
  EXPECT_TRUE(Reads(At(8), std::nullopt));
}

TEST_F(YearCellModelTest, ReadsAreMonotonicUnlessTheyOverlapARingChange) {
  timeline_.ring_changes.push_back(Seconds(2, 4));
  Write(At(1), 1);
  Write(At(2, Result::kUnknown), 2);
  EXPECT_TRUE(Reads(At(3), 2));
  EXPECT_TRUE(Reads(At(5), 1));
  EXPECT_TRUE(Reads(At(6), 2));
  EXPECT_FALSE(Reads(At(7), 1));
}

TEST_F(YearCellModelTest, AWriteThatWasReadMustNotBeRefusedLater) {
  const RequestPtr write = At(1, Result::kPending);
  Write(write, 1);
  EXPECT_TRUE(Reads(At(1), 1));
  EXPECT_EQ(model_.CheckRefusals(), "");
  write->result = Result::kNotApplied;
  EXPECT_THAT(model_.CheckRefusals(), HasSubstr("refused"));
}

TEST_F(YearCellModelTest, OnlyACoordinatorThatIsBehindShowsTruncatedRowsAtOne) {
  Write(At(1), 1);
  timeline_.wipes["t"].push_back({Seconds(2, 3).began, Seconds(2, 3).ended, 9});
  EXPECT_FALSE(Reads(At(4), 1));
  const RequestPtr read = At(4, Result::kDone, Level::kOne);
  EXPECT_TRUE(Reads(read, 1));
  read->epoch = 9;
  EXPECT_FALSE(Reads(read, 1));
  EXPECT_TRUE(Reads(read, std::nullopt));
}

TEST_F(YearCellModelTest, AValueExpiresNeitherEarlyNorLate) {
  Write(At(1), 1, /*ttl=*/10);
  EXPECT_FALSE(Reads(At(5), std::nullopt));
  EXPECT_TRUE(Reads(At(5), 1));
  EXPECT_FALSE(Reads(At(13), 1));
}

TEST_F(YearCellModelTest, ARepairBringsAWriteToEveryReplicaAndDamageDoesNotUndoThat) {
  Write(At(1), 1);
  timeline_.repairs.push_back(Seconds(3, 4));
  timeline_.damages.push_back(Seconds(6, 7));
  EXPECT_TRUE(Reads(At(2, Result::kDone, Level::kOne), std::nullopt));
  EXPECT_FALSE(Reads(At(5, Result::kDone, Level::kOne), std::nullopt));
  EXPECT_FALSE(Reads(At(8, Result::kDone, Level::kOne), std::nullopt));
  EXPECT_FALSE(Reads(At(8), std::nullopt));
}

TEST(YearLockModelTest, OnlyOneTakesAFreeLock) {
  EXPECT_EQ(CheckLockHistory({{At(1), kFree, 1, kFree}, {At(1), kFree, 2, 1}}, {}), "");
  EXPECT_NE(CheckLockHistory({{At(1), kFree, 1, kFree}, {At(1), kFree, 2, kFree}}, {}), "");
}

TEST(YearLockModelTest, WhatASerialReadDidNotSeeNeverAppears) {
  const LockStep unknown{At(1, Result::kUnknown), kFree, 1};
  const auto read = [](int second, int64_t found) {
    return LockStep{.request = At(second), .found = found};
  };
  EXPECT_EQ(CheckLockHistory({unknown, read(2, 1), read(3, 1)}, {}), "");
  EXPECT_EQ(CheckLockHistory({unknown, read(2, kFree), read(3, kFree)}, {}), "");
  EXPECT_NE(CheckLockHistory({unknown, read(2, kFree), read(3, 1)}, {}), "");
  EXPECT_NE(CheckLockHistory({{At(1, Result::kNotApplied), kFree, 1}, read(2, 1)}, {}), "");
}

TEST(YearLockModelTest, TruncateFreesALock) {
  const std::vector<Wipe> wipes = {{Seconds(2, 3).began, Seconds(2, 3).ended}};
  const LockStep take{At(1), kFree, 1, kFree};
  EXPECT_EQ(CheckLockHistory({take, {.request = At(4), .found = kFree}}, wipes), "");
  EXPECT_NE(CheckLockHistory({take, {.request = At(4), .found = 1}}, wipes), "");
}

}  // namespace
}  // namespace tholos::sim::year
