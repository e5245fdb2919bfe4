#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "data/encoded_row.h"
#include "storage/memtable/memtable.h"

namespace tholos::storage {
namespace {

using data::DecoratedKey;
using data::Deletion;
using data::Item;
using data::Slice;
using MemtableRow = Memtable::Row;
using MemtableRows = Memtable::Rows;

Memtable::Partitions::Place FirstPartition(const Memtable& memtable,
                                           const data::Selection& selection) {
  const Memtable::Partitions& all = memtable.partitions();
  if (all.empty()) return {};
  if (selection.key.has_value()) {
    const DecoratedKey& key = *selection.key;
    if (!selection.Selects(key)) return {};
    return all.Find(Memtable::KeyOf(key.token, key.key));
  }
  const auto& after = selection.after;
  const data::TokenRange& range = selection.range;
  const bool from_start = range.start == range.end || range.start == data::kMinToken;
  if (!from_start && range.start == std::numeric_limits<data::Token>::max()) return {};
  const data::Token token = from_start ? data::kMinToken : range.start + 1;
  if (after.has_value() && after->key.token >= token) {
    const TreeKey key = Memtable::KeyOf(after->key.token, after->key.key);
    return after->clustering.has_value() ? all.LowerBound(key) : all.UpperBound(key);
  }
  return all.LowerBound(Memtable::KeyOf(token, ""));
}

// Walks through slices; in each, rows and changes of the deletion in effect side by side. Places
// are looked up again where the memtable may have changed since the last step.
class Source {
 public:
  // `first` is the FirstPartition. The references outlive it.
  Source(std::shared_ptr<const Memtable> memtable, const data::Selection& selection,
         Memtable::Partitions::Place first, data::PartitionHeader& header)
      : memtable_(std::move(memtable)),
        selection_(selection),
        place_of_partition_(first),
        partitions_seen_(memtable_->changes()),
        header_(header) {}

 private:
  friend class SourceCursor;

  bool MoveToPartition() {
    if (ended_) return false;
    const Memtable::Partitions& all = memtable_->partitions();
    if (!started_) {
      started_ = true;
      if (partitions_seen_ != memtable_->changes())
        place_of_partition_ = FirstPartition(*memtable_, selection_);
    } else if (selection_.key.has_value()) {
      place_of_partition_ = {};
    } else if (partitions_seen_ == memtable_->changes()) {
      place_of_partition_ = all.Next(place_of_partition_);
    } else {
      place_of_partition_ = all.UpperBound(Memtable::KeyOf(header_.key.token, header_.key.key));
    }
    partitions_seen_ = memtable_->changes();
    if (place_of_partition_.at_end() || !IsSelected(place_of_partition_)) {
      ended_ = true;
      return false;
    }
    StartPartition();
    return true;
  }

  bool IsSelected(const Memtable::Partitions::Place& place) const {
    // A selection of one partition needs no check, because exactly that partition was looked up.
    return selection_.key.has_value() ||
           selection_.range.Contains(Memtable::TokenOf(place.prefix()));
  }

  void StartPartition() {
    partition_ = place_of_partition_.item();
    header_.key.token = Memtable::TokenOf(place_of_partition_.prefix());
    header_.key.key.assign(partition_->key());
    header_.deletion = Deletion();
    header_.static_row.reset();
    if (const Memtable::Contents* contents = partition_->contents(); contents != nullptr) {
      header_.deletion = contents->deletion;
      if (contents->static_row != nullptr) {
        contents->static_row->Decode(&header_.static_row.emplace());
      }
    }
    // Only the first partition can be resumed, and all later ones have the same slices.
    if (partitions_started_++ < 2) slices_ = selection_.SlicesOf(header_.key);
    entered_ = 0;
    change_.deletion = Deletion();
    deletions_seen_ = deletions();
    in_slice_ = false;
  }

  // This many partition and range tombstones have been applied to partition_ so far.
  uint64_t deletions() const {
    const Memtable::Contents* contents = partition_->contents();
    return contents == nullptr ? 0 : contents->deletions;
  }

  // MemtableRows of partition_, whether they are one or many -------------------------------------------

  struct RowPlace {
    bool only = false;  // on the partition's only row
    MemtableRows::Place in_tree;
    bool at_end() const { return !only && in_tree.at_end(); }
  };

