# Values of each type as literals and as bound values.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int PRIMARY KEY, i int, b bigint, x boolean, d double, s text, z blob, u uuid, t timestamp);
-- CREATED TABLE ks.t

INSERT INTO t (k, i, b) VALUES (0, 2147483647, 9223372036854775807);
-- OK
INSERT INTO t (k, i, b) VALUES (1, -2147483648, -9223372036854775808);
-- OK
SELECT k, i, b FROM t WHERE k IN (0, 1);
-- k | i | b
-- 0 | 2147483647 | 9223372036854775807
-- 1 | -2147483648 | -9223372036854775808
INSERT INTO t (k, i) VALUES (0, 2147483648);
-- error invalid: line 1:33 expected int for column 'i', found integer 2147483648 (out of range)
INSERT INTO t (k, i) VALUES (0, -2147483649);
-- error invalid: line 1:33 expected int for column 'i', found integer -2147483649 (out of range)
INSERT INTO t (k, b) VALUES (0, 9223372036854775808);
-- error invalid: line 1:33 expected bigint for column 'b', found integer 9223372036854775808 (out of range)
INSERT INTO t (k, i) VALUES (0, 1.5);
-- error invalid: line 1:33 expected int for column 'i', found number 1.5
INSERT INTO t (k, i) VALUES (0, '1');
-- error invalid: line 1:33 expected int for column 'i', found string '1'
INSERT INTO t (k, i) VALUES (0, true);
-- error invalid: line 1:33 expected int for column 'i', found boolean true
INSERT INTO t (k, i) VALUES (0, 0x01);
-- error invalid: line 1:33 expected int for column 'i', found blob 0x01
INSERT INTO t (k, i) VALUES (0, [1]);
-- error invalid: line 1:33 expected int for column 'i', found a list literal
INSERT INTO t (k, i) VALUES (0, {1});
-- error invalid: line 1:33 expected int for column 'i', found a set or map literal
INSERT INTO t (k, i) VALUES (0, {'a': 1});
-- error invalid: line 1:33 expected int for column 'i', found a map literal
INSERT INTO t (k, i) VALUES (0, (1, 2));
-- error invalid: line 1:33 expected int for column 'i', found a tuple
INSERT INTO t (k, i) VALUES (0, uuid());
-- error invalid: line 1:33 Type error: cannot assign result of function system.uuid (type uuid) to column 'i' (type int)
INSERT INTO t (k, i) VALUES (0, nope(1));
-- error invalid: line 1:33 Unknown function 'nope'
INSERT INTO t (k, u) VALUES (0, now());
-- OK

INSERT INTO t (k, x, d) VALUES (2, true, 1);
-- OK
INSERT INTO t (k, x, d) VALUES (3, FALSE, -1.5e10);
-- OK
INSERT INTO t (k, d) VALUES (4, NaN);
-- OK
INSERT INTO t (k, d) VALUES (5, -Infinity);
-- OK
INSERT INTO t (k, d) VALUES (6, 1e999);
-- error invalid: line 1:33 expected double for column 'd', found number 1e999 (expected a number within the range of double, 1.7e308, not "1e999")
INSERT INTO t (k, d) VALUES (7, 123456789012345678901234567890);
-- OK
SELECT k, x, d FROM t WHERE k IN (2, 3, 4, 5, 6, 7);
-- k | x | d
-- 2 | true | 1
-- 3 | false | -1.5e+10
-- 4 | null | NaN
-- 5 | null | -Infinity
-- 7 | null | 1.2345678901234568e+29
INSERT INTO t (k, x) VALUES (2, 1);
-- error invalid: line 1:33 expected boolean for column 'x', found integer 1
INSERT INTO t (k, x) VALUES (2, 'true');
-- error invalid: line 1:33 expected boolean for column 'x', found string 'true'
INSERT INTO t (k, d) VALUES (2, '1.5');
-- error invalid: line 1:33 expected double for column 'd', found string '1.5'

INSERT INTO t (k, s, z) VALUES (8, 'naïve ''quoted'' text', 0xCAFE);
-- OK
INSERT INTO t (k, s, z) VALUES (9, $$dollar 'text'$$, 0x);
-- OK
INSERT INTO t (k, s) VALUES (10, '');
-- OK
SELECT k, s, z FROM t WHERE k IN (8, 9, 10);
-- k | s | z
-- 8 | 'naïve ''quoted'' text' | 0xcafe
-- 9 | 'dollar ''text''' | 0x
-- 10 | '' | null
INSERT INTO t (k, s) VALUES (8, 7);
-- error invalid: line 1:33 expected text for column 's', found integer 7
INSERT INTO t (k, z) VALUES (8, 'cafe');
-- error invalid: line 1:33 expected blob for column 'z', found string 'cafe'
INSERT INTO t (k, z) VALUES (8, 12);
-- error invalid: line 1:33 expected blob for column 'z', found integer 12

