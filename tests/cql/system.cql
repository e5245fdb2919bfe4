# The virtual tables of the cluster and the schema.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
CREATE TABLE ks.t (a int, b text, c int, d bigint, s text STATIC, v boolean, PRIMARY KEY ((a, b), c, d)) WITH CLUSTERING ORDER BY (c DESC, d ASC) AND comment = 'a table';
-- CREATED TABLE ks.t
SELECT key, cluster_name, data_center, rack, host_id, partitioner, token_count, broadcast_address, rpc_address FROM system.local;
-- error invalid: line 1:68 Undefined column name token_count in table system.local
SELECT cluster_name FROM system.local WHERE key = 'local';
-- cluster_name
-- 'test'
SELECT cluster_name FROM system.local WHERE key = 'other';
-- cluster_name
-- (no rows)
SELECT peer, peer_port, data_center, host_id, rack, status, token_count FROM system.peers;
-- error invalid: line 1:14 Undefined column name peer_port in table system.peers
SELECT count(*) FROM system.peers;
-- count
-- 1
SELECT * FROM system_schema.keyspaces;
-- keyspace_name | durable_writes | replication
-- 'system_auth' | true | {'class': 'org.apache.cassandra.locator.LocalStrategy'}
-- 'system_schema' | true | {'class': 'org.apache.cassandra.locator.LocalStrategy'}
-- 'system_distributed' | true | {'class': 'org.apache.cassandra.locator.LocalStrategy'}
-- 'system' | true | {'class': 'org.apache.cassandra.locator.LocalStrategy'}
-- 'ks' | true | {'class': 'org.apache.cassandra.locator.SimpleStrategy', 'replication_factor': '1'}
SELECT * FROM system_schema.keyspaces WHERE keyspace_name = 'ks';
-- keyspace_name | durable_writes | replication
-- 'ks' | true | {'class': 'org.apache.cassandra.locator.SimpleStrategy', 'replication_factor': '1'}
SELECT table_name, comment, gc_grace_seconds FROM system_schema.tables WHERE keyspace_name = 'ks';
-- table_name | comment | gc_grace_seconds
-- 't' | 'a table' | 864000
SELECT keyspace_name, table_name FROM system_schema.tables;
-- keyspace_name | table_name
-- 'system_auth' | 'network_permissions'
-- 'system_auth' | 'resource_role_permissons_index'
-- 'system_auth' | 'role_members'
-- 'system_auth' | 'role_permissions'
-- 'system_auth' | 'role_service_levels'
-- 'system_auth' | 'roles'
-- 'system_auth' | 'service_levels'
-- 'system_schema' | 'aggregates'
-- 'system_schema' | 'column_masks'
-- 'system_schema' | 'columns'
-- 'system_schema' | 'dropped_columns'
-- 'system_schema' | 'functions'
-- 'system_schema' | 'indexes'
-- 'system_schema' | 'keyspaces'
-- 'system_schema' | 'tables'
-- 'system_schema' | 'triggers'
-- 'system_schema' | 'types'
-- 'system_schema' | 'views'
-- 'system_distributed' | 'parent_repair_history'
-- 'system_distributed' | 'repair_history'
-- 'system_distributed' | 'view_build_status'
-- 'system' | 'IndexInfo'
-- 'system' | 'built_views'
-- 'system' | 'compaction_history'
-- 'system' | 'local'
-- 'system' | 'paxos'
-- 'system' | 'peers'
-- 'system' | 'peers_v2'
-- 'system' | 'size_estimates'
-- 'system' | 'table_estimates'
-- 'system' | 'view_builds_in_progress'
-- 'ks' | 't'
SELECT * FROM system_schema.columns WHERE keyspace_name = 'ks' AND table_name = 't';
-- keyspace_name | table_name | column_name | clustering_order | column_name_bytes | kind | position | type
-- 'ks' | 't' | 'a' | 'none' | 0x61 | 'partition_key' | 0 | 'int'
-- 'ks' | 't' | 'b' | 'none' | 0x62 | 'partition_key' | 1 | 'text'
-- 'ks' | 't' | 'c' | 'desc' | 0x63 | 'clustering' | 0 | 'int'
-- 'ks' | 't' | 'd' | 'asc' | 0x64 | 'clustering' | 1 | 'bigint'
-- 'ks' | 't' | 's' | 'none' | 0x73 | 'static' | -1 | 'text'
-- 'ks' | 't' | 'v' | 'none' | 0x76 | 'regular' | -1 | 'boolean'
SELECT column_name FROM system_schema.columns WHERE keyspace_name = 'ks' AND table_name = 't' AND column_name = 'a';
-- column_name
-- 'a'
SELECT column_name FROM system_schema.columns WHERE type = 'boolean';
-- column_name
-- 'can_login'
-- 'is_superuser'
-- 'called_on_null_input'
-- 'durable_writes'
-- 'allow_auto_snapshot'
-- 'cdc'
-- 'incremental_backups'
-- 'allow_auto_snapshot'
-- 'cdc'
-- 'include_all_columns'
-- 'incremental_backups'
-- 'status_replicated'
-- 'v'
--! pages 2
SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'system_schema';
-- table_name
-- 'aggregates'
-- 'column_masks'
-- (more)
-- table_name
-- 'columns'
-- 'dropped_columns'
-- (more)
-- table_name
-- 'functions'
-- 'indexes'
-- (more)
-- table_name
-- 'keyspaces'
-- 'tables'
-- (more)
-- table_name
-- 'triggers'
-- 'types'
-- (more)
-- table_name
-- 'views'
SELECT nope FROM system.local;
-- error invalid: line 1:8 Undefined column name nope in table system.local
SELECT * FROM system.nope;
-- error invalid: line 1:15 unconfigured table nope: table nope does not exist in keyspace system
USE system;
-- keyspace system
SELECT key FROM local;
-- key
-- 'local'
DESCRIBE TABLE local;
-- keyspace_name | type | name | create_statement
-- 'system' | 'table' | 'local' | 'CREATE TABLE system.local (\n    key text PRIMARY KEY,\n    bootstrapped text,\n    broadcast_address inet,\n    broadcast_port int,\n    cluster_name text,\n    cql_version text,\n    data_center text,\n    gossip_generation int,\n    host_id uuid,\n    listen_address inet,\n    listen_port int,\n    native_protocol_version text,\n    partitioner text,\n    rack text,\n    release_version text,\n    rpc_address inet,\n    rpc_port int,\n    schema_version uuid,\n    tholos_version text,\n    tokens frozen<set<text>>,\n    truncated_at frozen<map<uuid, blob>>\n) WITH additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'', ''scaling_parameters'': ''T4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 0\n    AND extensions = {}\n    AND gc_grace_seconds = 0\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
DESCRIBE CLUSTER;
-- cluster | partitioner | snitch
-- 'test' | 'Murmur3Partitioner' | 'GossipingPropertyFileSnitch'
USE ks;
-- keyspace ks
DESCRIBE CLUSTER;
-- cluster | partitioner | snitch | range_ownership
-- 'test' | 'Murmur3Partitioner' | 'GossipingPropertyFileSnitch' | {'1000': ['/127.0.0.1:7000'], '2000': ['/127.0.0.2:7000']}

