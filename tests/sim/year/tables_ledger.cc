// The statements on the table `ledger`, and its audit. A row's value is its clustering key.
#include <utility>

#include "base/strings.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {
namespace {

std::string SelectLedger(int64_t partition) {
  return base::StrCat("SELECT p, c, v FROM y.ledger WHERE p = ", partition);
}

}  // namespace

Tables::LedgerRow Tables::NewLedgerRow(int64_t partition) {
  return {partition % kLedgerPartitions, world_.NextValue()};
}

Tables::Modification Tables::LedgerInsert(const LedgerRow& row) {
  return {.text = base::StrCat("INSERT INTO y.ledger (p, c, v) VALUES (", row.partition, ", ",
                               row.row, ", ", row.row, ")"),
          .model = &ledger_[static_cast<size_t>(row.partition)],
          .changes = {{.cells = CellRange::Of({row.row, 'v'}), .value = row.row}}};
}

Task<Tables::LedgerRow> Tables::InsertIntoLedger(int n, int64_t partition, Level level,
                                                 absl::Duration timeout) {
  LedgerRow row = NewLedgerRow(partition);
  std::vector<Modification> parts = {LedgerInsert(row)};
  row.insert = world_.NewRequest(n, level, parts[0].text);
  co_await Modify(row.insert, std::move(parts),
                  {.timeout = timeout, .timestamp = ClientTimestamp()});
  co_return row;
}

Task<void> Tables::WriteLedger() {
  if (world_.Sometimes(Feature::kDeletes, 0.25)) co_return co_await DeleteFromLedger();
  if (world_.Sometimes(Feature::kLwtThenDelete, 0.1)) co_return co_await InsertIfNotExists();
  if (world_.Sometimes(Feature::kBatches, 0.15)) co_return co_await InsertPair();
  const Level level = world_.Sometimes(Feature::kOtherLevels, 0.3)
                          ? world_.Pick<Level>({Level::kEachQuorum, Level::kAll})
                          : Level::kQuorum;
  const absl::Duration timeout =
      world_.Sometimes(Feature::kSlowWrites, 0.7) ? absl::Seconds(2) : absl::Milliseconds(400);
  LedgerRow row = co_await InsertIntoLedger(
      world_.AnyNode(), world_.random().Between(0, kLedgerPartitions - 1), level, timeout);
  deletable_.push_back(std::move(row));
}

// Half of the deletes take the latest row, whose insert may still be in a hint.
Task<void> Tables::DeleteFromLedger() {
  if (deletable_.empty()) co_return;
  if (world_.Chance(0.5))
    std::swap(deletable_[world_.random().Below(deletable_.size())], deletable_.back());
  LedgerRow row = std::move(deletable_.back());
  deletable_.pop_back();
  co_await DeleteLedgerRow(std::move(row));
}

Task<void> Tables::DeleteLedgerRow(LedgerRow row) {
  std::vector<Modification> parts = {
      {.text = base::StrCat("DELETE FROM y.ledger WHERE p = ", row.partition, " AND c = ", row.row),
       .model = &ledger_[static_cast<size_t>(row.partition)],
       .changes = {{.cells = {row.row, row.row}}}}};
  const RequestPtr request = world_.NewRequest(world_.AnyNode(), Level::kQuorum, parts[0].text);
  co_await Modify(request, std::move(parts), {.timestamp = ClientTimestamp()});
}

// This is a lease: it is taken with a condition, and given back without one.
Task<void> Tables::InsertIfNotExists() {
  LedgerRow row = NewLedgerRow(world_.random().Between(0, kLedgerPartitions - 1));
  std::vector<Modification> parts = {LedgerInsert(row)};
  row.insert =
      world_.NewRequest(world_.AnyNode(), Level::kQuorum, parts[0].text + " IF NOT EXISTS");
  co_await Modify(row.insert, std::move(parts), {});
  if (row.insert->result != Result::kDone || world_.Chance(0.3)) co_return;
  co_await base::SleepFor(world_.Millis(2, 50));
  co_await DeleteLedgerRow(std::move(row));
}

Task<void> Tables::InsertPair() {
  LedgerRow first = NewLedgerRow(world_.random().Between(0, kLedgerPartitions - 1));
  LedgerRow second = NewLedgerRow(first.partition + 1);
  std::vector<Modification> parts = {LedgerInsert(first), LedgerInsert(second)};
  first.insert = second.insert = world_.NewRequest(
      world_.AnyNode(), Level::kQuorum,
      base::StrCat("BEGIN BATCH ", parts[0].text, "; ", parts[1].text, "; APPLY BATCH"));
  co_await Modify(first.insert, std::move(parts), {});
  if (first.insert->result == Result::kUnknown) batches_.emplace_back(first, second);
}

