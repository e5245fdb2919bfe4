// Values of columns as the fields of a CSV file, in the forms that programs and countries have for
// numbers, times and truth.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "data/types/data_type.h"

namespace tholos::cli {

// Numbers as 1234.5, 1.234,5 or 1,234.5.
struct NumberMarks {
  char decimal = '.';
  char group = '\0';  // between thousands; none
  // Where nothing is said a number speaks for itself, if it can: 12,5 has a decimal comma, 1,234,567 and
  // 1,234.5 have groups. What 1,234 is, others of its file must tell.
  bool given = false;
};

struct ValueFormat {
  std::string datetime;  // of timestamps, as strftime has it; empty: as CQL writes them
  NumberMarks numbers;
  std::pair<std::string, std::string> booleans;  // for true and false; empty: any words for them
  int float_digits = 0;                          // 0: as many as it takes to tell it from others
  int double_digits = 0;
};

// These tell whether the fields of a column are written as numbers, or stand as they are.
bool IsNumber(data::TypeId type);
bool IsText(data::TypeId type);

// What a field says that is no null: simple values without quotes, others as CQL writes them. The empty
// value of a type that is no text is '' (with these quotes), as in CQL.
std::string ValueToText(const data::DataType& type, std::string_view bytes,
                        const ValueFormat& format);
// The reverse, and whatever DataType::FromText takes. kInvalidArgument says what was expected.
absl::StatusOr<std::string> ValueFromText(const data::DataType& type, std::string_view text,
                                          const ValueFormat& format);

// What a number without marks given says about those of its file: "12,5" has a decimal comma,
// "1,234.5" a comma between groups, "1,234" and "7" nothing.
enum class CommaUse { kUnknown, kDecimal, kGroups };
CommaUse CommaUseOf(std::string_view number);

}  // namespace tholos::cli
