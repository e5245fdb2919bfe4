#include "coordinator/write/batchlog.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/system_schema.h"
#include "coordinator/transaction/record.h"
#include "data/codec.h"
#include "data/schema/tombstone_gc.h"
#include "replica/expiry_faults.h"

namespace tholos::coordinator {
namespace {

constexpr size_t kIdBytes = 16;
constexpr size_t kBatchesAtOnce = 16;
constexpr size_t kTransfersAtOnce = 64;

base::Uuid IdOf(std::string_view bytes) {
  return *base::Uuid::FromBytes(bytes.substr(0, kIdBytes));
}

// An id is used once, so the tombstone may have any timestamp above that of the row, and a Remove
// that overtakes its Store wins.
constexpr data::Timestamp kRemoveTimestamp = 2;
constexpr data::Timestamp kStoreTimestamp = 1;

// What a replay must not do: what was written after the batch would lose to it.
void Restamp(data::Timestamp timestamp, data::Partition* update) {
  for (data::Row& row : update->rows) {
    for (data::Cell& cell : row.cells) cell.timestamp = timestamp;
  }
}

}  // namespace

std::string EncodeBatch(const base::Uuid& id, int64_t created_micros,
                        std::span<const std::string_view> mutations) {
  constexpr size_t kLengthBytesMax = 5;
  size_t bytes = kIdBytes + sizeof(created_micros) + kLengthBytesMax;
  for (const std::string_view mutation : mutations) bytes += kLengthBytesMax + mutation.size();
  std::string out;
  out.reserve(bytes);
  out.append(id.AsBytes());
  base::PutFixed64(&out, static_cast<uint64_t>(created_micros));
  base::PutVarint(&out, mutations.size());
  for (const std::string_view mutation : mutations) base::PutBytes(&out, mutation);
  return out;
}

std::string EncodeBatch(const LoggedBatch& batch) {
  return EncodeBatch(batch.id, batch.created_micros,
                     std::vector<std::string_view>(batch.mutations.begin(), batch.mutations.end()));
}

absl::StatusOr<LoggedBatch> DecodeBatch(std::string_view bytes) {
  if (bytes.size() < kIdBytes) return absl::DataLossError("malformed batch: too short");
  LoggedBatch batch{.id = IdOf(bytes)};
  base::Reader in(bytes.substr(kIdBytes));
  batch.created_micros = static_cast<int64_t>(in.Fixed64());
  const uint64_t count = in.Varint();
  for (uint64_t i = 0; i < count && in.ok(); ++i) batch.mutations.emplace_back(in.Bytes());
  if (!in.AtEnd()) return absl::DataLossError("malformed batch");
  return batch;
}

data::DecoratedKey BatchKey(const base::Uuid& id) {
  return data::DecoratedKey::Of(std::string(id.AsBytes()));
}

data::Token GuardToken(std::string_view encoded_batch) {
  return data::TokenOf(encoded_batch.substr(0, kIdBytes));
}

Batchlog::Batchlog(BatchlogOptions options, Deps deps, std::vector<Writer*> writers)
    : options_(options),
      deps_(deps),
      table_(deps.engine, BatchesTable()),
      writers_(std::move(writers)),
      stored_(deps.metrics.AddCounter("tholos_batchlog_stored_total",
                                      "Logged batches that this node stored in its batchlog")),
      replayed_(deps.metrics.AddCounter(
          "tholos_batchlog_replayed_total",
          "Logged batches that this node completed in place of their coordinators")) {
  for (int i = 0; i < deps_.executor.shard_count(); ++i)
    shards_.emplace_back(new Shard{{deps_.metrics, deps_.log}});
}

Batchlog::Shard& Batchlog::Here() {
  const int shard = deps_.executor.current_shard();
  THOLOS_CHECK(shard >= 0) << "the batchlog is used on a shard";
  return *shards_[static_cast<size_t>(shard)];
}

void Batchlog::RegisterWith(rpc::Transport& transport) {
  transport.Handle(rpc::Verb::kBatchStore,
                   [this](rpc::Incoming message) { return HandleStore(std::move(message)); });
  transport.Handle(rpc::Verb::kBatchRemove,
                   [this](rpc::Incoming message) { return HandleRemove(std::move(message)); });
}

base::Task<absl::StatusOr<std::string>> Batchlog::HandleStore(rpc::Incoming message) {
  // A replay skips the tables that this node does not know.
  if (message.epoch > deps_.cluster.Get()->epoch())
    THOLOS_CO_RETURN_IF_ERROR(
        co_await deps_.catch_up(message.epoch, message.from, message.deadline));
  const absl::Status stored = co_await StoreHere(std::move(message.body), message.deadline);
  if (!stored.ok()) co_return stored;
  co_return std::string();
}

base::Task<absl::StatusOr<std::string>> Batchlog::HandleRemove(rpc::Incoming message) {
  const auto id = base::Uuid::FromBytes(message.body);
  if (!id.ok()) co_return absl::DataLossError("malformed batch id");
  const absl::Status removed = co_await RemoveHere(*id, message.deadline);
  if (!removed.ok()) co_return removed;
  co_return std::string();
}

bool Batchlog::IsHere(const base::Uuid& id) const {
  return deps_.executor.sharding().ShardOf(data::TokenOf(id.AsBytes())) ==
         deps_.executor.current_shard();
}

base::Task<absl::Status> Batchlog::OnShardOf(data::Token token, base::Task<absl::Status> task) {
  const int shard = deps_.executor.sharding().ShardOf(token);
  if (shard == deps_.executor.current_shard()) return task;
  return base::RunOn(deps_.executor.shard(shard), std::move(task));
}

base::Task<absl::Status> Batchlog::Store(std::string encoded, base::Deadline deadline) {
  const data::Token token = GuardToken(encoded);
  return OnShardOf(token, StoreHere(std::move(encoded), deadline));
}

base::Task<absl::Status> Batchlog::Remove(base::Uuid id, base::Deadline deadline) {
  return OnShardOf(data::TokenOf(id.AsBytes()), RemoveHere(id, deadline));
}

base::Task<absl::Status> Batchlog::StoreHere(std::string encoded, base::Deadline deadline) {
  if (encoded.size() < kIdBytes) co_return absl::DataLossError("malformed batch: too short");
  const base::Uuid id = IdOf(encoded);
  const base::MonotonicTime due =
      std::min(deadline, deps_.clock.Now() + options_.request_time_max) + options_.grace;
  if (deps_.transfer.IsLeaving()) co_return co_await deps_.transfer.SendBatch(std::move(encoded));
  ++Here().storing;
  const absl::Status stored = co_await table_.Put(
      {std::string(id.AsBytes()), std::move(encoded), kStoreTimestamp}, deadline);
  --Here().storing;
  // A write that has timed out may be in the table all the same.
  if (stored.ok() || absl::IsDeadlineExceeded(stored)) Here().due[id] = due;
  THOLOS_CO_RETURN_IF_ERROR(stored);
  stored_.Add();
  co_return absl::OkStatus();
}

base::Task<absl::Status> Batchlog::RemoveHere(base::Uuid id, base::Deadline deadline) {
  const bool was_stored = Here().due.erase(id) > 0;
  const absl::Status removed = co_await table_.Remove(std::string(id.AsBytes()), kRemoveTimestamp,
                                                      deps_.clock.WallSeconds(), deadline);
  // Otherwise its values would stay until the next start, and outlast a purge. A replay changes nothing, and removes it.
  if (was_stored && !removed.ok()) Here().due[id] = deps_.clock.Now() + options_.grace;
  co_return removed;
}

bool Batchlog::IsEmptyHere() { return Here().due.empty() && Here().storing == 0; }

base::Task<absl::Status> Batchlog::Recover() {
  const base::MonotonicTime due = deps_.clock.Now() + options_.grace;
  return table_.ForEach([this, due](const replica::OwnTable::Entry& entry) {
    if (const auto id = base::Uuid::FromBytes(entry.key); id.ok()) shards_[0]->due[*id] = due;
  });
}

void Batchlog::Start() {
  started_ = true;
  for (int i = 0; i < deps_.executor.shard_count(); ++i) {
    deps_.executor.shard(i).Post([this, i] {
      shards_[static_cast<size_t>(i)]->jobs.Start(
          {.name = "batchlog.replay", .is_bulk = true, .period = options_.replay_interval},
          &Batchlog::ReplayDue, this, i);
    });
  }
}

base::Task<void> Batchlog::Stop() {
  if (!started_) co_return;
  for (int i = 0; i < deps_.executor.shard_count(); ++i) {
    co_await base::SwitchTo(deps_.executor.shard(i));
    co_await shards_[static_cast<size_t>(i)]->jobs.Stop();
  }
  co_await base::SwitchTo(deps_.executor.shard(0));
}

base::Task<absl::Status> Batchlog::ReplayDue(int shard, base::Job& job) {
  base::Uuid& failed = shards_[static_cast<size_t>(shard)]->failed;
  auto& due = shards_[static_cast<size_t>(shard)]->due;
  const CommitFence::Pass pass = writers_[static_cast<size_t>(shard)]->commits().TryEnter();
  if (pass == nullptr) co_return job.Skip();
  const base::MonotonicTime now = deps_.clock.Now();
  // Who has waited longest comes first: those that cannot be completed yet hold nobody up.
  std::vector<std::pair<base::MonotonicTime, base::Uuid>> waiting;
  const bool leaving = deps_.transfer.IsLeaving();
  for (const auto& [id, when] : due) {
    if (when <= now || leaving) waiting.emplace_back(when, id);
  }
  const size_t count = std::min(waiting.size(), leaving ? kTransfersAtOnce : kBatchesAtOnce);
  std::partial_sort(waiting.begin(), waiting.begin() + static_cast<std::ptrdiff_t>(count),
                    waiting.end());
  std::vector<base::Uuid> ids;
  for (size_t i = 0; i < count; ++i) ids.push_back(waiting[i].second);
  std::vector<base::Task<absl::Status>> replays;
  for (const base::Uuid& id : ids) replays.push_back(Replay(shard, id));
  const std::vector<absl::Status> outcomes = co_await base::WhenAll(std::move(replays));
  absl::Status status;
  for (size_t i = 0; i < ids.size(); ++i) {
    if (outcomes[i].ok()) {
      due.erase(ids[i]);
      continue;
    }
    failed = ids[i];
    status = base::Annotated("batch " + failed.ToString(), outcomes[i]);
    if (const auto it = due.find(failed); it != due.end())
      it->second = deps_.clock.Now() + options_.grace;
  }
  co_return status.ok() && due.contains(failed) ? job.Skip() : status;
}

base::Task<absl::Status> Batchlog::Replay(int shard, base::Uuid id) {
  THOLOS_CO_ASSIGN_OR_RETURN(std::optional<LoggedBatch> batch, co_await Load(id));
  if (!batch.has_value()) co_return absl::OkStatus();
  if (deps_.transfer.IsLeaving()) {
    // A peer does not know this node's TRUNCATEs of an earlier release.
    std::erase_if(batch->mutations, [&](const std::string& mutation) {
      const auto head = data::PeekMutation(mutation);
      return head.ok() && deps_.truncations.Covers(head->table, batch->created_micros);
    });
    THOLOS_CO_RETURN_IF_ERROR(co_await deps_.transfer.SendBatch(EncodeBatch(*batch)));
    co_return co_await table_.Remove(std::string(id.AsBytes()), kRemoveTimestamp,
                                     deps_.clock.WallSeconds());
  }
  if (batch->mutations.size() == 1 && IsTransactionRecord(batch->mutations[0])) {
    THOLOS_CO_RETURN_IF_ERROR(co_await deps_.finish_transaction(
        batch->mutations[0], deps_.clock.Now() + options_.replay_time_max));
    replayed_.Add();
    batch->mutations.clear();
  }
  if (deps_.faults.Has("batch_replayed_in_part")) batch->mutations.resize(1);
  std::vector<base::Task<absl::Status>> writes;
  Writer* writer = writers_[static_cast<size_t>(shard)];
  std::vector<data::Mutation> mutations = DecodeParts(*batch);
  if (IsTooOld(*batch, mutations)) {
    deps_.log.Warning("batchlog", base::StrCat("batch ", id.ToString(),
                                               " is dropped: older than the gc_grace_seconds of a "
                                               "table of it"));
    mutations.clear();
  }
  for (data::Mutation& mutation : mutations)
    writes.push_back(ReplayMutation(writer, std::move(mutation), batch->created_micros));
  absl::Status outcome;
  for (const absl::Status& one : co_await base::WhenAll(std::move(writes))) outcome.Update(one);
  THOLOS_CO_RETURN_IF_ERROR(outcome);
  if (!mutations.empty()) replayed_.Add();
  co_return co_await table_.Remove(std::string(id.AsBytes()), kRemoveTimestamp,
                                   deps_.clock.WallSeconds());
}

// A batch that has ended at a lower level than QUORUM may fail here, until its coordinator has removed it.
base::Task<absl::Status> Batchlog::CompleteHere(std::set<std::string> keyspaces,
                                                base::Deadline deadline) {
  constexpr int kAttemptsMax = 3;
  constexpr absl::Duration kRemovalTime = absl::Milliseconds(50);
  std::vector<base::Uuid> left;
  for (const auto& [id, when] : Here().due) left.push_back(id);
  absl::Status status;
  for (int attempt = 0; attempt < kAttemptsMax && !left.empty(); ++attempt) {
    if (attempt > 0) co_await base::SleepFor(kRemovalTime);
    const std::vector<base::Uuid> ids = std::exchange(left, {});
    for (size_t first = 0; first < ids.size(); first += kTransfersAtOnce) {
      std::vector<base::Task<absl::Status>> part;
      for (size_t i = first; i < std::min(ids.size(), first + kTransfersAtOnce); ++i)
        part.push_back(Complete(ids[i], keyspaces, deadline));
      const std::vector<absl::Status> outcomes = co_await base::WhenAll(std::move(part));
      for (size_t i = 0; i < outcomes.size(); ++i) {
        if (outcomes[i].ok()) continue;
        left.push_back(ids[first + i]);
        status = outcomes[i];
      }
      if (!left.empty() && deps_.clock.Now() >= deadline) co_return status;
    }
  }
  co_return left.empty() ? absl::OkStatus() : status;
}

base::Task<absl::Status> Batchlog::Complete(base::Uuid id, const std::set<std::string>& keyspaces,
                                            base::Deadline deadline) {
  if (!Here().due.contains(id)) co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<LoggedBatch> batch, co_await Load(id));
  if (!batch.has_value()) co_return absl::OkStatus();
  const auto is_wanted = [&](const data::TableId& of) {
    const auto table = deps_.cluster.Get()->schema().FindTable(of);
    return table != nullptr && keyspaces.contains(table->keyspace);
  };
  if (batch->mutations.size() == 1 && IsTransactionRecord(batch->mutations[0])) {
    THOLOS_CO_ASSIGN_OR_RETURN(const TransactionRecord record,
                               DecodeTransactionRecord(batch->mutations[0]));
    if (std::ranges::none_of(record.anchors, is_wanted, &replica::DecisionPlace::decisions))
      co_return absl::OkStatus();
    co_return co_await deps_.finish_transaction(batch->mutations[0], deadline);
  }
  std::vector<data::Mutation> mutations = DecodeParts(*batch);
  if (IsTooOld(*batch, mutations)) co_return absl::OkStatus();
  Writer* writer = writers_[static_cast<size_t>(deps_.executor.current_shard())];
  std::vector<base::Task<absl::Status>> writes;
  for (data::Mutation& mutation : mutations) {
    if (is_wanted(mutation.table))
      writes.push_back(ReplayMutation(writer, std::move(mutation), batch->created_micros));
  }
  absl::Status outcome;
  for (const absl::Status& one : co_await base::WhenAll(std::move(writes))) outcome.Update(one);
  co_return outcome;
}

