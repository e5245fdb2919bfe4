#include "watch/publisher.h"

#include <algorithm>

#include "base/errors.h"
#include "base/status_macros.h"
#include "watch/backlog.h"

namespace tholos::watch {
namespace {

constexpr size_t kPollPageBytes = 64 << 10;
constexpr size_t kSubscriptionsMax = 1'000'000;  // about 150 bytes each
constexpr size_t kRingEndsMax = 256;
constexpr absl::Duration kChannelLease = absl::Seconds(15);

absl::Status UnknownChannel() { return absl::NotFoundError("the replica has restarted"); }

bool AwaitsSwitch(const ring::ClusterState& state, const std::string& keyspace) {
  const auto ranges = state.Ranges(keyspace);
  const auto changes = [](const ring::RangeReplicas& range) {
    return !range.pending.empty() || !range.leaving.empty();
  };
  return !ranges.ok() || (!state.transition().switched && std::ranges::any_of(*ranges, changes));
}

}  // namespace

uint64_t Publisher::Feed::EndOfRing(uint64_t epoch) const {
  const auto later = ring_ends.upper_bound(epoch);
  return later == ring_ends.begin() ? 0 : std::prev(later)->second;
}

Publisher::FeedPtr Publisher::FeedOf(const data::TableId& table) {
  const auto log = logs_.Find(table);
  if (log == nullptr) return nullptr;
  FeedPtr& feed = feeds_[table];
  if (feed == nullptr || feed->log != log) feed = std::make_shared<Feed>(Feed{.log = log});
  return feed;
}

std::optional<uint64_t> Publisher::StartOf(const PollRequest& request, const FeedPtr& feed) {
  if (request.from.kind == ReadFrom::Kind::kEnd) return feed->log->End().offset;
  if (request.from.kind == ReadFrom::Kind::kRingEpoch) return feed->EndOfRing(request.ring_epoch);
  const std::optional<uint64_t> offset = feed->log->Resolve(request.from.position);
  const auto found = subscriptions_.find({request.channel, request.stream});
  if (found == subscriptions_.end() || found->second.feed != feed || found->second.from != offset)
    return offset;
  return std::max(*offset, found->second.notified_at.value_or(feed->dispatched));
}

base::Task<absl::StatusOr<PollResponse>> Publisher::Poll(PollRequest request) {
  const base::Gate::Holder inside = scope_.Enter();
  const FeedPtr feed = inside ? FeedOf(request.table) : nullptr;
  if (feed == nullptr) co_return absl::NotFoundError("the replica has no change log of the table");
  PollResponse response;
  uint64_t bytes = 0;
  const auto add = [&](uint64_t offset, const storage::ChangeEntry& entry) {
    if (response.entries.size() >= kPollPageBytes || bytes > request.bytes_max) return false;
    bytes += Backlog::BytesOf(entry.body);
    base::PutVarint(&response.entries, offset);
    response.entries.append(entry.encoded);
    return true;
  };
  const std::optional<uint64_t> start = StartOf(request, feed);
  absl::StatusOr<uint64_t> next = absl::OutOfRangeError("");
  if (start.has_value()) next = co_await feed->log->Scan(*start, request.tokens, add);
  if (feed->log->closed()) co_return absl::NotFoundError("the change log was removed");
  if (!next.ok() && !absl::IsOutOfRange(next.status())) co_return next.status();
  const storage::ChangePosition end = feed->log->End();
  response.skipped = !next.ok();
  response.next = {end.run, next.value_or(end.offset)};
  response.more = response.next != end;
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  response.epoch = state->epoch();
  response.ring_start = feed->before_change;
  response.restoring = context_.repair.has_gaps() &&
                       !context_.repair.CheckComplete(request.table, {request.tokens}).ok();
  if (!response.more) THOLOS_CO_RETURN_IF_ERROR(Subscribe(request, feed, end.offset));
  co_return response;
}

absl::Status Publisher::Subscribe(const PollRequest& request, const FeedPtr& feed, uint64_t from) {
  const Key key(request.channel, request.stream);
  if (!channels_.contains(request.channel)) return UnknownChannel();
  // The stream may have the response to either copy of a request, so it has to poll again.
  if (const auto old = subscriptions_.find(key);
      old != subscriptions_.end() && old->second.serial >= request.serial) {
    Notify(key, old->second.from);
    return absl::OkStatus();
  }
  Unsubscribe(key);
  if (subscriptions_.size() >= kSubscriptionsMax)
    return base::Overloaded("the replica has too many watchers");
  subscriptions_[key] = {feed, request.tokens, request.serial, from};
  if (request.tokens.first == request.tokens.last) {
    feed->partitions.emplace(request.tokens.first, key);
  } else {
    feed->ranges[key] = request.tokens;
  }
  if (!std::exchange(feed->dispatching, true)) {
    feed->dispatched = from;
    scope_.Spawn(Dispatch(feed));
  }
  return absl::OkStatus();
}

void Publisher::Unsubscribe(Key key) {
  const auto found = subscriptions_.find(key);
  if (found == subscriptions_.end()) return;
  found->second.feed->partitions.erase({found->second.tokens.first, key});
  found->second.feed->ranges.erase(key);
  subscriptions_.erase(found);
}

void Publisher::Notify(Key key, uint64_t offset) {
  Subscription& subscription = subscriptions_.at(key);
  if (subscription.notified_at.has_value()) return;
  subscription.notified_at = offset;
  subscription.feed->partitions.erase({subscription.tokens.first, key});
  subscription.feed->ranges.erase(key);
  Channel& channel = *channels_.at(key.first);
  channel.notified.push_back(key.second);
  channel.changed.Pulse();
}

void Publisher::NotifyAll(Feed& feed, sstable::TokenInterval tokens, uint64_t offset) {
  std::vector<Key> keys;
  for (auto it = feed.partitions.lower_bound({tokens.first, {}});
       it != feed.partitions.end() && it->first <= tokens.last; ++it)
    keys.push_back(it->second);
  for (const auto& [key, range] : feed.ranges) {
    if (range.Overlaps(tokens)) keys.push_back(key);
  }
  for (const Key& key : keys) Notify(key, offset);
}

base::Task<void> Publisher::Dispatch(FeedPtr feed) {
  const base::OwnerScope of_node({});  // It serves all classes.
  const auto dispatch = [&](uint64_t offset, const storage::ChangeEntry& entry) {
    if (entry.type == storage::ChangeType::kWrite) {
      NotifyAll(*feed, {entry.token, entry.token}, offset);
      return true;
    }
    const auto marker = storage::DecodeChangeMarker(entry).value_or(storage::ChangeMarker());
    for (const sstable::TokenInterval& tokens : marker.tokens) NotifyAll(*feed, tokens, offset);
    return true;
  };
  while (!scope_.stopped() && !(feed->partitions.empty() && feed->ranges.empty())) {
    co_await feed->log->WaitForEntries(feed->dispatched);
    const auto next =
        co_await feed->log->Scan(feed->dispatched, sstable::TokenInterval::All(), dispatch);
    // The polls then report what is wrong.
    if (!next.ok() || feed->log->closed())
      NotifyAll(*feed, sstable::TokenInterval::All(), feed->dispatched);
    feed->dispatched = next.value_or(feed->dispatched);
    co_await base::Yield();
  }
  feed->dispatching = false;
}

base::Task<absl::StatusOr<AwaitResponse>> Publisher::Await(AwaitRequest request) {
  const base::Gate::Holder inside = scope_.Enter();
  if (!inside) co_return absl::UnavailableError("the replica is stopping");
  if (request.open) channels_.try_emplace(request.channel, std::make_shared<Channel>());
  if (!channels_.contains(request.channel)) co_return UnknownChannel();
  const std::shared_ptr<Channel> channel = channels_[request.channel];
  const uint64_t done = request.received - channel->acknowledged;
  if (done > channel->notified.size()) co_return absl::AbortedError("the request is outdated");
  channel->notified.erase(channel->notified.begin(),
                          channel->notified.begin() + static_cast<ptrdiff_t>(done));
  channel->acknowledged = request.received;
  channel->heard = context_.clock.Now();
  for (const uint64_t stream : request.closed) Unsubscribe({request.channel, stream});
  if (!request.open && channel->notified.empty())
    co_await channel->changed.WaitUntil(channel->heard + kAwaitTime);
  co_return AwaitResponse{channel->notified};
}

void Publisher::Tick() {
  std::erase_if(feeds_, [](const auto& feed) { return feed.second->log->closed(); });
  for (const auto& [table, log] : logs_.complete()) {
    const uint64_t end = log->End().offset;
    const ring::ClusterState::Ptr state = context_.cluster.Get();
    const auto schema = state->schema().FindTable(table);
    if (schema == nullptr) continue;
    const FeedPtr feed = FeedOf(table);
    if (feed->ring_ends.insert_or_assign(state->transition().epoch, end).second)
      feed->awaits_switch = AwaitsSwitch(*state, schema->keyspace);
    if (!feed->awaits_switch) feed->before_change = end;
    if (feed->ring_ends.size() > kRingEndsMax) feed->ring_ends.erase(feed->ring_ends.begin());
  }
  std::erase_if(channels_, [this](const auto& channel) {
    if (context_.clock.Now() < channel.second->heard + kChannelLease) return false;
    while (true) {
      const auto first = subscriptions_.lower_bound({channel.first, 0});
      if (first == subscriptions_.end() || first->first.first != channel.first) return true;
      Unsubscribe(first->first);
    }
  });
}

base::Task<void> Publisher::Stop() {
  for (const auto& [id, channel] : channels_) channel->changed.Set();
  for (const auto& [table, feed] : feeds_) feed->log->Interrupt();
  co_await scope_.Stop();
}

}  // namespace tholos::watch
