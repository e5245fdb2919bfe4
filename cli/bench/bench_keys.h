// Which key and which statement a benchmark uses next.
#pragma once

#include <cstdint>
#include <random>

#include "cli/bench/bench_kind.h"

namespace tholos::cli {

// Ranks from 0 to count - 1, of which rank r has a probability proportional to 1 / (r + 1)^0.99, as in
// YCSB. The method is that of Gray et al., "Quickly generating billion-record synthetic databases", 1994.
class Zipfian {
 public:
  explicit Zipfian(uint64_t count);
  // `uniform` is in [0, 1).
  uint64_t Rank(double uniform) const;

 private:
  uint64_t count_;
  double zeta_ = 0;
  double eta_ = 0;
};

class BenchKeys {
 public:
  struct Operation {
    uint64_t key = 0;
    bool is_write = false;  // of a mix: kBenchWrite instead of the kind's own statement
  };

  BenchKeys(const BenchKind& kind, uint64_t rows, uint64_t seed);

  // A kind that writes every key once has no operation left.
  bool done() const { return kind_.keys == BenchKind::Keys::kEachOnce && next_key_ == rows_; }
  Operation Next();
  uint64_t RandomWord() { return random_(); }

 private:
  const BenchKind& kind_;
  const uint64_t rows_;
  std::mt19937_64 random_;
  Zipfian zipfian_;
  uint64_t next_key_ = 0;
};

}  // namespace tholos::cli
