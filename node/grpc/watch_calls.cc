#include "node/grpc/watch_calls.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/async/scope.h"
#include "base/async/semaphore.h"
#include "base/status_macros.h"
#include "cql/rows.h"
#include "node/grpc/convert.h"
#include "node/grpc/request_size.h"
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
  // The bytes that it may still send in WatchMany. The last response may exceed them. Nothing: any number.
  std::optional<int64_t> window;
  base::Event credited;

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

// The watches of one call.
class WatchCall {
 public:
  explicit WatchCall(StreamCall& call) : call_(call), context_(call.context()) {}

  base::Task<absl::Status> Serve(base::Task<void> (WatchCall::*serve)(const Caller&)) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto login, co_await call_.LogIn());
    call_.CountRequest();
    const base::OwnerScope scope(login->owner);
    call_.WhenGone([this] { EndAll(absl::CancelledError("the client has gone")); });
    co_await (this->*serve)(login->caller);
    co_return ended_;
  }

  base::Task<void> ServeOne(const Caller& caller) {
    OpenWatch& watch = watches_[0];
    {
      pb::WatchRequest request;
      ended_.Update(co_await call_.ReadOnly(&request));
      if (ended_.ok()) ended_.Update(co_await watch.Open(context_, request, caller));
    }
    while (ended_.ok()) {
      auto batch = co_await watch.stream->Next();
      if (!batch.ok()) co_return EndAll(batch.status());
      co_await Write(Encode(watch, *std::move(batch)));
    }
  }

  base::Task<void> ServeMany(const Caller& caller) {
    while (ended_.ok()) {
      const std::optional<std::string> message = co_await call_.Read();
      if (!ended_.ok() || !message.has_value()) break;
      pb::WatchManyRequest request;
      const absl::Status parsed = ParseRequest(*message, &request);
      if (!parsed.ok()) EndAll(parsed);
      if (parsed.ok()) co_await Handle(request, caller);
    }
    co_await scope_.Stop();
  }

 private:
  static std::string Encode(OpenWatch& watch, watch::Batch batch) {
    pb::WatchResponse response;
    watch.Fill(std::move(batch), &response);
    return response.SerializeAsString();
  }

  void EndAll(const absl::Status& why) {
    if (!ended_.ok()) return;
    ended_ = why;
    for (auto& [id, watch] : watches_) {
      if (watch.stream != nullptr) watch.stream->End(why);
      watch.credited.Pulse();
    }
    call_.StopReading();
  }

  // A status cannot overtake a response, so the call is cancelled if a watch ends while the client reads nothing.
  base::Task<void> Write(std::string response) {
    call_.StartWrite(std::move(response));
    const auto has_ended = [](const auto& each) {
      return each.second.stream != nullptr && !each.second.cancelled && each.second.stream->ended();
    };
    while (!co_await call_.written().WaitUntil(context_.DeadlineIn(absl::Seconds(1)))) {
      if (!ended_.ok() || std::ranges::any_of(watches_, has_ended)) call_.Cancel();
    }
  }

  base::Task<void> Handle(const pb::WatchManyRequest& request, const Caller& caller) {
    for (const pb::WatchCredit& credit : request.credits()) {
      const auto found = watches_.find(credit.id());
      if (found == watches_.end() || !found->second.window.has_value()) continue;
      *found->second.window = std::min<int64_t>(*found->second.window + credit.bytes(), UINT32_MAX);
      found->second.credited.Pulse();
    }
    if (!request.credits().empty()) co_return;
    const uint64_t id = request.id();
    if (!request.has_start()) {
      if (const auto found = watches_.find(id); found != watches_.end()) {
        found->second.cancelled = true;
        found->second.stream->End(absl::CancelledError("the watch was cancelled"));
        found->second.credited.Pulse();
      }
      co_return;
    }
    if (watches_.contains(id))
      co_return EndAll(
          base::InvalidRequest(base::StrCat("a watch with the id ", id, " is open already")));
    if (request.window_bytes() != 0) watches_[id].window = request.window_bytes();
    const absl::Status opened = co_await watches_[id].Open(context_, request.start(), caller);
    if (opened.ok()) {
      scope_.Spawn(Forward(id));
    } else {
      co_await Send(id, opened);
    }
  }

  base::Task<void> Forward(uint64_t id) {
    for (bool open = true; open && ended_.ok();) {
      OpenWatch& watch = watches_.at(id);
      // The service may end the watch too, which gives no signal.
      while (watch.window.value_or(1) <= 0 && ended_.ok() && !watch.stream->ended())
        co_await watch.credited.WaitUntil(context_.DeadlineIn(absl::Seconds(1)));
      auto batch = co_await watch.stream->Next();
      open = batch.ok();
      co_await Send(id, std::move(batch));
    }
  }

  base::Task<void> Send(uint64_t id, absl::StatusOr<watch::Batch> batch) {
    const auto turn = co_await writing_.Acquire(1);
    pb::WatchManyResponse response;
    response.set_id(id);
    if (batch.ok()) {
      OpenWatch& watch = watches_.at(id);
      watch.Fill(*std::move(batch), response.mutable_response());
      if (watch.window.has_value()) *watch.window -= static_cast<int64_t>(response.ByteSizeLong());
    } else {
      ToError(batch.status(), response.mutable_error());
      watches_.erase(id);
    }
    if (ended_.ok()) co_await Write(response.SerializeAsString());
  }

  StreamCall& call_;
  CallContext& context_;
  std::map<uint64_t, OpenWatch> watches_;
  absl::Status ended_;
  base::Semaphore writing_{1};
  base::Scope scope_;
};

}  // namespace

base::Task<absl::Status> ServeWatch(StreamCall& call) {
  WatchCall watches(call);
  co_return co_await watches.Serve(&WatchCall::ServeOne);
}

base::Task<absl::Status> ServeWatchMany(StreamCall& call) {
  WatchCall watches(call);
  co_return co_await watches.Serve(&WatchCall::ServeMany);
}

}  // namespace tholos::node
