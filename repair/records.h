// What the ledger (ledger.h) holds, and its encoding. docs/internals/repair.md has the layout.
#pragma once

#include <cstdint>
#include <iterator>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "replica/backdated.h"
#include "replica/token_set.h"
#include "ring/cluster_state.h"

namespace tholos::repair {

using replica::TokenSet;

inline constexpr int64_t kUnlimited = std::numeric_limits<int64_t>::max();
// A wall second before all others, from which durations can still be subtracted.
inline constexpr int64_t kNever = std::numeric_limits<int64_t>::min() / 2;
// The latest wall second that the ledger stores.
inline constexpr int64_t kNoHorizonLimit = -kNever;

// For each token, the wall second at which its latest completed pass began.
class PassTimes {
 public:
  void Set(const TokenSet& tokens, int64_t seconds);
  // Returns the smallest and the largest time of these tokens. Without tokens both are kNever.
  std::pair<int64_t, int64_t> Span(const TokenSet& tokens) const;
  int64_t At(data::Token token) const { return std::prev(steps.upper_bound(token))->second; }
  // Returns those of `tokens` whose time is `time` or earlier.
  TokenSet UpTo(const TokenSet& tokens, int64_t time) const {
    return Outside(tokens, time + 1, kUnlimited);
  }
  // Returns those of `tokens` whose time is not in [from, to].
  TokenSet Outside(const TokenSet& tokens, int64_t from, int64_t to) const;

  // All other tokens get kNever.
  PassTimes Within(const TokenSet& tokens) const;

  // Is equal on two replicas that have seen the same passes over these tokens.
  uint64_t Digest(const TokenSet& tokens) const;

  // Each entry holds from its token up to the next one.
  std::map<data::Token, int64_t> steps = {{data::kMinToken, kNever}};
};

void PutPassTimes(std::string* out, const PassTimes& times);
PassTimes TakePassTimes(base::Reader* in);

// The progress marks that the replicas of a pass had reached when it began. Empty before format level 12.
using PassMarks = std::map<ring::NodeId, int64_t>;
std::string EncodePassMarks(const PassMarks& marks);
std::optional<PassMarks> DecodePassMarks(std::string_view bytes);

// For each token, the completed pass with the highest time. It is the latest one, unless the clocks were set back.
struct Proofs {
  void Raise(const TokenSet& tokens, int64_t seconds, const PassMarks& of_pass);
  Proofs Within(const TokenSet& tokens) const;
  // kNever: the node took no part in that pass. kUnlimited: the pass has no marks.
  int64_t MarkOf(const ring::NodeId& node, data::Token token) const;

  PassTimes times;
  std::map<ring::NodeId, PassTimes> marks = {};
};
void PutProofs(std::string* out, const Proofs& proofs);
Proofs TakeProofs(base::Reader* in);

// At this progress mark the node's pass clock began anew, and may have fallen to `seconds`.
struct ClockStart {
  int64_t mark = 0;
  int64_t seconds = kNever;         // kNever: the ledger knows nothing of earlier arrivals.
  int64_t floor_seconds = seconds;  // From then on it recorded all values from before this.
};
using ClockStarts = std::vector<ClockStart>;
// Keeps the list short. No result of the next two functions rises.
void AddClockStart(ClockStart start, ClockStarts* starts);
// kUnlimited if the pass clock has only risen since the node had this mark.
int64_t LowestClockSince(const ClockStarts& starts, int64_t mark);
int64_t LowestFloorSince(const ClockStarts& starts, int64_t mark);
void PutClockStarts(std::string* out, const ClockStarts& starts);
ClockStarts TakeClockStarts(base::Reader* in);

// Tokens in which this node has lost data.
struct Gap {
  TokenSet tokens;
  // The node still has every tombstone from before this wall second.
  int64_t complete_before_seconds = kUnlimited;
  // All that was lost had arrived by this wall second.
  int64_t lost_until_seconds = kNever;
  // After a rollback, this is the progress mark of the copy.
  int64_t copy_mark = kUnlimited;
  TokenSet filled = {};  // A pass has compared these since the loss.

  // These are not stored.
  uint64_t version = 0;  // It grows with each new loss.
  uint64_t epoch = 0;    // Before this epoch the node may not know the table or hold the tokens.
  // A write or a Paxos round that this node acknowledged and lost may still be on its way to the other
  // replicas. Only a pass that begins after this time sees all of them, and closes the gap.
  base::MonotonicTime quiet = {};

  TokenSet Unfilled() const { return replica::Minus(tokens, filled); }
};

struct TableRecord {
  PassTimes passes;
  PassTimes
      affordable;  // No interval calls for a pass before this monotonic millisecond. Not stored.
  PassTimes full_passes;  // These did not rely on marks.
  Gap gap;
  // Too many replicas have lost data here. It stays until the operator has taken note.
  TokenSet unrecoverable;
  replica::Arrivals arrivals;
  uint64_t newest_file = 0;  // The table's manifest has listed an SSTable with this number.
  int64_t scrubbed_seconds = kNever;
  Proofs proofs = {};
  // No value that has arrived since the latest pass began expires before both this time and that pass's horizon.
  PassTimes horizon_limits = {{{data::kMinToken, kNoHorizonLimit}}};
};

// A peer that may remember this node's progress, and has not answered since one of its starts.
struct SilentWitness {
  int64_t mark = 0;     // The node had this progress mark at that start.
  bool needed = false;  // No other peer could vouch for that start.
  friend bool operator==(const SilentWitness&, const SilentWitness&) = default;
};

struct NodeRecord {
  int64_t mark = 0;  // The commit log had this progress mark before the ledger was saved.
  // A node has crashed or was lost at this wall second, and its hints may be missing.
  int64_t crash_seconds = kNever;
  std::map<ring::NodeId, SilentWitness> silent;
  ClockStarts starts = {};
};

struct Records {
  NodeRecord node;
  std::map<data::TableId, TableRecord> tables;
};

inline constexpr uint32_t kLedgerVersion = 4;
std::string EncodeRecords(const NodeRecord& own,
                          const std::map<data::TableId, TableRecord>& tables);
// Returns nothing if the bytes are malformed.
std::optional<Records> DecodeRecords(std::string_view bytes, uint32_t version);

// The arrival of a file from outside is dated this far ahead, so that it seldom has to be recorded again.
inline constexpr int64_t kAdoptionSeconds = 5;
// Anything may have arrived after the passes that began up to this wall second.
replica::Arrival UnknownArrivals(int64_t after_seconds);

}  // namespace tholos::repair
