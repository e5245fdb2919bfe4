#include "cql/analysis/wildcard_pattern.h"

#include <span>

#include "absl/strings/str_join.h"
#include "base/random.h"
#include "gtest/gtest.h"

namespace tholos::cql {
namespace {

bool MatchesByBacktracking(std::span<const std::string> pattern,
                           std::span<const std::string> value) {
  if (pattern.empty()) return value.empty();
  if (pattern[0] == "%" && MatchesByBacktracking(pattern.subspan(1), value)) return true;
  if (value.empty()) return false;
  if (pattern[0] == "%") return MatchesByBacktracking(pattern, value.subspan(1));
  return (pattern[0] == "_" || pattern[0].substr(pattern[0][0] == '\\' ? 1 : 0) == value[0]) &&
         MatchesByBacktracking(pattern.subspan(1), value.subspan(1));
}

TEST(WildcardPattern, AgreesWithBacktracking) {
  base::RandomStream random(1);
  const auto pick = [&random](const std::vector<std::string>& symbols) {
    std::vector<std::string> picked(random.Below(8));
    for (std::string& each : picked) each = symbols[random.Below(symbols.size())];
    return picked;
  };
  for (int round = 0; round < 100'000; ++round) {
    const auto pattern = pick({"a", "a", "€", "%", "%", "%", "_", "_", "\\%", "\\\\"});
    const auto value = pick({"a", "a", "€", "%", "\\", "\n"});
    ASSERT_EQ(
        WildcardPattern::Parse(absl::StrJoin(pattern, ""), {})->Matches(absl::StrJoin(value, "")),
        MatchesByBacktracking(pattern, value))
        << absl::StrJoin(value, "") << " LIKE " << absl::StrJoin(pattern, "");
  }
}

TEST(WildcardPattern, TakesLongRepetitiveValuesAndRefusesHugePatterns) {
  const std::string pattern = "%a%a%a%a%" + std::string(2000, '_') + "b%";
  const std::string value(1 << 20, 'a');
  EXPECT_FALSE(WildcardPattern::Parse(pattern, {})->Matches(value));
  EXPECT_TRUE(WildcardPattern::Parse(pattern, {})->Matches(value + "b"));
  EXPECT_FALSE(WildcardPattern::Parse(pattern + pattern, {}).ok());
  EXPECT_FALSE(WildcardPattern::Parse(value, {}).ok());
}

}  // namespace
}  // namespace tholos::cql
