#include "storage/changes/log_state.h"

#include "base/coding.h"
#include "base/seal.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"

namespace tholos::storage {
namespace {

constexpr std::string_view kChangeStateMagic = "THOLCHNG";
constexpr uint32_t kChangeStateVersion = 1;

}  // namespace

std::string ChangeLogState::Encode() const {
  std::string out;
  base::PutUuid(&out, table);
  base::PutVarint(&out, layout);
  base::PutVarint(&out, covered.size());
  for (const LogPosition& position : covered) {
    base::PutVarint(&out, position.segment);
    base::PutVarint(&out, position.offset);
  }
  base::PutVarint(&out, runs.size());
  for (const Run& run : runs) {
    base::PutFixed64(&out, run.id);
    base::PutVarint(&out, run.start);
    base::PutVarint(&out, run.replayed.has_value() ? *run.replayed + 1 : 0);
  }
  base::PutU8(&out, loading ? 1 : 0);
  base::PutVarint(&out, first);
  base::PutVarint(&out, segments.size());
  for (const Segment& segment : segments) {
    base::PutVarint(&out, segment.bytes);
    base::PutFixed64(&out, segment.checksum);
    base::PutSignedVarint(&out, segment.newest_seconds);
  }
  return base::Seal(kChangeStateMagic, kChangeStateVersion, out);
}

absl::StatusOr<ChangeLogState> ChangeLogState::Decode(std::string_view bytes) {
  THOLOS_ASSIGN_OR_RETURN(
      const base::Unsealed file,
      base::Unseal(bytes, kChangeStateMagic, kChangeStateVersion, kChangeStateVersion));
  base::Reader in(file.body);
  ChangeLogState state{.table = base::TakeUuid(&in), .layout = in.Varint()};
  state.covered.resize(in.Count(2));
  for (LogPosition& position : state.covered) position = {in.Varint(), in.Varint()};
  state.runs.resize(in.Count(9));
  for (Run& run : state.runs) {
    run = {in.Fixed64(), in.Varint()};
    if (const uint64_t replayed = in.Varint()) run.replayed = replayed - 1;
  }
  state.loading = in.U8() != 0;
  state.first = in.Varint();
  state.segments.resize(in.Count(10));
  for (Segment& segment : state.segments) segment = {in.Varint(), in.Fixed64(), in.SignedVarint()};
  if (!in.AtEnd()) return absl::DataLossError("malformed change log state");
  return state;
}

}  // namespace tholos::storage
