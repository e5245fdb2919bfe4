# INSERT, UPDATE and DELETE.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int, c int, s text STATIC, v text, w bigint, PRIMARY KEY (k, c));
-- CREATED TABLE ks.t
CREATE TABLE simple (k text PRIMARY KEY, v int);
-- CREATED TABLE ks.simple
CREATE TABLE wide (a int, b text, c int, v int, PRIMARY KEY ((a, b), c));
-- CREATED TABLE ks.wide

# INSERT makes the row, UPDATE only its cells.
INSERT INTO t (k, c) VALUES (1, 1);
-- OK
INSERT INTO t (k, c, v) VALUES (1, 2, 'x');
-- OK
UPDATE t SET v = 'y' WHERE k = 1 AND c = 3;
-- OK
SELECT * FROM t WHERE k = 1;
-- k | c | s | v | w
-- 1 | 1 | null | null | null
-- 1 | 2 | null | 'x' | null
-- 1 | 3 | null | 'y' | null
UPDATE t SET v = null WHERE k = 1 AND c IN (2, 3);
-- OK
SELECT * FROM t WHERE k = 1;
-- k | c | s | v | w
-- 1 | 1 | null | null | null
-- 1 | 2 | null | null | null
DELETE v FROM t WHERE k = 1 AND c = 1;
-- OK
SELECT * FROM t WHERE k = 1;
-- k | c | s | v | w
-- 1 | 1 | null | null | null
-- 1 | 2 | null | null | null
UPDATE t SET v = 'y', w = 1 WHERE k = 1 AND c = 4;
-- OK
DELETE v, w, v FROM t WHERE k = 1 AND c = 4;
-- OK
SELECT * FROM t WHERE k = 1;
-- k | c | s | v | w
-- 1 | 1 | null | null | null
-- 1 | 2 | null | null | null
INSERT INTO t (k, c, v, w) VALUES (1, 2, null, 5);
-- OK
SELECT * FROM t WHERE k = 1 AND c = 2;
-- k | c | s | v | w
-- 1 | 2 | null | null | 5

# Static columns.
INSERT INTO t (k, s) VALUES (2, 'static');
-- OK
SELECT * FROM t WHERE k = 2;
-- k | c | s | v | w
-- 2 | null | 'static' | null | null
SELECT v FROM t WHERE k = 2;
-- v
-- null
SELECT * FROM t WHERE k = 2 AND c = 1;
-- k | c | s | v | w
-- (no rows)
INSERT INTO t (k, c, s, v) VALUES (2, 1, 'both', 'v');
-- OK
SELECT * FROM t WHERE k = 2;
-- k | c | s | v | w
-- 2 | 1 | 'both' | 'v' | null
UPDATE t SET s = 'changed' WHERE k = 2;
-- OK
SELECT * FROM t WHERE k = 2;
-- k | c | s | v | w
-- 2 | 1 | 'changed' | 'v' | null
UPDATE t SET s = 'again', v = 'w' WHERE k = 2 AND c = 2;
-- OK
SELECT * FROM t WHERE k = 2;
-- k | c | s | v | w
-- 2 | 1 | 'again' | 'v' | null
-- 2 | 2 | 'again' | 'w' | null
UPDATE t SET s = 'x' WHERE k = 2 AND c = 2;
-- error invalid: line 1:1 Invalid restrictions on clustering columns since the UPDATE statement modifies only static columns
DELETE s FROM t WHERE k = 2;
-- OK
SELECT * FROM t WHERE k = 2;
-- k | c | s | v | w
-- 2 | 1 | null | 'v' | null
-- 2 | 2 | null | 'w' | null
DELETE s FROM t WHERE k = 2 AND c = 2;
-- error invalid: line 1:1 Invalid restrictions on clustering columns since the DELETE statement modifies only static columns
DELETE s, v FROM t WHERE k = 2;
-- error invalid: line 1:1 Range deletions are not supported for specific columns
INSERT INTO t (k, s, v) VALUES (2, 'a', 'b');
-- error invalid: line 1:1 Some clustering key parts are missing: c

