// The compressors and the checksum of the chunks of Data.db.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace tholos::migrate {

enum class Compressor : uint8_t { kNone, kLz4, kSnappy, kDeflate, kZstd };

// `name` is a class, with or without its package.
std::optional<Compressor> CompressorOf(std::string_view name);
// Returns false unless `chunk` decompresses to exactly the size of `out`.
bool DecompressChunk(Compressor compressor, std::string_view chunk, std::span<char> out,
                     std::string_view dictionary = {});

// `before` is the CRC32 of the bytes that precede these.
uint32_t Crc32(std::string_view bytes, uint32_t before = 0);

}  // namespace tholos::migrate
