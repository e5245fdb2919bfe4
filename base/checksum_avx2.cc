// This file is compiled with -mavx2. It must use no inline C++ function, because the linker could choose that copy for all.
#include "base/checksum_avx2.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace tholos::base {

uint64_t Checksum64Avx2(const char* data, size_t bytes, uint64_t seed) {
  return XXH3_64bits_withSeed(data, bytes, seed);
}

}  // namespace tholos::base
