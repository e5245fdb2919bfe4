// Metadata: all that the nodes must agree on, as one immutable value, and the one function that leads
// from a value to the next.
//
//     log:   #1 Found   #2 (a leader's)   #3 Join n2   #4 ChangeSchema   #5 ChangeSchema
//            ──┬─────   ──┬────────────   ──┬───────   ──┬────────────   ──┬────────────
//     value:   1 ──────>  2 ─────────────>  3 ────────>  4 ─────────────>  5
//
// Entries come from the replicated log (raft/replicated_log.h), in one order, the same on every node.
// The index of the last one is the epoch: two nodes at one epoch have the same value.
//
// Who wants a change reads a value, works out what shall follow, and proposes that with the epoch that
// it went by. If somebody was faster, the entry is refused (kAborted) and changes nothing but the
// epoch; the change is then worked out anew. So a statement never undoes another one that it had not
// seen.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/coding.h"
#include "cluster/access.h"
#include "cluster/acquisitions.h"
#include "cluster/intent.h"
#include "cluster/role_book.h"
#include "data/schema/schema.h"
#include "ring/cluster_state.h"
#include "ring/weights.h"

namespace tholos::cluster {

// The newest form of entries, files and messages that this program knows. A newer one is used only
// when every node of the cluster knows it (Metadata::FormatLevel), so nodes can be upgraded one after
// another; from then on a program that does not know it is refused.
//
// It is feature::kNewestLevel. This header does not include ring/features.h, so that a new feature rebuilds little.
extern const uint32_t kFormatLevel;

struct Member {
  ring::NodeInfo node;
  std::string release;  // of the program, for people
  uint32_t format_level = kFormatLevel;
  friend bool operator==(const Member&, const Member&) = default;
};

// What a member waits for: to join (it has no tokens yet, and so no part in the ring), or to leave.
struct Turn {
  std::optional<ring::NodeId> replaces;  // it joins in the place of that one, which is dead
  bool dead = false;                     // who leaves, or is replaced, will never be back
  bool forced = false;                   // as of a RingChange
  bool deferred = false;  // Its change has stalled, so dead nodes go first (GiveWay).
  friend bool operator==(const Turn&, const Turn&) = default;
};

// A change of the ring that is under way. There is one at a time, about any number of nodes; what it is
// about is said by the states of the members, and by replication that has changed.
//
//     turns ──────> begin ──> data move to those who will keep them ──> switched ──────────> over
//     (Join, Leave) (Admit)   (Received, by each of them)               reads go by the new  (Settle, once nobody
//                                                                       ring                 reads by the old one)
//
// A node can be withdrawn while data move: the others keep what has come, and get what it does not.
//
//     a b c -> b d e    d and e join, and take the places of a and c
//     a b c -> b c d    e is withdrawn: d goes on, and c stays
//
// A change that has begun takes in another one only if the data that move already go on as they do: the
// replication of other keyspaces, and nodes that have no part in those that change. Writes may count on the nodes
// that stay alone (coordinator/replica_plan.h); were one of these to leave, too, all would have to be fetched again.
struct RingChange {
  uint64_t began = 0;   // the epoch of the entry that began it: its name
  std::string what;     // "node 127.0.0.4:7000 joins": for people
  bool forced = false;  // what no node has any more is given up
  bool dead = false;    // the node that leaves will never be back
  bool switched = false;
  std::set<ring::NodeId> received;  // who has all that it will keep
  // Keyspaces whose replication changes had this one.
  std::map<std::string, std::map<std::string, std::string>> replication_before;
  // The epoch since which each node gets what it gets: it began then, a node was withdrawn, or more came in.
  uint64_t plan = 0;
  // A node that was to leave stays. What others got of it is out of date from then on, so no other node
  // may be withdrawn: they could be given it again.
  bool narrowed = false;
  // Nodes move or are rebuilt while nobody joins or leaves. They keep their tokens until the change is over.
  ring::TokensByNode tokens_after;
  bool evens_out = false;  // that is what they move for
  std::map<ring::NodeId, ring::Refetch> rebuilds;
  // These leaving nodes are dead, while others are not. `dead` is set instead once all of them are.
  std::set<ring::NodeId> declared_dead;
  uint64_t first_began = 0;  // It is set once the change has started again, and `began` is later.
  bool unattended = false;   // RemoveUnattended began it.
  std::map<ring::NodeId, uint32_t> weights_after;  // Move::weights

