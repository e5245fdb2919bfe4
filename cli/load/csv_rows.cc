// The rows of a CSV text.
#include <algorithm>
#include <iostream>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "cli/load/csv_survey.h"
#include "cli/load/reading_notes.h"
#include "cli/load/row_source.h"

namespace tholos::cli {
namespace {

class CsvRows final : public RowSource {
 public:
  CsvRows(std::unique_ptr<RecordInput> input, const LoadOptions& options)
      : RowSource(std::move(input)), options_(options) {
    // As in cqlsh, SKIPROWS counts from the top of the file, and HEADER adds one line to it.
    const bool adds_header =
        options.header == true && options.skip_rows < std::numeric_limits<uint64_t>::max();
    skipped_ = options.skip_rows + (adds_header ? 1 : 0);
  }

  // Detects the dialect, and leaves the reader behind the header.
  absl::Status Start(const std::vector<ColumnOfTable>& table) {
    CsvQuestion question{.format = options_.format,
                         .finds_delimiter = options_.finds_delimiter,
                         .values = options_.values,
                         .header = options_.header,
                         .table = table,
                         .columns = options_.columns,
                         .skipped = options_.skip_columns,
                         .titles = options_.skip_rows,
                         .takes_captions = options_.takes_captions};
    THOLOS_ASSIGN_OR_RETURN(look_, LookAtCsv(question, input_->sample(), input_->sample_is_all()));
    types_ = TypesOfColumns(look_.columns, table);
    THOLOS_ASSIGN_OR_RETURN(CsvSurvey survey, Survey(skipped_));
    if (survey.format.escape != question.format.escape) {
      question.format.escape = survey.format.escape;
      THOLOS_ASSIGN_OR_RETURN(look_,
                              LookAtCsv(question, input_->sample(), input_->sample_is_all()));
      types_ = TypesOfColumns(look_.columns, table);
      survey.values.resize(types_.size(), options_.values);
    }
    std::cerr << look_.notes << NoteOnBlobs(options_.values, survey.values);
    formats_ = std::move(survey.values);
    for (ValueFormat& format : formats_) format.null = look_.format.null;
    FitToColumns(look_.columns, table, notes_.guesses(), &formats_);
    UseEscapes(survey);
    awaits_backslash_ =
        !input_->is_seekable() && input_->sample_lines().find('\\') == std::string_view::npos;
    THOLOS_RETURN_IF_ERROR(SkipHeader());
    input_->reader().set_fields(look_.columns.size());
    return absl::OkStatus();
  }

  absl::StatusOr<bool> Next() override {
    while (true) {
      absl::StatusOr<bool> more = input_->reader().Next(&record_);
      if (absl::IsDataLoss(more.status()) || (more.ok() && !*more)) return more;
      if (reader().position() <= skipped_ || (more.ok() && IsEmptyRecord())) continue;
      if (!awaits_backslash_ || reader().raw().find('\\') == std::string_view::npos) return more;
      THOLOS_RETURN_IF_ERROR(SurveyFromHere());
    }
  }

  absl::StatusOr<std::vector<data::Value>> Values() const override {
    if (record_.size() != look_.columns.size()) {
      const auto is_before_delimiter = [](const CsvField& field) {
        return !field.quoted && field.text.ends_with('\\');
      };
      const bool may_escape = options_.finds_escape && record_.size() > look_.columns.size() &&
                              std::ranges::any_of(record_, is_before_delimiter);
      return absl::InvalidArgumentError(absl::StrCat(
          record_.size(), " fields, but there are ", look_.columns.size(), " columns",
          may_escape ? "; if a backslash escapes the delimiter, give ESCAPE = '\\'" : ""));
    }
    const std::string wrong = ExplainBytes(reader().raw());
    if (!wrong.empty()) return absl::InvalidArgumentError(wrong);
    std::vector<data::Value> values;
    values.reserve(record_.size());
    for (size_t i = 0; i < record_.size(); ++i) {
      if (look_.columns[i].empty()) continue;
      absl::StatusOr<data::Value> value = ValueOf(i);
      if (!value.ok()) {
        notes_.Discard();
        return absl::InvalidArgumentError(
            absl::StrCat("column ", look_.columns[i], ": ", value.status().message()));
      }
      notes_.Print(reader().line(), look_.columns[i], record_[i].text);
      values.push_back(*std::move(value));
    }
    return values;
  }

