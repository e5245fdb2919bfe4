#include "repair/messages.h"

#include "base/coding.h"
#include "base/uuid_coding.h"

namespace tholos::repair {
namespace {

constexpr uint8_t kMessageVersion = 1;

void PutPageEnd(std::string* out, const PageEnd& end) {
  base::PutU8(out, !end.has_value() ? 0 : end->clustering.has_value() ? 2 : 1);
  if (!end.has_value()) return;
  base::PutBytes(out, end->key.key);
  if (end->clustering.has_value()) base::PutBytes(out, *end->clustering);
}

PageEnd TakePageEnd(base::Reader* in) {
  const uint8_t parts = in->U8();
  if (parts > 2) in->Fail();
  if (parts == 0) return std::nullopt;
  data::Position end{.key = data::DecoratedKey::Of(std::string(in->Bytes()))};
  if (parts == 2) end.clustering = std::string(in->Bytes());
  return end;
}

bool NamesItsSession(Step::Kind kind) {
  return kind == Step::Kind::kBegin || kind == Step::Kind::kRun;
}

}  // namespace

Totals& Totals::operator+=(const Totals& more) {
  partitions += more.partitions;
  rows += more.rows;
  bytes_read += more.bytes_read;
  repaired += more.repaired;
  bytes_moved += more.bytes_moved;
  return *this;
}

std::string Encode(const Step& step) {
  std::string out;
  base::PutU8(&out, kMessageVersion);
  base::PutU8(&out, static_cast<uint8_t>(step.kind));
  base::PutFixed64(&out, step.session);
  base::PutVarint(&out, step.number);
  if (NamesItsSession(step.kind)) {
    for (const base::Uuid& id : {step.initiator, step.target, step.table}) out += id.AsBytes();
    base::PutVarint(&out, step.ring_epoch);
    base::PutU8(&out, (step.mode.full ? 1 : 0) | (step.mode.preview ? 2 : 0) |
                          (step.mode.scheduled ? 4 : 0) | (step.mode.heals ? 8 : 0));
    base::PutVarint(&out, step.mode.bytes_per_second);
  }
  replica::PutTokenSet(&out, step.tokens);
  PutPageEnd(&out, step.after);
  PutPageEnd(&out, step.end);
  base::PutSignedVarint(&out, step.began_seconds);
  base::PutSignedVarint(&out, step.cut_off_seconds);
  base::PutVarint(&out, step.amount);
  base::PutVarint(&out, step.hashes.size());
  for (const uint64_t hash : step.hashes) base::PutFixed64(&out, hash);
  base::PutBytes(&out, step.items);
  return out;
}

absl::StatusOr<Step> DecodeStep(std::string_view bytes) {
  base::Reader in(bytes);
  if (in.U8() != kMessageVersion) in.Fail();
  Step step{.kind = static_cast<Step::Kind>(in.U8())};
  if (step.kind > Step::Kind::kDigest || static_cast<uint8_t>(step.kind) == 1) in.Fail();
  step.session = in.Fixed64();
  step.number = in.Varint();
  if (NamesItsSession(step.kind)) {
    for (base::Uuid* id : {&step.initiator, &step.target, &step.table}) *id = base::TakeUuid(&in);
    step.ring_epoch = in.Varint();
    const uint8_t flags = in.U8();
    step.mode = {(flags & 1) != 0, (flags & 2) != 0, (flags & 4) != 0, in.Varint(),
                 (flags & 8) != 0};
  }
  step.tokens = replica::TakeTokenSet(&in);
  step.after = TakePageEnd(&in);
  step.end = TakePageEnd(&in);
  step.began_seconds = in.SignedVarint();
  step.cut_off_seconds = in.SignedVarint();
  step.amount = in.Varint();
  step.hashes.resize(in.Count(8));
  for (uint64_t& hash : step.hashes) hash = in.Fixed64();
  step.items = std::string(in.Bytes());
  if (!in.AtEnd()) return absl::DataLossError("malformed step of a repair session");
  return step;
}

std::string Encode(const Reply& reply) {
  std::string out;
  base::PutU8(&out, kMessageVersion);
  replica::PutTokenSet(&out, reply.tokens);
  replica::PutTokenSet(&out, reply.gaps);
  for (const int64_t seconds :
       {reply.now_seconds, reply.horizon_min_seconds, reply.horizon_max_seconds}) {
    base::PutSignedVarint(&out, seconds);
  }
  base::PutVarint(&out, reply.bytes);
  PutPageEnd(&out, reply.end);
  base::PutVarint(&out, reply.count);
  base::PutVarint(&out, reply.checksum);
  base::PutBytes(&out, reply.payload);
  const Totals& totals = reply.totals;
  for (const uint64_t number :
       {totals.partitions, totals.rows, totals.bytes_read, totals.repaired, totals.bytes_moved}) {
    base::PutVarint(&out, number);
  }
  return out;
}

absl::StatusOr<Reply> DecodeReply(std::string_view bytes) {
  base::Reader in(bytes);
  if (in.U8() != kMessageVersion) in.Fail();
  // The elements of a braced list are evaluated in their order.
  Reply reply{.tokens = replica::TakeTokenSet(&in),
              .gaps = replica::TakeTokenSet(&in),
              .now_seconds = in.SignedVarint(),
              .horizon_min_seconds = in.SignedVarint(),
              .horizon_max_seconds = in.SignedVarint(),
              .bytes = in.Varint(),
              .end = TakePageEnd(&in),
              .count = in.Varint(),
              .checksum = in.Varint(),
              .payload = std::string(in.Bytes()),
              .totals = {in.Varint(), in.Varint(), in.Varint(), in.Varint(), in.Varint()}};
  if (!in.AtEnd()) return absl::DataLossError("malformed reply of a repair session");
  return reply;
}

}  // namespace tholos::repair
