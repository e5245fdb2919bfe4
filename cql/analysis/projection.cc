#include "cql/analysis/projection.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <utility>

#include "absl/container/fixed_array.h"
#include "cql/rows.h"

namespace tholos::cql {
namespace {

// Gathers small values, because one append to a string costs more than copying them.
class ValueBuffer {
 public:
  explicit ValueBuffer(std::string* out) : out_(out) {}

  [[gnu::always_inline]] void Add(std::string_view value) {
    if (sizeof(uint32_t) + value.size() > kBytes - used_) [[unlikely]] {
      Flush();
      return AppendValue(value, out_);
    }
    AddLength(static_cast<uint32_t>(value.size()));
    char* const to = bytes_.data() + used_;
    used_ += value.size();
    // Numbers and UUIDs are copied without a call.
    switch (value.size()) {
      case 1:
        return Copy<1>(value, to);
      case 4:
        return Copy<4>(value, to);
      case 8:
        return Copy<8>(value, to);
      case 16:
        return Copy<16>(value, to);
      default:
        std::copy_n(value.begin(), value.size(), to);
    }
  }
  void AddNull() {
    if (sizeof(uint32_t) > kBytes - used_) Flush();
    AddLength(~uint32_t{0});
  }
  void Flush() { out_->append(bytes_.data(), std::exchange(used_, 0)); }

 private:
  static constexpr size_t kBytes = 1024;

  template <size_t kSize>
  static void Copy(std::string_view value, char* to) {
    std::memcpy(to, value.begin(), kSize);
  }
  void AddLength(uint32_t length) {
    const uint32_t big_endian = __builtin_bswap32(length);
    std::memcpy(bytes_.data() + used_, &big_endian, sizeof(big_endian));
    used_ += sizeof(big_endian);
  }

  std::string* const out_;
  size_t used_ = 0;
  std::array<char, kBytes> bytes_;
};

}  // namespace

std::optional<Projection> Projection::Of(std::vector<ColumnRef> columns) {
  if (columns.empty() || std::ranges::any_of(columns, &ColumnRef::counter)) return std::nullopt;
  // Only Selection limits the size of a row.
  std::vector<const data::ColumnSchema*> distinct;
  distinct.reserve(columns.size());
  for (const ColumnRef& column : columns) distinct.push_back(column.column);
  std::ranges::sort(distinct);
  if (std::ranges::adjacent_find(distinct) != distinct.end()) return std::nullopt;
  Projection projection;
  std::vector<data::ColumnId>& regular = projection.regular_;
  for (const ColumnRef& column : columns)
    if (column.kind == data::ColumnKind::kRegular) regular.push_back(column.index);
  std::ranges::sort(regular);
  for (const ColumnRef& column : columns)
    projection.ranks_.push_back(
        static_cast<uint32_t>(std::ranges::lower_bound(regular, column.index) - regular.begin()));
  projection.columns_ = std::move(columns);
  return projection;
}

void Projection::AppendRow(const RowView& view, RowsResult* out) const {
  // The first cell that is not before each regular column.
  absl::FixedArray<const data::LiveCell*, 32> firsts(regular_.size());
  const data::LiveCell* const end = view.cells.data() + view.cells.size();
  const data::LiveCell* next = view.cells.data();
  for (auto* first = firsts.data(); const data::ColumnId id : regular_) {
    while (next != end && next->column < id) ++next;
    *first++ = next;
  }
  ValueBuffer values(&out->rows);
  std::string scratch;
  for (const uint32_t* ranks = ranks_.data(); const ColumnRef& column : columns_) {
    const uint32_t rank = *ranks++;
    if (column.kind != data::ColumnKind::kRegular) {
      const std::optional<std::string_view> value = column.ValueIn(view, &scratch);
      value.has_value() ? values.Add(*value) : values.AddNull();
      continue;
    }
    const data::LiveCell* const first = firsts[rank];
    const auto is_other = [&column](const data::LiveCell& cell) {
      return cell.column != column.index;
    };
    if (first == end || is_other(*first) || (!column.multi_cell && !first->path.empty())) {
      values.AddNull();
    } else if (column.multi_cell) {
      values.Add(AssembleCells(column.column->type, {first, std::find_if(first, end, is_other)}));
    } else {
      values.Add(first->value);
    }
  }
  values.Flush();
  ++out->row_count;
}

}  // namespace tholos::cql
