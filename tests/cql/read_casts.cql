# Mathematical functions and casts.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE n (k int PRIMARY KEY, t tinyint, s smallint, i int, b bigint, f float, d double, v varint, m decimal, x text, a ascii, o boolean, u uuid, w timeuuid, ts timestamp, da date, ti time, ip inet, bl blob);
-- CREATED TABLE ks.n
INSERT INTO n (k, t, s, i, b, f, d, v, m, x, a, o, u, w, ts, da, ti, ip, bl) VALUES (1, -7, 300, 70000, 5000000000, 2.5, -2.5, 12345678901234567890, 2.75, 'text', 'ascii', true, 11111111-2222-4333-8444-555555555555, d2177dd0-eaa2-11de-a572-001b779c76e3, '2026-01-31 10:20:30.456+0000', '2024-02-29', '10:20:30.123456789', '10.0.0.1', 0xcafe);
-- OK
INSERT INTO n (k) VALUES (2);
-- OK

SELECT abs(t) FROM n WHERE k = 1;
-- system.abs(t)
-- 7
SELECT abs(s) FROM n WHERE k = 1;
-- system.abs(s)
-- 300
SELECT abs(i) FROM n WHERE k = 1;
-- system.abs(i)
-- 70000
SELECT abs(b) FROM n WHERE k = 1;
-- system.abs(b)
-- 5000000000
SELECT abs(f) FROM n WHERE k = 1;
-- system.abs(f)
-- 2.5
SELECT abs(d) FROM n WHERE k = 1;
-- system.abs(d)
-- 2.5
SELECT abs(v) FROM n WHERE k = 1;
-- system.abs(v)
-- 12345678901234567890
SELECT abs(m) FROM n WHERE k = 1;
-- system.abs(m)
-- 2.75
SELECT abs(i), abs(d) FROM n WHERE k = 2;
-- system.abs(i) | system.abs(d)
-- null | null
SELECT exp(t) FROM n WHERE k = 1;
-- system.exp(t)
-- 0
SELECT exp(s) FROM n WHERE k = 1;
-- error invalid: the result is out of the range of smallint
SELECT exp(i) FROM n WHERE k = 1;
-- error invalid: Infinity is out of the range of int
SELECT exp(b) FROM n WHERE k = 1;
-- error invalid: Infinity is out of the range of bigint
SELECT exp(f) FROM n WHERE k = 1;
-- system.exp(f)
-- 12.182494
SELECT exp(d) FROM n WHERE k = 1;
-- system.exp(d)
-- 0.0820849986238988
SELECT exp(v) FROM n WHERE k = 1;
-- error invalid: the argument of exp() is out of range
SELECT exp(m) FROM n WHERE k = 1;
-- system.exp(m)
-- 15.642631884188171610212698046157
SELECT exp(i), exp(d) FROM n WHERE k = 2;
-- system.exp(i) | system.exp(d)
-- null | null
SELECT log(t) FROM n WHERE k = 1;
-- error invalid: NaN is out of the range of tinyint
SELECT log(s) FROM n WHERE k = 1;
-- system.log(s)
-- 5
SELECT log(i) FROM n WHERE k = 1;
-- system.log(i)
-- 11
SELECT log(b) FROM n WHERE k = 1;
-- system.log(b)
-- 22
SELECT log(f) FROM n WHERE k = 1;
-- system.log(f)
-- 0.91629076
SELECT log(d) FROM n WHERE k = 1;
-- system.log(d)
-- NaN
SELECT log(v) FROM n WHERE k = 1;
-- system.log(v)
-- 43
SELECT log(m) FROM n WHERE k = 1;
-- system.log(m)
-- 1.0116009116784799252274793350488
SELECT log(i), log(d) FROM n WHERE k = 2;
-- system.log(i) | system.log(d)
-- null | null
SELECT log10(t) FROM n WHERE k = 1;
-- error invalid: NaN is out of the range of tinyint
SELECT log10(s) FROM n WHERE k = 1;
-- system.log10(s)
-- 2
SELECT log10(i) FROM n WHERE k = 1;
-- system.log10(i)
-- 4
SELECT log10(b) FROM n WHERE k = 1;
-- system.log10(b)
-- 9
SELECT log10(f) FROM n WHERE k = 1;
-- system.log10(f)
-- 0.39794
SELECT log10(d) FROM n WHERE k = 1;
-- system.log10(d)
-- NaN
SELECT log10(v) FROM n WHERE k = 1;
-- system.log10(v)
-- 19
SELECT log10(m) FROM n WHERE k = 1;
-- system.log10(m)
-- 0.43933269383026265032272218179404
SELECT log10(i), log10(d) FROM n WHERE k = 2;
-- system.log10(i) | system.log10(d)
-- null | null
SELECT round(t) FROM n WHERE k = 1;
-- system.round(t)
-- -7
SELECT round(s) FROM n WHERE k = 1;
-- system.round(s)
-- 300
SELECT round(i) FROM n WHERE k = 1;
-- system.round(i)
-- 70000
SELECT round(b) FROM n WHERE k = 1;
-- system.round(b)
-- 5000000000
SELECT round(f) FROM n WHERE k = 1;
-- system.round(f)
-- 3
SELECT round(d) FROM n WHERE k = 1;
-- system.round(d)
-- -2
SELECT round(v) FROM n WHERE k = 1;
-- system.round(v)
-- 12345678901234567890
SELECT round(m) FROM n WHERE k = 1;
-- system.round(m)
-- 3
SELECT round(i), round(d) FROM n WHERE k = 2;
-- system.round(i) | system.round(d)
-- null | null
SELECT abs(x) FROM n;
-- error invalid: line 1:8 Invalid call to function abs, none of its type signatures match (known type signatures: system.abs : (tinyint) -> tinyint, system.abs : (smallint) -> smallint, system.abs : (int) -> int, system.abs : (bigint) -> bigint, system.abs : (float) -> float, system.abs : (double) -> double, system.abs : (decimal) -> decimal, system.abs : (varint) -> varint, system.abs : (counter) -> counter)
SELECT abs() FROM n;
-- error invalid: line 1:8 Invalid call to function abs, none of its type signatures match (known type signatures: system.abs : (tinyint) -> tinyint, system.abs : (smallint) -> smallint, system.abs : (int) -> int, system.abs : (bigint) -> bigint, system.abs : (float) -> float, system.abs : (double) -> double, system.abs : (decimal) -> decimal, system.abs : (varint) -> varint, system.abs : (counter) -> counter)
SELECT abs(i, t) FROM n;
-- error invalid: line 1:8 Invalid call to function abs, none of its type signatures match (known type signatures: system.abs : (tinyint) -> tinyint, system.abs : (smallint) -> smallint, system.abs : (int) -> int, system.abs : (bigint) -> bigint, system.abs : (float) -> float, system.abs : (double) -> double, system.abs : (decimal) -> decimal, system.abs : (varint) -> varint, system.abs : (counter) -> counter)
SELECT abs(-5) FROM n WHERE k = 1;
-- system.abs(-5)
-- 5
SELECT system.abs(t) FROM n WHERE k = 1;
-- system.abs(t)
-- 7
SELECT abs(round(d)) FROM n WHERE k = 1;
-- system.abs(system.round(d))
-- 2
SELECT ks.abs(t) FROM n;
-- error invalid: line 1:8 Unknown function 'ks.abs'

