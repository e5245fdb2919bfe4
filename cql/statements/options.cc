#include "cql/statements/options.h"

#include <algorithm>
#include <charconv>
#include <limits>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/analysis/context.h"
#include "cql/statements/dialects.h"
#include "cql/text.h"
#include "data/schema/option_checks.h"

namespace tholos::cql {
namespace {

absl::Status Expected(const Option& option, std::string_view what) {
  return ErrorOfAt(
      option.value.position(),
      base::SyntaxError(base::StrCat("expected ", what, " for option '", Abbreviate(option.name),
                                     "', found ", Abbreviate(ToCql(option.value)))));
}

const Literal* LiteralOf(const Option& option) { return std::get_if<Literal>(&option.value.value); }

// Only a table that is being defined can be given an id.
absl::Status TakeId(const Option& option, data::TableSchema* table) {
  if (!table->id.IsNil()) {
    return ErrorOfAt(option.position, base::ConfigError("Cannot alter table id."));
  }
  const Literal* literal = LiteralOf(option);
  const auto id = base::Uuid::Parse(literal == nullptr ? "" : literal->text);
  if (!id.ok() || id->IsNil()) {
    return ErrorOfAt(option.value.position(), base::ConfigError("Invalid table id"));
  }
  table->id = *id;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<bool> BooleanOption(const Option& option) {
  const Literal* literal = LiteralOf(option);
  const std::string word = literal == nullptr ? "" : absl::AsciiStrToLower(literal->text);
  if (word == "true" || word == "yes" || word == "1") return true;
  if (word == "false" || word == "no" || word == "0") return false;
  return Expected(option, "true or false");
}

absl::StatusOr<std::string> StringOption(const Option& option) {
  const Literal* literal = LiteralOf(option);
  if (literal != nullptr && literal->kind == Literal::Kind::kString) return literal->text;
  return Expected(option, "a string");
}

absl::StatusOr<std::map<std::string, std::string>> MapOption(const Option& option) {
  const auto* map = std::get_if<MapLiteral>(&option.value.value);
  if (map == nullptr) return Expected(option, "a map");
  std::map<std::string, std::string> result;
  for (const MapEntry& entry : map->entries) {
    const auto& key = std::get<Literal>(entry.key.value);
    if (!std::holds_alternative<Literal>(entry.value.value))
      return Expected(option, "a map of literals");
    const auto& value = std::get<Literal>(entry.value.value);
    const std::string prefix = value.kind == Literal::Kind::kBlob ? "0x" : "";
    if (!result.emplace(key.text, prefix + value.text).second) {
      return ErrorAt(key.position, "'", Abbreviate(key.text), "' is given twice");
    }
  }
  return result;
}

absl::Status ApplyTableOption(const Option& given, data::TableSchema* table) {
  std::vector<std::string> ignored;
  THOLOS_ASSIGN_OR_RETURN(const auto translated,
                          TranslateOption(OptionOwner::kTable, given, &ignored));
  if (!translated) return absl::OkStatus();
  const Option& option = *translated;
  if (option.name == "id") return TakeId(option, table);
  data::OptionValue value;
  if (const auto* set = std::get_if<SetLiteral>(&option.value.value);
      std::holds_alternative<MapLiteral>(option.value.value) ||
      (set != nullptr && set->elements.empty())) {
    data::OptionMap map;
    if (set == nullptr) {
      THOLOS_ASSIGN_OR_RETURN(map, MapOption(option));
    }
    value = std::move(map);
  } else if (const Literal* literal = LiteralOf(option); literal != nullptr) {
    value = literal->kind == Literal::Kind::kBlob ? "0x" + literal->text : literal->text;
  } else {
    return Expected(option, "a literal or a map");
  }
  const absl::Status status = data::SetTableOption(option.name, value, table);
  return status.ok() ? status : ErrorOfAt(option.position, status);
}

std::vector<std::string> OptionWarnings(const std::vector<Option>& options,
                                        const data::TableSchema& table) {
  std::vector<std::string> idle;
  for (const Option& option : options) {
    if (!TranslateOption(OptionOwner::kTable, option, &idle).value_or(std::nullopt)) continue;
    for (std::string& name : data::OptionsWithoutEffect(option.name, table))
      idle.push_back(std::move(name));
  }
  return IgnoredOptionsWarning(table.QualifiedName(), idle);
}

std::vector<std::string> IgnoredOptionsWarning(std::string_view owner,
                                               const std::vector<std::string>& names) {
  if (names.empty()) return {};
  return {base::StrCat(
      owner, ": these options do nothing here: ", Abbreviate(absl::StrJoin(names, ", "), 2000))};
}

absl::Status ErrorOfAt(Position position, const absl::Status& status) {
  const std::string message = base::StrCat(ToString(position), " ", base::ToStd(status.message()));
  const auto error = base::GetRequestError(status);
  return error.has_value() ? base::MakeRequestError(*error, message)
                           : base::InvalidRequest(message);
}

}  // namespace tholos::cql
