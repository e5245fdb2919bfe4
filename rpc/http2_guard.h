// Http2Guard: reads the frame headers of a peer, to find what nghttp2 would ignore for ever.
//
// Frames that carry no data are paid for from an allowance, which data fills in either direction. So floods of pings, settings, resets,
// empty and unknown frames all end alike. nghttp2 also forgets closed streams, and takes no offence at frames on them.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace tholos::rpc {

class Http2Guard {
 public:
  // The allowance after Renew, and the most that a peer can save up.
  static constexpr int kFreeFrames = 1000;
  static constexpr int kSavedFramesMax = 100'000;

  explicit Http2Guard(bool peer_is_client);

  // Takes the peer's next bytes. Returns the error code with which the connection must end, or 0.
  uint32_t Read(std::string_view bytes);
  // A frame of data pays for those that open, end and cancel its call, and for pings and updates of windows.
  void Earn(size_t data_bytes) {
    allowance_ = std::min(allowance_ + 8 + static_cast<int>(data_bytes / 128), kSavedFramesMax);
  }
  // The owner calls this every few seconds.
  void Renew() { allowance_ = std::max(allowance_, kFreeFrames); }

 private:
  uint32_t CheckFrame(const char* header);

  const bool peer_is_client_;
  size_t skipped_;  // bytes until the next header
  std::array<char, 9> header_ = {};
  size_t header_size_ = 0;
  int allowance_ = kFreeFrames;
  uint32_t newest_stream_ = 0;
  uint32_t ended_stream_ = 0;  // the last one that the peer has ended or reset
};

}  // namespace tholos::rpc
