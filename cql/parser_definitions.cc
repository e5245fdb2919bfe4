#include <utility>

#include "cql/statement_parser.h"
#include "cql/text.h"

namespace tholos::cql {

bool StatementParser::CreateKeyspace(CreateKeyspaceStatement* out) {
  return IfNotExists(&out->if_not_exists) && KeyspaceName(&out->keyspace) &&
         (At(TokenKind::kEnd) || At(TokenKind::kSemicolon) || KeyspaceOptions(&out->options));
}

bool StatementParser::AlterKeyspace(AlterKeyspaceStatement* out) {
  return IfExists(&out->if_exists) && KeyspaceName(&out->keyspace) &&
         KeyspaceOptions(&out->options);
}

bool StatementParser::KeyspaceOptions(std::vector<Option>* out) {
  if (!Expect(Keyword::kWith)) return false;
  do {
    if (!OneOption(out)) return false;
  } while (Accept(Keyword::kAnd));
  return true;
}

bool StatementParser::DropKeyspace(DropKeyspaceStatement* out) {
  return IfExists(&out->if_exists) && KeyspaceName(&out->keyspace);
}

// ---- CREATE TABLE ----

bool StatementParser::CreateTable(CreateTableStatement* out) {
  if (!IfNotExists(&out->if_not_exists) || !TableName(&out->table)) return false;
  if (SkipWord("like")) return LikeTable(out);
  return ColumnsAndKey(out) && TableOptions(out);
}

bool StatementParser::LikeTable(CreateTableStatement* out) {
  if (!TableName(&out->like.emplace())) return false;
  if (!Accept(Keyword::kWith)) return true;
  do {
    if (!At(TokenKind::kEqual, 1) && SkipWord("indexes")) {
      out->with_indexes = true;
    } else if (!OneOption(&out->options)) {
      return false;
    }
  } while (Accept(Keyword::kAnd));
  return true;
}

// As in Cassandra, spare commas may follow a column.
bool StatementParser::ColumnsAndKey(CreateTableStatement* out) {
  if (!Expect(TokenKind::kLeftParen)) return false;
  do {
    const bool ok = At(Keyword::kPrimary) ? PrimaryKeyClause(out) : OneColumn(out);
    if (!ok) return false;
    while (At(TokenKind::kComma) && At(TokenKind::kComma, 1)) Accept(TokenKind::kComma);
  } while (Accept(TokenKind::kComma) && !At(TokenKind::kRightParen));
  if (At(TokenKind::kRightParen) && out->primary_key.partition.empty()) {
    return Contradicts(position(), "expected a PRIMARY KEY, found ')'");
  }
  return Expect(TokenKind::kRightParen);
}

bool StatementParser::OneColumn(CreateTableStatement* out) {
  ColumnDefinition& column = out->columns.emplace_back();
  if (!NameTypeStatic(&column)) return false;
  PrimaryKey key;
  key.position = position();
  if (!Accept(Keyword::kPrimary)) return true;
  key.partition.push_back(column.name);
  return Expect(Keyword::kKey) && SetPrimaryKey(std::move(key), out) && Checks(&column);
}

bool StatementParser::NameTypeStatic(ColumnDefinition* out) {
  out->position = position();
  if (!ColumnName(&out->name) || !Type(&out->type)) return false;
  out->is_static = Accept(Keyword::kStatic);
  if (At(Keyword::kMasked)) return Unsupported(position(), "MASKED WITH");
  if (At(Keyword::kTtl)) return Unsupported(position(), "a TTL column");
  return Checks(out);
}

// [NOT NULL] [CHECK condition [AND condition]...]
bool StatementParser::Checks(ColumnDefinition* out) {
  if (At(Keyword::kNot) && !OneCheck(out->name, &out->checks.emplace_back())) return false;
  if (!SkipWord("check")) return true;
  do {
    if (!OneCheck(out->name, &out->checks.emplace_back())) return false;
  } while (Accept(Keyword::kAnd));
  return true;
}

// NOT NULL, JSON, c < 5, LENGTH() < 5 or OCTET_LENGTH() < 5. A function may name its column.
bool StatementParser::OneCheck(const Identifier& column, ColumnCheck* out) {
  using Kind = ColumnCheck::Kind;
  out->position = position();
  if (Accept(Keyword::kNot)) return Expect(Keyword::kNull);
  Identifier name;
  if (!Name("the column's name or a constraint", &name)) return false;
  Identifier checked = column;
  if (name == column && AtOperator(0)) {
    out->kind = Kind::kValue;
  } else if (name.name == "json") {
    out->kind = Kind::kJson;
  } else if (name.name == "length" || name.name == "octet_length") {
    out->kind = name.name == "length" ? Kind::kLength : Kind::kOctetLength;
  } else if (name.name != "not_null") {
    if (At(TokenKind::kLeftParen))
      return Unsupported(name.position, Concat({"the constraint ", Abbreviate(name.name), "()"}));
    checked = name;
  }
  if (out->kind != Kind::kValue && Accept(TokenKind::kLeftParen) &&
      ((AtName() && !ColumnName(&checked)) || !Expect(TokenKind::kRightParen)))
    return false;
  if (checked != column)
    return Contradicts(checked.position, "a constraint can only check its own column");
  if (out->kind < Kind::kValue) return true;
  if (!Comparison(&out->op)) return false;
  if (!AtLiteral()) return Unexpected("a literal");
  out->operand = TakeLiteral();
  return true;
}

// PRIMARY KEY (a, b, c) or PRIMARY KEY ((a, b), c)
bool StatementParser::PrimaryKeyClause(CreateTableStatement* out) {
  PrimaryKey key;
  key.position = Take().position;
  if (!Expect(Keyword::kKey) || !Expect(TokenKind::kLeftParen)) return false;
  if (Accept(TokenKind::kLeftParen)) {
    if (!ColumnNames(&key.partition) || !Expect(TokenKind::kRightParen)) return false;
  } else {
    if (!ColumnName(&key.partition.emplace_back())) return false;
  }
  if (Accept(TokenKind::kComma) && !ColumnNames(&key.clustering)) return false;
  return Expect(TokenKind::kRightParen) && SetPrimaryKey(std::move(key), out);
}

bool StatementParser::SetPrimaryKey(PrimaryKey key, CreateTableStatement* out) {
  if (!out->primary_key.partition.empty()) {
    return Contradicts(key.position, "PRIMARY KEY is given twice");
  }
  out->primary_key = std::move(key);
  return true;
}

bool StatementParser::TableOptions(CreateTableStatement* out) {
  if (!Accept(Keyword::kWith)) return true;
  do {
    if (At(Keyword::kCompact) && At(Keyword::kStorage, 1)) {
      Take();
      Take();
      out->compact_storage = true;
      continue;
    }
    const bool ok = At(Keyword::kClustering) && At(Keyword::kOrder, 1)
                        ? ClusteringOrder(&out->clustering_order)
                        : OneOption(&out->options);
    if (!ok) return false;
  } while (Accept(Keyword::kAnd));
  return true;
}

bool StatementParser::ClusteringOrder(std::vector<Ordering>* out) {
  if (!out->empty()) return Fail(position(), "CLUSTERING ORDER BY is given twice");
  Take();
  Take();
  if (!Expect(Keyword::kBy) || !Expect(TokenKind::kLeftParen)) return false;
  do {
    if (!OneOrdering(&out->emplace_back())) return false;
  } while (Accept(TokenKind::kComma));
  return Expect(TokenKind::kRightParen);
}

// ---- options ----

bool StatementParser::OneOption(std::vector<Option>* out) {
  Identifier name;
  if ((At(TokenKind::kWord, 1) && !UnsupportedPhrase("", position())) ||
      !Name("an option name", &name))
    return false;
  if (!option_names_.insert(name.name).second) {
    return Fail(name.position,
                Concat({"option ", Abbreviate(QuoteName(name.name)), " is given twice"}));
  }
  Option& option = out->emplace_back();
  option.position = name.position;
  option.name = std::move(name.name);
  return Expect(TokenKind::kEqual) && NestedOptionValue(&option.value);
}

// As in Cassandra, an unreserved keyword stands for its text.
bool StatementParser::NestedOptionValue(Term* out) {
  const Level level(this);
  if (!level.ok()) return false;
  if (AtName() && Peek().keyword != Keyword::kNone) {
    auto& word = out->value.emplace<Literal>();
    word.position = position();
    word.kind = Literal::Kind::kString;
    word.text = Take().text;
    return true;
  }
  if (!At(TokenKind::kLeftBracket)) return OptionValue(out);
  auto& list = out->value.emplace<ListLiteral>();
  list.position = Take().position;
  if (Accept(TokenKind::kRightBracket)) return true;
  do {
    if (!OptionLiteral("a literal", &list.elements.emplace_back())) return false;
  } while (Accept(TokenKind::kComma));
  return Expect(TokenKind::kRightBracket);
}

bool StatementParser::OptionValue(Term* out) {
  if (!At(TokenKind::kLeftBrace)) return OptionLiteral("a literal or a map of literals", out);
  auto& map = out->value.emplace<MapLiteral>();
  map.position = Take().position;
  if (At(TokenKind::kRightBrace)) {
    Take();
    return true;
  }
  do {
    MapEntry& entry = map.entries.emplace_back();
    if (!OptionLiteral("a literal", &entry.key) || !Expect(TokenKind::kColon) ||
        !(At(TokenKind::kLeftBrace) || At(TokenKind::kLeftBracket)
              ? NestedOptionValue(&entry.value)
              : OptionLiteral("a literal", &entry.value))) {
      return false;
    }
  } while (Accept(TokenKind::kComma));
  return Expect(TokenKind::kRightBrace);
}

bool StatementParser::OptionLiteral(std::string_view what, Term* out) {
  if (!AtLiteral()) return Unexpected(what);
  out->value = TakeLiteral();
  return true;
}

// ---- the rest ----

bool StatementParser::DropTable(DropTableStatement* out) {
  return IfExists(&out->if_exists) && TableName(&out->table);
}

bool StatementParser::View(ViewStatement::Kind kind, ViewStatement* out) {
  out->kind = kind;
  const bool creates = kind == ViewStatement::Kind::kCreate;
  if (!Expect(Keyword::kView) ||
      !(creates ? IfNotExists(&out->conditional) : IfExists(&out->conditional)) ||
      !TableName(&out->view.table))
    return false;
  if (!creates) return kind == ViewStatement::Kind::kDrop || KeyspaceOptions(&out->view.options);
  SelectStatement& select = out->select;
  select.position = position();
  if (!Expect(Keyword::kAs) || !Expect(Keyword::kSelect) || !SelectItems(&select.items) ||
      !Expect(Keyword::kFrom) || !TableName(&select.table) ||
      (Accept(Keyword::kWhere) && !Relations(&select.where)))
    return false;
  if (!At(Keyword::kPrimary)) return Unexpected("PRIMARY KEY");
  return PrimaryKeyClause(&out->view) && TableOptions(&out->view);
}

bool StatementParser::Truncate(TruncateStatement* out) {
  out->position = Take().position;
  if (!Accept(Keyword::kTable)) Accept(Keyword::kColumnFamily);
  return TableName(&out->table) && UsingTimeout(&out->timeout);
}

bool StatementParser::Use(UseStatement* out) {
  out->position = Take().position;
  return KeyspaceName(&out->keyspace);
}

}  // namespace tholos::cql
