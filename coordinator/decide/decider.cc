#include "coordinator/decide/decider.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/common.h"
#include "coordinator/decide/resend.h"
#include "coordinator/overwrite.h"
#include "coordinator/requests.h"
#include "coordinator/views/write_entries.h"
#include "data/schema/transactional.h"
#include "replica/request_notes.h"
#include "ring/quorums.h"

namespace tholos::coordinator {
namespace {

// What a group reads in all, and the copies of a row that its statements may keep for their answers.
constexpr uint64_t kGroupBytesMax = 2 << 20;

size_t LargestRowOf(const data::Partition& found) {
  size_t largest = 0;
  for (const data::Row& row : found.rows) largest = std::max(largest, data::ApproximateBytes(row));
  return largest + (found.static_row.has_value() ? data::ApproximateBytes(*found.static_row) : 0);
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
    const absl::Status made = co_await make_table_(keyspace, deadline);
    // Without its kind, the error would not say that nothing was proposed.
    if (absl::IsUnavailable(made))
      co_return base::MakeRequestError(
          {.kind = base::RequestErrorKind::kUnavailable, .consistency = "SERIAL", .required = 1},
          base::ToStd(made.message()));
    if (!made.ok()) co_return made;
    decisions = find();
  }
  static const auto& expected = *new data::TableSchema(replica::DecisionsTable("any"));
  if (decisions == nullptr || decisions->columns != expected.columns) {
    co_return base::InvalidRequest(
        base::StrCat("the table ", keyspace, ".", replica::kDecisionsTable,
                     " is not the one that conditional statements need: rename yours"));
  }
  co_return decisions->id;
}

base::Task<absl::StatusOr<bool>> Decider::Decide(const Conditional& conditional,
                                                 RequestOptions options) {
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside) co_return Stopping();
  const base::MonotonicTime start = shard_.clock.Now();
  const data::TableId table = conditional.read.table;
  Forwarding* const forwarding = options.forwarding;
  if (!IsForwarded(forwarding))
    THOLOS_CO_RETURN_IF_ERROR(AdmitPartition(shard_, PartitionRates::Kind::kWrite, table,
                                             conditional.read.key->token, start));
  const auto cost = shard_.room.in_flight.TryAcquire(kReadCost);
  if (!cost) co_return base::Overloaded("too many bytes of requests in flight");
  if (shard_.time.skew.TooWrong()) co_return RefuseClock(shard_.time);
  options.deadline = EffectiveDeadline(shard_, options.deadline);
  const auto asked = std::make_shared<Asked>();
  asked->conditional = conditional;
  if (forwarding != nullptr) asked->conditional.forward = forwarding->note;
  if (conditional.read.now_seconds == 0)
    asked->conditional.read.now_seconds = shard_.clock.WallSeconds();
  THOLOS_CO_ASSIGN_OR_RETURN(asked->decisions,
                             co_await FindDecisionsTable(table, options.deadline));
  const ConsistencyLevel serial = conditional.serial;
  asked->options = options;
  asked->needs_more = NeedsMoreThanQuorum(serial, options, shard_.cluster, table);
  absl::StatusOr<bool> applied = co_await Ask(asked);
  if (forwarding != nullptr && applied.status() == Forwarding::Redirect()) co_return applied;
  if (asked->earlier == Earlier::kApplied && asked->conditional.on_repeated)
    asked->conditional.on_repeated();
  if (applied.value_or(false) && asked->needs_more) {
    if (absl::Status met = co_await MeetLevel(asked); !met.ok()) applied = std::move(met);
  }
  const absl::Duration took = shard_.clock.Now() - start;
  shard_.metrics.decisions.Count(serial, took, applied.status());
  NoteIfSlow(shard_, {"conditional write", table, serial, took, options.statement},
             applied.status());
  co_return applied;
}

absl::Status Decider::CheckAvailable(const Asked& asked) {
  if (!asked.needs_more) return absl::OkStatus();
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  const data::ReadCommand& read = asked.conditional.read;
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(state, read.table));
  THOLOS_RETURN_IF_ERROR(PlanKey(shard_.cluster, state, keyspace, read.key->token,
                                 asked.conditional.serial, PlanDecision)
                             .status());
  return PlanKey(shard_.cluster, state, keyspace, read.key->token, asked.options.consistency,
                 PlanWrite)
      .status();
}

