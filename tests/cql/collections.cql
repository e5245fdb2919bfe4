# Writes of collections, user types and ranges of rows; INSERT JSON.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TYPE point (x int, y int);
-- CREATED TYPE ks.point
CREATE TABLE t (k int PRIMARY KEY, l list<int>, s set<text>, m map<text, int>, u point, fl frozen<list<int>>, fu frozen<point>, v int);
-- CREATED TABLE ks.t

# Lists.
INSERT INTO t (k, l) VALUES (1, [1, 2, 3]);
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [1, 2, 3]
UPDATE t SET l = l + [4, 5] WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [1, 2, 3, 4, 5]
UPDATE t SET l = [-1, 0] + l WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [-1, 0, 1, 2, 3, 4, 5]
UPDATE t SET l = [-3, -2] + l WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [-3, -2, -1, 0, 1, 2, 3, 4, 5]
UPDATE t SET l += [6] WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [-3, -2, -1, 0, 1, 2, 3, 4, 5, 6]
UPDATE t SET l[0] = 100 WHERE k = 1;
-- OK
UPDATE t SET l[9] = 900 WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [100, -2, -1, 0, 1, 2, 3, 4, 5, 900]
UPDATE t SET l[10] = 1 WHERE k = 1;
-- error invalid: List index 10 out of bound, list has size 10
UPDATE t SET l[-1] = 1 WHERE k = 1;
-- error invalid: List index -1 out of bound, list has size 10
UPDATE t SET l[null] = 1 WHERE k = 1;
-- error invalid: Invalid null value for list index
UPDATE t SET l['a'] = 1 WHERE k = 1;
-- error invalid: line 1:16 expected int for an index of column 'l', found string 'a'
UPDATE t SET l[0] = 'a' WHERE k = 1;
-- error invalid: line 1:21 expected int for column 'l', found string 'a'
UPDATE t SET l[1] = null WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [100, -1, 0, 1, 2, 3, 4, 5, 900]
DELETE l[0] FROM t WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [-1, 0, 1, 2, 3, 4, 5, 900]
DELETE l[100] FROM t WHERE k = 1;
-- error invalid: List index 100 out of bound, list has size 8
UPDATE t SET l = l + [2, 2] WHERE k = 1;
-- OK
UPDATE t SET l = l - [2, 3] WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [-1, 0, 1, 4, 5, 900]
UPDATE t SET l -= [77] WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [-1, 0, 1, 4, 5, 900]
UPDATE t SET l = [7, 7] WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [7, 7]
UPDATE t SET l = l + [] WHERE k = 1;
-- OK
UPDATE t SET l = l + null WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [7, 7]
UPDATE t SET l = [] WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- null
UPDATE t SET l[0] = 1 WHERE k = 1;
-- error invalid: Attempted to set an element on a list which is null
DELETE l[0] FROM t WHERE k = 1;
-- error invalid: Attempted to delete an element from a list which is null
UPDATE t SET l = l - [1] WHERE k = 1;
-- OK
UPDATE t SET l = l + [1] WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [1]
DELETE l FROM t WHERE k = 1;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- null
INSERT INTO t (k, l) VALUES (1, null);
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- null

