#include "rpc/http2_guard.h"

#include <nghttp2/nghttp2.h>

#include <utility>

#include "base/coding.h"

namespace tholos::rpc {

Http2Guard::Http2Guard(bool peer_is_client)
    : peer_is_client_(peer_is_client), skipped_(peer_is_client ? NGHTTP2_CLIENT_MAGIC_LEN : 0) {}

uint32_t Http2Guard::Read(std::string_view bytes) {
  while (skipped_ < bytes.size()) {
    bytes.remove_prefix(skipped_);
    skipped_ = bytes.copy(header_.data() + header_size_, header_.size() - header_size_);
    header_size_ += skipped_;
    if (header_size_ < header_.size()) break;
    header_size_ = 0;
    skipped_ += base::LoadBigEndian32(header_.data()) >> 8;
    if (const uint32_t error = CheckFrame(header_.data())) return error;
  }
  skipped_ -= bytes.size();
  return NGHTTP2_NO_ERROR;
}

uint32_t Http2Guard::CheckFrame(const char* header) {
  const uint32_t size = base::LoadBigEndian32(header) >> 8;
  const auto type = static_cast<uint8_t>(header[3]);
  const uint32_t stream = base::LoadBigEndian32(header + 5) & INT32_MAX;
  if (type == NGHTTP2_DATA && size > 0) {
    Earn(size);
  } else if (--allowance_ < 0) {
    return NGHTTP2_ENHANCE_YOUR_CALM;
  }
  if (type == NGHTTP2_RST_STREAM) ended_stream_ = stream;
  if (!peer_is_client_ || (type != NGHTTP2_DATA && type != NGHTTP2_HEADERS))
    return NGHTTP2_NO_ERROR;
  if (stream == ended_stream_ && stream != 0) return NGHTTP2_STREAM_CLOSED;
  if ((header[4] & NGHTTP2_FLAG_END_STREAM) != 0) ended_stream_ = stream;
  // A gRPC client sends no trailers, so its headers never return to an earlier stream.
  if (type == NGHTTP2_HEADERS && stream < std::exchange(newest_stream_, stream))
    return NGHTTP2_PROTOCOL_ERROR;
  return NGHTTP2_NO_ERROR;
}

}  // namespace tholos::rpc
