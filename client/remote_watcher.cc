#include "client/remote_watcher.h"

#include <grpcpp/completion_queue.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "base/real/real_clock.h"
#include "base/status_macros.h"
#include "client/channels.h"
#include "client/messages.h"
#include "client/route.h"
#include "proto/session_shards.h"

namespace tholos::client {
namespace {

namespace pb = ::tholos::v1;

constexpr absl::Duration kTopologyInterval = absl::Seconds(3);
constexpr uint32_t kHeartbeatSeconds = 30;
// Without notices, a watch has only its heartbeats.
constexpr absl::Duration kQuietWatchTime = absl::Seconds(10 * kHeartbeatSeconds);

absl::Status StatusOfCall(const grpc::Status& status) {
  return {static_cast<absl::StatusCode>(status.error_code()),
          WithTlsAdvice(status.error_message())};
}

bool MayResumeAfter(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsCancelled(status) ||
         absl::IsDeadlineExceeded(status) || absl::IsResourceExhausted(status) ||
         absl::IsInternal(status) || absl::IsUnknown(status);
}

Change::Bound BoundFrom(const pb::RangeBound& message) {
  Change::Bound bound{.inclusive = message.inclusive()};
  for (const pb::Value& value : message.values()) bound.values.push_back(value.cql());
  return bound;
}

// A call of Watch that ends when its node is silent or not ready, or its connection has got GOAWAY.
class WatchStream {
 public:
  // `context` and `link` outlive it.
  WatchStream(const Channels::Link& link, grpc::ClientContext* context,
              const pb::WatchRequest& request)
      : link_(link), context_(context) {
    context_->AddMetadata(kNoticesHeader, "1");
    reader_ = link.stub->AsyncWatch(context_, request, &completions_, this);
  }
  WatchStream(const WatchStream&) = delete;
  WatchStream& operator=(const WatchStream&) = delete;
  ~WatchStream() {
    context_->TryCancel();
    completions_.Shutdown();
    void* tag = nullptr;
    for (bool ok = false; completions_.Next(&tag, &ok);) {
    }
  }

  // It is not called again after an error.
  absl::Status Read(pb::WatchResponse* response) {
    bool is_open = std::exchange(has_started_, true) || Await();
    while (is_open) {
      reader_->Read(response, this);
      if (!Await()) break;
      gets_notices_ |= response->has_notice();
      allowance_ =
          gets_notices_ && !response->notice().large_response() ? kSilenceMax : kQuietWatchTime;
      if (!response->has_notice()) return absl::OkStatus();
      if (response->notice().leave()) return absl::UnavailableError("the node is not ready");
      if (!link_.is_connected()) return absl::UnavailableError("the connection is closing");
    }
    if (is_silent_) return absl::UnavailableError("the node is silent");
    grpc::Status status;
    reader_->Finish(&status, this);
    Await();
    return status.ok() ? absl::UnavailableError("the node has ended the watch")
                       : StatusOfCall(status);
  }

 private:
  // It waits in steps, so that time in which this process has not run does not count.
  bool Await() {
    void* tag = nullptr;
    bool ok = false;
    for (absl::Duration left = allowance_;; left -= absl::Seconds(1)) {
      if (left <= absl::ZeroDuration()) {
        is_silent_ = true;
        context_->TryCancel();
      }
      const gpr_timespec step =
          gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_seconds(1, GPR_TIMESPAN));
      if (completions_.AsyncNext(&tag, &ok, step) != grpc::CompletionQueue::TIMEOUT)
        return ok && !is_silent_;
    }
  }

  const Channels::Link& link_;
  grpc::ClientContext* const context_;
  grpc::CompletionQueue completions_;
  std::unique_ptr<grpc::ClientAsyncReader<pb::WatchResponse>> reader_;
  absl::Duration allowance_ = kSilenceMax;
  bool has_started_ = false;
  bool gets_notices_ = false;
  bool is_silent_ = false;
};

class RemoteWatcher final : public Watcher {
 public:
  RemoteWatcher(std::vector<std::string> targets, Login login, Statement statement,
                WatchOptions options, std::string datacenter)
      : channels_(std::move(login)),
        targets_(std::move(targets)),
        datacenter_(std::move(datacenter)),
        statement_(std::move(statement)),
        options_(std::move(options)) {}
  ~RemoteWatcher() override { Disconnect(); }

  absl::Status Start(std::function<void(const absl::Status&)> on_interruption) {
    first_ = ReadWithin(absl::ZeroDuration());
    on_interruption_ = std::move(on_interruption);
    return first_->status();
  }

