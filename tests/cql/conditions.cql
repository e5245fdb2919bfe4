# Conditional statements: what they decide, and what they answer when a condition does not hold.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TYPE place (x int, name text);
-- CREATED TYPE ks.place
CREATE TABLE p (k int PRIMARY KEY, v int, w text);
-- CREATED TABLE ks.p
CREATE TABLE t (k int, c int, v int, w text, l list<int>, s int STATIC, sl list<int> STATIC, st text STATIC, PRIMARY KEY (k, c));
-- CREATED TABLE ks.t

# A row that is not there, or is.
INSERT INTO p (k, v) VALUES (1, 2) IF NOT EXISTS;
-- [applied]
-- true
INSERT INTO p (k, v) VALUES (1, 3) IF NOT EXISTS;
-- [applied] | k | v | w
-- false | 1 | 2 | null
INSERT INTO p JSON '{"k": 1, "v": 7}' IF NOT EXISTS;
-- [applied] | k | v | w
-- false | 1 | 2 | null
INSERT INTO p JSON '{"k": 2, "v": 7}' IF NOT EXISTS;
-- [applied]
-- true
INSERT INTO p (k) VALUES (9) IF NOT EXISTS;
-- [applied]
-- true
INSERT INTO p (k) VALUES (9) IF NOT EXISTS;
-- [applied] | k | v | w
-- false | 9 | null | null
UPDATE p SET v = 3 WHERE k = 100 IF EXISTS;
-- [applied]
-- false
DELETE FROM p WHERE k = 9 IF EXISTS;
-- [applied]
-- true
DELETE FROM p WHERE k = 9 IF EXISTS;
-- [applied]
-- false
INSERT INTO p (k, v) VALUES (4, 5) IF NOT EXISTS;
-- [applied]
-- true
SELECT * FROM p;
-- k | v | w
-- 1 | 2 | null
-- 2 | 7 | null
-- 4 | 5 | null

# Values. Null is a value like any other here.
UPDATE p SET v = 3 WHERE k = 1 IF v = 2;
-- [applied]
-- true
UPDATE p SET v = 3 WHERE k = 1 IF v = 2;
-- [applied] | v
-- false | 3
UPDATE p SET v = 3 WHERE k = 1 IF w = 'a' AND v = 2 AND v > 7;
-- [applied] | w | v
-- false | null | 3
UPDATE p SET v = 3 WHERE k = 100 IF v = 2;
-- [applied]
-- false
UPDATE p SET v = 3 WHERE k = 100 IF v = null;
-- [applied]
-- true
UPDATE p SET v = null WHERE k = 100 IF v != null;
-- [applied]
-- true
UPDATE p SET v = 3 WHERE k = 100 IF v < 3;
-- [applied]
-- false
UPDATE p SET v = 4 WHERE k = 1 IF v != 3;
-- [applied] | v
-- false | 3
UPDATE p SET v = 4 WHERE k = 1 IF v > 3;
-- [applied] | v
-- false | 3
UPDATE p SET v = 4 WHERE k = 1 IF v >= 3;
-- [applied]
-- true
UPDATE p SET v = 3 WHERE k = 1 IF v < 4;
-- [applied] | v
-- false | 4
UPDATE p SET v = 3 WHERE k = 1 IF v <= 4;
-- [applied]
-- true
UPDATE p SET v = 3 WHERE k = 1 IF v < null;
-- error invalid: Invalid comparison with null for operator "<"
UPDATE p SET v = 3 WHERE k = 1 IF v IN (1, 3);
-- [applied]
-- true
UPDATE p SET v = 3 WHERE k = 1 IF v IN (1, 2);
-- [applied] | v
-- false | 3
UPDATE p SET v = 3 WHERE k = 1 IF w IN ('a', null);
-- [applied]
-- true
UPDATE p SET v = 3 WHERE k = 1 IF v IN ();
-- [applied] | v
-- false | 3
UPDATE p SET v = 3 WHERE k IN (1) IF v = 1;
-- [applied] | v
-- false | 3
DELETE v FROM p WHERE k = 1 IF v = 3;
-- [applied]
-- true
DELETE FROM p WHERE k = 1 IF v = null;
-- [applied]
-- true

