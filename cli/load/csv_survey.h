// Reads a CSV text to its end before it is loaded, to decide what no single record can: what its
// backslashes mean, and how its numbers and blobs are written.
//
// Backslashes escape quotes and themselves (COPY TO, cqlsh, dsbulk), or are ordinary characters (RFC 4180).
// The reading that rejects fewer lines wins. If both reject equally many, a doubled quote or a backslash
// that escapes nothing speaks for RFC 4180. Backslashes escape apostrophes too if those are in words, in text columns,
// and no other backslash is stray.
//
// The text has cqlsh's double escapes (text_escapes.h) if nothing in it contradicts them, and it has a mark
// that Tholos's own exports lack: CRLF line ends, or a backslash outside quotes. Single escapes look like
// Windows paths, so they only cause a note.
#pragma once

#include <functional>
#include <istream>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/load/csv.h"
#include "cli/load/value_text.h"
#include "data/types/data_type.h"

namespace tholos::cli {

struct CsvSurveyOptions {
  std::string encoding;
  CsvFormat format;
  bool finds_escape = true;
  bool finds_text_escapes = true;
  ValueFormat values;
  std::vector<data::DataType> types;  // of the fields; text for a field that is not loaded
  uint64_t records_skipped = 0;  // titles, the header and SKIPROWS, as CsvReader::position counts
  std::function<bool()> interrupted = [] { return false; };
};

struct CsvSurvey {
  CsvFormat format;
  std::vector<ValueFormat> values;  // of the fields
  std::string notes;                // lines about backslashes, for the user
};

// Reads `in` from its current position, at most twice, so it must be seekable. kDataLoss: the text cannot
// be read to its end. kCancelled: `interrupted` returned true.
absl::StatusOr<CsvSurvey> SurveyCsv(std::istream& in, const CsvSurveyOptions& options);

// Whether `text` is what other programs write for null, such as NULL or \N.
bool IsNullWord(std::string_view text);

}  // namespace tholos::cli
