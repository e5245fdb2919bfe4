#include "migrate/chunk_codec.h"

#include <lz4.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <memory>

#include "base/coding.h"

namespace tholos::migrate {
namespace {

// The block follows its uncompressed size, which is 4 bytes little-endian.
bool DecompressLz4Chunk(std::string_view chunk, std::span<char> out, std::string_view dictionary) {
  if (base::Reader(chunk).Fixed32() != out.size() || chunk.size() < 4) return false;
  const auto size = static_cast<int>(out.size());
  return LZ4_decompress_safe_usingDict(chunk.data() + 4, out.data(),
                                       static_cast<int>(chunk.size() - 4), size, dictionary.data(),
                                       static_cast<int>(dictionary.size())) == size;
}

bool DecompressSnappyChunk(std::string_view chunk, std::span<char> out) {
  size_t size = 0;
  return snappy::GetUncompressedLength(chunk.data(), chunk.size(), &size) && size == out.size() &&
         snappy::RawUncompress(chunk.data(), chunk.size(), out.data());
}

bool DecompressZstdChunk(std::string_view chunk, std::span<char> out, std::string_view dictionary) {
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                     ZSTD_freeDCtx);
  return context != nullptr &&
         ZSTD_decompress_usingDict(context.get(), out.data(), out.size(), chunk.data(),
                                   chunk.size(), dictionary.data(),
                                   dictionary.size()) == out.size();
}

bool DecompressDeflateChunk(std::string_view chunk, std::span<char> out) {
  uLongf size = out.size();
  return uncompress(reinterpret_cast<Bytef*>(out.data()), &size,
                    reinterpret_cast<const Bytef*>(chunk.data()), chunk.size()) == Z_OK &&
         size == out.size();
}

}  // namespace

std::optional<Compressor> CompressorOf(std::string_view name) {
  name.remove_prefix(name.rfind('.') + 1);
  if (name == "LZ4Compressor" || name == "LZ4WithDictsCompressor") return Compressor::kLz4;
  if (name == "SnappyCompressor") return Compressor::kSnappy;
  if (name == "DeflateCompressor") return Compressor::kDeflate;
  if (name == "ZstdCompressor" || name == "ZstdWithDictsCompressor") return Compressor::kZstd;
  if (name == "NoopCompressor") return Compressor::kNone;
  return std::nullopt;
}

bool DecompressChunk(Compressor compressor, std::string_view chunk, std::span<char> out,
                     std::string_view dictionary) {
  // Cassandra's Deflate turns no bytes into no bytes.
  if (chunk.empty()) return out.empty();
  switch (compressor) {
    case Compressor::kLz4:
      return DecompressLz4Chunk(chunk, out, dictionary);
    case Compressor::kSnappy:
      return DecompressSnappyChunk(chunk, out);
    case Compressor::kDeflate:
      return DecompressDeflateChunk(chunk, out);
    case Compressor::kZstd:
      return DecompressZstdChunk(chunk, out, dictionary);
    case Compressor::kNone:
      break;
  }
  if (chunk.size() != out.size()) return false;
  std::ranges::copy(chunk, out.begin());
  return true;
}

uint32_t Crc32(std::string_view bytes, uint32_t before) {
  return static_cast<uint32_t>(
      crc32_z(before, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

}  // namespace tholos::migrate
