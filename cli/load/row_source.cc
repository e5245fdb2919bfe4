#include "cli/load/row_source.h"

#include <algorithm>
#include <sstream>
#include <utility>
#include <variant>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cli/load/cell_times.h"
#include "cql/json/json.h"

namespace tholos::cli {
namespace {

constexpr size_t kSampleBytes = 256 << 10;
// A few lines at the top of JSON lines may be titles or malformed.
constexpr int kLinesTriedAsJson = 10;

bool IsJsonObject(absl::string_view line) {
  // An empty object can also be a line inside a quoted CSV field.
  if (!absl::StartsWith(line, "{") || !absl::StrContains(line, '"')) return false;
  const absl::StatusOr<cql::JsonValue> json =
      cql::ParseJson(WithoutBareNumberWords(base::ToStd(line), /*as_null=*/true));
  return json.ok() && std::holds_alternative<cql::JsonObject>(json->value);
}

// Whether the text begins with `punctuation`, apart from white space.
bool BeginsLike(std::string_view text, std::string_view punctuation) {
  for (const char c : punctuation) {
    text = base::ToStd(absl::StripLeadingAsciiWhitespace(base::ToAbsl(text)));
    if (!text.starts_with(c)) return false;
    text.remove_prefix(1);
  }
  return true;
}

// No CSV record with several fields is a JSON object, because it would have to quote the object.
absl::StatusOr<bool> IsJsonLines(const std::string& sample, bool may_have_titles) {
  constexpr char kAdvice[] = "this is JSON, but not one object per line; convert it with jq -c ";
  if (BeginsLike(sample, "[{\"")) {
    return absl::InvalidArgumentError(base::StrCat(kAdvice, "'.[]'"));
  }
  const bool begins_object = BeginsLike(sample, "{\"");
  if (!begins_object && !may_have_titles) return false;
  // The sample may end within the first line.
  if (begins_object && sample.size() == kSampleBytes && sample.find('\n') == sample.npos)
    return true;
  int tried = 0;
  for (const absl::string_view line :
       absl::StrSplit(sample, absl::ByAnyChar("\r\n"), absl::SkipWhitespace())) {
    const absl::string_view text = absl::StripAsciiWhitespace(line);
    if (tried == 0 && text == "{") return absl::InvalidArgumentError(base::StrCat(kAdvice, "."));
    if (IsJsonObject(text)) return true;
    if (++tried == kLinesTriedAsJson) break;
  }
  return false;
}

// Whether timestamps tell the elements of a set or a map apart, at any depth.
bool HasTimestampsInKeys(const data::DataType& type) {
  if (type.is_simple()) return false;
  const bool has_keys = type.id() == data::TypeId::kSet || type.id() == data::TypeId::kMap;
  return (has_keys && type.arguments()[0].References(data::TypeId::kTimestamp)) ||
         std::ranges::any_of(type.arguments(), HasTimestampsInKeys);
}

}  // namespace

absl::Status RecordInput::Open() {
  THOLOS_RETURN_IF_ERROR(StartReader());
  return Resample();
}

absl::Status RecordInput::StartReader() {
  THOLOS_ASSIGN_OR_RETURN(source_, TextSource::Open(in_, encoding_));
  reader_ = std::make_unique<CsvReader>(*source_);
  return absl::OkStatus();
}

absl::Status RecordInput::Resample() {
  THOLOS_ASSIGN_OR_RETURN(sample_, reader_->Peek(kSampleBytes));
  sample_is_all_ = sample_.size() < kSampleBytes;
  return absl::OkStatus();
}

std::string_view RecordInput::sample_lines() const {
  const size_t line_end = sample_.find_last_of("\r\n");
  if (sample_is_all_ || line_end == sample_.npos) return sample_;
  return std::string_view(sample_).substr(0, line_end + 1);
}

absl::Status RecordInput::Survey(
    const std::function<absl::Status(std::istream& in, const std::string& encoding)>& survey) {
  if (!is_seekable()) {
    std::istringstream sample{std::string(sample_lines())};
    return survey(sample, "");
  }
  const auto rewind = [this] {
    in_.clear();
    in_.seekg(start_);
  };
  rewind();
  THOLOS_RETURN_IF_ERROR(survey(in_, encoding_));
  rewind();
  return StartReader();
}

absl::StatusOr<std::unique_ptr<RowSource>> RowSource::Open(
    std::istream& in, const LoadOptions& options, const std::vector<ColumnOfTable>& table) {
  auto input = std::make_unique<RecordInput>(in, options.encoding);
  THOLOS_RETURN_IF_ERROR(input->Open());
  if (options.may_be_empty && input->sample_is_all() &&
      absl::StripAsciiWhitespace(input->sample()).empty())
    return absl::OutOfRangeError("empty");
  // With another delimiter or a single column, a CSV record can be a JSON object.
  const size_t columns = options.columns.empty() ? table.size() : options.columns.size();
  const bool may_be_json = options.finds_delimiter && (columns > 1 || options.header == true);
  bool is_json = false;
  if (may_be_json) {
    THOLOS_ASSIGN_OR_RETURN(is_json, IsJsonLines(input->sample(), columns > 1));
  }
  // Without the option HEADER, only the first line can be one.
  const std::string& sample = input->sample();
  const size_t header_bytes = is_json || options.header == true ? sample.size()
                              : options.header.has_value()      ? 0
                                                                : sample.find_first_of("\r\n");
  const auto fields = WithTimeFields(table, sample.substr(0, header_bytes), is_json);
  return is_json ? OpenJsonRows(std::move(input), options, fields)
                 : OpenCsvRows(std::move(input), options, fields);
}

std::vector<data::DataType> TypesOfColumns(const std::vector<std::string>& columns,
                                           const std::vector<ColumnOfTable>& table) {
  std::vector<data::DataType> types;
  types.reserve(columns.size());
  for (const std::string& name : columns) {
    const auto found = std::ranges::find(table, name, &ColumnOfTable::name);
    types.push_back(found == table.end() ? data::DataType(data::TypeId::kText) : found->type);
  }
  return types;
}

void FitToColumns(const std::vector<std::string>& columns, const std::vector<ColumnOfTable>& table,
                  data::Guesses* notes, std::vector<ValueFormat>* formats) {
  for (size_t i = 0; i < columns.size(); ++i) {
    const auto column = std::ranges::find(table, columns[i], &ColumnOfTable::name);
    formats->at(i).is_key =
        column != table.end() && (column->is_key || HasTimestampsInKeys(column->type));
    formats->at(i).notes = notes;
  }
}

std::string NoteOnBlobs(const ValueFormat& given, const std::vector<ValueFormat>& found) {
  const bool detected = given.blobs == BlobFormat::kUnknown && !found.empty() &&
                        found[0].blobs == BlobFormat::kBase64;
  return detected ? "blobs are read as base64\n" : "";
}

}  // namespace tholos::cli
