// A transaction's lock or commit. It stands in an open Paxos proposal in place of the write, and in the batchlog in place
// of the mutations. docs/internals/transactions.md has the layout.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/decide/proposal.h"

namespace tholos::coordinator {

struct TransactionRecord {
  base::Uuid id;         // of one attempt
  uint64_t epoch = 0;    // A node of this epoch knows all the tables.
  absl::Duration lease;  // Others wait this long before they finish or abort it.
  // A partition of each keyspace, in lock order. The first whose keyspace exists decides the outcome.
  std::vector<replica::DecisionPlace> anchors = {};
  // Of a commit: that of its writes. Of a lock that was sent together with the anchor's: the only ballot at which that one counts.
  data::Timestamp timestamp = 0;
  // Only a commit has these. They are replica::Write::body, and include the notes of a request id.
  std::vector<std::string> writes = {};

  bool is_commit() const { return !writes.empty(); }
};

// Tells a record from an encoded mutation.
bool IsTransactionRecord(std::string_view bytes);
std::string Encode(const TransactionRecord& record);
absl::StatusOr<TransactionRecord> DecodeTransactionRecord(std::string_view bytes);
// Nothing if the proposal is settled, or is that of a lightweight transaction.
absl::StatusOr<std::optional<TransactionRecord>> RecordOf(const Proposal& proposal);

}  // namespace tholos::coordinator
