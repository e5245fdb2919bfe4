// Bytes of a peer to either side of a session, cut anywhere, and Frames. The dialled side has the
// limits of either port.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "rpc/grpc_testing.h"
#include "rpc/grpc_wire.h"

namespace tholos::rpc {
namespace {

// What the users of calls do with them, in an order that `step` decides.
void Act(RecordedCall& call, size_t step, bool dialling) {
  for (const std::string& message : call.messages) {
    const auto frame = ParseGrpcFrame(message);
    THOLOS_CHECK(!frame.ok() || frame->batch.size() <= message.size());
  }
  call.messages.clear();
  call.pause_after = 2;
  if (call.idle()) call.Send(MakeGrpcMessage("a batch", 1));
  if (step % 3 == 0) call.Resume();
  if (step % 61 == 60) call.Reset();
  if (!dialling && (step % 47 == 46 || !call.malformed.ok() || !call.ends.empty()))
    call.Finish(GrpcStatus::Of(call.malformed));
}

// The first byte says whose side this is and how the bytes are cut.
void Converse(std::string_view bytes) {
  const auto choice = static_cast<uint8_t>(bytes[0]);
  bytes.remove_prefix(1);
  const bool dialling = (choice & 1) != 0;
  RecordedSession end(dialling ? GrpcSession::Side::kDialling : GrpcSession::Side::kDialled,
                      (choice & 4) != 0 ? GrpcLimits{8, 65'535} : kInternodeLimits);
  end.yields = (choice & 8) != 0;
  end.message_bytes_max = 200'000;
  if (dialling) end.Call();
  const size_t at_once = (choice & 2) != 0 ? 1 + (choice >> 4) : 4096;
  for (size_t step = 0; !bytes.empty(); bytes.remove_prefix(std::min(at_once, bytes.size()))) {
    if (!end.Give(bytes.substr(0, at_once)).ok()) return;
    for (RecordedCall& call : end.calls) {
      Act(call, ++step, dialling);
      THOLOS_CHECK(call.buffered < 1 << 20);
    }
    end.Take();
  }
}

}  // namespace
}  // namespace tholos::rpc

std::vector<std::string> FuzzSeeds() {
  using namespace tholos::rpc;
  namespace raw = raw_http2;
  RecordedSession client(GrpcSession::Side::kDialling), server(GrpcSession::Side::kDialled);
  client.Call().Send(MakeGrpcMessage("one", 0));
  const std::string there = client.Take();
  THOLOS_CHECK(server.Give(there).ok());
  server.calls[0].Send(MakeGrpcMessage("two", 7));
  std::string back = server.Take();
  server.calls[0].Finish({absl::StatusCode::kDataLoss, "100 %"});
  back += server.Take();
  const std::string deflated("\x78\x9c\x4b\x4c\x84\x01\x00\x14\xe1\x03\xcb", 11);
  const std::string many =
      raw::Preface() + raw::Request(1) + raw::Request(3, {{"grpc-encoding", "deflate"}}) +
      raw::Frame(raw::kData, 1, raw::Message("a") + raw::Message("b") + raw::Message("c")) +
      raw::Request(5) + raw::Frame(raw::kData, 3, raw::Message(deflated, true), raw::kEndStream) +
      raw::Frame(raw::kPing, 0, "12345678") + raw::Frame(raw::kReset, 5, raw::BigEndian(8)) +
      raw::Frame(raw::kData, 1, "", raw::kEndStream);
  return {'\0' + there, '\2' + there, '\1' + back, '\3' + back, '\4' + many, '\x7e' + many};
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace tholos::rpc;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (bytes.empty()) return 0;
  Converse(bytes);
  ParseGrpcFrame(bytes).IgnoreError();
  return 0;
}
