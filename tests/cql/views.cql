# The definitions of materialized views. tests/sim/scenarios/view_test.cc reads them.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int, c int, a text, b int, e set<int>, PRIMARY KEY (k, c)) WITH CLUSTERING ORDER BY (c DESC);
-- CREATED TABLE ks.t
CREATE MATERIALIZED VIEW v AS SELECT b FROM t WHERE a IN ('it''s', 'x') AND c > 1 PRIMARY KEY (a, c, k) WITH synchronous_updates = true;
-- CREATED TABLE ks.v
CREATE MATERIALIZED VIEW IF NOT EXISTS v AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k);
-- OK
CREATE MATERIALIZED VIEW v AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k);
-- error already exists: materialized view ks.v already exists
CREATE MATERIALIZED VIEW t AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k);
-- error already exists: table or view ks.t already exists
CREATE TABLE v (k int PRIMARY KEY);
-- error already exists: table or view ks.v already exists
ALTER MATERIALIZED VIEW v WITH comment = 'by a';
-- UPDATED TABLE ks.v
ALTER TABLE t RENAME c TO d;
-- UPDATED TABLE ks.t
DESCRIBE MATERIALIZED VIEW v;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'materialized_view' | 'v' | 'CREATE MATERIALIZED VIEW ks.v AS\n    SELECT a, d, k, b\n    FROM ks.t\n    WHERE a IN (''it''''s'', ''x'') AND d > 1 AND k IS NOT NULL\n    PRIMARY KEY (a, d, k)\n WITH CLUSTERING ORDER BY (d DESC, k ASC)\n    AND additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''by a''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'', ''scaling_parameters'': ''T4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND extensions = {}\n    AND gc_grace_seconds = 864000\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
ALTER TABLE t RENAME d TO c;
-- UPDATED TABLE ks.t
SELECT view_name, base_table_name, include_all_columns, where_clause FROM system_schema.views;
-- view_name | base_table_name | include_all_columns | where_clause
-- 'v' | 't' | false | 'a IN (''it''''s'', ''x'') AND c > 1 AND k IS NOT NULL'
SELECT column_name, kind FROM system_schema.columns WHERE keyspace_name = 'ks' AND table_name = 'v';
-- column_name | kind
-- 'a' | 'partition_key'
-- 'b' | 'regular'
-- 'c' | 'clustering'
-- 'k' | 'clustering'
SELECT table_name, extensions FROM system_schema.tables WHERE keyspace_name = 'ks';
-- table_name | extensions
-- 't' | {}
CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (k);
-- error invalid: materialized view ks.w: its primary key lacks the table's key column c
CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (k, c, k);
-- error invalid: ks.w: column "k" is there twice
CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (a, k, c);
-- error invalid: line 1:98 Primary key column 'a' must be restricted with 'IS NOT NULL' or otherwise
CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL AND a > '' AND b > 0 PRIMARY KEY (a, b, k, c);
-- error invalid: materialized view ks.w: its primary key can have only one column that is not in the table's
CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL AND e IS NOT NULL PRIMARY KEY (e, k, c);
-- error invalid: Invalid non-frozen collection type set<int> for PRIMARY KEY column "e"
CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL AND b = 1 PRIMARY KEY (c, k);
-- error invalid: materialized view ks.w: column b is not in its primary key, and can only be restricted with IS NOT NULL
CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL AND token(k) > 1 PRIMARY KEY (c, k);
-- error invalid: line 1:89 the filter of a materialized view takes only comparisons of columns, IN and IS NOT NULL
CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE c = null PRIMARY KEY (c, k);
-- error invalid: line 1:57 the filter of a materialized view takes only constants other than null
CREATE MATERIALIZED VIEW w AS SELECT ttl(b) FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k);
-- error invalid: line 1:38 Can only select columns by name when defining a materialized view
CREATE MATERIALIZED VIEW w AS SELECT * FROM v WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k);
-- error invalid: line 1:45 ks.v is a materialized view of t. It takes only SELECT outside transactions, and ALTER or DROP MATERIALIZED VIEW
CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k) WITH default_time_to_live = 5;
-- error invalid: line 1:109 Cannot set default_time_to_live for a materialized view: set it for the table
CREATE MATERIALIZED VIEW w AS SELECT * FROM t;
-- error syntax: line 1:46 expected WHERE or PRIMARY KEY, found ';'
SELECT e FROM v;
-- error invalid: line 1:8 Undefined column name e in table ks.v
DELETE FROM v WHERE a = 'x';
-- error invalid: line 1:13 ks.v is a materialized view of t. It takes only SELECT outside transactions, and ALTER or DROP MATERIALIZED VIEW
TRUNCATE v;
-- error invalid: line 1:10 ks.v is a materialized view of t. It takes only SELECT outside transactions, and ALTER or DROP MATERIALIZED VIEW
DROP TABLE IF EXISTS v;
-- error invalid: line 1:22 ks.v is a materialized view of t. It takes only SELECT outside transactions, and ALTER or DROP MATERIALIZED VIEW
ALTER TABLE t DROP b;
-- error invalid: materialized view ks.v: it needs a column b in table t
ALTER TABLE t DROP e;
-- UPDATED TABLE ks.t
DROP TABLE t;
-- error invalid: line 1:12 Cannot drop a table when materialized views still depend on it (v)
DROP MATERIALIZED VIEW v;
-- DROPPED TABLE ks.v
DROP MATERIALIZED VIEW v;
-- error invalid: line 1:24 Materialized view 'ks.v' doesn't exist
DROP MATERIALIZED VIEW IF EXISTS v;
-- OK
DROP TABLE t;
-- DROPPED TABLE ks.t

# As in ScyllaDB, CLUSTERING ORDER BY may leave out ascending columns.
CREATE TABLE talks (id int, member int, kind text, last int, PRIMARY KEY (id, member, kind));
-- CREATED TABLE ks.talks
CREATE MATERIALIZED VIEW by_time AS SELECT * FROM talks WHERE member IS NOT NULL AND kind IS NOT NULL AND last IS NOT NULL PRIMARY KEY (member, kind, last, id) WITH CLUSTERING ORDER BY (last DESC);
-- CREATED TABLE ks.by_time
SELECT column_name, clustering_order FROM system_schema.columns WHERE keyspace_name = 'ks' AND table_name = 'by_time';
-- column_name | clustering_order
-- 'id' | 'asc'
-- 'kind' | 'asc'
-- 'last' | 'desc'
-- 'member' | 'none'
CREATE MATERIALIZED VIEW swapped AS SELECT * FROM talks WHERE member IS NOT NULL AND kind IS NOT NULL PRIMARY KEY (member, kind, id) WITH CLUSTERING ORDER BY (id DESC, kind ASC);
-- error invalid: line 1:169 CLUSTERING ORDER BY must name the clustering columns in their order
