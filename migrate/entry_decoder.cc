#include "migrate/entry_decoder.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace tholos::migrate {
namespace {

constexpr uint8_t kEndOfPartition = 0x01;
constexpr uint8_t kIsMarker = 0x02;
constexpr uint8_t kRowHasTimestamp = 0x04;
constexpr uint8_t kRowHasTtl = 0x08;
constexpr uint8_t kRowHasDeletion = 0x10;
constexpr uint8_t kRowHasAllColumns = 0x20;
constexpr uint8_t kRowHasComplexDeletions = 0x40;
constexpr uint8_t kRowHasMoreFlags = 0x80;

constexpr uint8_t kRowIsStatic = 0x01;
constexpr uint8_t kRowDeletionIsShadowable = 0x02;
constexpr uint8_t kRowHasSecondDeletion = 0x80;  // ScyllaDB's shadowable deletion

constexpr uint8_t kCellIsDeleted = 0x01;
constexpr uint8_t kCellExpires = 0x02;
constexpr uint8_t kCellIsEmpty = 0x04;
constexpr uint8_t kCellUsesRowTimestamp = 0x08;
constexpr uint8_t kCellUsesRowTtl = 0x10;
constexpr uint8_t kCellFlagsAll = 0x1F;

// A boundary ends one range tombstone and starts the next.
enum class MarkerKind : uint8_t {
  kEndBefore = 0,
  kStartBefore = 1,
  kBoundaryBefore = 2,
  kBoundaryAfter = 5,
  kEndAfter = 6,
  kStartAfter = 7,
};

// Version::has_short_partition_deletion
constexpr std::string_view kShortLiveDeletion = "\x80";
constexpr size_t kClusteringsPerMask = 32;
constexpr uint32_t kColumnsInBitmapMax = 63;

data::Deletion CanonicalDeletion(data::Deletion deletion) {
  return deletion.live() ? data::Deletion() : deletion;
}

std::string_view TakeValueOf(Cursor& in, const MarshalType& type) {
  return type.fixed_bytes != 0 || type.valueless ? in.Raw(type.fixed_bytes) : in.WithVintLength();
}

bool IsUnfrozenUserType(const HeaderColumn& column) {
  return column.type.id() == data::TypeId::kUdt && !column.type.frozen();
}

bool HasCellPaths(const HeaderColumn& column, UserTypes user_types) {
  return column.type.multi_cell() &&
         (user_types == UserTypes::kMultiCell || !IsUnfrozenUserType(column));
}

// Multi-cell columns come last in a row. Cassandra's header has that order too, but ScyllaDB's may not.
std::vector<uint32_t> CellOrderOf(const Header& header, UserTypes user_types) {
  std::vector<uint32_t> order(header.columns.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [&](uint32_t i) {
    return std::pair(!header.columns[i].is_static, HasCellPaths(header.columns[i], user_types));
  });
  return order;
}

}  // namespace

EntryDecoder::EntryDecoder(const Header& header)
    : header_(header),
      cell_orders_{CellOrderOf(header, UserTypes::kMultiCell),
                   CellOrderOf(header, UserTypes::kFrozen)} {
  if (!header.version.may_omit_frozen() || std::ranges::none_of(header.columns, IsUnfrozenUserType))
    return;
  user_types_known_ = false;
  // Until a row decides it, the meaning holds under which the header has Cassandra's order.
  if (!std::ranges::is_sorted(cell_orders_[0])) user_types_ = UserTypes::kFrozen;
}

void EntryDecoder::Assume(UserTypes user_types) {
  user_types_ = user_types;
  user_types_known_ = true;
}

EntryDecoder::Result EntryDecoder::Decode(std::string_view bytes, Entry* entry) {
  Cursor in(bytes);
  problem_ = {};
  entry->clustering.clear();
  entry->complex_deletions.clear();
  entry->cells.clear();
  entry->deletion = entry->shadowable_deletion = {};
  entry->liveness = {};
  if (!in_partition()) {
    TakePartition(in, entry);
  } else if (const auto flags = in.Fixed<uint8_t>(); flags == kEndOfPartition) {
    entry->kind = Entry::Kind::kPartitionEnd;
    if (in_range_) problem_ = "a range tombstone has no end";
  } else if (flags == kIsMarker) {
    TakeMarker(in, entry);
  } else if ((flags & (kEndOfPartition | kIsMarker)) != 0) {
    problem_ = "unknown row flags";
  } else {
    TakeRow(in, flags, entry);
  }
  if (!in.ok()) return {};
  if (!problem_.empty()) return {.problem = problem_};
  previous_ = entry->kind;
  return {.bytes = in.offset()};
}

