#include "node/grpc/statement_call.h"

#include <grpcpp/impl/codegen/proto_utils.h>
#include <utility>

#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/status_macros.h"
#include "node/grpc/status.h"

namespace tholos::node {
namespace {

class StatementCall final : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>,
                            Uploads::Call {
 public:
  StatementCall(CallContext& context, StatementMethod method, grpc::CallbackServerContext* call)
      : context_(context),
        method_(method),
        call_(call),
        shard_(context.NextShard()),
        claim_(context.logins().ClaimOf(*call)) {
    // gRPC starts the read when the constructor has returned.
    StartRead(&message_);
    upload_ = context.uploads().Begin(this, claim_.peer);
  }

  void Refuse(const absl::Status& why) override {
    context_.failures().Note(why);
    Finish(ToGrpcStatus(why));
  }

  void OnReadDone(bool ok) override {
    if (!context_.uploads().End(upload_)) return;
    if (!ok) return Refuse(base::InvalidRequest("the call has no request"));
    admission_ = std::make_unique<CallContext::Admission>(context_.Admit(
        static_cast<int64_t>(message_.Length()) + CallContext::kCallBytes, key_, call_));
    if (*admission_) return base::SpawnDetached(shard_, Run());
    message_.Clear();
    Refuse(context_.Refusal());
  }

  void OnWriteDone(bool ok) override {
    shard_.Post([this, ok] {
      client_there_ = ok;
      written_.Set();
    });
  }

  void OnDone() override { delete this; }

 private:
  base::Task<void> Run() {
    const base::OwnerScope scope(context_.callers().OwnerOfLogin(key_));
    co_await base::Yield();
    const absl::Status status = co_await Serve();
    context_.failures().Note(status);
    if (!status.ok() || method_ == StatementMethod::kQuery) co_return Finish(ToGrpcStatus(status));
    StartWriteAndFinish(&message_, {}, grpc::Status::OK);
  }

  base::Task<absl::Status> Serve() {
    THOLOS_CO_ASSIGN_OR_RETURN(caller_, co_await context_.logins().Identify(claim_));
    const base::OwnerScope scope(context_.callers().OwnerOf(key_, caller_));
    if (const auto shown = context_.callers().Show(*call_, claim_.peer, caller_))
      shown->CountRequest();
    if (method_ == StatementMethod::kPrepare) co_return co_await Prepare();
    if (method_ == StatementMethod::kBatch) co_return co_await RunAsBatch();
    co_return co_await Execute();
  }

  base::Task<absl::Status> Prepare() {
    v1::PrepareRequest request;
    THOLOS_CO_RETURN_IF_ERROR(Parse(&request));
    THOLOS_CO_ASSIGN_OR_RETURN(
        const auto info,
        co_await context_.queries().Prepare(request.query(), {.keyspace = request.keyspace()}));
    v1::PrepareResponse response;
    ToPrepareResponse(info, &response);
    co_return Serialize(response);
  }

  base::Task<absl::Status> RunAsBatch() {
    v1::BatchRequest request;
    THOLOS_CO_RETURN_IF_ERROR(Parse(&request));
    THOLOS_CO_ASSIGN_OR_RETURN(
        auto result, co_await RunBatch(context_, request, deadline(), caller_, *admission_));
    co_return Serialize(std::move(result), {.format = request.row_format()});
  }

  // A Query writes a page, waits until gRPC has taken it, and only then reads the next. So a slow client holds one page.
  base::Task<absl::Status> Execute() {
    v1::ExecuteRequest request;
    THOLOS_CO_RETURN_IF_ERROR(Parse(&request));
    CallPage page{.paging_state = request.paging_state()};
    ResponseOptions options = ResponseOptionsOf(context_, request);
    options.arrays = &page.arrays;
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          auto result,
          co_await RunExecute(context_, request, page, deadline(), caller_, *admission_));
      const auto* rows = std::get_if<cql::RowsResult>(&result.result);
      page.paging_state = rows != nullptr ? rows->paging_state : "";
      co_await base::YieldIfDue();
      THOLOS_CO_RETURN_IF_ERROR(Serialize(std::move(result), options));
      if (method_ == StatementMethod::kExecute) co_return absl::OkStatus();
      THOLOS_CO_RETURN_IF_ERROR(co_await WritePage());
      if (page.paging_state.empty()) co_return absl::OkStatus();
      options.skip_columns = true;
      if (caller_.needs_anonymous_role)
        THOLOS_CO_RETURN_IF_ERROR(co_await context_.logins().CheckAnonymous());
    }
  }

  base::Task<absl::Status> WritePage() {
    written_.Reset();
    StartWrite(&message_);
    if (!co_await written_.WaitUntil(context_.DeadlineIn(context_.options().stall_timeout))) {
      call_->TryCancel();
      co_await written_.Wait();
    }
    message_.Clear();
    admission_->DropAnswer();
    co_return client_there_ ? absl::OkStatus() : absl::CancelledError("the client has gone");
  }

  base::Deadline deadline() const { return context_.FromGrpc(call_->deadline()); }

  using Coding = grpc::SerializationTraits<google::protobuf::Message>;

  absl::Status Parse(google::protobuf::Message* request) {
    return Coding::Deserialize(&message_, request).ok()
               ? absl::OkStatus()
               : base::InvalidRequest("malformed " + std::string(request->GetTypeName()));
  }

  absl::Status Serialize(const google::protobuf::Message& response) {
    bool owned = false;
    const grpc::Status status = Coding::Serialize(response, &message_, &owned);
    return status.ok() ? absl::OkStatus() : absl::InternalError(status.error_message());
  }

  absl::Status Serialize(cql::QueryResult result, const ResponseOptions& options) {
    v1::ExecuteResponse response;
    ToExecuteResponse(std::move(result), options, &response);
    return Serialize(response);
  }

  CallContext& context_;
  const StatementMethod method_;
  grpc::CallbackServerContext* const call_;
  base::Loop& shard_;
  Claim claim_;
  const uint64_t key_ = Callers::KeyOf(claim_);
  Caller caller_;
  uint64_t upload_ = 0;
  std::unique_ptr<CallContext::Admission> admission_;  // until the client has the response
  grpc::ByteBuffer message_;                           // the request, and then each response
  base::Event written_;
  bool client_there_ = true;
};

}  // namespace

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartStatement(
    CallContext& context, StatementMethod method, grpc::CallbackServerContext* call) {
  return new StatementCall(context, method, call);
}

}  // namespace tholos::node
