#include "storage/index/vector_file.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>
#include <utility>

#include "base/annotate.h"
#include "base/async/loop.h"
#include "base/coding.h"
#include "base/random.h"
#include "base/status_macros.h"
#include "data/mutation_view.h"
#include "data/partition.h"
#include "sstable/entry.h"
#include "storage/index/prefetch.h"

namespace tholos::storage {
namespace {

using base::Task;

constexpr data::ColumnId kVectors = 0;
constexpr data::ColumnId kPlaces = 1;
constexpr data::ColumnId kSketches = 2;
constexpr char kSketchVersion = 1;
constexpr size_t kVectorsOfRow = 256;
// K-means runs so many rounds, over so many vectors for each centre.
constexpr int kRounds = 8;
constexpr size_t kSampleOfCentre = 32;
constexpr size_t kClustersMax = 4096;
// A few milliseconds of work lie between two yields, whatever the dimension is.
constexpr size_t kProductsBetweenYields = size_t{1} << 25;
constexpr size_t kVectorsBetweenYieldsMax = 4096;
// The block cache keeps what is looked up in it. So the 1st, 2nd, 4th, ... read of a cluster goes through the cache, and
// later one in this many.
constexpr uint32_t kReadsPerLookup = 32;

constexpr char kClusterKey[] = "v";

data::Token ClusterToken(uint64_t segment, uint64_t number) {
  return static_cast<data::Token>(segment << 32 | number);
}

data::DecoratedKey ClusterKey(uint64_t segment, uint64_t number) {
  return {ClusterToken(segment, number), kClusterKey};
}

// The row of a partition's vectors from `first` on.
data::Row RowOf(size_t first, const CompactVectors& vectors) {
  data::Row row;
  base::PutBigEndian32(&row.clustering, static_cast<uint32_t>(first / kVectorsOfRow));
  std::string bytes;
  vectors.AppendTo(&bytes);
  row.cells.push_back(data::Cell::Value(kVectors, 0, std::move(bytes)));
  return row;
}

std::string EncodeSketches(const CompactVectors& vectors, std::span<const int8_t> centre) {
  VectorSketches sketches(centre);
  for (size_t i = 0; i < vectors.size(); ++i) sketches.Add(vectors, i);
  return kSketchVersion + sketches.groups();
}

// Empty if the row has none that this release can read.
std::string_view SketchesOfRow(const data::RowView& row) {
  const std::string_view cell = data::PlainValueOf(row, kSketches).value_or("");
  return cell.starts_with(kSketchVersion) ? cell.substr(1) : std::string_view();
}

// Centres of vectors that are near each other, by Lloyd's method over a sample of them.
class KMeans {
 public:
  // Requires at least one vector.
  KMeans(const CompactVectors& vectors, data::Similarity function)
      : vectors_(vectors), function_(function), centres_(vectors.dimension()), random_(1) {
    const double clusters = std::sqrt(static_cast<double>(vectors.size()));
    // Each centre starts as one of the vectors.
    count_ = std::min({static_cast<size_t>(2 * clusters), vectors.size(), kClustersMax});
  }

  Task<absl::Status> Run(BuildStop stop) {
    std::vector<uint32_t> sample(vectors_.size());
    std::iota(sample.begin(), sample.end(), 0);
    const size_t size = std::min(sample.size(), count_ * kSampleOfCentre);
    for (size_t i = 0; i < size; ++i) {
      std::swap(sample[i], sample[i + random_.Below(sample.size() - i)]);
    }
    sample.resize(size);
    for (size_t i = 0; i < count_; ++i) centres_.AddCopy(vectors_, sample[i]);
    for (int round = 0; round < kRounds; ++round) {
      const size_t dimension = vectors_.dimension();
      std::vector<float> sums(count_ * dimension);
      std::vector<uint32_t> counts(count_);
      for (size_t i = 0; i < sample.size(); ++i) {
        const size_t centre = NearestOf(sample[i]);
        ++counts[centre];
        const std::vector<float> vector = vectors_.Floats(sample[i]);
        for (size_t d = 0; d < dimension; ++d) sums[centre * dimension + d] += vector[d];
        if (!YieldIsDue(i)) continue;
        THOLOS_CO_RETURN_IF_ERROR(stop.Check());
        co_await base::Yield();
      }
      CompactVectors next(dimension);
      for (size_t centre = 0; centre < count_; ++centre) {
        const std::span<float> sum(&sums[centre * dimension], dimension);
        // One that nobody is near to begins anew somewhere.
        if (counts[centre] == 0) {
          next.AddCopy(vectors_, sample[random_.Below(sample.size())]);
          continue;
        }
        for (float& component : sum) component /= static_cast<float>(counts[centre]);
        next.Add(sum);
      }
      centres_ = std::move(next);
    }
    co_return absl::OkStatus();
  }