// A retry does not know what its first attempt wrote. It writes what a quorum has of those rows, tombstones included.
base::Task<absl::Status> Decider::MeetLevel(std::shared_ptr<Asked> asked) {
  const Conditional& conditional = asked->conditional;
  ReadMemory::Room room;
  if (asked->earlier == Earlier::kApplied) {
    if (shard_.options.faults.Has("retry_skips_its_level")) co_return absl::OkStatus();
    const auto look = std::make_shared<Asked>();
    look->options = asked->options;
    look->options.forwarding = nullptr;
    look->decisions = asked->decisions;
    look->conditional = {.read = conditional.read,
                         .serial = conditional.serial,
                         .in_datacenter = conditional.in_datacenter};
    if (!shard_.options.faults.Has("half_row_repeated")) look->conditional.read.columns.reset();
    std::vector<data::Slice>& slices = look->conditional.read.slices;
    if (!slices.empty())
      slices.insert(slices.end(), conditional.written.begin(), conditional.written.end());
    look->conditional.decide = [&](const data::Partition& found, data::Timestamp) {
      asked->write = {conditional.read.table, found};
      room = shard_.reads.memory.Take(ReadMemory::ChargeOf(data::ApproximateBytes(found)));
      return std::optional<data::Mutation>();
    };
    if (const absl::Status read = (co_await Ask(look)).status(); !read.ok())
      co_return OutcomeUnknown(
          conditional.serial,
          base::StrCat(
              "the request was applied before, but its consistency level is not confirmed: ",
              read.message()));
  }
  THOLOS_CHECK(asked->write.has_value());
  co_return co_await proposer_.WriteChosen(*std::move(asked->write), conditional.serial,
                                           asked->options);
}

base::Task<absl::StatusOr<std::optional<Decider::Settled>>> Decider::Settle(data::TableId table,
                                                                            data::DecoratedKey key,
                                                                            RequestOptions options,
                                                                            bool holds_writers) {
  // That this node knows no Paxos table proves nothing, because its schema may be behind.
  const absl::StatusOr<data::TableId> decisions =
      co_await FindDecisionsTable(table, options.deadline);
  if (absl::IsInvalidArgument(decisions.status())) co_return std::optional<Settled>();
  if (!decisions.ok()) co_return decisions.status();
  const auto asked = std::make_shared<Asked>();
  asked->decisions = *decisions;
  asked->holds_writers = holds_writers;
  asked->conditional.read = ReadNothing(table, key, shard_.clock.WallSeconds());
  asked->conditional.serial = options.consistency;
  asked->options = std::move(options);
  asked->options.forwarding = nullptr;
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
  if (asked->conditional.serial == ConsistencyLevel::kLocalSerial) {
    const ring::ClusterState& state = *shard_.cluster.state.Get();
    const auto table = state.schema().FindTable(asked->conditional.read.table);
    if (state.datacenters().size() > 1 && table != nullptr && data::IsTransactional(*table)) {
      if (!ring::IsInOneDatacenter(state, table->id))
        co_return base::InvalidRequest(
            base::StrCat(table->QualifiedName(),
                         " has a transactional_mode and may have replicas in several "
                         "datacenters: use SERIAL, not LOCAL_SERIAL"));
      // The keyspace may get another datacenter before the round ends.
      asked->conditional.serial = ConsistencyLevel::kSerial;
    }
  }
  uint64_t instance = 0;
  if (asked->conditional.in_datacenter) {
    THOLOS_CO_ASSIGN_OR_RETURN(instance, LocalInstance(shard_.cluster));
  }
  const Place place{asked->conditional.read.table, *asked->conditional.read.key,
                    asked->conditional.serial, asked->holds_writers, instance};
  if (Redirects(*asked) && CheckAvailable(*asked).ok()) co_return Forwarding::Redirect();
  const auto [queue, is_new] = queues_.try_emplace(place);
  if (!is_new && asked->options.forwarding != nullptr) asked->options.forwarding->has_waited = true;
  if (queue->second.waiting.size() >= waiting_max_)
    co_return base::Overloaded("too many lightweight transactions wait for one partition");
  queue->second.waiting.push_back(asked);
  if (is_new && !shard_.work.background.SpawnNow(DecideAll(place))) {
    queues_.erase(place);
    co_return Stopping();
  }
  if (!co_await asked->done.WaitUntil(asked->options.deadline)) {
    asked->given_up = true;
    asked->options.forwarding = nullptr;
    co_return OutcomeUnknown(asked->conditional.serial,
                             "too many lightweight transactions wait for this partition");
  }
  if (!asked->status.ok()) co_return asked->status;
  co_return asked->applied;
}

