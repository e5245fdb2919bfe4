# Arithmetic on numbers.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE n (k int PRIMARY KEY, t tinyint, s smallint, i int, b bigint, f float, d double, v varint, m decimal);
-- CREATED TABLE ks.n
INSERT INTO n (k, t, s, i, b, f, d, v, m) VALUES (1, 7, 7, 7, 7, 7, 7, 7, 7);
-- OK
INSERT INTO n (k, t, s, i, b, f, d, v, m) VALUES (2, -128, -32768, -2147483648, -9223372036854775808, -1.5, -2.5, -170141183460469231731687303715884105728, -3.14159);
-- OK
INSERT INTO n (k) VALUES (3);
-- OK

# Each type with each other.
SELECT t + t, t + s, t + i, t + b, t + f, t + d, t + v, t + m FROM n WHERE k = 1;
-- t + t | t + s | t + i | t + b | t + f | t + d | t + v | t + m
-- 14 | 14 | 14 | 14 | 14 | 14 | 14 | 14
SELECT s + t, s + s, s + i, s + b, s + f, s + d, s + v, s + m FROM n WHERE k = 1;
-- s + t | s + s | s + i | s + b | s + f | s + d | s + v | s + m
-- 14 | 14 | 14 | 14 | 14 | 14 | 14 | 14
SELECT i + t, i + s, i + i, i + b, i + f, i + d, i + v, i + m FROM n WHERE k = 1;
-- i + t | i + s | i + i | i + b | i + f | i + d | i + v | i + m
-- 14 | 14 | 14 | 14 | 14 | 14 | 14 | 14
SELECT b + t, b + s, b + i, b + b, b + f, b + d, b + v, b + m FROM n WHERE k = 1;
-- b + t | b + s | b + i | b + b | b + f | b + d | b + v | b + m
-- 14 | 14 | 14 | 14 | 14 | 14 | 14 | 14
SELECT f + t, f + s, f + i, f + b, f + f, f + d, f + v, f + m FROM n WHERE k = 1;
-- f + t | f + s | f + i | f + b | f + f | f + d | f + v | f + m
-- 14 | 14 | 14 | 14 | 14 | 14 | 14.0 | 14.0
SELECT d + t, d + s, d + i, d + b, d + f, d + d, d + v, d + m FROM n WHERE k = 1;
-- d + t | d + s | d + i | d + b | d + f | d + d | d + v | d + m
-- 14 | 14 | 14 | 14 | 14 | 14 | 14.0 | 14.0
SELECT v + t, v + s, v + i, v + b, v + f, v + d, v + v, v + m FROM n WHERE k = 1;
-- v + t | v + s | v + i | v + b | v + f | v + d | v + v | v + m
-- 14 | 14 | 14 | 14 | 14.0 | 14.0 | 14 | 14
SELECT m + t, m + s, m + i, m + b, m + f, m + d, m + v, m + m FROM n WHERE k = 1;
-- m + t | m + s | m + i | m + b | m + f | m + d | m + v | m + m
-- 14 | 14 | 14 | 14 | 14.0 | 14.0 | 14 | 14
SELECT t / t, t / s, t / i, t / b, t / f, t / d, t / v, t / m FROM n WHERE k = 1;
-- t / t | t / s | t / i | t / b | t / f | t / d | t / v | t / m
-- 1 | 1 | 1 | 1 | 1 | 1 | 1 | 1
SELECT s / t, s / s, s / i, s / b, s / f, s / d, s / v, s / m FROM n WHERE k = 1;
-- s / t | s / s | s / i | s / b | s / f | s / d | s / v | s / m
-- 1 | 1 | 1 | 1 | 1 | 1 | 1 | 1
SELECT i / t, i / s, i / i, i / b, i / f, i / d, i / v, i / m FROM n WHERE k = 1;
-- i / t | i / s | i / i | i / b | i / f | i / d | i / v | i / m
-- 1 | 1 | 1 | 1 | 1 | 1 | 1 | 1
SELECT b / t, b / s, b / i, b / b, b / f, b / d, b / v, b / m FROM n WHERE k = 1;
-- b / t | b / s | b / i | b / b | b / f | b / d | b / v | b / m
-- 1 | 1 | 1 | 1 | 1 | 1 | 1 | 1
SELECT f / t, f / s, f / i, f / b, f / f, f / d, f / v, f / m FROM n WHERE k = 1;
-- f / t | f / s | f / i | f / b | f / f | f / d | f / v | f / m
-- 1 | 1 | 1 | 1 | 1 | 1 | 1 | 1
SELECT d / t, d / s, d / i, d / b, d / f, d / d, d / v, d / m FROM n WHERE k = 1;
-- d / t | d / s | d / i | d / b | d / f | d / d | d / v | d / m
-- 1 | 1 | 1 | 1 | 1 | 1 | 1 | 1
SELECT v / t, v / s, v / i, v / b, v / f, v / d, v / v, v / m FROM n WHERE k = 1;
-- v / t | v / s | v / i | v / b | v / f | v / d | v / v | v / m
-- 1 | 1 | 1 | 1 | 1 | 1 | 1 | 1
SELECT m / t, m / s, m / i, m / b, m / f, m / d, m / v, m / m FROM n WHERE k = 1;
-- m / t | m / s | m / i | m / b | m / f | m / d | m / v | m / m
-- 1 | 1 | 1 | 1 | 1 | 1 | 1 | 1

