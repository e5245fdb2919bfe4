#include "cql/transaction/ordered_write.h"

#include "base/status_macros.h"
#include "cql/statements/batch.h"

namespace tholos::cql {

absl::Status OrderedWrite::Add(const WritePlan& plan, Request& request) {
  if (plan.has_timestamp()) return base::InvalidRequest(kNoTimestamp);
  THOLOS_ASSIGN_OR_RETURN(WritePlan::Bound bound, plan.Bind(request));
  if (bound.targets.rows.empty() && plan.rows() == WritePlan::Rows::kCells)
    return absl::OkStatus();  // IN ()
  std::vector<size_t> partitions;
  for (const data::DecoratedKey& key : bound.targets.partitions) {
    THOLOS_ASSIGN_OR_RETURN(partitions.emplace_back(),
                            footprint_.Add(plan.table().id, key, bound.targets.rows));
  }
  statements_.push_back({&plan, std::move(bound), std::move(partitions)});
  return absl::OkStatus();
}

absl::StatusOr<std::vector<data::Partition>> OrderedWrite::Decide(
    const std::vector<data::Partition>& found, data::Timestamp timestamp, Request& request) {
  constexpr size_t kUpdateBytesMax = 32 << 20;
  request.wall_micros = timestamp;
  request.list_elements = 0;
  std::vector<data::Partition> updates(found.size());
  size_t bytes = 0;
  for (auto& [plan, bound, partitions] : statements_) {
    for (const size_t i : partitions) {
      updates[i].key = found[i].key;
      bound.targets.partitions = {found[i].key};
      THOLOS_ASSIGN_OR_RETURN(data::Partition update,
                              plan->MakeUpdate(&bound, found[i], timestamp, request));
      bytes += data::ApproximateBytes(update);
      if (bytes > kUpdateBytesMax)
        return base::InvalidRequest("the write is too large for one transaction");
      AddToPartition(&updates[i], std::move(update));
    }
  }
  return updates;
}

base::Task<absl::Status> OrderedWrite::Run(Request& request) {
  if (footprint_.empty()) return base::Task<absl::Status>::Ready(absl::OkStatus());
  coordinator::Transaction transaction;
  transaction.decide = [this, &request](const auto& found, data::Timestamp timestamp) {
    return Decide(found, timestamp, request);
  };
  return footprint_.Run(std::move(transaction), request);
}

}  // namespace tholos::cql
