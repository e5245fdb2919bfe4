// BodyReader: the part of base::Reader that the cells of a row need. It is entirely inline, so that its
// state stays in registers, and it decodes a timestamp's varint of eight bytes without a loop.
#pragma once

#include <bit>
#include <cstdint>
#include <string_view>

#include "base/coding.h"

namespace tholos::data {

// After the first failure, ok() stays false and reads return zero or empty.
class BodyReader {
 public:
  explicit BodyReader(std::string_view bytes) : next_(bytes.begin()), end_(bytes.end()) {}

  [[gnu::always_inline]] uint8_t U8() {
    if (next_ != end_) [[likely]]
      return static_cast<uint8_t>(*next_++);
    Fail();
    return 0;
  }
  [[gnu::always_inline]] uint64_t Varint() {
    if (next_ != end_ && static_cast<uint8_t>(*next_) < 0x80) [[likely]]
      return static_cast<uint8_t>(*next_++);
    return LongVarint();
  }
  [[gnu::always_inline]] int64_t SignedVarint() {
    const uint64_t zigzag = Varint();
    return static_cast<int64_t>((zigzag >> 1) ^ (~(zigzag & 1) + 1));
  }
  [[gnu::always_inline]] std::string_view Bytes() {
    const uint64_t size = Varint();
    if (size > remaining()) [[unlikely]] {
      Fail();
      return {};
    }
    next_ += size;
    return {next_ - size, size};
  }

  bool ok() const { return ok_; }
  bool AtEnd() const { return ok_ && next_ == end_; }
  const char* position() const { return next_; }
  size_t remaining() const { return static_cast<size_t>(end_ - next_); }
  // REQUIRES: so many remain.
  void Skip(size_t bytes) { next_ += bytes; }
  void Fail() {
    ok_ = false;
    next_ = end_;
  }

 private:
  [[gnu::always_inline]] uint64_t LongVarint() {
    const uint64_t word = remaining() >= 8 ? base::LoadFixed64(next_) : ~uint64_t{0};
    const uint64_t last_bytes = ~word & 0x8080'8080'8080'8080;
    if (last_bytes == 0) [[unlikely]] {
      base::Reader in({next_, remaining()});
      const uint64_t value = in.Varint();
      next_ = end_ - in.remaining();
      if (!in.ok()) Fail();
      return value;
    }
    next_ += std::countr_zero(last_bytes) / 8 + 1;
    // Joins the groups of 7 bits to groups of 14, then 28, then 56.
    uint64_t bits = word & (last_bytes ^ (last_bytes - 1));
    bits = (bits & 0x007F'007F'007F'007F) | (bits & 0x7F00'7F00'7F00'7F00) >> 1;
    bits = (bits & 0x0000'3FFF'0000'3FFF) | (bits & 0x3FFF'0000'3FFF'0000) >> 2;
    return (bits & 0x0000'0000'0FFF'FFFF) | (bits & 0x0FFF'FFFF'0000'0000) >> 4;
  }

  const char* next_;
  const char* end_;
  bool ok_ = true;
};

}  // namespace tholos::data
