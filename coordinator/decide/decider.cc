#include "coordinator/decide/decider.h"

#include <algorithm>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/overwrite.h"
#include "coordinator/requests.h"

namespace tholos::coordinator {
namespace {

// What a decision reads in all. A proposer holds it for each replica that answers.
constexpr uint64_t kReadBytesMax = 16 << 20;

// Everything that one of them reads.
data::ReadCommand ReadOfAll(const std::vector<const data::ReadCommand*>& reads) {
  data::ReadCommand all{.table = reads[0]->table, .key = reads[0]->key};
  all.row_limit = all.per_partition_limit = std::numeric_limits<uint32_t>::max();
  all.bytes_limit = kReadBytesMax;
  std::vector<data::Slice> slices;
  for (const data::ReadCommand* read : reads) {
    all.now_seconds = std::max(all.now_seconds, read->now_seconds);
    if (read->slices.empty()) return all;
    slices.insert(slices.end(), read->slices.begin(), read->slices.end());
  }
  std::sort(slices.begin(), slices.end(),
            [](const data::Slice& a, const data::Slice& b) { return a.lower < b.lower; });
  for (data::Slice& slice : slices) {
    if (all.slices.empty() ||
        (!all.slices.back().upper.empty() && all.slices.back().upper < slice.lower)) {
      all.slices.push_back(std::move(slice));
    } else if (slice.upper.empty() ||
               (!all.slices.back().upper.empty() && all.slices.back().upper < slice.upper)) {
      all.slices.back().upper = std::move(slice.upper);
    }
  }
  return all;
}

// This command finds no row. It serves a decision that has nothing to read.
data::ReadCommand ReadNothing(data::TableId table, data::DecoratedKey key, int64_t now_seconds) {
  data::ReadCommand read{.table = table, .key = std::move(key)};
  read.slices.push_back({"", std::string(1, '\0')});
  read.now_seconds = now_seconds;
  return read;
}

absl::Status NotBegun(ConsistencyLevel serial) {
  return base::MakeRequestError({.kind = base::RequestErrorKind::kTimeout,
                                 .write = true,
                                 .consistency = std::string(ConsistencyName(serial)),
                                 .required = 1,
                                 .write_type = std::string(WriteTypeName(WriteType::kCas))},
                                "too many wait for decisions about this partition");
}

}  // namespace

base::Task<absl::StatusOr<data::TableId>> Decider::FindDecisionsTable(data::TableId table,
                                                                      base::Deadline deadline) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string keyspace,
                             KeyspaceOf(*shard_.cluster.state.Get(), table));
  const auto find = [&] {
    return shard_.cluster.state.Get()->schema().FindTable(keyspace, replica::kDecisionsTable);
  };
  auto decisions = find();
  if (decisions == nullptr) {
    THOLOS_CO_RETURN_IF_ERROR(co_await make_table_(keyspace, deadline));
    decisions = find();
  }
  if (decisions == nullptr || decisions->columns != replica::DecisionsTable(keyspace).columns) {
    co_return base::InvalidRequest(
        base::StrCat("the table ", keyspace, ".", replica::kDecisionsTable,
                     " is not the one that conditional statements need: rename yours"));
  }
  co_return decisions->id;
}

base::Task<absl::StatusOr<bool>> Decider::Decide(Conditional conditional, RequestOptions options) {
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) co_return Stopping();
  const base::MonotonicTime start = shard_.clock.Now();
  const data::TableId table = conditional.read.table;
  THOLOS_CO_RETURN_IF_ERROR(AdmitPartition(shard_, PartitionRates::Kind::kWrite, table,
                                           conditional.read.key->token, start));
  const auto cost = shard_.room.in_flight.TryAcquire(kReadCost);
  if (!cost) co_return base::Overloaded("too many bytes of requests in flight");
  if (shard_.time.skew.TooWrong()) co_return RefuseClock(shard_.time);
  options.deadline = EffectiveDeadline(shard_, options.deadline);
  if (conditional.read.now_seconds == 0) conditional.read.now_seconds = shard_.clock.WallSeconds();
  const auto asked = std::make_shared<Asked>();
  THOLOS_CO_ASSIGN_OR_RETURN(asked->decisions,
                             co_await FindDecisionsTable(table, options.deadline));
  const ConsistencyLevel serial = conditional.serial;
  asked->conditional = std::move(conditional);
  asked->options = options;
  absl::StatusOr<bool> applied = co_await Ask(asked);
  const absl::Duration took = shard_.clock.Now() - start;
  shard_.metrics.decisions.Count(serial, took, applied.status());
  NoteIfSlow(shard_, {"conditional write", table, serial, took, options.statement},
             applied.status());
  co_return applied;
}