// Nothing: it was removed, or cannot be read (then it is lost, and said so).
base::Task<absl::StatusOr<std::optional<LoggedBatch>>> Batchlog::Load(base::Uuid id) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entry,
                             co_await table_.Get(std::string(id.AsBytes()),
                                                 deps_.clock.Now() + options_.request_time_max));
  if (!entry.has_value()) co_return std::nullopt;
  absl::StatusOr<LoggedBatch> batch = DecodeBatch(entry->value);
  if (batch.ok()) co_return std::optional<LoggedBatch>(*std::move(batch));
  deps_.log.Error("batchlog", base::StrCat("batch ", id.ToString(),
                                           " is lost: ", base::ToStd(batch.status().message())));
  co_return std::nullopt;
}

std::vector<data::Mutation> Batchlog::DecodeParts(const LoggedBatch& batch) {
  std::vector<data::Mutation> mutations;
  for (const std::string& encoded : batch.mutations) {
    absl::StatusOr<data::Mutation> mutation = data::DecodeMutation(encoded);
    if (mutation.ok()) {
      mutations.push_back(*std::move(mutation));
    } else {
      deps_.log.Error("batchlog", base::StrCat("a mutation of a batch is lost: ",
                                               base::ToStd(mutation.status().message())));
    }
  }
  return mutations;
}

