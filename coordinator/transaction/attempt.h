// The state of one attempt of a transaction.
#pragma once

#include <memory>
#include <vector>

#include "coordinator/transaction/resolver.h"
#include "coordinator/transaction/transactor.h"

namespace tholos::coordinator {

struct Transactor::Attempt {
  RequestOptions options;
  Resolver resolver;
  TransactionRecord record;
  // These have the order of Transaction::reads.
  std::vector<replica::DecisionPlace> places = {};
  std::vector<data::Partition> found = {};
  std::vector<data::Partition> updates = {};

  std::vector<size_t> lock_order = {};
  bool in_order = false;  // It must not request its locks at once.
  bool gave_way = false;  // It has requested them at once, and has met a conflict.
  size_t turns = 0;       // It has the turns of so many partitions.
  absl::Duration lock_time = {};
  uint64_t read_bytes = 0;
  data::Timestamp not_before = 0;  // as in SharedReads
  bool repeated = false;
  bool superseded = false;
  data::Timestamp clock = data::kNoTimestamp;  // as in Deciding
  std::shared_ptr<BatchWriter::Guarded> guarded = nullptr;
  std::vector<base::Semaphore::Units> memory = {};
};

}  // namespace tholos::coordinator
