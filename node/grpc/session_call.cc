#include "node/grpc/session_call.h"

#include <charconv>
#include <deque>
#include <optional>
#include <utility>

#include "base/async/run_now.h"
#include "base/async/scheduler.h"
#include "base/errors.h"
#include "node/grpc/client_connection.h"
#include "node/grpc/proto_wire.h"
#include "node/grpc/statement.h"
#include "node/grpc/status.h"
#include "proto/session_shards.h"

namespace tholos::node {
namespace {

// A SessionCall, which refers to its message.
struct CallView {
  // False: it is malformed.
  bool Parse(std::string_view bytes) {
    using Call = v1::SessionCall;
    base::Reader in(bytes);
    for (WireField field; ReadWireField(in, &field);) {
      if (field.tag == VarintTag(Call::kIdFieldNumber)) id = field.number;
      if (field.tag == VarintTag(Call::kTimeoutMsFieldNumber))
        timeout_ms = static_cast<uint32_t>(field.number);
      if (field.tag == BytesTag(Call::kExecuteFieldNumber))
        Take(RequestKind::kExecute, field.bytes);
      if (field.tag == BytesTag(Call::kBatchFieldNumber)) Take(RequestKind::kBatch, field.bytes);
      if (field.tag == BytesTag(Call::kPrepareFieldNumber))
        Take(RequestKind::kPrepare, field.bytes);
    }
    return in.ok();
  }
  // Protobuf merges a message that comes in several fields.
  void Take(RequestKind next, std::string_view bytes) {
    if (std::exchange(kind, next) != next) {
      request = bytes;
    } else {
      if (request.data() != merged.data()) merged = request;
      request = merged.append(bytes);
    }
  }

  uint64_t id = 0;
  uint32_t timeout_ms = 0;
  std::optional<RequestKind> kind;
  std::string_view request;
  std::string merged;
};

// The encoding of a SessionResponse.
struct Answers {
  std::string encoded;
  int count = 0;
  // These are given back when the connection has taken it. Refusals count only in the second, which is the session's own.
  int64_t admitted_bytes = 0;
  int64_t bytes = 0;
};

// Empty: the session takes over no login, and leaves none.
std::string LoginSecretOf(const CallStart& start) {
  constexpr size_t kKeyBytesMin = 16;
  const std::string_view key = start.headers.Get(kLoginKeyHeader);
  if (key.size() < kKeyBytesMin) return "";
  return base::StrCat(key, "\n", start.credentials->cluster_header, "\n",
                      start.credentials->claim.authorization);
}

int ShardOfSession(const CallStart& start) {
  // A client may ask for a shard that the node had before a restart.
  const std::string_view text = start.headers.Get(kShardHeader);
  int shard = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), shard);
  return error == std::errc() && end == text.end() && shard >= 0 &&
                 shard < start.context.shard_count()
             ? shard
             : start.connection.shard();
}

// The home shard passes messages to the worker, which passes answers back. The session ends when the client has stopped sending and every
// call was answered.
class SessionCall final : public ClientCall {
 public:
  explicit SessionCall(const CallStart& start)
      : ClientCall(start),
        shard_(ShardOfSession(start)),
        worker_(context_.shard(shard_)),
        login_secret_(LoginSecretOf(start)) {
    traits_.is_shared = true;
  }

 private:
  // Calls that wait for their slice are not admitted yet. Beyond this, the stream is not read.
  static constexpr int64_t kUnstartedBytesMax = 256 << 10;
  static constexpr int64_t kMessageOverhead = 64;
  // A session whose calls are refused starts no further one while so much of its answers is not sent.
  static constexpr int64_t kRefusalBytesMax = 4 << 10;
  // A larger answer has a response of its own, and a response of this size takes no further one. So they stay far below the 4 MiB that
  // clients accept by default.
  static constexpr size_t kSharedResponseBytes = 256 << 10;

  struct Message {
    std::string bytes;
    base::MonotonicTime arrived;
    int64_t weight;      // in `unstarted_bytes_`
    size_t started = 0;  // of its bytes
  };

  // The home shard runs these.

  void OnOpened() override {
    SendMetadata({{kShardHeader, base::StrCat(shard_)},
                  {kShardCountHeader, base::StrCat(context_.shard_count())},
                  {kShardingBitsHeader, base::StrCat(context_.sharding_bits())}});
    StartNotices();
  }

