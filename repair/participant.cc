#include "repair/participant.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "base/async/when_all.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "repair/pass_clock.h"
#include "repair/plan.h"
#include "repair/rate.h"
#include "repair/sketch.h"
#include "repair/stale.h"
#include "replica/decisions.h"
#include "storage/changes/change_logs.h"
#include "storage/upkeep.h"

namespace tholos::repair {
namespace {

constexpr size_t kSessionsMax = 3;
constexpr size_t kRecentSessions = 256;
constexpr absl::Duration kSessionIdleMax = absl::Seconds(30);
// So many mutations share one sync of the commit log.
constexpr size_t kMutationsAtOnce = 128;
constexpr absl::Duration kApplyTime = absl::Seconds(15);
// A snapshot serves the drops of one day, and keeps each for seven days after it.
constexpr absl::Duration kSnapshotServes = absl::Hours(24);
constexpr absl::Duration kSnapshotKept = absl::Hours((1 + 7) * 24);

// These run on a background loop.
base::Task<std::vector<data::Partition>> PreparePage(Page* page, std::optional<int64_t> cut_off,
                                                     PageEnd end, uint64_t seed) {
  page->Trim(end);
  std::vector<data::Partition> uncompared;
  if (cut_off.has_value()) uncompared = page->Purge(*cut_off);
  page->Hash(seed);
  co_return uncompared;
}

base::Task<Reply> PayloadFor(const Page* page, Step step) {
  if (step.kind == Step::Kind::kSketch)
    co_return Reply{.payload = MakeSketch(page->hashes, step.amount)};
  std::ranges::sort(step.hashes);
  std::string items = data::EncodePartitions(page->Select(
      [&step](uint64_t hash) { return std::ranges::binary_search(step.hashes, hash); }));
  if (step.amount == 0 || step.amount > items.size()) co_return Reply{.payload = std::move(items)};
  co_return Reply{.count = items.size(), .payload = items.substr(step.amount - 1, kItemBytesMax)};
}

// The session may end before all replicas have a backdated write. What fills a gap needs no record, because the
// intact replicas have it.
base::Task<absl::Status> RecordArrivals(Context& context, const Ledger& ledger, data::TableId table,
                                        const std::vector<data::Partition>& updates,
                                        int64_t proven_before_seconds) {
  const TokenSet suspect = ledger.Peek(table).gap.Unfilled();
  for (const data::Partition& update : updates) {
    if (replica::Contains(suspect, update.key.token)) continue;
    const int64_t own = ledger.HorizonOf(ledger.Peek(table).proofs.times.At(update.key.token));
    const auto arrival = replica::ArrivalOf(update, std::max(own, proven_before_seconds));
    if (arrival.has_value())
      THOLOS_CO_RETURN_IF_ERROR(co_await context.state.RecordArrival(table, *arrival));
  }
  co_return absl::OkStatus();
}

// Such a replica may know that this node was rolled back. The pass would take this node for intact, and give its
// deleted rows to that replica. A manual pass can leave out a replica that is down.
bool AwaitsWitnessAmongReplicas(Context& context, Ledger& ledger, const Step& begin) {
  const ring::ClusterState::Ptr state = context.cluster.Get();
  const auto table = state->schema().FindTable(begin.table);
  if (table == nullptr) return false;
  const auto groups = ledger.Groups(*state, table->keyspace);
  for (const auto& [node, silent] : ledger.node().silent) {
    const bool takes_part =
        begin.mode.heals || begin.mode.scheduled || context.liveness.IsAlive(node);
    if (!takes_part || context.is_lost(node)) continue;
    for (const Group& group : *groups)
      if (group.Has(node) && !replica::Common(group.tokens, begin.tokens).empty()) return true;
  }
  return false;
}

// Adds the partition's key to an error.
absl::Status AboutPartition(const data::TableSchema* table, const data::DecoratedKey& key,
                            const absl::Status& error) {
  constexpr size_t kShownMax = 100;
  if (table == nullptr) return error;
  std::vector<std::string> parts =
      data::DecodePartitionKey(*table, key.key).value_or(std::vector<std::string>());
  for (size_t i = 0; i < parts.size(); ++i)
    parts[i] = absl::CHexEscape(table->columns[i].type.ToCqlLiteral(parts[i]).substr(0, kShownMax));
  return {
      error.code(),
      base::StrCat("partition (", absl::StrReplaceAll(absl::StrJoin(parts, ", "), {{"\\'", "'"}}),
                   "): ", error.message())};
}

std::string EncodedStanding(const Context& context, const Ledger& ledger, const Step& begin) {
  const bool has_starts = !context.faults.Has("clock_starts_ignored");
  return Encode(StandingOf(ledger.Peek(begin.table), begin.tokens,
                           has_starts ? ledger.node().starts : ClockStarts()));
}

Reply SummaryOf(const Page& page, uint64_t bytes) {
  return {.bytes = bytes, .end = page.end, .count = page.hashes.size(), .checksum = page.checksum};
}

base::Task<Totals> CountRows(Step scan, Page page) {
  co_return PlanPushes({.scan = std::move(scan), .page = std::move(page)}).totals;
}

}  // namespace

Participant::Participant(Context& context, Ledger& ledger)
    : context_(context),
      ledger_(ledger),
      read_bytes_(context.metrics.AddCounter("tholos_repair_read_bytes_total",
                                             "Bytes that repair has read on this node")),
      repaired_(context.metrics.AddCounter(
          "tholos_repair_repaired_partitions_total",
          "Partitions in which this node lacked something that repair brought")) {}

TokenSet Participant::Unrepaired(const data::TableId& table, const TokenSet& tokens) const {
  TokenSet unrepaired = ledger_.Peek(table).gap.tokens;
  if (const auto marks = context_.state.FindMarks(table))
    unrepaired = replica::Union(unrepaired, marks->Peek(tokens));
  for (const auto& [id, session] : sessions_)
    if (session->begin.table == table) unrepaired = replica::Union(unrepaired, session->marks);
  return replica::Common(unrepaired, tokens);
}

uint64_t Participant::BytesOfAllTokens(const data::TableId& table) const {
  const uint64_t bytes = context_.engine->upkeep().SizeOf(table).bytes;
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const auto schema = state->schema().FindTable(table);
  if (bytes == 0 || schema == nullptr) return 0;
  double held = 0;
  const auto groups = ledger_.Groups(*state, schema->keyspace);
  for (const Group& group : *groups)
    if (group.Has(context_.self)) held += replica::ShareOf(group.tokens);
  return static_cast<uint64_t>(static_cast<double>(bytes) / std::max(held, 1e-3));
}

void Participant::End(const SessionPtr& session) {
  session->ended = true;
  // A step that is still running keeps the tokens: it may be dropping or writing them.
  if (session->busy) return;
  if (!session->marks.empty())
    context_.state.MarksOf(session->begin.table)->Add(std::exchange(session->marks, {}));
  sessions_.erase(session->begin.session);
}

void Participant::EndStaleSessions() {
  for (auto next = sessions_.begin(); next != sessions_.end();) {
    const SessionPtr session = (next++)->second;
    const ring::NodeId& initiator = session->begin.initiator;
    const bool silent = !session->busy && context_.clock.Now() > session->used + kSessionIdleMax;
    if (silent || context_.runner.stopping() || !CheckStillValid(*session).ok() ||
        (initiator != context_.self && !context_.liveness.IsAlive(initiator))) {
      End(session);
    }
  }
}

absl::Status Participant::CheckStillValid(const Session& session) const {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  if (context_.runner.stopping()) return absl::UnavailableError("the node is stopping");
  if (session.ended) return absl::AbortedError("the repair session has ended");
  if (state->transition().epoch != session.begin.ring_epoch ||
      state->transition().epoch > state->epoch()) {
    return absl::AbortedError("the ring has changed");
  }
  if (state->schema().FindTable(session.begin.table) == nullptr)
    return absl::AbortedError("a replica does not have the table");
  if (ledger_.Peek(session.begin.table).gap.version != session.gap_version)
    return absl::AbortedError("a replica has found that it lost data");
  return absl::OkStatus();
}

absl::Status Participant::Admit(const Step& step) {
  if (step.target != context_.self)
    return absl::UnavailableError("another node listens at the replica's address");
  if (paused && step.mode.scheduled) return absl::FailedPreconditionError("repair is paused");
  if (std::ranges::find(recent_, step.session) != recent_.end())
    return absl::AbortedError("the repair session has begun before");
  if (ledger_.held.contains(step.table) || !context_.state.CheckComplete(step.table, {}).ok() ||
      AwaitsWitnessAmongReplicas(context_, ledger_, step))
    return absl::AbortedError("a replica is checking its data");
  if (!step.mode.heals && !context_.state.CheckComplete(step.table, step.tokens).ok())
    return absl::AbortedError("a replica is restoring data that it has lost");
  EndStaleSessions();
  for (auto next = sessions_.begin(); next != sessions_.end();) {
    const SessionPtr other = (next++)->second;
    const bool restarted = other->begin.session >> 32 != step.session >> 32;
    if (other->begin.initiator == step.initiator && restarted) End(other);
  }
  const auto overlaps = [&step](const auto& other) {
    const Step& begin = other.second->begin;
    return begin.table == step.table && !replica::Common(begin.tokens, step.tokens).empty();
  };
  if (sessions_.size() >= kSessionsMax || std::ranges::any_of(sessions_, overlaps))
    return absl::AbortedError("a replica is busy with another repair");
  return absl::OkStatus();
}

// Marks know only of writes. A full comparison finds every difference, whatever has caused it.
TokenSet Participant::DueForFullPass(const Session& session, const TableRecord& record) const {
  constexpr int kIntervalsPerFullPass = 7;
  const Step& begin = session.begin;
  if (begin.mode.full) return begin.tokens;
  if (!begin.mode.scheduled || context_.faults.Has("marks_trusted")) return {};
  if (session.table_bytes > 0 && session.table_bytes < 8 * context_.options.skip_bytes_min)
    return begin.tokens;
  const int64_t now = context_.NowSeconds();
  const absl::Duration age_max =
      kIntervalsPerFullPass * std::min(context_.options.interval, absl::Hours(24 * 365));
  return record.full_passes.Outside(begin.tokens, now - absl::ToInt64Seconds(age_max),
                                    now + context_.state.lag_seconds());
}

Participant::Replied Participant::Begin(Step step) {
  const uint64_t bytes = BytesOfAllTokens(step.table);
  const storage::Upkeep::StoredSize size = context_.engine->upkeep().SizeOf(step.table);
  THOLOS_CO_RETURN_IF_ERROR(Admit(step));
  const TableRecord& record = ledger_.Peek(step.table);
  const auto session = std::make_shared<Session>(Session{
      .begin = step,
      .gap_version = record.gap.version,
      .mark = MarkForPass(ledger_.node()),
      .number = step.number,
      .began = context_.clock.Now(),
      .used = context_.clock.Now(),
      .table_bytes = bytes,
      .compression = std::min(
          1.0, static_cast<double>(size.bytes + 1) / static_cast<double>(size.raw_bytes + 1))});
  THOLOS_CO_RETURN_IF_ERROR(CheckStillValid(*session));
  sessions_[step.session] = session;
  THOLOS_CHECK(sessions_.size() <= kSessionsMax);
  recent_.push_back(step.session);
  if (recent_.size() > kRecentSessions) recent_.pop_front();

  const int64_t now = context_.NowSeconds();
  context_.state.NotePass(step.table, now);
  if (const auto marks = context_.state.FindMarks(step.table))
    session->marks = marks->Take(step.tokens);
  const int64_t oldest = record.passes.Span(step.tokens).first;
  const int64_t newest = record.proofs.times.Span(step.tokens).second;
  THOLOS_CHECK(context_.state.PassClock(step.table) >= std::max(now, newest))
      << "the pass clock is at or above every proof";
  const TokenSet gaps = replica::Common(record.gap.tokens, step.tokens);
  session->full =
      replica::Union(DueForFullPass(*session, record), replica::Minus(gaps, record.gap.filled));
  co_return Reply{.tokens = replica::Union(session->marks, session->full),
                  .gaps = gaps,
                  .now_seconds = now,
                  .horizon_min_seconds = ledger_.HorizonOf(oldest),
                  .horizon_max_seconds = ledger_.HorizonOf(newest),
                  .bytes = bytes,
                  .count = static_cast<uint64_t>(session->mark) + 1,
                  .checksum = record.passes.Digest(step.tokens),
                  .payload = step.mode.heals ? EncodedStanding(context_, ledger_, step) : ""};
}

Participant::Replied Participant::Handle(Step step) {
  if (step.kind == Step::Kind::kBegin) co_return co_await Begin(std::move(step));
  const auto found = sessions_.find(step.session);
  if (found == sessions_.end()) co_return absl::AbortedError("the repair session has ended");
  const SessionPtr session = found->second;
  if (step.kind == Step::Kind::kAbort) {
    End(session);
    co_return Reply();
  }
  if (session->busy || step.number <= session->number)
    co_return absl::AbortedError("a step of the repair session came twice");
  THOLOS_CO_RETURN_IF_ERROR(CheckStillValid(*session));
  const bool commits = step.kind == Step::Kind::kCommit;
  session->number = step.number;
  session->busy = true;
  absl::StatusOr<Reply> reply = co_await Perform(session, std::move(step));
  session->busy = false;
  session->used = context_.clock.Now();
  if (reply.ok() && !commits) {
    if (absl::Status valid = CheckStillValid(*session); !valid.ok()) reply = std::move(valid);
  }
  if (!reply.ok() || commits) End(session);
  co_return reply;
}

Participant::Replied Participant::Perform(SessionPtr session, Step step) {
  base::Loop& background = context_.executor.background();
  switch (step.kind) {
    case Step::Kind::kScan:
      co_return co_await Scan(session, std::move(step));
    case Step::Kind::kDigest:
      co_return co_await Digest(session, std::move(step));
    case Step::Kind::kTrim:
      co_await base::RunOn(background, PreparePage(&session->page, {}, step.end, step.session));
      co_return SummaryOf(session->page, 0);
    case Step::Kind::kSketch:
      if (step.amount > session->page.hashes.size()) break;
      [[fallthrough]];
    case Step::Kind::kFetch:
      co_return co_await base::RunOn(background, PayloadFor(&session->page, std::move(step)));
    case Step::Kind::kPush:
      co_return co_await Push(session, std::move(step));
    case Step::Kind::kCommit:
      co_return co_await Commit(session, std::move(step));
    default:
      break;
  }
  co_return absl::InvalidArgumentError("no such step of a repair session");
}

Page Participant::TakePage(uint64_t session) {
  const auto found = sessions_.find(session);
  return found == sessions_.end() ? Page() : std::exchange(found->second->page, {});
}

// A stale value was there before the loss, so any snapshot since then has it. One that was removed is taken again.
base::Task<absl::Status> Participant::EnsureSnapshot(data::TableId table) {
  const auto schema = context_.cluster.Get()->schema().FindTable(table);
  if (schema == nullptr) co_return absl::AbortedError("a replica does not have the table");
  const int64_t now = context_.clock.WallSeconds();
  std::erase_if(snapshots_, [&](const auto& of) {
    return absl::Seconds(std::abs(now - of.second.wall_seconds)) >= kSnapshotServes ||
           ledger_.Peek(of.first).gap.version != of.second.gap_version;
  });
  snapshots_.try_emplace(table, Snapshot{now, ledger_.Peek(table).gap.version});
  const std::string name = base::StrCat("before-repair-", snapshots_.at(table).wall_seconds);
  const absl::Status taken = co_await context_.snapshot(table, name, kSnapshotKept);
  if (absl::IsAlreadyExists(taken)) co_return absl::OkStatus();
  if (!taken.ok()) {
    snapshots_.erase(table);  // It may exist without its expiry.
    co_return taken;
  }
  context_.log.Warning(
      "repair",
      base::StrCat("this node has lost the tombstones of deleted rows of ", schema->QualifiedName(),
                   ", and deletes these rows again. The snapshot ", name,
                   " keeps them for at least seven days. To read them, run `tholos undrop ",
                   schema->QualifiedName(), " --snapshot ", name, " --as KEYSPACE.NEW --partial`"));
  co_return absl::OkStatus();
}

Participant::Replied Participant::Scan(SessionPtr session, Step step) {
  const uint64_t limit = std::clamp<uint64_t>(step.amount, 1, 8 << 20);
  Page& page = session->page = {};
  uint64_t bytes = 0;
  for (const sstable::TokenInterval& piece : replica::Common(step.tokens, session->begin.tokens)) {
    if (piece.last == data::kMinToken) continue;
    data::ReadCommand command{.table = session->begin.table,
                              .range = sstable::RangeOf(piece),
                              .row_limit = std::numeric_limits<uint32_t>::max(),
                              .bytes_limit = limit - bytes,
                              .now_seconds = step.began_seconds};
    if (step.after.has_value() && piece.Contains(step.after->key.token)) command.after = step.after;
    THOLOS_CO_ASSIGN_OR_RETURN(data::ReadResult result,
                               co_await context_.engine->upkeep().ReadGently(command));
    bytes += data::CountBytes(result, /*reversed=*/false);
    if (result.more) {
      page.end = data::LastPosition(result);
    } else if (bytes >= limit) {
      page.end = data::Position{result.partitions.back().key};
    }
    std::ranges::move(result.partitions, std::back_inserter(page.partitions));
    if (page.end.has_value()) break;
  }
  // Proofs and horizons rely on what a replica has shown or was sent, so a power failure must not take that away.
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.engine->upkeep().SyncLogs());
  session->uncompared =
      co_await base::RunOn(context_.executor.background(),
                           PreparePage(&page, step.cut_off_seconds, step.end, step.session));
  const uint64_t encoded =
      page.encoded_bytes +
      (session->uncompared.empty() ? 0 : data::EncodePartitions(session->uncompared).size());
  const auto stored =
      static_cast<uint64_t>(std::ceil(session->compression * static_cast<double>(encoded)));
  read_bytes_.Add(stored);
  session->bytes_read += stored;
  Reply reply = SummaryOf(page, stored);
  // An arrival is recorded before it is readable, so this has all that the page has.
  if (session->begin.mode.heals && context_.state.has_gaps())
    reply.payload = EncodedStanding(context_, ledger_, session->begin);
  co_return reply;
}

