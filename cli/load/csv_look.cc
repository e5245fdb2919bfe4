#include "cli/load/csv_look.h"

#include <algorithm>
#include <sstream>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"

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
      : question_(question), sample_(sample), is_all_(is_all) {}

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

  // How many fields name columns; 0 unless at least half of them do.
  size_t NamesIn(const Record& record) const {
    size_t names = 0;
    size_t fields = 0;
    for (const CsvField& field : record) {
      if (field.is_blank()) continue;
      ++fields;
      const std::string name = NameIn(field);
      names += FindColumn(name) != nullptr || IsSkipped(name) ? 1 : 0;
    }
    return 2 * names >= fields ? names : 0;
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
    const auto is_name = [this](const CsvField& field) {
      return FindColumn(NameIn(field)) != nullptr || IsSkipped(NameIn(field));
    };
    if (question_.takes_captions && header.record.size() == question_.table.size() &&
        std::ranges::none_of(header.record, is_name)) {
      look_.notes +=
          "the header names no column, so the fields are taken in the order of SELECT *\n";
      return;
    }
    const size_t titles = header.read - 1;
    if (titles > 0) {
      absl::StrAppend(&look_.notes, titles, titles == 1 ? " line" : " lines", " above the header ",
                      titles == 1 ? "is" : "are", " left out\n");
    }
    for (const CsvField& field : header.record) {
      const std::string name = NameIn(field);
      const ColumnOfTable* column = FindColumn(name);
      const bool skipped = IsSkipped(name) || (name.empty() && EmptyBelow(header));
      look_.columns.push_back(skipped ? "" : column == nullptr ? name : column->name);
    }
  }

  // Columns that a table has beside the others, without a name and without values.
  bool EmptyBelow(const Looked& header) const {
    const size_t at = look_.columns.size();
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
  CsvLook look_;
  std::vector<Looked> records_;
};

}  // namespace

absl::StatusOr<CsvLook> LookAtCsv(const CsvQuestion& question, std::string_view sample,
                                  bool is_all) {
  return Looker(question, sample, is_all).Look();
}

}  // namespace tholos::cli
