# User types, ALTER and DESCRIBE.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks

# User types.
CREATE TYPE address (street text, number int, tags frozen<set<text>>);
-- CREATED TYPE ks.address
CREATE TYPE address (a int);
-- error invalid: A user type with name 'address' already exists
CREATE TYPE IF NOT EXISTS address (a int);
-- OK
CREATE TYPE ks.point (x double, y double);
-- CREATED TYPE ks.point
CREATE TYPE bad (a int, a text);
-- error invalid: line 1:25 Duplicate field name 'a' in type 'bad'
CREATE TYPE bad (a nothing);
-- error invalid: line 1:20 Unknown type nothing
CREATE TYPE bad (a counter);
-- error invalid: line 1:13 A user type cannot contain counters
CREATE TYPE bad (a address);
-- error invalid: line 1:13 A user type cannot contain non-frozen UDTs
CREATE TYPE nowhere.bad (a int);
-- error invalid: line 1:13 keyspace nowhere does not exist
CREATE TYPE system.bad (a int);
-- error unauthorized: line 1:13 keyspace system is not user-modifiable
CREATE TYPE person (name text, home frozen<address>);
-- CREATED TYPE ks.person
DESCRIBE TYPES;
-- keyspace_name | type | name
-- 'ks' | 'type' | 'address'
-- 'ks' | 'type' | 'person'
-- 'ks' | 'type' | 'point'
DESCRIBE TYPE address;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'type' | 'address' | 'CREATE TYPE ks.address (\n    street text,\n    number int,\n    tags frozen<set<text>>\n);'
DESCRIBE TYPE ks.person;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'type' | 'person' | 'CREATE TYPE ks.person (\n    name text,\n    home frozen<address>\n);'
DESCRIBE TYPE nothing;
-- error invalid: line 1:15 User defined type 'nothing' not found in 'ks'
SELECT type_name, field_names, field_types FROM system_schema.types WHERE keyspace_name = 'ks';
-- type_name | field_names | field_types
-- 'address' | ['street', 'number', 'tags'] | ['text', 'int', 'frozen<set<text>>']
-- 'person' | ['name', 'home'] | ['text', 'frozen<address>']
-- 'point' | ['x', 'y'] | ['double', 'double']
CREATE TABLE p (k int PRIMARY KEY, v frozen<address>, w frozen<person>);
-- CREATED TABLE ks.p
INSERT INTO p (k, v) VALUES (1, {street: 'a', number: 1, tags: {'x', 'w'}});
-- OK
INSERT INTO p (k, v) VALUES (2, {number: 2});
-- OK
INSERT INTO p (k, v) VALUES (3, {street: null, number: 3});
-- OK
INSERT INTO p (k, w) VALUES (4, {name: 'n', home: {street: 's', number: 1 + 1}});
-- OK
SELECT k, v, w FROM p WHERE k IN (1, 2, 3, 4);
-- k | v | w
-- 1 | {street: 'a', number: 1, tags: {'w', 'x'}} | null
-- 2 | {street: null, number: 2, tags: null} | null
-- 3 | {street: null, number: 3, tags: null} | null
-- 4 | null | {name: 'n', home: {street: 's', number: 2, tags: null}}
INSERT INTO p (k, v) VALUES (1, {city: 'a'});
-- error invalid: line 1:34 Unknown field 'city' in value of user defined type address
INSERT INTO p (k, v) VALUES (1, {street: 1});
-- error invalid: line 1:42 expected text for a field of column 'v', found integer 1
INSERT INTO p (k, v) VALUES (1, {street: 'a', street: 'b'});
-- error invalid: line 1:47 field 'street' is given twice
INSERT INTO p (k, v) VALUES (1, ('a', 1));
-- error invalid: line 1:33 expected frozen<address> for column 'v', found a tuple
INSERT INTO p (k, v) VALUES (1, {'street': 'a'});
-- error invalid: line 1:33 expected frozen<address> for column 'v', found a map literal
INSERT INTO p (k, v) VALUES (1, 1);
-- error invalid: line 1:33 expected frozen<address> for column 'v', found integer 1
ALTER TYPE address ADD zip int;
-- UPDATED TYPE ks.address
ALTER TYPE address ADD zip int;
-- error invalid: Cannot add field zip to type ks.address: a field with name zip already exists
ALTER TYPE address ADD IF NOT EXISTS zip int;
-- OK
ALTER TYPE address RENAME street TO road;
-- UPDATED TYPE ks.address
ALTER TYPE address RENAME nothing TO x;
-- error invalid: Unknown field nothing in user type ks.address
ALTER TYPE address RENAME IF EXISTS nothing TO x;
-- OK
ALTER TYPE address RENAME road TO zip;
-- error invalid: Duplicate field name "zip" in type "address"
ALTER TYPE address ALTER number TYPE text;
-- error invalid: line 1:1 Altering field types is no longer supported
ALTER TYPE nothing ADD a int;
-- error invalid: line 1:12 Type 'ks.nothing' doesn't exist
ALTER TYPE IF EXISTS nothing ADD a int;
-- OK
SELECT k, v FROM p WHERE k IN (1, 2);
-- k | v
-- 1 | {road: 'a', number: 1, tags: {'w', 'x'}, zip: null}
-- 2 | {road: null, number: 2, tags: null, zip: null}
INSERT INTO p (k, v) VALUES (5, {road: 'b', zip: 9});
-- OK
SELECT v, w FROM p WHERE k = 5;
-- v | w
-- {road: 'b', number: null, tags: null, zip: 9} | null
SELECT w FROM p WHERE k = 4;
-- w
-- {name: 'n', home: {road: 's', number: 2, tags: null, zip: null}}
DESCRIBE TYPE address;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'type' | 'address' | 'CREATE TYPE ks.address (\n    road text,\n    number int,\n    tags frozen<set<text>>,\n    zip int\n);'
DROP TYPE address;
-- error invalid: Cannot drop user type 'ks.address' as it is still used by user types person
DROP TYPE nothing;
-- error invalid: line 1:11 Type 'ks.nothing' doesn't exist
DROP TYPE IF EXISTS nothing;
-- OK
DROP TYPE point;
-- DROPPED TYPE ks.point
DESCRIBE TYPES;
-- keyspace_name | type | name
-- 'ks' | 'type' | 'address'
-- 'ks' | 'type' | 'person'

