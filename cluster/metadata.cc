#include "cluster/metadata.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "cluster/ring_entries.h"
#include "cluster/ring_outcomes.h"
#include "cluster/system_replication.h"
#include "data/schema/type_history.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

absl::Status Put(const Found& found, Metadata* next) {
  if (next->founded()) {
    return absl::AlreadyExistsError(
        base::StrCat("the cluster \"", next->cluster_name, "\" is there"));
  }
  next->cluster_name = found.cluster_name;
  for (const Member& member : found.members) next->members[member.node.id] = member;
  next->schema = std::make_shared<const data::Schema>(found.schema);
  next->members_epoch = next->schema_epoch = next->epoch;
  return absl::OkStatus();
}

// What holds for a node that comes in and for one that comes back.
absl::Status CheckProgram(const Metadata& now, const Member& member) {
  if (!now.founded()) return Refused("there is no cluster yet");
  if (member.format_level >= now.FormatLevel()) return absl::OkStatus();
  return Refused(base::StrCat("release ", member.release,
                              " is too old: the cluster uses formats of level ", now.FormatLevel(),
                              ", it knows those up to ", member.format_level));
}

absl::Status Put(const Join& join, Metadata* next) {
  const Member& member = join.member;
  if (next->members.contains(member.node.id)) {
    return absl::AlreadyExistsError(
        base::StrCat("node ", member.node.id.ToString(), " is a member"));
  }
  if (absl::Status status = CheckProgram(*next, member); !status.ok()) return status;
  if (absl::Status status = CheckAddress(*next, member.node, join.replaces); !status.ok())
    return status;
  if (join.members_epoch != next->members_epoch && !join.in_turn) {
    return absl::AbortedError("other nodes came in since its tokens were chosen");
  }
  if (join.replaces.has_value() && next->weights.contains(*join.replaces)) {
    const NodeWeight inherited = next->weights.at(*join.replaces);
    next->weights[member.node.id] = inherited;
  }
  return PutJoin(join, next);
}

absl::Status Put(const Leave& leave, Metadata* next) { return PutLeave(leave, next); }
absl::Status Put(const Received& received, Metadata* next) { return PutReceived(received, next); }
absl::Status Put(const Settle& settle, Metadata* next) { return PutSettle(settle, next); }
absl::Status Put(const CancelRingChange& cancel, Metadata* next) { return PutCancel(cancel, next); }
absl::Status Put(const Admit& admit, Metadata* next) { return PutAdmit(admit, next); }
absl::Status Put(const Withdraw& withdraw, Metadata* next) { return PutWithdraw(withdraw, next); }
absl::Status Put(const Move& move, Metadata* next) { return PutMove(move, next); }
absl::Status Put(const Rebuild& rebuild, Metadata* next) { return PutRebuild(rebuild, next); }
absl::Status Put(const Preempt& preempt, Metadata* next) { return PutPreempt(preempt, next); }
absl::Status Put(const Excuse& excuse, Metadata* next) { return PutExcuse(excuse, next); }
absl::Status Put(const StoreSettings& set, Metadata* next) { return PutStoreSettings(set, next); }
absl::Status Put(const SetWeight& set, Metadata* next) { return PutSetWeight(set, next); }
absl::Status Put(const GiveWay& way, Metadata* next) { return PutGiveWay(way, next); }
absl::Status Put(const RemoveUnattended& remove, Metadata* next) {
  return PutRemoveUnattended(remove, next);
}

absl::Status Put(const ChangeRoles& change, Metadata* next) { return PutRoles(change, next); }
absl::Status Put(const SetAccess& set, Metadata* next) { return PutAccess(set, next); }
absl::Status Put(const SetMasterKey& set, Metadata* next) { return PutMasterKey(set, next); }

absl::Status Put(const SetStopLease& set, Metadata* next) {
  if (set.lease.epoch != next->stop_lease.epoch)
    return absl::AbortedError("another stop has been reserved since");
  next->stop_lease = set.lease;
  next->stop_lease.epoch = next->epoch;
  return absl::OkStatus();
}

absl::Status Put(const SetBackups& set, Metadata* next) {
  if (!feature::kBackups.WasOnAt(next->FormatLevel()))
    return Refused("finish the rolling upgrade first");
  if (next->backups != set.seen) return absl::AbortedError("the backup schedule has changed since");
  next->backups = set.next;
  return absl::OkStatus();
}

absl::Status Put(const Return& back, Metadata* next) {
  const auto it = next->members.find(back.member.node.id);
  if (it == next->members.end()) {
    return Refused(base::StrCat("node ", back.member.node.id.ToString(), " is not a member"));
  }
  if (absl::Status status = CheckProgram(*next, back.member); !status.ok()) return status;
  Member& member = it->second;
  member.node.internode = back.member.node.internode;
  member.node.client = back.member.node.client;
  member.node.native = back.member.node.native;
  member.release = back.member.release;
  member.format_level = back.member.format_level;
  next->members_epoch = next->epoch;
  return absl::OkStatus();
}

