// The merge law; the orders and the reasons for them are in partition.h.
#include <algorithm>
#include <compare>
#include <functional>
#include <tuple>

#include "base/check.h"
#include "data/partition.h"
#include "data/range_tombstones.h"
#include "data/row_parts.h"

namespace tholos::data {
namespace {

// What wins among versions of one timestamp.
enum class Kind { kLasting, kExpiring, kDeletion };

Kind KindOf(const auto& cell) {
  if (cell.expiring()) return Kind::kExpiring;
  return cell.tombstone ? Kind::kDeletion : Kind::kLasting;
}

template <typename AnyCell>
std::strong_ordering CompareCells(const AnyCell& a, const AnyCell& b) {
  if (const auto order = a.timestamp <=> b.timestamp; order != 0) return order;
  if (const auto order = KindOf(a) <=> KindOf(b); order != 0) return order;
  if (const auto order = a.local_seconds <=> b.local_seconds; order != 0) return order;
  if (const auto order = b.ttl_seconds <=> a.ttl_seconds; order != 0) return order;
  if (const auto order = b.tombstone <=> a.tombstone; order != 0) return order;
  return a.value <=> b.value;
}

// Up to this many elements are inserted one by one; merging more in one pass moves each element
// once.
constexpr size_t kInsertedOneByOneMax = 4;

// Merges `from` into `into`, both sorted and without duplicates; `merge` joins two of one key.
template <typename T, typename Less, typename Merge>
void MergeSorted(std::vector<T>* into, std::vector<T> from, Less less, Merge merge) {
  if (into->empty()) {
    *into = std::move(from);
    return;
  }
  if (from.size() <= kInsertedOneByOneMax) {
    for (T& element : from) {
      const auto at = std::lower_bound(into->begin(), into->end(), element, less);
      if (at != into->end() && !less(element, *at)) {
        merge(&*at, std::move(element));
      } else {
        into->insert(at, std::move(element));
      }
    }
    return;
  }
  std::vector<T> result;
  result.reserve(into->size() + from.size());
  auto a = into->begin();
  auto b = from.begin();
  while (a != into->end() && b != from.end()) {
    if (less(*a, *b)) {
      result.push_back(std::move(*a++));
    } else if (less(*b, *a)) {
      result.push_back(std::move(*b++));
    } else {
      merge(&*a, std::move(*b++));
      result.push_back(std::move(*a++));
    }
  }
  std::move(a, into->end(), std::back_inserter(result));
  std::move(b, from.end(), std::back_inserter(result));
  *into = std::move(result);
}

// Joins two rows without removing what became shadowed.
void Join(Row* into, Row from) {
  THOLOS_CHECK(into->clustering == from.clustering);
  into->liveness = Reconcile(into->liveness, from.liveness);
  into->deletion = Reconcile(into->deletion, from.deletion);
  MergeSorted(
      &into->cells, std::move(from.cells),
      [](const Cell& a, const Cell& b) {
        return a.column != b.column ? a.column < b.column : a.path < b.path;
      },
      [](Cell* a, Cell b) {
        if (CompareCells(*a, b) < 0) *a = std::move(b);
      });
  if (from.complex_deletions.empty()) return;
  MergeSorted(
      &into->complex_deletions, std::move(from.complex_deletions),
      [](const ComplexDeletion& a, const ComplexDeletion& b) { return a.column < b.column; },
      [](ComplexDeletion* a, const ComplexDeletion& b) {
        a->deletion = Reconcile(a->deletion, b.deletion);
      });
}

// Complex deletions in the order of columns.
class ComplexLookup {
 public:
  explicit ComplexLookup(std::span<const ComplexDeletion> deletions) : deletions_(deletions) {}
  // Columns ascend from call to call.
  bool Covers(ColumnId column, Timestamp timestamp) {
    while (next_ < deletions_.size() && deletions_[next_].column < column) ++next_;
    return next_ < deletions_.size() && deletions_[next_].column == column &&
           deletions_[next_].deletion.Covers(timestamp);
  }