# Collections and user types, frozen and not.
CREATE TABLE a (k int PRIMARY KEY, v int, l list<int>, s set<int>, m map<text, int>, fl frozen<list<int>>, fm frozen<map<text, int>>, u place, fu frozen<place>, d duration, t tuple<int, text>);
-- CREATED TABLE ks.a
INSERT INTO a (k, l, s, m, fl, fm, u, fu, d, t) VALUES (1, [1, 2, 3], {1, 2, 3}, {'a': 1, 'b': 2}, [1, 2, 3], {'a': 1, 'b': 2}, {x: 1, name: 'q'}, {x: 1, name: 'q'}, 1h, (1, 'a'));
-- OK
INSERT INTO a (k) VALUES (2);
-- OK
UPDATE a SET v = 1 WHERE k = 1 IF l = [1, 2, 3] AND s = {3, 2, 1} AND m = {'a': 1, 'b': 2} AND fl = [1, 2, 3] AND u = {x: 1, name: 'q'} AND fu = {x: 1, name: 'q'} AND d = 1h AND t = (1, 'a');
-- [applied]
-- true
UPDATE a SET v = 1 WHERE k = 1 IF l = [1, 2];
-- [applied] | l
-- false | [1, 2, 3]
UPDATE a SET v = 1 WHERE k = 1 IF l > [1, 2] AND l < [1, 3] AND s > {1, 2} AND m < {'b': 0} AND fl < [5] AND u > {x: 0};
-- [applied]
-- true
UPDATE a SET v = 1 WHERE k = 1 IF m < {'a': 0};
-- [applied] | m
-- false | {'a': 1, 'b': 2}
UPDATE a SET v = 1 WHERE k = 1 IF l IN ([1], [1, 2, 3]);
-- [applied]
-- true
UPDATE a SET v = 1 WHERE k = 1 IF u IN ({x: 1}, {x: 2});
-- [applied] | u
-- false | {x: 1, name: 'q'}
UPDATE a SET v = 1 WHERE k = 2 IF l = null AND s = {} AND m = {} AND u = null;
-- [applied]
-- true
UPDATE a SET v = 1 WHERE k = 2 IF l != [];
-- [applied] | l
-- false | null
UPDATE a SET v = 1 WHERE k = 2 IF l < [1];
-- [applied] | l
-- false | null
UPDATE a SET v = 1 WHERE k = 2 IF l >= [];
-- error invalid: Invalid comparison with an empty collection for operator ">="
UPDATE a SET v = 1 WHERE k = 1 IF l[0] = 1 AND l[5] = null AND l[1] > 1 AND fl[2] = 3 AND m['a'] = 1 AND m['c'] = null AND fm['b'] = 2;
-- [applied]
-- true
UPDATE a SET v = 1 WHERE k = 1 IF l[0] = 2;
-- [applied] | l
-- false | [1, 2, 3]
UPDATE a SET v = 1 WHERE k = 1 IF m['a'] IN (2, 3);
-- [applied] | m
-- false | {'a': 1, 'b': 2}
UPDATE a SET v = 1 WHERE k = 1 IF u.x = 1 AND fu.name = 'q';
-- [applied]
-- true
UPDATE a SET v = 1 WHERE k = 1 IF u.x > 0 AND u.name IN ('a', 'b');
-- [applied] | u
-- false | {x: 1, name: 'q'}
UPDATE a SET v = 1 WHERE k = 2 IF u.x = null AND fu.x = null;
-- [applied]
-- true
UPDATE a SET v = 1 WHERE k = 1 IF l CONTAINS 1 AND s CONTAINS 2 AND m CONTAINS 1 AND m CONTAINS KEY 'a' AND fl CONTAINS 1 AND fm CONTAINS KEY 'b';
-- [applied]
-- true
UPDATE a SET v = 1 WHERE k = 1 IF l CONTAINS 7;
-- [applied] | l
-- false | [1, 2, 3]
UPDATE a SET v = 1 WHERE k = 2 IF l CONTAINS 1;
-- [applied] | l
-- false | null
# The list that is changed is the one that was found.
UPDATE a SET l[0] = 7 WHERE k = 1 IF l[0] = 1;
-- [applied]
-- true
UPDATE a SET l[9] = 7 WHERE k = 1 IF l[0] = 7;
-- error invalid: List index 9 out of bound, list has size 3
UPDATE a SET l[9] = 7 WHERE k = 1 IF l[0] = 8;
-- [applied] | l
-- false | [7, 2, 3]
UPDATE a SET l = l - [7], m = m + {'z': 26} WHERE k = 1 IF EXISTS;
-- [applied]
-- true
DELETE l[0] FROM a WHERE k = 1 IF l[0] = 2;
-- [applied]
-- true
SELECT l, m FROM a WHERE k = 1;
-- l | m
-- [3] | {'a': 1, 'b': 2, 'z': 26}

