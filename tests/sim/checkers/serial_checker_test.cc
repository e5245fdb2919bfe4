#include "tests/sim/checkers/serial_checker.h"
#include "gmock/gmock.h"

namespace tholos::sim {
namespace {

constexpr auto kWasApplied = BankOperation::Outcome::kApplied;
constexpr auto kWasNotApplied = BankOperation::Outcome::kNotApplied;

// A transfer from time 1 to time 4, and a read of both accounts.
std::string CheckTransfer(BankOperation::Outcome outcome, int64_t read_at, const AccountState& from,
                          const AccountState& to) {
  return CheckStrictlySerializable({{1, 4, outcome, {}, {{0, -5}, {1, 5}}},
                                    {read_at, read_at, kWasNotApplied, {{0, from}, {1, to}}}});
}

TEST(SerialChecker, AcceptsEitherOrderOfConcurrentOperations) {
  EXPECT_EQ(CheckTransfer(kWasApplied, 2, {}, {}), "");
  EXPECT_EQ(CheckTransfer(kWasApplied, 2, {95, {0}}, {105, {0}}), "");
}

TEST(SerialChecker, RejectsEachKindOfAnomaly) {
  using ::testing::HasSubstr;
  EXPECT_THAT(CheckTransfer(kWasApplied, 2, {95, {0}}, {}), HasSubstr("cycle"));
  EXPECT_THAT(CheckTransfer(kWasApplied, 5, {}, {}), HasSubstr("cycle"));
  EXPECT_THAT(CheckTransfer(kWasApplied, 5, {95, {0}}, {100, {0}}), HasSubstr("add up"));
  EXPECT_THAT(CheckTransfer(kWasApplied, 5, {90, {0, 0}}, {110, {0, 0}}), HasSubstr("twice"));
  EXPECT_THAT(CheckTransfer(kWasNotApplied, 5, {95, {0}}, {105, {0}}), HasSubstr("not applied"));
}

TEST(SerialChecker, RejectsWriteSkew) {
  EXPECT_NE(CheckStrictlySerializable({{1, 2, kWasApplied, {{0, {}}}, {{1, 0}}},
                                       {1, 2, kWasApplied, {{1, {}}}, {{0, 0}}}}),
            "");
}

}  // namespace

}  // namespace tholos::sim
