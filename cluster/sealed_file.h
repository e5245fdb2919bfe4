// Small files with the frame of base/seal.h, which are written atomically.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/file_system.h"

namespace tholos::cluster {

struct SealedFile {
  std::string path;
  std::string_view magic;       // 8 bytes, static
  uint32_t version = 1;         // as it is written
  uint32_t oldest_version = 1;  // that can be read
  uint64_t bytes_max = 64 << 20;
};

// Afterwards the file has its old or its new body, durably. kOutOfRange: it would pass `bytes_max`.
base::Task<absl::Status> WriteSealed(base::FileSystem& fs, SealedFile file, std::string body);
// The body; nothing if there is no such file. kDataLoss, naming the file, if it is damaged;
// kFailedPrecondition if it has a version that cannot be read. `version`: which one it has.
base::Task<absl::StatusOr<std::optional<std::string>>> ReadSealed(base::FileSystem& fs,
                                                                  SealedFile file,
                                                                  uint32_t* version = nullptr);

}  // namespace tholos::cluster
