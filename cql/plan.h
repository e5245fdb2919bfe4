// A statement after analysis, ready to run.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/random.h"
#include "base/secure_random.h"
#include "base/seeded_bugs.h"
#include "cluster/schema_service.h"
#include "coordinator/coordinator.h"
#include "cql/analysis/key_product.h"
#include "cql/clients.h"
#include "cql/effects.h"
#include "cql/limits.h"
#include "cql/node_views.h"
#include "cql/query_processor.h"
#include "cql/repeatable_values.h"
#include "cql/running_statements.h"
#include "cql/statement_memory.h"
#include "cql/statements/unpaged_room.h"
#include "cql/table_size.h"
#include "cql/time_uuid.h"
#include "ring/cluster_state.h"

namespace tholos::cql {

namespace auth {
class Roles;
}

class ShardStatistics;

// What running plans use. Lives as long as the processor, one for each shard.
struct Services {
  const base::Clock& clock;
  coordinator::Coordinator& coordinator;
  cluster::SchemaService& schema;
  QueryLimits limits;
  ring::NodeId local_node;
  std::string cluster_name;
  const ClientList* clients;  // null: not known
  base::RandomStream random;  // of the shard
  base::SecureUuids uuids;
  StatementPools statement_pools;
  TimeUuidSource time_uuids{random};
  UnpagedRoom unpaged_room{limits.unpaged_bytes_max};
  auth::Roles* roles = nullptr;           // set before any plan runs
  TableSizeSource table_size;             // may be empty
  NodeViewSource node_views;              // may be empty
  ClusterViewSource cluster_views;        // may be empty
  ShardStatistics* statistics = nullptr;  // null: none are kept
  base::SeededBugs faults = {};
  StatementCanceller cancel = nullptr;
};

// What one execution has read.
struct ReadWork {
  uint64_t rows = 0;
  uint64_t tombstones = 0;
  // If it filtered a token range without an index: the first filter's column, owned by the plan.
  const data::ColumnSchema* scanned_for = nullptr;
  bool index_would_help = false;  // That is the only filter, and at most 1 % of the rows matched.
};

// A value that stays where it is.
struct ArgumentView {
  std::optional<std::string_view> value;  // nothing: null, or unset
  bool unset = false;
};

// One execution of a plan: what is asked, and the answer. A marker's value is taken once, so it may
// be moved from.
struct Request {
  Services* services = nullptr;
  ring::ClusterState::Ptr state;
  auth::Identity who;
  coordinator::RequestOptions routing;
  // Conditional statements are decided at this level.
  coordinator::ConsistencyLevel serial_consistency = coordinator::ConsistencyLevel::kSerial;
  std::vector<BoundValue> values;  // by marker, each checked against its parameter's type
  // The same values where the client's frame has them, or nothing. With them, `values` are there only if the plan needs copies.
  std::span<const ArgumentView> value_views;
  std::vector<BoundValue> json_values;  // of INSERT JSON, by column of the table
  uint32_t page_size = 0;
  bool unpaged = false;
  PageMemory page_memory;
  std::string paging_state;
  std::optional<data::TokenRange> tokens;  // as in QueryOptions
  std::optional<int64_t> timestamp;
  // In a batch, the timestamp that one statement is given is that of the later ones, too.
  bool one_timestamp = false;
  // Given by the client, which repeats it with the request when it did not hear the outcome.
  std::optional<base::Uuid> id;
  uint32_t attempt = 0;
  bool has_request_time = false;  // The client has added the id by itself, and can do without it.
  // With a request time. A write that goes through Paxos, or reads a list, drops it before it takes any value.
  std::optional<RepeatableValues> repeatable;
  // Set if `id` is derived instead (transaction/derived_id.h).
  std::optional<base::Uuid> connection_note;
  // For the call of Decide or Transact that is the statement's only effect (forwarder.h).
  coordinator::Forwarding* forwarding = nullptr;
  ResultReceiver* receiver = nullptr;
  Effects effects;
  uint32_t increments = 0;             // of counters, made so far
  int64_t wall_micros = 0;             // of the start of the execution, or of its Paxos ballot
  std::optional<int64_t> now_seconds;  // the client's own, for TTL and expiry
  // In a conditional write: how many list elements it has added so far.
  std::optional<uint32_t> list_elements;
  // The largest ReadPage::newest so far. Nothing: it is not known.
  std::optional<data::Timestamp> newest_read;
  StatementMemory memory;
  size_t expanded_bytes = 0;  // What the IN lists of its writes have come to so far.
  QueryResult result;         // the plan fills it in
  ReadWork work;
  int64_t wall_seconds() const { return now_seconds.value_or(wall_micros / 1'000'000); }
  base::Task<absl::Status> Charge(size_t bytes) {
    return memory.Charge(services->statement_pools, bytes, routing.deadline);
  }
};

// For each column of the partition key, the last marker that stands for a value of it. Drivers choose
// a node by them: one that has the statement's partition, or one of its partitions.
using KeyMarkers = std::vector<std::optional<uint16_t>>;

class PointReadPlan;
class WritePlan;

// Immutable. Outlives its executions: whoever runs one holds a pointer.
class Plan {
 public:
  virtual ~Plan() = default;
  // Leaves the answer in `request.result`, which is void at the start. The request outlives the
  // task.
  virtual base::Task<absl::Status> Execute(Request& request) const = 0;
  // This, if it is an INSERT, UPDATE or DELETE; else null.
  virtual const WritePlan* write_plan() const { return nullptr; }
  // This, if it reads columns of one row by its primary key; else null.
  virtual const PointReadPlan* point_read() const { return nullptr; }
  // It is a transaction with writes, or it writes to a table with transactional_mode = 'full'.
  virtual bool is_transactional() const { return false; }
  // It may write through Paxos, so a popular partition may send it to another proposer.
  virtual bool is_decided() const { return is_transactional(); }
  // It is a write that a request id and a timestamp make safe to repeat.
  virtual bool applies_once() const { return kind() == "transaction"; }
  // Its rows are those of all token ranges together, and it obeys Request::tokens.
  virtual bool splits_by_token() const { return false; }
  // "select", "insert", ...: a metric's label.
  virtual std::string_view kind() const = 0;
  // What the client must be allowed: whoever runs a plan has it decided before (auth/roles.h).
  virtual const auth::Needs& needs() const = 0;

