#include "cql/functions/numbers.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>

#include "base/check.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::cql {

using data::TypeId;

Number DecodeNumber(TypeId type, std::string_view bytes) {
  switch (type) {
    case TypeId::kTinyint:
      return int64_t{data::DecodeTinyint(bytes)};
    case TypeId::kSmallint:
      return int64_t{data::DecodeSmallint(bytes)};
    case TypeId::kInt:
      return int64_t{data::DecodeInt(bytes)};
    case TypeId::kBigint:
    case TypeId::kCounter:
      return data::DecodeBigint(bytes);
    case TypeId::kFloat:
      return data::DecodeFloat(bytes);
    case TypeId::kDouble:
      return data::DecodeDouble(bytes);
    case TypeId::kVarint:
      return BigInteger::FromTwosComplement(bytes);
    default:
      THOLOS_CHECK(type == TypeId::kDecimal);
      return Decimal::FromBytes(bytes);
  }
}

namespace {

absl::Status OutOfRangeOf(TypeId type, std::string_view what = "the result") {
  return absl::InvalidArgumentError(
      base::StrCat(what, " is out of the range of ", data::DataType(type).name()));
}

bool HoldsInteger(TypeId type, __int128 v) {
  return type == TypeId::kTinyint    ? v == static_cast<int8_t>(v)
         : type == TypeId::kSmallint ? v == static_cast<int16_t>(v)
         : type == TypeId::kInt      ? v == static_cast<int32_t>(v)
                                     : v == static_cast<int64_t>(v);
}

}  // namespace

absl::StatusOr<data::Value> EncodeSum(TypeId type, __int128 sum) {
  if (HoldsInteger(type, sum)) return EncodeNumber(type, static_cast<int64_t>(sum));
  return base::InvalidRequest(base::StrCat(OutOfRangeOf(type, "the sum").message(),
                                           ": use a wider type, as in sum(CAST(x AS varint))"));
}

absl::StatusOr<data::Value> EncodeNumber(TypeId type, const Number& number) {
  if (const auto* v = std::get_if<int64_t>(&number); v != nullptr && !HoldsInteger(type, *v))
    return OutOfRangeOf(type, base::StrCat(*v));
  switch (type) {
    case TypeId::kTinyint:
      return data::EncodeTinyint(static_cast<int8_t>(std::get<int64_t>(number)));
    case TypeId::kSmallint:
      return data::EncodeSmallint(static_cast<int16_t>(std::get<int64_t>(number)));
    case TypeId::kInt:
      return data::EncodeInt(static_cast<int32_t>(std::get<int64_t>(number)));
    case TypeId::kBigint:
    case TypeId::kCounter:
      return data::EncodeBigint(std::get<int64_t>(number));
    case TypeId::kFloat:
      return data::EncodeFloat(std::get<float>(number));
    case TypeId::kDouble:
      return data::EncodeDouble(std::get<double>(number));
    case TypeId::kVarint:
      return std::get<BigInteger>(number).ToTwosComplement();
    default:
      THOLOS_CHECK(type == TypeId::kDecimal);
      return std::get<Decimal>(number).ToBytes();
  }
}

namespace {

double AsDouble(const Number& number) {
  struct Visitor {
    double operator()(int64_t v) const { return static_cast<double>(v); }
    double operator()(float v) const { return v; }
    double operator()(double v) const { return v; }
    double operator()(const BigInteger& v) const { return v.ToDouble(); }
    double operator()(const Decimal& v) const { return cql::ToDouble(v); }
  };
  return std::visit(Visitor(), number);
}

absl::StatusOr<Decimal> AsDecimal(const Number& number) {
  struct Visitor {
    absl::StatusOr<Decimal> operator()(int64_t v) const { return Decimal{BigInteger(v), 0}; }
    absl::StatusOr<Decimal> operator()(float v) const { return DecimalOf(static_cast<double>(v)); }
    absl::StatusOr<Decimal> operator()(double v) const { return DecimalOf(v); }
    absl::StatusOr<Decimal> operator()(const BigInteger& v) const { return Decimal{v, 0}; }
    absl::StatusOr<Decimal> operator()(const Decimal& v) const { return v; }
  };
  return std::visit(Visitor(), number);
}

// Without its fraction. `to` is for the error.
absl::StatusOr<BigInteger> AsBigInteger(const Number& number, TypeId to) {
  if (std::holds_alternative<float>(number) || std::holds_alternative<double>(number)) {
    const double v = AsDouble(number);
    if (!std::isfinite(v)) return OutOfRangeOf(to, std::isnan(v) ? "NaN" : "Infinity");
    if (v >= -0x1p63 && v < 0x1p63) return BigInteger(static_cast<int64_t>(v));
  }
  THOLOS_ASSIGN_OR_RETURN(const Decimal decimal, AsDecimal(number));
  return ToInteger(decimal);
}

absl::StatusOr<Number> AsInteger(const Number& number, TypeId to) {
  if (std::holds_alternative<int64_t>(number)) return number;
  THOLOS_ASSIGN_OR_RETURN(const BigInteger whole, AsBigInteger(number, to));
  const int64_t low = LowBits(whole);
  if (BigInteger(low) != whole) return OutOfRangeOf(to);
  return low;
}

}  // namespace

