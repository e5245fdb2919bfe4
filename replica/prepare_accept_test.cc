#include "replica/prepare_accept.h"

#include "gtest/gtest.h"

namespace tholos::replica {
namespace {

PrepareAcceptMessage MessageAtBallot20() {
  const data::DecoratedKey key = data::DecoratedKey::Of("p");
  return {.prepare = {.place = {.key = key}, .ballot = {.moment = 20}, .read = {.key = key}},
          .expected_latest = 12,
          .expected_ballot = 10,
          .expected_proposal = "settled",
          .expected_rows = {1, 2},
          .proposal = "write"};
}

TEST(PrepareAccept, NeedsTheStateThatTheProposerSaw) {
  const PrepareAcceptMessage message = MessageAtBallot20();
  EXPECT_TRUE(IsAsExpected({{.moment = 12}, 10, "settled"}, message));
  EXPECT_TRUE(IsAsExpected({{}, 10, "settled"}, message));
  EXPECT_FALSE(IsAsExpected({{.moment = 13}, 10, "settled"}, message));
  EXPECT_FALSE(IsAsExpected({{.moment = 12}, 10, "open"}, message));
  EXPECT_FALSE(IsAsExpected({{.moment = 12}, 11, "settled"}, message));
  EXPECT_FALSE(IsAsExpected({}, message));
}

TEST(PrepareAccept, NeedsANewerBallotWhateverTheProposerExpects) {
  PrepareAcceptMessage message = MessageAtBallot20();
  message.expected_latest = 20;
  EXPECT_FALSE(IsAsExpected({{.moment = 20}, 10, "settled"}, message));
}

TEST(PrepareAccept, DecodesWhatItEncodesAndNoPrefixOfIt) {
  const std::string bytes = Encode(MessageAtBallot20());
  const auto decoded = DecodePrepareAcceptMessage(bytes);
  ASSERT_TRUE(decoded.ok()) << decoded.status();
  EXPECT_EQ(decoded->proposal, "write");
  EXPECT_EQ(Encode(*decoded), bytes);
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(DecodePrepareAcceptMessage(std::string_view(bytes).substr(0, size)).ok()) << size;
}

}  // namespace
}  // namespace tholos::replica
