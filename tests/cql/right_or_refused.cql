# A value is right, or the statement fails.
CREATE KEYSPACE exact WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE exact
USE exact;
-- keyspace exact

# A time outside the range of timeuuid bounds a range, but is no value.
CREATE TABLE feed (k int, id timeuuid, n int, PRIMARY KEY (k, id));
-- CREATED TABLE exact.feed
INSERT INTO feed (k, id, n) VALUES (1, minTimeuuid('2024-01-01'), 1);
-- OK
DELETE FROM feed WHERE k = 1 AND id < minTimeuuid('0001-01-01');
-- OK
DELETE FROM feed WHERE k = 1 AND (id) >= (maxTimeuuid('5300-01-01'));
-- OK
SELECT n FROM feed WHERE k = 1 AND id > maxTimeuuid('0001-01-01') AND id < minTimeuuid(8640000000000000);
-- n
-- 1
SELECT n FROM feed WHERE k = 1 AND id > minTimeuuid(-9223372036854775808) AND id < maxTimeuuid(9223372036854775807);
-- n
-- 1
SELECT n FROM feed WHERE k = 1 AND id > minTimeuuid(blobAsTimestamp(0x));
-- n
-- 1
INSERT INTO feed (k, id, n) VALUES (1, minTimeuuid('1500-01-01'), 2);
-- error invalid: -14831769600000 milliseconds are out of the range of timeuuid, 1582-10-15 to 5236-03-31
SELECT toTimestamp(minTimeuuid('1582-10-15')) AS first, toTimestamp(maxTimeuuid('5236-03-31')) AS last FROM feed;
-- first | last
-- '1582-10-15 00:00:00.000+0000' | '5236-03-31 00:00:00.000+0000'
SELECT (timestamp) 9223372036854775807 + 1mo FROM feed;
-- error function: the operation 'timestamp + duration' failed: the result is out of range
SELECT toTimestamp(id) + 1500us FROM feed;
-- error function: the operation 'timestamp + duration' failed: The duration must have a millisecond precision. Was: 1ms500us
SELECT (timestamp) '2026-11-01 01:30 EDT' AS summer, (timestamp) '2026-11-01 01:30 EST' AS winter FROM feed;
-- summer | winter
-- '2026-11-01 05:30:00.000+0000' | '2026-11-01 06:30:00.000+0000'

# Integers do not wrap around.
CREATE TABLE n (k int PRIMARY KEY, i int, b bigint, f float, d decimal);
-- CREATED TABLE exact.n
INSERT INTO n (k, i, b, f, d) VALUES (1, 2147483647, -9223372036854775808, 3e9, 1);
-- OK
INSERT INTO n (k, i, b, f, d) VALUES (2, 4500, -1, 0.49999997, 2);
-- OK
BEGIN TRANSACTION LET ware = (SELECT i FROM n WHERE k = 2); IF ware.i >= ware.i * 500000 THEN UPDATE n SET i = 0 WHERE k = 2; END IF COMMIT TRANSACTION;
-- error function: the operation 'int * int' failed: 2250000000 is out of the range of int
BEGIN TRANSACTION LET ware = (SELECT i FROM n WHERE k = 2); UPDATE n SET i = ware.i + 2147483000 WHERE k = 2; COMMIT TRANSACTION;
-- error function: the operation 'int + int' failed: 2147487500 is out of the range of int
UPDATE n SET i = i + 1 WHERE k = 1 IF EXISTS;
-- error invalid: the int column i would overflow
SELECT i FROM n WHERE k IN (1, 2);
-- i
-- 2147483647
-- 4500
SELECT sum(i) FROM n;
-- error invalid: the sum is out of the range of int: use a wider type, as in sum(CAST(x AS varint))
SELECT sum(b) FROM n WHERE k IN (1, 2);
-- error invalid: the sum is out of the range of bigint: use a wider type, as in sum(CAST(x AS varint))
SELECT sum(CAST(i AS varint)) AS total, avg(i) AS mean FROM n;
-- total | mean
-- 2147488147 | 1073744073
SELECT collection_sum([i, i]) FROM n WHERE k = 1;
-- error invalid: the sum is out of the range of int: use a wider type, as in sum(CAST(x AS varint))
SELECT -b FROM n WHERE k = 1;
-- error function: the result is out of the range of bigint
SELECT abs(b) FROM n WHERE k = 1;
-- error invalid: the result is out of the range of bigint
SELECT exp(i) FROM n WHERE k = 2;
-- error invalid: Infinity is out of the range of int
SELECT CAST(b AS int) FROM n WHERE k = 1;
-- error invalid: -9223372036854775808 is out of the range of int
SELECT CAST(f AS int) FROM n WHERE k = 1;
-- error invalid: 3000000000 is out of the range of int
SELECT round(f) AS rounded, CAST((double) 1e20 AS varint) AS whole FROM n WHERE k IN (1, 2);
-- rounded | whole
-- 3e+09 | 100000000000000000000
-- 0 | 100000000000000000000

