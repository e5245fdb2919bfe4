#include "cli/load/value_text.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/types/date.h"
#include "data/types/literal.h"
#include "data/types/shown.h"
#include "data/types/timestamp.h"

namespace tholos::cli {
namespace {

using data::TypeId;

constexpr size_t kGroupDigits = 3;

bool IsInteger(TypeId type) {
  return type == TypeId::kTinyint || type == TypeId::kSmallint || type == TypeId::kInt ||
         type == TypeId::kBigint || type == TypeId::kCounter || type == TypeId::kVarint;
}
std::string_view Trimmed(std::string_view text) {
  return base::ToStd(absl::StripAsciiWhitespace(base::ToAbsl(text)));
}

absl::Status Refused(std::string_view text, std::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("'", std::string(text), "' ", std::string(why)));
}

// ---- numbers ----

// A number cut at its marks.
struct Digits {
  std::string_view sign;
  std::string_view whole;     // with the marks of its groups
  std::string_view fraction;  // and exponent
};

Digits Cut(std::string_view text, size_t mark) {
  Digits digits;
  const size_t sign = text.starts_with('-') || text.starts_with('+') ? 1 : 0;
  digits.sign = text.substr(0, sign);
  digits.whole = text.substr(sign, mark == text.npos ? mark : mark - sign);
  if (mark != text.npos) digits.fraction = text.substr(mark + 1);
  return digits;
}

// 1.234.567
bool HasGroups(std::string_view whole, char mark) {
  size_t group = whole.find(mark);
  if (group == whole.npos || group == 0 || group > kGroupDigits) return false;
  while (group < whole.size()) {
    whole.remove_prefix(group + 1);
    group = std::min(whole.find(mark), whole.size());
    if (group != kGroupDigits) return false;
  }
  return true;
}

std::string Plain(const Digits& digits, char group) {
  std::string out(digits.sign);
  for (const char c : digits.whole) {
    if (c != group) out.push_back(c);
  }
  if (!digits.fraction.empty()) absl::StrAppend(&out, ".", std::string(digits.fraction));
  return out;
}

char Other(char mark) { return mark == ',' ? '.' : ','; }

// The mark before the fraction, if the number alone tells: one mark that comes once, unless three
// digits follow it; or the last of two kinds. With groups only, there is none.
struct Marks {
  char decimal = '\0';
  char group = '\0';
  bool known = false;
};

Marks MarksOf(std::string_view text) {
  const size_t last = text.find_last_of(".,");
  if (last == text.npos) return {.known = true};
  const char mark = text[last];
  const bool once = text.find(mark) == last;
  const Digits digits = Cut(text, last);
  if (text.find(Other(mark)) != text.npos) {
    return once && HasGroups(digits.whole, Other(mark)) ? Marks{mark, Other(mark), true} : Marks();
  }
  if (!once) return HasGroups(Cut(text, text.npos).whole, mark) ? Marks{'\0', mark, true} : Marks();
  const bool maybe_group = digits.fraction.size() == kGroupDigits &&
                           digits.fraction.find_first_not_of("0123456789") == text.npos &&
                           !digits.whole.empty() && digits.whole.size() <= kGroupDigits &&
                           digits.whole != "0";
  return maybe_group ? Marks() : Marks{mark, '\0', true};
}

// 1 234,5 and 1'234.5 without these marks, which can only stand between groups.
std::string WithoutSpacedGroups(std::string_view text) {
  const auto is_mark = [](char c) { return c == ' ' || c == '\'' || (c & 0x80) != 0; };
  if (std::ranges::none_of(text, is_mark)) return std::string(text);
  const std::string spaced = absl::StrReplaceAll(
      base::ToAbsl(text), {{"'", " "}, {"\u2019", " "}, {"\u00A0", " "}, {"\u202F", " "}});
  const size_t mark = spaced.find_first_of(".,");
  const Digits digits = Cut(spaced, mark);
  const bool grouped =
      HasGroups(digits.whole, ' ') && digits.fraction.find_first_of(" .,") == text.npos;
  return grouped ? absl::StrReplaceAll(spaced, {{" ", ""}}) : std::string(text);
}

// With a point before the fraction, and nothing between groups.
absl::StatusOr<std::string> PlainNumber(TypeId type, std::string_view text,
                                        const NumberMarks& marks) {
  if (marks.given) {
    if (marks.decimal != '.' && text.find('.') != text.npos && marks.group != '.') {
      return Refused(text, "has a point, which is neither DECIMALSEP nor THOUSANDSSEP");
    }
    const Digits digits = Cut(text, text.find(marks.decimal));
    const size_t last = digits.whole.rfind(marks.group);
    if (last != text.npos && digits.whole.size() - last - 1 != kGroupDigits)
      return Refused(text, "does not have three digits after its last THOUSANDSSEP");
    return Plain(digits, marks.group);
  }
  if (text.find(',') == text.npos && (marks.decimal == '.' || text.find('.') == text.npos)) {
    // 1.234.567 has no decimal point. 1.000 need not have one where only whole numbers are.
    const bool may_have_groups = std::count(text.begin(), text.end(), '.') > 1 ||
                                 (IsInteger(type) && marks.group == '\0' && !MarksOf(text).known);
    if (!may_have_groups) return std::string(text);
  }
  const Marks own = MarksOf(text);
  if (own.known) {
    const size_t mark = own.decimal == '\0' ? text.npos : text.find(own.decimal);
    return Plain(Cut(text, mark), own.group);
  }
  const size_t mark = text.find_first_of(".,");
  if (mark == text.find_last_of(".,")) {
    if (text[mark] == marks.group) return Plain(Cut(text, text.npos), marks.group);
    if (text[mark] == ',' && marks.decimal == ',') return Plain(Cut(text, mark), '\0');
  }
  return Refused(
      text,
      "can be two numbers: DECIMALSEP says what stands before the fraction, THOUSANDSSEP "
      "what between thousands");
}

// A program that holds whole numbers as floats, as pandas does in a column with gaps, writes 7 as 7.0. From 2^53 on, one float stands
// for several of them. `number` has only zeros after its point.
absl::Status CheckExact(std::string_view number) {
  constexpr size_t kDigitsOf2To53 = 16;
  double value = 0;
  if (number.size() < kDigitsOf2To53 || !absl::SimpleAtod(base::ToAbsl(number), &value) ||
      std::abs(value) < 0x1p53 || absl::StrFormat("%.1f", value) != number)
    return absl::OkStatus();
  return Refused(number, "is a float beyond 2^53, which may have lost digits; export integers");
}

absl::StatusOr<std::string> NumberText(TypeId type, std::string_view text,
                                       const NumberMarks& marks) {
  text = Trimmed(text);
  const std::string joined = marks.given ? std::string(text) : WithoutSpacedGroups(text);
  THOLOS_ASSIGN_OR_RETURN(std::string plain, PlainNumber(type, joined, marks));
  // Tables of other programs write 7 as 7.0.
  const size_t point = IsInteger(type) ? plain.find('.') : plain.npos;
  if (point != plain.npos && point > 0 && plain.find_first_not_of('0', point + 1) == plain.npos) {
    THOLOS_RETURN_IF_ERROR(CheckExact(plain));
    plain.resize(point);
  }
  return plain;
}

// Python, pandas, R and C write infinity as inf, and C also has -nan.
std::string_view InCqlSpelling(TypeId type, std::string_view number) {
  if ((type != TypeId::kFloat && type != TypeId::kDouble) || number.size() > 4) return number;
  const auto is = [number](const char* word) {
    return absl::EqualsIgnoreCase(base::ToAbsl(number), word);
  };
  if (is("inf") || is("+inf")) return "Infinity";
  return is("-inf") ? "-Infinity" : is("-nan") ? "NaN" : number;
}

// 1234.5 with other marks.
std::string MarkNumber(const std::string& plain, const NumberMarks& marks) {
  const size_t point = plain.find_first_of(".eE");
  std::string whole = plain.substr(0, point);
  if (absl::ascii_isdigit(static_cast<unsigned char>(whole.back())) == 0) return plain;  // NaN
  const size_t digits = whole.starts_with('-') ? 1 : 0;
  if (marks.group != '\0') {
    for (size_t at = whole.size(); at > digits + kGroupDigits;) {
      at -= kGroupDigits;
      whole.insert(at, 1, marks.group);
    }
  }
  if (point == plain.npos) return whole;
  std::string rest = plain.substr(point);
  if (rest[0] == '.') rest[0] = marks.decimal;
  return whole + rest;
}

// ---- truth ----

absl::StatusOr<std::string> ParseBoolean(std::string_view text, const ValueFormat& format,
                                         data::Guesses* guesses) {
  const std::string word(Trimmed(text));
  const auto is = [&](const std::string& known) { return absl::EqualsIgnoreCase(word, known); };
  // For cqlsh everything but one word is false.
  const auto yes = [&](const std::string& of_cqlsh) {
    if (!absl::EqualsIgnoreCase(base::ToAbsl(text), of_cqlsh))
      data::AddGuess("a word such as yes, t or 1 is true; cqlsh would store false", guesses);
    return data::EncodeBoolean(true);
  };
  if (!format.booleans.first.empty()) {
    if (is(format.booleans.first)) return yes(format.booleans.first);
    if (is(format.booleans.second)) return data::EncodeBoolean(false);
    return Refused(
        text, absl::StrCat("is neither ", format.booleans.first, " nor ", format.booleans.second));
  }
  constexpr const char* kTrue[] = {"true", "t", "yes", "y", "on", "1"};
  constexpr const char* kFalse[] = {"false", "f", "no", "n", "off", "0"};
  if (std::ranges::any_of(kTrue, is)) return yes("true");
  if (std::ranges::any_of(kFalse, is)) return data::EncodeBoolean(false);
  return Refused(text, "is neither true nor false");
}

// ---- blobs ----

// Only what an encoder writes, with its padding.
std::optional<std::string> DecodeBase64(std::string_view text) {
  std::string bytes;
  const bool valid = absl::Base64Unescape(base::ToAbsl(text), &bytes);
  if (!valid || absl::Base64Escape(bytes) != text) return std::nullopt;
  return bytes;
}

absl::StatusOr<std::string> ParseBlob(const data::DataType& type, std::string_view text,
                                      BlobFormat format) {
  text = Trimmed(text);
  if (text.empty()) return std::string();
  if (format == BlobFormat::kUnknown) format = BlobFormatOf(text);
  if (format == BlobFormat::kBase64) {
    std::optional<std::string> bytes = DecodeBase64(text);
    if (bytes.has_value()) return *std::move(bytes);
    return absl::InvalidArgumentError(absl::StrCat("expected base64, not ", data::Shown(text)));
  }
  absl::StatusOr<std::string> bytes = type.FromText(text);
  if (bytes.ok() || !DecodeBase64(text).has_value()) return bytes;
  return absl::InvalidArgumentError(
      absl::StrCat(bytes.status().message(), "; if it is base64, give BLOBFORMAT = 'base64'"));
}

// ---- times ----

constexpr char kMillisFormat[] = "%Q";

// Python's %f is a fraction, its %z takes +01:00 and Z as well, and its %Y reads four digits.
std::string AbslFormat(const std::string& format, bool reads) {
  return absl::StrReplaceAll(format, {{"%%", "%%"},
                                      {"%f", reads ? "%E*f" : "%E3f"},
                                      {"%z", reads ? "%Ez" : "%z"},
                                      {"%Y%m", "%E4Y%m"},
                                      {"%Y%d", "%E4Y%d"}});
}

absl::StatusOr<std::string> EncodeTime(TypeId type, absl::Time time, std::string_view text) {
  if (type == TypeId::kTimestamp) {
    const int64_t millis = absl::ToUnixMillis(time);
    if (absl::AbsDuration(time - absl::FromUnixMillis(millis)) < absl::Milliseconds(1))
      return data::EncodeBigint(millis);
    return Refused(text, "is out of the range of timestamp");
  }
  const int64_t day = absl::Floor(time - absl::UnixEpoch(), absl::Hours(24)) / absl::Hours(24);
  if (day != static_cast<int32_t>(day)) return Refused(text, "is out of the range of date");
  return data::EncodeDate(static_cast<uint32_t>(day + data::kEpochDay));
}

// CQL reads a number as days since the year -5877641, milliseconds since 1970, or nanoseconds since
// midnight. Files have spreadsheet day numbers (46085), seconds, microseconds and runs of digits (20260304,
// 103000) as well. CQL's unit is believed only where the result is plausible.
absl::StatusOr<std::string> ParseTimeNumber(const data::DataType& type, std::string_view text,
                                            int64_t number) {
  const auto within = [number](int64_t low, int64_t high) {
    return low <= number && number < high;
  };
  if (type.id() == TypeId::kTime) {
    if (!within(1, 1'000'000'000)) return type.FromText(text);
    return Refused(text, "would be nanoseconds since midnight; write the time as 10:30:00");
  }
  if (type.id() == TypeId::kTimestamp) {
    // 10^10 ms are 116 days, and 10^13 ms lead to the year 2286.
    constexpr int64_t kLow = 10'000'000'000;
    constexpr int64_t kHigh = 1000 * kLow;
    if (within(-9999, 10'000) || within(kLow, kHigh) || within(-kHigh, -kLow)) {
      return type.FromText(text);
    }
    return Refused(
        text, absl::StrCat("as milliseconds would be ", type.ToDisplay(data::EncodeBigint(number)),
                           "; DATETIMEFORMAT names its form, such as '%s' for seconds "
                           "since 1970, '%Q' for milliseconds, or '%Y%m%d'"));
  }
  constexpr int64_t kDaysOfTenMillennia = 3'652'425;
  if (within(data::kEpochDay - kDaysOfTenMillennia, data::kEpochDay + kDaysOfTenMillennia)) {
    return type.FromText(text);
  }
  // A year at the end, 19xx or 20xx, gives no valid month here, so ddmmyyyy cannot pass for yyyymmdd.
  if (text.size() == 8 && within(10'000'000, 30'000'000)) {
    absl::StatusOr<std::string> day =
        type.FromText(base::StrCat(text.substr(0, 4), "-", text.substr(4, 2), "-", text.substr(6)));
    if (day.ok()) return day;
  }
  return Refused(text,
                 "is a number, not a date; write dates as 2026-01-31, or name their form with "
                 "DATETIMEFORMAT");
}

std::optional<absl::Time> ParseFormatted(const std::string& format, std::string_view text) {
  if (format == kMillisFormat) {
    int64_t millis = 0;
    if (!absl::SimpleAtoi(base::ToAbsl(text), &millis)) return std::nullopt;
    return absl::FromUnixMillis(millis);
  }
  absl::Time time;
  std::string error;
  if (format.empty() || !absl::ParseTime(AbslFormat(format, true), std::string(text),
                                         absl::UTCTimeZone(), &time, &error)) {
    return std::nullopt;
  }
  return time;
}

// Abseil skips the fields that it does not evaluate, takes 26 for the year 26, and converts a date with an offset to UTC.
absl::StatusOr<std::string> EncodeFormatted(TypeId type, absl::Time time, const std::string& format,
                                            std::string_view text) {
  const auto has = [&format](std::string_view field) { return format.find(field) != format.npos; };
  const auto shows = [text](std::string_view part) { return text.find(part) != text.npos; };
  if ((has("%j") || has("%G") || has("%g") || has("%V")) && !has("%d"))
    return Refused(text,
                   "cannot be read by its day of the year or its ISO week: DATETIMEFORMAT needs a "
                   "month and a day");
  if (has("%Z") && !has("%z") &&
      std::ranges::none_of(std::array{"UTC", "GMT", "Z"}, [&](const char* zone) {
        return ParseFormatted(absl::StrReplaceAll(format, {{"%Z", zone}}), text).has_value();
      }))
    return Refused(text, "is not in UTC, the only zone that %Z reads; %z reads an offset");
  if (const int64_t year = absl::ToCivilYear(time, absl::UTCTimeZone()).year();
      has("%Y") && year > 0 && year < 100 && !shows(absl::StrCat(absl::Dec(year, absl::kZeroPad4))))
    return Refused(text, "has a year of two digits, which is %y in DATETIMEFORMAT");
  if (type == TypeId::kDate && has("%z"))
    time = ParseFormatted(absl::StrReplaceAll(format, {{"%z", "%Z"}}), text).value_or(time);
  return EncodeTime(type, time, text);
}

// For a valid timestamp as CQL writes it.
bool HasDigitsBelowMillis(std::string_view text) {
  const size_t point = text.find_first_of(".,");
  if (point == text.npos) return false;
  const std::string_view fraction = text.substr(point + 1);
  return fraction.substr(0, fraction.find_first_not_of("0123456789")).find_first_not_of('0', 3) !=
         text.npos;
}

absl::Status CheckCut(std::string_view text, const ValueFormat& format) {
  if (format.cuts_timestamps) return absl::OkStatus();
  if (format.is_key)
    return Refused(text,
                   "has digits below a millisecond, which a timestamp cannot hold, so different "
                   "keys could become one; CUTTIMESTAMPS = TRUE drops them all the same");
  data::AddGuess("a timestamp holds milliseconds, and further digits are dropped", format.notes);
  return absl::OkStatus();
}

absl::StatusOr<std::string> ParseTime(const data::DataType& type, std::string_view text,
                                      const ValueFormat& format) {
  if (type.id() == TypeId::kTimestamp && data::IsNow(Trimmed(text))) {
    return data::EncodeBigint(absl::ToUnixMillis(absl::Now()));
  }
  const bool has_day = type.id() != TypeId::kTime;
  const auto time = has_day ? ParseFormatted(format.datetime, text) : std::nullopt;
  const bool is_timestamp = type.id() == TypeId::kTimestamp;
  if (time.has_value()) {
    THOLOS_ASSIGN_OR_RETURN(std::string bytes,
                            EncodeFormatted(type.id(), *time, format.datetime, text));
    if (is_timestamp && absl::FromUnixMillis(data::DecodeBigint(bytes)) != *time)
      THOLOS_RETURN_IF_ERROR(CheckCut(text, format));
    return bytes;
  }
  if (int64_t number = 0; absl::SimpleAtoi(base::ToAbsl(text), &number)) {
    return ParseTimeNumber(type, Trimmed(text), number);
  }
  absl::StatusOr<std::string> bytes = type.FromText(text);
  if (bytes.ok() && is_timestamp && HasDigitsBelowMillis(text))
    THOLOS_RETURN_IF_ERROR(CheckCut(text, format));
  if (bytes.ok() || !has_day) return bytes;
  if (format.datetime.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(bytes.status().message(), "; DATETIMEFORMAT names another form"));
  }
  return absl::InvalidArgumentError(absl::StrCat("expected a ", std::string(type.name()), " as '",
                                                 format.datetime, "', found '", std::string(text),
                                                 "'"));
}

// ---- values ----

// Times and blobs have the same forms inside a collection as outside. Numbers and booleans do not.
absl::StatusOr<std::string> ParseElement(const data::DataType& type, std::string_view text,
                                         const ValueFormat& format) {
  const TypeId id = type.id();
  if (id == TypeId::kBlob) return ParseBlob(type, text, format.blobs);
  if (id == TypeId::kDuration && text.empty()) text = "0s";  // as SELECT JSON writes it
  const bool is_time = id == TypeId::kTimestamp || id == TypeId::kDate || id == TypeId::kTime;
  // pandas writes 7 as 7.0 in a column with gaps.
  if ((IsInteger(id) || id == TypeId::kTimestamp) && text.size() > 2 && text.ends_with(".0") &&
      text.find_first_not_of("-0123456789") == text.size() - 2 &&
      (IsInteger(id) || !ParseFormatted(format.datetime, text))) {
    THOLOS_RETURN_IF_ERROR(CheckExact(text));
    text.remove_suffix(2);
  }
  return is_time ? ParseTime(type, text, format) : type.FromText(InCqlSpelling(id, text));
}

absl::StatusOr<std::string> ParseComposite(const data::DataType& type, std::string_view text,
                                           const ValueFormat& format, data::Guesses* guesses) {
  const data::SimpleParser parse = [&format](const data::DataType& element,
                                             std::string_view value) {
    return ParseElement(element, value, format);
  };
  THOLOS_ASSIGN_OR_RETURN(
      std::string bytes,
      data::ParseLiteral(type, Trimmed(text), data::LiteralOptions{parse, format.null, guesses}));
  THOLOS_RETURN_IF_ERROR(type.Validate(bytes));
  return bytes;
}

}  // namespace

bool IsNumber(TypeId type) {
  return IsInteger(type) || type == TypeId::kFloat || type == TypeId::kDouble ||
         type == TypeId::kDecimal;
}
bool IsText(TypeId type) { return type == TypeId::kText || type == TypeId::kAscii; }

std::string ValueToText(const data::DataType& type, std::string_view bytes,
                        const ValueFormat& format) {
  if (IsText(type.id())) return std::string(bytes);
  if (bytes.empty() && type.id() != TypeId::kBlob && type.is_simple()) return "''";
  if (type.id() == TypeId::kTimestamp && !format.datetime.empty()) {
    if (format.datetime == kMillisFormat) return absl::StrCat(data::DecodeBigint(bytes));
    return absl::FormatTime(AbslFormat(format.datetime, false),
                            absl::FromUnixMillis(data::DecodeBigint(bytes)), absl::UTCTimeZone());
  }
  if (type.id() == TypeId::kBoolean && !format.booleans.first.empty()) {
    return data::DecodeBoolean(bytes) ? format.booleans.first : format.booleans.second;
  }
  if (!IsNumber(type.id())) return type.ToDisplay(bytes);
  std::string text = type.ToDisplay(bytes);
  if (type.id() == TypeId::kFloat && format.float_digits > 0) {
    text = absl::StrFormat("%.*g", format.float_digits, data::DecodeFloat(bytes));
  } else if (type.id() == TypeId::kDouble && format.double_digits > 0) {
    text = absl::StrFormat("%.*g", format.double_digits, data::DecodeDouble(bytes));
  }
  return format.numbers.given ? MarkNumber(text, format.numbers) : text;
}

absl::StatusOr<std::string> ValueFromText(const data::DataType& type, std::string_view text,
                                          const ValueFormat& format, data::Guesses* guesses) {
  const TypeId id = type.id();
  if (IsText(id)) return type.FromText(text);
  if (Trimmed(text) == "''") return type.FromText("");
  if (id == TypeId::kBoolean) return ParseBoolean(text, format, guesses);
  if (!type.is_simple()) return ParseComposite(type, text, format, guesses);
  if (!IsNumber(id)) return ParseElement(type, text, format);
  THOLOS_ASSIGN_OR_RETURN(const std::string number, NumberText(id, text, format.numbers));
  if (!format.numbers.given && !IsInteger(id) && number.find('.') == number.npos &&
      std::ranges::count(text, '.') == 1 && !Trimmed(text).ends_with('.'))
    data::AddGuess(
        "a point separates thousands, because other numbers have a decimal comma; cqlsh would take "
        "it for a decimal point",
        guesses);
  absl::StatusOr<std::string> bytes = type.FromText(InCqlSpelling(id, number));
  return bytes.ok() ? bytes : type.FromText(text);  // whose error shows the text as it stands
}

bool LacksZone(std::string_view timestamp, const ValueFormat& format) {
  if (ParseFormatted(format.datetime, timestamp).has_value())
    return std::ranges::none_of(std::array{"%z", "%Z", "%s", "%Q"}, [&](const char* zone) {
      return absl::StrContains(format.datetime, zone);
    });
  return data::ParseTimestampMillis(base::StrCat(Trimmed(timestamp), "+0000")).ok();
}

CommaUse CommaUseOf(std::string_view number) {
  if (std::ranges::none_of(number, [](char c) { return c == '.' || c == ','; })) {
    return CommaUse::kUnknown;
  }
  const std::string plain = WithoutSpacedGroups(Trimmed(number));
  const auto is_part = [](char c) { return c >= '+' && c <= '9' && c != '/'; };
  const Marks marks = std::ranges::all_of(plain, is_part) ? MarksOf(plain) : Marks();
  if (!marks.known) return CommaUse::kUnknown;
  return marks.decimal == ',' || marks.group == '.' ? CommaUse::kDecimal : CommaUse::kGroups;
}

BlobFormat BlobFormatOf(std::string_view blob) {
  blob = Trimmed(blob);
  if (blob.empty()) return BlobFormat::kUnknown;
  const bool prefixed = blob.starts_with("0x") || blob.starts_with("0X");
  const auto is_digit = [](char c) { return absl::ascii_isxdigit(static_cast<unsigned char>(c)); };
  if (std::ranges::all_of(blob.substr(prefixed ? 2 : 0), is_digit)) return BlobFormat::kHex;
  return DecodeBase64(blob).has_value() ? BlobFormat::kBase64 : BlobFormat::kUnknown;
}

}  // namespace tholos::cli
