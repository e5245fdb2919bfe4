# CREATE and DROP of keyspaces and tables: what they take, and every error.
CREATE KEYSPACE plain WITH durable_writes = true;
-- CREATED KEYSPACE plain
DROP KEYSPACE plain;
-- DROPPED KEYSPACE plain
CREATE KEYSPACE one_copy WITH replication = {'class': 'SimpleStrategy'};
-- CREATED KEYSPACE one_copy
DROP KEYSPACE one_copy;
-- DROPPED KEYSPACE one_copy
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 0};
-- error config: line 1:39 replication_factor '0' is not a number from 1 to 64
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 'many'};
-- error config: line 1:39 replication_factor 'many' is not a number from 1 to 64
CREATE KEYSPACE ks WITH replication = {'class': 'OtherStrategy', 'replication_factor': 1};
-- error config: line 1:39 replication class 'OtherStrategy' is not supported: expected 'SimpleStrategy' or 'NetworkTopologyStrategy'
CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 'x'};
-- error config: line 1:39 datacenter1 'x' is not a number from 0 to 64
CREATE KEYSPACE ks WITH replication = 'SimpleStrategy';
-- error syntax: line 1:39 expected a map for option 'replication', found 'SimpleStrategy'
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'class': 'x'};
-- error invalid: line 1:67 'class' is given twice
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1} AND foo = 1;
-- error syntax: line 1:96 unknown keyspace option 'foo'
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1} AND durable_writes = 7;
-- error syntax: line 1:113 expected true or false for option 'durable_writes', found 7
CREATE KEYSPACE "a-b" WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- error invalid: line 1:17 "a-b" is no keyspace name: it takes 1 to 48 letters, digits and underscores
CREATE KEYSPACE a123456789b123456789c123456789d123456789e1234567 WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE a123456789b123456789c123456789d123456789e1234567
CREATE KEYSPACE a123456789b123456789c123456789d123456789e123456789 WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- error invalid: line 1:17 "a123456789b123456789c123456789d123456789..." is no keyspace name: it takes 1 to 48 letters, digits and underscores
CREATE KEYSPACE system WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- error unauthorized: line 1:17 keyspace system is not user-modifiable
DROP KEYSPACE system_schema;
-- error unauthorized: line 1:15 keyspace system_schema is not user-modifiable
CREATE KEYSPACE "Mixed" WITH replication = {'class': 'SimpleStrategy', 'replication_factor': '2'} AND durable_writes = false;
-- CREATED KEYSPACE Mixed
DESCRIBE KEYSPACE "Mixed";
-- keyspace_name | type | name | create_statement
-- '"Mixed"' | 'keyspace' | '"Mixed"' | 'CREATE KEYSPACE "Mixed" WITH replication = {''class'': ''SimpleStrategy'', ''replication_factor'': ''2''}  AND durable_writes = false;'
DROP KEYSPACE mixed;
-- error invalid: line 1:15 keyspace mixed does not exist
DROP KEYSPACE "Mixed";
-- DROPPED KEYSPACE Mixed
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks

# Tables without a session keyspace.
CREATE TABLE t (k int PRIMARY KEY);
-- error invalid: line 1:14 No keyspace has been specified. USE a keyspace, or explicitly specify keyspace.tablename
CREATE TABLE nowhere.t (k int PRIMARY KEY);
-- error invalid: line 1:14 keyspace nowhere does not exist
CREATE TABLE system.t (k int PRIMARY KEY);
-- error unauthorized: line 1:14 keyspace system is not user-modifiable
CREATE TABLE ks.t (k int PRIMARY KEY);
-- CREATED TABLE ks.t
DROP TABLE ks.t;
-- DROPPED TABLE ks.t
DROP TABLE t;
-- error invalid: line 1:12 No keyspace has been specified. USE a keyspace, or explicitly specify keyspace.tablename
DROP TABLE nowhere.t;
-- error invalid: line 1:12 table nowhere.t does not exist
DROP TABLE IF EXISTS nowhere.t;
-- OK
DROP TABLE system.local;
-- error unauthorized: line 1:12 keyspace system is not user-modifiable
USE ks;
-- keyspace ks