# Static columns.
INSERT INTO t (k, c, v) VALUES (1, 1, 1) IF NOT EXISTS;
-- [applied]
-- true
INSERT INTO t (k, c, v, s) VALUES (1, 2, 1, 5) IF NOT EXISTS;
-- [applied]
-- true
INSERT INTO t (k, c, v, s) VALUES (1, 2, 1, 6) IF NOT EXISTS;
-- [applied] | k | c | s | sl | st | l | v | w
-- false | 1 | 2 | 5 | null | null | null | 1 | null
INSERT INTO t (k, c, v) VALUES (1, 2, 1) IF NOT EXISTS;
-- [applied] | k | c | s | sl | st | l | v | w
-- false | 1 | 2 | null | null | null | null | 1 | null
INSERT INTO t (k, s) VALUES (2, 5) IF NOT EXISTS;
-- [applied]
-- true
INSERT INTO t (k, s) VALUES (2, 6) IF NOT EXISTS;
-- [applied] | k | c | s | sl | st | l | v | w
-- false | 2 | null | 5 | null | null | null | null | null
INSERT INTO t (k, c, s) VALUES (2, 1, 6) IF NOT EXISTS;
-- [applied]
-- true
INSERT INTO t (k, st) VALUES (2, 'a') IF NOT EXISTS;
-- [applied] | k | c | s | sl | st | l | v | w
-- false | 2 | 1 | 6 | null | null | null | null | null
UPDATE t SET v = 2 WHERE k = 1 AND c = 1 IF s = 5;
-- [applied]
-- true
UPDATE t SET v = 2 WHERE k = 1 AND c = 1 IF s = 5 AND v = 7;
-- [applied] | v | s
-- false | 2 | 5
UPDATE t SET v = 2 WHERE k = 1 AND c = 9 IF s = 6;
-- [applied] | s
-- false | 5
UPDATE t SET v = 2 WHERE k = 1 AND c = 9 IF s = 6 AND v = 1;
-- [applied] | v | s
-- false | null | 5
UPDATE t SET v = 2 WHERE k = 1 AND c = 9 IF v = 1;
-- [applied]
-- false
UPDATE t SET s = 6 WHERE k = 1 IF s = 5;
-- [applied]
-- true
UPDATE t SET s = 7 WHERE k = 1 AND c = 1 IF v = 2;
-- [applied]
-- true
UPDATE t SET s = 5 WHERE k = 9 IF EXISTS;
-- [applied]
-- false
UPDATE t SET s = 5 WHERE k = 9 IF s = null;
-- [applied]
-- true
UPDATE t SET st = 'x' WHERE k = 9 IF EXISTS;
-- [applied]
-- true
INSERT INTO t (k, c, v) VALUES (10, 1, 1);
-- OK
UPDATE t SET st = 'x' WHERE k = 10 IF EXISTS;
-- [applied] | k | c | s | sl | st | l | v | w
-- false | 10 | 1 | null | null | null | null | null | null
UPDATE t SET st = 'x' WHERE k = 10 IF s = 1 AND st = 'b';
-- [applied] | s | st
-- false | null | null
DELETE s FROM t WHERE k = 10 IF s = null;
-- [applied]
-- true
DELETE s FROM t WHERE k = 10 AND c = 1 IF v = 2;
-- [applied] | v
-- false | 1
UPDATE t SET sl = [1, 2] WHERE k = 10 IF sl = null;
-- [applied]
-- true
UPDATE t SET v = 3, sl[0] = 4 WHERE k = 10 AND c = 1 IF sl[0] = 1;
-- [applied]
-- true
SELECT * FROM t WHERE k = 10;
-- k | c | s | sl | st | l | v | w
-- 10 | 1 | null | [4, 2] | null | null | 3 | null

