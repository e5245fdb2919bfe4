// What every call of the client service needs: shard choice, deadlines, admission by bytes.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/async/holdings.h"
#include "base/error_cause.h"
#include "base/errors.h"
#include "base/strings.h"
#include "node/grpc/call_line.h"
#include "node/grpc/callers.h"
#include "node/grpc/client_service.h"
#include "node/grpc/plain_request.h"
#include "node/monitor/failure_log.h"
#include "proto/tholos/v1/tholos.pb.h"

namespace tholos::node {

// Thread-safe.
class CallContext {
 public:
  CallContext(ClientServiceOptions options, ClientServiceDeps deps)
      : options_(options), deps_(deps) {
    for (int shard = 0; shard < deps.executor.shard_count(); ++shard)
      shards_.push_back(std::make_unique<Shard>(deps.clock, options.slots));
  }

  const ClientServiceOptions& options() const { return options_; }
  cql::QueryProcessor& queries() const { return deps_.queries; }
  cql::PointWrites* point_writes() const { return point_writes_; }  // may be null

  // Each shard has its own of these; they are the current shard's.
  CallLine& line() { return Here().line; }
  PlainRequest& plain_request() { return Here().plain_request; }
  ResponseWriter& responses() { return Here().responses; }
  const Node& node() const { return deps_.node; }
  watch::Service& watch() { return deps_.node.watch(); }
  monitor::FailureLog& failures() { return deps_.node.failures(); }
  cql::ClientList& clients() { return deps_.node.clients(); }
  Callers& callers() { return callers_; }
  Logins& logins() { return deps_.logins; }
  base::Loop& shard(int index) { return deps_.executor.shard(index); }
  base::Loop& background() { return deps_.executor.background(); }
  int shard_count() const { return deps_.executor.shard_count(); }
  int sharding_bits() const { return deps_.executor.sharding().bits; }

  base::MonotonicTime Now() const { return deps_.clock.Now(); }
  int64_t ClusterMicros() const { return deps_.clock.WallMicros() - node().skew().ErrorMicros(); }
  base::Deadline DeadlineIn(absl::Duration timeout) const {
    return deps_.clock.Now() + std::min(timeout, options_.timeout_max);
  }
  base::Deadline DefaultDeadline() const { return deps_.clock.Now() + options_.timeout_default; }
  // `ends_at` is the call's deadline, or infinite. At that time the client ends the call with an error
  // of its own: the node gives up a little earlier, so that the client hears what was waited for.
  base::Deadline DeadlineBefore(base::Deadline ends_at, base::MonotonicTime now) const {
    if (ends_at == base::Deadline::Infinite()) return now + options_.timeout_default;
    const absl::Duration remaining = ends_at - now;
    const absl::Duration margin = remaining >= 10 * kAnswerTime ? kAnswerTime : remaining / 10;
    return now + std::min(remaining - margin, options_.timeout_max);
  }

