// How fast ranges that move may be read or written on a node.
//
//   pressure of writes (storage/write_pressure.h)    0          0.5        1
//   bytes a second                                 1 GiB     128 MiB    16 MiB
//
// Never less, so that a move ends whatever else the node does.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>

namespace tholos::replica {

inline uint64_t MoveBytesPerSecond(double pressure) {
  constexpr double kMin = 16 << 20;
  constexpr double kMax = 1 << 30;
  return static_cast<uint64_t>(kMax * std::pow(kMin / kMax, std::clamp(pressure, 0.0, 1.0)));
}

}  // namespace tholos::replica
