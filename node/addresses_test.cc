#include "node/addresses.h"

#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::node {
namespace {

// "BOUND: INTERNODE GRPC NATIVE", or the error.
std::string AddressesOf(const std::string& settings) {
  Config config;
  absl::Status status = ParseConfig(settings, "tholos.yaml", &config);
  if (status.ok()) status = CompleteAddresses(&config);
  if (!status.ok()) return std::string(status.message());
  return base::StrCat(config.listen, ": ", config.advertise.ToString(), " ",
                      config.advertise_client.ToString(), " ", config.advertise_native.ToString());
}

TEST(Addresses, WhatIsAdvertisedFollowsFromWhatIsBound) {
  EXPECT_EQ(AddressesOf("listen: 10.0.0.1"), "10.0.0.1: 10.0.0.1:7000 10.0.0.1:9043 10.0.0.1:9042");
  EXPECT_EQ(AddressesOf("listen: 0.0.0.0"), "0.0.0.0: 0.0.0.0:7000 0.0.0.0:9043 0.0.0.0:9042");
  EXPECT_EQ(AddressesOf("listen: [FD00:0::1]"),
            "[fd00::1]: [fd00::1]:7000 [fd00::1]:9043 [fd00::1]:9042");
}

TEST(Addresses, EachPortCanBeAdvertisedElsewhere) {
  EXPECT_EQ(AddressesOf("listen: 0.0.0.0\nadvertise: 10.0.0.1:17000"),
            "0.0.0.0: 10.0.0.1:17000 10.0.0.1:9043 10.0.0.1:9042");
  EXPECT_EQ(AddressesOf("listen: 10.0.0.1\nadvertise: DB1.invalid"),
            "10.0.0.1: db1.invalid:7000 db1.invalid:9043 10.0.0.1:9042");
  EXPECT_EQ(AddressesOf("advertise_native: 10.0.0.2:1\nadvertise_client: 10.0.0.3"),
            "127.0.0.1: 127.0.0.1:7000 10.0.0.3:9043 10.0.0.2:1");
}

TEST(Addresses, ErrorsNameTheSetting) {
  using testing::HasSubstr;
  EXPECT_THAT(AddressesOf("listen: 0.0.0.0\nseeds: db1"), HasSubstr("set advertise"));
  EXPECT_THAT(AddressesOf("advertise: 0.0.0.0"), HasSubstr("tholos.yaml:1: advertise: expected"));
  EXPECT_THAT(AddressesOf("advertise: a b"), HasSubstr("or a host name, found 'a b'"));
  EXPECT_THAT(AddressesOf("listen: 10.0.0.1:7000"), HasSubstr("without a port"));
}

TEST(Addresses, ShownIpv6SettingsCanBeReadAgain) {
  Config config;
  ASSERT_TRUE(
      ParseConfig("listen: '::1'\nseeds: '::1,[::2]:1'\nadvertise: '[::1]:2'", "", &config).ok());
  Config again;
  ASSERT_EQ(ParseConfig(ShowConfig(config), "shown", &again), absl::OkStatus());
  EXPECT_EQ(again.seeds, config.seeds);
  EXPECT_EQ(again.advertise, config.advertise);
}

}  // namespace
}  // namespace tholos::node
