// The state of one attempt of a group of transactions. Most groups have one member.
#pragma once

#include <memory>
#include <vector>

#include "coordinator/transaction/member.h"
#include "coordinator/transaction/resolver.h"
#include "coordinator/transaction/transactor.h"

namespace tholos::coordinator {

struct Transactor::Locked {
  struct User {
    Member* member;
    size_t read;  // in its Transaction::reads
  };

  replica::DecisionPlace place;
  std::vector<User> users = {};
  bool waits =
      false;  // It is locked in order, and waits at a conflict. The others are locked at once.
  absl::Status failure = {};
  data::Partition rows = {};  // as the members so far have left them

  // What the members write. `body` is the encoded write, as long as there is only one.
  data::Partition update = {};
  std::string body = {};
  data::Partition notes = {};
};

struct Transactor::Attempt {
  bool is_group() const { return members.size() > 1; }

  Members members;  // in the order in which they take effect
  base::Deadline deadline;
  // No lock is waited for longer at the cost of transactions that do not need it.
  absl::Duration patience;
  Resolver resolver;
  TransactionRecord record;
  std::vector<Locked> locks = {};  // in lock order

  TraceHandle trace = nullptr;
  bool may_write = false;
  bool gave_way = false;  // It has requested locks at once, and has met a conflict.
  absl::Duration lock_time = {};
  uint64_t read_bytes = 0;
  data::Timestamp not_before = 0;              // as in SharedReads
  data::Timestamp clock = data::kNoTimestamp;  // as in Deciding
  std::shared_ptr<BatchWriter::Guarded> guarded = nullptr;
  std::vector<base::Semaphore::Units> memory = {};
};

inline absl::Status LockTimedOut() {
  return OutcomeUnknown(
      ConsistencyLevel::kSerial,
      "the transaction timed out while it waited for a lock, and was not applied");
}

}  // namespace tholos::coordinator
