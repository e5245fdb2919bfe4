# Tables of counters.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int PRIMARY KEY, a counter, b counter);
-- CREATED TABLE ks.t
CREATE TABLE w (k int, r int, s counter STATIC, a counter, b counter, PRIMARY KEY (k, r));
-- CREATED TABLE ks.w
CREATE TABLE o (k int PRIMARY KEY, v int);
-- CREATED TABLE ks.o
CREATE TABLE keys (k int PRIMARY KEY);
-- CREATED TABLE ks.keys
CREATE TABLE bad (k int PRIMARY KEY, a counter, v int);
-- error invalid: Cannot mix counter and non counter columns in the same table
CREATE TABLE bad (k int PRIMARY KEY, a counter, m map<int, int>);
-- error invalid: Cannot mix counter and non counter columns in the same table
CREATE TABLE bad (k int, r int, s int STATIC, a counter, PRIMARY KEY (k, r));
-- error invalid: Cannot mix counter and non counter columns in the same table
CREATE TABLE bad (k int, r counter, a counter, PRIMARY KEY (k, r));
-- error invalid: counter type is not supported for PRIMARY KEY column "r"
CREATE TABLE bad (k int PRIMARY KEY, a counter) WITH default_time_to_live = 10;
-- error invalid: Cannot set default_time_to_live on a table with counters
ALTER TABLE t WITH default_time_to_live = 10;
-- error invalid: Cannot set default_time_to_live on a table with counters
ALTER TABLE t ADD v int;
-- error config: ks.t: Cannot have a non counter column ("v") in a counter table
ALTER TABLE o ADD a counter;
-- error config: ks.o: Cannot have a counter column ("a") in a non counter table
ALTER TABLE keys ADD a counter;
-- error config: ks.keys: Cannot have a counter column ("a") in a non counter table
ALTER TABLE t ADD c counter;
-- UPDATED TABLE ks.t
ALTER TABLE t DROP c;
-- UPDATED TABLE ks.t
ALTER TABLE t ADD c counter;
-- error invalid: Cannot re-add previously dropped counter column c
SELECT flags FROM system_schema.tables WHERE keyspace_name = 'ks' AND table_name IN ('o', 't');
-- flags
-- {'compound'}
-- {'compound', 'counter'}

# Nothing is null; then it counts.
SELECT * FROM t WHERE k = 1;
-- k | a | b
-- (no rows)
UPDATE t SET a = a + 1 WHERE k = 1;
-- OK
SELECT * FROM t WHERE k = 1;
-- k | a | b
-- 1 | 1 | null
UPDATE t SET a = a + 5, b = b - 2 WHERE k = 1;
-- OK
UPDATE t SET a += 3 WHERE k = 1;
-- OK
UPDATE t SET a -= 1 WHERE k = 1;
-- OK
UPDATE t SET a = a - -4 WHERE k = 1;
-- OK
UPDATE t SET a = a + 1, a = a + 2 WHERE k = 1;
-- OK
UPDATE t SET a = a + 1 WHERE k IN (1, 2);
-- OK
UPDATE t SET b = b + 0 WHERE k = 3;
-- OK
SELECT * FROM t WHERE k IN (1, 2, 3);
-- k | a | b
-- 1 | 16 | -2
-- 2 | 1 | null
-- 3 | null | 0
--! bind bigint:7, int:1
UPDATE t SET a = a + ? WHERE k = ?;
-- OK
--! bind bigint:2, int:1
UPDATE t SET a = a - ? WHERE k = ?;
-- OK
--! bind unset, bigint:1, int:1
UPDATE t SET a = a + ?, b = b + ? WHERE k = ?;
-- OK
--! bind null, int:1
UPDATE t SET a = a + ? WHERE k = ?;
-- error invalid: Invalid null value for counter increment/decrement
--! bind bigint:-9223372036854775808, int:1
UPDATE t SET a = a - ? WHERE k = ?;
-- error invalid: The negation of -9223372036854775808 overflows supported counter precision (signed 8 bytes integer)
--! at 1
UPDATE t SET a = a + 1 WHERE k = 1;
-- OK
SELECT * FROM t WHERE k = 1;
-- k | a | b
-- 1 | 22 | -1
UPDATE t SET a = a + 9223372036854775807 WHERE k = 4;
-- OK
UPDATE t SET a = a + 2 WHERE k = 4;
-- error invalid: the counter would overflow its 64 bits; nothing was counted
SELECT a FROM t WHERE k = 4;
-- a
-- 9223372036854775807

