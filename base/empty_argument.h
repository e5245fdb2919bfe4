// An empty argument is nearly always a variable that a script has not set. Programs refuse it, because they would take it for a
// missing argument, which often means "this node" or "all tables".
#pragma once

#include <algorithm>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/strings.h"

namespace tholos::base {

// Finds `''` and `--option=`. `may_be_empty` lists the options for which an empty value has a meaning.
inline absl::Status CheckNoEmptyArgument(
    std::span<const std::string> words, std::initializer_list<std::string_view> may_be_empty = {}) {
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    const bool is_attached = word.starts_with("--") && word.find('=') == word.size() - 1;
    if (!word.empty() && !is_attached) continue;
    std::string_view option = i == 0 ? std::string_view() : words[i - 1];
    if (is_attached) option = word.substr(0, word.size() - 1);
    if (std::ranges::count(may_be_empty, option) > 0) continue;
    // The word before it may be a password.
    const bool is_option = option.starts_with("--") && option.find('=') == std::string_view::npos;
    return absl::InvalidArgumentError(
        StrCat(is_option ? StrCat("the argument after ", option) : StrCat("argument ", i + 1),
               " is empty. Give a value, or leave the argument out"));
  }
  return absl::OkStatus();
}

}  // namespace tholos::base
