// The periodic work on complete views.
#include <algorithm>

#include "base/status_macros.h"
#include "coordinator/requests.h"
#include "coordinator/views/read_view.h"
#include "coordinator/views/upkeep.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kSweepInterval = absl::Minutes(10);
constexpr int kRestPerWork = 19;  // A sweep works for a twentieth of the time.
constexpr absl::Duration kRestMax = absl::Minutes(1);

constexpr int kPageAttempts = 3;
constexpr size_t kOrphanBytesMax = 8 << 20;

bool HasWitnessesOf(const data::Row& wanted, const ReadPage& found) {
  return !found.partitions.empty() &&
         std::ranges::all_of(wanted.cells, [&found](const data::Cell& witness) {
           return std::ranges::any_of(
               found.partitions[0].rows.at(0).cells,
               [&witness](const data::Cell& each) { return Outlasts(each, witness); });
         });
}

}  // namespace

base::Task<void> ViewUpkeep::RunSweeps() {
  while (co_await AwaitViews(/*complete=*/true, kSweepInterval)) {
    for (const data::ViewPtr& view : Views(/*complete=*/true)) {
      absl::Status status = co_await ScanGently(
          view->entries->id, std::bind_front(&ViewUpkeep::CleanPage, this, view));
      status.Update(co_await CleanOrphans(view));
      status.Update(co_await ScanGently(view->table->id,
                                        std::bind_front(&ViewUpkeep::RestoreMissing, this, view)));
      Report(*view, "sweep", status);
    }
  }
}

// It begins at a random token, so that neither restarts nor a page that always fails keep it from any row.
base::Task<absl::Status> ViewUpkeep::ScanGently(data::TableId table, TakePage take) {
  const auto [rank, nodes] = Rank();
  if (rank == nodes) co_return absl::OkStatus();
  const sstable::TokenInterval own = sstable::PartOfTokens(rank, nodes);
  const auto first = static_cast<uint64_t>(own.first);
  const auto middle = static_cast<data::Token>(
      first + 1 + deps_.random.Below(static_cast<uint64_t>(own.last) - first - 1));
  absl::Status status;
  for (const sstable::TokenInterval& tokens :
       replica::TokenSet{{middle + 1, own.last}, {own.first, middle}}) {
    data::ReadCommand command{.table = table, .range = sstable::RangeOf(tokens)};
    absl::StatusOr<bool> more = true;
    for (int failures = 0; more.value_or(failures < kPageAttempts);
         failures = more.ok() ? 0 : failures + 1) {
      if (deps_.shard.cluster.state.Get()->schema().PeekTable(table) == nullptr)
        co_return absl::OkStatus();
      const base::MonotonicTime began = deps_.shard.clock.Now();
      more = co_await Step(&command, take);
      if (!co_await Sleep(std::min(kRestMax, kRestPerWork * (deps_.shard.clock.Now() - began))))
        co_return Stopping();
    }
    status.Update(more.status());
  }
  co_return status;
}

base::Task<absl::Status> ViewUpkeep::CleanPage(data::ViewPtr view,
                                               std::vector<data::Partition> entries) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto pointers, PointersOf(*view, std::move(entries)));
  THOLOS_CO_ASSIGN_OR_RETURN(
      auto orphans,
      co_await deps_.cleaner.Clean(view, std::move(pointers), EntryCleaner::Evidence::kReadAtAll));
  for (ViewPointer& orphan : orphans) {
    orphan_bytes_ += 2 * (orphan.entry_key.key.size() + data::ApproximateBytes(orphan.entry));
    orphans_.push_back(std::move(orphan));
  }
  if (orphan_bytes_ < kOrphanBytesMax) co_return absl::OkStatus();
  co_return co_await CleanOrphans(std::move(view));
}

// By a wrong clock, an entry whose row is still on its way looks like an orphan.
base::Task<absl::Status> ViewUpkeep::CleanOrphans(data::ViewPtr view) {
  if (orphans_.empty()) co_return absl::OkStatus();
  if (!co_await Sleep(2 * deps_.shard.options.request_time_max)) co_return Stopping();
  orphan_bytes_ = 0;
  co_return (co_await deps_.cleaner.Clean(std::move(view), std::exchange(orphans_, {}),
                                          EntryCleaner::Evidence::kOutwaited))
      .status();
}

// An entry is lost if, for example, it was written at ONE and that replica has lost its disk.
base::Task<absl::Status> ViewUpkeep::RestoreMissing(data::ViewPtr view,
                                                    std::vector<data::Partition> rows) {
  std::vector<data::Mutation> entries;
  const absl::Status made = AddFoundEntries(*view, rows, &entries);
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
    RequestOptions options = AtAll();
    options.background = false;  // Background reads are not batched.
    const ReadPages pages = co_await ReadSingleRows(deps_.coordinator, std::move(reads), options);
    for (const absl::StatusOr<ReadPage>& found : pages) {
      if (!found.ok()) co_return found.status();
      data::Mutation& entry = entries[next++];
      if (!HasWitnessesOf(entry.update.rows[0], *found)) missing.push_back(std::move(entry));
    }
  }
  deps_.shard.metrics.entries_restored.Add(missing.size());
  THOLOS_CO_RETURN_IF_ERROR(co_await deps_.writer.WriteEntries(std::move(missing), AtAll()));
  co_return made;
}

}  // namespace tholos::coordinator
