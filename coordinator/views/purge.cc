// The part of a purge that removes stale entries, whose keys are the old values.
#include <algorithm>

#include "base/status_macros.h"
#include "coordinator/requests.h"
#include "coordinator/views/read_view.h"
#include "coordinator/views/upkeep.h"

namespace tholos::coordinator {
namespace {

bool HasWitnessBefore(const data::Row& entry, data::Timestamp before, int64_t now_seconds) {
  return std::ranges::any_of(entry.cells, [&](const data::Cell& witness) {
    return witness.LiveAt(now_seconds) && witness.timestamp <= before;
  });
}

}  // namespace

base::Task<absl::StatusOr<uint64_t>> ViewUpkeep::RemoveStaleEntries(data::ViewPtr view,
                                                                    data::Timestamp before,
                                                                    Pause pause) {
  const Crew crew = CrewOf(*view);
  if (!crew.has_self()) co_return 0;
  if (!crew.is_whole) co_return absl::UnavailableError("a node is down");
  data::ReadCommand command{.table = view->entries->id,
                            .range = sstable::RangeOf(sstable::PartOfTokens(crew.rank, crew.size)),
                            .row_limit = kPageRowsMax};
  PointerBatch stale;
  const TakePage take = std::bind_front(&ViewUpkeep::SelectStale, this, view, &stale);
  uint64_t left = 0;
  for (bool more = true; more;) {
    THOLOS_CO_ASSIGN_OR_RETURN(more, co_await Step(&command, crew.all(), take));
    if (!co_await pause(absl::ZeroDuration())) co_return Stopping();
    if (stale.bytes < (more ? PointerBatch::kBytesMax : 1)) continue;
    const std::vector<ViewPointer> pointers = std::exchange(stale, {}).pointers;
    PointerBatch orphans;
    THOLOS_CO_RETURN_IF_ERROR(co_await deps_.cleaner.Clean(view, pointers, &orphans));
    if (orphans.bytes > 0) {
      if (!co_await pause(2 * deps_.shard.options.request_time_max)) co_return Stopping();
      THOLOS_CO_RETURN_IF_ERROR(
          co_await deps_.cleaner.Clean(view, std::move(orphans.pointers), nullptr));
    }
    // This read also brings the tombstones to all replicas.
    const int64_t now = deps_.cleaner.NowSeconds();
    const auto read_entry = [&](const ViewPointer& pointer) {
      return data::ReadCommand{
          .table = view->entries->id,
          .key = pointer.entry_key,
          .slices = {{pointer.entry.clustering, data::Behind(pointer.entry.clustering)}},
          .now_seconds = now};
    };
    const auto count = [&](const ViewPointer&, const data::Row* entry) {
      left += entry != nullptr && HasWitnessBefore(*entry, before, now) ? 1 : 0;
    };
    THOLOS_CO_RETURN_IF_ERROR(co_await ReadForEach(pointers, read_entry, count));
  }
  co_return left;
}

base::Task<absl::Status> ViewUpkeep::SelectStale(data::ViewPtr view, PointerBatch* stale,
                                                 std::vector<data::Partition> entries) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<ViewPointer> pointers,
                             PointersOf(*view, std::move(entries)));
  const int64_t now = deps_.cleaner.NowSeconds();
  const auto read_row = [&](const ViewPointer& pointer) { return pointer.ReadOfRow(*view, now); };
  const auto select = [&](const ViewPointer& pointer, const data::Row* row) {
    if (row == nullptr || !pointer.Matches(*view, *row, now)) stale->Add(pointer);
  };
  co_return co_await ReadForEach(pointers, read_row, select);
}

base::Task<absl::Status> ViewUpkeep::ReadForEach(
    std::span<const ViewPointer> pointers,
    std::function<data::ReadCommand(const ViewPointer&)> read,
    std::function<void(const ViewPointer&, const data::Row*)> take) {
  while (!pointers.empty()) {
    std::vector<KeyRead> reads(std::min(pointers.size(), Coordinator::kReadsAtOnceMax));
    for (size_t i = 0; i < reads.size(); ++i) reads[i].command = read(pointers[i]);
    RequestOptions options = At(ConsistencyLevel::kAll);
    options.background = false;  // Background reads are not batched.
    for (const auto& page : co_await ReadSingleRows(deps_.coordinator, std::move(reads), options)) {
      if (!page.ok()) co_return page.status();
      const bool has_row = !page->partitions.empty() && !page->partitions[0].rows.empty();
      take(pointers.front(), has_row ? page->partitions[0].rows.data() : nullptr);
      pointers = pointers.subspan(1);
    }
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::coordinator