# Sets.
INSERT INTO t (k, s) VALUES (1, {'b', 'a'});
-- OK
SELECT s FROM t WHERE k = 1;
-- s
-- {'a', 'b'}
UPDATE t SET s = s + {'c', 'a'} WHERE k = 1;
-- OK
SELECT s FROM t WHERE k = 1;
-- s
-- {'a', 'b', 'c'}
UPDATE t SET s = s - {'b', 'z'} WHERE k = 1;
-- OK
SELECT s FROM t WHERE k = 1;
-- s
-- {'a', 'c'}
UPDATE t SET s += {'d'}, s -= {'a'} WHERE k = 1;
-- OK
SELECT s FROM t WHERE k = 1;
-- s
-- {'c', 'd'}
DELETE s['c'] FROM t WHERE k = 1;
-- OK
SELECT s FROM t WHERE k = 1;
-- s
-- {'d'}
UPDATE t SET s = {'x'} WHERE k = 1;
-- OK
SELECT s FROM t WHERE k = 1;
-- s
-- {'x'}
UPDATE t SET s['x'] = 'y' WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (s['x'] = 'y') for set column s
UPDATE t SET s = {'y'} + s WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (s = {'y'} + s) for non list column s
UPDATE t SET s = s + ['x'] WHERE k = 1;
-- error invalid: line 1:22 expected set<text> for column 's', found a list literal
UPDATE t SET s = s + {1} WHERE k = 1;
-- error invalid: line 1:23 expected text for a value of column 's', found integer 1
UPDATE t SET s = s + {null} WHERE k = 1;
-- error invalid: line 1:23 null is not supported inside collections
DELETE s[1] FROM t WHERE k = 1;
-- error invalid: line 1:10 expected text for a key of column 's', found integer 1
DELETE s[null] FROM t WHERE k = 1;
-- error invalid: Invalid null value for set element
UPDATE t SET s = {} WHERE k = 1;
-- OK
SELECT s FROM t WHERE k = 1;
-- s
-- null

# Maps.
INSERT INTO t (k, m) VALUES (1, {'b': 2, 'a': 1});
-- OK
SELECT m FROM t WHERE k = 1;
-- m
-- {'a': 1, 'b': 2}
UPDATE t SET m = m + {'c': 3, 'a': 10} WHERE k = 1;
-- OK
SELECT m FROM t WHERE k = 1;
-- m
-- {'a': 10, 'b': 2, 'c': 3}
UPDATE t SET m['d'] = 4, m['b'] = 20 WHERE k = 1;
-- OK
SELECT m FROM t WHERE k = 1;
-- m
-- {'a': 10, 'b': 20, 'c': 3, 'd': 4}
UPDATE t SET m['d'] = null WHERE k = 1;
-- OK
SELECT m FROM t WHERE k = 1;
-- m
-- {'a': 10, 'b': 20, 'c': 3}
UPDATE t SET m = m - {'a', 'zz'} WHERE k = 1;
-- OK
SELECT m FROM t WHERE k = 1;
-- m
-- {'b': 20, 'c': 3}
DELETE m['b'] FROM t WHERE k = 1;
-- OK
SELECT m FROM t WHERE k = 1;
-- m
-- {'c': 3}
UPDATE t SET m[null] = 1 WHERE k = 1;
-- error invalid: Invalid null value for map key
UPDATE t SET m[1] = 1 WHERE k = 1;
-- error invalid: line 1:16 expected text for a key of column 'm', found integer 1
UPDATE t SET m['a'] = 'x' WHERE k = 1;
-- error invalid: line 1:23 expected int for column 'm', found string 'x'
UPDATE t SET m = m - {'a': 1} WHERE k = 1;
-- error invalid: line 1:22 expected set<text> for column 'm', found a map literal
UPDATE t SET m = m + {'a'} WHERE k = 1;
-- error invalid: line 1:22 expected map<text, int> for column 'm', found a set or map literal
UPDATE t SET m = {'a': 1} + m WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (m = {'a': 1} + m) for non list column m
UPDATE t SET m = {'x': 1}, m['y'] = 2 WHERE k = 1;
-- error syntax: line 1:28 Multiple incompatible setting of column m
UPDATE t SET m = {'z': 26} WHERE k = 1;
-- OK
SELECT m FROM t WHERE k = 1;
-- m
-- {'z': 26}
DELETE m FROM t WHERE k = 1;
-- OK
SELECT m FROM t WHERE k = 1;
-- m
-- null

