#include "coordinator/write/batch.h"

#include <algorithm>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/container/inlined_vector.h"
#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/chores.h"
#include "coordinator/generations.h"
#include "coordinator/progress.h"
#include "coordinator/requests.h"
#include "coordinator/trace.h"
#include "coordinator/views/write_entries.h"

namespace tholos::coordinator {
namespace {

// After this time a spare guard is asked too, and each further one after four times as long.
constexpr absl::Duration kGuardPatience = absl::Milliseconds(100);
// How long a guard may take at all, of the time that the request has.
constexpr int kGuardShareOfTime = 4;
constexpr absl::Duration kRemoveTime = absl::Seconds(10);

}  // namespace

std::vector<data::Mutation> MergeByPartition(std::vector<data::Mutation> mutations) {
  std::vector<data::Mutation> merged;
  absl::btree_map<std::pair<data::TableId, data::DecoratedKey>, size_t> places;
  for (data::Mutation& mutation : mutations) {
    const auto [place, is_new] =
        places.try_emplace({mutation.table, mutation.update.key}, merged.size());
    if (is_new) {
      merged.push_back(std::move(mutation));
    } else {
      data::MergeInto(&merged[place->second].update, std::move(mutation.update));
    }
  }
  return merged;
}

std::vector<ring::NodeId> GuardCandidates(const ring::ClusterState& state,
                                          const gossip::LivenessView::Set& alive,
                                          const ring::NodeId& self, uint64_t turn) {
  const ring::NodeInfo* own = state.Find(self);
  std::vector<const ring::NodeInfo*> near;
  for (const auto& [id, node] : state.nodes()) {
    if (id == self || !alive.contains(id) || node.status == ring::NodeStatus::kJoining) continue;
    if (own == nullptr || node.datacenter == own->datacenter) near.push_back(&node);
  }
  if (!near.empty()) {
    std::rotate(near.begin(), near.begin() + static_cast<std::ptrdiff_t>(turn % near.size()),
                near.end());
  }
  std::vector<ring::NodeId> first, second, last;
  absl::btree_set<std::string> racks;
  for (const ring::NodeInfo* node : near) {
    if (own != nullptr && node->rack == own->rack) {
      last.push_back(node->id);
    } else if (racks.insert(node->rack).second) {
      first.push_back(node->id);
    } else {
      second.push_back(node->id);
    }
  }
  first.insert(first.end(), second.begin(), second.end());
  first.insert(first.end(), last.begin(), last.end());
  first.push_back(self);
  return first;
}

base::Task<absl::Status> BatchWriter::Write(std::vector<data::EncodedMutation> mutations,
                                            bool logged, RequestOptions options) {
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) co_return Stopping();
  const base::MonotonicTime start = shard_.clock.Now();
  options.deadline = EffectiveDeadline(shard_, options.deadline, start);
  const data::TableId first = mutations.empty() ? data::TableId() : mutations.front().table;
  const absl::Status outcome = co_await Perform(std::move(mutations), logged, options);
  const absl::Duration took = shard_.clock.Now() - start;
  shard_.metrics.batches.Count(options.consistency, took, outcome);
  NoteIfSlow(shard_, {"batch", first, options.consistency, took, options.statement}, outcome);
  co_return outcome;
}

