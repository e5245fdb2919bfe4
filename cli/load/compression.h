// gzip and Zstandard streams. Both directions work piece by piece, so memory does not depend on the
// size of the data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <istream>
#include <memory>
#include <ostream>
#include <streambuf>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace tholos::cli {

enum class Compression { kNone, kGzip, kZstd };

// The compression that a file name asks for with .gz, .zst or .zstd.
Compression CompressionOfName(std::string_view path);

// Reads a stream, and decompresses it if its first bytes are those of gzip or Zstandard. Concatenated
// members or frames are one stream.
class DecompressingReader {
 public:
  class Codec;

  explicit DecompressingReader(std::istream& in);
  ~DecompressingReader();

  // Appends `bytes` bytes to `*out`, or fewer at the end of the data. kDataLoss: the stream cannot be read,
  // or its compressed data is truncated or damaged. A checksum covers a whole member or frame, so damage
  // can be reported after the damaged bytes were returned.
  absl::Status Read(size_t bytes, std::string* out);
  // The bytes of the stream that were read so far.
  uint64_t stream_bytes() const { return stream_bytes_; }

 private:
  absl::Status Refill();

  std::istream& in_;
  std::string buffer_;
  std::string_view pending_;      // the part of buffer_ that is not consumed yet
  std::unique_ptr<Codec> codec_;  // null if the stream is not compressed
  uint64_t stream_bytes_ = 0;
};

// The buffer of an std::ostream that compresses into `out`. Errors show in the state of `out`.
class CompressingBuffer : public std::streambuf {
 public:
  class Codec;

  // `compression` is not kNone.
  CompressingBuffer(Compression compression, std::ostream& out);
  ~CompressingBuffer() override;

  // Writes the rest of the data and its checksum. Nothing may be written afterwards.
  void Finish();

 private:
  std::streamsize xsputn(const char* text, std::streamsize size) override;
  int_type overflow(int_type c) override;

  std::ostream& out_;
  std::unique_ptr<Codec> codec_;
  std::string pending_;
};

}  // namespace tholos::cli
