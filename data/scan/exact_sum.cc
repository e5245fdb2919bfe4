#include "data/scan/exact_sum.h"

#include <bit>
#include <cmath>
#include <limits>

namespace tholos::data {
namespace {

// A double spans 2,098 bits, and 2^63 terms add 63 more.
constexpr size_t kExactDigits = 69;
constexpr int64_t kExactDigitMask = 0xFFFFFFFF;
constexpr uint32_t kExactUncarriedMax = 1U << 29;

static_assert(std::numeric_limits<long double>::digits >= 64);

}  // namespace

void ExactSum::Add(double term) {
  if (!std::isfinite(term)) {
    not_finite_ += term;
    return;
  }
  if (digits_.empty()) digits_.resize(kExactDigits);
  const auto bits = std::bit_cast<uint64_t>(term);
  const uint64_t exponent = bits >> 52 & 0x7FF;
  const uint64_t mantissa = (bits & ((1ULL << 52) - 1)) | (exponent == 0 ? 0 : 1ULL << 52);
  const uint64_t shift = exponent == 0 ? 0 : exponent - 1;
  const __uint128_t shifted = __uint128_t{mantissa} << shift % 32;
  const int64_t sign = term < 0 ? -1 : 1;
  for (size_t i = 0; i < 3; ++i)
    digits_[shift / 32 + i] += sign * static_cast<int64_t>(shifted >> 32 * i & kExactDigitMask);
  if (++uncarried_ == kExactUncarriedMax) Carry();
}

void ExactSum::Add(const ExactSum& other) {
  not_finite_ += other.not_finite_;
  if (other.digits_.empty()) return;
  digits_.resize(kExactDigits);
  for (size_t i = 0; i < kExactDigits; ++i) digits_[i] += other.digits_[i];
  Carry();
}

// Afterwards only the last digit can be negative.
void ExactSum::Carry() {
  for (size_t i = 0; i + 1 < digits_.size(); ++i) {
    digits_[i + 1] += digits_[i] >> 32;
    digits_[i] &= kExactDigitMask;
  }
  uncarried_ = 0;
}

// The first 64 bits, the last of which is set if any later one is. Rounding this to a double gives
// the same as rounding the exact sum.
long double ExactSum::Wide() const {
  if (std::isnan(not_finite_)) return std::numeric_limits<long double>::quiet_NaN();
  if (not_finite_ != 0 || digits_.empty()) return not_finite_;
  ExactSum magnitude = *this;
  std::vector<int64_t>& digits = magnitude.digits_;
  magnitude.Carry();
  const bool negative = digits.back() < 0;
  if (negative) {
    for (int64_t& digit : digits) digit = -digit;
    magnitude.Carry();
  }
  __uint128_t top = 0;
  size_t left = digits.size();
  while (left > 0 && top >> 64 == 0) top = top << 32 | static_cast<uint64_t>(digits[--left]);
  int exponent = static_cast<int>(left) * 32 - 1074;
  bool inexact = false;
  while (left > 0) inexact |= digits[--left] != 0;
  for (; top >> 64 != 0; top >>= 1, ++exponent) inexact |= (top & 1) != 0;
  const uint64_t bits = static_cast<uint64_t>(top) | (inexact ? 1 : 0);
  const long double wide = std::ldexp(static_cast<long double>(bits), exponent);
  return negative ? -wide : wide;
}

double ExactSum::Sum() const { return static_cast<double>(Wide()); }

double ExactSum::Average(int64_t count) const {
  const double sum = Sum();
  if (std::isfinite(sum)) return sum / static_cast<double>(count);
  return static_cast<double>(Wide() / static_cast<long double>(count));
}

void ExactSum::AppendTo(std::string* out) const {
  ExactSum carried = *this;
  carried.Carry();
  base::PutFixed64(out, std::bit_cast<uint64_t>(not_finite_));
  base::PutVarint(out, digits_.size());
  for (const int64_t digit : carried.digits_) base::PutSignedVarint(out, digit);
}

ExactSum ExactSum::TakeFrom(base::Reader* in) {
  ExactSum sum;
  sum.not_finite_ = std::bit_cast<double>(in->Fixed64());
  const uint64_t digits = in->Varint();
  if (digits != 0 && digits != kExactDigits) in->Fail();
  while (in->ok() && sum.digits_.size() < digits) {
    const int64_t digit = sum.digits_.emplace_back(in->SignedVarint());
    if (digit > kExactDigitMask || digit < -kExactDigitMask) in->Fail();
  }
  return sum;
}

}  // namespace tholos::data
