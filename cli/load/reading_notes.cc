#include "cli/load/reading_notes.h"

#include <iostream>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "data/types/shown.h"

namespace tholos::cli {

ReadingNotes::ReadingNotes() {
  const absl::TimeZone zone = absl::LocalTimeZone();
  const absl::Time now = absl::Now();
  if (zone.At(now).offset != 0 || zone.At(now + absl::Hours(182 * 24)).offset != 0)
    timestamps_to_check_ = 1000;
}

void ReadingNotes::AddField(const CsvField& field, const data::DataType& type,
                            const CsvFormat& format, bool guesses_escape) {
  if (field.trimmed && IsText(type.id()))
    data::AddGuess(
        "blanks beside the delimiter are removed; cqlsh would keep them, and any quotes after them",
        &guesses_);
  if (field.escaped_apostrophe && format.escape_scope == EscapeScope::kApostrophe)
    data::AddGuess(
        "the backslash before an apostrophe is dropped, as in cqlsh; ESCAPE = '\"' keeps it",
        &guesses_);
  if (field.escaped_letter)
    data::AddGuess(
        "ESCAPE makes \\n the letter n, as in cqlsh. If it stands for a line break, give "
        "TEXTESCAPES = 'single'",
        &guesses_);
  if (guesses_escape && format.text_escapes == TextEscapes::kNone &&
      (field.kept_escape || (format.escape == '\0' && field.text.find('\\') != field.text.npos)))
    data::AddGuess(
        "a backslash is kept as a letter; cqlsh would drop it, and so does ESCAPE = '\\'",
        &guesses_);
}

void ReadingNotes::AddTimestamp(std::string_view text, const ValueFormat& format) {
  if (timestamps_to_check_ == 0) return;
  --timestamps_to_check_;
  if (LacksZone(text, format))
    data::AddGuess("a timestamp without a zone is in UTC; cqlsh would take this machine's zone",
                   &guesses_);
}

void ReadingNotes::Print(uint64_t line, std::string_view column, std::string_view text) {
  for (; printed_ < guesses_.size(); ++printed_)
    std::cerr << "note: " << guesses_[printed_] << " (first in line " << line << ", column "
              << column << ": " << data::Shown(text) << ")\n";
}

}  // namespace tholos::cli
