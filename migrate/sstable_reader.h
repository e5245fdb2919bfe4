// Reads an SSTable of Cassandra 3.0 to 5.0 or of ScyllaDB from front to back, without the table's schema.
//
//   THOLOS_CO_ASSIGN_OR_RETURN(auto reader, co_await SSTableReader::Open(fs, "nb-1-big-Data.db"));
//   while (true) {
//     THOLOS_CO_ASSIGN_OR_RETURN(const Entry* entry, co_await reader->Next());
//     if (entry == nullptr) break;
//   }
//
// It needs Data.db, Statistics.db, and CompressionInfo.db, CRC.db or Digest.crc32. Its memory depends on
// the largest row and the chunk size, but not on the size of a partition.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "migrate/data_stream.h"
#include "migrate/entry_decoder.h"

namespace tholos::migrate {

// One task uses it at a time. Errors name the file: kDataLoss with an offset, kUnimplemented for an
// unknown version or compressor, and those of the file system. After an error, only destroy it.
class SSTableReader {
 public:
  static base::Task<absl::StatusOr<std::unique_ptr<SSTableReader>>> Open(base::FileSystem& fs,
                                                                         std::string data_path);
  SSTableReader(const SSTableReader&) = delete;
  SSTableReader& operator=(const SSTableReader&) = delete;

  // Returns null at the end. The entry is valid until the next call.
  base::Task<absl::StatusOr<const Entry*>> Next();

  // Call it before Next, if the table's schema is at hand.
  void Assume(UserTypes user_types) { decoder_.Assume(user_types); }

  const Header& header() const { return header_; }
  const std::string& path() const { return stream_.path(); }
  // These two count uncompressed bytes. The offset is that of the last entry.
  uint64_t data_bytes() const { return stream_.data_bytes(); }
  uint64_t offset() const { return offset_; }
  // Returns kDataLoss with the file and offset of the last entry.
  absl::Status ErrorHere(std::string_view what) const;

 private:
  SSTableReader(Header header, DataStream stream);
  EntryDecoder::Result DecodeBuffered();
  base::Task<absl::StatusOr<const Entry*>> ReadOn(std::string_view problem);

  const Header header_;
  DataStream stream_;
  EntryDecoder decoder_;
  Entry entry_;
  std::string buffer_;
  uint64_t buffer_offset_ = 0;
  size_t decoded_ = 0;  // bytes of buffer_
  uint64_t offset_ = 0;
};

}  // namespace tholos::migrate
