# Aggregates and other selectors.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int, c int, i int, b bigint, d double, s text, PRIMARY KEY (k, c));
-- CREATED TABLE ks.t
SELECT count(*), count(1), count(i), min(i), max(i), sum(i), avg(i), sum(d), avg(d), min(s) FROM t;
-- count | count | system.count(i) | system.min(i) | system.max(i) | system.sum(i) | system.avg(i) | system.sum(d) | system.avg(d) | system.min(s)
-- 0 | 0 | 0 | null | null | 0 | 0 | 0 | 0 | null
INSERT INTO t (k, c, i, b, d, s) VALUES (1, 1, 3, 30, 1.5, 'b');
-- OK
INSERT INTO t (k, c, i, b, d, s) VALUES (1, 2, -4, 40, 2.5, 'a');
-- OK
INSERT INTO t (k, c, i) VALUES (1, 3, 2);
-- OK
INSERT INTO t (k, c) VALUES (2, 1);
-- OK
SELECT count(*) FROM t;
-- count
-- 4
SELECT COUNT(*) AS n FROM t WHERE k = 1;
-- n
-- 3
SELECT count(1) FROM t WHERE k = 1 AND c > 1;
-- count
-- 2
SELECT count(i), count(b), count(s) FROM t;
-- system.count(i) | system.count(b) | system.count(s)
-- 3 | 2 | 2
SELECT min(i), max(i), sum(i), avg(i) FROM t;
-- system.min(i) | system.max(i) | system.sum(i) | system.avg(i)
-- -4 | 3 | 1 | 0
SELECT min(b), max(b), sum(b), avg(b) FROM t;
-- system.min(b) | system.max(b) | system.sum(b) | system.avg(b)
-- 30 | 40 | 70 | 35
SELECT min(d), max(d), sum(d), avg(d) FROM t;
-- system.min(d) | system.max(d) | system.sum(d) | system.avg(d)
-- 1.5 | 2.5 | 4 | 2
SELECT min(s), max(s), min(c), max(k) FROM t;
-- system.min(s) | system.max(s) | system.min(c) | system.max(k)
-- 'a' | 'b' | 1 | 2
SELECT k, c, max(i) FROM t WHERE k = 1;
-- k | c | system.max(i)
-- 1 | 1 | 3
SELECT k, max(i) FROM t WHERE k = 9;
-- k | system.max(i)
-- null | null
SELECT count(*) FROM t LIMIT 1;
-- count
-- 4
SELECT count(*) FROM t WHERE k IN ();
-- count
-- 0
SELECT count(*) FROM t WHERE i > 2 ALLOW FILTERING;
-- count
-- 1
SELECT min(writetime(i)) < 1 FROM t;
-- error syntax: line 1:26 expected AS, ',' or FROM, found '<'
SELECT count(writetime(i)), count(ttl(i)) FROM t;
-- system.count(writetime(i)) | system.count(ttl(i))
-- 3 | 0
SELECT sum(s) FROM t;
-- error invalid: line 1:8 Invalid call to function sum, none of its type signatures match (known type signatures: system.sum : (tinyint) -> tinyint, system.sum : (smallint) -> smallint, system.sum : (int) -> int, system.sum : (bigint) -> bigint, system.sum : (float) -> float, system.sum : (double) -> double, system.sum : (decimal) -> decimal, system.sum : (varint) -> varint, system.sum : (counter) -> counter)
SELECT avg(c, i) FROM t;
-- error invalid: line 1:8 Invalid call to function avg, none of its type signatures match (known type signatures: system.avg : (tinyint) -> tinyint, system.avg : (smallint) -> smallint, system.avg : (int) -> int, system.avg : (bigint) -> bigint, system.avg : (float) -> float, system.avg : (double) -> double, system.avg : (decimal) -> decimal, system.avg : (varint) -> varint, system.avg : (counter) -> counter)
SELECT sum() FROM t;
-- error invalid: line 1:8 Invalid call to function sum, none of its type signatures match (known type signatures: system.sum : (tinyint) -> tinyint, system.sum : (smallint) -> smallint, system.sum : (int) -> int, system.sum : (bigint) -> bigint, system.sum : (float) -> float, system.sum : (double) -> double, system.sum : (decimal) -> decimal, system.sum : (varint) -> varint, system.sum : (counter) -> counter)
SELECT count(nope) FROM t;
-- error invalid: line 1:14 Undefined column name nope in table ks.t
SELECT max(min(i)) FROM t;
-- error invalid: line 1:8 aggregate functions cannot be used as arguments of aggregate functions
SELECT count(*) FROM t PER PARTITION LIMIT 1;
-- error invalid: line 1:44 PER PARTITION LIMIT is not allowed with aggregate queries.
SELECT count(*) FROM t LIMIT 0;
-- error invalid: line 1:30 LIMIT must be strictly positive
INSERT INTO t (k, c, i, b) VALUES (1, 4, 2147483647, 9223372036854775807);
-- OK
SELECT sum(i) FROM t;
-- error invalid: the sum is out of the range of int: use a wider type, as in sum(CAST(x AS varint))
SELECT sum(b) FROM t;
-- error invalid: the sum is out of the range of bigint: use a wider type, as in sum(CAST(x AS varint))
SELECT avg(i), avg(b) FROM t;
-- system.avg(i) | system.avg(b)
-- 536870912 | 3074457345618258625

SELECT i, i, i AS j FROM t WHERE k = 1 AND c = 1;
-- i | i | j
-- 3 | 3 | 3
SELECT k AS "Key", token(k) AS tok FROM t WHERE k = 2;
-- Key | tok
-- 2 | -3248873570005575792
SELECT uuid(), currentTimestamp(), toTimestamp(now()) FROM t WHERE k = 9;
-- system.uuid() | system.currenttimestamp() | system.totimestamp(system.now())
-- (no rows)
SELECT now() FROM t WHERE k = 9;
-- system.now()
-- (no rows)
SELECT nope(i) FROM t;
-- error invalid: line 1:8 Unknown function 'nope'
SELECT 1 FROM t;
-- error invalid: line 1:8 Cannot infer type for term 1 in selection clause (try using a cast to force a type)
SELECT 'x' FROM t;
-- error invalid: line 1:8 Cannot infer type for term 'x' in selection clause (try using a cast to force a type)
SELECT null FROM t;
-- error invalid: line 1:8 Cannot infer type for term null in selection clause (try using a cast to force a type)
SELECT CAST(i AS text) FROM t;
-- cast(i as text)
-- '3'
-- '-4'
-- '2'
-- '2147483647'
-- null
