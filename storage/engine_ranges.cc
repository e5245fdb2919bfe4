// Token ranges that come to a table and leave it (engine.h).
//
// Export: every shard waits for the writes that came before the call, flushes, and pins what it has
// of the range; one compaction that purges nothing reads all of it and writes to outgoing/. It is
// not in the way of anything: the SSTables that it reads may be compacted or truncated meanwhile. Where
// they are shared instead, they are linked to outgoing/, but for small ones.
//
// Drop, with the writes w1 before the call and w2 after it, both of the range:
//
//   call       w2 is held                                        write_moments.h
//   freeze     no compactions; w1 has ended; memtables freeze    Table::PauseForDrop, FreezeForDrop
//   release    w2 goes to new memtables
//   flush      w1 is in SSTables: the log is not needed for it   Table::BeginDrop
//   install    the manifest holds less of them: the one step
//   end        reads see it; compactions go on, and updates, which would have read what is gone
//
// A crash before the installation leaves all of it; after it nothing is replayed, for the log is
// needed only from the flush on.
#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "base/async/scheduler.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/disk/disk_budget.h"
#include "storage/sharded_engine.h"
#include "storage/transferred.h"

namespace tholos::storage {

using base::Task;
using Direction = TableFiles::Direction;
using TransferPtr = TableFiles::TransferPtr;

namespace {

double WidthOf(const sstable::TokenIntervals& intervals) {
  double width = 0;
  for (const sstable::TokenInterval& interval : intervals) width += interval.width();
  return width;
}

void AddExportInput(const ViewedFile& file, const sstable::TokenIntervals& tokens,
                    std::vector<sstable::CompactionInput>* inputs) {
  const sstable::TokenInterval contents = sstable::ContentsOf(file.table->metadata());
  sstable::TokenIntervals wanted;
  for (const sstable::TokenInterval& interval : tokens)
    for (const auto& common : sstable::Intersection(file.live.held, interval))
      wanted.push_back(common);
  const double share = WidthOf(sstable::Intersection(wanted, contents)) / contents.width();
  if (share == 0) return;
  inputs->push_back({.generation = file.live.generation,
                     .written_as = file.live.written_as,
                     .held = std::move(wanted),
                     .bytes = static_cast<uint64_t>(
                         share * static_cast<double>(file.table->metadata().file_bytes))});
}

}  // namespace

// Whatever any shard has sent to another one before has arrived there: loops keep the order of what
// one sends to the other, up to the queue of its owner.
Task<void> ShardedEngine::LetWritesArrive() {
  co_await OnEveryShard([this](ShardEngine&) { return LetWritesArriveFromHere(); });
}

Task<void> ShardedEngine::LetWritesArriveFromHere() {
  if (options_.faults.Has("queued_writes_overtaken"))
    co_return co_await OnEveryShard([](ShardEngine&) { return Task<void>::Ready(); });
  co_await base::AwaitQueuedWork();
  co_await OnEveryShard([](ShardEngine&) { return base::AwaitQueuedWork(); });
}

Task<void> ShardedEngine::StopTransfers(data::Schema::Ptr remaining) {
  std::vector<FilesPtr> gone;
  for (const auto& [id, files] : files_) {
    if (remaining == nullptr || remaining->FindTable(id) == nullptr) gone.push_back(files);
  }
  for (const FilesPtr& files : gone) co_await files->StopTransfers();
}

// Export -----------------------------------------------------------------------------------------

Task<absl::StatusOr<std::vector<RangeFile>>> ShardedEngine::ExportRanges(
    data::TableId table, std::vector<data::TokenRange> ranges, std::string name,
    uint64_t file_bytes_max) {
  if (file_bytes_max == 0) {
    co_return absl::InvalidArgumentError("storage: files of an export need room for something");
  }
  THOLOS_CO_ASSIGN_OR_RETURN(
      std::vector<SharedFile> files,
      co_await RunExport(
          {.table = table, .name = std::move(name), .file_bytes_max = file_bytes_max},
          std::move(ranges)));
  std::vector<RangeFile> exported;
  for (SharedFile& file : files)
    exported.push_back({std::move(file.path), file.generation, file.bytes, file.rows});
  co_return exported;
}

Task<ShardedEngine::Exported> ShardedEngine::ShareRanges(data::TableId table,
                                                         std::vector<data::TokenRange> ranges,
                                                         std::string name) {
  return RunExport({.table = table, .name = std::move(name), .shared = true}, std::move(ranges));
}

Task<ShardedEngine::Exported> ShardedEngine::RunExport(Export what,
                                                       std::vector<data::TokenRange> ranges) {
  what.moment = moments_->Mark();
  for (const data::TokenRange& range : ranges) what.tokens.push_back(sstable::IntervalOf(range));
  std::sort(what.tokens.begin(), what.tokens.end());
  co_return co_await base::RunOn(LoopOf(0), ExportHere(std::move(what)));
}

Task<ShardedEngine::Exported> ShardedEngine::ExportHere(Export what) {
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(what.table));
  THOLOS_CO_ASSIGN_OR_RETURN(const TransferPtr transfer,
                             co_await files->BeginTransfer(Direction::kOutgoing, what.name));
  Exported exported = co_await ExportInto(transfer, files, std::move(what));
  if (!exported.ok()) co_await files->RemoveTransferred(transfer);
  files->EndTransfer(transfer);
  co_return exported;
}

