// Values of columns as the fields of a CSV file, in the forms that programs and countries have for
// numbers, times and truth.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "data/types/data_type.h"
#include "data/types/literal.h"

namespace tholos::cli {

// Numbers as 1234.5, 1.234,5 or 1,234.5.
struct NumberMarks {
  char decimal = '.';  // none if the file uses both marks for it
  char group = '\0';   // between thousands; none
  // Where nothing is said a number speaks for itself, if it can: 12,5 has a decimal comma, 1,234,567 and
  // 1,234.5 have groups. What 1,234 is, others of its file must tell.
  bool given = false;
};

// 0xcafe or yv4=. Where it is unknown each value decides, and hexadecimal digits are never base64.
enum class BlobFormat { kUnknown, kHex, kBase64 };

struct ValueFormat {
  // Of timestamps, as strftime has it, or %Q for milliseconds since 1970. Empty: as CQL writes them.
  std::string datetime;
  NumberMarks numbers;
  std::pair<std::string, std::string> booleans;  // for true and false; empty: any words for them
  int float_digits = 0;                          // 0: as many as it takes to tell it from others
  int double_digits = 0;
  BlobFormat blobs = BlobFormat::kUnknown;  // only for reading
  std::string null = {};  // only for reading: the word for null in a tuple or a user-defined type
  // The rest is only for reading. Digits below a millisecond are refused in a key, where two values could become one, and are
  // dropped with a note elsewhere. With `cuts_timestamps` they are just dropped.
  bool cuts_timestamps = false;
  bool is_key = false;
  data::Guesses* notes = nullptr;
};

// These tell whether the fields of a column are written as numbers, or stand as they are.
bool IsNumber(data::TypeId type);
bool IsText(data::TypeId type);

// What a field says that is no null: simple values without quotes, others as CQL writes them. The empty
// value of a type that is no text is '' (with these quotes), as in CQL.
std::string ValueToText(const data::DataType& type, std::string_view bytes,
                        const ValueFormat& format);
// The reverse, and whatever DataType::FromText takes. kInvalidArgument says what was expected. A number
// for a date or a time is refused if it is more likely in another unit than CQL's.
absl::StatusOr<std::string> ValueFromText(const data::DataType& type, std::string_view text,
                                          const ValueFormat& format,
                                          data::Guesses* guesses = nullptr);
// Whether the text is a timestamp that names no zone, and so is read as UTC.
bool LacksZone(std::string_view timestamp, const ValueFormat& format);

// What a number without marks given says about the comma in its file. It is the decimal mark for "12,5"
// and "1.234.567", and stands between groups for "1,234,567" and "2.5". "1,234" and "7" say nothing.
enum class CommaUse { kUnknown, kDecimal, kGroups };
CommaUse CommaUseOf(std::string_view number);
// kHex for hexadecimal digits with or without 0x, and kUnknown for what is not base64 either.
BlobFormat BlobFormatOf(std::string_view blob);

}  // namespace tholos::cli
