// Opening a table's SSTables, and keeping the list of them.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/check.h"
#include "base/disk_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/directories.h"
#include "storage/table.h"

namespace tholos::storage {

using base::Task;

Task<absl::StatusOr<std::shared_ptr<Table>>> Table::Open(
    TableOptions options, TableDeps deps, std::shared_ptr<TableFiles> files,
    std::shared_ptr<const data::TableSchema> schema) {
  std::shared_ptr<Table> table(
      new Table(std::move(options), deps, std::move(files), std::move(schema)));
  THOLOS_CO_RETURN_IF_ERROR(co_await table->Recover());
  co_return table;
}

Task<absl::Status> Table::Recover() {
  const TableFiles::Part part = co_await files_->PartOf(options_.shard);
  flushed_before_ = part.flushed_before;
  for (const LiveTable& live : part.tables) {
    auto opened = co_await OpenPart(live);
    if (opened.ok()) {
      Adopt(*std::move(opened));
    } else if (absl::IsNotFound(opened.status()) || absl::IsDataLoss(opened.status())) {
      unopened_.push_back(live.generation);
      suspects_.insert(live.generation);
      NoteDamage(opened.status());
    } else {
      co_return opened.status();
    }
  }
  Publish();
  if (indexes_ != nullptr) {
    co_await indexes_->Open(Generations());
  } else if (options_.shard == 0) {
    (void)co_await RemoveTree(deps_.fs, files_->directory() + "/indexes");  // of dropped ones
  }
  co_return absl::OkStatus();
}

void Table::NoteDamage(const absl::Status& status) {
  const std::string line =
      base::StrCat("table ", schema_->QualifiedName(), ", shard ", options_.shard,
                   " is damaged: ", base::ToStd(status.message()));
  deps_.log.Error("storage", line);
  const bool disk_error = base::IsDiskError(status);
  if (!damage_.ok() && (base::IsDiskError(damage_) || !disk_error)) return;
  damage_ = absl::DataLossError(line);
  if (disk_error) base::MarkDiskError(&damage_);
}

Task<void> Table::OpenAgain() {
  // No truncation and no restore meanwhile.
  Pause pause;
  co_await PauseCompactions(&pause);
  if (stopping_ || damage_.ok()) co_return;
  const TableFiles::Part part = co_await files_->PartOf(options_.shard);
  std::vector<Part> opened;
  for (const LiveTable& live : part.tables) {
    if (std::find(unopened_.begin(), unopened_.end(), live.generation) == unopened_.end()) continue;
    auto one = co_await OpenPart(live);
    if (!one.ok()) co_return;
    opened.push_back(*std::move(one));
  }
  if (stopping_) co_return;
  // The keeper of a shared file may have given it up meanwhile.
  for (Part& one : opened)
    if (std::ranges::count(unopened_, one.generation()) > 0) Adopt(std::move(one));
  unopened_.clear();
  damage_ = absl::OkStatus();
  Publish();
  if (cached_rows_ != nullptr) cached_rows_->Clear();
  deps_.log.Info("storage", base::StrCat("table ", schema_->QualifiedName(), ", shard ",
                                         options_.shard, " can be read again"));
}

Task<absl::StatusOr<Table::Part>> Table::OpenPart(LiveTable live) {
  auto opened = co_await files_->OpenSSTable({.directory = files_->directory(),
                                              .generation = live.generation,
                                              .written_as = live.written_as,
                                              .table = schema_->id,
                                              .cache = &deps_.caches.blocks,
                                              .files = deps_.caches.files.get(),
                                              .filters = deps_.caches.filters.get()},
                                             storage::IsShared(files_->layout(), live));
  if (!opened.ok()) co_return opened.status();
  Part part{.table = *std::move(opened), .live = std::move(live)};
  Measure(&part);
  co_return part;
}

// What is held of the file, by the share of its tokens. A node's ranges leave gaps in a file, so a large one is divided
// at its index pages, which have about equal bytes.
void Table::Measure(Part* part) const {
  constexpr size_t kSectionsMin = 8;
  constexpr size_t kSectionsMax = 256;
  const sstable::TableMetadata& metadata = part->table->metadata();
  const sstable::TokenInterval contents = part->contents = sstable::ContentsOf(metadata);
  const sstable::TokenIntervals& held = part->live.held;
  part->whole = std::any_of(held.begin(), held.end(),
                            [&](const auto& interval) { return interval.Contains(contents); });
  sstable::TokenIntervals sections = {contents};
  for (const data::DecoratedKey& key : part->table->SampleKeys(part->whole ? 0 : kSectionsMax)) {
    if (key.token <= sections.back().first || key.token > contents.last) continue;
    sections.back().last = key.token - 1;
    sections.push_back({key.token, contents.last});
  }
  if (sections.size() < kSectionsMin) sections = {contents};
  const auto part_of = [&](const sstable::TokenIntervals& intervals) {
    double sum = 0;
    for (const sstable::TokenInterval& section : sections)
      for (const auto& each : sstable::Intersection(intervals, section))
        sum += each.width() / section.width();
    return sum / static_cast<double>(sections.size());
  };
  const auto file_bytes = static_cast<double>(metadata.file_bytes);
  const double held_part = part->whole ? 1 : part_of(held);
  const double dropped_part = part->whole ? 0 : std::max(0.0, part_of({slice_}) - held_part);
  part->bytes = static_cast<uint64_t>(file_bytes * held_part);
  part->dropped_bytes = static_cast<uint64_t>(file_bytes * dropped_part);
}

void Table::Publish() {
  std::vector<ViewedFile> files;
  files.reserve(parts_.size() + borrowed_.size());
  for (const std::vector<Part>* parts : {&parts_, &borrowed_})
    for (const Part& part : *parts)
      files.push_back({part.table, part.live, part.bytes, part.dropped_bytes, IsShared(part),
                       parts == &parts_});
  const auto view = std::make_shared<TableView>(std::move(files));
  view->memtables = {active_};
  for (const Frozen& frozen : frozen_) view->memtables.push_back(frozen.memtable);
  // Other shards may still serve reads, which must not take a closed table for an empty one.
  view->damage = stopping_ ? closed_ : damage_;
  view->compacts_by_itself = compacts_by_itself_;
  deps_.metrics.shared_sstable_bytes.Add(
      static_cast<int64_t>(view->shared_bytes - view_->shared_bytes));
  view_ = view;
  views_->Publish(options_.shard, view);
}

void Table::Adopt(Part part) {
  if (!Keeps(part.live)) return borrowed_.push_back(std::move(part));
  partitions_replaced_.clear();
  deps_.metrics.sstables.Add(1);
  deps_.metrics.sstable_bytes.Add(part.disk_bytes());
  parts_.push_back(std::move(part));
}

// Their files go when the last readers let go.
void Table::Remove(const std::vector<uint64_t>& generations) {
  if (indexes_ != nullptr) indexes_->Remove(generations);
  std::erase_if(borrowed_, [&](const Part& part) {
    return std::ranges::count(generations, part.generation()) > 0;
  });
  std::erase_if(parts_, [&](const Part& part) {
    if (std::find(generations.begin(), generations.end(), part.generation()) == generations.end()) {
      return false;
    }
    deps_.metrics.sstables.Add(-1);
    deps_.metrics.sstable_bytes.Add(-part.disk_bytes());
    return true;
  });
}

// Adopting from outside --------------------------------------------------------------------------

Task<void> Table::PauseCompactions(Pause* pause) {
  cancel_compactions_ = true;
  pause->compacting = co_await compacting_.Acquire(kCompactionsMax);
  cancel_compactions_ = stopping_;
}

Task<absl::Status> Table::BeginAdopt(std::vector<LiveTable> tables) {
  data::Timestamp oldest = std::numeric_limits<data::Timestamp>::max();
  for (const LiveTable& table : tables) {
    std::optional<LiveTable> mine = HeldBy(files_->layout(), options_.shard, table);
    if (!mine.has_value()) continue;
    auto opened = co_await OpenPart(*std::move(mine));
    if (!opened.ok()) {
      incoming_.clear();
      co_return opened.status();
    }
    oldest = std::min(oldest, opened->table->metadata().statistics.min_timestamp);
    incoming_.push_back(*std::move(opened));
  }
  while (purge_guard_.HoldsBack(oldest)) {
    (void)co_await purge_guard_.WaitForInstallation(base::Deadline::Infinite());
  }
  if (stopping_) {
    incoming_.clear();
    co_return absl::UnavailableError("storage: the table is closing");
  }
  adopting_.emplace(purge_guard_, oldest);
  co_return absl::OkStatus();
}

std::vector<sstable::TokenInterval> Table::IncomingTokens() const {
  std::vector<sstable::TokenInterval> tokens;
  for (const Part& part : incoming_)
    if (Keeps(part.live)) tokens.push_back(sstable::ContentsOf(part.table->metadata()));
  return tokens;
}

std::vector<IncomingFile> Table::IncomingFiles() const {
  std::vector<IncomingFile> files;
  for (const Part& part : incoming_) {
    if (!Keeps(part.live)) continue;
    const sstable::TableMetadata& file = part.table->metadata();
    files.push_back(
        {sstable::ContentsOf(file), file.statistics.min_timestamp, file.statistics.max_timestamp});
  }
  return files;
}

void Table::TakeIncoming(bool adopted) {
  if (!adopted) incoming_.clear();
  for (Part& part : std::exchange(incoming_, {})) {
    for (PurgeWatch& watch : purge_watches_)
      watch.NoteAnywhere(part.table->metadata().statistics.min_timestamp);
    Adopt(std::move(part));
  }
  adopting_.reset();
}

void Table::EndAdopt(bool adopted) {
  if (adopted && !incoming_.empty() && cached_rows_ != nullptr) cached_rows_->Clear();
  TakeIncoming(adopted);
  Publish();
}

void Table::EndSplit(bool installed, const std::vector<uint64_t>& inputs) {
  TakeIncoming(installed);
  if (installed) Remove(inputs);
  Publish();
}

void Table::FollowKeeper(const LiveTable& left) {
  Narrow(left);
  if (unopened_.empty()) damage_ = absl::OkStatus();
  if (cached_rows_ != nullptr) cached_rows_->Clear();
  Publish();
}

}  // namespace tholos::storage
