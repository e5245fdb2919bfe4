#include "cli/load/compression.h"

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <span>

#include "absl/strings/match.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::cli {

class DecompressingReader::Codec {
 public:
  virtual ~Codec() = default;
  virtual std::string_view name() const = 0;
  // Advances `*in` past what it consumed and `*out` past what it produced. The error is the library's.
  virtual absl::Status Decompress(std::string_view* in, std::span<char>* out) = 0;
  // Whether the data may end here.
  bool complete() const { return complete_; }

 protected:
  bool complete_ = false;
};

class CompressingBuffer::Codec {
 public:
  virtual ~Codec() = default;
  virtual void Compress(std::string_view in, bool last, std::ostream& out) = 0;
};

namespace {

using namespace std::string_view_literals;

constexpr size_t kChunkBytes = 64 << 10;
// zlib's largest window, plus 16 for a gzip header and trailer in place of its own.
constexpr int kGzipWindowBits = MAX_WBITS + 16;

Compression CompressionOfContent(std::string_view start) {
  if (start.starts_with("\x1F\x8B")) return Compression::kGzip;
  // pzstd begins with a skippable frame, whose magic number is 0x184D2A50 to 0x184D2A5F.
  const bool skippable =
      start.size() >= 4 && (start[0] & 0xF0) == 0x50 && start.substr(1, 3) == "\x2A\x4D\x18";
  return skippable || start.starts_with("\x28\xB5\x2F\xFD") ? Compression::kZstd
                                                            : Compression::kNone;
}

class GzipDecoder final : public DecompressingReader::Codec {
 public:
  GzipDecoder() { THOLOS_CHECK(inflateInit2(&stream_, kGzipWindowBits) == Z_OK); }
  ~GzipDecoder() override { inflateEnd(&stream_); }
  std::string_view name() const override { return "gzip"; }

  absl::Status Decompress(std::string_view* in, std::span<char>* out) override {
    if (complete_) {
      // Block devices and tapes pad the last member with zeros.
      in->remove_prefix(std::min(in->find_first_not_of('\0'), in->size()));
      if (in->empty()) return absl::OkStatus();
      inflateReset(&stream_);
    }
    stream_.next_in = reinterpret_cast<const Bytef*>(in->data());
    stream_.avail_in = static_cast<uInt>(in->size());
    stream_.next_out = reinterpret_cast<Bytef*>(out->data());
    stream_.avail_out = static_cast<uInt>(out->size());
    const int result = inflate(&stream_, Z_NO_FLUSH);
    in->remove_prefix(in->size() - stream_.avail_in);
    *out = out->last(stream_.avail_out);
    complete_ = result == Z_STREAM_END;
    if (complete_ || result == Z_OK || result == Z_BUF_ERROR) return absl::OkStatus();
    return absl::DataLossError(stream_.msg != nullptr ? stream_.msg : zError(result));
  }

 private:
  z_stream stream_{};
};

class ZstdDecoder final : public DecompressingReader::Codec {
 public:
  ZstdDecoder() { THOLOS_CHECK(context_ != nullptr); }
  ~ZstdDecoder() override { ZSTD_freeDCtx(context_); }
  std::string_view name() const override { return "zstd"; }

  absl::Status Decompress(std::string_view* in, std::span<char>* out) override {
    if (complete_ && in->empty()) return absl::OkStatus();
    ZSTD_inBuffer from{in->data(), in->size(), 0};
    ZSTD_outBuffer to{out->data(), out->size(), 0};
    const size_t result = ZSTD_decompressStream(context_, &to, &from);
    if (ZSTD_isError(result) != 0) return absl::DataLossError(ZSTD_getErrorName(result));
    in->remove_prefix(from.pos);
    *out = out->subspan(to.pos);
    complete_ = result == 0;
    return absl::OkStatus();
  }

 private:
  ZSTD_DCtx* const context_ = ZSTD_createDCtx();
};

class GzipEncoder final : public CompressingBuffer::Codec {
 public:
  GzipEncoder() {
    constexpr int kMemoryLevel = 8;  // zlib's default
    THOLOS_CHECK(deflateInit2(&stream_, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipWindowBits,
                              kMemoryLevel, Z_DEFAULT_STRATEGY) == Z_OK);
  }
  ~GzipEncoder() override { deflateEnd(&stream_); }

  void Compress(std::string_view in, bool last, std::ostream& out) override {
    stream_.next_in = reinterpret_cast<const Bytef*>(in.data());
    stream_.avail_in = static_cast<uInt>(in.size());
    do {
      stream_.next_out = reinterpret_cast<Bytef*>(chunk_);
      stream_.avail_out = sizeof(chunk_);
      THOLOS_CHECK(deflate(&stream_, last ? Z_FINISH : Z_NO_FLUSH) != Z_STREAM_ERROR);
      out.write(chunk_, static_cast<std::streamsize>(sizeof(chunk_) - stream_.avail_out));
    } while (stream_.avail_out == 0);
  }