# Decimals keep their digits.
SELECT avg(d) AS mean, avg(d * (decimal) 2.00) AS scaled FROM n;
-- mean | scaled
-- 1.5 | 3.00
SELECT collection_avg([d, d, d + d]) AS mean, (decimal) 1e-2000 / d AS tiny FROM n WHERE k = 1;
-- mean | tiny
-- 1.33333333333333333333333333333333 | 1E-2000

# A clause has its effect, or is refused.
CREATE TABLE parcels (k int, c int, note text, m map<int, int>, PRIMARY KEY (k, c));
-- CREATED TABLE exact.parcels
INSERT INTO parcels (k, c, note) VALUES (1, 1, 'after') USING TIMESTAMP 1700;
-- OK
ALTER TABLE parcels DROP note USING TIMESTAMP 1699;
-- error invalid: DROP cannot keep the values that were written after the timestamp, and exact.parcels has such values. To drop all values, leave out USING TIMESTAMP
SELECT note FROM parcels;
-- note
-- 'after'
BEGIN BATCH UPDATE parcels SET note = 'a' WHERE k = 1 AND c = 1 IF EXISTS; UPDATE parcels USING TIMESTAMP 5 SET note = 'b' WHERE k = 1 AND c = 2; APPLY BATCH;
-- error invalid: Cannot provide custom timestamp for conditional BATCH
SELECT c FROM parcels WHERE k = 1 ORDER BY c, m ANN OF [1.0];
-- error invalid: line 1:44 ANN ordering does not support any other ordering
--! bind int:1, c=int:1
SELECT c FROM parcels WHERE k = :k AND c = :c;
-- error invalid: values are bound either all by name or all by position
ALTER TABLE parcels DROP note USING TIMESTAMP 1700;
-- UPDATED TABLE exact.parcels

# An element without a TTL is a null in the list of TTLs.
UPDATE parcels SET m = {1: 1, 2: 2} WHERE k = 1 AND c = 1;
-- OK
SELECT ttl(m) AS ttls, to_json(ttl(m)) AS text, collection_count(ttl(m)) AS n, collection_max(ttl(m)) AS most FROM parcels;
-- ttls | text | n | most
-- [null, null] | '[null, null]' | 2 | null
ALTER TABLE parcels ADD s set<frozen<list<int>>>;
-- UPDATED TABLE exact.parcels
BEGIN TRANSACTION LET a = (SELECT ttl(m) AS ttls FROM parcels WHERE k = 1 AND c = 1); UPDATE parcels SET s = {a.ttls} WHERE k = 1 AND c = 2; COMMIT TRANSACTION;
-- error invalid: a.ttls cannot be used as a value: frozen<list<int>>: after 0 parts: the bytes are cut short, too many, or a null where there may be none