  bool OnMessage(std::string_view bytes) override {
    // A stranger has one message waiting at most.
    const int64_t weight =
        connection()->is_stranger() ? kUnstartedBytesMax : std::ssize(bytes) + kMessageOverhead;
    if ((unstarted_bytes_ += weight) >= kUnstartedBytesMax) Pause();
    HoldForStranger(bytes.size());
    RunOn(worker_, [this, message = Message{KeepMessage(bytes), context_.Now(), weight}]() mutable {
      if (!end_.has_value()) unstarted_.push_back(std::move(message));
      if (is_starting_ || is_scheduled_) return;
      if (base::CurrentOwner().work_class == owner_.work_class) return StartCalls();
      if (!worker_.scheduler()->TryRunNow(owner_, [this] { StartCalls(); })) Schedule();
    });
    return true;
  }

  void OnPeerEnded(absl::Status why) override { Abort(why); }

  void Abort(const absl::Status& why) override {
    RunOn(worker_, [this, why] {
      if (!end_.has_value()) end_ = why;
      EndIfDone();
    });
  }

  void OnWritable() override {
    if (ready_.empty()) return;
    sending_ = std::move(ready_.front());
    ready_.pop_front();
    CountRequests(sending_.count);
    Respond(std::move(sending_.encoded));
    Deliver();
  }

  void OnProduced() override { GiveBack(std::exchange(sending_, {})); }

  void OnGone() override {
    OnProduced();
    Deliver();
  }

  void Deliver() {
    if (!is_open()) {
      for (const Answers& answers : ready_) GiveBack(answers);
      ready_.clear();
    } else if (!ready_.empty()) {
      WantToSend();
    } else if (status_.has_value()) {
      End(*status_);
    }
  }

  void GiveBack(const Answers& answers) {
    context_.Give(answers.admitted_bytes, key());
    unsent_bytes_ -= answers.bytes;
    if (awaits_sending_ && awaits_sending_.exchange(false)) RunOn(worker_, [this] { Schedule(); });
  }

  // The worker runs the rest.

  void Schedule() {
    if (unstarted_.empty() || std::exchange(is_scheduled_, true)) return;
    worker_.PostFor(owner_, [this, self = shared_from_this()] {
      is_scheduled_ = false;
      StartCalls();
    });
  }

  // Starts calls for one slice, in the order in which they came. Whatever stops it calls Schedule later.
  void StartCalls() {
    if (is_gone()) unstarted_.clear();
    if (unstarted_.empty()) return;
    if (!HasLogin()) {
      if (!std::exchange(is_logging_in_, true))
        base::SpawnDetached(worker_, RenewLogin(shared_from_this()));
      return;
    }
    if (login_.ok()) owner_ = context_.callers().OwnerOf((*login_)->caller, key());
    const base::OwnerScope scope(owner_);
    is_starting_ = true;
    const bool may_skip_admission = login_.ok() && context_.HasRoom(key());
    const int check_mask = base::IsContended() ? 1 : 15;
    for (int started = 1; !unstarted_.empty() && MayStart(); ++started) {
      const bool has_ended_message = StartNextCall(may_skip_admission);
      if ((has_ended_message && !HasLogin()) ||
          ((started & check_mask) == 0 && base::SliceIsOver()))
        break;
    }
    is_starting_ = false;
    // The answers that were made at once are admitted together.
    context_.Give(-unadmitted_bytes_, key());
    unsent_bytes_ += std::exchange(unadmitted_bytes_, 0);
    // Either the home shard sees the flag, or this sees what it has sent.
    if (!unstarted_.empty()) awaits_sending_ = true;
    if (!unstarted_.empty() && MayStart()) Schedule();
    EndIfDone();
  }

  bool MayStart() const {
    const ClientServiceOptions& options = context_.options();
    return running_ < options.session_calls_max &&
           unsent_bytes_ + unadmitted_bytes_ <
               (is_refused_ ? kRefusalBytesMax : options.session_answer_bytes_max) &&
           (unstarted_.front().started > 0 || running_ == 0 || !context_.Crowded(key()));
  }

  // Returns whether that was the last one of its message.
  bool StartNextCall(bool may_skip_admission) {
    Message& message = unstarted_.front();
    base::Reader in(std::string_view(message.bytes).substr(message.started));
    WireField field;
    if (ReadWireField(in, &field) && field.tag == BytesTag(v1::SessionRequest::kCallsFieldNumber)) {
      if (CallView call; call.Parse(field.bytes)) {
        Start(call, message.arrived, may_skip_admission);
      } else {
        in.Fail();
      }
    }
    if (!in.ok()) {
      end_ = absl::InvalidArgumentError("malformed SessionRequest");
      unstarted_.clear();
      return true;
    }
    message.started = message.bytes.size() - in.remaining();
    if (!in.AtEnd()) return false;
    const int64_t bytes = message.weight;
    unstarted_.pop_front();
    has_new_login_ = false;
    const int64_t before = unstarted_bytes_.fetch_sub(bytes);
    if (before >= kUnstartedBytesMax && before - bytes < kUnstartedBytesMax)
      RunOn(home_, [this] {
        HoldForStranger(0);
        Resume();
      });
    return true;
  }

