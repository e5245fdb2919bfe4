#include "node/grpc/client_call.h"

#include "base/async/scope.h"
#include "base/status_macros.h"
#include "node/grpc/client_connection.h"
#include "node/grpc/status.h"
#include "proto/session_shards.h"

namespace tholos::node {
namespace {

// A token is taken for at most this long after it has expired.
constexpr absl::Duration kLoginReuse = absl::Seconds(1);
constexpr absl::Duration kNoticePeriod = absl::Seconds(1);
constexpr size_t kAnnouncedResponseBytes = 64 << 10;
// By then a node that stops has gone, and most clients have moved.
constexpr int kTicksOfUnreadySession = 2;

rpc::GrpcMessage NoticeMessage(bool leave, bool large_response) {
  static_assert(
      int{v1::SessionResponse::kNoticeFieldNumber} == v1::WatchResponse::kNoticeFieldNumber &&
      int{v1::SessionResponse::kNoticeFieldNumber} == v1::WatchManyResponse::kNoticeFieldNumber);
  v1::SessionResponse response;
  response.mutable_notice()->set_leave(leave);
  response.mutable_notice()->set_large_response(large_response);
  return rpc::MakeGrpcMessage(response.SerializeAsString());
}

}  // namespace

ClientCall::ClientCall(const CallStart& start)
    : context_(start.context),
      home_(start.connection.loop()),
      connection_(&start.connection),
      live_calls_(start.connection.live_calls()),
      credentials_(start.credentials),
      ends_at_(start.ends_at),
      wants_cluster_id_(start.wants_cluster_id),
      wants_notices_(start.headers.Find(kNoticesHeader).has_value()) {
  live_calls_.fetch_add(1, std::memory_order_relaxed);
  set_message_bytes_max(kMessageBytesMax);
}

ClientCall::~ClientCall() { live_calls_.fetch_sub(1, std::memory_order_release); }

ClientCall* ClientCall::Open(std::shared_ptr<ClientCall> call) {
  ClientCall* const result = call.get();
  result->self_ = std::move(call);
  return result;
}

void ClientCall::OnClosed(absl::Status /*why*/) {
  next_notice_.Cancel();
  HoldForStranger(0);
  GiveWindowBack();
  THOLOS_CHECK(arriving_.all == 0);
  const std::shared_ptr<ClientCall> last = std::move(self_);
  connection_ = nullptr;
  gone_.store(true, std::memory_order_relaxed);
  OnGone();
}

void ClientCall::SendMetadata(std::vector<rpc::GrpcHeader> metadata) {
  if (std::exchange(wants_cluster_id_, false)) {
    metadata.push_back(
        {std::string(kClusterHeader), rpc::EncodeBinaryHeader(context_.logins().cluster_id())});
  }
  if (!metadata.empty()) SendHeaders(metadata);
}

void ClientCall::StartNotices() {
  if (!wants_notices_ || !is_open()) return;
  SendMetadata();
  SendNotice();
}

void ClientCall::SendNotice() {
  next_notice_.Start(context_.Now() + kNoticePeriod, [this] { SendNotice(); });
  if (idle()) Send(NoticeMessage(should_leave(), /*large_response=*/false));
}

void ClientCall::Respond(std::string response) {
  rpc::GrpcMessage message = rpc::MakeGrpcMessage(std::move(response));
  if (next_notice_.pending() && message.bytes() > kAnnouncedResponseBytes) {
    const rpc::GrpcMessage notice = NoticeMessage(should_leave(), /*large_response=*/true);
    message.head = base::StrCat(notice.head, notice.body, message.head);
  }
  Send(std::move(message));
}

void ClientCall::End(const absl::Status& status) {
  SendMetadata();
  Finish(ToGrpcStatus(status));
}

void ClientCall::CountRequests(int64_t count) const {
  if (connection_ != nullptr) connection_->CountRequests(count);
}

const Login* ClientCall::CurrentLogin(base::MonotonicTime now) const {
  const Login* const login = credentials_->login.get();
  return login != nullptr && now < login->expires && login->book == context_.logins().book()
             ? login
             : nullptr;
}

base::Task<absl::StatusOr<std::shared_ptr<const Login>>> ClientCall::LogIn() {
  return base::RunOn(home_, LogInAtHome());
}

base::Task<absl::StatusOr<std::shared_ptr<const Login>>> ClientCall::LogInAtHome() {
  has_tried_login_ = true;
  if (CurrentLogin(context_.Now()) == nullptr) {
    const base::OwnerScope scope(context_.callers().OwnerOfLogin(key()));
    co_await base::Yield();
    // Another call may have logged in meanwhile.
    if (CurrentLogin(context_.Now()) == nullptr) {
      cluster::RoleBook::Ptr book = context_.logins().book();
      THOLOS_CO_ASSIGN_OR_RETURN(Caller caller, co_await context_.logins().Identify(claim()));
      const base::WorkOwner owner = context_.callers().OwnerOf(caller, key());
      context_.callers().NoteLogin(key(), owner);
      credentials_->login = std::make_shared<const Login>(
          Login{std::move(caller), owner, std::move(book), context_.Now() + kLoginReuse});
    }
  }
  if (connection_ != nullptr) connection_->NoteLogin(*credentials_->login);
  co_return credentials_->login;
}

bool ClientCall::Charge() {
  const auto size = static_cast<int64_t>(buffered_ + held_for_stranger_);
  const bool grows = size > arriving_.all;
  // An application that starts opens many connections at once, with credentials that were valid before.
  const bool is_unknown = connection_->is_stranger() &&
                          context_.callers().OwnerOfLogin(key()) == base::WorkOwner::Logins();
  if (context_.HoldArriving({size, is_unknown ? size : 0}, traits_.is_shared, &arriving_) ||
      !grows || claim().is_local_socket)
    return true;
  const absl::Status refusal = base::Overloaded("too many bytes of requests are arriving at once");
  context_.failures().Note(refusal);
  RefuseInput();
  Abort(refusal);
  return false;
}

void ClientCall::HoldForStranger(size_t bytes) {
  if (connection_ == nullptr || !connection_->is_stranger()) bytes = 0;
  if (std::exchange(held_for_stranger_, bytes) != bytes) Charge();
}

void ClientCall::OnBulk() {
  if (has_large_window_ || connection_->is_stranger() || !context_.TakeWindow(kLargeWindowBytes))
    return;
  has_large_window_ = true;
  SetWindow(kLargeWindowBytes);
}

void ClientCall::GiveWindowBack() {
  if (!std::exchange(has_large_window_, false)) return;
  context_.GiveWindow(kLargeWindowBytes);
  SetWindow(kWindowBytes);
}

void ClientCall::OnBuffered(size_t bytes) {
  const bool grows = std::exchange(buffered_, bytes) < bytes;
  if (!Charge() || !grows || !takes_input() || !connection_->is_stranger() ||
      bytes <= kStrangerBytesMax)
    return;
  Pause();
  if (!std::exchange(logs_in_to_read_on_, true))
    base::SpawnDetached(home_, LogInToReadOn(shared_from_this()));
}

// An idle session is not sent away if its credentials are valid. If they are not, its first message gets the error.
base::Task<void> ClientCall::LogInToStay(std::shared_ptr<ClientCall> /*self*/) {
  (co_await LogInAtHome()).IgnoreError();
}

base::Task<void> ClientCall::LogInToReadOn(std::shared_ptr<ClientCall> /*self*/) {
  const auto login = co_await LogInAtHome();
  if (login.ok()) co_return Resume();
  RefuseInput();
  Abort(login.status());
}

absl::Duration ClientCall::Stall::Note(bool waits, uint32_t bytes_now) {
  ticks = std::exchange(bytes, bytes_now) == bytes_now && waits ? ticks + 1 : 0;
  return ticks * rpc::GrpcSocket::kTick;
}

void ClientCall::CheckTimeouts(base::MonotonicTime now) {
  if (traits_.is_shared && connection_->is_stranger() && !std::exchange(has_tried_login_, true))
    base::SpawnDetached(home_, LogInToStay(shared_from_this()));
  if (buffered_ == 0 && bytes_received() - input_.bytes < kBulkBytes) GiveWindowBack();
  const absl::Duration limit = context_.options().stall_timeout;
  const bool owes_request = takes_input() && (awaits_writer() || traits_.awaits_request);
  const bool owes_reading = is_finishing() || (awaits_reader() && !traits_.may_pause_reading);
  if (output_.Note(owes_reading, bytes_produced()) > limit) return Reset();
  if (input_.Note(owes_request, bytes_received()) > limit) {
    RefuseInput();
    return Abort(base::Overloaded("the request has stopped arriving"));
  }
  // A client that gets notices ends its session itself, so that no call is lost on its way.
  ticks_not_ready_ =
      traits_.is_shared && !wants_notices_ && should_leave() ? ticks_not_ready_ + 1 : 0;
  if (ticks_not_ready_ == kTicksOfUnreadySession)
    return Abort(absl::UnavailableError("the node is not ready: use another one"));
  if (now < ends_at_) return;
  if (awaits_reader()) return Reset();
  End(absl::DeadlineExceededError("the call's deadline has passed"));
}

}  // namespace tholos::node
