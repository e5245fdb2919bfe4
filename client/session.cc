#include "client/session.h"

#include <grpcpp/client_context.h>
#include <grpcpp/support/client_callback.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/strings.h"
#include "proto/session_shards.h"

namespace tholos::client {

namespace pb = ::tholos::v1;

namespace {

// By default nginx takes 1 MiB in the body of one request, and waits a minute for its next part.
constexpr size_t kStreamBytesMax = 1'000'000;
constexpr absl::Duration kStreamAgeMax = absl::Seconds(30);
// Each stream has its own window. So that the node can still slow a session down, no further one opens beyond this.
constexpr size_t kUnansweredBytesMax = 8 << 20;
constexpr size_t kSharedRequestBytes = 256 << 10;
// Its id, its tag and length, and the prefix of a message.
constexpr size_t kFramingBytesOfCall = 24;

bool SpeaksAgainstNode(const pb::Error& error) {
  return error.code() == grpc::UNAUTHENTICATED ||
         error.detail().cause() == pb::ErrorDetail::STOPPING ||
         (error.code() == grpc::UNAVAILABLE &&
          error.detail().cause() != pb::ErrorDetail::REQUEST_ID);
}

}  // namespace

// It deletes itself when gRPC is done with it. The session's lock guards its fields. gRPC runs no reaction inside a call of ours.
class Session::Stream final
    : public grpc::ClientBidiReactor<pb::SessionRequest, pb::SessionResponse> {
 public:
  Stream(std::shared_ptr<Session> session, base::MonotonicTime now)
      : link(session->route_->Use(now)),
        began(now),
        allowance(session->route_->patience()),
        session_(std::move(session)) {
    context.AddMetadata(kNoticesHeader, "1");
    context.AddMetadata(kLoginKeyHeader, session_->route_->login_key());
    if (const std::optional<int> shard = session_->wanted_shard_)
      context.AddMetadata(kShardHeader, std::to_string(*shard));
    link.stub->async()->Session(&context, this);
    AddHold();
    StartRead(&response_);
    StartWrite(&request);  // It is empty. That it was written shows that there is a connection.
    StartCall();
  }

  // Nothing further is written.
  void EndWrites() {
    ends_writes = true;
    if (writes || !std::exchange(is_held_, false)) return;
    if (!is_broken) StartWritesDone();
    RemoveHold();
  }

  void Hear(base::MonotonicTime now) {
    if (!std::exchange(was_heard, true) && has_connected_)
      session_->route_->NoteConnecting(now - began);
    allowance = gets_notices ? kSilenceMax : absl::InfiniteDuration();
  }

  void AwaitLarge(bool awaits) {
    if (std::exchange(awaits_large, awaits) != awaits)
      session_->route_->large_responses += awaits ? 1 : -1;
    if (awaits) allowance = absl::InfiniteDuration();
  }

  const Channels::Link link;
  const base::MonotonicTime began;
  grpc::ClientContext context;
  pb::SessionRequest request;  // gRPC's while it `writes`
  size_t bytes = 0;
  absl::Duration allowance;  // of silence, from now on
  bool writes = true;
  bool ends_writes = false;
  bool is_broken = false;
  bool was_heard = false;
  bool gets_notices = false;
  bool awaits_large = false;
  bool is_silent = false;

 private:
  void OnReadInitialMetadataDone(bool ok) override {
    const auto& metadata = context.GetServerInitialMetadata();
    // gRPC also reports metadata for a call that has only a status.
    if (!ok || metadata.empty()) return;
    // The count bounds the streams of a connection.
    constexpr int kShardsMax = 1024;
    const int count = NumberInMetadata(metadata, kShardCountHeader, kShardsMax).value_or(0);
    const std::optional<int> index = NumberInMetadata(metadata, kShardHeader, count - 1);
    const std::lock_guard lock(session_->mutex_);
    if (!was_heard) Hear(session_->clock_.Now());
    if (!index.has_value()) return;
    session_->sharding_bits_ = NumberInMetadata(metadata, kShardingBitsHeader, 63).value_or(0);
    session_->shard_.store({*index, count}, std::memory_order_relaxed);
    session_->wanted_shard_ = session_->wanted_shard_.value_or(*index);
  }

  void OnReadDone(bool ok) override {
    if (ok) {
      session_->OnResponse(*this, response_);
      return StartRead(&response_);
    }
    const std::lock_guard lock(session_->mutex_);
    is_broken = true;
    EndWrites();
  }

  void OnWriteDone(bool ok) override {
    std::unique_lock lock(session_->mutex_);
    writes = false;
    is_broken |= !ok;
    if (ends_writes || is_broken) EndWrites();
    session_->Proceed(std::move(lock));
  }

  void OnDone(const grpc::Status& status) override {
    session_->OnEnded(*this, status);
    delete this;
  }

  const std::shared_ptr<Session> session_;
  const bool has_connected_ = !link.is_connected();  // It has had to make the connection.
  pb::SessionResponse response_;
  bool is_held_ = true;  // gRPC keeps the stream for whoever writes.
};

Session::Session(std::shared_ptr<Route> route, Lost lost, std::optional<int> shard)
    : route_(std::move(route)), lost_(std::move(lost)), wanted_shard_(shard) {}

void Session::Submit(pb::SessionCall call, base::MonotonicTime give_up, Done done) {
  const size_t bytes = call.ByteSizeLong() + kFramingBytesOfCall;
  std::unique_lock lock(mutex_);
  if (is_cancelled_) {
    lock.unlock();
    return done(nullptr, {absl::UnavailableError(route_->address() + ": the connection is closed"),
                          /*no_answer=*/true, /*sent=*/false});
  }
  call.set_id(next_id_++);
  open_.emplace(call.id(), Open{give_up, std::move(done), bytes});
  open_count_.store(open_.size(), std::memory_order_relaxed);
  queued_.push_back(std::move(call));
  Proceed(std::move(lock));
}

void Session::Proceed(std::unique_lock<std::mutex> lock) {
  if (is_cancelled_ || (current_ != nullptr && (current_->writes || current_->is_broken))) return;
  while (!queued_.empty() && !open_.contains(queued_.front().id())) queued_.pop_front();
  if (queued_.empty()) return;
  const base::MonotonicTime now = clock_.Now();
  // A stream that has carried nothing is used in any case, so that slow connections make progress.
  if (current_ != nullptr &&
      (current_->bytes == 0 || route_->Use(now).stub == current_->link.stub) && FillRequest()) {
    Stream* const stream = current_;
    stream->writes = true;
    lock.unlock();
    return stream->StartWrite(&stream->request);
  }
  CloseCurrent();
  if (sent_bytes_ <= std::max(kUnansweredBytesMax, 2 * open_.at(queued_.front().id()).bytes))
    streams_.push_back(current_ = new Stream(shared_from_this(), now));
}

bool Session::FillRequest() {
  current_->request.Clear();
  const size_t before = current_->bytes;
  for (; !queued_.empty() && current_->bytes - before < kSharedRequestBytes; queued_.pop_front()) {
    const auto found = open_.find(queued_.front().id());
    if (found == open_.end()) continue;
    Open& call = found->second;
    if (current_->bytes > 0 && current_->bytes + call.bytes > kStreamBytesMax) break;
    call.stream = current_;
    current_->bytes += call.bytes;
    sent_bytes_ += call.bytes;
    *current_->request.add_calls() = std::move(queued_.front());
  }
  return current_->bytes > before;
}

void Session::CloseCurrent() {
  if (current_ != nullptr) std::exchange(current_, nullptr)->EndWrites();
}

Session::Done Session::Remove(Calls::iterator call) {
  if (call->second.stream != nullptr) sent_bytes_ -= call->second.bytes;
  Done done = std::move(call->second.done);
  open_.erase(call);
  open_count_.store(open_.size(), std::memory_order_relaxed);
  return done;
}

void Session::OnResponse(Stream& stream, pb::SessionResponse& response) {
  std::vector<std::pair<Done, pb::SessionAnswer*>> answered;
  answered.reserve(static_cast<size_t>(response.answers_size()));
  const base::MonotonicTime now = clock_.Now();
  std::unique_lock lock(mutex_);
  heard_ = true;
  stream.gets_notices |= response.has_notice();
  stream.Hear(now);
  stream.AwaitLarge(response.notice().large_response());
  bool distrusts = response.notice().leave();
  for (pb::SessionAnswer& answer : *response.mutable_answers()) {
    distrusts |= answer.has_error() && SpeaksAgainstNode(answer.error());
    // A call that was given up is not there.
    if (const auto call = open_.find(answer.id()); call != open_.end())
      answered.emplace_back(Remove(call), &answer);
  }
  if (distrusts) route_->Distrust(stream.link, now);
  ++delivering_;
  Proceed(std::move(lock));
  for (auto& [done, answer] : answered) done(answer, Failure{});
  --delivering_;
}

bool Session::Sweep(base::MonotonicTime now) {
  std::vector<Done> overdue;
  std::unique_lock lock(mutex_);
  for (auto next = open_.begin(); next != open_.end();) {
    const auto call = next++;
    if (call->second.give_up > now) continue;
    // Whatever it has announced, a node responds by the call's deadline.
    if (Stream* const stream = call->second.stream)
      stream->allowance = std::min(stream->allowance, kSilenceMax);
    overdue.push_back(Remove(call));
  }
  // Time in which this process has not run does not count.
  const absl::Duration passed = std::min(now - std::exchange(swept_at_, now), absl::Seconds(1));
  for (Stream* const stream : streams_) {
    // On a slow link, a new stream waits behind the bytes of the earlier ones.
    if (delivering_ > 0 || (!stream->was_heard && stream != streams_.front())) continue;
    if (route_->large_responses > 0 && !stream->awaits_large) continue;
    stream->allowance -= std::min(passed, now - stream->began);
    if (stream->allowance > absl::ZeroDuration() || std::exchange(stream->is_silent, true))
      continue;
    if (!stream->was_heard) route_->NoteConnecting(now - stream->began);
    stream->context.TryCancel();
  }
  if (current_ != nullptr && current_->was_heard &&
      (now - current_->began > kStreamAgeMax || !current_->link.is_connected()))
    CloseCurrent();
  const bool heard = std::exchange(heard_, false);
  Proceed(std::move(lock));
  for (Done& done : overdue) {
    done(nullptr, Failure{absl::DeadlineExceededError(base::StrCat(
                      route_->address(), " has not answered in time; a write may be applied"))});
  }
  return heard;
}

void Session::OnEnded(Stream& stream, const grpc::Status& status) {
  std::vector<std::pair<Done, bool>> failed;  // and whether it was sent
  std::unique_lock lock(mutex_);
  stream.AwaitLarge(false);
  const bool was_current = current_ == &stream;
  if (was_current) current_ = nullptr;
  for (auto next = open_.begin(); next != open_.end();) {
    const auto call = next++;
    const bool was_sent = call->second.stream == &stream;
    if (was_sent || (call->second.stream == nullptr && (was_current || is_cancelled_)))
      failed.emplace_back(Remove(call), was_sent);
  }
  const bool is_lost =
      !is_cancelled_ && (stream.is_silent || status.error_code() == grpc::UNAVAILABLE ||
                         status.error_code() == grpc::UNIMPLEMENTED);
  if (!status.ok()) route_->Distrust(stream.link, clock_.Now());
  std::string reason = stream.is_silent ? "it is silent" : status.error_message();
  if (stream.bytes > kStreamBytesMax && !is_lost)
    base::StrAppend(&reason, ". A proxy may refuse a request of ", stream.bytes, " bytes");
  const Failure unsent{
      absl::UnavailableError(base::StrCat(
          route_->address(), ": ", stream.was_heard ? "the connection broke" : "cannot be reached",
          ": ", reason)),
      /*no_answer=*/true, /*sent=*/false};
  const Failure sent{
      absl::AbortedError(base::StrCat("the connection to ", route_->address(), " broke (", reason,
                                      "); a write may be applied")),
      /*no_answer=*/true, /*sent=*/true};
  const Loss loss{unsent.status, stream.was_heard, stream.is_silent};
  Proceed(std::move(lock));
  if (is_lost && lost_ != nullptr) lost_(loss);
  for (auto& [done, was_sent] : failed) done(nullptr, was_sent ? sent : unsent);
  const std::lock_guard again(mutex_);
  std::erase(streams_, &stream);
  stream_ended_.notify_all();
}

void Session::Cancel() {
  const std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  for (Stream* const stream : streams_) stream->context.TryCancel();
}

void Session::AwaitStreams() {
  std::unique_lock lock(mutex_);
  stream_ended_.wait(lock, [this] { return streams_.empty(); });
}

}  // namespace tholos::client
