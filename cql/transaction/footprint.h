// The partitions and rows that the statements of a transaction name.
#pragma once

#include <bitset>
#include <optional>
#include <vector>

#include "coordinator/transaction/transaction.h"
#include "cql/plan.h"

namespace tholos::cql {

class Footprint {
 public:
  // These return the partition's index. kInvalid: there are too many.
  absl::StatusOr<size_t> AddRead(const data::TableId& table, const data::DecoratedKey& key,
                                 const std::vector<data::Slice>& ranges);
  absl::StatusOr<size_t> AddWrite(const data::TableId& table, const data::DecoratedKey& key,
                                  const std::vector<std::string>& rows);
  // Every execution of the request names this partition. The last such one keeps the request id in any case.
  void MarkStable(size_t partition) { stable_ = partition; }
  bool empty() const { return reads_.empty(); }
  size_t slices() const { return slices_; }

  // Runs the transaction on these partitions, with the request's id and level. Once.
  base::Task<absl::Status> Run(coordinator::Transaction transaction, Request& request);
  // After Run: the partition that has the note of the request id in any case.
  const std::pair<data::TableId, data::DecoratedKey>& noted() const { return noted_; }

 private:
  std::vector<data::ReadCommand> reads_;
  std::bitset<coordinator::Transaction::kPartitionsMax> written_;
  size_t slices_ = 0;
  std::optional<size_t> stable_;
  std::pair<data::TableId, data::DecoratedKey> noted_;
};

}  // namespace tholos::cql
