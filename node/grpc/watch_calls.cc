#include "node/grpc/watch_calls.h"

#include <map>
#include <utility>

#include "base/async/scope.h"
#include "base/async/semaphore.h"
#include "base/status_macros.h"
#include "cql/rows.h"
#include "node/grpc/status.h"
#include "node/grpc/values.h"
#include "watch/service.h"

namespace tholos::node {
namespace {

namespace pb = ::tholos::v1;

void ToWatchBound(const watch::RangeBound& bound, const watch::Columns& columns, bool raw,
                  pb::RangeBound* out) {
  out->set_inclusive(bound.inclusive);
  for (size_t i = 0; i < bound.values.size(); ++i) {
    raw ? out->add_values()->set_cql(bound.values[i])
        : ToTypedValue(columns.all[columns.partition_key_size + i].type, bound.values[i],
                       out->add_values());
  }
}

void ToWatchChange(const watch::Change& change, const watch::Columns& columns, bool raw,
                   pb::Change* out) {
  out->set_kind(static_cast<pb::Change::Kind>(change.kind));
  out->set_id(change.id);
  out->set_timestamp(change.timestamp);
  out->set_first_expiry(change.first_expiry);
  out->set_row_expiry(change.row_expiry);
  if (change.kind == watch::Change::Kind::kDeleteRange) {
    ToWatchBound(change.start, columns, raw, out->mutable_start());
    ToWatchBound(change.end, columns, raw, out->mutable_end());
  }
  if (change.row == nullptr) return;
  if (raw) return out->set_raw_row(*change.row);
  const cql::RowsResult row{.rows = *change.row};
  cql::RowsReader reader(row);
  for (const cql::ResultColumn& column : columns.all) {
    pb::Value* value = out->mutable_row()->add_values();
    if (const auto bytes = reader.Next()) ToTypedValue(column.type, *bytes, value);
  }
}

// One watch of either call.
struct OpenWatch {
  std::unique_ptr<watch::Stream> stream;
  bool raw = false;
  bool cancelled = false;
  std::shared_ptr<const watch::Columns> told;

  base::Task<absl::Status> Open(CallContext& context, const pb::WatchRequest& request,
                                Caller caller) {
    const auto admission =
        context.Admit(static_cast<int64_t>(request.ByteSizeLong()) + CallContext::kCallBytes,
                      base::CurrentOwner().work_class, nullptr);
    if (!admission) co_return absl::UnavailableError(context.Refusal().message());
    if (caller.needs_anonymous_role)
      THOLOS_CO_RETURN_IF_ERROR(co_await context.logins().CheckAnonymous());
    if (request.row_format() == pb::ROW_FORMAT_ARROW)
      co_return base::InvalidRequest("row_format: a watch cannot return rows in Arrow's format");
    pb::ExecuteRequest select;
    *select.mutable_values() = request.values();
    select.set_raw_values(request.raw_values());
    select.set_keyspace(request.keyspace());
    select.set_consistency(request.consistency());
    THOLOS_CO_ASSIGN_OR_RETURN(cql::QueryOptions options, ToQueryOptions(select));
    options.deadline = context.DefaultDeadline();
    options.client = caller.host;
    options.who = caller.who;
    raw = request.row_format() == pb::ROW_FORMAT_RAW;
    THOLOS_CO_ASSIGN_OR_RETURN(
        stream,
        co_await context.watch().Open(
            {request.query(), std::move(options), caller.needs_anonymous_role, request.cursor(),
             request.snapshot(), absl::Seconds(request.heartbeat_seconds()),
             /*standalone=*/false, request.row_bytes_max()}));
    co_return absl::OkStatus();
  }

  void Fill(watch::Batch batch, pb::WatchResponse* out) {
    out->set_cursor(std::move(batch.cursor));
    out->set_caught_up(batch.caught_up);
    for (const watch::Change& change : batch.changes)
      ToWatchChange(change, *batch.columns, raw, out->add_changes());
    if (std::exchange(told, batch.columns) == batch.columns) return;
    for (const cql::ResultColumn& column : told->all) ToColumn(column, out->add_columns());
    out->set_partition_key_size(told->partition_key_size);
    out->set_clustering_key_size(told->clustering_key_size);
    for (const std::string& name : told->static_columns) out->add_static_columns(name);
  }
};

// gRPC's callbacks are posted to the shard. They may arrive there in any order, so each holds the call.
template <typename Reactor>
class WatchCall : public Reactor, public std::enable_shared_from_this<WatchCall<Reactor>> {
 public:
  WatchCall(CallContext& context, grpc::CallbackServerContext* call)
      : context_(context), call_(call), shard_(context.NextShard()) {}

  Reactor* Start() {
    self_ = this->shared_from_this();
    base::SpawnDetached(shard_, Run(self_));
    return this;
  }
  void OnWriteDone(bool ok) override {
    Post([this, ok] {
      if (!ok) EndAll(absl::CancelledError("the client has gone"));
      written_.Set();
    });
  }
  void OnCancel() override {
    Post([this] { EndAll(absl::CancelledError("the client has gone")); });
  }
  void OnDone() override { const auto last = std::move(self_); }

 protected:
  virtual base::Task<void> Serve(Caller caller) = 0;

