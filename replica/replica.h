// Replica: the only way to this node's copy of data. Its own coordinator calls it; those of other nodes
// come through its verbs (service.h) and meet the same gates. User data is read and written in the
// storage engine from nowhere else.
//
// What stands between a request and the engine, in this order (docs/internals/coordinator.md has all gates, from
// the client's on):
//
//   epoch   whoever planned the request knows a newer state of the cluster than this node: it catches
//           up first
//   table   the request names a storage generation that TRUNCATE has ended: refused like a range
//   range   this node holds no copy of the range, or the request was planned before the ring last
//           changed: refused, with its epoch, so that the coordinator can catch up and plan again
//           (kNotReplica, base/errors.h). So a range that moves gets every write at its new place, too
//   gap     this node has lost data of the range (repair_state.h): it takes writes, and refuses the rest
//
// A request that was planned by the state that this node has passes with one comparison: both have
// worked out the same replicas.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/task.h"
#include "base/checksum.h"
#include "base/clock.h"
#include "base/endpoint.h"
#include "base/executor.h"
#include "base/seeded_bugs.h"
#include "data/encoded_result.h"
#include "data/index_query.h"
#include "data/read.h"
#include "replica/holding.h"
#include "replica/write.h"
#include "ring/cluster_state.h"
#include "storage/engine.h"

namespace tholos::data {
struct ScanCommand;  // data/scan/scan.h
struct ScanResult;
}  // namespace tholos::data

namespace tholos::replica {

class RepairState;
class WriteMarks;

struct ReplicaOptions {
  ring::NodeId self;
  base::SeededBugs faults;
};

// What a gate needs to know of a request.
struct Request {
  base::Deadline deadline;
  // This is the epoch of the newest cluster state that the sender knows, or 0 if it did not say.
  uint64_t epoch = 0;
  // Its replicas were chosen by that state. False of a hint, which was kept for a while.
  bool planned = true;
  // The node that sent it, until it is answered; null: this one.
  const base::Endpoint* from = nullptr;
  // A hint or a replayed batch: the write may be of any age.
  bool late = false;
  // A Paxos round whose quorum lies in this datacenter.
  bool local_serial = false;
  // The write only copies what another replica has.
  bool read_repair = false;
};

// Returns when the cluster state of `epoch`, which `from` knows, is in force here. Runs on any shard.
using CatchUp = std::function<base::Task<absl::Status>(uint64_t epoch, base::Endpoint from,
                                                       base::Deadline deadline)>;

// Usable from every shard.
class Replica {
 public:
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    storage::Engine& engine;
    const ring::ClusterStateHolder& cluster;
    CatchUp catch_up;
    RepairState* repair = nullptr;  // null: the node does not repair
  };
  Replica(ReplicaOptions options, Deps deps);

  // OK: durable here. Errors are those of the gates and of storage::Engine::Apply. `write` outlives
  // the task.
  base::Task<absl::Status> Apply(const Write& write, Request request);
  // Ready if memory has the answer to a read of one row.
  base::Task<absl::StatusOr<data::ReadResult>> Read(data::ReadCommand command, Request request);
  // storage::Engine::ReadEncoded. `command` outlives the task.
  base::Task<absl::StatusOr<data::EncodedResult>> ReadEncoded(const data::ReadCommand& command,
                                                              Request request);
  // The same of one partition, on the shard that owns it. Nothing if that would have to wait there, or fails.
  base::Task<std::optional<data::EncodedResult>> PeekPartition(const data::ReadCommand& command,
                                                               Request request);
  // ReadEncoded of each command, with one visit to each shard. `take` gets a command's index and result on that shard, while the rows are
  // in its cache. It outlives the task.
  using TakeResult = absl::FunctionRef<void(size_t, absl::StatusOr<data::EncodedResult>&&)>;
  base::Task<void> ReadMany(std::vector<data::ReadCommand> commands, Request request,
                            TakeResult take);
  // storage::Engine::PeekRow. It is also false if the request would have to wait at a gate.
  base::Task<bool> PeekRow(data::RowKey key, data::RowState* state, const Request& request) {
    return PassesAtOnce(request) ? deps_.engine.PeekRow(key, state)
                                 : base::Task<bool>::Ready(false);
  }
  // storage::Engine::Find.
  base::Task<absl::StatusOr<data::IndexMatches>> Find(data::IndexQuery query, Request request);
  // storage::Scanning::Scan. `command` outlives the task.
  base::Task<absl::StatusOr<data::ScanResult>> Scan(const data::ScanCommand& command,
                                                    Request request);
  // storage::Engine::Update: reads a partition, or rows of it, and writes what `function` makes of
  // them, with no other write of the partition in between. `use`: kWrite if a node that does not have
  // all of the range yet may do it, too. Outside Paxos state, `function` writes no value from before `command.now_seconds`.
  base::Task<absl::StatusOr<storage::Updated>> Update(data::ReadCommand command,
                                                      storage::UpdateFunction function,
                                                      Request request, Use use = Use::kRead);

