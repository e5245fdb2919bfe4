#include "base/seal.h"

#include "gtest/gtest.h"

namespace tholos::base {
namespace {

TEST(Seal, RefusesEveryCutEveryFlippedBitAndOtherVersions) {
  const std::string bytes = Seal("THOLTEST", 2, "body");
  EXPECT_EQ(bytes.substr(0, 16), std::string("THOLTEST\2\0\0\0body", 16));
  EXPECT_EQ(Unseal(bytes, "THOLTEST", 1, 2).value().body, "body");
  EXPECT_TRUE(absl::IsFailedPrecondition(Unseal(bytes, "THOLTEST", 1, 1).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(Unseal(bytes, "THOLTEST", 3, 4).status()));
  EXPECT_TRUE(absl::IsDataLoss(Unseal(bytes, "THOLELSE", 1, 2).status()));
  for (size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
    std::string flipped = bytes;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    EXPECT_TRUE(absl::IsDataLoss(Unseal(flipped, "THOLTEST", 1, 2).status()));
    EXPECT_TRUE(absl::IsDataLoss(Unseal(bytes.substr(0, bit / 8), "THOLTEST", 1, 2).status()));
  }
}

}  // namespace
}  // namespace tholos::base