absl::StatusOr<Number> Widen(const Number& number, TypeId type) {
  switch (type) {
    case TypeId::kFloat:
      return static_cast<float>(AsDouble(number));
    case TypeId::kDouble:
      return AsDouble(number);
    case TypeId::kVarint:
      if (const auto* v = std::get_if<int64_t>(&number)) return BigInteger(*v);
      return number;
    case TypeId::kDecimal: {
      THOLOS_ASSIGN_OR_RETURN(Decimal v, AsDecimal(number));
      return v;
    }
    default:
      return number;
  }
}

absl::StatusOr<Number> Convert(TypeId from, const Number& number, TypeId to) {
  switch (to) {
    case TypeId::kFloat:
    case TypeId::kDouble: {
      const double wide = AsDouble(number);
      const bool was_infinite =
          (from == TypeId::kFloat || from == TypeId::kDouble) && std::isinf(wide);
      if (!was_infinite && std::isinf(to == TypeId::kFloat ? static_cast<float>(wide) : wide))
        return OutOfRangeOf(to);
      return Widen(number, to);
    }
    case TypeId::kVarint: {
      if (from == TypeId::kVarint) return number;
      THOLOS_ASSIGN_OR_RETURN(BigInteger whole, AsBigInteger(number, to));
      return whole;
    }
    case TypeId::kDecimal: {
      if (const auto* v = std::get_if<float>(&number)) {
        THOLOS_ASSIGN_OR_RETURN(Decimal decimal, DecimalOf(*v));
        return decimal;
      }
      THOLOS_ASSIGN_OR_RETURN(Decimal v, AsDecimal(number));
      return v;
    }
    default:
      return AsInteger(number, to);
  }
}

namespace {

// Bytes, or more than any number has.
size_t SizeOf(TypeId type) {
  switch (type) {
    case TypeId::kTinyint:
      return 1;
    case TypeId::kSmallint:
      return 2;
    case TypeId::kInt:
    case TypeId::kFloat:
      return 4;
    case TypeId::kBigint:
    case TypeId::kCounter:
    case TypeId::kDouble:
      return 8;
    default:
      return 16;
  }
}

bool IsFloating(TypeId type) {
  return type == TypeId::kFloat || type == TypeId::kDouble || type == TypeId::kDecimal;
}

}  // namespace

TypeId ResultType(TypeId left, TypeId right) {
  const size_t size = std::max(SizeOf(left), SizeOf(right));
  if (IsFloating(left) || IsFloating(right)) {
    return size <= 4 ? TypeId::kFloat : size == 8 ? TypeId::kDouble : TypeId::kDecimal;
  }
  switch (size) {
    case 1:
      return TypeId::kTinyint;
    case 2:
      return TypeId::kSmallint;
    case 4:
      return TypeId::kInt;
    case 8:
      return TypeId::kBigint;
    default:
      return TypeId::kVarint;
  }
}

namespace {

absl::Status ByZero() { return absl::InvalidArgumentError("/ by zero"); }

absl::StatusOr<Number> OfIntegers(char op, int64_t a, int64_t b) {
  if (b == 0 && (op == '/' || op == '%')) return ByZero();
  const __int128 x = a;
  const __int128 result = op == '+'   ? x + b
                          : op == '-' ? x - b
                          : op == '*' ? x * b
                          : op == '/' ? x / b
                                      : x % b;
  if (!HoldsInteger(TypeId::kBigint, result)) return OutOfRangeOf(TypeId::kBigint);
  return static_cast<int64_t>(result);
}

template <typename Float>
Float OfFloats(char op, Float a, Float b) {
  switch (op) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return a / b;
    default:
      return std::fmod(a, b);
  }
}

absl::StatusOr<Number> OfBigIntegers(char op, const BigInteger& a, const BigInteger& b) {
  switch (op) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*': {
      THOLOS_ASSIGN_OR_RETURN(BigInteger product, Multiply(a, b));
      return product;
    }
    default: {
      if (b.IsZero()) return absl::InvalidArgumentError("BigInteger divide by zero");
      auto [quotient, remainder] = BigInteger::DivMod(a, b);
      return op == '/' ? std::move(quotient) : std::move(remainder);
    }
  }
}

absl::StatusOr<Decimal> OfDecimals(char op, const Decimal& a, const Decimal& b) {
  switch (op) {
    case '+':
      return Add(a, b);
    case '-':
      return Subtract(a, b);
    case '*':
      return Multiply(a, b);
    case '/':
      return Divide(a, b);
    default:
      return Remainder(a, b);
  }
}

}  // namespace

absl::StatusOr<Number> Calculate(char op, const Number& left, const Number& right) {
  THOLOS_CHECK(left.index() == right.index());
  if (const auto* a = std::get_if<int64_t>(&left)) {
    return OfIntegers(op, *a, std::get<int64_t>(right));
  }
  if (const auto* a = std::get_if<float>(&left)) return OfFloats(op, *a, std::get<float>(right));
  if (const auto* a = std::get_if<double>(&left)) return OfFloats(op, *a, std::get<double>(right));
  if (const auto* a = std::get_if<BigInteger>(&left)) {
    return OfBigIntegers(op, *a, std::get<BigInteger>(right));
  }
  THOLOS_ASSIGN_OR_RETURN(Decimal result,
                          OfDecimals(op, std::get<Decimal>(left), std::get<Decimal>(right)));
  return result;
}

}  // namespace tholos::cql