base::Task<absl::StatusOr<std::optional<Decider::Settled>>> Decider::Settle(
    data::TableId table, data::DecoratedKey key, RequestOptions options) {
  // That this node knows no Paxos table proves nothing, because its schema may be behind.
  const absl::StatusOr<data::TableId> decisions =
      co_await FindDecisionsTable(table, options.deadline);
  if (absl::IsInvalidArgument(decisions.status())) co_return std::optional<Settled>();
  if (!decisions.ok()) co_return decisions.status();
  const auto asked = std::make_shared<Asked>();
  asked->decisions = *decisions;
  asked->conditional.read = ReadNothing(table, key, shard_.clock.WallSeconds());
  asked->conditional.serial = options.consistency;
  asked->options = std::move(options);
  THOLOS_CO_RETURN_IF_ERROR((co_await Ask(asked)).status());
  co_return std::optional<Settled>({{*decisions, table, std::move(key)}, asked->ballot});
}

base::Task<absl::StatusOr<bool>> Decider::NothingChosenAfter(const Settled& settled,
                                                             const RequestOptions& options) {
  const replica::DecisionPlace& place = settled.place;
  return proposer_.NothingChosenAfter(
      {.place = place,
       .read = ReadNothing(place.table, place.key, shard_.clock.WallSeconds()),
       .serial = options.consistency,
       .deadline = options.deadline},
      settled.ballot);
}

base::Task<absl::StatusOr<bool>> Decider::Ask(std::shared_ptr<Asked> asked) {
  const Place place{asked->conditional.read.table, *asked->conditional.read.key,
                    asked->conditional.serial};
  const auto [queue, is_new] = queues_.try_emplace(place);
  if (is_new) queue->second = std::make_unique<Queue>();
  if (queue->second->waiting.size() >= kWaitingMax)
    co_return base::Overloaded("too many wait for decisions about one partition");
  queue->second->waiting.push_back(asked);
  if (is_new && !shard_.work.background.SpawnNow(DecideAll(place))) {
    queues_.erase(place);
    co_return Stopping();
  }
  if (!co_await asked->done.WaitUntil(asked->options.deadline)) {
    asked->given_up = true;
    co_return NotBegun(asked->conditional.serial);
  }
  if (!asked->status.ok()) co_return asked->status;
  co_return asked->applied;
}

// A client that repeats a request is answered by what becomes of the first.
bool Decider::IsAmong(const Group& group, const Asked& repeated) {
  const auto& request = repeated.conditional.request;
  return request.has_value() && std::any_of(group.begin(), group.end(), [&](const auto& asked) {
           return asked->conditional.request == request;
         });
}

base::Task<void> Decider::DecideAll(Place place) {
  Queue& queue = *queues_.at(place);
  while (!queue.waiting.empty()) {
    Group group;
    while (!queue.waiting.empty() && group.size() < kGroupMax) {
      if (IsAmong(group, *queue.waiting.front())) break;
      if (!queue.waiting.front()->given_up) group.push_back(std::move(queue.waiting.front()));
      queue.waiting.pop_front();
    }
    if (!group.empty()) co_await DecideTogether(place, std::move(group), &queue.written);
  }
  queues_.erase(place);
}

