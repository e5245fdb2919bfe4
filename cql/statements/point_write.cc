#include "cql/statements/point_write.h"

#include <utility>

#include "cql/binding.h"
#include "cql/statements/write_plan.h"
#include "cql/statistics/shard_statistics.h"

namespace tholos::cql {
namespace {

// An increment reads before it writes, which costs least on the shard that has the row.
base::Task<absl::Status> CountOn(base::Loop& owner, coordinator::Coordinator& coordinator,
                                 data::Mutation mutation, coordinator::RequestOptions options) {
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(owner);
  absl::Status status =
      co_await coordinator.Count(std::move(mutation), std::nullopt, std::move(options));
  co_await base::SwitchTo(home);
  co_return status;
}

}  // namespace

std::optional<data::Token> TokenOfConditional(const Plan& plan,
                                              const std::vector<BoundValue>& values) {
  const WritePlan* write = plan.write_plan();
  if (write == nullptr || write->conditions().empty() ||
      plan.key_markers().size() != write->table().partition_key_size())
    return std::nullopt;
  std::vector<std::string> parts;
  for (const std::optional<uint16_t>& marker : plan.key_markers()) {
    if (!marker.has_value() || *marker >= values.size()) return std::nullopt;
    const BoundValue& bound = values[*marker];
    if (!bound.value.has_value() || !bound.name.empty() || bound.value->size() > data::kKeyBytesMax)
      return std::nullopt;
    if (plan.key_markers().size() == 1) return data::TokenOf(*bound.value);
    parts.push_back(*bound.value);
  }
  const auto key = data::EncodePartitionKey(write->table(), parts);
  return key.ok() ? std::optional(data::TokenOf(*key)) : std::nullopt;
}

bool IsPointWrite(const Plan& plan) {
  const WritePlan* write = plan.write_plan();
  return write != nullptr && write->writes_one_row() && write->conditions().empty() &&
         !write->is_ordered();
}

bool PointWriter::MakeMutation(const WritePlan& plan, const PointWrite& write,
                               data::Mutation* mutation) {
  request_.timestamp = plan.counts() ? std::nullopt : write.timestamp;
  request_.id = write.request_id;
  if (write.request_id.has_value() && (plan.counts() || plan.NeedsOrder(request_))) return false;
  request_.values.resize(write.query.values.size());
  for (size_t i = 0; i < request_.values.size(); ++i) {
    BoundValue& bound = request_.values[i];
    bound.unset = (write.unset >> i & 1) != 0;
    if (((write.nulls | write.unset) >> i & 1) == 0) bound.value.emplace(write.query.values[i]);
  }
  request_.increments = 0;
  request_.wall_micros = request_.services->clock.WallMicros();
  const bool made =
      BindValues(plan.parameters(), request_.services->limits, &request_.values).ok() &&
      plan.MakeMutation(request_, mutation).ok() && !mutation->update.IsEmpty() &&
      request_.result.warnings.empty();
  request_.values.clear();
  request_.result.warnings.clear();
  return made;
}

std::optional<base::Task<absl::Status>> PointWriter::Start(const WritePlan& plan,
                                                           const ring::ClusterState::Ptr& state,
                                                           const PointWrite& write) {
  if (request_.state != state) request_.state = state;
  data::Mutation mutation;
  if (!MakeMutation(plan, write, &mutation)) return std::nullopt;
  NotePartitionWrite(*request_.services, mutation.table, mutation.update.key);
  coordinator::Coordinator& coordinator = request_.services->coordinator;
  coordinator::RequestOptions options{
      .consistency = write.query.consistency, .deadline = write.deadline, .statement = plan.text()};
  if (!plan.counts()) return coordinator.Write(std::move(mutation), std::move(options));
  const int owner = executor_.sharding().ShardOf(mutation.update.key.token);
  if (write_rate_ != 0 || owner == executor_.current_shard())
    return coordinator.Count(std::move(mutation), std::nullopt, std::move(options));
  return CountOn(executor_.shard(owner), coordinator, std::move(mutation), std::move(options));
}

}  // namespace tholos::cql
