#include "cli/shell/script_rows.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/strings.h"
#include "cli/shell/shell_words.h"
#include "cql/script.h"

namespace tholos::cli {
namespace {

// Comments before the next statement are not expected to be longer.
constexpr size_t kLookAheadBytes = 64 << 10;

// The text from the first token on, without comments and semicolons before it.
std::string_view FirstStatement(std::string_view text) {
  const cql::Script script = cql::SplitScript(text.substr(0, kLookAheadBytes));
  return script.statements.empty() ? script.tail.text : script.statements[0].text;
}

}  // namespace

std::optional<std::string_view> TakeScriptRows(std::string_view* rest) {
  const size_t line_end = rest->find('\n', rest->find(';'));
  if (line_end == rest->npos || !FirstStatement(rest->substr(0, line_end)).empty()) {
    return std::nullopt;
  }
  const std::string_view rows = rest->substr(line_end + 1);
  const std::string_view first = FirstStatement(rows);
  const bool script_continues = first.empty() || BeginsStatement(first);
  for (size_t start = 0; start < rows.size();) {
    const size_t end = std::min(rows.find('\n', start), rows.size());
    const absl::string_view line =
        absl::StripAsciiWhitespace(base::ToAbsl(rows.substr(start, end - start)));
    if (line == "\\.") {
      *rest = rows.substr(end);
      return rows.substr(0, start);
    }
    // A later \. belongs to that COPY.
    if (script_continues && absl::StartsWithIgnoreCase(line, "COPY") &&
        absl::StrContains(absl::AsciiStrToUpper(line), "STDIN"))
      break;
    start = end + 1;
  }
  if (script_continues) return std::nullopt;
  rest->remove_prefix(rest->size());
  return rows;
}

}  // namespace tholos::cli
