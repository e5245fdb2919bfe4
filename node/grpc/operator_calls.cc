#include "node/grpc/operator_calls.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/views/upkeep.h"
#include "cql/system_tables.h"
#include "data/key.h"
#include "data/schema/stored_tables.h"
#include "gossip/gossip_state.h"

namespace tholos::node {
namespace {

using base::Task;
using TablePtr = std::shared_ptr<const data::TableSchema>;

// The result has the tables of a keyspace, or of all keyspaces, or all that is stored for the name.
// kInvalid says what does not exist.
absl::StatusOr<std::vector<TablePtr>> FindTables(const data::Schema& schema,
                                                 const std::string& keyspace,
                                                 const std::string& name) {
  if (!keyspace.empty() && schema.FindKeyspace(keyspace) == nullptr)
    return base::InvalidRequest(base::StrCat("there is no keyspace ", keyspace));
  std::vector<TablePtr> found;
  for (const data::KeyspaceSchema* each : schema.keyspaces()) {
    if (!keyspace.empty() && each->name != keyspace) continue;
    if (!name.empty() && data::FindStored(schema, each->name, name) == nullptr) continue;
    std::vector<TablePtr> tables;
    if (name.empty()) {
      tables = schema.tables(each->name);
    } else {
      THOLOS_ASSIGN_OR_RETURN(tables, data::StoredTablesOf(schema, each->name, name));
    }
    found.insert(found.end(), tables.begin(), tables.end());
  }
  if (found.empty() && !name.empty())
    return base::InvalidRequest(base::StrCat("there is no table ", keyspace, ".", name));
  return found;
}

// What colons separate, but for those behind a backslash; of a single column all of it.
std::vector<std::string> PartsOfKey(const std::string& text, size_t columns) {
  if (columns == 1) return {text};
  std::vector<std::string> parts(1);
  for (size_t i = 0; i < text.size(); ++i) {
    if (text.compare(i, 2, "\\:") == 0) {
      parts.back() += text[++i];
    } else if (text[i] == ':') {
      parts.emplace_back();
    } else {
      parts.back() += text[i];
    }
  }
  return parts;
}

std::string_view ModeOf(const Node& node) {
  switch (node.life()) {
    case Node::Life::kDraining:
      return "DRAINING";
    case Node::Life::kDrained:
      return "DRAINED";
    case Node::Life::kServing:
      break;
  }
  const ring::ClusterState::Ptr cluster = node.cluster();
  const ring::NodeInfo* self = cluster->Find(node.id());
  return ring::NodeStatusName(self == nullptr ? ring::NodeStatus::kJoining : self->status);
}

void Fill(const storage::SizeHistogram& histogram, v1::Distribution* out) {
  out->set_count(histogram.count());
  out->set_min(histogram.min());
  out->set_p50(histogram.Percentile(0.5));
  out->set_p75(histogram.Percentile(0.75));
  out->set_p95(histogram.Percentile(0.95));
  out->set_p98(histogram.Percentile(0.98));
  out->set_p99(histogram.Percentile(0.99));
  out->set_max(histogram.max());
}

void Fill(const storage::RequestTimes& times, v1::RequestStats* out) {
  out->set_count(times.count());
  if (const auto mean = times.mean_micros()) out->set_mean_micros(*mean);
  Fill(times.micros(), out->mutable_micros());
}

void Fill(const storage::TableStats& stats, v1::TableStats* out) {
  out->set_memtable_bytes(stats.memtable_bytes);
  out->set_sstables(stats.sstables);
  out->set_sstable_bytes(stats.sstable_bytes);
  out->set_dropped_bytes(stats.dropped_bytes);
  out->set_sstable_bytes_max(stats.sstable_bytes_max);
  out->set_raw_data_bytes(stats.raw_data_bytes);
  out->set_partitions(stats.partitions);
  out->set_cells(stats.cells);
  out->set_droppable_tombstones(stats.droppable_tombstones);
  out->set_filter_bytes(stats.filter_bytes);
  out->set_index_bytes(stats.index_bytes);
  out->set_flushes(stats.flushes);
  out->set_pending_flushes(stats.pending_flushes);
  out->set_pending_compactions(stats.pending_compactions);
  out->set_auto_compaction(stats.compacts_by_itself);
  Fill(stats.reads, out->mutable_reads());
  Fill(stats.writes, out->mutable_writes());
  Fill(stats.sstables_per_read, out->mutable_sstables_per_read());
  Fill(stats.partition_bytes, out->mutable_partition_bytes());
  Fill(stats.partition_cells, out->mutable_partition_cells());
}

}  // namespace

Task<absl::Status> FillNode(Node& node, v1::GetNodeResponse& response) {
  response.set_host_id(node.id().ToString());
  response.set_mode(std::string(ModeOf(node)));
  response.set_generation(node.gossip().own().generation);
  response.set_uptime_seconds(absl::ToDoubleSeconds(node.uptime()));
  response.set_cassandra_release(std::string(cql::kCassandraRelease));
  response.set_trace_probability(node.trace_probability());
  co_return absl::OkStatus();
}

Task<absl::Status> FillGossip(Node& node, v1::GetGossipResponse& response) {
  for (const auto& [id, state] : node.gossip().endpoints()) {
    v1::GossipEndpoint* endpoint = response.add_endpoints();
    endpoint->set_host_id(id.ToString());
    endpoint->set_generation(state.generation);
    endpoint->set_heartbeat(state.heartbeat);
    for (const auto& [key, value] : state.values) {
      v1::GossipValue* message = endpoint->add_values();
      message->set_name(std::string(gossip::StateKeyName(key)));
      message->set_version(value.version);
      message->set_value(value.value);
    }
  }
  co_return absl::OkStatus();
}

Task<absl::Status> FillReplicas(Node& node, const v1::GetReplicasRequest& request,
                                v1::GetReplicasResponse& response) {
  const ring::ClusterState::Ptr cluster = node.cluster();
  const TablePtr table = data::FindStored(cluster->schema(), request.keyspace(), request.table());
  if (table == nullptr) {
    co_return base::InvalidRequest(
        base::StrCat("there is no table ", request.keyspace(), ".", request.table()));
  }
  std::vector<std::string> components;
  for (const std::string& text : PartsOfKey(request.key(), table->partition_key_size())) {
    // EncodePartitionKey says how many there are to be.
    const data::ColumnSchema& column =
        table->columns[std::min(components.size(), table->partition_key_size() - 1)];
    auto value = column.type.FromText(text);
    if (!value.ok() && column.type.id() == data::TypeId::kBlob)
      value = column.type.FromText("0x" + text);
    if (!value.ok()) {
      co_return base::InvalidRequest(
          base::StrCat(column.name, ": ", base::ToStd(value.status().message())));
    }
    components.push_back(*std::move(value));
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string key, data::EncodePartitionKey(*table, components));
  const data::Token token = data::TokenOf(key);
  THOLOS_CO_ASSIGN_OR_RETURN(const ring::ReplicaSet replicas,
                             cluster->ReplicasOf(request.keyspace(), token));
  response.set_token(token);
  for (const ring::NodeId& id : replicas)
    response.add_addresses(cluster->Find(id)->internode.ToString());
  co_return absl::OkStatus();
}

Task<absl::Status> FillTableStats(Node& node, const v1::GetTableStatsRequest& request,
                                  v1::GetTableStatsResponse& response) {
  const ring::ClusterState::Ptr cluster = node.cluster();
  THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<TablePtr> tables,
                             FindTables(cluster->schema(), request.keyspace(), request.table()));
  std::map<data::TableId, uint64_t> snapshots;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto listed, co_await node.engine().ListSnapshots());
  for (const auto& [table, snapshot] : listed) snapshots[table] += snapshot.own_bytes;
  for (const TablePtr& table : tables) {
    const auto stats = co_await node.engine().Stats(table->id);
    if (absl::IsNotFound(stats.status())) continue;  // it was dropped meanwhile
    if (!stats.ok()) co_return stats.status();
    v1::TableStats* message = response.add_tables();
    message->set_keyspace(table->keyspace);
    message->set_table(table->name);
    message->set_snapshot_bytes(snapshots[table->id]);
    Fill(*stats, message);
  }
  co_return absl::OkStatus();
}

