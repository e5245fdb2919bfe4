#include "backup/cluster_snapshot.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/str_join.h"
#include "backup/commit_pause.h"
#include "backup/coverage.h"
#include "backup/open_transactions.h"
#include "backup/text.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "ring/features.h"

namespace tholos::backup {
namespace {

absl::StatusOr<ClusterSnapshot::Tables> SelectTables(const data::Schema& schema,
                                                     const std::vector<std::string>& names) {
  auto tables = schema.tables();
  std::erase_if(tables, [&names](const auto& table) {
    return !IsBackedUp(*table) || !Selects(names, *table);
  });
  for (const std::string& name : names) {
    const bool is_keyspace = name == kRolesKeyspace || (schema.FindKeyspace(name) != nullptr &&
                                                        !coordinator::IsBuiltInKeyspace(name));
    if (!is_keyspace && std::ranges::none_of(
                            tables, [&name](const auto& table) { return Selects({name}, *table); }))
      return absl::InvalidArgumentError(base::StrCat("there is no keyspace or table ", name));
  }
  return tables;
}

}  // namespace

Task<absl::Status> ClusterSnapshot::Take(std::vector<std::string> names, bool partial,
                                         int64_t expires_micros, bool with_logs) {
  began_micros = context_.NowMicros();
  const base::MonotonicTime asked_at = context_.clock.Now();
  // Without a majority of the metadata log, every change of the tables means a new attempt.
  cluster::MetadataLog& log = context_.cluster.log();
  if (name_.starts_with(kBackupSnapshotPrefix) &&
      (co_await log.log().ReadBarrier(asked_at + absl::Seconds(1))).ok())
    at_start_ = log.metadata();
  metadata = context_.cluster.metadata();
  state_ = metadata->State();
  THOLOS_CO_ASSIGN_OR_RETURN(tables, SelectTables(*metadata->schema, names));
  SnapshotStep step{name_, {}, metadata->members_epoch, expires_micros};
  for (const auto& table : tables) step.tables.push_back(table->id);
  for (const auto& [node, member] : metadata->members) LeaveOut(node, peers_.CheckUp(node));
  if (!partial) THOLOS_CO_RETURN_IF_ERROR(CheckLiveNodes());
  THOLOS_CO_ASSIGN_OR_RETURN(const auto answers, co_await TakeAsOneCut(step, names, partial));
  for (size_t i = 0; i < asked_.size(); ++i) {
    auto result = answers[i].ok() ? DecodeRecord<SnapshotResult>(*answers[i], "a snapshot")
                                  : answers[i].status();
    LeaveOut(asked_[i], result.status());
    if (!result.ok() || result->copies.size() != tables.size()) continue;
    results[asked_[i]] = *std::move(result);
    absent.erase(asked_[i]);
  }
  for (const auto& [node, member] : metadata->members) {
    if (!results.contains(node) && !absent.contains(node)) LeaveOut(node, peers_.CheckUp(node));
    if (std::ranges::count(asked_, node) == 0 && !absent.contains(node))
      LeaveOut(node, absl::UnavailableError(
                         base::StrCat("node ", context_.AddressOf(node), " does not respond")));
  }
  for (const auto& [node, why] : absent)
    if (absl::IsAlreadyExists(why)) co_return why;
  if (with_logs) co_await FinishTransactions(partial);
  SettleTimes(context_.clock.Now() - asked_at);
  co_return co_await CatchUpWithNodes(std::move(names));
}

// Each attempt has twice the time of the one before it. Commits get four times as long as a failed one has taken.
Task<absl::StatusOr<std::vector<absl::StatusOr<std::string>>>> ClusterSnapshot::TakeAsOneCut(
    SnapshotStep step, std::vector<std::string> names, bool partial) {
  constexpr int kAttemptsMax = 4;
  constexpr absl::Duration kRest = absl::Milliseconds(500);
  PauseStep pause{.lease_millis = 1000};
  for (const auto& table : tables)
    if (std::ranges::count(pause.keyspaces, table->keyspace) == 0)
      pause.keyspaces.push_back(table->keyspace);
  const bool pauses = feature::kCommitPause.IsOnAt(metadata->FormatLevel()) &&
                      !context_.faults.Has("backup_is_no_cut");
  for (int attempt = 1; pauses; ++attempt, pause.lease_millis *= 2) {
    asked_ = co_await peers_.Reach();
    pause.name = context_.NewName();
    const base::MonotonicTime began = context_.clock.Now();
    PausedSnapshots taken = co_await SnapshotInPause(peers_, job_, asked_, pause, step);
    if (taken.cut.ok() && asked_.size() < metadata->members.size() &&
        !std::ranges::includes(asked_, co_await peers_.Reach()))
      taken.cut = absl::AbortedError("a node has returned while the snapshots were taken");
    if (taken.cut.ok() || std::ranges::any_of(taken.answers, [](const auto& answer) {
          return absl::IsAlreadyExists(answer.status());
        }))
      co_return std::move(taken.answers);
    const absl::Duration lease = absl::Milliseconds(pause.lease_millis);
    absl::Duration rest = 4 * std::min(context_.clock.Now() - began, lease);
    // Until its lease ends, a node that has not answered may still take its snapshot.
    if (!std::ranges::all_of(taken.answers, &absl::StatusOr<std::string>::ok))
      rest = std::max(rest, lease);
    const base::MonotonicTime rest_end = context_.clock.Now() + rest;
    if (!taken.answers.empty()) co_await Remove(names);
    bool goes_on = !job_.stop && co_await context_.runner.Sleep(kRest);
    while (goes_on && context_.clock.Now() < rest_end)
      goes_on = !job_.stop && co_await context_.runner.Sleep(kRest);
    if (absl::IsAborted(taken.cut) && attempt < kAttemptsMax && goes_on) continue;
    no_cut = absl::UnavailableError(taken.cut.message());
    if (!partial) co_return no_cut;
    break;
  }
  asked_ = peers_.LiveMembers();
  auto answers = co_await peers_.RunOnAll(asked_, Step::kSnapshot, EncodeRecord(step), job_);
  // No snapshot may be later than the end of the job.
  const auto is_silent = [](const auto& answer) { return absl::IsUnavailable(answer.status()); };
  if (std::ranges::any_of(answers, is_silent)) co_await context_.runner.Sleep(SnapshotStep::kLease);
  co_return answers;
}

void ClusterSnapshot::LeaveOut(const ring::NodeId& node, const absl::Status& why) {
  if (why.ok()) return;
  results.erase(node);
  absent[node] = why;
}

TokenSet ClusterSnapshot::Uncovered(size_t table, const std::set<ring::NodeId>& without) const {
  std::map<ring::NodeId, TokenSet> copies;
  for (const auto& [node, result] : results)
    if (!absent.contains(node) && !without.contains(node))
      copies[node] = result.copies[table].note.complete;
  return context_.faults.Has("coverage_unchecked")
             ? TokenSet()
             : UncoveredTokens(*state_, tables[table]->keyspace, copies);
}

absl::Status ClusterSnapshot::CheckCoverage() const {
  for (size_t i = 0; i < tables.size(); ++i) {
    const auto lacking = lack_commits_.find(tables[i]->keyspace);
    const TokenSet uncovered =
        lacking == lack_commits_.end() ? Uncovered(i) : Uncovered(i, lacking->second);
    if (!uncovered.empty()) return TooFewReplicas(*tables[i]);
  }
  return no_cut;
}

Task<void> ClusterSnapshot::Remove(std::vector<std::string> names) {
  std::erase_if(asked_, [&](const ring::NodeId& node) {
    return absent.contains(node) && absl::IsAlreadyExists(absent.at(node));
  });
  return peers_.Tell(asked_, Step::kRemoveSnapshot,
                     EncodeRecord(FindStep{std::move(names), name_}));
}

absl::Status ClusterSnapshot::TooFewReplicas(const data::TableSchema& table) const {
  std::vector<std::string> reasons;
  absl::StatusCode code = absl::StatusCode::kUnavailable;
  for (const auto& [node, why] : absent) {
    if (reasons.size() < 3) reasons.push_back(MessageOf(why));
    if (absl::IsDataLoss(why)) code = why.code();
  }
  if (lack_commits_.contains(table.keyspace))
    reasons.emplace_back(
        "replicas do not know their open transactions until repair has restored their Paxos "
        "data");
  if (reasons.empty())
    reasons.emplace_back("replicas have lost data that repair has not restored yet");
  return {code, base::StrCat("too few replicas of ", table.QualifiedName(),
                             " can give their data: ", absl::StrJoin(reasons, "; "),
                             ". `backup create --partial` takes what there is")};
}

absl::Status ClusterSnapshot::CheckLiveNodes() const {
  if (absent.empty() || context_.faults.Has("coverage_unchecked")) return absl::OkStatus();
  std::map<ring::NodeId, TokenSet> copies;
  for (const ring::NodeId& node : peers_.LiveMembers())
    copies[node] = {sstable::TokenInterval::All()};
  for (const auto& table : tables)
    if (!UncoveredTokens(*state_, table->keyspace, copies).empty()) return TooFewReplicas(*table);
  return absl::OkStatus();
}

Task<void> ClusterSnapshot::FinishTransactions(bool partial) {
  SnapshotStep step{.name = name_};
  const Tables with_commits = TablesWithCommits(*context_.ring.Get());
  for (const auto& paxos : with_commits)
    if (std::ranges::count(tables, paxos->keyspace, &data::TableSchema::keyspace) > 0)
      step.tables.push_back(paxos->id);
  if (step.tables.empty()) co_return;
  may_have_transactions = true;
  job_.phase = "completing open transactions";
  for (int round = 0; round < 2; ++round, step.tables.clear()) {
    std::vector<ring::NodeId> nodes;
    nodes.reserve(results.size());
    for (const auto& [node, result] : results) nodes.push_back(node);
    const auto answers =
        co_await peers_.RunOnAll(nodes, Step::kFinishTransactions, EncodeRecord(step), job_);
    for (size_t i = 0; i < nodes.size(); ++i) {
      const auto finished =
          answers[i].ok() ? DecodeRecord<FinishedTransactions>(*answers[i], "finished transactions")
                          : answers[i].status();
      if (finished.ok()) {
        // A clock that was set back must not date the end before the snapshot.
        int64_t& ended = results[nodes[i]].ended_micros;
        ended = std::max(ended, finished->micros);
        for (const auto& paxos : with_commits)
          if (std::ranges::count(finished->incomplete, paxos->id) > 0)
            lack_commits_[paxos->keyspace].insert(nodes[i]);
      } else if (partial) {
        // Its files are kept, but do not count as a replica.
        absent[nodes[i]] = finished.status();
      } else {
        LeaveOut(nodes[i], finished.status());
      }
    }
  }
}

void ClusterSnapshot::SettleTimes(absl::Duration elapsed) {
  std::vector<int64_t> times;
  for (const auto& [node, result] : results) {
    times.push_back(result.began_micros);
    times.push_back(result.ended_micros);
  }
  times.push_back(began_micros);
  std::ranges::sort(times);
  const int64_t median = times[times.size() / 2];
  const auto is_wrong = [&](int64_t micros) {
    return std::abs(micros - median) > absl::ToInt64Microseconds(elapsed) + kClockErrorMicros;
  };
  std::erase_if(times, is_wrong);
  began_micros = times.front();
  ended_micros = times.back();
  for (auto& [node, result] : results)
    if (is_wrong(result.began_micros)) result.began_micros = began_micros;
}

bool ClusterSnapshot::FollowSchema(const Tables& now) {
  if (at_start_ == nullptr || metadata->epoch < at_start_->epoch) return false;
  for (const auto& table : now) {
    if (std::ranges::count(tables, table->id, &data::TableSchema::id) > 0) continue;
    if (at_start_->schema->FindTable(table->id) != nullptr || IsRestoredId(table->id)) return false;
    new_tables.push_back(table);
  }
  for (auto i = std::ssize(tables); i-- > 0;) {
    if (std::ranges::count(now, tables[i]->id, &data::TableSchema::id) > 0) continue;
    tables.erase(tables.begin() + i);
    for (auto& [node, result] : results) result.copies.erase(result.copies.begin() + i);
  }
  THOLOS_CHECK(tables.size() + new_tables.size() == now.size());
  return true;
}

Task<absl::Status> ClusterSnapshot::CatchUpWithNodes(std::vector<std::string> names) {
  const base::Deadline deadline = context_.clock.Now() + absl::Seconds(10);
  for (const auto& [node, result] : results) {
    THOLOS_CO_RETURN_IF_ERROR(co_await context_.cluster.follower().CatchUp(
        result.epoch, state_->Find(node)->internode, deadline));
  }
  if (const int64_t now = context_.NowMicros(); now < ended_micros + kClockErrorMicros)
    ended_micros = std::max(ended_micros, now);
  const cluster::Metadata::Ptr before = std::exchange(metadata, context_.cluster.metadata());
  THOLOS_CO_ASSIGN_OR_RETURN(const Tables now, SelectTables(*metadata->schema, names));
  const auto id_of = [](const auto& table) { return table->id; };
  if (metadata->members_epoch == before->members_epoch &&
      (std::ranges::equal(tables, now, {}, id_of, id_of) || FollowSchema(now)))
    co_return absl::OkStatus();
  co_return absl::AbortedError("the ring or the schema has changed");
}

}  // namespace tholos::backup
