#include "data/mutation_view.h"

#include <algorithm>
#include <limits>

#include "base/status_macros.h"
#include "data/codec.h"
#include "data/codec_flags.h"
#include "data/encoded_row.h"
#include "data/range_tombstones.h"

namespace tholos::data {
namespace {

std::string_view TakeKey(base::Reader* in) {
  const std::string_view key = in->Bytes();
  if (key.size() > kKeyBytesMax) in->Fail();
  return key;
}

// Rare: decoded to be checked.
std::string_view TakeRanges(base::Reader* in) {
  const std::string_view all = in->rest();
  RangeTombstones ranges;
  DecodeRangeTombstones(in, &ranges);
  return all.substr(0, all.size() - in->remaining());
}

// The columns of a row's complex deletions, in ascending order.
class DeletedColumns {
 public:
  explicit DeletedColumns(const RowWalk& row) : in_(row.complex_deletions()) { Next(); }
  bool AtEnd() const { return column_ == kEnd; }
  uint64_t column() const { return column_; }
  void Next() {
    if (in_.remaining() == 0) {
      column_ = kEnd;
      return;
    }
    column_ += in_.Varint() + 1;
    in_.Varint();
    in_.Varint();
  }
  // Columns ascend from call to call.
  bool Has(uint64_t column) {
    while (column_ < column) Next();
    return column_ == column;
  }