# An integer that overflows is an error; the wider type wins.
SELECT t - i FROM n WHERE k = 2;
-- t - i
-- 2147483520
SELECT s - t FROM n WHERE k = 2;
-- s - t
-- -32640
SELECT i - t FROM n WHERE k = 2;
-- i - t
-- -2147483520
SELECT b - i FROM n WHERE k = 2;
-- b - i
-- -9223372034707292160
SELECT t * t FROM n WHERE k = 2;
-- error function: the operation 'tinyint * tinyint' failed: 16384 is out of the range of tinyint
SELECT i * i FROM n WHERE k = 2;
-- error function: the operation 'int * int' failed: 4611686018427387904 is out of the range of int
SELECT b * b FROM n WHERE k = 2;
-- error function: the operation 'bigint * bigint' failed: the result is out of the range of bigint
SELECT v * v FROM n WHERE k = 2;
-- v * v
-- 28948022309329048855892746252171976963317496166410141009864396001978282409984
SELECT m * m FROM n WHERE k = 2;
-- m * m
-- 9.8695877281
SELECT m - v FROM n WHERE k = 2;
-- m - v
-- 170141183460469231731687303715884105724.85841
SELECT f * d FROM n WHERE k = 2;
-- f * d
-- 3.75
SELECT d - f FROM n WHERE k = 2;
-- d - f
-- -1
SELECT t + f FROM n WHERE k = 2;
-- t + f
-- -129.5
SELECT b + f FROM n WHERE k = 2;
-- b + f
-- -9223372036854775808
SELECT v + f FROM n WHERE k = 2;
-- v + f
-- -170141183460469231731687303715884105729.5
SELECT i % t FROM n WHERE k = 2;
-- i % t
-- 0
SELECT s % t FROM n WHERE k = 2;
-- s % t
-- 0
SELECT b % s FROM n WHERE k = 2;
-- b % s
-- 0
SELECT v % b FROM n WHERE k = 2;
-- v % b
-- 0
SELECT d % f FROM n WHERE k = 2;
-- d % f
-- -1
SELECT m % v FROM n WHERE k = 2;
-- m % v
-- -3.14159
SELECT t + 1 FROM n WHERE k = 2;
-- t + 1
-- -127
SELECT i + 2147483648 FROM n WHERE k = 2;
-- i + 2147483648
-- 0
SELECT i + 1.5 FROM n WHERE k = 2;
-- i + 1.5
-- -2147483646.5
SELECT b * 2 FROM n WHERE k = 2;
-- error function: the operation 'bigint * int' failed: the result is out of the range of bigint
SELECT v + 1 FROM n WHERE k = 2;
-- v + 1
-- -170141183460469231731687303715884105727
SELECT m / 3 FROM n WHERE k = 2;
-- m / 3
-- -1.04719666666666666666666666666667
SELECT d / 0 FROM n WHERE k = 2;
-- d / 0
-- -Infinity
SELECT i + (bigint) 1 FROM n WHERE k = 2;
-- i + (bigint)1
-- -2147483647
SELECT -t FROM n WHERE k = 2;
-- error function: 128 is out of the range of tinyint
SELECT -s FROM n WHERE k = 2;
-- error function: 32768 is out of the range of smallint
SELECT -i FROM n WHERE k = 2;
-- error function: 2147483648 is out of the range of int
SELECT -b FROM n WHERE k = 2;
-- error function: the result is out of the range of bigint
SELECT -f FROM n WHERE k = 2;
-- -f
-- 1.5
SELECT -d FROM n WHERE k = 2;
-- -d
-- 2.5
SELECT -v FROM n WHERE k = 2;
-- -v
-- 170141183460469231731687303715884105728
SELECT -m FROM n WHERE k = 2;
-- -m
-- 3.14159
SELECT -(t) FROM n WHERE k = 1;
-- -(t)
-- -7
SELECT t + s * i FROM n WHERE k = 1;
-- t + s * i
-- 56
SELECT (t + s) * i FROM n WHERE k = 1;
-- (t + s) * i
-- 98
SELECT t - s - i FROM n WHERE k = 1;
-- t - s - i
-- -7
SELECT t - (s - i) FROM n WHERE k = 2;
-- t - (s - i)
-- -2147451008
SELECT t * s / i % b FROM n WHERE k = 1;
-- t * s / i % b
-- 0

