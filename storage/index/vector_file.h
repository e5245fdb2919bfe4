// The file of an index of vectors: they lie in clusters, of which a search reads the nearest.
//
// An SSTable, as all index files (index_file.h), with a partition for each cluster. So blocks, checksums and the
// cache are those of SSTables, and no more of it is in memory than the centres and where cached clusters are. Vectors come in segments, each
// with clusters of its own: as many as are sorted in memory at once.
//
//   partition  token = segment << 32                 centres: row 0, 1, ... column 0: vectors
//              token = segment << 32 | cluster + 1   row 0, 1, ... column 0: vectors, column 1: their places,
//                                                    a length (varint) and the bytes each,
//                                                    column 2, if present: version (1) | their sketches
//
// (Vectors as CompactVectors encodes them.) A segment of n vectors has some 2 * sqrt(n) clusters, found by k-means
// over a sample. Only the last row of a partition has fewer than 256 vectors. Sketches (vector_sketches.h) are
// relative to the cluster's centre; a row without sketches of a known version is compared in full.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "data/index_query.h"
#include "sstable/reader.h"
#include "sstable/table_cursor.h"
#include "sstable/writer.h"
#include "storage/index/build_stop.h"
#include "storage/index/nearest_places.h"
#include "storage/index/vector_scan.h"
#include "storage/index/vector_set.h"

namespace tholos::storage {

class VectorFileWriter {
 public:
  // The file ends with the writer's Finish or Abandon, which are the caller's.
  VectorFileWriter(sstable::SSTableWriter& writer, data::Similarity function)
      : writer_(writer), function_(function) {}
  // A segment more. For a background loop; it yields now and then.
  base::Task<absl::Status> Add(std::shared_ptr<const VectorSet> vectors, BuildStop stop);

 private:
  base::Task<absl::Status> AddCentres(const CompactVectors& centres);
  base::Task<absl::Status> AddCluster(const VectorSet& set, std::span<const uint32_t> members,
                                      std::span<const int8_t> centre);

  sstable::SSTableWriter& writer_;
  const data::Similarity function_;
  uint64_t segments_ = 0;
};

// On the loop that opened the file. Centres are read once, and kept.
class VectorFile {
 public:
  explicit VectorFile(std::shared_ptr<const sstable::SSTable> file) : file_(std::move(file)) {}
  const sstable::SSTable& table() const { return *file_; }
  const std::shared_ptr<const sstable::SSTable>& shared_table() const { return file_; }

  struct Cluster {
    float nearness = 0;  // of its centre; comparable with that of other files' clusters
    data::Token name = 0;
  };
  // All that have the dimension of `vector`, in no order.
  base::Task<absl::StatusOr<std::vector<Cluster>>> ClustersBy(data::Similarity function,
                                                              const CompactVectors& vector);

 private:
  friend class ClusterReader;

  // The cells of a row, which point into `block`.
  struct ParsedRow {
    std::weak_ptr<const sstable::Block> block;
    CompactVectors::View vectors;
    std::string_view places;
    std::string_view sketches;
  };
  // Finding a cached row by its key takes a dozen dependent cache misses, more time than its sketches. So a cluster
  // remembers its rows. That does not keep their blocks in memory, which only the block cache decides.
  struct ParsedCluster {
    absl::InlinedVector<ParsedRow, 1> rows;
    uint32_t reads = 0;  // since one of its blocks was last found evicted
  };

  base::Task<absl::Status> Load();
  // `cluster` is a name that ClustersBy returned.
  std::span<const int8_t> CentreOf(data::Token cluster) const;
  ParsedCluster& ParsedOf(data::Token cluster);

  const std::shared_ptr<const sstable::SSTable> file_;
  bool loaded_ = false;
  std::vector<CompactVectors> centres_;             // by segment
  std::vector<std::vector<ParsedCluster>> parsed_;  // by segment, one for each centre
};

// Compares a vector with those of a file's clusters, where they lie in the blocks.
class ClusterReader {
 public:
  // Both outlive the reader. Readers may share a scan if one reads at a time.
  ClusterReader(VectorFile& file, VectorScan& scan)
      : file_(file), cursor_(file.shared_table(), sstable::ReadPattern::kRandom), scan_(scan) {}

  // Whether `nearest` took any of its vectors.
  base::Task<absl::StatusOr<bool>> Read(data::Token cluster, NearestPlaces* nearest);
  // Starts to move the beginning of a cluster into the processor's cache, if the cluster is in memory.
  void Prefetch(data::Token cluster) const;

 private:
  using Blocks = absl::InlinedVector<std::shared_ptr<const sstable::Block>, 4>;

  // Keeps the rows of `parsed` valid for as long as `blocks` lives. False: the cluster is to be read by its key.
  static bool TryPin(VectorFile::ParsedCluster* parsed, Blocks* blocks);
  base::Task<absl::StatusOr<bool>> ReadByKey(data::Token cluster, NearestPlaces* nearest);
  absl::StatusOr<VectorFile::ParsedRow> ParseRow() const;
  absl::StatusOr<bool> Search(const VectorFile::ParsedRow& row, NearestPlaces* nearest);

  VectorFile& file_;
  sstable::TableCursor cursor_;
  VectorScan& scan_;
};

}  // namespace tholos::storage
