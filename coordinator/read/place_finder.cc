#include "coordinator/read/place_finder.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/plan_again.h"
#include "coordinator/progress.h"
#include "coordinator/requests.h"
#include "coordinator/slow_replicas.h"
#include "coordinator/trace.h"
#include "data/index_places.h"

namespace tholos::coordinator {
namespace {

using base::Task;

constexpr uint32_t kPlacesAtOnceMax = 1000;
// More are asked for where others drop most of them, but an answer has about a megabyte.
constexpr uint32_t kSievedAtOnceMax = 10'000;
constexpr uint64_t kAnswerBytes = 1 << 20;
// So few are read sooner than another index is asked.
constexpr size_t kFewPlaces = 8;
constexpr size_t kPlacesForARow = 8;

// The next replicas of groups that lack answers.
std::vector<ReplicaPlan::Target> TakeLacking(std::vector<ReplicaPlan::Target>* left,
                                             Progress* progress) {
  std::vector<ReplicaPlan::Target> asked;
  std::vector<ReplicaPlan::Target> rest;
  for (const ReplicaPlan::Target& target : *left) {
    const bool lacks = target.group >= 0 && progress->lacking(target.group) > 0;
    if (lacks) progress->Asked(target.group);
    (lacks ? asked : rest).push_back(target);
  }
  *left = std::move(rest);
  return asked;
}

data::IndexMatches Unite(std::vector<data::IndexMatches> answers, const base::SeededBugs& faults) {
  if (!faults.Has("index_ends_ignored")) return data::Together(std::move(answers));
  bool more = false;
  for (data::IndexMatches& answer : answers) more |= std::exchange(answer.more, false);
  data::IndexMatches all = data::Together(std::move(answers));
  all.more = more;
  return all;
}

uint64_t BytesOf(const std::vector<data::Position>& places) {
  uint64_t bytes = 0;
  for (const data::Position& place : places) {
    bytes += sizeof(place) + place.key.key.size();
    if (place.clustering.has_value()) bytes += place.clustering->size();
  }
  return bytes;
}

struct PendingFind {
  absl::StatusOr<data::IndexMatches> found;
  base::Event done;
};

Task<void> CompleteFind(Task<absl::StatusOr<data::IndexMatches>> find,
                        std::shared_ptr<PendingFind> pending) {
  pending->found = co_await std::move(find);
  pending->done.Set();
}

// kCancelled: the first of `replicas`, which is being asked, was found sick while the second is healthy.
Task<absl::StatusOr<data::IndexMatches>> UnlessSick(ShardContext& shard,
                                                    std::array<ReplicaPlan::Target, 2> replicas,
                                                    Task<absl::StatusOr<data::IndexMatches>> find) {
  base::Gate::Holder inside = shard.work.background.Enter();
  if (!inside) co_return Stopping();
  const auto pending = std::make_shared<PendingFind>();
  base::Scope::Spawn(CompleteFind(std::move(find), pending), std::move(inside));
  if (!co_await AwaitWhileHealthy(shard.cluster, replicas, pending->done,
                                  base::Deadline::Infinite()))
    co_return absl::CancelledError("the replica is sick");
  co_return std::move(pending->found);
}

bool IsFew(const data::IndexMatches& found) {
  return !found.more && found.places.size() <= kFewPlaces;
}

}  // namespace

PlaceFinder::PlaceFinder(ShardContext& shard, const IndexCondition& condition,
                         const data::ReadCommand& command, const RequestOptions& options)
    : shard_(shard), command_(command), options_(options), leading_(&condition) {
  for (const IndexCondition& other : condition.others) others_.push_back({&other, std::nullopt});
}

data::IndexQuery PlaceFinder::QueryBy(const IndexCondition& condition,
                                      const ring::RangeReplicas& piece) const {
  return {.table = command_.table,
          .index = condition.index,
          .terms = condition.terms,
          .near = condition.near,
          .range = piece.range,
          .limit = condition.candidates,
          .key = command_.key,
          .slices = command_.key.has_value() ? command_.slices : std::vector<data::Slice>(),
          .reversed = command_.key.has_value() && command_.reversed};
}

absl::StatusOr<PlaceFinder::PiecesByNode> PlaceFinder::WhoIsNext(const ring::ClusterState& state,
                                                                 Search* search) const {
  PiecesByNode nodes;
  for (size_t i = 0; i < search->pieces.size(); ++i) {
    THOLOS_ASSIGN_OR_RETURN(ReplicaPlan plan, Plan(state, search->pieces[i]));
    Progress progress(plan.needs);
    std::erase_if(plan.targets, [&](const ReplicaPlan::Target& target) {
      const bool answered = search->answered.contains({target.node, i});
      if (answered) progress.Already(target.group);
      return answered || search->failed.contains(target.node);
    });
    std::stable_partition(plan.targets.begin(), plan.targets.end(),
                          [&nodes](const auto& target) { return nodes.contains(target.node); });
    for (const ReplicaPlan::Target& target : TakeLacking(&plan.targets, &progress))
      nodes[target.node].push_back(i);
    for (size_t group = 0; group < progress.groups(); ++group)
      if (progress.lacking(static_cast<int>(group)) > 0) search->lacking.insert(i);
  }
  return nodes;
}

Task<void> PlaceFinder::AskEachOnce(const ring::ClusterState& state, PiecesByNode nodes,
                                    Search* search) {
  // One that says nothing is replaced when half of what is left of the time is gone.
  const base::MonotonicTime now = shard_.clock.Now();
  const Asking asking{.deadline = now + (options_.deadline - now) / 2,
                      .epoch = state.epoch(),
                      .trace = options_.trace};
  std::deque<std::pair<data::IndexQuery, std::string>> queries;  // and their encodings
  std::vector<Task<Found>> asking_all;
  for (const auto& [node, numbers] : nodes) {
    data::IndexQuery query = QueryBy(*leading_, search->pieces[numbers.front()]);
    query.range.end = search->pieces[numbers.back()].range.end;
    for (const size_t i : numbers) query.parts.push_back(search->pieces[i].range);
    const auto& [kept, body] = queries.emplace_back(query, data::EncodeIndexQuery(query));
    asking_all.push_back(shard_.replicas.Find(node, kept, body, asking));
    if (node != shard_.options.self)
      asking_all.back() =
          UnlessSick(shard_, {{{node}, {shard_.options.self}}}, std::move(asking_all.back()));
  }
  std::vector<Found> found = co_await base::WhenAll(std::move(asking_all));
  auto answer = found.begin();
  for (const auto& [node, numbers] : nodes) {
    if (answer->ok()) {
      search->answers.push_back(*std::move(*answer));
      for (const size_t i : numbers) search->answered.emplace(node, i);
    } else {
      search->failed.insert(node);
    }
    ++answer;
  }
  Note(base::StrCat("index ", leading_->index, " was searched at ", nodes.size(), " nodes"));
}

// A piece that has too few nodes left is asked for alone: that finds out what is wrong, and is understood by nodes of
// earlier releases.
Task<PlaceFinder::Found> PlaceFinder::Nearest(const ring::ClusterState& state,
                                              const std::vector<ring::RangeReplicas>& pieces) {
  Search search{pieces};
  if (pieces.size() == 1) search.lacking = {0};
  // There is another round only if one more node has failed.
  while (pieces.size() > 1) {
    THOLOS_CO_ASSIGN_OR_RETURN(PiecesByNode nodes, WhoIsNext(state, &search));
    if (nodes.empty()) break;
    co_await AskEachOnce(state, std::move(nodes), &search);
  }
  for (const size_t i : search.lacking) {
    const data::IndexQuery query = QueryBy(*leading_, pieces[i]);
    THOLOS_CO_ASSIGN_OR_RETURN(search.answers.emplace_back(),
                               co_await Ask(state, pieces[i], query));
  }
  co_return data::Nearest(std::move(search.answers), leading_->candidates);
}

Task<absl::StatusOr<PlaceFinder::Batch>> PlaceFinder::Next(const ring::ClusterState& state,
                                                           const ring::RangeReplicas& piece,
                                                           std::optional<data::Position> after,
                                                           uint32_t rows_wanted) {
  data::IndexQuery query = QueryBy(*leading_, piece);
  query.after = std::move(after);
  query.limit = limit_ != 0 ? limit_ : std::min(kPlacesAtOnceMax, rows_wanted);
  Found found = co_await Ask(state, piece, query);
  if (IsPlanAgain(found.status())) co_return found.status();
  const bool worth_it = !others_.empty() && !(found.ok() && IsFew(*found));
  if (worth_it && !std::exchange(compared_, true)) {
    found = co_await Compare(state, piece, std::move(query), std::move(found));
  } else if (worth_it && found.ok()) {
    co_await AskOthers(state, piece, std::move(query), *found);
  }
  if (!found.ok()) co_return found.status();
  EndWithOthers(&*found);
  Batch batch;
  if (found->more) batch.end = found->places.back();
  batch.places = std::move(found->places);
  if (!worth_it) co_return batch;
  const size_t count = batch.places.size();
  const uint64_t bytes = BytesOf(batch.places);
  Sieve(&batch.places);
  AdaptLimit(count, bytes, batch.places.size(), rows_wanted);
  co_return batch;
}

// Every index says its first places. The one with the fewest leads from now on; what the others said
// sieves its places.
Task<PlaceFinder::Found> PlaceFinder::Compare(const ring::ClusterState& state,
                                              const ring::RangeReplicas& piece,
                                              data::IndexQuery query, Found first) {
  for (Other& other : others_) {
    query.index = other.condition->index;
    query.terms = other.condition->terms;
    Found found = co_await Ask(state, piece, query);
    if (!found.ok()) {
      other.condition = nullptr;
      continue;
    }
    if (!first.ok() || data::HasFewer(*found, *first)) {
      std::swap(other.condition, leading_);
      std::swap(found, first);
    }
    if (found.ok()) {
      other.found = *std::move(found);
    } else {
      other.condition = nullptr;
    }
  }
  std::erase_if(others_, [](const Other& other) { return other.condition == nullptr; });
  co_return first;
}

// About the stretch that the leading places cover.
Task<void> PlaceFinder::AskOthers(const ring::ClusterState& state, const ring::RangeReplicas& piece,
                                  data::IndexQuery query, const data::IndexMatches& leading) {
  if (leading.more) query.range.end = leading.places.back().key.token;
  // The range ends only with a token, and a long partition may have many more postings behind the last leading one.
  const size_t most = std::min<size_t>(kSievedAtOnceMax, kPlacesForARow * leading.places.size());
  for (Other& other : others_) {
    const auto expected =
        static_cast<size_t>(1.5 * other.density * static_cast<double>(leading.places.size()));
    query.limit = static_cast<uint32_t>(
        leading.more && expected > 0 ? std::min(most, expected + kFewPlaces) : most);
    query.index = other.condition->index;
    query.terms = other.condition->terms;
    Found found = co_await Ask(state, piece, query);
    if (found.ok()) other.found = *std::move(found);
  }
}

// What is a little behind the end of another answer can be asked about next time.
void PlaceFinder::EndWithOthers(data::IndexMatches* leading) const {
  for (const Other& other : others_) {
    if (!other.found.has_value() || !other.found->more) continue;
    const data::Position& end = other.found->places.back();
    const auto behind = std::ranges::find_if(leading->places, [&](const data::Position& place) {
      return data::IsBehind(place, end, leading->reversed);
    });
    const bool little = leading->places.end() - behind <= behind - leading->places.begin();
    if (behind == leading->places.end() || !little) continue;
    leading->places.erase(behind, leading->places.end());
    leading->more = true;
  }
}

void PlaceFinder::Sieve(std::vector<data::Position>* places) {
  const size_t leading = places->size();
  for (Other& other : others_) {
    if (!other.found.has_value()) continue;
    const data::IndexMatches found = *std::exchange(other.found, std::nullopt);
    const size_t before = places->size();
    if (before > 0) {
      const auto beside =
          std::ranges::partition_point(found.places, [&](const data::Position& each) {
            return !data::IsBehind(each, places->back(), found.reversed);
          });
      other.density =
          static_cast<double>(beside - found.places.begin()) / static_cast<double>(leading);
    }
    const size_t dropped = data::KeepCommon(found, places);
    Note(base::StrCat("index ", other.condition->index, " leaves ", places->size(), " of ", before,
                      " postings"));
    if (kPlacesForARow * dropped < found.places.size()) other.condition = nullptr;
  }
  std::erase_if(others_, [](const Other& other) { return other.condition == nullptr; });
}

// Where most places are dropped, the next answers have more of them: a quarter more than the missing rows are expected to need.
void PlaceFinder::AdaptLimit(size_t found, uint64_t bytes, size_t kept, uint32_t rows_wanted) {
  if (others_.empty() || 2 * kept > found) {
    limit_ = 0;
    return;
  }
  const uint64_t fit = kAnswerBytes * found / std::max<uint64_t>(1, bytes);
  const uint64_t missing = rows_wanted - std::min<uint64_t>(rows_wanted, kept) + 1;
  const uint64_t expected = kept == 0 ? 4 * found : missing * found / kept * 5 / 4;
  limit_ = static_cast<uint32_t>(std::clamp<uint64_t>(
      std::min({std::max<uint64_t>(expected, 4 * kFewPlaces), uint64_t{8} * found, fit}), 1,
      kSievedAtOnceMax));
}

void PlaceFinder::Note(std::string step) const {
  if (options_.trace != nullptr) options_.trace->Add(std::move(step));
}

Task<PlaceFinder::Found> PlaceFinder::Ask(const ring::ClusterState& state,
                                          const ring::RangeReplicas& piece,
                                          const data::IndexQuery& query) {
  THOLOS_CO_ASSIGN_OR_RETURN(const ReplicaPlan plan, Plan(state, piece));
  const std::string body = data::EncodeIndexQuery(query);
  Progress progress(shard_.options.faults.Has("index_of_one") ? Progress::Needs{1} : plan.needs);
  std::vector<data::IndexMatches> answers;
  std::vector<FailedReplica> failed;
  std::vector<ReplicaPlan::Target> left = plan.targets;
  while (progress.verdict() != Verdict::kEnough) {
    const std::vector<ReplicaPlan::Target> asked = TakeLacking(&left, &progress);
    if (asked.empty()) break;
    // One that says nothing is replaced when half of what is left of the time is gone.
    const base::MonotonicTime now = shard_.clock.Now();
    const base::Deadline half = now + (options_.deadline - now) / 2;
    const Asking asking{.deadline = left.empty() ? options_.deadline : half,
                        .epoch = plan.epoch,
                        .trace = options_.trace};
    std::vector<Task<Found>> asking_all;
    for (const ReplicaPlan::Target& target : asked) {
      asking_all.push_back(shard_.replicas.Find(target.node, query, body, asking));
      if (const auto spare = std::ranges::find(left, target.group, &ReplicaPlan::Target::group);
          spare != left.end())
        asking_all.back() = UnlessSick(shard_, {target, *spare}, std::move(asking_all.back()));
    }
    std::vector<Found> found = co_await base::WhenAll(std::move(asking_all));
    for (size_t i = 0; i < found.size(); ++i) {
      if (found[i].ok()) {
        progress.Answered(asked[i].group);
        if (shard_.options.faults.Has("index_sieved_apart"))
          SieveApart(asked[i].node, query, &*found[i]);
        answers.push_back(*std::move(found[i]));
      } else if (absl::IsCancelled(found[i].status()) && !left.empty() &&
                 shard_.clock.Now() < half) {
        progress.Failed(absl::DeadlineExceededError(found[i].status().message()), asked[i].group);
        left.push_back(asked[i]);  // The spares may not be enough.
      } else {
        progress.Failed(found[i].status(), asked[i].group);
        failed.push_back({asked[i].node, found[i].status()});
      }
    }
  }
  if (progress.verdict() == Verdict::kEnough) {
    data::IndexMatches all = query.near.empty() ? Unite(std::move(answers), shard_.options.faults)
                                                : data::Nearest(std::move(answers), query.limit);
    Note(base::StrCat("index ", query.index, " has ", all.places.size(), " postings"));
    co_return all;
  }
  absl::Status error = WithReasons(state, progress.Error(options_.consistency, {}), failed);
  if (AnyRefused(failed) &&
      co_await CatchUpWithRefusals(shard_.cluster, failed, options_.deadline)) {
    co_return PlanAgain(std::move(error));
  }
  co_return error;
}

// The seeded bug: what a replica finds by one condition is compared with what it found by the first alone.
void PlaceFinder::SieveApart(const ring::NodeId& node, const data::IndexQuery& query,
                             data::IndexMatches* found) {
  if (query.index == leading_->index) {
    leading_of_[node] = *found;
  } else {
    data::KeepCommon(leading_of_[node], &found->places);
    found->more = found->more && !found->places.empty();
  }
}

absl::StatusOr<ReplicaPlan> PlaceFinder::Plan(const ring::ClusterState& state,
                                              const ring::RangeReplicas& piece) const {
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(state, command_.table));
  if (command_.key.has_value()) {
    return PlanKey(shard_.cluster, state, keyspace, command_.key->token, options_.consistency,
                   PlanRead);
  }
  ring::TokenReplicas replicas{.natural = piece.replicas};
  for (const ring::NodeId& node : piece.replicas) {
    replicas.datacenters.push_back(state.DatacenterOf(node));
  }
  THOLOS_ASSIGN_OR_RETURN(const ring::ReplicationStrategy* strategy, state.StrategyOf(keyspace));
  return PlanReplicas(shard_.cluster, state, *strategy, replicas, options_.consistency, PlanRead);
}

}  // namespace tholos::coordinator