Task<void> Tables::ReadLedger(int n, int64_t partition, absl::Duration timeout) {
  (void)co_await ReadPartition(world_.NewRequest(n, Level::kQuorum, SelectLedger(partition)),
                               &ledger_[static_cast<size_t>(partition)], {}, {.timeout = timeout});
}

// The replicas compute this. A maximum names its row, and says that no greater one is there.
Task<void> Tables::AggregateLedger() {
  const RequestPtr request = world_.NewRequest(world_.AnyNode(), Level::kQuorum,
                                               "SELECT p, max(v) FROM y.ledger GROUP BY p");
  const Answer answer = co_await world_.Send(request);
  if (!answer.status.ok()) co_return;
  ++world_.report().reads;
  std::map<int64_t, int64_t> maxima;
  for (const auto& row : answer.rows)
    maxima[NumberOf(row[0].value_or(""))] = NumberOf(row[1].value_or(""));
  for (int64_t p = 0; p < kLedgerPartitions; ++p) {
    const int64_t greatest = maxima[p];
    const Cells found = greatest == 0 ? Cells() : Cells{{{greatest, 'v'}, greatest}};
    Report("ledger", ledger_[static_cast<size_t>(p)].Check(
                         *request, {.first_row = 0, .column = 'v'}, found, greatest));
  }
}

// A coordinator that is a replica answers a read at ONE itself.
Task<Cells> Tables::ReadReplica(int n, int64_t partition) {
  Cells found;
  const auto attempt = [&]() -> Task<absl::Status> {
    const RequestPtr request = world_.NewRequest(n, Level::kOne, SelectLedger(partition));
    const Answer answer = co_await world_.Send(request);
    if (!answer.status.ok()) co_return answer.status;
    ++world_.report().reads;
    found = CellsOf(answer)[partition];
    Report("ledger", ledger_[static_cast<size_t>(partition)].Check(*request, {}, found));
    co_return absl::OkStatus();
  };
  co_await world_.Insist("a read of the ledger", attempt);
  co_return found;
}

Task<bool> Tables::ReplicaHas(int n, LedgerRow row) {
  co_return (co_await ReadReplica(n, row.partition)).contains({row.row, 'v'});
}

// Replicas whose answers a QUORUM read must not return are fewer than a quorum.
Task<void> Tables::AuditLedgerPartition(int64_t partition) {
  const CellModel& model = ledger_[static_cast<size_t>(partition)];
  const std::vector<Cell> cells = model.Written({});
  if (cells.empty()) co_return;
  const std::vector<int> replicas = world_.ReplicasOf(partition);
  std::vector<std::vector<int>> wrong(cells.size());
  for (const int n : replicas) {
    const RequestPtr quorum_read = world_.NewRequest(n, Level::kQuorum, "");
    const Cells found = co_await ReadReplica(n, partition);
    quorum_read->ended = world_.now();
    const std::vector<bool> allowed = model.Allows(*quorum_read, found);
    for (size_t i = 0; i < cells.size(); ++i) {
      if (allowed[i]) continue;
      wrong[i].push_back(n);
      if (wrong[i].size() <= replicas.size() / 2) continue;
      std::string names;
      for (const int each : wrong[i]) base::StrAppend(&names, " n", each);
      Report("ledger", base::StrCat("row ", cells[i].row, " of partition ", partition,
                                    found.contains(cells[i]) ? " is back" : " is missing", " on",
                                    names, ", a quorum of its ", replicas.size(), " replicas",
                                    model.HistoryOf(cells[i])));
    }
  }
}

// A logged batch is applied wholly or not at all, unless its batchlog replicas were lost.
Task<void> Tables::AuditBatches() {
  const Timeline& timeline = world_.timeline();
  for (const auto& pair : std::exchange(batches_, {})) {
    const Request& batch = *pair.first.insert;
    const std::vector<Wipe>& wipes = timeline.WipesOf("ledger");
    if (Overlaps(timeline.replica_losses, batch.began, kNever) ||
        Overlaps(timeline.damages, batch.began, kNever) ||
        (!wipes.empty() && !wipes.back().IsBefore(batch))) {
      continue;
    }
    const auto attempt = [&]() -> Task<absl::Status> {
      bool first = false, second = false;
      for (const int n : world_.ReplicasOf(pair.first.partition))
        first = first || co_await ReplicaHas(n, pair.first);
      for (const int n : world_.ReplicasOf(pair.second.partition))
        second = second || co_await ReplicaHas(n, pair.second);
      co_return first == second ? absl::OkStatus() : absl::DataLossError(batch.ToString());
    };
    co_await world_.Insist("the completion of a logged batch", attempt, absl::Seconds(2));
  }
}

}  // namespace tholos::sim::year
