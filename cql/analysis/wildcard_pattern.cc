#include "cql/analysis/wildcard_pattern.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/errors.h"
#include "base/strings.h"

namespace tholos::cql {
namespace {

constexpr char kAnyCharacter[] = "\xFF";
constexpr std::string_view kPatternSymbols = "%_\\";

bool BeginsCharacter(char byte) { return (byte & 0xC0) != 0x80; }

// Requires a text that is not empty.
absl::string_view TakeCharacter(std::string_view* text) {
  const size_t bytes =
      std::find_if(text->begin() + 1, text->end(), BeginsCharacter) - text->begin();
  return base::ToAbsl(std::exchange(*text, text->substr(bytes)).substr(0, bytes));
}

}  // namespace

bool WildcardPattern::IsSimple(std::string_view pattern) {
  if (pattern.ends_with('%')) pattern.remove_suffix(1);
  if (pattern.starts_with('%')) pattern.remove_prefix(1);
  return !pattern.empty() && pattern.find_first_of(kPatternSymbols) == std::string_view::npos;
}

std::optional<std::string> WildcardPattern::AsSimple(std::string_view pattern) {
  std::string simple;
  for (size_t i = 0; i < pattern.size(); ++i) {
    const bool escaped =
        pattern[i] == '\\' && pattern.substr(i + 1, 1).find_first_of(kPatternSymbols) == 0;
    const bool at_edge = !escaped && (i == 0 || i + 1 == pattern.size());
    if (escaped) ++i;
    if ((pattern[i] == '%' && !at_edge) || (pattern[i] == '_' && !escaped)) return std::nullopt;
    simple += pattern[i];
  }
  return simple;
}

absl::StatusOr<WildcardPattern> WildcardPattern::Parse(std::string_view pattern,
                                                       data::TextAnalysis analysis) {
  if (pattern.size() > kBytesMax)
    return base::InvalidRequest(
        base::StrCat("the LIKE value has ", pattern.size(), " bytes, the limit is ", kBytesMax));
  WildcardPattern parsed;
  std::vector<Part>& parts = parsed.parts_;
  parts.emplace_back();
  std::string literal;
  for (size_t i = 0; i < pattern.size(); ++i) {
    if (pattern[i] != '%' && pattern[i] != '_') {
      if (pattern[i] == '\\' && pattern.substr(i + 1, 1).find_first_of(kPatternSymbols) == 0) ++i;
      literal += pattern[i];
      continue;
    }
    parts.back().text += analysis.Apply(std::exchange(literal, ""));
    if (pattern[i] == '_') parts.back().text += kAnyCharacter;
    if (pattern[i] == '%' && (parts.size() == 1 || !parts.back().text.empty()))
      parts.emplace_back();
  }
  parts.back().text += analysis.Apply(literal);
  size_t searched = 0;
  for (Part& part : parts) {
    part.characters = std::ranges::count_if(part.text, BeginsCharacter);
    if (&part == &parts.front() || &part == &parts.back() ||
        part.text.find(kAnyCharacter[0]) == std::string::npos)
      continue;
    searched += part.characters;
    if (searched > kSearchedCharactersMax)
      return base::InvalidRequest(
          base::StrCat("the parts of a LIKE value that have a _ between two % may have ",
                       kSearchedCharactersMax, " characters in all"));
    part.BuildMasks();
  }
  parsed.analysis_ = std::move(analysis);
  return parsed;
}

void WildcardPattern::Part::BuildMasks() {
  std::string_view rest = text;
  for (size_t i = 0; i < characters; ++i) masks[TakeCharacter(&rest)].set(i);
  const Positions any = masks[kAnyCharacter];
  for (auto& [character, mask] : masks) mask |= any;
}

bool WildcardPattern::Part::ConsumePrefix(std::string_view* value) const {
  for (std::string_view rest = text; !rest.empty();) {
    const absl::string_view wanted = TakeCharacter(&rest);
    if (value->empty() || (TakeCharacter(value) != wanted && wanted != kAnyCharacter)) return false;
  }
  return true;
}

bool WildcardPattern::Part::ConsumeFirstMatch(std::string_view* value) const {
  if (masks.empty()) {
    const auto* found =
        static_cast<const char*>(memmem(value->data(), value->size(), text.data(), text.size()));
    if (found != nullptr) value->remove_prefix(found - value->data() + text.size());
    return found != nullptr;
  }
  const Positions& any = masks.at(kAnyCharacter);
  for (Positions matched; !value->empty();) {
    const auto mask = masks.find(TakeCharacter(value));
    matched <<= 1;
    matched.set(0) &= mask == masks.end() ? any : mask->second;
    if (matched[characters - 1]) return true;
  }
  return false;
}

bool WildcardPattern::Matches(std::string_view value) const {
  const std::string analyzed = analysis_.Apply(value);
  value = analyzed;
  if (!parts_.front().ConsumePrefix(&value)) return false;
  if (parts_.size() == 1) return value.empty();
  for (size_t i = 1; i + 1 < parts_.size(); ++i)
    if (!parts_[i].ConsumeFirstMatch(&value)) return false;
  size_t start = value.size();
  for (size_t left = parts_.back().characters; left > 0 && start > 0;)
    if (BeginsCharacter(value[--start])) --left;
  value.remove_prefix(start);
  return parts_.back().ConsumePrefix(&value);
}

}  // namespace tholos::cql