  // Bytes admitted: of a request that is worked on, and of its answer until it is sent; given
  // back by the destructor.
  class Admission final : public cql::ResultReceiver {
   public:
    Admission() = default;
    Admission(Admission&& other) noexcept
        : owner_(std::exchange(other.owner_, nullptr)),
          bytes_(other.bytes_),
          answer_bytes_(other.answer_bytes_),
          unfinished_bytes_(std::exchange(other.unfinished_bytes_, 0)),
          key_(other.key_),
          gone_(other.gone_) {}
    Admission& operator=(Admission&&) = delete;
    ~Admission() {
      EndPage();
      if (owner_ != nullptr) owner_->Give(bytes_, key_);
    }
    explicit operator bool() const { return owner_ != nullptr; }
    // Whoever has the answer now gives its bytes back with Give.
    int64_t Release() {
      EndPage();
      owner_ = nullptr;
      return std::exchange(bytes_, 0);
    }
    // These require that the request was admitted.
    absl::Status Reserve(size_t bytes) override {
      EndPage();
      const int64_t more = static_cast<int64_t>(bytes) - answer_bytes_;
      if (more <= 0) return absl::OkStatus();
      const int64_t held = GrowAnswer(more);
      const bool alone = held == bytes_;
      if (alone || held <= owner_->options_.answer_bytes_max() ||
          owner_->WasWithinShare(more, key_))
        return absl::OkStatus();
      GrowAnswer(-more);
      return base::Overloaded(
          base::StrCat("not enough client_memory on this node for an answer of ", bytes, " bytes"));
    }
    // Unfinished pages have a budget of their own. A refused answer ends its stream, so they must not take that memory.
    bool ReserveToReadOn(size_t bytes) override {
      const int64_t more = static_cast<int64_t>(bytes) - unfinished_bytes_;
      unfinished_bytes_ += more;
      const int64_t held = owner_->unfinished_bytes_ += more;
      return held <= owner_->options_.answer_bytes_max() || held == unfinished_bytes_;
    }
    // `turn` lives while the statement runs.
    void RunIn(CallLine::Turn* turn) { turn_ = turn; }
    void OnLong() override { turn_->BecomeLong(); }
    bool IsGone() const override {
      return gone_ != nullptr && gone_->load(std::memory_order_relaxed);
    }
    // The rows of the result take the place of what was reserved.
    void AddAnswer(const cql::QueryResult& result) {
      const auto* rows = std::get_if<cql::RowsResult>(&result.result);
      if (rows != nullptr) GrowAnswer(static_cast<int64_t>(rows->rows.size()) - answer_bytes_);
    }
    // The rows have been converted, and have this size now.
    void ResizeAnswer(size_t bytes) { GrowAnswer(static_cast<int64_t>(bytes) - answer_bytes_); }
    // The answer has been taken; there may be others.
    void DropAnswer() {
      owner_->Give(answer_bytes_, key_);
      bytes_ -= std::exchange(answer_bytes_, 0);
    }

   private:
    void EndPage() {
      if (unfinished_bytes_ != 0) owner_->unfinished_bytes_ -= std::exchange(unfinished_bytes_, 0);
    }
    // Returns what all calls hold afterwards.
    int64_t GrowAnswer(int64_t more) {
      bytes_ += more;
      answer_bytes_ += more;
      return owner_->Take(more, key_);
    }

    friend class CallContext;
    Admission(CallContext* owner, int64_t bytes, uint64_t key, const std::atomic<bool>* gone)
        : owner_(owner), bytes_(bytes), key_(key), gone_(gone) {}
    CallContext* owner_ = nullptr;
    int64_t bytes_ = 0;
    int64_t answer_bytes_ = 0;  // of bytes_
    int64_t unfinished_bytes_ = 0;
    uint64_t key_ = 0;
    const std::atomic<bool>* gone_ = nullptr;
    CallLine::Turn* turn_ = nullptr;
  };
  // This gives back the bytes that Admission::Release handed over.
  void Give(int64_t bytes, uint64_t key) { Take(-bytes, key); }
  // What a call takes beside its request: one of a session, or one of its own.
  static constexpr int64_t kSessionCallBytes = 1 << 10;
  static constexpr int64_t kCallBytes = 8 << 10;
  // A call is admitted before its login, so its account is Callers::KeyOf its credentials.
  Admission Admit(int64_t bytes, uint64_t key, const std::atomic<bool>* gone) {
    if (IsClosedTo(key)) return Admission();
    const int64_t held = Take(bytes, key);
    if (held <= options_.request_bytes_max || held == bytes || WasWithinShare(bytes, key))
      return Admission(this, bytes, key, gone);
    Give(bytes, key);
    return Admission();
  }

  // Small requests would be admitted now.
  bool HasRoom(uint64_t key) const {
    return !IsClosedTo(key) &&
           bytes_in_work_.load(std::memory_order_relaxed) <= options_.request_bytes_max / 2;
  }

  // The memory of messages that have not arrived whole, or that wait for their call to take them.
  struct Arriving {
    int64_t all = 0;
    int64_t of_strangers = 0;
  };
  // Changes a call's part from `*held` to `now`, and returns whether it fits. A call that is alone always does. Large messages fit into
  // request_bytes_max, small ones and those of a shared call into twice that, and those of strangers into an eighth.
  bool HoldArriving(Arriving now, bool is_shared, Arriving* held) {
    const int64_t all = arriving_bytes_ += now.all - held->all;
    const int64_t of_strangers = stranger_bytes_ += now.of_strangers - held->of_strangers;
    *held = now;
    const bool is_large = !is_shared && now.all > static_cast<int64_t>(PlainRequest::kBytesMax);
    return all == now.all ||
           (all <= options_.request_bytes_max * (is_large ? 1 : 2) &&
            (now.of_strangers == 0 || of_strangers <= options_.request_bytes_max / 8));
  }

