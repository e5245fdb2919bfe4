#include "node/grpc/proto_wire.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message_lite.h>

#include "base/check.h"

namespace tholos::node {

void PutMessageField(int field, const google::protobuf::MessageLite& message, std::string* out) {
  const size_t size = message.ByteSizeLong();
  base::PutVarint(out, BytesTag(field));
  base::PutVarint(out, size);
  const size_t start = out->size();
  out->resize(start + size);
  auto* const target = reinterpret_cast<uint8_t*>(out->data() + start);
  THOLOS_CHECK(message.SerializeWithCachedSizesToArray(target) == target + size);
}

NestedField::~NestedField() {
  using google::protobuf::io::CodedOutputStream;
  const size_t size = out_.size() - start_;
  if (const size_t needed = CodedOutputStream::VarintSize64(size); needed != start_ - length_at_)
    out_.replace(length_at_, start_ - length_at_, needed, '\0');
  CodedOutputStream::WriteVarint64ToArray(size, reinterpret_cast<uint8_t*>(&out_[length_at_]));
}

}  // namespace tholos::node