  // kDataLoss if this node has lost data in the range, and repair has not restored it yet.
  absl::Status CheckComplete(const data::TableId& table, const data::TokenRange& range) const;

  // Whether a response must have the mark of unconfirmed_result.h now.
  bool MarksResults();
  // OK: values that were read here from these tokens may be written to `target`. While that peer has not confirmed that this node's
  // disk is current, they may be rows that it has deleted and purged, so this waits for the confirmation.
  base::Task<absl::Status> CheckRepairSource(data::TableId table, data::Token first,
                                             data::Token last, ring::NodeId target,
                                             base::Deadline deadline) const;

  // What this replica answers for `result` where a digest is asked for.
  base::Hash128 DigestOf(const data::ReadResult& result) const;
  base::Hash128 DigestOf(const data::EncodedResult& result) const;

 private:
  // Confined to its shard.
  struct Shard {
    explicit Shard(const ring::ClusterStateHolder& cluster) : state(cluster) {}
    ring::ClusterStateCache state;

    bool catching_up = false;
    base::Event caught_up;  // pulsed after each attempt

    // A cache of RepairState::MarksOf, which is emptied at each new epoch.
    absl::flat_hash_map<data::TableId, std::shared_ptr<WriteMarks>> marks;
    uint64_t marks_epoch = 0;
  };

  Shard& Here();
  // Nothing is in the way, as a rule.
  bool PassesAtOnce(const Request& request);
  // Waits, asks and looks as far as it takes.
  base::Task<absl::Status> Pass(data::TableId table, data::TokenRange range, Use use,
                                Request request);
  base::Task<absl::Status> CatchUpWith(Request request);
  absl::Status CheckKnowsSchema(const data::TableId& table, const Request& request);
  absl::Status CheckRange(const data::TableId& table, const data::TokenRange& range, Use use,
                          const Request& request);

  // The engine closes a truncated table before the cluster state shows the TRUNCATE. These two turn
  // the engine's error for such a table into the refusal that the sender can act on. An access that
  // writes gives its token, which is then marked for repair.
  template <typename Result>
  base::Task<Result> Access(base::Task<Result> access, data::TableId table, base::Deadline deadline,
                            std::optional<data::Token> written = std::nullopt);
  base::Task<absl::Status> CheckClosedTable(data::TableId table, base::Deadline deadline);

  void MarkForRepair(const data::TableId& table, data::Token token);
  base::Task<absl::Status> ApplyRenewed(const Write& write, Request request);
  // `oldest_seconds` is the earliest time in the write (backdated.h).
  base::Task<absl::Status> FinishApply(base::Task<absl::Status> applying, const Write& write,
                                       Request request, int64_t oldest_seconds);
  struct UpdateTarget {
    data::TableId table;
    data::Token token = 0;
    int64_t now_seconds = 0;
  };
  bool IsBackdated(const UpdateTarget& target);
  base::Task<absl::Status> RecordArrival(UpdateTarget target);
  base::Task<absl::StatusOr<storage::Updated>> FinishUpdate(
      base::Task<absl::StatusOr<storage::Updated>> updating, UpdateTarget target,
      base::Deadline deadline);
  WriteMarks& MarksOf(const data::TableId& table);
  base::Task<absl::Status> ApplyLater(const Write& write, Request request);
  base::Task<absl::StatusOr<data::ReadResult>> ReadLater(data::ReadCommand command,
                                                         Request request);
  base::Task<absl::StatusOr<data::EncodedResult>> ReadEncodedLater(const data::ReadCommand& command,
                                                                   Request request);
  std::optional<data::EncodedResult> PeekPartitionHere(const data::ReadCommand& command,
                                                       const Request& request);
  base::Task<std::optional<data::EncodedResult>> PeekPartitionOn(base::Loop& owner,
                                                                 const data::ReadCommand& command,
                                                                 Request request);
  base::Task<absl::StatusOr<storage::Updated>> UpdateLater(data::ReadCommand command,
                                                           storage::UpdateFunction function,
                                                           Request request, Use use);

  const ReplicaOptions options_;
  const Deps deps_;
  std::vector<std::unique_ptr<Shard>> shards_;
};

}  // namespace tholos::replica
