#include "cql/json/java_text.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <limits>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/strings.h"
#include "data/types/duration.h"
#include "data/types/inet.h"

namespace tholos::cql {
namespace {

// A positive number in decimal: its first digit stands for 10^power.
struct Digits {
  std::string digits;
  int power = 0;
};

// Without a precision there are as few digits as tell the number from its neighbours.
template <typename Float, typename... Precision>
Digits DigitsOf(Float v, Precision... precision) {
  char buffer[40];
  const auto format = std::chars_format::scientific;
  char* end = std::to_chars(buffer, std::end(buffer), v, format, precision...).ptr;
  char* e = std::find(buffer, end, 'e');
  Digits result{std::string(buffer, std::remove(buffer, e, '.'))};
  std::from_chars(e + (e[1] == '+' ? 2 : 1), end, result.power);
  return result;
}

// An integer keeps all digits but those that are below a quarter of the step to the next number.
template <typename Float>
Digits IntegerDigits(Float v) {
  const int spare_bits = std::ilogb(v) - std::numeric_limits<Float>::digits - 1;
  uint64_t unit = 1;
  while (spare_bits > 0 && unit * 10 <= uint64_t{1} << spare_bits) unit *= 10;
  Digits result{std::to_string((static_cast<uint64_t>(v) + unit / 2) / unit * unit)};
  result.power = static_cast<int>(result.digits.size()) - 1;
  return result;
}

// The digits of Java before version 19, which Cassandra 5 runs on: at times more than are needed.
// Beyond 2^63 Java's last digit is not always the nearest; here it is.
template <typename Float>
Digits JavaDigits(Float v) {
  if (v < 0x1p63 && v == std::floor(v)) return IntegerDigits(v);
  const Digits fewest = DigitsOf(v);
  int exponent = 0;
  // There are two digits at least, the nearest ones: 4.9E-324, though 5E-324 is the same number.
  if (std::frexp(v, &exponent) != 0.5) return fewest.digits.size() > 1 ? fewest : DigitsOf(v, 1);
  // A power of two has half of the usual margin, on both sides.
  const long double step = std::nextafter(v, std::numeric_limits<Float>::infinity()) - v;
  for (int precision = 1;; ++precision) {
    Digits near = DigitsOf(v, precision);
    const std::string text = base::StrCat(near.digits, "e", near.power - precision);
    if (std::abs(std::strtold(text.c_str(), nullptr) - v) < step / 4) return near;
  }
}

// 1.2345E10, plain between 10^-3 and 10^7, always with a digit behind the point.
template <typename Float>
std::string FloatText(Float v) {
  if (std::isnan(v)) return "NaN";
  const std::string_view sign = std::signbit(v) ? "-" : "";
  if (std::isinf(v)) return base::StrCat(sign, "Infinity");
  if (v == 0) return base::StrCat(sign, "0.0");
  auto [digits, power] = JavaDigits(std::abs(v));
  digits.erase(digits.find_last_not_of('0') + 1);
  const bool plain = power >= -3 && power < 7;
  if (plain && power < 0) digits.insert(0, static_cast<size_t>(-power), '0');
  const size_t point = plain && power > 0 ? static_cast<size_t>(power) + 1 : 1;
  if (digits.size() <= point) digits.resize(point + 1, '0');
  digits.insert(point, ".");
  return plain ? base::StrCat(sign, digits) : base::StrCat(sign, digits, "E", power);
}

// All eight groups.
std::string AddressText(std::string_view bytes) {
  if (bytes.size() != 16) return data::FormatInet(bytes);
  std::string text;
  for (size_t i = 0; i < bytes.size(); i += 2) {
    const uint32_t group =
        uint32_t{static_cast<uint8_t>(bytes[i])} << 8 | static_cast<uint8_t>(bytes[i + 1]);
    absl::StrAppend(&text, text.empty() ? "" : ":", absl::Hex(group));
  }
  return text;
}

}  // namespace

std::string JavaText(double v) { return FloatText(v); }
std::string JavaText(float v) { return FloatText(v); }

std::string JavaText(data::TypeId type, std::string_view bytes) {
  switch (type) {
    case data::TypeId::kDouble:
      return JavaText(data::DecodeDouble(bytes));
    case data::TypeId::kFloat:
      return JavaText(data::DecodeFloat(bytes));
    case data::TypeId::kInet:
      return AddressText(bytes);
    case data::TypeId::kDuration:
      return bytes == data::EncodeDuration({}) ? "" : data::DataType(type).ToDisplay(bytes);
    case data::TypeId::kTimestamp: {
      // 2026-01-31 10:00:00.000+0000
      std::string text = data::DataType(type).ToDisplay(bytes);
      if (text.empty()) return text;
      text.replace(text.size() - 5, 5, "Z");
      text[text.find(' ')] = 'T';
      return text;
    }
    default:
      return data::DataType(type).ToDisplay(bytes);
  }
}

}  // namespace tholos::cql