 private:
  z_stream stream_{};
  char chunk_[kChunkBytes];
};

class ZstdEncoder final : public CompressingBuffer::Codec {
 public:
  ZstdEncoder() {
    THOLOS_CHECK(context_ != nullptr);
    ZSTD_CCtx_setParameter(context_, ZSTD_c_checksumFlag, 1);
  }
  ~ZstdEncoder() override { ZSTD_freeCCtx(context_); }

  void Compress(std::string_view in, bool last, std::ostream& out) override {
    ZSTD_inBuffer from{in.data(), in.size(), 0};
    size_t unflushed = 0;
    do {
      ZSTD_outBuffer to{chunk_, sizeof(chunk_), 0};
      unflushed = ZSTD_compressStream2(context_, &to, &from, last ? ZSTD_e_end : ZSTD_e_continue);
      THOLOS_CHECK(ZSTD_isError(unflushed) == 0) << ZSTD_getErrorName(unflushed);
      out.write(chunk_, static_cast<std::streamsize>(to.pos));
    } while (from.pos < from.size || (last && unflushed > 0));
  }

 private:
  ZSTD_CCtx* const context_ = ZSTD_createCCtx();
  char chunk_[kChunkBytes];
};

}  // namespace

Compression CompressionOfName(std::string_view path) {
  const auto ends_with = [path](absl::string_view suffix) {
    return absl::EndsWithIgnoreCase(base::ToAbsl(path), suffix);
  };
  if (ends_with(".gz")) return Compression::kGzip;
  return ends_with(".zst") || ends_with(".zstd") ? Compression::kZstd : Compression::kNone;
}

DecompressingReader::DecompressingReader(std::istream& in) : in_(in) {}
DecompressingReader::~DecompressingReader() = default;

absl::Status DecompressingReader::Refill() {
  buffer_.resize(kChunkBytes);
  in_.read(buffer_.data(), kChunkBytes);
  if (in_.bad()) return absl::DataLossError("the input cannot be read");
  pending_ = std::string_view(buffer_).substr(0, static_cast<size_t>(in_.gcount()));
  if (stream_bytes_ == 0) {
    const Compression compression = CompressionOfContent(pending_);
    if (compression == Compression::kGzip) codec_ = std::make_unique<GzipDecoder>();
    if (compression == Compression::kZstd) codec_ = std::make_unique<ZstdDecoder>();
  }
  stream_bytes_ += pending_.size();
  return absl::OkStatus();
}

absl::Status DecompressingReader::Read(size_t bytes, std::string* out) {
  out->resize(out->size() + bytes);
  std::span<char> space = std::span(*out).last(bytes);
  while (!space.empty()) {
    if (pending_.empty()) THOLOS_RETURN_IF_ERROR(Refill());
    const bool ended = pending_.empty();
    const size_t space_before = space.size();
    if (codec_ == nullptr) {
      const size_t copied = pending_.copy(space.data(), space.size());
      pending_.remove_prefix(copied);
      space = space.subspan(copied);
    } else if (const absl::Status status = codec_->Decompress(&pending_, &space); !status.ok()) {
      return absl::DataLossError(
          base::StrCat("the ", codec_->name(), " data is damaged: ", status.message()));
    }
    if (!ended || space.size() < space_before) continue;
    if (codec_ == nullptr || codec_->complete()) break;
    return absl::DataLossError(
        base::StrCat("the ", codec_->name(), " data is truncated after ", stream_bytes_, " bytes"));
  }
  out->resize(out->size() - space.size());
  return absl::OkStatus();
}

CompressingBuffer::CompressingBuffer(Compression compression, std::ostream& out) : out_(out) {
  if (compression == Compression::kGzip) {
    codec_ = std::make_unique<GzipEncoder>();
  } else {
    codec_ = std::make_unique<ZstdEncoder>();
  }
}

CompressingBuffer::~CompressingBuffer() = default;

void CompressingBuffer::Finish() { codec_->Compress(pending_, true, out_); }

std::streamsize CompressingBuffer::xsputn(const char* text, std::streamsize size) {
  pending_.append(text, static_cast<size_t>(size));
  if (pending_.size() >= kChunkBytes) {
    codec_->Compress(pending_, false, out_);
    pending_.clear();
  }
  return out_ ? size : 0;
}

CompressingBuffer::int_type CompressingBuffer::overflow(int_type c) {
  const char letter = traits_type::to_char_type(c);
  if (traits_type::eq_int_type(c, traits_type::eof())) return traits_type::not_eof(c);
  return xsputn(&letter, 1) == 1 ? c : traits_type::eof();
}

}  // namespace tholos::cli
