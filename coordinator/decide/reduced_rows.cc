#include "coordinator/decide/reduced_rows.h"

#include <algorithm>

#include "data/encoded_row.h"

namespace tholos::coordinator {

bool ShowsWhichRowsLive(const data::ReadCommand& read,
                        std::span<const data::Partition* const> answers,
                        const data::Partition& merged, int64_t at_seconds) {
  if (!read.columns.has_value()) return true;
  const data::NeededCells needed{*read.columns, read.elements};
  // Only if they all return a witness has none of them a tombstone over it.
  const bool agree = std::ranges::all_of(answers, [&answers](const data::Partition* answer) {
    return answer == answers[0] ||
           (answer != nullptr && answers[0] != nullptr && *answer == *answers[0]);
  });
  const auto is_certainly_live = [&](const data::Row& row) {
    return row.liveness.LiveAt(at_seconds) ||
           std::ranges::any_of(row.cells, [&](const data::Cell& cell) {
             return cell.LiveAt(at_seconds) && (agree || needed.Has(cell.column, cell.path));
           });
  };
  // A row that was not live on its replica has come whole.
  const auto is_shown = [&](const data::Row& row) {
    if (!row.LiveAt(read.now_seconds)) return true;
    const auto found =
        std::ranges::lower_bound(merged.rows, row.clustering, {}, &data::Row::clustering);
    return found != merged.rows.end() && found->clustering == row.clustering &&
           is_certainly_live(*found);
  };
  return std::ranges::all_of(answers, [&](const data::Partition* answer) {
    if (answer == nullptr) return true;
    if (answer->static_row.has_value() && answer->static_row->LiveAt(read.now_seconds) &&
        !(merged.static_row.has_value() && is_certainly_live(*merged.static_row)))
      return false;
    return std::ranges::all_of(answer->rows, is_shown);
  });
}

}  // namespace tholos::coordinator