  // Operators know the change by this.
  uint64_t id() const { return first_began != 0 ? first_began : began; }
  bool MovesOrRebuilds(const ring::NodeId& node) const {
    return tokens_after.contains(node) || rebuilds.contains(node);
  }
  friend bool operator==(const RingChange&, const RingChange&) = default;
};

// Who may stop now (node/health/stop_lease.h).
struct StopLease {
  using Generations = std::map<ring::NodeId, int64_t>;  // as in gossip

  uint64_t epoch = 0;  // of its last change
  Generations
      nodes;  // It is over when each of these has a later generation. None: nobody holds it.
  uint32_t seconds = 0;
  bool restarts = false;  // The nodes restart themselves.
  // The last `tholos restart` is to go on with those of these that have no later generation.
  Generations planned;
  friend bool operator==(const StopLease&, const StopLease&) = default;
};

void PutMember(std::string* out, const Member& member);
// What is malformed makes the reader fail.
Member TakeMember(base::Reader* in);

struct Metadata {
  using Ptr = std::shared_ptr<const Metadata>;

  uint64_t epoch = 0;  // 0: there is no cluster yet
  // Schema and members last changed at these epochs, which a change must have seen.
  uint64_t schema_epoch = 0;
  uint64_t members_epoch = 0;
  std::string cluster_name;
  std::map<ring::NodeId, Member> members;
  data::Schema::Ptr schema = std::make_shared<const data::Schema>();
  std::optional<RingChange> ring_change;
  std::map<ring::NodeId, Turn> turns;  // of members that wait for them
  // Somebody has chosen tokens, or has cancelled their shifting: they are not shifted unasked until nodes come or go.
  bool tokens_pinned = false;
  std::set<ring::NodeId> cancelled;  // members whose last move or rebuild was
  std::shared_ptr<const Acquisitions> acquisitions = std::make_shared<const Acquisitions>();
  // A change went on without this member, which lacks ranges of this keyspace until it is rebuilt.
  std::set<std::pair<ring::NodeId, std::string>> unstreamed;
  // The backup schedule and the last good backup, encoded (backup/schedule.h).
  std::string backups;
  // The types that dropped columns had (data/schema/type_history.h). Null: there are none.
  std::shared_ptr<const data::TypeHistory> type_history;
  StoredSettings settings;
  std::map<ring::NodeId, NodeWeight> weights;  // of the members that were given one
  // The oldest comes first. Snapshots have them only from level 13 on, so nodes may differ in earlier ones.
  std::vector<RingOutcome> outcomes;
  RoleBook::Ptr roles = RoleBook::Empty();
  // What each member must demand of clients. It is empty until one demands anything.
  std::map<ring::NodeId, Access> access;
  // The ids of the master keys that the nodes have used, the present one last. It is empty unless the cluster encrypts.
  std::vector<uint64_t> master_keys;
  int64_t encrypted_micros = 0;  // since when it does
  StopLease stop_lease;

  // A node that is no member yet must demand as much as any.
  Access AccessOf(const ring::NodeId& id) const;
  uint64_t SettingsEpoch() const;  // of their last change
  ring::Weights Weights() const;
  bool founded() const { return !cluster_name.empty(); }
  bool HasKeyspacesBeside(const data::Schema& system) const;
  uint32_t FormatLevel() const;  // the lowest of all members'
  std::vector<ring::NodeInfo> Nodes() const;
  // A member that will join once it is its turn.
  bool IsToJoin(const ring::NodeId& id) const;
  // The running change removes or replaces this member, which will never be back.
  bool RemovesAsDead(const ring::NodeId& id) const;
  // Nodes that join and leave wait for their turns, if all programs know how.
  bool HasTurns() const;
  // The change that is under way may take in others (RingChange).
  bool TakesMore() const;
  // And it is about keyspaces alone, so nodes may come into it (Admit).
  bool TakesNodes() const;
  ring::Transition Transition() const;
  // By which requests find their replicas, but for what gossip says of nodes at the moment.
  ring::ClusterState::Ptr State() const;

