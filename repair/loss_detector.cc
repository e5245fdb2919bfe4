#include "repair/loss_detector.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/async/when_all.h"
#include "base/disk_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "cluster/sealed_file.h"
#include "coordinator/system_schema.h"
#include "rpc/verbs/progress.h"

namespace tholos::repair {
namespace {

constexpr size_t kWitnessesMax = 6;
// These hear the marks also while the datacenter is cut off.
constexpr size_t kLocalWitnessesMin = 3;
constexpr absl::Duration kMarkInterval = absl::Milliseconds(500);
constexpr absl::Duration kVerifyTime = absl::Seconds(2);
constexpr absl::Duration kPeersSaveInterval = absl::Seconds(3);
// An unchanged mark is repeated, for a peer that has paused.
constexpr absl::Duration kRepeatInterval = absl::Seconds(10);
// A process that does nothing for so long was frozen, and may have missed marks.
constexpr absl::Duration kPauseMin = absl::Seconds(3);
constexpr int64_t kAskIfAwake = -1;
constexpr int64_t kLastWord = -2;
constexpr char kMarkPrefix[] = "progress/";

cluster::SealedFile PeersFile(const Context& context) {
  return {.path = context.directory + "/repair.peers", .magic = "THOLREPP"};
}

// Returns keys "progress/SHARDS/N" or "progress/SHARDS/BITS/N" that lie on one shard each.
std::vector<std::string> KeysOfShards(base::Sharding sharding) {
  const int shards = sharding.count;
  const std::string bits = sharding.striped() ? base::StrCat(sharding.bits, "/") : "";
  std::vector<std::string> keys(static_cast<size_t>(shards));
  for (int n = 0, found = 0; found < shards; ++n) {
    std::string key = base::StrCat(kMarkPrefix, shards, "/", bits, n);
    std::string& slot = keys[static_cast<size_t>(sharding.ShardOf(data::TokenOf(key)))];
    if (!slot.empty()) continue;
    slot = std::move(key);
    ++found;
  }
  return keys;
}

int64_t RememberedIn(std::string_view answer) {
  return static_cast<int64_t>(base::Reader(answer).Fixed64());
}

// The response to a mark has no such byte: it was awake to receive it.
bool WasAwake(std::string_view answer) { return answer.size() == 16 || answer[16] != 0; }

}  // namespace

LossDetector::LossDetector(Context& context, Ledger& ledger, replica::CatchUp catch_up)
    : context_(context),
      ledger_(ledger),
      catch_up_(std::move(catch_up)),
      pass_clock_(context, ledger),
      table_(*context.engine, coordinator::ClockTable()),
      keys_(KeysOfShards(context.executor.sharding())) {}

base::Task<absl::Status> LossDetector::Load(bool assume_loss, bool marks_were_removed) {
  context_.state.SetUnverified(true);
  // The node may have run with other shardings. A mark counts if all shards of its time have it.
  std::map<std::pair<size_t, std::string>, std::vector<int64_t>> by_shards;
  std::map<int64_t, int64_t> previous;
  absl::Status read = (co_await table_.ForEach([&](const replica::OwnTable::Entry& entry) {
    const std::vector<std::string> parts = absl::StrSplit(entry.key, '/');
    size_t shards = 0;
    if (!entry.key.starts_with(kMarkPrefix) || !absl::SimpleAtoi(parts[1], &shards)) return;
    by_shards[{shards, parts.size() > 3 ? parts[2] : ""}].push_back(entry.timestamp);
    if (entry.value.size() == 8) previous[entry.timestamp] = data::DecodeBigint(entry.value);
  }));
  // Without its marks the node counts as having lost data, if a peer remembers any.
  if (absl::IsDataLoss(read) && !base::IsDiskError(read)) {
    by_shards.clear();
    read = co_await table_.Clear();
  }
  if (!read.ok()) co_return read;
  for (const auto& [shards, marks] : by_shards)
    if (marks.size() == shards.first) mark_ = std::max(mark_, std::ranges::min(marks));
  if (marks_were_removed && ledger_.node().mark > mark_) {
    mark_ = ledger_.node().mark;
    context_.state.NoteWrite();
  }
  unsent_from_ = mark_;
  told_mark_ = previous[mark_];
  if (ledger_.node().mark > mark_ && !context_.faults.Has("loss_unnoticed")) {
    loss_ = Loss{
        .kept_until = mark_, .remembered = ledger_.node().mark, .copy_mark = ledger_.node().mark};
  } else if (!assume_loss) {
    ledger_.NoteMark(mark_);
  }
  if (assume_loss) loss_ = Loss{.of_ledger = true};
  start_mark_ = std::max(mark_, ledger_.node().mark);
  co_await pass_clock_.Start(start_mark_);
  for (const auto& [node, silent] : ledger_.node().silent) {
    witnesses_[node] = {.sent = std::min(silent.mark, mark_)};
    unanswered_.insert(node);
    if (silent.needed) needed_from_before_.insert(node);
    if (silent.needed && loss_.has_value())
      loss_->copy_mark = std::min(loss_->copy_mark, silent.mark);
  }
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  for (const ring::NodeInfo* node : WitnessesIn(*state)) {
    witnesses_.try_emplace(node->id, Witness{mark_});
    unanswered_.insert(node->id);
  }

  const auto body = co_await cluster::ReadSealed(context_.fs, PeersFile(context_));
  const std::string bytes = body.ok() ? body->value_or("") : "";
  for (base::Reader in(bytes); in.remaining() >= 24;) {
    const ring::NodeId node = base::TakeUuid(&in);
    peers_[node] = static_cast<int64_t>(in.Fixed64());
  }
  co_return absl::OkStatus();
}

base::Task<void> LossDetector::SavePeers() {
  if (!std::exchange(peers_changed_, false)) co_return;
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  std::erase_if(peers_, [&state](const auto& peer) { return state->Find(peer.first) == nullptr; });
  std::string body;
  for (const auto& [node, mark] : peers_) {
    body += node.AsBytes();
    base::PutFixed64(&body, static_cast<uint64_t>(mark));
  }
  peers_saved_ = co_await cluster::WriteSealed(context_.fs, PeersFile(context_), std::move(body));
  peers_changed_ |= !peers_saved_.ok();
}

void LossDetector::NoticePause() {
  const base::MonotonicTime now = context_.clock.Now();
  if (now - std::exchange(awake_, now) > kPauseMin) heard_.clear();
}

base::Task<absl::StatusOr<std::string>> LossDetector::Answer(rpc::Incoming message) {
  base::Reader in(message.body);
  const ring::NodeId node = base::TakeUuid(&in);
  const ring::NodeId target = base::TakeUuid(&in);
  const auto mark = static_cast<int64_t>(in.Fixed64());
  const int64_t remembered = mark == kLastWord ? static_cast<int64_t>(in.Fixed64()) : 0;
  if (!in.AtEnd()) co_return absl::DataLossError("malformed progress mark");
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  if (state->Find(node) == nullptr) co_return absl::NotFoundError("the sender is not a member");
  // A replacement that kept the marks for the dead node at its address would seem to remember too much.
  if (target != context_.self)
    co_return absl::NotFoundError("another node listens at this address");
  if (mark == kLastWord && unanswered_.contains(node) && remembered > witnesses_.at(node).sent)
    THOLOS_CO_RETURN_IF_ERROR(co_await ReportLossBeyondRepair(node));
  if (mark == kAskIfAwake) co_await AskReturnedWitness(node, state->Find(node)->internode);
  int64_t& highest = peers_[node];
  std::string answer;
  base::PutFixed64(&answer, static_cast<uint64_t>(highest));
  base::PutFixed64(&answer, state->epoch());
  NoticePause();
  if (mark == kAskIfAwake) base::PutU8(&answer, heard_.contains(node) ? 1 : 0);
  if (mark > 0) heard_.insert(node);
  // A peer that only asks may have restarted, and cannot vouch for this node until it is told again.
  if (const auto witness = witnesses_.find(node); mark <= 0 && witness != witnesses_.end())
    witness->second.confirmed = 0;
  peers_changed_ |= mark > highest;
  highest = std::max(highest, mark);
  co_return answer;
}

base::Task<void> LossDetector::TellPeersTheirMarks() {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  std::vector<base::Task<absl::StatusOr<std::string>>> calls;
  for (const auto& [node, mark] : peers_) {
    if (state->Find(node) == nullptr) continue;
    std::string body = base::StrCat(context_.self.AsBytes(), node.AsBytes());
    base::PutFixed64(&body, static_cast<uint64_t>(kLastWord));
    base::PutFixed64(&body, static_cast<uint64_t>(mark));
    calls.push_back(context_.transport.Call(
        {.to = state->Find(node)->internode, .verb = rpc::kProgressVerb, .body = std::move(body)},
        context_.clock.Now() + kVerifyTime));
  }
  for (const absl::StatusOr<std::string>& answer : co_await base::WhenAll(std::move(calls))) {
    if (!answer.ok())
      context_.log.Warning("repair", base::StrCat("a peer was not told how far it had written: ",
                                                  answer.status().message()));
  }
}

// No running peer knows of the lost writes, so none can have them.
base::Task<absl::Status> LossDetector::ReportLossBeyondRepair(ring::NodeId witness) {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  for (const auto& table : state->schema().tables()) {
    if (CareOf(*state, *table) != Care::kFull) continue;
    const TokenSet served = ServedTokens(*ledger_.Groups(*state, table->keyspace), context_.self);
    ledger_.Change(table->id, [&served](TableRecord& record) { record.unrecoverable = served; });
  }
  context_.log.Error("repair",
                     base::StrCat("rows may be lost: this node was rolled back, and only node ",
                                  witness.ToString(),
                                  " knows of its later writes. That node's metadata log has "
                                  "forked. Keep its files (docs/runbooks/forked-metadata.md)"));
  co_return co_await ledger_.Save();
}

base::Task<absl::StatusOr<std::string>> LossDetector::Send(ring::NodeId node,
                                                           base::Endpoint address, int64_t mark,
                                                           absl::Duration time) {
  std::string body(context_.self.AsBytes());
  body += node.AsBytes();
  base::PutFixed64(&body, static_cast<uint64_t>(mark));
  auto answer = co_await context_.transport.Call(
      {.to = std::move(address), .verb = rpc::kProgressVerb, .body = std::move(body)},
      context_.clock.Now() + time);
  if (answer.ok() && answer->size() < 16) co_return absl::DataLossError("malformed progress mark");
  co_return answer;
}

base::Task<void> LossDetector::Tell(ring::NodeId node, base::Endpoint address,
                                    absl::Duration time) {
  Witness& witness = witnesses_.try_emplace(node, Witness{unsent_from_}).first->second;
  const bool is_current =
      witness.confirmed >= mark_ && context_.clock.Now() < witness.told + kRepeatInterval;
  // While the ledger lists the witness as silent, the next start would take a new mark there for a lost one.
  if (witness.answered && (is_current || silent_unsaved_ || mark_ == 0)) co_return;
  const int64_t sent_before = witness.sent;
  const int64_t mark = witness.answered ? mark_ : kAskIfAwake;
  witness.sent = std::max(witness.sent, mark);
  const auto answer = co_await Send(node, address, mark, time);
  witness.answered = answer.ok();
  if (!witness.answered) co_return;
  const int64_t remembered = RememberedIn(*answer);
  witness.confirmed = mark;
  witness.told = context_.clock.Now();
  // A message may arrive twice, and the second answer then has its own mark.
  if (remembered <= sent_before || remembered == mark || context_.faults.Has("loss_unnoticed")) {
    if (unanswered_.erase(node) > 0 && WasAwake(*answer) && remembered >= told_mark_)
      vouched_ = true;
    co_return;
  }
  NoteLoss(node, std::move(address), sent_before, *answer);
}

// A witness that starts serves no reads until it has this node's answer. If it were asked only in the next round, a read could
// meanwhile take rows that were deleted from this node, and repair them onto the one replica that knows better.
base::Task<void> LossDetector::AskReturnedWitness(ring::NodeId node, base::Endpoint address) {
  const auto silent = ledger_.node().silent.find(node);
  if (!serves_ || !unanswered_.contains(node) || silent == ledger_.node().silent.end() ||
      !silent->second.needed)
    co_return;
  // Two nodes that wait for each other must not go on asking in turn.
  base::MonotonicTime& next = witnesses_.at(node).next_question;
  if (context_.clock.Now() < next) co_return;
  next = context_.clock.Now() + kVerifyTime;
  const auto answer = co_await Send(node, address, kAskIfAwake, 2 * kMarkInterval);
  // Only Run takes a witness off the list, and a witness that is off it may have got new marks since.
  if (!answer.ok() || loss_.has_value() || !unanswered_.contains(node)) co_return;
  const int64_t sent = witnesses_.at(node).sent;
  if (RememberedIn(*answer) > sent && !context_.faults.Has("loss_unnoticed"))
    NoteLoss(node, std::move(address), sent, *answer);
}

void LossDetector::NoteLoss(const ring::NodeId& node, base::Endpoint address, int64_t sent_before,
                            std::string_view answer) {
  const int64_t remembered = RememberedIn(answer);
  context_.state.SetUnverified(true);
  Loss& loss = loss_.has_value() ? *loss_ : loss_.emplace(Loss{.kept_until = sent_before});
  loss.kept_until = std::min(loss.kept_until, sent_before);
  loss.remembered = std::max(loss.remembered, remembered);
  // A copy may list the witness as silent since an earlier start, which came before the rollback if another peer has vouched for it.
  const bool is_of_this_start = remembered > start_mark_ && !needed_from_before_.contains(node);
  // One that this process has told nothing remembers an earlier process, also if another loss was found in between.
  const int64_t told =
      sent_before > unsent_from_ ? sent_before : std::min(sent_before, start_mark_);
  loss.copy_mark = std::max({loss.copy_mark, told, is_of_this_start ? start_mark_ : 0});
  loss.end_is_known |= WasAwake(answer);
  if (const uint64_t epoch = base::LoadFixed64(answer.data() + 8); epoch >= loss.epoch) {
    loss.epoch = epoch;
    loss.witness = std::move(address);
  }
}

// The witnesses are the members that follow this node in the order of their ids, and earlier ones that are silent.
std::vector<const ring::NodeInfo*> LossDetector::WitnessesIn(
    const ring::ClusterState& state) const {
  std::vector<const ring::NodeInfo*> nodes;
  auto next = state.nodes().find(context_.self);
  if (next == state.nodes().end()) return nodes;
  for (size_t i = 0, local = 0; i + 1 < state.nodes().size(); ++i) {
    if (++next == state.nodes().end()) next = state.nodes().begin();
    const bool is_near = state.DatacenterOf(next->first) == state.DatacenterOf(context_.self) &&
                         local++ < kLocalWitnessesMin;
    if (i < kWitnessesMax || is_near || unanswered_.contains(next->first))
      nodes.push_back(&next->second);
  }
  return nodes;
}

base::Task<void> LossDetector::Exchange(absl::Duration time) {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  std::erase_if(witnesses_, [&state](const auto& of) { return state->Find(of.first) == nullptr; });
  std::erase_if(unanswered_,
                [this](const ring::NodeId& node) { return !witnesses_.contains(node); });
  std::vector<base::Task<void>> calls;
  for (const ring::NodeInfo* node : WitnessesIn(*state)) {
    // A silent peer must not delay the marks for the others.
    if (time == kVerifyTime || context_.liveness.IsAlive(node->id))
      calls.push_back(Tell(node->id, node->internode, time));
  }
  co_await base::WhenAll(std::move(calls));
  NoteSilentWitnesses();
}

void LossDetector::NoteSilentWitnesses() {
  std::map<ring::NodeId, SilentWitness> silent;
  ring::ReplicaSet awaited;
  for (const ring::NodeId& node : unanswered_) {
    const bool needed = !vouched_ || needed_from_before_.contains(node);
    silent[node] = {witnesses_.at(node).sent, needed};
    if (needed && !context_.is_lost(node) && !context_.faults.Has("stale_witness_trusted"))
      awaited.push_back(node);
  }
  context_.state.SetAwaited(std::move(awaited));
  if (silent == ledger_.node().silent) return;
  ledger_.ChangeNode().silent = std::move(silent);
  silent_unsaved_ = true;
}

base::Task<absl::Status> LossDetector::ConfirmDisk() {
  if (loss_.has_value())
    co_return absl::FailedPreconditionError("this node has found that it lost writes");
  if (context_.state.awaits_peers())
    context_.log.Warning("repair",
                         "the operator confirms that this node's disk was not rolled back");
  vouched_ = true;
  needed_from_before_.clear();
  NoteSilentWitnesses();
  // Run saves too, and only it may clear silent_unsaved_.
  co_return co_await ledger_.Save();
}

base::Task<absl::Status> LossDetector::SaveSilentWitnesses() {
  if (silent_unsaved_) THOLOS_CO_RETURN_IF_ERROR(co_await ledger_.Save());
  silent_unsaved_ = false;
  co_return absl::OkStatus();
}

base::Task<absl::Status> LossDetector::WriteMark() {
  const int64_t mark = std::max(
      {context_.clock.WallMicros(), mark_ + 1, loss_.has_value() ? loss_->remembered + 1 : 0});
  std::string value;
  base::PutBigEndian64(&value, static_cast<uint64_t>(mark_));
  std::vector<base::Task<absl::Status>> writes;
  writes.reserve(keys_.size());
  for (const std::string& key : keys_)
    writes.push_back(table_.Put({key, value, mark}, context_.clock.Now() + kVerifyTime));
  for (const absl::Status& written : co_await base::WhenAll(std::move(writes)))
    if (!written.ok()) co_return written;
  mark_ = mark;
  ledger_.NoteMark(mark);
  co_return absl::OkStatus();
}

// Until the gaps are durable, no new mark is written: the next start must find the loss again.
base::Task<absl::Status> LossDetector::OpenGaps() {
  // The node may have lost whole tables and ranges, of which its old metadata knows nothing.
  if (context_.cluster.Get()->epoch() < loss_->epoch) {
    THOLOS_CO_RETURN_IF_ERROR(
        co_await catch_up_(loss_->epoch, loss_->witness, context_.clock.Now() + kVerifyTime));
  }
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const int64_t kept_seconds = loss_->kept_until / 1'000'000;

  pass_clock_.NoteLostMarks(loss_->copy_mark, loss_->remembered);
  std::string alone;
  for (const auto& table : state->schema().tables()) {
    const Care care = CareOf(*state, *table);
    if (care == Care::kNone) continue;
    const Gap gap{
        .tokens = SharedTokens(*ledger_.Groups(*state, table->keyspace), context_.self),
        .complete_before_seconds = kNever,
        .lost_until_seconds = loss_->end_is_known ? loss_->remembered / 1'000'000 : kUnlimited,
        .copy_mark = loss_->copy_mark};
    if (care == Care::kFull) {
      if (loss_->of_ledger) {
        ledger_.Change(table->id, [this](TableRecord& record) {
          replica::AddArrival(UnknownArrivals(context_.state.base_seconds()), &record.arrivals);
        });
      }
      TokenSet sole;
      const auto groups = ledger_.Groups(*state, table->keyspace);
      for (const Group& group : *groups)
        if (group.Has(context_.self))
          sole = replica::Union(sole, replica::Minus(group.tokens, gap.tokens));
      if (!sole.empty() && loss_->remembered != 0) {
        alone = table->keyspace;
        ledger_.Change(table->id, [&sole](TableRecord& changed) { changed.unrecoverable = sole; });
      }
    }
    ledger_.OpenGap(table->id, gap);
  }
  ledger_.NoteCrash(context_.NowSeconds());
  context_.state.SetUnverified(false);
  THOLOS_CO_RETURN_IF_ERROR(co_await ledger_.Save());
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteMark());
  const std::string what =
      loss_->remembered == 0
          ? "the file repair.ledger is damaged, so this node cannot tell whether it has lost data"
          : base::StrCat("this node has lost writes that it acknowledged after ",
                         absl::FormatTime(absl::FromUnixSeconds(kept_seconds), absl::UTCTimeZone()),
                         ": its data directory was rolled back, or its commit log was cut");
  context_.log.Error(
      "repair",
      base::StrCat(what, ". It serves no reads of a range until repair has restored it",
                   alone.empty()
                       ? ""
                       : base::StrCat(". Keyspaces without other replicas, such as ", alone,
                                      ", cannot be restored, and are served as they are")));
  unsent_from_ = mark_;
  witnesses_.clear();
  unanswered_.clear();
  loss_.reset();
  NoteSilentWitnesses();
  co_return co_await SaveSilentWitnesses();
}

