# GROUP BY on any column, with ALLOW FILTERING. Groups ascend by their values, and null comes first.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (a int, b int, c int, s text STATIC, v int, x text, d decimal, m set<int>, at timestamp, PRIMARY KEY ((a, b), c)) WITH CLUSTERING ORDER BY (c DESC);
-- CREATED TABLE ks.t
INSERT INTO t (a, b, c, s, v, x, d, m, at) VALUES (1, 1, 1, 'one', 10, 'b', 1.5, {1, 2}, 1000);
-- OK
INSERT INTO t (a, b, c, v, x, d, m, at) VALUES (1, 1, 2, -5, 'a', 1.50, {1}, 59000);
-- OK
INSERT INTO t (a, b, c, s, v, x, d, m, at) VALUES (1, 2, 1, 'two', 10, '', 2, {1, 2}, 61000);
-- OK
INSERT INTO t (a, b, c, s, x) VALUES (2, 1, 2, 'one', 'b');
-- OK
INSERT INTO t (a, b, c, v) VALUES (2, 1, 3, blob_as_int(0x));
-- OK
INSERT INTO t (a, b, s) VALUES (3, 1, 'two');
-- OK

SELECT x, count(*), sum(v) FROM t GROUP BY x;
-- error invalid: line 1:44 Group by is currently only supported on the columns of the PRIMARY KEY, got x
SELECT x, count(*), sum(v) FROM t GROUP BY x ALLOW FILTERING;
-- x | count | system.sum(v)
-- null | 2 | 0
-- '' | 1 | 10
-- 'a' | 1 | -5
-- 'b' | 2 | 10
# The empty value is a group of its own, between null and the numbers.
SELECT count(*), count(v), sum(v) FROM t GROUP BY v ALLOW FILTERING;
-- count | system.count(v) | system.sum(v)
-- 2 | 0 | 0
-- 1 | 1 | 0
-- 1 | 1 | -5
-- 2 | 2 | 20
SELECT v, x FROM t WHERE v > -9 GROUP BY x, v ALLOW FILTERING;
-- v | x
-- 10 | ''
-- -5 | 'a'
-- 10 | 'b'
SELECT s, count(*) FROM t GROUP BY s ALLOW FILTERING;
-- s | count
-- 'one' | 4
-- 'two' | 2
SELECT c, count(*) FROM t GROUP BY c ALLOW FILTERING;
-- c | count
-- null | 1
-- 1 | 2
-- 2 | 2
-- 3 | 1
SELECT a, count(*), max(x) FROM t GROUP BY a ALLOW FILTERING;
-- a | count | system.max(x)
-- 1 | 3 | 'b'
-- 2 | 2 | 'b'
-- 3 | 1 | null
SELECT m, count(*) FROM t GROUP BY m ALLOW FILTERING;
-- m | count
-- null | 3
-- {1} | 1
-- {1, 2} | 2
# 1.5 and 1.50 are equal. Columns beside aggregates are those of the first row that is read.
SELECT d, c, count(*) FROM t WHERE d > 0 GROUP BY d ALLOW FILTERING;
-- d | c | count
-- 1.50 | 2 | 2
-- 2 | 1 | 1
SELECT count(*) FROM t GROUP BY floor(at, 1m), b ALLOW FILTERING;
-- count
-- 3
-- 2
-- 1
SELECT x, sum(c * 2) FROM t WHERE a IN (1, 2) AND b = 1 AND c < 3 GROUP BY x ALLOW FILTERING;
-- x | system.sum(c * 2)
-- 'a' | 4
-- 'b' | 6
SELECT x, count(*) FROM t WHERE m CONTAINS 2 GROUP BY x, x ALLOW FILTERING;
-- x | count
-- '' | 1
-- 'b' | 1
SELECT x, count(*) FROM t WHERE v = 77 GROUP BY x ALLOW FILTERING;
-- x | count
-- (no rows)
SELECT x, count(*) FROM t WHERE a IN () AND b = 1 GROUP BY x ALLOW FILTERING;
-- x | count
-- (no rows)
CREATE INDEX ON t (v);
-- UPDATED TABLE ks.t
SELECT x, count(*) FROM t WHERE v = 10 GROUP BY x ALLOW FILTERING;
-- x | count
-- '' | 1
-- 'b' | 1

--! pages 2
SELECT x, count(*) FROM t GROUP BY x ALLOW FILTERING;
-- x | count
-- null | 2
-- '' | 1
-- (more)
-- x | count
-- 'a' | 1
-- 'b' | 2
--! pages 2
SELECT c, count(*) FROM t GROUP BY c LIMIT 3 ALLOW FILTERING;
-- c | count
-- null | 1
-- 1 | 2
-- (more)
-- c | count
-- 2 | 2

SELECT count(*) FROM t GROUP BY nope ALLOW FILTERING;
-- error invalid: line 1:33 Undefined column name nope in table ks.t
SELECT count(*) FROM t GROUP BY v + 1 ALLOW FILTERING;
-- error invalid: line 1:33 GROUP BY takes columns and time functions of a column, got v + 1
SELECT count(*) FROM t GROUP BY abs(v) ALLOW FILTERING;
-- error invalid: line 1:33 Only monotonic functions are supported in the GROUP BY clause. Got: abs
SELECT count(*) FROM t GROUP BY v PER PARTITION LIMIT 1 ALLOW FILTERING;
-- error invalid: line 1:33 PER PARTITION LIMIT is only supported with a GROUP BY on a prefix of the PRIMARY KEY
SELECT count(*) FROM t WHERE a = 1 AND b = 1 GROUP BY v ORDER BY c ALLOW FILTERING;
-- error invalid: line 1:55 ORDER BY is only supported with a GROUP BY on a prefix of the PRIMARY KEY
SELECT DISTINCT a, b, s FROM t GROUP BY s ALLOW FILTERING;
-- error invalid: line 1:41 Group by is currently only supported on the columns of the PRIMARY KEY, got s
