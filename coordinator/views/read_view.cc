#include "coordinator/views/read_view.h"

#include <algorithm>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/requests.h"
#include "coordinator/views/upkeep.h"
#include "data/codec.h"
#include "data/encoded_row.h"
#include "data/partition_reader.h"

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
    RequestOptions decoded = options_;
    decoded.encoded = false;
    of_entries.row_limit =
        std::min({command_.row_limit, kEntriesAtOnceMax,
                  command_.key.has_value() ? command_.per_partition_limit : kEntriesAtOnceMax});
    do {
      THOLOS_CO_ASSIGN_OR_RETURN(ReadPage entries, co_await coordinator_.Read(of_entries, decoded));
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
    EndPartition();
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
          page_.next = data::Position{partition_.key, last_clustering_};
          co_return absl::OkStatus();
        }
      }
    }
    co_return absl::OkStatus();
  }

  bool Matches(const ViewPointer& pointer, const data::PartitionReader& row) const {
    THOLOS_CHECK(row.clustering() == pointer.clustering);
    if (!view_->by_column.has_value() || shard_.options.faults.Has("stale_entries_shown"))
      return true;
    const auto cell = std::ranges::find(row.cells(), *view_->by_column, &data::LiveCell::column);
    return cell != row.cells().end() && pointer.HasValue(*view_, cell->value);
  }

  // The table's row is copied as it is, under the key of its entry.
  void Take(ViewPointer& pointer, ReadPage& found) {
    for (const data::Partition& resolved : found.partitions) found.encoded.Append(resolved);
    data::PartitionReader row(found.encoded, command_.now_seconds);
    if (!row.NextPartition() || !row.NextLiveRow() || !Matches(pointer, row)) {
      stale_.push_back(std::move(pointer));
      return;
    }
    if (partition_row_count_ == 0 || partition_.key != pointer.entry_key) {
      EndPartition();
      partition_.key = pointer.entry_key;
    } else if (last_clustering_ == pointer.entry.clustering) {
      return;
    }
    last_clustering_ = std::move(pointer.entry.clustering);
    const std::string_view from_body(row.clustering().end(), found.encoded.view().end());
    const data::RowFacts facts = data::InspectRow(from_body, command_.now_seconds);
    base::PutBytes(&partition_rows_, last_clustering_);
    partition_rows_.append(from_body.substr(0, facts.body_bytes));
    page_.answer_bytes += last_clustering_.size() + facts.counted_bytes;
    ++partition_row_count_;
    ++rows_;
  }

  void EndPartition() {
    if (partition_row_count_ == 0) return;
    data::EncodedPartitions& out = page_.encoded;
    data::EncodePartitionHead(partition_, partition_row_count_, &out.bytes);
    out.end = out.bytes.append(partition_rows_).size();
    ++out.count;
    out.live_rows += std::exchange(partition_row_count_, 0);
    partition_rows_.clear();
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
  // The last partition, until it ends.
  data::Partition partition_;
  std::string partition_rows_;
  uint32_t partition_row_count_ = 0;
  std::string last_clustering_;
};

void DecodePage(int64_t now_seconds, ReadPage* page) {
  const data::EncodedPartitions encoded = std::exchange(page->encoded, {});
  for (data::PartitionReader rows(encoded, now_seconds); rows.NextPartition();) {
    page->partitions.push_back({.key = rows.key()});
    while (rows.NextLiveRow()) rows.Decode(&page->partitions.back().rows.emplace_back());
  }
}

bool IsCutShort(const absl::StatusOr<ReadPage>& page) {
  return page.ok() && (page->needed != 0 || page->next.has_value()) && page->encoded.empty() &&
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
  const bool decodes = !std::exchange(options.encoded, true);
  const int64_t now_seconds = command.now_seconds;
  ViewRead read(shard, coordinator, cleaner, std::move(command), std::move(options));
  absl::StatusOr<ReadPage> page = co_await read.Run();
  if (page.ok() && decodes) DecodePage(now_seconds, &*page);
  co_return page;
}

}  // namespace tholos::coordinator