# Columns and keys.
CREATE TABLE t (k int);
-- error invalid: line 1:22 expected a PRIMARY KEY, found ')'
CREATE TABLE t (k int, k text, PRIMARY KEY (k));
-- error invalid: line 1:24 column 'k' is defined twice
CREATE TABLE t (k int, PRIMARY KEY (missing));
-- error invalid: line 1:37 unknown column 'missing' in PRIMARY KEY
CREATE TABLE t (k int, PRIMARY KEY (k, k));
-- error invalid: line 1:40 column 'k' is twice in PRIMARY KEY
CREATE TABLE t (k int, PRIMARY KEY ((k, c), d));
-- error invalid: line 1:41 unknown column 'c' in PRIMARY KEY
CREATE TABLE t (k int, s int STATIC, PRIMARY KEY (k));
-- error invalid: line 1:24 Static columns are only useful (and thus allowed) if the table has at least one clustering column
CREATE TABLE t (k int, c int STATIC, PRIMARY KEY (k, c));
-- error invalid: line 1:24 Static column 'c' cannot be part of the PRIMARY KEY
CREATE TABLE t (k foo PRIMARY KEY);
-- error invalid: line 1:19 Unknown type foo
CREATE TABLE t (k "int" PRIMARY KEY);
-- error invalid: line 1:19 Unknown type "int"
CREATE TABLE t (k ks.int PRIMARY KEY);
-- error invalid: line 1:19 Unknown type ks.int
CREATE TABLE t (k int<text> PRIMARY KEY);
-- error invalid: line 1:19 Unknown type int<text>
CREATE TABLE lists (k int PRIMARY KEY, v list<int>);
-- CREATED TABLE ks.lists
CREATE TABLE maps (k int PRIMARY KEY, v frozen<map<text, int>>);
-- CREATED TABLE ks.maps
CREATE TABLE t (k int PRIMARY KEY, v counter, w int);
-- error invalid: Cannot mix counter and non counter columns in the same table
CREATE TABLE "a b" (k int PRIMARY KEY);
-- error config: line 1:14 "a b" is no table name: it takes 1 to 222 letters, digits and underscores
CREATE TABLE ttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttttt (k int PRIMARY KEY);
-- error config: line 1:14 "tttttttttttttttttttttttttttttttttttttttt..." is no table name: it takes 1 to 222 letters, digits and underscores

# Clustering order.
CREATE TABLE t (k int, c int, d int, PRIMARY KEY (k, c, d)) WITH CLUSTERING ORDER BY (d DESC);
-- error invalid: line 1:87 expected clustering column 'c' in CLUSTERING ORDER BY, found 'd'
CREATE TABLE t (k int, c int, d int, PRIMARY KEY (k, c, d)) WITH CLUSTERING ORDER BY (c DESC, d ASC, k ASC);
-- error invalid: line 1:102 expected no further column in CLUSTERING ORDER BY, found 'k'
CREATE TABLE t (k int, c int, PRIMARY KEY (k, c)) WITH CLUSTERING ORDER BY (foo DESC);
-- error invalid: line 1:77 expected clustering column 'c' in CLUSTERING ORDER BY, found 'foo'

