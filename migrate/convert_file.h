// Rewrites one SSTable of Cassandra or ScyllaDB in the format of Tholos.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "migrate/column_mapping.h"
#include "migrate/run_writer.h"
#include "migrate/sstable_reader.h"

namespace tholos::migrate {

struct ConvertOptions {
  // Older local deletion times are raised to this (row_converter.h). It must not be ahead of the clock
  // of any node, or expired rows would appear until then.
  int64_t import_seconds = 0;
  RunWriter::Options output;  // `sorts` is set by the file's partitioner
  // Is called now and then with the uncompressed bytes and the rows since its last call.
  std::function<void(uint64_t bytes, uint64_t rows)> progress = [](uint64_t, uint64_t) {};
};

struct ConvertResult {
  // These two are apart because a bad input concerns one file, and a full disk all of them.
  absl::Status input = absl::OkStatus();
  absl::Status output = absl::OkStatus();
  uint64_t next_generation = 0;  // After an error, the files below it are left for the caller.
  uint64_t rows = 0;
  bool has_local_shards = false;  // RowConverter::saw_local_shards
  // The values, rows and partitions that are invalid. The first hundred are named with their keys.
  uint64_t set_aside = 0;
  std::vector<std::string> reasons = {};
};

// `reader` is at its beginning.
base::Task<ConvertResult> ConvertFile(base::FileSystem& fs, base::RandomStream& random,
                                      SSTableReader& reader, const ImportTarget& target,
                                      ConvertOptions options);

}  // namespace tholos::migrate
