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

TEST(ShortBytes, AssignsOverAnySize) {
  std::string to;
  for (const size_t size : {0U, 3U, 3U, 40U, 40U, 17U, 17U, 0U, 0U}) {
    const std::string bytes(size, to.starts_with('a') ? 'b' : 'a');
    AssignShort(bytes, &to);
    EXPECT_EQ(to, bytes);
  }
}

TEST(ShortBytes, ComparesAsStringsDo) {
  const std::string_view all[] = {"", {"\0", 1}, "a", "aa", "ab", "b", "\x7F", "\x80", "\xFF"};
  for (const std::string_view a : all)
    for (const std::string_view b : all) EXPECT_EQ(IsShortBefore(a, b), a < b) << a << ", " << b;
}

}  // namespace
}  // namespace tholos::base
