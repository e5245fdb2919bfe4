#include "coordinator/read/batch_round.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/coding.h"
#include "coordinator/read/including.h"
#include "coordinator/read/read_progress.h"
#include "coordinator/requests.h"
#include "coordinator/slow_replicas.h"
#include "replica/digest.h"
#include "replica/read_batch.h"
#include "rpc/verbs/read_many.h"

namespace tholos::coordinator {
namespace {

// Confined to its shard. Late responses find it, but not the reads and options.
class BatchRound : public std::enable_shared_from_this<BatchRound> {
 public:
  BatchRound(ShardContext& shard, std::span<const KeyRead> reads, const RequestOptions& options)
      : shard_(shard),
        reads_(reads),
        level_(options.consistency),
        deadline_(options.deadline),
        background_(shard.work.background.Enter()),
        keys_(reads.size()),
        outcomes_(reads.size()) {}

  base::Task<std::vector<BatchOutcome>> Run() {
    const auto cost = shard_.room.in_flight.TryAcquire(kReadCost * std::ssize(reads_));
    const base::MonotonicTime start = shard_.clock.Now();
    const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
    const auto table = state->schema().FindTable(reads_[0].command.table);
    if (table == nullptr || !background_) co_return std::move(outcomes_);
    retry_ = shard_.reads.policies.Of(table).speculative_retry;
    epoch_ = state->epoch();
    for (size_t i = 0; i < reads_.size(); ++i) {
      outcomes_[i].error = AdmitPartition(shard_, PartitionRates::Kind::kRead, table->id,
                                          reads_[i].command.RoutingToken(), start);
      if (cost && outcomes_[i].error.ok()) Plan(*state, table->keyspace, i);
    }
    shard_.reads.speculation.Earn();
    SendRequests();
    if (undecided_ > 0) co_await Wait(start);
    for (Quorum& quorum : quorums_) {
      for (const size_t i : quorum.reads) {
        if (!keys_[i].undecided) continue;
        outcomes_[i].error = quorum.progress.Error(level_);
        Abandon(i);
      }
    }
    co_return std::move(outcomes_);
  }

 private:
  // Reads that have the same plan. A replica responds to all of them at once.
  struct Quorum {
    ReplicaPlan plan;
    ReadProgress progress;
    std::vector<size_t> reads;
  };
  struct Key {
    bool undecided = false;
    std::optional<base::Hash128> digest;
  };
  struct Data {
    absl::StatusOr<data::EncodedResult> result;
    base::Hash128 digest = {};
  };
  struct Part {
    size_t quorum = 0;
    ReadProgress::Ask ask;
  };

  // A read that cannot be planned or admitted is left to the path that reports or awaits that.
  void Plan(const ring::ClusterState& state, const std::string& keyspace, size_t index) {
    const KeyRead& read = reads_[index];
    const data::Token token = read.command.RoutingToken();
    auto plan = PlanKey(shard_.cluster, state, keyspace, token, level_, PlanRead);
    if (!plan.ok()) return;
    if (!read.including.empty())
      IncludeReplicas(read.including, state, **state.FindReplicas(keyspace, token), &*plan);
    if (!shard_.room.replicas.Admit(ReplicaQueues::Kind::kRead, deadline_, &*plan).ok()) return;
    const size_t number = std::ranges::find(quorums_, *plan, &Quorum::plan) - quorums_.begin();
    if (number == quorums_.size()) {
      compares_ |= plan->required() > 1;
      ReadProgress::Groups groups;
      for (const ReplicaPlan::Target& target : plan->targets) groups.push_back(target.group);
      const bool always = retry_.kind() == SpeculativeRetry::Kind::kAlways;
      ReadProgress progress({.needs = plan->needs, .extra = always ? 1U : 0U}, std::move(groups));
      quorums_.push_back({*std::move(plan), std::move(progress), {}});
      for (const ReadProgress::Ask& ask : quorums_.back().progress.Start()) Enqueue({number, ask});
    }
    quorums_[number].reads.push_back(index);
    keys_[index].undecided = true;
    ++undecided_;
  }

  base::Task<void> Wait(base::MonotonicTime start) {
    const base::MonotonicTime half = start + (deadline_ - start) / 2;
    if (retry_.kind() == SpeculativeRetry::Kind::kDelay) {
      const absl::Duration slow = retry_.Delay(shard_.reads.latency, shard_.options.slow_read_min);
      if (co_await decided_.WaitUntil(std::min(start + slow, half))) co_return;
      if (shard_.room.in_flight.available() > shard_.room.in_flight.capacity() / 4 &&
          shard_.reads.speculation.Spend())
        AskSpares(shard_.metrics.speculative_reads);
    }
    const auto slowest = std::ranges::find_if(
        quorums_, [](const Quorum& each) { return each.progress.verdict() == Verdict::kPending; });
    const ReplicaPlan& plan = (slowest == quorums_.end() ? quorums_.front() : *slowest).plan;
    if (co_await AwaitWhileHealthy(shard_.cluster, plan.targets, decided_, half)) co_return;
    AskSpares(shard_.metrics.replaced_reads);
    // Reads that have to be repeated keep a quarter of the time.
    if (co_await decided_.WaitUntil(half + (deadline_ - half) / 2)) co_return;
    for (size_t i = 0; has_abandoned_ && i < keys_.size(); ++i) {
      if (keys_[i].undecided) Abandon(i);
    }
    co_await decided_.WaitUntil(deadline_);
  }

  void AskSpares(base::Counter& counter) {
    for (size_t number = 0; number < quorums_.size(); ++number) {
      if (const auto ask = quorums_[number].progress.AskOneMore()) {
        counter.Add(quorums_[number].reads.size());
        Enqueue({number, *ask});
      }
    }
    SendRequests();
  }