  // Layout in docs/internals/format-metadata-log.md. kDataLoss if malformed.
  std::string Encode() const;
  static absl::StatusOr<Metadata> Decode(std::string_view bytes);
};

// The first entry that counts: the cluster begins, with one new node or with those of the first
// release, which had no log. Refused if there is one.
struct Found {
  std::string cluster_name;
  std::vector<Member> members;
  data::Schema schema;
};
// A node comes in with tokens that were chosen among those of `members_epoch`; or it takes the place, and
// the tokens, of a dead one.
struct Join {
  Member member;
  uint64_t members_epoch = 0;
  std::optional<ring::NodeId> replaces;
  bool forced = false;
  // It waits for its turn, and gets its tokens then (Admit). Else it begins a change, and is refused
  // while there is one.
  bool in_turn = false;
};
// A member is back with other addresses or another release. Its place and tokens stay.
struct Return {
  Member member;
};
struct ChangeSchema {
  data::Schema changes;  // data::Schema::ChangesSince
  uint64_t schema_epoch = 0;
  RoleEdits grants = {};  // of its creator, on what it creates
};
// What a node of the first release had of the schema, and comes late with: merged.
struct AddSchema {
  data::Schema schema;
};
// A member goes, and others take over its ranges. `forced`: also if then there are fewer nodes than some
// keyspace wants copies, or if data go with it that nobody else has.
struct Leave {
  ring::NodeId node;
  bool dead = false;  // it will never be back, and is not waited for
  bool forced = false;
  bool in_turn = false;  // as of a Join
};
// It is the turn of these members: they join and leave in one change. Refused while there is another that they
// would have a part in.
struct Admit {
  uint64_t members_epoch = 0;
  // With its tokens, if it joins and takes nobody's place.
  ring::TokensByNode nodes;
};
// A node has all that it will keep after a change of the ring, by this plan of it.
struct Received {
  uint64_t plan = 0;
  ring::NodeId node;
};
// Nobody reads by the old ring any more.
struct Settle {
  uint64_t plan = 0;
};
// All is as it was before. Refused once it is switched. With the members' epoch as its plan, while the
// ring does not change: whoever waits for a turn waits no more.
struct CancelRingChange {
  uint64_t plan = 0;
};
// One node does not join, leave, move or rebuild any more; the others go on.
struct Withdraw {
  uint64_t plan = 0;  // of the change; nothing if the node waits for its turn
  ring::NodeId node;
  bool returns = false;  // it joins another time: it is away just now
};
// Members get other tokens.
struct Move {
  uint64_t members_epoch = 0;
  ring::TokensByNode tokens;
  bool evens_out = false;  // they come of ring::EvenOut
  // The nodes get these weights with the tokens, so that rebalancing keeps a share that was set by hand.
  std::map<ring::NodeId, uint32_t> weights;
};
// A member fetches anew what it keeps. Any number do so side by side.
struct Rebuild {
  ring::NodeId node;
  ring::Refetch what;
};
// The running change takes in these turns, which remove or replace dead nodes, and streams everything again.
// Its moves and rebuilds are cancelled.
struct Preempt {
  uint64_t members_epoch = 0;
  std::set<ring::NodeId> nodes;
};
// The running change does not wait until this member, which is down, has received its data.
struct Excuse {
  uint64_t plan = 0;
  ring::NodeId node;
};
// Replaces Metadata::backups, if that is still `seen`.
struct SetBackups {
  std::string seen;
  std::string next;
};
// The proposer has checked the names and values.
struct StoreSettings {
  uint64_t settings_epoch = 0;
  std::map<std::string, std::optional<std::string>> values;
};
struct SetWeight {
  uint64_t members_epoch = 0;  // It does not count if the weight is configured.
  ring::NodeId node;
  uint32_t thousandths = NodeWeight::kOne;
  bool is_configured = false;  // The node's own setting gives it, and no command.
};
// A change that has stalled lets the removal or replacement of dead nodes pass. These new nodes wait for another turn. Without any,
// all nodes that join or leave do, and the rest of the change is cancelled.
struct GiveWay {
  uint64_t plan = 0;
  std::set<ring::NodeId> joining;
};
// The removal of a dead node begins at once, and is never forced.
struct RemoveUnattended {
  uint64_t members_epoch = 0;
  ring::NodeId node;
};
struct ChangeRoles {
  uint64_t roles_epoch = 0;
  uint64_t schema_epoch = 0;
  RoleEdits edits;
};
// With a node, that one must demand at least this from now on. Without, no member must demand more.
struct SetAccess {
  Access access = Access::kOpen;
  std::optional<ring::NodeId> node;
};
// With a key, new nodes need that one from now on. Without, they need none.
struct SetMasterKey {
  std::optional<uint64_t> key;
  int64_t micros = 0;
};
// Replaces Metadata::stop_lease, if that still has this epoch.
struct SetStopLease {
  StopLease lease;
};
using Change = std::variant<Found, Join, Return, ChangeSchema, AddSchema, Leave, Received, Settle,
                            CancelRingChange, Admit, Withdraw, Move, Rebuild, Preempt, Excuse,
                            SetBackups, StoreSettings, SetWeight, GiveWay, RemoveUnattended,
                            ChangeRoles, SetAccess, SetMasterKey, SetStopLease>;

// An entry of the log. The id tells who proposed it that it is this one.
struct Entry {
  base::Uuid id;
  Change change;
};
std::string EncodeEntry(const Entry& entry);
// kDataLoss if malformed; kUnimplemented if a newer release made it.
absl::StatusOr<Entry> DecodeEntry(std::string_view bytes);

struct Applied {
  Metadata::Ptr next;  // with the new epoch, whatever the verdict is
  // OK; kAborted: what it went by is no longer so; kAlreadyExists, kFailedPrecondition: refused, the
  // message says why.
  absl::Status verdict;
};
// Pure. `index` is larger than the epoch of `now`.
Applied Apply(const Metadata& now, uint64_t index, const Change& change);
// A new node must not listen where a member does, but for the one that it replaces. kFailedPrecondition
// names both.
absl::Status CheckAddress(const Metadata& now, const ring::NodeInfo& node,
                          const std::optional<ring::NodeId>& replaced = std::nullopt);
// What Apply does for changes of the ring (metadata_ring.cc); `next` has the epoch of the entry.
absl::Status PutJoin(const Join& join, Metadata* next);
absl::Status PutLeave(const Leave& leave, Metadata* next);
absl::Status PutReceived(const Received& received, Metadata* next);
absl::Status PutSettle(const Settle& settle, Metadata* next);
absl::Status PutCancel(const CancelRingChange& cancel, Metadata* next);
absl::Status PutAdmit(const Admit& admit, Metadata* next);
absl::Status PutWithdraw(const Withdraw& withdraw, Metadata* next);
absl::Status PutMove(const Move& move, Metadata* next);
absl::Status PutRebuild(const Rebuild& rebuild, Metadata* next);
absl::Status PutPreempt(const Preempt& preempt, Metadata* next);
absl::Status PutExcuse(const Excuse& excuse, Metadata* next);
// What Apply does for roles (metadata_roles.cc). The first refuses their entries and SetStopLease below level 14.
absl::Status CheckRolesLevel(const Metadata& now, const Change& change);
absl::Status PutRoles(const ChangeRoles& change, Metadata* next);
void FollowSchemaWithRoles(const data::Schema& before, const RoleEdits& grants, Metadata* next);
absl::Status PutAccess(const SetAccess& set, Metadata* next);
void FitAccessToMembers(Metadata* next);
// kFailedPrecondition says what to do if a node with these settings would open the cluster.
absl::Status CheckAccess(const Metadata& now, const ring::NodeId& id, Access configured);
// What Apply does for encryption (metadata_keys.cc).
absl::Status PutMasterKey(const SetMasterKey& set, Metadata* next);
// kFailedPrecondition says what to do if a new node with these keys could not encrypt as the cluster does.
absl::Status CheckMasterKey(const Metadata& now, const std::set<uint64_t>& keys);
// The keyspaces of both whose replication differs, with that of `before`.
std::map<std::string, std::map<std::string, std::string>> ReplicationChanged(
    const data::Schema& before, const data::Schema& next);
// `before`: without this entry, which changed the schema. kAborted if a keyspace gets another replication while its
// data move.
absl::Status PutReplication(const Metadata& before, Metadata* next);
// After any entry: the change goes on as far as it can.
void AdvanceRingChange(Metadata* next);

// An entry of the log's own.
Metadata::Ptr Skip(const Metadata& now, uint64_t index);

}  // namespace tholos::cluster
