// Counters, transactions and a view of the vault, which go through havoc beside it.
//
//   Always           An increment counts at most once, and what was refused never shows. Once all nodes report "ok", new increments
//                    and transactions succeed, and the view has the rows of its table, after a sweep at the latest.
//   After one loss   Every acknowledged increment and transaction is there, and no transaction is there in part.
#pragma once

#include <array>
#include <map>
#include <set>
#include <vector>

#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class SideTables {
 public:
  explicit SideTables(World& world) : world_(world) {}

  // Each exists only with the feature of its kind.
  Task<void> Create(absl::Duration grace);
  // Sends some increments and transactions side by side.
  Task<void> Write();
  // All nodes report "ok". `whole`: no more than one node has ever lost data, and the ring has not changed.
  Task<void> Check(bool whole);
  // An error if the view lacks a row.
  Task<absl::Status> CompareView();

 private:
  static constexpr int64_t kPartitions = 6;
  struct Transaction {
    RequestPtr request;
    std::array<int64_t, 2> partitions;
  };
  using Numbers = std::set<int64_t>;

  bool Has(Feature kind) const { return world_.Has(Feature::kHavocClients) && world_.Has(kind); }
  Task<absl::Status> Increment();
  Task<absl::Status> Transact();
  // The first column of all rows.
  Task<Numbers> Read(Level level, std::string select);
  Task<void> CheckCounters(bool whole);
  Task<void> CheckTransactions(bool whole);
  void Judge(const Request& request, int64_t times, bool whole);

  World& world_;
  std::vector<RequestPtr> increments_;  // Each has its own digit to the base of four.
  std::map<int64_t, Transaction> transactions_;
  Micros recovered_ = kNever;  // Nothing that begins after this can be lost.
};

}  // namespace tholos::sim::year
