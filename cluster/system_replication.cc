#include "cluster/system_replication.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/strings.h"
#include "cluster/ring_entries.h"
#include "ring/strategy.h"
#include "ring/transfers.h"

namespace tholos::cluster {
namespace {

struct SystemKeyspace {
  std::string_view name;
  uint32_t factor;  // in each datacenter
};
constexpr SystemKeyspace kSystemKeyspaces[] = {{"system_auth", 3}, {kExpendableKeyspace, 2}};

// Returns the schema in which the keyspace fits the ring as it will be, or nothing if it does already.
std::optional<data::Schema> Adapted(const Metadata& now, const data::Schema& schema,
                                    const SystemKeyspace& system) {
  const data::KeyspaceSchema* found = schema.FindKeyspace(system.name);
  if (found == nullptr) return std::nullopt;
  const auto current = ring::ReplicationStrategy::Parse(found->replication);
  std::map<std::string, uint32_t> nodes;
  for (const auto& [id, member] : now.members) {
    if (member.node.status != ring::NodeStatus::kLeaving && !now.IsToJoin(id))
      ++nodes[member.node.datacenter];
  }
  if (!current.ok() || nodes.empty()) return std::nullopt;
  const bool simple =
      current->kind == ring::ReplicationStrategy::Kind::kSimple && nodes.size() == 1;
  data::KeyspaceSchema keyspace = *found;
  keyspace.replication = {{"class", simple ? "SimpleStrategy" : "NetworkTopologyStrategy"}};
  for (const auto& [datacenter, count] : nodes) {
    keyspace.replication[simple ? "replication_factor" : datacenter] =
        base::StrCat(std::min(count, std::max(system.factor, current->FactorIn(datacenter))));
  }
  const auto wanted = ring::ReplicationStrategy::Parse(keyspace.replication);
  if (!wanted.ok() || *wanted == *current) return std::nullopt;
  auto altered = schema.WithAlteredKeyspace(std::move(keyspace), 0);
  if (!altered.ok()) return std::nullopt;
  return *std::move(altered);
}

void SetAdapted(data::Schema schema, const std::string& keyspace, RingChange* change,
                Metadata* next) {
  const auto before = change->replication_before
                          .emplace(keyspace, next->schema->FindKeyspace(keyspace)->replication)
                          .first;
  if (before->second == schema.FindKeyspace(keyspace)->replication)
    change->replication_before.erase(before);
  next->schema = std::make_shared<const data::Schema>(std::move(schema));
  next->schema_epoch = next->epoch;
}

}  // namespace

bool FollowsRing(std::string_view keyspace) {
  return std::ranges::any_of(kSystemKeyspaces,
                             [keyspace](const auto& system) { return system.name == keyspace; });
}

void AdaptSystemKeyspacesToPlan(Metadata* next) {
  if (!next->ring_change.has_value() || next->ring_change->plan != next->epoch) return;
  RingChange& change = *next->ring_change;
  const bool nodes_change = std::ranges::any_of(next->members, [next](const auto& member) {
    return member.second.node.status != ring::NodeStatus::kNormal && !next->IsToJoin(member.first);
  });
  for (const SystemKeyspace& system : kSystemKeyspaces) {
    const std::string name(system.name);
    if (!nodes_change && !change.replication_before.contains(name)) continue;
    std::optional<data::Schema> schema = Adapted(*next, *next->schema, system);
    if (!schema.has_value()) continue;
    const ring::ClusterState::Ptr old = next->State();
    SetAdapted(*std::move(schema), name, &change, next);
    const ring::ClusterState::Ptr state = next->State();
    std::erase_if(change.received, [&](const ring::NodeId& node) {
      return ring::TransfersTo(*old, node) != ring::TransfersTo(*state, node);
    });
    change.what = DescribeMoves(*next, change);
  }
}

void AdaptSystemKeyspacesAtRest(Metadata* next) {
  for (const SystemKeyspace& system : kSystemKeyspaces) {
    if (next->ring_change.has_value()) return;
    std::optional<data::Schema> schema = Adapted(*next, *next->schema, system);
    if (!schema.has_value()) continue;
    Metadata adapted = *next;
    RingChange change;
    SetAdapted(*std::move(schema), std::string(system.name), &change, &adapted);
    BeginRingChange(std::move(change), &adapted);
    AdvanceRingChange(&adapted);
    if (!adapted.ring_change.has_value()) *next = std::move(adapted);
  }
}

std::optional<ChangeSchema> SystemKeyspaceChange(const Metadata& now) {
  data::Schema schema = *now.schema;
  for (const SystemKeyspace& system : kSystemKeyspaces)
    schema = Adapted(now, schema, system).value_or(schema);
  if (schema.digest() == now.schema->digest()) return std::nullopt;
  return ChangeSchema{schema.ChangesSince(*now.schema), now.schema_epoch};
}

}  // namespace tholos::cluster
