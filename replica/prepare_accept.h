// The message PREPARE_ACCEPT, which is a Paxos prepare and an accept in one.
//
// A proposer that is itself one of three acceptors has a quorum of promises as soon as one other acceptor
// promises. It therefore sends what it found on its own replica, and the proposal that follows from that.
// An acceptor that finds the same accepts the proposal at once. It is the proposal that the proposer would
// have made from both promises, so recovery treats it like any other. coordinator/decide/fast_ballot.h is
// the proposer's side.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/checksum.h"
#include "replica/decisions.h"

namespace tholos::replica {

struct PrepareAcceptMessage {
  PrepareMessage prepare;
  // The newest ballot and the last proposal on the proposer's replica, as in PrepareAnswer.
  data::Timestamp expected_latest = data::kNoTimestamp;
  data::Timestamp expected_ballot = data::kNoTimestamp;
  std::string expected_proposal;
  base::Hash128 expected_rows;  // the digest of what `prepare.read` finds there
  std::string proposal;
};

// Whether an acceptor with this state would have promised, and reported the expected proposal.
//
// A promise that the proposer has not seen refuses the message, even one of an older ballot. The proposal was
// computed before that promise, and a SERIAL read must end every proposal that was computed before it. The
// folding of counters relies on this (coordinator/count/folder.h).
bool IsAsExpected(const DecisionState& state, const PrepareAcceptMessage& message);

// The response is an AcceptAnswer. Decode: kDataLoss if malformed.
std::string Encode(const PrepareAcceptMessage& message);
absl::StatusOr<PrepareAcceptMessage> DecodePrepareAcceptMessage(std::string_view bytes);

}  // namespace tholos::replica
