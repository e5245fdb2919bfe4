#include "node/grpc/status.h"

#include <string>
#include <utility>

#include "base/check.h"
#include "base/error_cause.h"
#include "base/errors.h"
#include "base/strings.h"
#include "cql/position.h"

namespace tholos::node {

namespace pb = ::tholos::v1;

namespace {

// A client takes 8 KiB of headers and trailers. The escaped message must fit in them beside the
// details, which take at most 4 KiB as Base64.
constexpr size_t kMessageBytesMax = 2000;
constexpr size_t kDetailsBytesMax = 3000;

// The beginning of a message that takes at most kMessageBytesMax when it is escaped: a byte that is
// no ASCII letter or sign becomes "%C5".
std::string Shortened(std::string_view message) {
  constexpr std::string_view kMore = "...";
  size_t bytes = kMore.size();
  size_t end = 0;  // between two letters
  for (size_t i = 0; i < message.size(); ++i) {
    const auto byte = static_cast<uint8_t>(message[i]);
    if ((byte & 0xC0) != 0x80) end = i;
    bytes += byte < 0x20 || byte > 0x7E || byte == '%' ? 3 : 1;
    if (bytes > kMessageBytesMax) return base::StrCat(message.substr(0, end), kMore);
  }
  return std::string(message);
}

// A write that may have been applied.
bool EndsUncertain(const base::RequestError& error) {
  return error.write && (error.kind == base::RequestErrorKind::kTimeout ||
                         error.kind == base::RequestErrorKind::kFailure);
}

}  // namespace

rpc::GrpcStatus ToGrpcStatus(const absl::Status& status) {
  if (status.ok()) return {};
  const auto code = status.code();
  const std::string message = Shortened(base::ToStd(status.message()));
  if (!base::GetRequestError(status).has_value()) return {code, message};
  // The fields of google.rpc.Status: what clients expect in grpc-status-details-bin.
  pb::RpcStatus details;
  details.set_code(static_cast<int32_t>(status.code()));
  details.set_message(message);
  pb::ErrorDetail detail;
  ToErrorDetail(status, &detail);
  THOLOS_CHECK(details.add_details()->PackFrom(detail));
  while (details.ByteSizeLong() > kDetailsBytesMax && detail.reasons_size() > 0) {
    detail.mutable_reasons()->DeleteSubrange(detail.reasons_size() / 2,
                                             (detail.reasons_size() + 1) / 2);
    THOLOS_CHECK(details.mutable_details(0)->PackFrom(detail));
  }
  return {code, message, details.SerializeAsString()};
}

void ToErrorDetail(const absl::Status& status, pb::ErrorDetail* out) {
  auto error = base::GetRequestError(status);
  if (!error.has_value()) return;
  // What a function refuses is an invalid request here.
  out->set_kind(error->kind == base::RequestErrorKind::kFunction
                    ? pb::ErrorDetail::INVALID
                    : static_cast<pb::ErrorDetail::Kind>(error->kind));
  out->set_cause(static_cast<pb::ErrorDetail::Cause>(base::CauseOf(status)));
  out->set_write(error->write);
  out->set_consistency(std::move(error->consistency));
  out->set_required(error->required);
  out->set_received(error->received);
  out->set_alive(error->alive);
  out->set_failures(error->failures);
  out->set_data_present(error->data_present);
  out->set_contentions(error->contentions);
  for (base::ReplicaFailure& reason : error->reasons) {
    pb::ReplicaFailure* message = out->add_reasons();
    message->set_host(std::move(reason.host));
    message->set_code(static_cast<uint32_t>(reason.code));
  }
  if (EndsUncertain(*error))
    out->set_write_type(error->write_type.empty() ? "SIMPLE" : error->write_type);
  if (error->kind == base::RequestErrorKind::kUnprepared) {
    out->set_prepared_id(std::move(error->name));
  } else if (error->kind == base::RequestErrorKind::kAlreadyExists) {
    out->set_keyspace(std::move(error->keyspace));
    out->set_table(std::move(error->name));
  }
  if (const auto position = cql::PositionIn(base::ToStd(status.message()))) {
    out->set_line(position->line);
    out->set_column(position->column);
  }
}

void ToError(const absl::Status& status, pb::Error* out) {
  out->set_code(static_cast<uint32_t>(status.code()));
  out->set_message(std::string(status.message()));
  if (base::GetRequestError(status).has_value()) ToErrorDetail(status, out->mutable_detail());
}

}  // namespace tholos::node
