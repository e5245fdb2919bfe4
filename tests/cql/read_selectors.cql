# Selectors: parts of values, literals, names; frozen collections.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE c (k int PRIMARY KEY, l frozen<list<int>>, s frozen<set<text>>, m frozen<map<text, int>>, t tuple<int, text>, n frozen<map<int, frozen<list<text>>>>, v int, "Mixed" text);
-- CREATED TABLE ks.c
INSERT INTO c (k, l, s, m, t, n, v, "Mixed") VALUES (1, [3, 1, 2], {'b', 'a', 'c'}, {'x': 1, 'y': 2, 'z': 3}, (7, 'seven'), {1: ['a'], 2: ['b', 'c']}, 10, 'M');
-- OK
INSERT INTO c (k, l, s, m, t) VALUES (2, [], {}, {}, (null, 'x'));
-- OK
INSERT INTO c (k) VALUES (3);
-- OK
SELECT * FROM c;
-- k | Mixed | l | m | n | s | t | v
-- 1 | 'M' | [3, 1, 2] | {'x': 1, 'y': 2, 'z': 3} | {1: ['a'], 2: ['b', 'c']} | {'a', 'b', 'c'} | (7, 'seven') | 10
-- 2 | null | [] | {} | null | {} | (null, 'x') | null
-- 3 | null | null | null | null | null | null | null

# Elements, slices and fields.
SELECT m['x'], m['y'], m['nope'] FROM c;
-- m['x'] | m['y'] | m['nope']
-- 1 | 2 | null
-- null | null | null
-- null | null | null
SELECT m['x'] AS x, s['a'], s['q'] FROM c WHERE k = 1;
-- x | s['a'] | s['q']
-- 1 | 'a' | null
SELECT m['x'..'y'], m['y'..], m[..'x'] FROM c WHERE k = 1;
-- m['x'..'y'] | m['y'..] | m[..'x']
-- {'x': 1, 'y': 2} | {'y': 2, 'z': 3} | {'x': 1}
SELECT s['a'..'b'], s['b'..], s[..'a'], s['x'..'z'] FROM c WHERE k = 1;
-- s['a'..'b'] | s['b'..] | s[..'a'] | s['x'..'z']
-- {'a', 'b'} | {'b', 'c'} | {'a'} | {}
SELECT m['q'..'r'] FROM c WHERE k = 1;
-- m['q'..'r']
-- {}
SELECT n[1], n[2], n[1..2] FROM c WHERE k = 1;
-- n[1] | n[2] | n[1..2]
-- ['a'] | ['b', 'c'] | {1: ['a'], 2: ['b', 'c']}
SELECT l[0] FROM c;
-- error invalid: line 1:9 Element selection is only allowed on sets and maps, but l is a list
SELECT l[0..1] FROM c;
-- error invalid: line 1:9 Slice selection is only allowed on sets and maps, but l is a list
SELECT v['a'] FROM c;
-- error invalid: line 1:9 Invalid element selection: v of type int is not a collection
SELECT m[1] FROM c;
-- error invalid: line 1:10 expected text for key(m), found integer 1
SELECT m[null] FROM c WHERE k = 1;
-- error invalid: Invalid null value for element selection
SELECT v.x FROM c;
-- error invalid: line 1:9 Invalid field selection: v of type int is not a user type
SELECT m.x FROM c;
-- error invalid: line 1:9 Invalid field selection: m of type frozen<map<text, int>> is not a user type

# Functions of collections.
SELECT map_keys(m), map_values(m) FROM c;
-- system.map_keys(m) | system.map_values(m)
-- {'x', 'y', 'z'} | [1, 2, 3]
-- {} | []
-- null | null
SELECT map_keys(n), map_values(n) FROM c WHERE k = 1;
-- system.map_keys(n) | system.map_values(n)
-- {1, 2} | [['a'], ['b', 'c']]
SELECT collection_count(l), collection_count(s), collection_count(m) FROM c;
-- system.collection_count(l) | system.collection_count(s) | system.collection_count(m)
-- 3 | 3 | 3
-- 0 | 0 | 0
-- null | null | null
SELECT collection_min(l), collection_max(l), collection_sum(l), collection_avg(l) FROM c;
-- system.collection_min(l) | system.collection_max(l) | system.collection_sum(l) | system.collection_avg(l)
-- 1 | 3 | 6 | 2
-- null | null | 0 | 0
-- null | null | null | null
SELECT collection_min(s), collection_max(s) FROM c;
-- system.collection_min(s) | system.collection_max(s)
-- 'a' | 'c'
-- null | null
-- null | null
SELECT collection_sum(s) FROM c;
-- error invalid: line 1:8 Function system.collection_sum requires numeric set or list argument, but found argument s of type frozen<set<text>>
SELECT collection_min(m) FROM c;
-- error invalid: line 1:8 Function system.collection_min requires set or list argument, but found argument m of type frozen<map<text, int>>
SELECT map_keys(l) FROM c;
-- error invalid: line 1:8 Function system.map_keys requires map argument, but found argument l of type frozen<list<int>>
SELECT collection_count(v) FROM c;
-- error invalid: line 1:8 Function system.collection_count requires collection argument, but found argument v of type int
SELECT collection_count(map_keys(m)) FROM c WHERE k = 1;
-- system.collection_count(system.map_keys(m))
-- 3
SELECT collection_max(map_values(m)) FROM c WHERE k = 1;
-- system.collection_max(system.map_values(m))
-- 3