# Batches: all conditions first, then all writes.
BEGIN BATCH INSERT INTO t (k, c, v) VALUES (30, 1, 1) IF NOT EXISTS; INSERT INTO t (k, c, v) VALUES (30, 2, 1) IF NOT EXISTS; APPLY BATCH;
-- [applied]
-- true
BEGIN BATCH INSERT INTO t (k, c, v) VALUES (30, 1, 1) IF NOT EXISTS; INSERT INTO t (k, c, v) VALUES (30, 2, 1) IF NOT EXISTS; APPLY BATCH;
-- [applied] | k | c | s | sl | st | l | v | w
-- false | 30 | 1 | null | null | null | null | 1 | null
-- false | 30 | 2 | null | null | null | null | 1 | null
BEGIN BATCH INSERT INTO t (k, c, v) VALUES (30, 1, 1) IF NOT EXISTS; INSERT INTO t (k, c, v) VALUES (30, 3, 1) IF NOT EXISTS; APPLY BATCH;
-- [applied] | k | c | s | sl | st | l | v | w
-- false | 30 | 1 | null | null | null | null | 1 | null
BEGIN BATCH INSERT INTO t (k, c, v) VALUES (30, 3, 1); UPDATE t SET v = 7 WHERE k = 30 AND c = 1 IF v = 1; APPLY BATCH;
-- [applied]
-- true
BEGIN BATCH INSERT INTO t (k, c, v) VALUES (30, 4, 1); UPDATE t SET v = 7 WHERE k = 30 AND c = 1 IF v = 1; APPLY BATCH;
-- [applied] | k | c | v
-- false | 30 | 1 | 7
BEGIN BATCH UPDATE t SET v = 7 WHERE k = 30 AND c = 2 IF v = 9; UPDATE t SET v = 7 WHERE k = 30 AND c = 1 IF w = 'a'; APPLY BATCH;
-- [applied] | k | c | v | w
-- false | 30 | 1 | 7 | null
-- false | 30 | 2 | 1 | null
BEGIN BATCH UPDATE t SET s = 7 WHERE k = 30 IF s = 9; UPDATE t SET v = 7 WHERE k = 30 AND c = 2; APPLY BATCH;
-- [applied] | k | c | s
-- false | 30 | 1 | null
BEGIN BATCH UPDATE t SET s = 7 WHERE k = 30 IF s = null; UPDATE t SET v = 7 WHERE k = 30 AND c = 2; APPLY BATCH;
-- [applied]
-- true
BEGIN BATCH UPDATE t SET s = 7 WHERE k = 30 IF s = null; UPDATE t SET v = 7 WHERE k = 30 AND c = 2 IF EXISTS; APPLY BATCH;
-- [applied] | k | c | s | sl | st | l | v | w
-- false | 30 | 2 | 7 | null | null | null | 7 | null
BEGIN BATCH UPDATE t SET v = 7 WHERE k = 30 AND c = 2 IF v = 7; UPDATE t SET w = 'q' WHERE k = 30 AND c = 2 IF w = null; APPLY BATCH;
-- [applied]
-- true
BEGIN BATCH UPDATE t SET l = [1] WHERE k = 30 AND c = 1 IF EXISTS; UPDATE t SET l = l + [2] WHERE k = 30 AND c = 1; APPLY BATCH;
-- [applied]
-- true
BEGIN BATCH UPDATE t SET v = 8 WHERE k = 30 AND c = 2 IF EXISTS; DELETE FROM t WHERE k = 30 AND c > 1; APPLY BATCH;
-- [applied]
-- true
SELECT k, c, v, w, l, s FROM t WHERE k = 30;
-- k | c | v | w | l | s
-- 30 | 1 | 7 | null | [1, 2] | 7
-- 30 | 2 | 8 | null | null | 7
BEGIN UNLOGGED BATCH UPDATE t SET v = 9 WHERE k = 30 AND c = 1 IF EXISTS; DELETE FROM t WHERE k = 30; APPLY BATCH;
-- [applied]
-- true
SELECT k, c, v, w, l, s FROM t WHERE k = 30;
-- k | c | v | w | l | s
-- 30 | 1 | 9 | null | null | null