# User types.
INSERT INTO t (k, u) VALUES (1, {x: 1, y: 2});
-- OK
SELECT u FROM t WHERE k = 1;
-- u
-- {x: 1, y: 2}
UPDATE t SET u.x = 10 WHERE k = 1;
-- OK
SELECT u FROM t WHERE k = 1;
-- u
-- {x: 10, y: 2}
UPDATE t SET u.y = null WHERE k = 1;
-- OK
SELECT u FROM t WHERE k = 1;
-- u
-- {x: 10, y: null}
DELETE u.x FROM t WHERE k = 1;
-- OK
SELECT u FROM t WHERE k = 1;
-- u
-- null
UPDATE t SET u.x = 5, u.y = 6 WHERE k = 1;
-- OK
SELECT u FROM t WHERE k = 1;
-- u
-- {x: 5, y: 6}
UPDATE t SET u = {y: 7} WHERE k = 1;
-- OK
SELECT u FROM t WHERE k = 1;
-- u
-- {x: null, y: 7}
UPDATE t SET u.z = 1 WHERE k = 1;
-- error invalid: line 1:16 UDT column u does not have a field named z
UPDATE t SET u.x = 'a' WHERE k = 1;
-- error invalid: line 1:20 expected int for column 'u', found string 'a'
DELETE u.z FROM t WHERE k = 1;
-- error invalid: line 1:10 UDT column u does not have a field named z
UPDATE t SET u = u + {x: 1} WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (u = u + {x: 1}) for tuple column u
UPDATE t SET u['x'] = 1 WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (u['x'] = 1) for non collection column u
DELETE u['x'] FROM t WHERE k = 1;
-- error invalid: line 1:8 Invalid deletion operation for non collection column u
UPDATE t SET v.x = 1 WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (v.x = 1) for non-UDT column v
DELETE v.x FROM t WHERE k = 1;
-- error invalid: line 1:8 Invalid field deletion operation for non-UDT column v
DELETE u FROM t WHERE k = 1;
-- OK
SELECT u FROM t WHERE k = 1;
-- u
-- null

# Frozen ones change as a whole only.
INSERT INTO t (k, fl, fu) VALUES (1, [1, 2], {x: 1});
-- OK
SELECT fl, fu FROM t WHERE k = 1;
-- fl | fu
-- [1, 2] | {x: 1, y: null}
UPDATE t SET fl = fl + [3] WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (fl = fl + [3]) for frozen collection column fl
UPDATE t SET fl = [0] + fl WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (fl = [0] + fl) for frozen list column fl
UPDATE t SET fl = fl - [1] WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (fl = fl - [1]) for frozen collection column fl
UPDATE t SET fl[0] = 1 WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (fl[0] = 1) for frozen collection column fl
DELETE fl[0] FROM t WHERE k = 1;
-- error invalid: line 1:8 Invalid deletion operation for frozen collection column fl
UPDATE t SET fu.x = 2 WHERE k = 1;
-- error invalid: line 1:14 Invalid operation (fu.x = 2) for frozen UDT column fu
DELETE fu.x FROM t WHERE k = 1;
-- error invalid: line 1:8 Frozen UDT column fu does not support field deletions
UPDATE t SET fl = [], fu = null WHERE k = 1;
-- OK
SELECT fl, fu FROM t WHERE k = 1;
-- fl | fu
-- [] | null

# Time: what is older does not show, whatever came later.
UPDATE t USING TIMESTAMP 1000 SET m = {'a': 1, 'b': 2} WHERE k = 2;
-- OK
UPDATE t USING TIMESTAMP 999 SET m['c'] = 3 WHERE k = 2;
-- OK
SELECT m FROM t WHERE k = 2;
-- m
-- {'a': 1, 'b': 2}
UPDATE t USING TIMESTAMP 1001 SET m['c'] = 3 WHERE k = 2;
-- OK
UPDATE t USING TIMESTAMP 1000 SET m['a'] = 0 WHERE k = 2;
-- OK
SELECT m FROM t WHERE k = 2;
-- m
-- {'a': 1, 'b': 2, 'c': 3}
DELETE m['b'] FROM t USING TIMESTAMP 999 WHERE k = 2;
-- OK
SELECT m FROM t WHERE k = 2;
-- m
-- {'a': 1, 'b': 2, 'c': 3}
DELETE m FROM t USING TIMESTAMP 1000 WHERE k = 2;
-- OK
SELECT m FROM t WHERE k = 2;
-- m
-- {'c': 3}