  const MemtableRow& RowAt(const RowPlace& place) const {
    return place.only ? *partition_->only_row() : *place.in_tree.item();
  }
  RowPlace LowerBound(std::string_view key) const {
    if (const Memtable::Contents* contents = partition_->contents(); contents != nullptr) {
      return {false, contents->rows.LowerBound(Memtable::KeyOf(key))};
    }
    const MemtableRow* row = partition_->only_row();
    return {row != nullptr && row->key() >= key, {}};
  }
  RowPlace UpperBound(std::string_view key) const {
    if (const Memtable::Contents* contents = partition_->contents(); contents != nullptr) {
      return {false, contents->rows.UpperBound(Memtable::KeyOf(key))};
    }
    const MemtableRow* row = partition_->only_row();
    return {row != nullptr && row->key() > key, {}};
  }
  RowPlace Next(const RowPlace& place) const {
    if (place.only) return {};
    return {false, partition_->contents()->rows.Next(place.in_tree)};
  }
  RowPlace Previous(const RowPlace& place) const {
    if (const Memtable::Contents* contents = partition_->contents(); contents != nullptr) {
      return {false, contents->rows.Previous(place.in_tree)};
    }
    return {!place.only && partition_->only_row() != nullptr, {}};
  }

  // Items --------------------------------------------------------------------------------------

  Item MoveToItem() {
    while (true) {
      if (!in_slice_ && !EnterSlice()) return Item::kEnd;
      const bool has_row = FindRow();
      const MemtableRow* row = has_row ? &RowAt(place_) : nullptr;
      if (FindChange(row)) return Item::kChange;
      if (row != nullptr) {
        passed_ = row->key();
        at_passed_ = true;
        row_ = row;
        return Item::kRow;
      }
      if (LeaveSlice()) return Item::kChange;
    }
  }

  const Slice& slice() const { return slices_[slice_]; }

  // Slices in the order they are read in.
  bool EnterSlice() {
    if (ended_ || entered_ == slices_.size()) return false;
    slice_ = selection_.reversed ? slices_.size() - 1 - entered_ : entered_;
    ++entered_;
    in_slice_ = true;
    passed_.reset();
    changed_.reset();
    entering_ = true;
    at_passed_ = false;
    return true;
  }

  // At its end, the deletion in effect ends too. True if that is a change.
  bool LeaveSlice() {
    in_slice_ = false;
    const std::string& end = selection_.reversed ? slice().lower : slice().upper;
    if (end.empty() || change_.deletion.live()) return false;
    if (entered_ < slices_.size()) {
      const std::string& next =
          selection_.reversed ? slices_[slice_ - 1].upper : slices_[slice_ + 1].lower;
      if (next == end) return false;
    }
    change_ = {end, Deletion()};
    return true;
  }

  // `place_` becomes the next row of the slice beyond `passed_`.
  bool FindRow() {
    const bool stepped = std::exchange(at_passed_, false) && memtable_->changes() == rows_seen_;
    rows_seen_ = memtable_->changes();
    if (!stepped) place_ = NextRow();
    if (selection_.reversed) {
      place_ = Previous(place_);
    } else if (stepped) {
      place_ = Next(place_);
    }
    // The rows of a partition were written at different times, and lie far apart.
    if (stepped && !place_.in_tree.at_end()) place_.in_tree.Prefetch(selection_.reversed ? -3 : 3);
    return !place_.at_end() && slice().Contains(RowAt(place_).key());
  }

  // The first row beyond what was given; reversed: one above it.
  RowPlace NextRow() const {
    if (!selection_.reversed) {
      const bool changed = changed_.has_value() && (!passed_.has_value() || *changed_ > *passed_);
      if (changed) return LowerBound(*changed_);
      return passed_.has_value() ? UpperBound(*passed_) : LowerBound(slice().lower);
    }
    const std::string& above = changed_.has_value() ? *changed_ : slice().upper;
    if (passed_.has_value() && (above.empty() || *passed_ < above)) return LowerBound(*passed_);
    return above.empty() ? RowPlace() : LowerBound(above);
  }

