#include "node/grpc/session_reactor.h"

#include <google/protobuf/arena.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/async/event.h"
#include "base/async/run_now.h"
#include "base/async/scheduler.h"
#include "base/async/scope.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/errors.h"
#include "node/grpc/convert.h"
#include "node/grpc/status.h"
#include "proto/session_shards.h"
#include "proto/tholos/v1/tholos.pb.h"

namespace tholos::node {
namespace {

namespace pb = ::tholos::v1;

// The calls of one message, parsed into memory that goes with the last of them.
struct Calls {
  google::protobuf::Arena arena;
  pb::SessionRequest& request = *pb::SessionRequest::default_instance().New(&arena);
  int64_t bytes = 0;
  base::MonotonicTime arrived;
};

// Answers as the fields of a SessionResponse, one after the other: its encoding.
struct Answers {
  std::string encoded;
  int count = 0;
  int64_t bytes = 0;  // admitted, to be given back when gRPC has taken them

  // `size` is the answer's ByteSizeLong.
  void Add(const pb::SessionAnswer& answer, size_t size) {
    constexpr uint64_t kTag = pb::SessionResponse::kAnswersFieldNumber << 3 | 2;
    base::PutVarint(&encoded, kTag);

    base::PutVarint(&encoded, size);
    const size_t start = encoded.size();
    encoded.resize(start + size);
    auto* const target = reinterpret_cast<uint8_t*>(encoded.data() + start);
    THOLOS_CHECK(answer.SerializeWithCachedSizesToArray(target) == target + size);
    ++count;
  }
  void Append(Answers more) {
    count += more.count;
    bytes += more.bytes;
    if (encoded.empty()) {
      encoded = std::move(more.encoded);
    } else {
      encoded += more.encoded;
    }
  }
};

// The responses that wait. Each has one answer, or stays well below the 4 MiB that clients accept by default.
struct Responses {
  static constexpr size_t kBytes = 1 << 20;
  std::deque<Answers> all;
  int64_t bytes = 0;  // admitted

  void Append(Answers more) {
    bytes += more.bytes;
    if (all.empty() || all.back().encoded.size() + more.encoded.size() > kBytes) all.emplace_back();
    all.back().Append(std::move(more));
  }
};

// A message of these bytes, which are not copied.
grpc::ByteBuffer MessageOf(std::string encoded) {
  auto* const kept = new std::string(std::move(encoded));
  const grpc::Slice slice(
      kept->data(), kept->size(), [](void* bytes) { delete static_cast<std::string*>(bytes); },
      kept);
  return {&slice, 1};
}

// gRPC calls the On... methods from its own threads, the tasks answer from the session's shard; the
// mutex guards what both touch. What is answered in one turn of the shard goes to gRPC together.
// Finish is called once: when the client has stopped sending (or vanished) and every call was
// answered.
class Session : public SessionReactor {
 public:
  Session(CallContext& context, grpc::CallbackServerContext* call, int shard)
      : context_(context),
        call_(call),
        shard_(context.shard(shard)),
        claim_(context.logins().ClaimOf(*call)) {
    call->AddInitialMetadata(kShardHeader, std::to_string(shard));
    call->AddInitialMetadata(kShardCountHeader, std::to_string(context.shard_count()));
    call->AddInitialMetadata(kShardingBitsHeader, std::to_string(context.sharding_bits()));
    StartSendInitialMetadata();
    StartRead(&request_);
  }

  void OnReadDone(bool ok) override {
    auto calls = std::make_shared<Calls>();
    calls->bytes = ok ? static_cast<int64_t>(request_.Length()) : 0;
    calls->arrived = context_.Now();
    const bool parsed = ok && Parse(&calls->request);
    const int count = parsed ? calls->request.calls_size() : 0;
    Next next;
    {
      absl::MutexLock lock(&mutex_);
      calls_in_work_ += count;
      if (count > 0) unstarted_bytes_ += calls->bytes;
      read_wanted_ = parsed;
      reads_ended_ = !parsed;
      if (ok && !parsed) end_ = grpc::Status(grpc::INVALID_ARGUMENT, "malformed SessionRequest");
      next = Decide();
    }
    if (count > 0) {
      shard_.Post([this, calls = std::move(calls)]() mutable {
        unstarted_.push_back(std::move(calls));
        if (unstarted_.size() == 1 &&
            !shard_.scheduler()->TryRunNow(owner_, [this] { StartCalls(); }))
          shard_.PostFor(owner_, [this] { StartCalls(); });
      });
    }
    Do(next);
  }

