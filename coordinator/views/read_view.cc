#include "coordinator/views/read_view.h"

#include <algorithm>

#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/requests.h"
#include "coordinator/views/upkeep.h"

namespace tholos::coordinator {
namespace {

constexpr uint32_t kEntriesAtOnceMax = 1024;
// An application that creates a view of a small table can read it at once.
constexpr absl::Duration kSmallBuildWait = absl::Seconds(3);

class ViewRead {
 public:
  ViewRead(ShardContext& shard, Coordinator& coordinator, EntryCleaner& cleaner,
           data::ReadCommand command, RequestOptions options)
      : shard_(shard),
        coordinator_(coordinator),
        cleaner_(cleaner),
        command_(std::move(command)),
        options_(std::move(options)) {}

  base::Task<absl::StatusOr<ReadPage>> Run() {
    const base::MonotonicTime start = shard_.clock.Now();
    const base::MonotonicTime half = start + (options_.deadline - start) / 2;
    THOLOS_CO_RETURN_IF_ERROR(co_await FindCompleteView(std::min(half, start + kSmallBuildWait)));
    data::ReadCommand of_entries = command_;
    of_entries.table = view_->entries->id;
    of_entries.columns.reset();
    of_entries.per_partition_limit = data::ReadCommand().per_partition_limit;
    of_entries.row_limit =
        std::min({command_.row_limit, kEntriesAtOnceMax,
                  command_.key.has_value() ? command_.per_partition_limit : kEntriesAtOnceMax});
    do {
      THOLOS_CO_ASSIGN_OR_RETURN(ReadPage entries,
                                 co_await coordinator_.Read(of_entries, options_));
      if (entries.needed != 0) co_return ReadPage{.needed = entries.needed};
      CutAtKeyBytes(&entries.partitions, &entries.next);
      THOLOS_CO_ASSIGN_OR_RETURN(pointers_, PointersOf(*view_, std::move(entries.partitions)));
      page_.next = of_entries.after = std::move(entries.next);
      // To wait for memory for the rows while holding some could deadlock.
      entries.room = nullptr;
      THOLOS_CO_RETURN_IF_ERROR(co_await FetchRows());
      shard_.metrics.stale_entries_read.Add(stale_.size());
      cleaner_.Offer(view_, std::exchange(stale_, {}));
      if (page_.needed != 0) co_return ReadPage{.needed = page_.needed};
      of_entries.row_limit = std::min(4 * of_entries.row_limit, kEntriesAtOnceMax);
    } while (rows_ == 0 && page_.next.has_value() && shard_.clock.Now() < half);
    if (page_.answer_bytes > kSmallRead)
      page_.room = std::make_shared<const ReadMemory::Room>(
          shard_.reads.memory.Take(ReadMemory::ChargeOf(page_.answer_bytes)));
    co_return std::move(page_);
  }

 private:
  base::Task<absl::Status> FindCompleteView(base::Deadline patience) {
    while ((view_ = shard_.cluster.state.Get()->schema().FindView(command_.table)) != nullptr) {
      if (view_->build.complete || shard_.options.faults.Has("incomplete_view_read"))
        co_return absl::OkStatus();
      if (!view_->build.done_tokens.empty() || shard_.clock.Now() >= patience)
        co_return base::InvalidRequest(base::StrCat(
            "materialized view ", view_->shown->QualifiedName(), " is not complete yet (",
            static_cast<int>(100 * BuiltShareOf(*view_)), "% built)",
            view_->build.problem.empty() ? "" : ". Its build waits: ", view_->build.problem));
      co_await base::SleepFor(absl::Milliseconds(10));
    }
    co_return base::InvalidRequest("the materialized view was dropped");
  }

  // Those of the statement, and the one by which a row matches its entry.
  std::optional<data::ReadCommand::Columns> ColumnsOfRows() const {
    std::optional<data::ReadCommand::Columns> columns = command_.columns;
    if (columns.has_value() && view_->by_column.has_value() &&
        !std::ranges::binary_search(*columns, *view_->by_column))
      columns->insert(std::ranges::lower_bound(*columns, *view_->by_column), *view_->by_column);
    return columns;
  }