Task<absl::Status> FillActivity(Node& node, v1::GetActivityResponse& response) {
  const ring::ClusterState::Ptr cluster = node.cluster();
  const storage::EngineActivity activity = co_await node.engine().Activity();
  response.set_reads(activity.reads);
  response.set_writes(activity.writes);
  response.set_waiting_writes(activity.waiting_writes);
  response.set_compactions_max(activity.compactions_max);
  for (const storage::RunningCompaction& running : activity.compactions) {
    v1::RunningCompaction* message = response.add_compactions();
    message->set_id(running.id);
    if (const TablePtr table = cluster->schema().FindTable(running.table); table != nullptr) {
      message->set_keyspace(table->keyspace);
      message->set_table(table->name);
    }
    message->set_read_bytes(running.read_bytes);
    message->set_input_bytes(running.input_bytes);
  }
  for (const auto& [id, view] : cluster->schema().views()) {
    v1::ViewStatus* message = response.add_views();
    message->set_keyspace(view->shown->keyspace);
    message->set_view(view->shown->name);
    message->set_complete(view->build.complete);
    message->set_built_share(coordinator::BuiltShareOf(*view));
    message->set_problem(view->build.problem);
  }
  for (const storage::IndexBuild& build : activity.index_builds) {
    const TablePtr table = cluster->schema().FindTable(build.table);
    if (table == nullptr) continue;
    v1::IndexBuild* message = response.add_index_builds();
    message->set_keyspace(table->keyspace);
    message->set_table(table->name);
    message->set_index(build.index);
    message->set_done_bytes(build.done_bytes);
    message->set_total_bytes(build.total_bytes);
    if (build.left) message->set_seconds_left(absl::ToDoubleSeconds(*build.left));
  }
  co_return absl::OkStatus();
}

Task<absl::Status> RunSetAutoCompaction(Node& node, const v1::SetAutoCompactionRequest& request) {
  const ring::ClusterState::Ptr cluster = node.cluster();
  THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<TablePtr> tables,
                             FindTables(cluster->schema(), request.keyspace(), request.table()));
  for (const TablePtr& table : tables) {
    const absl::Status set = co_await node.engine().SetAutoCompaction(table->id, request.enabled());
    if (!set.ok() && !absl::IsNotFound(set)) co_return set;
  }
  co_return absl::OkStatus();
}

Task<absl::Status> RunSetTraceProbability(Node& node,
                                          const v1::SetTraceProbabilityRequest& request) {
  if (!(request.probability() >= 0 && request.probability() <= 1)) {
    co_return base::InvalidRequest("a trace probability is from 0 to 1");
  }
  node.trace_probability() = request.probability();
  co_return absl::OkStatus();
}

}  // namespace tholos::node