# Casts.
SELECT CAST(t AS tinyint), CAST(t AS smallint), CAST(t AS int), CAST(t AS bigint), CAST(t AS float), CAST(t AS double), CAST(t AS varint), CAST(t AS decimal) FROM n WHERE k = 1;
-- t | cast(t as smallint) | cast(t as int) | cast(t as bigint) | cast(t as float) | cast(t as double) | cast(t as varint) | cast(t as decimal)
-- -7 | -7 | -7 | -7 | -7 | -7 | -7 | -7
SELECT CAST(t AS text), CAST(t AS ascii) FROM n WHERE k = 1;
-- cast(t as text) | cast(t as ascii)
-- '-7' | '-7'
SELECT CAST(s AS tinyint) FROM n WHERE k = 1;
-- error invalid: 300 is out of the range of tinyint
SELECT CAST(s AS smallint), CAST(s AS int), CAST(s AS bigint), CAST(s AS float), CAST(s AS double), CAST(s AS varint), CAST(s AS decimal) FROM n WHERE k = 1;
-- s | cast(s as int) | cast(s as bigint) | cast(s as float) | cast(s as double) | cast(s as varint) | cast(s as decimal)
-- 300 | 300 | 300 | 300 | 300 | 300 | 300
SELECT CAST(s AS text), CAST(s AS ascii) FROM n WHERE k = 1;
-- cast(s as text) | cast(s as ascii)
-- '300' | '300'
SELECT CAST(i AS smallint) FROM n WHERE k = 1;
-- error invalid: 70000 is out of the range of smallint
SELECT CAST(i AS int), CAST(i AS bigint), CAST(i AS float), CAST(i AS double), CAST(i AS varint), CAST(i AS decimal) FROM n WHERE k = 1;
-- i | cast(i as bigint) | cast(i as float) | cast(i as double) | cast(i as varint) | cast(i as decimal)
-- 70000 | 70000 | 70000 | 70000 | 70000 | 70000
SELECT CAST(i AS text), CAST(i AS ascii) FROM n WHERE k = 1;
-- cast(i as text) | cast(i as ascii)
-- '70000' | '70000'
SELECT CAST(b AS int) FROM n WHERE k = 1;
-- error invalid: 5000000000 is out of the range of int
SELECT CAST(b AS bigint), CAST(b AS float), CAST(b AS double), CAST(b AS varint), CAST(b AS decimal) FROM n WHERE k = 1;
-- b | cast(b as float) | cast(b as double) | cast(b as varint) | cast(b as decimal)
-- 5000000000 | 5e+09 | 5e+09 | 5000000000 | 5000000000
SELECT CAST(b AS text), CAST(b AS ascii) FROM n WHERE k = 1;
-- cast(b as text) | cast(b as ascii)
-- '5000000000' | '5000000000'
SELECT CAST(f AS tinyint), CAST(f AS smallint), CAST(f AS int), CAST(f AS bigint), CAST(f AS float), CAST(f AS double), CAST(f AS varint), CAST(f AS decimal) FROM n WHERE k = 1;
-- cast(f as tinyint) | cast(f as smallint) | cast(f as int) | cast(f as bigint) | f | cast(f as double) | cast(f as varint) | cast(f as decimal)
-- 2 | 2 | 2 | 2 | 2.5 | 2.5 | 2 | 2.5
SELECT CAST(f AS text), CAST(f AS ascii) FROM n WHERE k = 1;
-- cast(f as text) | cast(f as ascii)
-- '2.5' | '2.5'
SELECT CAST(d AS tinyint), CAST(d AS smallint), CAST(d AS int), CAST(d AS bigint), CAST(d AS float), CAST(d AS double), CAST(d AS varint), CAST(d AS decimal) FROM n WHERE k = 1;
-- cast(d as tinyint) | cast(d as smallint) | cast(d as int) | cast(d as bigint) | cast(d as float) | d | cast(d as varint) | cast(d as decimal)
-- -2 | -2 | -2 | -2 | -2.5 | -2.5 | -2 | -2.5
SELECT CAST(d AS text), CAST(d AS ascii) FROM n WHERE k = 1;
-- cast(d as text) | cast(d as ascii)
-- '-2.5' | '-2.5'
SELECT CAST(v AS bigint) FROM n WHERE k = 1;
-- error invalid: the result is out of the range of bigint
SELECT CAST(v AS float), CAST(v AS double), CAST(v AS varint), CAST(v AS decimal) FROM n WHERE k = 1;
-- cast(v as float) | cast(v as double) | v | cast(v as decimal)
-- 1.2345679e+19 | 12345678901234567168 | 12345678901234567890 | 12345678901234567890
SELECT CAST(v AS text), CAST(v AS ascii) FROM n WHERE k = 1;
-- cast(v as text) | cast(v as ascii)
-- '12345678901234567890' | '12345678901234567890'
SELECT CAST(m AS tinyint), CAST(m AS smallint), CAST(m AS int), CAST(m AS bigint), CAST(m AS float), CAST(m AS double), CAST(m AS varint), CAST(m AS decimal) FROM n WHERE k = 1;
-- cast(m as tinyint) | cast(m as smallint) | cast(m as int) | cast(m as bigint) | cast(m as float) | cast(m as double) | cast(m as varint) | m
-- 2 | 2 | 2 | 2 | 2.75 | 2.75 | 2 | 2.75
SELECT CAST(m AS text), CAST(m AS ascii) FROM n WHERE k = 1;
-- cast(m as text) | cast(m as ascii)
-- '2.75' | '2.75'
SELECT CAST(x AS text) FROM n WHERE k = 1;
-- x
-- 'text'
SELECT CAST(a AS text) FROM n WHERE k = 1;
-- cast(a as text)
-- 'ascii'
SELECT CAST(o AS text) FROM n WHERE k = 1;
-- cast(o as text)
-- 'true'
SELECT CAST(u AS text) FROM n WHERE k = 1;
-- cast(u as text)
-- '11111111-2222-4333-8444-555555555555'
SELECT CAST(w AS text) FROM n WHERE k = 1;
-- cast(w as text)
-- 'd2177dd0-eaa2-11de-a572-001b779c76e3'
SELECT CAST(ts AS text) FROM n WHERE k = 1;
-- cast(ts as text)
-- '2026-01-31T10:20:30.456Z'
SELECT CAST(da AS text) FROM n WHERE k = 1;
-- cast(da as text)
-- '2024-02-29'
SELECT CAST(ti AS text) FROM n WHERE k = 1;
-- cast(ti as text)
-- '10:20:30.123456789'
SELECT CAST(ip AS text) FROM n WHERE k = 1;
-- cast(ip as text)
-- '10.0.0.1'
SELECT CAST(w AS timestamp), CAST(w AS date) FROM n WHERE k = 1;
-- cast(w as timestamp) | cast(w as date)
-- '2009-12-17 00:26:29.805+0000' | '2009-12-17'
SELECT CAST(ts AS date), CAST(da AS timestamp) FROM n WHERE k = 1;
-- cast(ts as date) | cast(da as timestamp)
-- '2026-01-31' | '2024-02-29 00:00:00.000+0000'
SELECT CAST(i AS text), CAST(ts AS date) FROM n WHERE k = 2;
-- cast(i as text) | cast(ts as date)
-- null | null
SELECT CAST(CAST(i AS text) AS text) AS c FROM n WHERE k = 1;
-- c
-- '70000'
SELECT CAST(i AS int) FROM n WHERE k = 1;
-- i
-- 70000
SELECT CAST(count(*) AS text) FROM n;
-- cast(count as text)
-- '2'
SELECT CAST(max(i) AS double) FROM n;
-- cast(system.max(i) as double)
-- 70000
SELECT CAST(o AS int) FROM n;
-- error invalid: line 1:8 o cannot be cast to int
SELECT CAST(x AS int) FROM n;
-- error invalid: line 1:8 x cannot be cast to int
SELECT CAST(bl AS text) FROM n;
-- error invalid: line 1:8 bl cannot be cast to text
SELECT CAST(i AS uuid) FROM n;
-- error invalid: line 1:8 i cannot be cast to uuid
SELECT CAST(i AS nope) FROM n;
-- error syntax: line 1:18 expected a native type, found 'nope'
SELECT CAST(nope AS int) FROM n;
-- error invalid: line 1:13 Undefined column name nope in table ks.n
SELECT CAST(1 AS text) FROM n WHERE k = 1;
-- cast(1 as text)
-- '1'

