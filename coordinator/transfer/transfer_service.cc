#include "coordinator/transfer/transfer_service.h"

#include <memory>
#include <vector>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"
#include "rpc/verbs/transfer.h"

namespace tholos::coordinator {

void TransferService::RegisterWith(rpc::Transport& transport) {
  transport.Handle(rpc::kTransferVerb,
                   [this](rpc::Incoming message) { return Handle(std::move(message)); });
}

base::Task<absl::StatusOr<std::string>> TransferService::Handle(rpc::Incoming message) {
  if (message.body.empty()) co_return absl::DataLossError("malformed transfer: it is empty");
  const auto kind = static_cast<TransferKind>(message.body.front());
  const std::string_view body = std::string_view(message.body).substr(1);
  // A node that is behind would take a write for a new table for one of a dropped table.
  if (message.epoch > deps_.cluster.Get()->epoch())
    THOLOS_CO_RETURN_IF_ERROR(
        co_await deps_.catch_up(message.epoch, message.from, message.deadline));
  if (kind != TransferKind::kIsDone && deps_.client.IsLeaving())
    co_return absl::FailedPreconditionError("this node is being decommissioned too");
  switch (kind) {
    case TransferKind::kHint:
      co_return co_await TakeHint(body);
    case TransferKind::kBatch:
      THOLOS_CO_RETURN_IF_ERROR(DecodeBatch(body).status());
      THOLOS_CO_RETURN_IF_ERROR(co_await deps_.batchlog.Store(std::string(body), message.deadline));
      co_return std::string();
    case TransferKind::kRepairNeeds:  // It has no token, so it runs on shard 0, as kIsDone does.
      THOLOS_CO_RETURN_IF_ERROR(TakeRepairNeeds(body));
      co_return std::string();
    case TransferKind::kIsDone:
      co_return std::string(1, co_await Finish() ? 1 : 0);
  }
  co_return absl::DataLossError("malformed transfer: unknown kind");
}

base::Task<absl::StatusOr<std::string>> TransferService::TakeHint(std::string_view body) {
  base::Reader in(body);
  const ring::NodeId target = base::TakeUuid(&in);
  const auto created_micros = static_cast<int64_t>(in.Fixed64());
  if (!in.ok()) co_return absl::DataLossError("malformed transfer of a hint");
  THOLOS_CO_ASSIGN_OR_RETURN(replica::Write write, replica::Write::Parse(std::string(in.rest())));
  const absl::Status kept = co_await deps_.hints.Add(
      target, std::make_shared<const replica::Write>(std::move(write)), created_micros);
  // These two errors have listed the range. After others the sender tries another node.
  if (!kept.ok() && !absl::IsResourceExhausted(kept) && !absl::IsDeadlineExceeded(kept))
    co_return kept;
  co_return std::string(1, kept.ok() ? 1 : 0);
}

absl::Status TransferService::TakeRepairNeeds(std::string_view body) {
  base::Reader in(body);
  while (in.remaining() > 0) {
    RepairNeed need;
    need.node = base::TakeUuid(&in);
    need.table = base::TakeUuid(&in);
    need.range.start = static_cast<data::Token>(in.Fixed64());
    need.range.end = static_cast<data::Token>(in.Fixed64());
    need.since_micros = static_cast<int64_t>(in.Fixed64());
    need.why = in.Bytes();
    if (!in.ok()) return absl::DataLossError("malformed transfer of repair needs");
    deps_.repairs.Adopt(need);
  }
  return absl::OkStatus();
}

base::Task<bool> TransferService::ShardIsEmpty() {
  co_return deps_.hints.Targets().empty() && deps_.batchlog.IsEmptyHere();
}

base::Task<bool> TransferService::Finish() {
  if (deps_.faults.Has("hints_left_behind")) co_return true;
  if (!deps_.client.IsLeaving()) co_return false;
  // A driver that learns of the removal closes its connections to this node, and resends what they carried.
  if (deps_.drain_drivers != nullptr && !deps_.drain_drivers()) co_return false;
  for (int shard = 0; shard < deps_.executor.shard_count(); ++shard) {
    if (!co_await base::RunOn(deps_.executor.shard(shard), ShardIsEmpty())) co_return false;
  }
  co_return (co_await deps_.client.SendRepairNeeds(deps_.repairs.List())).ok();
}

}  // namespace tholos::coordinator