  template <typename Work>
  void Post(Work work) {
    shard_.Post([self = this->shared_from_this(), work] { work(); });
  }

  void EndAll(const absl::Status& why) {
    if (!ended_.ok()) return;
    ended_ = why;
    for (auto& [id, watch] : watches_) {
      if (watch.stream != nullptr) watch.stream->End(why);
    }
    changed_.Pulse();
  }

  // A status cannot overtake a response, so the call is cancelled if a watch ends while the client reads nothing.
  template <typename Response>
  base::Task<void> Write(const Response& response) {
    written_.Reset();
    this->StartWrite(&response);
    const auto has_ended = [](const auto& each) {
      return each.second.stream != nullptr && !each.second.cancelled && each.second.stream->ended();
    };
    while (!co_await written_.WaitUntil(context_.DeadlineIn(absl::Seconds(1)))) {
      if (!ended_.ok() || std::ranges::any_of(watches_, has_ended)) call_->TryCancel();
    }
  }

  CallContext& context_;
  std::map<uint64_t, OpenWatch> watches_;
  absl::Status ended_;
  base::Event changed_;

 private:
  base::Task<void> Run(std::shared_ptr<WatchCall> /*self*/) {
    const Claim claim = context_.logins().ClaimOf(*call_);
    auto caller = co_await context_.logins().Identify(claim);
    if (caller.ok()) {
      const base::OwnerScope scope(context_.callers().OwnerOf(Callers::KeyOf(claim), *caller));
      if (const auto shown = context_.callers().Show(*call_, claim.peer, *caller))
        shown->CountRequest();
      co_await Serve(*caller);
    }
    watches_.clear();
    this->Finish(ToGrpcStatus(caller.ok() ? ended_ : caller.status()));
  }

  grpc::CallbackServerContext* const call_;
  base::Loop& shard_;
  std::shared_ptr<WatchCall> self_;
  base::Event written_;
};

class SingleWatch final : public WatchCall<WatchReactor> {
 public:
  SingleWatch(CallContext& context, grpc::CallbackServerContext* call,
              const pb::WatchRequest& request)
      : WatchCall(context, call), request_(request) {}

 private:
  base::Task<void> Serve(Caller caller) override {
    OpenWatch& watch = watches_[0];
    ended_.Update(co_await watch.Open(context_, request_, std::move(caller)));
    while (ended_.ok()) {
      auto batch = co_await watch.stream->Next();
      if (!batch.ok()) co_return EndAll(batch.status());
      pb::WatchResponse response;
      watch.Fill(*std::move(batch), &response);
      co_await Write(response);
    }
  }

  const pb::WatchRequest& request_;
};

class ManyWatches final : public WatchCall<WatchManyReactor> {
 public:
  using WatchCall::WatchCall;

  void OnReadDone(bool ok) override {
    Post([this, ok] {
      read_ = ok;
      changed_.Pulse();
    });
  }

 private:
  base::Task<void> Serve(Caller caller) override {
    while (ended_.ok()) {
      read_.reset();
      StartRead(&request_);
      while (ended_.ok() && !read_.has_value()) co_await changed_.Wait();
      if (!ended_.ok() || !*read_) break;
      co_await Handle(caller);
    }
    co_await scope_.Stop();
  }

  base::Task<void> Handle(const Caller& caller) {
    const uint64_t id = request_.id();
    if (!request_.has_start()) {
      if (const auto found = watches_.find(id); found != watches_.end()) {
        found->second.cancelled = true;
        found->second.stream->End(absl::CancelledError("the watch was cancelled"));
      }
      co_return;
    }
    if (watches_.contains(id))
      co_return EndAll(
          base::InvalidRequest(base::StrCat("a watch with the id ", id, " is open already")));
    const absl::Status opened = co_await watches_[id].Open(context_, request_.start(), caller);
    if (opened.ok()) {
      scope_.Spawn(Forward(id));
    } else {
      co_await Send(id, opened);
    }
  }

  base::Task<void> Forward(uint64_t id) {
    for (bool open = true; open && ended_.ok();) {
      auto batch = co_await watches_.at(id).stream->Next();
      open = batch.ok();
      co_await Send(id, std::move(batch));
    }
  }

  base::Task<void> Send(uint64_t id, absl::StatusOr<watch::Batch> batch) {
    const auto turn = co_await writing_.Acquire(1);
    pb::WatchManyResponse response;
    response.set_id(id);
    if (batch.ok()) {
      watches_.at(id).Fill(*std::move(batch), response.mutable_response());
    } else {
      ToError(batch.status(), response.mutable_error());
      watches_.erase(id);
    }
    if (ended_.ok()) co_await Write(response);
  }

  pb::WatchManyRequest request_;
  std::optional<bool> read_;
  base::Semaphore writing_{1};
  base::Scope scope_;
};

}  // namespace

WatchReactor* StartWatch(CallContext& context, const pb::WatchRequest& request,
                         grpc::CallbackServerContext* call) {
  return std::make_shared<SingleWatch>(context, call, request)->Start();
}

WatchManyReactor* StartWatchMany(CallContext& context, grpc::CallbackServerContext* call) {
  return std::make_shared<ManyWatches>(context, call)->Start();
}

}  // namespace tholos::node