  void OnWriteDone(bool ok) override {
    Next next;
    {
      absl::MutexLock lock(&mutex_);
      writing_ = false;
      context_.Give(std::exchange(writing_bytes_, 0), key_);
      if (!ok) broken_ = true;
      next = Decide();
    }
    Do(next);
  }

  void OnDone() override { delete this; }

 private:
  // Consumes what was read.
  bool Parse(pb::SessionRequest* batch) {
    return grpc::SerializationTraits<pb::SessionRequest>::Deserialize(&request_, batch).ok();
  }

  // Starts calls for one slice, in the order in which they came.
  void StartCalls() {
    if (IsIdentified()) owner_ = context_.callers().OwnerOf(key_, **caller_);
    const int check_mask = base::IsContended() ? 1 : 15;
    for (int started = 0; !unstarted_.empty(); ++started) {
      if (started > 0 && (started & check_mask) == 0 && base::SliceIsOver())
        return shard_.PostFor(owner_, [this] { StartCalls(); });
      const base::OwnerScope scope(owner_);
      Run(running_.Enter(), unstarted_.front(), next_call_++);
      if (next_call_ < unstarted_.front()->request.calls_size()) continue;
      NoteStarted(unstarted_.front()->bytes);
      unstarted_.pop_front();
      if (shown_ != nullptr) shown_->CountRequest(next_call_);
      next_call_ = 0;
    }
  }

  // The session goes on, because the last call has not been flushed yet.
  void NoteStarted(int64_t bytes) {
    if (unstarted_bytes_.fetch_sub(bytes) < kUnstartedBytesMax) return;
    Next next;
    {
      absl::MutexLock lock(&mutex_);
      next = Decide();
    }
    Do(next);
  }

  base::RunningNow Run(base::Gate::Holder, std::shared_ptr<Calls> calls, int index) {
    const pb::SessionCall& call = calls->request.calls(index);
    CallContext::Admission admission = context_.Admit(
        static_cast<int64_t>(call.ByteSizeLong()) + CallContext::kSessionCallBytes, key_, call_);
    if (!IsIdentified()) {
      co_await Identify();
      base::ExchangeOwner(owner_);
    }
    const auto caller = caller_;
    absl::Status admitted = caller->status();
    if (admitted.ok() && (*caller)->needs_anonymous_role) {
      admitted = co_await context_.logins().CheckAnonymous();
    }
    if (!admission) {
      AnswerError(context_.Refusal(), NewAnswer(call));
    } else if (!admitted.ok()) {
      AnswerError(admitted, NewAnswer(call));
    } else if (call.has_prepare()) {
      const auto info = co_await context_.queries().Prepare(
          call.prepare().query(), {.keyspace = call.prepare().keyspace(), .who = (*caller)->who});
      if (info.ok()) {
        ToPrepareResponse(*info, NewAnswer(call)->mutable_prepare());
      } else {
        AnswerError(info.status(), NewAnswer(call));
      }
    } else if (call.has_batch()) {
      auto result =
          co_await RunBatch(context_, call.batch(), DeadlineOf(call, *calls), **caller, admission);
      AnswerResult(std::move(result), {.format = call.batch().row_format()}, NewAnswer(call));
    } else if (const cql::RowsResult* rows =
                   ExecuteAtOnce(context_.queries(), call.execute(), (*caller)->who)) {
      cql::QueryResult result{.result = *rows};
      admission.AddAnswer(result);
      AnswerResult(std::move(result), ResponseOptionsOf(context_, call.execute()), NewAnswer(call));
    } else if (call.has_execute()) {
      const pb::ExecuteRequest& request = call.execute();
      CallPage page{.paging_state = request.paging_state()};
      auto result = co_await RunExecute(context_, request, page, DeadlineOf(call, *calls), **caller,
                                        admission);
      ResponseOptions options = ResponseOptionsOf(context_, request);
      options.arrays = &page.arrays;
      AnswerResult(std::move(result), options, NewAnswer(call));
    } else {
      AnswerError(base::InvalidRequest("a call that is neither prepare, execute nor batch"),
                  NewAnswer(call));
    }
    Stage(admission.Release());
  }

