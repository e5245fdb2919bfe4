#include "node/grpc/statement_call.h"

#include <utility>

#include "base/async/run_now.h"
#include "base/async/scheduler.h"
#include "base/status_macros.h"

namespace tholos::node {
namespace {

// A stock stub has one connection to a node. When its shard is this far behind, other shards run its statements.
constexpr int64_t kSpreadLagNanos = 5'000'000;

class UnaryCall final : public ClientCall {
 public:
  UnaryCall(const CallStart& start, RequestKind kind) : ClientCall(start), kind_(kind) {
    traits_.awaits_request = true;
  }

 private:
  bool OnMessage(std::string_view message) override {
    traits_.awaits_request = false;
    admission_.emplace(Admit(static_cast<int64_t>(message.size()) + CallContext::kCallBytes));
    if (!*admission_) {
      Fail(context_.Refusal());
      return false;
    }
    // Calls of another role than the connection's last are not run in its time.
    const base::MonotonicTime now = context_.Now();
    const Login* const login = CurrentLogin(now);
    ShortPath path = login != nullptr && login->owner.work_class == base::CurrentOwner().work_class
                         ? TryShortPath(context_, {kind_, message, deadline(now)},
                                        login->caller.who, claim().host)
                         : NoShortPath{.may_retry = true};
    if (const auto* const read = std::get_if<ShortRead>(&path)) {
      std::string response;
      response.reserve(ResponseWriter::Estimate(*read->rows) + 128);
      context_.responses().Append(*read->rows, *read->options, &response);
      Respond(std::move(response));
    } else if (auto* const write = std::get_if<ShortWrite>(&path)) {
      AwaitWrite(shared_from_this(), std::move(*write));
    } else {
      const base::OwnerScope scope(base::CurrentOwner());
      RunStatement(shared_from_this(), KeepMessage(message), std::get<NoShortPath>(path));
    }
    return false;
  }

  void OnPeerEnded(absl::Status /*why*/) override {
    if (traits_.awaits_request) Fail(base::InvalidRequest("the call has no request"));
  }

  base::RunningNow AwaitWrite(std::shared_ptr<ClientCall> /*self*/, ShortWrite write) {
    const absl::Status status = co_await std::move(write.task);
    if (!status.ok()) co_return Fail(status);
    std::string response;
    if (!write.warnings.empty())
      context_.responses().Append({.warnings = std::move(write.warnings)}, {}, &response);
    Respond(std::move(response));
  }

  base::RunningNow RunStatement(std::shared_ptr<ClientCall> /*self*/, std::string request,
                                NoShortPath tried) {
    const auto login = CurrentLogin(context_.Now()) != nullptr ? last_login() : co_await LogIn();
    if (!login.ok()) co_return Fail(login.status());
    if (base::ExchangeOwner((*login)->owner).work_class != (*login)->owner.work_class)
      co_await base::Yield();
    if (connection() != nullptr && home_.scheduler()->LagNanos() > kSpreadLagNanos)
      co_await base::SwitchTo(context_.shard(connection()->NextShard()));
    auto statement =
        std::make_optional<Statement>(context_, kind_, std::move(request), *admission_, tried);
    const absl::Status status = co_await statement->Run((*login)->caller, deadline(context_.Now()));
    std::string response;
    if (status.ok()) {
      if (statement->EstimateResponse() > cql::ResultReceiver::kUnreservedBytesMax)
        co_await base::YieldIfDue();
      response.reserve(statement->EstimateResponse() + 128);
      statement->AppendResponse(&response);
    }
    statement.reset();  // It holds memory of this shard.
    co_await base::SwitchTo(home_);
    status.ok() ? Respond(std::move(response)) : Fail(status);
  }

  // The admission holds the response until the stream has closed.
  void Respond(std::string response) {
    CountRequests(1);
    admission_->ResizeAnswer(response.size());
    SendMetadata();
    Send(rpc::MakeGrpcMessage(std::move(response)));
    Finish({});
  }

  void Fail(const absl::Status& why) {
    CountRequests(1);
    context_.failures().Note(why);
    End(why);
  }

  const RequestKind kind_;
  std::optional<CallContext::Admission> admission_;
};

base::Task<absl::Status> StreamPages(StreamCall& call) {
  CallContext& context = call.context();
  THOLOS_CO_ASSIGN_OR_RETURN(std::string request, co_await call.ReadOnly());
  CallContext::Admission admission =
      call.Admit(static_cast<int64_t>(request.size()) + CallContext::kCallBytes);
  if (!admission) co_return context.Refusal();
  THOLOS_CO_ASSIGN_OR_RETURN(const auto login, co_await call.LogIn());
  call.CountRequest();
  const base::OwnerScope scope(login->owner);
  co_await base::Yield();
  Statement statement(context, RequestKind::kExecute, std::move(request), admission);
  while (true) {
    THOLOS_CO_RETURN_IF_ERROR(co_await statement.Run(login->caller, call.deadline(context.Now())));
    co_await base::YieldIfDue();
    std::string page;
    page.reserve(statement.EstimateResponse() + 128);
    statement.AppendResponse(&page);
    THOLOS_CO_RETURN_IF_ERROR(co_await call.Write(std::move(page)));
    admission.DropAnswer();
    if (!statement.has_next_page()) co_return absl::OkStatus();
    if (login->caller.needs_anonymous_role)
      THOLOS_CO_RETURN_IF_ERROR(co_await context.logins().CheckAnonymous());
  }
}

}  // namespace

std::shared_ptr<ClientCall> StartUnaryCall(RequestKind kind, const CallStart& start) {
  return std::make_shared<UnaryCall>(start, kind);
}

base::Task<absl::Status> ServeQuery(StreamCall& call) {
  const absl::Status status = co_await StreamPages(call);
  call.context().failures().Note(status);
  co_return status;
}

}  // namespace tholos::node
