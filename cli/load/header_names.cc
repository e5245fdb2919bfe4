#include "cli/load/header_names.h"

#include <map>
#include <string_view>

#include "absl/strings/ascii.h"

namespace tholos::cli {
namespace {

std::string Unchanged(std::string_view name) { return std::string(name); }

std::string InLowerCase(std::string_view name) { return absl::AsciiStrToLower(std::string(name)); }

std::string LettersOf(std::string_view name) {
  std::string letters = InLowerCase(name);
  std::erase_if(letters, [](unsigned char c) { return c < 0x80 && !absl::ascii_isalnum(c); });
  return letters;
}

}  // namespace

std::vector<std::optional<size_t>> MatchNames(const std::vector<std::string>& fields,
                                              const std::vector<std::string>& columns) {
  struct Namesakes {
    std::vector<size_t> fields;
    std::vector<size_t> columns;
  };
  std::vector<std::optional<size_t>> matches(fields.size());
  std::vector<bool> is_taken(columns.size());
  for (const auto spelling : {Unchanged, InLowerCase, LettersOf}) {
    const bool is_loose = spelling == LettersOf;
    std::map<std::string, Namesakes> by_name;
    for (size_t i = 0; i < fields.size(); ++i)
      if (!matches[i].has_value()) by_name[spelling(fields[i])].fields.push_back(i);
    for (size_t i = 0; i < columns.size(); ++i)
      if (!is_loose || !is_taken[i]) by_name[spelling(columns[i])].columns.push_back(i);
    for (const auto& [name, both] : by_name) {
      if (name.empty() || both.columns.empty()) continue;
      if (is_loose && (both.fields.size() > 1 || both.columns.size() > 1)) continue;
      for (const size_t field : both.fields) {
        matches[field] = both.columns[0];
        is_taken[both.columns[0]] = true;
      }
    }
  }
  return matches;
}

}  // namespace tholos::cli
