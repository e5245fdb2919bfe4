#include "cluster/raft/replicated_log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "rpc/verbs/log_relay.h"

namespace tholos::cluster::raft {
namespace {

constexpr size_t kRefusedLogsMax = 100;

RaftOptions RaftOptionsOf(const LogOptions& options) {
  return {.self = options.self,
          .heartbeat = options.heartbeat,
          .election_timeout = options.election_timeout,
          .faults = options.faults};
}

std::string Listed(const std::vector<NodeId>& ids) {
  std::string text;
  for (const NodeId& id : ids) base::StrAppend(&text, text.empty() ? "" : ", ", id.ToString());
  return text;
}

}  // namespace

base::Task<absl::StatusOr<std::unique_ptr<ReplicatedLog>>> ReplicatedLog::Open(
    LogOptions options, LogDeps deps, StateMachine& machine) {
  THOLOS_CO_ASSIGN_OR_RETURN(LogStore::Opened opened,
                             co_await LogStore::Open(deps.fs, options.directory + "/metadata"));
  const std::optional<Snapshot> snapshot = std::exchange(opened.snapshot, std::nullopt);
  std::unique_ptr<ReplicatedLog> log(
      new ReplicatedLog(std::move(options), std::move(deps), machine, std::move(opened)));
  absl::Status restored = log->RestoreFromDisk(snapshot);
  if (restored.ok()) co_return log;
  co_await log->Stop();
  co_return restored;
}

ReplicatedLog::ReplicatedLog(LogOptions options, LogDeps deps, StateMachine& machine,
                             LogStore::Opened opened)
    : options_(std::move(options)),
      deps_(std::move(deps)),
      machine_(machine),
      store_(std::move(opened.store)),
      random_(deps_.random.Stream("metadata log")),
      raft_(RaftOptionsOf(options_), deps_.random.Stream("raft"), store_->stored()),
      applied_gauge_(deps_.metrics.AddGauge("tholos_metadata_log_applied_index",
                                            "The last entry of the metadata log applied here.")),
      term_gauge_(deps_.metrics.AddGauge(
          "tholos_metadata_log_term", "The term of the metadata log: elections that took place.")),
      leads_gauge_(deps_.metrics.AddGauge("tholos_metadata_log_leads",
                                          "1 if this node leads the metadata log.")),
      write_failures_(deps_.metrics.AddCounter(
          "tholos_metadata_log_write_failures_total",
          "Writes to the metadata log's files that failed and were tried again.")),
      malformed_(
          deps_.metrics.AddCounter("tholos_metadata_log_malformed_messages_total",
                                   "Messages about the metadata log that could not be decoded.")) {}

ReplicatedLog::~ReplicatedLog() {
  THOLOS_CHECK(stopping() || base::Loop::CurrentCrashed()) << "not stopped";
}

absl::Status ReplicatedLog::RestoreFromDisk(const std::optional<Snapshot>& snapshot) {
  if (snapshot.has_value()) {
    const uint64_t index = snapshot->info.last.index;
    THOLOS_RETURN_IF_ERROR(machine_.Restore(index, snapshot->data));
    applied_ = snapshot_index_ = index;
  }
  ApplyCommitted();
  return absl::OkStatus();
}

base::MonotonicTime ReplicatedLog::Now() const { return base::Loop::Current().clock().Now(); }

void ReplicatedLog::RegisterHandlers() {
  const auto handle = [this](rpc::Verb verb, auto handler) {
    deps_.transport.Handle(verb, [this, handler](rpc::Incoming incoming) {
      return (this->*handler)(std::move(incoming));
    });
  };
  handle(rpc::Verb::kLogMessage, &ReplicatedLog::OnMessage);
  handle(rpc::Verb::kLogPropose, &ReplicatedLog::OnPropose);
  handle(rpc::Verb::kLogRead, &ReplicatedLog::OnRead);
  handle(rpc::kLogRelayProposeVerb, &ReplicatedLog::OnPropose);
  handle(rpc::kLogRelayReadVerb, &ReplicatedLog::OnRead);
  handle(rpc::Verb::kLogFetch, &ReplicatedLog::OnFetch);
  handle(rpc::Verb::kLogFollow, &ReplicatedLog::OnFollow);
}

void ReplicatedLog::Start() {
  THOLOS_CHECK(!started_) << "started twice";
  started_ = true;
  Tick();
  Go();
}

base::Task<void> ReplicatedLog::Stop() {
  if (stopping()) co_return;
  if (started_) {
    Tick();
    const base::Deadline deadline = Now() + options_.election_timeout / 2;
    if (raft_.HandOver()) Go();
    while (raft_.is_leader() && raft_.log().voters().size() > 1 && Now() < deadline) {
      co_await WaitForNews(deadline);
    }
  }
  stop_.Set();
  timer_.Cancel();
  served_timer_.Cancel();
  EndProposals(Outcome::kUnknown);
  raft_.Resign();
  AnswerReads();
  news_.Pulse();
  co_await scope_.Stop();
  co_await store_->Close();
}

base::Task<absl::Status> ReplicatedLog::Found(LogId id, std::vector<NodeId> voters) {
  if (id.IsNil() || voters.empty() || voters.size() > kVotersMax) {
    co_return absl::InvalidArgumentError(
        base::StrCat("a log of ", voters.size(), " first voters; 1 to ", kVotersMax, " may be"));
  }
  if (exists() && this->id() != id) {
    co_return absl::FailedPreconditionError(
        base::StrCat("this node has the metadata log ", this->id().ToString(), " already"));
  }
  if (!exists()) {
    Tick();
    std::sort(voters.begin(), voters.end());
    raft_.Found(id, std::move(voters));
    Go();
  }
  co_return co_await WaitWritten();
}

base::Task<absl::Status> ReplicatedLog::Forget() {
  deps_.log.Warning("cluster", base::StrCat("gives up the metadata log ", id().ToString()));
  ++life_;
  raft_.Forget();
  incoming_.reset();
  served_.reset();
  known_leader_ = {};
  applied_ = snapshot_index_ = snapshot_applied_bytes_ = 0;
  refused_ = absl::OkStatus();
  machine_.Reset();
  EndProposals(Outcome::kLost);
  Go();
  news_.Pulse();
  co_return co_await WaitWritten();
}

void ReplicatedLog::HandOver() {
  if (!started_ || stopping() || !raft_.is_leader()) return;
  Tick();
  raft_.HandOver();
  Go();
}

void ReplicatedLog::Tick() { raft_.Tick(Now()); }

// After whatever was told to the step function.
void ReplicatedLog::Go() {
  SettleProposals();
  AnswerReads();
  SendMessages();
  if (const auto behind = raft_.TakeBehind(); behind.has_value() && fetching_.empty()) {
    scope_.Spawn(FetchInBackground(*behind));
  }
  NoteChanges();
  SetTimer();
  if (!writing_ && !stopping() && !raft_.all_written()) scope_.SpawnNow(WriteAll());
}

void ReplicatedLog::SendMessages() {
  for (const Message& message : raft_.TakeMessages()) {
    const std::optional<base::Endpoint> to = AddressOf(message.to);
    if (!to.has_value() || !started_) continue;
    deps_.transport.Send({.to = *to, .verb = rpc::Verb::kLogMessage, .body = Encode(message)});
  }
}

void ReplicatedLog::AnswerReads() {
  for (const Raft::ReadAnswer& read : raft_.TakeReads()) {
    const auto it = reads_.find(read.read);
    if (it == reads_.end()) continue;
    it->second->Set(read.index);
    reads_.erase(it);
  }
}

void ReplicatedLog::NoteChanges() {
  const HardState& state = raft_.state();
  term_gauge_.Set(static_cast<int64_t>(state.term));
  leads_gauge_.Set(raft_.is_leader() ? 1 : 0);
  if (raft_.is_leader() && !led_) {
    deps_.log.Info("cluster", base::StrCat("leads the metadata log, term ", state.term));
  }
  if (voters() != last_voters_) {
    last_voters_ = voters();
    deps_.log.Info("cluster", base::StrCat("voters of the metadata log: ", Listed(last_voters_)));
  }
  const bool changed =
      led_ != raft_.is_leader() || last_leader_ != raft_.leader() || last_commit_ != state.commit;
  led_ = raft_.is_leader();
  last_leader_ = raft_.leader();
  last_commit_ = state.commit;
  if (changed) news_.Pulse();
}

void ReplicatedLog::SetTimer() {
  const base::MonotonicTime next = raft_.next_tick();
  if (!started_ || stopping() || next == base::MonotonicTime::Infinite()) return;
  // One that fires too early finds nothing to do and is set again.
  if (timer_.pending() && timer_at_ <= next) return;
  timer_.Cancel();
  timer_at_ = next;
  timer_.Start(next, [this] {
    Tick();
    Go();
  });
}

base::Task<void> ReplicatedLog::WaitForNews(base::Deadline deadline) {
  co_await news_.WaitUntil(std::min(deadline, Now() + options_.heartbeat));
}

base::Task<void> ReplicatedLog::WaitApplied(uint64_t index, base::Deadline deadline) {
  while (applied_ < index && !stopping() && Now() < deadline) co_await news_.WaitUntil(deadline);
}

std::optional<NodeId> ReplicatedLog::leader() const {
  const bool hears = raft_.IsVoter(options_.self) || raft_.is_leader();
  const NodeId id = hears ? raft_.leader() : known_leader_;
  return id.IsNil() ? std::nullopt : std::optional<NodeId>(id);
}

std::optional<base::Endpoint> ReplicatedLog::AddressOf(const NodeId& id) const {
  if (auto address = deps_.address_of(id); address.has_value()) return address;
  const auto heard = heard_from_.find(id);
  return heard == heard_from_.end() ? std::nullopt : std::optional<base::Endpoint>(heard->second);
}

// A log that this node does not have is no reason to say anything: it may be about to get it.
absl::Status ReplicatedLog::CheckLog(const LogId& log, const base::Endpoint& from) {
  if (!started_ || stopping()) return absl::UnavailableError("this node does not take part");
  if (!exists()) return absl::FailedPreconditionError("this node has no metadata log yet");
  if (log == id()) return absl::OkStatus();
  std::string why =
      base::StrCat("this node has the metadata log ", id().ToString(), ", not ", log.ToString());
  if (refused_logs_.size() < kRefusedLogsMax && refused_logs_.insert(log).second) {
    deps_.log.Warning("cluster", base::StrCat(from.ToString(), " is refused: ", why));
  }
  return absl::FailedPreconditionError(why);
}

base::Task<absl::StatusOr<std::string>> ReplicatedLog::OnMessage(rpc::Incoming incoming) {
  const absl::StatusOr<Message> message = DecodeMessage(incoming.body);
  if (!message.ok()) {
    malformed_.Add();
    co_return message.status();
  }
  THOLOS_CO_RETURN_IF_ERROR(CheckLog(message->log, incoming.from));
  if (message->to == options_.self && heard_from_.size() < 1000) {
    heard_from_[message->from] = incoming.from;
  }
  Tick();
  raft_.Receive(*message);
  Go();
  co_return std::string();
}

}  // namespace tholos::cluster::raft
