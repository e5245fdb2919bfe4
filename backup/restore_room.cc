#include "backup/restore_room.h"

#include "backup/bulk_load.h"

namespace tholos::backup {

void AddIncomingBytes(const TableSource& source, const std::vector<ring::RangeReplicas>& ranges,
                      std::map<ring::NodeId, uint64_t>* incoming) {
  std::map<ring::NodeId, TokenSet> of_replica = source.redundancy.copies;
  for (const SourceFile& file : source.files) {
    TokenSet& tokens = of_replica[file.replica];
    tokens.insert(tokens.end(), file.tokens.begin(), file.tokens.end());
  }
  TokenSet all;
  double shares = 0;
  for (auto& [node, tokens] : of_replica) {
    tokens = replica::Normalized(std::move(tokens));
    shares += replica::ShareOf(tokens);
    all = replica::Union(all, tokens);
  }
  if (shares == 0) return;
  const double bytes_per_share =
      static_cast<double>(EstimateBytes(source.files, {sstable::TokenInterval::All()})) / shares;
  for (const ring::RangeReplicas& range : ranges) {
    const double share = replica::ShareOf(replica::Common(all, {sstable::IntervalOf(range.range)}));
    for (const ring::NodeId& node : range.replicas)
      (*incoming)[node] += static_cast<uint64_t>(bytes_per_share * share);
  }
}

}  // namespace tholos::backup
