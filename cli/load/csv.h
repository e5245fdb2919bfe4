// CSV: records of fields, quoted where a field holds a delimiter, a quote or a line break (which
// may stand inside quotes); lines end with LF, CRLF or, where the format says so, CR.
//
// Without an escape character a quote inside quotes is doubled (RFC 4180). With one, it stands
// before a quote, itself or what EscapeScope adds, and takes away its meaning. Before anything else it is a
// letter. Doubled quotes are read all the same. Blanks around a quoted field are no part of it, and a
// quote inside a field that does not start with one is a letter like others.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/load/text_escapes.h"
#include "cli/load/text_source.h"

namespace tholos::cli {

// What the escape character applies to, beside a quote and itself.
enum class EscapeScope : uint8_t { kNothingElse, kApostrophe, kEverything };

struct CsvFormat {
  char delimiter = ',';
  char quote = '"';
  char escape = '\0';  // none
  // A field that is this, without quotes, is null. What is no null is quoted if it looks like one.
  std::string null;
  bool blank_delimited = false;    // the delimiter has a blank behind it
  bool returns_end_lines = false;  // CR alone ends a line
  // These three apply only to reading.
  EscapeScope escape_scope = EscapeScope::kNothingElse;
  bool escapes_only_in_quotes = false;
  TextEscapes text_escapes = TextEscapes::kNone;
};

struct CsvField {
  std::string text;
  bool quoted = false;       // then it is no null, whatever it says
  bool trimmed = false;      // Blanks before or after it were removed.
  bool kept_escape = false;  // It has an escape character that escapes nothing.
  bool escaped_apostrophe = false;
  bool escaped_letter = false;  // The escape character was removed before n, r or t.

  bool is_blank() const { return text.find_first_not_of(" \t") == text.npos; }
};

// A quote too many or too few must not swallow the rows behind it: what is wrong is refused by the line
// in which its record begins, and reading goes on with the next line.
class CsvReader {
 public:
  // A longer record is refused, and no more than this is ever buffered. Of a line that is longer, raw()
  // has only the beginning.
  static constexpr size_t kRecordBytesMax = 64u << 20;

  explicit CsvReader(TextSource& in, CsvFormat format = {}) : in_(in), format_(std::move(format)) {}

  // Some text from the place of the next record on: `bytes`, or all that is left.
  absl::StatusOr<std::string_view> Peek(size_t bytes);
  void set_format(CsvFormat format) { format_ = std::move(format); }
  // What a record has; of one that spans lines and has not, the first line is refused. A delimiter behind
  // the last field, with which some programs end each line, begins no other. 0: any number.
  void set_fields(size_t fields) { fields_ = fields; }

  // The next record into `*record`; false at the end. kInvalidArgument "line N: ..." for a line that is
  // refused. kDataLoss: the text cannot be read any further.
  absl::StatusOr<bool> Next(std::vector<CsvField>* record);

  // Makes Next return the last record again.
  void Unread();

  // The last record, or line that was refused, as it stands, without its line end. Valid until Next.
  std::string_view raw() const { return raw_; }
  // The line on which it started (1-based).
  uint64_t line() const { return record_line_; }
  // Its number (1-based) among the records, refused lines and empty lines.
  uint64_t position() const { return position_; }
  // This many bytes of the file have been consumed so far.
  uint64_t bytes() const { return in_.bytes() - std::min(in_.bytes(), buffer_.size() - at_); }

  // What tells a file with escapes from one without, in all records so far.
  struct Signs {
    uint64_t refused = 0;
    bool lone_escape = false;    // before something else than a quote or itself
    bool doubled_quote = false;  // inside a quoted field
    bool lone_escape_unquoted = false;
    bool lone_escape_of_other = false;  // before something else than an apostrophe in a word
    bool crlf = false;                  // ends a record
    bool overlong_line = false;         // one was longer than kRecordBytesMax
  };
  const Signs& signs() const { return signs_; }

 private:
  absl::Status Fill(size_t bytes);
  void SkipBlankLines();
  size_t FindLineEnd() const;
  absl::Status SkipRestOfLine();
  absl::Status Refuse(std::string_view why);
  void Take(size_t bytes);

  TextSource& in_;
  CsvFormat format_;
  size_t fields_ = 0;
  std::string buffer_;
  size_t at_ = 0;  // of the next record
  bool ended_ = false;
  std::string_view raw_;
  uint64_t next_line_ = 1;
  uint64_t record_line_ = 0;
  size_t record_at_ = 0;
  uint64_t position_ = 0;
  bool inside_line_ = false;  // that was refused for its length
  Signs signs_;
};

// Adds a field, and the delimiter before it unless the record in `*line` is empty so far: `first`
// says so. Quotes it where it must be, or where `quoted` says so.
void AppendCsvField(const CsvFormat& format, std::string_view text, bool quoted, bool first,
                    std::string* line);
// The same for a null.
void AppendCsvNull(const CsvFormat& format, bool first, std::string* line);

}  // namespace tholos::cli
