// Decisions: how the replicas of a partition agree on its conditional writes, one after the other, and
// what each of them keeps for it. This is Paxos: what stands here is an acceptor's part, as functions of
// what it has; acceptor.h applies them, coordinator/decide/ has the proposer's part.
//
// Whoever wants to decide something takes a ballot, a moment that nobody else has, and asks:
//
//   prepare   a quorum promises to accept nothing of older ballots, and tells which proposal each
//             accepted last, and the rows
//   accept    a quorum accepts the proposal, durably: what it writes is decided
//   write     it is written to the table as every other write
//   settled   the proposal's place is taken by a note that nothing is open any more
//
// A proposal that is found open may have been decided, by somebody who died then: it is proposed anew and
// written before anything else is decided. What a proposal says is the proposers' (proposal.h there).
//
// State. Each keyspace in which somebody decided has a table kDecisionsTable. Its partition keys are
// those of the tables that it is about, byte by byte, so that a partition's decisions lie where the
// partition does, and move, are repaired and dropped with it. It has a row for each such table:
//
//   promised   the ballot's proposer; the cell's timestamp is the ballot's moment
//   proposal   the last that was accepted, open or settled; the timestamp again is its ballot's moment
//
// The merge law keeps the latest of each, so whatever brings replicas together does no harm: a replica
// that is given another one's promise or proposal knows more than it has to. Ballots of one moment and
// different proposers would be taken for one another; a replica promises only the first.
//
// A request that its client named has a row of its own there once it is decided to be applied, for
// kRequestKept: one that comes again is answered by it.
//
// A write that uses Paxos only to apply once may use its datacenter's own Paxos instance, which is a further row. Quorums of
// one datacenter and of the whole cluster need not intersect, so they must not share a row.
//
// A promise expires after kKept. A proposal has no TTL, because it may be all that keeps an older, open
// proposal on another replica from being committed. Only when every replica has stored it as settled does
// the proposer write it once more with a TTL of kKept; the merge law prefers that cell.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "base/coding.h"
#include "base/uuid.h"
#include "data/partition.h"
#include "data/read.h"
#include "data/schema/schema.h"

namespace tholos::replica {

inline constexpr char kDecisionsTable[] = "tholos_decisions";
// No live proposer works with a ballot of this age, whatever the skew between clocks.
inline constexpr absl::Duration kOpenMax = absl::Hours(12);
inline constexpr absl::Duration kKept = absl::Hours(24);
inline constexpr absl::Duration kRequestKept = absl::Hours(1);
inline constexpr size_t kRequestsMax = 1000;  // that one message asks for

// As it is created in a keyspace, without an id.
data::TableSchema DecisionsTable(std::string keyspace);

struct Ballot {
  data::Timestamp moment = data::kNoTimestamp;
  base::Uuid proposer;  // a shard of a node, from its start to its end
  friend auto operator<=>(const Ballot&, const Ballot&) = default;
};

// Whose decisions: a row of the decisions' table.
struct DecisionPlace {
  data::TableId decisions;  // that table
  data::TableId table;      // whose partition it is
  data::DecoratedKey key;
  uint64_t datacenter = 0;  // from InstanceOf; 0: the instance of the whole cluster
};

// Names the Paxos instance of a datacenter.
uint64_t InstanceOf(std::string_view datacenter);

// What an applied transaction has returned. It lives as long as the note of its request id, in a row that no prepare reads.
struct KeptResult {
  static constexpr size_t kBytesMax = 4096 + 16;  // the rows, and what identifies them

