// The native server of one shard: its listener, its connections, what they share. Confined to the
// shard's loop.
//
// Every shard listens on the same port (SO_REUSEPORT); the kernel spreads new connections. On the
// shard-aware port a new connection is handed to the shard that the client asks for. A connection
// stays on its shard; requests reach other shards inside the coordinator.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "base/async/event.h"
#include "base/async/run_now.h"
#include "base/job_runner.h"
#include "base/real/fd_watch.h"
#include "base/seldom_log.h"
#include "cql/point_writes.h"
#include "node/native/answer_room.h"
#include "node/native/connection.h"
#include "node/native/metadata.h"
#include "node/native/options.h"

namespace tholos::node::native {

class ShardServer;

// What all shards of the node share. Thread-safe.
struct NodeShared {
  std::vector<ShardServer*> shards;  // set before any of them is started
  std::atomic<int> connections = 0;
  PreparedMetadata prepared;
  base::SeldomLog refusals;
};

// Each shard has its own set of these metrics.
struct ShardMetrics {
  ShardMetrics(base::Metrics& metrics, int shard);
  base::Gauge* connections;
  base::Counter* accepted;
  base::Counter* refused;  // the node has too many
  base::Counter* handshakes[cql::protocol::kVersionMax - cql::protocol::kVersionMin + 1];
  base::Counter* requests;
  base::Gauge* running_requests;
  base::Gauge* waiting_connections;
  base::Counter* answered_at_once;
  base::Counter* point_writes;
  base::Counter* overloaded;
  base::Counter* waits;
  base::Gauge* held_bytes;
  base::Counter* protocol_errors;
  base::Counter* auth_failures;
  base::Counter* timeouts;
};

class ShardServer {
 public:
  // `tls`: null without.
  ShardServer(const ServerOptions& options, const ServerDeps& deps, const rpc::TlsContext* tls,
              NodeShared& shared, int shard);
  ~ShardServer();

  // Takes listening sockets; `shard_aware` may be -1.
  void Start(int listener, int shard_aware);
  // No new connections. On every shard before the first Stop.
  void StopListening();
  // From now on statements are refused without running, and connections stay open.
  void RefuseStatements() { refuses_statements_ = true; }
  bool refuses_statements() const { return refuses_statements_; }
  // Ends when no request is in work, or at `deadline`.
  base::Task<void> AwaitAnswers(base::Deadline deadline);
  void DrainConnections();
  // Connections answer what they have in work. Ends when all are gone, or at `deadline`, when the
  // rest is closed.
  base::Task<void> Stop(base::Deadline deadline);

  void SendEvents(std::shared_ptr<const std::vector<cql::protocol::Event>> events);

  // For connections.
  const ServerOptions& options() const { return options_; }
  const ServerDeps& deps() const { return deps_; }
  cql::PointWrites* point_writes() const { return point_writes_; }  // may be null
  ShardMetrics& metrics() { return metrics_; }
  ColumnSpecsCache& column_specs() { return column_specs_; }
  PreparedMetadata& prepared() { return shared_.prepared; }
  // See PreparedMetadata::Find.
  const std::string& OnlyMetadataId(std::string_view id);
  const std::string& no_columns_id() const { return no_columns_id_; }
  const rpc::TlsContext* tls() const { return tls_; }
  // These buffers belong to the piece of work that runs; nobody else uses them in between.
  std::string& read_buffer() { return read_buffer_; }
  std::string& plain_buffer() { return plain_buffer_; }
  std::string& segment_buffer() { return segment_buffer_; }
  ShardBytes& budget() { return budget_; }
  AnswerSizes& answer_sizes() { return answer_sizes_; }
  RequestSlots& slots() { return slots_; }
  // OnSlot, as work of `owner`, when it is the connection's turn and the account has a slot. Once.
  void WaitForSlot(uint64_t connection, base::WorkOwner owner, base::Account account);
  void TakeSlot(ConnectionShare& share, int64_t bytes);
  void GiveSlot(ConnectionShare& share, int64_t bytes);
  // Back to the budget; those that wait for room get their turn.
  void GiveBytes(ConnectionShare& share, int64_t bytes);
  void Move(ConnectionShare& share, base::Account account);
  // OnRoom, when bytes have been given back. Once.
  void WaitForRoom(uint64_t connection) { room_waiters_.push_back(connection); }
  // A request, from OnFrame: at once, up to where it first waits.
  void Begin(base::Task<void> request) { base::RunNow(requests_, std::move(request)); }
  // After the work that is ready now.
  void ScheduleFlush(uint64_t connection);
  void ScheduleFlushFor(base::WorkOwner owner, uint64_t connection);
  void ScheduleRead(uint64_t connection);
  // Was closed, or ended its last request after that.
  void OnClosed(Connection& connection);
  void CountClient(uint8_t version);
  // For the log: whose TLS handshake failed, and why.
  void RefuseTls(const std::string& host, const std::string& why);

  int shard() const { return shard_; }
  int shard_count() const { return static_cast<int>(shared_.shards.size()); }

 private:
  // A listening socket.
  struct Listener final : public base::FdHandler {
    Listener(ShardServer& owner, int listening, bool by_port);
    ~Listener();
    void OnFdReady(base::FdReadiness ready) override;
    ShardServer& server;
    const int fd;
    const bool shard_aware;
    base::Timer retry;
    base::FdWatch watch;
  };
  // The connections of an account that have something to read. One piece of work reads them in turn.
  struct Readers {
    base::Account account;
    base::WorkOwner owner;
    std::deque<uint64_t> connections;
    bool scheduled = false;
  };
  void ScheduleReaders(Readers& readers);
  void RunReaders(Readers& readers);
  void HandOver(int fd, uint16_t client_port);
  void Accept(int fd);
  void RunScheduled();
  void OfferRoom();
  void OfferSlots();
  base::Task<void> WatchSlots();
  void Schedule();
  void CheckTimeouts();
  void ShareMemory(storage::RequestMemory& memory);

  const ServerOptions& options_;
  const ServerDeps& deps_;
  cql::PointWrites* const point_writes_ = deps_.queries.point_writes();
  const rpc::TlsContext* const tls_;
  NodeShared& shared_;
  ShardMetrics metrics_;
  const int shard_;
  const std::string no_columns_id_;
  const std::string nothing_recorded_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  uint64_t next_id_ = 1;
  absl::btree_map<uint64_t, std::unique_ptr<Connection>> connections_;
  std::vector<uint64_t> to_flush_;
  std::vector<uint64_t> to_read_;
  std::vector<uint64_t> flushing_;
  std::vector<uint64_t> ended_;
  std::deque<uint64_t> room_waiters_;
  std::list<Readers> readers_;  // Idle ones go once a second.
  bool lacks_slots_ = false;    // some of them
  base::Event slots_wanted_;
  RequestSlots slots_;
  ShardBytes budget_;
  AnswerSizes answer_sizes_;
  bool scheduled_ = false;
  bool refuses_statements_ = false;
  std::string read_buffer_;
  std::string plain_buffer_;
  std::string segment_buffer_;
  ColumnSpecsCache column_specs_;
  // As found, since `prepared_changes_`.
  absl::flat_hash_map<cql::PreparedId, std::string> only_metadata_ids_;
  uint64_t prepared_changes_ = 0;
  base::Event empty_;
  base::Gate requests_;
  base::JobRunner jobs_{deps_.metrics, deps_.log};
};

}  // namespace tholos::node::native