# Null, and what fails.
SELECT i + t FROM n WHERE k = 3;
-- i + t
-- null
SELECT i / 0 FROM n WHERE k = 3;
-- i / 0
-- null
SELECT i / 0 FROM n WHERE k = 1;
-- error function: the operation 'int / int' failed: / by zero
SELECT i % 0 FROM n WHERE k = 3;
-- i % 0
-- null
SELECT i % 0 FROM n WHERE k = 1;
-- error function: the operation 'int % int' failed: / by zero
SELECT i / t FROM n WHERE k = 3;
-- i / t
-- null
SELECT v / 0 FROM n WHERE k = 3;
-- v / 0
-- null
SELECT v / 0 FROM n WHERE k = 1;
-- error function: the operation 'varint / int' failed: BigInteger divide by zero
SELECT m / 0 FROM n WHERE k = 3;
-- m / 0
-- null
SELECT m / 0 FROM n WHERE k = 1;
-- error function: the operation 'decimal / int' failed: Division by zero
SELECT -i FROM n WHERE k = 3;
-- -i
-- null
SELECT i + null FROM n WHERE k = 3;
-- error invalid: line 1:8 Ambiguous '+' operation with args i and null: use type casts to disambiguate
SELECT i + 'a' FROM n WHERE k = 3;
-- error invalid: line 1:8 the '+' operation is not supported between i and 'a'
SELECT i + k FROM n WHERE k = 3;
-- i + k
-- null
SELECT i + ? FROM n WHERE k = 3;
-- error invalid: line 1:8 Ambiguous '+' operation with args i and ?: use type casts to disambiguate
SELECT 1 + 1 FROM n WHERE k = 3;
-- 1 + 1
-- 2
SELECT 1.5 * 2 FROM n WHERE k = 3;
-- 1.5 * 2
-- 3
SELECT i + x FROM n WHERE k = 3;
-- error invalid: line 1:12 Undefined column name x in table ks.n
SELECT (int) 1 + i FROM n WHERE k = 3;
-- (int)1 + i
-- null
SELECT (tinyint) 1 + t FROM n WHERE k = 3;
-- (tinyint)1 + t
-- null
SELECT i FROM n WHERE k = 1 + 1;
-- i
-- -2147483648
SELECT i FROM n WHERE k = 4 - 3;
-- i
-- 7
SELECT i FROM n WHERE k IN (1 + 0, 2 * 1);
-- i
-- 7
-- -2147483648
