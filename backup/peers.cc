#include "backup/peers.h"

#include <algorithm>

#include "backup/objects.h"
#include "backup/text.h"
#include "base/disk_error.h"
#include "base/status_macros.h"
#include "rpc/verbs/backup.h"

namespace tholos::backup {
namespace {

constexpr absl::Duration kProbeTimeout = absl::Seconds(2);
constexpr int kCallsMax = 3;

Request Through(const ring::NodeId& forwarder, const Request& request) {
  if (forwarder == request.receiver) return request;
  return {static_cast<uint8_t>(Step::kForward), "", forwarder, EncodeRecord(request)};
}

Peers::Answer ReadOwnFile(base::File& file, uint64_t offset, uint64_t length) {
  auto bytes = co_await file.Read(offset, length);
  if (!bytes.ok()) co_return WithoutDiskError(bytes.status());
  co_return bytes;
}

}  // namespace

absl::Status WithoutDiskError(absl::Status status) {
  return base::IsDiskError(status) ? absl::UnavailableError(status.message()) : std::move(status);
}

bool Peers::IsUp(const ring::NodeId& node) const {
  return node == context_.self || context_.liveness.IsAlive(node);
}

absl::Status Peers::CheckUp(const ring::NodeId& node) const {
  if (IsUp(node)) return absl::OkStatus();
  return absl::UnavailableError(base::StrCat("node ", context_.AddressOf(node), " is down"));
}

std::vector<ring::NodeId> Peers::LiveMembers() const {
  std::vector<ring::NodeId> nodes;
  for (const auto& [id, member] : context_.cluster.metadata()->members)
    if (IsUp(id)) nodes.push_back(id);
  return nodes;
}

Peers::Answer Peers::Call(Request request, absl::Duration timeout) {
  if (request.receiver == context_.self) co_return co_await own_(std::move(request));
  const ring::ClusterState::Ptr state = context_.ring.Get();
  const ring::NodeInfo* node = state->Find(request.receiver);
  if (node == nullptr) co_return absl::UnavailableError("a node has left the cluster");
  co_return co_await context_.transport.Call(
      {.to = node->internode, .verb = rpc::kBackupVerb, .body = EncodeRecord(request)},
      context_.clock.Now() + timeout);
}

Peers::Answer Peers::Send(Request request) {
  const ring::NodeId node = request.receiver;
  if (node == context_.self) co_return co_await own_(std::move(request));
  for (int call = 1;; ++call) {
    THOLOS_CO_RETURN_IF_ERROR(CheckUp(node));
    const auto forwarder = forwarders_.find(node);
    auto answer =
        co_await Call(Through(forwarder == forwarders_.end() ? node : forwarder->second, request));
    if (answer.ok()) co_return answer;
    forwarders_.erase(node);
    if (call == kCallsMax || !MayPass(answer.status()) ||
        !co_await context_.runner.Sleep(absl::Milliseconds(200)))
      co_return base::Annotated("node " + context_.AddressOf(node), answer.status());
  }
}

Task<std::vector<absl::StatusOr<std::string>>> Peers::Probe(
    const std::vector<std::pair<ring::NodeId, ring::NodeId>>& routes) {
  std::vector<Answer> probes;
  probes.reserve(routes.size());
  for (const auto& [node, forwarder] : routes)
    probes.push_back(Call(Through(forwarder, {static_cast<uint8_t>(Step::kProbe), "", node, ""}),
                          kProbeTimeout));
  return base::WhenAll(std::move(probes));
}

Task<std::vector<ring::NodeId>> Peers::Reach() {
  std::vector<std::pair<ring::NodeId, ring::NodeId>> routes;
  for (const ring::NodeId& node : LiveMembers()) routes.emplace_back(node, node);
  std::vector<ring::NodeId> reached;
  std::vector<ring::NodeId> silent;
  auto answers = co_await Probe(routes);
  for (size_t i = 0; i < routes.size(); ++i)
    (answers[i].ok() ? reached : silent).push_back(routes[i].first);
  routes.clear();
  for (const ring::NodeId& node : reached) {
    forwarders_.erase(node);
    if (node == context_.self || context_.faults.Has("pause_not_forwarded")) continue;
    for (const ring::NodeId& other : silent) routes.emplace_back(other, node);
  }
  answers = co_await Probe(routes);
  for (size_t i = 0; i < routes.size(); ++i) {
    if (!answers[i].ok() || std::ranges::count(reached, routes[i].first) > 0) continue;
    forwarders_[routes[i].first] = routes[i].second;
    reached.push_back(routes[i].first);
  }
  std::ranges::sort(reached);
  co_return reached;
}

Peers::Answer Peers::Run(ring::NodeId node, Step step, std::string body, Job& job) {
  const Request request{static_cast<uint8_t>(step), context_.NewName(), node, std::move(body)};
  uint64_t reported = 0;
  while (!job.stop) {
    const auto answer = co_await Send(request);
    if (!answer.ok()) co_return absl::UnavailableError(answer.status().message());
    THOLOS_CO_ASSIGN_OR_RETURN(Reply reply, DecodeRecord<Reply>(*answer, "a node's reply"));
    if (reply.progress_bytes > reported)
      job.done_bytes += reply.progress_bytes - std::exchange(reported, reply.progress_bytes);
    if (!reply.done) continue;
    if (reply.code == 0) co_return std::move(reply.body);
    co_return base::Annotated("node " + context_.AddressOf(node),
                              {static_cast<absl::StatusCode>(reply.code), reply.body});
  }
  co_return absl::CancelledError("the job was stopped");
}

Task<std::vector<absl::StatusOr<std::string>>> Peers::RunOnAll(std::vector<ring::NodeId> nodes,
                                                               Step step, std::string body,
                                                               Job& job) {
  std::vector<Answer> runs;
  runs.reserve(nodes.size());
  for (const ring::NodeId& node : nodes) runs.push_back(Run(node, step, body, job));
  return base::WhenAll(std::move(runs));
}

Task<void> Peers::Tell(std::vector<ring::NodeId> nodes, Step step, std::string body) {
  if (context_.runner.stopping()) co_return;
  // What a node does not clean up now expires there.
  (co_await Demand(std::move(nodes), step, std::move(body))).IgnoreError();
}

Task<absl::Status> Peers::Demand(std::vector<ring::NodeId> nodes, Step step, std::string body) {
  Job cleanup;
  base::Timer limit;
  limit.Start(context_.clock.Now() + kCallTimeout, [&cleanup] { cleanup.stop = true; });
  const auto answers = co_await RunOnAll(std::move(nodes), step, std::move(body), cleanup);
  absl::Status status;
  for (const auto& answer : answers) status.Update(answer.status());
  co_return status;
}

Peers::Answer Peers::ReadFrom(ring::NodeId node, ReadStep read) {
  std::string bytes;
  const uint64_t end = read.offset + read.length;
  for (; read.offset < end; read.offset += ReadStep::kBytesMax) {
    read.length = std::min(end - read.offset, ReadStep::kBytesMax);
    auto part = co_await Send({static_cast<uint8_t>(Step::kRead), "", node, EncodeRecord(read)});
    if (!part.ok())
      co_return base::Annotated(base::StrCat(context_.AddressOf(node), ":", read.key),
                                part.status());
    bytes.empty() ? bytes = *std::move(part) : bytes += *part;
  }
  co_return bytes;
}

Task<absl::StatusOr<std::unique_ptr<base::File>>> Peers::Open(SourceFile file) {
  const std::string name = base::StrCat(context_.AddressOf(file.node), ":", file.key);
  if (file.node != context_.self) {
    co_return MakeReadOnlyFile(name, file.bytes, [this, file](uint64_t offset, uint64_t length) {
      return base::RunOn(context_.executor.shard(0),
                         ReadFrom(file.node, {file.key, offset, length}));
    });
  }
  auto opened = co_await OpenLocal(context_, file.key);
  if (!opened.ok()) co_return base::Annotated(name, opened.status());
  const std::shared_ptr<base::File> own = *std::move(opened);
  co_return MakeReadOnlyFile(name, file.bytes, [own](uint64_t offset, uint64_t length) {
    return ReadOwnFile(*own, offset, length);
  });
}

}  // namespace tholos::backup