# Rows, and the static one.
UPDATE w SET a = a + 1 WHERE k = 1 AND r = 1;
-- OK
UPDATE w SET s = s + 1 WHERE k = 1;
-- OK
UPDATE w SET s = s + 1, a = a + 1 WHERE k = 1 AND r = 2;
-- OK
UPDATE w SET a = a + 10, b = b + 1 WHERE k = 1 AND r IN (1, 2, 3);
-- OK
UPDATE w SET s = s - 7 WHERE k = 2;
-- OK
SELECT * FROM w WHERE k = 1;
-- k | r | s | a | b
-- 1 | 1 | 2 | 11 | 1
-- 1 | 2 | 2 | 11 | 1
-- 1 | 3 | 2 | 10 | 1
SELECT * FROM w WHERE k = 2;
-- k | r | s | a | b
-- 2 | null | -7 | null | null
SELECT r, a FROM w WHERE k = 1 ORDER BY r DESC LIMIT 2;
-- r | a
-- 3 | 10
-- 2 | 11

# What else reads them.
SELECT a + 1, a + b, -a, a * 2, a / 3, a % 3 FROM t WHERE k = 1;
-- a + 1 | a + b | -a | a * 2 | a / 3 | a % 3
-- 23 | 21 | -22 | 44 | 7 | 1
SELECT sum(a), avg(a), min(a), max(a), count(a), count(*) FROM w WHERE k = 1;
-- system.sum(a) | system.avg(a) | system.min(a) | system.max(a) | system.count(a) | count
-- 32 | 10 | 10 | 11 | 3 | 3
SELECT CAST(a AS text), CAST(a AS int), CAST(a AS bigint), CAST(a AS double), toJson(a), abs(b), counter_as_blob(b) FROM t WHERE k = 1;
-- cast(a as text) | cast(a as int) | cast(a as bigint) | cast(a as double) | system.tojson(a) | system.abs(b) | system.counter_as_blob(b)
-- '22' | 22 | 22 | 22 | '22' | 1 | 0xffffffffffffffff
SELECT JSON * FROM t WHERE k IN (1, 2);
-- [json]
-- '{"k": 1, "a": 22, "b": -1}'
-- '{"k": 2, "a": 1, "b": null}'
SELECT ttl(a) FROM t WHERE k = 1;
-- ttl(a)
-- null
SELECT k FROM t WHERE a = 1 ALLOW FILTERING;
-- k
-- 2
SELECT r, sum(a) FROM w WHERE k = 1 GROUP BY r;
-- r | system.sum(a)
-- 1 | 11
-- 2 | 11
-- 3 | 10

# Deletions; counting begins anew.
DELETE a FROM t WHERE k = 1;
-- OK
SELECT * FROM t WHERE k = 1;
-- k | a | b
-- 1 | null | -1
UPDATE t SET a = a + 2 WHERE k = 1;
-- OK
SELECT * FROM t WHERE k = 1;
-- k | a | b
-- 1 | 2 | -1
--! at 1
DELETE FROM t WHERE k = 1;
-- OK
SELECT * FROM t WHERE k = 1;
-- k | a | b
-- (no rows)
UPDATE t SET a = a + 3 WHERE k = 1;
-- OK
SELECT * FROM t WHERE k = 1;
-- k | a | b
-- 1 | 3 | null
DELETE FROM w WHERE k = 1 AND r > 1;
-- OK
DELETE s FROM w WHERE k = 1;
-- OK
SELECT * FROM w WHERE k = 1;
-- k | r | s | a | b
-- 1 | 1 | null | 11 | 1
UPDATE w SET a = a + 1, s = s + 1 WHERE k = 1 AND r = 3;
-- OK
SELECT * FROM w WHERE k = 1;
-- k | r | s | a | b
-- 1 | 1 | 1 | 11 | 1
-- 1 | 3 | 1 | 1 | null
TRUNCATE w;
-- OK
UPDATE w SET a = a + 1 WHERE k = 1 AND r = 3;
-- OK
SELECT * FROM w;
-- k | r | s | a | b
-- 1 | 3 | null | 1 | null

