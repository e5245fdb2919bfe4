#include "cql/transaction/ordered_write.h"

#include <algorithm>
#include "base/status_macros.h"
#include "data/balanced_merge.h"

namespace tholos::cql {

absl::Status OrderedWrite::Add(const WritePlan& plan, Request& request) {
  if (has_full_table_ && plan.has_timestamp()) return base::InvalidRequest(kNoTimestamp);
  request.repeatable.reset();
  request.effects.id_is_optional = request.has_request_time && !has_full_table_;
  THOLOS_ASSIGN_OR_RETURN(WritePlan::Bound bound, plan.Bind(request));
  THOLOS_RETURN_IF_ERROR(
      plan.CountExpansion(bound, bound.targets.partitions.size(), request).status());
  if (!has_full_table_) {
    // With the ballot's timestamp it could win over the client's next ordinary write.
    THOLOS_ASSIGN_OR_RETURN(bound.stamp.timestamp, plan.MakeTimestamp(request));
    own_timestamp_ = std::max(own_timestamp_.value_or(data::kNoTimestamp), bound.stamp.timestamp);
  }
  if (bound.targets.rows.empty() && plan.rows() == WritePlan::Rows::kCells)
    return absl::OkStatus();  // IN ()
  std::vector<size_t> partitions;
  for (const data::DecoratedKey& key : bound.targets.partitions) {
    THOLOS_ASSIGN_OR_RETURN(partitions.emplace_back(),
                            footprint_.AddWrite(plan.table().id, key, bound.targets.rows));
    if (!plan.has_volatile_partition()) footprint_.MarkStable(partitions.back());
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
  absl::InlinedVector<data::PartitionMerge, 1> merges(found.size());
  size_t bytes = 0;
  for (auto& [plan, bound, partitions] : statements_) {
    for (const size_t i : partitions) {
      updates[i].key = found[i].key;
      bound.targets.partitions = {found[i].key};
      THOLOS_ASSIGN_OR_RETURN(
          data::Partition update,
          plan->MakeUpdate(&bound, found[i], has_full_table_ ? timestamp : bound.stamp.timestamp,
                           request));
      bytes += data::ApproximateBytes(update);
      if (bytes > kUpdateBytesMax)
        return base::InvalidRequest("the write is too large for one transaction");
      merges[i].Add(std::move(update));
    }
  }
  for (size_t i = 0; i < updates.size(); ++i) std::move(merges[i]).MoveInto(&updates[i]);
  return updates;
}

base::Task<absl::Status> OrderedWrite::Run(Request& request) {
  if (footprint_.empty()) co_return absl::OkStatus();
  if (request.expanded_bytes > 0)
    THOLOS_CO_RETURN_IF_ERROR(
        co_await request.Charge(kCopiesOfDecidedWrite * request.expanded_bytes));
  coordinator::Transaction transaction{.own_timestamp = own_timestamp_};
  if (!has_full_table_) transaction.serial = request.serial_consistency;
  if (!has_full_table_ && request.routing.attempts_stay_local) {
    transaction.serial = coordinator::ConsistencyLevel::kLocalSerial;
    transaction.in_datacenter = true;
  }
  transaction.decide = [this, &request](const auto& found, data::Timestamp timestamp) {
    return Decide(found, timestamp, request);
  };
  co_return co_await footprint_.Run(std::move(transaction), request);
}

}  // namespace tholos::cql
