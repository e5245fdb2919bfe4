# Options of other systems are mapped, ignored with a warning, or refused by name.
CREATE KEYSPACE family WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1} AND durable_writes = 'True' AND tablets = {'enabled': false} AND tags = {'a': 'b'};
-- CREATED KEYSPACE family
USE family;
-- keyspace family
CREATE TABLE scylla (k int PRIMARY KEY) WITH compaction = {'class': 'IncrementalCompactionStrategy', 'sstable_size_in_mb': 1000} AND compression = {'sstable_compression': 'LZ4WithDictsCompressor'} AND paxos_grace_seconds = 1;
-- CREATED TABLE family.scylla
CREATE TABLE two (k int PRIMARY KEY) WITH caching = 'ROWS_ONLY' AND compaction = {'class': 'DateTieredCompactionStrategy', 'base_time_seconds': 60};
-- CREATED TABLE family.two
CREATE TABLE six (k int PRIMARY KEY) WITH fast_path = 'keyspace' AND transactional_migration_from = 'none' AND caching = '{"keys":"NONE"}';
-- CREATED TABLE family.six
ALTER TABLE six WITH custom_properties = {'capacity_mode': {'throughput_mode': 'PAY_PER_REQUEST'}} AND nodesync = {'enabled': true};
-- OK
ALTER TABLE six WITH compaction = {'class': 'UnifiedCompactionStrategy', 'target_sstable_size': '2 GiB', 'scaling_parameters': '+2', 'overlap_inclusion_method': 'single'};
-- UPDATED TABLE family.six
SELECT table_name, caching, compaction FROM system_schema.tables WHERE keyspace_name = 'family';
-- table_name | caching | compaction
-- 'scylla' | {'keys': 'ALL', 'rows_per_partition': 'NONE'} | {'class': 'org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy', 'max_threshold': '32', 'min_threshold': '4'}
-- 'six' | {'keys': 'NONE', 'rows_per_partition': 'NONE'} | {'class': 'org.apache.cassandra.db.compaction.UnifiedCompactionStrategy', 'overlap_inclusion_method': 'SINGLE', 'scaling_parameters': '2', 'target_sstable_size': '2GiB'}
-- 'two' | {'keys': 'NONE', 'rows_per_partition': 'ALL'} | {'class': 'org.apache.cassandra.db.compaction.TimeWindowCompactionStrategy', 'max_threshold': '32', 'min_threshold': '4'}
ALTER TABLE six WITH scylla_encryption_options = {'cipher_algorithm': 'AES'};
-- error config: line 1:71 scylla_encryption_options.cipher_algorithm = AES is not supported: Tholos encrypts whole nodes, with the setting master_key. Remove the option
ALTER TABLE six WITH compression = {'class': 'EncryptingLZ4Compressor'};
-- error config: line 1:46 compression.class = EncryptingLZ4Compressor is not supported: Tholos encrypts whole nodes, with the setting master_key. Remove the option
ALTER TABLE six WITH custom_properties = {'encryption_specification': {'encryption_type': 'CUSTOMER_MANAGED_KMS_KEY'}};
-- error config: line 1:71 custom_properties.encryption_specification is not supported: Tholos encrypts whole nodes, with the setting master_key. Remove the option
ALTER TABLE six WITH custom_properties = {'capacity_mod': {}};
-- error config: line 1:59 custom_properties.capacity_mod is not supported: the name is unknown
ALTER TABLE six WITH paxos_grace_second = 1;
-- error syntax: line 1:22 Unknown property 'paxos_grace_second'
ALTER TABLE six WITH compaction = {'class': {'a': 1}};
-- error syntax: line 1:35 expected a map of literals for option 'compaction', found {'class': {'a': 1}}
ALTER KEYSPACE family WITH storage = {'type': 'S3', 'bucket': 'b'};
-- error config: line 1:47 storage.type = S3 is not supported: data is kept on local disks
CREATE SEARCH INDEX ON six;
-- error invalid: line 1:1 CREATE SEARCH INDEX is not supported yet

