# Aggregates over every type.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE a (k int, c int, t tinyint, s smallint, i int, b bigint, f float, d double, v varint, m decimal, x text, da date, u uuid, l frozen<list<int>>, o boolean, PRIMARY KEY (k, c));
-- CREATED TABLE ks.a
SELECT count(*), sum(t), avg(t), min(t), sum(s), avg(s), min(s), sum(i), avg(i), min(i) FROM a;
-- count | system.sum(t) | system.avg(t) | system.min(t) | system.sum(s) | system.avg(s) | system.min(s) | system.sum(i) | system.avg(i) | system.min(i)
-- 0 | 0 | 0 | null | 0 | 0 | null | 0 | 0 | null
INSERT INTO a (k, c, t, s, i, b, f, d, v, m, x, da, l, o) VALUES (1, 1, 25, 8000, 500000000, 2000000000000000000, 0.5, 0.25, 100000000000000000000, 1.11, 'x1', '2026-01-01', [1], true);
-- OK
INSERT INTO a (k, c, t, s, i, b, f, d, v, m, x, da, l, o) VALUES (0, 2, 50, 16000, 1000000000, 4000000000000000000, 1.0, 0.5, 200000000000000000000, 2.22, 'x2', '2026-01-02', [2], false);
-- OK
INSERT INTO a (k, c, t, s, i, b, f, d, v, m, x, da, l, o) VALUES (1, 3, 75, 24000, 1500000000, 6000000000000000000, 1.5, 0.75, 300000000000000000000, 3.33, 'x3', '2026-01-03', [3], true);
-- OK
INSERT INTO a (k, c, t, s, i, b, f, d, v, m, x, da, l, o) VALUES (0, 4, 100, 32000, 2000000000, 8000000000000000000, 2.0, 1.0, 400000000000000000000, 4.44, 'x4', '2026-01-04', [4], false);
-- OK
INSERT INTO a (k, c) VALUES (0, 9);
-- OK
SELECT sum(t) FROM a;
-- error invalid: the sum is out of the range of tinyint: use a wider type, as in sum(CAST(x AS varint))
SELECT sum(CAST(t AS varint)), avg(t), min(t), max(t), count(t) FROM a;
-- system.sum(cast(t as varint)) | system.avg(t) | system.min(t) | system.max(t) | system.count(t)
-- 250 | 62 | 25 | 100 | 4
SELECT sum(s) FROM a;
-- error invalid: the sum is out of the range of smallint: use a wider type, as in sum(CAST(x AS varint))
SELECT sum(CAST(s AS varint)), avg(s), min(s), max(s), count(s) FROM a;
-- system.sum(cast(s as varint)) | system.avg(s) | system.min(s) | system.max(s) | system.count(s)
-- 80000 | 20000 | 8000 | 32000 | 4
SELECT sum(i) FROM a;
-- error invalid: the sum is out of the range of int: use a wider type, as in sum(CAST(x AS varint))
SELECT sum(CAST(i AS varint)), avg(i), min(i), max(i), count(i) FROM a;
-- system.sum(cast(i as varint)) | system.avg(i) | system.min(i) | system.max(i) | system.count(i)
-- 5000000000 | 1250000000 | 500000000 | 2000000000 | 4
SELECT sum(b) FROM a;
-- error invalid: the sum is out of the range of bigint: use a wider type, as in sum(CAST(x AS varint))
SELECT sum(CAST(b AS varint)), avg(b), min(b), max(b), count(b) FROM a;
-- system.sum(cast(b as varint)) | system.avg(b) | system.min(b) | system.max(b) | system.count(b)
-- 20000000000000000000 | 5000000000000000000 | 2000000000000000000 | 8000000000000000000 | 4
SELECT sum(f), avg(f), min(f), max(f), count(f) FROM a;
-- system.sum(f) | system.avg(f) | system.min(f) | system.max(f) | system.count(f)
-- 5 | 1.25 | 0.5 | 2 | 4
SELECT sum(d), avg(d), min(d), max(d), count(d) FROM a;
-- system.sum(d) | system.avg(d) | system.min(d) | system.max(d) | system.count(d)
-- 2.5 | 0.625 | 0.25 | 1 | 4
SELECT sum(v), avg(v), min(v), max(v), count(v) FROM a;
-- system.sum(v) | system.avg(v) | system.min(v) | system.max(v) | system.count(v)
-- 1000000000000000000000 | 250000000000000000000 | 100000000000000000000 | 400000000000000000000 | 4
SELECT sum(m), avg(m), min(m), max(m), count(m) FROM a;
-- system.sum(m) | system.avg(m) | system.min(m) | system.max(m) | system.count(m)
-- 11.10 | 2.775 | 1.11 | 4.44 | 4
SELECT min(x), max(x), count(x) FROM a;
-- system.min(x) | system.max(x) | system.count(x)
-- 'x1' | 'x4' | 4
SELECT min(da), max(da), count(da) FROM a;
-- system.min(da) | system.max(da) | system.count(da)
-- '2026-01-01' | '2026-01-04' | 4
SELECT min(l), max(l), count(l) FROM a;
-- system.min(l) | system.max(l) | system.count(l)
-- [1] | [4] | 4
SELECT min(o), max(o), count(o) FROM a;
-- system.min(o) | system.max(o) | system.count(o)
-- false | true | 4
SELECT min(u), max(u), count(u) FROM a;
-- system.min(u) | system.max(u) | system.count(u)
-- null | null | 0
SELECT sum(x) FROM a;
-- error invalid: line 1:8 Invalid call to function sum, none of its type signatures match (known type signatures: system.sum : (tinyint) -> tinyint, system.sum : (smallint) -> smallint, system.sum : (int) -> int, system.sum : (bigint) -> bigint, system.sum : (float) -> float, system.sum : (double) -> double, system.sum : (decimal) -> decimal, system.sum : (varint) -> varint, system.sum : (counter) -> counter)
SELECT avg(da) FROM a;
-- error invalid: line 1:8 Invalid call to function avg, none of its type signatures match (known type signatures: system.avg : (tinyint) -> tinyint, system.avg : (smallint) -> smallint, system.avg : (int) -> int, system.avg : (bigint) -> bigint, system.avg : (float) -> float, system.avg : (double) -> double, system.avg : (decimal) -> decimal, system.avg : (varint) -> varint, system.avg : (counter) -> counter)
SELECT sum(l) FROM a;
-- error invalid: line 1:8 Invalid call to function sum, none of its type signatures match (known type signatures: system.sum : (tinyint) -> tinyint, system.sum : (smallint) -> smallint, system.sum : (int) -> int, system.sum : (bigint) -> bigint, system.sum : (float) -> float, system.sum : (double) -> double, system.sum : (decimal) -> decimal, system.sum : (varint) -> varint, system.sum : (counter) -> counter)
SELECT count(*) FROM a;
-- count
-- 5
SELECT count(1), count('x'), COUNT(*) FROM a;
-- count | count | count
-- 5 | 5 | 5
SELECT count(*) AS n, max(c) AS top FROM a;
-- n | top
-- 5 | 9
SELECT count(*) FROM a WHERE k = 0;
-- count
-- 3
SELECT count(*) FROM a WHERE k = 7;
-- count
-- 0
SELECT k, c, count(*) FROM a WHERE k = 0;
-- k | c | count
-- 0 | 2 | 3
SELECT k, count(*) FROM a WHERE k = 7;
-- k | count
-- null | 0
SELECT max(c) + 1, max(c) * 2, -max(c) FROM a;
-- system.max(c) + 1 | system.max(c) * 2 | -system.max(c)
-- 10 | 18 | -9
SELECT max(c + k), sum(c * 2) FROM a;
-- system.max(c + k) | system.sum(c * 2)
-- 9 | 38
SELECT sum(c) + c FROM a WHERE k = 1;
-- system.sum(c) + c
-- 5
SELECT max(abs(c)), abs(min(c)) FROM a;
-- system.max(system.abs(c)) | system.abs(system.min(c))
-- 9 | 1
SELECT max(max(c)) FROM a;
-- error invalid: line 1:8 aggregate functions cannot be used as arguments of aggregate functions
SELECT abs(count(*)) FROM a;
-- system.abs(count)
-- 5
SELECT sum(CAST(t AS bigint)) FROM a;
-- system.sum(cast(t as bigint))
-- 250
SELECT sum(CAST(x AS int)) FROM a;
-- error invalid: line 1:12 x cannot be cast to int
SELECT CAST(avg(c) AS double), avg(CAST(c AS double)) FROM a;
-- cast(system.avg(c) as double) | system.avg(cast(c as double))
-- 3 | 3.8
SELECT count(writetime(i)), count(ttl(i)) FROM a;
-- system.count(writetime(i)) | system.count(ttl(i))
-- 4 | 0
SELECT max(token(k)) > 0 FROM a;
-- error syntax: line 1:22 expected AS, ',' or FROM, found '>'
SELECT count(DISTINCT k) FROM a;
-- error syntax: line 1:23 expected ',' or ')', found 'k'
SELECT count() FROM a;
-- error invalid: line 1:8 Invalid number of arguments for function system.count(any)
SELECT count(k, c) FROM a;
-- error invalid: line 1:8 Invalid number of arguments for function system.count(any)
SELECT sum() FROM a;
-- error invalid: line 1:8 Invalid call to function sum, none of its type signatures match (known type signatures: system.sum : (tinyint) -> tinyint, system.sum : (smallint) -> smallint, system.sum : (int) -> int, system.sum : (bigint) -> bigint, system.sum : (float) -> float, system.sum : (double) -> double, system.sum : (decimal) -> decimal, system.sum : (varint) -> varint, system.sum : (counter) -> counter)
SELECT min(nope) FROM a;
-- error invalid: line 1:12 Undefined column name nope in table ks.a
SELECT * , count(*) FROM a;
-- error syntax: line 1:10 expected FROM, found ','
SELECT count(*) FROM a LIMIT 1;
-- count
-- 5
SELECT count(*) FROM a LIMIT 0;
-- error invalid: line 1:30 LIMIT must be strictly positive
SELECT count(*) FROM a PER PARTITION LIMIT 1;
-- error invalid: line 1:44 PER PARTITION LIMIT is not allowed with aggregate queries.
--! pages 1
SELECT count(*), sum(c) FROM a;
-- count | system.sum(c)
-- 5 | 19
--! pages 2
SELECT max(x) FROM a WHERE k IN (0, 1);
-- system.max(x)
-- 'x4'
SELECT count(*) FROM a WHERE c > 2 ALLOW FILTERING;
-- count
-- 3
SELECT sum(i) FROM a WHERE k IN (0, 1) AND c IN (1, 3);
-- system.sum(i)
-- 2000000000
SELECT JSON count(*), max(c) AS "Max" FROM a;
-- [json]
-- '{"count": 5, "\"Max\"": 9}'
SELECT min(null) FROM a;
-- error invalid: line 1:8 Cannot infer type of argument null in call to function system.min(any): use type casts to disambiguate
SELECT min(1) FROM a;
-- system.min(1)
-- 1
SELECT max((int) 3) FROM a;
-- system.max((int)3)
-- 3

