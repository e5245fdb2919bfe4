// A pattern of SQL's LIKE. % matches any text, and _ one character. A backslash before %, _ or a backslash makes it literal.
//
// The first and last parts between the % are anchored. Each other part takes its leftmost match, which leaves the most text for
// the rest. So nothing backtracks, and the time is linear in the value. Parts with _ use Shift-And (Baeza-Yates and Gonnet, 1992).
#pragma once

#include <bitset>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "data/text_analysis.h"

namespace tholos::cql {

class WildcardPattern {
 public:
  static constexpr size_t kBytesMax = 64 << 10;
  // Of all parts together that have a _ and stand between two %.
  static constexpr size_t kSearchedCharactersMax = 2048;

  // Values and the literal text go through `analysis`. kInvalid names the limit that is exceeded.
  static absl::StatusOr<WildcardPattern> Parse(std::string_view pattern,
                                               data::TextAnalysis analysis);
  // Whether data::LikePattern gives it the same meaning.
  static bool IsSimple(std::string_view pattern);
  // The data::LikePattern of the same meaning, if there is one: escapes are removed.
  static std::optional<std::string> AsSimple(std::string_view pattern);

  bool Matches(std::string_view value) const;

 private:
  using Positions = std::bitset<kSearchedCharactersMax>;
  struct Part {
    std::string text;  // with the byte 0xFF, which is in no UTF-8, for each _
    size_t characters = 0;
    // Shift-And's masks: where a character matches. The key 0xFF stands for all other characters.
    absl::flat_hash_map<std::string, Positions> masks;

    void BuildMasks();
    // Both remove the value up to the end of the match.
    bool ConsumePrefix(std::string_view* value) const;
    bool ConsumeFirstMatch(std::string_view* value) const;
  };

  data::TextAnalysis analysis_;
  std::vector<Part> parts_;
};

}  // namespace tholos::cql