 private:
  static constexpr uint64_t kEnd = ~uint64_t{0};
  BodyReader in_;
  uint64_t column_ = kEnd;  // It is also one before 0.
};

bool DeletesAllColumnsOf(const RowWalk& newer, const RowWalk& older) {
  DeletedColumns of_newer(newer);
  for (DeletedColumns of_older(older); !of_older.AtEnd(); of_older.Next())
    if (!of_newer.Has(of_older.column())) return false;
  return true;
}

}  // namespace

RowView TakeRowBodyView(base::Reader* in) {
  const std::string_view bytes = in->rest();
  RowWalk walk(bytes);
  RowView row{.min_local_seconds = std::min(walk.expires_at(), walk.first_deletion_seconds()),
              .min_expiry = walk.expires_at(),
              .cells = walk.cells_left(),
              .empty = walk.flags() == 0};
  if ((walk.flags() & (kLiveness | kCells)) != 0)
    row.min_timestamp = row.max_timestamp = walk.base();
  bool has_times = false;
  row.cells_follow_liveness = (walk.flags() & kLiveness) != 0;
  walk.SkipUsualCells();
  for (EncodedCell cell; walk.Next(&cell); walk.SkipUsualCells()) {
    row.cells_follow_liveness &= cell.flags == walk.usual_flags();
    if ((cell.flags & (kOwnTimestamp | kTombstone | kOwnTtl)) == 0) continue;
    row.min_timestamp = std::min(row.min_timestamp, cell.timestamp);
    row.max_timestamp = std::max(row.max_timestamp, cell.timestamp);
    row.min_local_seconds = std::min(row.min_local_seconds, cell.local_seconds);
    if ((cell.flags & kOwnTtl) != 0) row.min_expiry = std::min(row.min_expiry, cell.local_seconds);
    has_times |= (cell.flags & (kTombstone | kOwnTtl)) != 0;
  }
  const uint8_t deletions = walk.flags() & (kRowDeletion | kComplexDeletions);
  row.has_deletions = deletions != 0;
  row.may_shadow_itself = deletions == (kRowDeletion | kComplexDeletions) ||
                          (deletions != 0 && walk.newest_deletion() >= row.min_timestamp);
  row.timeless = !has_times && deletions == 0 && (walk.flags() & kLivenessExpires) == 0;
  row.min_timestamp = std::min(row.min_timestamp, walk.oldest_deletion());
  row.max_timestamp = std::max(row.max_timestamp, walk.newest_deletion());
  if (!walk.ok()) in->Fail();
  row.body = in->Raw(static_cast<size_t>(walk.position() - bytes.begin()));
  return row;
}

std::optional<std::string_view> PlainValueOf(const RowView& row, ColumnId column) {
  if (!row.timeless || row.empty) return std::nullopt;
  RowWalk walk(row.body);
  for (EncodedCell cell; (walk.flags() & kPaths) == 0 && walk.Next(&cell);)
    if (cell.column == column) return cell.value;
  return std::nullopt;
}

bool Supersedes(const RowView& newer, const RowView& older) {
  return !older.empty && newer.min_timestamp > older.max_timestamp && Supersedes(newer, older.body);
}

bool Supersedes(const RowView& newer, std::string_view older) {
  if (newer.empty || newer.may_shadow_itself) return false;
  RowWalk of_newer(newer.body);
  RowWalk of_older(older);
  if (std::max(of_older.base(), of_older.newest_deletion()) >= newer.min_timestamp) return false;
  const bool deletes_row = (of_newer.flags() & kRowDeletion) != 0;
  const uint8_t lacks = of_older.flags() & ~of_newer.flags();
  if (!deletes_row &&
      ((lacks & (kLiveness | kRowDeletion)) != 0 || !DeletesAllColumnsOf(of_newer, of_older)))
    return false;
  DeletedColumns deleted(of_newer);
  EncodedCell other;
  for (EncodedCell cell; of_older.Next(&cell);) {
    if (cell.timestamp >= newer.min_timestamp) return false;
    if (deletes_row || deleted.Has(cell.column)) continue;
    do {
      if (!of_newer.Next(&other)) return false;
    } while (other.column < cell.column);
    if (other.column != cell.column || other.path != cell.path) return false;
  }
  return true;
}

absl::StatusOr<MutationView> MutationView::Parse(std::string_view bytes) {
  return Parse(bytes, [](const RowView&) {});
}

absl::StatusOr<MutationView> MutationView::Parse(std::string_view bytes,
                                                 absl::FunctionRef<void(const RowView&)> visit) {
  base::Reader in(bytes);
  MutationView view;
  if (in.U8() != kCodecVersion) in.Fail();
  const std::string_view id = in.Raw(sizeof(view.table_.bytes));
  std::copy(id.begin(), id.end(), view.table_.bytes.begin());
  view.key_ = TakeKey(&in);
  const uint8_t flags = in.U8();
  if ((flags & ~kPartitionFlagsAll) != 0) in.Fail();
  if ((flags & kPartitionDeletion) != 0) {
    view.deletion_ = DecodeDeletion(&in);
    if (view.deletion_.live()) in.Fail();
    view.min_timestamp_ = view.deletion_.timestamp;
  }
  if ((flags & kStaticRow) != 0) {
    view.static_row_ = TakeRowBodyView(&in);
    view.min_timestamp_ = std::min(view.min_timestamp_, view.static_row_->min_timestamp);
  }
  if ((flags & kRangeTombstones) != 0) {
    view.ranges_ = TakeRanges(&in);
    for (const RangeTombstone& each : view.range_tombstones()) {
      view.min_timestamp_ = std::min(view.min_timestamp_, each.deletion.timestamp);
    }
  }
  view.row_count_ = in.Count(kRowBytesMin);
  view.rows_ = in.rest();
  std::string_view previous;
  for (size_t i = 0; i < view.row_count_ && in.ok(); ++i) {
    const std::string_view clustering = TakeKey(&in);
    if (i > 0 && previous >= clustering) in.Fail();
    previous = clustering;
    RowView row = TakeRowBodyView(&in);
    row.clustering = clustering;
    view.min_timestamp_ = std::min(view.min_timestamp_, row.min_timestamp);
    if (i == 0) view.first_row_ = row;
    if (in.ok()) visit(row);
  }
  if (in.remaining() != 0) in.Fail();
  if (!in.ok()) return in.status("mutation");
  view.token_ = TokenOf(view.key_);
  return view;
}

std::vector<RangeTombstone> MutationView::range_tombstones() const {
  base::Reader in(ranges_);
  RangeTombstones ranges;
  if (!ranges_.empty()) DecodeRangeTombstones(&in, &ranges);
  return ranges;
}

namespace {

// Up to the partition key.
std::string_view TakeFront(base::Reader* in) {
  if (in->U8() != kCodecVersion) in->Fail();
  in->Raw(sizeof(TableId::bytes));
  return TakeKey(in);
}

}  // namespace

absl::StatusOr<Token> PeekToken(std::string_view mutation) {
  base::Reader in(mutation);
  const std::string_view key = TakeFront(&in);
  if (!in.ok()) return in.status("mutation");
  return TokenOf(key);
}

MutationPlace PeekPlace(std::string_view mutation) {
  base::Reader in(mutation);
  const std::string_view key = TakeFront(&in);
  if (!in.ok()) return {};
  MutationPlace place{.token = TokenOf(key)};
  if (in.U8() == 0 && in.Count(kRowBytesMin) > 0) place.clustering = TakeKey(&in);
  return in.ok() ? place : MutationPlace();
}

}  // namespace tholos::data
