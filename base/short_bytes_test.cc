#include "base/short_bytes.h"

#include <string>

#include "gtest/gtest.h"

namespace tholos::base {
namespace {

TEST(ShortBytes, CopiesEverySizeAndNothingElse) {
  for (std::string bytes; bytes.size() < 70; bytes += static_cast<char>('0' + bytes.size())) {
    std::string to(bytes.size() + 2, '.');
    EXPECT_EQ(CopyShort(bytes, &to[1]), &to.back());
    EXPECT_EQ(to, "." + bytes + ".");
  }
}

TEST(ShortBytes, ComparesAsStringsDo) {
  const std::string_view all[] = {"", {"\0", 1}, "a", "aa", "ab", "b", "\x7F", "\x80", "\xFF"};
  for (const std::string_view a : all)
    for (const std::string_view b : all) EXPECT_EQ(IsShortBefore(a, b), a < b) << a << ", " << b;
}

}  // namespace
}  // namespace tholos::base
