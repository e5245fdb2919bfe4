// Secondary indexes of a table: finding rows by them, and making up for what they lack.
#include <algorithm>
#include <set>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/disk/disk_budget.h"
#include "storage/table.h"

namespace tholos::storage {
namespace {

// An index that is small is there after a moment.
constexpr absl::Duration kBuildWaitMax = absl::Seconds(1);

}  // namespace

using base::Task;

std::vector<LiveTable> Table::LiveTables() const {
  std::vector<LiveTable> tables;
  for (const Part& part : parts_) tables.push_back(part.live);
  return tables;
}

std::vector<uint64_t> Table::Generations() const {
  std::vector<uint64_t> generations;
  for (const Part& part : parts_) generations.push_back(part.generation());
  return generations;
}

Task<absl::StatusOr<data::IndexMatches>> Table::Find(data::IndexQuery query,
                                                     base::Deadline deadline) {
  // Whoever asks about one partition can read it instead.
  const absl::Duration wait = query.key.has_value() ? absl::ZeroDuration() : kBuildWaitMax;
  const base::Deadline built_by = std::min(deadline, base::Deadline(deps_.clock.Now() + wait));
  const auto mine = sstable::Intersection(slice_, sstable::IntervalOf(query.range));
  if (!mine.has_value()) co_return data::IndexMatches();
  query.range = sstable::RangeOf(*mine);
  while (true) {
    if (!damage_.ok()) co_return damage_;
    if (stopping_) co_return absl::UnavailableError("storage: the table is closing");
    if (indexes_ == nullptr) {
      co_return absl::NotFoundError(base::StrCat("there is no index ", query.index, " here"));
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const bool complete,
                               indexes_->IsComplete(query.index, Generations()));
    if (complete) co_return co_await indexes_->Find(std::move(query), deadline);
    if (!co_await indexes_built_.WaitUntil(built_by)) {
      std::string why = base::StrCat("index ", query.index, " of ", schema_->QualifiedName(),
                                     " is still being built");
      absl::Status failure = indexes_->FailureOf(query.index);
      if (disk_->space().full) failure.Update(disk_->Refusal(DiskUse::kData));
      if (!failure.ok())
        base::StrAppend(&why, "; the last attempt failed: ", base::ToStd(failure.message()));
      co_return absl::UnavailableError(why);
    }
  }
}

bool Table::IndexesLackMemtables() const {
  return indexes_ != nullptr && indexes_->LacksMemtables();
}

bool Table::IndexesLackFiles() const {
  return indexes_ != nullptr && indexes_->FirstWithoutFiles(LiveTables()).has_value();
}

// One SSTable after the other; a truncation or an adoption goes first. An SSTable that fails for one
// index is not tried again in this round, so that the other indexes get done.
Task<absl::Status> Table::CompleteIndexes() {
  absl::Status first_error;
  std::set<uint64_t> failed;
  while (!stopping_) {
    const auto running = co_await compacting_.Acquire(1);
    indexes_->NotePace(IndexInputs(), deps_.clock.Now());
    std::vector<LiveTable> tables = LiveTables();
    std::erase_if(tables, [&](const LiveTable& one) { return failed.contains(one.generation); });
    const std::optional<LiveTable> table = indexes_->FirstWithoutFiles(tables);
    if (stopping_ || !table.has_value()) break;
    if (disk_->space().full) co_await disk_->Refresh();
    if (disk_->space().full) co_return disk_->Refusal(DiskUse::kData);
    if (std::ranges::count(parts_, table->generation, &Part::generation) == 0) continue;
    files_->Pin(table->generation);
    const absl::Status built = co_await indexes_->Complete(*table, &cancel_compactions_);
    files_->Unpin(table->generation);
    const std::vector<uint64_t> left = Generations();
    // It may have been compacted meanwhile.
    if (std::find(left.begin(), left.end(), table->generation) == left.end()) {
      indexes_->Remove({table->generation});
      continue;
    }
    if (absl::IsCancelled(built)) co_return built;
    if (!built.ok()) failed.insert(table->generation);
    first_error.Update(built);
  }
  indexes_built_.Pulse();
  co_return first_error;
}

std::vector<TableIndexes::Input> Table::IndexInputs() const {
  std::vector<TableIndexes::Input> inputs;
  for (const Part& part : parts_) {
    const sstable::TableMetadata& metadata = part.table->metadata();
    const double held = static_cast<double>(part.bytes) /
                        static_cast<double>(std::max<uint64_t>(1, metadata.file_bytes));
    const auto rows = static_cast<uint64_t>(held * static_cast<double>(metadata.statistics.rows));
    // No input counts as zero bytes: an index that lacks it would seem done.
    inputs.push_back({part.generation(), std::max<uint64_t>(1, part.bytes), rows});
  }
  if (indexes_->LacksMemtables()) {
    inputs.push_back(
        {.generation = TableIndexes::kMemtables, .bytes = std::max<uint64_t>(1, memtable_bytes())});
  }
  return inputs;
}

std::vector<IndexBuild> Table::IndexBuilds() const {
  if (indexes_ == nullptr) return {};
  return indexes_->Builds(IndexInputs(), deps_.clock.Now());
}

Task<void> Table::TidyIndexes() {
  if (indexes_ != nullptr) co_await indexes_->Tidy(Generations());
}

Task<absl::Status> Table::BuildIndexesOf(std::vector<LiveTable> tables,
                                         const std::atomic<bool>* stop) {
  if (indexes_ == nullptr) co_return absl::OkStatus();
  for (const LiveTable& table : tables) {
    THOLOS_CO_RETURN_IF_ERROR(co_await indexes_->Build(table, stop));
  }
  co_return absl::OkStatus();
}

Task<absl::Status> Table::IndexIncoming(std::vector<LiveTable> tables,
                                        const std::atomic<bool>* stop) {
  for (LiveTable& table : tables) table.held = sstable::Intersection(table.held, slice_);
  std::erase_if(tables,
                [this](const LiveTable& table) { return table.held.empty() || !Keeps(table); });
  return BuildIndexesOf(std::move(tables), stop);
}

}  // namespace tholos::storage
