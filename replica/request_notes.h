// How long the Paxos table keeps the note that a request id was applied (decisions.h).
//
// A client may repeat a request for kRequestKept. One node's clock dates the note and another's
// judges it, so it lives two hours longer: that covers clocks that are an hour off in opposite
// directions. Afterwards compaction may drop it at once, since it shadows nothing.
//
// A cell with a TTL cannot express that, because it stays for the table's gc_grace_seconds (48 hours)
// after it has expired. So the note is a tombstone, dated such that its grace period ends with its
// life. The cells with a TTL that release 4c14128 wrote are still read.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "base/uuid.h"
#include "data/partition.h"
#include "replica/decisions.h"
#include "ring/cluster_state.h"

namespace tholos::replica {

inline constexpr absl::Duration kRequestNoteLife = absl::Hours(3);
// A derived id can match another client's request by chance, so it lives only as long as a copy may be under way.
inline constexpr absl::Duration kDerivedNoteLife = absl::Minutes(5);

// A hash of `facts`, as a UUID of version 8 with a tag that tells it from the ids that clients choose.
base::Uuid DeriveRequestId(std::string_view facts);
bool IsDerivedRequest(const base::Uuid& request);

// Returns the notes that `requests` were applied with `ballot`, in the form that `state` allows.
data::Mutation MakeRequestNotes(const ring::ClusterState& state, const DecisionPlace& place,
                                const std::vector<base::Uuid>& requests, data::Timestamp ballot,
                                int64_t now_seconds);

// A note under this id says that the request's proposal was discarded, and that no replica had its rows. The request's
// own note then proves nothing: the rows were either never written, or deleted and purged.
base::Uuid DiscardedRequest(const base::Uuid& request);

// A note under this id says that a later attempt was answered as not applied, so this one must not apply.
base::Uuid SupersededAttempt(const base::Uuid& request, uint32_t attempt);

// The note of a forwarded statement. It is made of a random id, and has a tag that tells it from the ids that clients choose.
base::Uuid ForwardId(const base::Uuid& random);
// A note under this id says that a run of the forwarded statement was not applied.
base::Uuid UnappliedForward(const base::Uuid& forward);
// Such a note is never asked for by the time that an open proposal can be discarded, so it need not precede the rows.
bool IsBriefNote(const base::Uuid& request);

// `row` is the row of a request, with a note in either form.
bool IsRequestRemembered(const data::Row& row, int64_t now_seconds, const base::Uuid& request = {});

}  // namespace tholos::replica
