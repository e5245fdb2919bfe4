#include "migrate/schema_script.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/lexer.h"
#include "cql/parser.h"
#include "cql/script.h"
#include "cql/statements/options.h"
#include "data/schema/compact.h"

namespace tholos::migrate {
namespace {

using AlterKind = cql::AlterTableStatement::Kind;

// Blanks the warning and the comment marks, so that errors still name the right line.
std::string WithoutLegacyComment(std::string text) {
  const size_t begin = text.find("/*\nWarning: Table ");
  const size_t create = text.find("\nCREATE TABLE", begin);
  const size_t end = text.find("\n*/", create);
  if (end == std::string::npos) return text;
  for (size_t i = begin; i < create; ++i)
    if (text[i] != '\n') text[i] = ' ';
  return text.erase(end + 1, 2);
}

// The word after CREATE, or kNone.
cql::Keyword WhatIsCreated(std::string_view statement) {
  cql::Lexer lexer(statement);
  if (lexer.Next().keyword != cql::Keyword::kCreate) return cql::Keyword::kNone;
  const cql::Keyword what = lexer.Next().keyword;
  return what == cql::Keyword::kCustom ? cql::Keyword::kIndex : what;
}

// The first qualified name of a statement is that of its table, view or type.
struct StatementSubject {
  TableName name;
  std::string index;
};

StatementSubject SubjectOf(std::string_view statement) {
  StatementSubject subject;
  cql::Lexer lexer(statement);
  const auto name_of = [](const cql::Token& token) {
    return cql::IsName(token) ? cql::NameOf(token) : "";
  };
  for (cql::Token last, token = lexer.Next(); token.kind != cql::TokenKind::kEnd;
       last = std::exchange(token, lexer.Next())) {
    if (token.keyword == cql::Keyword::kOn) subject.index = name_of(last);
    if (token.kind != cql::TokenKind::kDot) continue;
    subject.name = {name_of(last), name_of(lexer.Next())};
    break;
  }
  return subject;
}

// Cassandra writes one column on each line, but can omit the comma after a dropped one. Masks are taken out.
std::string WithColumnsMended(std::string_view statement, SchemaScript* script) {
  using Kind = cql::TokenKind;
  std::vector<cql::Token> tokens;
  for (cql::Lexer lexer(statement); tokens.empty() || tokens.back().kind != Kind::kEnd;)
    tokens.push_back(lexer.Next());
  std::string text;
  int depth = 0;
  int mask_depth = -1;
  for (size_t i = 0; i + 1 < tokens.size(); ++i) {
    const cql::Token& token = tokens[i];
    const bool begins_line = i > 0 && token.position.line > tokens[i - 1].position.line;
    const bool ends_column = begins_line || token.kind == Kind::kComma ||
                             token.kind == Kind::kRightParen ||
                             token.keyword == cql::Keyword::kPrimary;
    if (depth == mask_depth && ends_column) mask_depth = -1;
    if (token.keyword == cql::Keyword::kMasked && tokens[i + 1].keyword == cql::Keyword::kWith) {
      mask_depth = depth;
      script->has_masks = true;
      script->ignored.push_back(base::StrCat("the mask on line ", token.position.line,
                                             " of its definition, so all readers see that column"));
    }
    const bool lacks_comma = depth == 1 && begins_line && token.kind != Kind::kRightParen &&
                             tokens[i - 1].kind != Kind::kComma &&
                             tokens[i - 1].kind != Kind::kLeftParen;
    if (token.kind == Kind::kLeftParen) ++depth;
    if (token.kind == Kind::kRightParen) --depth;
    if (mask_depth < 0) base::StrAppend(&text, lacks_comma ? ", " : " ", token.text);
  }
  return text;
}

void AddScriptStatement(const cql::Statement& statement, SchemaScript* script, size_t* tables) {
  const auto* alter = std::get_if<cql::AlterTableStatement>(&statement);
  if (const auto* type = std::get_if<cql::CreateTypeStatement>(&statement)) {
    script->types.push_back(*type);
  } else if (const auto* table = std::get_if<cql::CreateTableStatement>(&statement)) {
    script->table = *table;
    // DROP COMPACT STORAGE uncovers this column in a table of only keys. Its cells stand for their rows.
    std::erase_if(script->table.columns, [](const cql::ColumnDefinition& column) {
      return (column.type.name == "empty" && !column.type.quoted && column.type.keyspace.empty()) ||
             (column.type.custom && column.type.name.ends_with("EmptyType"));
    });
    ++*tables;
  } else if (const auto* index = std::get_if<cql::CreateIndexStatement>(&statement)) {
    script->indexes.push_back(*index);
  } else if (alter != nullptr &&
             (alter->kind == AlterKind::kAdd || alter->kind == AlterKind::kDrop)) {
    script->alterations.push_back(*alter);
  } else {
    script->ignored.emplace_back("a statement that defines no type, column or index");
  }
}

absl::StatusOr<data::ColumnSchema> ColumnOfDefinition(const cql::ColumnDefinition& definition,
                                                      const data::UserTypeResolver& types) {
  THOLOS_ASSIGN_OR_RETURN(const data::DataType type,
                          data::ParseType(cql::ToCql(definition.type), types));
  return data::ColumnSchema{
      .name = definition.name.name,
      .type = type,
      .kind = definition.is_static ? data::ColumnKind::kStatic : data::ColumnKind::kRegular};
}

using ColumnsByName = std::map<std::string, data::ColumnSchema>;

absl::Status MoveKeyColumns(const cql::CreateTableStatement& create, data::ColumnKind kind,
                            ColumnsByName* others, data::TableSchema* table) {
  const cql::PrimaryKey& key = create.primary_key;
  for (const cql::Identifier& name :
       kind == data::ColumnKind::kClustering ? key.clustering : key.partition) {
    auto found = others->extract(name.name);
    if (found.empty()) return absl::InvalidArgumentError("unknown key column " + name.name);
    data::ColumnSchema& column = table->columns.emplace_back(std::move(found.mapped()));
    column.kind = kind;
    for (const cql::Ordering& ordering : create.clustering_order)
      if (ordering.column.name == name.name) column.descending = ordering.descending;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<SchemaScript> ParseSchemaScript(std::string_view text) {
  const std::string plain = WithoutLegacyComment(std::string(text));
  cql::Script split = cql::SplitScript(plain);
  if (!split.tail.text.empty()) split.statements.push_back(split.tail);
  SchemaScript script;
  size_t tables = 0;
  bool ends_with_drop = false;
  for (const cql::ScriptStatement& each : split.statements) {
    auto parsed = cql::Parse(each.text, {.start = each.start});
    const cql::Keyword created = WhatIsCreated(each.text);
    if (!parsed.ok()) {
      if (auto mended = cql::Parse(WithColumnsMended(each.text, &script)); mended.ok())
        parsed = std::move(mended);
    }
    // A statement that is cut off may have been followed by others.
    const bool is_whole = split.tail.text.empty() || &each != &split.statements.back();
    // Some releases do not quote the names of fields. The SSTables have the type too (missing_types.h).
    if (!parsed.ok() && created == cql::Keyword::kType && is_whole) continue;
    if (parsed.ok()) {
      AddScriptStatement(parsed->statement, &script, &tables);
      const auto* alter = std::get_if<cql::AlterTableStatement>(&parsed->statement);
      ends_with_drop = alter != nullptr && alter->kind == AlterKind::kDrop;
    } else if (created == cql::Keyword::kIndex && is_whole) {
      script.ignored.push_back(base::StrCat("an index: ", parsed.status().message()));
    } else if (absl::IsUnimplemented(parsed.status()) && tables > 0) {
      script.ignored.emplace_back(parsed.status().message());
    } else {
      return absl::InvalidArgumentError(parsed.status().message());
    }
  }
  // The digits of the timestamp may be cut off, and then the dropped values would come back.
  if (!split.tail.text.empty() && ends_with_drop)
    return absl::InvalidArgumentError("its last ALTER TABLE ... DROP has no semicolon");
  if (tables != 1 || script.name().keyspace.empty())
    return absl::InvalidArgumentError("it must have exactly one CREATE TABLE KEYSPACE.TABLE");
  return script;
}

std::map<TableName, std::string> SplitClusterSchema(std::string_view text) {
  std::map<std::string, std::string> types;  // by keyspace
  std::map<TableName, std::string> scripts;
  std::map<TableName, std::string> indexes;
  const cql::Script split = cql::SplitScript(text);
  for (const cql::ScriptStatement& each : split.statements) {
    const auto [name, index] = SubjectOf(each.text);
    const std::string statement =
        base::StrCat(each.text, each.text.ends_with(';') ? "\n" : "\n;\n");
    const cql::Keyword created = WhatIsCreated(each.text);
    const bool alters = cql::Lexer(each.text).Next().keyword == cql::Keyword::kAlter;
    if (created == cql::Keyword::kType) types[name.keyspace] += statement;
    if (created == cql::Keyword::kTable || created == cql::Keyword::kMaterialized)
      scripts[name] = statement;
    if ((alters || created == cql::Keyword::kIndex) && scripts.contains(name))
      scripts[name] += statement;
    if (created == cql::Keyword::kIndex) indexes[{name.keyspace, index + "_index"}] = statement;
  }
  for (auto& [name, script] : scripts) script.insert(0, types[name.keyspace]);
  scripts.merge(indexes);
  return scripts;
}

bool DefinesOnlyViewOrIndex(std::string_view text) {
  bool found = false;
  const cql::Script split = cql::SplitScript(text);
  for (const cql::ScriptStatement& each : split.statements) {
    const cql::Keyword created = WhatIsCreated(each.text);
    if (created == cql::Keyword::kTable) return false;
    found = found || created == cql::Keyword::kMaterialized || created == cql::Keyword::kIndex;
    if (!found && created != cql::Keyword::kType) return false;
  }
  return found && text.find("CREATE TABLE") == std::string_view::npos;
}

void AddDropTimes(const SchemaScript& script, DropTimes* dropped) {
  for (const cql::AlterTableStatement& alter : script.alterations) {
    const auto* literal =
        alter.timestamp.has_value() ? std::get_if<cql::Literal>(&alter.timestamp->value) : nullptr;
    data::Timestamp time = 0;
    if (literal == nullptr || !absl::SimpleAtoi(literal->text, &time)) continue;
    for (const cql::Identifier& column : alter.names) {
      data::Timestamp& known = dropped->try_emplace(column.name, time).first->second;
      known = std::max(known, time);
    }
  }
}

SchemaScript AdaptedScript(SchemaScript script, const TableName& name) {
  cql::CreateTableStatement& create = script.table;
  const bool renamed = create.table.name != name.table;
  create.if_not_exists = true;
  create.table.keyspace = name.keyspace;
  create.table.name = name.table;
  // Cassandra names the hidden clustering column of a compact table here.
  if (create.primary_key.clustering.empty()) create.clustering_order.clear();
  std::erase_if(create.options, [&script](const cql::Option& option) {
    data::TableSchema trial;
    const absl::Status taken = cql::ApplyTableOption(option, &trial);
    if (!taken.ok())
      script.ignored.push_back(base::StrCat("option ", option.name, ": ", taken.message()));
    return !taken.ok() || option.name == "id";
  });
  for (cql::CreateTypeStatement& type : script.types) {
    type.if_not_exists = true;
    type.type.keyspace = name.keyspace;
  }
  for (cql::AlterTableStatement& alter : script.alterations) alter.table = create.table;
  for (cql::CreateIndexStatement& index : script.indexes) {
    index.table = create.table;
    if (renamed) index.name.reset();
  }
  return script;
}

absl::StatusOr<data::TableSchema> TableOfScript(const SchemaScript& script,
                                                const data::UserTypeResolver& types) {
  const cql::CreateTableStatement& create = script.table;
  data::TableSchema table{.keyspace = create.table.keyspace, .name = create.table.name};
  for (const cql::Option& option : create.options)
    if (option.name == "id") THOLOS_RETURN_IF_ERROR(cql::ApplyTableOption(option, &table));
  data::SetCompact(create.compact_storage, &table);
  ColumnsByName others;
  for (const cql::ColumnDefinition& definition : create.columns) {
    THOLOS_ASSIGN_OR_RETURN(others[definition.name.name], ColumnOfDefinition(definition, types));
  }
  THOLOS_RETURN_IF_ERROR(MoveKeyColumns(create, data::ColumnKind::kPartitionKey, &others, &table));
  THOLOS_RETURN_IF_ERROR(MoveKeyColumns(create, data::ColumnKind::kClustering, &others, &table));
  for (auto& [name, column] : others) column.id = table.next_column_id++;
  for (const cql::AlterTableStatement& alter : script.alterations) {
    for (const cql::Identifier& dropped : alter.names) others.erase(dropped.name);
    for (const cql::ColumnDefinition& added : alter.columns) {
      THOLOS_ASSIGN_OR_RETURN(others[added.name.name], ColumnOfDefinition(added, types));
      others[added.name.name].id = table.next_column_id++;
    }
  }
  for (auto& [name, column] : others) table.columns.push_back(std::move(column));
  return table;
}

}  // namespace tholos::migrate
