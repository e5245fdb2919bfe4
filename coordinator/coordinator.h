// The coordinator: takes a mutation or a read to the replicas and keeps the consistency level's
// word.
//
// Errors of both (typed, base/errors.h): kUnavailable - too few replicas alive, nothing was sent;
// kTimeout - fewer answers than required came in time, a write may still be applied; kFailure - too
// many replicas answered with an error; kOverloaded; kInvalid. One coordinator serves all shards of
// its node: state that changes per request is confined to the calling shard.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/errors.h"
#include "base/time.h"
#include "coordinator/conditional.h"
#include "coordinator/consistency.h"
#include "data/encoded_mutation.h"
#include "data/encoded_result.h"
#include "data/read.h"
#include "data/row_state.h"

namespace tholos::coordinator {

class Trace;
// Null: the request is not traced, which is the rule and costs nothing.
using TraceHandle = std::shared_ptr<Trace>;

struct TraceRequest;  // trace.h
struct ScanRequest;   // read/scan_request.h
struct ScanPage;
struct Transaction;  // transaction/transaction.h
struct Forwarding;   // decide/forwarding.h

struct RequestOptions {
  ConsistencyLevel consistency = ConsistencyLevel::kQuorum;
  base::Deadline deadline;
  TraceHandle trace = nullptr;
  // The beginning of the statement's text on one line, for the slow-request log; valid until the
  // answer. It has bind markers, never the values bound to them.
  std::string_view statement = {};
  // Nobody waits for it: a write that was answered long ago, a read that mends. At its replicas it
  // yields to what somebody waits for.
  bool background = false;
  // A read with this flag repairs each replica that lacks something, whatever the table's read_repair is.
  bool repair = false;
  // A read with this flag is one of several that a request has side by side. It does not wait for
  // memory: its command's bytes_max, which is its share, holds, and a first row that is larger is
  // not read (ReadPage::needed).
  bool ahead = false;
  // The caller of a read with this flag also takes ReadPage::encoded.
  bool encoded = false;
  // A read of a view's entries also returns those that were removed since about ReadCommand::now_seconds (ShowRemovedEntries).
  bool with_removed = false;
  // When a write that is sent again was first sent, in wall microseconds; 0: now. Its hints are that old.
  int64_t created_micros = 0;
  // A read at QUORUM or LOCAL_QUORUM also needs the response of each of these nodes that is a natural
  // replica. Valid until the answer.
  std::span<const base::Uuid> including;
  // A read of a view follows the rows whose keys have changed since then, and fills ReadPage::moved. By default it drops them.
  base::MonotonicTime moves_since = base::MonotonicTime::Infinite();
  // The level is a local one, and every attempt with the write's request id comes to this datacenter.
  bool attempts_stay_local = false;
  // The page of one partition is one read of the replicas, up to data::kIsolatedBytesMax. It is complete, or has row_limit live rows
  // or more, or ends at bytes_limit or page_tombstones_max. No estimate of its size makes it shorter, unless it is read `ahead`.
  bool isolated = false;
  // If set, Decide and Transact may ask their caller to run the statement at another proposer. Valid until the answer.
  Forwarding* forwarding = nullptr;
};

// One page: live rows only, reconciled over the replicas that the level asked for. An empty row or static row stands for
// one that exceeds ReadCommand::row_bytes_max.
struct ReadPage {
  std::vector<data::Partition> partitions;
  // The next page starts here (ReadCommand::after); there is none when the read is complete. In a
  // range read the position may lie between partitions: its key's bytes are then empty, and it is
  // before all keys with its token.
  std::optional<data::Position> next;
  // Rows, cells and ranges that were read for it and are dead: what deletions cost.
  uint64_t tombstones = 0;
  // Partitions that were brought up to date for it, at each replica that lacked something.
  uint64_t repaired = 0;
  // Only of reads `ahead`: nothing was read, for the first row takes so many bytes. No partition, no
  // `next`, and yet not the end.
  uint64_t needed = 0;
  // The most that was read for it at a time from one replica of each piece, tombstones included:
  // what the next one will need.
  uint64_t answer_bytes = 0;
  // What it is charged, until the last copy of it is gone. On the shard that read it.
  std::shared_ptr<const void> room = nullptr;
  // The largest timestamp of all that was read for the page, tombstones included, if it is known.
  std::optional<data::Timestamp> newest = std::nullopt;
  // Only with RequestOptions::encoded, and then instead of `partitions`. These still have their dead rows and tombstones, and may
  // have more live rows than the command's row_limit.
  data::EncodedPartitions encoded = {};
  // Rows of a view that have left the command's partitions, or moved before its `after`. They are within its slices, one in each element.
  std::vector<data::Partition> moved = {};
  // What an isolated read has to raise when it asks the replicas again. Only a page that was read `ahead` leaves with it.
  enum class Lacks : uint8_t { kNothing, kRows, kBytes };
  Lacks lacks = Lacks::kNothing;

