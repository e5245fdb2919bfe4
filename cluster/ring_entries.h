// What the entries of the metadata log that change the ring have in common (metadata_ring.cc, metadata_turns.cc,
// metadata_moves.cc).
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/strings.h"
#include "cluster/metadata.h"

namespace tholos::cluster {

inline absl::Status Refused(const std::string& why) { return absl::FailedPreconditionError(why); }

inline std::string NameOf(const ring::NodeInfo& node) {
  return base::StrCat("node ", node.internode.ToString());
}

inline absl::Status CancelTheWhole(const ring::NodeInfo& node) {
  return Refused(base::StrCat("what other nodes get depends on ", NameOf(node),
                              ": cancel the whole change instead"));
}

inline absl::Status TooFewNodes(const ring::NodeInfo& node, const std::string& keyspace) {
  return Refused(base::StrCat("without ", NameOf(node), " there are fewer nodes than keyspace ",
                              keyspace,
                              " has replicas. Lower its replication first, or add --force"));
}

inline constexpr std::string_view kEvensOutPhrase = "the shares of the nodes are evened out";

// "node a joins", "nodes a, b join".
std::string Those(std::vector<std::string> nodes, std::string_view one, std::string_view many);

// kAborted, with what it is.
absl::Status AnotherIsUnderWay(const Metadata& now);
// kAborted: the ring changes; kFailedPrecondition: it cannot.
absl::Status CheckQuiet(const Metadata& now);

// The members' states say already what it is about.
void BeginRingChange(RingChange change, Metadata* next);
// There is a change, and it is about more now than in `before`. kAborted: data that move already would have to go
// elsewhere.
absl::Status WidenRingChange(const Metadata& before, Metadata* next);

// The change that is under way, if that is its plan.
absl::StatusOr<RingChange*> FindRingChange(uint64_t plan, Metadata* next);

// "nodes a:7000, b:7000 join; node c:7000 leaves; keyspace k gets another replication".
std::string DescribeMoves(const Metadata& now, const RingChange& change);

// A keyspace that gets fewer copies than it wants, as there will be too few nodes, and has enough now;
// empty: none.
std::string KeyspaceThatLacks(const Metadata& next);

// metadata_turns.cc: a member waits for its turn.
absl::Status PutTurn(const ring::NodeId& node, Turn turn, Metadata* next);
absl::Status PutJoinInTurn(const Join& join, Metadata* next);
// Nobody waits any more. kFailedPrecondition: nobody did.
absl::Status PutNoTurns(Metadata* next);
// kAborted: it leaves or is replaced already, or will be; kFailedPrecondition: it is no full member yet.
absl::Status CheckStays(const Metadata& now, const ring::NodeInfo& node);

// metadata_moves.cc: nodes that move have their new tokens if the change is `done`; else it was cancelled.
void EndMoves(bool done, Metadata* next);
absl::Status WithdrawMove(const ring::NodeInfo& node, Metadata* next);
void DescribeMovesAndRebuilds(const Metadata& now, const RingChange& change,
                              std::vector<std::string>* parts);

// metadata_removal.cc: a Leave of a member that CheckStays refuses.
absl::Status PutRepeatedLeave(const Leave& leave, Metadata* next);
// Returns the keyspaces that `node` must rebuild if the running change goes on without it, or nothing if
// the change must not do that. `state` is that of `now`.
std::optional<std::set<std::string>> KeyspacesLeftUnstreamed(const Metadata& now,
                                                             const ring::ClusterState& state,
                                                             const ring::NodeId& node);
// Removes the entries of `declared_dead` and `unstreamed` that no longer apply.
void ForgetWhatIsResolved(Metadata* next);

// metadata_intent.cc
bool NeedsIntentLevel(const Change& change);
absl::Status CheckIntentLevel(const Metadata& now);
// Returns the node that replaces this one in the running change, or that this one replaces. Null: there is none.
const ring::NodeInfo* PartnerInReplacement(const Metadata& now, const ring::NodeInfo& node);
absl::Status PutStoreSettings(const StoreSettings& store, Metadata* next);
absl::Status PutSetWeight(const SetWeight& set, Metadata* next);
absl::Status PutGiveWay(const GiveWay& way, Metadata* next);
absl::Status PutRemoveUnattended(const RemoveUnattended& remove, Metadata* next);

}  // namespace tholos::cluster
