#include "client/client.h"

#include <strings.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/endpoint.h"
#include "base/error_cause.h"
#include "base/host.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid.h"
#include "client/impl.h"
#include "client/pages.h"
#include "client/remote_watcher.h"

namespace tholos::client {

namespace {

constexpr uint16_t kPortDefault = 9043;
// How late a deadline may be noticed.
constexpr absl::Duration kSweepInterval = absl::Milliseconds(10);

absl::StatusOr<std::string> CompleteAddress(const std::string& host) {
  auto endpoint = base::ParseHostAndPort(host, kPortDefault);
  if (endpoint.ok()) return endpoint->ToString();
  return absl::InvalidArgumentError(
      base::StrCat("contact point '", host, "': ", base::ToStd(endpoint.status().message())));
}

absl::Status CheckOptions(const Options& options) {
  if (options.contact_points.empty())
    return absl::InvalidArgumentError("there is no contact point");
  if (options.timeout <= absl::ZeroDuration() || options.connect_timeout <= absl::ZeroDuration() ||
      options.topology_interval <= absl::ZeroDuration())
    return absl::InvalidArgumentError("timeouts and intervals are positive");
  if (options.tries_max < 1 || options.calls_max < 1 || options.prepared_max < 1)
    return absl::InvalidArgumentError("tries_max, calls_max and prepared_max are at least 1");
  return absl::OkStatus();
}

bool BeginsWith(std::string_view text, std::string_view word) {
  while (!text.empty()) {
    const std::string_view end = text.starts_with("/*")                             ? "*/"
                                 : text.starts_with("--") || text.starts_with("//") ? "\n"
                                                                                    : "";
    if (end.empty() && !absl::ascii_isspace(static_cast<unsigned char>(text[0]))) break;
    const size_t at = end.empty() ? 1 : text.find(end, 2);
    if (at == std::string_view::npos) return false;
    text.remove_prefix(at + end.size());
  }

  return text.size() > word.size() && strncasecmp(text.data(), word.data(), word.size()) == 0;
}

bool IsWrite(const Statement& statement) {
  return std::ranges::any_of(std::array{"insert", "update", "delete", "begin"},
                             [&](const char* word) { return BeginsWith(statement.text, word); });
}

}  // namespace

bool WasApplied(const absl::Status& status) {
  return base::CauseOf(status) == base::ErrorCause::kApplied;
}

Client::Impl::Impl(Options options, Login login)
    : options_(std::move(options)), channels_(std::move(login)), prepared_(options_.prepared_max) {}

absl::StatusOr<std::shared_ptr<Client::Impl>> Client::Impl::Connect(Options options) {
  THOLOS_RETURN_IF_ERROR(CheckOptions(options));
  for (std::string& contact_point : options.contact_points) {
    THOLOS_ASSIGN_OR_RETURN(contact_point, CompleteAddress(contact_point));
  }
  THOLOS_ASSIGN_OR_RETURN(Login login, MakeLogin(options.user, options.password, options.tls));
  login.password_source = options.password_source;
  std::shared_ptr<Impl> impl(new Impl(std::move(options), std::move(login)));
  THOLOS_ASSIGN_OR_RETURN(impl->cluster_,
                          Cluster::Connect({.contact_points = impl->options_.contact_points,
                                            .datacenter = impl->options_.datacenter,
                                            .connect_timeout = impl->options_.connect_timeout,
                                            .topology_interval = impl->options_.topology_interval},
                                           impl->timers_, impl->channels_));
  impl->calls_.reset(new CallContext{impl->timers_, *impl->cluster_, impl->prepared_, impl->budget_,
                                     impl->options_.tries_max,
                                     impl->options_.password_source != nullptr});
  return impl;
}

absl::Status Client::Impl::Enter() {
  std::lock_guard lock(mutex_);
  if (closed_) return absl::CancelledError("the client is closed");
  if (open_ >= options_.calls_max) {
    return absl::ResourceExhaustedError(
        base::StrCat(options_.calls_max, " calls are open (Options::calls_max)"));
  }
  ++open_;
  if (!sweeping_) ScheduleSweep();
  return absl::OkStatus();
}

void Client::Impl::Leave() {
  std::lock_guard lock(mutex_);
  if (--open_ == 0) changed_.notify_all();
}

void Client::Impl::ScheduleSweep() {
  sweeping_ = true;
  timers_.At(timers_.Now() + kSweepInterval, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->cluster_->Sweep(self->timers_.Now());
    self->channels_.Bury();
    std::lock_guard lock(self->mutex_);
    self->sweeping_ = false;
    if (self->open_ > 0) self->ScheduleSweep();
  });
}