  bool empty() const { return partitions.empty() && encoded.empty(); }
  uint64_t live_rows() const {
    uint64_t rows = encoded.live_rows;
    for (const data::Partition& partition : partitions) rows += partition.rows.size();
    return rows;
  }
  bool ends_inside_partition() const { return next.has_value() && next->clustering.has_value(); }
};

// One of the reads of Coordinator::ReadMany.
struct KeyRead {
  data::ReadCommand command;  // It has a key and no `after`. Its limits of bytes are ignored.
  std::span<const base::Uuid> including = {};  // as in RequestOptions
};
using ReadPages = std::vector<absl::StatusOr<ReadPage>>;

// What a secondary index is to find: rows that have one of the terms (data/index_terms.h).
struct IndexCondition {
  std::string index;               // its name
  std::vector<data::Slice> terms;  // sorted, disjoint
  // Instead of terms: a vector, and how many rows with vectors like it are wanted. They come in one page, in the
  // order of their keys; if it has a `next` there are others, which are less alike than every row of the page.
  std::string near = {};
  uint32_t candidates = 0;
  // What the rows have to fulfil as well, by other indexes: these may be used or not.
  std::vector<IndexCondition> others = {};
};

struct IndexName {
  data::TableId table;
  std::string index;
  friend bool operator==(const IndexName&, const IndexName&) = default;
};

class Coordinator {
 public:
  virtual ~Coordinator() = default;

  // A timestamp for a new mutation, microseconds: never behind one that this node gave,
  // strictly increasing. kOverloaded: as CheckClock, or its clock was too far ahead earlier.
  virtual absl::StatusOr<data::Timestamp> NextTimestamp() = 0;

  // Before this node's wall clock decides something else of a write: when a TTL ends. kOverloaded if
  // it is further from the cluster's than it may be (gossip/skew_view.h). By default it never is.
  virtual absl::Status CheckClock();

  // OK: at least the level's number of replicas have it durably (ANY: or a hint is durable).
  // Replicas that did not answer get a hint. Atomic and isolated within the partition.
  virtual base::Task<absl::Status> Write(data::Mutation mutation, RequestOptions options) = 0;

  // Several mutations, of any tables and partitions. OK: each is as Write leaves it. `logged`:
  // eventually all of them are applied or none, whatever the answer; none after kUnavailable, and
  // all after kTimeout or kFailure of the write type BATCH. Not logged: after an error any of them
  // may have been. Mutations of one partition are merged to one, which is atomic in either case.
  virtual base::Task<absl::Status> WriteBatch(std::vector<data::Mutation> mutations, bool logged,
                                              RequestOptions options) = 0;

  // The same two for mutations that are encoded already. A batch has each partition once. By default they are decoded.
  virtual base::Task<absl::Status> WriteEncoded(data::EncodedMutation mutation,
                                                RequestOptions options);
  virtual base::Task<absl::Status> WriteEncodedBatch(std::vector<data::EncodedMutation> mutations,
                                                     bool logged, RequestOptions options);

  // Increments of counters (data/counter.h, EncodeIncrement) of one partition, or deletions of such a table.
  // OK: they are counted, durably at the level's number of replicas. After kTimeout or kFailure of the
  // write type COUNTER they may have been, or will be. kInvalid at ANY.
  // `request`, of the client's choice: what was counted in this partition under it within the last hour is
  // not counted again. This takes a decision (Decide, at SERIAL).
  virtual base::Task<absl::Status> Count(data::Mutation mutation, std::optional<base::Uuid> request,
                                         RequestOptions options);