# A text without letters is a text.
CREATE TABLE words (k int PRIMARY KEY, a ascii);
-- CREATED TABLE ks.words
INSERT INTO words (k, a) VALUES (1, '');
-- OK
SELECT CAST(a AS text) FROM words;
-- cast(a as text)
-- ''

# A cast to the type that a column has is seen in its name only where the order is reversed.
CREATE TABLE turned (k int, up int, down int, PRIMARY KEY (k, up, down)) WITH CLUSTERING ORDER BY (up ASC, down DESC);
-- CREATED TABLE ks.turned
INSERT INTO turned (k, up, down) VALUES (1, 2, 3);
-- OK
SELECT CAST(up AS int), CAST(down AS int), CAST(CAST(down AS int) AS text) FROM turned;
-- up | cast(down as int) | cast(cast(down as int) as text)
-- 2 | 3 | '3'

# Floating-point numbers have Java's digits, which are at times more than would be needed.
CREATE TABLE digits (k int PRIMARY KEY, f float, d double);
-- CREATED TABLE ks.digits
INSERT INTO digits (k, f, d) VALUES (1, 123456789, 2.82879384806159e17);
-- OK
INSERT INTO digits (k, f, d) VALUES (2, 1.17549435e-38, 5e-324);
-- OK
INSERT INTO digits (k, f, d) VALUES (3, 3.4028235e38, 1.7976931348623157e308);
-- OK
INSERT INTO digits (k, f, d) VALUES (4, 0.001, 9999999.5);
-- OK
SELECT k, CAST(f AS text), CAST(d AS text) FROM digits WHERE k IN (1, 2, 3, 4);
-- k | cast(f as text) | cast(d as text)
-- 1 | '1.23456792E8' | '2.82879384806159008E17'
-- 2 | '1.17549435E-38' | '4.9E-324'
-- 3 | '3.4028235E38' | '1.7976931348623157E308'
-- 4 | '0.001' | '9999999.5'
