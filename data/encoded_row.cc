#include "data/encoded_row.h"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <optional>

#include "absl/container/inlined_vector.h"

namespace tholos::data {
namespace {

// Writes into memory that is known to be large enough.
class BodyWriter {
 public:
  explicit BodyWriter(char* to) : to_(to) {}
  char* position() const { return to_; }

  void Varint(uint64_t value) {
    for (; value >= 0x80; value >>= 7) *to_++ = static_cast<char>(value | 0x80);
    *to_++ = static_cast<char>(value);
  }
  void SignedVarint(int64_t value) {
    Varint(static_cast<uint64_t>(value) << 1 ^ static_cast<uint64_t>(value >> 63));
  }
  void Raw(std::string_view bytes) { to_ = std::copy_n(bytes.begin(), bytes.size(), to_); }
  void Bytes(std::string_view bytes) {
    Varint(bytes.size());
    Raw(bytes);
  }

 private:
  char* to_;
};

constexpr size_t kCellHeaderBytes = 4;

// It is the same whether or not a compaction has already removed an expired value.
size_t StoredBytesOf(const auto& cell, int64_t now_seconds) {
  return kCellHeaderBytes + cell.path.size() + (cell.LiveAt(now_seconds) ? cell.value.size() : 0);
}

struct KeptDeletion {
  uint64_t column;
  std::string_view deletion;
};
using KeptDeletions = absl::InlinedVector<KeptDeletion, 4>;
using KeptCells = absl::InlinedVector<EncodedCell, 16>;

KeptDeletions ComplexDeletionsIn(std::span<const ColumnId> columns, const RowWalk& walk) {
  KeptDeletions kept;
  BodyReader in(walk.complex_deletions());
  for (uint64_t i = 0, next_id = 0; i < walk.complex_deletion_count(); ++i) {
    const uint64_t column = next_id + in.Varint();
    const char* const begin = in.position();
    in.Varint();
    in.Varint();
    if (std::ranges::binary_search(columns, static_cast<ColumnId>(column)))
      kept.push_back({column, {begin, in.position()}});
    next_id = column + 1;
  }
  return kept;
}

void WriteKeptCells(const KeptCells& cells, Timestamp base, bool has_paths, BodyWriter* out) {
  out->Varint(cells.size());
  uint64_t previous = ~uint64_t{0};
  for (const EncodedCell& cell : cells) {
    uint64_t flags = cell.flags & ~kOwnTimestamp;
    if (cell.timestamp != base) flags |= kOwnTimestamp;
    if (!cell.path.empty()) flags |= kPath;
    const uint64_t difference = cell.column - previous;
    out->Varint((has_paths ? difference << kPathCellFlagBits : (difference - 1) << kCellFlagBits) |
                flags);
    if (!cell.path.empty()) out->Bytes(cell.path);
    if (cell.timestamp != base)
      out->SignedVarint(static_cast<int64_t>(static_cast<uint64_t>(cell.timestamp) -
                                             static_cast<uint64_t>(base)));
    out->Raw(cell.expiry);
    if (!cell.tombstone()) out->Bytes(cell.value);
    previous = cell.column;
  }
}

// The bytes are those of EncodeRowBody. They have to be, because replicas compare digests of them.
void WriteKeptRow(const RowWalk& walk, const KeptDeletions& deletions, const KeptCells& cells,
                  std::string* body) {
  // These cover the varints.
  constexpr size_t kRowOverheadMax = 32;
  constexpr size_t kPartOverheadMax = 32;
  size_t bytes = kRowOverheadMax + walk.times().size() + walk.complex_deletions().size() +
                 kPartOverheadMax * (deletions.size() + cells.size());
  bool has_paths = false;
  for (const EncodedCell& cell : cells) {
    bytes += cell.path.size() + cell.expiry.size() + cell.value.size();
    has_paths |= !cell.path.empty();
  }
  body->resize(bytes);
  BodyWriter out(body->data());
  out.Varint((walk.flags() & (kLiveness | kLivenessExpires | kRowDeletion)) |
             (cells.empty() ? 0 : kCells) | (deletions.empty() ? 0 : kComplexDeletions) |
             (has_paths ? kPaths : 0));
  const Timestamp base = (walk.flags() & kLiveness) != 0 ? walk.base() : cells.front().timestamp;
  out.SignedVarint(base);
  out.Raw(walk.times());
  if (!deletions.empty()) out.Varint(deletions.size());
  for (uint64_t next_id = 0; const KeptDeletion& each : deletions) {
    out.Varint(each.column - next_id);
    out.Raw(each.deletion);
    next_id = each.column + 1;
  }
  if (!cells.empty()) WriteKeptCells(cells, base, has_paths, &out);
  body->resize(static_cast<size_t>(out.position() - body->data()));
}

// The first slice that does not end before this element. It may be of a later column.
auto FirstSliceFrom(std::span<const ElementSlice> elements, ColumnId column,
                    std::string_view path) {
  return std::ranges::partition_point(elements, [&](const ElementSlice& slice) {
    return slice.column != column ? slice.column < column
                                  : !slice.paths.upper.empty() && slice.paths.upper <= path;
  });
}

// REQUIRES: the column is needed.
bool IsNeededElement(std::span<const ElementSlice> elements, ColumnId column,
                     std::string_view path) {
  const auto slice = FirstSliceFrom(elements, column, path);
  if (slice != elements.end() && slice->column == column) return slice->paths.lower <= path;
  return slice == elements.begin() || std::prev(slice)->column != column;
}

// `cell` is an element that is not needed.
[[gnu::always_inline]] inline RowWalk::Skipped SkipToNeededElement(
    std::span<const ElementSlice> elements, const EncodedCell& cell, RowWalk* walk) {
  const auto slice = FirstSliceFrom(elements, cell.column, cell.path);
  if (slice == elements.end() || slice->column != cell.column) return walk->SkipElements();
  return walk->SkipElements([lower = std::string_view(slice->paths.lower)](std::string_view path) {
    return base::IsShortBefore(path, lower);
  });
}

}  // namespace

bool NeededCells::Has(ColumnId column, std::string_view path) const {
  return std::ranges::binary_search(columns, column) && IsNeededElement(elements, column, path);
}

RowFacts InspectRow(std::string_view bytes, int64_t now_seconds) {
  RowWalk walk(bytes);
  RowFacts facts{
      .counted_bytes = sizeof(Row) + (sizeof(ComplexDeletion) * walk.complex_deletion_count()),
      .deletions = static_cast<uint32_t>(walk.complex_deletion_count()) +
                   ((walk.flags() & kRowDeletion) != 0 ? 1 : 0),
      .newest = std::max(walk.base(), walk.newest_deletion()),
      .live = walk.HasLivenessAt(now_seconds)};
  for (EncodedCell cell; walk.Next(&cell);) {
    facts.counted_bytes += sizeof(Cell) + cell.path.size() + cell.value.size();
    facts.newest = std::max(facts.newest, cell.timestamp);
    if (cell.LiveAt(now_seconds)) {
      facts.live = true;
    } else {
      ++facts.dead_cells;
      facts.has_expired_value |= !cell.tombstone();
    }
  }
  if (walk.ok()) facts.body_bytes = static_cast<size_t>(walk.position() - bytes.begin());
  return facts;
}

size_t KeepColumns(const NeededCells& needed, int64_t now_seconds, Row* row) {
  if (!row->LiveAt(now_seconds)) return 0;
  const auto is_other = [&needed](const Cell& cell) { return !needed.Has(cell.column, cell.path); };
  const auto is_live = [now_seconds](const Cell& cell) { return cell.LiveAt(now_seconds); };
  const bool needs_witness =
      !row->liveness.LiveAt(now_seconds) && std::ranges::all_of(row->cells, [&](const Cell& cell) {
        return is_other(cell) || !is_live(cell);
      });
  const Cell* witness = needs_witness ? &*std::ranges::find_if(row->cells, is_live) : nullptr;
  auto kept = row->cells.begin();
  size_t left_out = 0;
  for (Cell& cell : row->cells) {
    if (is_other(cell)) left_out += StoredBytesOf(cell, now_seconds);
    if (&cell == witness) {
      cell.value = std::string();
    } else if (is_other(cell)) {
      continue;
    }
    if (&*kept != &cell) *kept = std::move(cell);
    ++kept;
  }
  row->cells.erase(kept, row->cells.end());
  std::erase_if(row->complex_deletions, [&needed](const ComplexDeletion& deletion) {
    return !std::ranges::binary_search(needed.columns, deletion.column);
  });
  return left_out;
}

std::optional<size_t> KeepColumns(const NeededCells& needed, int64_t now_seconds,
                                  std::string_view body, std::string* out) {
  const auto& [columns, elements] = needed;
  RowWalk walk(body);
  KeptCells cells;
  std::optional<size_t> witness;
  bool live_without_witness = walk.HasLivenessAt(now_seconds);
  size_t left_out = 0;
  auto column = columns.begin();
  for (EncodedCell cell; walk.Next(&cell);) {
    while (column != columns.end() && *column < cell.column) ++column;
    if (column != columns.end() && *column == cell.column &&
        (elements.empty() || IsNeededElement(elements, cell.column, cell.path))) {
      live_without_witness |= cell.LiveAt(now_seconds);
      cells.push_back(cell);
      continue;
    }
    left_out += StoredBytesOf(cell, now_seconds);
    if (!live_without_witness && !witness.has_value()) {
      if (!cell.LiveAt(now_seconds)) continue;
      witness = cells.size();
      cell.value = {};
      cells.push_back(cell);
    }
    if (cell.path.empty()) continue;
    const RowWalk::Skipped rest = SkipToNeededElement(elements, cell, &walk);
    left_out += (kCellHeaderBytes * rest.cells) + rest.path_bytes +
                (now_seconds < walk.expires_at() ? rest.value_bytes : 0);
  }
  if (!walk.ok() || walk.position() != body.end()) return std::nullopt;
  if (!live_without_witness && !witness.has_value()) return std::nullopt;
  if (live_without_witness && witness.has_value()) cells.erase(cells.begin() + *witness);
  const KeptDeletions deletions = ComplexDeletionsIn(columns, walk);
  if (left_out == 0 && deletions.size() == walk.complex_deletion_count()) return std::nullopt;
  WriteKeptRow(walk, deletions, cells, out);
  return left_out;
}

}  // namespace tholos::data
