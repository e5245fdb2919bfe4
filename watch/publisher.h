// Publisher: a replica's side of Watch (messages.h). It serves pages of the node's change logs, and notifies
// subscribers of new entries. It queues no entries, so a slow consumer costs it nothing.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "storage/changes/change_logs.h"
#include "watch/context.h"
#include "watch/messages.h"

namespace tholos::watch {

// Confined to shard 0.
class Publisher {
 public:
  explicit Publisher(const Context& context)
      : context_(context), logs_(context.engine.change_logs()) {}

  // kNotFound: the channel is unknown, or the table has no log here.
  base::Task<absl::StatusOr<PollResponse>> Poll(PollRequest request);
  base::Task<absl::StatusOr<AwaitResponse>> Await(AwaitRequest request);
  // About once a second.
  void Tick();
  base::Task<void> Stop();

 private:
  using Key = std::pair<uint64_t, uint64_t>;  // channel and stream

  // The subscriptions to one log that wait for an entry.
  struct Feed {
    std::shared_ptr<storage::ChangeLog> log;
    absl::btree_set<std::pair<data::Token, Key>> partitions;
    absl::btree_map<Key, sstable::TokenInterval> ranges;
    uint64_t dispatched = 0;  // No entry before this offset concerns them.
    bool dispatching = false;
    // By ring epoch, an offset before which the node had applied no write under a later ring.
    std::map<uint64_t, uint64_t> ring_ends;
    // The entries before this offset are older than any ring change whose reads have not switched, so it streams their writes.
    // The ring's epoch cannot tell that, because it also rises during a change.
    uint64_t before_change = 0;
    bool awaits_switch = false;  // at the last epoch of `ring_ends`

    uint64_t EndOfRing(uint64_t epoch) const;
  };
  using FeedPtr = std::shared_ptr<Feed>;
  struct Subscription {
    FeedPtr feed;
    sstable::TokenInterval tokens;
    uint64_t serial = 0;
    uint64_t from = 0;
    std::optional<uint64_t> notified_at;  // Nothing between `from` and this offset concerns it.
  };
  struct Channel {
    std::vector<uint64_t> notified;  // not yet acknowledged
    uint64_t acknowledged = 0;
    base::MonotonicTime heard;
    base::Event changed;
  };

  FeedPtr FeedOf(const data::TableId& table);
  std::optional<uint64_t> StartOf(const PollRequest& request, const FeedPtr& feed);
  absl::Status Subscribe(const PollRequest& request, const FeedPtr& feed, uint64_t from);
  void Unsubscribe(Key key);
  void Notify(Key key, uint64_t offset);
  void NotifyAll(Feed& feed, sstable::TokenInterval tokens, uint64_t offset);
  base::Task<void> Dispatch(FeedPtr feed);

  const Context& context_;
  storage::ChangeLogs& logs_;
  std::map<data::TableId, FeedPtr> feeds_;
  absl::btree_map<Key, Subscription> subscriptions_;
  std::map<uint64_t, std::shared_ptr<Channel>> channels_;
  base::Scope scope_;
};

}  // namespace tholos::watch
