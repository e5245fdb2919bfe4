// The rows of JSON lines: one object per line, whose keys name the columns. SELECT JSON, dsbulk, Spark and
// jq -c write them. Values go through the same parsers as CSV fields, so both accept the same forms.
#include <algorithm>
#include <iostream>
#include <optional>
#include <utility>
#include <variant>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "cli/load/reading_notes.h"
#include "cli/load/row_source.h"
#include "cli/load/value_survey.h"
#include "cql/json/json.h"
#include "cql/json/json_codec.h"
#include "data/types/quote_name.h"
#include "data/types/shown.h"

namespace tholos::cli {
namespace {

// Blobs are the only values that need a survey, and these many lines show how they are written.
constexpr uint64_t kJsonLinesSurveyed = 10'000;

std::string JsonText(const cql::JsonValue& json) {
  struct Writer {
    std::string operator()(cql::JsonNull) const { return "null"; }
    std::string operator()(bool value) const { return value ? "true" : "false"; }
    std::string operator()(const cql::JsonNumber& number) const { return number.text; }
    std::string operator()(const std::string& text) const { return cql::QuoteJson(text); }
    std::string operator()(const cql::JsonArray& array) const {
      std::string out;
      for (const cql::JsonValue& element : array) {
        absl::StrAppend(&out, out.empty() ? "" : ",", JsonText(element));
      }
      return absl::StrCat("[", out, "]");
    }
    std::string operator()(const cql::JsonObject& object) const {
      std::string out;
      for (const auto& [name, value] : object) {
        absl::StrAppend(&out, out.empty() ? "" : ",", cql::QuoteJson(name), ":", JsonText(value));
      }
      return absl::StrCat("{", out, "}");
    }
  };
  return std::visit(Writer(), json.value);
}

// The text that a CSV field would have for the value.
std::string FieldText(const cql::JsonValue& json) {
  const auto* text = std::get_if<std::string>(&json.value);
  return text != nullptr ? *text : JsonText(json);
}

class JsonRows final : public RowSource {
 public:
  JsonRows(std::unique_ptr<RecordInput> input, const LoadOptions& options)
      : RowSource(std::move(input)), options_(options) {}

  absl::Status Start(const std::vector<ColumnOfTable>& table) {
    look_.columns = options_.columns;
    if (look_.columns.empty()) {
      for (const ColumnOfTable& column : table) look_.columns.push_back(column.name);
    }
    std::erase_if(look_.columns, [this](const std::string& name) { return IsSkipped(name); });
    for (size_t i = 0; i < look_.columns.size(); ++i) indexes_[look_.columns[i]] = i;
    types_ = TypesOfColumns(look_.columns, table);
    for (const ColumnOfTable& column : table)
      if (column.is_key) keys_.push_back(column.name);
    // Without delimiter and quote, which JSON cannot contain as zero bytes, each record is one line.
    lines_ = {.delimiter = '\0',
              .quote = '\0',
              .returns_end_lines = input_->sample().find('\n') == std::string::npos &&
                                   input_->sample().find('\r') != std::string::npos};
    THOLOS_RETURN_IF_ERROR(input_->Survey(
        [this](std::istream& in, const std::string& encoding) { return Survey(in, encoding); }));
    std::cerr << NoteOnBlobs(options_.values, formats_);
    FitToColumns(look_.columns, table, notes_.guesses(), &formats_);
    input_->reader().set_format(lines_);
    return absl::OkStatus();
  }

  absl::StatusOr<bool> Next() override {
    while (true) {
      absl::StatusOr<bool> more = input_->reader().Next(&record_);
      if (absl::IsDataLoss(more.status()) || (more.ok() && !*more)) return more;
      const bool is_blank = reader().raw().find_first_not_of(" \t") == std::string_view::npos;
      if (reader().position() > options_.skip_rows && !is_blank) return more;
    }
  }

