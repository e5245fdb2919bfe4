// For tests and the fuzzer: the ends of gRPC connections, without sockets.
#pragma once

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "rpc/internode_socket.h"

namespace tholos::rpc {

// A call that keeps all that happens to it.
class RecordedCall final : public GrpcCall {
 public:
  RecordedCall() { set_message_bytes_max(kGrpcMessageBytesMax); }

  std::vector<std::string> messages;
  std::vector<absl::Status> ends;
  absl::Status malformed;
  std::optional<absl::Status> closed;
  size_t buffered = 0;
  size_t most_buffered = 0;
  bool wants = true;
  size_t pause_after = 0;  // messages

 private:
  bool OnMessage(std::string_view message) override {
    THOLOS_CHECK(ends.empty() && malformed.ok() && !closed.has_value());
    messages.push_back(KeepMessage(message));
    if (messages.size() == pause_after) Pause();
    return wants;
  }
  void OnBuffered(size_t bytes) override {
    most_buffered = std::max(most_buffered, buffered = bytes);
  }
  void OnPeerEnded(absl::Status why) override { ends.push_back(std::move(why)); }
  void OnMalformed(absl::Status why) override { malformed = std::move(why); }
  void OnClosed(absl::Status why) override {
    THOLOS_CHECK(!closed.has_value() && buffered == 0 && ends.size() <= 1);
    closed = std::move(why);
  }
};

class RecordedSession final : public GrpcSession::Owner {
 public:
  explicit RecordedSession(GrpcSession::Side side, GrpcLimits limits = kInternodeLimits)
      : session(side, limits, *this) {}

  RecordedCall& Call() {
    session.Call(calls.emplace_back(), kInternodeMethod, "127.0.0.1:7000");
    return calls.back();
  }
  std::string Take(size_t target = 1 << 20) {
    std::string wire;
    session.RunDueCalls();
    THOLOS_CHECK(session.Produce(&wire, target).ok());
    return wire;
  }
  absl::Status Give(std::string_view bytes, size_t at_once = 1 << 20) {
    for (; !bytes.empty(); bytes.remove_prefix(std::min(at_once, bytes.size()))) {
      std::string_view piece = bytes.substr(0, at_once);
      do {
        if (absl::Status status = session.Receive(&piece); !status.ok()) return status;
      } while (session.interrupted());
      THOLOS_CHECK(piece.empty());
    }
    return absl::OkStatus();
  }

  bool yields = false;
  size_t message_bytes_max = kGrpcMessageBytesMax;  // of the peer's calls
  std::deque<RecordedCall> calls;
  GrpcSession session;

 private:
  absl::StatusOr<GrpcCall*> OnRequest(const GrpcHeaders& /*headers*/) override {
    calls.emplace_back().set_message_bytes_max(message_bytes_max);
    return &calls.back();
  }
  bool ShouldYield() override { return yields; }
};

// The bytes of a client that follows no rules.
namespace raw_http2 {

enum FrameType : uint8_t {
  kData,
  kHeaders,
  kPriority,
  kReset,
  kSettings,
  kPing = 6,
  kGoAway,
  kWindowUpdate,
  kUnknown = 0xee
};
inline constexpr uint8_t kEndStream = 1;

inline std::string BigEndian(uint32_t number) {
  return {static_cast<char>(number >> 24), static_cast<char>(number >> 16),
          static_cast<char>(number >> 8), static_cast<char>(number)};
}
inline std::string Frame(FrameType type, uint32_t stream, std::string_view payload,
                         uint8_t flags = 0) {
  return BigEndian(static_cast<uint32_t>(payload.size()) << 8 | type) + static_cast<char>(flags) +
         BigEndian(stream).append(payload);
}
inline std::string Preface() {
  return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(kSettings, 0, "");
}
// Names and values have less than 127 bytes.
inline std::string Request(uint32_t stream, std::vector<GrpcHeader> more = {}) {
  more.insert(more.begin(), {{":method", "POST"},
                             {":scheme", "http"},
                             {":path", "/a.B/C"},
                             {":authority", "a"},
                             {"content-type", "application/grpc"}});
  std::string block;
  for (const auto& [name, value] : more) {
    block += '\0';
    for (const std::string* text : {&name, &value})
      block += static_cast<char>(text->size()) + *text;
  }
  constexpr uint8_t kEndHeaders = 4;
  return Frame(kHeaders, stream, block, kEndHeaders);
}
inline std::string Message(std::string_view bytes, bool compressed = false) {
  return static_cast<char>(compressed) +
         BigEndian(static_cast<uint32_t>(bytes.size())).append(bytes);
}

}  // namespace raw_http2
}  // namespace tholos::rpc