INSERT INTO t (k, u) VALUES (11, 5E4B2F4E-0000-4000-8000-00000000000a);
-- OK
INSERT INTO t (k, t) VALUES (12, '2026-01-31 10:00:00.123+0000');
-- OK
INSERT INTO t (k, t) VALUES (13, '2026-01-31');
-- OK
INSERT INTO t (k, t) VALUES (14, 1769853600123);
-- OK
INSERT INTO t (k, t) VALUES (15, -1);
-- OK
SELECT k, u, t FROM t WHERE k IN (11, 12, 13, 14, 15);
-- k | u | t
-- 11 | 5e4b2f4e-0000-4000-8000-00000000000a | null
-- 12 | null | '2026-01-31 10:00:00.123+0000'
-- 13 | null | '2026-01-31 00:00:00.000+0000'
-- 14 | null | '2026-01-31 10:00:00.123+0000'
-- 15 | null | '1969-12-31 23:59:59.999+0000'
INSERT INTO t (k, u) VALUES (11, '5e4b2f4e-0000-4000-8000-00000000000a');
-- error invalid: line 1:34 expected uuid for column 'u', found string '5e4b2f4e-0000-4000-8000-00000000000a'
INSERT INTO t (k, t) VALUES (12, 'yesterday');
-- error invalid: line 1:34 expected timestamp for column 't', found string 'yesterday' (expected a timestamp as 2026-01-31, 2026-01-31 10:00[:00[.000]][+0100] or milliseconds since 1970, not "yesterday")
INSERT INTO t (k, t) VALUES (12, '2026-02-30');
-- error invalid: line 1:34 expected timestamp for column 't', found string '2026-02-30' (there is no such date or time: "2026-02-30")
INSERT INTO t (k, t) VALUES (16, currentTimestamp());
-- OK
INSERT INTO t (k, t) VALUES (17, toTimestamp(now()));
-- OK
INSERT INTO t (k, t) VALUES (17, to_timestamp(system.now()));
-- OK
INSERT INTO t (k, u) VALUES (16, uuid());
-- OK
SELECT k FROM t WHERE k IN (16, 17) AND t >= '2020-01-01' AND t < '2200-01-01' ALLOW FILTERING;
-- k
-- 16
-- 17
SELECT count(u) FROM t WHERE k = 16;
-- system.count(u)
-- 1

--! bind int:20, bigint:5, double:1.25, text:abc, blob:0xcafe, uuid:5e4b2f4e-0000-4000-8000-00000000000a, timestamp:2026-01-31, boolean:true
INSERT INTO t (k, b, d, s, z, u, t, x) VALUES (?, ?, ?, ?, ?, ?, ?, ?);
-- OK
SELECT * FROM t WHERE k = 20;
-- k | b | d | i | s | t | u | x | z
-- 20 | 5 | 1.25 | null | 'abc' | '2026-01-31 00:00:00.000+0000' | 5e4b2f4e-0000-4000-8000-00000000000a | true | 0xcafe
--! bind x=boolean:false, key=int:20, b=bigint:6
INSERT INTO t (x, k, b) VALUES (?, :key, ?);
-- OK
SELECT x, b FROM t WHERE k = 20;
-- x | b
-- false | 6
--! bind int:20, text:
INSERT INTO t (k, i) VALUES (?, ?);
-- OK
--! bind int:20, text:ab
INSERT INTO t (k, i) VALUES (?, ?);
-- error invalid: bind marker 2 (i): int takes 4 bytes, not 2
--! bind int:20, blob:0x02
INSERT INTO t (k, x) VALUES (?, ?);
-- error invalid: bind marker 2 (x): boolean takes the byte 0 or 1, not 2
--! bind int:20, blob:0xff
INSERT INTO t (k, s) VALUES (?, ?);
-- error invalid: bind marker 2 (s): text is not valid UTF-8
--! bind int:20
INSERT INTO t (k, s) VALUES (?, ?);
-- error invalid: the statement takes 2 values, 1 given
--! bind int:20, text:a, text:b
INSERT INTO t (k, s) VALUES (?, ?);
-- error invalid: the statement takes 2 values, 3 given
--! bind k=int:20, text:a
INSERT INTO t (k, s) VALUES (?, ?);
-- error invalid: values are bound either all by name or all by position
--! bind k=int:20, k=int:21
INSERT INTO t (k, s) VALUES (?, ?);
-- error invalid: two values for the name 'k'
--! bind v=int:20, s=text:same
INSERT INTO t (k, i, s) VALUES (:v, :v, ?);
-- OK
SELECT i, s FROM t WHERE k = 20;
-- i | s
-- 20 | 'same'
SELECT ? FROM t;
-- error invalid: line 1:8 Cannot infer type for term ? in selection clause (try using a cast to force a type)
