// Loads the records of a text (row_source.h) into a table: what `tholos load` and COPY FROM share.
//
//   reader -> records -> windows -> batches of INSERTs, many in flight -> settled records -> progress file
//                    \-> bad records, with the reason -> bad file
//
// INSERT is idempotent, so what fails for a passing reason is sent again. Counters are incremented by what the
// records say, with an id each for the same reason (counter_ids.h). Which records are settled
// is known although answers come in any order: the progress file says how long the prefix of them
// is, and the same load goes on from there after an interruption.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <istream>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "cli/connection.h"
#include "cli/load/csv.h"
#include "cli/load/value_text.h"
#include "cli/pipeline.h"
#include "cli/shell/shell_words.h"

namespace tholos::cli {

// What the inputs of one command must know of each other.
struct LoadMemory {
  bool has_looked_at_table = false;
  std::vector<uint64_t> loaded_keys;  // A filter (new_rows.h), if the table was empty.
  // What has been added to a static counter, by column and partition.
  std::map<std::string, absl::flat_hash_map<std::string, int64_t>> static_counts;
};

struct LoadOptions {
  TableName table;
  // The columns of the fields, in their order. None: those of the header, or, without a header, all
  // of the table's as SELECT * gives them.
  std::vector<std::string> columns;
  std::vector<std::string> skip_columns;  // names of fields that are left out
  std::string encoding;                   // of the text; empty: found out (text_source.h)
  CsvFormat format;
  bool finds_delimiter = true;  // unless it was given
  bool finds_escape = true;
  bool finds_text_escapes = true;
  // Whether a record names columns; with `columns` it is skipped. Nothing: where it cannot be a row.
  std::optional<bool> header;
  bool takes_captions =
      true;  // A header that names no column stands above all columns of the table.
  // Whether an empty field deletes the stored value. Nothing: it does if its row exists and its column is not static.
  std::optional<bool> clears_empty;
  ValueFormat values;
  std::optional<int32_t> ttl_seconds;
  std::string consistency = "QUORUM";
  int in_flight = 0;  // rows; 0: 4096 in batches, or 512 by themselves
  int attempts_max = kAttemptsMax;
  uint64_t rows_per_second = 0;  // 0: as fast as it goes
  uint64_t skip_rows = 0;        // records and empty lines at the top, and one more with `header`
  uint64_t max_rows = std::numeric_limits<uint64_t>::max();
  // More bad records end the load: all, those that are no rows, those that the node refuses.
  uint64_t max_errors = std::numeric_limits<uint64_t>::max();
  uint64_t max_parse_errors = std::numeric_limits<uint64_t>::max();
  uint64_t max_insert_errors = std::numeric_limits<uint64_t>::max();

  uint64_t file_bytes = 0;  // 0: not known
  uint64_t file_hash = 0;
  bool file_changed = false;  // after its progress file was written
  bool may_be_empty = false;  // It is one part among several.
  std::string progress_file;  // empty: an interrupted load cannot go on
  bool again = false;         // starts from the first record, whatever the progress file says
  bool once = false;          // what is loaded already is not loaded again
  // Names the inputs that are loaded as one with this one: how far it came counts for them alone.
  std::string together;
  std::string bad_file;         // bad records and why (bad_records.h); empty: not kept
  bool keeps_bad_file = false;  // adds to those of another load
  std::function<bool()> interrupted = [] { return false; };
  std::shared_ptr<LoadMemory> memory = std::make_shared<LoadMemory>();  // Copies share it.
};

struct LoadReport {
  uint64_t resumed_after = 0;  // records that an earlier run settled
  uint64_t read = 0;           // by this run
  uint64_t loaded = 0;
  uint64_t bad = 0;  // with those of the runs that this one resumes, while their file is there
  double seconds = 0;
  bool loaded_before = false;  // with `once`
  bool interrupted = false;
  bool too_many_errors = false;
  uint64_t errors_max = 0;  // the limit that was passed
};

// Progress and complaints go to standard error. The error names what cannot be loaded at all: the
// table, a column, an empty input, an encoding, damaged data. `in` is read more than once if it is
// seekable.
absl::StatusOr<LoadReport> LoadRows(const GlobalOptions& global, Connection& connection,
                                    std::istream& in, const LoadOptions& options);

// How many of the MAXROWS an input took, in this run and those before it.
inline uint64_t RowsTaken(const LoadReport& report, const LoadOptions& options) {
  return report.resumed_after - std::min(report.resumed_after, options.skip_rows) + report.read;
}

}  // namespace tholos::cli
