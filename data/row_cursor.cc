#include "data/row_cursor.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "data/codec.h"

namespace tholos::data {
namespace {

class CursorSource final : public PartitionSource {
 public:
  CursorSource(std::unique_ptr<const Selection> selection, std::unique_ptr<RowCursor> cursor)
      : selection_(std::move(selection)), cursor_(std::move(cursor)) {}

  base::Task<absl::StatusOr<bool>> NextPartition() override {
    const Step step = cursor_->NextPartition();
    if (step == Step::kWait) return AwaitPartition();
    return base::Task<absl::StatusOr<bool>>::Ready(step == Step::kPartition);
  }
  base::Task<absl::StatusOr<Item>> NextItem() override {
    const Step step = cursor_->NextItem();
    if (step == Step::kWait) return AwaitItem();
    return base::Task<absl::StatusOr<Item>>::Ready(TakeItem(step));
  }
  const PartitionHeader& partition() const override { return cursor_->partition(); }
  Row& row() override { return row_; }
  const DeletionChange& change() const override { return change_; }

 private:
  base::Task<absl::StatusOr<bool>> AwaitPartition() {
    while (true) {
      THOLOS_CO_RETURN_IF_ERROR(co_await cursor_->Wait());
      const Step step = cursor_->NextPartition();
      if (step != Step::kWait) co_return step == Step::kPartition;
    }
  }

  base::Task<absl::StatusOr<Item>> AwaitItem() {
    while (true) {
      THOLOS_CO_RETURN_IF_ERROR(co_await cursor_->Wait());
      const Step step = cursor_->NextItem();
      if (step != Step::kWait) co_return TakeItem(step);
    }
  }

  absl::StatusOr<Item> TakeItem(Step step) {
    if (step == Step::kEnd) return Item::kEnd;
    if (step == Step::kChange) {
      change_ = {std::string(cursor_->clustering()), cursor_->deletion()};
      return Item::kChange;
    }
    base::Reader in(cursor_->body());
    if (!DecodeRowBody(&in, &row_).ok() || !in.AtEnd()) return cursor_->MalformedRow();
    row_.clustering = cursor_->clustering();
    return Item::kRow;
  }

  const std::unique_ptr<const Selection> selection_;
  const std::unique_ptr<RowCursor> cursor_;
  Row row_;
  DeletionChange change_;
};

}  // namespace

std::unique_ptr<PartitionSource> DecodingSource(std::unique_ptr<const Selection> selection,
                                                std::unique_ptr<RowCursor> cursor) {
  return std::make_unique<CursorSource>(std::move(selection), std::move(cursor));
}

void SlicesLeft::StartWithAll() {
  static const Slice kAllRows;
  slices_ = selection_.slices.empty() ? std::span(&kAllRows, 1) : std::span(selection_.slices);
}

void SlicesLeft::Start(const DecoratedKey& partition) {
  const std::optional<Position>& after = selection_.after;
  if (!after.has_value() || after->key != partition) {
    StartWithAll();
    return TakeBounds();
  }
  // Below the empty key there is nothing.
  if (!after->clustering.has_value() || (selection_.reversed && after->clustering->empty())) {
    slices_ = {};
    return;
  }
  StartAt(selection_.reversed ? *after->clustering : Behind(*after->clustering));
}

void SlicesLeft::StartAt(std::string_view at) {
  start_ = at;
  StartWithAll();
  if (selection_.reversed) {
    slices_ = {slices_.begin(), std::ranges::partition_point(slices_, [this](const Slice& slice) {
                 return slice.lower < start_;
               })};
  } else {
    slices_ = {std::ranges::partition_point(slices_,
                                            [this](const Slice& slice) {
                                              return !slice.upper.empty() && slice.upper <= start_;
                                            }),
               slices_.end()};
  }
  TakeBounds();
  if (!selection_.reversed) {
    lower_ = std::max<std::string_view>(lower_, start_);
  } else if (upper_.empty() || start_ < upper_) {
    upper_ = start_;
  }
}

void SlicesLeft::Pop() {
  slices_ = selection_.reversed ? slices_.first(size() - 1) : slices_.subspan(1);
  TakeBounds();
}

void SlicesLeft::TakeBounds() {
  lower_ = upper_ = {};
  if (empty()) return;
  const Slice& slice = selection_.reversed ? slices_.back() : slices_.front();
  lower_ = slice.lower;
  upper_ = slice.upper;
}

}  // namespace tholos::data
