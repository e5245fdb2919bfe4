// The write times and TTLs that dsbulk exports beside the values, in fields named writetime(COLUMN) and ttl(COLUMN).
//
// An INSERT has one timestamp and one TTL, so a row becomes a batch with an INSERT for each such column, and one for the rest.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/load/csv_look.h"

namespace tholos::cli {

// Adds, as text columns, the fields of this kind that `sample` names.
std::vector<ColumnOfTable> WithTimeFields(std::vector<ColumnOfTable> table,
                                          const std::string& sample, bool is_json);

class CellTimes {
 public:
  // `fields` are those of a record. `kinds` maps a column to its kind, as in system_schema.columns.
  // `lists` are the non-frozen ones. They get the time of the load, because a repeated write with one timestamp repeats the elements.
  CellTimes(std::vector<std::string> fields, const std::map<std::string, std::string>& kinds,
            const std::vector<std::string>& lists);

  bool empty() const { return time_fields_.empty(); }
  bool Has(size_t field) const;
  // The columns that have no time field.
  std::vector<std::string> Untimed() const;
  // `markers` gets, for each marker, the index of its value after Append.
  std::string Statement(const std::string& table, std::vector<size_t>* markers,
                        bool only_statics = false) const;
  // Appends the timestamp and the TTL of each INSERT to a record's values. `ttl_seconds` is for values without a TTL field.
  absl::Status Append(std::optional<int32_t> ttl_seconds, std::vector<data::Value>* values) const;

 private:
  struct Insert {
    std::vector<size_t> columns;
    std::optional<size_t> writetime;
    std::optional<size_t> ttl;
    bool is_static = false;
    bool is_list = false;
  };

  std::vector<std::string> fields_;
  std::vector<size_t> keys_;
  std::vector<size_t> partition_keys_;
  std::vector<size_t> time_fields_;
  std::vector<Insert> inserts_;
};

}  // namespace tholos::cli
