#include "cli/nodetool/arguments.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace tholos::cli::nodetool {
namespace {

bool IsOption(std::string_view word) {
  return word.size() > 1 && word[0] == '-' &&
         !absl::ascii_isdigit(static_cast<unsigned char>(word[1]));
}

// Cassandra's nodetool is a script that passes these to Java, which there is none of here.
bool IsJavaOption(std::string_view word) {
  return word.size() > 2 && (word.starts_with("-D") || word.starts_with("-X"));
}

UsageError Unexpected(const std::string& word) {
  return UsageError(absl::StrCat("Found unexpected parameters: [", word, "]"));
}

}  // namespace

std::optional<std::string> Arguments::Value(std::string_view option) const {
  const auto found = options_.find(option);
  if (found == options_.end()) return std::nullopt;
  return found->second.back();
}

std::vector<std::string> Arguments::Values(std::string_view option) const {
  const auto found = options_.find(option);
  if (found == options_.end()) return {};
  std::vector<std::string> values = absl::StrSplit(absl::StrJoin(found->second, ","), ',');
  if (std::ranges::count(values, "") > 0)
    throw UsageError(absl::StrCat(std::string(option), ": an item of the list is empty"));
  return values;
}

std::optional<int64_t> Arguments::Number(std::string_view option) const {
  const std::optional<std::string> text = Value(option);
  if (!text.has_value()) return std::nullopt;
  int64_t number = 0;
  if (!absl::SimpleAtoi(*text, &number)) {
    throw UsageError(absl::StrCat(std::string(option), ": '", *text, "' is no number"));
  }
  return number;
}

size_t TakeOption(const std::vector<Option>& options, const std::vector<std::string>& words,
                  size_t at, Arguments* out) {
  std::string word = words[at];
  std::optional<std::string> value;
  if (const size_t equals = word.find('='); word.starts_with("--") && equals != std::string::npos) {
    value = word.substr(equals + 1);
    word.resize(equals);
  }
  for (const Option& option : options) {
    const std::vector<std::string> names = absl::StrSplit(std::string(option.names), ' ');
    if (std::find(names.begin(), names.end(), word) == names.end()) continue;
    if (!option.refused.empty()) {
      throw UsageError(absl::StrCat(word, ": ", std::string(option.refused)));
    }
    size_t taken = 1;
    if (option.value.empty()) {
      if (value.has_value()) throw UsageError(absl::StrCat(word, " takes no value"));
    } else if (!value.has_value()) {
      if (at + 1 == words.size()) {
        throw UsageError(absl::StrCat("Required values for option '", word, "' not provided"));
      }
      value = words[at + 1];
      taken = 2;
    }
    out->options_[names[0]].push_back(value.value_or(""));
    return taken;
  }
  return 0;
}

size_t ParseGlobal(const std::vector<Option>& global, const std::vector<std::string>& words,
                   Arguments* out) {
  size_t at = 0;
  while (at < words.size() && words[at].starts_with("-")) {
    const size_t taken = IsJavaOption(words[at]) ? 1 : TakeOption(global, words, at, out);
    if (taken == 0) throw Unexpected(words[at]);
    at += taken;
  }
  return at;
}

void ParseRest(const std::vector<Option>& global, const std::vector<Option>& own,
               const std::vector<std::string>& words, size_t at, Arguments* global_out,
               Arguments* out) {
  while (at < words.size()) {
    if (words[at] == "--") {
      out->positional.insert(out->positional.end(), words.begin() + static_cast<long>(at) + 1,
                             words.end());
      return;
    }
    if (!IsOption(words[at])) {
      out->positional.push_back(words[at++]);
      continue;
    }
    size_t taken = IsJavaOption(words[at]) ? 1 : TakeOption(own, words, at, out);
    if (taken == 0) taken = TakeOption(global, words, at, global_out);
    if (taken == 0) throw Unexpected(words[at]);
    at += taken;
  }
}

}  // namespace tholos::cli::nodetool
