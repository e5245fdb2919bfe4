// Service levels, and CANCEL. Their words are no keywords.
#include "cql/statement_parser.h"
#include "cql/text.h"

namespace tholos::cql {

// ScyllaDB takes SERVICE_LEVEL and SERVICE LEVEL.
bool StatementParser::AtServiceLevel(size_t ahead) const {
  return AtWord("service", ahead) || AtWord("service_level", ahead) ||
         AtWord("service_levels", ahead);
}

bool StatementParser::AtServiceLevelStatement() const {
  if (At(Keyword::kCreate) || At(Keyword::kAlter) || At(Keyword::kDrop)) return AtServiceLevel(1);
  if (!At(Keyword::kList))
    return Peek().keyword == Keyword::kNone && (AtWord("attach") || AtWord("detach"));
  const size_t ahead = At(Keyword::kAll, 1) ? 2 : 1;
  return AtServiceLevel(ahead) || AtWord("attached", ahead) || AtWord("effective", ahead);
}

bool StatementParser::ServiceLevelWords(bool plural) {
  return SkipWord(plural ? "service_levels" : "service_level") ||
         ((SkipWord("service") || Unexpected("SERVICE")) &&
          (SkipWord(plural ? "levels" : "level") || Unexpected(plural ? "LEVELS" : "LEVEL")));
}

bool StatementParser::ServiceLevelName(Identifier* out) {
  if (AtName() || !AtRoleName()) return Name("a service level name", out);
  out->position = position();
  out->name = StringOf(Take());
  return !out->name.empty() ||
         Contradicts(out->position, "The name of a service level can't be empty");
}

bool StatementParser::ServiceLevel(ServiceLevelStatement* out) {
  using enum ServiceLevelStatement::Kind;
  out->position = position();
  const std::string verb = NameOf(Take());
  if (verb == "list") return ListServiceLevels(out);
  if (!ServiceLevelWords(/*plural=*/false)) return false;
  if (verb == "attach") {
    out->kind = kAttach;
    return ServiceLevelName(&out->level) && Expect(Keyword::kTo) && RoleName(&out->role);
  }
  if (verb == "detach") {
    out->kind = kDetach;
    return Expect(Keyword::kFrom) && RoleName(&out->role);
  }
  if (verb == "drop") {
    out->kind = kDrop;
    return IfExists(&out->conditional) && ServiceLevelName(&out->level);
  }
  if (verb == "alter") {
    out->kind = kAlter;
    return ServiceLevelName(&out->level) && Expect(Keyword::kWith) && ServiceLevelOptions(out);
  }
  return IfNotExists(&out->conditional) && ServiceLevelName(&out->level) &&
         (!Accept(Keyword::kWith) || ServiceLevelOptions(out));
}

bool StatementParser::ListServiceLevels(ServiceLevelStatement* out) {
  using enum ServiceLevelStatement::Kind;
  const bool all = Accept(Keyword::kAll);
  out->kind = SkipWord("attached") ? kListAttached : kList;
  if (!all && out->kind == kList && SkipWord("effective")) out->kind = kListEffective;
  if (!ServiceLevelWords(all)) return false;
  if (all) return true;
  return out->kind == kList ? ServiceLevelName(&out->level)
                            : Expect(Keyword::kOf) && RoleName(&out->role);
}

bool StatementParser::ServiceLevelOptions(ServiceLevelStatement* out) {
  do {
    Identifier name;
    if (!Name("shares, timeout or workload_type", &name) || !Expect(TokenKind::kEqual))
      return false;
    const auto [option, is_new] = out->options.try_emplace(name.name);
    if (!is_new)
      return Fail(name.position,
                  Concat({"Multiple definition for property '", Abbreviate(name.name), "'"}));
    if (Accept(Keyword::kNull)) continue;
    if (!AtLiteral()) return Unexpected("a literal");
    option->second = TakeLiteral();
  } while (Accept(Keyword::kAnd));
  return true;
}

bool StatementParser::Cancel(CancelStatement* out) {
  out->position = Take().position;
  if (SkipWord("statements")) return Expect(Keyword::kOf) && RoleName(&out->role);
  return (SkipWord("statement") || Unexpected("STATEMENT or STATEMENTS")) && StringOption(&out->id);
}

}  // namespace tholos::cql
