#include "sstable/compression.h"

#include <lz4.h>
#include <zdict.h>
#include <zstd.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/format.h"

namespace tholos::sstable {
namespace {

template <auto Free>
struct Freer {
  template <typename T>
  void operator()(T* p) const {
    Free(p);
  }
};
using CompressContext = std::unique_ptr<ZSTD_CCtx, Freer<ZSTD_freeCCtx>>;
using CompressDictionary = std::unique_ptr<ZSTD_CDict, Freer<ZSTD_freeCDict>>;
using DecompressContext = std::unique_ptr<ZSTD_DCtx, Freer<ZSTD_freeDCtx>>;
using DecompressDictionary = std::unique_ptr<ZSTD_DDict, Freer<ZSTD_freeDDict>>;

// Fewer samples give no useful dictionary.
constexpr size_t kSamplesMin = 8;
// A full-sized block is poor if compression saves less than a sixteenth of it.
constexpr size_t kPoorBlockBytesMin = 4 << 10;
constexpr size_t kPoorBlocksPerTry = 16;

// 0 if it does not fit.
size_t CompressLz4(std::string_view payload, char* out, size_t bound) {
  const int written = LZ4_compress_default(payload.data(), out, static_cast<int>(payload.size()),
                                           static_cast<int>(bound));
  return written > 0 ? static_cast<size_t>(written) : 0;
}

// The first `bytes` of the payload.
absl::Status DecompressLz4(std::string_view stored, uint32_t raw_size, uint32_t bytes, char* to) {
  const auto stored_size = static_cast<int>(stored.size());
  const auto wanted = static_cast<int>(bytes);
  const int read = bytes == raw_size ? LZ4_decompress_safe(stored.data(), to, stored_size, wanted)
                                     : LZ4_decompress_safe_partial(stored.data(), to, stored_size,
                                                                   wanted, wanted);
  if (read != wanted) return absl::DataLossError("malformed LZ4 data");
  return absl::OkStatus();
}

}  // namespace

// Options ----------------------------------------------------------------------------------------

CompressionOptions ParseCompression(const std::map<std::string, std::string>& options) {
  CompressionOptions out;
  const auto text = [&options](const char* name) {
    const auto found = options.find(name);
    return found == options.end() ? std::string() : found->second;
  };
  const std::string name = text("class");
  if (name.ends_with("ZstdCompressor")) out.algorithm = Compression::kZstd;
  if (name.ends_with("DeflateCompressor")) {
    out.algorithm = Compression::kZstd;
    out.level = 1;
  }
  const bool none = name.ends_with("NoopCompressor") || (name.empty() && options.contains("class"));
  if (none || absl::EqualsIgnoreCase(text("enabled"), "false")) out.algorithm = Compression::kNone;
  int level = 0;
  if (absl::SimpleAtoi(text("compression_level"), &level)) {
    out.level = std::clamp(level, 1, ZSTD_maxCLevel());
  }
  uint64_t kilobytes = 0;
  if (absl::SimpleAtoi(text("chunk_length_in_kb"), &kilobytes)) {
    out.block_bytes = std::clamp<uint64_t>(kilobytes, 1, 1024) << 10;
  }
  return out;
}

// Compressing ------------------------------------------------------------------------------------

std::string TrainDictionary(const std::vector<std::string>& samples, size_t bytes_max) {
  if (samples.size() < kSamplesMin) return "";
  std::string joined;
  std::vector<size_t> sizes;
  for (const std::string& sample : samples) {
    joined += sample;
    sizes.push_back(sample.size());
  }
  std::string dictionary(bytes_max, '\0');
  const size_t bytes = ZDICT_trainFromBuffer(dictionary.data(), dictionary.size(), joined.data(),
                                             sizes.data(), static_cast<unsigned>(sizes.size()));
  if (ZDICT_isError(bytes)) return "";
  dictionary.resize(bytes);
  return dictionary;
}

struct BlockCompressor::Zstd {
  CompressContext context;
  CompressDictionary dictionary;
};

BlockCompressor::BlockCompressor(Compression algorithm, int level)
    : algorithm_(algorithm), level_(level) {
  if (algorithm_ == Compression::kZstd) {
    zstd_ = std::make_unique<Zstd>();
    zstd_->context.reset(ZSTD_createCCtx());
    THOLOS_CHECK(zstd_->context != nullptr);
  }
}

BlockCompressor::~BlockCompressor() = default;
BlockCompressor::BlockCompressor(BlockCompressor&&) noexcept = default;

void BlockCompressor::SetDictionary(std::string_view dictionary) {
  THOLOS_CHECK(zstd_ != nullptr);
  zstd_->dictionary.reset(ZSTD_createCDict(dictionary.data(), dictionary.size(), level_));
}

Compression BlockCompressor::Append(std::string_view payload, std::string* out) {
  const bool possible = algorithm_ != Compression::kNone && payload.size() <= LZ4_MAX_INPUT_SIZE;
  const bool skipped = poor_blocks_ > kPoorBlocksPerTry && poor_blocks_ % kPoorBlocksPerTry != 0;
  ++poor_blocks_;
  if (!possible || skipped) {
    out->append(payload);
    return Compression::kNone;
  }
  const size_t start = out->size();
  size_t written = 0;
  Compression done = algorithm_;
  if (algorithm_ == Compression::kLz4) {
    const auto bound = static_cast<size_t>(LZ4_compressBound(static_cast<int>(payload.size())));
    out->resize(start + bound);
    written = CompressLz4(payload, out->data() + start, bound);
  } else {
    const size_t bound = ZSTD_compressBound(payload.size());
    out->resize(start + bound);
    if (zstd_->dictionary != nullptr) {
      done = Compression::kZstdDictionary;
      written = ZSTD_compress_usingCDict(zstd_->context.get(), out->data() + start, bound,
                                         payload.data(), payload.size(), zstd_->dictionary.get());
    } else {
      written = ZSTD_compressCCtx(zstd_->context.get(), out->data() + start, bound, payload.data(),
                                  payload.size(), level_);
    }
    if (ZSTD_isError(written)) written = 0;
  }
  if (payload.size() < kPoorBlockBytesMin || written < payload.size() - (payload.size() / 16))
    poor_blocks_ = 0;
  if (written > 0 && written < payload.size()) {
    out->resize(start + written);
    return done;
  }
  out->resize(start);
  out->append(payload);
  return Compression::kNone;
}

// Decompressing ----------------------------------------------------------------------------------

struct BlockDecompressor::Zstd {
  DecompressDictionary dictionary;
};

BlockDecompressor::BlockDecompressor(std::string_view dictionary)
    : zstd_(std::make_unique<Zstd>()) {
  if (dictionary.empty()) return;
  zstd_->dictionary.reset(ZSTD_createDDict(dictionary.data(), dictionary.size()));
}

BlockDecompressor::~BlockDecompressor() = default;
BlockDecompressor::BlockDecompressor(BlockDecompressor&&) noexcept = default;
BlockDecompressor& BlockDecompressor::operator=(BlockDecompressor&&) noexcept = default;

absl::StatusOr<std::string> BlockDecompressor::Decompress(Compression compression,
                                                          std::string_view stored,
                                                          uint32_t raw_size) {
  THOLOS_RETURN_IF_ERROR(CheckSize(compression, stored, raw_size));
  std::string payload(raw_size, '\0');
  THOLOS_RETURN_IF_ERROR(DecompressTo(compression, stored, raw_size, payload.data()));
  return payload;
}

absl::Status BlockDecompressor::CheckSize(Compression compression, std::string_view stored,
                                          uint32_t raw_size) {
  switch (compression) {
    case Compression::kNone:
      if (raw_size == stored.size()) return absl::OkStatus();
      return absl::DataLossError("sizes disagree");
    case Compression::kLz4:
      // LZ4 gives at most 255 bytes for one.
      if (raw_size <= kBlockBytesMax && raw_size / 255 <= stored.size()) return absl::OkStatus();
      return absl::DataLossError(
          base::StrCat("impossible size ", raw_size, " of ", stored.size(), " compressed bytes"));
    case Compression::kZstd:
    case Compression::kZstdDictionary:
      if (raw_size <= kBlockBytesMax &&
          ZSTD_getFrameContentSize(stored.data(), stored.size()) == raw_size) {
        return absl::OkStatus();
      }
      return absl::DataLossError("malformed Zstandard data: another size");
  }
  return absl::DataLossError("unknown compression");
}

absl::Status BlockDecompressor::DecompressTo(Compression compression, std::string_view stored,
                                             uint32_t raw_size, char* to) {
  return DecompressStart(compression, stored, raw_size, raw_size, to);
}

absl::Status BlockDecompressor::DecompressStart(Compression compression, std::string_view stored,
                                                uint32_t raw_size, uint32_t bytes, char* to) {
  switch (compression) {
    case Compression::kNone:
      std::copy_n(stored.data(), raw_size, to);
      return absl::OkStatus();
    case Compression::kLz4:
      return DecompressLz4(stored, raw_size, bytes, to);
    case Compression::kZstd:
      return DecompressZstd(stored, raw_size, false, to);
    case Compression::kZstdDictionary:
      return DecompressZstd(stored, raw_size, true, to);
  }
  return absl::DataLossError("unknown compression");
}

absl::Status BlockDecompressor::DecompressZstd(std::string_view stored, uint32_t raw_size,
                                               bool with_dictionary, char* to) {
  if (with_dictionary && zstd_->dictionary == nullptr) {
    return absl::DataLossError("a block needs the dictionary, which the file does not have");
  }
  // A context has about 100 KiB, which is too much for each open SSTable.
  thread_local const DecompressContext context(ZSTD_createDCtx());
  const size_t read =
      with_dictionary
          ? ZSTD_decompress_usingDDict(context.get(), to, raw_size, stored.data(), stored.size(),
                                       zstd_->dictionary.get())
          : ZSTD_decompressDCtx(context.get(), to, raw_size, stored.data(), stored.size());
  if (ZSTD_isError(read) || read != raw_size) {
    return absl::DataLossError("malformed Zstandard data");
  }
  return absl::OkStatus();
}

}  // namespace tholos::sstable
