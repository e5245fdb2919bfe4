// Index files belong to a shard of a layout. They are carried over to a layout with stripes, so that queries need not wait for a
// rebuild.
#pragma once

#include <string>

#include "storage/directories.h"
#include "storage/manifest.h"

namespace tholos::storage {

// "<layout>-<shard>-", or with stripes "<layout>.<bits>-<shard>-".
std::string IndexDirectoryPrefix(const Layout& layout, uint32_t shard);

// Links each index file that covers a whole SSTable into the directory of that SSTable's next keeper. The shards remove the
// directories of other layouts when they open the table.
base::Task<absl::Status> LinkIndexFiles(base::FileSystem& fs, std::string table_directory,
                                        Manifest manifest, Layout from, Layout to);

}  // namespace tholos::storage