  size_t NearestOf(uint32_t vector) {
    similarities_.resize(centres_.size());
    vectors_.Compare(function_, vector, centres_, 0, similarities_);
    float best = similarities_[0];
    size_t nearest = 0;
    for (size_t centre = 1; centre < similarities_.size(); ++centre) {
      if (similarities_[centre] <= best) [[likely]]
        continue;
      best = similarities_[centre];
      nearest = centre;
    }
    return nearest;
  }

  // Whether to yield after so many calls of NearestOf.
  bool YieldIsDue(size_t calls) const {
    const size_t between = kProductsBetweenYields / (count_ * vectors_.dimension());
    return calls % std::clamp<size_t>(between, 1, kVectorsBetweenYieldsMax) == 0;
  }

  const CompactVectors& centres() const { return centres_; }

 private:
  const CompactVectors& vectors_;
  const data::Similarity function_;
  CompactVectors centres_;
  size_t count_ = 1;
  base::RandomStream random_;
  std::vector<float> similarities_;
};

// What divides vectors: nearness in space, but for those whose length does not count.
data::Similarity OfClusters(data::Similarity function) {
  return function == data::Similarity::kCosine ? function : data::Similarity::kEuclidean;
}

}  // namespace

Task<absl::Status> VectorFileWriter::Add(std::shared_ptr<const VectorSet> set, BuildStop stop) {
  if (set->size() == 0) co_return absl::OkStatus();
  const CompactVectors& vectors = set->vectors();
  KMeans means(vectors, OfClusters(function_));
  THOLOS_CO_RETURN_IF_ERROR(co_await means.Run(stop));
  std::vector<std::vector<uint32_t>> clusters(means.centres().size());
  for (uint32_t i = 0; i < vectors.size(); ++i) {
    clusters[means.NearestOf(i)].push_back(i);
    if (!means.YieldIsDue(i)) continue;
    THOLOS_CO_RETURN_IF_ERROR(stop.Check());
    co_await base::Yield();
  }
  const uint64_t segment = segments_++;
  THOLOS_CO_RETURN_IF_ERROR(co_await writer_.AddPartition({.key = ClusterKey(segment, 0)}));
  THOLOS_CO_RETURN_IF_ERROR(co_await AddCentres(means.centres()));
  for (size_t cluster = 0; cluster < clusters.size(); ++cluster) {
    if (clusters[cluster].empty()) continue;
    THOLOS_CO_RETURN_IF_ERROR(stop.Check());
    THOLOS_CO_RETURN_IF_ERROR(
        co_await writer_.AddPartition({.key = ClusterKey(segment, cluster + 1)}));
    THOLOS_CO_RETURN_IF_ERROR(
        co_await AddCluster(*set, clusters[cluster], means.centres().components(cluster)));
  }
  co_return absl::OkStatus();
}

Task<absl::Status> VectorFileWriter::AddCentres(const CompactVectors& centres) {
  for (size_t first = 0; first < centres.size(); first += kVectorsOfRow) {
    CompactVectors some(centres.dimension());
    for (size_t i = first; i < std::min(centres.size(), first + kVectorsOfRow); ++i)
      some.AddCopy(centres, i);
    const data::Row row = RowOf(first, some);
    THOLOS_CO_RETURN_IF_ERROR(co_await writer_.AddRow(row));
  }
  co_return absl::OkStatus();
}

Task<absl::Status> VectorFileWriter::AddCluster(const VectorSet& set,
                                                std::span<const uint32_t> members,
                                                std::span<const int8_t> centre) {
  for (size_t first = 0; first < members.size(); first += kVectorsOfRow) {
    CompactVectors some(centre.size());
    std::string places;
    for (size_t i = first; i < std::min(members.size(), first + kVectorsOfRow); ++i) {
      some.AddCopy(set.vectors(), members[i]);
      base::PutBytes(&places, set.PlaceOf(members[i]));
    }
    data::Row row = RowOf(first, some);
    row.cells.push_back(data::Cell::Value(kPlaces, 0, std::move(places)));
    if (centre.size() >= kSketchedDimensionMin) {
      row.cells.push_back(data::Cell::Value(kSketches, 0, EncodeSketches(some, centre)));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await writer_.AddRow(row));
  }
  co_return absl::OkStatus();
}

Task<absl::Status> VectorFile::Load() {
  std::vector<CompactVectors> centres;
  while (true) {
    const auto source = file_->NewSource({.key = ClusterKey(centres.size(), 0)});
    THOLOS_CO_ASSIGN_OR_RETURN(const bool found, co_await source->NextPartition());
    if (!found) break;
    CompactVectors& segment = centres.emplace_back();
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(const data::Item item, co_await source->NextItem());
      if (item == data::Item::kEnd) break;
      if (item != data::Item::kRow || source->row().Find(kVectors) == nullptr) continue;
      base::Reader in(source->row().Find(kVectors)->value);
      CompactVectors some;
      THOLOS_CO_RETURN_IF_ERROR(some.TakeFrom(&in));
      if (segment.dimension() == 0) segment = CompactVectors(some.dimension());
      if (segment.dimension() != some.dimension()) {
        co_return base::DamagedFile(file_->path(), "centres of different dimensions");
      }
      for (size_t i = 0; i < some.size(); ++i) segment.AddCopy(some, i);
    }
  }
  // Another search may have loaded them meanwhile, and refer to them.
  if (loaded_) co_return absl::OkStatus();
  centres_ = std::move(centres);
  for (const CompactVectors& segment : centres_) parsed_.emplace_back(segment.size());
  loaded_ = true;
  co_return absl::OkStatus();
}