CallRequest Client::Impl::WithDefaults(const CallOptions& call) const {
  CallRequest request;
  request.keyspace = call.keyspace.value_or(options_.keyspace);
  request.consistency = call.consistency.value_or(options_.consistency);
  request.serial_consistency = call.serial_consistency;
  request.deadline = timers_.Now() + call.timeout.value_or(options_.timeout);
  request.idempotent = call.idempotent.value_or(!call.request_id.empty());
  request.request_id = call.request_id;
  request.timestamp = call.timestamp;
  request.tracing = call.tracing;
  request.persists = options_.request_ids;
  return request;
}

void Client::Impl::GiveRequestId(const CallOptions& call, CallRequest* request) {
  if (call.idempotent.has_value()) return;
  const std::lock_guard lock(mutex_);
  last_timestamp_ = std::max(last_timestamp_ + 1, cluster_->clock().WallMicros());
  request->timestamp = call.timestamp.value_or(last_timestamp_);
  if (call.request_id.empty()) {
    request->request_id = request_ids_.Next().AsBytes();
    request->request_time = last_timestamp_;
  }
  request->idempotent = true;
  request->attempt = 1;
}

void Client::Impl::Start(CallRequest request, Call::Done done) {
  if (absl::Status status = Enter(); !status.ok()) return done(std::move(status));
  count_.fetch_add(1, std::memory_order_relaxed);
  Call::Start(*calls_, std::move(request),
              [this, done = std::move(done)](absl::StatusOr<Result> result) mutable {
                done(std::move(result));
                // The last thing: Close waits for it.
                Leave();
              });
}

Future<absl::StatusOr<Result>> Client::Impl::Execute(Statement statement) {
  Promise<absl::StatusOr<Result>> promise;
  CallRequest request = WithDefaults(statement);
  request.idempotent = request.idempotent ||
                       (!statement.idempotent.has_value() && BeginsWith(statement.text, "select"));
  if (options_.request_ids && IsWrite(statement)) GiveRequestId(statement, &request);
  request.statements.push_back(std::move(statement));
  Start(std::move(request),
        [promise](absl::StatusOr<Result> result) { promise.Set(std::move(result)); });
  return promise.future();
}

Future<absl::StatusOr<Result>> Client::Impl::Execute(Batch batch) {
  if (batch.statements.empty())
    return Future<absl::StatusOr<Result>>::Ready(
        absl::InvalidArgumentError("the batch has no statement"));
  Promise<absl::StatusOr<Result>> promise;
  CallRequest request = WithDefaults(batch);
  if (options_.request_ids) GiveRequestId(batch, &request);
  request.batch = batch.kind;
  request.statements = std::move(batch.statements);
  Start(std::move(request),
        [promise](absl::StatusOr<Result> result) { promise.Set(std::move(result)); });
  return promise.future();
}

Future<absl::Status> Client::Impl::Prepare(std::string text) {
  Promise<absl::Status> promise;
  CallRequest request = WithDefaults({});
  request.prepare_only = true;
  request.statements.emplace_back(std::move(text));
  Start(std::move(request),
        [promise](absl::StatusOr<Result> result) { promise.Set(result.status()); });
  return promise.future();
}

