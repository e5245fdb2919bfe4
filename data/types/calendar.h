// What the texts of date, time and timestamp share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace tholos::data {

struct CalendarDay {
  int64_t year = 0, month = 0, day = 0;
};

// Where a local time is, as far as its text says: an offset, or a region whose offset changes.
struct ZoneText {
  int64_t minutes_east = 0;
  std::string region;             // "Europe/Berlin"; empty: the offset holds
  std::string_view abbreviation;  // "CET", if the region was named so
};

// Takes what dates and times consist of from the front of a text.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : rest_(text) {}

  bool AtEnd() const { return rest_.empty(); }
  bool Take(char c);
  bool TakeBlanks();  // false if there are none
  size_t CountDigits() const;
  // `least` to `most` digits, of at most 18.
  bool Number(size_t least, size_t most, int64_t* out);

  // "2026-01-31", "2026-1-31", "2026/01/31"; with a sign the year has up to nine digits, without one four
  // up to `year_digits`. Whether there is such a day DaysFromCivil tells.
  bool TakeDay(CalendarDay* out, size_t year_digits = 4);
  // "10:00", "8:05:09", "10:00:00.123456789" or "1:05 PM", as nanoseconds since midnight, 24:00
  // included. Further digits are cut off.
  bool TakeClock(int64_t* nanos);
  // "Z", "+1", "+01", "+0100", "+01:00", "UTC", "GMT", "GMT+01:00", a region ("Europe/Berlin"), or the
  // name of its time ("CET", "PDT"), which stands for the region, with summer time or without.
  bool TakeZone(ZoneText* out);

 private:
  bool TakeOffset(int64_t* minutes_east);
  bool TakeHalf(int64_t* hour);
  std::string_view rest_;
};

// A local time in UTC, both as seconds since 1970. While the clock is put forward or back, the offset
// before that holds. kInvalidArgument: there is no such zone, or no tzdata on this machine.
absl::StatusOr<int64_t> ToUtc(const ZoneText& zone, int64_t local_seconds);

// Days since 1970-01-01 in the proleptic Gregorian calendar; nothing if there is no such day.
std::optional<int64_t> DaysFromCivil(int64_t year, int64_t month, int64_t day);
// "2026-01-31"; years beyond 9999 and before 0 with a sign.
std::string FormatDay(int64_t days_since_epoch);

}  // namespace tholos::data
