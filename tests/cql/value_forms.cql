# Values as people and programs write them, and their texts as Cassandra's.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int PRIMARY KEY, ts timestamp, ti time, da date, i inet, f float, d double, de decimal, du duration, b bigint, o boolean, u uuid, tp tuple<int, text>, l list<int>, m map<text, int>);
-- CREATED TABLE ks.t

INSERT INTO t (k, ts, ti, da) VALUES (1, '2024-02-29T12:34:56.789123+00:00', '8:12:54', '2024-2-9');
-- OK
INSERT INTO t (k, ts, ti, da) VALUES (2, '2024-07-29 12:34:56 Europe/Berlin', ' 8:1:5 ', '2024-02-29 00:00:00');
-- OK
INSERT INTO t (k, ts) VALUES (3, '2024-07-29 12:34:56 CET');
-- OK
INSERT INTO t (k, ts) VALUES (4, '');
-- OK
INSERT INTO t (k, ts) VALUES (5, '+12024-02-29');
-- OK
SELECT k, ts, ti, da FROM t WHERE k IN (1, 2, 3, 4, 5);
-- k | ts | ti | da
-- 1 | '2024-02-29 12:34:56.789+0000' | '08:12:54.000000000' | '2024-02-09'
-- 2 | '2024-07-29 10:34:56.000+0000' | '08:01:05.000000000' | '2024-02-29'
-- 3 | '2024-07-29 10:34:56.000+0000' | null | null
-- 4 | '' | null | null
-- 5 | '+12024-02-29 00:00:00.000+0000' | null | null
INSERT INTO t (k, ts) VALUES (1, '2024-07-29 12:34:56 Nowhere/Atall');
-- error invalid: line 1:34 expected timestamp for column 'ts', found string '2024-07-29 12:34:56 Nowhere/Atall' (there is no time zone "Nowhere/Atall"; write it as +01:00 or Europe/Berlin)

# The time of the execution, at every one.
INSERT INTO t (k, ts) VALUES (6, 'now');
-- OK
SELECT k FROM t WHERE k = 6 AND ts > '2024-01-01' ALLOW FILTERING;
-- k
-- 6
SELECT k FROM t WHERE k = 6 AND ts > 'now' ALLOW FILTERING;
-- k
-- (no rows)

INSERT INTO t (k, i, f, d, de, du, tp) VALUES (10, '2001:db8::1', Infinity, 1e-999, 1.50e3, 0s, '5:a b');
-- OK
INSERT INTO t (k, i, f, de, tp) VALUES (11, '', -1e-46, 1e-7, '@:a\:b');
-- OK
SELECT k, i, f, d, de, du, tp FROM t WHERE k IN (10, 11);
-- k | i | f | d | de | du | tp
-- 10 | '2001:db8::1' | Infinity | 0 | 1.50E+3 | 0ns | (5, 'a b')
-- 11 | '' | -0 | null | 1E-7 | null | (null, 'a:b')
SELECT JSON i, de, du FROM t WHERE k IN (10, 11);
-- [json]
-- '{"i": "2001:db8:0:0:0:0:0:1", "de": 1.50E+3, "du": ""}'
-- '{"i": "", "de": 1E-7, "du": null}'
SELECT CAST(i AS text), CAST(de AS text) FROM t WHERE k = 10;
-- cast(i as text) | cast(de as text)
-- '2001:db8:0:0:0:0:0:1' | '1.50E+3'
INSERT INTO t (k, tp) VALUES (12, '5');
-- error invalid: line 1:35 expected frozen<tuple<int, text>> for column 'tp', found string '5' (expected 2 fields of frozen<tuple<int, text>> as (a, b) or a:b, not "5")

INSERT INTO t JSON '{"k": 20, "b": "", "ts": "", "i": "", "d": "Infinity", "de": "+1.5", "du": "", "u": "{123e4567-e89b-12d3-a456-426614174000}", "l": "[1, 2]", "m": "{\"a\": 1}"}';
-- OK
SELECT b, ts, i, d, de, du, u, l, m FROM t WHERE k = 20;
-- b | ts | i | d | de | du | u | l | m
-- '' | '' | '' | Infinity | 1.5 | 0ns | 123e4567-e89b-12d3-a456-426614174000 | [1, 2] | {'a': 1}
INSERT INTO t JSON '{"k": 21, "ts": "2024-02-29T12:34:56.789123Z", "ti": "8:12:54", "d": " 1.5", "l": ["1", "+2"]}';
-- OK
SELECT ts, ti, d, l FROM t WHERE k = 21;
-- ts | ti | d | l
-- '2024-02-29 12:34:56.789+0000' | '08:12:54.000000000' | 1.5 | [1, 2]
