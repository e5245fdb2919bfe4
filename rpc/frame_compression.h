// Compression of the frames of one internode stream.
//
// Each direction is one zstd stream that is flushed after every frame, so a small write is compressed against those before it. A
// compressed frame is the byte 0xFF, which begins no batch (frame.h), and the next bytes of that stream.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "rpc/transport.h"

namespace tholos::rpc {

struct CompressionOptions {
  enum class Mode : uint8_t { kNone, kDatacenter, kAll };
  Mode mode = Mode::kDatacenter;
  std::string datacenter;  // of this node

  // Urgent messages are too few to be worth the memory.
  bool AppliesTo(std::string_view peer_datacenter, VerbClass stream_class) const {
    return stream_class != VerbClass::kUrgent &&
           (mode == Mode::kAll || (mode == Mode::kDatacenter && peer_datacenter != datacenter));
  }
};

// Confined to the stream's shard. It takes memory from the first compressed frame on.
class FrameCodec {
 public:
  FrameCodec();
  ~FrameCodec();

  void set_compresses(bool compresses) { compresses_ = compresses; }
  std::string Pack(std::string frame);
  // Returns `frame`, or a view of `*plain`. After kDataLoss the stream must end.
  absl::StatusOr<std::string_view> Unpack(std::string_view frame, size_t bytes_max,
                                          std::string* plain);

 private:
  struct Contexts;
  const std::unique_ptr<Contexts> contexts_;
  bool compresses_ = false;
};

}  // namespace tholos::rpc