# The new words stay names.
CREATE TABLE check (bypass int, between int, cache set<text>, timeout int, indexes map<int, int>, PRIMARY KEY (bypass, between)) WITH CLUSTERING ORDER BY (between DESC);
-- CREATED TABLE family.check
CREATE INDEX ON check ((bypass), timeout);
-- UPDATED TABLE family.check
CREATE INDEX ON check ((between), timeout);
-- error invalid: line 1:25 a local index must begin with the table's partition key
BEGIN BATCH USING TIMEOUT 9s INSERT INTO check (bypass, between, cache, timeout, indexes) VALUES (1, 1, {'a'}, 1, {1: 1}); UPDATE check USING TIMEOUT 8s AND TTL 0 SET cache = {'b'}, timeout = 2, indexes = {1: 2, 2: 2} WHERE bypass = 1 AND between IN (2, 3); INSERT INTO check (bypass, between) VALUES (1, 4); APPLY BATCH;
-- OK
--! bind int:2, int:3, duration:9s
SELECT between FROM check WHERE bypass = 1 AND between BETWEEN ? AND ? BYPASS CACHE USING TIMEOUT ?;
-- between
-- 3
-- 2
--! bind null
SELECT timeout FROM check WHERE bypass = 1 AND between = 1 USING TIMEOUT ?;
-- error invalid: USING TIMEOUT needs a positive duration without days or months
--! pages 1
SELECT between FROM check WHERE bypass = 1 AND (between) NOT IN ((1), (3));
-- between
-- 4
-- (more)
-- between
-- 2
-- (more)
-- between
-- (no rows)
SELECT between FROM check WHERE timeout BETWEEN 1 AND 2 AND between != 2 ALLOW FILTERING;
-- between
-- 3
-- 1
SELECT between FROM check WHERE timeout != 2;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING
SELECT count(*) FROM check WHERE timeout != 2 ALLOW FILTERING;
-- count
-- 1
SELECT count(*) FROM check WHERE timeout NOT IN (1, 2) ALLOW FILTERING;
-- count
-- 0
SELECT between FROM check WHERE cache NOT CONTAINS 'b' AND indexes NOT CONTAINS KEY 2 AND indexes[1] != 2 ALLOW FILTERING;
-- between
-- 1
UPDATE check SET timeout = 3 WHERE bypass = 1 AND between = 3 IF timeout NOT IN (2) AND timeout BETWEEN 1 AND 2;
-- [applied] | timeout
-- false | 2
UPDATE check SET timeout = 3 WHERE bypass = 1 AND between = 3 IF cache NOT CONTAINS 'a' AND timeout BETWEEN 1 AND 2;
-- [applied]
-- true
UPDATE check SET timeout = 3 WHERE bypass = 1 AND between != 3;
-- error invalid: line 1:1 Slice restrictions are not supported on the clustering columns in UPDATE statements
DELETE FROM check WHERE bypass NOT IN (2);
-- error invalid: line 1:1 Some partition key parts are missing: bypass
DELETE FROM check USING TIMEOUT 9s WHERE bypass = 1 AND between NOT IN (1, 3);
-- OK
SELECT between, timeout FROM check;
-- between | timeout
-- 3 | 3
-- 1 | 1
CREATE TABLE twin LIKE check WITH INDEXES AND comment = 'a copy';
-- CREATED TABLE family.twin
SELECT * FROM twin WHERE timeout = 1;
-- bypass | between | cache | indexes | timeout
-- (no rows)
TRUNCATE twin USING TIMEOUT 20s;
-- OK