# Rows, ranges, partitions.
CREATE TABLE r (k int, a int, b int, s text STATIC, l list<int>, v int, PRIMARY KEY (k, a, b)) WITH CLUSTERING ORDER BY (a ASC, b DESC);
-- CREATED TABLE ks.r
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
UPDATE r SET s = 'static' WHERE k = 1;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 2 | 12 | 'static'
-- 1 | 1 | 11 | 'static'
-- 2 | 2 | 22 | 'static'
-- 2 | 1 | 21 | 'static'
-- 3 | 2 | 32 | 'static'
-- 3 | 1 | 31 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND a = 1 AND b = 1;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 2 | 12 | 'static'
-- 2 | 2 | 22 | 'static'
-- 2 | 1 | 21 | 'static'
-- 3 | 2 | 32 | 'static'
-- 3 | 1 | 31 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND a = 2;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 2 | 12 | 'static'
-- 1 | 1 | 11 | 'static'
-- 3 | 2 | 32 | 'static'
-- 3 | 1 | 31 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND a > 2;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 2 | 12 | 'static'
-- 1 | 1 | 11 | 'static'
-- 2 | 2 | 22 | 'static'
-- 2 | 1 | 21 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND a >= 1 AND a < 2;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 2 | 2 | 22 | 'static'
-- 2 | 1 | 21 | 'static'
-- 3 | 2 | 32 | 'static'
-- 3 | 1 | 31 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND a = 1 AND b > 1;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 1 | 11 | 'static'
-- 2 | 2 | 22 | 'static'
-- 2 | 1 | 21 | 'static'
-- 3 | 2 | 32 | 'static'
-- 3 | 1 | 31 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND a IN (1, 3) AND b = 2;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 1 | 11 | 'static'
-- 2 | 2 | 22 | 'static'
-- 2 | 1 | 21 | 'static'
-- 3 | 1 | 31 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND a IN (1, 2);
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 3 | 2 | 32 | 'static'
-- 3 | 1 | 31 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND (a, b) > (1, 1);
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 1 | 11 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND (a, b) IN ((1, 2), (3, 1));
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 1 | 11 | 'static'
-- 2 | 2 | 22 | 'static'
-- 2 | 1 | 21 | 'static'
-- 3 | 2 | 32 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND a < 0;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 2 | 12 | 'static'
-- 1 | 1 | 11 | 'static'
-- 2 | 2 | 22 | 'static'
-- 2 | 1 | 21 | 'static'
-- 3 | 2 | 32 | 'static'
-- 3 | 1 | 31 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1 AND a > 5 AND a < 3;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- 1 | 2 | 12 | 'static'
-- 1 | 1 | 11 | 'static'
-- 2 | 2 | 22 | 'static'
-- 2 | 1 | 21 | 'static'
-- 3 | 2 | 32 | 'static'
-- 3 | 1 | 31 | 'static'
INSERT INTO r (k, a, b, v) VALUES (1, 1, 1, 11);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 1, 2, 12);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 1, 21);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 2, 2, 22);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 1, 31);
-- OK
INSERT INTO r (k, a, b, v) VALUES (1, 3, 2, 32);
-- OK
DELETE FROM r WHERE k = 1;
-- OK
SELECT a, b, v, s FROM r WHERE k = 1;
-- a | b | v | s
-- (no rows)