# ALTER TABLE.
CREATE TABLE t (k int, c int, v int, s text STATIC, PRIMARY KEY (k, c));
-- CREATED TABLE ks.t
INSERT INTO t (k, c, v, s) VALUES (1, 1, 10, 'x');
-- OK
ALTER TABLE t ADD w text;
-- UPDATED TABLE ks.t
ALTER TABLE t ADD w text;
-- error invalid: Column with name 'w' already exists
ALTER TABLE t ADD IF NOT EXISTS w text;
-- OK
ALTER TABLE t ADD (x int, y list<int>, z text STATIC);
-- UPDATED TABLE ks.t
ALTER TABLE t ADD q nothing;
-- error invalid: line 1:21 Unknown type nothing
ALTER TABLE t ADD q counter;
-- error config: ks.t: Cannot have a counter column ("q") in a non counter table
SELECT * FROM t;
-- k | c | s | z | v | w | x | y
-- 1 | 1 | 'x' | null | 10 | null | null | null
UPDATE t SET w = 'new' WHERE k = 1 AND c = 1;
-- OK
SELECT c, v, w FROM t;
-- c | v | w
-- 1 | 10 | 'new'
ALTER TABLE t DROP v;
-- UPDATED TABLE ks.t
ALTER TABLE t DROP v;
-- error invalid: line 1:20 Column v was not found in table 'ks.t'
ALTER TABLE t DROP IF EXISTS v;
-- OK
ALTER TABLE t DROP k;
-- error invalid: Cannot drop PRIMARY KEY column k
ALTER TABLE t DROP c;
-- error invalid: Cannot drop PRIMARY KEY column c
ALTER TABLE t DROP (x, y);
-- UPDATED TABLE ks.t
SELECT * FROM t;
-- k | c | s | z | w
-- 1 | 1 | 'x' | null | 'new'

