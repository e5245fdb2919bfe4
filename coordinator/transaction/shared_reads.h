// The partitions that a transaction reads without a lock, so that readers do not exclude each other.
//
//   mark all ──> read all at QUORUM ──> lock the other partitions ──> confirm all
//
// A mark is a ballot up to which every proposal is committed. The confirmation shows that none was chosen since, not even a
// lock. The rows thus held from the last lock to the first confirmation, and that is where the transaction takes effect.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "coordinator/decide/decider.h"
#include "coordinator/transaction/transaction.h"

namespace tholos::coordinator {

// Remembers a few partitions for a second.
class RecentPartitions {
 public:
  void Add(data::Token token, base::MonotonicTime now) {
    SlotOf(token) = {token, now + absl::Seconds(1)};
  }
  bool Has(data::Token token, base::MonotonicTime now) {
    return SlotOf(token).token == token && now < SlotOf(token).until;
  }

 private:
  struct Slot {
    data::Token token = data::kMinToken;
    base::MonotonicTime until;
  };
  Slot& SlotOf(data::Token token) { return slots_[static_cast<uint64_t>(token) % slots_.size()]; }

  std::array<Slot, 64> slots_;
};

// For all attempts of one transaction. Confined to its shard. The constructor's arguments outlive it. `changing` has the partitions
// whose rows have lately kept changing under their readers. Those are locked without a try.
class SharedReads {
 public:
  SharedReads(ShardContext& shard, Decider& decider, RecentPartitions& changing,
              const Transaction& transaction, RequestOptions options);

  bool Has(size_t partition) const;
  bool empty() const { return shared_.empty(); }
  // The partition is locked from now on.
  void Remove(size_t partition);
  // Marks and reads. `places` and `found` have the order of Transaction::reads.
  base::Task<absl::Status> Read(const std::vector<replica::DecisionPlace>& places,
                                std::vector<data::Partition>* found);
  // Of the last Read: a time after all its marks, and the size of its rows.
  data::Timestamp not_before() const { return time_; }
  uint64_t bytes() const { return bytes_; }
  // False: the attempt must be repeated. A partition that keeps changing leaves this set, and is locked from then on.
  base::Task<absl::StatusOr<bool>> Confirm(const std::vector<data::Partition>& found,
                                           data::Timestamp timestamp, base::Deadline deadline);

 private:
  struct Shared {
    size_t partition = 0;
    Decider::Settled mark;
    std::optional<uint64_t> overtaken_rows;  // a checksum
    bool needs_lock = false;
  };
  base::Task<absl::Status> MarkAndRead(Shared& shared, data::Partition* found);
  base::Task<absl::Status> ReadRows(data::ReadCommand read, data::Partition* found);
  int64_t SkewSeconds() const;

  ShardContext& shard_;
  Decider& decider_;
  RecentPartitions& changing_;
  const Transaction& transaction_;
  RequestOptions options_;
  std::vector<Shared> shared_;
  data::Timestamp time_ = 0;
  uint64_t bytes_ = 0;
  int failures_ = 0;
};

}  // namespace tholos::coordinator
