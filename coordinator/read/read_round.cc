#include "coordinator/read/read_round.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/status_macros.h"
#include "coordinator/plan_again.h"
#include "coordinator/slow_replicas.h"
#include "replica/digest.h"
#include "replica/unconfirmed_result.h"

namespace tholos::coordinator {

namespace {

ReadProgress::Groups GroupsOf(const std::vector<ReplicaPlan::Target>& targets) {
  ReadProgress::Groups groups;
  for (const ReplicaPlan::Target& target : targets) groups.push_back(target.group);
  return groups;
}

}  // namespace

ReadRound::ReadRound(ShardContext& shard, Input&& input)
    : shard_(shard),
      input_(std::move(input)),
      progress_(input_.answers, GroupsOf(input_.candidates)),
      background_(shard.work.background.Enter()),
      start_(shard.clock.Now()) {
  answers_.reserve(progress_.progress().required());
}

base::Task<absl::StatusOr<std::vector<ReplicaAnswer>>> ReadRound::Run(ShardContext& shard,
                                                                      Input input) {
  // Held by those asked as well: late answers find it.
  return Await(std::make_shared<ReadRound>(shard, std::move(input)));
}

base::Task<absl::StatusOr<std::vector<ReplicaAnswer>>> ReadRound::Await(
    std::shared_ptr<ReadRound> round) {
  ShardContext& shard = round->shard_;
  if (!round->background_) co_return Stopping();
  shard.reads.speculation.Earn();
  // This node comes first in a plan. It reads last, while the requests to the others are under way.
  const ReadProgress::Asks asks = round->progress_.Start();
  for (const ReadProgress::Ask& ask : std::views::reverse(asks)) round->Send(ask);
  round->has_started_ = true;
  if (!co_await round->decided_.WaitUntil(round->SlowFrom())) co_await round->WaitForSlow();
  if (round->progress_.verdict() != Verdict::kEnough) {
    absl::Status error = WithReasons(*shard.cluster.state.Get(),
                                     round->progress_.Error(round->input_.level), round->failed_);
    if (AnyRefused(round->failed_) &&
        co_await CatchUpWithRefusals(shard.cluster, round->failed_, round->input_.deadline)) {
      co_return PlanAgain(std::move(error));
    }
    co_return error;
  }
  co_return std::exchange(round->answers_, {});
}

base::MonotonicTime ReadRound::SlowFrom() const {
  if (input_.speculative_retry.kind() != SpeculativeRetry::Kind::kDelay)
    return std::max(
        start_, start_ + std::min(shard_.options.slow_read_min, (input_.deadline - start_) / 2));
  return std::min(
      start_ + input_.speculative_retry.Delay(shard_.reads.latency, shard_.options.slow_read_min),
      input_.deadline);
}

base::Task<void> ReadRound::WaitForSlow() {
  if (input_.speculative_retry.kind() == SpeculativeRetry::Kind::kDelay) {
    if (progress_.has_spare() && MaySpeculate()) {
      shard_.metrics.speculative_reads.Add();
      if (auto ask = progress_.AskOneMore()) Send(*ask);
    }
  }
  const base::MonotonicTime half = start_ + (input_.deadline - start_) / 2;
  if (co_await AwaitWhileHealthy(shard_.cluster, input_.candidates, decided_, half)) co_return;
  if (auto ask = progress_.AskOneMore()) {
    shard_.metrics.replaced_reads.Add();
    Send(*ask);
  }
  co_await decided_.WaitUntil(input_.deadline);
}

// Extra load is the last thing that a busy shard needs.
bool ReadRound::MaySpeculate() {
  return shard_.room.in_flight.available() > shard_.room.in_flight.capacity() / 4 &&
         shard_.reads.speculation.Spend();
}

void ReadRound::Send(ReadProgress::Ask ask) {
  if (input_.trace != nullptr)
    return base::Scope::Spawn(AskReplica(shared_from_this(), ask), background_.Another());
  if (input_.candidates[ask.candidate].node == shard_.options.self) return AskOwn(ask);
  messages_.push_back({{ask, has_started_ ? shard_.clock.Now() : start_}, QueueFor(ask)});
  shard_.replicas.Ask(*shard_.cluster.state.Get(),
                      {.to = input_.candidates[ask.candidate].node,
                       .verb = input_.message->verb(ask.data),
                       .token = input_.message->command.RoutingToken(),
                       .body = input_.message->body,
                       .epoch = input_.epoch},
                      input_.deadline, shared_from_this(),
                      static_cast<uint32_t>(messages_.size() - 1));
}

void ReadRound::AskOwn(ReadProgress::Ask ask) {
  Message message{{ask, has_started_ ? shard_.clock.Now() : start_}, QueueFor(ask)};
  OwnRead read = shard_.replicas.own().ReadEncoded(
      input_.message->command, {.deadline = input_.deadline, .epoch = input_.epoch});
  if (auto result = read.TakeReady()) return OwnAnswered(message, *std::move(result));
  base::Scope::Spawn(AwaitOwn(shared_from_this(), std::move(message), std::move(read)),
                     background_.Another());
}

base::Task<void> ReadRound::AwaitOwn(std::shared_ptr<ReadRound> round, Message message,
                                     OwnRead read) {
  // The read refers to the round's command, so it ends before the parameters do.
  round->OwnAnswered(message, co_await OwnRead(std::move(read)));
}

void ReadRound::OwnAnswered(Message& message, absl::StatusOr<data::EncodedResult>&& result) {
  message.under_way.Ended(result.status());
  const Sent& sent = message.sent;
  if (!result.ok()) return Answered(sent, result.status(), shard_.clock.Now());
  ReplicaAnswer answer{.from = input_.candidates[sent.ask.candidate]};
  if (!sent.ask.data || IsCompared()) answer.digest = shard_.replicas.own().DigestOf(*result);
  if (sent.ask.data) answer.data = *std::move(result);
  Answered(sent, std::move(answer), shard_.clock.Now());
}

void ReadRound::OnAnswer(uint32_t which, absl::StatusOr<std::string> bytes) {
  messages_[which].under_way.Ended(bytes.status());
  const Sent sent = messages_[which].sent;
  const base::MonotonicTime now = shard_.clock.Now();
  shard_.replicas.Note(input_.candidates[sent.ask.candidate].node, bytes.status());
  if (decided_.is_set()) return Measure(sent, bytes.status(), now);
  if (!bytes.ok()) return Answered(sent, bytes.status(), now);
  Answered(sent, Decode(sent.ask, *std::move(bytes)), now);
}

absl::StatusOr<ReplicaAnswer> ReadRound::Decode(ReadProgress::Ask ask, std::string bytes) const {
  ReplicaAnswer answer{.from = input_.candidates[ask.candidate]};
  if (!ask.data) {
    THOLOS_ASSIGN_OR_RETURN(answer.digest, replica::DecodeDigest(bytes));
    return answer;
  }
  THOLOS_ASSIGN_OR_RETURN(answer.data,
                          replica::ParseResponse(std::move(bytes), input_.message->command));
  if (IsCompared()) answer.digest = shard_.replicas.own().DigestOf(*answer.data);
  return answer;
}

// Alone, it is compared with nothing.
bool ReadRound::IsCompared() const {
  return progress_.progress().required() > 1 && !input_.answers.only_data;
}

base::Task<void> ReadRound::AskReplica(std::shared_ptr<ReadRound> round, ReadProgress::Ask ask) {
  const Sent sent{ask, round->shard_.clock.Now()};
  auto under_way = round->QueueFor(ask);
  absl::StatusOr<ReplicaAnswer> answer = co_await round->Fetch(ask);
  under_way.Ended(answer.status());
  round->Answered(sent, std::move(answer), round->shard_.clock.Now());
}

ReplicaQueues::UnderWay ReadRound::QueueFor(ReadProgress::Ask ask) {
  return shard_.room.replicas.Send(ReplicaQueues::Kind::kRead,
                                   input_.candidates[ask.candidate].node);
}

void ReadRound::Measure(const Sent& sent, const absl::Status& status, base::MonotonicTime now) {
  if (status.ok() || absl::IsDeadlineExceeded(status))
    shard_.cluster.latencies.Observe(input_.candidates[sent.ask.candidate].node, now - sent.at,
                                     now);
}

void ReadRound::Answered(const Sent& sent, absl::StatusOr<ReplicaAnswer>&& answer,
                         base::MonotonicTime now) {
  Measure(sent, answer.status(), now);
  if (decided_.is_set()) return;
  if (answer.ok()) {
    shard_.reads.latency.Observe(now - sent.at);
    answers_.push_back(*std::move(answer));
    progress_.Answered(sent.ask);
  } else {
    failed_.push_back({input_.candidates[sent.ask.candidate].node, answer.status()});
    // The others' copies may be old, too: they were chosen by the same state.
    if (EpochOfRefusal(answer.status()) != 0) return decided_.Set();
    if (auto replacement = progress_.Failed(sent.ask, answer.status())) {
      shard_.metrics.replaced_reads.Add();
      Send(*replacement);
    }
  }
  if (progress_.verdict() != Verdict::kPending) decided_.Set();
}

base::Task<absl::StatusOr<ReplicaAnswer>> ReadRound::Fetch(ReadProgress::Ask ask) {
  ReplicaAnswer answer{.from = input_.candidates[ask.candidate]};
  if (!ask.data) {
    THOLOS_CO_ASSIGN_OR_RETURN(answer.digest, co_await shard_.replicas.ReadDigest(
                                                  answer.from.node, input_.message, asking()));
    co_return answer;
  }
  THOLOS_CO_ASSIGN_OR_RETURN(
      answer.data, co_await shard_.replicas.ReadData(answer.from.node, input_.message, asking()));
  if (IsCompared()) answer.digest = shard_.replicas.own().DigestOf(*answer.data);
  co_return answer;
}

}  // namespace tholos::coordinator
