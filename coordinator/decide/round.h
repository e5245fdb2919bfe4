// Round: one message to all replicas of a partition, until a quorum has granted what it asks.
//
//   const auto round = PrepareRound::Begin(shard, acceptor, plan, message, deadline);
//   co_await round->decided().WaitUntil(deadline);
//   if (round->verdict() == Verdict::kEnough) ... round->granted() ...
//
// Answers that come later are still taken in.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/async/run_now.h"
#include "coordinator/plan_again.h"
#include "coordinator/progress.h"
#include "coordinator/requests.h"
#include "coordinator/shard_context.h"
#include "replica/acceptor.h"
#include "replica/prepare_accept.h"
#include "rpc/verbs/datacenters.h"
#include "rpc/verbs/hold.h"
#include "rpc/verbs/prepare_accept.h"

namespace tholos::coordinator {

// Both kinds of rounds.
struct PrepareKind {
  using Message = replica::PrepareMessage;
  using Answer = replica::PrepareAnswer;
  static constexpr rpc::Verb kVerb = rpc::Verb::kPrepare;
  static constexpr rpc::Verb kLocalVerb = rpc::kLocalPrepareVerb;
  static bool IsGranted(const Answer& answer) { return answer.promised; }
  static absl::StatusOr<Answer> Decode(std::string_view bytes) {
    return replica::DecodePrepareAnswer(bytes);
  }
  static auto Ask(replica::Acceptor& own, const Message& message, replica::Request request) {
    return own.Prepare(message, request);
  }
  static data::Token TokenOf(const Message& message) { return message.place.key.token; }
  // It does not have all rows yet.
  static void OfPending(Answer* answer) { answer->rows.reset(); }
};
// A prepare with the lowest ballot. Every acceptor refuses it, writes nothing, and reports its proposal.
// In its answer, `promised` says that the latest promise went to a reader.
struct InspectKind : PrepareKind {
  static bool IsGranted(const Answer& /*answer*/) { return true; }
};
struct AcceptKind {
  using Message = replica::AcceptMessage;
  using Answer = replica::AcceptAnswer;
  static constexpr rpc::Verb kVerb = rpc::Verb::kAccept;
  static constexpr rpc::Verb kLocalVerb = rpc::kLocalAcceptVerb;
  static bool IsGranted(const Answer& answer) { return answer.accepted; }
  static absl::StatusOr<Answer> Decode(std::string_view bytes) {
    return replica::DecodeAcceptAnswer(bytes);
  }
  static auto Ask(replica::Acceptor& own, const Message& message, replica::Request request) {
    return own.Accept(message, request);
  }
  static data::Token TokenOf(const Message& message) { return message.place.key.token; }
  static void OfPending(Answer* /*answer*/) {}
};
struct PrepareAcceptKind : AcceptKind {
  using Message = replica::PrepareAcceptMessage;
  static constexpr rpc::Verb kVerb = rpc::kPrepareAcceptVerb;
  static constexpr rpc::Verb kLocalVerb = rpc::kLocalPrepareAcceptVerb;
  static auto Ask(replica::Acceptor& own, const Message& message, replica::Request request) {
    return own.PrepareAccept(message, request);
  }
  static data::Token TokenOf(const Message& message) { return message.prepare.place.key.token; }
};

struct HoldKind : AcceptKind {
  using Message = replica::HoldMessage;
  static constexpr rpc::Verb kVerb = rpc::kHoldVerb;
  static constexpr rpc::Verb kLocalVerb = kVerb;
  static auto Ask(replica::Acceptor& own, const Message& message, replica::Request /*request*/) {
    return own.Hold(message);
  }
  static data::Token TokenOf(const Message& message) { return message.token; }
};

// Confined to its shard.
template <typename Kind>
class Round final : public rpc::AnswerSink, public std::enable_shared_from_this<Round<Kind>> {
 public:
  using Message = typename Kind::Message;
  using Answer = typename Kind::Answer;

  // Null: the node is stopping.
  static std::shared_ptr<Round> Begin(ShardContext& shard, replica::Acceptor& own, ReplicaPlan plan,
                                      Message message, base::Deadline deadline) {
    const std::shared_ptr<Round> round(
        new Round(shard, own, std::move(plan), std::move(message), deadline));
    if (!round->background_) return nullptr;
    round->SendAll();
    return round;
  }

