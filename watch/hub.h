// Hub: what the streams of one shard share. It keeps a channel to each replica that they follow (messages.h),
// checks their permissions again, and bounds their memory. Without streams it does nothing.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "base/async/semaphore.h"
#include "base/job_runner.h"
#include "watch/context.h"
#include "watch/messages.h"

namespace tholos::watch {

class Publisher;

// Streams that have equal values here need one permission check.
struct Access {
  cql::auth::Identity who;
  bool needs_role = false;  // as in Request
  std::string keyspace;
  std::string table;
};

// A stream, as its hub sees it.
struct Mailbox {
  struct Reply {
    ring::NodeId node;
    uint64_t serial = 0;
    absl::StatusOr<PollResponse> response;
    size_t bytes = 0;  // in a backlog
  };
  uint64_t id = 0;
  std::shared_ptr<Access> access;
  std::vector<Reply> replies;
  std::vector<ring::NodeId> notified;  // The stream has to poll these.
  absl::Status ended;
  base::Event changed;
  size_t backlog_bytes = 0;  // with the replies
  size_t held_bytes = 0;
  base::MonotonicTime held_since;

  void End(const absl::Status& why) {
    ended.Update(why);
    changed.Set();
  }
};

// Confined to its shard.
class Hub {
 public:
  Hub(const Context& context, Publisher& publisher);

  const Context& context() const { return context_; }
  base::RandomStream& random() { return random_; }
  base::Counter& delivered() { return delivered_; }
  // One unit for each read of a partition, and four for a page or a batch.
  base::Semaphore& reads() { return reads_; }
  // Stop waits for the holder.
  base::Gate::Holder Enter() { return jobs_.scope().Enter(); }

  // kUnavailable: the shard has too many streams, or is stopping.
  absl::Status Add(Mailbox* mailbox, Access access);
  void Remove(Mailbox* mailbox);
  // Returns the serial of the reply that the request's stream will get.
  uint64_t Poll(const ring::NodeId& node, PollRequest request);
  // If false, the streams that have polled the node are notified when it is back.
  bool IsConnected(const ring::NodeId& node) const;

  // What a stream may now hold of one replica's log. It shrinks as the backlogs fill their half of the budget, but not below
  // an equal share. A stream can always read one entry.
  size_t backlog_share() const;
  void CountBacklog(Mailbox* mailbox, size_t bytes);

  // Sets what a stream holds while it waits for its consumer. Above the shard's budget no stream
  // reads, and those that have waited longest are ended.
  void Hold(Mailbox* mailbox, size_t bytes);
  bool is_full() const;

  // Ends all streams, and refuses new ones.
  void BeginStop();
  base::Task<void> Stop();

 private:
  struct Channel {
    ring::NodeId node;
    uint64_t id = 0;
    absl::Status status;
    base::Event tried;
    absl::btree_set<uint64_t> streams;
    std::vector<uint64_t> closed;
    base::Semaphore polls{64};
  };
  using ChannelPtr = std::shared_ptr<Channel>;

  base::Task<absl::StatusOr<std::string>> Call(ring::NodeId node, rpc::Verb verb, std::string body,
                                               absl::Duration timeout);
  base::Task<void> RunPoll(ChannelPtr channel, PollRequest request);
  base::Task<absl::StatusOr<PollResponse>> SendPoll(ring::NodeId node, PollRequest request);
  base::Task<void> RunChannel(ChannelPtr channel);
  base::Task<absl::StatusOr<AwaitResponse>> SendAwait(ring::NodeId node, AwaitRequest request);
  void Notify(Channel& channel, uint64_t stream);
  void Supervise(uint64_t& epoch, base::Job& job);
  void CheckAccess(const std::shared_ptr<Access>& access);
  void EndSlowest();
  size_t held_bytes_max() const { return context_.held_bytes_max; }

  const Context& context_;
  Publisher& publisher_;
  base::RandomStream random_;
  base::Gauge& open_;
  base::Counter& delivered_;
  absl::btree_map<uint64_t, Mailbox*> streams_;
  std::map<std::string, std::weak_ptr<Access>> accesses_;
  std::map<ring::NodeId, ChannelPtr> channels_;
  uint64_t last_number_ = 0;
  size_t backlog_bytes_ = 0;  // with the replies, and the pages that polls have asked for
  size_t held_bytes_ = 0;
  bool supervising_ = false;
  base::Semaphore reads_{128};
  base::JobRunner jobs_{context_.metrics, context_.log};
};

}  // namespace tholos::watch
