#include "cql/transaction/footprint.h"

#include <algorithm>

#include "base/strings.h"
#include "cql/statistics/shard_statistics.h"

namespace tholos::cql {

absl::StatusOr<size_t> Footprint::Add(const data::TableId& table, const data::DecoratedKey& key,
                                      const std::vector<std::string>& rows,
                                      const std::vector<data::Slice>& ranges) {
  const size_t index = std::ranges::find_if(reads_,
                                            [&](const data::ReadCommand& read) {
                                              return read.table == table && read.key == key;
                                            }) -
                       reads_.begin();
  if (index == coordinator::Transaction::kPartitionsMax)
    return base::InvalidRequest(base::StrCat(
        "a transaction, or a write to a table with transactional_mode = 'full', may name ", index,
        " partitions"));
  if (index == reads_.size()) reads_.push_back({.table = table, .key = key});
  std::vector<data::Slice>& slices = reads_[index].slices;
  slices.insert(slices.end(), ranges.begin(), ranges.end());
  for (const std::string& row : rows) slices.push_back({row, data::Behind(row)});
  slices_ += rows.size() + ranges.size();
  return index;
}

base::Task<absl::Status> Footprint::Run(coordinator::Transaction transaction, Request& request) {
  for (data::ReadCommand& read : reads_) {
    // No slices would mean all rows. This one has only the row of a table without clustering columns.
    if (read.slices.empty()) read.slices.push_back({"", data::Behind("")});
    read.now_seconds = request.wall_seconds();
    (transaction.may_write ? NotePartitionWrite : NotePartitionRead)(*request.services, read.table,
                                                                     *read.key);
  }
  transaction.reads = std::move(reads_);
  coordinator::RequestOptions options = request.routing;
  if (coordinator::IsSerial(options.consistency)) transaction.serial = options.consistency;
  if (coordinator::IsSerial(options.consistency) || !transaction.may_write)
    options.consistency = coordinator::QuorumLevelOf(transaction.serial);
  if (transaction.may_write) transaction.request = request.id;
  return request.services->coordinator.Transact(std::move(transaction), std::move(options));
}

}  // namespace tholos::cql
