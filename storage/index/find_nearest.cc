// What is in memory is compared whole. The clusters of all files are read in one order, the nearest centre first: what
// the best of one file has found then spares the far clusters of the others.
#include "storage/index/find_nearest.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/async/loop.h"
#include "base/clock.h"
#include "base/status_macros.h"
#include "data/types/data_type.h"
#include "storage/index/nearest_places.h"
#include "storage/read/pause.h"

namespace tholos::storage {
namespace {

using base::Task;

// The bound by which sketches are filtered is renewed after so many vectors.
constexpr size_t kVectorsOfRun = 256;
// A search ends when so many clusters in a row gave nothing better: some for each file, and a third of all that it
// has read. So the further out it has found something, the longer it goes on. Among a million random vectors a
// seventh finds 0.90 of the ten nearest, a third 0.97, and three fifths 0.997 at more than twice the cost. Embeddings of
// texts end a search early, so the first term counts: with 6 their recall is 0.945, and with 12 it is 0.964.
constexpr size_t kPatienceOfFile = 10;
constexpr size_t kPatiencePart = 3;

struct ClusterOfFile {
  VectorFile::Cluster cluster;
  size_t file = 0;
  // As a heap has them: the nearest is the greatest.
  friend bool operator<(const ClusterOfFile& a, const ClusterOfFile& b) {
    return a.cluster.nearness < b.cluster.nearness;
  }
};

Task<absl::Status> SearchMemory(const VectorSet& set, VectorScan& scan, base::Deadline deadline,
                                NearestPlaces* nearest) {
  if (set.size() == 0 || set.vectors().dimension() != scan.query().dimension())
    co_return absl::OkStatus();
  scan.SetCentre(set.vectors().components(0));
  for (size_t first = 0; first < set.size(); first += kVectorsOfRun) {
    if (base::SliceIsOver())
      THOLOS_CO_RETURN_IF_ERROR(co_await PauseRead(base::Loop::Current().clock(), deadline));
    const size_t count = std::min(kVectorsOfRun, set.size() - first);
    const CompactVectors::View run = set.vectors().view().Part(first, count);
    for (const auto& match : scan.Compare(run, set.SketchesOf(first, count), nearest->least()))
      nearest->Add(match.similarity, set.PlaceOf(first + match.vector));
  }
  co_return absl::OkStatus();
}

// `*file` says where it was when it failed.
Task<absl::Status> SearchFiles(const std::vector<std::shared_ptr<VectorFile>>& files,
                               VectorScan& scan, base::Deadline deadline, NearestPlaces* nearest,
                               size_t* file) {
  std::vector<ClusterOfFile> clusters;
  std::deque<ClusterReader> readers;
  for (*file = 0; *file < files.size(); ++*file) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto its,
                               co_await files[*file]->ClustersBy(scan.function(), scan.query()));
    if (clusters.empty()) clusters.reserve(its.size());
    for (const VectorFile::Cluster& cluster : its) clusters.push_back({cluster, *file});
    readers.emplace_back(*files[*file], scan);
    co_await base::YieldIfDue();
  }
  const size_t all = clusters.size();
  const auto patience = [&] {
    return kPatienceOfFile * files.size() + (all - clusters.size()) / kPatiencePart;
  };
  std::make_heap(clusters.begin(), clusters.end());
  for (size_t in_vain = 0; !clusters.empty() && in_vain < patience(); clusters.pop_back()) {
    std::pop_heap(clusters.begin(), clusters.end());
    readers[clusters.front().file].Prefetch(clusters.front().cluster.name);
    *file = clusters.back().file;
    THOLOS_CO_ASSIGN_OR_RETURN(const bool useful,
                               co_await readers[*file].Read(clusters.back().cluster.name, nearest));
    // As long as places are lacking, it must not say that there are no more.
    in_vain = useful || !nearest->full() ? 0 : in_vain + 1;
    if (base::SliceIsOver())
      THOLOS_CO_RETURN_IF_ERROR(co_await PauseRead(base::Loop::Current().clock(), deadline));
  }
  co_return absl::OkStatus();
}

}  // namespace

Task<absl::StatusOr<data::IndexMatches>> FindNearest(
    PlaceSearch search, data::Similarity function,
    std::vector<std::shared_ptr<const VectorSet>> memory,
    std::vector<std::shared_ptr<VectorFile>> files, std::optional<uint64_t>* damaged) {
  const std::vector<float> floats = data::FloatsOf(search.query.near);
  if (floats.empty() || floats.size() > data::kVectorDimensionMax) co_return data::IndexMatches();
  CompactVectors vector(floats.size());
  vector.Add(floats);
  VectorScan scan(function, vector);
  NearestPlaces nearest(search.query);
  for (const std::shared_ptr<const VectorSet>& set : memory)
    THOLOS_CO_RETURN_IF_ERROR(co_await SearchMemory(*set, scan, search.deadline, &nearest));
  memory.clear();
  size_t file = 0;
  const absl::Status looked = co_await SearchFiles(files, scan, search.deadline, &nearest, &file);
  if (absl::IsDataLoss(looked)) *damaged = files[file]->table().generation();
  if (!looked.ok()) co_return looked;
  co_return nearest.Take();
}

}  // namespace tholos::storage