  base::Uuid request;
  std::string bytes;
  friend bool operator==(const KeptResult&, const KeptResult&) = default;
};
// Adds the results to `notes`, a mutation of the place's partition.
void AddResults(const DecisionPlace& place, const std::vector<KeptResult>& results,
                data::Timestamp ballot, int64_t now_seconds, data::Mutation* notes);
// The command finds one row with one cell, whose value is the result, or nothing.
data::ReadCommand ReadKeptResult(const DecisionPlace& place, const base::Uuid& request,
                                 int64_t now_seconds);

void PutPlace(std::string* out, const DecisionPlace& place);
DecisionPlace ReadPlace(base::Reader* in);

struct DecisionState {
  Ballot promised;
  data::Timestamp proposed = data::kNoTimestamp;
  std::string proposal;  // empty: none, or it has expired

  // No older ballot gets anything here.
  data::Timestamp latest() const { return std::max(promised.moment, proposed); }
};

// `requests`: those whose rows are read, too.
data::ReadCommand ReadDecision(const DecisionPlace& place, const std::vector<base::Uuid>& requests,
                               int64_t now_seconds);
DecisionState DecisionOf(const DecisionPlace& place, const data::ReadResult& found,
                         int64_t now_seconds);
DecisionState DecisionOf(const data::Row& row, int64_t now_seconds);
// The result has those of `requests` that were applied.
std::vector<base::Uuid> AppliedOf(const DecisionPlace& place, const data::ReadResult& found,
                                  const std::vector<base::Uuid>& requests, int64_t now_seconds);

enum class Verdict : uint8_t {
  kRefused,
  kGranted,  // and to be written
  kAlready,  // the same was granted before: a message that came twice
};
Verdict JudgePrepare(const DecisionState& state, const Ballot& ballot);
Verdict JudgeAccept(const DecisionState& state, const Ballot& ballot);
// Whether a promise that refuses `ballot` may have expired since. Such a ballot comes from a proposer
// that was frozen between its two rounds, and its proposal must not be accepted.
bool OutlivedItsPromise(const DecisionState& state, const Ballot& ballot, int64_t now_seconds);

data::Mutation MakePromise(const DecisionPlace& place, const Ballot& ballot, int64_t now_seconds);
data::Mutation MakeProposal(const DecisionPlace& place, data::Timestamp moment,
                            std::string proposal, int64_t now_seconds);
// The same without a TTL.
data::Mutation MakeLastingProposal(const DecisionPlace& place, data::Timestamp moment,
                                   std::string proposal);

data::Mutation MakeApplied(const DecisionPlace& place, const std::vector<base::Uuid>& requests,
                           data::Timestamp moment, int64_t now_seconds);

// Between nodes. Decode: kDataLoss if malformed.
struct PrepareMessage {
  DecisionPlace place;
  Ballot ballot;
  std::vector<base::Uuid> requests = {};  // that may have been applied before
  data::ReadCommand read;                 // of the place's key, in either of its tables
};
struct PrepareAnswer {
  bool promised = false;
  // A refused proposer learns from this that no ballot before this one gets anything.
  data::Timestamp latest = data::kNoTimestamp;
  data::Timestamp proposed = data::kNoTimestamp;
  std::string proposal;
  std::vector<base::Uuid> applied = {};
  // Nothing: this replica is to keep the partition, and does not have all of it yet.
  std::optional<data::ReadResult> rows;
};
struct AcceptMessage {
  DecisionPlace place;
  Ballot ballot;
  std::string proposal;
};
struct AcceptAnswer {
  bool accepted = false;
  data::Timestamp latest = data::kNoTimestamp;
};
std::string Encode(const PrepareMessage& message);
std::string Encode(const PrepareAnswer& answer);
std::string Encode(const AcceptMessage& message);
std::string Encode(const AcceptAnswer& answer);
absl::StatusOr<PrepareMessage> DecodePrepareMessage(std::string_view bytes);
absl::StatusOr<PrepareAnswer> DecodePrepareAnswer(std::string_view bytes);
absl::StatusOr<AcceptMessage> DecodeAcceptMessage(std::string_view bytes);
absl::StatusOr<AcceptAnswer> DecodeAcceptAnswer(std::string_view bytes);

}  // namespace tholos::replica