absl::StatusOr<std::unique_ptr<Watcher>> Client::Impl::Watch(Statement statement,
                                                             WatchOptions options) {
  THOLOS_RETURN_IF_ERROR(Enter());
  std::vector<Node> nodes = cluster_->view()->topology.nodes();
  std::set<std::string> usable;
  if (const std::shared_ptr<const View> view = cluster_->view(); cluster_->is_indirect()) {
    for (const auto& connection : view->connections)
      if (connection->probed_datacenter().has_value()) usable.insert(connection->address());
  }
  Leave();
  std::erase_if(nodes,
                [this](const Node& node) { return node.datacenter != cluster_->datacenter(); });
  if (!nodes.empty())
    std::ranges::rotate(nodes, nodes.begin() + static_cast<ptrdiff_t>(count_++ % nodes.size()));
  std::ranges::stable_partition(nodes, &Node::up);
  std::vector<std::string> targets(nodes.size());
  std::ranges::transform(nodes, targets.begin(), &Node::address);
  // They lead back to the cluster when all its addresses have changed.
  for (const std::string& address : options_.contact_points)
    if (std::ranges::count(targets, address) == 0) targets.push_back(address);
  std::ranges::stable_partition(
      targets, [&usable](const std::string& address) { return usable.contains(address); });
  const bool local = options_.consistency == Consistency::kLocalQuorum ||
                     options_.consistency == Consistency::kLocalOne;
  statement.consistency =
      statement.consistency.value_or(local ? Consistency::kLocalQuorum : Consistency::kQuorum);
  statement.keyspace = statement.keyspace.value_or(options_.keyspace);
  statement.timeout = statement.timeout.value_or(options_.timeout);
  return WatchRemotely(std::move(targets), channels_.login(), std::move(statement),
                       std::move(options), nullptr, cluster_->datacenter());
}

void Client::Impl::Close() {
  {
    std::unique_lock lock(mutex_);
    closed_ = true;
    changed_.wait(lock, [this] { return open_ == 0; });
  }
  timers_.Stop();
  if (cluster_ != nullptr) cluster_->Close();
  channels_.Close();
}

Stats Client::Impl::stats() const {
  Stats stats;
  stats.calls = count_.load();
  stats.tries = calls_->tries.load();
  stats.prepared = calls_->prepares.load();
  stats.to_replica = calls_->to_replica.load();
  const auto view = cluster_->view();
  stats.nodes = view->topology.nodes().size();
  for (const Node& node : view->topology.nodes()) stats.nodes_up += node.up ? 1 : 0;
  std::lock_guard lock(mutex_);
  stats.open = open_;
  return stats;
}

Client::Client(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Client::~Client() { Close(); }

absl::StatusOr<std::unique_ptr<Client>> Client::Connect(Options options) {
  THOLOS_ASSIGN_OR_RETURN(std::shared_ptr<Impl> impl, Impl::Connect(std::move(options)));
  return std::unique_ptr<Client>(new Client(std::move(impl)));
}

Future<absl::StatusOr<Result>> Client::Execute(Statement statement) {
  if (AsksForOnePage(statement) || IsWrite(statement)) return impl_->Execute(std::move(statement));
  return FetchAllPages(std::move(statement),
                       [impl = impl_](Statement page) { return impl->Execute(std::move(page)); });
}
Future<absl::StatusOr<Result>> Client::Execute(Batch batch) {
  return impl_->Execute(std::move(batch));
}
Rows Client::Query(Statement statement) { return Rows(impl_, std::move(statement)); }
Future<absl::Status> Client::Prepare(std::string text) { return impl_->Prepare(std::move(text)); }
absl::StatusOr<std::unique_ptr<Watcher>> Client::Watch(Statement statement, WatchOptions options) {
  return impl_->Watch(std::move(statement), std::move(options));
}
void Client::Close() { impl_->Close(); }
Stats Client::stats() const { return impl_->stats(); }

}  // namespace tholos::client
