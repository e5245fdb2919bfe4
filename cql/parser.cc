#include "cql/parser.h"

#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "base/strings.h"
#include "cql/statement_parser.h"
#include "cql/text.h"

namespace tholos::cql {

namespace {

absl::Status CheckLength(std::string_view text, const ParseOptions& options) {
  if (text.size() <= options.statement_bytes_max) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrFormat("%s the statement has %d bytes, the limit is %d", ToString(options.start),
                      text.size(), options.statement_bytes_max));
}

}  // namespace

absl::StatusOr<size_t> CountTokens(std::string_view text, const ParseOptions& options) {
  if (absl::Status length = CheckLength(text, options); !length.ok()) return length;
  TokenCursor cursor(text, options.start, options.tokens_max);
  while (!cursor.At(TokenKind::kEnd) && !cursor.At(TokenKind::kInvalid)) cursor.Take();
  if (!cursor.status().ok()) return cursor.status();
  return cursor.tokens();
}

absl::StatusOr<ParsedStatement> Parse(std::string_view text, const ParseOptions& options) {
  if (absl::Status length = CheckLength(text, options); !length.ok()) return length;
  StatementParser parser(text, options);
  ParsedStatement parsed;
  if (!parser.ParseAll(&parsed)) return parser.status();
  return parsed;
}

bool StatementParser::ParseAll(ParsedStatement* out) {
  if (!AnyStatement(&out->statement)) return false;
  while (At(TokenKind::kSemicolon)) Take();
  if (!At(TokenKind::kEnd)) return Unexpected("end of statement");
  out->markers = std::move(markers_);
  out->fingerprint = fingerprint();
  out->tokens = tokens();
  return true;
}

bool StatementParser::AnyStatement(Statement* out) {
  if (AtServiceLevelStatement()) return ServiceLevel(&out->emplace<ServiceLevelStatement>());
  switch (Peek().keyword) {
    case Keyword::kSelect:
      return Select(&out->emplace<SelectStatement>());
    case Keyword::kInsert:
      return Insert(&out->emplace<InsertStatement>());
    case Keyword::kUpdate:
      return Update(&out->emplace<UpdateStatement>());
    case Keyword::kDelete:
      return Delete(&out->emplace<DeleteStatement>());
    case Keyword::kBegin:
      if (At(Keyword::kTransaction, 1)) return Transaction(&out->emplace<TransactionStatement>());
      return Batch(&out->emplace<BatchStatement>());
    case Keyword::kUse:
      return Use(&out->emplace<UseStatement>());
    case Keyword::kCreate:
      return Create(out);
    case Keyword::kDrop:
      return Drop(out);
    case Keyword::kTruncate:
      return Truncate(&out->emplace<TruncateStatement>());
    case Keyword::kDescribe:
    case Keyword::kDesc:
      return Describe(&out->emplace<DescribeStatement>());
    case Keyword::kAlter:
      return Alter(out);
    case Keyword::kGrant:
    case Keyword::kRevoke:
      return Grant(out);
    case Keyword::kList:
      return List(out);
    default:
      if (AtWord("cancel")) return Cancel(&out->emplace<CancelStatement>());
      return UnsupportedPhrase("", position()) && Unexpected("a statement");
  }
}

namespace {

template <typename T>
T* Start(Position start, Statement* out) {
  T& statement = out->emplace<T>();
  statement.position = start;
  return &statement;
}

}  // namespace

bool StatementParser::Create(Statement* out) {
  const Position start = Take().position;
  if (Accept(Keyword::kKeyspace) || Accept(Keyword::kSchema)) {
    return CreateKeyspace(Start<CreateKeyspaceStatement>(start, out));
  }
  if (Accept(Keyword::kTable) || Accept(Keyword::kColumnFamily)) {
    return CreateTable(Start<CreateTableStatement>(start, out));
  }
  if (Accept(Keyword::kType)) return CreateType(Start<CreateTypeStatement>(start, out));
  const bool custom = At(Keyword::kCustom) && At(Keyword::kIndex, 1);
  if (custom) Take();
  if (Accept(Keyword::kIndex)) {
    return CreateIndex(custom, Start<CreateIndexStatement>(start, out));
  }
  if (Accept(Keyword::kRole)) return CreateRole(false, Start<CreateRoleStatement>(start, out));
  if (Accept(Keyword::kUser)) return CreateRole(true, Start<CreateRoleStatement>(start, out));
  if (Accept(Keyword::kMaterialized))
    return View(ViewStatement::Kind::kCreate, Start<ViewStatement>(start, out));
  return UnsupportedObject("CREATE ", start);
}