  // One login serves all calls. After it has failed or ended, the next call checks the stream's credentials again.
  bool IsIdentified() const { return caller_ != nullptr && caller_->ok() && !login_ended_; }
  base::Task<void> Identify() {
    if (std::exchange(identifying_, true)) {
      co_await identified_.Wait();
      co_return;
    }
    identified_.Reset();
    caller_ =
        std::make_shared<const absl::StatusOr<Caller>>(co_await context_.logins().Identify(claim_));
    if (caller_->ok()) {
      owner_ = context_.callers().OwnerOf(key_, **caller_);
      shown_ = context_.callers().Show(*call_, claim_.peer, **caller_);
    }
    login_ended_ = false;
    identifying_ = false;
    identified_.Set();
  }

  base::Deadline DeadlineOf(const pb::SessionCall& call, const Calls& message) const {
    const ClientServiceOptions& options = context_.options();
    return message.arrived +
           (call.timeout_ms() == 0
                ? options.timeout_default.get()
                : std::min(absl::Milliseconds(call.timeout_ms()), options.timeout_max));
  }

  // The one answer that is being made; it is made without waiting, and staged.
  pb::SessionAnswer* NewAnswer(const pb::SessionCall& call) {
    answer_.Clear();
    answer_.set_id(call.id());
    return &answer_;
  }

  void AnswerError(const absl::Status& error, pb::SessionAnswer* answer) {
    context_.failures().Note(error);
    login_ended_ |= cql::auth::IsLoginEnded(error);
    ToError(error, answer->mutable_error());
  }

  void AnswerResult(absl::StatusOr<cql::QueryResult> result, const ResponseOptions& options,
                    pb::SessionAnswer* answer) {
    if (result.ok()) {
      ToExecuteResponse(*std::move(result), options, answer->mutable_execute());
    } else {
      AnswerError(result.status(), answer);
    }
  }

  // `bytes`: to be given back when gRPC has taken the answer.
  void Stage(int64_t bytes) {
    const size_t size = answer_.ByteSizeLong();
    const bool is_first = staged_.empty();
    if (is_first || staged_.back().encoded.size() + size > Responses::kBytes)
      staged_.emplace_back();
    staged_.back().Add(answer_, size);
    staged_.back().bytes += bytes;
    // A large answer's memory is not kept for the next one.
    if (size > kKeptAnswerBytes) answer_ = pb::SessionAnswer();
    if (!is_first) return;
    shard_.Post([this] { Flush(); });
  }

  void Flush() {
    Next next;
    {
      absl::MutexLock lock(&mutex_);
      for (Answers& answers : staged_) {
        calls_in_work_ -= answers.count;
        ready_.Append(std::move(answers));
      }
      staged_.clear();
      next = Decide();
    }
    Do(next);
  }

  // What to start now. Decided under the lock, done outside of it: gRPC may call back at once, and
  // after Finish the session may be gone.
  struct Next {
    bool read = false;
    bool write = false;
    bool watch = false;
    bool finish = false;
  };

  Next Decide() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Next next;
    if (broken_) {
      context_.Give(ready_.bytes, key_);
      ready_ = {};
    }
    if (read_wanted_ && unstarted_bytes_ < kUnstartedBytesMax &&
        calls_in_work_ < context_.options().session_calls_max &&
        (calls_in_work_ == 0 || !context_.Crowded(key_)) &&
        ready_.bytes + writing_bytes_ < context_.options().session_answer_bytes_max) {
      read_wanted_ = false;
      next.read = true;
    }
    if (!writing_ && !ready_.all.empty()) {
      writing_ = true;
      to_write_ = std::move(ready_.all.front().encoded);
      writing_bytes_ = ready_.all.front().bytes;
      ready_.bytes -= writing_bytes_;
      ready_.all.pop_front();
      next.write = true;
      // Small ones are not worth it: they fit into gRPC's window, or others come behind them.
      next.watch = writing_bytes_ > kWatchedBytes && !watched_;
      if (next.watch) watched_ = true;
      write_began_ = context_.Now();
    }
    if (!finished_ && reads_ended_ && calls_in_work_ == 0 && !writing_ && !watched_) {
      finished_ = true;
      next.finish = true;
    }
    return next;
  }

