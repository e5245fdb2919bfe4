#include "cli/shell/error_place.h"

#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

TEST(ErrorPlace, IsUnderItsLine) {
  EXPECT_EQ(ShowPlace("SELECT nope FROM t", {1, 8}), "SELECT nope FROM t\n       ^");
  EXPECT_EQ(ShowPlace("SELECT 'žž',\n nope\nFROM t", {1, 12}), "SELECT 'žž',\n           ^");
  EXPECT_EQ(ShowPlace("SELECT 'žž',\n nope\nFROM t", {2, 2}), " nope\n ^");
  EXPECT_EQ(ShowPlace("SELECT", {1, 7}), "SELECT\n      ^");
}

TEST(ErrorPlace, OfALongLineIsShownWhatStandsAround) {
  const std::string x(160, 'x');
  EXPECT_EQ(ShowPlace(x, {1, 150}), x + "\n" + std::string(149, ' ') + "^");
  EXPECT_EQ(ShowPlace("ab" + x, {1, 1}), "ab" + x.substr(2) + "...\n^");
  std::string letters;
  for (int i = 0; i < 1'000'000; ++i) letters += "ž";
  const std::string middle = ShowPlace(letters + "!" + letters, {1, 1'000'001});
  EXPECT_EQ(middle.substr(0, 5), "...ž");
  const std::string line = middle.substr(0, middle.find('\n'));
  EXPECT_EQ(line.find('!'), 3u + 60 * 2);
  EXPECT_TRUE(line.ends_with("ž..."));
  EXPECT_EQ(line.size(), 3u + 159 * 2 + 1 + 3);
  EXPECT_EQ(middle.substr(line.size()), "\n" + std::string(63, ' ') + "^");
}

}  // namespace
}  // namespace tholos::cli
