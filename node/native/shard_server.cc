#include "node/native/shard_server.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/async/scheduler.h"
#include "base/check.h"
#include "base/real/real_loop.h"
#include "base/real/threads.h"
#include "base/strings.h"
#include "node/descriptors.h"
#include "node/monitor/failure_log.h"

namespace tholos::node::native {
namespace {

constexpr absl::Duration kAcceptRetry = absl::Milliseconds(100);
// One recv; larger requests take several.
constexpr size_t kReadBytes = 64 << 10;
constexpr absl::Duration kTimeoutCheck = absl::Seconds(1);
constexpr size_t kOnlyMetadataMax = 10'000;
// Connections that are offered room in one turn of the loop.
constexpr size_t kRoomOffers = 64;
constexpr absl::Duration kSlotsProbe = absl::Milliseconds(5);

}  // namespace

ShardMetrics::ShardMetrics(base::Metrics& metrics, int shard) {
  const base::Metrics::Labels labels = {{"shard", base::StrCat(shard)}};
  connections =
      &metrics.AddGauge("tholos_native_connections", "Connections of native clients.", labels);
  accepted = &metrics.AddCounter("tholos_native_accepted_total", "Connections accepted.", labels);
  refused = &metrics.AddCounter("tholos_native_refused_total",
                                "Connections closed at once: the node has too many.", labels);
  for (uint8_t version = cql::protocol::kVersionMin; version <= cql::protocol::kVersionMax;
       ++version) {
    handshakes[version - cql::protocol::kVersionMin] = &metrics.AddCounter(
        "tholos_native_handshakes_total", "Connections that chose a protocol version.",
        {{"shard", base::StrCat(shard)}, {"version", base::StrCat(int{version})}});
  }
  requests = &metrics.AddCounter("tholos_native_requests_total", "Requests started.", labels);
  point_writes =
      &metrics.AddCounter("tholos_native_point_writes_total",
                          "Prepared writes of one row that took the short path.", labels);
  answered_at_once = &metrics.AddCounter(
      "tholos_native_answered_at_once_total",
      "Reads of one row that the connection's shard answered without waiting.", labels);
  overloaded = &metrics.AddCounter("tholos_native_overloaded_total",
                                   "Requests refused: too many bytes are held.", labels);
  running_requests =
      &metrics.AddGauge("tholos_native_running_requests", "Requests in progress.", labels);
  waiting_connections =
      &metrics.AddGauge("tholos_native_waiting_connections",
                        "Connections whose next request waits until others are answered.", labels);
  waits = &metrics.AddCounter("tholos_native_waits_total",
                              "Requests that waited for room for their answers.", labels);
  held_bytes = &metrics.AddGauge("tholos_native_held_bytes",
                                 "Bytes of requests in work and answers not yet sent.", labels);
  protocol_errors = &metrics.AddCounter("tholos_native_protocol_errors_total",
                                        "Frames that could not be understood.", labels);
  auth_failures =
      &metrics.AddCounter("tholos_native_auth_failures_total", "Failed logins.", labels);
  timeouts =
      &metrics.AddCounter("tholos_native_timeouts_total",
                          "Connections closed: slow handshake, idle, or not reading.", labels);
}

ShardServer::ShardServer(const ServerOptions& options, const ServerDeps& deps,
                         const rpc::TlsContext* tls, NodeShared& shared, int shard)
    : options_(options),
      deps_(deps),
      tls_(tls),
      shared_(shared),
      metrics_(deps.metrics, shard),
      shard_(shard),
      no_columns_id_(cql::protocol::MetadataId({})),
      slots_(options.slots),
      budget_(options.node_bytes_max / deps.executor.shard_count()),
      read_buffer_(kReadBytes, '\0'),
      plain_buffer_(tls == nullptr ? 0 : kReadBytes, '\0') {}

ShardServer::~ShardServer() {
  THOLOS_CHECK(connections_.empty() && listeners_.empty()) << "a native server was not stopped";
}

void ShardServer::Start(int listener, int shard_aware) {
  listeners_.push_back(std::make_unique<Listener>(*this, listener, false));
  if (shard_aware >= 0) {
    listeners_.push_back(std::make_unique<Listener>(*this, shard_aware, true));
  }
  jobs_.Start({.name = "native.timeouts", .period = kTimeoutCheck}, &ShardServer::CheckTimeouts,
              this);
  jobs_.scope().Spawn(WatchSlots());
}

void ShardServer::StopListening() { listeners_.clear(); }

ShardServer::Listener::Listener(ShardServer& owner, int listening, bool by_port)
    : server(owner),
      fd(listening),
      shard_aware(by_port),
      watch(*base::RealLoop::CurrentOrNull(), listening, *this) {}

ShardServer::Listener::~Listener() { close(fd); }

void ShardServer::Listener::OnFdReady(base::FdReadiness) {
  while (true) {
    sockaddr_storage address{};
    socklen_t length = sizeof(address);
    const int client =
        accept4(fd, reinterpret_cast<sockaddr*>(&address), &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (client < 0 && (errno == EINTR || errno == ECONNABORTED)) continue;
    // Out of descriptors: the watch does not report the connections that wait a second time.
    if (client < 0 && errno != EAGAIN && !retry.pending())
      retry.Start(server.deps_.clock.Now() + kAcceptRetry, [this] { OnFdReady({}); });
    if (client < 0) return;
    // The port stands at the same place for both families.
    const uint16_t port = ntohs(reinterpret_cast<const sockaddr_in*>(&address)->sin_port);
    if (shard_aware) {
      server.HandOver(client, port);
    } else {
      server.Accept(client);
    }
  }
}

void ShardServer::HandOver(int fd, uint16_t client_port) {
  const int shard = client_port % shard_count();
  ShardServer* target = shared_.shards[static_cast<size_t>(shard)];
  if (target == this) return Accept(fd);
  deps_.executor.shard(shard).Post([target, fd] { target->Accept(fd); });
}

void ShardServer::Accept(int fd) {
  metrics_.accepted->Add();
  if (shared_.connections.fetch_add(1) >= options_.connections_max || IsReservedDescriptor(fd)) {
    shared_.connections.fetch_sub(1);
    metrics_.refused->Add();
    if (deps_.failures != nullptr) deps_.failures->NoteRefusedConnection();
    close(fd);
    return;
  }
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
  const uint64_t id = next_id_++;
  connections_.emplace(id, std::make_unique<Connection>(*this, id, fd));
  metrics_.connections->Add(1);
}

void ShardServer::OnClosed(Connection& connection) {
  // Deleted later: its own code may be what is running.
  ended_.push_back(connection.id());
  Schedule();
}

void ShardServer::ScheduleFlush(uint64_t connection) {
  to_flush_.push_back(connection);
  Schedule();
}

void ShardServer::ScheduleFlushFor(base::WorkOwner owner, uint64_t connection) {
  base::Loop::Current().PostFor(owner, [this, connection, inside = jobs_.scope().Enter()] {
    if (const auto found = connections_.find(connection); found != connections_.end())
      found->second->Flush();
  });
}

void ShardServer::ScheduleRead(uint64_t connection) {
  to_read_.push_back(connection);
  Schedule();
}

void ShardServer::Schedule() {
  if (scheduled_) return;
  scheduled_ = true;
  base::Loop::Current().Post([this] { RunScheduled(); });
}

void ShardServer::RunScheduled() {
  scheduled_ = false;
  flushing_.swap(to_flush_);
  for (const uint64_t id : flushing_) {
    if (const auto found = connections_.find(id); found != connections_.end()) {
      found->second->Flush();
    }
  }
  flushing_.clear();
  OfferRoom();
  OfferSlots();
  flushing_.swap(to_read_);
  for (const uint64_t id : flushing_) {
    if (const auto found = connections_.find(id); found != connections_.end()) {
      found->second->OnFdReady({});
    }
  }
  flushing_.clear();
  flushing_.swap(ended_);
  for (const uint64_t id : flushing_) {
    const auto found = connections_.find(id);
    if (found == connections_.end() || !found->second->ended()) continue;
    connections_.erase(found);
    shared_.connections.fetch_sub(1);
    metrics_.connections->Add(-1);
  }
  flushing_.clear();
  metrics_.held_bytes->Set(budget_.held());
  if (connections_.empty()) empty_.Pulse();
}

void ShardServer::GiveBytes(ConnectionShare& share, int64_t bytes) {
  share.Take(-bytes);
  if (!room_waiters_.empty()) Schedule();
}

// In turns: whoever has no room yet is asked again after the others.
void ShardServer::OfferRoom() {
  const size_t count = std::min(room_waiters_.size(), kRoomOffers);
  for (size_t i = 0; i < count; ++i) {
    const auto found = connections_.find(room_waiters_.front());
    room_waiters_.pop_front();
    if (found != connections_.end()) found->second->OnRoom();
  }
}

void ShardServer::WaitForSlot(uint64_t connection, base::WorkOwner owner, base::Account account) {
  auto readers = std::ranges::find(readers_, account, &Readers::account);
  if (readers == readers_.end()) readers = readers_.insert(readers, {account});
  readers->owner = owner;
  readers->connections.push_back(connection);
  if (!readers->scheduled &&
      base::Loop::Current().scheduler()->TryRunNow(owner, [&] { RunReaders(*readers); }))
    return;
  ScheduleReaders(*readers);
}

void ShardServer::ScheduleReaders(Readers& readers) {
  if (readers.scheduled || readers.connections.empty()) return;
  if (slots_.Full(readers.account)) {
    lacks_slots_ = true;
    return slots_wanted_.Set();
  }
  readers.scheduled = true;
  base::Loop::Current().PostFor(readers.owner, [this, &readers] { RunReaders(readers); });
}

void ShardServer::RunReaders(Readers& readers) {
  readers.scheduled = true;
  while (!slots_.Full(readers.account)) {
    const auto found = connections_.find(readers.connections.front());
    readers.connections.pop_front();
    if (found != connections_.end()) found->second->OnSlot();
    if (readers.connections.empty() || base::SliceIsOver()) break;
  }
  readers.scheduled = false;
  ScheduleReaders(readers);
}

void ShardServer::TakeSlot(ConnectionShare& share, int64_t bytes) {
  share.TakeSlot(bytes);
  metrics_.running_requests->Add(1);
  if (slots_.Many() && !slots_wanted_.is_set()) slots_wanted_.Set();
}

void ShardServer::GiveSlot(ConnectionShare& share, int64_t bytes) {
  share.GiveSlot(bytes);
  metrics_.running_requests->Add(-1);
  if (lacks_slots_) Schedule();
}

void ShardServer::Move(ConnectionShare& share, base::Account account) {
  if (share.account() == account) return;
  share.MoveTo(account);
  if (lacks_slots_ || !room_waiters_.empty()) Schedule();
}

void ShardServer::OfferSlots() {
  if (!std::exchange(lacks_slots_, false)) return;
  int64_t waiting = 0;
  for (Readers& readers : readers_) {
    ScheduleReaders(readers);
    if (!readers.scheduled) waiting += std::ssize(readers.connections);
  }
  metrics_.waiting_connections->Set(waiting);
}

// The loop lags behind by as much as a timer comes late, or as its oldest work has waited.
base::Task<void> ShardServer::WatchSlots() {
  while (!jobs_.stopping()) {
    if (!lacks_slots_ && !slots_.Many()) {
      slots_wanted_.Reset();
      co_await slots_wanted_.Wait();
      continue;
    }
    const base::MonotonicTime due = deps_.clock.Now() + kSlotsProbe;
    co_await jobs_.SleepUntil(due);
    const base::MonotonicTime now = deps_.clock.Now();
    const absl::Duration queued = absl::Nanoseconds(base::Loop::Current().scheduler()->LagNanos());
    slots_.Observe(now, std::max(now - due, queued), lacks_slots_, base::ThreadCpuTime);
    if (lacks_slots_) Schedule();
  }
}

const std::string& ShardServer::OnlyMetadataId(std::string_view id) {
  const uint64_t changes = shared_.prepared.changes();
  if (std::exchange(prepared_changes_, changes) != changes) only_metadata_ids_.clear();
  if (const auto found = only_metadata_ids_.find(base::ToAbsl(id));
      found != only_metadata_ids_.end()) {
    return found->second;
  }
  std::string only = shared_.prepared.Find(cql::PreparedId(id));
  // It may yet be prepared.
  if (only.empty()) return nothing_recorded_;
  if (only_metadata_ids_.size() >= kOnlyMetadataMax) only_metadata_ids_.clear();
  return only_metadata_ids_[cql::PreparedId(id)] = std::move(only);
}

void ShardServer::CountClient(uint8_t version) {
  metrics_.handshakes[version - cql::protocol::kVersionMin]->Add();
}

void ShardServer::RefuseTls(const std::string& host, const std::string& why) {
  shared_.refusals.Warning("native", base::StrCat("no TLS with the client at ", host, ": ", why));
}

void ShardServer::SendEvents(std::shared_ptr<const std::vector<cql::protocol::Event>> events) {
  for (const auto& [id, connection] : connections_) {
    for (const cql::protocol::Event& event : *events) connection->SendEvent(event);
  }
}

void ShardServer::CheckTimeouts() {
  const base::MonotonicTime now = deps_.clock.Now();
  for (const auto& [id, connection] : connections_) connection->CheckTimeouts(now);
  std::erase_if(readers_, [](const Readers& each) { return each.connections.empty(); });
  if (deps_.memory != nullptr) ShareMemory(*deps_.memory);
}

void ShardServer::ShareMemory(storage::RequestMemory& memory) {
  memory.Tell(shard_, budget_.borrowed(), budget_.could_use_more());
  budget_.Borrow(static_cast<int64_t>(memory.offered() / shard_count()));
  if (!room_waiters_.empty()) Schedule();
}

base::Task<void> ShardServer::AwaitAnswers(base::Deadline deadline) {
  const auto is_busy = [](const auto& each) { return each.second->has_requests(); };
  while (std::any_of(connections_.begin(), connections_.end(), is_busy) &&
         deps_.clock.Now() < deadline)
    co_await base::SleepFor(kSlotsProbe);
}

void ShardServer::DrainConnections() {
  for (const auto& [id, connection] : connections_)
    refuses_statements_ ? connection->DrainGently() : connection->Drain();
}

base::Task<void> ShardServer::Stop(base::Deadline deadline) {
  DrainConnections();
  while (!connections_.empty() && deps_.clock.Now() < deadline) {
    co_await empty_.WaitUntil(deadline);
  }
  for (const auto& [id, connection] : connections_) connection->Close();
  jobs_.BeginStop();
  slots_wanted_.Set();
  co_await requests_.Close();
  co_await jobs_.Stop();
  if (deps_.memory != nullptr) deps_.memory->Tell(shard_, 0, false);  // nobody looks any more
  // Every request has ended; what is left is to be deleted.
  while (!connections_.empty()) co_await base::Yield();
  while (scheduled_ || std::ranges::any_of(readers_, &Readers::scheduled)) co_await base::Yield();
}

}  // namespace tholos::node::native