Task<absl::StatusOr<std::vector<VectorFile::Cluster>>> VectorFile::ClustersBy(
    data::Similarity function, const CompactVectors& vector) {
  if (!loaded_) THOLOS_CO_RETURN_IF_ERROR(co_await Load());
  std::vector<Cluster> clusters;
  std::vector<float> nearness;
  for (size_t segment = 0; segment < centres_.size(); ++segment) {
    if (centres_[segment].dimension() != vector.dimension()) continue;
    nearness.resize(centres_[segment].size());
    vector.Compare(OfClusters(function), 0, centres_[segment], 0, nearness);
    const size_t first = clusters.size();
    clusters.resize(first + nearness.size());
    for (size_t i = 0; i < nearness.size(); ++i)
      clusters[first + i] = {nearness[i], ClusterToken(segment, i + 1)};
  }
  co_return clusters;
}

std::span<const int8_t> VectorFile::CentreOf(data::Token cluster) const {
  const auto name = static_cast<uint64_t>(cluster);
  return centres_[name >> 32].components(static_cast<uint32_t>(name) - 1);
}

VectorFile::ParsedCluster& VectorFile::ParsedOf(data::Token cluster) {
  const auto name = static_cast<uint64_t>(cluster);
  return parsed_[name >> 32][static_cast<uint32_t>(name) - 1];
}

void ClusterReader::Prefetch(data::Token cluster) const {
  const std::span<const int8_t> centre = file_.CentreOf(cluster);
  PrefetchBytes({reinterpret_cast<const char*>(centre.data()), centre.size()});
  const VectorFile::ParsedCluster& parsed = file_.ParsedOf(cluster);
  if (parsed.rows.empty() || parsed.rows.front().block.expired()) return;
  PrefetchBytes(parsed.rows.front().sketches.substr(0, kSketchPrefetchBytes));
}

