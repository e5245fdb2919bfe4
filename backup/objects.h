// SSTables as objects of a store. The functions read whole files, so they are for a background loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "backup/manifest.h"
#include "base/file_system.h"
#include "sstable/format.h"

namespace tholos::backup {

// Is told of bytes before they are read, and may delay that.
using Pace = std::function<Task<void>(uint64_t bytes)>;
using ReadBytes =
    std::function<Task<absl::StatusOr<std::string>>(uint64_t offset, uint64_t length)>;

// A file that can only be read. A short read is kDataLoss. Reads of more than a few blocks fetch
// `window_bytes` at once.
std::unique_ptr<base::File> MakeReadOnlyFile(std::string name, uint64_t bytes, ReadBytes read,
                                             uint64_t window_bytes = 0);
// The same SSTable, with a footer that names another table and generation.
Task<absl::StatusOr<std::unique_ptr<base::File>>> Relabelled(std::unique_ptr<base::File> file,
                                                             data::TableId table,
                                                             uint64_t generation);

// Fills in all but the node and the key. `table` gets the id in the file's footer.
Task<absl::StatusOr<SourceFile>> DescribeSSTable(base::FileSystem& fs, std::string path,
                                                 data::TableId* table = nullptr);

Task<absl::StatusOr<data::Timestamp>> OldestTimestampOf(std::unique_ptr<base::File> file);

uint64_t PartBytesFor(uint64_t object_bytes, uint64_t wanted_part_bytes);
// Checks the file against its digest on the way. A damaged one (kDataLoss) does not become an object.
Task<absl::Status> UploadSSTable(base::File& file, Store& store, std::string key,
                                 uint64_t wanted_part_bytes, Pace pace);
// Reads every byte. kNotFound and kDataLoss name the object.
Task<absl::Status> VerifySSTable(Store& store, SourceFile file);

}  // namespace tholos::backup
