#include "data/types/calendar.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/time/civil_time.h"
#include "base/strings.h"
#include "base/time_zone.h"
#include "data/types/shown.h"

namespace tholos::data {
namespace {

// CQL allows offsets as far as time zones go: UTC-12 to UTC+14, and some more.
constexpr int64_t kOffsetHoursMax = 18;
constexpr size_t kYearDigits = 4;
constexpr size_t kYearDigitsMax = 9;
constexpr size_t kNanoDigits = 9;
constexpr int64_t kNanosPerSecond = 1'000'000'000;
constexpr int64_t kSecondsPerDay = 86'400;

// tzdata has regions; people write what a region calls its time. Names that several regions use for
// different times (IST, BST) are left out: they would be guesses.
struct NamedTime {
  std::string_view name;
  std::string_view region;
};
constexpr NamedTime kNamedTimes[] = {
    {"EST", "America/New_York"},     {"EDT", "America/New_York"},    {"CST", "America/Chicago"},
    {"CDT", "America/Chicago"},      {"MST", "America/Denver"},      {"MDT", "America/Denver"},
    {"PST", "America/Los_Angeles"},  {"PDT", "America/Los_Angeles"}, {"AKST", "America/Anchorage"},
    {"AKDT", "America/Anchorage"},   {"HST", "Pacific/Honolulu"},    {"WET", "Europe/Lisbon"},
    {"WEST", "Europe/Lisbon"},       {"CET", "Europe/Paris"},        {"CEST", "Europe/Paris"},
    {"EET", "Europe/Bucharest"},     {"EEST", "Europe/Bucharest"},   {"MSK", "Europe/Moscow"},
    {"JST", "Asia/Tokyo"},           {"KST", "Asia/Seoul"},          {"HKT", "Asia/Hong_Kong"},
    {"SGT", "Asia/Singapore"},       {"AWST", "Australia/Perth"},    {"AEST", "Australia/Sydney"},
    {"AEDT", "Australia/Sydney"},    {"NZST", "Pacific/Auckland"},   {"NZDT", "Pacific/Auckland"},
    {"SAST", "Africa/Johannesburg"},
};

bool IsDigit(char c) { return c >= '0' && c <= '9'; }

}  // namespace

bool TimeScanner::Take(char c) {
  if (!rest_.starts_with(c)) return false;
  rest_.remove_prefix(1);
  return true;
}

bool TimeScanner::TakeBlanks() {
  const size_t before = rest_.size();
  while (Take(' ')) {
  }
  return rest_.size() < before;
}

size_t TimeScanner::CountDigits() const {
  return static_cast<size_t>(std::find_if_not(rest_.begin(), rest_.end(), IsDigit) - rest_.begin());
}

bool TimeScanner::Number(size_t least, size_t most, int64_t* out) {
  const size_t digits = CountDigits();
  if (digits < least || digits > most) return false;
  *out = 0;
  for (const char c : rest_.substr(0, digits)) *out = 10 * *out + (c - '0');
  rest_.remove_prefix(digits);
  return true;
}

bool TimeScanner::TakeDay(CalendarDay* out, size_t year_digits) {
  const bool negative = Take('-');
  const bool has_sign = negative || Take('+');
  const size_t least = has_sign ? 1 : kYearDigits;
  const size_t most = has_sign ? kYearDigitsMax : year_digits;
  if (!Number(least, most, &out->year)) return false;
  if (negative) out->year = -out->year;
  const char separator = rest_.starts_with('/') ? '/' : '-';
  return Take(separator) && Number(1, 2, &out->month) && Take(separator) && Number(1, 2, &out->day);
}

// " PM" behind a clock of twelve hours; "America/..." is a zone.
bool TimeScanner::TakeHalf(int64_t* hour) {
  const std::string_view before = rest_;
  TakeBlanks();
  const bool afternoon = absl::StartsWithIgnoreCase(base::ToAbsl(rest_), "PM");
  const bool is_half = afternoon || absl::StartsWithIgnoreCase(base::ToAbsl(rest_), "AM");
  const bool is_word =
      rest_.size() > 2 && absl::ascii_isalpha(static_cast<unsigned char>(rest_[2])) != 0;
  if (!is_half || is_word) {
    rest_ = before;
    return true;
  }
  rest_.remove_prefix(2);
  if (*hour < 1 || *hour > 12) return false;
  *hour = *hour % 12 + (afternoon ? 12 : 0);
  return true;
}

bool TimeScanner::TakeClock(int64_t* nanos) {
  int64_t hour = 0;
  int64_t minute = 0;
  int64_t second = 0;
  int64_t fraction = 0;
  if (!Number(1, 2, &hour) || !Take(':') || !Number(1, 2, &minute)) return false;
  if (Take(':')) {
    if (!Number(1, 2, &second)) return false;
    if (Take('.') || Take(',')) {
      const size_t digits = CountDigits();
      if (digits == 0) return false;
      for (size_t i = 0; i < kNanoDigits; ++i) {
        fraction = 10 * fraction + (i < digits ? rest_[i] - '0' : 0);
      }
      rest_.remove_prefix(digits);
    }
  }
  if (!TakeHalf(&hour) || hour > 24 || minute > 59 || second > 59) return false;
  *nanos = ((hour * 60 + minute) * 60 + second) * kNanosPerSecond + fraction;
  return *nanos <= kSecondsPerDay * kNanosPerSecond;
}

bool TimeScanner::TakeOffset(int64_t* minutes_east) {
  const bool west = Take('-');
  if (!west && !Take('+')) return false;
  int64_t hours = 0;
  int64_t minutes = 0;
  if (CountDigits() == 4) {
    if (!Number(4, 4, &hours)) return false;
    minutes = hours % 100;
    hours /= 100;
  } else if (!Number(1, 2, &hours) || (Take(':') && !Number(2, 2, &minutes))) {
    return false;
  }
  if (hours > kOffsetHoursMax || minutes > 59) return false;
  *minutes_east = (west ? -1 : 1) * (60 * hours + minutes);
  return true;
}

bool TimeScanner::TakeZone(ZoneText* out) {
  if (rest_.starts_with('+') || rest_.starts_with('-')) return TakeOffset(&out->minutes_east);
  const std::string_view name = rest_.substr(0, rest_.find(' '));
  const auto is = [](std::string_view text, std::string_view known) {
    return absl::EqualsIgnoreCase(base::ToAbsl(text), base::ToAbsl(known));
  };
  for (const std::string_view greenwich : {"Z", "UTC", "GMT", "UT"}) {
    if (is(name, greenwich)) {
      rest_.remove_prefix(name.size());
      return true;
    }
    if (greenwich == "Z" || !is(name.substr(0, greenwich.size()), greenwich)) continue;
    // GMT+01:00
    const char sign = name[greenwich.size()];
    if (sign != '+' && sign != '-') continue;
    rest_.remove_prefix(greenwich.size());
    return TakeOffset(&out->minutes_east);
  }
  if (name.empty() || absl::ascii_isalpha(static_cast<unsigned char>(name[0])) == 0) return false;
  const auto* const named =
      std::ranges::find_if(kNamedTimes, [&](const NamedTime& time) { return is(time.name, name); });
  out->region = named == std::end(kNamedTimes) ? name : named->region;
  if (named != std::end(kNamedTimes)) out->abbreviation = named->name;
  rest_.remove_prefix(name.size());
  return true;
}

absl::StatusOr<int64_t> ToUtc(const ZoneText& zone, int64_t local_seconds) {
  if (zone.region.empty()) return local_seconds - zone.minutes_east * 60;
  const absl::StatusOr<absl::TimeZone> found = base::FindTimeZone(zone.region);
  if (absl::IsNotFound(found.status())) {
    return absl::InvalidArgumentError(base::StrCat("there is no time zone ", Shown(zone.region),
                                                   "; write it as +01:00 or Europe/Berlin"));
  }
  if (!found.ok()) return absl::InvalidArgumentError(found.status().message());
  const absl::CivilSecond local = absl::CivilSecond(1970, 1, 1) + local_seconds;
  const absl::TimeZone::TimeInfo times = found->At(local);
  // When the clocks go back, only the abbreviation tells the two hours apart.
  const bool is_second = found->At(times.post).zone_abbr == zone.abbreviation &&
                         times.kind == absl::TimeZone::TimeInfo::REPEATED;
  return absl::ToUnixSeconds(is_second ? times.post : times.pre);
}

std::optional<int64_t> DaysFromCivil(int64_t year, int64_t month, int64_t day) {
  // The 30th of February is nothing: CivilDay would carry it over.
  const absl::CivilDay civil(year, static_cast<int>(month), static_cast<int>(day));
  if (civil.year() != year || civil.month() != month || civil.day() != day) return std::nullopt;
  return civil - absl::CivilDay(1970, 1, 1);
}

std::string FormatDay(int64_t days_since_epoch) {
  const absl::CivilDay civil = absl::CivilDay(1970, 1, 1) + days_since_epoch;
  const int64_t year = civil.year();
  const std::string_view sign = year < 0 ? "-" : year > 9999 ? "+" : "";
  return base::StrCat(
      sign, absl::StrFormat("%04d-%02d-%02d", year < 0 ? -year : year, civil.month(), civil.day()));
}

}  // namespace tholos::data
