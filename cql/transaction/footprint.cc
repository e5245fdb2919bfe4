#include "cql/transaction/footprint.h"

#include <algorithm>

#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/forwarding.h"
#include "coordinator/transaction/record.h"
#include "cql/statistics/shard_statistics.h"
#include "ring/quorums.h"

namespace tholos::cql {
namespace {

// With uuid() in each partition key, a retry would meet none of the first attempt's notes. Both therefore also lock
// a partition whose key is the request id. Nothing is written to it.
absl::Status AddPartitionOfId(const Request& request, coordinator::Transaction* transaction) {
  if (!request.id.has_value()) return absl::OkStatus();
  const bool possible = transaction->reads.size() < coordinator::Transaction::kPartitionsMax &&

                        (transaction->serial == coordinator::ConsistencyLevel::kSerial ||
                         std::ranges::all_of(
                             transaction->reads,
                             [&request](const data::ReadCommand& read) {
                               return ring::IsInOneDatacenter(*request.state, read.table);
                             }));
  if (!possible) {
    if (request.connection_note.has_value()) return absl::OkStatus();
    return base::InvalidRequest(
        "a request id cannot protect this write, because a function such as uuid() makes its "
        "partition keys: bind the keys instead");
  }
  const std::string key(request.id->AsBytes());
  data::ReadCommand read = transaction->reads.back();
  read.key = data::DecoratedKey{data::TokenOf(key), key};
  transaction->note_partition = transaction->reads.size();
  transaction->reads.push_back(std::move(read));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<size_t> Footprint::AddRead(const data::TableId& table, const data::DecoratedKey& key,
                                          const std::vector<data::Slice>& ranges) {
  const size_t index = std::ranges::find_if(reads_,
                                            [&](const data::ReadCommand& read) {
                                              return read.table == table && read.key == key;
                                            }) -
                       reads_.begin();
  if (index == coordinator::Transaction::kPartitionsMax)
    return base::InvalidRequest(
        base::StrCat("a transaction, or a write to a table with a transactional_mode, may name ",
                     index, " partitions"));
  if (index == reads_.size()) reads_.push_back({.table = table, .key = key});
  std::vector<data::Slice>& slices = reads_[index].slices;
  slices.insert(slices.end(), ranges.begin(), ranges.end());
  slices_ += ranges.size();
  return index;
}

absl::StatusOr<size_t> Footprint::AddWrite(const data::TableId& table,
                                           const data::DecoratedKey& key,
                                           const std::vector<std::string>& rows) {
  THOLOS_ASSIGN_OR_RETURN(const size_t index, AddRead(table, key, {}));
  for (const std::string& row : rows) reads_[index].slices.push_back({row, data::Behind(row)});
  slices_ += rows.size();
  written_[index] = true;
  return index;
}

base::Task<absl::Status> Footprint::Run(coordinator::Transaction transaction, Request& request) {
  coordinator::RequestOptions options = request.routing;
  if (coordinator::IsSerial(options.consistency)) transaction.serial = options.consistency;
  if (coordinator::IsSerial(options.consistency) || !transaction.may_write)
    options.consistency = coordinator::QuorumLevelOf(transaction.serial);
  for (data::ReadCommand& read : reads_) {
    // No slices would mean all rows. This one has only the row of a table without clustering columns.
    if (read.slices.empty()) read.slices.push_back({"", data::Behind("")});
    read.now_seconds = request.wall_seconds();
    if (transaction.read_page == nullptr && !coordinator::IsForwarded(request.forwarding))
      (written_[&read - reads_.data()] ? NotePartitionWrite : NotePartitionRead)(
          *request.services, read.table, *read.key);
  }
  transaction.reads = std::move(reads_);
  if (transaction.may_write) {
    transaction.request = request.id;
    transaction.attempt = request.attempt;
    transaction.connection_note = request.connection_note;
    transaction.note_partition = stable_.value_or(0);
    if (!stable_.has_value()) THOLOS_CO_RETURN_IF_ERROR(AddPartitionOfId(request, &transaction));
    // Both runs of a forwarded statement must lock the partition that has its note.
    if (stable_.has_value() && !transaction.own_timestamp.has_value())
      options.forwarding = request.forwarding;
    request.effects.sent = coordinator::WriteType::kCas;
    if (transaction.result != nullptr) {
      const data::ReadCommand& noted = transaction.reads[transaction.note_partition];
      noted_ = {noted.table, *noted.key};
    }
  }
  const bool has_note =
      transaction.request.has_value() || coordinator::HasTwoRuns(options.forwarding);
  for (size_t i = 0; i < transaction.reads.size(); ++i)
    if (!written_[i] && (!has_note || i != transaction.note_partition))
      transaction.only_read.push_back(i);
  absl::Status outcome =
      co_await request.services->coordinator.Transact(std::move(transaction), std::move(options));
  request.effects.possible = outcome.ok() && request.effects.sent.has_value();
  co_return outcome;
}

}  // namespace tholos::cql
