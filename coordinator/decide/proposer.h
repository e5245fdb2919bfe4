// Proposer: takes one decision about a partition through its rounds (replica/decisions.h).
//
//   prepare ──refused: a newer ballot is there──> pause, prepare with a newer one
//      │
//      ├─ an open proposal is found: accept it anew, write it, prepare again
//      │
//   decide by the rows
//      │
//   accept  ──refused, or too few answers: in doubt──> prepare again, and look what became of it
//      │
//   write at a quorum; then a note that it is settled
//
// The first ballot of a write skips the prepare round where fast_ballot.h allows it.
//
// A decision to write nothing needs no second round if no replica has anything open. Otherwise
// an empty proposal makes sure that what a minority may still have is never finished: once somebody was
// told "not applied", or has read, nothing older appears.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/random.h"
#include "coordinator/coordinator.h"
#include "coordinator/decide/forwarding.h"
#include "coordinator/decide/popular_partitions.h"
#include "coordinator/decide/proposal.h"
#include "coordinator/decide/round.h"
#include "coordinator/truncations.h"
#include "coordinator/write/write.h"

namespace tholos::coordinator {

struct ChosenLock {
  std::vector<data::Timestamp> recent;  // of its proposal
  std::function<bool()> is_everywhere =
      nullptr;  // By now, no acceptor can have an older open proposal.
};

struct Deciding {
  replica::DecisionPlace place;
  data::ReadCommand read;
  // Timestamps from `first` on are its own, as many as were asked for. It may be asked again: the last
  // call before OK was the one that counts, unless another one is confirmed.
  size_t timestamps = 1;
  std::function<absl::StatusOr<std::optional<data::Mutation>>(const data::Partition& found,
                                                              data::Timestamp first)>
      decide;
  // The last call may turn out to be the one that counts: returns its number. And: it has.
  std::function<size_t()> remember;
  std::function<void(size_t number, const data::Partition& found, data::Timestamp first)> confirm;
  // Requests that their clients named. `repeated` tells which of them were applied before, ahead of
  // `decide`; and after it `applied`, which of them are now.
  std::vector<base::Uuid> requests;
  std::function<void(std::vector<base::Uuid> before)> repeated;
  std::function<std::vector<base::Uuid>()> applied;
  ConsistencyLevel serial = ConsistencyLevel::kSerial;
  base::Deadline deadline;
  TraceHandle trace = nullptr;
  bool may_write = false;          // false of a SERIAL read
  data::Timestamp not_before = 0;  // The rows are read as of this time, so no timestamp is earlier.
  uint64_t write_bytes_max = 0;
  // If the rows do not fit the read's limits, the error is kOutOfRange, and this gets ReadResult::needed.
  uint64_t* needed = nullptr;
  // A transaction proposes this lock (transaction/record.h), whatever `decide` returns, and leaves it open.
  std::string lock = {};
  base::Uuid transaction = {};
  ChosenLock* chosen_lock = nullptr;
  std::vector<std::pair<replica::DecisionPlace, data::Timestamp>> held = {};  // Resolver::held
  // The rounds read no rows, and work after a DROP or TRUNCATE of the place's table.
  bool outlives_table = false;
  // The hybrid clock, if the write may have its timestamps. Replicas follow it, as with an ordinary write.
  data::Timestamp clock = data::kNoTimestamp;
  // Is called with each ballot before it is sent.
  std::function<void(data::Timestamp)> on_ballot = nullptr;
  // Is called if another transaction holds the partition. Decide then ends with kAborted, unless it has sent a proposal already.
  std::function<void()> on_conflict = nullptr;
  // Is called with `applied`, and returns the results that are to be kept.
  std::function<std::vector<replica::KeptResult>()> results = nullptr;
  // Is called after a conflict. If it returns true, Decide ends with Forwarding::Redirect, once nothing that it has proposed can apply.
  std::function<bool()> gives_way = nullptr;
};

// Confined to its shard.
class Proposer {
 public:
  Proposer(ShardContext& shard, Writer& writer, replica::Acceptor& acceptor,
           const Truncations& truncations, PopularPartitions& popular, base::RandomStream random)
      : shard_(shard),
        writer_(writer),
        acceptor_(acceptor),
        truncations_(truncations),
        popular_(popular),
        random_(std::move(random)),
        id_(base::Uuid::Random(random_)) {}

  // OK: decided, and written. The result is a ballot up to which every proposal is committed or will
  // never be. Once a proposal has been sent, and until it is known to be superseded, the only error is
  // kTimeout of the type CAS. After any other error nothing was applied. `written`: the last ballot
  // that this node decided there and wrote; it is not looked into again.
  base::Task<absl::StatusOr<data::Timestamp>> Decide(const Deciding& deciding,
                                                     replica::Ballot* written);

  // True: a quorum has confirmed that no write first proposed after `ballot` was chosen before this call.
  // Of `deciding` only the place, the read, the serial level and the deadline are used.
  base::Task<absl::StatusOr<bool>> NothingChosenAfter(Deciding deciding, data::Timestamp ballot);

  // Without a write to any disk, this gives a ballot like that of a Decide that writes nothing, if all acceptors agree that
  // no proposal is open or can still arrive. Of `deciding` it uses the same as NothingChosenAfter.
  base::Task<absl::StatusOr<std::optional<data::Timestamp>>> QuietBallot(Deciding deciding);

  // Writes what was chosen once more, at the options' level. Every error is kTimeout of the type CAS.
  base::Task<absl::Status> WriteChosen(data::Mutation chosen, ConsistencyLevel serial,
                                       RequestOptions options);

