// ORDER BY v ANN OF [...] LIMIT k: the rows whose vectors are most like the given one.
//
// An index finds candidates by vectors in a compact form; they are read and compared exactly. Where other
// conditions, deletions or new vectors leave too few of them, more are asked for, and in the end everything is read.
// A row whose present vector is farther than the candidates reach is not in the coordinator's page, so it cannot
// end the search before the rows in between were seen.
#include <algorithm>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/statements/select_plan.h"
#include "data/similarity.h"

namespace tholos::cql {
namespace {

// More than are asked for, whose compact forms or older versions are nearer than they are.
constexpr uint32_t kCandidatesSpare = 10;
constexpr uint32_t kCandidatesMax = 16384;
// Another index may find up to this many rows, which are then compared one by one.
constexpr uint64_t kFoundByOthersMax = 4000;
constexpr uint32_t kRowsAtATime = 1000;
// A candidate takes about this much in its page, besides its vector.
constexpr size_t kCandidateBytes = 512;
// The result has no pages, and no protocol can carry more.
constexpr size_t kNearestBytesMax = 256 << 20;

// The rows of an answer while they are chosen.
class BestRows {
 public:
  BestRows(size_t count, std::vector<float> vector, data::Similarity function)
      : count_(count), vector_(std::move(vector)), function_(function) {}

  // Nothing: the row is none of them; else what to keep it with.
  std::optional<float> Compare(std::string_view value) {
    const std::vector<float> other = data::FloatsOf(value);
    if (other.size() != vector_.size()) return std::nullopt;
    const float similarity = data::SimilarityOf(function_, vector_, other);
    if (std::isnan(similarity)) return std::nullopt;
    ++compared_;
    if (rows_.size() == count_ && similarity <= rows_.front().similarity) return std::nullopt;
    return similarity;
  }
  void Keep(float similarity, std::string bytes) {
    if (rows_.size() == count_) {
      std::pop_heap(rows_.begin(), rows_.end(), IsMoreAlike);
      bytes_ -= rows_.back().bytes.size();
      rows_.pop_back();
    }
    bytes_ += bytes.size();
    rows_.push_back({similarity, std::move(bytes)});
    std::push_heap(rows_.begin(), rows_.end(), IsMoreAlike);
  }

  // How many rows with a usable vector were compared.
  size_t compared() const { return compared_; }
  size_t bytes() const { return bytes_; }
  void Clear() {
    rows_.clear();
    compared_ = 0;
    bytes_ = 0;
  }
  void MoveTo(RowsResult* out) {
    std::sort_heap(rows_.begin(), rows_.end(), IsMoreAlike);
    for (const Row& row : rows_) out->rows += row.bytes;
    out->row_count = static_cast<uint32_t>(rows_.size());
  }

 private:
  struct Row {
    float similarity;
    std::string bytes;
  };
  static bool IsMoreAlike(const Row& a, const Row& b) { return a.similarity > b.similarity; }

  const size_t count_;
  const std::vector<float> vector_;
  const data::Similarity function_;
  std::vector<Row> rows_;  // a heap, the least alike first
  size_t compared_ = 0;
  size_t bytes_ = 0;
};

// An index finds the rows of a token range whatever their clustering keys are.
bool IsInSlices(const Slices& slices, const RowView& view) {
  if (slices.empty() || view.row == nullptr) return true;
  return std::ranges::any_of(
      slices, [&](const data::Slice& slice) { return slice.Contains(view.row->clustering); });
}

}  // namespace

base::Task<absl::Status> SelectPlan::ReadNearest(ReadingPtr reading) const {
  const Nearest& wanted = *spec_.nearest;
  Request& request = reading->request;
  THOLOS_CO_ASSIGN_OR_RETURN(std::string vector,
                             wanted.vector.TakeValue(request, wanted.column.column->name));
  const std::vector<float> floats = data::FloatsOf(vector);
  const bool is_zero = std::all_of(floats.begin(), floats.end(), [](float f) { return f == 0; });
  if (is_zero && wanted.similarity == data::Similarity::kCosine) {
    co_return base::InvalidRequest("an all-zero vector has no cosine similarity to others");
  }
  const uint64_t limit = reading->reader.state().remaining.value_or(0);
  if (limit > kNearestMax) {
    co_return base::InvalidRequest(base::StrCat(
        "Use of ANN OF in an ORDER BY clause requires a LIMIT that is not greater than ",
        kNearestMax, ". LIMIT was ", limit));
  }
  BestRows best(limit, floats, wanted.similarity);
  RowsResult row;
  absl::Status status;
  std::string scratch;
  const auto take = [&](const RowView& view) {
    if (!IsInSlices(reading->reader.options().slices, view)) return RowReader::Next::kMore;
    const auto value = wanted.column.ValueIn(view, &scratch);
    const auto similarity = value ? best.Compare(*value) : std::nullopt;
    if (!similarity) return RowReader::Next::kMore;
    reading->evaluation.view = &view;
    status = spec_.selection.AppendRow(reading->evaluation, &row);
    best.Keep(*similarity, std::exchange(row.rows, std::string()));
    if (status.ok() && best.bytes() > kNearestBytesMax) {
      status = base::InvalidRequest(
          "the nearest rows have more than 256 MiB: select fewer values, or lower the LIMIT");
    }
    return status.ok() ? RowReader::Next::kMore : RowReader::Next::kStop;
  };

  RowReaderOptions options = reading->reader.options();
  options.counts_rows = false;
  const bool by_key = options.by_key;
  bool done = false;
  // What other conditions find, if it is little, or what partitions have.
  if (by_key || options.index) {
    RowReader reader(request);
    reader.options() = options;
    while (!reader.done() && (by_key || reader.considered() < kFoundByOthersMax)) {
      THOLOS_CO_RETURN_IF_ERROR(ReserveResult(request.receiver, best.bytes()));
      THOLOS_CO_RETURN_IF_ERROR((co_await reader.Read(kRowsAtATime, take)).status());
      THOLOS_CO_RETURN_IF_ERROR(status);
    }
    done = reader.done();
  }
  const uint32_t spare = static_cast<uint32_t>(limit / 2) + kCandidatesSpare;
  // A few stale candidates do not cost a second round.
  uint64_t enough = limit + spare / 2;
  uint32_t charged = 0;
  for (uint32_t candidates = static_cast<uint32_t>(limit) + spare; !done; candidates *= 4) {
    best.Clear();
    const bool by_vector = candidates <= kCandidatesMax;
    RowReader reader(request);
    reader.options() = options;
    if (by_vector) {
      const size_t more = candidates - std::exchange(charged, candidates);
      THOLOS_CO_RETURN_IF_ERROR(co_await request.Charge(more * (vector.size() + kCandidateBytes)));
      reader.options().index = coordinator::IndexCondition{
          .index = wanted.index, .near = vector, .candidates = candidates};
    }
    // One page has all candidates. Without the vector index, also where it is not built yet, all rows are read.
    do {
      THOLOS_CO_RETURN_IF_ERROR(ReserveResult(request.receiver, best.bytes()));
      THOLOS_CO_RETURN_IF_ERROR((co_await reader.Read(kRowsAtATime, take)).status());
      THOLOS_CO_RETURN_IF_ERROR(status);
    } while (!reader.done() && !(by_vector && reader.options().index));
    done = reader.done() || best.compared() >= enough;
    enough = limit + spare;
  }
  best.MoveTo(reading->out);
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
