// A snapshot can have part of a transaction whose commit is in no shipped log. A backup with logs therefore ends only after
// the transactions that were open at its snapshots, so that every time that it can restore has all their writes.
#pragma once

#include <atomic>
#include <tuple>
#include <vector>

#include "backup/context.h"

namespace tholos::backup {

// Half of ClockSkew::kRoundTripMax, and the drift within ClockSkew::kSampleAgeMax.
inline constexpr absl::Duration kSkewMeasuringError = absl::Milliseconds(300);

// The Paxos tables, which hold the commits of transactions.
std::vector<std::shared_ptr<const data::TableSchema>> TablesWithCommits(
    const ring::ClusterState& state);

struct FinishedTransactions {
  int64_t micros = 0;
  std::vector<data::TableId> incomplete;  // The node may have lost commits in these Paxos tables.

  static auto Fields(auto& m) { return std::tie(m.micros, m.incomplete); }
};

// Ends each transaction whose commit this node has in one of the Paxos tables. kUnavailable: one cannot be completed now.
Task<absl::StatusOr<FinishedTransactions>> FinishOpenTransactions(Context& context,
                                                                  std::vector<data::TableId> tables,
                                                                  const std::atomic<bool>& stop);

}  // namespace tholos::backup