base::Task<void> LossDetector::Verify() {
  co_await Exchange(kVerifyTime);
  serves_ = true;
  if (!loss_.has_value()) {
    context_.state.SetUnverified(false);
    co_return;
  }
  // Run tries again as long as the loss is not recorded, and reports the error.
  (co_await OpenGaps()).IgnoreError();
}

// The first mark comes at once. A copy of the directory without it cannot tell this start from one after its rollback.
void LossDetector::Start() {
  context_.runner.Start({.name = "repair.progress_marks", .period = kMarkInterval, .at_once = true},
                        &LossDetector::Run, this);
}

base::Task<absl::Status> LossDetector::Run() {
  NoticePause();
  absl::Status status;
  if (!loss_.has_value()) co_await pass_clock_.Watch();
  // A new mark would hide an earlier loss from the next start, so the silent witnesses are saved first.
  if (!loss_.has_value()) status = co_await SaveSilentWitnesses();
  if (!loss_.has_value() && status.ok() && (!witnesses_.empty() || mark_ != 0) &&
      context_.state.TakeWritten()) {
    status = co_await WriteMark();
    if (!status.ok()) context_.state.NoteWrite();
  }
  if (!loss_.has_value()) co_await Exchange(kMarkInterval);
  if (loss_.has_value()) status.Update(co_await OpenGaps());
  if (context_.clock.Now() >= next_save_ && peers_changed_) {
    next_save_ = context_.clock.Now() + kPeersSaveInterval;
    co_await SavePeers();
  }
  co_return status.ok() ? peers_saved_ : status;
}

base::Task<void> LossDetector::Stop() {
  co_await SavePeers();
  ledger_.ChangeNode();  // A clean stop saves the last mark.
}

}  // namespace tholos::repair