  // `change_` becomes the next change of the slice, if there is one before the row `row` (null:
  // none).
  bool FindChange(const MemtableRow* row) {
    if (deletions() == 0) return false;
    if (!changed_.has_value()) changed_ = selection_.reversed ? slice().upper : slice().lower;
    if (std::exchange(deletions_seen_, deletions()) != deletions() ||
        std::exchange(entering_, false)) {
      if (TakeChange(Place(), InEffect(Place()))) return true;
    }
    return selection_.reversed ? FindChangeBelow(row) : FindChangeAbove(row);
  }

  // Where the next thing to be said begins.
  std::string Place() const {
    if (!passed_.has_value()) return *changed_;
    if (!selection_.reversed) return std::max(*changed_, data::Behind(*passed_));
    return changed_->empty() ? *passed_ : std::min(*changed_, *passed_);
  }

  // A tombstone that came after the header was given has taken tombstones of ranges and rows away:
  // it must be said, or what these shadow in other sources would be back.
  Deletion InEffect(const std::string& at) const {
    const Memtable::Contents& contents = *partition_->contents();
    const RangeDeletions& ranges = contents.ranges;
    const Deletion of_range = selection_.reversed ? ranges.Below(at) : ranges.At(at);
    const Deletion& of_partition = contents.deletion;
    return of_partition == header_.deletion ? of_range : data::Reconcile(of_range, of_partition);
  }

  bool FindChangeAbove(const MemtableRow* row) {
    const RangeDeletions::Changes& changes = partition_->contents()->ranges.changes();
    for (auto it = changes.upper_bound(*changed_); it != changes.end(); ++it) {
      const std::string& at = it->first;
      if (!slice().Contains(at) || (row != nullptr && at > row->key())) return false;
      if (TakeChange(at, InEffect(at))) return true;
    }
    return false;
  }

  bool FindChangeBelow(const MemtableRow* row) {
    const RangeDeletions::Changes& changes = partition_->contents()->ranges.changes();
    auto it = changed_->empty() ? changes.end() : changes.lower_bound(*changed_);
    while (it != changes.begin()) {
      const std::string& at = (--it)->first;
      if (at <= slice().lower || (row != nullptr && at <= row->key())) return false;
      if (TakeChange(at, InEffect(at))) return true;
    }
    return false;
  }

  // False if it makes no difference.
  bool TakeChange(const std::string& at, const Deletion& deletion) {
    changed_ = at;
    if (deletion == change_.deletion) return false;
    change_ = {at, deletion};
    return true;
  }

  const std::shared_ptr<const Memtable> memtable_;
  const data::Selection& selection_;
  Memtable::Partitions::Place place_of_partition_;  // good if partitions_seen_ is still so
  uint64_t partitions_seen_;
  bool started_ = false;
  bool ended_ = false;
  const Memtable::Partition* partition_ = nullptr;
  data::PartitionHeader& header_;

  uint64_t partitions_started_ = 0;
  std::vector<Slice> slices_;
  size_t slice_ = 0;
  size_t entered_ = 0;  // slices
  bool in_slice_ = false;
  std::optional<std::string> passed_;  // the last row given in the slice
  RowPlace place_;
  bool at_passed_ = false;  // place_ is the row passed_, if rows_seen_ is still so
  uint64_t rows_seen_ = 0;
  bool entering_ = false;  // what is in effect at the slice's start was not said
  uint64_t deletions_seen_ = 0;
  std::optional<std::string> changed_;  // the place up to which changes of the slice were looked at
  const MemtableRow* row_ = nullptr;    // It is valid until the next write.
  data::DeletionChange change_;         // the last one given
};

// Copies each item, because a write may free its memory. Once it observes the memtable, a writer that comes to the present partition
// first copies the rest of that partition for it.
class SourceCursor final : public data::RowCursor, public Memtable::Observer {
 public:
  // REQUIRES: for kAnyShard, the memtable's mutex is held.
  SourceCursor(std::shared_ptr<const Memtable> memtable, const data::Selection& selection,
               Memtable::Partitions::Place first, MemtableReader reader)
      : memtable_(*memtable),
        inner_(std::move(memtable), selection, first, header_),
        locks_(reader == MemtableReader::kAnyShard),
        observes_(locks_) {
    if (observes_) memtable_.observers().push_back(this);
  }
  ~SourceCursor() override {
    if (!observes_) return;
    const base::MutexLock lock(&memtable_.mutex());
    std::erase(memtable_.observers(), this);
  }