bool StatementParser::Alter(Statement* out) {
  const Position start = Take().position;
  if (Accept(Keyword::kKeyspace) || Accept(Keyword::kSchema)) {
    return AlterKeyspace(Start<AlterKeyspaceStatement>(start, out));
  }
  if (Accept(Keyword::kTable) || Accept(Keyword::kColumnFamily)) {
    return AlterTable(Start<AlterTableStatement>(start, out));
  }
  if (Accept(Keyword::kType)) return AlterType(Start<AlterTypeStatement>(start, out));
  if (Accept(Keyword::kRole)) return AlterRole(false, Start<AlterRoleStatement>(start, out));
  if (Accept(Keyword::kUser)) return AlterRole(true, Start<AlterRoleStatement>(start, out));
  if (Accept(Keyword::kMaterialized))
    return View(ViewStatement::Kind::kAlter, Start<ViewStatement>(start, out));
  return UnsupportedObject("ALTER ", start);
}

bool StatementParser::Drop(Statement* out) {
  const Position start = Take().position;
  if (Accept(Keyword::kKeyspace) || Accept(Keyword::kSchema)) {
    return DropKeyspace(Start<DropKeyspaceStatement>(start, out));
  }
  if (Accept(Keyword::kTable) || Accept(Keyword::kColumnFamily)) {
    return DropTable(Start<DropTableStatement>(start, out));
  }
  if (Accept(Keyword::kType)) return DropType(Start<DropTypeStatement>(start, out));
  if (Accept(Keyword::kIndex)) return DropIndex(Start<DropIndexStatement>(start, out));
  if (Accept(Keyword::kRole)) return DropRole(false, Start<DropRoleStatement>(start, out));
  if (Accept(Keyword::kUser)) return DropRole(true, Start<DropRoleStatement>(start, out));
  if (Accept(Keyword::kMaterialized))
    return View(ViewStatement::Kind::kDrop, Start<ViewStatement>(start, out));
  if (At(Keyword::kFunction) || At(Keyword::kAggregate) || At(Keyword::kTrigger))
    return DropRoutine(Start<DropRoutineStatement>(start, out));
  return UnsupportedObject("DROP ", start);
}

bool StatementParser::UnsupportedObject(std::string_view verb, Position start) {
  constexpr std::string_view kGroupByAdvice =
      ". To count or sum by a column, use GROUP BY: SELECT c, count(*), sum(v) FROM t GROUP BY c "
      "ALLOW FILTERING";
  if (At(Keyword::kOr) && At(Keyword::kReplace, 1)) {
    const std::string_view what = At(Keyword::kAggregate, 2) ? "AGGREGATE" : "FUNCTION";
    return Unsupported(start, Concat({verb, "OR REPLACE ", what}), kGroupByAdvice);
  }
  switch (Peek().keyword) {
    case Keyword::kAggregate:
    case Keyword::kFunction:
      return Unsupported(start, Concat({verb, Spelling(Peek().keyword)}), kGroupByAdvice);
    case Keyword::kIdentity:
    case Keyword::kTrigger:
      return Unsupported(start, Concat({verb, Spelling(Peek().keyword)}));
    default:
      return UnsupportedPhrase(verb, start) && Unexpected();
  }
}

// Fails by name at a statement or clause of Cassandra 6, ScyllaDB, DSE or Amazon Keyspaces.
bool StatementParser::UnsupportedPhrase(std::string_view verb, Position start) {
  constexpr std::pair<std::string_view, std::string_view> kPhrases[] = {
      {"add", "identity"},   {"comment", "on"},     {"edge", "label"},    {"prune", "materialized"},
      {"rebuild", "search"}, {"reload", "search"},  {"restore", "table"}, {"restrict", "rows"},
      {"search", "index"},   {"security", "label"}, {"vertex", "label"}};
  for (const auto& [first, second] : kPhrases) {
    if (AtWord(first) && AtWord(second, 1))
      return Unsupported(start, absl::AsciiStrToUpper(Concat({verb, first, " ", second})));
  }
  return true;
}

bool StatementParser::SkipWord(std::string_view word) {
  if (!AtWord(word)) return false;
  Take();
  return true;
}

bool StatementParser::Level::ok() const {
  const int depth_max = parser_->options_.nesting_depth_max;
  if (parser_->depth_ <= depth_max) return true;
  return parser_->Exceeded(parser_->position(),
                           absl::StrFormat("nesting is deeper than %d levels", depth_max));
}

}  // namespace tholos::cql
