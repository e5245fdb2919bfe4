#include "cql/statistics/normalize.h"

#include <vector>

#include "cql/text.h"

namespace tholos::cql {
namespace {

bool OpensGroup(TokenKind kind) {
  return kind == TokenKind::kLeftParen || kind == TokenKind::kLeftBracket ||
         kind == TokenKind::kLeftBrace;
}
bool ClosesGroup(TokenKind kind) {
  return kind == TokenKind::kRightParen || kind == TokenKind::kRightBracket ||
         kind == TokenKind::kRightBrace;
}

bool NeedsBlank(const Token& before, const Token& token) {
  return before.kind != TokenKind::kEnd && before.kind != TokenKind::kDot &&
         before.kind != TokenKind::kColon && !OpensGroup(before.kind) && !ClosesGroup(token.kind) &&
         token.kind != TokenKind::kComma && token.kind != TokenKind::kDot &&
         token.kind != TokenKind::kSemicolon;
}

std::string NormalSpelling(const Token& token) {
  if (IsValueToken(token) || token.kind == TokenKind::kInvalid) return "?";
  if (token.kind != TokenKind::kWord) return std::string(token.text);
  const Keyword word = token.keyword;
  // Other unreserved keywords, such as `key` and `type`, are mostly the names of columns.
  const bool is_keyword = !IsName(token) || word == Keyword::kValues ||
                          word == Keyword::kFiltering || word == Keyword::kExists ||
                          word == Keyword::kGroup || word == Keyword::kJson ||
                          word == Keyword::kContains || word == Keyword::kDistinct ||
                          word == Keyword::kLike || word == Keyword::kAs || word == Keyword::kTtl;
  return is_keyword ? std::string(Spelling(word)) : NameOf(token);
}

}  // namespace

std::string NormalizeStatement(std::string_view text) {
  Lexer lexer(text);
  std::string out;
  std::vector<bool> is_list;  // for each open group
  for (Token before, token = lexer.Next();
       token.kind != TokenKind::kEnd && out.size() <= kNormalizedBytesMax;
       before = token, token = lexer.Next()) {
    if (OpensGroup(token.kind))
      is_list.push_back(token.kind != TokenKind::kLeftParen || before.keyword == Keyword::kIn);
    if (ClosesGroup(token.kind) && !is_list.empty()) is_list.pop_back();
    if (IsValueToken(token) && !is_list.empty() && is_list.back() &&
        (out.ends_with("?,") || out.ends_with("? :"))) {
      out.resize(out.rfind('?') + 1);
      continue;
    }
    if (NeedsBlank(before, token)) out += ' ';
    out += NormalSpelling(token);
  }
  while (out.ends_with(';')) out.pop_back();
  return Abbreviate(out, kNormalizedBytesMax);
}

}  // namespace tholos::cql
