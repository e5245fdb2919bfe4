// The periodic work on complete views.
#include <algorithm>

#include "base/status_macros.h"
#include "coordinator/requests.h"
#include "coordinator/views/read_view.h"
#include "coordinator/views/upkeep.h"

namespace tholos::coordinator {
namespace {

constexpr int kRestPerWork = 19;  // A sweep scans for a twentieth of the time.
constexpr absl::Duration kRestMax = absl::Minutes(1);

constexpr int kPageAttempts = 3;

bool IsComplete(const data::View& view) { return view.build.complete; }

bool HasWitnessesOf(const data::Row& wanted, const ReadPage& found) {
  return !found.partitions.empty() &&
         std::ranges::all_of(wanted.cells, [&found](const data::Cell& witness) {
           return std::ranges::any_of(
               found.partitions[0].rows.at(0).cells,
               [&witness](const data::Cell& each) { return Outlasts(each, witness); });
         });
}

}  // namespace

base::Task<absl::Status> ViewUpkeep::RunSweeps() {
  absl::Status all;
  for (const data::ViewPtr& view : Views(IsComplete)) {
    absl::Status status = co_await ScanGently(
        view, view->entries->id, std::bind_front(&ViewUpkeep::SelectCandidates, this, view));
    status.Update(co_await CleanBatches(view, 1));
    status.Update(co_await ScanGently(view, view->table->id,
                                      std::bind_front(&ViewUpkeep::RestoreMissing, this, view)));
    // The doctor reports the node that is down.
    if (!absl::IsUnavailable(status) || CrewOf(*view).is_whole) all.Update(About(*view, status));
  }
  co_return all;
}

ConsistencyLevel ViewUpkeep::SweepLevel(const data::View& view) const {
  const Crew crew = CrewOf(view);
  return crew.is_whole ? crew.all() : crew.quorum();
}

// It begins at a random token, so that neither restarts nor a page that always fails keep it from any row.
base::Task<absl::Status> ViewUpkeep::ScanGently(data::ViewPtr view, data::TableId table,
                                                TakePage take) {
  const Crew crew = CrewOf(*view);
  if (!crew.has_self()) co_return absl::OkStatus();
  const sstable::TokenInterval own = sstable::PartOfTokens(crew.rank, crew.size);
  const auto first = static_cast<uint64_t>(own.first);
  const auto middle = static_cast<data::Token>(
      first + 1 + deps_.random.Below(static_cast<uint64_t>(own.last) - first - 1));
  absl::Status status;
  for (const sstable::TokenInterval& tokens :
       replica::TokenSet{{middle + 1, own.last}, {own.first, middle}}) {
    data::ReadCommand command{
        .table = table, .range = sstable::RangeOf(tokens), .row_limit = kPageRowsMax};
    absl::StatusOr<bool> more = true;
    for (int failures = 0; more.value_or(failures < kPageAttempts);
         failures = more.ok() ? 0 : failures + 1) {
      if (deps_.shard.cluster.state.Get()->schema().PeekTable(table) == nullptr)
        co_return absl::OkStatus();
      const base::MonotonicTime began = deps_.shard.clock.Now();
      more = co_await Step(&command, SweepLevel(*view), take);
      if (!co_await jobs_.Sleep(
              std::min(kRestMax, kRestPerWork * (deps_.shard.clock.Now() - began))))
        co_return Stopping();
      status.Update(co_await CleanBatches(view, PointerBatch::kBytesMax));
    }
    status.Update(more.status());
  }
  co_return status;
}

base::Task<absl::Status> ViewUpkeep::SelectCandidates(data::ViewPtr view,
                                                      std::vector<data::Partition> entries) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto pointers, PointersOf(*view, std::move(entries)));
  co_await deps_.cleaner.Select(std::move(view), std::move(pointers), &candidates_);
  co_return absl::OkStatus();
}

base::Task<absl::Status> ViewUpkeep::CleanBatches(data::ViewPtr view, size_t bytes_min) {
  if (jobs_.stopping()) co_return Stopping();
  absl::Status status;
  if (candidates_.bytes >= bytes_min)
    status =
        (co_await deps_.cleaner.Clean(view, std::exchange(candidates_, {}).pointers, &orphans_))
            .status();
  if (orphans_.bytes < bytes_min) co_return status;
  // By a wrong clock, an entry whose row is still on its way looks like an orphan.
  if (!co_await jobs_.Sleep(2 * deps_.shard.options.request_time_max)) co_return Stopping();
  status.Update(
      (co_await deps_.cleaner.Clean(view, std::exchange(orphans_, {}).pointers, nullptr)).status());
  co_return status;
}

// An entry is lost if, for example, it was written at ONE and that replica has lost its disk.
base::Task<absl::Status> ViewUpkeep::RestoreMissing(data::ViewPtr view,
                                                    std::vector<data::Partition> rows) {
  std::vector<data::Mutation> entries;
  const absl::Status made = AddFoundEntries(*view, rows, EntryTime::Source::kLoadOrSweep, &entries);
  const int64_t now_seconds = deps_.cleaner.NowSeconds();
  std::erase_if(entries, [now_seconds](data::Mutation& entry) {
    std::erase_if(entry.update.rows[0].cells, [now_seconds](const data::Cell& witness) {
      return !witness.LiveAt(now_seconds);
    });
    return entry.update.rows[0].cells.empty();
  });
  std::vector<data::Mutation> missing;
  for (size_t next = 0; next < entries.size();) {
    std::vector<KeyRead> reads;
    for (size_t i = next; i < entries.size() && reads.size() < Coordinator::kReadsAtOnceMax; ++i) {
      const std::string& clustering = entries[i].update.rows[0].clustering;
      reads.push_back({{.table = entries[i].table,
                        .key = entries[i].update.key,
                        .slices = {{clustering, data::Behind(clustering)}},
                        .now_seconds = now_seconds}});
    }
    RequestOptions options = At(SweepLevel(*view));
    options.background = false;  // Background reads are not batched.
    const ReadPages pages = co_await ReadSingleRows(deps_.coordinator, std::move(reads), options);
    for (const absl::StatusOr<ReadPage>& found : pages) {
      if (!found.ok()) co_return found.status();
      data::Mutation& entry = entries[next++];
      if (!HasWitnessesOf(entry.update.rows[0], *found)) missing.push_back(std::move(entry));
    }
  }
  deps_.shard.metrics.entries_restored.Add(missing.size());
  THOLOS_CO_RETURN_IF_ERROR(
      co_await deps_.writer.WriteEntries(std::move(missing), At(SweepLevel(*view))));
  co_return made;
}

}  // namespace tholos::coordinator