# What is virtual describes itself elsewhere, and cannot be made again.
SELECT * FROM system_virtual_schema.keyspaces;
-- keyspace_name
-- 'system_virtual_schema'
-- 'system_views'
SELECT keyspace_name, table_name, comment FROM system_virtual_schema.tables WHERE keyspace_name = 'system_views';
-- keyspace_name | table_name | comment
-- 'system_views' | 'caches' | 'system caches'
-- 'system_views' | 'clients' | 'currently connected clients'
-- 'system_views' | 'disk_usage' | ''
-- 'system_views' | 'events' | 'restarts and changes of the last 48 hours'
-- 'system_views' | 'failures' | 'requests that have recently failed'
-- 'system_views' | 'findings' | 'the findings of the doctor'
-- 'system_views' | 'hot_partitions' | 'the most requested partitions of the last minute'
-- 'system_views' | 'jobs' | 'the background jobs of each node'
-- 'system_views' | 'large_partitions' | 'the largest partitions in SSTables'
-- 'system_views' | 'local_read_latency' | ''
-- 'system_views' | 'local_write_latency' | ''
-- 'system_views' | 'max_partition_size' | ''
-- 'system_views' | 'max_sstable_size' | ''
-- 'system_views' | 'metrics_history' | 'requests of the last hour'
-- 'system_views' | 'metrics_history_48h' | 'requests of the last 48 hours'
-- 'system_views' | 'nodes' | 'the members of the cluster'
-- 'system_views' | 'running_statements' | 'the statements that are running now'
-- 'system_views' | 'sai_column_indexes' | 'the state of storage-attached indexes'
-- 'system_views' | 'settings' | 'current settings'
-- 'system_views' | 'slow_queries' | 'recent slow statements'
-- 'system_views' | 'snapshots' | 'available snapshots'
-- 'system_views' | 'sstable_tasks' | 'current sstable tasks'
-- 'system_views' | 'statements' | 'statistics by normalized statement'
-- 'system_views' | 'table_status' | 'size and upkeep of each table'
-- 'system_views' | 'table_writes' | 'the tables that clients have written to'
-- 'system_views' | 'thread_pools' | ''
SELECT value FROM system_views.settings WHERE name = 'cluster_name';
-- value
-- 'test'
DESCRIBE system_views.settings;
-- keyspace_name | type | name | create_statement
-- 'system_views' | 'table' | 'settings' | '/*\nWarning: Table system_views.settings is a virtual table and cannot be recreated with CQL.\nStructure, for reference:\nVIRTUAL TABLE system_views.settings (\n    name text PRIMARY KEY,\n    value text\n) WITH comment = ''current settings'';\n*/'
INSERT INTO system_views.settings (name, value) VALUES ('a', 'b');
-- error invalid: line 1:13 table system_views.settings is read-only

# What tools look for is there, without rows.
SELECT role, can_login, is_superuser, member_of FROM system_auth.roles;
-- role | can_login | is_superuser | member_of
-- (no rows)
SELECT count(*) FROM system.built_views;
-- count
-- 0
SELECT read_repair_chance, dclocal_read_repair_chance FROM system_schema.tables WHERE keyspace_name = 'ks';
-- read_repair_chance | dclocal_read_repair_chance
-- 0 | 0
DESCRIBE KEYSPACES;
-- keyspace_name | type | name
-- 'ks' | 'keyspace' | 'ks'
-- 'system' | 'keyspace' | 'system'
-- 'system_auth' | 'keyspace' | 'system_auth'
-- 'system_distributed' | 'keyspace' | 'system_distributed'
-- 'system_schema' | 'keyspace' | 'system_schema'
-- 'system_views' | 'keyspace' | 'system_views'
-- 'system_virtual_schema' | 'keyspace' | 'system_virtual_schema'
