#include "node/cassandra_keys.h"

#include <utility>

#include "base/strings.h"

namespace tholos::node {
namespace {

constexpr CassandraKey kRenamedKeys[] = {
    {"audit_logging_options", "audit_log"},
    {"auto_snapshot", "auto_snapshot_ttl"},
    {"batch_size_fail_threshold", "batch_bytes_max"},
    {"batch_size_warn_threshold", "batch_bytes_warn"},
    {"broadcast_address", "advertise"},
    {"broadcast_rpc_address", "advertise_native"},
    {"client_encryption_options", "native_tls"},
    {"columns_per_table_fail_threshold", "table_columns_max"},
    {"commitlog_directory", "data_directory"},
    {"commitlog_sync_period", "commitlog_sync_period"},
    {"commitlog_total_space", "commitlog_memory"},
    {"data_file_directories", "data_directory"},
    {"dc", "datacenter"},
    {"endpoint_snitch", "datacenter"},
    {"file_cache_size", "cache_memory"},
    {"hinted_handoff_enabled", "hinted_handoff"},
    {"hints_directory", "data_directory"},
    {"in_select_cartesian_product_fail_threshold", "in_product_max"},
    {"items_per_collection_fail_threshold", "collection_elements_max"},
    {"items_per_collection_warn_threshold", "collection_elements_warn"},
    {"inter_dc_stream_throughput_outbound", "inter_dc_stream_rate"},
    {"key_cache_size", "cache_memory"},
    {"listen_address", "listen"},
    {"listen_interface", "listen"},
    {"max_hint_window", "hints_window"},
    {"max_value_size", "value_bytes_max"},
    {"maximum_timestamp_fail_threshold", "timestamp_ahead_max"},
    {"memtable_heap_space", "memtable_memory"},
    {"memtable_offheap_space", "memtable_memory"},
    {"native_shard_aware_transport_port", "native_shard_aware_port"},
    {"native_transport_max_request_data_in_flight", "client_memory"},
    {"native_transport_port", "native_port"},
    {"native_transport_port_ssl", "native_tls"},
    {"page_size_fail_threshold", "page_rows_max"},
    {"prepared_statements_cache_size", "prepared_bytes_max"},
    {"replace_address", "replace"},
    {"replace_address_first_boot", "replace"},
    {"role_manager", "authenticator"},
    {"row_cache_size", "cache_memory"},
    {"rpc_address", "listen"},
    {"rpc_interface", "listen"},
    {"saved_caches_directory", "data_directory"},
    {"seed_provider", "seeds"},
    {"server_encryption_options", "internode_tls"},
    {"slow_query_log_timeout", "slow_request"},
    {"ssl_storage_port", "internode_tls"},
    {"storage_port", "internode_port"},
    {"stream_throughput_outbound", "stream_rate"},
    {"tombstone_failure_threshold", "tombstones_max"},
    {"tombstone_warn_threshold", "tombstones_warn"},
    {"transparent_data_encryption_options", "master_key"},
    {"unlogged_batch_across_partitions_warn_threshold", "batch_partitions_warn"}};

// These are prefixes of keys.
constexpr std::pair<std::string_view, std::string_view> kNeedlessKeys[] = {
    {"allocate_tokens_", "nodes choose and balance their tokens"},
    {"auto_bootstrap", "a new node always bootstraps"},
    {"concurrent_", "each of the 'shards' is one thread"},
    {"hinted_handoff_", "hints have the settings 'hinted_handoff' and 'hints_window'"},
    {"initial_token", "nodes choose and balance their tokens"},
    {"num_tokens", "nodes choose and balance their tokens"},
    {"partitioner", "the partitioner is always Murmur3Partitioner"},
    {"start_native_transport", "the native port is always open at the start"}};

}  // namespace

std::span<const CassandraKey> CassandraKeys() { return kRenamedKeys; }

std::string AdviceOnCassandraKey(std::string_view key) {
  for (const std::string_view unit : {"_in_ms", "_in_kb", "_in_mb", "_mb"}) {
    if (key.ends_with(unit)) key.remove_suffix(unit.size());
  }
  for (const auto& [name, setting] : kRenamedKeys) {
    if (name == key) return base::StrCat("in Tholos it is '", setting, "'");
  }
  for (const auto& [prefix, reason] : kNeedlessKeys) {
    if (key.starts_with(prefix)) return base::StrCat("remove it: ", reason);
  }
  return "";
}

}  // namespace tholos::node
