#include "cli/load/csv_look.h"

#include <algorithm>
#include <sstream>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "cli/load/header_names.h"
#include "data/types/shown.h"

namespace tholos::cli {
namespace {

using Record = std::vector<CsvField>;

constexpr char kDelimiters[] = {',', ';', '\t', '|'};
constexpr size_t kRecordsLookedAt = 100;
constexpr size_t kHeaderRecordsMax = 30;  // how far down a header is looked for

std::string NameIn(const CsvField& field) {
  return std::string(absl::StripAsciiWhitespace(field.text));
}

// Without the empty fields at its end, which spreadsheets add to their titles.
size_t WidthOf(const Record& record) {
  size_t width = record.size();
  while (width > 0 && record[width - 1].is_blank()) --width;
  return width;
}

// A record of the sample; `read` tells how many were read up to it, bad ones included.
struct Looked {
  Record record;
  size_t read = 0;
  uint64_t position = 0;  // counts empty lines too
};

// `fields`: of a row, if they are to be rows (CsvReader::set_fields).
std::vector<Looked> ReadSample(std::string_view sample, bool is_all, const CsvFormat& format,
                               size_t fields = 0) {
  std::vector<Looked> records;
  std::istringstream in{std::string(sample)};
  const auto source = TextSource::Open(in, "utf-8");
  if (!source.ok()) return records;
  CsvReader reader(**source, format);
  reader.set_fields(fields);
  Record record;
  for (size_t read = 1; read <= kRecordsLookedAt; ++read) {
    const absl::StatusOr<bool> more = reader.Next(&record);
    if (more.ok() && !*more) break;
    if (more.ok()) records.push_back({record, read, reader.position()});
  }
  // The last one may be cut off.
  const bool cut = !is_all && records.size() < kRecordsLookedAt && !records.empty();
  if (cut) records.pop_back();
  return records;
}

class Looker {
 public:
  Looker(const CsvQuestion& question, std::string_view sample, bool is_all)
      : question_(question), sample_(sample), is_all_(is_all) {
    for (const ColumnOfTable& column : question.table) column_names_.push_back(column.name);
  }

  absl::StatusOr<CsvLook> Look() {
    look_.format = question_.format;
    look_.format.returns_end_lines =
        sample_.find('\n') == sample_.npos && sample_.find('\r') != sample_.npos;
    THOLOS_RETURN_IF_ERROR(FindHeader());
    if (look_.columns.empty()) FindColumns();
    FindBlanks();
    return std::move(look_);
  }

 private:
  std::vector<char> Delimiters() const {
    if (!question_.finds_delimiter) return {look_.format.delimiter};
    return {std::begin(kDelimiters), std::end(kDelimiters)};
  }

  void Choose(char delimiter) {
    if (delimiter != question_.format.delimiter) {
      absl::StrAppend(&look_.notes, "fields are separated by ",
                      delimiter == '\t' ? std::string("tabs")
                                        : absl::StrCat("'", std::string(1, delimiter), "'"),
                      "\n");
    }
    look_.format.delimiter = delimiter;
    records_ = ReadSample(sample_, is_all_, look_.format);
  }

  const ColumnOfTable* FindColumn(const std::string& name) const {
    const auto same = [&](const ColumnOfTable& column) { return column.name == name; };
    const auto alike = [&](const ColumnOfTable& column) {
      return absl::EqualsIgnoreCase(column.name, name);
    };
    auto found = std::ranges::find_if(question_.table, same);
    if (found == question_.table.end()) found = std::ranges::find_if(question_.table, alike);
    return found == question_.table.end() ? nullptr : &*found;
  }

  bool IsSkipped(const std::string& name) const {
    return std::ranges::any_of(question_.skipped, [&](const std::string& skipped) {
      return absl::EqualsIgnoreCase(skipped, name);
    });
  }

  size_t CountNames(const Record& record) const {
    std::vector<std::string> written;
    for (const CsvField& field : record)
      if (!field.is_blank()) written.push_back(NameIn(field));
    size_t names =
        std::erase_if(written, [this](const std::string& name) { return IsSkipped(name); });
    for (const std::optional<size_t>& column : MatchNames(written, column_names_))
      names += column.has_value() ? 1 : 0;
    return names;
  }

  // How many fields name columns; 0 unless at least half of them do.
  size_t NamesIn(const Record& record) const {
    const size_t names = CountNames(record);
    const size_t blank = std::ranges::count_if(record, &CsvField::is_blank);
    return 2 * names >= record.size() - blank ? names : 0;
  }

