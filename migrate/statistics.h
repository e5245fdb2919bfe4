// The parts of Statistics.db without which Data.db cannot be decoded. `crc` exists since version na.
//
//   count:4 [crc]  {kind:4 offset:4}... [crc]  {part [crc]}...
//
//   part of kind 0   partitioner, with a 2-byte length; ...
//   part of kind 2   two histograms of {count:4, 16 bytes each}; commit log position:12; smallest and largest timestamp; ...
//   part of kind 3   smallest timestamp, local deletion time and TTL; partition key type;
//                    clustering types; static columns; regular columns
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "migrate/file_name.h"
#include "migrate/marshal_type.h"

namespace tholos::migrate {

struct HeaderColumn : MarshalType {
  std::string name;
  bool is_static = false;
};

// Cassandra's serialization header. It has no names of key columns.
struct Header {
  Version version;
  std::string partitioner;  // without its package
  uint64_t checksum = 0;    // of the whole file, to recognize the SSTable again
  // Rows store their times as differences to these.
  uint64_t base_timestamp = 0;
  uint64_t base_local_seconds = 0;
  uint64_t base_ttl_seconds = 0;
  std::vector<MarshalType> partition_key;
  std::vector<MarshalType> clustering;
  std::vector<HeaderColumn> columns;  // static, then regular
  size_t static_columns = 0;
  int64_t newest_timestamp = 0;  // 0 if the file does not say
};

inline constexpr uint64_t kStatisticsBytesMax = 16 << 20;

// kDataLoss names `path` and the offset.
absl::StatusOr<Header> ParseStatistics(std::string_view bytes, const Version& version,
                                       std::string_view path);

}  // namespace tholos::migrate
