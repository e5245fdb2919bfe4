#include "storage/index/dot_products.h"

#if defined(__x86_64__)
#include <immintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

namespace tholos::storage {
namespace {

int32_t SumOfProducts(const int8_t* a, const int8_t* b, size_t count) {
  int32_t sum = 0;
  for (size_t i = 0; i < count; ++i) sum += int32_t{a[i]} * int32_t{b[i]};
  return sum;
}

#if defined(__x86_64__)
constexpr size_t kLanes = 32;
constexpr size_t kAtOnce = 4;
// The vectors of a search are in no cache of the processor, and each cluster is a new beginning for its prefetcher.
constexpr size_t kPrefetchBytes = 2048;

__attribute__((target("avx2"))) inline __m256i LanesAt(const int8_t* bytes) {
  return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(bytes));
}

// One vector alone, by the method of the next function.
__attribute__((target("avx2"))) int32_t SumOfProductsOfAvx2(const int8_t* a, const int8_t* b,
                                                            size_t count) {
  const size_t whole = count - count % kLanes;
  __m256i sums = _mm256_setzero_si256();
  for (size_t at = 0; at < whole; at += kLanes) {
    const __m256i signs = LanesAt(a + at);
    const __m256i pairs =
        _mm256_maddubs_epi16(_mm256_abs_epi8(signs), _mm256_sign_epi8(LanesAt(b + at), signs));
    sums = _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
  }
  __m128i sum = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
  sum = _mm_hadd_epi32(sum, sum);
  return _mm_cvtsi128_si32(_mm_hadd_epi32(sum, sum)) +
         SumOfProducts(a + whole, b + whole, count - whole);
}

// AVX2 multiplies unsigned bytes with signed ones, so a * b is |a| * (b with the sign of a). The sum of two such
// products is at most 2 * 127 * 127, which fits the 16 bits that it gets.
__attribute__((target("avx2"))) void DotProductsOfAvx2(const int8_t* one, const int8_t* many,
                                                       size_t dimension,
                                                       std::span<int32_t> products) {
  const size_t whole = dimension - dimension % kLanes;
  const __m256i ones = _mm256_set1_epi16(1);
  size_t i = 0;
  for (; i + kAtOnce <= products.size(); i += kAtOnce, many += kAtOnce * dimension) {
    __m256i sums[kAtOnce] = {};
    for (size_t at = 0; at < whole; at += kLanes) {
      const char* ahead = reinterpret_cast<const char*>(many) + kAtOnce * at + kPrefetchBytes;
      __builtin_prefetch(ahead);
      __builtin_prefetch(ahead + 64);
      const __m256i signs = LanesAt(one + at);
      const __m256i sizes = _mm256_abs_epi8(signs);
      for (size_t k = 0; k < kAtOnce; ++k) {
        const __m256i other = _mm256_sign_epi8(LanesAt(many + k * dimension + at), signs);
        sums[k] =
            _mm256_add_epi32(sums[k], _mm256_madd_epi16(_mm256_maddubs_epi16(sizes, other), ones));
      }
    }
    const __m256i halves =
        _mm256_hadd_epi32(_mm256_hadd_epi32(sums[0], sums[1]), _mm256_hadd_epi32(sums[2], sums[3]));
    _mm_storeu_si128(
        reinterpret_cast<__m128i*>(&products[i]),
        _mm_add_epi32(_mm256_castsi256_si128(halves), _mm256_extracti128_si256(halves, 1)));
    for (size_t k = 0; whole < dimension && k < kAtOnce; ++k)
      products[i + k] +=
          SumOfProducts(one + whole, many + k * dimension + whole, dimension - whole);
  }
  for (; i < products.size(); ++i, many += dimension)
    products[i] = SumOfProductsOfAvx2(one, many, dimension);
}
#elif defined(__aarch64__)
constexpr size_t kLanes = 16;

// Every arm64 processor has NEON. The sum of two products is at most 2 * 127 * 127, which fits in 16 bits.
int32_t SumOfProductsOfNeon(const int8_t* a, const int8_t* b, size_t count) {
  const size_t whole = count - count % kLanes;
  int32x4_t sums = vdupq_n_s32(0);
  for (size_t at = 0; at < whole; at += kLanes) {
    const int8x16_t left = vld1q_s8(a + at);
    const int8x16_t right = vld1q_s8(b + at);
    const int16x8_t low = vmull_s8(vget_low_s8(left), vget_low_s8(right));
    sums = vpadalq_s16(sums, vmlal_high_s8(low, left, right));
  }
  return vaddvq_s32(sums) + SumOfProducts(a + whole, b + whole, count - whole);
}
#endif

}  // namespace

void DotProductsPlainly(const int8_t* one, const int8_t* many, size_t dimension,
                        std::span<int32_t> products) {
  for (int32_t& product : products) {
    product = SumOfProducts(one, many, dimension);
    many += dimension;
  }
}

void DotProducts(const int8_t* one, const int8_t* many, size_t dimension,
                 std::span<int32_t> products) {
#if defined(__x86_64__)
  static const bool has_avx2 = __builtin_cpu_supports("avx2") != 0;
  if (has_avx2) return DotProductsOfAvx2(one, many, dimension, products);
#endif
#if defined(__aarch64__)
  for (int32_t& product : products) {
    product = SumOfProductsOfNeon(one, many, dimension);
    many += dimension;
  }
#else
  DotProductsPlainly(one, many, dimension, products);
#endif
}

}  // namespace tholos::storage
