// Writes the partitions of one foreign SSTable as SSTables of Tholos, with consecutive generations.
//
// Partitions of Murmur3Partitioner are in our order already, and pass straight through. Those of other
// partitioners are sorted in memory, and each full buffer becomes a file. The bulk load merges the files.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "base/random.h"
#include "sstable/writer.h"

namespace tholos::migrate {

// One task uses it at a time. It ends with Finish, or with Abandon after any error.
class RunWriter {
 public:
  struct Options {
    sstable::WriterOptions file;  // of the first file; each gets a file id of its own
    bool sorts = false;
    size_t sort_bytes_max = 64 << 20;
    // A file's filter takes 8 bytes of memory for each partition while it is written.
    uint64_t file_partitions_max = 4 << 20;
    uint64_t file_bytes_max = 256 << 20;  // A file ends only between partitions.
  };

  RunWriter(base::FileSystem& fs, base::RandomStream& random, Options options);

  // The caller guarantees the order that SSTableWriter demands, except that of partitions if `sorts`.
  base::Task<absl::Status> AddPartition(const data::PartitionHeader& header);
  base::Task<absl::Status> AddRow(const data::Row& row);
  base::Task<absl::Status> AddChange(const data::DeletionChange& change);

  base::Task<absl::Status> Finish();
  // Removes the unfinished file. The caller removes the finished ones.
  base::Task<void> Abandon();
  uint64_t next_generation() const { return options_.file.generation; }

 private:
  // A partition, or the part of it that fitted into the buffer.
  struct Fragment {
    data::PartitionHeader header;
    std::vector<std::variant<data::Row, data::DeletionChange>> items;
  };

  base::Task<absl::Status> BeginFile(const data::PartitionHeader& header);
  base::Task<absl::Status> FinishFile();
  base::Task<absl::Status> BufferPartition(const data::PartitionHeader& header);
  base::Task<absl::Status> SplitIfFull(std::string position);
  base::Task<absl::Status> WriteBuffer();

  base::FileSystem& fs_;
  base::RandomStream& random_;
  Options options_;
  std::unique_ptr<sstable::SSTableWriter> writer_;
  std::vector<Fragment> buffer_;
  size_t buffer_bytes_ = 0;
  data::Deletion in_effect_;  // the range tombstone at the end of the buffer
};

}  // namespace tholos::migrate