# What cannot be.
INSERT INTO p (k, v) VALUES (4, 2) IF NOT EXISTS USING TIMESTAMP 10;
-- error invalid: line 1:1 Cannot provide custom timestamp for conditional updates
UPDATE p USING TIMESTAMP 5 SET v = 3 WHERE k = 1 IF v = 1;
-- error invalid: line 1:1 Cannot provide custom timestamp for conditional updates
DELETE FROM p USING TIMESTAMP 5 WHERE k = 1 IF v = 1;
-- error invalid: line 1:1 Cannot provide custom timestamp for conditional updates
INSERT INTO t (k, v) VALUES (5, 4) IF NOT EXISTS;
-- error invalid: line 1:1 Some clustering key parts are missing: c
UPDATE p SET v = 3 WHERE k = 1 IF v = 'a';
-- error invalid: line 1:39 expected int for column 'v', found string 'a'
UPDATE p SET v = 3 WHERE k = 1 IF w LIKE 'a%';
-- error syntax: line 1:35 LIKE cannot be used in a condition of IF
UPDATE p SET v = 3 WHERE k = 1 IF w IS NOT NULL;
-- error syntax: line 1:35 IS NOT NULL cannot be used in a condition of IF
UPDATE p SET v = 3 WHERE k = 1 IF v CONTAINS 3;
-- error invalid: line 1:35 Cannot use CONTAINS on non-collection column v
UPDATE a SET v = 3 WHERE k = 1 IF l CONTAINS KEY 3;
-- error invalid: line 1:35 Cannot use CONTAINS KEY on non-map column l
UPDATE a SET v = 3 WHERE k = 1 IF l CONTAINS null;
-- error invalid: Invalid comparison with null for operator "CONTAINS"
UPDATE p SET v = 3 WHERE k = 1 IF nope = 3;
-- error invalid: line 1:35 Undefined column name nope in table ks.p
UPDATE p SET v = 3 WHERE k = 1 IF k = 1;
-- error invalid: line 1:35 PRIMARY KEY column 'k' cannot have IF conditions
UPDATE p SET v = 3 WHERE k IN (1, 2) IF v = 1;
-- error invalid: IN on the partition key is not supported with conditional updates
DELETE FROM p WHERE k IN (1, 2) IF EXISTS;
-- error invalid: IN on the partition key is not supported with conditional deletions
UPDATE a SET v = 3 WHERE k = 1 IF l[-1] = 2;
-- error invalid: Invalid negative list index -1
UPDATE a SET v = 3 WHERE k = 1 IF m[null] = 2;
-- error invalid: Invalid null value for map element access
UPDATE a SET v = 3 WHERE k = 1 IF s[1] = 3;
-- error invalid: line 1:35 Invalid element access syntax for set column s
UPDATE a SET v = 3 WHERE k = 1 IF v[1] = 3;
-- error invalid: line 1:35 Invalid element access syntax for non-collection column v
UPDATE a SET v = 3 WHERE k = 1 IF u.z = 2;
-- error invalid: line 1:35 Unknown field z for column u
UPDATE a SET v = 3 WHERE k = 1 IF v.z = 2;
-- error invalid: line 1:35 Invalid field access syntax for non-UDT column v
UPDATE a SET v = 3 WHERE k = 1 IF d < 1h;
-- error invalid: line 1:35 Slice conditions ( < ) are not supported on durations
UPDATE t SET v = 2 WHERE k = 1 IF s = 5;
-- error invalid: line 1:1 Some clustering keys are missing: c
UPDATE t SET s = 5 WHERE k = 1 AND c = 1 IF s = 6;
-- error invalid: line 1:1 Invalid restrictions on clustering columns since the UPDATE statement modifies only static columns
UPDATE t SET s = 5 WHERE k = 1 AND c = 1 IF EXISTS;
-- error invalid: line 1:1 Invalid restrictions on clustering columns since the UPDATE statement modifies only static columns
UPDATE t SET s = 5 WHERE k = 1 IF v = 2;
-- error invalid: line 1:1 Some clustering keys are missing: c
UPDATE t SET v = 9 WHERE k = 10 AND c IN (1, 3) IF s = 1;
-- error invalid: IN on the clustering key columns is not supported with conditional updates
UPDATE t SET v = 9 WHERE k = 10 AND c > 1 IF s = 1;
-- error invalid: line 1:1 Slice restrictions are not supported on the clustering columns in UPDATE statements
DELETE FROM t WHERE k = 10 IF EXISTS;
-- error invalid: line 1:1 DELETE statements must restrict all PRIMARY KEY columns with equality relations in order to delete non static columns
DELETE FROM t WHERE k = 10 AND c > 1 IF s = null;
-- error invalid: line 1:1 DELETE statements must restrict all PRIMARY KEY columns with equality relations in order to delete non static columns
DELETE s FROM t WHERE k = 10 IF v = 1;
-- error invalid: line 1:1 DELETE statements must restrict all PRIMARY KEY columns with equality relations in order to use IF condition on non static columns
DELETE s FROM t WHERE k = 10 AND c = 1 IF s = 1;
-- error invalid: line 1:1 Invalid restrictions on clustering columns since the DELETE statement modifies only static columns
BEGIN BATCH UPDATE t SET v = 7 WHERE k = 30 AND c = 2 IF EXISTS; UPDATE t SET v = 7 WHERE k = 31 AND c = 2; APPLY BATCH;
-- error invalid: Batch with conditions cannot span multiple partitions
BEGIN BATCH UPDATE t SET v = 7 WHERE k = 30 AND c = 2 IF EXISTS; UPDATE t SET v = 7 WHERE k IN (30, 31) AND c = 2; APPLY BATCH;
-- error invalid: IN on the partition key is not supported with conditional updates
BEGIN BATCH UPDATE t SET v = 7 WHERE k = 30 AND c = 2 IF EXISTS; UPDATE p SET v = 7 WHERE k = 30; APPLY BATCH;
-- error invalid: Batch with conditions cannot span multiple tables
BEGIN BATCH USING TIMESTAMP 5 UPDATE t SET v = 7 WHERE k = 30 AND c = 2 IF EXISTS; APPLY BATCH;
-- error invalid: Cannot provide custom timestamp for conditional BATCH
BEGIN BATCH UPDATE t SET v = 7 WHERE k = 30 AND c = 2 IF v = 7; UPDATE t SET w = 'q' WHERE k = 30 AND c = 2 IF EXISTS; APPLY BATCH;
-- error invalid: Cannot mix IF conditions and IF EXISTS for the same row
BEGIN BATCH UPDATE t SET v = 7 WHERE k = 30 AND c = 2 IF EXISTS; INSERT INTO t (k, c) VALUES (30, 2) IF NOT EXISTS; APPLY BATCH;
-- error invalid: Cannot mix IF EXISTS and IF NOT EXISTS for the same row