  absl::StatusOr<std::vector<data::Value>> Values() const override {
    const std::string wrong = ExplainBytes(reader().raw());
    if (!wrong.empty()) return absl::InvalidArgumentError(wrong);
    THOLOS_ASSIGN_OR_RETURN(const cql::JsonObject object, ParseObject(reader().raw()));
    std::vector<data::Value> values(types_.size());
    missing_.assign(types_.size(), true);
    for (const auto& [name, json] : object) {
      const std::optional<size_t> index = FindColumn(name);
      if (!index.has_value() && IsSkipped(name)) continue;
      if (!index.has_value()) {
        return absl::InvalidArgumentError(absl::StrCat(
            "the JSON key ", data::Shown(name), " names no column; ", AdviceOnUnknown(object)));
      }
      if (!missing_[*index])
        return absl::InvalidArgumentError("two keys name the column " + look_.columns[*index]);
      absl::StatusOr<data::Value> value = ValueOf(*index, json);
      if (!value.ok()) {
        notes_.Discard();
        return absl::InvalidArgumentError(
            absl::StrCat("column ", look_.columns[*index], ": ", value.status().message()));
      }
      if (notes_.has_new()) notes_.Print(reader().line(), look_.columns[*index], FieldText(json));
      values[*index] = *std::move(value);
      missing_[*index] = false;
    }
    return values;
  }

  bool IsMissing(size_t field) const override { return missing_[field]; }