  // The same for the writes of a statement that has left this proposer and was applied by another.
  base::Task<absl::Status> WriteReturned(data::Mutation chosen, ConsistencyLevel serial,
                                         RequestOptions options);

  // Asks the acceptors to hold writers back for `time`, or with zero to stop that (replica/read_holds.h). It may
  // fail silently. Of `deciding` only the place, the serial level and the deadline are used.
  base::Task<void> Hold(Deciding deciding, uint64_t reader, absl::Duration time);
  uint64_t NewReader() { return random_.Next(); }
  PopularPartitions& popular() { return popular_; }
  // True: the request should run at another proposer, which `options.forwarding` then has as its target.
  bool Redirects(const data::TableId& table, data::Token token, ConsistencyLevel serial,
                 const RequestOptions& options);

 private:
  friend class Resolver;  // It runs the rounds that end a transaction.

  // What was proposed, and may be decided or not.
  struct Doubt {
    data::Timestamp moment;  // of the ballot
    size_t number;           // of the decision
    data::Partition found;
    data::Timestamp first;
    // Empty if a quorum promised the ballot. See FastBallotResult::is_unique.
    std::function<bool()> is_unique = nullptr;

    bool IsUnique() const { return is_unique == nullptr || is_unique(); }
  };
  // What one call of Decide has learnt from its ballots so far.
  struct Attempts {
    std::vector<Doubt> doubts;
    // A proposal of this call was sent to the acceptors, and is not known to be superseded.
    bool may_be_applied = false;
    data::Timestamp latest = data::kNoTimestamp;  // The next ballot must be above it.
    Progress progress = Progress({1});            // of the last prepare round
    int lost = 0;
    bool gives_way = false;  // before its next ballot
    // The last transaction that held the partition, and when its lease ends.
    base::Uuid holder;
    base::Deadline lease_end;
    bool holder_finished = false;
  };
  struct Rows {
    ReplicaPlan plan;
    uint32_t copies_needed = 0;  // answers with rows
  };

  base::Task<absl::StatusOr<data::Timestamp>> RunBallots(const Deciding& deciding,
                                                         Attempts* attempts,
                                                         replica::Ballot* written);
  // The ballot of a write that is chosen and committed, or nothing if ordinary ballots must follow.
  base::Task<absl::StatusOr<std::optional<replica::Ballot>>> TryFastBallot(
      const Deciding& deciding, const replica::Ballot& written, Attempts* attempts);
  // Notes a conflict, and returns whether the call should leave the partition to its proposer.
  bool GivesWay(const Deciding& deciding, absl::Duration round = {});
  // Learns without a ballot what became of the doubts, so that the winner of a conflict goes on undisturbed (giving_way.cc).
  // It returns what Decide does, or nothing if it is still not known.
  base::Task<std::optional<absl::StatusOr<data::Timestamp>>> GiveWay(const Deciding& deciding,
                                                                     Attempts* attempts);
  // Null, without an error: the ballot was lost, or too few replicas answered.
  base::Task<absl::StatusOr<std::shared_ptr<PrepareRound>>> Prepare(const Deciding& deciding,
                                                                    const Rows& rows,
                                                                    const replica::Ballot& ballot,
                                                                    Attempts* attempts);
  // Commits or supersedes the open proposal that a prepare round has found. False: the ballot was lost.
  // `is_own`: it is, or follows, a proposal of this call.
  base::Task<absl::StatusOr<bool>> Recover(const Deciding& deciding, const replica::Ballot& ballot,
                                           const Standing& standing, bool is_own,
                                           Attempts* attempts);
  // Has a quorum accept an empty proposal, which supersedes all older ones. False: the ballot was lost.
  base::Task<bool> Supersede(const Deciding& deciding, const replica::Ballot& ballot,
                             const Standing& standing, Attempts* attempts);
  base::Task<bool> MaySkipAccept(PrepareRound& round, const Standing& standing,
                                 const replica::Ballot& written);
  bool TableIsGone(const Deciding& deciding) const;
  absl::StatusOr<Rows> Plan(const Deciding& deciding);
  base::Task<absl::StatusOr<replica::Ballot>> NextBallot(const Deciding& deciding,
                                                         data::Timestamp after);
  // `round`: what one takes.
  base::Task<void> Pause(int lost, absl::Duration round, base::Deadline deadline);
  base::Task<bool> Accept(const Deciding& deciding, const replica::Ballot& ballot,
                          Proposal proposal, data::Timestamp* latest,
                          absl::Status* no_space = nullptr);
  base::Task<absl::Status> Write(const Deciding& deciding, const replica::Ballot& ballot,
                                 Proposal proposal);
  base::Task<absl::Status> NoteRequests(const Deciding& deciding, const replica::Ballot& ballot,
                                        const std::vector<base::Uuid>& requests,
                                        const std::vector<replica::KeptResult>& results = {});
  base::Task<absl::Status> WriteAt(replica::WritePtr write, ConsistencyLevel level,
                                   const Deciding& deciding);
  void NoteSettled(const Deciding& deciding, const replica::Ballot& ballot,
                   std::vector<data::Timestamp> recent);
  absl::Status Unknown(const Deciding& deciding, const Attempts& attempts,
                       const absl::Status& cause = absl::OkStatus()) const;

  ShardContext& shard_;
  Writer& writer_;
  replica::Acceptor& acceptor_;
  const Truncations& truncations_;
  PopularPartitions& popular_;
  base::RandomStream random_;
  const base::Uuid id_;  // of its ballots
};

}  // namespace tholos::coordinator
