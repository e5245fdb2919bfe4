#include "data/types/big_integer.h"

#include <algorithm>
#include <boost/multiprecision/cpp_int.hpp>
#include <charconv>
#include <iterator>
#include <limits>

#include "base/check.h"

namespace tholos::data {
namespace {

using boost::multiprecision::cpp_int;

// The two's complement of a negative number n is the complement of -n - 1.
void Complement(std::string* bytes) {
  for (char& byte : *bytes) byte = static_cast<char>(~byte);
}

}  // namespace

struct BigInteger::Boxed {
  cpp_int value;

  static BigInteger Box(cpp_int value) {
    BigInteger result;
    if (!value.is_zero()) result.boxed_ = std::make_shared<const Boxed>(std::move(value));
    return result;
  }
  static const cpp_int& Of(const BigInteger& integer) {
    static const cpp_int zero;
    return integer.IsZero() ? zero : integer.boxed_->value;
  }
};

BigInteger::BigInteger(int64_t v) : BigInteger(Boxed::Box(v)) {}

BigInteger BigInteger::FromTwosComplement(std::string_view bytes) {
  if (bytes.empty()) return BigInteger();
  const bool negative = (bytes.front() & 0x80) != 0;
  std::string magnitude(bytes);
  if (negative) Complement(&magnitude);
  const auto* const first = reinterpret_cast<const uint8_t*>(magnitude.data());
  cpp_int value;
  import_bits(value, first, first + magnitude.size(), 8);
  return Boxed::Box(negative ? cpp_int(-value - 1) : std::move(value));
}

std::optional<BigInteger> BigInteger::FromDecimal(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text.empty() || text.find_first_not_of("0123456789") != std::string_view::npos) {
    return std::nullopt;
  }
  // Boost reads digits after a zero as octal.
  text.remove_prefix(std::min(text.find_first_not_of('0'), text.size() - 1));
  cpp_int value{std::string(text)};
  return Boxed::Box(negative ? cpp_int(-value) : std::move(value));
}

std::string BigInteger::ToTwosComplement() const {
  std::string out;
  const cpp_int& value = Boxed::Of(*this);
  export_bits(IsNegative() ? cpp_int(-value - 1) : value, std::back_inserter(out), 8);
  if ((out.front() & 0x80) != 0) out.insert(out.begin(), '\0');
  if (IsNegative()) Complement(&out);
  return out;
}

std::string BigInteger::ToDecimal() const { return Boxed::Of(*this).str(); }

std::optional<int64_t> BigInteger::ToInt64() const {
  using Limits = std::numeric_limits<int64_t>;
  const cpp_int& value = Boxed::Of(*this);
  if (value < Limits::min() || value > Limits::max()) return std::nullopt;
  return value.convert_to<int64_t>();
}

double BigInteger::ToDouble() const {
  // Rounds once, and correctly: the decimal digits say what the number is.
  const std::string text = ToDecimal();
  double v = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), v);
  if (error == std::errc::result_out_of_range) {
    const double infinity = std::numeric_limits<double>::infinity();
    return IsNegative() ? -infinity : infinity;
  }
  return v;
}

bool BigInteger::IsNegative() const { return Boxed::Of(*this).sign() < 0; }

BigInteger BigInteger::operator-() const { return Boxed::Box(-Boxed::Of(*this)); }

BigInteger operator+(const BigInteger& a, const BigInteger& b) {
  return BigInteger::Boxed::Box(BigInteger::Boxed::Of(a) + BigInteger::Boxed::Of(b));
}

BigInteger operator-(const BigInteger& a, const BigInteger& b) {
  return BigInteger::Boxed::Box(BigInteger::Boxed::Of(a) - BigInteger::Boxed::Of(b));
}

BigInteger operator*(const BigInteger& a, const BigInteger& b) {
  return BigInteger::Boxed::Box(BigInteger::Boxed::Of(a) * BigInteger::Boxed::Of(b));
}

std::pair<BigInteger, BigInteger> BigInteger::DivMod(const BigInteger& dividend,
                                                     const BigInteger& divisor) {
  THOLOS_CHECK(!divisor.IsZero());
  cpp_int quotient;
  cpp_int remainder;
  divide_qr(Boxed::Of(dividend), Boxed::Of(divisor), quotient, remainder);
  return {Boxed::Box(std::move(quotient)), Boxed::Box(std::move(remainder))};
}

BigInteger BigInteger::PowerOfTen(uint32_t exponent) {
  return Boxed::Box(pow(cpp_int(10), exponent));
}

std::strong_ordering operator<=>(const BigInteger& a, const BigInteger& b) {
  return BigInteger::Boxed::Of(a).compare(BigInteger::Boxed::Of(b)) <=> 0;
}

}  // namespace tholos::data
