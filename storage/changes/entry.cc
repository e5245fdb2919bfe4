#include "storage/changes/entry.h"

#include <cstring>

#include "base/checksum.h"
#include "base/uuid_coding.h"
#include "data/codec_flags.h"

namespace tholos::storage {
namespace {

constexpr size_t kChangeHeaderBytes = 21;

size_t BeginChange(std::string* out, ChangeType type, data::Token token, int64_t wall_micros) {
  const size_t start = out->size();
  base::PutFixed32(out, 0);
  base::PutU8(out, static_cast<uint8_t>(type));
  base::PutFixed64(out, static_cast<uint64_t>(token));
  base::PutFixed64(out, static_cast<uint64_t>(wall_micros));
  return start;
}

void EndChange(std::string* out, size_t start) {
  const auto size = static_cast<uint32_t>(out->size() - start - kChangeHeaderBytes);
  std::memcpy(out->data() + start, &size, sizeof(size));
}

}  // namespace

void PutChange(std::string* out, int64_t wall_micros, const data::MutationView& write) {
  using Kind = ChangedPart::Kind;
  const auto put = [out](Kind kind, std::string_view lower, data::Timestamp timestamp,
                         uint64_t hash) {
    base::PutU8(out, static_cast<uint8_t>(kind));
    base::PutFixed64(out, static_cast<uint64_t>(timestamp));
    base::PutFixed64(out, hash);
    base::PutBytes(out, lower);
  };
  const size_t start = BeginChange(out, ChangeType::kWrite, write.token(), wall_micros);
  base::PutBytes(out, write.key());
  if (!write.deletion().live()) put(Kind::kPartition, "", write.deletion().timestamp, 0);
  if (write.has_range_tombstones()) {
    for (const data::RangeTombstone& tombstone : write.range_tombstones()) {
      put(Kind::kRange, tombstone.range.lower, tombstone.deletion.timestamp, 0);
      base::PutBytes(out, tombstone.range.upper);
    }
  }
  if (const auto& row = write.static_row(); row.has_value() && !row->empty)
    put(Kind::kStatic, "", row->max_timestamp, base::Checksum64(row->body));
  write.ForEachRow([&](const data::RowView& row) {
    if (row.empty) return;
    const bool inserted = (static_cast<uint8_t>(row.body[0]) & data::kLiveness) != 0;
    put(inserted ? Kind::kInsert : Kind::kUpdate, row.clustering, row.max_timestamp,
        base::Checksum64(row.body));
  });
  EndChange(out, start);
}

void PutChange(std::string* out, int64_t wall_micros, const ChangeMarker& marker) {
  const size_t start = BeginChange(out, marker.type, 0, wall_micros);
  base::PutUuid(out, marker.source);
  base::PutVarint(out, marker.epoch);
  for (const sstable::TokenInterval& interval : marker.tokens) {
    base::PutFixed64(out, static_cast<uint64_t>(interval.first));
    base::PutFixed64(out, static_cast<uint64_t>(interval.last));
  }
  EndChange(out, start);
}

ChangeEntry TakeChange(base::Reader* in) {
  const std::string_view rest = in->rest();
  const std::string_view header = in->Raw(kChangeHeaderBytes);
  if (!in->ok()) return {};
  ChangeEntry entry{.type = static_cast<ChangeType>(header[4]),
                    .token = base::LoadNative<int64_t>(&header[5]),
                    .wall_micros = base::LoadNative<int64_t>(&header[13]),
                    .body = in->Raw(base::LoadFixed32(&header[0]))};
  entry.encoded = rest.substr(0, kChangeHeaderBytes + entry.body.size());
  if (entry.type < ChangeType::kWrite || entry.type > ChangeType::kReloaded) in->Fail();
  return entry;
}

absl::StatusOr<LoggedWrite> DecodeLoggedWrite(std::string_view body) {
  using Kind = ChangedPart::Kind;
  base::Reader in(body);
  LoggedWrite write{.key = std::string(in.Bytes())};
  while (in.ok() && !in.AtEnd()) {
    ChangedPart& part = write.parts.emplace_back();
    part.kind = static_cast<Kind>(in.U8());
    part.timestamp = static_cast<int64_t>(in.Fixed64());
    part.content_hash = in.Fixed64();
    part.rows.lower = in.Bytes();
    if (part.kind == Kind::kRange) part.rows.upper = in.Bytes();
    if (part.kind < Kind::kInsert || part.kind > Kind::kPartition || part.rows.IsEmpty()) in.Fail();
  }
  if (!in.ok()) return in.status("change log entry");
  return write;
}

absl::StatusOr<ChangeMarker> DecodeChangeMarker(const ChangeEntry& entry) {
  base::Reader in(entry.body);
  ChangeMarker marker{
      .type = entry.type, .tokens = {}, .source = base::TakeUuid(&in), .epoch = in.Varint()};
  while (in.ok() && !in.AtEnd()) {
    marker.tokens.push_back(
        {static_cast<int64_t>(in.Fixed64()), static_cast<int64_t>(in.Fixed64())});
    if (marker.tokens.back().first > marker.tokens.back().last) in.Fail();
  }
  if (!in.ok()) return in.status("change log marker");
  return marker;
}

}  // namespace tholos::storage