  // A conditional write (conditional.h). True: what was decided is written, at the options' level. False:
  // the condition does not hold, and nothing was written. After kTimeout or kFailure of the write type
  // CAS it may have been, or will be; after kUnavailable not.
  virtual base::Task<absl::StatusOr<bool>> Decide(Conditional conditional, RequestOptions options);

  // OK: the last call of its function has taken effect, at the options' level. Errors are those of Decide.
  // By default only one partition is possible.
  virtual base::Task<absl::Status> Transact(Transaction transaction, RequestOptions options);

  // Begins to trace a request: the handle goes into its RequestOptions, on this shard, and to
  // EndTrace when it was answered, which stores it (trace.h). The session's id is the handle's.
  // Null: tracing is not possible here.
  virtual TraceHandle BeginTrace(TraceRequest request);
  virtual void EndTrace(TraceHandle trace);

  // One partition or a token range (its ranges in token order). `command.now_seconds` is set here
  // if zero. A page may have fewer rows than asked for, even none, and still have a `next`.
  // kOverloaded also: no memory for its result (read/read_memory.h).
  virtual base::Task<absl::StatusOr<ReadPage>> Read(data::ReadCommand command,
                                                    RequestOptions options) = 0;

  // Reads partitions of one table with one message for each replica. It returns the pages of the first reads: as a rule
  // kReadsAtOnceMin of them, and more if the table's reads are small. They share kReadManyBytes, and each is what
  // Read returns with RequestOptions::ahead. By default it calls Read.
  static constexpr size_t kReadsAtOnceMin = 16;
  static constexpr size_t kReadsAtOnceMax = 256;
  static constexpr uint64_t kReadManyBytes = 1 << 20;
  virtual base::Task<ReadPages> ReadMany(std::vector<KeyRead> reads, RequestOptions options);

  // Makes several reads of one partition one read at the options' serial level. `read` does them at the matching
  // quorum level with `now` as the present time, and returns the largest ReadPage::newest, or nothing if a page had
  // none. It is called again whenever a conditional write has overtaken it. By default it is called once, without a time.
  using StateRead = std::function<base::Task<absl::StatusOr<std::optional<data::Timestamp>>>(
      std::optional<data::Timestamp> now)>;
  virtual base::Task<absl::Status> ReadOneState(data::TableId table, data::DecoratedKey key,
                                                RequestOptions options, StateRead read);

  // Reads one row from this node's replica, if that alone satisfies `consistency` and needs no disk
  // wait. `table` is of the cluster state with `epoch`. The task is ready on the shard that owns the
  // row. False means that the caller must use Read, which also reports errors.
  struct RowPeek {
    const std::shared_ptr<const data::TableSchema>& table;
    const data::DecoratedKey& partition;
    std::string_view clustering;
    ConsistencyLevel consistency;
    uint64_t epoch;
  };
  virtual base::Task<bool> PeekRow(RowPeek /*peek*/, data::RowState* /*state*/) {
    return base::Task<bool>::Ready(false);
  }

  // A token range or one partition, and of it the rows that indexes find. Among them are all that fulfil
  // the conditions, and others that did once: whoever asks looks at each. The command's slices count only
  // where it is of one partition. By default everything is read.
  virtual base::Task<absl::StatusOr<ReadPage>> Find(IndexCondition condition,
                                                    data::ReadCommand command,
                                                    RequestOptions options);

  // Has the replicas filter and aggregate a token range, and fills `*page` with what the same
  // computation gives over the rows of Read. Errors are those of Read. False: this is not possible now,
  // and the caller reads the rows. By default it never is. `request` and `page` outlive the task.
  virtual base::Task<absl::StatusOr<bool>> Scan(const ScanRequest& request, RequestOptions options,
                                                ScanPage* page);

  // The indexes that this node's replica cannot answer queries from yet. By default there are none.
  virtual base::Task<std::vector<IndexName>> UnbuiltIndexes();
};

}  // namespace tholos::coordinator
