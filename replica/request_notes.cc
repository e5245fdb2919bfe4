#include "replica/request_notes.h"
#include "data/schema/tombstone_gc.h"

#include <algorithm>

namespace tholos::replica {
namespace {

// The ballot is the proposer's clock, or is later.
int64_t EndOfNote(const data::Cell& note) {
  return note.timestamp / 1'000'000 + absl::ToInt64Seconds(kRequestNoteLife);
}

}  // namespace

data::Mutation MakeRequestNotes(const ring::ClusterState& state, const DecisionPlace& place,
                                const std::vector<base::Uuid>& requests, data::Timestamp ballot,
                                int64_t now_seconds) {
  data::Mutation notes = MakeApplied(place, requests, ballot, now_seconds);
  const auto table = state.schema().FindTable(place.decisions);
  if (table == nullptr || state.transition().format_level < ring::kGenerationsLevel) return notes;
  for (data::Row& row : notes.update.rows) {
    for (data::Cell& cell : row.cells) {
      const int64_t dated = std::max<int64_t>(0, EndOfNote(cell) - data::GraceSeconds(*table));
      cell = data::Cell::Tombstone(cell.column, ballot, dated);
    }
  }
  return notes;
}

base::Uuid DiscardedRequest(const base::Uuid& request) {
  constexpr std::string_view kMask = "tholos:discarded";
  base::Uuid id = request;
  for (size_t i = 0; i < id.bytes.size(); ++i) id.bytes[i] ^= static_cast<uint8_t>(kMask[i]);
  return id;
}

bool IsRequestRemembered(const data::Row& row, int64_t now_seconds) {
  return std::ranges::any_of(row.cells, [now_seconds](const data::Cell& cell) {
    return cell.expiring() ? cell.LiveAt(now_seconds) : now_seconds < EndOfNote(cell);
  });
}

}  // namespace tholos::replica
