// Statements without their values:
//
//   select v from T where k in (1, 2) and c = 'x';   ->   SELECT v FROM t WHERE k IN (?) AND c = ?
#pragma once

#include <bit>
#include <cstdint>
#include <string>
#include <string_view>

#include "cql/lexer.h"

namespace tholos::cql {

inline constexpr size_t kNormalizedBytesMax = 1000;

inline bool IsValueToken(const Token& token) {
  const Keyword word = token.keyword;
  return (token.kind >= TokenKind::kString && token.kind <= TokenKind::kQuestionMark) ||
         word == Keyword::kTrue || word == Keyword::kFalse || word == Keyword::kNull ||
         word == Keyword::kNan || word == Keyword::kInfinity;
}

// Values and their separators do not count, so lists of any length have one fingerprint.
inline uint64_t AddToFingerprint(uint64_t fingerprint, const Token& token) {
  if (IsValueToken(token) || token.kind == TokenKind::kEnd ||
      (token.kind >= TokenKind::kComma && token.kind <= TokenKind::kColon))
    return fingerprint;
  uint64_t part = static_cast<uint64_t>(token.kind) << 16 | static_cast<uint64_t>(token.keyword);
  if (token.keyword == Keyword::kNone) {
    for (const char c : token.text) part = (part * 257) + static_cast<uint8_t>(c);
  }
  return (std::rotl(fingerprint, 23) ^ part) * 0x9E3779B97F4A7C15;
}

// The result has no comments and no values, and is cut after kNormalizedBytesMax.
std::string NormalizeStatement(std::string_view text);

}  // namespace tholos::cql
