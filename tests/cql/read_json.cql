# SELECT JSON, to_json and from_json.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE j (k int PRIMARY KEY, "Upper" int, c_blob blob, c_ascii ascii, c_bigint bigint, c_boolean boolean, c_date date, c_decimal decimal, c_double double, c_duration duration, c_float float, c_inet inet, c_int int, c_smallint smallint, c_text text, c_time time, c_timestamp timestamp, c_timeuuid timeuuid, c_tinyint tinyint, c_uuid uuid, c_varint varint, l frozen<list<int>>, s frozen<set<text>>, m frozen<map<int, text>>, t tuple<int, text>, ve vector<float, 2>);
-- CREATED TABLE ks.j
INSERT INTO j (k, "Upper", c_blob, c_ascii, c_bigint, c_boolean, c_date, c_decimal, c_double, c_duration, c_float, c_inet, c_int, c_smallint, c_text, c_time, c_timestamp, c_timeuuid, c_tinyint, c_uuid, c_varint, l, s, m, t, ve) VALUES (1, 5, 0x0102, 'a', 1, true, '2026-01-01', 1.5, 1.5, 1d, 1.5, '127.0.0.1', 1, 1, 't', '10:00', '2026-01-01 00:00:00+0000', d2177dd0-eaa2-11de-a572-001b779c76e3, 1, 11111111-2222-4333-8444-555555555555, 300, [1, 2], {'b', 'a'}, {1: 'x', 2: 'y'}, (1, null), [1, 2.5]);
-- OK
INSERT INTO j (k) VALUES (2);
-- OK
INSERT INTO j (k, c_text, c_double, c_float) VALUES (3, 'quote " backslash \ ü', NaN, Infinity);
-- OK
SELECT JSON * FROM j WHERE k = 1;
-- [json]
-- '{"k": 1, "\"Upper\"": 5, "c_ascii": "a", "c_bigint": 1, "c_blob": "0x0102", "c_boolean": true, "c_date": "2026-01-01", "c_decimal": 1.5, "c_double": 1.5, "c_duration": "1d", "c_float": 1.5, "c_inet": "127.0.0.1", "c_int": 1, "c_smallint": 1, "c_text": "t", "c_time": "10:00:00.000000000", "c_timestamp": "2026-01-01 00:00:00.000Z", "c_timeuuid": "d2177dd0-eaa2-11de-a572-001b779c76e3", "c_tinyint": 1, "c_uuid": "11111111-2222-4333-8444-555555555555", "c_varint": 300, "l": [1, 2], "m": {"1": "x", "2": "y"}, "s": ["a", "b"], "t": [1, null], "ve": [1.0, 2.5]}'
SELECT JSON * FROM j WHERE k = 2;
-- [json]
-- '{"k": 2, "\"Upper\"": null, "c_ascii": null, "c_bigint": null, "c_blob": null, "c_boolean": null, "c_date": null, "c_decimal": null, "c_double": null, "c_duration": null, "c_float": null, "c_inet": null, "c_int": null, "c_smallint": null, "c_text": null, "c_time": null, "c_timestamp": null, "c_timeuuid": null, "c_tinyint": null, "c_uuid": null, "c_varint": null, "l": null, "m": null, "s": null, "t": null, "ve": null}'
SELECT JSON k, c_text, c_double, c_float FROM j WHERE k = 3;
-- [json]
-- '{"k": 3, "c_text": "quote \" backslash \\ ü", "c_double": null, "c_float": null}'
SELECT to_json(c_ascii) FROM j WHERE k = 1;
-- system.to_json(c_ascii)
-- '"a"'
SELECT JSON c_ascii FROM j WHERE k = 1;
-- [json]
-- '{"c_ascii": "a"}'
SELECT to_json(c_bigint) FROM j WHERE k = 1;
-- system.to_json(c_bigint)
-- '1'
SELECT JSON c_bigint FROM j WHERE k = 1;
-- [json]
-- '{"c_bigint": 1}'
SELECT to_json(c_boolean) FROM j WHERE k = 1;
-- system.to_json(c_boolean)
-- 'true'
SELECT JSON c_boolean FROM j WHERE k = 1;
-- [json]
-- '{"c_boolean": true}'
SELECT to_json(c_date) FROM j WHERE k = 1;
-- system.to_json(c_date)
-- '"2026-01-01"'
SELECT JSON c_date FROM j WHERE k = 1;
-- [json]
-- '{"c_date": "2026-01-01"}'
SELECT to_json(c_decimal) FROM j WHERE k = 1;
-- system.to_json(c_decimal)
-- '1.5'
SELECT JSON c_decimal FROM j WHERE k = 1;
-- [json]
-- '{"c_decimal": 1.5}'
SELECT to_json(c_double) FROM j WHERE k = 1;
-- system.to_json(c_double)
-- '1.5'
SELECT JSON c_double FROM j WHERE k = 1;
-- [json]
-- '{"c_double": 1.5}'
SELECT to_json(c_duration) FROM j WHERE k = 1;
-- system.to_json(c_duration)
-- '"1d"'
SELECT JSON c_duration FROM j WHERE k = 1;
-- [json]
-- '{"c_duration": "1d"}'
SELECT to_json(c_float) FROM j WHERE k = 1;
-- system.to_json(c_float)
-- '1.5'
SELECT JSON c_float FROM j WHERE k = 1;
-- [json]
-- '{"c_float": 1.5}'
SELECT to_json(c_inet) FROM j WHERE k = 1;
-- system.to_json(c_inet)
-- '"127.0.0.1"'
SELECT JSON c_inet FROM j WHERE k = 1;
-- [json]
-- '{"c_inet": "127.0.0.1"}'
SELECT to_json(c_int) FROM j WHERE k = 1;
-- system.to_json(c_int)
-- '1'
SELECT JSON c_int FROM j WHERE k = 1;
-- [json]
-- '{"c_int": 1}'
SELECT to_json(c_smallint) FROM j WHERE k = 1;
-- system.to_json(c_smallint)
-- '1'
SELECT JSON c_smallint FROM j WHERE k = 1;
-- [json]
-- '{"c_smallint": 1}'
SELECT to_json(c_text) FROM j WHERE k = 1;
-- system.to_json(c_text)
-- '"t"'
SELECT JSON c_text FROM j WHERE k = 1;
-- [json]
-- '{"c_text": "t"}'
SELECT to_json(c_time) FROM j WHERE k = 1;
-- system.to_json(c_time)
-- '"10:00:00.000000000"'
SELECT JSON c_time FROM j WHERE k = 1;
-- [json]
-- '{"c_time": "10:00:00.000000000"}'
SELECT to_json(c_timestamp) FROM j WHERE k = 1;
-- system.to_json(c_timestamp)
-- '"2026-01-01 00:00:00.000Z"'
SELECT JSON c_timestamp FROM j WHERE k = 1;
-- [json]
-- '{"c_timestamp": "2026-01-01 00:00:00.000Z"}'
SELECT to_json(c_timeuuid) FROM j WHERE k = 1;
-- system.to_json(c_timeuuid)
-- '"d2177dd0-eaa2-11de-a572-001b779c76e3"'
SELECT JSON c_timeuuid FROM j WHERE k = 1;
-- [json]
-- '{"c_timeuuid": "d2177dd0-eaa2-11de-a572-001b779c76e3"}'
SELECT to_json(c_tinyint) FROM j WHERE k = 1;
-- system.to_json(c_tinyint)
-- '1'
SELECT JSON c_tinyint FROM j WHERE k = 1;
-- [json]
-- '{"c_tinyint": 1}'
SELECT to_json(c_uuid) FROM j WHERE k = 1;
-- system.to_json(c_uuid)
-- '"11111111-2222-4333-8444-555555555555"'
SELECT JSON c_uuid FROM j WHERE k = 1;
-- [json]
-- '{"c_uuid": "11111111-2222-4333-8444-555555555555"}'
SELECT to_json(c_varint) FROM j WHERE k = 1;
-- system.to_json(c_varint)
-- '300'
SELECT JSON c_varint FROM j WHERE k = 1;
-- [json]
-- '{"c_varint": 300}'
SELECT to_json(c_blob) FROM j WHERE k = 1;
-- system.to_json(c_blob)
-- '"0x0102"'
SELECT JSON c_blob FROM j WHERE k = 1;
-- [json]
-- '{"c_blob": "0x0102"}'
SELECT to_json(l), toJson(l) FROM j WHERE k = 1;
-- system.to_json(l) | system.tojson(l)
-- '[1, 2]' | '[1, 2]'
SELECT to_json(s), toJson(s) FROM j WHERE k = 1;
-- system.to_json(s) | system.tojson(s)
-- '["a", "b"]' | '["a", "b"]'
SELECT to_json(m), toJson(m) FROM j WHERE k = 1;
-- system.to_json(m) | system.tojson(m)
-- '{"1": "x", "2": "y"}' | '{"1": "x", "2": "y"}'
SELECT to_json(t), toJson(t) FROM j WHERE k = 1;
-- system.to_json(t) | system.tojson(t)
-- '[1, null]' | '[1, null]'
SELECT to_json(ve), toJson(ve) FROM j WHERE k = 1;
-- system.to_json(ve) | system.tojson(ve)
-- '[1.0, 2.5]' | '[1.0, 2.5]'
SELECT JSON "Upper", k AS "K", k AS low FROM j WHERE k = 1;
-- [json]
-- '{"\"Upper\"": 5, "\"K\"": 1, "low": 1}'
SELECT JSON m[1], k + 1 FROM j WHERE k = 1;
-- [json]
-- '{"m[1]": "x", "k + 1": 2}'
SELECT JSON count(*) FROM j;
-- [json]
-- '{"count": 3}'
SELECT JSON DISTINCT k FROM j WHERE k = 1;
-- [json]
-- '{"k": 1}'
SELECT JSON k FROM j WHERE k = 9;
-- [json]
-- (no rows)
SELECT json FROM j;
-- error invalid: line 1:8 Undefined column name json in table ks.j
SELECT from_json('1') FROM j;
-- error invalid: line 1:8 from_json() cannot be used in the selection clause of a SELECT statement
SELECT k FROM j WHERE k = from_json('1');
-- k
-- 1
SELECT k FROM j WHERE c_text = fromJson('"t"') ALLOW FILTERING;
-- k
-- 1
SELECT k FROM j WHERE l = from_json('[1, 2]') ALLOW FILTERING;
-- k
-- 1
SELECT k FROM j WHERE l = from_json('[1, 2') ALLOW FILTERING;
-- error function: Could not decode JSON string '[1, 2': JSON: incomplete JSON at byte 5
SELECT k FROM j WHERE l = from_json('{"a": 1}') ALLOW FILTERING;
-- error function: Expected a list, but got a map
SELECT k FROM j WHERE c_int = from_json('"1"') ALLOW FILTERING;
-- k
-- 1
SELECT k FROM j WHERE c_int = from_json('1.5') ALLOW FILTERING;
-- error function: Expected an int value, but got a number: 1.5
SELECT k FROM j WHERE m = from_json('{"1": "x", "2": "y"}') ALLOW FILTERING;
-- k
-- 1
SELECT to_json() FROM j;
-- error invalid: line 1:8 Invalid number of arguments for function system.to_json(any)
SELECT to_json(k, k) FROM j;
-- error invalid: line 1:8 Invalid number of arguments for function system.to_json(any)

# Numbers have two digits at least, those that are nearest.
SELECT to_json((double) 5e-324), to_json((double) 2e23), CAST((float) 1e-45 AS text) FROM j WHERE k = 1;
-- system.to_json((double)5e-324) | system.to_json((double)2e23) | cast((float)1e-45 as text)
-- '4.9E-324' | '2.0E23' | '1.4E-45'

# An argument without bytes is null, as in Cassandra; in a row it is "".
INSERT INTO j (k, c_int, c_inet, c_text) VALUES (90, blob_as_int(0x), '', '');
-- OK
SELECT to_json(c_int), to_json(c_inet), to_json(c_text) FROM j WHERE k = 90;
-- system.to_json(c_int) | system.to_json(c_inet) | system.to_json(c_text)
-- 'null' | 'null' | '""'
SELECT JSON c_int, c_text FROM j WHERE k = 90;
-- [json]
-- '{"c_int": "", "c_text": ""}'