# Options.
CREATE TABLE t (k int PRIMARY KEY) WITH foo = 1;
-- error syntax: line 1:41 Unknown property 'foo'
CREATE TABLE t (k int PRIMARY KEY) WITH gc_grace_seconds = -1;
-- error config: line 1:41 gc_grace_seconds must be greater than or equal to 0 (got -1)
CREATE TABLE t (k int PRIMARY KEY) WITH gc_grace_seconds = 'soon';
-- error syntax: line 1:41 Invalid integer value "soon" for 'gc_grace_seconds'
CREATE TABLE t (k int PRIMARY KEY) WITH default_time_to_live = 630720001;
-- error config: line 1:41 default_time_to_live must be less than or equal to 630720000 (got 630720001)
CREATE TABLE t (k int PRIMARY KEY) WITH comment = {'a': 'b'};
-- error syntax: line 1:41 Invalid value for property 'comment'. It should be a simple value.
CREATE TABLE t (k int PRIMARY KEY) WITH id = 'x';
-- error config: line 1:46 Invalid table id
CREATE TABLE t (a int, b text, c int, d timestamp, s text STATIC, z blob, v boolean, PRIMARY KEY ((a, b), c, d)) WITH CLUSTERING ORDER BY (c DESC, d ASC) AND comment = 'it''s one' AND gc_grace_seconds = 3600 AND default_time_to_live = 60 AND compaction = {'class': 'LeveledCompactionStrategy', 'enabled': true} AND bloom_filter_fp_chance = 0.01;
-- CREATED TABLE ks.t
DESCRIBE TABLE t;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'table' | 't' | 'CREATE TABLE ks.t (\n    a int,\n    b text,\n    c int,\n    d timestamp,\n    s text static,\n    v boolean,\n    z blob,\n    PRIMARY KEY ((a, b), c, d)\n) WITH CLUSTERING ORDER BY (c DESC, d ASC)\n    AND additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''it''''s one''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.LeveledCompactionStrategy'', ''enabled'': ''true'', ''max_threshold'': ''32'', ''min_threshold'': ''4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 60\n    AND extensions = {}\n    AND gc_grace_seconds = 3600\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
DESC TABLE ks.t;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'table' | 't' | 'CREATE TABLE ks.t (\n    a int,\n    b text,\n    c int,\n    d timestamp,\n    s text static,\n    v boolean,\n    z blob,\n    PRIMARY KEY ((a, b), c, d)\n) WITH CLUSTERING ORDER BY (c DESC, d ASC)\n    AND additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''it''''s one''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.LeveledCompactionStrategy'', ''enabled'': ''true'', ''max_threshold'': ''32'', ''min_threshold'': ''4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 60\n    AND extensions = {}\n    AND gc_grace_seconds = 3600\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
DESCRIBE TABLES;
-- keyspace_name | type | name
-- 'ks' | 'table' | 'lists'
-- 'ks' | 'table' | 'maps'
-- 'ks' | 'table' | 't'
DESCRIBE SCHEMA;
-- keyspace_name | type | name | create_statement
-- 'a123456789b123456789c123456789d123456789e1234567' | 'keyspace' | 'a123456789b123456789c123456789d123456789e1234567' | 'CREATE KEYSPACE a123456789b123456789c123456789d123456789e1234567 WITH replication = {''class'': ''SimpleStrategy'', ''replication_factor'': ''1''}  AND durable_writes = true;'
-- 'ks' | 'keyspace' | 'ks' | 'CREATE KEYSPACE ks WITH replication = {''class'': ''SimpleStrategy'', ''replication_factor'': ''1''}  AND durable_writes = true;'
-- 'ks' | 'table' | 'lists' | 'CREATE TABLE ks.lists (\n    k int PRIMARY KEY,\n    v list<int>\n) WITH additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'', ''scaling_parameters'': ''T4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 0\n    AND extensions = {}\n    AND gc_grace_seconds = 864000\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
-- 'ks' | 'table' | 'maps' | 'CREATE TABLE ks.maps (\n    k int PRIMARY KEY,\n    v frozen<map<text, int>>\n) WITH additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'', ''scaling_parameters'': ''T4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 0\n    AND extensions = {}\n    AND gc_grace_seconds = 864000\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
-- 'ks' | 'table' | 't' | 'CREATE TABLE ks.t (\n    a int,\n    b text,\n    c int,\n    d timestamp,\n    s text static,\n    v boolean,\n    z blob,\n    PRIMARY KEY ((a, b), c, d)\n) WITH CLUSTERING ORDER BY (c DESC, d ASC)\n    AND additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''it''''s one''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.LeveledCompactionStrategy'', ''enabled'': ''true'', ''max_threshold'': ''32'', ''min_threshold'': ''4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 60\n    AND extensions = {}\n    AND gc_grace_seconds = 3600\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
DESCRIBE KEYSPACE ks;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'keyspace' | 'ks' | 'CREATE KEYSPACE ks WITH replication = {''class'': ''SimpleStrategy'', ''replication_factor'': ''1''}  AND durable_writes = true;'
-- 'ks' | 'table' | 'lists' | 'CREATE TABLE ks.lists (\n    k int PRIMARY KEY,\n    v list<int>\n) WITH additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'', ''scaling_parameters'': ''T4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 0\n    AND extensions = {}\n    AND gc_grace_seconds = 864000\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
-- 'ks' | 'table' | 'maps' | 'CREATE TABLE ks.maps (\n    k int PRIMARY KEY,\n    v frozen<map<text, int>>\n) WITH additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'', ''scaling_parameters'': ''T4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 0\n    AND extensions = {}\n    AND gc_grace_seconds = 864000\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
-- 'ks' | 'table' | 't' | 'CREATE TABLE ks.t (\n    a int,\n    b text,\n    c int,\n    d timestamp,\n    s text static,\n    v boolean,\n    z blob,\n    PRIMARY KEY ((a, b), c, d)\n) WITH CLUSTERING ORDER BY (c DESC, d ASC)\n    AND additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''it''''s one''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.LeveledCompactionStrategy'', ''enabled'': ''true'', ''max_threshold'': ''32'', ''min_threshold'': ''4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 60\n    AND extensions = {}\n    AND gc_grace_seconds = 3600\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
DESCRIBE KEYSPACE nowhere;
-- error invalid: line 1:19 'nowhere' not found in keyspaces
DESCRIBE TABLE nowhere.t;
-- error invalid: line 1:16 'nowhere' not found in keyspaces
DESCRIBE TABLE missing;
-- error invalid: line 1:16 Table 'missing' not found in keyspace 'ks'

# What is there by name only.
TRUNCATE t;
-- OK
BEGIN BATCH INSERT INTO t (a) VALUES (1); APPLY BATCH;
-- error invalid: line 1:13 Some partition key parts are missing: b
CREATE INDEX ON t (v);
-- UPDATED TABLE ks.t
ALTER TABLE t ADD x int;
-- UPDATED TABLE ks.t
CREATE TYPE address (street text);
-- CREATED TYPE ks.address
GRANT SELECT ON t TO me;
-- error invalid: Role me doesn't exist

# A table that exists is that, whatever else its definition says.
CREATE TABLE again (k int PRIMARY KEY);
-- CREATED TABLE ks.again
CREATE TABLE again (PRIMARY KEY (a));
-- error already exists: table ks.again already exists
CREATE TABLE again (k int PRIMARY KEY) WITH nothing = 1;
-- error syntax: line 1:45 Unknown property 'nothing'