# An empty value is no number: it counts, and that is all. An average is right where the sum is none.
CREATE TABLE e (k int, c int, i int, b bigint, f float, d double, v varint, m decimal, PRIMARY KEY (k, c));
-- CREATED TABLE ks.e
INSERT INTO e (k, c, i, b, f, d, v, m) VALUES (1, 1, blob_as_int(0x), blob_as_bigint(0x), blob_as_float(0x), blob_as_double(0x), blob_as_varint(0x), blob_as_decimal(0x));
-- OK
INSERT INTO e (k, c, i, b, f, d, v, m) VALUES (1, 2, 6, 6, 6, 6, 6, 6);
-- OK
SELECT avg(i), avg(b), avg(f), avg(d), avg(v), avg(m), sum(i), count(i) FROM e WHERE k = 1;
-- system.avg(i) | system.avg(b) | system.avg(f) | system.avg(d) | system.avg(v) | system.avg(m) | system.sum(i) | system.count(i)
-- 6 | 6 | 6 | 6 | 6 | 6 | 6 | 2
INSERT INTO e (k, c, d, f) VALUES (2, 1, 1.7e308, 3.4e38);
-- OK
INSERT INTO e (k, c, d, f) VALUES (2, 2, 1.7e308, 3.4e38);
-- OK
SELECT sum(d), avg(d), sum(f), avg(f) FROM e WHERE k = 2;
-- system.sum(d) | system.avg(d) | system.sum(f) | system.avg(f)
-- Infinity | 1.7e+308 | Infinity | 3.4e+38
INSERT INTO e (k, c, d) VALUES (2, 3, Infinity);
-- OK
SELECT avg(d) FROM e WHERE k = 2;
-- system.avg(d)
-- Infinity