Task<ShardedEngine::Exported> ShardedEngine::ExportInto(TransferPtr transfer, FilesPtr files,
                                                        Export what) {
  THOLOS_CO_RETURN_IF_ERROR(co_await files->MakeEmpty(transfer));
  co_await LetWritesArrive();
  THOLOS_CO_RETURN_IF_ERROR(co_await TryOnEveryShard(
      [&what](ShardEngine& shard) { return shard.FlushForExport(what.table, what.moment); }));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto table, shards_[0]->FindTable(what.table));
  sstable::CompactionOptions options = table->OutputOptions();
  options.file_bytes_max = what.file_bytes_max;
  std::vector<uint64_t> pinned;
  {
    const TableViews::Snapshot views = co_await table->views()->Consistent();
    for (const TableView::Ptr& view : views.shards) {
      THOLOS_CO_RETURN_IF_ERROR(view->damage);
      for (const ViewedFile& file : view->files)
        if (file.kept) AddExportInput(file, what.tokens, &options.inputs);
    }
    for (const auto& input : options.inputs) files->Pin(pinned.emplace_back(input.generation));
  }
  Task<Exported> exporting = what.shared ? LinkOrMerge(transfer, files, std::move(options))
                                         : CopyRange(transfer, std::move(options));
  Exported exported = co_await std::move(exporting);
  for (const uint64_t generation : pinned) files->Unpin(generation);
  co_return exported;
}

Task<ShardedEngine::Exported> ShardedEngine::CopyRange(TransferPtr transfer,
                                                       sstable::CompactionOptions options) {
  std::vector<SharedFile> exported;
  if (options.inputs.empty()) co_return exported;
  options.output_directory = transfer->path;
  options.stop = &transfer->stop;
  // Nobody reads an export after a restart. To sync it would only hold up the commit log.
  const auto throttled =
      ThrottledFileSystem(deps_.disk->files(DiskUse::kCompaction), *throttle_, deps_.clock,
                          /*read_bytes=*/nullptr, /*durable=*/false);
  THOLOS_CO_ASSIGN_OR_RETURN(
      const sstable::CompactionResult result,
      co_await base::RunOn(deps_.executor.background(),
                           sstable::Compact(*throttled, std::move(options))));
  for (const sstable::TableMetadata& file : result.outputs) {
    exported.push_back(
        {.path = base::StrCat(transfer->path, "/", sstable::FileName(file.generation)),
         .generation = file.generation,
         .written_as = file.generation,
         .bytes = file.file_bytes,
         .rows = file.statistics.rows,
         .held = {sstable::ContentsOf(file)}});
  }
  co_return exported;
}