# Deletions of rows and partitions.
INSERT INTO t (k, c, v) VALUES (3, 1, 'a');
-- OK
INSERT INTO t (k, c, v) VALUES (3, 2, 'b');
-- OK
INSERT INTO t (k, c, v) VALUES (3, 3, 'c');
-- OK
INSERT INTO t (k, s) VALUES (3, 'st');
-- OK
DELETE FROM t WHERE k = 3 AND c IN (1, 3);
-- OK
SELECT * FROM t WHERE k = 3;
-- k | c | s | v | w
-- 3 | 2 | 'st' | 'b' | null
DELETE FROM t WHERE k = 3;
-- OK
SELECT * FROM t WHERE k = 3;
-- k | c | s | v | w
-- (no rows)
DELETE FROM t WHERE k = 3 AND c > 1;
-- OK
DELETE FROM t WHERE k > 3;
-- error invalid: line 1:1 Some partition key parts are missing: k
DELETE FROM t WHERE k = 3 AND v = 'x';
-- error invalid: line 1:31 Non PRIMARY KEY columns found in where clause: v
DELETE k FROM t WHERE k = 1 AND c = 1;
-- error invalid: line 1:8 Invalid identifier k for deletion (should not be a PRIMARY KEY part)
DELETE c FROM t WHERE k = 1 AND c = 1;
-- error invalid: line 1:8 Invalid identifier c for deletion (should not be a PRIMARY KEY part)
DELETE nope FROM t WHERE k = 1 AND c = 1;
-- error invalid: line 1:8 Undefined column name nope in table ks.t
DELETE v FROM t WHERE k = 1;
-- error invalid: line 1:1 Range deletions are not supported for specific columns
DELETE FROM wide WHERE a = 1;
-- error invalid: line 1:1 Some partition key parts are missing: b
DELETE FROM wide WHERE c = 1;
-- error invalid: line 1:1 Some partition key parts are missing: a
INSERT INTO simple (k, v) VALUES ('a', 1);
-- OK
INSERT INTO simple (k, v) VALUES ('b', 2);
-- OK
INSERT INTO simple (k, v) VALUES ('c', 3);
-- OK
DELETE FROM simple WHERE k IN ('a', 'c', 'a');
-- OK
SELECT * FROM simple;
-- k | v
-- 'b' | 2
UPDATE simple SET v = 9 WHERE k IN ('b', 'x');
-- OK
SELECT * FROM simple WHERE k IN ('x', 'b');
-- k | v
-- 'b' | 9
-- 'x' | 9
UPDATE simple SET v = null WHERE k = 'x';
-- OK
SELECT * FROM simple WHERE k = 'x';
-- k | v
-- (no rows)

# Older than what is there.
--! at 1000
INSERT INTO simple (k, v) VALUES ('t', 1);
-- OK
--! at 999
UPDATE simple SET v = 2 WHERE k = 't';
-- OK
SELECT v, writetime(v) FROM simple WHERE k = 't';
-- v | writetime(v)
-- 1 | 1000
--! at 5
UPDATE simple USING TIMESTAMP 1001 SET v = 3 WHERE k = 't';
-- OK
SELECT v, writetime(v) FROM simple WHERE k = 't';
-- v | writetime(v)
-- 3 | 1001
DELETE FROM simple USING TIMESTAMP 1000 WHERE k = 't';
-- OK
SELECT v, writetime(v) FROM simple WHERE k = 't';
-- v | writetime(v)
-- 3 | 1001
--! bind bigint:1001
DELETE FROM simple USING TIMESTAMP ? WHERE k = 't';
-- OK
SELECT v FROM simple WHERE k = 't';
-- v
-- (no rows)
INSERT INTO simple (k, v) VALUES ('t', 1) USING TIMESTAMP 1001;
-- OK
SELECT v FROM simple WHERE k = 't';
-- v
-- (no rows)
INSERT INTO simple (k, v) VALUES ('t', 1) USING TIMESTAMP 1002;
-- OK
SELECT v FROM simple WHERE k = 't';
-- v
-- 1
INSERT INTO simple (k, v) VALUES ('neg', 1) USING TIMESTAMP -5;
-- OK
SELECT writetime(v) FROM simple WHERE k = 'neg';
-- writetime(v)
-- -5
INSERT INTO simple (k, v) VALUES ('t', 1) USING TIMESTAMP -9223372036854775808;
-- error invalid: Out of bound timestamp, must be in [-9223372036854775807, 9223372036854775807]
INSERT INTO simple (k, v) VALUES ('t', 1) USING TIMESTAMP 9223372036854775808;
-- error invalid: line 1:59 expected bigint for [timestamp], found integer 9223372036854775808 (out of range)
--! bind null
INSERT INTO simple (k, v) VALUES ('t', 1) USING TIMESTAMP ?;
-- error invalid: Invalid null value of timestamp
--! bind unset
INSERT INTO simple (k, v) VALUES ('now', 1) USING TIMESTAMP ?;
-- OK
SELECT v FROM simple WHERE k = 'now';
-- v
-- 1

# Unset leaves what is there; a whole row of unset values writes nothing for UPDATE.
--! bind unset, text:now
UPDATE simple SET v = ? WHERE k = ?;
-- OK
--! bind text:now, unset
INSERT INTO simple (k, v) VALUES (?, ?);
-- OK
SELECT v FROM simple WHERE k = 'now';
-- v
-- 1
--! bind null, text:now
UPDATE simple SET v = ? WHERE k = ?;
-- OK
SELECT v FROM simple WHERE k = 'now';
-- v
-- null
--! bind unset
DELETE FROM simple WHERE k = ?;
-- error invalid: Invalid unset value in condition for column k
--! bind unset, int:1
INSERT INTO simple (k, v) VALUES (?, ?);
-- error invalid: Invalid unset value in condition for column k
--! bind null, int:1
INSERT INTO simple (k, v) VALUES (?, ?);
-- error invalid: Invalid null value in condition for column k
INSERT INTO simple (k, v) VALUES (null, 1);
-- error invalid: Invalid null value in condition for column k
INSERT INTO t (k, c, v) VALUES (1, null, 'x');
-- error invalid: Invalid null value in condition for column c
UPDATE simple SET v = 1 WHERE k = null;
-- error invalid: Invalid null value in condition for column k
INSERT INTO simple (k, v) VALUES ('', 1);
-- error invalid: ks.simple: key column k may not be empty

