// What a CSV file says of itself: how its fields are separated, and which line names the columns. Programs
// and countries differ, and few people know what they have.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/load/csv.h"
#include "cli/load/value_text.h"
#include "data/types/data_type.h"

namespace tholos::cli {

struct ColumnOfTable {
  std::string name;
  data::DataType type;
  bool is_key = false;
};

// What is known before the file is opened.
struct CsvQuestion {
  CsvFormat format;
  bool finds_delimiter = true;  // unless one was given: comma, semicolon, tab or bar
  ValueFormat values;
  std::optional<bool> header;  // whether a line names the columns; nothing: unless it can be a row
  std::vector<ColumnOfTable> table;  // all columns
  std::vector<std::string> columns;  // those of the fields, where they were listed
  std::vector<std::string> skipped;  // names of fields that are left out
  uint64_t titles = 0;  // so many lines at the top may be titles, however wide they are
  bool takes_captions = false;
};

struct CsvLook {
  CsvFormat format;
  // By field: a column of the table, or "" for one that is left out. A name that is no column is kept as
  // it stands.
  std::vector<std::string> columns;
  bool by_position = false;  // Neither a list nor the header has given the order of the columns.
  size_t records_before_rows = 0;  // titles and the header
  std::string notes;  // what was found and not told, for the user: "fields are separated by ';'"
};

// `sample` is the beginning of the text, or all of it. kInvalidArgument: empty, and it must have a header.
absl::StatusOr<CsvLook> LookAtCsv(const CsvQuestion& question, std::string_view sample,
                                  bool is_all);

}  // namespace tholos::cli
