#include "node/grpc/request_size.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <climits>

#include "base/errors.h"
#include "base/strings.h"
#include "node/grpc/proto_wire.h"

namespace tholos::node {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

constexpr size_t kFieldBytes = 96;
constexpr size_t kFieldsMax = 250'000;
constexpr int kDepthMax = 100;  // as in Protobuf's parser

uint64_t WireTypeOf(FieldDescriptor::Type type) {
  using enum FieldDescriptor::Type;
  if (type == TYPE_DOUBLE || type == TYPE_FIXED64 || type == TYPE_SFIXED64) return 1;
  if (type == TYPE_STRING || type == TYPE_BYTES || type == TYPE_MESSAGE) return 2;
  return type == TYPE_FLOAT || type == TYPE_FIXED32 || type == TYPE_SFIXED32 ? 5 : 0;
}

size_t CountParsed(std::string_view bytes, const Descriptor& type, size_t most, int depth) {
  size_t sum = 0;
  base::Reader in(bytes);
  for (WireField field; sum <= most && ReadWireField(in, &field);) {
    const FieldDescriptor* const known =
        field.tag >> 3 <= INT_MAX ? type.FindFieldByNumber(static_cast<int>(field.tag >> 3))
                                  : nullptr;
    if (known == nullptr || field.tag != BytesTag(known->number())) {
      // A scalar that is not repeated stands in its message. With another wire type it would be kept as unknown.
      const bool is_inline =
          known != nullptr && !known->is_repeated() && (field.tag & 7) == WireTypeOf(known->type());
      sum += is_inline ? 0 : kFieldBytes;
    } else if (known->is_packable()) {
      sum += field.bytes.size() * (known->type() == FieldDescriptor::TYPE_FLOAT ? 2 : 16);
    } else {
      sum += kFieldBytes;
      if (known->message_type() != nullptr && depth < kDepthMax && sum <= most)
        sum += CountParsed(field.bytes, *known->message_type(), most - sum, depth + 1);
    }
  }
  // Protobuf reads groups, which this does not.
  return in.ok() ? sum : bytes.size() / 2 * kFieldBytes;
}

}  // namespace

size_t ParsedBytesOf(std::string_view bytes, const Descriptor& type, size_t most) {
  return CountParsed(bytes, type, most, 0);
}

absl::Status ParseCountedRequest(std::string_view bytes, google::protobuf::Message* request) {
  if (request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return absl::OkStatus();
  return base::InvalidRequest(base::StrCat("malformed ", request->GetTypeName()));
}

absl::Status ParseRequest(std::string_view bytes, google::protobuf::Message* request) {
  constexpr size_t kMost = kFieldsMax * kFieldBytes;
  if (bytes.size() > kUncountedRequestBytes &&
      ParsedBytesOf(bytes, *request->GetDescriptor(), kMost) > kMost)
    return base::InvalidRequest(base::StrCat("a ", request->GetTypeName(),
                                             " is malformed, or has more than ", kFieldsMax,
                                             " fields, which is the limit"));
  return ParseCountedRequest(bytes, request);
}

}  // namespace tholos::node
