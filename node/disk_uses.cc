#include "node/disk_uses.h"

#include <algorithm>

#include "coordinator/decide/proposal.h"
#include "coordinator/system_schema.h"
#include "coordinator/transaction/record.h"
#include "coordinator/write/batchlog.h"
#include "data/codec.h"
#include "replica/write.h"

namespace tholos::node {
namespace {

bool IsBatchWithData(const data::Cell& cell) {
  const auto batch = coordinator::DecodeBatch(cell.value);
  return batch.ok() && !std::ranges::all_of(batch->mutations, storage::OnlyDeletes);
}

// A proposal that is recovered has a later ballot than its first. The records of a transaction also serve to abort it.
bool IsNewProposalWithData(const data::Cell& cell) {
  const auto proposal = coordinator::DecodeProposal(cell.value);
  if (!proposal.ok() || proposal->last_write() != cell.timestamp ||
      coordinator::IsTransactionRecord(proposal->write))
    return false;
  const auto write = replica::Write::Parse(proposal->write);
  return write.ok() && !storage::OnlyDeletes(write->mutation());
}

}  // namespace

storage::DiskUse DiskUseOf(const data::TableSchema& table, std::string_view encoded_mutation) {
  using enum storage::DiskUse;
  // DROP TABLE revokes permissions, and a password must be changeable.
  if (table.keyspace == "system_auth") return kDeletion;
  const bool is_batch = table.id == coordinator::BatchesTable().id;
  if (!is_batch && table.name != replica::kDecisionsTable)
    return table.keyspace == coordinator::kLocalKeyspace ? kState : kData;
  const auto mutation = data::DecodeMutation(encoded_mutation);
  const auto has_data = [is_batch](const data::Row& row) {
    return std::ranges::any_of(row.cells, is_batch ? IsBatchWithData : IsNewProposalWithData);
  };
  return !mutation.ok() || std::ranges::any_of(mutation->update.rows, has_data) ? kData
                                                                                : kCoordination;
}

}  // namespace tholos::node