base::Task<absl::Status> BatchWriter::Perform(std::vector<data::EncodedMutation> mutations,
                                              bool logged, const RequestOptions& options) {
  // 1. Every part is fit to be written before any is sent.
  const base::MonotonicTime now = shard_.clock.Now();
  std::vector<replica::WritePtr> parts;
  data::Timestamp largest = data::kNoTimestamp;
  parts.reserve(mutations.size());
  for (data::EncodedMutation& mutation : std::exchange(mutations, {})) {
    if (logged && writer_.HasViews(mutation.table))
      THOLOS_CO_RETURN_IF_ERROR(
          CheckEntries(shard_, mutation.table, mutation.Decode().update, options.consistency));
    THOLOS_CO_ASSIGN_OR_RETURN(replica::WritePtr part, writer_.Accept(std::move(mutation), now));
    largest = std::max(largest, part->timestamp);
    parts.push_back(std::move(part));
  }
  if (!shard_.time.ceiling.Covers(largest))
    THOLOS_CO_RETURN_IF_ERROR(co_await writer_.Cover(largest, options.deadline));

  // All parts are sent again after a TRUNCATE, or it would remove some of them and not the others.
  absl::Status outcome = co_await Attempt(parts, logged, options);
  for (int followed = 0; !outcome.ok() && followed < kTruncationsFollowedMax &&
                         FollowTruncation(shard_.cluster, &parts);
       ++followed) {
    outcome = OutcomeOfAttempts(outcome, co_await Attempt(parts, logged, options));
  }
  for (size_t i = 0; i < parts.size() && outcome.ok(); ++i)
    outcome = CheckUnordered(shard_, parts[i]->table, options.consistency);
  co_return outcome;
}

// No coroutine: most batches have nothing to wait for before they are sent.
base::Task<absl::Status> BatchWriter::Attempt(const std::vector<replica::WritePtr>& parts,
                                              bool logged, const RequestOptions& options) {
  absl::StatusOr<std::vector<Writer::Prepared>> prepared = Prepare(parts, options);
  return prepared.ok() ? Send(*std::move(prepared), logged, options)
                       : AttemptLater(parts, logged, prepared.status(), options);
}

base::Task<absl::Status> BatchWriter::AttemptLater(const std::vector<replica::WritePtr>& parts,
                                                   bool logged, absl::Status refusal,
                                                   const RequestOptions& options) {
  while (ReplicaQueues::IsRefusal(refusal) &&
         co_await AwaitRoom(shard_, refusal, options.deadline)) {
    absl::StatusOr<std::vector<Writer::Prepared>> prepared = Prepare(parts, options);
    if (prepared.ok()) co_return co_await Send(*std::move(prepared), logged, options);
    refusal = prepared.status();
  }
  co_return refusal;
}

base::Task<absl::Status> BatchWriter::Send(std::vector<Writer::Prepared> writes, bool logged,
                                           const RequestOptions& options) {
  // One partition is atomic by itself.
  if (writes.size() <= 1) return writer_.SendParts(std::move(writes), WriteType::kSimple, options);
  if (logged) return PerformLogged(std::move(writes), options);
  return writer_.SendParts(std::move(writes), WriteType::kUnloggedBatch, options);
}

base::Task<absl::Status> BatchWriter::PerformLogged(std::vector<Writer::Prepared> writes,
                                                    const RequestOptions& options) {
  CommitFence::Pass pass = shard_.commits.TryEnter();
  if (pass == nullptr) {
    THOLOS_CO_ASSIGN_OR_RETURN(pass, co_await shard_.commits.Enter(options.deadline));
  }
  // 1. The whole batch to its guards.
  base::Uuid id = base::Uuid::Random(random_);
  std::vector<ring::NodeId> candidates = Candidates();
  // This node is the last candidate. If it stores the batch, this shard can do so without passing it on.
  while (candidates.size() <= kGuards && !batchlog_->IsHere(id)) id = base::Uuid::Random(random_);
  std::string encoded;
  {
    absl::InlinedVector<std::string_view, 8> mutations;
    size_t bytes = 0;
    for (const Writer::Prepared& write : writes) {
      mutations.push_back(write.write->mutation());
      bytes += write.write->body.size();
    }
    // It is a row of the guards.
    THOLOS_CO_RETURN_IF_ERROR(
        replica::CheckWriteSize(bytes, shard_.options.mutation_bytes_max / 2));
    encoded = EncodeBatch(id, shard_.clock.WallMicros(), mutations);
  }
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::vector<ring::NodeId> guards,
      co_await StoreWithGuards(std::move(candidates), std::move(encoded), options));
  if (options.trace != nullptr)
    options.trace->Add(base::StrCat("batch ", id.ToString(), " is safe with ",
                                    std::min(kGuards, guards.size()),
                                    guards.size() == 1 ? " guard" : " guards"));

  const bool forgotten = shard_.options.faults.Has("batch_forgotten_early");
  for (size_t i = 0; forgotten && i < guards.size(); ++i) RemoveSoon(guards[i], id);

  // 2. Every part. If one fails, or this node does, the guards do it later.
  THOLOS_CO_RETURN_IF_ERROR(
      co_await writer_.SendParts(std::move(writes), WriteType::kBatch, options));

  // 3. Nothing is left to be guarded.
  for (const ring::NodeId& guard : guards) RemoveSoon(guard, id);
  co_return absl::OkStatus();
}