# A number that its type cannot hold is an error.
CREATE TABLE measures (k int PRIMARY KEY, f float, d double);
-- CREATED TABLE exact.measures
INSERT INTO measures (k, f) VALUES (1, 1e39);
-- error invalid: line 1:40 expected float for column 'f', found number 1e39 (expected a number within the range of float, 3.4e38, not "1e39")
INSERT INTO measures JSON '{"k": 1, "f": -1e39}';
-- error invalid: Error decoding JSON value for f: Unable to make float from "-1e39": expected a number within the range of float, 3.4e38, not "-1e39"
INSERT INTO measures (k, d) VALUES (1, 1e999);
-- error invalid: line 1:40 expected double for column 'd', found number 1e999 (expected a number within the range of double, 1.7e308, not "1e999")
INSERT INTO measures (k, f, d) VALUES (1, Infinity, 1e39);
-- OK
SELECT CAST(d AS float) FROM measures;
-- error invalid: the result is out of the range of float
SELECT CAST(f AS double) AS wide FROM measures;
-- wide
-- Infinity
CREATE TABLE hits (k int PRIMARY KEY, n counter);
-- CREATED TABLE exact.hits
UPDATE hits SET n = n + 9223372036854775807 WHERE k = 1;
-- OK
UPDATE hits SET n = n + 1 WHERE k = 1;
-- error invalid: the counter would overflow its 64 bits; nothing was counted
SELECT n FROM hits;
-- n
-- 9223372036854775807

# An index does not change what LIKE means.
CREATE TABLE files (k int PRIMARY KEY, name text, title text);
-- CREATED TABLE exact.files
CREATE INDEX plain_name ON files (name);
-- UPDATED TABLE exact.files
CREATE CUSTOM INDEX title_words ON files (title) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'analyzed': 'true'};
-- UPDATED TABLE exact.files
INSERT INTO files (k, name, title) VALUES (1, 'report-1.pdf', 'the user_name field');
-- OK
INSERT INTO files (k, name, title) VALUES (2, 'Report-2.pdf', 'other');
-- OK
INSERT INTO files (k, name, title) VALUES (3, 'report-3.txt', 'other');
-- OK
SELECT k FROM files WHERE name LIKE 'report%.pdf';
-- k
-- 1
SELECT k FROM files WHERE name LIKE 'report-_.txt';
-- k
-- 3
INSERT INTO files (k, name) VALUES (4, '_draft');
-- OK
SELECT k FROM files WHERE name LIKE '\_dr%';
-- k
-- 4
SELECT k FROM files WHERE name LIKE '_eport%';
-- error invalid: index plain_name finds nothing by the beginning of this LIKE value: use ALLOW FILTERING
SELECT k FROM files WHERE title LIKE 'us%me';
-- error invalid: index title_words splits title into tokens, so a LIKE value can have % only at its beginning and its end, and _ only as \_
SELECT k FROM files WHERE title LIKE 'user\_name';
-- k
-- 1
CREATE CUSTOM INDEX folded_name ON files (name) USING 'StorageAttachedIndex' WITH OPTIONS = {'case_sensitive': 'false'};
-- UPDATED TABLE exact.files
SELECT k FROM files WHERE name LIKE 'REPORT%.pdf';
-- k
-- 1
-- 2
CREATE CUSTOM INDEX name_words ON files (name) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'analyzed': 'true'};
-- UPDATED TABLE exact.files
SELECT k FROM files WHERE name LIKE 'report%';
-- error invalid: line 1:27 the indexes name_words and folded_name ask for different comparisons of name, so LIKE cannot follow both: drop one of them

CREATE TYPE exact.spare (a int,, b int,,);
-- CREATED TYPE exact.spare

CREATE TABLE exact.gauges (k int PRIMARY KEY,
, limits frozen<map<text, int>>,, tags frozen<set<int>>,,);
-- CREATED TABLE exact.gauges

INSERT INTO exact.gauges (k, limits, tags) VALUES (1, {'high': 9}, {1}) USING TIMESTAMP 4200;
-- OK

SELECT writetime(limits['high']), writetime(limits['low']), ttl(limits['high']), writetime(tags[1]), writetime(tags[2]) FROM exact.gauges;
-- writetime(limits['high']) | writetime(limits['low']) | ttl(limits['high']) | writetime(tags[1]) | writetime(tags[2])
-- 4200 | null | null | 4200 | null

CREATE TABLE exact.no_first (, k int PRIMARY KEY);
-- error syntax: line 1:30 expected a column name, found ','