  // The record that names most columns, however it is cut; the first of equal ones. Only titles may stand
  // above it: what is as wide as a header can be a row. Where nobody expects titles it is the first record.
  absl::Status FindHeader() {
    if (question_.header.has_value() && !*question_.header) return absl::OkStatus();
    char delimiter = look_.format.delimiter;
    size_t most = 0;
    size_t place = 0;
    const bool has_titles = question_.header.has_value() && question_.columns.empty();
    const size_t records_max = has_titles ? kHeaderRecordsMax : 1;
    for (const char candidate : Delimiters()) {
      CsvFormat format = look_.format;
      format.delimiter = candidate;
      const std::vector<Looked> records = ReadSample(sample_, is_all_, format);
      size_t width_above = 0;
      for (size_t i = 0; i < std::min(records.size(), records_max); ++i) {
        const size_t names = NamesIn(records[i].record);
        const size_t width = WidthOf(records[i].record);
        const bool is_below_titles =
            width > width_above || records[i].position - 1 <= question_.titles;
        width_above = std::max(width_above, width);
        if (names <= most || !is_below_titles) continue;
        most = names;
        place = i;
        delimiter = candidate;
      }
    }
    if (!question_.header.has_value() && !CannotBeRow(delimiter, most)) {
      return absl::OkStatus();
    }
    // Names that say nothing stand above rows all the same.
    Choose(most > 0 ? delimiter : DelimiterOfRows(Listed()));
    if (records_.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat(is_all_ ? "empty" : "no record ends in its first 256 KiB",
                       ": its first line must name the columns"));
    }
    TakeHeader(records_[place]);
    return absl::OkStatus();
  }

  // Nobody said that there is a header: the first line is one if it names all its fields' columns, and
  // cannot be a row.
  bool CannotBeRow(char delimiter, size_t names) const {
    if (names == 0) return false;
    CsvFormat format = look_.format;
    format.delimiter = delimiter;
    const Looked first = ReadSample(sample_, is_all_, format)[0];
    // Many names are valid base64.
    ValueFormat values = question_.values;
    if (values.blobs == BlobFormat::kUnknown) values.blobs = BlobFormat::kHex;
    return first.read == 1 && names == first.record.size() && !Fits(first.record, Listed(), values);
  }

  void TakeHeader(const Looked& header) {
    // The first line, readable or not, where the columns are listed.
    look_.records_before_rows = question_.columns.empty() ? header.read : 1;
    if (!question_.columns.empty()) return;
    const size_t titles = header.read - 1;
    if (titles > 0) {
      absl::StrAppend(&look_.notes, titles, titles == 1 ? " line" : " lines", " above the header ",
                      titles == 1 ? "is" : "are", " left out\n");
    }
    // The fields that stand for columns, also for skipped ones.
    std::vector<size_t> fields;
    std::vector<std::string> names;
    const bool has_only_captions = question_.takes_captions &&
                                   header.record.size() == column_names_.size() &&
                                   CountNames(header.record) == 0;
    for (size_t i = 0; i < header.record.size(); ++i) {
      std::string name = NameIn(header.record[i]);
      if (name.empty() && !has_only_captions) {
        if (!EmptyBelow(header, i))
          absl::StrAppend(&look_.notes, "field ", i + 1,
                          " has no name in the header, and is left out\n");
        continue;
      }
      if (IsSkipped(name) && FindColumn(name) == nullptr) continue;
      fields.push_back(i);
      names.push_back(std::move(name));
    }
    const std::vector<std::optional<size_t>> matches = MatchNames(names, column_names_);
    look_.by_position = GoesByPosition(matches);
    look_.columns.resize(header.record.size());
    std::vector<std::string> mapping;
    for (size_t i = 0; i < fields.size(); ++i) {
      const std::string& column = look_.by_position        ? column_names_[i]
                                  : matches[i].has_value() ? column_names_[*matches[i]]
                                                           : names[i];
      if (IsSkipped(column)) continue;
      look_.columns[fields[i]] = column;
      if (!absl::EqualsIgnoreCase(column, names[i]))
        mapping.push_back(absl::StrCat(data::Shown(names[i]), " -> ", column));
    }
    if (mapping.empty()) return;
    absl::StrAppend(&look_.notes,
                    look_.by_position ? "the header does not name all columns, so the fields are "
                                        "taken in the order of SELECT *: "
                                      : "the header spells columns differently: ",
                    absl::StrJoin(mapping, ", "), "\n");
  }