# A range covers what is older, not what comes after.
INSERT INTO r (k, a, b, v) VALUES (2, 1, 1, 1) USING TIMESTAMP 10;
-- OK
DELETE FROM r USING TIMESTAMP 20 WHERE k = 2 AND a >= 1 AND a <= 5;
-- OK
SELECT a, b, v FROM r WHERE k = 2;
-- a | b | v
-- (no rows)
INSERT INTO r (k, a, b, v) VALUES (2, 2, 1, 1) USING TIMESTAMP 20;
-- OK
INSERT INTO r (k, a, b, v) VALUES (2, 3, 1, 1) USING TIMESTAMP 21;
-- OK
INSERT INTO r (k, a, b, v) VALUES (2, 6, 1, 1) USING TIMESTAMP 5;
-- OK
SELECT a, b, v FROM r WHERE k = 2;
-- a | b | v
-- 3 | 1 | 1
-- 6 | 1 | 1
DELETE v FROM r WHERE k = 2 AND a = 3;
-- error invalid: line 1:1 Range deletions are not supported for specific columns
DELETE v FROM r WHERE k = 2 AND a > 3;
-- error invalid: line 1:1 Range deletions are not supported for specific columns
DELETE s FROM r WHERE k = 1;
-- OK
DELETE FROM r WHERE k = 2 AND b = 1;
-- error invalid: line 1:31 PRIMARY KEY column "b" cannot be restricted as preceding column "a" is not restricted
DELETE FROM r WHERE k = 2 AND a = 3 AND v = 1;
-- error invalid: line 1:41 Non PRIMARY KEY columns found in where clause: v
DELETE FROM r WHERE a = 3;
-- error invalid: line 1:1 Some partition key parts are missing: k
UPDATE r SET l = l + [1] WHERE k = 2 AND a IN (3, 6) AND b = 1;
-- OK
UPDATE r SET l = [0] + l WHERE k = 2 AND a IN (3, 6) AND b = 1;
-- OK
UPDATE r SET l[1] = 9 WHERE k = 2 AND a IN (3, 6) AND b = 1;
-- OK
SELECT a, b, l FROM r WHERE k = 2;
-- a | b | l
-- 3 | 1 | [0, 9]
-- 6 | 1 | [0, 9]
BEGIN BATCH UPDATE r SET l = l + [5] WHERE k = 2 AND a = 3 AND b = 1; UPDATE r SET l[0] = 8 WHERE k = 2 AND a = 3 AND b = 1; DELETE FROM r WHERE k = 2 AND a = 6; APPLY BATCH;
-- OK
SELECT a, b, l FROM r WHERE k = 2;
-- a | b | l
-- 3 | 1 | [8, 9, 5]

# Values.
--! bind list<int>:[1, 2], int:1
UPDATE t SET l = ? WHERE k = ?;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [1, 2]
--! bind list<int>:[3], int:1
UPDATE t SET l = l + ? WHERE k = ?;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [1, 2, 3]
--! bind unset, int:1
UPDATE t SET l = ? WHERE k = ?;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [1, 2, 3]
--! bind null, int:1
UPDATE t SET l = ? WHERE k = ?;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- null
--! bind int:1, int:2, int:1
UPDATE t SET l = [?, ?] WHERE k = ?;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [1, 2]
--! bind int:1, null, int:1
UPDATE t SET l = [?, ?] WHERE k = ?;
-- error invalid: null is not supported inside collections
--! bind int:1, unset, int:1
UPDATE t SET l = [?, ?] WHERE k = ?;
-- error invalid: unset value is not supported inside collections
--! bind text:q, int:5, int:1
UPDATE t SET m[?] = ? WHERE k = ?;
-- OK
SELECT m FROM t WHERE k = 1;
-- m
-- {'q': 5}
--! bind unset, int:5, int:1
UPDATE t SET m[?] = ? WHERE k = ?;
-- error invalid: Invalid unset value for map key
--! bind int:0, int:50, int:1
UPDATE t SET l[?] = ? WHERE k = ?;
-- OK
SELECT l FROM t WHERE k = 1;
-- l
-- [50, 2]