 private:
  // Outside floating-point columns, NaN probably stands for a missing value, and must not become a text.
  absl::Status CheckNumberWords(std::string_view line, const cql::JsonValue& quoted) const {
    const cql::JsonValue nulls =
        cql::ParseJson(WithoutBareNumberWords(line, /*as_null=*/true)).value_or(cql::JsonValue());
    const auto* with = std::get_if<cql::JsonObject>(&quoted.value);
    const auto* without = std::get_if<cql::JsonObject>(&nulls.value);
    if (with == nullptr || without == nullptr)
      return absl::InvalidArgumentError("expected a JSON object");
    for (size_t i = 0; i < std::min(with->size(), without->size()); ++i) {
      const std::optional<size_t> index = FindColumn((*with)[i].name);
      if (!index.has_value() || (*with)[i] == (*without)[i] ||
          types_[*index].References(data::TypeId::kDouble) ||
          types_[*index].References(data::TypeId::kFloat))
        continue;
      return absl::InvalidArgumentError(absl::StrCat(
          "column ", look_.columns[*index],
          ": NaN is only for float and double, as is Infinity; write null for a missing value"));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<cql::JsonObject> ParseObject(std::string_view line) const {
    absl::StatusOr<cql::JsonValue> json = cql::ParseJson(line);
    if (!json.ok()) {
      if (auto quoted = cql::ParseJson(WithoutBareNumberWords(line, /*as_null=*/false));
          quoted.ok()) {
        THOLOS_RETURN_IF_ERROR(CheckNumberWords(line, *quoted));
        json = std::move(quoted);
      }
    }
    if (!json.ok()) {
      return absl::InvalidArgumentError(absl::StrCat("invalid JSON: ", json.status().message()));
    }
    auto* object = std::get_if<cql::JsonObject>(&json->value);
    if (object == nullptr) return absl::InvalidArgumentError("expected a JSON object");
    return std::move(*object);
  }

  // Reads to the end in any case, to find truncated or damaged data.
  absl::Status Survey(std::istream& in, const std::string& encoding) {
    THOLOS_ASSIGN_OR_RETURN(const auto source, TextSource::Open(in, encoding));
    CsvReader lines(*source, lines_);
    ValueSurvey survey(types_.size());
    while (!lines.signs().overlong_line) {
      if (options_.interrupted()) return absl::CancelledError("interrupted");
      const absl::StatusOr<bool> more = lines.Next(&record_);
      if (absl::IsDataLoss(more.status())) return more.status();
      if (more.ok() && !*more) break;
      if (more.ok() && lines.position() <= kJsonLinesSurveyed) AddBlobs(lines.raw(), &survey);
    }
    formats_ = survey.Formats(options_.values);
    return absl::OkStatus();
  }

  void AddBlobs(std::string_view line, ValueSurvey* survey) const {
    for (const auto& [name, json] : ParseObject(line).value_or(cql::JsonObject())) {
      const std::optional<size_t> index = FindColumn(name);
      if (index.has_value() && !json.is_null() && types_[*index].References(data::TypeId::kBlob)) {
        survey->Add(*index, types_[*index], FieldText(json));
      }
    }
  }

  // While the object lacks a key column, the unknown name may be meant for it.
  std::string AdviceOnUnknown(const cql::JsonObject& object) const {
    for (const std::string& key : keys_) {
      if (std::ranges::none_of(object, [&](const auto& member) {
            return FindColumn(member.name) == FindColumn(key);
          }))
        return absl::StrCat("the object lacks the key column ", key);
    }
    // A later SKIPCOLS replaces an earlier one.
    std::vector<std::string> skipped = options_.skip_columns;
    for (const auto& [name, json] : object)
      if (!FindColumn(name).has_value() && !IsSkipped(name)) skipped.push_back(name);
    return absl::StrCat("SKIPCOLS = ", data::QuoteString(absl::StrJoin(skipped, ", ")),
                        " leaves it out");
  }

  bool IsSkipped(const std::string& name) const {
    return std::ranges::any_of(options_.skip_columns, [&](const std::string& skipped) {
      return absl::EqualsIgnoreCase(skipped, name);
    });
  }

  // A key names a column exactly, as SELECT JSON writes it, or in another letter case.
  std::optional<size_t> FindColumn(const std::string& key) const {
    auto found = indexes_.find(key);
    if (found == indexes_.end()) found = indexes_.find(cql::NameOfJson(key));
    if (found != indexes_.end()) return found->second;
    for (size_t i = 0; i < look_.columns.size(); ++i) {
      if (absl::EqualsIgnoreCase(look_.columns[i], key)) return i;
    }
    return std::nullopt;
  }

  absl::StatusOr<data::Value> ValueOf(size_t index, const cql::JsonValue& json) const {
    const auto* text = std::get_if<std::string>(&json.value);
    // The empty string is the empty value, as in INSERT JSON.
    const bool is_empty = text != nullptr && text->empty();
    if (json.is_null() || (is_empty && types_[index].id() != data::TypeId::kBlob)) {
      return cql::FromJson(types_[index], json);
    }
    // JSON's own numbers and booleans do not depend on the options.
    const ValueFormat plain{.datetime = formats_[index].datetime,
                            .numbers = {.given = true},
                            .blobs = formats_[index].blobs,
                            .cuts_timestamps = formats_[index].cuts_timestamps,
                            .is_key = formats_[index].is_key,
                            .notes = formats_[index].notes};
    THOLOS_ASSIGN_OR_RETURN(
        std::string bytes,
        ValueFromText(types_[index], FieldText(json), text != nullptr ? formats_[index] : plain));
    return data::Value(std::move(bytes));
  }

  const LoadOptions& options_;
  CsvFormat lines_;
  absl::flat_hash_map<std::string, size_t> indexes_;  // of look_.columns
  std::vector<std::string> keys_;                     // the table's key columns
  std::vector<data::DataType> types_;
  std::vector<ValueFormat> formats_;
  std::vector<CsvField> record_;
  mutable std::vector<bool> missing_;  // by field
  mutable ReadingNotes notes_;
};

}  // namespace

std::string WithoutBareNumberWords(std::string_view line, bool as_null) {
  constexpr std::string_view kWords[] = {"NaN", "Infinity", "-Infinity"};
  std::string out;
  for (bool in_string = false; !line.empty();) {
    const auto* word =
        std::ranges::find_if(kWords, [&](std::string_view each) { return line.starts_with(each); });
    const bool is_bare = !in_string && word != std::end(kWords);
    const std::string_view next = is_bare ? *word : line.substr(0, line[0] == '\\' ? 2 : 1);
    in_string = in_string != (next == "\"");
    out += !is_bare ? std::string(next) : as_null ? "null" : cql::QuoteJson(next);
    line.remove_prefix(next.size());
  }
  return out;
}

absl::StatusOr<std::unique_ptr<RowSource>> OpenJsonRows(std::unique_ptr<RecordInput> input,
                                                        const LoadOptions& options,
                                                        const std::vector<ColumnOfTable>& table) {
  auto rows = std::make_unique<JsonRows>(std::move(input), options);
  THOLOS_RETURN_IF_ERROR(rows->Start(table));
  return std::unique_ptr<RowSource>(std::move(rows));
}

}  // namespace tholos::cli