// What a small flush writes or less costs more as a file of its own than merged with others.
Task<ShardedEngine::Exported> ShardedEngine::LinkOrMerge(TransferPtr transfer, FilesPtr files,
                                                         sstable::CompactionOptions options) {
  // A merge holds all its inputs open, and with stripes the receiver has to split its output again.
  constexpr ptrdiff_t kMergedMax = 128;
  const uint64_t small_bytes_max =
      options_.memtable_bytes_max / 64 / (layout_.sharding().striped() ? layout_.shards : 1);
  std::vector<sstable::CompactionInput> all = std::exchange(options.inputs, {});
  auto small = std::partition(all.begin(), all.end(), [&](const sstable::CompactionInput& input) {
    return input.bytes > small_bytes_max;
  });
  small = all.end() - std::min(all.end() - small, kMergedMax);
  int64_t copied_bytes = 0;
  for (auto input = small; input != all.end(); ++input)
    copied_bytes += static_cast<int64_t>(input->bytes);
  // Links take no room.
  const DiskSpace space = deps_.disk->space();
  if (all.end() - small > 1 && !space.IsTight() && copied_bytes <= space.Unit()) {
    options.inputs.assign(std::make_move_iterator(small), std::make_move_iterator(all.end()));
    all.erase(small, all.end());
  }
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<SharedFile> shared,
                             co_await CopyRange(transfer, std::move(options)));
  // Several shards may have parts of one.
  std::map<uint64_t, SharedFile> linked;
  for (sstable::CompactionInput& input : all) {
    SharedFile& file = linked[input.generation];
    file.held.insert(file.held.end(), input.held.begin(), input.held.end());
    if (!file.path.empty()) continue;
    const std::string name = base::StrCat("/", sstable::FileName(input.generation));
    file.path = transfer->path + name;
    file.generation = input.generation;
    file.written_as = input.written_as;
    THOLOS_CO_RETURN_IF_ERROR(co_await deps_.fs.Link(files->directory() + name, file.path));
    THOLOS_CO_ASSIGN_OR_RETURN(const auto open,
                               co_await deps_.fs.Open(file.path, base::OpenMode::kRead));
    THOLOS_CO_ASSIGN_OR_RETURN(file.bytes, co_await open->Size());
  }
  for (auto& [generation, file] : linked) {
    std::sort(file.held.begin(), file.held.end());
    shared.push_back(std::move(file));
  }
  co_return shared;
}

Task<absl::Status> ShardedEngine::RemoveExport(data::TableId table, std::string name) {
  return base::RunOn(LoopOf(0), RemoveExportHere(table, std::move(name)));
}

Task<absl::Status> ShardedEngine::RemoveExportHere(data::TableId table, std::string name) {
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  THOLOS_CO_ASSIGN_OR_RETURN(const TransferPtr transfer,
                             co_await files->BeginTransfer(Direction::kOutgoing, std::move(name)));
  absl::Status removed = co_await RemoveTree(deps_.fs, transfer->path);
  files->EndTransfer(transfer);
  co_return removed;
}

// Adopt ------------------------------------------------------------------------------------------

Task<absl::StatusOr<std::string>> ShardedEngine::MakeIncoming(data::TableId table,
                                                              std::string name) {
  return base::RunOn(LoopOf(0), MakeIncomingHere(table, std::move(name)));
}

Task<absl::StatusOr<std::string>> ShardedEngine::MakeIncomingHere(data::TableId table,
                                                                  std::string name) {
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  THOLOS_CO_ASSIGN_OR_RETURN(const TransferPtr transfer,
                             co_await files->BeginTransfer(Direction::kIncoming, std::move(name)));
  const absl::Status made = co_await files->MakeEmpty(transfer);
  files->EndTransfer(transfer);
  if (!made.ok()) co_return made;
  co_return transfer->path;
}

Task<absl::Status> ShardedEngine::AdoptIncoming(data::TableId table, std::string name) {
  return base::RunOn(LoopOf(0), AdoptIncomingHere(table, std::move(name), /*checked=*/false,
                                                  {sstable::TokenInterval::All()}));
}

Task<absl::Status> ShardedEngine::AdoptChecked(data::TableId table, std::string name,
                                               sstable::TokenIntervals within) {
  return base::RunOn(
      LoopOf(0), AdoptIncomingHere(table, std::move(name), /*checked=*/true, std::move(within)));
}