  void Enqueue(Part part) {
    unsent_[quorums_[part.quorum].plan.targets[part.ask.candidate].node].push_back(part);
  }

  void SendRequests() {
    for (auto& [node, parts] : std::exchange(unsent_, {})) {
      std::vector<data::ReadCommand> commands;
      if (node == shard_.options.self) commands.reserve(reads_.size());
      std::string body;
      for (const Part& part : parts) {
        for (const size_t i : quorums_[part.quorum].reads) {
          const data::ReadCommand& command = reads_[i].command;
          if (node == shard_.options.self) {
            commands.push_back(command);
          } else {
            replica::ReadBatch::Append(command, part.ask.data, &body);
          }
        }
      }
      const data::Token token = reads_[quorums_[parts[0].quorum].reads[0]].command.RoutingToken();
      base::Scope::Spawn(node == shard_.options.self
                             ? AskOwn(shared_from_this(), std::move(parts), std::move(commands))
                             : AskPeer(shared_from_this(), node, std::move(parts),
                                       {rpc::kReadManyVerb, token, std::move(body)}),
                         background_.Another());
    }
  }

  base::Task<void> AskOwn(std::shared_ptr<BatchRound> /*self*/, std::vector<Part> parts,
                          std::vector<data::ReadCommand> commands) {
    auto under_way = shard_.room.replicas.Send(ReplicaQueues::Kind::kRead, shard_.options.self);
    std::vector<Data> results(commands.size());
    const auto take = [&](size_t i, absl::StatusOr<data::EncodedResult>&& result) {
      results[i] = WithDigest(std::move(result));
    };
    co_await shard_.replicas.own().ReadMany(std::move(commands),
                                            {.deadline = deadline_, .epoch = epoch_}, take);
    under_way.Ended(results.back().result.status());
    for (auto result = results.begin(); const Part& part : parts) {
      for (const size_t i : quorums_[part.quorum].reads) TakeData(i, std::move(*result++));
      Count(part);
    }
  }

  base::Task<void> AskPeer(std::shared_ptr<BatchRound> /*self*/, ring::NodeId node,
                           std::vector<Part> parts, ReplicaClient::Message message) {
    auto under_way = shard_.room.replicas.Send(ReplicaQueues::Kind::kRead, node);
    const base::MonotonicTime sent = shard_.clock.Now();
    const auto response = co_await shard_.replicas.AskForAnswer(
        node, std::move(message), {.deadline = deadline_, .epoch = epoch_});
    under_way.Ended(response.status());
    // The usual time of a batch says nothing about single reads.
    const base::MonotonicTime now = shard_.clock.Now();
    if (now - sent >= shard_.options.slow_read_min)
      shard_.cluster.latencies.Observe(node, now - sent, now);
    if (now >= deadline_) co_return;
    base::Reader in(response.ok() ? std::string_view(*response) : "");
    for (const Part& part : parts) {
      for (const size_t i : quorums_[part.quorum].reads) {
        const std::string_view bytes = in.Bytes();
        if (!keys_[i].undecided) continue;
        part.ask.data
            ? TakeData(
                  i, WithDigest(data::EncodedResult::Parse(std::string(bytes), reads_[i].command)))
            : TakeDigest(i, replica::DecodeDigest(bytes));
      }
      Count(part);
    }
  }

  // On any shard.
  Data WithDigest(absl::StatusOr<data::EncodedResult>&& result) const {
    Data data{std::move(result)};
    if (compares_ && data.result.ok()) data.digest = shard_.replicas.own().DigestOf(*data.result);
    return data;
  }

  void TakeData(size_t index, Data&& data) {
    if (!keys_[index].undecided) return;
    if (!data.result.ok()) return Abandon(index);
    outcomes_[index].agreed = *std::move(data.result);
    if (compares_) TakeDigest(index, data.digest);
  }

  void TakeDigest(size_t index, const absl::StatusOr<base::Hash128>& digest) {
    if (!digest.ok()) return Abandon(index);
    const auto earlier = std::exchange(keys_[index].digest, *digest);
    if (earlier.value_or(*digest) != *digest && !shard_.options.faults.Has("batch_digests_ignored"))
      Abandon(index);
  }

  // The reads that are still undecided have had only equal responses.
  void Count(const Part& part) {
    Quorum& quorum = quorums_[part.quorum];
    quorum.progress.Answered(part.ask);
    if (quorum.progress.verdict() != Verdict::kEnough) return;
    for (const size_t i : quorum.reads) Decide(i);
  }

  void Abandon(size_t index) {
    outcomes_[index].agreed.reset();
    has_abandoned_ = true;
    Decide(index);
  }

  void Decide(size_t index) {
    if (std::exchange(keys_[index].undecided, false) && --undecided_ == 0) decided_.Set();
  }

  ShardContext& shard_;
  const std::span<const KeyRead> reads_;
  const ConsistencyLevel level_;
  const base::Deadline deadline_;
  const base::Gate::Holder background_;
  SpeculativeRetry retry_;
  uint64_t epoch_ = 0;
  std::vector<Quorum> quorums_;
  std::vector<Key> keys_;
  std::vector<BatchOutcome> outcomes_;
  std::map<ring::NodeId, std::vector<Part>> unsent_;
  size_t undecided_ = 0;
  bool compares_ = false;  // It is constant once requests are sent.
  bool has_abandoned_ = false;
  base::Event decided_;
};

}  // namespace

base::Task<std::vector<BatchOutcome>> ReadBatchRound(ShardContext& shard,
                                                     std::span<const KeyRead> reads,
                                                     const RequestOptions& options) {
  const auto round = std::make_shared<BatchRound>(shard, reads, options);
  co_return co_await round->Run();
}

}  // namespace tholos::coordinator