// The hashes are added, because the head of a partition appears in each of its pages, and would cancel itself in an XOR.
Participant::Replied Participant::Digest(SessionPtr session, Step step) {
  constexpr absl::Duration kDigestTime = absl::Seconds(5);
  const base::Deadline deadline = context_.clock.Now() + kDigestTime;
  Reply all;
  while (true) {
    THOLOS_CO_RETURN_IF_ERROR(CheckStillValid(*session));
    THOLOS_CO_ASSIGN_OR_RETURN(const Reply page, co_await Scan(session, step));
    for (const uint64_t hash : session->page.hashes) all.checksum += hash;
    all.count += page.count;
    all.bytes += page.bytes;
    all.totals += co_await base::RunOn(context_.executor.background(),
                                       CountRows(step, std::exchange(session->page, {})));
    step.after = all.end = page.end;
    if (!page.end.has_value() || context_.clock.Now() >= deadline) co_return all;
    step.tokens = replica::Common(step.tokens, {{.first = page.end->key.token}});
  }
}

// These writes are not marked: the session gives the same rows to every replica.
Participant::Replied Participant::Push(SessionPtr session, Step step) {
  const data::TableId table = session->begin.table;
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<data::Partition> updates,
                             data::DecodePartitions(step.items));
  if (step.amount != 0 && !session->dropped_stale_values)
    THOLOS_CO_RETURN_IF_ERROR(co_await EnsureSnapshot(table));
  session->dropped_stale_values |= step.amount != 0;
  THOLOS_CO_RETURN_IF_ERROR(
      co_await RecordArrivals(context_, ledger_, table, updates, step.cut_off_seconds));
  Reply reply;
  if (const auto shadowing = Shadowing(session->uncompared, updates);
      !shadowing.empty() && !context_.faults.Has("old_tombstones_unshared") &&
      !context_.faults.Has("tombstones_not_compared"))
    reply.payload = data::EncodePartitions(shadowing);
  for (size_t next = 0; next < updates.size();) {
    THOLOS_CO_RETURN_IF_ERROR(CheckStillValid(*session));
    std::vector<std::string> mutations;
    std::vector<data::DecoratedKey> keys;
    for (; next < updates.size() && mutations.size() < kMutationsAtOnce; ++next) {
      const data::DecoratedKey key = updates[next].key;
      AppendMutations(table, std::move(updates[next]), context_.mutation_bytes_max, &mutations);
      keys.resize(mutations.size(), key);
    }
    if (context_.faults.Has("repair_mends_nothing")) mutations.clear();
    std::vector<base::Task<absl::Status>> writes;
    writes.reserve(mutations.size());
    for (std::string& mutation : mutations)
      writes.push_back(
          context_.engine->Apply(std::move(mutation), context_.clock.Now() + kApplyTime));
    const std::vector<absl::Status> written = co_await base::WhenAll(std::move(writes));
    context_.state.NoteWrite();
    for (size_t i = 0; i < written.size(); ++i) {
      if (!written[i].ok())
        co_return AboutPartition(context_.cluster.Get()->schema().FindTable(table).get(), keys[i],
                                 written[i]);
    }
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await context_.engine->upkeep().SyncLogs());
  repaired_.Add(updates.size());
  co_return reply;
}

