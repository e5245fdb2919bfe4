#include "base/host.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace tholos::base {
namespace {

std::string ParsedHost(std::string_view text) {
  const auto endpoint = ParseHostAndPort(text, 7000);
  return endpoint.ok() ? endpoint->ToString() : std::string(endpoint.status().message());
}

TEST(Host, GetsTheDefaultPortAndOneSpelling) {
  EXPECT_EQ(ParsedHost("db1"), "db1:7000");
  EXPECT_EQ(ParsedHost("10.0.0.1:1"), "10.0.0.1:1");
  for (const char* text : {"fd00::a", "[fd00::a]", "[FD00:0::000A]:7000", "fd00:0:0:0:0:0:0:a"})
    EXPECT_EQ(ParsedHost(text), "[fd00::a]:7000");
  EXPECT_EQ(ParsedHost("::"), "[::]:7000");
}

TEST(Host, ErrorsNameTheText) {
  EXPECT_THAT(ParsedHost("a:b:c"), testing::HasSubstr("'a:b:c' is no IPv6 address"));
  EXPECT_THAT(ParsedHost("[db1]:1"), testing::HasSubstr("is no IPv6 address"));
  EXPECT_THAT(ParsedHost("db1:x"), testing::HasSubstr("the port is not a number"));
  EXPECT_FALSE(ParseHostAndPort("", 1).ok());
}

TEST(Host, NamesAreNoAddresses) {
  EXPECT_TRUE(IsIpAddress("10.0.0.1"));
  EXPECT_TRUE(IsIpAddress("[::1]"));
  EXPECT_FALSE(IsIpAddress("10.0.0.1.example.org"));
}

}  // namespace
}  // namespace tholos::base
