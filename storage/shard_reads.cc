// The reads that a shard runs: of its own partitions, and of token ranges over all shards.
#include <bit>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/shard_engine.h"
#include "storage/shards/range_view.h"

namespace tholos::storage {
namespace {

// Lets the loop's other work run after every few entries.
class YieldingSource final : public data::PartitionSource {
 public:
  explicit YieldingSource(std::unique_ptr<data::PartitionSource> inner)
      : inner_(std::move(inner)) {}

  base::Task<absl::StatusOr<bool>> NextPartition() override { return inner_->NextPartition(); }
  const data::PartitionHeader& partition() const override { return inner_->partition(); }
  base::Task<absl::StatusOr<data::Item>> NextItem() override {
    return ++items_ % kItemsBetweenYields == 0 ? NextItemLater() : inner_->NextItem();
  }
  data::Row& row() override { return inner_->row(); }
  const data::DeletionChange& change() const override { return inner_->change(); }

 private:
  // About 30 microseconds of work with rows of 1 KB.
  static constexpr uint64_t kItemsBetweenYields = 16;

  base::Task<absl::StatusOr<data::Item>> NextItemLater() {
    co_await base::Yield();
    co_return co_await inner_->NextItem();
  }

  const std::unique_ptr<data::PartitionSource> inner_;
  uint64_t items_ = 0;
};

absl::Status ReadsStopped() { return absl::UnavailableError("storage: the node is stopping"); }

}  // namespace

base::Task<absl::StatusOr<data::ReadResult>> ShardEngine::Read(data::ReadCommand command,
                                                               base::Deadline deadline) {
  base::Gate::Holder holder = gate_.Enter();
  if (!holder) return base::Task<ReadAnswer>::Ready(ReadsStopped());
  if (absl::Status status = CheckDeadline(deadline); !status.ok()) {
    return base::Task<ReadAnswer>::Ready(status);
  }
  const auto found = tables_.find(command.table);
  if (found == tables_.end()) {
    return base::Task<ReadAnswer>::Ready(FindTable(command.table).status());
  }
  metrics_.reads.Add();
  const TablePtr& table = found->second;
  const Began began = table->read_times().Begin(deps_.clock);
  const std::optional<std::string_view> row = table->RowOf(command);
  if (!row.has_value()) return ReadRows(std::move(holder), table, std::move(command), began);
  const CompactionThrottle::Reading reading(*throttle_);
  auto state = table->FindRow(*command.key, *row);
  if (auto ready = state.TakeReady(); ready.has_value() && ready->ok()) {
    table->read_times().End(began, deps_.clock);
    return base::Task<ReadAnswer>::Ready(data::ReadOf(**std::move(ready), std::move(command)));
  } else if (ready.has_value()) {
    return base::Task<ReadAnswer>::Ready(NoteFailedRead(*table, ready->status()));
  }
  return ReadRow(std::move(holder), table, std::move(command), began, std::move(state));
}

base::Task<absl::StatusOr<data::ReadResult>> ShardEngine::ReadRow(
    base::Gate::Holder, TablePtr table, data::ReadCommand command, Began began,
    base::Task<absl::StatusOr<data::RowState>> state) {
  const CompactionThrottle::Reading reading(*throttle_);
  absl::StatusOr<data::RowState> found = co_await std::move(state);
  table->read_times().End(began, deps_.clock);
  if (!found.ok()) co_return NoteFailedRead(*table, found.status());
  co_return data::ReadOf(*std::move(found), std::move(command));
}

base::Task<absl::StatusOr<data::ReadResult>> ShardEngine::ReadRows(base::Gate::Holder,
                                                                   TablePtr table,
                                                                   data::ReadCommand command,
                                                                   Began began) {
  const CompactionThrottle::Reading reading(*throttle_);
  absl::StatusOr<data::ReadResult> result = absl::UnknownError("");
  if (!command.key.has_value()) {
    result = co_await ReadRange(*table, std::move(command), /*gently=*/false);
  } else if (auto source = table->NewSource(data::Selection::Of(command)); source.ok()) {
    result = co_await data::Collect(*std::move(source), std::move(command));
  } else {
    result = source.status();
  }
  table->read_times().End(began, deps_.clock);
  if (!result.ok()) co_return NoteFailedRead(*table, result.status());
  table->CountDeadEntries(*result);
  co_return result;
}

base::Task<absl::StatusOr<data::ReadResult>> ShardEngine::ReadRange(Table& table,
                                                                    data::ReadCommand command,
                                                                    bool gently) {
  const RangeView view(layout_.sharding(), co_await table.views()->Consistent(),
                       data::Selection::Of(command));
  if (!view.damage().ok()) co_return view.damage();
  auto source = table.dropped_cells().Filter(
      view.NewSource(gently ? sstable::ReadPattern::kSequential : sstable::ReadPattern::kPaged));
  if (gently) source = std::make_unique<YieldingSource>(std::move(source));
  co_return co_await data::Collect(std::move(source), std::move(command));
}

absl::Status ShardEngine::NoteFailedRead(Table& table, const absl::Status& status) {
  if (!absl::IsDataLoss(status)) return status;
  // The files of a dropped table cannot be opened again.
  if (!table.closed().ok()) return table.closed();
  table.NoteCorruption(status);
  unchecked_indexes_.insert(table.schema().id);
  indexes_wanted_.Set();
  metrics_.corrupt_reads.Add();
  // A damaged block may be read often, so only the 1st, 2nd, 4th, 8th, ... read is logged.
  if (std::has_single_bit(metrics_.corrupt_reads.value()))
    deps_.log.Error("storage", base::ToStd(status.message()));
  return status;
}

base::Task<absl::StatusOr<data::IndexMatches>> ShardEngine::Find(data::IndexQuery query,
                                                                 base::Deadline deadline) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return ReadsStopped();
  THOLOS_CO_RETURN_IF_ERROR(CheckDeadline(deadline));
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(query.table));
  metrics_.reads.Add();
  const CompactionThrottle::Reading reading(*throttle_);
  auto found = co_await table->Find(std::move(query), deadline);
  if (!found.ok()) co_return NoteFailedRead(*table, found.status());
  co_return found;
}

}  // namespace tholos::storage
