#include "watch/cursor.h"

#include "base/checksum.h"
#include "base/errors.h"
#include "base/uuid_coding.h"

namespace tholos::watch {
namespace {

constexpr uint8_t kCursorVersion = 1;
enum CursorFlags : uint8_t {
  kLateStart = 1,
  kInSnapshot = 2,
  kAfterKey = 4,
  kAfterRow = 8,
  kHasProvisional = 16,
  kReadLocally = 32,    // Release 0.4 ignores it,
  kAheadOfQuorum = 64,  // and this one.
  kHasReadTo = 128
};

}  // namespace

void PutReadFrom(std::string* out, const ReadFrom& from) {
  base::PutU8(out, static_cast<uint8_t>(from.kind));
  base::PutFixed64(out, from.position.run);
  base::PutVarint(out, from.position.offset);
}

ReadFrom TakeReadFrom(base::Reader* in) {
  const ReadFrom from{static_cast<ReadFrom::Kind>(in->U8()), {in->Fixed64(), in->Varint()}};
  if (from.kind > ReadFrom::Kind::kRingEpoch) in->Fail();
  return from;
}

std::string Cursor::Encode() const {
  std::string out;
  const bool after_row = snapshot_after.has_value() && snapshot_after->clustering.has_value();
  base::PutU8(&out, kCursorVersion);
  base::PutU8(&out, (late_start ? kLateStart : 0) | (in_snapshot ? kInSnapshot : 0) |
                        (snapshot_after.has_value() ? kAfterKey : 0) | (after_row ? kAfterRow : 0) |
                        (has_provisional ? kHasProvisional : 0) |
                        (read_locally ? kReadLocally : 0) | (ahead_of_quorum ? kAheadOfQuorum : 0) |
                        (read_to.empty() ? 0 : kHasReadTo));
  base::PutFixed64(&out, subject);
  base::PutFixed64(&out, table_version);
  base::PutVarint(&out, epoch);
  base::PutVarint(&out, ring_epoch);
  base::PutVarint(&out, logs.size());
  for (const auto& [node, from] : logs) {
    base::PutUuid(&out, node);
    PutReadFrom(&out, from);
    if (read_to.empty()) continue;
    const auto further = read_to.find(node);
    base::PutU8(&out, further == read_to.end() ? 0 : 1);
    if (further == read_to.end()) continue;
    base::PutFixed64(&out, further->second.run);
    base::PutVarint(&out, further->second.offset);
  }
  base::PutVarint(&out, unlogged.size());
  for (const auto& [origin, tokens] : unlogged) {
    base::PutVarint(&out, origin.epoch);
    base::PutUuid(&out, origin.node);
    base::PutUuid(&out, origin.source);
    replica::PutTokenSet(&out, tokens);
  }
  base::PutVarint(&out, inexact.size());
  for (const auto& [node, tokens] : inexact) {
    base::PutUuid(&out, node);
    replica::PutTokenSet(&out, tokens);
  }
  if (snapshot_after.has_value()) {
    base::PutSignedVarint(&out, snapshot_after->key.token);
    base::PutBytes(&out, snapshot_after->key.key);
  }
  if (after_row) base::PutBytes(&out, *snapshot_after->clustering);
  base::PutFixed64(&out, base::Checksum64(out));
  return out;
}

absl::StatusOr<Cursor> Cursor::Decode(std::string_view bytes) {
  constexpr size_t kBytesMax = 1 << 20;
  base::Reader in(bytes);
  if (bytes.size() > kBytesMax || in.U8() != kCursorVersion) in.Fail();
  const uint8_t flags = in.U8();
  Cursor cursor{in.Fixed64(), in.Fixed64(), in.Varint(), in.Varint()};
  cursor.late_start = (flags & kLateStart) != 0;
  cursor.in_snapshot = (flags & kInSnapshot) != 0;
  cursor.has_provisional = (flags & kHasProvisional) != 0;
  cursor.read_locally = (flags & kReadLocally) != 0;
  cursor.ahead_of_quorum = (flags & kAheadOfQuorum) != 0;
  for (size_t left = in.Count(base::kUuidBytes); left > 0; --left) {
    const ring::NodeId node = base::TakeUuid(&in);
    cursor.logs[node] = TakeReadFrom(&in);
    if ((flags & kHasReadTo) != 0 && in.U8() != 0)
      cursor.read_to[node] = {in.Fixed64(), in.Varint()};
  }
  for (size_t left = in.Count(2 * base::kUuidBytes); left > 0; --left) {
    const Origin origin{in.Varint(), base::TakeUuid(&in), base::TakeUuid(&in)};
    cursor.unlogged[origin] = replica::TakeTokenSet(&in);
  }
  for (size_t left = in.Count(base::kUuidBytes); left > 0; --left) {
    const ring::NodeId node = base::TakeUuid(&in);
    cursor.inexact[node] = replica::TakeTokenSet(&in);
  }
  if ((flags & kAfterKey) != 0) {
    cursor.snapshot_after = data::Position{.key = {in.SignedVarint(), std::string(in.Bytes())}};
    if ((flags & kAfterRow) != 0) cursor.snapshot_after->clustering = in.Bytes();
  }
  const uint64_t checksum = base::Checksum64(bytes.substr(0, bytes.size() - in.remaining()));
  if (in.Fixed64() != checksum || !in.AtEnd())
    return base::InvalidRequest("the cursor is damaged, or was not returned by Watch");
  return cursor;
}

}  // namespace tholos::watch
