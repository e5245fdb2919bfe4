# Arithmetic inside functions, and functions in GROUP BY.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE e (k int, w timeuuid, d date, b blob, n bigint, t timestamp, PRIMARY KEY (k, w));
-- CREATED TABLE ks.e
INSERT INTO e (k, w, d) VALUES (1, minTimeuuid((timestamp) '2020-03-02 08:00Z' - 1d), toDate((timestamp) '2020-03-01 23:00Z' + 2h));
-- OK
INSERT INTO e (k, w, b, n) VALUES (1, minTimeuuid('2020-03-02 20:00Z' - 1d), bigintAsBlob(1 + 2), 1000 * 86400 * 365);
-- OK
INSERT INTO e (k, w, t) VALUES (1, minTimeuuid('2020-03-02'), toUnixTimestamp((date) '2020-03-31') - 30 * 86400000);
-- OK
SELECT toTimestamp(w), d, b, n, t FROM e;
-- system.totimestamp(w) | d | b | n | t
-- '2020-03-01 08:00:00.000+0000' | '2020-03-02' | null | null | null
-- '2020-03-01 20:00:00.000+0000' | null | 0x0000000000000003 | 31536000000 | null
-- '2020-03-02 00:00:00.000+0000' | null | null | null | '2020-03-01 00:00:00.000+0000'
SELECT toDate(w), count(*) FROM e WHERE k = 1 GROUP BY k, toDate(w);
-- system.todate(w) | count
-- '2020-03-01' | 2
-- '2020-03-02' | 1
SELECT count(*) FROM e WHERE k = 1 GROUP BY floor(toTimestamp(w), 1d);
-- count
-- 2
-- 1
SELECT toDate(w), count(*) FROM e GROUP BY toDate(w) ALLOW FILTERING;
-- system.todate(w) | count
-- '2020-03-01' | 2
-- '2020-03-02' | 1
SELECT count(*) FROM e GROUP BY k, floor(w, 1d, t);
-- error invalid: line 1:36 GROUP BY functions accept only one clustering column as parameter
INSERT INTO e (k, w) VALUES (1, now());
-- OK
SELECT count(*) FROM e WHERE k = 1 AND w > minTimeuuid(currentTimestamp() - 1d);
-- count
-- 1
SELECT count(*) FROM e WHERE k = 1 AND w > maxTimeuuid(toUnixTimestamp(now()) - 30 * 86400000);
-- count
-- 1
SELECT count(*) FROM e WHERE k = 1 AND w > minTimeuuid(now() - 1d);
-- error invalid: line 1:56 the '-' operation is not supported between now() and 1d
SELECT count(*) FROM e WHERE token(k) > token(1) - abs(-1);
-- count
-- 4
SELECT (k, abs((int)-2)) FROM e LIMIT 1;
-- (k, system.abs((int)-2))
-- (1, 2)
