#include "watch/hub.h"

#include <algorithm>

#include "base/costly_check.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/roles.h"
#include "rpc/verbs/watch.h"
#include "watch/backlog.h"
#include "watch/publisher.h"

namespace tholos::watch {
namespace {

// A stream has a share for each replica, and two for its remembered ids.
constexpr size_t kSharesOfStream = 8;
// A consumer is slow if it takes less than this in each period.
constexpr size_t kBytesPerPeriodMin = 2 << 20;
constexpr absl::Duration kPollTimeout = absl::Seconds(2);
constexpr absl::Duration kReconnectPause = absl::Milliseconds(250);
constexpr absl::Duration kSupervisePeriod = absl::Milliseconds(500);

absl::Status NodeStops() { return absl::UnavailableError("the node is stopping"); }

// The follower reports a malformed page.
size_t BacklogBytesOf(const PollResponse& page) {
  size_t bytes = 0;
  for (base::Reader in(page.entries); in.ok() && !in.AtEnd();) {
    in.Varint();
    bytes += Backlog::BytesOf(storage::TakeChange(&in).body);
  }
  return bytes;
}

}  // namespace

Hub::Hub(const Context& context, Publisher& publisher)
    : context_(context),
      publisher_(publisher),
      random_(context.random.Stream("watch")),
      open_(
          context.metrics.AddGauge("tholos_watch_streams", "Open watches that this node serves.")),
      delivered_(context.metrics.AddCounter("tholos_watch_changes_total",
                                            "Changes and snapshot rows sent to watchers.")) {}

absl::Status Hub::Add(Mailbox* mailbox, Access access) {
  if (jobs_.stopping()) return NodeStops();
  if (std::ssize(streams_) >= context_.streams_max)
    return absl::UnavailableError(
        base::StrCat("a shard serves at most ", context_.streams_max, " watches",
                     context_.streams_max < kStreamsMax ? " with this node's `memory`" : ""));
  auto& shared = accesses_[base::StrCat(access.needs_role, access.who.is_node, access.keyspace, "/",
                                        access.table, "/", access.who.login_granted.value_or(0),
                                        "/", access.who.role)];
  mailbox->access = shared.lock();
  if (mailbox->access == nullptr)
    shared = mailbox->access = std::make_shared<Access>(std::move(access));
  mailbox->id = ++last_number_;
  streams_[mailbox->id] = mailbox;
  open_.Add(1);
  if (!std::exchange(supervising_, true))
    jobs_.Start({.name = "watch.supervision", .period = kSupervisePeriod}, &Hub::Supervise, this,
                uint64_t{0});
  return absl::OkStatus();
}

void Hub::Remove(Mailbox* mailbox) {
  if (streams_.erase(mailbox->id) == 0) return;
  open_.Add(-1);
  Hold(mailbox, 0);
  backlog_bytes_ -= mailbox->backlog_bytes;
  THOLOS_COSTLY_CHECK(!streams_.empty() || held_bytes_ == 0) << held_bytes_ << " bytes of no watch";
  for (const auto& [node, channel] : channels_) {
    if (channel->streams.erase(mailbox->id) > 0) channel->closed.push_back(mailbox->id);
  }
}

void Hub::Hold(Mailbox* mailbox, size_t bytes) {
  held_bytes_ += bytes - std::exchange(mailbox->held_bytes, bytes);
  mailbox->held_since = context_.clock.Now();
}

void Hub::CountBacklog(Mailbox* mailbox, size_t bytes) {
  for (const Mailbox::Reply& reply : mailbox->replies) bytes += reply.bytes;
  backlog_bytes_ += bytes - std::exchange(mailbox->backlog_bytes, bytes);
}

size_t Hub::backlog_share() const {
  const size_t budget = held_bytes_max() / 2;
  const size_t free = budget - std::min(budget, backlog_bytes_);
  return std::min(Backlog::kBytesMax,
                  std::max(free, budget / std::max<size_t>(streams_.size(), 1)) / kSharesOfStream);
}

bool Hub::is_full() const { return held_bytes_ > held_bytes_max(); }

bool Hub::IsConnected(const ring::NodeId& node) const {
  const auto found = channels_.find(node);
  return found == channels_.end() || found->second->status.ok();
}

uint64_t Hub::Poll(const ring::NodeId& node, PollRequest request) {
  ChannelPtr& channel = channels_[node];
  if (channel == nullptr) {
    channel = std::make_shared<Channel>();
    channel->node = node;
    jobs_.scope().Spawn(RunChannel(channel));
  }
  channel->streams.insert(request.stream);
  request.serial = ++last_number_;
  jobs_.scope().Spawn(RunPoll(channel, request));
  return request.serial;
}

base::Task<void> Hub::RunPoll(ChannelPtr channel, PollRequest request) {
  co_await channel->tried.Wait();
  const auto turn = co_await channel->polls.Acquire(1);
  if (jobs_.stopping() || !streams_.contains(request.stream)) co_return;
  request.channel = channel->id;
  Mailbox::Reply reply{channel->node, request.serial, PollResponse()};
  if (channel->status.ok()) {
    request.bytes_max = backlog_share() / 2;
    backlog_bytes_ += request.bytes_max;
    reply.response = co_await SendPoll(channel->node, request);
    backlog_bytes_ -= request.bytes_max;
  } else {
    reply.response = channel->status;
  }
  const auto found = streams_.find(request.stream);
  if (found == streams_.end()) {
    channel->closed.push_back(request.stream);
    co_return;
  }
  if (reply.response.ok()) reply.bytes = BacklogBytesOf(*reply.response);
  found->second->backlog_bytes += reply.bytes;
  backlog_bytes_ += reply.bytes;
  found->second->replies.push_back(std::move(reply));
  found->second->changed.Set();
}

// The request names its receiver, because a replacement may have taken over the address.
base::Task<absl::StatusOr<std::string>> Hub::Call(ring::NodeId node, rpc::Verb verb,
                                                  std::string body, absl::Duration timeout) {
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const ring::NodeInfo* peer = state->Find(node);
  if (peer == nullptr)
    return base::Task<absl::StatusOr<std::string>>::Ready(
        absl::UnavailableError("the replica has left"));
  body.insert(0, node.AsBytes());
  return context_.transport.Call(
      {.to = peer->internode, .verb = verb, .body = std::move(body), .epoch = state->epoch()},
      context_.clock.Now() + timeout);
}

// The entries may stem from a ring that this node does not know yet.
base::Task<absl::StatusOr<PollResponse>> Hub::SendPoll(ring::NodeId node, PollRequest request) {
  if (node == context_.self)
    co_return co_await base::RunOn(context_.executor.shard(0), publisher_.Poll(request));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string bytes,
      co_await Call(node, rpc::kPollChangesVerb, request.Encode(), kPollTimeout));
  THOLOS_CO_ASSIGN_OR_RETURN(PollResponse response, PollResponse::Decode(bytes));
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  if (const ring::NodeInfo* peer = state->Find(node);
      peer != nullptr && response.epoch > state->epoch())
    THOLOS_CO_RETURN_IF_ERROR(co_await context_.catch_up(response.epoch, peer->internode,
                                                         context_.clock.Now() + kPollTimeout));
  if (response.epoch > context_.cluster.Get()->epoch())
    co_return absl::UnavailableError("this node is behind the replica");
  co_return response;
}

