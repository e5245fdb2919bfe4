#include "cql/auth/hide_password.h"

#include <string>

#include "absl/strings/ascii.h"
#include "cql/lexer.h"

namespace tholos::cql {

std::string_view HidePassword(std::string_view statement) {
  Lexer lexer(statement);
  const Keyword verb = lexer.Next().keyword;
  const Keyword object = lexer.Next().keyword;
  const bool of_role = (verb == Keyword::kCreate || verb == Keyword::kAlter) &&
                       (object == Keyword::kRole || object == Keyword::kUser);
  while (of_role) {
    const Token token = lexer.Next();
    if (token.kind == TokenKind::kEnd) break;
    if (token.keyword == Keyword::kPassword) return statement.substr(0, lexer.offset());
  }
  return statement;
}

bool MayHavePassword(std::string_view text) {
  constexpr std::string_view kWord = "password";
  const std::string lower = absl::AsciiStrToLower(std::string(text));
  for (size_t at = lower.find(kWord); at != std::string::npos; at = lower.find(kWord, at + 1)) {
    const size_t next = lower.find_first_not_of(" \t\r\n=", at + kWord.size());
    if (next != std::string::npos &&
        (lower[next] == '\'' || lower[next] == '$' || lower[next] == '"'))
      return true;
  }
  return false;
}

}  // namespace tholos::cql
