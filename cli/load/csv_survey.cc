#include "cli/load/csv_survey.h"

#include <algorithm>
#include <memory>

#include "base/status_macros.h"
#include "cli/load/text_escapes.h"
#include "cli/load/value_survey.h"

namespace tholos::cli {
namespace {

// What the text looks like in one format.
struct Reading {
  CsvReader::Signs signs;
  ValueSurvey values;
  EscapeUse in_lines;   // before the CSV escapes are removed
  EscapeUse in_fields;  // afterwards
  bool has_backslash_in_field = false;
  bool has_escaped_letter = false;
  bool has_lone_escape_in_literal = false;  // It may be Python's, in the text of an element.
  bool contradicts_cqlsh = false;
};

void Merge(const EscapeUse& use, EscapeUse* all) {
  *all = {all->controls || use.controls, all->others || use.others};
}

void AddBackslashes(const CsvFormat& format, const CsvField& field, Reading* reading) {
  if (reading->contradicts_cqlsh) return;
  reading->has_escaped_letter |= field.escaped_letter;
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < 0x20; };
  reading->contradicts_cqlsh = std::ranges::any_of(field.text, is_control);
  if (field.text.find('\\') == field.text.npos) return;
  reading->has_backslash_in_field = true;
  Merge(EscapeUseOf(field.text), &reading->in_fields);
  // cqlsh quotes a field only for a delimiter in it.
  if (field.quoted && field.text.find(format.delimiter) == field.text.npos) {
    reading->contradicts_cqlsh = true;
  }
}

void AddRecord(const CsvSurveyOptions& options, const std::vector<CsvField>& record,
               Reading* reading) {
  if (record.size() != options.types.size()) return;
  for (size_t i = 0; i < record.size(); ++i) {
    const std::string& text = record[i].text;
    AddBackslashes(options.format, record[i], reading);
    reading->has_lone_escape_in_literal |= record[i].kept_escape && !options.types[i].is_simple();
    if (text != options.format.null && !IsNullWord(text)) {
      reading->values.Add(i, options.types[i], text);
    }
  }
}

absl::StatusOr<Reading> ReadAs(std::istream& in, const CsvSurveyOptions& options,
                               const CsvFormat& format) {
  THOLOS_ASSIGN_OR_RETURN(const auto source, TextSource::Open(in, options.encoding));
  CsvReader reader(*source, format);
  reader.set_fields(options.types.size());
  Reading reading{.values = ValueSurvey(options.types.size())};
  std::vector<CsvField> record;
  // Skipping an overlong line takes time, which the load spends once more.
  while (!reader.signs().overlong_line) {
    if (options.interrupted()) return absl::CancelledError("interrupted");
    const absl::StatusOr<bool> more = reader.Next(&record);
    if (absl::IsDataLoss(more.status())) return more.status();
    if (more.ok() && !*more) break;
    if (!more.ok() || reader.position() <= options.records_skipped) continue;
    Merge(EscapeUseOf(reader.raw(), format.quote), &reading.in_lines);
    AddRecord(options, record, &reading);
  }
  reading.signs = reader.signs();
  return reading;
}

bool SpeaksForRfc4180(const CsvReader::Signs& signs) {
  return signs.lone_escape || signs.doubled_quote;
}

// `reading` has the backslash as its escape character, unless another one was given.
void DecideTextEscapes(const Reading& reading, CsvSurvey* survey) {
  const bool can_be_double = survey->format.escape == '\\' && reading.has_backslash_in_field &&
                             !reading.contradicts_cqlsh && !reading.in_fields.others &&
                             !reading.has_escaped_letter && !SpeaksForRfc4180(reading.signs);
  // cqlsh ends its lines with CRLF on every system.
  if (can_be_double && reading.signs.crlf) {
    survey->format.text_escapes = TextEscapes::kDouble;
    survey->notes =
        "backslashes are read as cqlsh writes them: \\\\n is a line break (TEXTESCAPES = 'none' "
        "turns that off)\n";
  } else if (can_be_double && reading.in_fields.controls) {
    survey->notes =
        "\\\\n is read as a backslash and a letter; if it stands for a line break, as from cqlsh, "
        "give TEXTESCAPES = 'double'\n";
  } else if (reading.in_lines.controls && !reading.in_lines.others &&
             (survey->format.escape != '\\' ||
              survey->format.escape_scope != EscapeScope::kEverything)) {
    survey->notes =
        "\\n is read as a backslash and a letter; if it stands for a line break, as from an older "
        "cqlsh, give TEXTESCAPES = 'single'\n";
  }
}

}  // namespace

absl::StatusOr<CsvSurvey> SurveyCsv(std::istream& in, const CsvSurveyOptions& options) {
  const std::istream::pos_type start = in.tellg();
  CsvSurvey survey{.format = options.format};
  if (options.finds_escape) survey.format.escape = '\\';
  THOLOS_ASSIGN_OR_RETURN(const Reading escaped, ReadAs(in, options, survey.format));
  survey.values = escaped.values.Formats(options.values);
  const CsvReader::Signs& signs = escaped.signs;
  const bool finds_escape =
      options.finds_escape && options.format.text_escapes == TextEscapes::kNone;
  // An overlong line is refused in either reading.
  const bool has_refused = signs.refused > (signs.overlong_line ? 1 : 0);
  if (finds_escape && signs.lone_escape && !signs.lone_escape_of_other && !signs.doubled_quote &&
      !has_refused && !escaped.has_lone_escape_in_literal) {
    survey.format.escape_scope = EscapeScope::kApostrophe;
  } else if (finds_escape && (has_refused || SpeaksForRfc4180(signs))) {
    CsvFormat rfc4180 = survey.format;
    rfc4180.escape = '\0';
    in.clear();
    in.seekg(start);
    THOLOS_ASSIGN_OR_RETURN(const Reading plain, ReadAs(in, options, rfc4180));
    if (plain.signs.refused < signs.refused ||
        (plain.signs.refused == signs.refused && SpeaksForRfc4180(signs))) {
      survey.format = rfc4180;
      survey.values = plain.values.Formats(options.values);
    } else {
      // dsbulk escapes nothing in a field without quotes.
      survey.format.escapes_only_in_quotes = signs.lone_escape_unquoted;
    }
  }
  if (options.finds_text_escapes) DecideTextEscapes(escaped, &survey);
  return survey;
}

bool IsNullWord(std::string_view text) {
  return text == "NULL" || text == "null" || text == "None" || text == "\\N";
}

}  // namespace tholos::cli
