#include "coordinator/views/read_view.h"

#include <algorithm>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/read/partial_page.h"
#include "coordinator/requests.h"
#include "coordinator/views/build_progress.h"
#include "coordinator/views/view_page.h"
#include "data/partition_reader.h"

namespace tholos::coordinator {
namespace {

constexpr uint32_t kEntriesAtOnceMax = 1024;
// This many are read at a time while memory is scarce.
constexpr uint32_t kFewEntries = 32;
// The memory of an entry, together with the read of its row.
constexpr uint64_t kEntryBytes = 1 << 10;
// A read remembers the rows that it has fetched. It ends when their keys take this much.
constexpr size_t kFetchedBytesMax = 1 << 20;
constexpr size_t kFetchedRowOverhead = 128;
// An application that creates a view of a small table can read it at once.
constexpr absl::Duration kSmallBuildWait = absl::Seconds(3);

// A row's value of View::by_column, or "" if the view has none. A row that cannot be in the view has no value.
using KeyValue = std::optional<std::string>;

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
    decoded.consistency = LevelOfEntries();
    decoded.with_removed = follows_rows_ && !shard_.options.faults.Has("removed_entries_skipped");
    of_entries.row_limit = std::min(wanted_, kEntriesAtOnceMax);
    do {
      THOLOS_CO_ASSIGN_OR_RETURN(ReadPage entries, co_await ReadEntries(of_entries, decoded));
      if (entries.needed != 0) co_return ReadPage{.needed = entries.needed};
      if (decoded.with_removed) DropEarlierRemovals(&entries.partitions);
      CutAtKeyBytes(&entries.partitions, &entries.next);
      THOLOS_CO_ASSIGN_OR_RETURN(pointers_, PointersOf(*view_, std::move(entries.partitions)));
      // To wait for memory for the rows while holding some could deadlock.
      entries.room = nullptr;
      for (next_ = 0; next_ < pointers_.size() && needed_ == 0 && !CanEnd();) {
        THOLOS_CO_RETURN_IF_ERROR(co_await FetchRows());
        lacks_memory_ = !memory_.Hold(BytesWith(pointers_.size()));
      }
      if (next_ == pointers_.size()) page_.Pass(entries.next);
      shard_.metrics.stale_entries_read.Add(stale_.size());
      cleaner_.Offer(view_, std::exchange(stale_, {}));
      if (needed_ != 0) co_return ReadPage{.needed = needed_};
      of_entries.after = page_.cursor();
      of_entries.row_limit = std::min(4 * of_entries.row_limit, kEntriesAtOnceMax);
    } while (!page_.complete() && !IsFull() &&
             page_.settled_rows() < std::min(wanted_, kEntriesAtOnceMax / 2) &&
             shard_.clock.Now() < half);
    ReadPage page = std::move(page_).Finish(wanted_);
    if (page.answer_bytes > kSmallRead)
      page.room = std::make_shared<const ReadMemory::Room>(
          shard_.reads.memory.Take(ReadMemory::ChargeOf(page.answer_bytes)));
    co_return page;
  }

 private:
  // A scan with a limit per partition takes few rows, because its caller skips the rest of a partition.
  static uint32_t RowsWanted(const data::ReadCommand& command) {
    const uint32_t limit =
        std::max(command.per_partition_limit, command.key.has_value() ? 1 : kEntriesAtOnceMax);
    return std::clamp<uint32_t>(command.row_limit, 1, limit);
  }

  uint64_t BytesWith(size_t entries) const { return page_.bytes() + entries * kEntryBytes; }

  // If others have taken the memory during the read, its entries are dropped, and fewer are read.
  base::Task<absl::StatusOr<ReadPage>> ReadEntries(data::ReadCommand& command,
                                                   const RequestOptions& options) {
    if (memory_.CouldHold(BytesWith(command.row_limit))) {
      THOLOS_CO_ASSIGN_OR_RETURN(ReadPage page, co_await coordinator_.Read(command, options));
      size_t entries = 0;
      for (const data::Partition& partition : page.partitions) entries += partition.rows.size();
      if (entries <= kFewEntries || memory_.Hold(BytesWith(entries))) co_return page;
    }
    command.row_limit = std::min(command.row_limit, kFewEntries);
    co_return co_await coordinator_.Read(command, options);
  }