base::Task<absl::StatusOr<AwaitResponse>> Hub::SendAwait(ring::NodeId node, AwaitRequest request) {
  if (node == context_.self)
    co_return co_await base::RunOn(context_.executor.shard(0),
                                   publisher_.Await(std::move(request)));
  const absl::Duration timeout = request.open ? kPollTimeout : kAwaitTime + kPollTimeout;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes, co_await Call(node, rpc::kAwaitChangesVerb,
                                                                    request.Encode(), timeout));
  co_return AwaitResponse::Decode(bytes);
}

base::Task<void> Hub::RunChannel(ChannelPtr channel) {
  const base::OwnerScope of_node({});  // It serves all classes.
  AwaitRequest request{.open = true};
  do {
    if (request.open) request = {.channel = channel->id = random_.Next(), .open = true};
    request.closed = std::exchange(channel->closed, {});
    const auto response = co_await SendAwait(channel->node, request);
    if (std::exchange(channel->status, response.status()).ok() != response.ok()) {
      for (const uint64_t stream : channel->streams) Notify(*channel, stream);
    }
    channel->tried.Set();
    request.open = !response.ok();
    if (response.ok()) {
      request.received += response->notified.size();
      for (const uint64_t stream : response->notified) Notify(*channel, stream);
    } else {
      co_await jobs_.Sleep(kReconnectPause);
    }
  } while (!jobs_.stopping() && !channel->streams.empty() &&
           context_.cluster.Get()->Find(channel->node) != nullptr);
  channels_.erase(channel->node);
}

void Hub::Notify(Channel& channel, uint64_t stream) {
  const auto found = streams_.find(stream);
  if (found == streams_.end()) return channel.closed.push_back(stream);
  Mailbox& mailbox = *found->second;
  if (std::ranges::count(mailbox.notified, channel.node) == 0)
    mailbox.notified.push_back(channel.node);
  mailbox.changed.Set();
}

void Hub::Supervise(uint64_t& epoch, base::Job& job) {
  if (const uint64_t now = context_.cluster.Get()->epoch(); std::exchange(epoch, now) != now) {
    for (const auto& [id, mailbox] : streams_) mailbox->changed.Set();
  }
  if (is_full()) EndSlowest();
  std::erase_if(accesses_, [](const auto& each) { return each.second.expired(); });
  for (const auto& [key, weak] : accesses_) {
    if (auto access = weak.lock()) CheckAccess(access);
  }
  supervising_ = !streams_.empty();
  if (!supervising_) job.Finish();
}

void Hub::CheckAccess(const std::shared_ptr<Access>& access) {
  cql::auth::Needs needs = cql::auth::ToRead(access->keyspace, access->table);
  needs.existing_role = access->needs_role;
  const absl::Status allowed = context_.queries.roles().Check(access->who, needs);
  if (!absl::IsPermissionDenied(allowed)) return;
  for (const auto& [id, mailbox] : streams_) {
    if (mailbox->access == access) mailbox->End(allowed);
  }
}

void Hub::EndSlowest() {
  std::vector<Mailbox*> holding;
  for (const auto& [id, mailbox] : streams_) {
    const absl::Duration patience =
        kSupervisePeriod * (1 + mailbox->held_bytes / kBytesPerPeriodMin);
    if (mailbox->held_bytes > 0 && mailbox->held_since + patience < context_.clock.Now())
      holding.push_back(mailbox);
  }
  std::ranges::stable_sort(holding, {}, &Mailbox::held_since);
  size_t left = held_bytes_;
  for (size_t i = 0; i < holding.size() && left > held_bytes_max() / 2; ++i) {
    left -= holding[i]->held_bytes;
    holding[i]->End(absl::UnavailableError(
        "the consumer was slow, and the node needed its memory: resume from the last cursor"));
  }
}

void Hub::BeginStop() {
  jobs_.BeginStop();
  for (const auto& [id, mailbox] : streams_) mailbox->End(NodeStops());
}

base::Task<void> Hub::Stop() {
  BeginStop();
  co_await jobs_.Stop();
}

}  // namespace tholos::watch
