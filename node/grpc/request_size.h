// How much memory a request takes as message objects. An element of two bytes becomes about a hundred.
#pragma once

#include <cstddef>
#include <string_view>

#include "absl/status/status.h"

namespace google::protobuf {
class Descriptor;
class Message;
}  // namespace google::protobuf

namespace tholos::node {

// A request up to this size is parsed without a count.
inline constexpr size_t kUncountedRequestBytes = 32 << 10;

// The bytes beyond its own. It stops counting above `most`. Malformed bytes count as the most that they could become.
size_t ParsedBytesOf(std::string_view bytes, const google::protobuf::Descriptor& type, size_t most);

// kInvalid if the bytes are no message of that type.
absl::Status ParseCountedRequest(std::string_view bytes, google::protobuf::Message* request);
// The same for a request that has no account of its own. It is also refused if it has too many fields.
absl::Status ParseRequest(std::string_view bytes, google::protobuf::Message* request);

}  // namespace tholos::node
