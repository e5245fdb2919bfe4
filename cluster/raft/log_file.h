// The bytes of metadata/log: batches in sectors of 512 bytes, each of which is written once.
//
//     ┌────────┬──────────────┬─────────┬────────────────────────┬─────────
//     │ header │   batch 1    │ batch 2 │        batch 3         │ zeros ...
//     └────────┴──────────────┴─────────┴────────────────────────┴─────────
//       sector 0   1      2       3        4        5        6       7
//
// The file has its full length from the start. A disk writes a sector whole or not at all, so after a
// power loss each is as it was written, or zeros; one that is neither was damaged. Only the last
// batch can lack sectors: the next one is not written before it is synced. The first one is synced
// before the file gets its name.
//
// Layout: docs/internals/format-metadata-log.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/raft/types.h"

namespace tholos::cluster::raft {

inline constexpr size_t kSectorBytes = 512;

struct LogFileHeader {
  uint64_t number = 0;  // one more for each file: seeds the checksums
  uint64_t bytes = 0;   // of the file
};
// One sector.
std::string EncodeHeader(const LogFileHeader& header);
// The sectors of batch `batch` (from 1) of file `number`, the first of them being `sector`.
std::string EncodeSectors(uint64_t number, uint64_t sector, uint32_t batch,
                          std::string_view records);
// How many that are.
uint64_t SectorsFor(size_t record_bytes);

struct LogFileContent {
  LogFileHeader header;
  std::vector<std::string> batches;  // the records of each
  bool torn = false;                 // there is a part of another one
};
// kDataLoss says what is wrong and where; kFailedPrecondition: another format version.
absl::StatusOr<LogFileContent> DecodeLogFile(std::string_view bytes);

// The records of a batch.
std::string EncodeBatch(const Batch& batch);
absl::StatusOr<Batch> DecodeBatch(std::string_view records);

}  // namespace tholos::cluster::raft
