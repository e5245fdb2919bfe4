#include "replica/read_batch.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/async/when_all.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "replica/replica.h"

namespace tholos::replica {
namespace {

// A read holds whole blocks and rows while it runs, whatever its limit is.
constexpr size_t kReadsTogether = storage::Engine::kPrefetchedReadsMax;

base::Task<void> TakeBatchResult(base::Task<absl::StatusOr<data::EncodedResult>> read, size_t index,
                                 Replica::TakeResult take) {
  take(index, co_await std::move(read));
}

// Each shard touches only its `own` of `all` commands.
base::Task<void> ReadPartOfBatch(Replica* replica, storage::Engine* engine,
                                 std::vector<data::ReadCommand*> own, Request request,
                                 const data::ReadCommand* all, Replica::TakeResult take) {
  for (size_t first = 0; first < own.size(); first += kReadsTogether) {
    co_await base::YieldIfDue();
    const auto together =
        std::span(own).subspan(first, std::min(kReadsTogether, own.size() - first));
    engine->PrefetchReads(together);
    std::vector<base::Task<void>> waiting;
    for (data::ReadCommand* command : together) {
      const size_t index = command - all;
      auto read = replica->ReadEncoded(*command, request);
      if (auto ready = read.TakeReady()) {
        take(index, *std::move(ready));
      } else {
        waiting.push_back(TakeBatchResult(std::move(read), index, take));
      }
    }
    co_await base::WhenAll(std::move(waiting));
  }
}

}  // namespace

void ReadBatch::Append(const data::ReadCommand& command, bool data, std::string* request) {
  base::PutU8(request, data ? 1 : 0);
  base::PutBytes(request, data::EncodeReadCommand(command));
}

absl::StatusOr<ReadBatch> ReadBatch::Decode(std::string_view request) {
  ReadBatch batch;
  constexpr size_t kUsualCommandBytes = 40;
  batch.commands.reserve(std::min(request.size() / kUsualCommandBytes, kReadsMax));
  for (base::Reader in(request); !in.AtEnd();) {
    const uint8_t kind = in.U8();
    THOLOS_ASSIGN_OR_RETURN(data::ReadCommand command, data::DecodeReadCommand(in.Bytes()));
    if (kind > 1 || !command.key.has_value() || batch.commands.size() == kReadsMax ||
        command.bytes_max > kResultBytesMax - batch.result_bytes_max)
      in.Fail();
    THOLOS_RETURN_IF_ERROR(in.status("batch of reads"));
    batch.result_bytes_max += command.bytes_max;
    batch.wants_data.push_back(kind == 1);
    batch.commands.push_back(std::move(command));
  }
  return batch;
}

base::Task<void> Replica::ReadMany(std::vector<data::ReadCommand> commands, Request request,
                                   TakeResult take) {
  std::map<int, std::vector<data::ReadCommand*>> by_shard;
  for (data::ReadCommand& command : commands)
    by_shard[deps_.executor.sharding().ShardOf(command.RoutingToken())].push_back(&command);

  std::vector<base::Task<void>> parts;
  parts.reserve(by_shard.size());
  for (auto& [shard, own] : by_shard)
    parts.push_back(base::RunOn(
        deps_.executor.shard(shard),
        ReadPartOfBatch(this, &deps_.engine, std::move(own), request, commands.data(), take)));
  co_await base::WhenAll(std::move(parts));
}

}  // namespace tholos::replica
