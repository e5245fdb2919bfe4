// A transaction on its way through the queues and the attempts of a shard.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "coordinator/decide/resend.h"
#include "coordinator/transaction/shared_reads.h"

namespace tholos::coordinator {

// Its request and its group share it, because the request may give up first.
struct Member {
  static constexpr absl::Duration kFirstLease = absl::Milliseconds(300);

  Member(ShardContext& shard, Decider& decider, RecentPartitions& changing, Transaction asked,
         RequestOptions how)
      : transaction(std::move(asked)),
        options(std::move(how)),
        shared(shard, decider, changing, transaction, options),
        alone(transaction.read_page != nullptr || transaction.own_timestamp.has_value()) {}

  // Its part of one attempt.
  struct Part {
    // These have the order of Transaction::reads.
    std::vector<replica::DecisionPlace> places;
    std::vector<data::Partition> found;  // The group keeps the rows of those that it locks.
    std::vector<size_t> locks;           // indexes of `places`
    std::vector<size_t> lock_numbers;    // for each of `locks`, its index among the group's
    size_t group_size = 0;               // 0: it still waits.
    base::Semaphore::Units memory;

    Earlier earlier = Earlier::kNothing;
    bool takes_part = true;  // It has not dropped out of the attempt.
    bool is_noted = false;   // The commit has its writes, or the note that it has none.
    // True: it has taken effect. False: it must try again.
    absl::StatusOr<bool> outcome = false;
    std::optional<size_t> stuck_at;       // It waits for this partition before it tries again.
    std::vector<data::Mutation> written;  // what its consistency level needs at further replicas
  };

  Transaction transaction;
  RequestOptions options;
  SharedReads shared;
  base::WorkOwner owner = base::CurrentOwner();
  base::Gate::Holder inside;
  CommitFence::Pass pass;
  absl::Duration lease = kFirstLease;
  bool alone;             // It joins no group.
  int gave_way = 0;       // So many attempts have met a conflict while they locked at once.
  bool given_up = false;  // Nobody waits, and what its functions refer to may be gone.
  Part part;
  base::Event answered;
};

using MemberPtr = std::shared_ptr<Member>;
using Members = std::vector<MemberPtr>;

}  // namespace tholos::coordinator
