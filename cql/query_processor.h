// The query processor: CQL text or a prepared id and values in, rows out. The servers (gRPC, native
// protocol) are thin doors onto it.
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

#include <functional>
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/time.h"
#include "base/uuid.h"
#include "coordinator/consistency.h"
#include "cql/auth/needs.h"
#include "cql/batch_type.h"
#include "cql/given_kind.h"
#include "cql/result_receiver.h"
#include "cql/statement_memory.h"
#include "data/read.h"
#include "data/types/data_type.h"

namespace tholos::cql {

struct ResultColumn {
  std::string keyspace;
  std::string table;
  std::string name;
  data::DataType type;
  friend bool operator==(const ResultColumn&, const ResultColumn&) = default;
};

// A bound value: bytes, null, or unset (leaves the column as it is).
struct BoundValue {
  std::optional<std::string> value;  // nothing: null
  bool unset = false;
  std::string name;         // for :name markers bound by name; empty: by position
  GivenKind kind = {};      // of typed values; raw ones have none
  bool is_literal = false;  // `value` is text for DataType::FromText.
};

// Reserves memory for a page of this many bytes, and returns false if there is none.
using PageMemory = std::function<bool(size_t)>;

// The connection of a driver, which may resend a request on another one.
struct DriverConnection {
  uint64_t session = 0;  // Equal for all connections of one driver instance; 0: not known.
  uint64_t number = 0;   // Unique on this node, also across restarts.
};

struct QueryOptions {
  coordinator::ConsistencyLevel consistency = coordinator::ConsistencyLevel::kQuorum;
  base::Deadline deadline;
  std::string keyspace;  // of the session (USE); empty: none
  std::vector<BoundValue> values;
  uint32_t page_size = 5000;         // rows
  bool unpaged = false;              // all rows at once, or an error: never a paging state
  std::string paging_state;          // from the previous page; empty: the first
  std::optional<int64_t> timestamp;  // microseconds; USING TIMESTAMP wins
  // SERIAL or LOCAL_SERIAL: of the decision of conditional statements.
  coordinator::ConsistencyLevel serial_consistency = coordinator::ConsistencyLevel::kSerial;
  // The clock that TTLs begin at and that expiry is judged by, seconds; nothing: this node's.
  std::optional<int64_t> now_seconds;
  // The client chooses this id: a request that is repeated with its id changes nothing twice (for
  // counters see docs/reference/cql-write.md).
  std::optional<base::Uuid> request_id;
  bool tracing = false;                // every step goes to system_traces (coordinator/trace.h)
  std::string client;                  // the client's address, for the trace and the audit log
  auth::Identity who;                  // not given: nobody
  PageMemory page_memory = nullptr;    // If set, a page may grow to native_page_bytes_max.
  ResultReceiver* receiver = nullptr;  // Null: every result is taken.
  std::optional<DriverConnection> connection = std::nullopt;
  uint32_t attempt = 0;  // of `request_id`, from 1; 0: not counted
  uint64_t parameters_id =
      0;  // If set, a prepared statement that has another one now is kUnprepared.
  int64_t request_time = 0;  // as in tholos.v1.ExecuteRequest; 0: none
  // Only the rows of these tokens. A statement that does not split by token is kInvalid.
  std::optional<data::TokenRange> tokens = std::nullopt;
  bool select_only = false;     // Any other statement is kInvalid, and does not run.
  StatementMemory memory = {};  // from QueryProcessor::Reserve, if the front end has called it
};

struct VoidResult {};
// A page of rows.
struct RowsResult {
  // Never null. Shared with the plan and all its results.
  std::shared_ptr<const std::vector<ResultColumn>> columns;
  uint32_t row_count = 0;
  std::string rows;          // all values, in the layout of rows.h
  std::string paging_state;  // empty: complete
  // What a large result holds of the shard's room while it lives (unpaged_room.h); may be null.
  std::shared_ptr<const void> room = nullptr;
  bool may_shorten = false;  // It is a read, and a smaller page size gives the first of these rows.
};
struct SetKeyspaceResult {
  std::string keyspace;
};
struct SchemaChangeResult {
  std::string change;  // "CREATED", "UPDATED", "DROPPED"
  std::string target;  // "KEYSPACE", "TABLE"
  std::string keyspace;
  std::string name;  // of the table
};

struct QueryResult {
  std::variant<VoidResult, RowsResult, SetKeyspaceResult, SchemaChangeResult> result;
  std::vector<std::string> warnings;
  std::optional<base::Uuid> tracing_id;  // system_traces.sessions.session_id
};

// 16 bytes: a hash of the text, and of the session's keyspace if the statement does not name its own.
// It changes when a bound column gets another type (analysis/type_revisions.h).
using PreparedId = std::string;

// An execution of a prepared statement that refers to its caller's memory: the first page, untraced,
// with values that are bound by position and are neither null nor unset.
struct PointQuery {
  static constexpr size_t kResultBytesMax = 64 << 10;
  std::string_view id;
  std::span<const std::string_view> values;
  coordinator::ConsistencyLevel consistency = coordinator::ConsistencyLevel::kQuorum;
  uint32_t page_size = 0;                 // 0: unpaged
  uint64_t parameters_id = 0;             // as in QueryOptions; only ExecuteAtOnce takes one
  std::span<const GivenKind> kinds = {};  // of typed values; raw ones have none
};

// One statement of a batch: a text or a prepared one, and its values.
struct BatchItem {
  static BatchItem OfText(std::string text, std::vector<BoundValue> values) {
    return {decltype(statement)(std::in_place_index<0>, std::move(text)), std::move(values)};
  }
  static BatchItem OfPrepared(PreparedId id, std::vector<BoundValue> values) {
    return {decltype(statement)(std::in_place_index<1>, std::move(id)), std::move(values)};
  }