  void Do(Next next) {
    if (next.read) StartRead(&request_);
    if (next.write) Write();
    if (next.watch) shard_.Post([this] { base::SpawnDetached(shard_, Watch()); });
    if (next.finish) Finish(end_);
  }

  // By whoever set writing_, and nobody else until the write is done.
  void Write() {
    response_ = MessageOf(std::exchange(to_write_, {}));
    StartWrite(&response_);
  }

  // Cancels the stream if the client does not take the answers that are being written. Ends soon
  // after they are written, and the session not before.
  base::Task<void> Watch() {
    std::optional<Next> next;
    while (!next.has_value()) {
      co_await never_.WaitUntil(context_.DeadlineIn(kWatchPeriod));
      bool stalled = false;
      {
        absl::MutexLock lock(&mutex_);
        if (writing_) {
          stalled = context_.Now() > write_began_ + context_.options().stall_timeout;
        } else {
          watched_ = false;
          next = Decide();
        }
      }
      if (stalled) call_->TryCancel();
    }
    Do(*next);
  }

  // Calls that wait for their slice are not admitted yet. Beyond this, the stream is not read.
  static constexpr int64_t kUnstartedBytesMax = 1 << 20;
  static constexpr int64_t kWatchedBytes = 64 << 10;
  static constexpr size_t kKeptAnswerBytes = 64 << 10;
  static constexpr absl::Duration kWatchPeriod = absl::Milliseconds(100);

  CallContext& context_;
  grpc::CallbackServerContext* const call_;
  base::Loop& shard_;
  const Claim claim_;
  const uint64_t key_ = Callers::KeyOf(claim_);
  grpc::ByteBuffer request_;   // gRPC's while a read is under way
  std::string to_write_;       // of whoever set writing_
  grpc::ByteBuffer response_;  // gRPC's while a write is under way
  // These belong to the shard.
  base::Gate running_;
  std::deque<std::shared_ptr<Calls>> unstarted_;
  int next_call_ = 0;  // of the first of them
  base::WorkOwner owner_ = base::WorkOwner::Logins();
  std::shared_ptr<cql::ConnectedClient> shown_;  // may be null
  bool identifying_ = false;
  base::Event identified_;
  std::shared_ptr<const absl::StatusOr<Caller>> caller_;
  bool login_ended_ = false;
  pb::SessionAnswer answer_;
  std::vector<Answers> staged_;
  std::atomic<int64_t> unstarted_bytes_ = 0;
  absl::Mutex mutex_;
  Responses ready_ ABSL_GUARDED_BY(mutex_);
  int64_t writing_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool watched_ ABSL_GUARDED_BY(mutex_) = false;
  base::MonotonicTime write_began_ ABSL_GUARDED_BY(mutex_);
  base::Event never_;  // lets Watch sleep
  int calls_in_work_ ABSL_GUARDED_BY(mutex_) = 0;
  bool reads_ended_ ABSL_GUARDED_BY(mutex_) = false;
  bool read_wanted_ ABSL_GUARDED_BY(mutex_) = false;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool broken_ ABSL_GUARDED_BY(mutex_) = false;
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
  grpc::Status end_;  // written before reads_ended_ is set, read once it is
};

}  // namespace

SessionReactor* StartSession(CallContext& context, grpc::CallbackServerContext* call) {
  // A client may ask for a shard that the node had before a restart.
  const std::optional<int> wanted =
      NumberInMetadata(call->client_metadata(), kShardHeader, context.shard_count() - 1);
  return new Session(context, call, wanted.has_value() ? *wanted : context.NextShardIndex());
}

}  // namespace tholos::node