bool Decider::Redirects(const Asked& asked) {
  const Conditional& conditional = asked.conditional;
  return proposer_.Redirects(conditional.read.table, conditional.read.key->token,
                             conditional.serial, asked.options);
}

// A client that repeats a request is answered by what becomes of the first.
bool Decider::IsAmong(const Group& group, const Asked& repeated) {
  return std::ranges::any_of(group, [&](const auto& asked) {
    return AreCopies(asked->conditional, repeated.conditional);
  });
}

base::Task<void> Decider::DecideAll(Place place) {
  Queue& queue = queues_.at(place);
  while (!queue.waiting.empty()) {
    Group group;
    while (!queue.waiting.empty() && group.size() < queue.group_max) {
      if (IsAmong(group, *queue.waiting.front())) break;
      std::shared_ptr<Asked> asked = std::move(queue.waiting.front());
      queue.waiting.pop_front();
      if (asked->given_up) continue;
      asked->status = CheckAvailable(*asked);
      if (asked->status.ok() && Redirects(*asked)) asked->status = Forwarding::Redirect();
      if (asked->status.ok()) {
        group.push_back(std::move(asked));
      } else {
        asked->done.Set();
      }
    }
    if (group.empty()) continue;
    // A round works for its member with the most shares, and not for whoever began the queue.
    const base::WorkOwner first =
        std::ranges::max(group, {}, [](const auto& asked) { return asked->owner.shares; })->owner;
    base::ExchangeOwner(
        {.work_class = first.work_class, .shares = first.shares, .is_admin = first.is_admin});
    const bool shares_fate = shard_.options.faults.Has("group_shares_its_fate");
    const absl::StatusOr<data::Timestamp> decided =
        co_await DecideInRoom(place, group, &queue.written);
    const bool splits =
        absl::IsInvalidArgument(decided.status()) && group.size() > 1 && !shares_fate;
    if (splits) queue.group_max = group.size() / 2;
    if (splits || decided.status() == Forwarding::Redirect()) {
      queue.waiting.insert(queue.waiting.begin(), group.begin(), group.end());
      continue;
    }
    queue.group_max = std::min(queue.group_max + 1, kGroupMax);
    for (const auto& asked : group) {
      // The error of a function holds only if its ballot succeeded: an earlier one may be in doubt.
      if (decided.ok()) {
        asked->ballot = *decided;
        if (Forwarding* const forwarding = asked->options.forwarding)
          forwarding->is_noted = asked->noted || asked->earlier == Earlier::kApplied;
      } else {
        asked->status = decided.status();
      }
      asked->done.Set();
    }
  }
  queues_.erase(place);
}

base::Deadline Decider::LastDeadlineOf(const Group& group) {
  return std::ranges::max(group, {}, [](const auto& asked) { return asked->options.deadline; })
      ->options.deadline;
}

// The members of a group see each other's writes, which could end the life of a reduced row but not of the whole one. Small rows
// are not worth the risk of a second round.
bool Decider::Reduces(const Group& group) const {
  constexpr int64_t kWholeBytesMax = 8 << 10;
  const data::ReadCommand& read = group[0]->conditional.read;
  return group.size() == 1 && read.columns.has_value() &&
         sizes_.Expected(read.table, ReadSizes::Kind::kPartition) > kWholeBytesMax;
}