# What is wrong with keys and columns.
INSERT INTO t (k, v) VALUES (1, 'x');
-- error invalid: line 1:1 Some clustering key parts are missing: c
INSERT INTO t (c, v) VALUES (1, 'x');
-- error invalid: line 1:1 Some partition key parts are missing: k
INSERT INTO t (k) VALUES (1);
-- error invalid: line 1:1 Some clustering key parts are missing: c
INSERT INTO t (k, c, v) VALUES (1, 1);
-- error invalid: line 1:16 Unmatched column names/values: 3 columns, 2 values
INSERT INTO t (k, c, c) VALUES (1, 1, 1);
-- error invalid: line 1:22 column 'c' is given twice
UPDATE t SET v = 'x' WHERE k = 1;
-- error invalid: line 1:1 Some clustering keys are missing: c
UPDATE t SET v = 'x' WHERE c = 1;
-- error invalid: line 1:1 Some partition key parts are missing: k
UPDATE t SET v = 'x' WHERE k = 1 AND c > 1;
-- error invalid: line 1:1 Slice restrictions are not supported on the clustering columns in UPDATE statements
UPDATE t SET v = 'x' WHERE k = 1 AND c = 1 AND w = 1;
-- error invalid: line 1:48 Non PRIMARY KEY columns found in where clause: w
UPDATE t SET v = 'x' WHERE token(k) = 1 AND c = 1;
-- error invalid: line 1:1 Some partition key parts are missing: k
UPDATE t SET v = 'x' WHERE token(k) > 0 AND k = 1 AND c = 1;
-- error invalid: line 1:1 The token function cannot be used in WHERE clauses for UPDATE statements
DELETE FROM t WHERE token(k) > 0 AND k = 1 AND c = 1;
-- error invalid: line 1:1 The token function cannot be used in WHERE clauses for DELETE statements
UPDATE t SET k = 2 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 PRIMARY KEY part k found in SET part
UPDATE t SET c = 2 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 PRIMARY KEY part c found in SET part
UPDATE t SET v = 'x', v = 'y' WHERE k = 1 AND c = 1;
-- error syntax: line 1:23 Multiple incompatible setting of column v
UPDATE t SET nope = 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 Undefined column name nope in table ks.t
UPDATE t SET w = w + 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 Invalid operation (w = w + 1) for non counter column w
INSERT INTO system.local (key) VALUES ('x');
-- error invalid: line 1:13 table system.local is read-only
DELETE FROM system_schema.tables WHERE keyspace_name = 'ks';
-- error invalid: line 1:13 table system_schema.tables is read-only
INSERT INTO missing (k) VALUES (1);
-- error invalid: line 1:13 unconfigured table missing: table missing does not exist in keyspace ks

# IN over a composite partition key.
UPDATE wide SET v = 1 WHERE a IN (1, 2) AND b IN ('x', 'y') AND c IN (1, 2);
-- OK
SELECT a, b, c FROM wide WHERE a IN (2, 1, 2) AND b IN ('y', 'x');
-- a | b | c
-- 1 | 'x' | 1
-- 1 | 'x' | 2
-- 1 | 'y' | 1
-- 1 | 'y' | 2
-- 2 | 'x' | 1
-- 2 | 'x' | 2
-- 2 | 'y' | 1
-- 2 | 'y' | 2
DELETE FROM wide WHERE a IN (1, 2) AND b = 'x';
-- OK
SELECT a, b, c FROM wide WHERE a IN (2, 1, 2) AND b IN ('y', 'x');
-- a | b | c
-- 1 | 'y' | 1
-- 1 | 'y' | 2
-- 2 | 'y' | 1
-- 2 | 'y' | 2
UPDATE wide SET v = 1 WHERE a IN () AND b = 'x' AND c = 1;
-- OK

# Static columns are written once beside several rows, and not at all beside none.
CREATE TABLE shared (k int, c int, s list<int> STATIC, v int, PRIMARY KEY (k, c));
-- CREATED TABLE ks.shared
UPDATE shared SET s = [1, 2], v = 1 WHERE k = 1 AND c IN (1, 2);
-- OK
UPDATE shared SET s = s + [3], v = 2 WHERE k IN (1, 2) AND c IN ();
-- OK
DELETE s, v FROM shared WHERE k = 1 AND c IN ();
-- OK
SELECT * FROM shared;
-- k | c | s | v
-- 1 | 1 | [1, 2] | 1
-- 1 | 2 | [1, 2] | 1
