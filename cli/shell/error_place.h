// Where in a statement an error is, for a terminal.
#pragma once

#include <string>
#include <string_view>

#include "cql/position.h"

namespace tholos::cli {

// The result is the line of `text` that the place is in, and a mark under the place. A line that is
// wider than a screen is cut to what stands around the place, with "..." where something is left
// out.
//
//   SELECT nope FROM t
//          ^
std::string ShowPlace(std::string_view text, cql::Position place);

}  // namespace tholos::cli
