#include "cluster/ring_outcomes.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "cluster/ring_entries.h"
#include "cluster/system_replication.h"

namespace tholos::cluster {
namespace {

constexpr size_t kOutcomeTextBytesMax = 1000;

// The parts that an entry has taken out unfinished, each as a phrase.
struct UnfinishedParts {
  std::vector<std::string> cancelled;
  std::vector<std::string> postponed;
  std::vector<std::string> cancelled_turns;
};

// It is empty for the commands of an operator.
std::string ReasonOfEntry(const Change& entry) {
  if (std::holds_alternative<GiveWay>(entry))
    return "it had stalled, and gave way to the removal or replacement of a dead node";
  if (std::holds_alternative<Preempt>(entry))
    return "the change took in the removal or replacement of a dead node";
  if (std::holds_alternative<Leave>(entry)) return "a new node was removed as dead";
  const auto* withdraw = std::get_if<Withdraw>(&entry);
  return withdraw != nullptr && withdraw->returns ? "the node could not be reached" : "";
}

void FindUnfinishedNodes(const Metadata& before, const Metadata& next, UnfinishedParts* parts) {
  for (const auto& [id, member] : before.members) {
    const ring::NodeInfo& node = member.node;
    const auto turn = before.turns.find(id);
    const bool waited = turn != before.turns.end();
    const bool joins = node.status == ring::NodeStatus::kJoining;
    if (!waited && (node.status == ring::NodeStatus::kNormal ||
                    (!joins && PartnerInReplacement(before, node) != nullptr)))
      continue;
    const bool dead = waited ? turn->second.dead : before.RemovesAsDead(id);
    const std::string phrase = NameOf(node) + (joins ? " joins" : dead ? " is removed" : " leaves");
    const auto after = next.members.find(id);
    const bool stays = after != next.members.end();
    if (next.turns.contains(id)) {
      if (!waited) parts->postponed.push_back(phrase);
    } else if (joins ? !stays : stays && after->second.node.status == ring::NodeStatus::kNormal) {
      (waited ? parts->cancelled_turns : parts->cancelled).push_back(phrase);
    }
  }
}

void FindUnfinishedMoves(const Metadata& before, const RingChange& change, const Change& entry,
                         const Metadata& next, UnfinishedParts* parts) {
  bool is_uneven = false;
  for (const auto& [id, member] : before.members) {
    const bool goes_on = next.ring_change.has_value() && next.ring_change->MovesOrRebuilds(id);
    if (!change.MovesOrRebuilds(id) || goes_on || !next.cancelled.contains(id)) continue;
    is_uneven |= change.evens_out;
    if (!change.evens_out)
      parts->cancelled.push_back(NameOf(member.node) + (change.rebuilds.contains(id)
                                                            ? " is rebuilt"
                                                            : " moves to other tokens"));
  }
  // Rebalancing follows the removal of a dead node anyway.
  const bool yields =
      !ReasonOfEntry(entry).empty() ||
      std::ranges::any_of(next.turns, [](const auto& turn) { return turn.second.dead; });
  if (is_uneven) (yields ? parts->postponed : parts->cancelled).emplace_back(kEvensOutPhrase);
  for (const auto& [name, replication] : change.replication_before) {
    const data::KeyspaceSchema* keyspace = next.schema->FindKeyspace(name);
    if (!FollowsRing(name) && keyspace != nullptr && keyspace->replication == replication)
      parts->cancelled.push_back(base::StrCat("keyspace ", name, " gets another replication"));
  }
}

}  // namespace

void RecordOutcomes(const Metadata& before, const Change& entry,
                    const std::optional<RingChange>& running, Metadata* next) {
  using Kind = RingOutcome::Kind;
  const auto record = [&](uint64_t id, Kind kind, const std::vector<std::string>& phrases) {
    std::string what = absl::StrJoin(phrases, "; ");
    if (what.empty()) return;
    if (what.size() > kOutcomeTextBytesMax)
      what = what.substr(0, what.rfind(' ', kOutcomeTextBytesMax)) + " ...";
    if (next->outcomes.size() == RingOutcome::kKeptMax)
      next->outcomes.erase(next->outcomes.begin());
    next->outcomes.push_back(
        {id, next->epoch, kind, std::move(what), kind == Kind::kDone ? "" : ReasonOfEntry(entry)});
  };
  UnfinishedParts parts;
  FindUnfinishedNodes(before, *next, &parts);
  record(next->epoch, Kind::kCancelled, parts.cancelled_turns);
  const bool has_ended = !next->ring_change.has_value();
  if (const std::optional<RingChange>& change = before.ring_change; change.has_value()) {
    FindUnfinishedMoves(before, *change, entry, *next, &parts);
    // It was about the system keyspaces alone.
    if (!running.has_value() && !std::holds_alternative<Settle>(entry) && parts.cancelled.empty() &&
        parts.postponed.empty())
      parts.postponed = {change->what};
    record(change->id(), Kind::kPostponed, parts.postponed);
    record(change->id(), Kind::kCancelled, parts.cancelled);
    if (std::holds_alternative<Settle>(entry)) record(change->id(), Kind::kDone, {change->what});
  }
  // A change also ends for lack of receivers when its last node is withdrawn.
  if (running.has_value() && has_ended &&
      ((parts.cancelled.empty() && parts.postponed.empty()) || !running->rebuilds.empty()))
    record(running->id(), Kind::kDone, {running->what});
}

}  // namespace tholos::cluster
