#include "data/mutation_builder.h"

#include <algorithm>
#include <ranges>
#include <span>

#include "base/check.h"
#include "base/coding.h"
#include "data/codec.h"
#include "data/codec_flags.h"

namespace tholos::data {
namespace {

constexpr size_t kSearchedPartitionsMax = 8;
constexpr size_t kMutationPrefixBytes = 1 + sizeof(TableId::bytes);

struct RowEstimate {
  size_t bytes = 0;  // They suffice for all but rows with unusual timestamps.
  Timestamp newest = kNoTimestamp;
};

RowEstimate EstimateOf(const RowParts& row) {
  constexpr size_t kRowHeadBytes = 32;
  constexpr size_t kDeletionBytes = 12;
  constexpr size_t kCellHeadBytes = 8;
  RowEstimate estimate{kRowHeadBytes + (kDeletionBytes * row.complex_deletions.size()),
                       std::max(row.liveness.timestamp, row.deletion.timestamp)};
  for (const ComplexDeletion& each : row.complex_deletions)
    estimate.newest = std::max(estimate.newest, each.deletion.timestamp);
  for (const CellView& cell : row.cells) {
    estimate.bytes += kCellHeadBytes + cell.path.size() + cell.value.size();
    estimate.newest = std::max(estimate.newest, cell.timestamp);
  }
  return estimate;
}

struct AddedRow {
  std::string_view clustering;
  std::string_view body;
};

AddedRow RowIn(std::string_view bytes, size_t begin, size_t end) {
  base::Reader in(bytes.substr(begin, end - begin));
  const std::string_view clustering = in.Bytes();
  return {clustering, in.rest()};
}

std::vector<AddedRow> SortedRowsOf(std::string_view bytes, size_t first_at,
                                   std::span<const size_t> later_at) {
  std::vector<AddedRow> rows(later_at.size() + (first_at < bytes.size() ? 1 : 0));
  auto row = rows.begin();
  size_t end = bytes.size();
  // Rows of a table with descending order usually come in reverse.
  for (const size_t begin : std::views::reverse(later_at))
    *row++ = RowIn(bytes, begin, std::exchange(end, begin));
  if (row != rows.end()) *row = RowIn(bytes, first_at, end);
  if (!std::ranges::is_sorted(rows, {}, &AddedRow::clustering))
    std::ranges::sort(rows, {}, &AddedRow::clustering);
  return rows;
}

// False: nothing is left of the row.
bool AppendMerged(std::span<const AddedRow> versions, const Deletion& covering, std::string* out) {
  if (versions.size() == 1 && covering.live()) {
    base::PutBytes(out, versions[0].clustering);
    out->append(versions[0].body);
    return true;
  }
  RowParts merged;
  RowParts version;
  for (const AddedRow& each : versions) {
    ViewRowBody(each.body, &version);
    merged.liveness = Reconcile(merged.liveness, version.liveness);
    merged.deletion = Reconcile(merged.deletion, version.deletion);
    for (const ComplexDeletion& part : version.complex_deletions)
      merged.complex_deletions.push_back(part);
    merged.cells.insert(merged.cells.end(), version.cells.begin(), version.cells.end());
  }
  SortParts(&merged);
  ApplyDeletion(&merged, covering);
  if (merged.IsEmpty()) return false;
  base::PutBytes(out, versions[0].clustering);
  EncodeRowBody(merged, out);
  return true;
}

// The byte before `rows_at` is the place of the count.
void SetRowCount(size_t count, size_t rows_at, std::string* bytes) {
  if (count < 0x80) {
    (*bytes)[rows_at - 1] = static_cast<char>(count);
    return;
  }
  std::string encoded;
  base::PutVarint(&encoded, count);
  bytes->replace(rows_at - 1, 1, encoded);
}

}  // namespace

Mutation EncodedMutation::Decode() const {
  absl::StatusOr<Mutation> mutation = DecodeMutation(bytes);
  THOLOS_CHECK(mutation.ok()) << mutation.status();
  return *std::move(mutation);
}

MutationBuilder::Update& MutationBuilder::Begin(const Target& target, size_t row_bytes) {
  THOLOS_CHECK(!target.key.empty() && target.key.size() <= kKeyBytesMax) << target.key.size();
  constexpr size_t kLengthsAndFlagsBytes = 8;
  Update& update = updates_.emplace_back();
  EncodedMutation& mutation = update.mutation;
  mutation.table = target.table;
  mutation.key.token = TokenOf(target.key);
  mutation.key.key = target.key;
  std::string& bytes = mutation.bytes;
  bytes.reserve(kMutationPrefixBytes + target.key.size() + kLengthsAndFlagsBytes + row_bytes +
                EncodedMutation::kSpareBytes);
  bytes.push_back(static_cast<char>(kCodecVersion));
  bytes.append(target.table.AsBytes());
  base::PutBytes(&bytes, target.key);
  bytes.push_back('\0');  // the flags
  bytes.push_back('\0');  // the row count
  update.rows_at = bytes.size();
  return update;
}

MutationBuilder::Update& MutationBuilder::UpdateOf(const Target& target, size_t row_bytes) {
  ++additions_;
  if (updates_.size() <= kSearchedPartitionsMax) {
    for (Update& update : updates_)
      if (update.mutation.key.key == target.key && update.mutation.table == target.table)
        return update;
    return Begin(target, row_bytes);
  }
  for (size_t i = numbers_.size(); i < updates_.size(); ++i)
    numbers_.try_emplace({updates_[i].mutation.table, key(i).key}, i);
  const auto [found, is_new] =
      numbers_.try_emplace({target.table, std::string(target.key)}, updates_.size());
  return is_new ? Begin(target, row_bytes) : updates_[found->second];
}

bool MutationBuilder::IsAscending(const Update& update) {
  const std::string_view bytes = update.mutation.bytes;
  size_t previous = update.rows_at;
  return std::ranges::all_of(update.later_rows_at, [&](size_t at) {
    return RowIn(bytes, std::exchange(previous, at), at).clustering <
           RowIn(bytes, at, bytes.size()).clustering;
  });
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): BalancedMerge demands this signature.
void MutationBuilder::MergeRangesInto(RangeTombstones* into, RangeTombstones from) {
  *into = MergeRanges(*into, from);
}

MutationBuilder::Head& MutationBuilder::HeadOf(Update& update) {
  if (update.head == nullptr)
    update.head = std::make_unique<Head>(Partition{.key = update.mutation.key});
  return *update.head;
}

void MutationBuilder::AddRow(const Target& target, std::string_view clustering,
                             const RowParts& row) {
  if (row.IsEmpty()) return;
  THOLOS_CHECK(clustering.size() <= kKeyBytesMax) << clustering.size();
  const RowEstimate estimate = EstimateOf(row);
  Update& update = UpdateOf(target, clustering.size() + estimate.bytes);
  update.mutation.newest = std::max(update.mutation.newest, estimate.newest);
  std::string& bytes = update.mutation.bytes;
  if (bytes.size() > update.rows_at) {
    constexpr size_t kUsualRows = 32;
    update.later_rows_at.reserve(kUsualRows);
    update.later_rows_at.push_back(bytes.size());
    if (updates_.size() == 1) bytes.reserve(expected_bytes_);
  }
  base::PutBytes(&bytes, clustering);
  EncodeRowBody(row, &bytes);
}

void MutationBuilder::AddStaticRow(const Target& target, const RowParts& row) {
  if (row.IsEmpty()) return;
  Update& update = UpdateOf(target, 0);
  update.mutation.newest = std::max(update.mutation.newest, EstimateOf(row).newest);
  std::optional<Row>& static_row = HeadOf(update).partition.static_row;
  Row added;
  CopyRow(row, &added);
  if (static_row.has_value()) {
    MergeInto(&*static_row, std::move(added));
  } else {
    static_row = std::move(added);
  }
}

void MutationBuilder::AddDeletions(const Target& target, const Deletion& deletion,
                                   const RangeTombstones& ranges) {
  if (deletion.live() && ranges.empty()) return;
  Update& update = UpdateOf(target, 0);
  Timestamp& newest = update.mutation.newest;
  newest = std::max(newest, deletion.timestamp);
  for (const RangeTombstone& range : ranges) newest = std::max(newest, range.deletion.timestamp);
  Head& head = HeadOf(update);
  head.partition.deletion = Reconcile(head.partition.deletion, deletion);
  if (!ranges.empty()) head.ranges.Add(ranges);
}

std::string MutationBuilder::Rebuilt(Update& update) {
  const std::string_view added = update.mutation.bytes;
  Partition& head = HeadOf(update).partition;
  std::move(update.head->ranges).MoveInto(&head.range_tombstones);
  ApplyDeletions(&head);
  constexpr size_t kUsualHeadBytes = 64;
  std::string bytes;
  bytes.reserve(added.size() + kUsualHeadBytes);
  bytes.append(added.substr(0, kMutationPrefixBytes));
  EncodePartitionHead(head, 0, &bytes);
  const size_t rows_at = bytes.size();
  const std::vector<AddedRow> rows = SortedRowsOf(added, update.rows_at, update.later_rows_at);
  RangeLookup ranges(head.range_tombstones);
  size_t count = 0;
  for (auto first = rows.begin(); first != rows.end();) {
    auto last = first + 1;
    while (last != rows.end() && last->clustering == first->clustering) ++last;
    const Deletion of_range = ranges.At(first->clustering);
    if (AppendMerged({first, last}, of_range.live() ? head.deletion : of_range, &bytes)) ++count;
    first = last;
  }
  SetRowCount(count, rows_at, &bytes);
  return bytes;
}

EncodedMutation MutationBuilder::Take(size_t partition) {
  Update& update = updates_[partition];
  if (update.head == nullptr && IsAscending(update)) {
    SetRowCount(update.later_rows_at.size() + 1, update.rows_at, &update.mutation.bytes);
  } else {
    update.mutation.bytes = Rebuilt(update);
  }
  return std::move(update.mutation);
}

void MutationBuilder::Clear() {
  updates_.clear();
  if (!numbers_.empty()) numbers_ = {};
  expected_bytes_ = 0;
}

}  // namespace tholos::data
