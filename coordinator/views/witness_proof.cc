#include "coordinator/views/witness_proof.h"

#include <algorithm>
#include <map>

#include "base/async/when_all.h"
#include "base/coding.h"
#include "coordinator/coordinator.h"
#include "replica/read_batch.h"
#include "rpc/verbs/read_many.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kProofTimeout = absl::Seconds(5);

class WitnessProof {
 public:
  WitnessProof(ShardContext& shard, const data::View& view, std::span<const ViewPointer> pointers,
               ProofBy by, int64_t now_seconds, std::vector<data::Partition>* superseding)
      : shard_(shard),
        view_(view),
        pointers_(pointers),
        by_(by),
        now_seconds_(now_seconds),
        superseding_(superseding),
        rows_(pointers.size()) {}

  base::Task<std::vector<WitnessStates>> Run() {
    std::map<ring::NodeId, std::vector<size_t>> asked;
    for (size_t i = 0; i < rows_.size(); ++i)
      for (const ReplicaPlan::Target& target : Plan(i)) asked[target.node].push_back(i);
    std::vector<base::Task<void>> questions;
    questions.reserve(asked.size());
    for (auto& [node, rows] : asked) questions.push_back(Ask(node, std::move(rows)));
    co_await base::WhenAll(std::move(questions));
    std::vector<WitnessStates> states(rows_.size());
    for (size_t i = 0; i < rows_.size(); ++i)
      for (size_t cell = 0; cell < pointers_[i].entry.cells.size(); ++cell)
        states[i].push_back(rows_[i].Conclude(cell));
    co_return states;
  }

 private:
  using Results = std::vector<absl::StatusOr<data::EncodedResult>>;

  struct RowProof {
    WitnessState Conclude(size_t cell) const {
      const auto count = [&](WitnessState state) -> size_t {
        return std::ranges::count(verdicts, state,
                                  [cell](const auto& each) { return each.second[cell]; });
      };
      if (verdicts.empty()) return WitnessState::kNeeded;
      const size_t superseded = count(WitnessState::kSuperseded);
      if (superseded == replicas || IsSupersededOnQuorums(cell)) return WitnessState::kSuperseded;
      if (superseded + count(WitnessState::kOrphaned) == replicas) return WitnessState::kOrphaned;
      return count(WitnessState::kRedundant) == replicas ? WitnessState::kRedundant
                                                         : WitnessState::kNeeded;
    }

    bool IsSupersededOnQuorums(size_t cell) const {
      for (size_t group = 0; group < quorums.needs.size(); ++group) {
        const auto shows = [&](const ReplicaPlan::Target& target) {
          const auto verdict = verdicts.find(target.node);
          return target.CountsIn(group) && verdict != verdicts.end() &&
                 verdict->second[cell] == WitnessState::kSuperseded;
        };
        if (std::ranges::count_if(quorums.targets, shows) < quorums.needs[group]) return false;
      }
      return !quorums.needs.empty();
    }

    size_t replicas = 0;  // dead ones included
    ReplicaPlan quorums;  // It is empty if too few are alive.
    std::map<ring::NodeId, WitnessStates> verdicts;
  };

  // Returns the replicas to ask, or none if the live ones could prove nothing.
  std::vector<ReplicaPlan::Target> Plan(size_t index) {
    const auto plan = [&](ConsistencyLevel level, Planner planner) {
      return PlanKey(shard_.cluster, *state_, view_.table->keyspace, pointers_[index].key.token,
                     level, planner)
          .value_or(ReplicaPlan());
    };
    RowProof& row = rows_[index];
    ReplicaPlan all = plan(ConsistencyLevel::kOne, PlanRead);
    if (by_ == ProofBy::kNearest || shard_.options.faults.Has("entries_cleaned_by_one")) {
      row.replicas = 1;
      all.targets.resize(std::min<size_t>(1, all.targets.size()));
      return std::move(all.targets);
    }
    row.replicas = all.targets.size() + all.dead.size();
    row.quorums =
        plan(shard_.options.faults.Has("entries_cleaned_locally") ? ConsistencyLevel::kLocalQuorum
                                                                  : ConsistencyLevel::kEachQuorum,
             PlanWrite);
    if (row.quorums.needs.empty() && !all.dead.empty()) return {};
    return std::move(all.targets);
  }

