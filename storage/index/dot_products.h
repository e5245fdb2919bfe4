// Products of one vector of bytes with many: where a search by a vector, and the making of clusters, spend their time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace tholos::storage {

// products[i] is that of `one` and the i-th of `many`, which lie one after the other. No component is -128.
void DotProducts(const int8_t* one, const int8_t* many, size_t dimension,
                 std::span<int32_t> products);

// The same without the processor's own instructions for it.
void DotProductsPlainly(const int8_t* one, const int8_t* many, size_t dimension,
                        std::span<int32_t> products);

}  // namespace tholos::storage
