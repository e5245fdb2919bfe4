#include "rpc/frame_compression.h"

#include "base/random.h"
#include "gtest/gtest.h"

namespace tholos::rpc {
namespace {

std::string NoiseFrame(base::RandomStream& random, size_t bytes, uint64_t letters) {
  std::string frame(bytes, '\0');
  for (char& c : frame) c = static_cast<char>(random.Below(letters));
  return frame;
}

struct FrameCodecs : testing::Test {
  FrameCodecs() { sender.set_compresses(true); }
  FrameCodec sender;
  FrameCodec receiver;
  base::RandomStream random{1};
  std::string plain;
};

TEST_F(FrameCodecs, EachFrameArrivesWhole) {
  for (int i = 0; i < 300; ++i) {
    const std::string frame =
        NoiseFrame(random, random.Below(uint64_t{1} << random.Below(20)), 1 + (i % 3 * 127));
    const std::string packed = sender.Pack(frame);
    EXPECT_LE(packed.size(), frame.size() + (frame.size() / 1000) + 16);
    ASSERT_TRUE(receiver.Unpack(packed, frame.size(), &plain).value() == frame) << i;
  }
}

TEST_F(FrameCodecs, ASmallFrameRefersToEarlierOnes) {
  const std::string frame = NoiseFrame(random, 300, 256);
  EXPECT_GT(sender.Pack(frame).size(), 300U);
  EXPECT_LT(sender.Pack(frame).size(), 40U);
}

TEST_F(FrameCodecs, DamageNeverExpandsBeyondTheLimit) {
  const std::string packed = sender.Pack(NoiseFrame(random, 200, 4) + std::string(100'000, 'x'));
  EXPECT_TRUE(absl::IsDataLoss(receiver.Unpack(packed, 100'199, &plain).status()));
  for (int i = 0; i < 2000; ++i) {
    std::string damaged = packed.substr(0, 1 + random.Below(packed.size()));
    damaged[random.Below(damaged.size())] = static_cast<char>(random.Next());
    EXPECT_LE(FrameCodec().Unpack(damaged, 5000, &plain).value_or("").size(), 5000U);
  }
}

TEST(CompressionOptions, TheDefaultCompressesOnlyBetweenDatacenters) {
  const CompressionOptions options{.datacenter = "east"};
  EXPECT_TRUE(options.AppliesTo("west", VerbClass::kBulk));
  EXPECT_FALSE(options.AppliesTo("east", VerbClass::kBulk));
}

}  // namespace
}  // namespace tholos::rpc
