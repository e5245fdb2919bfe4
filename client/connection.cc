#include "client/connection.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "base/executor.h"

namespace tholos::client {

namespace {

constexpr absl::Duration kFirstPause = absl::Milliseconds(100);
constexpr absl::Duration kLongestPause = absl::Seconds(2);

}  // namespace

Connection::Connection(std::shared_ptr<Route> route, absl::AnyInvocable<void()> lost)
    : route_(std::move(route)), lost_(std::move(lost)) {}

std::shared_ptr<tholos::v1::Tholos::Stub> Connection::stub() const {
  const base::MutexLock lock(&mutex_);
  return closed_ ? nullptr : route_->Use(clock_.Now()).stub;
}

std::optional<std::string> Connection::probed_datacenter() const {
  base::MutexLock lock(&mutex_);
  return probed_datacenter_;
}

void Connection::NoteProbed(std::string datacenter) {
  base::MutexLock lock(&mutex_);
  probed_datacenter_ = std::move(datacenter);
  probe_at_.reset();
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

bool Connection::available(base::MonotonicTime now) const {
  const base::MutexLock lock(&mutex_);
  return !closed_ && now >= back_at_;
}

bool Connection::is_silent() const {
  const base::MutexLock lock(&mutex_);
  return probe_at_.has_value();
}

std::shared_ptr<Session> Connection::UseSession(base::MonotonicTime now,
                                                std::optional<data::Token> token) {
  base::MutexLock lock(&mutex_);
  if (closed_ || now < back_at_) return nullptr;
  std::optional<int> shard;
  if (token.has_value() && sessions_[0] != nullptr) {
    const Session::Shard first = sessions_[0]->shard();
    const int owner = base::Sharding{first.count, sessions_[0]->sharding_bits()}.ShardOf(*token);
    if (owner != first.index) shard = owner;
  }
  const size_t slot = shard.has_value() ? static_cast<size_t>(*shard) + 1 : 0;
  if (sessions_.size() <= slot) sessions_.resize(slot + 1);
  std::shared_ptr<Session>& session = sessions_[slot];
  if (session != nullptr) return session;
  const auto lost = [weak = weak_from_this()](const Session::Loss& loss) {
    if (const auto self = weak.lock()) self->OnLost(loss);
  };
  return session = std::make_shared<Session>(route_, lost, shard);
}

void Connection::OnLost(const Session::Loss& loss) {
  {
    const base::MutexLock lock(&mutex_);
    if (closed_) return;
    const base::MonotonicTime now = clock_.Now();
    // The streams of one connection fail together, and count once.
    if (now >= back_at_) {
      failures_ = loss.was_heard ? 1 : failures_ + 1;
      back_at_ = now + base::Backoff(kFirstPause, kLongestPause, failures_);
    }
    if (loss.is_silent) probe_at_ = now;
    last_end_ = loss.why;
  }
  lost_();
}

bool Connection::Sweep(base::MonotonicTime now) {
  bool heard = false;
  for (const auto& session : OpenSessions()) heard |= session->Sweep(now);
  const base::MutexLock lock(&mutex_);
  if (heard && now >= back_at_) {
    failures_ = 0;
    probe_at_.reset();
  }
  if (!probe_at_.has_value() || now < *probe_at_) return false;
  probe_at_ = now + absl::Seconds(1);
  return true;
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
  for (const auto& session : sessions) session->AwaitStreams();
}

}  // namespace tholos::client