// Each by what the one before it has left.
absl::StatusOr<std::optional<data::Mutation>> Decider::DecideInOrder(
    const Place& place, const Group& group, const data::Partition& found, data::Timestamp first,
    const Made* before, Made* made) {
  std::optional<data::Mutation> all;
  data::Partition changed;
  const data::Partition* rows = &found;
  made->clear();
  for (size_t i = 0; i < group.size(); ++i) {
    Asked& asked = *group[i];
    const data::Timestamp timestamp = first++;
    absl::StatusOr<std::optional<data::Mutation>> one = std::nullopt;
    if (asked.repeated) {
      asked.status = absl::OkStatus();
    } else if (asked.given_up) {
      if (before != nullptr && i < before->size()) one = (*before)[i];
    } else if (asked.conditional.decide != nullptr) {
      one = asked.conditional.decide(*rows, timestamp);
      asked.status = one.status();
      if (one.ok() && one->has_value()) RaiseAboveExisting(*rows, timestamp, &(*one)->update);
    }
    const bool writes = one.ok() && one->has_value();
    asked.applied = writes || asked.repeated;
    if (group.size() > 1) made->push_back(writes ? *one : std::nullopt);
    if (!writes) continue;
    if (i + 1 < group.size() && !shard_.options.faults.Has("group_decides_blindly")) {
      if (rows == &found) changed = found;
      data::MergeInto(&changed, (*one)->update);
      rows = &changed;
    }
    if (!all.has_value()) {
      all.emplace(data::Mutation{.table = std::get<0>(place)});
      all->update.key = std::get<1>(place);
    }
    data::MergeInto(&all->update, std::move((*one)->update));
  }
  return all;
}

base::Task<void> Decider::DecideTogether(const Place& place, Group group,
                                         replica::Ballot* written) {
  std::vector<const data::ReadCommand*> reads;
  Deciding deciding{.place = {group[0]->decisions, std::get<0>(place), std::get<1>(place)},
                    .timestamps = group.size(),
                    .serial = std::get<2>(place),
                    .deadline = group[0]->options.deadline,
                    .trace = group[0]->options.trace};
  for (const auto& asked : group) {
    reads.push_back(&asked->conditional.read);
    deciding.may_write |= asked->conditional.decide != nullptr;
    if (asked->conditional.request.has_value())
      deciding.requests.push_back(*asked->conditional.request);
    deciding.deadline = std::max(deciding.deadline, asked->options.deadline);
    for (const ConsistencyLevel level : LevelsToWriteAt(deciding.serial, asked->options.consistency,
                                                        *shard_.cluster.state.Get())) {
      if (std::find(deciding.levels.begin(), deciding.levels.end(), level) ==
          deciding.levels.end()) {
        deciding.levels.push_back(level);
      }
    }
  }
  deciding.read = ReadOfAll(reads);
  deciding.repeated = [&](const std::vector<base::Uuid>& before) {
    for (const auto& asked : group) {
      const auto& request = asked->conditional.request;
      asked->repeated =
          request.has_value() && std::find(before.begin(), before.end(), *request) != before.end();
    }
  };
  deciding.applied = [&] {
    std::vector<base::Uuid> applied;
    for (const auto& asked : group) {
      if (asked->conditional.request.has_value() && asked->applied && !asked->repeated)
        applied.push_back(*asked->conditional.request);
    }
    return applied;
  };
  Made made;
  std::vector<Made> remembered;
  deciding.decide = [&](const data::Partition& found, data::Timestamp first) {
    return DecideInOrder(place, group, found, first, nullptr, &made);
  };
  deciding.remember = [&] {
    remembered.push_back(made);
    return remembered.size() - 1;
  };
  // Those who still wait are told by their functions what they have found.
  deciding.confirm = [&](size_t number, const data::Partition& found, data::Timestamp first) {
    (void)DecideInOrder(place, group, found, first, &remembered[number], &made);
  };
  const absl::StatusOr<data::Timestamp> decided =
      co_await proposer_.Decide(std::move(deciding), written);
  for (const auto& asked : group) {
    // The error of a function holds only if its ballot succeeded: an earlier one may be in doubt.
    if (decided.ok()) {
      asked->ballot = *decided;
    } else {
      asked->status = decided.status();
    }
    asked->done.Set();
  }
}

}  // namespace tholos::coordinator
