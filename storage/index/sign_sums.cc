#include "storage/index/sign_sums.h"

#if defined(__x86_64__)
#include <immintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

namespace tholos::storage {
namespace {

#if defined(__x86_64__)
__attribute__((target("avx2"))) inline __m256i TwoRowsAt(const uint8_t* bytes) {
  return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(bytes));
}

__attribute__((target("avx2"))) inline __m128i SumOfHalves(__m256i sums) {
  return _mm_add_epi16(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
}

// A 16-bit lane holds the entries of an even and an odd vector. `both` accumulates even + 256 * odd modulo 2^16, so the
// sum of the even vector follows from it and `odd` at the end.
__attribute__((target("avx2"))) SignSums SumSignsWithAvx2(const SignRows& input) {
  const __m256i half_byte = _mm256_set1_epi8(0x0F);
  __m256i both = _mm256_setzero_si256();
  __m256i odd = _mm256_setzero_si256();
  for (size_t at = 0; at < input.rows * kSignLanes; at += 2 * kSignLanes) {
    const __m256i signs = TwoRowsAt(input.signs + at);
    const __m256i low = _mm256_and_si256(signs, half_byte);
    const __m256i high = _mm256_and_si256(_mm256_srli_epi16(signs, 4), half_byte);
    const __m256i entries = _mm256_add_epi8(_mm256_shuffle_epi8(TwoRowsAt(input.low + at), low),
                                            _mm256_shuffle_epi8(TwoRowsAt(input.high + at), high));
    both = _mm256_add_epi16(both, entries);
    odd = _mm256_add_epi16(odd, _mm256_srli_epi16(entries, 8));
  }
  const __m128i odd_sums = SumOfHalves(odd);
  const __m128i even_sums = _mm_sub_epi16(SumOfHalves(both), _mm_slli_epi16(odd_sums, 8));
  SignSums sums;
  auto* out = reinterpret_cast<__m128i*>(sums.data());
  _mm_storeu_si128(out, _mm_unpacklo_epi16(even_sums, odd_sums));
  _mm_storeu_si128(out + 1, _mm_unpackhi_epi16(even_sums, odd_sums));
  return sums;
}
#elif defined(__aarch64__)
SignSums SumSignsWithNeon(const SignRows& input) {
  uint16x8_t first = vdupq_n_u16(0);
  uint16x8_t second = vdupq_n_u16(0);
  for (size_t at = 0; at < input.rows * kSignLanes; at += kSignLanes) {
    const uint8x16_t signs = vld1q_u8(input.signs + at);
    const uint8x16_t low = vqtbl1q_u8(vld1q_u8(input.low + at), vandq_u8(signs, vdupq_n_u8(0x0F)));
    const uint8x16_t high = vqtbl1q_u8(vld1q_u8(input.high + at), vshrq_n_u8(signs, 4));
    const uint8x16_t entries = vaddq_u8(low, high);
    first = vaddw_u8(first, vget_low_u8(entries));
    second = vaddw_high_u8(second, entries);
  }
  SignSums sums;
  vst1q_u16(sums.data(), first);
  vst1q_u16(sums.data() + kSignLanes / 2, second);
  return sums;
}
#endif

}  // namespace

SignSums SumSignsPlainly(const SignRows& input) {
  SignSums sums = {};
  for (size_t row = 0; row < input.rows * kSignLanes; row += kSignLanes) {
    for (size_t lane = 0; lane < kSignLanes; ++lane) {
      const uint8_t signs = input.signs[row + lane];
      sums[lane] += input.low[row + (signs & 0x0F)] + input.high[row + (signs >> 4)];
    }
  }
  return sums;
}

SignSums SumSigns(const SignRows& input) {
#if defined(__x86_64__)
  static const bool has_avx2 = __builtin_cpu_supports("avx2") != 0;
  if (has_avx2) return SumSignsWithAvx2(input);
#endif
#if defined(__aarch64__)
  return SumSignsWithNeon(input);
#else
  return SumSignsPlainly(input);
#endif
}

}  // namespace tholos::storage
