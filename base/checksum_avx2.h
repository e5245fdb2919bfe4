#pragma once

#include <cstddef>
#include <cstdint>

namespace tholos::base {

// Checksum64 for x86-64 processors with AVX2. The packaged library uses only SSE2.
uint64_t Checksum64Avx2(const char* data, size_t bytes, uint64_t seed);

}  // namespace tholos::base