  base::Task<absl::Status> FetchRows() {
    const std::optional<data::ReadCommand::Columns> columns = ColumnsOfRows();
    for (size_t next = 0, at_once = Coordinator::kReadsAtOnceMax; next < pointers_.size();) {
      std::vector<KeyRead> reads(std::min(at_once, pointers_.size() - next));
      for (size_t i = 0; i < reads.size(); ++i) {
        reads[i].command = pointers_[next + i].ReadOfRow(*view_, command_.now_seconds);
        reads[i].command.bytes_max = command_.bytes_max;
        reads[i].command.columns = columns;
      }
      ReadPages pages = co_await ReadSingleRows(coordinator_, std::move(reads), options_);
      at_once = std::min(2 * pages.size(), Coordinator::kReadsAtOnceMax);
      for (absl::StatusOr<ReadPage>& found : pages) {
        if (!found.ok()) co_return found.status();
        page_.needed = found->needed;
        if (page_.needed != 0) co_return absl::OkStatus();
        Take(pointers_[next++], *found);
        if (rows_ > 0 && next < pointers_.size() &&
            (rows_ >= command_.row_limit || page_.answer_bytes >= command_.bytes_limit)) {
          page_.next = data::Position{page_.partitions.back().key,
                                      page_.partitions.back().rows.back().clustering};
          co_return absl::OkStatus();
        }
      }
    }
    co_return absl::OkStatus();
  }

  void Take(ViewPointer& pointer, ReadPage& found) {
    data::Row* row = found.partitions.empty() || found.partitions[0].rows.empty()
                         ? nullptr
                         : found.partitions[0].rows.data();
    if (row == nullptr || (!pointer.Matches(*view_, *row, command_.now_seconds) &&
                           !shard_.options.faults.Has("stale_entries_shown"))) {
      stale_.push_back(std::move(pointer));
      return;
    }
    if (page_.partitions.empty() || page_.partitions.back().key != pointer.entry_key)
      page_.partitions.push_back({.key = pointer.entry_key});
    std::vector<data::Row>& rows = page_.partitions.back().rows;
    if (!rows.empty() && rows.back().clustering == pointer.entry.clustering) return;
    if (rows.empty() && command_.key.has_value()) rows.reserve(pointers_.size());
    row->clustering = std::move(pointer.entry.clustering);
    page_.answer_bytes += data::ApproximateBytes(rows.emplace_back(std::move(*row)));
    ++rows_;
  }

  ShardContext& shard_;
  Coordinator& coordinator_;
  EntryCleaner& cleaner_;
  const data::ReadCommand command_;
  const RequestOptions options_;
  data::ViewPtr view_;
  std::vector<ViewPointer> pointers_;
  std::vector<ViewPointer> stale_;
  ReadPage page_;
  uint32_t rows_ = 0;
};

bool IsCutShort(const absl::StatusOr<ReadPage>& page) {
  return page.ok() && (page->needed != 0 || page->next.has_value()) &&
         (page->partitions.empty() || page->partitions[0].rows.empty());
}

}  // namespace

base::Task<ReadPages> ReadSingleRows(Coordinator& coordinator, std::vector<KeyRead> reads,
                                     RequestOptions options) {
  THOLOS_CHECK(!reads.empty());
  data::ReadCommand first = reads[0].command;
  ReadPages pages;
  if (reads.size() > 1) pages = co_await coordinator.ReadMany(std::move(reads), options);
  pages.erase(std::ranges::find_if(pages, IsCutShort), pages.end());
  while (pages.empty()) {
    absl::StatusOr<ReadPage> page = co_await coordinator.Read(first, options);
    if (IsCutShort(page) && page->needed == 0) {
      first.after = page->next;
    } else {
      pages.push_back(std::move(page));
    }
  }
  co_return pages;
}

base::Task<absl::StatusOr<ReadPage>> ReadView(ShardContext& shard, Coordinator& coordinator,
                                              EntryCleaner& cleaner, data::ReadCommand command,
                                              RequestOptions options) {
  const base::Gate::Holder inside = shard.work.requests.Enter();
  if (!inside) co_return Stopping();
  if (command.now_seconds == 0) command.now_seconds = shard.clock.WallSeconds();
  options.deadline = EffectiveDeadline(shard, options.deadline);
  options.encoded = false;
  ViewRead read(shard, coordinator, cleaner, std::move(command), std::move(options));
  co_return co_await read.Run();
}

}  // namespace tholos::coordinator