  bool IsFull() const {
    return lacks_memory_ || page_.bytes() >= command_.bytes_limit ||
           fetched_bytes_ >= kFetchedBytesMax;
  }

  static data::Position PositionOf(const ViewPointer& pointer) {
    return {pointer.entry_key, pointer.entry.clustering};
  }

  // Whether the page can end before the next pointer. It must have passed an entry.
  bool CanEnd() const {
    if (IsFull()) return page_.cursor() != command_.after;
    return page_.settled_rows() >= wanted_ && !page_.HasPassed(PositionOf(pointers_[next_]));
  }

  // A young statement needs no removed entries.
  void DropEarlierRemovals(std::vector<data::Partition>* entries) const {
    if (shard_.clock.Now() >= options_.moves_since + kRemovalDelay) return;
    for (data::Partition& partition : *entries)
      std::erase_if(partition.rows, [](const data::Row& entry) {
        return std::ranges::all_of(entry.cells, WasRemoved);
      });
  }

  BuildProgress Progress() const {
    return BuildProgress::Of(view_->build,
                             SitesOf(*shard_.cluster.state.Get(), view_->table->keyspace));
  }

  std::string SiteOfLevel() const {
    const auto& nodes = shard_.cluster.state.Get()->nodes();
    const auto self = nodes.find(shard_.cluster.self);
    const bool is_local = options_.consistency == ConsistencyLevel::kLocalOne ||
                          options_.consistency == ConsistencyLevel::kLocalQuorum;
    return is_local && self != nodes.end() ? self->second.datacenter : "";
  }

  // A replica that has missed the build lacks even the entries of rows that it has.
  ConsistencyLevel LevelOfEntries() const {
    using enum ConsistencyLevel;
    const ConsistencyLevel level = options_.consistency;
    if (!IsBuilding(*view_)) return level;
    const auto strategy = shard_.cluster.state.Get()->StrategyOf(view_->table->keyspace);
    if (level == kLocalOne && Progress().by_site.contains(SiteOfLevel())) return kLocalQuorum;
    const uint32_t factor = strategy.ok() ? (*strategy)->factor : 1;
    return level != kAny && RequiredAnswers(level, factor) < RequiredAnswers(kQuorum, factor)
               ? kQuorum
               : level;
  }