std::vector<ring::NodeId> BatchWriter::Candidates() {
  std::vector<ring::NodeId> candidates =
      GuardCandidates(*shard_.cluster.holder.Get(), *shard_.cluster.liveness.Snapshot(),
                      shard_.options.self, random_.Next());
  if (candidates.size() <= kGuards) return candidates;
  if (const auto avoided = shard_.cluster.liveness.Avoided(); !avoided->empty())
    std::ranges::stable_partition(
        candidates, [&avoided](const ring::NodeId& id) { return !avoided->contains(id); });
  return candidates;
}

struct BatchWriter::Storing {
  std::string encoded;
  std::vector<ring::NodeId> guards;  // that were asked, and have not failed
  size_t stored = 0;
  absl::Status first_failure;
  base::Event changed;
};

base::Task<void> BatchWriter::StoreAndCount(std::shared_ptr<Storing> storing, ring::NodeId guard,
                                            base::Deadline deadline) {
  const absl::Status stored = co_await StoreWith(guard, storing->encoded, deadline);
  storing->first_failure.Update(stored);
  if (!stored.ok()) std::erase(storing->guards, guard);
  if (!stored.ok() || ++storing->stored >= std::min(kGuards, storing->guards.size()))
    storing->changed.Set();
}

base::Task<absl::StatusOr<std::vector<ring::NodeId>>> BatchWriter::StoreWithGuards(
    std::vector<ring::NodeId> candidates, std::string encoded, const RequestOptions& options) {
  const auto storing = std::make_shared<Storing>();
  storing->encoded = std::move(encoded);
  absl::Duration patience =
      shard_.options.faults.Has("batch_awaits_its_guards") ? absl::Hours(1) : kGuardPatience;
  // With one copy safe, the writes keep half of the time.
  base::MonotonicTime now = shard_.clock.Now();
  const base::Deadline half = now + ((options.deadline - now) / 2);
  for (size_t next = 0, wanted = kGuards; now < (storing->stored > 0 ? half : options.deadline);
       now = shard_.clock.Now()) {
    while (storing->guards.size() < wanted && next < candidates.size()) {
      storing->guards.push_back(candidates[next]);
      if (!shard_.work.background.SpawnNow(
              StoreAndCount(storing, candidates[next++], options.deadline)))
        storing->guards.pop_back();
    }
    if (storing->stored >= std::min(kGuards, storing->guards.size())) break;
    storing->changed.Reset();
    if (co_await storing->changed.WaitUntil(
            std::min(now + patience, now < half ? half : options.deadline)))
      continue;
    ++wanted;
    patience *= 4;
  }
  if (storing->stored > 0) co_return storing->guards;
  const absl::Status& first_failure = storing->first_failure;
  base::RequestError error{.kind = IsUnanswered(first_failure) || first_failure.ok()
                                       ? base::RequestErrorKind::kTimeout
                                       : base::RequestErrorKind::kFailure,
                           .write = true,
                           .consistency = std::string(ConsistencyName(options.consistency)),
                           .required = static_cast<uint32_t>(std::min(kGuards, candidates.size())),
                           .write_type = std::string(WriteTypeName(WriteType::kBatchLog))};
  if (error.kind == base::RequestErrorKind::kFailure) error.failures = error.required;
  co_return base::MakeRequestError(
      error, base::StrCat("no node could guard the batch: ", base::ToStd(first_failure.message())));
}

