#include "node/http/console.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/async/scope.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "console/files.h"
#include "node/door_options.h"
#include "node/http/pages.h"
#include "node/http/query_json.h"
#include "node/monitor/failure_log.h"

namespace tholos::node::http {
namespace {

constexpr int kConsoleRequestsMax = 128;  // including those whose role is not known yet
constexpr absl::Duration kConsoleQueryTimeout = absl::Seconds(10);

Page WithSecurityHeaders(Page page) {
  page.headers +=
      "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src "
      "'self'; "
      "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
      "X-Content-Type-Options: nosniff\r\n"
      "Cross-Origin-Resource-Policy: same-origin\r\n"
      "Referrer-Policy: same-origin\r\n";
  return page;
}

Page ConsoleFile(std::string_view path) {
  constexpr std::string_view kRoot = "/console/";
  if (!path.starts_with(kRoot)) return {.status = 307, .headers = "Location: /console/\r\n"};
  const std::string_view name = path == kRoot ? "index.html" : path.substr(kRoot.size());
  const std::optional<std::string_view> contents = console::FindFile(name);
  for (const auto& [suffix, type] : {std::pair(".html", "text/html; charset=utf-8"),
                                     {".css", "text/css; charset=utf-8"},
                                     {".js", "text/javascript; charset=utf-8"},
                                     {".md", "text/plain; charset=utf-8"},
                                     {".svg", "image/svg+xml"}}) {
    if (contents && name.ends_with(suffix)) return {200, std::string(*contents), type};
  }
  return {404, "The console has no such file.\n"};
}

// The number of statements bounds the memory of their pages.
class BrowserReceiver final : public cql::ResultReceiver {
 public:
  explicit BrowserReceiver(const Peer& peer) : peer_(peer) {}
  absl::Status Reserve(size_t /*bytes*/) override { return absl::OkStatus(); }
  bool IsGone() const override { return *peer_.has_left; }

 private:
  const Peer& peer_;
};

Page TooManyStatements() {
  return ErrorPage(503, base::Overloaded("the console is running too many statements"));
}

int HttpStatusOf(const absl::Status& error) {
  if (absl::IsPermissionDenied(error)) return 403;
  return absl::IsInvalidArgument(error) || absl::IsAlreadyExists(error) ? 400 : 503;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Console>> Console::Open(const Config& config,
                                                       base::Loop& first_shard) {
  std::unique_ptr<Console> console(new Console(first_shard));
  console->access_.hosts = absl::StrSplit(absl::AsciiStrToLower(config.console_hosts),
                                          absl::ByAnyChar(", "), absl::SkipEmpty());
  if (const ClientServer::Options grpc = GrpcOptions(config); !grpc.tls.certificate.empty()) {
    THOLOS_ASSIGN_OR_RETURN(console->tls_, rpc::TlsContext::Load(grpc.tls, grpc.certificates));
    console->access_.requires_tls = true;
  }
  return console;
}

ConsoleRoute Console::route() { return {std::bind_front(&Console::Handle, this), tls_.get()}; }

void Console::Attach(const ClusterMember& node, cql::QueryProcessor& queries,
                     cql::auth::Roles& roles, Logins& logins, const ProcessMetrics& metrics,
                     monitor::FailureLog& failures) {
  const absl::MutexLock lock(&mutex_);
  backend_ = {&node, &queries, &roles, &logins, &metrics, &failures};
}

void Console::Detach() {
  const absl::MutexLock lock(&mutex_);
  backend_ = {};
  mutex_.Await(absl::Condition(this, &Console::IsIdle));
}

void Console::Handle(Request request, Peer peer, const ConsoleRoute::Reply& reply) {
  std::optional<Page> page = access_.Refusal(request, peer);
  if (!page && !request.post && request.path != "/console/metrics")
    page = ConsoleFile(request.path);
  const absl::MutexLock lock(&mutex_);
  if (!page && backend_.node == nullptr)
    page = ErrorPage(503, base::Overloaded("the node is starting or stopping"));
  if (!page && running_ == kConsoleRequestsMax) page = TooManyStatements();
  if (page) {
    reply(WithSecurityHeaders(*std::move(page)));
    return;
  }
  ++running_;
  base::SpawnDetached(shard_,
                      ReplyWith(Execute(backend_, std::move(request), std::move(peer)), reply));
}

base::Task<void> Console::ReplyWith(base::Task<Page> page, ConsoleRoute::Reply reply) {
  reply(WithSecurityHeaders(co_await std::move(page)));
  const absl::MutexLock lock(&mutex_);
  --running_;
}

base::Task<Page> Console::Execute(Backend backend, Request request, Peer peer) {
  if (backend.node->life() != ClusterMember::Life::kServing)
    co_return ErrorPage(503, base::Overloaded("the node is drained"));
  const auto caller =
      co_await backend.logins->Identify({.host = peer.host,
                                         .authorization = request.Header("authorization"),
                                         .certificate = peer.certificate});
  if (!caller.ok()) {
    const bool needs_login =
        absl::IsUnauthenticated(caller.status()) || absl::IsPermissionDenied(caller.status());
    co_return ErrorPage(needs_login ? 401 : 503, caller.status());
  }
  if (!request.post) {
    const absl::Status allowed =
        backend.roles->Check(caller->who, cql::auth::OfDuty(cql::auth::Duty::kMonitor));
    co_return allowed.ok() ? Page{.text = backend.metrics->RenderText(), .type = kMetricsType}
                           : ErrorPage(HttpStatusOf(allowed), allowed);
  }
  absl::StatusOr<ConsoleQuery> query = ParseConsoleQuery(request.body);
  if (!query.ok()) co_return ErrorPage(400, query.status());
  const base::OwnerScope scope(backend.queries->OwnerOf(caller->who));
  const auto slot = statements_.TryAcquire(1);
  if (!slot) co_return TooManyStatements();
  BrowserReceiver receiver(peer);
  query->options.receiver = &receiver;
  query->options.who = caller->who;
  query->options.client = caller->host;
  query->options.deadline = shard_.clock().Now() + kConsoleQueryTimeout;
  const auto result =
      co_await backend.queries->Execute(std::move(query->text), std::move(query->options));
  backend.failures->Note(result.status());
  co_return result.ok() ? ResultPage(*result, query->as_text, caller->who.role)
                        : ErrorPage(HttpStatusOf(result.status()), result.status());
}

}  // namespace tholos::node::http
