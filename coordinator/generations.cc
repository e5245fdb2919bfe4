#include "coordinator/generations.h"

#include <memory>

#include "base/errors.h"
#include "replica/generation.h"

namespace tholos::coordinator {

bool FollowTruncation(ClusterView& cluster, data::TableId* table) {
  const auto truncated = cluster.state.Get()->schema().FindTruncatedTable(*table);
  if (truncated == nullptr) return false;
  *table = truncated->id;
  return true;
}

bool FollowTruncation(ClusterView& cluster, replica::WritePtr* write) {
  data::TableId table = (*write)->table;
  if (!FollowTruncation(cluster, &table)) return false;
  *write = std::make_shared<const replica::Write>(replica::Readdressed(**write, table));
  return true;
}

bool FollowTruncation(ClusterView& cluster, std::vector<replica::WritePtr>* writes) {
  bool any = false;
  for (replica::WritePtr& write : *writes) any |= FollowTruncation(cluster, &write);
  return any;
}

bool MayBeApplied(const absl::Status& error) {
  using enum base::RequestErrorKind;
  const auto typed = base::GetRequestError(error);
  if (!typed.has_value()) return !error.ok() && !absl::IsNotFound(error);
  return typed->kind == kTimeout || typed->kind == kFailure || typed->kind == kUncertain;
}

absl::Status OutcomeOfAttempts(const absl::Status& first, const absl::Status& second) {
  return !second.ok() && !MayBeApplied(second) && MayBeApplied(first) ? first : second;
}

}  // namespace tholos::coordinator
