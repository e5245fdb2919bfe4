// ClientCall: what all calls of the client port share. That is the login, the deadline, and the bounds on memory and time.
//
// A call's stream belongs to its connection's shard, its *home*. Its work can run on another shard, its *worker*. What crosses between
// the two is posted, in order, and holds the call. If they are the same shard, nothing is posted.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "node/grpc/call_context.h"
#include "rpc/grpc_call.h"

namespace tholos::node {

class ClientConnection;

// Credentials that were found valid.
struct Login {
  Caller caller;
  base::WorkOwner owner;
  cluster::RoleBook::Ptr book;  // by which that was decided; null without passwords
  base::Deadline expires;
};

// The calls of a connection that show the same credentials share this, so that they need not each log in.
struct Credentials {
  const Claim claim;
  const std::string cluster_header;  // as it came
  const uint64_t key = Callers::KeyOf(claim);
  std::shared_ptr<const Login> login = nullptr;  // the last one; confined to the connection's shard
};

// What a call begins with. The references are valid only for its constructor.
struct CallStart {
  CallContext& context;
  ClientConnection& connection;
  const rpc::GrpcHeaders& headers;
  std::shared_ptr<Credentials> credentials;
  base::Deadline ends_at;  // infinite if the client has set no deadline
  bool wants_cluster_id;
};

// It keeps itself alive while its stream is open. All but the functions marked otherwise are for the home shard.
class ClientCall : public rpc::GrpcCall, public std::enable_shared_from_this<ClientCall> {
 public:
  // A connection that has not logged in may hold this much of each call. A call that brings more logs in first.
  static constexpr size_t kStrangerBytesMax = 32 << 10;
  static constexpr size_t kMessageBytesMax = 64 << 20;
  // A call that brings much gets the larger window while the node has memory for it. That carries 25 MB/s on a link of 80 ms.
  static constexpr int32_t kWindowBytes = 256 << 10;
  static constexpr int32_t kLargeWindowBytes = 2 << 20;

  // The result must be given to a session.
  static ClientCall* Open(std::shared_ptr<ClientCall> call);
  virtual ~ClientCall();
  // Ends the call if its deadline has passed or its client has stalled. It is called every GrpcSocket::kTick.
  void CheckTimeouts(base::MonotonicTime now);

  // These are for any shard.
  const Claim& claim() const { return credentials_->claim; }
  uint64_t key() const { return credentials_->key; }
  bool is_gone() const { return gone_.load(std::memory_order_relaxed); }
  // That of a statement or page that begins at `now`.
  base::Deadline deadline(base::MonotonicTime now) const {
    return context_.DeadlineBefore(ends_at_, now);
  }
  CallContext::Admission Admit(int64_t bytes) { return context_.Admit(bytes, key(), &gone_); }
  base::Task<absl::StatusOr<std::shared_ptr<const Login>>> LogIn();

 protected:
  explicit ClientCall(const CallStart& start);

  // Null unless the credentials were valid a moment ago, and no role has changed since.
  const Login* CurrentLogin(base::MonotonicTime now) const;
  absl::StatusOr<std::shared_ptr<const Login>> last_login() const { return credentials_->login; }
  // Null after the stream has closed.
  ClientConnection* connection() const { return connection_; }
  void CountRequests(int64_t count) const;
  // Sends the response's headers if they are needed or `metadata` has any. It precedes the first message.
  void SendMetadata(std::vector<rpc::GrpcHeader> metadata = {});
  // If the client has asked for them (v1::Notice), they go out whenever the call is idle. So it must check idle() before it responds.
  void StartNotices();
  // REQUIRES: idle().
  void Respond(std::string response);
  void End(const absl::Status& status);
  // On a stranger's connection, charges a message that the call keeps until its client reads. This may abort the call.
  void HoldForStranger(size_t bytes);

  template <typename Work>
  void RunOn(base::Loop& loop, Work work) {
    if (base::Loop::CurrentOrNull() == &loop) return work();
    loop.Post([self = shared_from_this(), work = std::move(work)]() mutable { work(); });
  }

  // No further request is taken, for this reason.
  virtual void Abort(const absl::Status& why) { End(why); }
  // The stream has closed.
  virtual void OnGone() {}

  // What CheckTimeouts and OnBuffered may assume of a kind of call.
  struct Traits {
    bool awaits_request = false;     // It has only one, which has not come yet.
    bool may_pause_reading = false;  // Its client may take no response for any time.
    bool is_shared = false;          // To refuse it fails many requests.
  };
  Traits traits_;
  CallContext& context_;
  base::Loop& home_;

 private:
  // For how long the bytes of one direction have not moved.
  struct Stall {
    absl::Duration Note(bool waits, uint32_t bytes_now);
    uint32_t bytes = 0;
    int ticks = 0;
  };

  void OnBuffered(size_t bytes) final;
  void OnBulk() final;
  // Returns false if it has refused the call.
  bool Charge();
  void GiveWindowBack();
  void SendNotice();
  bool should_leave() const { return !context_.is_ready() && !claim().is_local_socket; }
  void OnMalformed(absl::Status why) final { Abort(why); }
  void OnClosed(absl::Status why) final;
  base::Task<absl::StatusOr<std::shared_ptr<const Login>>> LogInAtHome();
  base::Task<void> LogInToStay(std::shared_ptr<ClientCall> self);
  base::Task<void> LogInToReadOn(std::shared_ptr<ClientCall> self);

  ClientConnection* connection_;
  std::atomic<int64_t>& live_calls_;
  std::shared_ptr<ClientCall> self_;
  const std::shared_ptr<Credentials> credentials_;
  const base::Deadline ends_at_;
  std::atomic<bool> gone_ = false;
  bool wants_cluster_id_;
  const bool wants_notices_;
  int ticks_not_ready_ = 0;
  base::Timer next_notice_;  // It is pending from StartNotices until the stream has closed.
  bool has_tried_login_ = false;
  bool logs_in_to_read_on_ = false;
  bool has_large_window_ = false;
  size_t buffered_ = 0;
  size_t held_for_stranger_ = 0;
  CallContext::Arriving arriving_;
  Stall input_;
  Stall output_;
};

}  // namespace tholos::node