# A re-added column does not show old cells.
ALTER TABLE t ADD v int;
-- UPDATED TABLE ks.t
SELECT c, v FROM t;
-- c | v
-- 1 | null
ALTER TABLE t DROP v;
-- UPDATED TABLE ks.t
ALTER TABLE t ADD v text;
-- error invalid: Cannot re-add previously dropped column 'v' of type text, incompatible with previous type int
ALTER TABLE t RENAME c TO d;
-- UPDATED TABLE ks.t
ALTER TABLE t RENAME w TO u;
-- error invalid: Cannot rename non PRIMARY KEY column w
ALTER TABLE t RENAME nothing TO u;
-- error invalid: line 1:22 Column nothing was not found in table 'ks.t'
ALTER TABLE t RENAME IF EXISTS nothing TO u;
-- OK
ALTER TABLE t RENAME d TO s;
-- error invalid: Cannot rename column d to s in table 'ks.t'; another column with that name already exists
SELECT d FROM t WHERE k = 1;
-- d
-- 1
ALTER TABLE t ALTER w TYPE int;
-- error invalid: line 1:1 Altering column types is no longer supported
ALTER TABLE t WITH comment = 'hello' AND gc_grace_seconds = 10;
-- UPDATED TABLE ks.t
ALTER TABLE t WITH default_time_to_live = 100;
-- UPDATED TABLE ks.t
ALTER TABLE t WITH default_time_to_live = -1;
-- error config: line 1:20 default_time_to_live must be greater than or equal to 0 (got -1)
ALTER TABLE t WITH nothing = 1;
-- error syntax: line 1:20 Unknown property 'nothing'
ALTER TABLE t WITH compaction = {'class': 'LeveledCompactionStrategy', 'sstable_size_in_mb': '100'};
-- UPDATED TABLE ks.t
ALTER TABLE t WITH compaction = {'class': 'Nothing'};
-- error config: line 1:20 Unable to find compaction strategy class "Nothing"
ALTER TABLE t WITH compression = {'enabled': 'false'};
-- UPDATED TABLE ks.t
ALTER TABLE t WITH speculative_retry = '50ms';
-- UPDATED TABLE ks.t
ALTER TABLE t WITH speculative_retry = 'sometimes';
-- error config: line 1:20 Invalid value "sometimes" for option 'speculative_retry'
ALTER TABLE t WITH bloom_filter_fp_chance = 2;
-- error config: line 1:20 bloom_filter_fp_chance must be larger than 6.71e-05 and less than or equal to 1.0 (got 2)
ALTER TABLE t WITH caching = {'keys': 'NONE', 'rows_per_partition': '10'};
-- UPDATED TABLE ks.t
ALTER TABLE t WITH read_repair = 'NONE';
-- UPDATED TABLE ks.t
ALTER TABLE t WITH min_index_interval = 4096;
-- error config: max_index_interval must be greater than or equal to min_index_interval (4096) (got 2048).
DESCRIBE TABLE t;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'table' | 't' | 'CREATE TABLE ks.t (\n    k int,\n    d int,\n    s text static,\n    z text static,\n    w text,\n    PRIMARY KEY (k, d)\n) WITH CLUSTERING ORDER BY (d ASC)\n    AND additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''NONE'', ''rows_per_partition'': ''10''}\n    AND cdc = false\n    AND comment = ''hello''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.LeveledCompactionStrategy'', ''max_threshold'': ''32'', ''min_threshold'': ''4'', ''sstable_size_in_mb'': ''100''}\n    AND compression = {''enabled'': ''false''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 100\n    AND extensions = {}\n    AND gc_grace_seconds = 10\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''NONE''\n    AND speculative_retry = ''50ms'';'
ALTER TABLE nothing ADD a int;
-- error invalid: line 1:13 table ks.nothing does not exist
ALTER TABLE IF EXISTS nothing ADD a int;
-- OK
ALTER TABLE system.local ADD a int;
-- error unauthorized: line 1:13 keyspace system is not user-modifiable
SELECT column_name, kind, type FROM system_schema.columns WHERE keyspace_name = 'ks' AND table_name = 't';
-- column_name | kind | type
-- 'd' | 'clustering' | 'int'
-- 'k' | 'partition_key' | 'int'
-- 's' | 'static' | 'text'
-- 'w' | 'regular' | 'text'
-- 'z' | 'static' | 'text'
SELECT column_name, kind, type FROM system_schema.dropped_columns WHERE keyspace_name = 'ks';
-- column_name | kind | type
-- 'v' | 'regular' | 'int'
-- 'x' | 'regular' | 'int'
-- 'y' | 'regular' | 'list<int>'
SELECT table_name, comment, gc_grace_seconds, default_time_to_live FROM system_schema.tables WHERE keyspace_name = 'ks';
-- table_name | comment | gc_grace_seconds | default_time_to_live
-- 'p' | '' | 864000 | 0
-- 't' | 'hello' | 10 | 100

