// An option that an operator can change while the node runs.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <type_traits>

#include "absl/time/time.h"

namespace tholos::base {

// Copies share their value: Set reaches all of them, from any thread. An assignment changes only its target.
// T is an integer, a bool or a duration. A duration is cut to 292 years.
template <typename T>
class Tunable {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): options are initialized and read as plain values.
  Tunable(T value) { Set(value); }
  Tunable(const Tunable&) = default;
  Tunable& operator=(const Tunable&) = default;

  // NOLINTNEXTLINE(google-explicit-constructor)
  operator T() const {
    const int64_t stored = cell_->load(std::memory_order_relaxed);
    if constexpr (std::is_integral_v<T>) {
      return static_cast<T>(stored);
    } else {
      return absl::Nanoseconds(stored);
    }
  }
  T get() const { return *this; }

  void Set(T value) const {
    if constexpr (std::is_integral_v<T>) {
      *cell_ = static_cast<int64_t>(value);
    } else {
      *cell_ = absl::ToInt64Nanoseconds(value);
    }
  }

 private:
  std::shared_ptr<std::atomic<int64_t>> cell_ = std::make_shared<std::atomic<int64_t>>();
};

}  // namespace tholos::base
