#include "cli/load/cell_times.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "cli/shell/shell_words.h"
#include "cql/json/json.h"

namespace tholos::cli {
namespace {

std::vector<std::string> NamesOfTimeField(const char* function, const std::string& column) {
  return {absl::StrCat(function, "(", column, ")"), absl::StrCat(function, "(\"", column, "\")")};
}

// A number in another unit would put the write in 1970, or so far ahead that nothing could overwrite it.
absl::StatusOr<std::optional<int64_t>> MicrosOfField(const std::string& name,
                                                     const std::string& text) {
  constexpr int64_t kMicrosMin = 100'000'000'000'000;
  if (text.empty()) return std::nullopt;
  if (int64_t micros = 0;
      absl::SimpleAtoi(text, &micros) && micros >= kMicrosMin && micros < 1000 * kMicrosMin)
    return micros;
  for (const char* format : {absl::RFC3339_full, "%Y-%m-%dT%H:%M%Ez", "%Y-%m-%d %H:%M:%E*S%Ez"})
    if (absl::Time time;
        absl::ascii_isdigit(text[0]) && absl::ParseTime(format, text, &time, nullptr))
      return absl::ToUnixMicros(time);
  return absl::InvalidArgumentError(
      name + ": expected a time such as 2025-01-31T10:00:00.123456Z, or microseconds since 1970");
}

}  // namespace

std::vector<ColumnOfTable> WithTimeFields(std::vector<ColumnOfTable> table,
                                          const std::string& sample, bool is_json) {
  const std::string text = absl::AsciiStrToLower(
      is_json ? sample : absl::StrReplaceAll(sample, {{"\\\"", "\""}, {"\"\"", "\""}}));
  for (const ColumnOfTable& column : std::vector(table)) {
    for (const char* function : {"writetime", "ttl"}) {
      for (const std::string& name : NamesOfTimeField(function, column.name)) {
        if (std::ranges::count(table, name, &ColumnOfTable::name) == 0 &&
            absl::StrContains(text,
                              absl::AsciiStrToLower(is_json ? cql::QuoteJson(name) + ":" : name)))
          table.push_back({name, data::DataType(data::TypeId::kText)});
      }
    }
  }
  return table;
}

CellTimes::CellTimes(std::vector<std::string> fields,
                     const std::map<std::string, std::string>& kinds,
                     const std::vector<std::string>& lists)
    : fields_(std::move(fields)) {
  const auto take = [&](const char* function, const std::string& column) -> std::optional<size_t> {
    const auto found = std::ranges::find_first_of(fields_, NamesOfTimeField(function, column));
    if (found == fields_.end() || kinds.contains(*found)) return std::nullopt;
    return time_fields_.emplace_back(found - fields_.begin());
  };
  Insert rest;
  for (size_t i = 0; i < fields_.size(); ++i) {
    const auto kind = kinds.find(fields_[i]);
    if (kind == kinds.end()) continue;
    if (kind->second == "partition_key") partition_keys_.push_back(i);
    if (kind->second == "partition_key" || kind->second == "clustering") {
      keys_.push_back(i);
      continue;
    }
    const Insert own{{i},
                     take("writetime", fields_[i]),
                     take("ttl", fields_[i]),
                     kind->second == "static",
                     std::ranges::count(lists, fields_[i]) > 0};
    own.writetime.has_value() || own.ttl.has_value() || own.is_static || own.is_list
        ? inserts_.push_back(own)
        : rest.columns.push_back(i);
  }
  const bool needs_marker =
      keys_ != partition_keys_ && std::ranges::all_of(inserts_, &Insert::is_static);
  if (!rest.columns.empty() || needs_marker) inserts_.push_back(rest);
}

std::vector<std::string> CellTimes::Untimed() const {
  std::vector<std::string> names;
  for (const Insert& insert : inserts_) {
    if (insert.writetime.has_value() || insert.ttl.has_value()) continue;
    for (const size_t field : insert.columns) names.push_back(fields_[field]);
  }
  return names;
}

bool CellTimes::Has(size_t field) const { return std::ranges::count(time_fields_, field) > 0; }

std::string CellTimes::Statement(const std::string& table, std::vector<size_t>* markers,
                                 bool only_statics) const {
  std::string text = "BEGIN UNLOGGED BATCH ";
  size_t appended = fields_.size();
  for (const Insert& insert : inserts_) {
    appended += 2;
    if (only_statics && !insert.is_static) continue;
    std::vector<std::string> names;
    for (const std::vector<size_t>* part :
         {insert.is_static ? &partition_keys_ : &keys_, &insert.columns}) {
      for (const size_t field : *part) names.push_back(QuoteName(fields_[field]));
      markers->insert(markers->end(), part->begin(), part->end());
    }
    markers->insert(markers->end(), {appended - 2, appended - 1});
    absl::StrAppend(&text, "INSERT INTO ", table, " (", absl::StrJoin(names, ", "), ") VALUES (",
                    absl::StrJoin(std::vector<std::string>(names.size(), "?"), ", "),
                    ") USING TIMESTAMP ? AND TTL ?; ");
  }
  return text + "APPLY BATCH";
}

// An INSERT without values still writes the row's marker, which must not outlive the other values. A value without
// a write time gets the row's newest, so that it does not overwrite what the application has written since.
absl::Status CellTimes::Append(std::optional<int32_t> ttl_seconds,
                               std::vector<data::Value>* values) const {
  using Times = std::pair<std::optional<int64_t>, std::optional<int32_t>>;
  std::vector<std::optional<Times>> all;
  std::optional<Times> of_row;
  for (const Insert& insert : inserts_) {
    Times times = {std::nullopt, ttl_seconds};
    if (insert.writetime.has_value() && !insert.is_list) {
      THOLOS_ASSIGN_OR_RETURN(
          times.first,
          MicrosOfField(fields_[*insert.writetime], (*values)[*insert.writetime].value_or("")));
    }
    if (insert.ttl.has_value()) {
      const std::string text = (*values)[*insert.ttl].value_or("");
      if (!absl::SimpleAtoi(text.empty() ? "0" : text, &times.second.emplace()))
        return absl::InvalidArgumentError(fields_[*insert.ttl] + ": expected a number of seconds");
    }
    const bool has_value = std::ranges::any_of(
        insert.columns, [values](size_t field) { return (*values)[field].has_value(); });
    all.push_back(has_value ? std::optional(times) : std::nullopt);
    if (!insert.is_static) of_row = std::max(of_row, all.back());
  }
  const Times newest = of_row.value_or(Times(std::nullopt, ttl_seconds));
  for (size_t i = 0; i < all.size(); ++i) {
    auto [micros, ttl] = all[i].value_or(newest);
    if (!micros.has_value() && !inserts_[i].is_list) micros = newest.first;
    values->push_back(micros.has_value() ? data::Value(data::EncodeBigint(*micros)) : std::nullopt);
    values->push_back(ttl.has_value() ? data::Value(data::EncodeInt(*ttl)) : std::nullopt);
  }
  return absl::OkStatus();
}

}  // namespace tholos::cli
