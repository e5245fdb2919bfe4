// Texts of statements as logs and traces show them.
#pragma once

#include <string_view>

namespace tholos::cql {

// `statement`; of one that makes or alters a role or user, what comes up to the word PASSWORD.
std::string_view HidePassword(std::string_view statement);
// Whether PASSWORD is followed by a text anywhere, also in several statements, a part of one, or one with an error.
bool MayHavePassword(std::string_view text);

}  // namespace tholos::cql
