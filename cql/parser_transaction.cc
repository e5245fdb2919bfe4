// BEGIN TRANSACTION
//     [LET name = (SELECT ...);]...
//     [SELECT ...;]
//     [IF predicate THEN writes [ELSE IF predicate THEN writes]... [ELSE writes] END IF]
//     [writes]
//   COMMIT TRANSACTION [; APPLY BATCH]
#include <utility>

#include "cql/statement_parser.h"

namespace tholos::cql {

bool StatementParser::Transaction(TransactionStatement* out) {
  out->position = Take().position;
  Take();
  if (At(TokenKind::kSemicolon)) Take();
  while (Accept(Keyword::kLet))
    if (!Let(&out->lets.emplace_back())) return false;
  if (At(Keyword::kSelect) && !(Returned(out) && Expect(TokenKind::kSemicolon))) return false;
  if (At(Keyword::kIf) && !Branches(&out->branches)) return false;
  if (!Writes(&out->writes) || !Expect(Keyword::kCommit) || !Expect(Keyword::kTransaction))
    return false;
  // Before Cassandra 6, cqlsh sends nothing that starts with BEGIN until it has seen these words.
  return !At(Keyword::kApply, 1) ||
         (Expect(TokenKind::kSemicolon) && Expect(Keyword::kApply) && Expect(Keyword::kBatch));
}

bool StatementParser::Let(TransactionStatement::Let* out) {
  if (!Name("a name for the row", &out->name) || !Expect(TokenKind::kEqual) ||
      !Expect(TokenKind::kLeftParen))
    return false;
  if (!At(Keyword::kSelect)) return Unexpected("SELECT");
  if (!Select(&out->select) || !Expect(TokenKind::kRightParen) || !Expect(TokenKind::kSemicolon))
    return false;
  return row_names_.insert(out->name.name).second ||
         Contradicts(out->name.position, "two rows have this name");
}

bool StatementParser::Returned(TransactionStatement* out) {
  if (!AtReference(1)) return Select(&out->select.emplace());
  Take();
  do {
    SelectItem& item = out->returned.emplace_back();
    item.position = position();
    if (!AnyTerm(&item.selector) ||
        (Accept(Keyword::kAs) && !Name("an alias", &item.alias.emplace())))
      return false;
  } while (Accept(TokenKind::kComma));
  return true;
}

bool StatementParser::Branches(std::vector<TransactionStatement::Branch>* out) {
  do {
    TransactionStatement::Branch& branch = out->emplace_back();
    if (Accept(Keyword::kIf) &&
        !(Junction(Predicate::Kind::kOr, &branch.condition.emplace()) && Expect(Keyword::kThen)))
      return false;
    if (!Writes(&branch.writes)) return false;
    if (branch.writes.empty()) return Unexpected("INSERT, UPDATE or DELETE");
  } while (out->back().condition.has_value() && Accept(Keyword::kElse));
  if (!Expect(Keyword::kEnd) || !Expect(Keyword::kIf)) return false;
  if (At(TokenKind::kSemicolon)) Take();
  return true;
}

bool StatementParser::Writes(std::vector<BatchStatement::Modification>* out) {
  while (At(Keyword::kInsert) || At(Keyword::kUpdate) || At(Keyword::kDelete))
    if (!BatchedModification(&out->emplace_back()) || !Expect(TokenKind::kSemicolon)) return false;
  return true;
}

bool StatementParser::Junction(Predicate::Kind kind, Predicate* out) {
  const bool is_or = kind == Predicate::Kind::kOr;
  Predicate junction{{position()}, kind};
  do {
    Predicate* part = &junction.parts.emplace_back();
    if (!(is_or ? Junction(Predicate::Kind::kAnd, part) : SimplePredicate(part))) return false;
  } while (Accept(is_or ? Keyword::kOr : Keyword::kAnd));
  *out = std::move(junction.parts.size() == 1 ? junction.parts[0] : junction);
  return true;
}

// A parenthesis at the beginning groups conditions, never a term.
bool StatementParser::SimplePredicate(Predicate* out) {
  if (Accept(TokenKind::kLeftParen)) {
    const Level level(this);
    return level.ok() && Junction(Predicate::Kind::kOr, out) && Expect(TokenKind::kRightParen);
  }
  out->position = position();
  if (AtName() && At(TokenKind::kDot, 1) && !At(TokenKind::kLeftParen, 3) && !AtReference())
    return Fail(position(), "no LET gives a row this name");
  Term& left = out->terms.emplace_back();
  if (!(AtName() && At(Keyword::kIs, 1) ? Name("a row", &left.value.emplace<Identifier>())
                                        : AnyTerm(&left)))
    return false;
  if (!Accept(Keyword::kIs)) return Comparison(&out->op) && AnyTerm(&out->terms.emplace_back());
  out->kind = Accept(Keyword::kNot) ? Predicate::Kind::kIsNotNull : Predicate::Kind::kIsNull;
  return Expect(Keyword::kNull);
}

bool StatementParser::AtReference(size_t ahead) const {
  return !row_names_.empty() && !columns_ && AtName(ahead) && At(TokenKind::kDot, ahead + 1) &&
         !At(TokenKind::kLeftParen, ahead + 3) && row_names_.contains(NameOf(Peek(ahead)));
}

bool StatementParser::Reference(Term* out) {
  Path& path = out->value.emplace<Path>();
  path.position = position();
  if (!Name("a row", &path.base.emplace_back().value.emplace<Identifier>()) ||
      !Step(&path.steps.emplace_back()))
    return false;
  while (At(TokenKind::kDot) || At(TokenKind::kLeftBracket))
    if (!Step(&path.steps.emplace_back())) return false;
  return true;
}

}  // namespace tholos::cql