 private:
  const std::span<const ComplexDeletion> deletions_;
  size_t next_ = 0;
};

// It asks in order, once each.
void EraseIf(auto* parts, auto erases) {
  parts->erase(std::remove_if(parts->begin(), parts->end(), erases), parts->end());
}

void DropCovered(auto* row, const Deletion& covering) {
  if (covering.Covers(row->deletion.timestamp)) row->deletion = Deletion();
  const Deletion& strongest = row->deletion.live() ? covering : row->deletion;
  if (!strongest.live()) {
    if (strongest.Covers(row->liveness.timestamp)) row->liveness = Liveness();
    EraseIf(&row->complex_deletions, [&strongest](const ComplexDeletion& each) {
      return strongest.Covers(each.deletion.timestamp);
    });
    EraseIf(&row->cells,
            [&strongest](const auto& cell) { return strongest.Covers(cell.timestamp); });
  }
  if (row->complex_deletions.empty()) return;
  ComplexLookup complex(row->complex_deletions);
  EraseIf(&row->cells,
          [&complex](const auto& cell) { return complex.Covers(cell.column, cell.timestamp); });
}

std::strong_ordering ComparePositions(const CellView& a, const CellView& b) {
  return a.column != b.column ? a.column <=> b.column : a.path <=> b.path;
}
std::strong_ordering ComparePositions(const ComplexDeletion& a, const ComplexDeletion& b) {
  return a.column <=> b.column;
}
const CellView& Winner(const CellView& a, const CellView& b) {
  return CompareCells(a, b) < 0 ? b : a;
}
ComplexDeletion Winner(const ComplexDeletion& a, const ComplexDeletion& b) {
  return {a.column, Reconcile(a.deletion, b.deletion)};
}

// Merges from the back, so it needs no second list.
void MergeParts(auto* into, const auto& from) {
  const size_t size = into->size();
  into->insert(into->end(), from.begin(), from.end());
  auto* const begin = into->data();
  auto* a = begin + size;
  auto* to = a + from.size();
  for (const auto* b = from.data() + from.size(); b != from.data();) {
    const auto order = a == begin ? std::strong_ordering::less : ComparePositions(a[-1], b[-1]);
    if (order == 0) {
      *--to = Winner(*--a, *--b);
    } else {
      *--to = order > 0 ? *--a : *--b;
    }
  }
  into->erase(a, to);
}

void SortAndReconcile(auto* parts) {
  const auto less = [](const auto& a, const auto& b) { return ComparePositions(a, b) < 0; };
  if (std::adjacent_find(parts->begin(), parts->end(), std::not_fn(less)) == parts->end()) return;
  std::sort(parts->begin(), parts->end(), less);
  auto kept = parts->begin();
  for (auto next = kept + 1; next != parts->end(); ++next) {
    if (less(*kept, *next)) {
      *++kept = *next;
    } else {
      *kept = Winner(*kept, *next);
    }
  }
  parts->erase(kept + 1, parts->end());
}

}  // namespace

const Cell& ReconcileCell(const Cell& a, const Cell& b) { return CompareCells(a, b) < 0 ? b : a; }

Liveness Reconcile(const Liveness& a, const Liveness& b) {
  const auto key = [](const Liveness& l) {
    return std::make_tuple(l.timestamp, l.expiring(), l.expires_at, -l.ttl_seconds);
  };
  return key(a) < key(b) ? b : a;
}

Deletion Reconcile(const Deletion& a, const Deletion& b) {
  const auto key = [](const Deletion& d) { return std::make_tuple(d.timestamp, d.local_seconds); };
  return key(a) < key(b) ? b : a;
}

void MergeInto(Row* into, Row from) {
  Join(into, std::move(from));
  ApplyDeletion(into, Deletion());
}

void MergeInto(Partition* into, Partition from) {
  THOLOS_CHECK(into->key == from.key);
  into->deletion = Reconcile(into->deletion, from.deletion);
  if (!into->static_row.has_value()) {
    into->static_row = std::move(from.static_row);
  } else if (from.static_row.has_value()) {
    Join(&*into->static_row, *std::move(from.static_row));
  }
  if (!from.range_tombstones.empty()) {
    into->range_tombstones = MergeRanges(into->range_tombstones, from.range_tombstones);
  }
  MergeSorted(
      &into->rows, std::move(from.rows),
      [](const Row& a, const Row& b) { return a.clustering < b.clustering; },
      [](Row* a, Row b) { Join(a, std::move(b)); });
  ApplyDeletions(into);
}

void MergeInto(RowParts* into, const RowParts& from) {
  into->liveness = Reconcile(into->liveness, from.liveness);
  into->deletion = Reconcile(into->deletion, from.deletion);
  MergeParts(&into->complex_deletions, from.complex_deletions);
  MergeParts(&into->cells, from.cells);
  DropCovered(into, Deletion());
}

void SortParts(RowParts* row) {
  SortAndReconcile(&row->complex_deletions);
  SortAndReconcile(&row->cells);
}

void ApplyDeletion(Row* row, Deletion covering) { DropCovered(row, covering); }
void ApplyDeletion(RowParts* row, Deletion covering) { DropCovered(row, covering); }

void ApplyDeletions(Partition* partition) {
  const Deletion& deletion = partition->deletion;
  if (partition->static_row.has_value()) {
    ApplyDeletion(&*partition->static_row, deletion);
    if (partition->static_row->IsEmpty()) partition->static_row.reset();
  }
  if (!partition->range_tombstones.empty()) {
    partition->range_tombstones = UncoveredRanges(std::move(partition->range_tombstones), deletion);
  }
  RangeLookup ranges(partition->range_tombstones);
  std::erase_if(partition->rows, [&](Row& row) {
    // A range's tombstone is greater than the partition's: otherwise it would have been covered.
    const Deletion of_range = ranges.At(row.clustering);
    ApplyDeletion(&row, of_range.live() ? deletion : of_range);
    return row.IsEmpty();
  });
}

}  // namespace tholos::data
