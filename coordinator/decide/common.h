// What lightweight transactions and transactions over several partitions have in common.
#pragma once

#include <string_view>
#include <vector>

#include "coordinator/cluster_view.h"
#include "coordinator/coordinator.h"
#include "data/read.h"

namespace tholos::coordinator {

// What a decision reads in all. A proposer holds it for each replica that answers.
inline constexpr uint64_t kReadBytesMax = 16 << 20;
// The answers of three replicas, their merge, and what is made of it, in units of ReadMemory::ChargeOf.
inline constexpr int64_t kRowCopies = 3;
// What a proposal adds to its write, beside the partition key.
inline constexpr uint64_t kProposalOverhead = 2 << 10;

// Whether a commit at the quorum of `serial` can fall short of `level`.
bool ExceedsQuorum(ConsistencyLevel serial, ConsistencyLevel level, ClusterView& cluster,
                   const data::TableId& table);
// The same for a request, which may also need its writes for the node that has forwarded it.
bool NeedsMoreThanQuorum(ConsistencyLevel serial, const RequestOptions& options,
                         ClusterView& cluster, const data::TableId& table);
// The Paxos instance of this node's datacenter (replica::DecisionPlace).
absl::StatusOr<uint64_t> LocalInstance(ClusterView& cluster);
// Everything that one of them reads.
data::ReadCommand ReadOfAll(const std::vector<const data::ReadCommand*>& reads);
// This command finds no row. It serves a decision that has nothing to read.
data::ReadCommand ReadNothing(data::TableId table, data::DecoratedKey key, int64_t now_seconds);
// A timeout of the write type CAS.
absl::Status OutcomeUnknown(ConsistencyLevel serial, std::string_view why);

// For a write (replica::Write::body) that is sent late. A repair pass may have run meanwhile (replica::RenewDeletions).
absl::StatusOr<std::string> WithRenewedDeletions(std::string body, int64_t now_seconds);

}  // namespace tholos::coordinator
