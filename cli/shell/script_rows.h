// The rows that a script has behind COPY ... FROM STDIN.
//
//   COPY shop.items (id, name) FROM STDIN;
//   1,tea
//   2,milk
//   \.
//   SELECT * FROM shop.items;
//
// The rows end at a line with \. or at the end of the script.
#pragma once

#include <optional>
#include <string_view>

namespace tholos::cli {

// `*rest` is the script from the end of the COPY's last word on. Returns the rows, and removes them from
// `*rest`. Returns nothing if the script ends or continues with a statement, and has no \. line for this
// COPY. The rows are then on the shell's standard input.
std::optional<std::string_view> TakeScriptRows(std::string_view* rest);

}  // namespace tholos::cli
