#include "cql/statements/point_write.h"

#include <utility>

#include "cql/binding.h"
#include "cql/statements/plain_batch.h"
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

coordinator::RequestOptions OptionsOf(const PointWrite& write, const Plan& first) {
  return {.consistency = write.consistency, .deadline = write.deadline, .statement = first.text()};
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
  return write != nullptr && !write->may_wait() && write->conditions().empty() &&
         !write->is_ordered();
}

bool PointWriter::Add(const WritePlan& plan, std::string_view values) {
  if (!BindValueViews(plan.parameters(), request_.services->limits, values, buffers_.kept, &views_))
    return false;
  request_.value_views = views_;
  if (!plan.needs_copied_values()) return plan.AddMutations(request_, buffers_).ok();
  for (const ArgumentView& view : views_)
    request_.values.push_back({data::Value(view.value), view.unset});
  const bool added = plan.AddMutations(request_, buffers_).ok();
  request_.values.clear();
  request_.json_values.clear();
  return added;
}

std::optional<base::Task<absl::Status>> PointWriter::StartStatement(const WritePlan& plan,
                                                                    const PointWrite& write) {
  if (plan.counts()) request_.timestamp.reset();
  if (write.request_id.has_value() && (plan.counts() || plan.NeedsOrder(request_)))
    return std::nullopt;
  if (!Add(plan, write.statements[0].values) || buffers_.mutations.size() != 1) return std::nullopt;
  data::EncodedMutation mutation = buffers_.mutations.Take(0);
  NotePartitionWrite(*request_.services, mutation.table, mutation.key);
  coordinator::Coordinator& coordinator = request_.services->coordinator;
  if (!plan.counts()) return coordinator.WriteEncoded(std::move(mutation), OptionsOf(write, plan));
  const int owner = executor_.sharding().ShardOf(mutation.key.token);
  if (write_rate_ != 0 || owner == executor_.current_shard())
    return coordinator.Count(mutation.Decode(), std::nullopt, OptionsOf(write, plan));
  return CountOn(executor_.shard(owner), coordinator, mutation.Decode(), OptionsOf(write, plan));
}

std::optional<base::Task<absl::Status>> PointWriter::StartBatch(
    std::span<const WritePlan* const> plans, const PointWrite& write) {
  if (write.batch == BatchType::kCounter ||
      plans.size() > request_.services->limits.batch_statements_max)
    return std::nullopt;
  size_t bytes = 0;
  for (size_t i = 0; i < plans.size(); ++i) {
    bytes += write.statements[i].values.size();
    if (i > 0 && plans[i] == plans[i - 1]) continue;
    if (plans[i]->counts() || plans[i]->NeedsOrder(request_)) return std::nullopt;
    request_.effects.idempotent &= plans[i]->IsIdempotent(request_);
  }
  buffers_.mutations.ExpectBytes(bytes);
  PlainBatch batch(write.batch.value_or(BatchType::kLogged), buffers_);
  for (size_t i = 0; i < plans.size(); ++i) {
    if (!Add(*plans[i], write.statements[i].values)) return std::nullopt;
    batch.NoteAdded(*plans[i]);
  }
  if (!batch.Finish(request_).ok() || batch.empty()) return std::nullopt;
  return batch.Write(*request_.services, OptionsOf(write, *plans[0]));
}

std::optional<base::Task<absl::Status>> PointWriter::Start(std::span<const WritePlan* const> plans,
                                                           const ring::ClusterState::Ptr& state,
                                                           const PointWrite& write,
                                                           Effects* effects,
                                                           std::vector<std::string>* warnings) {
  if (request_.state != state) request_.state = state;
  request_.timestamp = write.timestamp;
  request_.one_timestamp = write.batch.has_value();
  request_.id = write.request_id;
  request_.repeatable = RepeatableValues::Of(write.request_id, write.request_time);
  request_.increments = 0;
  request_.wall_micros = request_.services->clock.WallMicros();
  request_.effects = {.sent = plans[0]->write_type()};
  auto writing =
      write.batch.has_value() ? StartBatch(plans, write) : StartStatement(*plans[0], write);
  *effects = request_.effects;
  if (writing.has_value()) warnings->swap(request_.result.warnings);
  request_.result.warnings.clear();
  buffers_.mutations.Clear();
  buffers_.kept.Clear();
  return writing;
}

}  // namespace tholos::cql