void EntryDecoder::TakePartition(Cursor& in, Entry* entry) const {
  entry->kind = Entry::Kind::kPartition;
  entry->key = in.WithShortLength();
  data::Deletion deletion;
  if (!header_.version.has_short_partition_deletion()) {
    deletion.local_seconds = in.Fixed<uint32_t>();
    deletion.timestamp = static_cast<int64_t>(in.Fixed<uint64_t>());
  } else if (in.rest().starts_with(kShortLiveDeletion)) {
    in.Raw(1);
  } else {
    deletion.timestamp = static_cast<int64_t>(in.Fixed<uint64_t>());
    deletion.local_seconds = in.Fixed<uint32_t>();
  }
  entry->deletion = CanonicalDeletion(deletion);
}

void EntryDecoder::TakeMarker(Cursor& in, Entry* entry) {
  entry->kind = Entry::Kind::kMarker;
  const auto kind = static_cast<MarkerKind>(in.Fixed<uint8_t>());
  const size_t count = in.Fixed<uint16_t>();
  const bool boundary = kind == MarkerKind::kBoundaryBefore || kind == MarkerKind::kBoundaryAfter;
  const bool ends = boundary || kind == MarkerKind::kEndBefore || kind == MarkerKind::kEndAfter;
  const bool starts =
      boundary || kind == MarkerKind::kStartBefore || kind == MarkerKind::kStartAfter;
  if ((!ends && !starts) || ends != in_range_ || count > header_.clustering.size()) {
    problem_ = "unexpected range tombstone marker";
    return;
  }
  entry->after_prefix = kind >= MarkerKind::kBoundaryAfter;
  TakeClustering(in, count, entry);
  Cursor body = TakeBody(in);
  if (!in.ok() || !problem_.empty()) return;
  if (ends) TakeDeletion(body);
  if (starts) entry->deletion = TakeDeletion(body);
  if (!body.ok() || !body.rest().empty()) problem_ = "malformed range tombstone marker";
  in_range_ = starts;
}

void EntryDecoder::TakeRow(Cursor& in, uint8_t flags, Entry* entry) {
  const uint8_t more = (flags & kRowHasMoreFlags) != 0 ? in.Fixed<uint8_t>() : 0;
  const bool is_static = (more & kRowIsStatic) != 0;
  entry->kind = is_static ? Entry::Kind::kStaticRow : Entry::Kind::kRow;
  if (is_static && previous_ != Entry::Kind::kPartition) problem_ = "unexpected static row";
  if (!is_static) TakeClustering(in, header_.clustering.size(), entry);
  Cursor body = TakeBody(in);
  if (!in.ok() || !problem_.empty()) return;
  if ((flags & kRowHasTimestamp) != 0) entry->liveness.timestamp = TakeTimestamp(body);
  if ((flags & kRowHasTtl) != 0) {
    entry->liveness.ttl_seconds = TakeTtl(body);
    entry->liveness.expires_at = TakeLocalSeconds(body);
  }
  if ((flags & kRowHasDeletion) != 0) {
    ((more & kRowDeletionIsShadowable) != 0 ? entry->shadowable_deletion : entry->deletion) =
        TakeDeletion(body);
  }
  if ((more & kRowHasSecondDeletion) != 0) entry->shadowable_deletion = TakeDeletion(body);
  const auto statics = static_cast<uint32_t>(header_.static_columns);
  TakePresentColumns(body, (flags & kRowHasAllColumns) != 0, is_static ? 0 : statics,
                     is_static ? statics : static_cast<uint32_t>(header_.columns.size()) - statics);
  const bool has_complex_deletions = (flags & kRowHasComplexDeletions) != 0;
  if (!user_types_known_) {
    const bool multi_cell = TakeCells(body, UserTypes::kMultiCell, has_complex_deletions, entry);
    if (multi_cell != TakeCells(body, UserTypes::kFrozen, has_complex_deletions, entry))
      Assume(multi_cell ? UserTypes::kMultiCell : UserTypes::kFrozen);
  }
  if (!TakeCells(body, user_types_, has_complex_deletions, entry) && problem_.empty())
    problem_ = "malformed row";
}

// Each value has two bits in a mask: the low one if it is empty, the high one if it is null.
void EntryDecoder::TakeClustering(Cursor& in, size_t count, Entry* entry) {
  uint64_t mask = 0;
  for (size_t i = 0; i < count; ++i, mask >>= 2) {
    if (i % kClusteringsPerMask == 0) mask = in.Vint();
    if ((mask & 2) != 0) continue;
    if (entry->clustering.size() < i) problem_ = "a null inside a clustering key";
    entry->clustering.push_back((mask & 1) != 0 ? "" : TakeValueOf(in, header_.clustering[i]));
  }
}

