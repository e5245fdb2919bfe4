#include "cql/script.h"

#include <optional>
#include <utility>

#include "cql/lexer.h"

namespace tholos::cql {
namespace {

// Whether the tokens seen so far of a statement leave it inside a batch or a transaction. A transaction with a faulty
// beginning counts too, because its conditional writes must never run by themselves.
class BatchTracker {
 public:
  void See(Keyword keyword) {
    using enum Keyword;
    const Keyword before = std::exchange(last_, keyword);
    if (tokens_++ == 0) first_ = keyword;
    if ((before == kApply && keyword == kBatch) || (before == kCommit && keyword == kTransaction)) {
      inside_ = false;
      return;
    }
    const bool is_opening = tokens_ == 1 || (first_ == kBegin && tokens_ <= 3);
    inside_ |= is_opening &&
               (keyword == kLet || keyword == kIf || (keyword == kBatch && first_ == kBegin));
    inside_ |= keyword == kTransaction && before == kBegin;
  }

  bool inside() const { return inside_; }

 private:
  size_t tokens_ = 0;
  Keyword first_ = Keyword::kNone;
  Keyword last_ = Keyword::kNone;
  bool inside_ = false;
};

// A statement whose semicolon has not come yet.
struct Begun {
  size_t start_offset = 0;
  size_t end_offset = 0;   // of its last token
  uint32_t last_line = 0;  // on which that token begins
  Position start;
  BatchTracker batch;
};

Script::Open OpenOf(Unterminated unterminated) {
  switch (unterminated) {
    case Unterminated::kString:
      return Script::Open::kString;
    case Unterminated::kDollarString:
      return Script::Open::kDollarString;
    case Unterminated::kQuotedName:
      return Script::Open::kQuotedName;
    case Unterminated::kComment:
      return Script::Open::kComment;
    case Unterminated::kNothing:
      break;
  }
  return Script::Open::kNothing;
}

}  // namespace

Script SplitScript(std::string_view text, Position start, EndsWithLine ends_with_line) {
  Script script;
  Lexer lexer(text, start);
  std::optional<Begun> begun;
  const auto statement = [&] {
    const size_t bytes = begun->end_offset - begun->start_offset;
    return ScriptStatement{text.substr(begun->start_offset, bytes), begun->start};
  };
  for (Token token = lexer.Next(); token.kind != TokenKind::kEnd; token = lexer.Next()) {
    if (begun && ends_with_line != nullptr && token.position.line > begun->last_line &&
        ends_with_line(statement().text, token.text)) {
      script.statements.push_back(statement());
      begun.reset();
    }
    if (token.kind == TokenKind::kSemicolon && !(begun && begun->batch.inside())) {
      if (begun) script.statements.push_back(statement());
      begun.reset();
      continue;
    }
    if (token.kind == TokenKind::kInvalid) {
      script.open = OpenOf(lexer.error().unterminated);
      // Open at the end, and no part of a statement unless one has begun.
      if (script.open == Script::Open::kComment && !begun) break;
    }
    if (!begun) {
      begun = Begun{.start_offset = lexer.offset() - token.text.size(), .start = token.position};
    }
    begun->end_offset = lexer.offset();
    begun->last_line = token.position.line;
    begun->batch.See(token.keyword);
  }
  if (!begun) return script;
  script.tail = statement();
  if (script.open == Script::Open::kNothing) {
    script.open = begun->batch.inside() ? Script::Open::kBatch : Script::Open::kStatement;
  }
  return script;
}

}  // namespace tholos::cql
