#include <cstdint>
#include <cstring>

#include "base/coding.h"
#include "data/types/data_type.h"

namespace tholos::data {
namespace {

// How many continuation bytes follow, and between which bounds the first of them lies (table 3-7 of
// the Unicode standard: the bounds exclude overlong forms, surrogates and what is beyond U+10FFFF).
struct Sequence {
  int continuation = -1;  // -1: no sequence starts with this byte
  uint8_t low = 0x80;
  uint8_t high = 0xBF;
};

Sequence SequenceOf(uint8_t lead) {
  if (lead < 0xC2) return {};
  if (lead < 0xE0) return {1};
  if (lead == 0xE0) return {2, 0xA0};
  if (lead == 0xED) return {2, 0x80, 0x9F};
  if (lead < 0xF0) return {2};
  if (lead == 0xF0) return {3, 0x90};
  if (lead < 0xF4) return {3};
  if (lead == 0xF4) return {3, 0x80, 0x8F};
  return {};
}

// The last word overlaps the one before it, so that no bytes are left over for a loop.
bool HasOnlyAscii(std::string_view bytes) {
  const char* const at = bytes.begin();
  const size_t size = bytes.size();
  uint64_t bits = 0;
  if (size >= 8) {
    for (size_t i = 0; i + 8 < size; i += 8) bits |= base::LoadFixed64(at + i);
    bits |= base::LoadFixed64(at + size - 8);
  } else if (size >= 4) {
    bits = base::LoadFixed32(at) | base::LoadFixed32(at + size - 4);
  } else if (size > 0) {
    bits = static_cast<uint8_t>(at[0] | at[size / 2] | at[size - 1]);
  }
  return (bits & 0x8080808080808080) == 0;
}

}  // namespace

bool IsValidUtf8(std::string_view bytes) {
  // Longer text is not read twice.
  constexpr size_t kShortBytesMax = 256;
  if (bytes.size() <= kShortBytesMax && HasOnlyAscii(bytes)) return true;
  size_t i = 0;
  while (i < bytes.size()) {
    // ASCII is skipped eight bytes at a time.
    if (uint64_t word = 0; bytes.size() - i >= sizeof(word)) {
      std::memcpy(&word, bytes.data() + i, sizeof(word));
      if ((word & 0x8080808080808080) == 0) {
        i += sizeof(word);
        continue;
      }
    }
    const uint8_t lead = static_cast<uint8_t>(bytes[i++]);
    if (lead < 0x80) continue;
    Sequence sequence = SequenceOf(lead);
    if (sequence.continuation < 0) return false;
    for (int n = 0; n < sequence.continuation; ++n) {
      if (i == bytes.size()) return false;
      const uint8_t byte = static_cast<uint8_t>(bytes[i++]);
      if (byte < sequence.low || byte > sequence.high) return false;
      sequence.low = 0x80;
      sequence.high = 0xBF;
    }
  }
  return true;
}

}  // namespace tholos::data