Cursor EntryDecoder::TakeBody(Cursor& in) {
  const uint64_t size = in.Vint();
  if (size > kEntryBytesMax) problem_ = "a row of more than 256 MiB";
  Cursor body(in.Raw(problem_.empty() ? size : 0));
  body.Vint();  // the size of the previous entry
  return body;
}

// Few columns have a bitmap of the missing ones. Many have the number of missing ones, and then the
// indexes of those that are present or of those that are missing, whichever are fewer.
void EntryDecoder::TakePresentColumns(Cursor& in, bool all, uint32_t first, uint32_t count) {
  present_.clear();
  const uint64_t missing = all ? 0 : in.Vint();
  if (missing == 0 || count <= kColumnsInBitmapMax) {
    for (uint32_t i = 0; i < count; ++i)
      if (missing == 0 || (missing >> i & 1) == 0) present_.push_back(first + i);
    return;
  }
  if (missing > count) {
    problem_ = "malformed set of columns";
    return;
  }
  const bool lists_present = count - missing < count / 2;
  uint32_t next = 0;
  for (uint64_t left = lists_present ? count - missing : missing; left > 0; --left, ++next) {
    const uint64_t listed = in.Vint();
    if (listed < next || listed >= count) {
      problem_ = "malformed set of columns";
      return;
    }
    for (; next < listed; ++next)
      if (!lists_present) present_.push_back(first + next);
    if (lists_present) present_.push_back(first + next);
  }
  for (; next < count && !lists_present; ++next) present_.push_back(first + next);
}

// Returns whether the cells are well-formed and fill `in` exactly.
bool EntryDecoder::TakeCells(Cursor in, UserTypes user_types, bool has_complex_deletions,
                             Entry* entry) {
  entry->cells.clear();
  entry->complex_deletions.clear();
  for (const uint32_t position : present_) {
    const uint32_t index = cell_orders_[static_cast<size_t>(user_types)][position];
    if (!HasCellPaths(header_.columns[index], user_types)) {
      if (!TakeCell(in, index, /*has_path=*/false, entry)) return false;
      continue;
    }
    const data::Deletion deletion = has_complex_deletions ? TakeDeletion(in) : data::Deletion();
    if (!deletion.live()) entry->complex_deletions.push_back({index, deletion});
    for (uint64_t left = in.Vint(); left > 0; --left) {
      if (entry->cells.size() >= kRowCellsMax) problem_ = "a row of more than 4 million cells";
      if (!problem_.empty() || !TakeCell(in, index, /*has_path=*/true, entry)) return false;
    }
  }
  return in.ok() && in.rest().empty();
}

bool EntryDecoder::TakeCell(Cursor& in, uint32_t column, bool has_path, Entry* entry) const {
  const auto flags = in.Fixed<uint8_t>();
  const bool expires = (flags & kCellExpires) != 0;
  EntryCell& cell = entry->cells.emplace_back();
  cell.column = column;
  cell.tombstone = (flags & kCellIsDeleted) != 0;
  cell.timestamp =
      (flags & kCellUsesRowTimestamp) != 0 ? entry->liveness.timestamp : TakeTimestamp(in);
  if ((flags & kCellUsesRowTtl) != 0) {
    cell.ttl_seconds = entry->liveness.ttl_seconds;
    cell.local_seconds = entry->liveness.expires_at;
  } else {
    if (cell.tombstone || expires) cell.local_seconds = TakeLocalSeconds(in);
    if (expires) cell.ttl_seconds = TakeTtl(in);
  }
  if (has_path) cell.path = in.WithVintLength();
  if ((flags & kCellIsEmpty) == 0) cell.value = TakeValueOf(in, header_.columns[column]);
  const bool fits_user_type =
      !has_path || !IsUnfrozenUserType(header_.columns[column]) || cell.path->size() == 2;
  return in.ok() && flags <= kCellFlagsAll && cell.timestamp != data::kNoTimestamp &&
         cell.ttl_seconds >= 0 && fits_user_type;
}

data::Timestamp EntryDecoder::TakeTimestamp(Cursor& in) const {
  return static_cast<int64_t>(header_.base_timestamp + in.Vint());
}

// Cassandra computes it in 32 bits, which version oa takes as unsigned to reach beyond 2038.
int64_t EntryDecoder::TakeLocalSeconds(Cursor& in) const {
  return static_cast<uint32_t>(header_.base_local_seconds + in.Vint());
}

int32_t EntryDecoder::TakeTtl(Cursor& in) const {
  return static_cast<int32_t>(header_.base_ttl_seconds + in.Vint());
}

data::Deletion EntryDecoder::TakeDeletion(Cursor& in) const {
  return CanonicalDeletion({TakeTimestamp(in), TakeLocalSeconds(in)});
}

}  // namespace tholos::migrate