# Numbers and texts can be added to what is there: the sum is decided with the conditions.
CREATE TABLE sums (k int, c int, s int STATIC, i int, t tinyint, h smallint, b bigint, f float, d double, m decimal, z varint, w text, a ascii, o boolean, PRIMARY KEY (k, c));
-- CREATED TABLE ks.sums
INSERT INTO sums (k, c, s, i, t, h, b, f, d, m, z, w, a) VALUES (1, 1, 10, -100, 126, 1, 5, 1.5, 0.5, 1.50, 100000000000000000000, 'x', 'y');
-- OK
UPDATE sums SET i = i + 1, t = t + 1, h = h + 2, b = b + -6, f = f + 1, d = d + 0.25, m = m + 1, z = z + 1, w = w + 'é', a = a + 'z' WHERE k = 1 AND c = 1 IF EXISTS;
-- [applied]
-- true
SELECT i, t, h, b, f, d, m, z, w, a FROM sums;
-- i | t | h | b | f | d | m | z | w | a
-- -99 | 127 | 3 | -1 | 2.5 | 0.75 | 2.50 | 100000000000000000001 | 'xé' | 'yz'
--! bind text:!
UPDATE sums SET i += 2, w += ? WHERE k = 1 AND c = 1 IF i < 0;
-- [applied]
-- true
UPDATE sums SET s = s + 1 WHERE k = 1 IF s = 10;
-- [applied]
-- true
UPDATE sums SET s = s + 1 WHERE k = 1 IF s = 10;
-- [applied] | s
-- false | 11
UPDATE sums USING TTL 100 SET s = s + 1, i = i + 1 WHERE k = 1 AND c = 1 IF EXISTS;
-- [applied]
-- true
SELECT c, s, i, ttl(i), w FROM sums WHERE k = 1;
-- c | s | i | ttl(i) | w
-- 1 | 12 | -96 | 100 | 'xé!'
# Null stays null.
UPDATE sums SET i = i + 1 WHERE k = 1 AND c = 2 IF i = null;
-- [applied]
-- true
SELECT c FROM sums WHERE k = 1;
-- c
-- 1
UPDATE sums SET i = i + null WHERE k = 1 AND c = 1 IF EXISTS;
-- error invalid: Invalid null value added to column i
# Twice in one statement counts twice; in a batch all statements add to what was there, and the largest sum stays.
UPDATE sums SET i = i + 1, i = i + 5 WHERE k = 1 AND c = 1 IF EXISTS;
-- [applied]
-- true
BEGIN BATCH UPDATE sums SET i = i + 1 WHERE k = 1 AND c = 1 IF EXISTS; UPDATE sums SET i = i + 10 WHERE k = 1 AND c = 1 IF EXISTS; APPLY BATCH;
-- [applied]
-- true
SELECT i FROM sums WHERE k = 1;
-- i
-- -80
# Not without conditions, and no other types.
SELECT i FROM sums WHERE k = 1 AND c = 1;
-- i
-- -80
UPDATE sums SET i = i-1 WHERE k = 1 AND c = 1 IF i < 0;
-- [applied]
-- true
SELECT i FROM sums WHERE k = 1 AND c = 1;
-- i
-- -81
UPDATE sums SET i = i + 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:17 Invalid operation (i = i + 1) for non counter column i
UPDATE sums SET i = i - 1 WHERE k = 1 AND c = 1 IF EXISTS;
-- error invalid: line 1:17 Invalid operation (i = i - 1) for non counter column i
UPDATE sums SET o = o + true WHERE k = 1 AND c = 1 IF EXISTS;
-- error invalid: line 1:17 Invalid operation (o = o + true) for non-numeric and non-text type o

# The values of a map may be collections.
CREATE TABLE nested (k int PRIMARY KEY, v map<boolean, frozen<set<int>>>);
-- CREATED TABLE ks.nested
INSERT INTO nested (k, v) VALUES (1, {false: {5}, true: {}});
-- OK
UPDATE nested SET v[true] = {1} WHERE k = 1 IF v[false] = {6};
-- [applied] | v
-- false | {false: {5}, true: {}}
UPDATE nested SET v[true] = {1} WHERE k = 1 IF v[false] IN ({}, {5});
-- [applied]
-- true
