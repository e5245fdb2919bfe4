#include "base/real/real_random.h"

#include <array>
#include <bit>

namespace tholos::base {

RandomStream RealRandom::Stream(std::string_view) {
  std::array<char, sizeof(uint64_t)> seed{};
  FillSecurely(seed);
  return RandomStream(std::bit_cast<uint64_t>(seed));
}

}  // namespace tholos::base