  const std::vector<ResultColumn>& parameters() const { return parameters_; }
  const std::vector<ResultColumn>& result_columns() const { return *result_columns_; }
  const std::shared_ptr<const std::vector<ResultColumn>>& shared_result_columns() const {
    return result_columns_;
  }
  const KeyMarkers& key_markers() const { return key_markers_; }
  // A hash of its keyspace and its whole text, equal on all nodes.
  uint64_t statement_hash() const { return statement_hash_; }
  void set_statement_hash(uint64_t hash) { statement_hash_ = hash; }
  // A hash of the names and types of its parameters, if it is prepared.
  uint64_t parameters_id() const { return parameters_id_; }
  void set_parameters_id(uint64_t id) { parameters_id_ = id; }
  // The beginning of its text, for the log of slow requests.
  std::string_view text() const { return text_; }
  void set_text(std::string text) { text_ = std::move(text); }
  // The keyspace of the session that made it. It is empty if the statement names its own.
  const std::string& session_keyspace() const { return session_keyspace_; }
  void set_session_keyspace(std::string_view keyspace) { session_keyspace_ = keyspace; }
  // The key of its statement statistics. 0: it has none.
  uint64_t fingerprint() const { return fingerprint_; }
  void set_fingerprint(uint64_t fingerprint) { fingerprint_ = fingerprint; }
  // Each USING TIMEOUT of its text: a duration, or the number of a marker (analysis/timeout.h).
  using Timeouts = std::vector<std::variant<absl::Duration, size_t>>;
  const Timeouts& timeouts() const { return timeouts_; }
  void set_timeouts(Timeouts timeouts) { timeouts_ = std::move(timeouts); }
  // Those of its keys that have IN lists.
  const std::vector<KeyProduct>& key_products() const { return key_products_; }
  void set_key_products(std::vector<KeyProduct> products) { key_products_ = std::move(products); }
  // About the memory that it holds (AnalysisContext::plan_bytes).
  size_t bytes() const { return bytes_; }
  void set_bytes(size_t bytes) { bytes_ = bytes; }
  void set_parameters(std::vector<ResultColumn> parameters) { parameters_ = std::move(parameters); }

 protected:
  void set_result_columns(std::vector<ResultColumn> columns) {
    result_columns_ = std::make_shared<const std::vector<ResultColumn>>(std::move(columns));
  }

  KeyMarkers key_markers_;

 private:
  std::string text_;
  std::vector<KeyProduct> key_products_;
  size_t bytes_ = 0;
  uint64_t fingerprint_ = 0;
  uint64_t statement_hash_ = 0;
  uint64_t parameters_id_ = 0;
  Timeouts timeouts_;
  std::string session_keyspace_;
  std::vector<ResultColumn> parameters_;
  std::shared_ptr<const std::vector<ResultColumn>> result_columns_ =
      std::make_shared<const std::vector<ResultColumn>>();
};

using PlanPtr = std::shared_ptr<Plan>;

}  // namespace tholos::cql