# ALTER KEYSPACE.
ALTER KEYSPACE ks WITH durable_writes = false;
-- UPDATED KEYSPACE ks
DESCRIBE ONLY KEYSPACE ks;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'keyspace' | 'ks' | 'CREATE KEYSPACE ks WITH replication = {''class'': ''SimpleStrategy'', ''replication_factor'': ''1''}  AND durable_writes = false;'
ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1} AND durable_writes = true;
-- UPDATED KEYSPACE ks
ALTER KEYSPACE ks WITH replication = {'class': 'Nothing'};
-- error config: line 1:38 replication class 'Nothing' is not supported: expected 'SimpleStrategy' or 'NetworkTopologyStrategy'
ALTER KEYSPACE ks WITH nothing = 1;
-- error syntax: line 1:24 unknown keyspace option 'nothing'
ALTER KEYSPACE nowhere WITH durable_writes = true;
-- error invalid: line 1:16 keyspace nowhere does not exist
ALTER KEYSPACE IF EXISTS nowhere WITH durable_writes = true;
-- OK
ALTER KEYSPACE system WITH durable_writes = true;
-- error unauthorized: line 1:16 keyspace system is not user-modifiable
SELECT keyspace_name, durable_writes FROM system_schema.keyspaces WHERE keyspace_name = 'ks';
-- keyspace_name | durable_writes
-- 'ks' | true

# DESCRIBE.
DESCRIBE ks;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'keyspace' | 'ks' | 'CREATE KEYSPACE ks WITH replication = {''class'': ''SimpleStrategy'', ''replication_factor'': ''1''}  AND durable_writes = true;'
-- 'ks' | 'type' | 'address' | 'CREATE TYPE ks.address (\n    road text,\n    number int,\n    tags frozen<set<text>>,\n    zip int\n);'
-- 'ks' | 'type' | 'person' | 'CREATE TYPE ks.person (\n    name text,\n    home frozen<address>\n);'
-- 'ks' | 'table' | 'p' | 'CREATE TABLE ks.p (\n    k int PRIMARY KEY,\n    v frozen<address>,\n    w frozen<person>\n) WITH additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'', ''scaling_parameters'': ''T4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 0\n    AND extensions = {}\n    AND gc_grace_seconds = 864000\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
-- 'ks' | 'table' | 't' | 'CREATE TABLE ks.t (\n    k int,\n    d int,\n    s text static,\n    z text static,\n    w text,\n    PRIMARY KEY (k, d)\n) WITH CLUSTERING ORDER BY (d ASC)\n    AND additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''NONE'', ''rows_per_partition'': ''10''}\n    AND cdc = false\n    AND comment = ''hello''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.LeveledCompactionStrategy'', ''max_threshold'': ''32'', ''min_threshold'': ''4'', ''sstable_size_in_mb'': ''100''}\n    AND compression = {''enabled'': ''false''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 100\n    AND extensions = {}\n    AND gc_grace_seconds = 10\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''NONE''\n    AND speculative_retry = ''50ms'';'
DESCRIBE t;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'table' | 't' | 'CREATE TABLE ks.t (\n    k int,\n    d int,\n    s text static,\n    z text static,\n    w text,\n    PRIMARY KEY (k, d)\n) WITH CLUSTERING ORDER BY (d ASC)\n    AND additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''NONE'', ''rows_per_partition'': ''10''}\n    AND cdc = false\n    AND comment = ''hello''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.LeveledCompactionStrategy'', ''max_threshold'': ''32'', ''min_threshold'': ''4'', ''sstable_size_in_mb'': ''100''}\n    AND compression = {''enabled'': ''false''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 100\n    AND extensions = {}\n    AND gc_grace_seconds = 10\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''NONE''\n    AND speculative_retry = ''50ms'';'
DESCRIBE ks.p;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'table' | 'p' | 'CREATE TABLE ks.p (\n    k int PRIMARY KEY,\n    v frozen<address>,\n    w frozen<person>\n) WITH additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'', ''scaling_parameters'': ''T4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 0\n    AND extensions = {}\n    AND gc_grace_seconds = 864000\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
DESCRIBE nothing;
-- error invalid: line 1:10 'nothing' not found in keyspace 'ks'
DESCRIBE nowhere.t;
-- error invalid: line 1:10 'nowhere' not found in keyspaces
DESCRIBE TABLES;
-- keyspace_name | type | name
-- 'ks' | 'table' | 'p'
-- 'ks' | 'table' | 't'
DESCRIBE KEYSPACE nowhere;
-- error invalid: line 1:19 'nowhere' not found in keyspaces
DESCRIBE TABLE nothing;
-- error invalid: line 1:16 Table 'nothing' not found in keyspace 'ks'
DESCRIBE FUNCTIONS;
-- keyspace_name | type | name
-- (no rows)
DESCRIBE AGGREGATES;
-- keyspace_name | type | name
-- (no rows)
DESCRIBE FUNCTION f;
-- error invalid: line 1:19 User defined function 'f' not found in 'ks'
DESCRIBE AGGREGATE a;
-- error invalid: line 1:20 User defined aggregate 'a' not found in 'ks'
DESCRIBE INDEX i;
-- error invalid: line 1:16 Table for existing index 'i' not found in 'ks'
DESCRIBE MATERIALIZED VIEW v;
-- error invalid: line 1:28 Materialized view 'v' not found in 'ks'
DESC TABLE ks.t WITH x;
-- error syntax: line 1:22 expected INTERNALS, found 'x'
DROP TABLE p;
-- DROPPED TABLE ks.p
DROP TYPE person;
-- DROPPED TYPE ks.person
DROP TYPE address;
-- DROPPED TYPE ks.address
DESCRIBE TYPES;
-- keyspace_name | type | name
-- (no rows)

