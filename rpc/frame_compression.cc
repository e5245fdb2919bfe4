#include "rpc/frame_compression.h"

#include <zstd.h>

#include <algorithm>

#include "base/check.h"
#include "base/strings.h"

namespace tholos::rpc {
namespace {

constexpr char kCompressedMark = '\xff';
// The window is small because a node has up to eight compressed streams with each remote node.
constexpr int kWindowBits = 15;
constexpr int kWindowBitsMax = 17;

size_t Checked(size_t result) {
  THOLOS_CHECK(ZSTD_isError(result) == 0) << ZSTD_getErrorName(result);
  return result;
}

}  // namespace

struct FrameCodec::Contexts {
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> out{nullptr, ZSTD_freeCCtx};
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> in{nullptr, ZSTD_freeDCtx};
};

FrameCodec::FrameCodec() : contexts_(std::make_unique<Contexts>()) {}
FrameCodec::~FrameCodec() = default;

std::string FrameCodec::Pack(std::string frame) {
  if (!compresses_ || frame.empty()) return frame;
  auto& context = contexts_->out;
  if (context == nullptr) {
    context.reset(ZSTD_createCCtx());
    Checked(ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, 1));
    Checked(ZSTD_CCtx_setParameter(context.get(), ZSTD_c_windowLog, kWindowBits));
  }
  std::string packed(1, kCompressedMark);
  ZSTD_inBuffer in{frame.data(), frame.size(), 0};
  for (size_t left = 1; left > 0 || in.pos < in.size;) {
    const size_t used = packed.size();
    packed.resize(used + left + ZSTD_compressBound(in.size - in.pos));
    ZSTD_outBuffer out{packed.data(), packed.size(), used};
    left = Checked(ZSTD_compressStream2(context.get(), &out, &in, ZSTD_e_flush));
    packed.resize(out.pos);
  }
  return packed;
}

absl::StatusOr<std::string_view> FrameCodec::Unpack(std::string_view frame, size_t bytes_max,
                                                    std::string* plain) {
  if (!frame.starts_with(kCompressedMark)) return frame;
  auto& context = contexts_->in;
  if (context == nullptr) {
    context.reset(ZSTD_createDCtx());
    Checked(ZSTD_DCtx_setParameter(context.get(), ZSTD_d_windowLogMax, kWindowBitsMax));
  }
  ZSTD_inBuffer in{frame.data(), frame.size(), 1};
  ZSTD_outBuffer out{};
  while (in.pos < in.size || out.pos == out.size) {
    if (out.pos == out.size) {
      plain->resize(std::min(bytes_max + 1, (2 * out.size) + frame.size() + 1024));
      out = {plain->data(), plain->size(), out.pos};
    }
    const size_t result = ZSTD_decompressStream(context.get(), &out, &in);
    if (ZSTD_isError(result) != 0)
      return absl::DataLossError(
          base::StrCat("malformed internode frame: ", ZSTD_getErrorName(result)));
    if (out.pos > bytes_max)
      return absl::DataLossError("malformed internode frame: it expands too far");
  }
  return std::string_view(*plain).substr(0, out.pos);
}

}  // namespace tholos::rpc