# Literals and type hints.
SELECT (int) 1, (bigint) 1, (text) 'x', (decimal) 1.50 FROM c WHERE k = 1;
-- (int)1 | (bigint)1 | (text)'x' | (decimal)1.50
-- 1 | 1 | 'x' | 1.50
SELECT (list<int>) [1, 2], (set<int>) {2, 1}, (map<int, text>) {1: 'a'} FROM c WHERE k = 1;
-- (list<int>)[1, 2] | (set<int>){2, 1} | (map<int, text>){1: 'a'}
-- [1, 2] | {1, 2} | {1: 'a'}
SELECT (uuid) 11111111-2222-4333-8444-555555555555, (duration) 1d, (blob) 0xff FROM c WHERE k = 1;
-- (uuid)11111111-2222-4333-8444-555555555555 | (duration)1d | (blob)0xff
-- 11111111-2222-4333-8444-555555555555 | 1d | 0xff
SELECT (timestamp) '2026-01-01 00:00:00+0000', (inet) '::1' FROM c WHERE k = 1;
-- (timestamp)'2026-01-01 00:00:00+0000' | (inet)'::1'
-- '2026-01-01 00:00:00.000+0000' | '::1'
SELECT (int) 'x' FROM c;
-- error invalid: line 1:8 Cannot assign value (int)'x' to [selection] of type int
SELECT (nope) 1 FROM c;
-- error invalid: line 1:9 Unknown type nope
SELECT 1 FROM c;
-- error invalid: line 1:8 Cannot infer type for term 1 in selection clause (try using a cast to force a type)
SELECT 'x' FROM c;
-- error invalid: line 1:8 Cannot infer type for term 'x' in selection clause (try using a cast to force a type)
SELECT null FROM c;
-- error invalid: line 1:8 Cannot infer type for term null in selection clause (try using a cast to force a type)
SELECT [1, 2] FROM c;
-- error invalid: line 1:8 Cannot infer type for term [1, 2] in selection clause (try using a cast to force a type)
SELECT {1, 2} FROM c;
-- error invalid: line 1:8 Cannot infer type for term {1, 2} in selection clause (try using a cast to force a type)
SELECT ? FROM c;
-- error invalid: line 1:8 Cannot infer type for term ? in selection clause (try using a cast to force a type)
--! bind int:5
SELECT (int) ? FROM c WHERE k = 1;
-- (int)?
-- 5
--! bind text:x
SELECT m[?] FROM c WHERE k = 1;
-- m[?]
-- 1
--! bind text:x, text:y
SELECT m[?..?] FROM c WHERE k = 1;
-- m[?..?]
-- {'x': 1, 'y': 2}
--! bind int:5
SELECT v + (int) ? FROM c WHERE k = 1;
-- v + (int)?
-- 15
SELECT [v, k] FROM c WHERE k = 1;
-- [v, k]
-- [10, 1]
SELECT {v, k, v} FROM c WHERE k = 1;
-- {v, k, v}
-- {1, 10}
SELECT {k: v}, {v: "Mixed"} FROM c WHERE k = 1;
-- {k: v} | {v: "Mixed"}
-- {1: 10} | {10: 'M'}
SELECT {nope: v} FROM c WHERE k = 1;
-- error invalid: line 1:8 Cannot infer type for term {nope: v} in selection clause (try using a cast to force a type)
SELECT (k, v, "Mixed") FROM c WHERE k = 1;
-- (k, v, "Mixed")
-- (1, 10, 'M')
SELECT [v, 1, 2] FROM c WHERE k = 1;
-- [v, 1, 2]
-- [10, 1, 2]
SELECT [v, "Mixed"] FROM c WHERE k = 1;
-- error invalid: line 1:12 expected int, found Mixed of type text
SELECT [v] FROM c WHERE k = 3;
-- error invalid: null is not supported inside collections
SELECT (k), (v) AS w FROM c WHERE k = 1;
-- (k) | w
-- 1 | 10