base::Task<absl::StatusOr<data::Timestamp>> Decider::DecideInRoom(const Place& place,
                                                                  const Group& group,
                                                                  replica::Ballot* written) {
  const bool alone = group.size() == 1;
  const uint64_t most = alone ? kReadBytesMax : kGroupBytesMax;
  const auto first_limit = [&](const ReadSizes& sizes) {
    const int64_t expected = sizes.Expected(std::get<0>(place), ReadSizes::Kind::kPartition);
    return group.size() * static_cast<uint64_t>(ReadSizes::LimitFor(expected, kGroupBytesMax));
  };
  bool reduces = Reduces(group);
  uint64_t limit = first_limit(reduces ? reduced_sizes_ : sizes_);
  while (alone || limit <= most) {
    ReadMemory::Room room;
    if (limit > group.size() * kSmallRead) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          room, co_await shard_.reads.memory.Wait(kRowCopies * ReadMemory::ChargeOf(limit),
                                                  LastDeadlineOf(group)));
    }
    uint64_t needed = 0;
    absl::StatusOr<data::Timestamp> decided =
        co_await DecideTogether(place, group, reduces, limit, &needed, written);
    if (!absl::IsOutOfRange(decided.status())) co_return decided;
    if (reduces && needed == 0) {
      reduces = false;
      limit = std::max(limit, first_limit(sizes_));
      continue;
    }
    if ((limit >= most && needed <= limit) || needed > kRowBytesMax) break;
    limit = std::max(needed + (needed / 8), std::min(4 * limit, most));
  }
  co_return base::InvalidRequest(
      "the conditions cover more rows than one lightweight transaction can read");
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
    data::Timestamp timestamp = first++;
    if (shard_.options.faults.Has("evaluated_at_arrival")) timestamp = shard_.clock.WallMicros();
    absl::StatusOr<std::optional<data::Mutation>> one = std::nullopt;
    asked.result.clear();
    if (asked.earlier == Earlier::kSuperseded) {
      asked.status = Superseded(asked.conditional.serial);
    } else if (asked.earlier == Earlier::kTakenForResend) {
      asked.status = TakenForResend(asked.conditional.serial);
    } else if (asked.earlier == Earlier::kApplied) {
      asked.status =
          !asked.discarded
              ? absl::OkStatus()
              : OutcomeUnknown(
                    asked.conditional.serial,
                    "an earlier attempt of this request was left unfinished for longer than "
                    "gc_grace_seconds. It will not be applied any more: read the row at SERIAL");
    } else if (asked.given_up) {
      if (before != nullptr && i < before->size()) one = (*before)[i];
    } else if (asked.conditional.decide != nullptr) {
      one = asked.conditional.decide(*rows, timestamp);
      if (one.ok() && one->has_value()) {
        if (absl::Status fits = CheckEntries(shard_, std::get<0>(place), (*one)->update,
                                             QuorumLevelOf(std::get<2>(place)));
            !fits.ok())
          one = std::move(fits);
      }
      asked.status = one.status();
      const bool has_write = one.ok() && one->has_value();
      if (before != nullptr && i < before->size()) {
        // Only the chosen write may reach further replicas: this evaluation can have another counter shard, or another uuid().
        if (has_write || (*before)[i].has_value()) one = (*before)[i];
        if (has_write != (*before)[i].has_value())
          asked.status = OutcomeUnknown(asked.conditional.serial,
                                        "the result of the request could not be reproduced");
      } else if (has_write && !asked.conditional.keeps_timestamps) {
        RaiseAboveExisting(*rows, timestamp, &(*one)->update);
      }
    }
    const bool writes = one.ok() && one->has_value();
    asked.applied = writes || asked.earlier == Earlier::kApplied;
    asked.noted = writes || (asked.earlier == Earlier::kNothing && !asked.given_up &&
                             IsNotedUnapplied(asked.conditional, one.status()));
    if (group.size() > 1 || asked.needs_more) made->push_back(writes ? *one : std::nullopt);
    if (!writes) continue;
    if (!asked.given_up && asked.conditional.result != nullptr)
      asked.result = asked.conditional.result();
    if (asked.needs_more) asked.write = *one;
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

