#include "replica/request_notes.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/coding.h"
#include "data/schema/tombstone_gc.h"

namespace tholos::replica {
namespace {

// It covers the version and the variant, and leaves 96 bits to the hash.
constexpr std::string_view kDerivedTag = "\x8D\xE7\xB1\x5D";
constexpr std::string_view kForwardTag = "\x8F\x0D\xB2\x6E";
constexpr size_t kDerivedTagOffset = 6;

// The ballot is the proposer's clock, or is later.
int64_t EndOfNote(const data::Cell& note, const base::Uuid& request) {
  return note.timestamp / 1'000'000 +
         absl::ToInt64Seconds(IsDerivedRequest(request) ? kDerivedNoteLife : kRequestNoteLife);
}

}  // namespace

base::Uuid DeriveRequestId(std::string_view facts) {
  const base::Hash128 hash = base::ContentHash128(facts);
  std::string bytes;
  base::PutFixed64(&bytes, hash.high);
  base::PutFixed64(&bytes, hash.low);
  return base::Uuid::FromBytes(bytes.replace(kDerivedTagOffset, kDerivedTag.size(), kDerivedTag))
      .value();
}

bool IsDerivedRequest(const base::Uuid& request) {
  return request.AsBytes().substr(kDerivedTagOffset).starts_with(kDerivedTag);
}

data::Mutation MakeRequestNotes(const ring::ClusterState& state, const DecisionPlace& place,
                                const std::vector<base::Uuid>& requests, data::Timestamp ballot,
                                int64_t now_seconds) {
  const auto table = state.schema().FindTable(place.decisions);
  if (table == nullptr) return MakeApplied(place, requests, ballot, now_seconds);
  data::Mutation notes = MakeApplied(place, {}, ballot, now_seconds);
  for (const base::Uuid& request : requests) {
    data::Row row =
        std::move(MakeApplied(place, {request}, ballot, now_seconds).update.rows.front());
    data::Cell& cell = row.cells.front();
    const int64_t dated =
        std::max<int64_t>(0, EndOfNote(cell, request) - data::GraceSeconds(*table));
    cell = data::Cell::Tombstone(cell.column, ballot, dated);
    notes.update.rows.push_back(std::move(row));
  }
  std::ranges::sort(notes.update.rows, {}, &data::Row::clustering);
  return notes;
}

base::Uuid DiscardedRequest(const base::Uuid& request) {
  constexpr std::string_view kMask = "tholos:discarded";
  base::Uuid id = request;
  for (size_t i = 0; i < id.bytes.size(); ++i) id.bytes[i] ^= static_cast<uint8_t>(kMask[i]);
  return id;
}

base::Uuid SupersededAttempt(const base::Uuid& request, uint32_t attempt) {
  base::Uuid id = DeriveRequestId(std::string(request.AsBytes()) + std::to_string(attempt));
  id.bytes[6] &=
      0x0F;  // Without the version of a derived id, it lives as long as the request's note.
  return id;
}

base::Uuid ForwardId(const base::Uuid& random) {
  base::Uuid id = random;
  std::ranges::copy(kForwardTag, id.bytes.begin() + kDerivedTagOffset);
  return id;
}

base::Uuid UnappliedForward(const base::Uuid& forward) {
  return ForwardId(DeriveRequestId(forward.AsBytes()));
}

bool IsBriefNote(const base::Uuid& request) {
  return IsDerivedRequest(request) ||
         request.AsBytes().substr(kDerivedTagOffset).starts_with(kForwardTag);
}

bool IsRequestRemembered(const data::Row& row, int64_t now_seconds, const base::Uuid& request) {
  return std::ranges::any_of(row.cells, [&](const data::Cell& cell) {
    return cell.expiring() ? cell.LiveAt(now_seconds) : now_seconds < EndOfNote(cell, request);
  });
}

}  // namespace tholos::replica
