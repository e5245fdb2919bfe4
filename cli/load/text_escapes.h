// The backslash escapes that cqlsh's COPY TO puts into text.
//
// cqlsh first formats a value as it does for the screen: a backslash becomes \\ and a control character
// \n, \r, \t or \xHH. Python's CSV writer then escapes the backslashes again, from Python 3.10 on.
//
//   text                        a<LF>b      C:\new
//   kNone     Tholos            "a<LF>b"    "C:\\new"
//   kSingle   Python 3.9        "a\nb"      "C:\\new"
//   kDouble   Python 3.10       a\\nb       C:\\\\new
#pragma once

#include <string>
#include <string_view>

namespace tholos::cli {

enum class TextEscapes { kNone, kSingle, kDouble };

// Removes one level of escapes. A backslash that begins no escape stays.
void UnescapeText(std::string* text);

struct EscapeUse {
  bool controls = false;  // some backslash begins the escape of a control character
  bool others = false;    // some backslash begins no escape at all
};
// A backslash before `quote` counts as an escape too.
EscapeUse EscapeUseOf(std::string_view text, char quote = '\\');

}  // namespace tholos::cli