# Every way of writing keeps the constraints.
CREATE TABLE stock (k int CHECK k > 0, c text CHECK LENGTH() <= 2, n int NOT NULL CHECK n >= 0 AND n != 13, j text CHECK JSON, s blob STATIC CHECK OCTET_LENGTH(s) = 1, PRIMARY KEY (k, c));
-- CREATED TABLE family.stock
INSERT INTO stock (k, c, n, j, s) VALUES (1, 'äö', 1, null, 0x01);
-- OK
INSERT INTO stock (k, c, n) VALUES (0, 'a', 1);
-- error invalid: Column 'k' of family.stock must satisfy k > 0
INSERT INTO stock (k, c, n) VALUES (1, 'abc', 1);
-- error invalid: Column 'c' of family.stock must satisfy LENGTH() <= 2
INSERT INTO stock (k, c) VALUES (1, 'a');
-- error invalid: Column 'n' of family.stock is NOT NULL, so a write without IF EXISTS must set it
--! bind unset
INSERT INTO stock (k, c, n) VALUES (1, 'a', ?);
-- error invalid: Column 'n' of family.stock is NOT NULL, so a write without IF EXISTS must set it
INSERT INTO stock JSON '{"k": 1, "c": "a", "n": 13}';
-- error invalid: Column 'n' of family.stock must satisfy n != 13
INSERT INTO stock (k, c, n, j) VALUES (1, 'a', 1, '{') IF NOT EXISTS;
-- error invalid: Column 'j' of family.stock must satisfy JSON()
UPDATE stock SET s = 0x0102 WHERE k = 1;
-- error invalid: Column 's' of family.stock must satisfy OCTET_LENGTH() = 1
UPDATE stock SET j = '1' WHERE k = 1 AND c = 'äö';
-- error invalid: Column 'n' of family.stock is NOT NULL, so a write without IF EXISTS must set it
UPDATE stock SET j = '1' WHERE k = 1 AND c = 'äö' IF EXISTS;
-- [applied]
-- true
UPDATE stock SET n = n + -2 WHERE k = 1 AND c = 'äö' IF EXISTS;
-- error invalid: Column 'n' of family.stock must satisfy n >= 0
DELETE n FROM stock WHERE k = 1 AND c = 'äö';
-- error invalid: Column 'n' of family.stock must satisfy NOT NULL
BEGIN BATCH INSERT INTO stock (k, c, n) VALUES (2, 'a', 1); INSERT INTO stock (k, c, n) VALUES (3, 'a', -1); APPLY BATCH;
-- error invalid: Column 'n' of family.stock must satisfy n >= 0
SELECT * FROM stock;
-- k | c | s | j | n
-- 1 | 'äö' | 0x01 | '1' | 1
ALTER TABLE stock RENAME k TO id;
-- UPDATED TABLE family.stock
ALTER TABLE stock DROP j;
-- UPDATED TABLE family.stock
ALTER TABLE stock ADD (j text, day date CHECK day > '2020-01-01');
-- UPDATED TABLE family.stock
ALTER TABLE stock ALTER c CHECK LENGTH() = 1;
-- UPDATED TABLE family.stock
ALTER TABLE stock ALTER s DROP CHECK;
-- UPDATED TABLE family.stock
ALTER TABLE stock WITH extensions = {};
-- OK
DELETE FROM stock WHERE id = 1 AND c = 'äö';
-- OK
CREATE TABLE stock2 LIKE stock;
-- CREATED TABLE family.stock2
DESCRIBE TABLE stock2;
-- keyspace_name | type | name | create_statement
-- 'family' | 'table' | 'stock2' | 'CREATE TABLE family.stock2 (\n    id int CHECK id > 0,\n    c text CHECK LENGTH() = 1,\n    s blob static,\n    day date CHECK day > ''2020-01-01'',\n    j text,\n    n int CHECK NOT NULL AND n >= 0 AND n != 13,\n    PRIMARY KEY (id, c)\n) WITH CLUSTERING ORDER BY (c ASC)\n    AND additional_write_policy = ''99p''\n    AND allow_auto_snapshot = true\n    AND bloom_filter_fp_chance = 0.01\n    AND caching = {''keys'': ''ALL'', ''rows_per_partition'': ''NONE''}\n    AND cdc = false\n    AND comment = ''''\n    AND compaction = {''class'': ''org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'', ''scaling_parameters'': ''T4''}\n    AND compression = {''chunk_length_in_kb'': ''16'', ''class'': ''org.apache.cassandra.io.compress.LZ4Compressor''}\n    AND memtable = ''default''\n    AND crc_check_chance = 1.0\n    AND default_time_to_live = 0\n    AND extensions = {}\n    AND gc_grace_seconds = 864000\n    AND incremental_backups = true\n    AND max_index_interval = 2048\n    AND memtable_flush_period_in_ms = 0\n    AND min_index_interval = 128\n    AND read_repair = ''BLOCKING''\n    AND speculative_retry = ''99p'';'
ALTER TABLE stock ADD l list<int> NOT NULL;
-- error invalid: line 1:35 a column of type list<int> cannot have this constraint
ALTER TABLE stock ALTER n CHECK id > 1;
-- error invalid: line 1:33 a constraint can only check its own column
ALTER TABLE stock ALTER n CHECK n > 'x';
-- error invalid: line 1:37 expected a constant of type int, found string 'x'
ALTER TABLE stock ALTER j CHECK REGEXP() = 'a';
-- error invalid: line 1:33 the constraint regexp() is not supported yet

# What object mappers and clean-up scripts send.
CREATE TABLE laps (runner int, lap int, split int, seconds int, PRIMARY KEY (runner, lap, split));
-- CREATED TABLE family.laps
UPDATE laps SET seconds = 60 WHERE runner IN (1, 2) AND lap IN (1, 2) AND split = 1;
-- OK
SELECT DISTINCT count(runner) AS runners FROM laps;
-- runners
-- 2
SELECT lap FROM laps WHERE runner = 1 ORDER BY lap ASC, split DESC, lap DESC;
-- lap
-- 2
-- 1
SELECT lap FROM laps WHERE runner = 1 ORDER BY lap DESC, split DESC, lap ASC;
-- error invalid: line 1:58 Unsupported order by relation
DROP FUNCTION IF EXISTS never_made;
-- OK
DROP AGGREGATE IF EXISTS family.never_made (int, frozen<list<text>>);
-- OK
DROP TRIGGER IF EXISTS never_made ON laps;
-- OK
DROP FUNCTION never_made ();
-- error invalid: line 1:15 function never_made does not exist
