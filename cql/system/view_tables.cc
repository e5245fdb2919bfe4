// What a node tells of itself in system_views, with the columns of Cassandra 5: those of its tables
// there that a node here has something to say in.
#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cql/clients.h"
#include "cql/protocol/wire.h"
#include "cql/system/row_collector.h"

namespace tholos::cql {
namespace {

std::string Int(int64_t value) { return data::EncodeInt(static_cast<int32_t>(value)); }

void AddClient(const ConnectedClient& client, RowCollector* out) {
  const ConnectedClient::Facts& facts = client.facts();
  const std::string role = client.role();
  RowCollector::Fields fields = {{"address", protocol::AddressBytes(facts.address.host)},
                                 {"port", Int(facts.address.port)},
                                 {"client_options", RowCollector::TextMap(facts.options)},
                                 {"connection_stage", role.empty() ? "authenticating" : "ready"},
                                 {"request_count", data::EncodeBigint(client.requests())},
                                 {"ssl_enabled", data::EncodeBoolean(!facts.tls_protocol.empty())}};
  const auto add = [&fields](std::string_view column, std::string value) {
    if (!value.empty()) fields[column] = std::move(value);
  };
  const auto add_option = [&](std::string_view column, const char* option) {
    const auto found = facts.options.find(option);
    if (found != facts.options.end()) add(column, found->second);
  };
  add_option("driver_name", "DRIVER_NAME");
  add_option("driver_version", "DRIVER_VERSION");
  if (facts.version != 0) add("protocol_version", Int(facts.version));
  add("hostname", facts.address.host);
  add("keyspace_name", client.keyspace());
  add("ssl_cipher_suite", facts.tls_cipher);
  add("ssl_protocol", facts.tls_protocol);
  add("username", role);
  out->Add(fields);
}

// Under the names that Cassandra has for them.
void AddSettings(const Request& request, RowCollector* out) {
  std::map<std::string, std::string> settings = {
      {"cluster_name", request.services->cluster_name},
      {"endpoint_snitch", "GossipingPropertyFileSnitch"},
      {"partitioner", "org.apache.cassandra.dht.Murmur3Partitioner"},
      {"start_native_transport", "true"}};
  if (const ring::NodeInfo* node = request.state->Find(request.services->local_node)) {
    settings["listen_address"] = node->internode.host;
    settings["storage_port"] = base::StrCat(node->internode.port);
    settings["rpc_address"] = node->native.host;
    settings["native_transport_port"] = base::StrCat(node->native.port);
    settings["num_tokens"] = base::StrCat(node->tokens.size());
  }
  for (auto& [name, value] : settings) out->Add({{"name", name}, {"value", value}});
}

SystemTablePtr SizeView(std::string_view name) {
  return MakeSystemTable(
      "system_views", name, Readers::kGranted, {.partition = 2},
      {{"keyspace_name", "text"}, {"table_name", "text"}, {"mebibytes", "bigint"}});
}

SystemTablePtr LatencyView(std::string_view name) {
  return MakeSystemTable("system_views", name, Readers::kGranted, {.partition = 2},
                         {{"keyspace_name", "text"},
                          {"table_name", "text"},
                          {"count", "bigint"},
                          {"max_ms", "double"},
                          {"p50th_ms", "double"},
                          {"p99th_ms", "double"},
                          {"per_second", "double"}});
}

}  // namespace

std::vector<SystemTablePtr> ViewTables() {
  return {
      SizeView("disk_usage"),
      SizeView("max_partition_size"),
      SizeView("max_sstable_size"),
      LatencyView("local_read_latency"),
      LatencyView("local_write_latency"),
      MakeSystemTable("system_views", "caches", Readers::kGranted, {.partition = 1},
                      {{"name", "text"},
                       {"capacity_bytes", "bigint"},
                       {"entry_count", "int"},
                       {"hit_count", "bigint"},
                       {"hit_ratio", "double"},
                       {"recent_hit_rate_per_second", "bigint"},
                       {"recent_request_rate_per_second", "bigint"},
                       {"request_count", "bigint"},
                       {"size_bytes", "bigint"}},
                      "system caches"),
      MakeSystemTable("system_views", "snapshots", Readers::kGranted,
                      {.partition = 1, .clustering = 2},
                      {{"name", "text"},
                       {"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"created_at", "timestamp"},
                       {"ephemeral", "boolean"},
                       {"expires_at", "timestamp"},
                       {"size_on_disk", "bigint"},
                       {"true_size", "bigint"}},
                      "available snapshots"),
      MakeSystemTable("system_views", "sstable_tasks", Readers::kGranted,
                      {.partition = 1, .clustering = 2},
                      {{"keyspace_name", "text"},
                       {"table_name", "text"},
                       {"task_id", "timeuuid"},
                       {"completion_ratio", "double"},
                       {"kind", "text"},
                       {"progress", "bigint"},
                       {"sstables", "int"},
                       {"target_directory", "text"},
                       {"total", "bigint"},
                       {"unit", "text"}},
                      "current sstable tasks"),
      MakeSystemTable("system_views", "thread_pools", Readers::kGranted, {.partition = 1},
                      {{"name", "text"},
                       {"active_tasks", "int"},
                       {"active_tasks_limit", "int"},
                       {"blocked_tasks", "bigint"},
                       {"blocked_tasks_all_time", "bigint"},
                       {"completed_tasks", "bigint"},
                       {"pending_tasks", "int"}}),

      MakeSystemTable("system_views", "clients", Readers::kGranted,
                      {.partition = 1, .clustering = 1},
                      {{"address", "inet"},
                       {"port", "int"},
                       {"client_options", "frozen<map<text, text>>"},
                       {"connection_stage", "text"},
                       {"driver_name", "text"},
                       {"driver_version", "text"},
                       {"hostname", "text"},
                       {"keyspace_name", "text"},
                       {"protocol_version", "int"},
                       {"request_count", "bigint"},
                       {"ssl_cipher_suite", "text"},
                       {"ssl_enabled", "boolean"},
                       {"ssl_protocol", "text"},
                       {"username", "text"}},
                      "currently connected clients"),
      MakeSystemTable("system_views", "settings", Readers::kGranted, {.partition = 1},
                      {{"name", "text"}, {"value", "text"}}, "current settings"),
  };
}

void AddViewRows(const Request& request, RowCollector* out) {
  if (out->table().name == "settings") return AddSettings(request, out);
  if (out->table().name != "clients" || request.services->clients == nullptr) return;
  for (const auto& client : request.services->clients->All()) AddClient(*client, out);
}

}  // namespace tholos::cql