base::Task<absl::Status> BatchWriter::StoreWith(ring::NodeId guard, std::string encoded,
                                                base::Deadline deadline) {
  if (guard == shard_.options.self) return batchlog_->Store(std::move(encoded), deadline);
  const base::MonotonicTime now = shard_.clock.Now();
  const data::Token token = GuardToken(encoded);
  return shard_.replicas.Ask(
      guard, {.verb = rpc::Verb::kBatchStore, .token = token, .body = std::move(encoded)},
      {.deadline = now + (deadline - now) / kGuardShareOfTime});
}

std::shared_ptr<BatchWriter::Guarded> BatchWriter::Guard(const LoggedBatch& entry,
                                                         base::Deadline deadline) {
  auto guarded = std::make_shared<Guarded>();
  guarded->id = entry.id;
  guarded->asked = Candidates();
  guarded->asked.resize(std::min(kGuards, guarded->asked.size()));
  for (const ring::NodeId& guard : guarded->asked)
    shard_.work.background.Spawn(AskGuard(guarded, guard, EncodeBatch(entry), deadline));
  return guarded;
}

// If both peers fail, this node is the guard.
base::Task<void> BatchWriter::AskGuard(std::shared_ptr<Guarded> guarded, ring::NodeId guard,
                                       std::string encoded, base::Deadline deadline) {
  absl::Status status = co_await StoreWith(guard, encoded, deadline);
  if (!status.ok() && ++guarded->failed < guarded->asked.size()) co_return;
  if (!status.ok()) {
    guarded->asked.push_back(shard_.options.self);
    status = co_await StoreWith(shard_.options.self, encoded, deadline);
  }
  guarded->stored = status.ok();
  guarded->decided.Set();
}

void BatchWriter::Dismiss(const Guarded& guarded) {
  for (const ring::NodeId& guard : guarded.asked) RemoveSoon(guard, guarded.id);
}

void BatchWriter::RemoveSoon(ring::NodeId guard, base::Uuid id) {
  removals_.emplace_back(guard, id);
  // A node that is stopping leaves the batch to be replayed.
  if (removals_.size() == 1 && !shard_.work.background.Spawn(RemoveDue())) removals_.clear();
}

base::Task<void> BatchWriter::RemoveDue() {
  co_await AwaitOtherChores(shard_.clock);
  const base::Deadline deadline = shard_.clock.Now() + kRemoveTime;
  // A batch that is not removed is replayed: nothing changes by that.
  const auto start = [](std::vector<base::Task<absl::Status>> part) -> base::Task<void> {
    co_await base::YieldIfDue();
    co_await base::WhenAll(std::move(part));
  };
  constexpr size_t kRemovalsOfPart = 64;
  std::vector<base::Task<void>> parts;
  std::vector<base::Task<absl::Status>> part;
  for (const auto& [guard, id] : std::exchange(removals_, {})) {
    part.push_back(RemoveFrom(guard, id, deadline));
    if (part.size() == kRemovalsOfPart) parts.push_back(start(std::exchange(part, {})));
  }
  parts.push_back(start(std::move(part)));
  co_await base::WhenAll(std::move(parts));
}

base::Task<absl::Status> BatchWriter::RemoveFrom(ring::NodeId guard, base::Uuid id,
                                                 base::Deadline deadline) {
  if (guard == shard_.options.self) return batchlog_->Remove(id, deadline);
  return shard_.replicas.Ask(guard,
                             {.verb = rpc::Verb::kBatchRemove,
                              .token = data::TokenOf(id.AsBytes()),
                              .body = std::string(id.AsBytes())},
                             {.deadline = deadline});
}

absl::StatusOr<std::vector<Writer::Prepared>> BatchWriter::Prepare(
    const std::vector<replica::WritePtr>& parts, const RequestOptions& options) const {
  std::vector<Writer::Prepared> writes;
  writes.reserve(parts.size());
  for (const replica::WritePtr& part : parts) {
    THOLOS_ASSIGN_OR_RETURN(Writer::Prepared write, writer_.Prepare(part, options));
    writes.push_back(std::move(write));
  }
  return writes;
}

}  // namespace tholos::coordinator
