#include "coordinator/decide/common.h"

#include <algorithm>
#include <limits>

#include "base/errors.h"
#include "base/status_macros.h"
#include "coordinator/decide/forwarding.h"
#include "coordinator/write_type.h"
#include "data/codec.h"
#include "replica/decisions.h"
#include "replica/repair_state.h"
#include "replica/write.h"

namespace tholos::coordinator {

bool ExceedsQuorum(ConsistencyLevel serial, ConsistencyLevel level, ClusterView& cluster,
                   const data::TableId& table) {
  using enum ConsistencyLevel;
  const ring::ClusterState& state = *cluster.state.Get();
  if (level == kLocalOne && serial == kSerial && state.datacenters().size() > 1) {
    const auto strategy = state.StrategyOf(KeyspaceOf(state, table).value_or(""));
    const ring::DatacenterId own = state.DatacenterOf(cluster.self);
    if (!strategy.ok() || own >= state.datacenters().size()) return false;
    const uint32_t local = (*strategy)->FactorIn(state.datacenters()[own]);
    return local > 0 &&
           (*strategy)->factor >= local + RequiredAnswers(kQuorum, (*strategy)->factor);
  }
  if (level == kQuorum || level == kLocalQuorum || level == kEachQuorum)
    return level != QuorumLevelOf(serial) && state.datacenters().size() > 1;
  return level == kTwo || level == kThree || level == kAll;
}

bool NeedsMoreThanQuorum(ConsistencyLevel serial, const RequestOptions& options,
                         ClusterView& cluster, const data::TableId& table) {
  return (options.forwarding != nullptr && options.forwarding->returns_writes) ||
         ExceedsQuorum(serial, options.consistency, cluster, table);
}

absl::StatusOr<uint64_t> LocalInstance(ClusterView& cluster) {
  const ring::ClusterState& state = *cluster.state.Get();
  const ring::DatacenterId own = state.DatacenterOf(cluster.self);
  if (own >= state.datacenters().size())
    return base::InvalidRequest(
        "this node is in no datacenter of the ring, so it cannot take a local level");
  return replica::InstanceOf(state.datacenters()[own]);
}

data::ReadCommand ReadOfAll(const std::vector<const data::ReadCommand*>& reads) {
  data::ReadCommand all{.table = reads[0]->table, .key = reads[0]->key};
  all.row_limit = all.per_partition_limit = std::numeric_limits<uint32_t>::max();
  all.bytes_limit = kReadBytesMax;
  all.now_seconds = std::ranges::min(reads, {}, &data::ReadCommand::now_seconds)->now_seconds;
  std::vector<data::Slice> slices;
  for (const data::ReadCommand* read : reads) {
    if (read->slices.empty()) return all;
    slices.insert(slices.end(), read->slices.begin(), read->slices.end());
  }
  std::sort(slices.begin(), slices.end(),
            [](const data::Slice& a, const data::Slice& b) { return a.lower < b.lower; });
  for (data::Slice& slice : slices) {
    if (all.slices.empty() ||
        (!all.slices.back().upper.empty() && all.slices.back().upper < slice.lower)) {
      all.slices.push_back(std::move(slice));
    } else if (slice.upper.empty() ||
               (!all.slices.back().upper.empty() && all.slices.back().upper < slice.upper)) {
      all.slices.back().upper = std::move(slice.upper);
    }
  }
  return all;
}

data::ReadCommand ReadNothing(data::TableId table, data::DecoratedKey key, int64_t now_seconds) {
  data::ReadCommand read{.table = table, .key = std::move(key)};
  read.slices.push_back({"", std::string(1, '\0')});
  read.now_seconds = now_seconds;
  return read;
}

absl::Status OutcomeUnknown(ConsistencyLevel serial, std::string_view why) {
  return base::MakeRequestError({.kind = base::RequestErrorKind::kTimeout,
                                 .write = true,
                                 .consistency = std::string(ConsistencyName(serial)),
                                 .required = 1,
                                 .write_type = std::string(WriteTypeName(WriteType::kCas))},
                                why);
}

absl::StatusOr<std::string> WithRenewedDeletions(std::string body, int64_t now_seconds) {
  THOLOS_ASSIGN_OR_RETURN(replica::Write write, replica::Write::Parse(std::move(body)));
  THOLOS_ASSIGN_OR_RETURN(data::Mutation mutation, data::DecodeMutation(write.mutation()));
  replica::RenewDeletions(now_seconds - 1, now_seconds, &mutation.update);
  // Without a timestamp in its trailer, a full replica takes it too.
  return replica::Write::Again(mutation).body;
}

}  // namespace tholos::coordinator