// The smallest gc_grace_seconds decides for all parts: a batch is never completed in part.
bool Batchlog::IsTooOld(const LoggedBatch& batch,
                        const std::vector<data::Mutation>& mutations) const {
  const int64_t age_seconds = (deps_.clock.WallMicros() - batch.created_micros) / 1'000'000;
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  return std::any_of(mutations.begin(), mutations.end(), [&](const data::Mutation& mutation) {
    const auto table = state->schema().FindTable(mutation.table);
    return table != nullptr &&
           age_seconds > data::UnpurgedSeconds(*table, deps_.clock.WallSeconds());
  });
}

base::Task<absl::Status> Batchlog::ReplayMutation(Writer* writer, data::Mutation mutation,
                                                  int64_t created_micros) {
  const auto table = deps_.cluster.Get()->schema().FindTable(mutation.table);
  if (table == nullptr || deps_.truncations.Covers(table->id, created_micros))
    co_return absl::OkStatus();
  if (deps_.faults.Has("batch_replayed_as_new"))
    Restamp(deps_.clock.WallMicros(), &mutation.update);
  if (deps_.faults.Has("batch_expires_anew"))
    replica::RestartTtls(&mutation.update, deps_.clock.WallSeconds());
  const absl::Status written = co_await writer->WriteAgain(
      std::make_shared<const replica::Write>(replica::Write::Again(mutation)),
      {.consistency = ConsistencyLevel::kQuorum,
       .deadline = deps_.clock.Now() + options_.replay_time_max,
       .background = true,
       .created_micros = created_micros});
  // What is invalid now stays so.
  co_return absl::IsInvalidArgument(written) ? absl::OkStatus() : written;
}

}  // namespace tholos::coordinator