base::Task<absl::StatusOr<data::Timestamp>> Decider::DecideTogether(
    const Place& place, const Group& group, bool reduces, uint64_t bytes_max, uint64_t* needed,
    replica::Ballot* written) {
  std::vector<const data::ReadCommand*> reads;
  const uint64_t mutation_max = shard_.options.mutation_bytes_max;
  Deciding deciding{
      .place = {group[0]->decisions, std::get<0>(place), std::get<1>(place), std::get<4>(place)},
      .timestamps = group.size(),
      .serial = std::get<2>(place),
      .deadline = LastDeadlineOf(group),
      .trace = group[0]->options.trace,
      .not_before = PresentTime(shard_.time),
      .write_bytes_max = mutation_max - std::min(mutation_max / 2,
                                                 kProposalOverhead + std::get<1>(place).key.size()),
      .needed = needed};
  if (group.size() > 1)
    deciding.write_bytes_max = std::min(deciding.write_bytes_max, kGroupBytesMax);
  for (const auto& asked : group) {
    reads.push_back(&asked->conditional.read);
    deciding.may_write |= asked->conditional.decide != nullptr;
    if (asked->conditional.keeps_timestamps) deciding.clock = shard_.time.source.last();
    AskForNotes(asked->conditional, &deciding.requests);
    if (asked->conditional.request.has_value() && !asked->conditional.connection_note.has_value())
      deciding.requests.push_back(replica::DiscardedRequest(*asked->conditional.request));
  }
  deciding.read = ReadOfAll(reads);
  if (reduces) {
    deciding.read.columns = reads[0]->columns;
    deciding.read.elements = reads[0]->elements;
  }
  deciding.read.bytes_max = bytes_max;
  deciding.read.now_seconds = std::min(deciding.read.now_seconds, deciding.not_before / 1'000'000);
  deciding.repeated = [&](const std::vector<base::Uuid>& before) {
    for (const auto& asked : group) {
      const auto& request = asked->conditional.request;
      asked->earlier = EarlierOf(asked->conditional, before);
      if (asked->conditional.forward.has_value() &&
          shard_.options.faults.Has("forward_notes_ignored"))
        asked->earlier = Earlier::kNothing;
      asked->discarded = request.has_value() &&
                         std::ranges::count(before, replica::DiscardedRequest(*request)) > 0;
    }
  };
  bool notes_are_write = false;
  deciding.applied = [&] {
    std::vector<base::Uuid> applied;
    if (notes_are_write) return applied;
    for (const auto& asked : group) {
      if (asked->noted)
        std::ranges::copy(
            asked->applied ? NotesOf(asked->conditional) : NotesOfUnapplied(asked->conditional),
            std::back_inserter(applied));
    }
    return applied;
  };
  deciding.results = [&] {
    std::vector<replica::KeptResult> results;
    for (const auto& asked : group)
      if (const auto id = ProvingId(asked->conditional);
          id && asked->noted && !asked->result.empty())
        results.push_back({*id, asked->result});
    return results;
  };
  Made made;
  std::vector<Made> remembered;
  deciding.decide = [&](const data::Partition& found,
                        data::Timestamp first) -> absl::StatusOr<std::optional<data::Mutation>> {
    const size_t each = std::max(LargestRowOf(found), data::ApproximateBytes(found) / group.size());
    (reduces ? reduced_sizes_ : sizes_)
        .Observe(std::get<0>(place), ReadSizes::Kind::kPartition, static_cast<int64_t>(each));
    if (group.size() > 1 && each * group.size() > kGroupBytesMax)
      return base::InvalidRequest("the rows are too large for a group");
    notes_are_write = false;
    THOLOS_ASSIGN_OR_RETURN(std::optional<data::Mutation> write,
                            DecideInOrder(place, group, found, first, nullptr, &made));
    if (write.has_value()) return write;
    if (!deciding.read.elements.empty() && group[0]->earlier < Earlier::kTakenForResend &&
        !shard_.options.faults.Has("elements_shown_as_whole"))
      return absl::OutOfRangeError("the answer needs whole collections");
    // A proposal needs a write, so without rows the notes take their place.
    const std::vector<base::Uuid> notes = deciding.applied();
    if (notes.empty()) return std::nullopt;
    notes_are_write = true;
    return replica::MakeRequestNotes(*shard_.cluster.state.Get(), deciding.place, notes, first,
                                     shard_.clock.WallSeconds());
  };
  deciding.remember = [&] {
    remembered.push_back(made);
    return remembered.size() - 1;
  };
  // Those who still wait are told by their functions what they have found.
  deciding.confirm = [&](size_t number, const data::Partition& found, data::Timestamp first) {
    (void)DecideInOrder(place, group, found, first, &remembered[number], &made);
  };
  deciding.gives_way = [&] {
    return std::ranges::all_of(
        group, [this](const auto& asked) { return asked->given_up || Redirects(*asked); });
  };
  co_return co_await proposer_.Decide(deciding, written);
}

}  // namespace tholos::coordinator