  // Set once the verdict is no longer pending, or a replica is none any more. If a quorum has responded with
  // a refusal among them, the others get only as long again: a new ballot is faster than waiting for a silent replica.
  base::Event& decided() { return decided_; }
  // Set by the first answer, refusal or error.
  base::Event& heard() { return heard_; }
  // Every replica has granted it, and none is believed dead.
  base::Event& complete() { return complete_; }
  Verdict verdict() const { return progress_.verdict(); }
  const Progress& progress() const { return progress_; }
  const std::vector<Answer>& granted() const { return granted_; }
  // A ballot has to be beyond this moment, the latest that a refusal named. It is kNoTimestamp if
  // nobody refused.
  data::Timestamp latest() const { return latest_; }
  const std::vector<FailedReplica>& failed() const { return failed_; }

 private:
  Round(ShardContext& shard, replica::Acceptor& own, ReplicaPlan plan, Message message,
        base::Deadline deadline)
      : shard_(shard),
        own_(own),
        plan_(std::move(plan)),
        message_(std::move(message)),
        deadline_(deadline),
        progress_(plan_.needs),
        background_(shard.work.background.Enter()) {}

  void SendAll() {
    for (const ReplicaPlan::Target& target : plan_.targets)
      progress_.Asked(target.group, target.other_group);
    for (size_t i = 0; i < plan_.targets.size(); ++i) {
      if (plan_.targets[i].node == shard_.options.self) {
        AskOwn(this->shared_from_this(), static_cast<uint32_t>(i));
        continue;
      }
      if (body_.empty()) body_ = Encode(message_);
      shard_.replicas.Ask(*shard_.cluster.state.Get(),
                          {.to = plan_.targets[i].node,
                           .verb = plan_.local_serial ? Kind::kLocalVerb : Kind::kVerb,
                           .token = Kind::TokenOf(message_),
                           .body = body_,
                           .epoch = plan_.epoch},
                          deadline_, this->shared_from_this(), static_cast<uint32_t>(i));
    }
  }

  static base::RunningNow AskOwn(std::shared_ptr<Round> round, uint32_t which) {
    absl::StatusOr<Answer> answer = co_await Kind::Ask(round->own_, round->message_,
                                                       {.deadline = round->deadline_,
                                                        .epoch = round->plan_.epoch,
                                                        .local_serial = round->plan_.local_serial});
    round->Take(which, std::move(answer));
  }

  void OnAnswer(uint32_t which, absl::StatusOr<std::string> bytes) override {
    shard_.replicas.Note(plan_.targets[which].node, bytes.status());
    if (!bytes.ok()) return Take(which, bytes.status());
    Take(which, Kind::Decode(*bytes));
  }

  void Take(uint32_t which, absl::StatusOr<Answer> answer) {
    const ReplicaPlan::Target& from = plan_.targets[which];
    if (!answer.ok()) {
      progress_.Failed(answer.status(), from.group, from.other_group);
      failed_.push_back({from.node, answer.status()});
      if (EpochOfRefusal(answer.status()) != 0) decided_.Set();
    } else if (Kind::IsGranted(*answer)) {
      progress_.Answered(from.group, from.other_group);
      if (from.pending || from.group == ReplicaPlan::kNoGroup) Kind::OfPending(&*answer);
      granted_.push_back(*std::move(answer));
    } else {
      progress_.Failed(absl::AbortedError("a newer ballot is there"), from.group, from.other_group);
      latest_ = std::max(latest_, answer->latest);
    }
    heard_.Set();
    if (progress_.verdict() != Verdict::kPending) decided_.Set();
    if (answer.ok()) ++responses_;
    if (!decided_.is_set() && !patience_.pending() && responses_ > granted_.size() &&
        responses_ >= progress_.required()) {
      const base::MonotonicTime now = shard_.clock.Now();
      patience_.Start(now + std::max(now - began_, absl::Milliseconds(5)),
                      [this] { decided_.Set(); });
    }
    if (granted_.size() == plan_.targets.size() && plan_.dead.empty()) complete_.Set();
  }

  ShardContext& shard_;
  replica::Acceptor& own_;
  const ReplicaPlan plan_;
  const Message message_;
  std::string body_;
  const base::Deadline deadline_;
  Progress progress_;
  std::vector<Answer> granted_;
  std::vector<FailedReplica> failed_;
  data::Timestamp latest_ = data::kNoTimestamp;
  size_t responses_ = 0;
  const base::MonotonicTime began_ = shard_.clock.Now();
  base::Timer patience_;
  base::Event heard_;
  base::Event decided_;
  base::Event complete_;
  const base::Gate::Holder background_;
};

using PrepareRound = Round<PrepareKind>;
using InspectRound = Round<InspectKind>;
using HoldRound = Round<HoldKind>;
using AcceptRound = Round<AcceptKind>;
using PrepareAcceptRound = Round<PrepareAcceptKind>;

}  // namespace tholos::coordinator