 private:
  absl::StatusOr<CsvSurvey> Survey(uint64_t records_skipped) {
    CsvSurvey survey;
    const auto run = [&](std::istream& in, const std::string& encoding) {
      THOLOS_ASSIGN_OR_RETURN(survey,
                              SurveyCsv(in, {.encoding = encoding,
                                             .format = look_.format,
                                             .finds_escape = options_.finds_escape,
                                             .finds_text_escapes = options_.finds_text_escapes,
                                             .values = options_.values,
                                             .types = types_,
                                             .records_skipped = records_skipped,
                                             .interrupted = options_.interrupted}));
      return absl::OkStatus();
    };
    THOLOS_RETURN_IF_ERROR(input_->Survey(run));
    return survey;
  }

  void UseEscapes(const CsvSurvey& survey) {
    std::cerr << survey.notes;
    look_.format.escape = survey.format.escape;
    look_.format.escape_scope = survey.format.escape_scope;
    look_.format.escapes_only_in_quotes = survey.format.escapes_only_in_quotes;
    look_.format.text_escapes = survey.format.text_escapes;
    input_->reader().set_format(look_.format);
  }

  // The first sample of a pipe said nothing about backslashes. A new one begins with the first of them.
  absl::Status SurveyFromHere() {
    awaits_backslash_ = false;
    input_->reader().Unread();
    THOLOS_RETURN_IF_ERROR(input_->Resample());
    THOLOS_ASSIGN_OR_RETURN(const CsvSurvey survey, Survey(0));
    UseEscapes(survey);
    return absl::OkStatus();
  }

  absl::Status SkipHeader() {
    if (look_.records_before_rows == 0) return absl::OkStatus();
    for (size_t i = 0; i < look_.records_before_rows; ++i) {
      const absl::Status status = input_->reader().Next(&record_).status();
      if (absl::IsDataLoss(status)) return status;
    }
    const std::string wrong = ExplainBytes(reader().raw());
    if (wrong.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat("line ", reader().line(), ": ", wrong));
  }

  // Spreadsheets write their empty lines as ";;;". No row looks like that, because a key is not null.
  bool IsEmptyRecord() const {
    return look_.format.null.empty() && std::ranges::all_of(record_, [](const CsvField& field) {
             return !field.quoted && field.is_blank();
           });
  }

  bool IsNull(size_t index) const {
    const CsvField& field = record_[index];
    const data::DataType& type = types_[index];
    const std::string& null = look_.format.null;
    // Many programs quote every field, so quotes tell null from a value only in text. They also do in
    // base64, where the empty blob has no other form, unless the whole record is quoted.
    const bool quotes_matter =
        IsText(type.id()) ||
        (type.id() == data::TypeId::kBlob && formats_[index].blobs != BlobFormat::kHex &&
         !std::ranges::all_of(record_, &CsvField::quoted));
    if (quotes_matter && field.quoted) return false;
    if (IsText(type.id())) return field.text == null;
    // Collections and user-defined types may be written as JSON, which has its own null.
    return field.is_blank() || field.text == null || (!type.is_simple() && field.text == "null");
  }

  absl::StatusOr<data::Value> ValueOf(size_t index) const {
    if (IsNull(index)) return data::Value();
    const std::string& text = record_[index].text;
    if (!IsText(types_[index].id()) && look_.format.null.empty() && IsNullWord(text)) {
      return absl::InvalidArgumentError(
          absl::StrCat("expected a value of ", std::string(types_[index].name()), "; if ", text,
                       " stands for null, give NULL = '", text, "'"));
    }
    THOLOS_ASSIGN_OR_RETURN(std::string bytes,
                            ValueFromText(types_[index], text, formats_[index], notes_.guesses()));
    notes_.AddField(record_[index], types_[index], look_.format, options_.finds_escape);
    if (types_[index].id() == data::TypeId::kTimestamp) notes_.AddTimestamp(text, formats_[index]);
    return data::Value(std::move(bytes));
  }

  const LoadOptions& options_;
  uint64_t skipped_ = 0;               // as CsvReader::position counts
  std::vector<data::DataType> types_;  // by field
  std::vector<ValueFormat> formats_;   // by field
  bool awaits_backslash_ = false;
  std::vector<CsvField> record_;
  mutable ReadingNotes notes_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<RowSource>> OpenCsvRows(std::unique_ptr<RecordInput> input,
                                                       const LoadOptions& options,
                                                       const std::vector<ColumnOfTable>& table) {
  auto rows = std::make_unique<CsvRows>(std::move(input), options);
  THOLOS_RETURN_IF_ERROR(rows->Start(table));
  return std::unique_ptr<RowSource>(std::move(rows));
}

}  // namespace tholos::cli
