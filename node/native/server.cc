#include "node/native/server.h"

#include <unistd.h>

#include <utility>

#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/real/block_on.h"
#include "base/strings.h"
#include "node/listen.h"
#include "node/native/shard_server.h"
#include "rpc/tls/reload.h"

namespace tholos::node::native {
namespace {

constexpr absl::Duration kDrain = absl::Seconds(5);
// A driver gets this time to read the last answers, before events make it close its connections.
constexpr absl::Duration kLastAnswersTime = absl::Milliseconds(100);

absl::Status CannotListen(const base::Endpoint& endpoint, std::string_view why) {
  return absl::FailedPreconditionError(base::ToAbsl(
      base::StrCat("cannot listen for native clients on ", endpoint.ToString(), ": ", why)));
}

}  // namespace

struct Server::Impl {
  Impl(ServerOptions o, ServerDeps d) : options(std::move(o)), deps(d) {}

  absl::Status Listen();
  void Start();
  void Stop();
  base::Task<void> StartJobs();
  base::Task<void> StopJobs() { co_await jobs.Stop(); }

  const ServerOptions options;
  const ServerDeps deps;
  std::unique_ptr<rpc::TlsContext> tls;
  NodeShared shared{.refusals = {deps.clock, deps.log}};
  std::vector<int> listeners;
  std::vector<int> shard_aware;  // as many, or none
  std::vector<std::unique_ptr<ShardServer>> shards;
  base::JobRunner jobs{deps.metrics, deps.log};  // on shard 0
};

// One for each shard, or none and an error.
absl::StatusOr<std::vector<int>> OpenListeners(const base::Endpoint& endpoint, int count) {
  // Alone first: two servers on one port would each get some of the connections.
  const auto probe = Listen(endpoint, /*shared=*/false);
  if (!probe.ok()) return CannotListen(endpoint, base::ToStd(probe.status().message()));
  close(*probe);
  std::vector<int> listeners;
  for (int i = 0; i < count; ++i) {
    const auto fd = Listen(endpoint, /*shared=*/true);
    if (!fd.ok()) {
      for (const int open : listeners) close(open);
      return CannotListen(endpoint, base::ToStd(fd.status().message()));
    }
    listeners.push_back(*fd);
  }
  return listeners;
}

absl::Status Server::Impl::Listen() {
  auto opened = OpenListeners(options.listen, deps.executor.shard_count());
  if (!opened.ok()) return opened.status();
  listeners = *std::move(opened);
  if (options.shard_aware_port == 0) return absl::OkStatus();
  opened =
      OpenListeners({options.listen.host, options.shard_aware_port}, deps.executor.shard_count());
  if (!opened.ok()) {
    for (const int open : listeners) close(open);
    return opened.status();
  }
  shard_aware = *std::move(opened);
  return absl::OkStatus();
}

namespace {

base::Task<void> StartShard(ShardServer* shard, int listener, int shard_aware) {
  shard->Start(listener, shard_aware);
  co_return;
}

base::Task<void> BeginStop(ShardServer* shard) {
  shard->StopListening();
  shard->DrainConnections();
  co_return;
}

base::Task<void> BeginQuiesce(ShardServer* shard) {
  shard->StopListening();
  shard->RefuseStatements();
  co_return;
}

base::Task<void> AwaitLastAnswers() { co_await base::SleepFor(kLastAnswersTime); }

base::Task<void> DeleteShard(std::unique_ptr<ShardServer> shard, base::Deadline deadline) {
  co_await shard->Stop(deadline);
}

}  // namespace

void Server::Impl::Start() {
  if (tls != nullptr) base::BlockOn(deps.executor.shard(0), StartJobs());
  for (int i = 0; i < deps.executor.shard_count(); ++i) {
    shards.push_back(std::make_unique<ShardServer>(options, deps, tls.get(), shared, i));
    shared.shards.push_back(shards.back().get());
  }
  for (size_t i = 0; i < shards.size(); ++i) {
    base::BlockOn(
        deps.executor.shard(static_cast<int>(i)),
        StartShard(shards[i].get(), listeners[i], shard_aware.empty() ? -1 : shard_aware[i]));
  }
}

base::Task<void> Server::Impl::StartJobs() {
  jobs.Start({.name = "native.certificates", .period = rpc::kCertificateCheck},
             rpc::ReloadCertificates, tls.get(), &deps.executor, &deps.log, "for drivers");
  co_return;
}

void Server::Impl::Stop() {
  base::BlockOn(deps.executor.shard(0), StopJobs());
  for (size_t i = 0; i < shards.size(); ++i) {
    base::BlockOn(deps.executor.shard(static_cast<int>(i)), BeginStop(shards[i].get()));
  }
  const base::Deadline deadline = deps.clock.Now() + kDrain;
  for (size_t i = 0; i < shards.size(); ++i) {
    base::BlockOn(deps.executor.shard(static_cast<int>(i)),
                  DeleteShard(std::move(shards[i]), deadline));
  }
}

absl::StatusOr<std::unique_ptr<Server>> Server::Start(ServerOptions options, ServerDeps deps) {
  auto impl = std::make_unique<Impl>(std::move(options), deps);
  if (impl->options.tls.mode != rpc::TlsMode::kOff) {
    auto tls = rpc::TlsContext::Load(impl->options.tls.files, impl->options.tls.clients);
    if (!tls.ok()) return tls.status();
    impl->tls = *std::move(tls);
  }
  if (const absl::Status status = impl->Listen(); !status.ok()) return status;
  impl->Start();
  return std::unique_ptr<Server>(new Server(std::move(impl)));
}

Server::Server(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Server::~Server() { impl_->Stop(); }

void Server::Quiesce() {
  base::Executor& executor = impl_->deps.executor;
  for (const auto& shard : impl_->shards)
    base::BlockOn(executor.shard(shard->shard()), BeginQuiesce(shard.get()));
  const base::Deadline deadline =
      impl_->deps.clock.Now() + impl_->options.request_timeout + absl::Seconds(1);
  for (const auto& shard : impl_->shards)
    base::BlockOn(executor.shard(shard->shard()), shard->AwaitAnswers(deadline));
  if (impl_->shared.connections > 0) base::BlockOn(executor.shard(0), AwaitLastAnswers());
}

void Server::SendEvents(std::vector<cql::protocol::Event> events) {
  const auto shared = std::make_shared<const std::vector<cql::protocol::Event>>(std::move(events));
  for (size_t i = 0; i < impl_->shards.size(); ++i) {
    ShardServer* shard = impl_->shards[i].get();
    impl_->deps.executor.shard(static_cast<int>(i)).Post([shard, shared] {
      shard->SendEvents(shared);
    });
  }
}

}  // namespace tholos::node::native
