// Protobuf's wire format, for the messages that are read and written without message objects.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace google::protobuf {
class MessageLite;
}

namespace tholos::node {

constexpr uint64_t VarintTag(int field) { return static_cast<uint64_t>(field) << 3; }
constexpr uint64_t Fixed64Tag(int field) { return VarintTag(field) | 1; }
constexpr uint64_t BytesTag(int field) { return VarintTag(field) | 2; }

struct WireField {
  uint64_t tag = 0;
  uint64_t number = 0;
  std::string_view bytes;
};

// Reads the next field. False: `in` is at its end, or has failed.
[[gnu::always_inline]] inline bool ReadWireField(base::Reader& in, WireField* field) {
  if (in.remaining() == 0) return false;
  field->tag = in.Varint();
  switch (field->tag < VarintTag(1) ? UINT64_MAX : field->tag & 7) {
    case 0:
      field->number = in.Varint();
      break;
    case 1:
      field->number = in.Fixed64();
      break;
    case 2:
      field->bytes = in.Bytes();
      break;
    case 5:
      field->number = in.Fixed32();
      break;
    default:
      in.Fail();
  }
  return in.ok();
}

// As proto3 does, these two leave out a field that is zero or empty.
inline void PutVarintField(int field, uint64_t number, std::string* out) {
  if (number == 0) return;
  base::PutVarint(out, VarintTag(field));
  base::PutVarint(out, number);
}
inline void PutBytesField(int field, std::string_view bytes, std::string* out) {
  if (bytes.empty()) return;
  base::PutVarint(out, BytesTag(field));
  base::PutBytes(out, bytes);
}
void PutMessageField(int field, const google::protobuf::MessageLite& message, std::string* out);

// What is appended to `*out` while this lives becomes a message in that field. It is moved unless its length takes as many bytes as
// `expected_bytes` does.
class NestedField {
 public:
  NestedField(int field, size_t expected_bytes, std::string* out) : out_(*out) {
    base::PutVarint(out, BytesTag(field));
    length_at_ = out->size();
    base::PutVarint(out, expected_bytes);
    start_ = out->size();
  }
  ~NestedField();
  NestedField(const NestedField&) = delete;

 private:
  std::string& out_;
  size_t length_at_;
  size_t start_;
};

}  // namespace tholos::node