  // Large windows promise at most half of request_bytes_max.
  bool TakeWindow(int64_t bytes) {
    if ((window_bytes_ += bytes) <= options_.request_bytes_max / 2) return true;
    GiveWindow(bytes);
    return false;
  }
  void GiveWindow(int64_t bytes) { window_bytes_ -= bytes; }

  // Whoever can should not bring more.
  bool Crowded(uint64_t key) const {
    return bytes_in_work_.load(std::memory_order_relaxed) > options_.request_bytes_max / 2 &&
           bytes_by_key_[key % kAccounts].load(std::memory_order_relaxed) >
               options_.request_bytes_max / 32;
  }
  // What the health service says of tholos.v1.Tholos.
  bool is_ready() const { return is_ready_.load(std::memory_order_relaxed); }
  void set_ready(bool is_ready) { is_ready_ = is_ready; }
  // Why Admit refused.
  absl::Status Refusal() const {
    if (draining_.load(std::memory_order_relaxed))
      return base::WithCause(base::ErrorCause::kStopping, base::Overloaded("the node is stopping"));
    if (node().liveness().has_withdrawn())
      return base::WithCause(
          base::ErrorCause::kStopping,
          base::Overloaded(
              "the node has withdrawn, because its disk could not store writes: use another one"));
    return base::Overloaded("too many bytes of requests and responses in progress");
  }

  // Refuses new requests (OVERLOADED: nothing applied) and waits, blocking, until those in work are
  // answered: true, or `max` has passed.
  bool Drain(absl::Duration max) {
    draining_ = true;
    const absl::Time give_up = absl::Now() + max;
    while (bytes_in_work_.load() > 0) {
      if (absl::Now() > give_up) return false;
      absl::SleepFor(absl::Milliseconds(5));
    }
    return true;
  }

 private:
  // For an error's way to the client.
  static constexpr absl::Duration kAnswerTime = absl::Milliseconds(100);
  static constexpr size_t kAccounts = 4096;

  struct Shard {
    Shard(const base::Clock& clock, RequestSlotsOptions slots) : line(clock, slots) {}
    CallLine line;
    PlainRequest plain_request;
    ResponseWriter responses;
  };
  Shard& Here() { return *shards_[static_cast<size_t>(deps_.executor.current_shard())]; }

  bool IsClosedTo(uint64_t key) const {
    return draining_.load(std::memory_order_relaxed) ||
           (node().liveness().has_withdrawn() && key != Callers::kOperatorKey);
  }
  // Returns what all calls hold afterwards.
  int64_t Take(int64_t bytes, uint64_t key) {
    bytes_by_key_[key % kAccounts].fetch_add(bytes, std::memory_order_relaxed);
    return bytes_in_work_.fetch_add(bytes, std::memory_order_relaxed) + bytes;
  }
  // REQUIRES: they were taken.
  bool WasWithinShare(int64_t bytes, uint64_t key) const {
    return base::IsWithinShare(
        {options_.request_bytes_max, bytes_in_work_ - bytes, bytes_by_key_[key % kAccounts] - bytes,
         key == Callers::kOperatorKey},
        bytes);
  }

  const ClientServiceOptions options_;
  const ClientServiceDeps deps_;
  cql::PointWrites* const point_writes_ = deps_.queries.point_writes();
  Callers callers_{deps_};
  std::vector<std::unique_ptr<Shard>> shards_;
  std::atomic<int64_t> arriving_bytes_ = 0;
  std::atomic<int64_t> stranger_bytes_ = 0;  // of these
  std::atomic<int64_t> window_bytes_ = 0;
  std::atomic<int64_t> bytes_in_work_{0};
  std::atomic<int64_t> unfinished_bytes_{0};  // of pages that are being read
  std::array<std::atomic<int64_t>, kAccounts> bytes_by_key_ = {};
  std::atomic<bool> draining_{false};
  std::atomic<bool> is_ready_ = true;
};

}  // namespace tholos::node
