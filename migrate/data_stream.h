// The uncompressed bytes of Data.db, front to back. No byte is returned before its checksum is verified.
//
// A compressed file has a CRC32 behind each chunk, and CompressionInfo.db says where the chunks are:
//
//   Data.db              {chunk crc:4}...
//   CompressionInfo.db   compressor  options  chunk size:4  [raw from:4]  data size:8  count:4  offset:8...
//
// A chunk of at least `raw from` bytes is stored uncompressed. An uncompressed file has its checksums apart:
//
//   CRC.db               chunk size:4  crc:4...
//
// Without CRC.db, the whole file is first checked against the decimal CRC32 in Digest.crc32.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "migrate/chunk_codec.h"
#include "migrate/file_name.h"

namespace tholos::migrate {

// One task uses it at a time. kDataLoss names a file and an offset in it.
class DataStream {
 public:
  static base::Task<absl::StatusOr<DataStream>> Open(base::FileSystem& fs, std::string data_path,
                                                     Version version);

  // Appends 256 KiB, or one chunk if that is larger, or the rest. Requires !at_end().
  base::Task<absl::Status> AppendTo(std::string* out);

  bool at_end() const { return next_chunk_ == chunks_; }
  bool compressed() const { return compressed_; }
  uint64_t data_bytes() const { return data_bytes_; }  // uncompressed
  const std::string& path() const { return data_->path(); }

 private:
  DataStream() = default;
  base::Task<absl::Status> ReadCompressionInfo(Version version);
  base::Task<absl::Status> ReadCrcHeader();
  base::Task<absl::Status> ReadDigest(base::FileSystem& fs);
  base::Task<absl::Status> AppendDigested(std::string* out);
  absl::Status CheckChunkCount(uint64_t index_bytes, size_t entry_bytes) const;
  base::Task<absl::Status> AppendCompressed(uint64_t count, std::string* out);
  base::Task<absl::Status> AppendPlain(uint64_t count, std::string* out);
  absl::Status AppendChunk(std::string_view stored, uint64_t offset, std::string* out);

  std::unique_ptr<base::File> data_;
  std::unique_ptr<base::File> index_;  // CompressionInfo.db, CRC.db or null
  uint32_t digest_ = 0;                // if index_ is null
  bool compressed_ = false;
  Compressor compressor_ = Compressor::kNone;
  std::string dictionary_;
  uint64_t file_bytes_ = 0;
  uint64_t data_bytes_ = 0;
  uint64_t chunk_bytes_ = 0;
  uint64_t raw_from_bytes_ = std::numeric_limits<uint64_t>::max();
  uint64_t entries_offset_ = 0;  // in index_
  uint64_t chunks_ = 0;
  uint64_t next_chunk_ = 0;
};

}  // namespace tholos::migrate
