#include "base/secure_random.h"

#include <set>

#include "gtest/gtest.h"

namespace tholos::base {
namespace {

// All its streams are equal, so whatever is derived from them repeats.
class PredictableStreams final : public Random {
 public:
  RandomStream Stream(std::string_view /*name*/) override { return RandomStream(1); }
};

TEST(SecureRandom, SecretsDoNotComeFromStreams) {
  PredictableStreams random;
  EXPECT_NE(SecureBytes(random, 1000).substr(984), SecureBytes(random, 1000).substr(984));
  SecureUuids first(random);
  SecureUuids second(random);
  std::set<Uuid> all;
  for (int i = 0; i < 100; ++i) all.insert({first.Next(), second.Next()});
  EXPECT_EQ(all.size(), 200);
  for (const Uuid& uuid : all) {
    EXPECT_EQ(uuid.bytes[6] >> 4, 4);
    EXPECT_EQ(uuid.bytes[8] >> 6, 2);
  }
}

}  // namespace
}  // namespace tholos::base
