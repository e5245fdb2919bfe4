// The messages of READ_MANY. Varints and bytes are as in base/coding.h, commands and results as in data/read.h.
//
//   request    for each read: 1 for data or 0 for a digest (1 byte) | command (bytes)
//   response   for each read: result or digest (bytes), or no bytes if it failed
//
// A coordinator repeats a failed read by itself, and gets the error then.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/read.h"

namespace tholos::replica {

struct ReadBatch {
  static constexpr size_t kReadsMax = 1024;
  static constexpr uint64_t kResultBytesMax = 8 << 20;

  static void Append(const data::ReadCommand& command, bool data, std::string* request);
  // kDataLoss also for a command without a key, and beyond the limits above.
  static absl::StatusOr<ReadBatch> Decode(std::string_view request);

  std::vector<data::ReadCommand> commands;
  std::vector<bool> wants_data;
  uint64_t result_bytes_max = 0;  // of all commands
};

}  // namespace tholos::replica