  absl::StatusOr<ChangeBatch> Next() override {
    if (first_.has_value()) return *std::exchange(first_, std::nullopt);
    THOLOS_RETURN_IF_ERROR(ended_);
    auto batch = ReadWithin(options_.outage_max);
    ended_ = batch.status();
    return batch;
  }

  void Cancel() override {
    const std::lock_guard lock(mutex_);
    cancelled_ = true;
    if (context_ != nullptr) context_->TryCancel();
    changed_.notify_all();
  }

 private:
  // It tries each node at least once.
  absl::StatusOr<ChangeBatch> ReadWithin(absl::Duration outage_max) {
    base::MonotonicTime first_failure;
    std::string reason;
    // An address that has responded may be that of a load balancer, which leads to the other nodes too.
    constexpr size_t kRepeatsMax = 4;
    size_t repeats = 0;
    for (size_t failures = 1;; ++failures) {
      absl::StatusOr<ChangeBatch> batch = Read();
      if (batch.ok()) return batch;
      const bool repeats_address = std::exchange(has_responded_, false) && repeats < kRepeatsMax;
      repeats += repeats_address ? 1 : 0;
      Disconnect();
      if (failures == 1) first_failure = clock_.Now();
      // At the start, the first address is the likeliest to work. The others may never have led anywhere.
      if (failures == 1 || outage_max != absl::ZeroDuration())
        reason = std::string(batch.status().message());
      const bool all_tried = failures >= targets_.size() + repeats;
      const bool gives_up = !MayResumeAfter(batch.status()) ||
                            (all_tried && clock_.Now() >= first_failure + outage_max);
      std::unique_lock lock(mutex_);
      if (changed_.wait_for(lock, std::chrono::milliseconds(all_tried && !gives_up ? 500 : 0),
                            [this] { return cancelled_; }))
        return absl::CancelledError("the watch was cancelled");
      if (gives_up)
        return MayResumeAfter(batch.status()) ? absl::UnavailableError(reason) : batch.status();
      lock.unlock();
      if (failures == 1 && on_interruption_ != nullptr) on_interruption_(batch.status());
      if (!repeats_address) ++turn_;
      patience_ = std::min(*statement_.timeout,
                           kSilenceMax * (1 + ((failures - repeats) / targets_.size())));
    }
  }

  grpc::ClientContext* NewContext(bool unary) {
    const std::lock_guard lock(mutex_);
    context_ = std::make_unique<grpc::ClientContext>();
    if (unary)
      context_->set_deadline(std::chrono::system_clock::now() +
                             absl::ToChronoMilliseconds(patience_));
    if (cancelled_) context_->TryCancel();
    return context_.get();
  }

  // LOCAL_QUORUM must keep its meaning, so the watch stays in the datacenter where it began.
  absl::Status LearnNodes(grpc::ClientContext* context) {
    learned_at_ = clock_.Now();
    // The login of a socket file holds nowhere else.
    if (targets_[turn_].starts_with("unix:")) return absl::OkStatus();
    pb::Topology topology;
    THOLOS_RETURN_IF_ERROR(StatusOfCall(link_.stub->GetTopology(context, {}, &topology)));
    ClusterPin& pin = *channels_.login().pin;
    pin.SetIfEmpty(topology.cluster_id());
    if (pin.Get() != topology.cluster_id())
      return absl::UnavailableError(targets_[turn_] + " belongs to another cluster");
    const auto self =
        std::ranges::find(topology.nodes(), topology.host_id(), &pb::TopologyNode::host_id);
    if (self == topology.nodes().end()) return absl::OkStatus();
    if (datacenter_.empty()) datacenter_ = self->datacenter();
    for (const pb::TopologyNode& node : topology.nodes()) {
      if (node.datacenter() == datacenter_ && std::ranges::count(targets_, node.address()) == 0)
        targets_.push_back(node.address());
    }
    if (self->datacenter() == datacenter_) return absl::OkStatus();
    return absl::UnavailableError("no node of the datacenter " + datacenter_ + " responds");
  }

  absl::StatusOr<std::string> EncodeValues() {
    if (statement_.values.empty() && statement_.named.empty()) return "";
    pb::PrepareRequest request;
    request.set_query(statement_.text);
    request.set_keyspace(*statement_.keyspace);
    pb::PrepareResponse response;
    THOLOS_RETURN_IF_ERROR(StatusOfCall(link_.stub->Prepare(NewContext(true), request, &response)));
    THOLOS_ASSIGN_OR_RETURN(const auto prepared, PreparedFrom(response));
    THOLOS_ASSIGN_OR_RETURN(BoundStatement bound, BindValues(*prepared, statement_));
    return std::move(bound.raw_values);
  }