  base::Task<absl::Status> FindCompleteView(base::Deadline patience) {
    while ((view_ = shard_.cluster.state.Get()->schema().FindView(command_.table)) != nullptr) {
      if (view_->build.complete || shard_.options.faults.Has("incomplete_view_read"))
        co_return absl::OkStatus();
      const BuildProgress progress = Progress();
      if (HasAllTokens(progress.ReadableIn(SiteOfLevel()))) co_return absl::OkStatus();
      if (progress.IsSlow() || shard_.clock.Now() >= patience)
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

  static std::string RowIdOf(const ViewPointer& pointer) {
    std::string id;
    base::PutBytes(&id, pointer.key.key);
    return id.append(pointer.clustering);
  }

  // Takes some of the next pointers, with one round of reads. A row is fetched once, however many entries it has.
  base::Task<absl::Status> FetchRows() {
    const std::optional<data::ReadCommand::Columns> columns = ColumnsOfRows();
    const size_t lacking = wanted_ - std::min<size_t>(wanted_ - 1, page_.settled_rows());
    const size_t reads_max = std::min(at_once_, std::max(lacking, 3 * stale_count_));
    std::vector<KeyRead> reads;
    std::vector<std::string> ids;
    absl::flat_hash_set<std::string> asked;
    for (size_t i = next_; i < pointers_.size() && reads.size() < reads_max; ++i) {
      const std::string& id = ids.emplace_back(RowIdOf(pointers_[i]));
      if (fetched_.contains(id) || !asked.insert(id).second) continue;
      data::ReadCommand& read =
          reads.emplace_back(pointers_[i].ReadOfRow(*view_, command_.now_seconds)).command;
      read.bytes_max = command_.bytes_max;
      read.columns = columns;
      read.elements = command_.elements;
    }
    ReadPages pages;
    if (const size_t count = reads.size(); count > 0) {
      pages = co_await ReadSingleRows(coordinator_, std::move(reads), options_);
      at_once_ = std::min(2 * (pages.size() < count ? pages.size() : at_once_),
                          Coordinator::kReadsAtOnceMax);
    }
    co_return TakeRows(std::move(ids), pages);
  }

  // `ids` are of the next pointers, and `pages` has the first of their rows that were not fetched before.
  absl::Status TakeRows(std::vector<std::string> ids, ReadPages& pages) {
    auto found = pages.begin();
    for (std::string& id : ids) {
      if (CanEnd()) break;
      auto row = fetched_.find(id);
      if (row == fetched_.end()) {
        if (found == pages.end()) break;
        THOLOS_RETURN_IF_ERROR(found->status());
        needed_ = (*found)->needed;
        if (needed_ != 0) break;
        THOLOS_ASSIGN_OR_RETURN(KeyValue value, Take(pointers_[next_], **found++));
        fetched_bytes_ += kFetchedRowOverhead + id.size() + pointers_[next_].entry_key.key.size() +
                          (value.has_value() ? value->size() : 0);
        row = fetched_.emplace(std::move(id), std::move(value)).first;
      }
      PassPointer(row->second);
    }
    return absl::OkStatus();
  }

  void PassPointer(const KeyValue& value) {
    ViewPointer& pointer = pointers_[next_++];
    const std::optional<data::Position> at = PositionOf(pointer);
    if (page_.HasPassed(*at)) return;
    if (view_->keeps_key_bytes || next_ == pointers_.size() || PositionOf(pointers_[next_]) != *at)
      page_.Pass(at);
    if (Matches(pointer, value)) return;
    ++stale_count_;
    std::erase_if(pointer.entry.cells, WasRemoved);
    if (!pointer.entry.cells.empty()) stale_.push_back(std::move(pointer));
  }

  bool Matches(const ViewPointer& pointer, const KeyValue& value) const {
    return value.has_value() &&
           (!view_->by_column.has_value() || pointer.HasValue(*view_, *value) ||
            shard_.options.faults.Has("stale_entries_shown"));
  }

  // The table's row is copied as it is, under the key that it has now.
  absl::StatusOr<KeyValue> Take(const ViewPointer& pointer, ReadPage& found) {
    for (const data::Partition& resolved : found.partitions) found.encoded.Append(resolved);
    data::PartitionReader row(found.encoded, command_.now_seconds);
    if (!row.NextPartition() || !row.NextLiveRow()) return KeyValue();
    THOLOS_CHECK(row.clustering() == pointer.clustering);
    KeyValue value = "";
    if (view_->by_column.has_value()) {
      const auto cell = std::ranges::find(row.cells(), *view_->by_column, &data::LiveCell::column);
      if (cell == row.cells().end()) return KeyValue();
      value = cell->value;
    }
    const std::string_view from_body(row.clustering().end(), found.encoded.view().end());
    if (Matches(pointer, value)) {
      page_.Add(PositionOf(pointer), from_body);
    } else if (view_->by_column.has_value() && follows_rows_) {
      const data::Row key_only{.clustering = pointer.clustering,
                               .cells = {data::Cell::Value(*view_->by_column, 0, *value)}};
      std::vector<data::Mutation> entry;
      THOLOS_RETURN_IF_ERROR(
          AddEntries(*view_, {.key = pointer.key, .rows = {key_only}}, {}, &entry));
      if (entry.empty()) return value;  // It no longer passes the view's filter.
      data::Position at{std::move(entry[0].update.key),
                        std::move(entry[0].update.rows[0].clustering)};
      page_.AddMoved(std::move(at), row, from_body);
    }
    return value;
  }

  ShardContext& shard_;
  Coordinator& coordinator_;
  EntryCleaner& cleaner_;
  const data::ReadCommand command_;
  const RequestOptions options_;
  const bool follows_rows_ = options_.moves_since != base::MonotonicTime::Infinite() &&
                             !shard_.options.faults.Has("moving_rows_dropped");
  data::ViewPtr view_;
  std::vector<ViewPointer> pointers_;
  size_t next_ = 0;  // in pointers_
  size_t at_once_ = Coordinator::kReadsAtOnceMax;
  absl::flat_hash_map<std::string, KeyValue> fetched_;  // by RowIdOf
  size_t fetched_bytes_ = 0;
  std::vector<ViewPointer> stale_;
  size_t stale_count_ = 0;
  const uint32_t wanted_ = RowsWanted(command_);
  ViewPage page_{command_};
  PartialPageMemory memory_{shard_.room.in_flight, kSmallRangeRead};
  bool lacks_memory_ = false;
  uint64_t needed_ = 0;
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
