// Collects what the values of a file reveal about the ambiguous ones among them.
//
// 1,234 is a thousand next to 2.5, and a fraction next to 2,5. A column's own numbers decide first, and
// those of the other columns only if it has none that do, and never that the point in 52.520
// separates thousands where the column can hold a fraction. 0xAB and cafe are valid base64, so the blobs of a
// file are read as base64 only if most of them cannot be hexadecimal.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "cli/load/value_text.h"
#include "data/types/data_type.h"

namespace tholos::cli {

class ValueSurvey {
 public:
  explicit ValueSurvey(size_t columns) : commas_(columns) {}

  // `text` is a value that is not null.
  void Add(size_t column, const data::DataType& type, std::string_view text);

  // Returns the format of each column. What `given` specifies stays as it is.
  std::vector<ValueFormat> Formats(const ValueFormat& given) const;

 private:
  struct Commas {
    bool decimal = false;
    bool groups = false;
    bool has_fractions = false;  // by the column's type
  };

  void AddBlob(std::string_view text);

  std::vector<Commas> commas_;
  size_t hex_blobs_ = 0;
  size_t base64_blobs_ = 0;
  bool has_plain_hex_ = false;  // a blob with 0x that cannot be base64
};

}  // namespace tholos::cli
