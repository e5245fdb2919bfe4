#include <utility>

#include "cql/statement_parser.h"
#include "cql/text.h"

namespace tholos::cql {

bool StatementParser::CreateIndex(bool custom, CreateIndexStatement* out) {
  out->custom = custom;
  if (!IfNotExists(&out->if_not_exists)) return false;
  if (!At(Keyword::kOn) && !Name("an index name", &out->name.emplace())) return false;
  if (!Expect(Keyword::kOn) || !TableName(&out->table) || !Expect(TokenKind::kLeftParen))
    return false;
  if (At(TokenKind::kLeftParen)) {
    Take();
    if (!ColumnNames(&out->partition_key) || !Expect(TokenKind::kRightParen) ||
        !Expect(TokenKind::kComma))
      return false;
  }
  if (At(TokenKind::kRightParen) && custom)
    return Unsupported(position(), "a custom index without a column");
  if (!IndexedColumn(out)) return false;
  if (At(TokenKind::kComma)) return Unsupported(position(), "an index on several columns");
  if (!Expect(TokenKind::kRightParen)) return false;
  if (Accept(Keyword::kUsing)) {
    if (!At(TokenKind::kString)) return Unexpected("the name of a class as a string");
    out->class_name = TakeLiteral().text;
  }
  if (!Accept(Keyword::kWith)) return true;
  do {
    if (!OneOption(&out->options)) return false;
  } while (Accept(Keyword::kAnd));
  return true;
}

// v, values(l), keys(m), entries(m) or full(f). Some of these words are reserved, others are names.
bool StatementParser::IndexedColumn(CreateIndexStatement* out) {
  using Part = CreateIndexStatement::Part;
  const bool in_parentheses = At(TokenKind::kLeftParen, 1);
  if (in_parentheses && Accept(Keyword::kValues)) {
    out->part = Part::kValues;
  } else if (in_parentheses && Accept(Keyword::kEntries)) {
    out->part = Part::kEntries;
  } else if (in_parentheses && Accept(Keyword::kFull)) {
    out->part = Part::kFull;
  } else {
    if (!ColumnName(&out->column)) return false;
    if (!in_parentheses || out->column.name != "keys") return true;
    out->part = Part::kKeys;
  }
  return Expect(TokenKind::kLeftParen) && ColumnName(&out->column) &&
         Expect(TokenKind::kRightParen);
}

bool StatementParser::DropIndex(DropIndexStatement* out) {
  return IfExists(&out->if_exists) && TableName(&out->index);
}

}  // namespace tholos::cql
