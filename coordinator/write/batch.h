// BatchWriter: several mutations as one request.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/random.h"
#include "coordinator/coordinator.h"
#include "coordinator/shard_context.h"
#include "coordinator/write/batchlog.h"
#include "coordinator/write/write.h"

namespace tholos::coordinator {

// One mutation for each partition: those of one partition are merged, into the place of the first.
std::vector<data::Mutation> MergeByPartition(std::vector<data::Mutation> mutations);

// The nodes that may guard a batch for `self`, the preferred ones first: living nodes of its
// datacenter, one from each other rack first, then the rest, those of its own rack last; and at the
// end the node itself. `turn` chooses among equals.
std::vector<ring::NodeId> GuardCandidates(const ring::ClusterState& state,
                                          const gossip::LivenessView::Set& alive,
                                          const ring::NodeId& self, uint64_t turn);

// Confined to its shard.
class BatchWriter {
 public:
  // Copies of a logged batch.
  static constexpr size_t kGuards = 2;

  BatchWriter(ShardContext& shard, Writer& writer, base::RandomStream random)
      : shard_(shard), writer_(writer), random_(random) {}
  // Before the first batch.
  void SetBatchlog(Batchlog* batchlog) { batchlog_ = batchlog; }

  // Coordinator::WriteEncodedBatch.
  base::Task<absl::Status> Write(std::vector<data::EncodedMutation> mutations, bool logged,
                                 RequestOptions options);

  // An entry of the batchlog that is stored in the background, and is safe with its first guard.
  struct Guarded {
    base::Uuid id;
    std::vector<ring::NodeId> asked;
    size_t failed = 0;
    bool stored = false;
    base::Event decided;  // It is stored, or all have failed.
  };
  // The caller is inside the shard's gate.
  std::shared_ptr<Guarded> Guard(const LoggedBatch& entry, base::Deadline deadline);
  void Dismiss(const Guarded& guarded);

 private:
  base::Task<void> AskGuard(std::shared_ptr<Guarded> guarded, ring::NodeId guard,
                            std::string encoded, base::Deadline deadline);
  // What these take by reference outlives their tasks.
  base::Task<absl::Status> Perform(std::vector<data::EncodedMutation> mutations, bool logged,
                                   const RequestOptions& options);
  base::Task<absl::Status> Attempt(const std::vector<replica::WritePtr>& parts, bool logged,
                                   const RequestOptions& options);
  base::Task<absl::Status> AttemptLater(const std::vector<replica::WritePtr>& parts, bool logged,
                                        absl::Status refusal, const RequestOptions& options);
  base::Task<absl::Status> Send(std::vector<Writer::Prepared> writes, bool logged,
                                const RequestOptions& options);
  base::Task<absl::Status> PerformLogged(std::vector<Writer::Prepared> writes,
                                         const RequestOptions& options);
  absl::StatusOr<std::vector<Writer::Prepared>> Prepare(const std::vector<replica::WritePtr>& parts,
                                                        const RequestOptions& options) const;

  // As GuardCandidates, with sick nodes last.
  std::vector<ring::NodeId> Candidates();
  // Returns when kGuards have the batch durably, or all that there are, but one at least. Otherwise the typed error.
  // The result also has the slow guards that others have replaced.
  base::Task<absl::StatusOr<std::vector<ring::NodeId>>> StoreWithGuards(
      std::vector<ring::NodeId> candidates, std::string encoded, const RequestOptions& options);
  struct Storing;
  base::Task<void> StoreAndCount(std::shared_ptr<Storing> storing, ring::NodeId guard,
                                 base::Deadline deadline);
  base::Task<absl::Status> StoreWith(ring::NodeId guard, std::string encoded,
                                     base::Deadline deadline);
  // It is a chore (chores.h).
  void RemoveSoon(ring::NodeId guard, base::Uuid id);
  base::Task<void> RemoveDue();
  base::Task<absl::Status> RemoveFrom(ring::NodeId guard, base::Uuid id, base::Deadline deadline);

  ShardContext& shard_;
  Writer& writer_;
  base::RandomStream random_;
  Batchlog* batchlog_ = nullptr;
  // RemoveDue is waiting unless this is empty.
  std::vector<std::pair<ring::NodeId, base::Uuid>> removals_;
};

}  // namespace tholos::coordinator
