// The reads that a shard runs: of its own partitions, and of token ranges over all shards.
#include <bit>
#include <functional>
#include <type_traits>
#include <utility>

#include "base/async/scheduler.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/read/rows_read.h"
#include "storage/shard_engine.h"
#include "storage/shards/range_view.h"

namespace tholos::storage {
namespace {

// A turn of a background read takes about 30 microseconds with rows of 1 KB.
constexpr uint32_t kGentleTurnSteps = 64;

absl::Status ReadsStopped() { return absl::UnavailableError("storage: the node is stopping"); }

base::Task<absl::StatusOr<data::EncodedResult>> MergeRange(const RangeView& view,
                                                           const data::ReadCommand& command,
                                                           data::DroppedCells dropped,
                                                           const RowsRead::Options& options) {
  RowsRead read(command, std::move(dropped), options);
  read.rows().AddRangeOf(view);
  if (!read.TryFinish()) THOLOS_CO_RETURN_IF_ERROR(co_await read.Finish());
  co_return read.TakeResult();
}

}  // namespace

// A read that has been admitted to its table.
struct ShardEngine::TableRead {
  base::Gate::Holder holder;
  TablePtr table;
  Began began;
};

// The view is the set of files and memtables as the read began.
struct ShardEngine::PartitionRead {
  PartitionRead(const Table& table, const data::ReadCommand& command,
                const RowsRead::Options& options)
      : view(table.view()), read(command, table.dropped_cells(), options) {
    read.rows().AddPartitionOf(*view);
  }
  const TableView::Ptr view;
  RowsRead read;
};

absl::Status ShardEngine::BeginRead(const data::ReadCommand& command, base::Deadline deadline,
                                    TableRead* read) {
  read->holder = gate_.Enter();
  if (!read->holder) return ReadsStopped();
  THOLOS_RETURN_IF_ERROR(CheckDeadline(deadline));
  const auto found = tables_.find(command.table);
  if (found == tables_.end()) return FindTable(command.table).status();
  metrics_.reads.Add();
  read->table = found->second;
  read->began = read->table->read_times().Begin(deps_.clock);
  return absl::OkStatus();
}

template <typename Result>
absl::StatusOr<Result> ShardEngine::EndRowRead(const TableRead& read,
                                               const data::ReadCommand& command,
                                               absl::StatusOr<data::RowState>&& state) {
  read.table->read_times().End(read.began, deps_.clock);
  if (!state.ok()) return NoteFailedRead(*read.table, state.status());
  read.table->NoteFoundRow(*state);
  if (read.table->NoteDeadParts(*command.key, *state)) budget_->WakeAll();
  if constexpr (std::is_same_v<Result, data::ReadResult>) {
    return data::ReadOf(*std::move(state), command);
  } else {
    return data::EncodedReadOf(*std::move(state), command);
  }
}

template <typename Result, typename Command>
base::Task<absl::StatusOr<Result>> ShardEngine::AwaitRow(
    TableRead read, Command command, base::Task<absl::StatusOr<data::RowState>> state) {
  const CompactionThrottle::Reading reading(*throttle_);
  co_return EndRowRead<Result>(read, command, co_await std::move(state));
}

base::Task<absl::StatusOr<data::ReadResult>> ShardEngine::Read(data::ReadCommand command,
                                                               base::Deadline deadline) {
  using Answer = base::Task<absl::StatusOr<data::ReadResult>>;
  TableRead read;
  if (absl::Status status = BeginRead(command, deadline, &read); !status.ok())
    return Answer::Ready(std::move(status));
  const std::optional<std::string_view> row = read.table->RowOf(command);
  if (!row.has_value() || (command.columns.has_value() && read.table->SkipsFindRow()))
    return DecodeRows(std::move(read), std::move(command), deadline);
  const CompactionThrottle::Reading reading(*throttle_);
  auto state = read.table->FindRow(*command.key, *row);
  if (auto ready = state.TakeReady())
    return Answer::Ready(EndRowRead<data::ReadResult>(read, command, *std::move(ready)));
  return AwaitRow<data::ReadResult>(std::move(read), std::move(command), std::move(state));
}

base::Task<absl::StatusOr<data::ReadResult>> ShardEngine::DecodeRows(TableRead read,
                                                                     data::ReadCommand command,
                                                                     base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(const data::EncodedResult result,
                             co_await ReadRows(std::move(read), command, deadline));
  co_return result.Decode();
}

base::Task<ShardEngine::ReadAnswer> ShardEngine::ReadEncoded(const data::ReadCommand& command,
                                                             base::Deadline deadline) {
  using Answer = base::Task<ReadAnswer>;
  TableRead read;
  if (absl::Status status = BeginRead(command, deadline, &read); !status.ok())
    return Answer::Ready(std::move(status));
  const std::optional<std::string_view> row = read.table->RowOf(command);
  if (!row.has_value() || read.table->SkipsFindRow())
    return ReadRows(std::move(read), command, deadline);
  const CompactionThrottle::Reading reading(*throttle_);
  auto state = read.table->FindRow(*command.key, *row);
  if (auto ready = state.TakeReady())
    return Answer::Ready(EndRowRead<data::EncodedResult>(read, command, *std::move(ready)));
  return AwaitRow<data::EncodedResult>(std::move(read), std::cref(command), std::move(state));
}

base::Task<ShardEngine::ReadAnswer> ShardEngine::ReadRows(TableRead read,
                                                          const data::ReadCommand& command,
                                                          base::Deadline deadline) {
  using Answer = base::Task<ReadAnswer>;
  if (!command.key.has_value()) return ReadRangeOf(std::move(read), command, deadline);
  if (!read.table->damage().ok()) return Answer::Ready(EndRead(read, read.table->damage()));
  const CompactionThrottle::Reading reading(*throttle_);
  auto partition = std::make_unique<PartitionRead>(
      *read.table, command,
      RowsRead::Options{.clock = deps_.clock,
                        .deadline = deadline,
                        .merge = {.faults = options_.faults},
                        .is_one_row = read.table->RowOf(command).has_value()});
  if (!partition->read.TryFinish()) return AwaitPartition(std::move(read), std::move(partition));
  read.table->CountFilesRead(partition->read.rows().files_opened());
  return Answer::Ready(EndRead(read, partition->read.TakeResult()));
}

base::Task<ShardEngine::ReadAnswer> ShardEngine::AwaitPartition(
    TableRead read, std::unique_ptr<PartitionRead> partition) {
  const CompactionThrottle::Reading reading(*throttle_);
  const absl::Status status = co_await partition->read.Finish();
  read.table->CountFilesRead(partition->read.rows().files_opened());
  co_return EndRead(read, status.ok() ? ReadAnswer(partition->read.TakeResult()) : status);
}

base::Task<ShardEngine::ReadAnswer> ShardEngine::ReadRangeOf(TableRead read,
                                                             const data::ReadCommand& command,
                                                             base::Deadline deadline) {
  const CompactionThrottle::Reading reading(*throttle_);
  co_return EndRead(read, co_await ReadRange(*read.table, command, deadline, /*gently=*/false));
}

ShardEngine::ReadAnswer ShardEngine::EndRead(const TableRead& read, ReadAnswer&& result) {
  read.table->read_times().End(read.began, deps_.clock);
  if (!result.ok()) return NoteFailedRead(*read.table, result.status());
  if (read.table->NoteDeadParts(*result)) budget_->WakeAll();
  return std::move(result);
}

base::Task<ShardEngine::ReadAnswer> ShardEngine::ReadRange(Table& table,
                                                           const data::ReadCommand& command,
                                                           base::Deadline deadline, bool gently) {
  const RangeView view(layout_.sharding(), co_await table.views()->Consistent(),
                       data::Selection::Of(command));
  if (!view.damage().ok()) co_return view.damage();
  CursorMemory::Share memory(*cursor_memory_, view.runs());
  THOLOS_CO_RETURN_IF_ERROR(co_await memory.Await(deps_.clock, deadline));
  RowsRead::Options options{.clock = deps_.clock,
                            .deadline = deadline,
                            .merge = {sstable::ReadPattern::kPaged, options_.faults}};
  if (gently) {
    options.turn_steps = kGentleTurnSteps;
    options.merge.pattern = sstable::ReadPattern::kSequential;
    options.merge.read_ahead_bytes = std::min<uint64_t>(command.bytes_limit, kSharedReadAheadBytes);
  }
  // The kernel lets requests interrupt a background thread. Under heavy load it would starve there, while a shard gives it a share.
  if (gently && base::CurrentClientLoad() == base::ClientLoad::kLight)
    co_return co_await base::RunOn(deps_.executor.background(),
                                   MergeRange(view, command, table.dropped_cells(), options));
  co_return co_await memory.Run(deps_.executor, shard_,
                                MergeRange(view, command, table.dropped_cells(), options));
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