Task<absl::StatusOr<bool>> ClusterReader::Read(data::Token cluster, NearestPlaces* nearest) {
  scan_.SetCentre(file_.CentreOf(cluster));
  VectorFile::ParsedCluster& parsed = file_.ParsedOf(cluster);
  Blocks blocks;
  if (!TryPin(&parsed, &blocks)) co_return co_await ReadByKey(cluster, nearest);
  bool useful = false;
  for (const VectorFile::ParsedRow& row : parsed.rows) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool took, Search(row, nearest));
    useful |= took;
  }
  co_return useful;
}

bool ClusterReader::TryPin(VectorFile::ParsedCluster* parsed, Blocks* blocks) {
  const uint32_t reads = parsed->reads++;
  if (parsed->rows.empty() || std::has_single_bit(reads) || reads % kReadsPerLookup == 0) {
    return false;
  }
  for (const VectorFile::ParsedRow& row : parsed->rows) {
    if (blocks->emplace_back(row.block.lock()) != nullptr) continue;
    blocks->clear();
    parsed->reads = 1;
    return false;
  }
  return true;
}

Task<absl::StatusOr<bool>> ClusterReader::ReadByKey(data::Token cluster, NearestPlaces* nearest) {
  const std::string prefix = sstable::PartitionPrefix({cluster, kClusterKey});
  std::string first;
  sstable::RowEntryKey(prefix, "", &first);
  absl::InlinedVector<VectorFile::ParsedRow, 1> rows;
  bool useful = false;
  for (bool there = cursor_.TrySeekAtOrAfter(std::move(first));; there = cursor_.TryNext()) {
    if (!there) THOLOS_CO_RETURN_IF_ERROR(co_await cursor_.Complete());
    if (!cursor_.valid() || !sstable::IsRowOf(cursor_.key(), prefix)) break;
    THOLOS_CO_ASSIGN_OR_RETURN(rows.emplace_back(), ParseRow());
    THOLOS_CO_ASSIGN_OR_RETURN(const bool took, Search(rows.back(), nearest));
    useful |= took;
    // The next entry is mostly in another block, which need not be fetched.
    if (rows.back().vectors.count < kVectorsOfRow) break;
  }
  file_.ParsedOf(cluster).rows = std::move(rows);
  co_return useful;
}

absl::StatusOr<VectorFile::ParsedRow> ClusterReader::ParseRow() const {
  base::Reader body(cursor_.value());
  const data::RowView row = data::TakeRowBodyView(&body);
  if (!body.ok()) return cursor_.Corrupt("malformed row");
  base::Reader encoded(data::PlainValueOf(row, kVectors).value_or(""));
  const absl::StatusOr<CompactVectors::View> vectors = CompactVectors::Decode(&encoded);
  const std::optional<std::string_view> places = data::PlainValueOf(row, kPlaces);
  if (!vectors.ok() || vectors->dimension != scan_.query().dimension() || !places.has_value()) {
    return cursor_.Corrupt("malformed vectors");
  }
  const std::string_view sketches = SketchesOfRow(row);
  if (!sketches.empty() && sketches.size() != SketchBytes(vectors->dimension, vectors->count)) {
    return cursor_.Corrupt("malformed sketches");
  }
  return VectorFile::ParsedRow{cursor_.in_block().block(), *vectors, *places, sketches};
}

absl::StatusOr<bool> ClusterReader::Search(const VectorFile::ParsedRow& row,
                                           NearestPlaces* nearest) {
  // Most rows have nothing of use, and their places are not looked at.
  const auto matches = scan_.Compare(row.vectors, row.sketches, nearest->least());
  if (matches.empty()) return false;
  PrefetchBytes(
      row.places.substr(0, row.places.size() * (matches.back().vector + 1) / row.vectors.count));
  base::Reader at(row.places);
  size_t passed = 0;
  bool useful = false;
  for (const VectorScan::Match& match : matches) {
    if (!nearest->Wants(match.similarity)) continue;
    std::string_view place;
    for (; passed <= match.vector; ++passed) place = at.Bytes();
    if (!at.ok()) return base::DamagedFile(file_.table().path(), "malformed places");
    useful |= nearest->Add(match.similarity, place);
  }
  return useful;
}

}  // namespace tholos::storage
