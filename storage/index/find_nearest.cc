// What is in memory is compared whole. The clusters of all files are read in one order, the nearest centre first: what
// the best of one file has found then spares the far clusters of the others.
#include "storage/index/find_nearest.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/async/loop.h"
#include "base/clock.h"
#include "base/status_macros.h"
#include "storage/index/nearest_places.h"

namespace tholos::storage {
namespace {

using base::Task;

constexpr size_t kVectorsBetweenYields = 16384;
constexpr size_t kClustersBetweenYields = 32;
// A search ends when so many clusters in a row gave nothing better: some for each file, and a third of all that it
// has read. So the further out it has found something, the longer it goes on. Among a million vectors a seventh finds
// 0.90 of the ten nearest, a third 0.97, and three fifths 0.997 at more than twice the cost.
constexpr size_t kPatienceOfFile = 6;
constexpr size_t kPatiencePart = 3;

struct ClusterOfFile {
  VectorFile::Cluster cluster;
  size_t file = 0;
  // As a heap has them: the nearest is the greatest.
  friend bool operator<(const ClusterOfFile& a, const ClusterOfFile& b) {
    return a.cluster.nearness < b.cluster.nearness;
  }
};

Task<void> SearchMemory(const VectorSet& set, data::Similarity function,
                        const CompactVectors& vector, NearestPlaces* nearest) {
  if (set.vectors().dimension() != vector.dimension()) co_return;
  std::vector<float> similarities;
  for (size_t first = 0; first < set.size(); first += similarities.size()) {
    if (first > 0) co_await base::Yield();
    similarities.resize(std::min(kVectorsBetweenYields, set.size() - first));
    vector.Compare(function, 0, set.vectors(), first, similarities);
    for (size_t i = 0; i < similarities.size(); ++i)
      if (nearest->Wants(similarities[i])) nearest->Add(similarities[i], set.PlaceOf(first + i));
  }
}

// `*file` says where it was when it failed.
Task<absl::Status> SearchFiles(const std::vector<std::shared_ptr<VectorFile>>& files,
                               data::Similarity function, const CompactVectors& vector,
                               base::Deadline deadline, NearestPlaces* nearest, size_t* file) {
  std::vector<ClusterOfFile> clusters;
  std::deque<ClusterReader> readers;
  for (*file = 0; *file < files.size(); ++*file) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto its, co_await files[*file]->ClustersBy(function, vector));
    for (const VectorFile::Cluster& cluster : its) clusters.push_back({cluster, *file});
    readers.emplace_back(*files[*file], function, vector);
  }
  const size_t all = clusters.size();
  const auto patience = [&] {
    return kPatienceOfFile * files.size() + (all - clusters.size()) / kPatiencePart;
  };
  std::make_heap(clusters.begin(), clusters.end());
  for (size_t in_vain = 0; !clusters.empty() && in_vain < patience(); clusters.pop_back()) {
    std::pop_heap(clusters.begin(), clusters.end());
    *file = clusters.back().file;
    THOLOS_CO_ASSIGN_OR_RETURN(const bool useful,
                               co_await readers[*file].Read(clusters.back().cluster.name, nearest));
    // As long as places are lacking, it must not say that there are no more.
    in_vain = useful || !nearest->full() ? 0 : in_vain + 1;
    if (clusters.size() % kClustersBetweenYields != 0) continue;
    co_await base::Yield();
    if (base::Loop::Current().clock().Now() >= deadline)
      co_return absl::DeadlineExceededError("storage: the deadline has passed");
  }
  co_return absl::OkStatus();
}

}  // namespace

Task<absl::StatusOr<data::IndexMatches>> FindNearest(
    PlaceSearch search, data::Similarity function,
    std::vector<std::shared_ptr<const VectorSet>> memory,
    std::vector<std::shared_ptr<VectorFile>> files, std::optional<uint64_t>* damaged) {
  const std::vector<float> floats = data::FloatsOf(search.query.near);
  CompactVectors vector(floats.size());
  vector.Add(floats);
  NearestPlaces nearest(search.query);
  for (const std::shared_ptr<const VectorSet>& set : memory)
    co_await SearchMemory(*set, function, vector, &nearest);
  memory.clear();
  size_t file = 0;
  const absl::Status looked =
      co_await SearchFiles(files, function, vector, search.deadline, &nearest, &file);
  if (absl::IsDataLoss(looked)) *damaged = files[file]->table().generation();
  if (!looked.ok()) co_return looked;
  co_return nearest.Take();
}

}  // namespace tholos::storage