  data::Step NextPartition() override {
    std::optional<base::MutexLock> lock;
    if (locks_) lock.emplace(&memtable_.mutex());
    saved_.clear();
    taken_ = 0;
    return inner_.MoveToPartition() ? data::Step::kPartition : data::Step::kEnd;
  }

  data::Step NextItem() override {
    std::optional<base::MutexLock> lock;
    if (locks_) lock.emplace(&memtable_.mutex());
    if (taken_ < saved_.size()) {
      current_ = std::move(saved_[taken_++]);
    } else {
      Advance(&current_);
    }
    clustering_ = std::string_view(current_.bytes).substr(0, current_.clustering_bytes);
    body_ = std::string_view(current_.bytes).substr(current_.clustering_bytes);
    if (current_.step == data::Step::kChange) deletion_ = current_.deletion;
    return current_.step;
  }

  base::Task<absl::Status> Wait() override {
    return base::Task<absl::Status>::Ready(absl::OkStatus());
  }
  absl::Status MalformedRow() const override {
    return absl::InternalError("a memtable has a malformed row");
  }

  void BeforeSuspend(const Needs& needs) override {
    needs_ = needs;
    if (std::exchange(observes_, true)) return;
    const base::MutexLock lock(&memtable_.mutex());
    memtable_.observers().push_back(this);
  }

  void BeforeWrite(const Memtable::Partition& partition) override {
    if (&partition != inner_.partition_ || inner_.ended_ || !saved_.empty()) return;
    for (uint64_t bytes = 0, live_rows = 0;
         bytes <= needs_.bytes && live_rows <= needs_.live_rows;) {
      Copy& copy = saved_.emplace_back();
      Advance(&copy);
      if (copy.step == data::Step::kEnd) return;
      bytes += sizeof(Copy) + copy.bytes.size();
      const std::string_view body = std::string_view(copy.bytes).substr(copy.clustering_bytes);
      live_rows += data::InspectRow(body, needs_.now_seconds).live ? 1 : 0;
    }
  }

 private:
  struct Copy {
    data::Step step = data::Step::kEnd;
    size_t clustering_bytes = 0;
    std::string bytes;  // the clustering key, and the body of a row
    Deletion deletion;
  };

  void Advance(Copy* copy) {
    const Item item = inner_.MoveToItem();
    if (item == Item::kRow) {
      const MemtableRow& row = *inner_.row_;
      copy->step = data::Step::kRow;
      copy->clustering_bytes = row.key().size();
      copy->bytes.assign(row.key().begin(), row.plain_body().end());
      if (row.plain_body().empty()) {
        std::string merged;
        copy->bytes.append(row.Body(&merged));
      }
    } else if (item == Item::kChange) {
      *copy = {data::Step::kChange, inner_.change_.at.size(), inner_.change_.at,
               inner_.change_.deletion};
    } else {
      copy->step = data::Step::kEnd;
    }
  }

  const Memtable& memtable_;
  Source inner_;
  const bool locks_;
  bool observes_;
  Needs needs_;
  Copy current_;
  std::vector<Copy> saved_;
  size_t taken_ = 0;
};

}  // namespace

std::unique_ptr<data::PartitionSource> MemtableSource(std::shared_ptr<const Memtable> memtable,
                                                      data::Selection selection) {
  const auto first = FirstPartition(*memtable, selection);
  if (selection.key.has_value() && first.at_end()) return nullptr;
  auto kept = std::make_unique<const data::Selection>(std::move(selection));
  auto cursor =
      std::make_unique<SourceCursor>(std::move(memtable), *kept, first, MemtableReader::kOwner);
  return data::DecodingSource(std::move(kept), std::move(cursor));
}

std::unique_ptr<data::RowCursor> MemtableCursor(const std::shared_ptr<const Memtable>& memtable,
                                                const data::Selection& selection,
                                                MemtableReader reader) {
  std::optional<base::MutexLock> lock;
  if (reader == MemtableReader::kAnyShard) lock.emplace(&memtable->mutex());
  const auto first = FirstPartition(*memtable, selection);
  if (first.at_end()) return nullptr;
  return std::make_unique<SourceCursor>(memtable, selection, first, reader);
}

}  // namespace tholos::storage