  // A replica that fails gives no verdict.
  base::Task<void> Ask(ring::NodeId node, std::vector<size_t> rows) {
    Results results = co_await Read(node, rows, Coordinator::kReadManyBytes / kProvedAtOnce);
    for (size_t i = 0; i < rows.size(); ++i) {
      absl::StatusOr<data::EncodedResult> result = std::move(results[i]);
      if (result.ok() && result->more) {
        const uint64_t bytes = result->needed + Coordinator::kReadManyBytes;
        if (const auto room = shard_.reads.memory.TryTake(ReadMemory::ChargeOf(bytes)))
          result = std::move((co_await Read(node, {&rows[i], 1}, bytes))[0]);
      }
      if (!result.ok() || result->more) continue;
      const data::Partition found = result->partitions.empty()
                                        ? data::Partition()
                                        : std::move(result->Decode().partitions[0]);
      const ViewPointer& pointer = pointers_[rows[i]];
      WitnessStates& states = rows_[rows[i]].verdicts[node];
      for (const data::Cell& witness : pointer.entry.cells)
        states.push_back(JudgeWitness(view_, pointer, witness, found, now_seconds_));
      if (superseding_ != nullptr && std::ranges::count(states, WitnessState::kSuperseded) > 0 &&
          std::ranges::count(*superseding_, found) == 0)
        superseding_->push_back(found);
    }
  }

  base::Task<Results> Read(ring::NodeId node, std::span<const size_t> rows, uint64_t bytes_each) {
    std::vector<data::ReadCommand> commands;
    for (const size_t i : rows) {
      data::ReadCommand& command =
          commands.emplace_back(pointers_[i].ReadOfRow(view_, now_seconds_));
      command.bytes_limit = command.bytes_max = bytes_each;
      if (view_.by_column.has_value()) command.columns.emplace().push_back(*view_.by_column);
    }
    Results results(commands.size());
    if (node == shard_.options.self) {
      const auto take = [&results](size_t i, absl::StatusOr<data::EncodedResult>&& result) {
        results[i] = std::move(result);
      };
      co_await shard_.replicas.own().ReadMany(
          std::move(commands), {.deadline = deadline_, .epoch = state_->epoch()}, take);
      co_return results;
    }
    std::string body;
    for (const data::ReadCommand& command : commands)
      replica::ReadBatch::Append(command, true, &body);
    const auto response = co_await shard_.replicas.AskForAnswer(
        node, {rpc::kReadManyVerb, commands[0].RoutingToken(), std::move(body)},
        {.deadline = deadline_, .epoch = state_->epoch()});
    if (!response.ok()) co_return Results(commands.size(), response.status());
    base::Reader in(*response);
    for (size_t i = 0; i < commands.size(); ++i)
      results[i] = data::EncodedResult::Parse(std::string(in.Bytes()), commands[i]);
    co_return results;
  }

  ShardContext& shard_;
  const data::View& view_;
  const std::span<const ViewPointer> pointers_;
  const ProofBy by_;
  const int64_t now_seconds_;
  std::vector<data::Partition>* const superseding_;
  const ring::ClusterState::Ptr state_ = shard_.cluster.state.Get();
  const base::Deadline deadline_ = shard_.clock.Now() + kProofTimeout;
  std::vector<RowProof> rows_;
};

}  // namespace

base::Task<std::vector<WitnessStates>> ProveWitnesses(ShardContext& shard, const data::View& view,
                                                      std::span<const ViewPointer> pointers,
                                                      ProofBy by, int64_t now_seconds,
                                                      std::vector<data::Partition>* superseding) {
  THOLOS_CHECK(pointers.size() <= kProvedAtOnce);
  co_await base::YieldIfDue();
  WitnessProof proof(shard, view, pointers, by, now_seconds, superseding);
  co_return co_await proof.Run();
}

}  // namespace tholos::coordinator
