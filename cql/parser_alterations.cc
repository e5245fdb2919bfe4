#include <utility>

#include "cql/statement_parser.h"
#include "cql/text.h"
#include "data/types/data_type.h"

namespace tholos::cql {

// ---- user-defined types ----

bool StatementParser::TypeNameOf(QualifiedName* out, std::string_view what) {
  Identifier name;
  if (!Name(what, &name)) return false;
  out->position = name.position;
  if (At(TokenKind::kDot)) {
    Take();
    out->keyspace = std::move(name.name);
    if (!Name(what, &name)) return false;
  }
  out->name = std::move(name.name);
  return true;
}

bool StatementParser::CreateType(CreateTypeStatement* out) {
  if (!IfNotExists(&out->if_not_exists)) return false;
  const bool bare = At(TokenKind::kWord) && !At(TokenKind::kDot, 1);
  if (!TypeNameOf(&out->type)) return false;
  if (bare && data::DataType::FromName(out->type.name).ok()) {
    return Fail(out->type.position,
                Concat({"'", out->type.name, "' is a native type: others need double quotes"}));
  }
  if (!Expect(TokenKind::kLeftParen)) return false;
  do {
    FieldDefinition& field = out->fields.emplace_back();
    field.position = position();
    if (!Name("a field name", &field.name) || !Type(&field.type)) return false;
    while (At(TokenKind::kComma) && At(TokenKind::kComma, 1)) Accept(TokenKind::kComma);
  } while (Accept(TokenKind::kComma) && !At(TokenKind::kRightParen));
  return Expect(TokenKind::kRightParen);
}

bool StatementParser::AlterType(AlterTypeStatement* out) {
  using Kind = AlterTypeStatement::Kind;
  if (!IfExists(&out->if_exists) || !TypeNameOf(&out->type)) return false;
  FieldDefinition& field = out->field;
  if (Accept(Keyword::kAdd)) {
    out->kind = Kind::kAdd;
    if (!IfNotExists(&out->if_field)) return false;
    field.position = position();
    return Name("a field name", &field.name) && Type(&field.type);
  }
  if (Accept(Keyword::kRename)) {
    out->kind = Kind::kRename;
    return IfExists(&out->if_field) && Renames(&out->renames);
  }
  out->kind = Kind::kAlter;
  if (!Expect(Keyword::kAlter) || !IfExists(&out->if_field)) return false;
  field.position = position();
  return Name("a field name", &field.name) && Expect(Keyword::kType) && Type(&field.type);
}

bool StatementParser::DropType(DropTypeStatement* out) {
  return IfExists(&out->if_exists) && TypeNameOf(&out->type);
}

bool StatementParser::DropRoutine(DropRoutineStatement* out) {
  using Kind = DropRoutineStatement::Kind;
  if (At(Keyword::kAggregate)) out->kind = Kind::kAggregate;
  if (At(Keyword::kTrigger)) out->kind = Kind::kTrigger;
  Take();
  if (!IfExists(&out->if_exists) || !TypeNameOf(&out->routine, "a name")) return false;
  if (out->kind == Kind::kTrigger) return Expect(Keyword::kOn) && TableName(&out->table);
  if (!Accept(TokenKind::kLeftParen)) return true;
  out->arguments.emplace();
  if (Accept(TokenKind::kRightParen)) return true;
  do {
    if (!Type(&out->arguments->emplace_back())) return false;
  } while (Accept(TokenKind::kComma));
  return Expect(TokenKind::kRightParen);
}

// a TO b [AND c TO d]...
bool StatementParser::Renames(std::vector<Rename>* out) {
  do {
    Rename& rename = out->emplace_back();
    rename.position = position();
    if (!ColumnName(&rename.from) || !Expect(Keyword::kTo) || !ColumnName(&rename.to)) return false;
  } while (Accept(Keyword::kAnd));
  return true;
}

// ---- ALTER TABLE ----

bool StatementParser::AlterTable(AlterTableStatement* out) {
  using Kind = AlterTableStatement::Kind;
  if (!IfExists(&out->if_exists) || !TableName(&out->table)) return false;
  if (Accept(Keyword::kAdd)) {
    out->kind = Kind::kAdd;
    return AddColumns(out);
  }
  if (Accept(Keyword::kDrop)) {
    out->kind = Kind::kDrop;
    return DropColumns(out);
  }
  if (Accept(Keyword::kRename)) {
    out->kind = Kind::kRename;
    return IfExists(&out->if_column) && Renames(&out->renames);
  }
  if (Accept(Keyword::kAlter)) {
    out->kind = Kind::kAlter;
    return AlterColumn(out);
  }
  out->kind = Kind::kOptions;
  return KeyspaceOptions(&out->options);
}

// a int [STATIC] or (a int [STATIC], ...)
bool StatementParser::AddColumns(AlterTableStatement* out) {
  if (!IfNotExists(&out->if_column)) return false;
  if (!Accept(TokenKind::kLeftParen)) return NameTypeStatic(&out->columns.emplace_back());
  do {
    if (!NameTypeStatic(&out->columns.emplace_back())) return false;
  } while (Accept(TokenKind::kComma));
  return Expect(TokenKind::kRightParen);
}

// a or (a, b), [USING TIMESTAMP n]
bool StatementParser::DropColumns(AlterTableStatement* out) {
  if (At(Keyword::kCompact) && At(Keyword::kStorage, 1)) {
    Take();
    Take();
    out->kind = AlterTableStatement::Kind::kDropCompactStorage;
    return true;
  }
  if (!IfExists(&out->if_column)) return false;
  if (Accept(TokenKind::kLeftParen)) {
    if (!ColumnNames(&out->names) || !Expect(TokenKind::kRightParen)) return false;
  } else if (!ColumnName(&out->names.emplace_back())) {
    return false;
  }
  if (!Accept(Keyword::kUsing)) return true;
  if (!Expect(Keyword::kTimestamp)) return false;
  if (!At(TokenKind::kInteger)) return Unexpected("an integer");
  out->timestamp.emplace().value = TakeLiteral();
  return true;
}

bool StatementParser::AlterColumn(AlterTableStatement* out) {
  if (!IfExists(&out->if_column)) return false;
  ColumnDefinition& column = out->columns.emplace_back();
  column.position = position();
  if (!ColumnName(&column.name)) return false;
  if (At(Keyword::kMasked)) return Unsupported(position(), "MASKED WITH");
  if (AtWord("check", At(Keyword::kDrop) ? 1 : 0)) {
    out->kind = AlterTableStatement::Kind::kCheck;
    return SkipWord("drop") ? SkipWord("check") : Checks(&column);
  }
  if (At(Keyword::kDrop)) return Unsupported(position(), "DROP MASKED");
  return Expect(Keyword::kType) && Type(&column.type);
}

}  // namespace tholos::cql
