#include "cli/bench/bench_keys.h"

#include <algorithm>
#include <cmath>

namespace tholos::cli {
namespace {

constexpr double kZipfSkew = 0.99;

// The sum of 1 / i^kZipfSkew for i from 1 to `count`. The integral stands in for its long tail.
double ZipfZeta(uint64_t count) {
  const uint64_t summed = std::min<uint64_t>(count, 10'000);
  double sum = 0;
  for (uint64_t i = 1; i <= summed; ++i) sum += std::pow(static_cast<double>(i), -kZipfSkew);
  const auto integral = [](uint64_t to) {
    return std::pow(static_cast<double>(to) + 0.5, 1 - kZipfSkew) / (1 - kZipfSkew);
  };
  return sum + integral(count) - integral(summed);
}

}  // namespace

Zipfian::Zipfian(uint64_t count) : count_(count), zeta_(ZipfZeta(count)) {
  if (count <= 2) return;
  eta_ = (1 - std::pow(2 / static_cast<double>(count), 1 - kZipfSkew)) / (1 - ZipfZeta(2) / zeta_);
}

uint64_t Zipfian::Rank(double uniform) const {
  if (uniform * zeta_ < 1) return 0;
  if (uniform * zeta_ < 1 + std::pow(0.5, kZipfSkew)) return std::min<uint64_t>(1, count_ - 1);
  const double share = std::pow(eta_ * uniform - eta_ + 1, 1 / (1 - kZipfSkew));
  return std::min(static_cast<uint64_t>(static_cast<double>(count_) * share), count_ - 1);
}

BenchKeys::BenchKeys(const BenchKind& kind, uint64_t rows, uint64_t seed)
    : kind_(kind), rows_(rows), random_(seed), zipfian_(rows) {}

BenchKeys::Operation BenchKeys::Next() {
  if (kind_.keys == BenchKind::Keys::kEachOnce) return {next_key_++};
  if (kind_.keys == BenchKind::Keys::kUniform) return {random_() % rows_};
  const bool is_write = random_() % 100 < kind_.write_percent;
  if (is_write && kind_.writes_new_keys) return {rows_ + (random_() >> 2), true};
  return {zipfian_.Rank(std::uniform_real_distribution<double>()(random_)), is_write};
}

}  // namespace tholos::cli