Task<absl::Status> ShardedEngine::AdoptIncomingHere(data::TableId table, std::string name,
                                                    bool checked, sstable::TokenIntervals within) {
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  THOLOS_CO_ASSIGN_OR_RETURN(const TransferPtr transfer,
                             co_await files->BeginTransfer(Direction::kIncoming, std::move(name)));
  transfer->within = std::move(within);
  const absl::Status adopted = co_await AdoptTransferred(transfer, files, table, checked);
  if (adopted.ok()) co_await files->RemoveTransferred(transfer);
  files->EndTransfer(transfer);
  co_return adopted;
}

// Checking reads everything: others do not wait for that.
Task<absl::Status> ShardedEngine::AdoptTransferred(TransferPtr transfer, FilesPtr files,
                                                   data::TableId table, bool checked) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      std::vector<LiveTable> tables,
      co_await base::RunOn(deps_.executor.background(),
                           checked ? OpenTransferred(deps_.fs, transfer->path, table)
                                   : files->CheckIncoming(transfer, table)));
  co_return co_await AdoptLinks(transfer, files, table, std::move(tables));
}

Task<absl::Status> ShardedEngine::AdoptLinks(TransferPtr transfer, FilesPtr files,
                                             data::TableId table, std::vector<LiveTable> tables) {
  if (tables.empty()) co_return absl::OkStatus();
  auto lock = co_await maintenance_.Acquire(1);
  THOLOS_CO_RETURN_IF_ERROR(FindFiles(table).status());
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<LiveTable> linked,
                             co_await files->LinkIncoming(transfer, std::move(tables)));
  lock.Release();
  co_return co_await AdoptIndexed(files, table, std::move(linked), transfer);
}

// Drop -------------------------------------------------------------------------------------------

Task<absl::Status> ShardedEngine::DropRanges(data::TableId table,
                                             std::vector<data::TokenRange> ranges) {
  if (ranges.empty()) co_return absl::OkStatus();
  sstable::TokenIntervals tokens;
  for (const data::TokenRange& range : ranges) tokens.push_back(sstable::IntervalOf(range));
  const uint64_t moment = moments_->MarkAndHold(table, tokens);
  co_return co_await base::RunOn(LoopOf(0), DropRangesHere(table, std::move(tokens), moment));
}

Task<absl::Status> ShardedEngine::DropRangesHere(data::TableId table,
                                                 sstable::TokenIntervals tokens, uint64_t moment) {
  auto lock = co_await maintenance_.Acquire(1);
  absl::Status dropped = co_await FreezeForDrop(table, moment);
  moments_->ReleaseWrites(moment);
  co_await OnEveryShard([](ShardEngine& shard) { return shard.WritesReleased(); });
  if (dropped.ok()) dropped = co_await DropFrozen(table, std::move(tokens));
  const bool done = dropped.ok();
  if (const auto files = FindFiles(table); files.ok()) {
    {
      const TableViews::Change change((*files)->views());
      co_await OnEveryShard(
          [table, done](ShardEngine& shard) { return shard.EndDrop(table, done); });
    }
    co_await OnEveryShard([](ShardEngine& shard) { return shard.DiscardLog(); });
  }
  moments_->Release(moment);
  co_await OnEveryShard([](ShardEngine& shard) { return shard.WritesReleased(); });
  co_return dropped;
}

Task<absl::Status> ShardedEngine::FreezeForDrop(data::TableId table, uint64_t moment) {
  THOLOS_CO_RETURN_IF_ERROR(FindFiles(table).status());
  co_await LetWritesArrive();
  co_return co_await TryOnEveryShard(
      [table, moment](ShardEngine& shard) { return shard.FreezeForDrop(table, moment); });
}

Task<absl::Status> ShardedEngine::DropFrozen(data::TableId table, sstable::TokenIntervals tokens) {
  THOLOS_CO_ASSIGN_OR_RETURN(const FilesPtr files, FindFiles(table));
  auto begun = co_await OnEveryShard(
      [table, &tokens](ShardEngine& shard) { return shard.BeginDrop(table, tokens); });
  std::vector<TableFiles::Change> changes;
  for (auto& change : begun) {
    THOLOS_CO_RETURN_IF_ERROR(change.status());
    changes.push_back(*std::move(change));
  }
  co_return co_await files->Install(std::move(changes));
}

}  // namespace tholos::storage