# JSON.
INSERT INTO t JSON '{"k": 3, "l": [1, 2], "s": ["b", "a"], "m": {"x": 1}, "u": {"x": 1, "y": 2}, "fl": [3], "fu": {"y": 4}, "v": 5}';
-- OK
SELECT k, l, s, m, u, fl, fu, v FROM t WHERE k = 3;
-- k | l | s | m | u | fl | fu | v
-- 3 | [1, 2] | {'a', 'b'} | {'x': 1} | {x: 1, y: 2} | [3] | {x: null, y: 4} | 5
INSERT INTO t JSON '{"k": 3, "v": 6}' DEFAULT UNSET;
-- OK
SELECT k, l, s, v FROM t WHERE k = 3;
-- k | l | s | v
-- 3 | [1, 2] | {'a', 'b'} | 6
INSERT INTO t JSON '{"k": 3, "v": 7}' DEFAULT NULL;
-- OK
SELECT k, l, s, v FROM t WHERE k = 3;
-- k | l | s | v
-- 3 | null | null | 7
INSERT INTO t JSON '{"k": "4", "v": null, "l": []}';
-- OK
SELECT k, l, v FROM t WHERE k = 4;
-- k | l | v
-- 4 | null | null
INSERT INTO t JSON '{"K": 5, "V": 1}';
-- OK
SELECT k, v FROM t WHERE k = 5;
-- k | v
-- 5 | 1
INSERT INTO t JSON '{"v": 1}';
-- error invalid: Invalid null value in condition for column k
INSERT INTO t JSON '{"v": 1}' DEFAULT UNSET;
-- error invalid: Invalid unset value in condition for column k
INSERT INTO t JSON '{"k": null}';
-- error invalid: Invalid null value in condition for column k
INSERT INTO t JSON '{"k": 1, "nothing": 1}';
-- error invalid: JSON values map contains unrecognized column: nothing
INSERT INTO t JSON '{"k": "x"}';
-- error invalid: Error decoding JSON value for k: Unable to make int from "x": expected an integer from -2147483648 to 2147483647, not "x"
INSERT INTO t JSON '{"k": 1, "v": [1]}';
-- error invalid: Error decoding JSON value for v: Expected an int value, but got a list
INSERT INTO t JSON '{"k": 1, "l": {"a": 1}}';
-- error invalid: Error decoding JSON value for l: Expected a list, but got a map
INSERT INTO t JSON '[1]';
-- error invalid: Could not decode JSON string as a map: it is no object. (String was: [1])
INSERT INTO t JSON '{';
-- error invalid: Could not decode JSON string as a map: JSON: incomplete JSON at byte 1. (String was: {)
INSERT INTO t JSON '';
-- error invalid: Could not decode JSON string as a map: JSON: incomplete JSON at byte 0. (String was: )
INSERT INTO t JSON 'null';
-- error invalid: Could not decode JSON string as a map: it is no object. (String was: null)
--! bind text:{"k": 6}
INSERT INTO t JSON ?;
-- OK
SELECT k FROM t WHERE k = 6;
-- k
-- 6
--! bind null
INSERT INTO t JSON ?;
-- error invalid: Got null for INSERT JSON values
INSERT INTO t JSON '{"k": 7, "v": 1}' USING TIMESTAMP 5 AND TTL 1000;
-- OK
SELECT v, writetime(v) FROM t WHERE k = 7;
-- v | writetime(v)
-- 1 | 5

# Several changes of one list apply in turn: each sees what those before it left. Where two write one element, the greater value stays.
CREATE TABLE turns (k int PRIMARY KEY, l list<int>);
-- CREATED TABLE ks.turns
INSERT INTO turns (k, l) VALUES (1, [10, 11, 12, 13]);
-- OK
UPDATE turns SET l = l - [10], l[0] = 5 WHERE k = 1;
-- OK
SELECT l FROM turns WHERE k = 1;
-- l
-- [5, 12, 13]
UPDATE turns SET l = l + [7], l[3] = 8 WHERE k = 1;
-- OK
SELECT l FROM turns WHERE k = 1;
-- l
-- [5, 12, 13, 8]
UPDATE turns SET l = [1] + l, l[0] = 2 WHERE k = 1;
-- OK
SELECT l FROM turns WHERE k = 1;
-- l
-- [2, 5, 12, 13, 8]
DELETE l[0], l[0] FROM turns WHERE k = 1;
-- OK
SELECT l FROM turns WHERE k = 1;
-- l
-- [12, 13, 8]
UPDATE turns SET l = l + [9], l = l - [9, 12] WHERE k = 1;
-- OK
SELECT l FROM turns WHERE k = 1;
-- l
-- [13, 8]
UPDATE turns SET l = l + [1], l[0] = 2 WHERE k = 2;
-- OK
SELECT l FROM turns WHERE k = 2;
-- l
-- [2]
UPDATE turns SET l = l + [5], l[10] = 9 WHERE k = 1;
-- error invalid: List index 10 out of bound, list has size 3
DELETE l, l[0] FROM turns WHERE k = 1;
-- error invalid: Attempted to delete an element from a list which is null
--! bind unset
DELETE l[?] FROM turns WHERE k = 1;
-- OK
SELECT l FROM turns WHERE k = 1;
-- l
-- [13, 8]
