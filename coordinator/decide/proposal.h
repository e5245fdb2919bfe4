// Proposal: what proposers have replicas keep (replica/decisions.h). Pure.
//
// Beside what is to be written it names what was decided lately, by the moments of the ballots: of those
// that were promised by a quorum no two have the same. The first is its own. A proposer
// that lost its way, because answers were lost or others were faster, finds out by them whether its
// proposal was decided all the same: others finish what they find open.
//
// Layout: 1 open, 2 settled (1 byte) | moments: count (varint), the first (signed varint), and how much
// earlier each other is than the one before it (varints) |
// requests: count (varint), 16 each | what is written, none if settled. So of two with one timestamp the settled one wins: it has the
// larger bytes. An open one with results begins with 0, and has them before what is written: count (varint), and for each the request (16)
// and the result (bytes).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "replica/decisions.h"

namespace tholos::coordinator {

struct Proposal {
  // These bound the age and the number of the moments that a proposal names. A proposer asks within
  // a request's time.
  static constexpr absl::Duration kRecent = absl::Minutes(2);
  static constexpr size_t kRecentMax = 64;

  bool settled = false;
  std::vector<data::Timestamp> recent;            // the latest first
  std::vector<base::Uuid> requests;               // that their clients named and this applies
  std::string write;                              // replica::Write::body
  std::vector<replica::KeptResult> results = {};  // of some of `requests`

  // The ballot at which the newest write was first proposed, or kNoTimestamp.
  data::Timestamp last_write() const {
    return recent.empty() ? data::kNoTimestamp : recent.front();
  }
  bool Names(data::Timestamp moment) const;
  // So many were decided since, or so late, that it may have been named, and is no more.
  bool MayHaveForgotten(data::Timestamp moment) const;
  friend bool operator==(const Proposal&, const Proposal&) = default;
};

std::string Encode(const Proposal& proposal);
absl::StatusOr<Proposal> DecodeProposal(std::string_view bytes);

// What a quorum of answers says of a partition.
struct Standing {
  // This is the moment of the newest proposal, or kNoTimestamp if there is none.
  data::Timestamp moment = data::kNoTimestamp;
  Proposal newest{.settled = true};
  // Every replica whose rows there are knew that. What is settled is at a quorum, so the rows of a quorum
  // that knew it before they were read have it; those of one that did not may be older.
  bool known_to_all = true;
  // The newest proposal has expired on some replica.
  bool expired = false;

  // To be finished before anything else is proposed.
  bool open() const { return !newest.settled; }
};
// A proposal that has expired counts as settled, and still supersedes older ones. If no replica knows any more what
// it named, every earlier ballot counts as forgotten, also in the proposals that follow it.
absl::StatusOr<Standing> StandingOf(const std::vector<replica::PrepareAnswer>& answers);

// Whether a proposer that writes nothing may answer without an accept round. `all` has the promises of
// all replicas, and `committed` is the ballot of a proposal that is known to be committed.
//
// It is not enough that the newest proposal is settled. An empty proposal is stored as settled even if
// only a minority accepted it, and a quorum without that minority would then finish an older open one:
//
//   replica     a                b        c
//   proposal    empty, ballot 7  none     open write, ballot 5      b and c would commit the write
//
// So no replica may have an open proposal. The rows must also be equal on all replicas, because a
// replica may have read them after the commit of a later ballot, and have missed the one before it.
bool NeedsNoAcceptRound(const std::vector<replica::PrepareAnswer>& all, data::Timestamp committed);

// What a proposal of `moment` names, made when `before` was the newest.
std::vector<data::Timestamp> RecentWith(data::Timestamp moment, const Proposal& before);

}  // namespace tholos::coordinator