  void Start(const CallView& call, base::MonotonicTime arrived, bool may_skip_admission) {
    if (!login_.ok()) return Refuse(call.id, login_.status());
    if (!call.kind.has_value())
      return Refuse(call.id,
                    base::InvalidRequest("a call that is neither prepare, execute nor batch"));
    is_refused_ = false;
    const ClientServiceOptions& options = context_.options();
    const base::Deadline deadline =
        arrived + (call.timeout_ms == 0
                       ? options.timeout_default.get()
                       : std::min(absl::Milliseconds(call.timeout_ms), options.timeout_max));
    ShortPath path = may_skip_admission
                         ? TryShortPath(context_, {*call.kind, call.request, deadline},
                                        (*login_)->caller.who, claim().host)
                         : NoShortPath{.may_retry = true};
    if (const auto* const read = std::get_if<ShortRead>(&path)) {
      return Answer(call.id, v1::SessionAnswer::kExecuteFieldNumber,
                    ResponseWriter::Estimate(*read->rows), nullptr, [&](std::string* out) {
                      context_.responses().Append(*read->rows, *read->options, out);
                    });
    }
    CallContext::Admission admission =
        Admit(std::ssize(call.request) + CallContext::kSessionCallBytes);
    if (!admission) return Refuse(call.id, context_.Refusal());
    if (running_++ == 0) while_running_ = shared_from_this();
    if (auto* const write = std::get_if<ShortWrite>(&path)) {
      AwaitWrite(call.id, std::move(admission), std::move(*write));
    } else {
      const base::OwnerScope scope(owner_);
      Run(call.id, *call.kind, std::string(call.request), deadline, *login_, std::move(admission),
          std::get<NoShortPath>(path));
    }
  }

  base::RunningNow AwaitWrite(uint64_t id, CallContext::Admission admission, ShortWrite write) {
    const absl::Status status = co_await std::move(write.task);
    if (status.ok()) {
      Answer(id, v1::SessionAnswer::kExecuteFieldNumber, 0, &admission, [&](std::string* out) {
        if (!write.warnings.empty())
          context_.responses().Append({.warnings = std::move(write.warnings)}, {}, out);
      });
    } else {
      Fail(id, status, &admission);
    }
    EndCall();
  }

  base::RunningNow Run(uint64_t id, RequestKind kind, std::string request, base::Deadline deadline,
                       std::shared_ptr<const Login> login, CallContext::Admission admission,
                       NoShortPath tried) {
    Statement statement(context_, kind, std::move(request), admission, tried);
    const absl::Status status = co_await statement.Run(login->caller, deadline);
    if (status.ok()) {
      Answer(id,
             kind == RequestKind::kPrepare ? v1::SessionAnswer::kPrepareFieldNumber
                                           : v1::SessionAnswer::kExecuteFieldNumber,
             statement.EstimateResponse(), &admission,
             [&](std::string* out) { statement.AppendResponse(out); });
    } else {
      Fail(id, status, &admission);
    }
    EndCall();
  }

  // The session may be gone afterwards. Whoever starts calls holds it.
  void EndCall() {
    const std::shared_ptr<ClientCall> last = --running_ == 0 ? std::move(while_running_) : nullptr;
    if (is_starting_) return;
    Schedule();
    EndIfDone();
  }

  // The node's budget is not charged for this answer, which would keep others out.
  void Refuse(uint64_t id, const absl::Status& why) {
    is_refused_ = true;
    CallContext::Admission none;
    Fail(id, why, &none);
  }

  void Fail(uint64_t id, const absl::Status& why, CallContext::Admission* admission) {
    context_.failures().Note(why);
    login_has_ended_ |= cql::auth::IsLoginEnded(why);
    v1::Error error;
    ToError(why, &error);
    Answer(id, v1::SessionAnswer::kErrorFieldNumber, error.ByteSizeLong(), admission,
           [&](std::string* out) { THOLOS_CHECK(error.AppendToString(out)); });
  }

