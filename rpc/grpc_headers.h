// The headers and trailers of a gRPC call, as grpc/grpc's doc/PROTOCOL-HTTP2.md defines them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace tholos::rpc {

// One block of received headers. It keeps its memory for the next block.
class GrpcHeaders {
 public:
  void Clear();
  void Add(std::string_view name, std::string_view value);
  // The first value of that name. It is valid until the next change.
  std::optional<std::string_view> Find(std::string_view name) const;
  std::string_view Get(std::string_view name) const { return Find(name).value_or(""); }
  // The size that SETTINGS_MAX_HEADER_LIST_SIZE limits.
  size_t list_bytes() const { return text_.size() + (32 * fields_.size()); }

 private:
  struct Field {
    uint32_t start;
    uint32_t name_size;
    uint32_t value_size;
  };
  std::string text_;
  std::vector<Field> fields_;
};

struct GrpcHeader {
  std::string name;
  std::string value;
};

// How a call ends.
struct GrpcStatus {
  absl::StatusCode code = absl::StatusCode::kOk;
  std::string message = {};
  std::string details = {};  // a serialised google.rpc.Status, or empty

  static GrpcStatus Of(const absl::Status& status);
};

std::vector<GrpcHeader> ToTrailers(const GrpcStatus& status);
// kUnavailable if the trailers have no status.
absl::Status FromTrailers(const GrpcHeaders& trailers);

// The value of `grpc-timeout`. Nothing: it is malformed.
std::optional<absl::Duration> ParseGrpcTimeout(std::string_view text);
// The values of headers whose names end with "-bin". Nothing: it is malformed.
std::string EncodeBinaryHeader(std::string_view bytes);
std::optional<std::string> DecodeBinaryHeader(std::string_view text);

}  // namespace tholos::rpc