# Batches.
BEGIN COUNTER BATCH UPDATE t SET a = a + 1 WHERE k = 10; UPDATE t SET a = a + 2, b = b + 1 WHERE k = 10; UPDATE w SET a = a + 2 WHERE k = 10 AND r = 1; APPLY BATCH;
-- OK
BEGIN UNLOGGED BATCH UPDATE t SET a = a + 1 WHERE k = 10; APPLY BATCH;
-- OK
SELECT * FROM t WHERE k = 10;
-- k | a | b
-- 10 | 4 | 1
SELECT * FROM w WHERE k = 10;
-- k | r | s | a | b
-- 10 | 1 | null | 2 | null
BEGIN COUNTER BATCH DELETE FROM t WHERE k = 10; UPDATE t SET a = a + 7 WHERE k = 10; UPDATE t SET a = a + 8 WHERE k = 11; APPLY BATCH;
-- OK
SELECT * FROM t WHERE k IN (10, 11);
-- k | a | b
-- 11 | 8 | null
BEGIN COUNTER BATCH APPLY BATCH;
-- OK
BEGIN BATCH UPDATE t SET a = a + 1 WHERE k = 10; APPLY BATCH;
-- error invalid: line 1:1 Cannot include a counter statement in a logged batch
BEGIN COUNTER BATCH UPDATE o SET v = 1 WHERE k = 10; APPLY BATCH;
-- error invalid: line 1:1 Cannot include non-counter statement in a counter batch
BEGIN UNLOGGED BATCH UPDATE t SET a = a + 1 WHERE k = 10; UPDATE o SET v = 1 WHERE k = 10; APPLY BATCH;
-- error invalid: line 1:1 Counter and non-counter mutations cannot exist in the same batch
BEGIN COUNTER BATCH USING TIMESTAMP 5 UPDATE t SET a = a + 1 WHERE k = 10; APPLY BATCH;
-- error invalid: line 1:1 Cannot provide custom timestamp for counter BATCH
BEGIN UNLOGGED BATCH USING TIMESTAMP 5 UPDATE t SET a = a + 1 WHERE k = 10; APPLY BATCH;
-- error invalid: line 1:1 Cannot provide custom timestamp for a BATCH containing counters

# What counters do not take.
INSERT INTO t (k, a) VALUES (1, 1);
-- error invalid: line 1:1 INSERT statements are not allowed on counter tables, use UPDATE instead
INSERT INTO t JSON '{"k": 1}';
-- error invalid: line 1:1 INSERT statements are not allowed on counter tables, use UPDATE instead
UPDATE t SET a = 1 WHERE k = 1;
-- error invalid: line 1:14 Cannot set the value of counter column a (counters can only be incremented/decremented, not set)
UPDATE t SET a = null WHERE k = 1;
-- error invalid: line 1:14 Invalid null value for counter increment/decrement
UPDATE t SET a = a + null WHERE k = 1;
-- error invalid: Invalid null value for counter increment/decrement
UPDATE t SET a = a + 1.5 WHERE k = 1;
-- error invalid: line 1:22 expected counter for column 'a', found number 1.5
UPDATE t SET a = 3 + a WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (a = 3 + a) for non list column a
UPDATE t SET a[1] = 1 WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (a[1] = 1) for non collection column a
DELETE a[1] FROM t WHERE k = 1;
-- error invalid: line 1:8 Invalid deletion operation for non collection column a
UPDATE t USING TTL 10 SET a = a + 1 WHERE k = 1;
-- error invalid: line 1:20 Cannot provide custom TTL for counter updates
UPDATE t USING TIMESTAMP 10 SET a = a + 1 WHERE k = 1;
-- error invalid: line 1:26 Cannot provide custom timestamp for counter updates
DELETE a FROM t USING TIMESTAMP 10 WHERE k = 1;
-- error invalid: line 1:33 Cannot provide custom timestamp for counter updates
UPDATE o SET v = v + 1 WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (v = v + 1) for non counter column v