base::Task<absl::Status> Participant::HoldExpiry(data::TableId table, data::Token token,
                                                 int64_t expiry_seconds) {
  for (const auto& [id, session] : sessions_) {
    if (session->begin.table == table && replica::Contains(session->begin.tokens, token))
      session->horizon_limit = std::min(session->horizon_limit, expiry_seconds);
  }
  co_return co_await ledger_.LimitHorizon(table, token, expiry_seconds);
}

absl::Duration Participant::RestAfter(const Session& session) const {
  if (!session.begin.mode.scheduled) return absl::ZeroDuration();
  const auto read = static_cast<double>(session.bytes_read);
  const double of_all_tokens =
      std::min(read / std::max(replica::ShareOf(session.begin.tokens), 1e-9),
               static_cast<double>(session.table_bytes));
  return std::min(absl::Seconds(std::max(read, of_all_tokens) / kAffordableBytesPerSecond),
                  context_.options.interval / 2);
}

Participant::Replied Participant::Commit(SessionPtr session, Step step) {
  const std::optional<PassMarks> marks = DecodePassMarks(step.items);
  if (!marks.has_value()) co_return absl::DataLossError("malformed marks of a repair session");
  // No other replica has these tombstones, and a later stream voids their proof. A cut commit log must not lose them.
  if (session->dropped_stale_values) {
    THOLOS_CO_RETURN_IF_ERROR(co_await context_.engine->Flush(session->begin.table));
    THOLOS_CO_RETURN_IF_ERROR(CheckStillValid(*session));
  }
  const TokenSet& tokens = session->begin.tokens;
  const bool advances = step.amount != 0;
  if (advances) session->marks.clear();
  if (advances) ledger_.HoldHorizon(session->begin.table);
  const int64_t proven =
      std::min({step.began_seconds, context_.state.PassClock(session->begin.table),
                LowestClockSince(ledger_.node().starts, session->mark)});
  bool healed = false;
  TokenSet lost;
  ledger_.Change(session->begin.table, [&](TableRecord& record) {
    THOLOS_CHECK(record.gap.version == session->gap_version) << "a loss ends the session";
    THOLOS_CHECK(session->begin.mode.heals || replica::Common(record.gap.tokens, tokens).empty())
        << "only a healing pass covers a gap";
    if (advances) {
      record.passes.Set(tokens, step.began_seconds);
      record.horizon_limits.Set(tokens, session->horizon_limit);
      record.proofs.Raise(tokens, proven, *marks);
      record.full_passes.Set(session->full, step.began_seconds);
      record.affordable.Set(tokens, (session->began + RestAfter(*session)).nanos / 1'000'000);
    }
    if (record.gap.tokens.empty()) return;
    lost = replica::Common(step.tokens, record.gap.Unfilled());
    record.unrecoverable = replica::Union(record.unrecoverable, lost);
    record.gap.filled = replica::Union(record.gap.filled, tokens);
    if (session->began < record.gap.quiet) return;
    record.gap.tokens = replica::Minus(record.gap.tokens, tokens);
    healed = record.gap.tokens.empty() && record.unrecoverable.empty();
  });
  const auto schema = context_.cluster.Get()->schema().FindTable(session->begin.table);
  if (!lost.empty()) {
    context_.log.Error(
        "repair",
        base::StrCat("too many replicas of ", schema->QualifiedName(),
                     " have lost data in the token ranges ", replica::DescribeTokens(lost, 100),
                     schema->name == replica::kDecisionsTable
                         ? ". A transaction that was running then may be applied only in part"
                         : ". Rows may be missing there"));
  }
  if (healed)
    context_.log.Info("repair", schema->QualifiedName() + " is complete again on this node");
  if (advances && sessions_.size() == 1) ledger_.ForgetFuture(session->begin.table);
  // Watchers may have rows that the table has lost. The change log reports a failed sync, and retries it.
  if (!lost.empty() && schema->options.cdc) {
    storage::ChangeMarker marker{.tokens = lost};
    (co_await context_.engine->change_logs().Mark(schema->id, std::move(marker))).IgnoreError();
  }
  // A full disk must not keep tombstones from being purged. The failure is logged, and the scheduler retries.
  base::Task<absl::Status> save = session->begin.mode.heals ? ledger_.Save() : ledger_.SaveIfDue();
  (co_await std::move(save)).IgnoreError();
  co_return Reply();
}

}  // namespace tholos::repair