# Names.
SELECT k AS key, v AS "Value", "Mixed" FROM c WHERE k = 1;
-- key | Value | Mixed
-- 1 | 10 | 'M'
SELECT "Mixed" AS mixed, v, v, v AS v2 FROM c WHERE k = 1;
-- mixed | v | v | v2
-- 'M' | 10 | 10 | 10
SELECT K, V FROM c WHERE K = 1;
-- k | v
-- 1 | 10
SELECT mixed FROM c;
-- error invalid: line 1:8 Undefined column name mixed in table ks.c
SELECT nope FROM c;
-- error invalid: line 1:8 Undefined column name nope in table ks.c
SELECT nope.x FROM c;
-- error invalid: line 1:8 Undefined column name nope in table ks.c
SELECT nope(v) FROM c;
-- error invalid: line 1:8 Unknown function 'nope'
SELECT ks.nope(v) FROM c;
-- error invalid: line 1:8 Unknown function 'ks.nope'
SELECT other.uuid() FROM c;
-- error invalid: line 1:8 Unknown function 'other.uuid'
SELECT system.uuid() FROM c WHERE k = 9;
-- system.uuid()
-- (no rows)
SELECT token(k), token(1) FROM c WHERE k = 1;
-- system.token(k) | system.token(1)
-- -4069959284402364209 | -4069959284402364209
SELECT token(k, v) FROM c;
-- error invalid: line 1:8 Invalid number of arguments in call to function system.token: 1 required but 2 provided
SELECT token('x') FROM c;
-- error invalid: line 1:8 Type error: 'x' cannot be passed as argument 0 of function system.token of type int
SELECT token() FROM c;
-- error invalid: line 1:8 Invalid number of arguments in call to function system.token: 1 required but 0 provided
SELECT k FROM c WHERE token(k) = token(1);
-- k
-- 1

# Restrictions on frozen collections.
SELECT k FROM c WHERE l = [3, 1, 2] ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE s = {'c', 'b', 'a'} ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE m = {'z': 3, 'y': 2, 'x': 1} ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE t = (7, 'seven') ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE l > [3, 1] ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE l CONTAINS 1 ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE s CONTAINS 'a' ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE m CONTAINS 2 ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE m CONTAINS KEY 'x' ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE m CONTAINS KEY 'x' AND m CONTAINS 3 ALLOW FILTERING;
-- k
-- 1
SELECT k FROM c WHERE l CONTAINS 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING
SELECT k FROM c WHERE v CONTAINS 1 ALLOW FILTERING;
-- error invalid: line 1:23 Cannot use CONTAINS on non-collection column v
SELECT k FROM c WHERE s CONTAINS KEY 'a' ALLOW FILTERING;
-- error invalid: line 1:23 Cannot use CONTAINS KEY on non-map column s
SELECT k FROM c WHERE m['x'] = 1 ALLOW FILTERING;
-- error invalid: line 1:23 Map-entry equality predicates on frozen map column m are not supported
SELECT k FROM c WHERE l[0] = 1 ALLOW FILTERING;
-- error invalid: line 1:23 Indexes on list entries (l[index] = value) are not currently supported.
SELECT k FROM c WHERE v['x'] = 1 ALLOW FILTERING;
-- error invalid: line 1:23 Column v cannot be used as a map
SELECT k FROM c WHERE l CONTAINS 'x' ALLOW FILTERING;
-- error invalid: line 1:34 expected int for column 'value(l)', found string 'x'
SELECT k FROM c WHERE l CONTAINS null ALLOW FILTERING;
-- error invalid: Invalid null value in condition for column l
SELECT k FROM c WHERE l IN ([3, 1, 2], [9]) ALLOW FILTERING;
-- k
-- 1
--! bind list<int>:[3, 1, 2]
SELECT k FROM c WHERE l = ? ALLOW FILTERING;
-- k
-- 1
--! bind text:y
SELECT k FROM c WHERE m CONTAINS KEY ? ALLOW FILTERING;
-- k
-- 1

# A frozen value is one cell: its time is that of the fields it has.
CREATE TYPE pair (x int, y int);
-- CREATED TYPE ks.pair
CREATE TABLE pairs (k int PRIMARY KEY, p frozen<pair>);
-- CREATED TABLE ks.pairs
INSERT INTO pairs (k, p) VALUES (1, {x: null, y: 2}) USING TIMESTAMP 5;
-- OK
SELECT writetime(p.x), writetime(p.y), maxwritetime(p.x), writetime(p) FROM pairs;
-- writetime(p.x) | writetime(p.y) | maxwritetime(p.x) | writetime(p)
-- null | 5 | null | 5

# Columns are called as Cassandra calls them: a quote stands once, and fields in an index are in the order of its hash table.
CREATE TYPE spot (x int, y int, name text);
-- CREATED TYPE ks.spot
CREATE TABLE named (k int PRIMARY KEY, words map<text, int>, spots map<frozen<spot>, int>);
-- CREATED TABLE ks.named
INSERT INTO named (k, words, spots) VALUES (1, {'it''s': 1}, {{x: 1, y: 2, name: 'a'}: 2});
-- OK
SELECT words['it''s'], spots[{y: 2, name: 'a', x: 1}], spots[{name: null, y: 2, x: 1}..] FROM named;
-- words['it's'] | spots[{x: 1, y: 2, name: 'a'}] | spots[{x: 1, y: 2, name: NULL}..]
-- 1 | 2 | {{x: 1, y: 2, name: 'a'}: 2}