  absl::Status Connect() {
    turn_ %= targets_.size();
    link_ = channels_.OpenLink(targets_[turn_]);
    THOLOS_RETURN_IF_ERROR(LearnNodes(NewContext(true)));
    has_responded_ = true;
    pb::WatchRequest request;
    THOLOS_ASSIGN_OR_RETURN(*request.mutable_raw_values(), EncodeValues());
    request.set_query(statement_.text);
    request.set_keyspace(*statement_.keyspace);
    request.set_consistency(ToMessage(*statement_.consistency));
    request.set_cursor(options_.cursor);
    request.set_snapshot(options_.snapshot);
    request.set_row_format(pb::ROW_FORMAT_RAW);
    request.set_heartbeat_seconds(kHeartbeatSeconds);
    request.set_row_bytes_max(options_.row_bytes_max);
    reader_ = std::make_unique<WatchStream>(link_, NewContext(false), request);
    return absl::OkStatus();
  }

  void Disconnect() {
    const std::lock_guard lock(mutex_);
    if (context_ != nullptr) context_->TryCancel();
    reader_.reset();
    context_.reset();
    link_ = {};
    channels_.Bury();
  }

  absl::StatusOr<ChangeBatch> Read() {
    if (reader_ == nullptr) THOLOS_RETURN_IF_ERROR(Connect());
    if (clock_.Now() >= learned_at_ + kTopologyInterval) {
      // This call would connect the channel anew, and so hide a GOAWAY from the stream.
      if (!link_.is_connected()) return absl::UnavailableError("the connection is closing");
      grpc::ClientContext context;
      context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(1));
      LearnNodes(&context).IgnoreError();  // The stream reports a failure of its node.
    }
    pb::WatchResponse response;
    THOLOS_RETURN_IF_ERROR(reader_->Read(&response));
    if (columns_ == nullptr || !response.columns().empty()) {
      THOLOS_ASSIGN_OR_RETURN(columns_, ColumnsFrom(response.columns()));
      key_sizes_ = {response.partition_key_size(), response.clustering_key_size()};
      static_columns_.assign(response.static_columns().begin(), response.static_columns().end());
    }
    ChangeBatch batch{{},
                      response.cursor(),
                      response.caught_up(),
                      key_sizes_.first,
                      key_sizes_.second,
                      static_columns_};
    for (pb::Change& change : *response.mutable_changes()) {
      const uint32_t rows = change.kind() == pb::Change::RESET ? 0 : 1;
      THOLOS_RETURN_IF_ERROR(CheckRows(change.raw_row(), columns_->size(), rows));
      const size_t bound_size = std::max(change.start().values_size(), change.end().values_size());
      if (change.kind() < pb::Change::INSERT || change.kind() > pb::Change::TOO_LARGE ||
          bound_size > key_sizes_.second || key_sizes_.first + key_sizes_.second > columns_->size())
        return absl::DataLossError(
            "the node has sent a change that this client does not understand");
      batch.changes.push_back({static_cast<Change::Kind>(change.kind()), change.id(),
                               Result(columns_, std::move(*change.mutable_raw_row()), rows),
                               change.timestamp(), change.first_expiry(), change.row_expiry(),
                               BoundFrom(change.start()), BoundFrom(change.end())});
    }
    if (!batch.cursor.empty()) options_.cursor = batch.cursor;
    return batch;
  }

  Channels channels_;
  std::vector<std::string> targets_;
  std::string datacenter_;
  size_t turn_ = 0;
  bool has_responded_ = false;  // on the present connection
  const Statement statement_;
  WatchOptions options_;
  // Of each call that connects. When the watch resumes, it begins short, so that a node that hangs costs little.
  absl::Duration patience_ = *statement_.timeout;
  const base::RealClock clock_;
  base::MonotonicTime learned_at_;
  std::function<void(const absl::Status&)> on_interruption_;
  std::optional<absl::StatusOr<ChangeBatch>> first_;
  absl::Status ended_;
  Columns columns_;
  std::pair<size_t, size_t> key_sizes_;
  std::vector<std::string> static_columns_;
  Channels::Link link_;
  std::unique_ptr<WatchStream> reader_;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::unique_ptr<grpc::ClientContext> context_;  // under mutex_, as cancelled_ is
  bool cancelled_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Watcher>> WatchRemotely(
    std::vector<std::string> targets, Login login, Statement statement, WatchOptions options,
    std::function<void(const absl::Status&)> on_interruption, std::string datacenter) {
  if (targets.empty()) return absl::UnavailableError("no node is known");
  auto watcher =
      std::make_unique<RemoteWatcher>(std::move(targets), std::move(login), std::move(statement),
                                      std::move(options), std::move(datacenter));
  THOLOS_RETURN_IF_ERROR(watcher->Start(std::move(on_interruption)));
  return watcher;
}

}  // namespace tholos::client