  // `append` writes the fields of the answer's message. Without an admission, StartCalls must be running.
  void Answer(uint64_t id, int field, size_t expected_bytes, CallContext::Admission* admission,
              auto append) {
    const bool is_home = &worker_ == &home_;
    std::deque<Answers>& responses = is_home ? ready_ : staged_;
    const bool is_first = responses.empty();
    if (is_first || responses.back().encoded.size() + expected_bytes > kSharedResponseBytes)
      responses.emplace_back().encoded.reserve(
          expected_bytes + std::min(last_response_bytes_, kSharedResponseBytes) + 200);
    Answers& answers = responses.back();
    const size_t start = answers.encoded.size();
    {
      const NestedField answer(v1::SessionResponse::kAnswersFieldNumber, expected_bytes + 8,
                               &answers.encoded);
      PutVarintField(v1::SessionAnswer::kIdFieldNumber, id, &answers.encoded);
      const NestedField message(field, expected_bytes, &answers.encoded);
      append(&answers.encoded);
    }
    const auto size = static_cast<int64_t>(answers.encoded.size() - start);
    const int64_t admitted = admission != nullptr ? admission->Release() : size;
    last_response_bytes_ = answers.encoded.size();
    ++answers.count;
    answers.admitted_bytes += admitted;
    answers.bytes += std::max(admitted, size);
    if (admission == nullptr) {
      THOLOS_CHECK(is_starting_);
      unadmitted_bytes_ += size;
    } else {
      unsent_bytes_ += std::max(admitted, size);
    }
    if (!is_first) return;
    // A stream that is open takes its answers in a later piece of work.
    if (is_home && is_open()) return WantToSend();
    worker_.Post([this, self = shared_from_this()] { Publish(); });
  }

  void Publish(std::optional<absl::Status> status = std::nullopt) {
    RunOn(home_, [this, staged = std::exchange(staged_, {}), status = std::move(status)]() mutable {
      for (Answers& answers : staged) {
        if (ready_.empty() ||
            ready_.back().encoded.size() + answers.encoded.size() > kSharedResponseBytes) {
          ready_.push_back(std::move(answers));
          continue;
        }
        ready_.back().encoded += answers.encoded;
        ready_.back().count += answers.count;
        ready_.back().admitted_bytes += answers.admitted_bytes;
        ready_.back().bytes += answers.bytes;
      }
      if (status.has_value()) status_ = std::move(status);
      Deliver();
    });
  }

  void EndIfDone() {
    if (end_.has_value() && unstarted_.empty() && running_ == 0) Publish(end_);
  }

  // One login serves all calls. After it has failed or ended, the next message checks the stream's credentials again.
  bool HasLogin() const {
    return has_new_login_ || (login_.ok() && !login_has_ended_ &&
                              (!(*login_)->caller.needs_anonymous_role ||
                               (*login_)->book == context_.logins().book()));
  }

  // The home shard runs this. A client that renews its stream outlives a change of its password, as one endless stream does.
  base::Task<absl::StatusOr<std::shared_ptr<const Login>>> TakeOverOrLogIn() {
    const auto has_lasting = [this] {
      return connection() != nullptr && !login_secret_.empty() &&
             connection()->lasting_login().secret == login_secret_;
    };
    if (!std::exchange(has_had_login_, true) && has_lasting())
      co_return connection()->lasting_login().login;
    if (has_lasting()) connection()->lasting_login() = {};
    auto login = co_await LogIn();
    if (login.ok() && !(*login)->caller.needs_anonymous_role && !login_secret_.empty() &&
        connection() != nullptr)
      connection()->lasting_login() = {login_secret_, *login};
    co_return login;
  }

  base::Task<void> RenewLogin(std::shared_ptr<ClientCall> /*self*/) {
    login_ = co_await base::RunOn(home_, TakeOverOrLogIn());
    if (login_.ok()) owner_ = (*login_)->owner;
    has_new_login_ = true;
    login_has_ended_ = is_logging_in_ = false;
    Schedule();
  }

  const int shard_;
  base::Loop& worker_;
  const std::string login_secret_;
  std::atomic<int64_t> unstarted_bytes_ = 0;
  std::atomic<int64_t> unsent_bytes_ = 0;
  std::atomic<bool> awaits_sending_ = false;  // The worker wants to hear when they become fewer.

  // These belong to the home shard.
  std::deque<Answers> ready_;
  Answers sending_;
  std::optional<absl::Status> status_;  // It follows `ready_`.
  bool has_had_login_ = false;

  // These belong to the worker.
  std::deque<Message> unstarted_;
  std::deque<Answers> staged_;  // for another home shard
  int64_t unadmitted_bytes_ = 0;
  size_t last_response_bytes_ = 0;
  int running_ = 0;
  std::shared_ptr<ClientCall> while_running_;
  std::optional<absl::Status> end_;  // No further message is taken.
  base::WorkOwner owner_ = base::WorkOwner::Logins();
  absl::StatusOr<std::shared_ptr<const Login>> login_;
  bool has_new_login_ = false;  // It counts for the first message, even if it has failed.
  bool login_has_ended_ = false;
  bool is_logging_in_ = false;
  bool is_refused_ = false;  // its last call
  bool is_starting_ = false;
  bool is_scheduled_ = false;
};

}  // namespace

std::shared_ptr<ClientCall> StartSession(const CallStart& start) {
  return std::make_shared<SessionCall>(start);
}

}  // namespace tholos::node
