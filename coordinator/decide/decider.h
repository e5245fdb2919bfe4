// Decider: conditional writes and SERIAL reads (conditional.h; replica/decisions.h has the protocol).
//
// Those that wait for one partition are decided together: the rows are read once, each decides by what
// the one before it has left, and one proposal has what all of them write. So clients that compete for a
// row through one node do not compete with ballots, and nobody waits longer than for the group before
// his own.
//
//   asked     a  b  c         d  e
//   group     [a]──────────>[b c]───────────>[d e]          prepare, accept, write: one after the other
//
// A group is committed at a quorum. A statement that asks for more meets its level afterwards, by itself. A group
// that exceeds a limit is split, so that only a statement that exceeds it alone gets the error.
//
// What an answer means: true or false, it is decided, and every later decision sees it. kTimeout: it is
// not known. Nothing else leaves that open.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "coordinator/conditional.h"
#include "coordinator/coordinator.h"
#include "coordinator/decide/proposer.h"
#include "coordinator/decide/resend.h"
#include "coordinator/partition_map.h"
#include "coordinator/shard_context.h"

namespace tholos::coordinator {

// Makes a keyspace's table for decisions, when the first is taken there. OK: it is there.
using MakeDecisionsTable =
    std::function<base::Task<absl::Status>(std::string keyspace, base::Deadline deadline)>;

// Confined to its shard.
class Decider {
 public:
  static constexpr size_t kGroupMax = 64;
  static constexpr size_t kWaitingMax =
      1000;  // for one partition, times the shards that send it requests

  Decider(ShardContext& shard, Proposer proposer, const MakeDecisionsTable& make_table,
          int shards = 1)
      : shard_(shard),
        proposer_(std::move(proposer)),
        make_table_(make_table),
        waiting_max_(kWaitingMax * shards) {}

  // Coordinator::Decide. `conditional` outlives the task.
  base::Task<absl::StatusOr<bool>> Decide(const Conditional& conditional, RequestOptions options);

  // A point in the order of a partition's conditional writes. Every write proposed up to `ballot` is
  // committed at a quorum, or never will be.
  struct Settled {
    replica::DecisionPlace place;
    data::Timestamp ballot = data::kNoTimestamp;
  };
  // Finishes or supersedes what is open, at the options' serial level. The result is empty if the
  // table's keyspace cannot have conditional writes. A read that holds writers back must not queue behind them.
  base::Task<absl::StatusOr<std::optional<Settled>>> Settle(data::TableId table,
                                                            data::DecoratedKey key,
                                                            RequestOptions options,
                                                            bool holds_writers);
  // Proposer::NothingChosenAfter.
  base::Task<absl::StatusOr<bool>> NothingChosenAfter(const Settled& settled,
                                                      const RequestOptions& options);

  Proposer& proposer() { return proposer_; }
  // Creates it if the keyspace has none.
  base::Task<absl::StatusOr<data::TableId>> FindDecisionsTable(data::TableId table,
                                                               base::Deadline deadline);

 private:
  struct Asked {
    Conditional conditional;  // Settle: without a function
    RequestOptions options;
    data::TableId decisions;
    bool holds_writers = false;
    base::WorkOwner owner = base::CurrentOwner();
    bool needs_more = false;              // Its level asks for more than the group's commit gives.
    std::optional<data::Mutation> write;  // only with `needs_more`
    bool given_up = false;  // nobody waits, and what its function refers to may be gone
    bool applied = false;
    bool noted = false;  // The proposal has its notes.
    Earlier earlier = Earlier::kNothing;
    bool discarded = false;                       // replica::DiscardedRequest
    data::Timestamp ballot = data::kNoTimestamp;  // Settled::ballot
    std::string result;                           // to be kept
    absl::Status status;
    base::Event done;
  };
  using Group = std::vector<std::shared_ptr<Asked>>;
  struct Queue {
    std::list<std::shared_ptr<Asked>> waiting;
    replica::Ballot written;
    size_t group_max = kGroupMax;
  };
  using Place = std::tuple<data::TableId, data::DecoratedKey, ConsistencyLevel,
                           bool /*holds_writers*/, uint64_t /*DecisionPlace::datacenter*/>;

  base::Task<absl::StatusOr<bool>> Ask(std::shared_ptr<Asked> asked);
  absl::Status CheckAvailable(const Asked& asked);
  base::Task<absl::Status> MeetLevel(std::shared_ptr<Asked> asked);
  bool Redirects(const Asked& asked);
  static bool IsAmong(const Group& group, const Asked& repeated);
  base::Task<void> DecideAll(Place place);
  // What each of a group writes, in their order; kept where there are several.
  using Made = std::vector<std::optional<data::Mutation>>;
  // `before`: what they wrote when this was decided, for those who are not asked any more.
  absl::StatusOr<std::optional<data::Mutation>> DecideInOrder(const Place& place,
                                                              const Group& group,
                                                              const data::Partition& found,
                                                              data::Timestamp first,
                                                              const Made* before, Made* made);
  // These return as Proposer::Decide does. The first takes the memory for the rows, and the second reads at most `bytes_max`.
  // If it `reduces`, it reads only the cells that the one member names, and kOutOfRange without `needed` asks for whole rows.
  base::Task<absl::StatusOr<data::Timestamp>> DecideInRoom(const Place& place, const Group& group,
                                                           replica::Ballot* written);
  base::Task<absl::StatusOr<data::Timestamp>> DecideTogether(const Place& place, const Group& group,
                                                             bool reduces, uint64_t bytes_max,
                                                             uint64_t* needed,
                                                             replica::Ballot* written);
  bool Reduces(const Group& group) const;
  static base::Deadline LastDeadlineOf(const Group& group);

  ShardContext& shard_;
  Proposer proposer_;
  const MakeDecisionsTable& make_table_;
  const size_t waiting_max_;
  ReadSizes sizes_;  // of the whole rows that one statement reads
  ReadSizes reduced_sizes_;
  PartitionMap<Place, Queue> queues_;  // with a running DecideAll each
};

}  // namespace tholos::coordinator
