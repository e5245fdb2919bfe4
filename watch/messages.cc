#include "watch/messages.h"

#include "base/uuid_coding.h"

namespace tholos::watch {
namespace {

void PutStreams(std::string* out, const std::vector<uint64_t>& streams) {
  base::PutVarint(out, streams.size());
  for (const uint64_t stream : streams) base::PutVarint(out, stream);
}

std::vector<uint64_t> TakeStreams(base::Reader* in) {
  std::vector<uint64_t> streams(in->Count(1));
  for (uint64_t& stream : streams) stream = in->Varint();
  return streams;
}

// Later releases may append fields.
template <typename Message>
absl::StatusOr<Message> Checked(const base::Reader& in, Message message) {
  if (!in.ok()) return in.status("message of Watch");
  return message;
}

}  // namespace

std::string PollRequest::Encode() const {
  std::string out;
  base::PutFixed64(&out, channel);
  base::PutVarint(&out, stream);
  base::PutVarint(&out, serial);
  base::PutUuid(&out, table);
  base::PutSignedVarint(&out, tokens.first);
  base::PutSignedVarint(&out, tokens.last);
  PutReadFrom(&out, from);
  base::PutVarint(&out, ring_epoch);
  base::PutVarint(&out, bytes_max);
  return out;
}

absl::StatusOr<PollRequest> PollRequest::Decode(std::string_view bytes) {
  base::Reader in(bytes);
  const PollRequest request{in.Fixed64(),
                            in.Varint(),
                            in.Varint(),
                            base::TakeUuid(&in),
                            {in.SignedVarint(), in.SignedVarint()},
                            TakeReadFrom(&in),
                            in.Varint(),
                            in.AtEnd() ? UINT64_MAX : in.Varint()};
  if (request.tokens.first > request.tokens.last) in.Fail();
  return Checked(in, request);
}

std::string PollResponse::Encode() const {
  std::string out;
  base::PutVarint(&out, epoch);
  base::PutFixed64(&out, next.run);
  base::PutVarint(&out, next.offset);
  base::PutVarint(&out, ring_start);
  for (const bool flag : {more, skipped, restoring}) base::PutU8(&out, flag ? 1 : 0);
  base::PutBytes(&out, entries);
  return out;
}

absl::StatusOr<PollResponse> PollResponse::Decode(std::string_view bytes) {
  base::Reader in(bytes);
  return Checked(in, PollResponse{in.Varint(),
                                  {in.Fixed64(), in.Varint()},
                                  in.Varint(),
                                  in.U8() != 0,
                                  in.U8() != 0,
                                  in.U8() != 0,
                                  std::string(in.Bytes())});
}

std::string AwaitRequest::Encode() const {
  std::string out;
  base::PutFixed64(&out, channel);
  base::PutU8(&out, open ? 1 : 0);
  base::PutVarint(&out, received);
  PutStreams(&out, closed);
  return out;
}

absl::StatusOr<AwaitRequest> AwaitRequest::Decode(std::string_view bytes) {
  base::Reader in(bytes);
  return Checked(in, AwaitRequest{in.Fixed64(), in.U8() != 0, in.Varint(), TakeStreams(&in)});
}

std::string AwaitResponse::Encode() const {
  std::string out;
  PutStreams(&out, notified);
  return out;
}

absl::StatusOr<AwaitResponse> AwaitResponse::Decode(std::string_view bytes) {
  base::Reader in(bytes);
  return Checked(in, AwaitResponse{TakeStreams(&in)});
}

}  // namespace tholos::watch