  // There is a field for each column, some name is unknown, and every known one is in its place.
  bool GoesByPosition(const std::vector<std::optional<size_t>>& matches) const {
    if (matches.size() != column_names_.size()) return false;
    size_t known = 0;
    for (size_t i = 0; i < matches.size(); ++i) {
      if (matches[i].value_or(i) != i) return false;
      known += matches[i].has_value() ? 1 : 0;
    }
    return known < matches.size() && (known > 0 || question_.takes_captions);
  }

  // Columns that a table has beside the others, without a name and without values.
  bool EmptyBelow(const Looked& header, size_t at) const {
    return std::ranges::all_of(records_, [&](const Looked& looked) {
      return looked.read <= header.read || at >= looked.record.size() ||
             looked.record[at].is_blank();
    });
  }

  std::vector<const ColumnOfTable*> Listed() const {
    std::vector<const ColumnOfTable*> columns;
    for (const std::string& name : question_.columns) {
      columns.push_back(IsSkipped(name) ? nullptr : FindColumn(name));
    }
    if (!columns.empty()) return columns;
    for (const ColumnOfTable& column : question_.table) {
      columns.push_back(IsSkipped(column.name) ? nullptr : &column);
    }
    return columns;
  }

  bool Fits(const Record& record, const std::vector<const ColumnOfTable*>& columns,
            const ValueFormat& values) const {
    if (record.size() != columns.size()) return false;
    for (size_t i = 0; i < record.size(); ++i) {
      if (columns[i] == nullptr || record[i].is_blank() || record[i].text == look_.format.null)
        continue;
      if (!ValueFromText(columns[i]->type, record[i].text, values).ok()) return false;
    }
    return true;
  }

  // With which most records are rows. If none is, the one that gives most records the right number of
  // fields, or else several fields at all: where every field is quoted only the right one does.
  char DelimiterOfRows(const std::vector<const ColumnOfTable*>& columns) const {
    char delimiter = look_.format.delimiter;
    std::tuple<size_t, size_t, bool> most = {0, 0, false};
    for (const char candidate : Delimiters()) {
      CsvFormat format = look_.format;
      format.delimiter = candidate;
      const std::vector<Looked> records = ReadSample(sample_, is_all_, format, columns.size());
      std::tuple<size_t, size_t, bool> found = {0, 0, false};
      auto& [rows, right_widths, has_fields] = found;
      for (const Looked& looked : records) {
        rows += Fits(looked.record, columns, question_.values) ? 1 : 0;
        right_widths += looked.record.size() == columns.size() ? 1 : 0;
        has_fields = has_fields || (looked.record.size() > 1 && columns.size() > 1);
      }
      if (found <= most) continue;
      most = found;
      delimiter = candidate;
    }
    return delimiter;
  }

  // The columns are those that were listed, or else those of the table.
  void FindColumns() {
    const std::vector<const ColumnOfTable*> columns = Listed();
    if (look_.records_before_rows == 0) Choose(DelimiterOfRows(columns));
    look_.by_position = question_.columns.empty();
    for (size_t i = 0; i < columns.size(); ++i) {
      const std::string& name =
          question_.columns.empty() ? question_.table[i].name : question_.columns[i];
      look_.columns.push_back(IsSkipped(name) ? "" : name);
    }
  }

  // ", " separates the fields if a blank stands before all of them, the names or some numbers among
  // them: otherwise it may be a part of the texts.
  void FindBlanks() {
    if (look_.format.delimiter == ' ') return;
    bool is_sure = false;
    for (const Looked& looked : records_) {
      for (size_t i = 1; i < looked.record.size(); ++i) {
        const CsvField& field = looked.record[i];
        if (field.quoted || field.text.empty()) continue;
        if (field.text[0] != ' ') return;
        const ColumnOfTable* column =
            i < look_.columns.size() ? FindColumn(look_.columns[i]) : nullptr;
        is_sure = is_sure || looked.read <= look_.records_before_rows ||
                  (column != nullptr && !IsText(column->type.id()));
      }
    }
    look_.format.blank_delimited = is_sure;
  }

  const CsvQuestion& question_;
  const std::string_view sample_;
  const bool is_all_;
  std::vector<std::string> column_names_;  // of question_.table
  CsvLook look_;
  std::vector<Looked> records_;
};

}  // namespace

absl::StatusOr<CsvLook> LookAtCsv(const CsvQuestion& question, std::string_view sample,
                                  bool is_all) {
  return Looker(question, sample, is_all).Look();
}

}  // namespace tholos::cli
