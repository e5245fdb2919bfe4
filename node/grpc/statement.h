// How a request of tholos.v1.Tholos runs, in a call of its own or in a session.
//
//   TryShortPath   A prepared read of one row is answered at once, and a prepared write is started. Nothing is copied.
//   Statement      Everything else waits for a slot, is parsed into a message, and goes through the query processor's general path.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "node/grpc/call_context.h"

namespace tholos::node {

enum class RequestKind : uint8_t { kPrepare, kExecute, kBatch };

struct ClientRequest {
  RequestKind kind;
  std::string_view bytes;  // of its message
  base::Deadline deadline;
};

// A write that was started. It has a slot.
struct ShortWrite {
  base::Task<absl::Status> task;
  CallLine::Turn turn;
  std::vector<std::string> warnings;
};
// Both are valid until the shard's next request.
struct ShortRead {
  const cql::RowsResult* rows;
  const ResponseOptions* options;
};
// Nothing was done. With `may_retry`, that is only because no slot is free.
struct NoShortPath {
  bool may_retry = false;
};
using ShortPath = std::variant<NoShortPath, ShortRead, ShortWrite>;

// `client` is the caller's host, and outlives a write.
ShortPath TryShortPath(CallContext& context, const ClientRequest& request,
                       const cql::auth::Identity& who, std::string_view client);

// Confined to one shard.
class Statement {
 public:
  // `admission` holds the memory of the request and of its result.
  Statement(CallContext& context, RequestKind kind, std::string request,
            CallContext::Admission& admission, NoShortPath tried = {.may_retry = true})
      : context_(context),
        kind_(kind),
        request_(std::move(request)),
        request_bytes_(static_cast<int64_t>(request_.size())),
        may_be_short_(tried.may_retry),
        admission_(admission) {}

  // Runs it, or reads its next page. `caller` outlives the task.
  base::Task<absl::Status> Run(const Caller& caller, base::Deadline deadline);
  // These require that Run has succeeded.
  bool has_next_page() const { return !paging_state_.empty(); }
  size_t EstimateResponse() const;
  // Appends the fields of a PrepareResponse or ExecuteResponse, and frees the result.
  void AppendResponse(std::string* out);

 private:
  base::Task<absl::Status> Prepare(const Caller& caller);
  base::Task<absl::Status> Execute(const Caller& caller, base::Deadline deadline);
  base::Task<absl::Status> ExecuteBatch(const Caller& caller, base::Deadline deadline);
  // Both run on a background loop if the request has many values.
  base::Task<absl::Status> Parse(google::protobuf::Message* message, base::Deadline deadline);
  template <typename Function>
  base::Task<std::invoke_result_t<Function>> Decode(Function function);
  uint32_t FittingPageSize(const cql::RowsResult& rows);

  CallContext& context_;
  const RequestKind kind_;
  std::string request_;  // until it is parsed
  const int64_t request_bytes_;
  bool may_be_short_;
  CallContext::Admission& admission_;
  cql::StatementMemory memory_;  // of the parsed request
  std::optional<v1::ExecuteRequest> execute_;
  std::string paging_state_;
  cql::ResultReceiver::Columns columns_;  // Later pages get those of the first.
  cql::QueryResult result_;
  std::string prepared_;  // the encoded response of a Prepare
  ResponseOptions options_;
  ArrowArrays arrays_;
  size_t arrays_bytes_ = 0;
};

}  // namespace tholos::node
