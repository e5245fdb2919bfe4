// Errors of the query processor as gRPC statuses and messages of tholos.v1.
#pragma once

#include "absl/status/status.h"
#include "proto/tholos/v1/tholos.pb.h"
#include "rpc/grpc_headers.h"

namespace tholos::node {

// With its ErrorDetail in grpc-status-details-bin, if it is a request error. Clients take no more
// than 8 KiB of headers and trailers, and show RESOURCE_EXHAUSTED instead of the error beyond it: a
// longer message is cut, and so is the list of replicas that failed.
rpc::GrpcStatus ToGrpcStatus(const absl::Status& status);

// Leaves `out` as it is unless `status` is a request error.
void ToErrorDetail(const absl::Status& status, tholos::v1::ErrorDetail* out);
void ToError(const absl::Status& status, tholos::v1::Error* out);

}  // namespace tholos::node
