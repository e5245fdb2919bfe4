#include "cli/load/copy_options.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <limits>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "cli/home_path.h"
#include "cli/table.h"
#include "cql/limits.h"

namespace tholos::cli {
namespace {

// Bad records end a COPY FROM unless it is told otherwise: a wrong file is noticed early.
constexpr uint64_t kErrorsMaxDefault = 1000;
constexpr int kInFlightMax = 100'000;
constexpr int kDigitsMax = 17;

absl::Status Expected(std::string_view what, const std::string& found) {
  return absl::InvalidArgumentError(
      absl::StrCat("expected ", std::string(what), ", found '", found, "'"));
}

absl::Status SetCharacter(const std::string& value, char* out) {
  const std::string unescaped = value == "\\t" ? "\t" : value;
  if (unescaped.size() != 1 || unescaped[0] == '\n' || unescaped[0] == '\r') {
    return Expected("one character of one byte", value);
  }
  *out = unescaped[0];
  return absl::OkStatus();
}

absl::Status SetBool(const std::string& value, bool* out) {
  std::string lower = value;
  std::transform(lower.begin(), lower.end(), lower.begin(), [](char c) {
    return static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  });
  if (lower != "true" && lower != "false") return Expected("TRUE or FALSE", value);
  *out = lower == "true";
  return absl::OkStatus();
}

template <typename T>
absl::Status SetNumber(const std::string& value, T low, T high, T* out) {
  T number = 0;
  if (!absl::SimpleAtoi(value, &number) || number < low || number > high) {
    return Expected(absl::StrCat("a number from ", low, " to ", high), value);
  }
  *out = number;
  return absl::OkStatus();
}

// -1: all.
absl::Status SetCount(const std::string& value, uint64_t* out) {
  if (value == "-1") {
    *out = std::numeric_limits<uint64_t>::max();
    return absl::OkStatus();
  }
  if (!absl::SimpleAtoi(value, out)) return Expected("a number of rows, or -1", value);
  return absl::OkStatus();
}

absl::Status SetToken(const std::string& value, std::optional<int64_t>* out) {
  int64_t token = 0;
  if (!absl::SimpleAtoi(value, &token)) return Expected("a token", value);
  *out = token;
  return absl::OkStatus();
}

absl::Status SetText(const std::string& value, std::string* out) {
  *out = value;
  return absl::OkStatus();
}

// 'True, False'
absl::Status SetBooleans(const std::string& value, std::pair<std::string, std::string>* out) {
  const size_t comma = value.find(',');
  if (comma != value.npos) {
    out->first = std::string(absl::StripAsciiWhitespace(value.substr(0, comma)));
    out->second = std::string(absl::StripAsciiWhitespace(value.substr(comma + 1)));
  }
  const bool good = !out->first.empty() && !out->second.empty() && out->first != out->second;
  return good ? absl::OkStatus() : Expected("two words, as 'true, false'", value);
}

absl::Status SetMark(const std::string& value, char* out, NumberMarks* marks) {
  marks->given = true;
  if (value.empty() && out == &marks->group) {
    *out = '\0';
    return absl::OkStatus();
  }
  return SetCharacter(value, out);
}

template <typename T>
absl::Status SetChoice(const std::string& value, std::vector<std::pair<std::string, T>> choices,
                       T* out) {
  std::vector<std::string> names;
  for (const auto& [name, choice] : choices) {
    names.push_back(name);
    if (name != absl::AsciiStrToLower(value)) continue;
    *out = choice;
    return absl::OkStatus();
  }
  return Expected(absl::StrJoin(names, " or "), value);
}

using Setter = std::function<absl::Status(const std::string& value)>;
using OptionSetters = std::map<std::string, Setter>;

// What cqlsh has, and what has no meaning here: a COPY is one process, sends rows one by one, and always
// prepares.
constexpr const char* kWithoutEffect[] = {
    "CHILDTIMEOUT",        "CHUNKSIZE",          "MAXBACKOFFATTEMPTS", "MAXBATCHSIZE",
    "MAXINFLIGHTMESSAGES", "MAXPENDINGCHUNKS",   "MINBATCHSIZE",       "NUMPROCESSES",
    "PAGETIMEOUT",         "PREPAREDSTATEMENTS", "RATEFILE",           "REPORTFREQUENCY",
    "REQUESTTIMEOUT"};

bool HasEffect(const std::string& name) {
  return std::ranges::find(kWithoutEffect, name) == std::end(kWithoutEffect);
}

using Given = std::vector<std::pair<std::string, std::string>>;

// The sections of a cqlshrc that are about this COPY, the more special ones last.
absl::StatusOr<Given> ReadConfigFile(const std::string& path, const CopyCommand& command) {
  std::ifstream in(path);
  if (!in)
    return absl::InvalidArgumentError(absl::StrCat("CONFIGFILE: ", CannotOpen("read", path)));
  const std::string direction = command.from ? "copy-from" : "copy-to";
  const std::string table = absl::StrCat(":", command.table.keyspace, ".", command.table.table);
  const std::string names[] = {"copy", direction, "copy" + table, direction + table};
  Given found[std::size(names)];
  Given* section = nullptr;
  for (std::string line; std::getline(in, line);) {
    const std::string text(absl::StripAsciiWhitespace(line));
    if (text.empty() || text[0] == '#' || text[0] == ';') continue;
    if (text.front() == '[' && text.back() == ']') {
      const auto* const name = std::ranges::find(names, text.substr(1, text.size() - 2));
      section = name == std::end(names) ? nullptr : &found[name - names];
      continue;
    }
    const size_t sign = text.find_first_of("=:");
    if (section == nullptr || sign == text.npos) continue;
    section->emplace_back(absl::AsciiStrToUpper(absl::StripAsciiWhitespace(text.substr(0, sign))),
                          std::string(absl::StripAsciiWhitespace(text.substr(sign + 1))));
  }
  Given options;
  for (const Given& each : found) options.insert(options.end(), each.begin(), each.end());
  return options;
}

// Applies what the command gives, and before it what its file does; the first that fails is named.
// `other` are the options of the other direction.
absl::Status Apply(const CopyCommand& command, const OptionSetters& options,
                   const OptionSetters& other, std::string* notes) {
  Given given;
  for (const auto& [name, value] : command.options) {
    if (name != "CONFIGFILE") continue;
    THOLOS_ASSIGN_OR_RETURN(given, ReadConfigFile(ExpandHome(value), command));
  }
  given.insert(given.end(), command.options.begin(), command.options.end());
  for (const auto& [name, value] : given) {
    if (name == "CONFIGFILE") continue;
    const auto found = options.find(name);
    if (found == options.end()) {
      if (!HasEffect(name) || other.contains(name)) {
        if (notes != nullptr) absl::StrAppend(notes, name, " has no effect here\n");
        continue;
      }
      std::vector<std::string> known = {"CONFIGFILE"};
      for (const auto& [each, setter] : options) known.push_back(each);
      return absl::InvalidArgumentError(absl::StrCat("COPY ", command.from ? "FROM" : "TO",
                                                     " has no option ", name, "; it has ",
                                                     absl::StrJoin(known, ", ")));
    }
    const absl::Status status = found->second(value);
    if (!status.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(name, ": ", status.message()));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckFormat(const CsvFormat& format, const NumberMarks& numbers) {
  if (format.delimiter == format.quote || format.delimiter == format.escape) {
    return absl::InvalidArgumentError("DELIMITER is the same character as QUOTE or ESCAPE");
  }
  for (const char c : format.null) {
    if (c == format.delimiter || c == format.quote || c == '\n' || c == '\r') {
      return absl::InvalidArgumentError("NULL has a delimiter, a quote or a line break in it");
    }
  }
  if (numbers.decimal == numbers.group) {
    return absl::InvalidArgumentError("DECIMALSEP is the same character as THOUSANDSSEP");
  }
  return absl::OkStatus();
}

// As cqlsh has it.
CsvFormat DefaultFormat() { return {.escape = '\\'}; }

OptionSetters FormatOptions(CsvFormat* format, ValueFormat* values) {
  return {
      {"DELIMITER", [=](auto& v) { return SetCharacter(v, &format->delimiter); }},
      {"QUOTE", [=](auto& v) { return SetCharacter(v, &format->quote); }},
      {"ESCAPE", [=](auto& v) { return SetCharacter(v, &format->escape); }},
      {"NULL", [=](auto& v) { return SetText(v, &format->null); }},
      {"DATETIMEFORMAT", [=](auto& v) { return SetText(v, &values->datetime); }},
      {"BOOLSTYLE", [=](auto& v) { return SetBooleans(v, &values->booleans); }},
      {"DECIMALSEP",
       [=](auto& v) { return SetMark(v, &values->numbers.decimal, &values->numbers); }},
      {"THOUSANDSSEP",
       [=](auto& v) { return SetMark(v, &values->numbers.group, &values->numbers); }},
  };
}

OptionSetters OptionsOf(ExportOptions* options) {
  OptionSetters known = FormatOptions(&options->format, &options->values);
  known.merge(OptionSetters{
      {"HEADER", [=](auto& v) { return SetBool(v, &options->header); }},
      {"ENCODING", [=](auto& v) { return SetText(v, &options->encoding); }},
      {"MAXROWS", [=](auto& v) { return SetCount(v, &options->max_rows); }},
      {"TTLS", [=](auto& v) { return SetBool(v, &options->ttls); }},
      {"PAGESIZE",
       [=](auto& v) { return SetNumber<uint32_t>(v, 1, 100'000, &options->page_rows); }},
      {"INFLIGHT", [=](auto& v) { return SetNumber<int>(v, 1, 256, &options->ranges_at_once); }},
      {"MAXREQUESTS", [=](auto& v) { return SetNumber<int>(v, 1, 256, &options->ranges_at_once); }},
      {"BEGINTOKEN", [=](auto& v) { return SetToken(v, &options->begin_token); }},
      {"ENDTOKEN", [=](auto& v) { return SetToken(v, &options->end_token); }},
      {"FLOATPRECISION",
       [=](auto& v) { return SetNumber<int>(v, 1, kDigitsMax, &options->values.float_digits); }},
      {"DOUBLEPRECISION",
       [=](auto& v) { return SetNumber<int>(v, 1, kDigitsMax, &options->values.double_digits); }},
      {"MAXOUTPUTSIZE",
       [=](auto& v) {
         uint64_t rows = 0;
         const absl::Status status = SetCount(v, &rows);
         options->rows_per_output = rows == std::numeric_limits<uint64_t>::max() ? 0 : rows;
         return status;
       }},
  });
  return known;
}

OptionSetters OptionsOf(LoadOptions* options) {
  OptionSetters known = {
      {"CLEAREMPTY", [=](auto& v) { return SetBool(v, &options->clears_empty.emplace()); }},
      {"CUTTIMESTAMPS", [=](auto& v) { return SetBool(v, &options->values.cuts_timestamps); }},
      // What is given is not looked for.
      {"DELIMITER",
       [=](auto& v) {
         options->finds_delimiter = false;
         return SetCharacter(v, &options->format.delimiter);
       }},
      {"ESCAPE",
       [=](auto& v) {
         options->finds_escape = false;
         options->format.escape_scope = EscapeScope::kEverything;
         return SetCharacter(v, &options->format.escape);
       }},
      {"TEXTESCAPES",
       [=](auto& v) {
         options->finds_text_escapes = false;
         return SetChoice<TextEscapes>(v,
                                       {{"none", TextEscapes::kNone},
                                        {"single", TextEscapes::kSingle},
                                        {"double", TextEscapes::kDouble}},
                                       &options->format.text_escapes);
       }},
      {"BLOBFORMAT",
       [=](auto& v) {
         return SetChoice<BlobFormat>(v,
                                      {{"hex", BlobFormat::kHex}, {"base64", BlobFormat::kBase64}},
                                      &options->values.blobs);
       }},
  };
  known.merge(FormatOptions(&options->format, &options->values));
  known.merge(OptionSetters{
      {"HEADER", [=](auto& v) { return SetBool(v, &options->header.emplace()); }},
      {"ENCODING", [=](auto& v) { return SetText(v, &options->encoding); }},
      {"MAXROWS", [=](auto& v) { return SetCount(v, &options->max_rows); }},
      {"SKIPROWS", [=](auto& v) { return SetCount(v, &options->skip_rows); }},
      {"SKIPCOLS",
       [=](auto& v) {
         options->skip_columns.clear();
         for (const absl::string_view name : absl::StrSplit(v, ',', absl::SkipWhitespace())) {
           options->skip_columns.emplace_back(absl::StripAsciiWhitespace(name));
         }
         return absl::OkStatus();
       }},
      {"MAXERRORS", [=](auto& v) { return SetCount(v, &options->max_errors); }},
      {"MAXPARSEERRORS", [=](auto& v) { return SetCount(v, &options->max_parse_errors); }},
      {"MAXINSERTERRORS", [=](auto& v) { return SetCount(v, &options->max_insert_errors); }},
      {"MAXATTEMPTS", [=](auto& v) { return SetNumber<int>(v, 1, 1000, &options->attempts_max); }},
      {"INFLIGHT",
       [=](auto& v) { return SetNumber<int>(v, 1, kInFlightMax, &options->in_flight); }},
      {"INGESTRATE",
       [=](auto& v) {
         return SetNumber<uint64_t>(v, 1, uint64_t{1} << 40, &options->rows_per_second);
       }},
      {"TTL",
       [=](auto& v) {
         if (v == "-1") return absl::OkStatus();  // none, as cqlsh has it
         return SetNumber<int32_t>(v, 0, cql::kTtlSecondsMax, &options->ttl_seconds.emplace());
       }},
      {"ERRFILE", [=](auto& v) { return SetText(ExpandHome(v), &options->bad_file); }},
  });
  return known;
}

}  // namespace

const std::vector<std::string>& CopyOptionNames() {
  static const auto* names = [] {
    ExportOptions to;
    LoadOptions from;
    OptionSetters all = OptionsOf(&to);
    all.merge(OptionsOf(&from));
    auto* sorted = new std::vector<std::string>{"CONFIGFILE"};
    for (const auto& [name, setter] : all) sorted->push_back(name);
    std::ranges::sort(*sorted);
    return sorted;
  }();
  return *names;
}

absl::StatusOr<ExportOptions> ExportOptionsOf(const CopyCommand& command, std::string* notes) {
  ExportOptions options;
  options.table = command.table;
  options.columns = command.columns;
  options.format = DefaultFormat();
  LoadOptions other;
  THOLOS_RETURN_IF_ERROR(Apply(command, OptionsOf(&options), OptionsOf(&other), notes));
  THOLOS_RETURN_IF_ERROR(CheckFormat(options.format, options.values.numbers));
  options.header |= options.ttls;  // Only their names tell these fields from the columns.
  return options;
}

bool IsStream(const std::string& path) {
  // These name a descriptor of this process, which may well lead to a regular file.
  if (path.starts_with("/dev/std") || path.starts_with("/dev/fd/") || path.starts_with("/proc/"))
    return true;
  std::error_code ignored;
  return std::filesystem::is_other(path, ignored);
}

std::string BadFileOf(const std::optional<std::string>& path, const TableName& table) {
  if (path.has_value() && !IsStream(*path)) return *path + ".bad";
  return absl::StrCat("import_", table.keyspace, "_", table.table, ".bad");
}

LoadOptions LoadDefaultsOf(const CopyCommand& command) {
  LoadOptions options;
  options.table = command.table;
  options.columns = command.columns;
  options.format = DefaultFormat();
  options.max_errors = kErrorsMaxDefault;
  options.bad_file = BadFileOf(command.file, command.table);
  return options;
}

absl::StatusOr<LoadOptions> LoadOptionsOf(const CopyCommand& command, LoadOptions defaults,
                                          std::string* notes) {
  LoadOptions options = std::move(defaults);
  ExportOptions other;
  THOLOS_RETURN_IF_ERROR(Apply(command, OptionsOf(&options), OptionsOf(&other), notes));
  THOLOS_RETURN_IF_ERROR(CheckFormat(options.format, options.values.numbers));
  return options;
}

absl::StatusOr<LoadOptions> LoadOptionsOf(const CopyCommand& command, std::string* notes) {
  return LoadOptionsOf(command, LoadDefaultsOf(command), notes);
}

}  // namespace tholos::cli
