#include "client/connection.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/executor.h"

namespace tholos::client {

namespace {

constexpr absl::Duration kFirstPause = absl::Milliseconds(100);
constexpr absl::Duration kLongestPause = absl::Seconds(5);

}  // namespace

Connection::Connection(std::string address, Channels& channels, absl::AnyInvocable<void()> lost)
    : address_(std::move(address)),
      channels_(channels),
      lost_(std::move(lost)),
      stub_(channels.Open(address_)) {}

std::shared_ptr<tholos::v1::Tholos::Stub> Connection::stub() const {
  base::MutexLock lock(&mutex_);
  return stub_;
}

std::optional<std::string> Connection::probed_datacenter() const {
  base::MutexLock lock(&mutex_);
  return probed_datacenter_;
}

void Connection::NoteProbed(std::string datacenter) {
  base::MutexLock lock(&mutex_);
  probed_datacenter_ = std::move(datacenter);
}

Connection::~Connection() {
  for (const auto& session : OpenSessions()) session->Cancel();
}

std::vector<std::shared_ptr<Session>> Connection::OpenSessions() const {
  base::MutexLock lock(&mutex_);
  std::vector<std::shared_ptr<Session>> sessions = sessions_;
  std::erase(sessions, nullptr);
  return sessions;
}

size_t Connection::open() const {
  base::MutexLock lock(&mutex_);
  size_t calls = 0;
  for (const auto& session : sessions_) calls += session == nullptr ? 0 : session->open();
  return calls;
}

bool Connection::IsAvailable(base::MonotonicTime now) const {
  return !closed_ && now >= back_at_ && (sessions_[0] == nullptr || sessions_[0]->alive());
}

bool Connection::available(base::MonotonicTime now) const {
  base::MutexLock lock(&mutex_);
  return IsAvailable(now);
}

std::shared_ptr<Session> Connection::UseSession(base::MonotonicTime now,
                                                std::optional<data::Token> token) {
  base::MutexLock lock(&mutex_);
  if (!IsAvailable(now)) return nullptr;
  std::optional<int> shard;
  if (token.has_value() && sessions_[0] != nullptr) {
    const Session::Shard first = sessions_[0]->shard();
    const int owner = base::Sharding{first.count, sessions_[0]->sharding_bits()}.ShardOf(*token);
    if (owner != first.index) shard = owner;
  }
  const size_t slot = shard.has_value() ? static_cast<size_t>(*shard) + 1 : 0;
  if (sessions_.size() <= slot) sessions_.resize(slot + 1);
  std::shared_ptr<Session>& session = sessions_[slot];
  if (session != nullptr) return session->alive() ? session : nullptr;
  // A new channel has the present certificates.
  if (slot == 0 && failures_ > 0 && channels_.login().credentials != nullptr)
    stub_ = channels_.Open(address_);
  session = Session::Start(
      stub_, address_,
      [weak = weak_from_this(), slot](bool connected, const absl::Status& why) {
        if (const auto self = weak.lock()) self->OnEnded(slot, connected, why);
      },
      shard);
  return session;
}

void Connection::OnEnded(size_t slot, bool connected, const absl::Status& why) {
  {
    base::MutexLock lock(&mutex_);
    sessions_[slot].reset();
    if (closed_) return;
    // Only the first stream counts failures, because the others fail together with it.
    failures_ = connected || slot != 0 ? 1 : failures_ + 1;
    const absl::Duration pause = base::Backoff(kFirstPause, kLongestPause, failures_);
    back_at_ = std::max(back_at_, clock_.Now() + pause);
    last_end_ = why;
  }
  lost_();
}

bool Connection::Sweep(base::MonotonicTime now) {
  bool heard = false;
  for (const auto& session : OpenSessions()) {
    session->Sweep(now);
    heard |= session->TakeHeard();
  }
  const bool waits = open() > 0;
  base::MutexLock lock(&mutex_);
  if (heard) probe_at_.reset();
  const bool due = waits && probe_at_.has_value() && now >= *probe_at_;
  if (due || (waits && !probe_at_.has_value())) probe_at_ = now + absl::Seconds(1);
  silent_ = due || (silent_ && !heard);
  return due;
}

void Connection::BreakIfSilent() {
  {
    base::MutexLock lock(&mutex_);
    if (!std::exchange(silent_, false)) return;
    back_at_ = clock_.Now() + kLongestPause;
    probe_at_.reset();
  }
  for (const auto& session : OpenSessions()) session->Cancel();
}

absl::Status Connection::last_end() const {
  base::MutexLock lock(&mutex_);
  return last_end_;
}

void Connection::Close() {
  {
    base::MutexLock lock(&mutex_);
    closed_ = true;
  }
  const std::vector<std::shared_ptr<Session>> sessions = OpenSessions();
  for (const auto& session : sessions) session->Cancel();
  for (const auto& session : sessions) session->WaitEnded();
}

}  // namespace tholos::client
