// Converts all SSTables of a table into a directory that the bulk path loads (backup/sources.h).
//
//   <generation>.sst    converted rows
//   <input>.done        "FIRST END ROWS LOCAL" of an input that is completely converted: its
//                       generations, its number of rows, and 1 if it has local counter shards
//   tholos-import.lock  marks the directory as an import's, and is locked while one uses it
//   schema              the column ids that the files use; the node checks them against its table
//
// <input> is a hash of the input's path, size and statistics, and of the target's definition. A run
// keeps the finished files of its own inputs, and removes all others. So an interrupted import resumes,
// and a damaged input contributes no row at all.
//
// Nothing is loaded before all inputs are converted. The bulk path then adds all rows and tombstones of a
// token range in one step, so a deleted row is never visible in between.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "migrate/column_mapping.h"
#include "migrate/convert_file.h"

namespace tholos::migrate {

struct TableConversion {
  std::vector<std::string> data_files;
  std::string directory;       // is created; see LockWorkDirectory
  int64_t import_seconds = 0;  // ConvertOptions
  // Of uncompressed bytes; what an earlier run has converted does not count.
  std::function<void(uint64_t bytes, uint64_t total_bytes, uint64_t rows)> progress =
      [](uint64_t, uint64_t, uint64_t) {};
};

struct ConvertedTable {
  std::vector<absl::Status> left_out;  // for each such file or live column, why
  std::vector<std::string> warnings;
  size_t converted_files = 0;
  size_t resumed_files = 0;  // that an earlier run has converted
  uint64_t rows = 0;         // in both kinds of files; each version of a row counts
  uint64_t bytes = 0;
  bool has_output = false;
  std::vector<std::string> files;  // the names of the SSTables to load
};

// kFailedPrecondition, before anything is converted, if a file does not match the table. Other errors
// are those of writing to the directory.
base::Task<absl::StatusOr<ConvertedTable>> ConvertTable(base::FileSystem& fs,
                                                        base::RandomStream& random,
                                                        const ImportTarget& target,
                                                        TableConversion conversion);
// Removes the files named above except the lock, and no others.
base::Task<absl::Status> RemoveConverted(base::FileSystem& fs, std::string directory);

// Creates and locks `directory`, whose parent exists. kFailedPrecondition if it is a symbolic link, has
// files but no import's mark, has a *.sst that no import wrote, or is locked already.
base::Task<absl::StatusOr<std::unique_ptr<base::FileSystem::Lock>>> LockWorkDirectory(
    base::FileSystem& fs, std::string directory);
// Removes the directory if it holds nothing but the lock, which the caller has.
base::Task<absl::Status> RemoveEmptyWorkDirectory(base::FileSystem& fs, std::string directory);

}  // namespace tholos::migrate
