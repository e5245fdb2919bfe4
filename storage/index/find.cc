#include "storage/index/find.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/async/loop.h"
#include "base/clock.h"
#include "base/status_macros.h"
#include "data/index_terms.h"
#include "storage/index/places.h"
#include "storage/read/pause.h"

namespace tholos::storage {
namespace {

using base::Task;

constexpr int kStepsBetweenChecks = 50;
constexpr int kStepsOfMemorySlice = 1000;

// The first of many places, in their order or against it. Those of one file come in order, and are only
// gathered; a heap is made when others come between them.
class FirstPlaces {
 public:
  FirstPlaces(size_t count, bool reversed) : count_(count), order_{reversed} {}

  // Whether a place behind this one could be one of them, too.
  bool Add(std::string_view place) {
    if (places_.size() < count_) {
      in_order_ = in_order_ && (places_.empty() || order_(places_.back(), place));
      places_.emplace_back(place);
      if (places_.size() == count_ && !in_order_) std::ranges::make_heap(places_, order_);
      return true;
    }
    if (!order_(place, in_order_ ? places_.back() : places_.front())) return false;
    // Backwards they are a heap.
    if (std::exchange(in_order_, false)) std::ranges::reverse(places_);
    std::ranges::pop_heap(places_, order_);
    places_.back() = place;
    std::ranges::push_heap(places_, order_);
    return true;
  }

  absl::StatusOr<data::IndexMatches> Take() {
    data::IndexMatches matches{.more = places_.size() == count_, .reversed = order_.reversed};
    if (!in_order_) {
      std::ranges::sort(places_, order_);
      const auto again = std::ranges::unique(places_);
      places_.erase(again.begin(), again.end());
    }
    matches.places.reserve(places_.size());
    for (const std::string& place : places_) {
      THOLOS_ASSIGN_OR_RETURN(data::Position position, DecodePlace(place));
      matches.places.push_back(std::move(position));
    }
    return matches;
  }

 private:
  struct Order {
    bool reversed;
    bool operator()(std::string_view a, std::string_view b) const {
      return reversed ? b < a : a < b;
    }
  };
  const size_t count_;
  const Order order_;
  std::vector<std::string> places_;
  // Else, once they are as many, they are a heap with the last one in front.
  bool in_order_ = true;
};

data::Selection SelectionOf(const data::Slice& terms, const std::vector<data::Slice>& places,
                            bool reversed) {
  data::Selection selection{.slices = places, .reversed = reversed};
  if (data::IsOneTerm(terms)) {
    selection.key = data::DecoratedKey{TokenOfTerm(terms.lower), terms.lower};
    return selection;
  }
  if (!terms.lower.empty()) {
    const data::Token first = TokenOfTerm(terms.lower);
    selection.range.start = first - 1;
    // Before all places.
    selection.after = data::Position{{first, terms.lower}, reversed ? places.back().upper : ""};
  }
  if (!terms.upper.empty()) selection.range.end = TokenOfTerm(terms.upper);
  return selection;
}

class IndexSearch {
 public:
  explicit IndexSearch(PlaceSearch search)
      : query_(std::move(search.query)),
        deadline_(search.deadline),
        places_(PlacesOf(query_)),
        found_(query_.limit, query_.reversed) {}

  Task<absl::Status> LookInto(const TermSet& memory) {
    // It has them in their order: the first of the others come last.
    const auto add = [this](std::string_view place) {
      return found_.Add(place) || query_.reversed;
    };
    for (const data::Slice& terms : query_.terms) {
      std::string from;
      while (!memory.Find(terms, places_, kStepsOfMemorySlice, &from, add)) {
        THOLOS_CO_RETURN_IF_ERROR(co_await Pause());
      }
    }
    co_return absl::OkStatus();
  }

  Task<absl::Status> LookInto(const sstable::SSTable& file) {
    if (places_.empty()) co_return absl::OkStatus();
    for (const data::Slice& terms : query_.terms) {
      const data::Selection selection = SelectionOf(terms, places_, query_.reversed);
      if (!file.MayContain(selection)) continue;
      const auto source = file.NewSource(selection);
      while (true) {
        THOLOS_CO_ASSIGN_OR_RETURN(const bool more, co_await source->NextPartition());
        if (!more) break;
        const std::string& term = source->partition().key.key;
        if (!terms.upper.empty() && term >= terms.upper) break;
        if (terms.Contains(term)) THOLOS_CO_RETURN_IF_ERROR(co_await TakePlaces(*source));
        if (PauseIsDue()) THOLOS_CO_RETURN_IF_ERROR(co_await Pause());
      }
    }
    co_return absl::OkStatus();
  }

  absl::StatusOr<data::IndexMatches> Take() { return found_.Take(); }

 private:
  Task<absl::Status> TakePlaces(data::PartitionSource& source) {
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(const data::Item item, co_await source.NextItem());
      if (item == data::Item::kEnd) co_return absl::OkStatus();
      if (item != data::Item::kRow) continue;
      if (!found_.Add(source.row().clustering)) co_return absl::OkStatus();
      if (PauseIsDue()) THOLOS_CO_RETURN_IF_ERROR(co_await Pause());
    }
  }

  bool PauseIsDue() { return ++steps_ % kStepsBetweenChecks == 0 && base::SliceIsOver(); }
  Task<absl::Status> Pause() { return PauseRead(base::Loop::Current().clock(), deadline_); }

  const data::IndexQuery query_;
  const base::Deadline deadline_;
  const std::vector<data::Slice> places_;
  FirstPlaces found_;
  int steps_ = 0;
};

}  // namespace

Task<absl::StatusOr<data::IndexMatches>> FindPlaces(
    PlaceSearch what, std::vector<std::shared_ptr<const TermSet>> memory,
    std::vector<std::shared_ptr<const sstable::SSTable>> files, std::optional<uint64_t>* damaged) {
  IndexSearch search(std::move(what));
  for (const auto& terms : memory) THOLOS_CO_RETURN_IF_ERROR(co_await search.LookInto(*terms));
  memory.clear();
  for (const auto& file : files) {
    const absl::Status looked = co_await search.LookInto(*file);
    if (absl::IsDataLoss(looked) && damaged != nullptr) *damaged = file->generation();
    if (!looked.ok()) co_return looked;
  }
  co_return search.Take();
}

}  // namespace tholos::storage
