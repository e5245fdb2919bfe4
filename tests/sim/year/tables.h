// The clients of the three tables that are written without conditions, and the models of their
// partitions. Each public coroutine is one step of a client.
//
//   cells     A few hot partitions with all kinds of columns, written and read all the time.
//   ledger    Each row is written once and perhaps deleted. Only audits read it, replica by replica,
//             so no read repair hides a replica that lacks a write.
//   counters  Two counters a partition. A partition is used until one has had 31 increments.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "tests/sim/year/cell_model.h"
#include "tests/sim/year/world.h"

namespace tholos::sim::year {

// The CREATE TABLE statement of cells, ledger, counters or locks.
std::string DefinitionOf(const std::string& table);
// The options of a new table that follow from the features, each after " AND ".
std::string TableOptions(const World& world);
// Drops `cells` or its restored `copy`, and their views.
Task<void> DropWithViews(World& world, std::string table);
// Node n has a view that the cluster has dropped. If that holds before and after a read, the read may lack the writes of other
// nodes, which no longer write entries.
bool MissesDropOfView(World& world, int n, const std::string& name);
// The bytes of a bigint.
int64_t NumberOf(std::string_view bytes);

class Tables {
 public:
  static constexpr int64_t kCellPartitions = 4;
  static constexpr int64_t kLedgerPartitions = 24;

  struct LedgerRow {
    int64_t partition = 0;
    int64_t row = 0;
    RequestPtr insert;
  };

  explicit Tables(World& world);

  // tables_cells.cc
  Task<void> WriteCells();
  Task<void> ReadCells();
  Task<void> SearchCells();

  // tables_views.cc
  Task<void> UseViews();

  // tables_ledger.cc
  Task<void> WriteLedger();
  Task<void> AggregateLedger();
  Task<void> DeleteFromLedger();
  Task<LedgerRow> InsertIntoLedger(int n, int64_t partition, Level level, absl::Duration timeout);
  Task<void> ReadLedger(int n, int64_t partition, absl::Duration timeout);
  // Whether replica n itself has the row.
  Task<bool> ReplicaHas(int n, LedgerRow row);
  // The logged batches so far need not be complete: their batchlog entries may be given up.
  void ForgetBatches() { batches_.clear(); }

  // tables_counters.cc
  Task<void> Increment(int n);
  // Increments each hot counter at ALL, without a request id.
  Task<void> IncrementOnAllReplicas(int n);
  Task<void> UseCounters();

  // tables.cc
  // Truncates one of the four tables, or drops and creates it.
  Task<void> EmptyTable();
  // Checks all three tables. The cluster is at rest, and the clients are paused.
  Task<void> Audit();
  // Checks all rows of a restored copy of a table. They must be what `read` could have returned.
  void CheckCopy(const std::string& table, const Request& read, const Answer& rows);

 private:
  // A statement on one partition, and what it changes.
  struct Modification {
    std::string text;
    CellModel* model = nullptr;
    std::vector<CellChange> changes;
  };
  struct Counters {
    CellModel model;
    int increments[2] = {};
    std::vector<RequestPtr> requests;
  };
  using Partitions = std::map<int64_t, Cells>;

  Level WriteLevel();
  Level ReadLevel();
  std::optional<Micros> ClientTimestamp();
  // Enters the changes into their models and sends the request.
  Task<void> Modify(RequestPtr request, std::vector<Modification> parts, SendOptions options);
  // Reads one partition, and has the model judge the answer.
  Task<absl::Status> ReadPartition(RequestPtr request, CellModel* model, CellRange range,
                                   SendOptions options);
  static Partitions CellsOf(const Answer& answer);
  void Report(const std::string& where, const std::string& wrong);
  void CheckValid(const std::string& table, const Request& request, const absl::Status& status);

  Modification AnyModification(int64_t partition, std::optional<Micros> timestamp);
  Modification AnyDelete(int64_t partition, const std::string& with);
  Modification AnyCollectionUpdate(int64_t partition, const std::string& with);
  Task<void> ReadViewByRow(int64_t row);
  // Returns what is wrong.
  Task<std::string> ReadViewByValue(int64_t partition, int64_t row);
  Modification LedgerInsert(const LedgerRow& row);
  LedgerRow NewLedgerRow(int64_t partition);
  Task<void> InsertIfNotExists();
  Task<void> InsertPair();
  Task<void> DeleteLedgerRow(LedgerRow row);
  Task<Cells> ReadReplica(int n, int64_t partition);
  Task<void> AuditLedgerPartition(int64_t partition);
  Task<void> AuditBatches();
  Modification NextIncrement(size_t partition, int row);
  Task<absl::Status> ReadCounters(size_t partition, Level level);

  World& world_;
  std::deque<CellModel> cells_;
  std::deque<CellModel> ledger_;
  std::deque<Counters> counters_;
  std::vector<size_t> hot_counters_;
  std::vector<LedgerRow> deletable_;
  std::vector<std::pair<LedgerRow, LedgerRow>> batches_;  // logged, and not acknowledged
};

}  // namespace tholos::sim::year