  std::variant<std::string, PreparedId> statement;
  std::vector<BoundValue> values;
  uint64_t parameters_id = 0;  // as in QueryOptions
};

struct PrepareOptions {
  std::string keyspace = {};  // of the session; empty: none
  bool tracing = false;
  std::string client = {};  // the client's address, for the trace
  auth::Identity who = {};
  StatementMemory memory = {};  // of the request that this is a part of
};

struct PreparedStatementInfo {
  PreparedId id;
  std::vector<ResultColumn>
      parameters;  // in order of the markers; the name is the marker's or the column's
  std::vector<ResultColumn> result_columns;     // empty for writes
  std::vector<uint16_t> partition_key_indexes;  // markers that make up the partition key, if all do
  std::optional<base::Uuid> tracing_id;         // as of a QueryResult
  uint64_t parameters_id = 0;
  bool applies_once = false;     // A request id and a timestamp make it safe to repeat.
  bool splits_by_token = false;  // QueryOptions::tokens can divide its rows.
};

class PointWrites;  // point_writes.h

// Usable from every shard. What went wrong with a traced request has its trace, too: see
// base::GetTracingId.
class QueryProcessor {
 public:
  virtual ~QueryProcessor() = default;

  // Parses, analyses and keeps the statement. The same text in the same keyspace gives the same id,
  // on every node; in any keyspace, if its tables are named with theirs.
  virtual base::Task<absl::StatusOr<PreparedStatementInfo>> Prepare(std::string query,
                                                                    PrepareOptions options) = 0;
  // kUnprepared if the id is not known (evicted, or prepared on another node). A statement that the
  // schema has changed under is analysed again.
  virtual base::Task<absl::StatusOr<QueryResult>> ExecutePrepared(PreparedId id,
                                                                  QueryOptions options) = 0;
  // The result of ExecutePrepared, if the statement reads one row and the current shard can answer
  // without waiting (statements/point_read.h). It is valid until the shard's next call. Null means
  // that the caller must use ExecutePrepared, which also reports errors.
  virtual const RowsResult* ExecuteAtOnce(const PointQuery& /*query*/,
                                          const auth::Identity& /*who*/) {
    return nullptr;
  }
  virtual base::Task<absl::StatusOr<QueryResult>> Execute(std::string query,
                                                          QueryOptions options) = 0;
  // INSERT, UPDATE and DELETE statements as one write: all with the same timestamp, but for those
  // that have USING TIMESTAMP, and those of one partition as one mutation (batch_type.h says what
  // holds between partitions). `options.values` is not used. Errors as of Execute and
  // ExecutePrepared; a list of other statements is kInvalid.
  virtual base::Task<absl::StatusOr<QueryResult>> ExecuteBatch(BatchType type,
                                                               std::vector<BatchItem> items,
                                                               QueryOptions options) = 0;
  // Opens the account of a large request before a front end decodes it into so many bytes. Errors as of StatementMemory.
  virtual base::Task<absl::StatusOr<StatementMemory>> Reserve(size_t /*bytes*/,
                                                              base::Deadline /*deadline*/) {
    co_return StatementMemory();
  }
  // A front end stops counting here, because Reserve refuses more.
  virtual size_t reserved_bytes_max() const { return SIZE_MAX; }

  // For whom a front end works when it serves `who`, by its service level.
  virtual base::WorkOwner OwnerOf(const auth::Identity& who) {
    return base::WorkOwner::OfRole(who.role);
  }
  // The role of a scheduling class, if it has used this node. From any thread.
  virtual std::string_view NameOfClass(uint32_t /*work_class*/) const { return {}; }
  // Null: every write takes ExecutePrepared.
  virtual PointWrites* point_writes() { return nullptr; }
};

}  // namespace tholos::cql