void MergeSchema(const data::Schema& schema, Metadata* next) {
  auto merged = std::make_shared<const data::Schema>(next->schema->Merge(schema));
  if (merged->digest() == next->schema->digest()) return;
  if (feature::kTypeHistory.WasOnAt(next->FormatLevel()))
    next->type_history =
        data::TypeHistory::Next(next->type_history, *next->schema, *merged, next->epoch);
  next->schema = std::move(merged);
  next->schema_epoch = next->epoch;
}

absl::Status Put(const ChangeSchema& change, Metadata* next) {
  if (!next->founded()) return Refused("there is no cluster yet");
  if (change.schema_epoch != next->schema_epoch) {
    return absl::AbortedError("the schema has changed since");
  }
  const Metadata before = *next;
  MergeSchema(change.changes, next);
  FollowSchemaWithRoles(*before.schema, change.grants, next);
  return PutReplication(before, next);
}

absl::Status Put(const AddSchema& add, Metadata* next) {
  if (!next->founded()) return Refused("there is no cluster yet");
  MergeSchema(add.schema, next);
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckAddress(const Metadata& now, const ring::NodeInfo& node,
                          const std::optional<ring::NodeId>& replaced) {
  for (const auto& [id, other] : now.members) {
    if (id == node.id || id == replaced || other.node.internode != node.internode) continue;
    return Refused(base::StrCat(node.internode.ToString(), " is the address of node ",
                                id.ToString(), " of this cluster"));
  }
  return absl::OkStatus();
}

constinit const uint32_t kFormatLevel = feature::kNewestLevel;

bool Metadata::HasTurns() const { return feature::kTurns.WasOnAt(FormatLevel()); }

uint32_t Metadata::FormatLevel() const {
  if (members.empty()) return 0;
  uint32_t lowest = members.begin()->second.format_level;
  for (const auto& [id, member] : members) lowest = std::min(lowest, member.format_level);
  return lowest;
}

bool Metadata::HasKeyspacesBeside(const data::Schema& system) const {
  const auto keyspaces = schema->keyspaces();
  return std::any_of(keyspaces.begin(), keyspaces.end(), [&system](const auto* keyspace) {
    return system.FindKeyspace(keyspace->name) == nullptr;
  });
}

std::vector<ring::NodeInfo> Metadata::Nodes() const {
  std::vector<ring::NodeInfo> nodes;
  nodes.reserve(members.size());
  for (const auto& [id, member] : members) nodes.push_back(member.node);
  return nodes;
}

bool Metadata::IsToJoin(const ring::NodeId& id) const {
  const auto member = members.find(id);
  return member != members.end() && turns.contains(id) &&
         member->second.node.status == ring::NodeStatus::kJoining;
}

// What is given up with a forced change is not to be given up of others.
bool Metadata::TakesMore() const {
  return ring_change.has_value() && !ring_change->switched && !ring_change->forced &&
         ring_change->rebuilds.empty() && feature::kSideBySide.WasOnAt(FormatLevel());
}

bool Metadata::TakesNodes() const {
  return TakesMore() && ring_change->tokens_after.empty() &&
         std::all_of(members.begin(), members.end(), [this](const auto& member) {
           return member.second.node.status == ring::NodeStatus::kNormal ||
                  turns.contains(member.first);
         });
}

Applied Apply(const Metadata& now, uint64_t index, const Change& change) {
  THOLOS_CHECK(index > now.epoch) << "entry " << index << " after epoch " << now.epoch;
  auto next = std::make_shared<Metadata>(now);
  next->epoch = index;
  absl::Status verdict =
      NeedsIntentLevel(change) ? CheckIntentLevel(now) : CheckRolesLevel(now, change);
  if (verdict.ok())
    verdict = std::visit([&next](const auto& what) { return Put(what, next.get()); }, change);
  if (!verdict.ok()) return {Skip(now, index), std::move(verdict)};
  if (feature::kRecovery.WasOnAt(next->FormatLevel())) {
    AdaptSystemKeyspacesToPlan(next.get());
    RecordAcquisitions(now, next.get());
    ForgetWhatIsResolved(next.get());
  }
  const std::optional<RingChange> running = next->ring_change;
  AdvanceRingChange(next.get());
  if (feature::kRecovery.WasOnAt(next->FormatLevel())) AdaptSystemKeyspacesAtRest(next.get());
  std::erase_if(next->weights,
                [&next](const auto& of) { return !next->members.contains(of.first); });
  FitAccessToMembers(next.get());
  RecordOutcomes(now, change, running, next.get());
  return {std::move(next), std::move(verdict)};
}

Metadata::Ptr Skip(const Metadata& now, uint64_t index) {
  THOLOS_CHECK(index > now.epoch) << "entry " << index << " after epoch " << now.epoch;
  auto next = std::make_shared<Metadata>(now);
  next->epoch = index;
  return next;
}

}  // namespace tholos::cluster