# A field more would make other keys of those that are stored.
CREATE KEYSPACE keys WITH replication = {'class': 'SimpleStrategy'};
-- CREATED KEYSPACE keys
CREATE TYPE keys.pair (x int, y int);
-- CREATED TYPE keys.pair
CREATE TYPE keys.pairs (first frozen<pair>);
-- CREATED TYPE keys.pairs
CREATE TABLE keys.by_pair (k frozen<pair> PRIMARY KEY, v int);
-- CREATED TABLE keys.by_pair
CREATE TABLE keys.by_list (a int, b frozen<list<frozen<pairs>>>, v int, PRIMARY KEY ((a, b)));
-- CREATED TABLE keys.by_list
CREATE TABLE keys.rows (k int, c frozen<pair>, s set<frozen<pair>>, m map<frozen<pair>, int>, v frozen<pair>, PRIMARY KEY (k, c));
-- CREATED TABLE keys.rows
INSERT INTO keys.rows (k, c, s, m, v) VALUES (1, {x: 1, y: 2}, {{x: 1, y: 2}}, {{x: 1, y: 2}: 3}, {x: 1, y: 2});
-- OK
ALTER TYPE keys.pair ADD z int;
-- error invalid: Cannot add new field z of type int to user type keys.pair as the type is being used in partition key by the following tables: keys.by_list, keys.by_pair
ALTER TYPE keys.pair RENAME x TO xx;
-- UPDATED TYPE keys.pair
DROP TABLE keys.by_list;
-- DROPPED TABLE keys.by_list
DROP TABLE keys.by_pair;
-- DROPPED TABLE keys.by_pair
ALTER TYPE keys.pair ADD z int;
-- UPDATED TYPE keys.pair
SELECT k FROM keys.rows WHERE k = 1 AND c = {xx: 1, y: 2};
-- k
-- 1
SELECT k, m[{xx: 1, y: 2}] FROM keys.rows WHERE k = 1 AND c = {xx: 1, y: 2, z: null};
-- k | m[{xx: 1, y: 2}]
-- 1 | 3
SELECT k FROM keys.rows WHERE s CONTAINS {xx: 1, y: 2} AND m CONTAINS KEY {xx: 1, y: 2} AND v = {xx: 1, y: 2} ALLOW FILTERING;
-- k
-- 1
UPDATE keys.rows SET s = s - {{xx: 1, y: 2}}, m[{xx: 1, y: 2}] = 4 WHERE k = 1 AND c = {xx: 1, y: 2};
-- OK
SELECT s, m FROM keys.rows;
-- s | m
-- null | {{xx: 1, y: 2, z: null}: 4}

# ALTER KEYSPACE changes the factors that it names.
ALTER KEYSPACE keys WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 2};
-- UPDATED KEYSPACE keys
ALTER KEYSPACE keys WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 1};
-- error invalid: line 1:40 keys keeps the replication factor 2 in datacenter1. To change it, name the datacenter: 'datacenter1': 1
SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = 'keys';
-- replication
-- {'class': 'org.apache.cassandra.locator.NetworkTopologyStrategy', 'datacenter1': '2'}
ALTER KEYSPACE keys WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 0};
-- error config: line 1:40 NetworkTopologyStrategy needs a replication factor for at least one datacenter
ALTER KEYSPACE keys WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1, 'gone': 0};
-- UPDATED KEYSPACE keys
SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = 'keys';
-- replication
-- {'class': 'org.apache.cassandra.locator.NetworkTopologyStrategy', 'datacenter1': '1'}
