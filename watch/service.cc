#include "watch/service.h"

#include <atomic>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"
#include "rpc/verbs/watch.h"
#include "watch/publisher.h"
#include "watch/stream.h"

namespace tholos::watch {
namespace {

class WatchService final : public Service {
 public:
  explicit WatchService(Context context) : context_(std::move(context)), publisher_(context_) {
    for (int shard = 0; shard < context_.executor.shard_count(); ++shard)
      hubs_.push_back(std::make_unique<Hub>(context_, publisher_));
    for (const rpc::Verb verb : {rpc::kPollChangesVerb, rpc::kAwaitChangesVerb})
      context_.transport.Handle(verb, [this](rpc::Incoming message) {
        return base::RunOn(context_.executor.shard(0), Answer(std::move(message)));
      });
  }

  base::Task<absl::StatusOr<std::unique_ptr<Stream>>> Open(Request request) override {
    using enum coordinator::ConsistencyLevel;
    if (!request.standalone && request.options.consistency != kQuorum &&
        request.options.consistency != kLocalQuorum)
      co_return base::InvalidRequest("Watch reads at QUORUM or LOCAL_QUORUM");
    THOLOS_CO_ASSIGN_OR_RETURN(cql::WatchedRows watched, co_await context_.queries.ResolveWatch(
                                                             request.query, request.options));
    THOLOS_CO_RETURN_IF_ERROR(co_await CheckHistory(request.cursor));
    auto stream = std::make_unique<LogStream>(*hubs_[context_.executor.current_shard()],
                                              std::move(watched), request);
    THOLOS_CO_RETURN_IF_ERROR(stream->Start(request));
    co_return std::unique_ptr<Stream>(std::move(stream));
  }

  void EndStreams() override {
    if (streams_ended_.exchange(true)) return;
    for (int shard = 0; shard < context_.executor.shard_count(); ++shard)
      context_.executor.shard(shard).Post([hub = hubs_[shard]] { hub->BeginStop(); });
  }

  void Tick() override { publisher_.Tick(); }

  base::Task<void> StopPublishing() override {
    EndStreams();
    return publisher_.Stop();
  }

  base::Task<void> Stop() override {
    for (int shard = 0; shard < context_.executor.shard_count(); ++shard)
      co_await base::RunOn(context_.executor.shard(shard), hubs_[shard]->Stop());
  }

 private:
  // A cursor from a later epoch means that this node is behind, or that the whole cluster was put back.
  base::Task<absl::Status> CheckHistory(std::string_view encoded) {
    const auto cursor = Cursor::Decode(encoded);
    if (!cursor.ok() || cursor->epoch <= context_.cluster.Get()->epoch())
      co_return absl::OkStatus();
    const auto committed =
        co_await base::RunOn(context_.executor.shard(0),
                             context_.committed_epoch(context_.clock.Now() + absl::Seconds(2)));
    if (committed.ok() && *committed < cursor->epoch)
      co_return absl::OutOfRangeError(
          "the cursor is from another cluster, or from before a rollback. Start again with a "
          "snapshot");
    co_return absl::OkStatus();
  }

  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message) {
    base::Reader in(message.body);
    if (base::TakeUuid(&in) != context_.self)
      co_return absl::UnavailableError("another node has the replica's address");
    if (message.verb == rpc::kAwaitChangesVerb) {
      THOLOS_CO_ASSIGN_OR_RETURN(AwaitRequest request, AwaitRequest::Decode(in.rest()));
      THOLOS_CO_ASSIGN_OR_RETURN(const AwaitResponse response,
                                 co_await publisher_.Await(std::move(request)));
      co_return response.Encode();
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const PollRequest request, PollRequest::Decode(in.rest()));
    if (message.epoch > context_.cluster.Get()->epoch())
      THOLOS_CO_RETURN_IF_ERROR(
          co_await context_.catch_up(message.epoch, message.from, message.deadline));
    THOLOS_CO_ASSIGN_OR_RETURN(const PollResponse response, co_await publisher_.Poll(request));
    co_return response.Encode();
  }

  const Context context_;
  Publisher publisher_;
  std::vector<std::shared_ptr<Hub>> hubs_;
  std::atomic<bool> streams_ended_ = false;
};

}  // namespace

std::unique_ptr<Service> Service::Make(Context context) {
  return std::make_unique<WatchService>(std::move(context));
}

}  // namespace tholos::watch
