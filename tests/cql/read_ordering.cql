# ORDER BY, LIMIT, PER PARTITION LIMIT, with paging.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE o (k int, a int, b int, c int, v text, PRIMARY KEY (k, a, b, c)) WITH CLUSTERING ORDER BY (a DESC, b ASC, c DESC);
-- CREATED TABLE ks.o
INSERT INTO o (k, a, b, c, v) VALUES (1, 1, 1, 1, 'a');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (1, 1, 2, 2, 'b');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (1, 2, 1, 3, 'c');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (1, 2, 2, 0, 'd');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (2, 1, 1, 1, 'e');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (2, 1, 2, 2, 'f');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (2, 2, 1, 3, 'g');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (2, 2, 2, 0, 'h');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (3, 1, 1, 1, 'i');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (3, 1, 2, 2, 'j');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (3, 2, 1, 3, 'k');
-- OK
INSERT INTO o (k, a, b, c, v) VALUES (3, 2, 2, 0, 'l');
-- OK
SELECT a, b, v FROM o WHERE k = 1 ;
-- a | b | v
-- 2 | 1 | 'c'
-- 2 | 2 | 'd'
-- 1 | 1 | 'a'
-- 1 | 2 | 'b'
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a;
-- a | b | v
-- 1 | 2 | 'b'
-- 1 | 1 | 'a'
-- 2 | 2 | 'd'
-- 2 | 1 | 'c'
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a DESC;
-- a | b | v
-- 2 | 1 | 'c'
-- 2 | 2 | 'd'
-- 1 | 1 | 'a'
-- 1 | 2 | 'b'
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a ASC;
-- a | b | v
-- 1 | 2 | 'b'
-- 1 | 1 | 'a'
-- 2 | 2 | 'd'
-- 2 | 1 | 'c'
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a DESC, b ASC;
-- a | b | v
-- 2 | 1 | 'c'
-- 2 | 2 | 'd'
-- 1 | 1 | 'a'
-- 1 | 2 | 'b'
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a ASC, b DESC;
-- a | b | v
-- 1 | 2 | 'b'
-- 1 | 1 | 'a'
-- 2 | 2 | 'd'
-- 2 | 1 | 'c'
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a ASC, b DESC, c ASC;
-- a | b | v
-- 1 | 2 | 'b'
-- 1 | 1 | 'a'
-- 2 | 2 | 'd'
-- 2 | 1 | 'c'
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a DESC, b ASC, c DESC;
-- a | b | v
-- 2 | 1 | 'c'
-- 2 | 2 | 'd'
-- 1 | 1 | 'a'
-- 1 | 2 | 'b'
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a, b;
-- error invalid: line 1:47 Unsupported order by relation
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a DESC, b DESC;
-- error invalid: line 1:52 Unsupported order by relation
SELECT a, b, v FROM o WHERE k = 1 ORDER BY b;
-- error invalid: line 1:44 Order by currently only supports the ordering of columns following their declared order in the PRIMARY KEY
SELECT a, b, v FROM o WHERE k = 1 ORDER BY c;
-- error invalid: line 1:44 Order by currently only supports the ordering of columns following their declared order in the PRIMARY KEY
SELECT a, b, v FROM o WHERE k = 1 ORDER BY v;
-- error invalid: line 1:44 Order by is currently only supported on the clustered columns of the PRIMARY KEY, got v
SELECT a, b, v FROM o WHERE k = 1 ORDER BY k;
-- error invalid: line 1:44 Order by is currently only supported on the clustered columns of the PRIMARY KEY, got k
SELECT a, b, v FROM o WHERE k = 1 ORDER BY nope;
-- error invalid: line 1:44 Undefined column name nope in table ks.o
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a, a;
-- a | b | v
-- 1 | 2 | 'b'
-- 1 | 1 | 'a'
-- 2 | 2 | 'd'
-- 2 | 1 | 'c'
SELECT a, b, v FROM o WHERE k = 1 ORDER BY a, c;
-- error invalid: line 1:47 Order by currently only supports the ordering of columns following their declared order in the PRIMARY KEY
SELECT k, a, b, v FROM o WHERE k = 1 AND a = 1 ORDER BY b DESC;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
-- 1 | 1 | 1 | 'a'
SELECT k, a, b, v FROM o WHERE k = 1 AND a = 1 ORDER BY b ASC;
-- k | a | b | v
-- 1 | 1 | 1 | 'a'
-- 1 | 1 | 2 | 'b'
SELECT k, a, b, v FROM o WHERE k = 1 AND a = 1 ORDER BY a ASC, b DESC;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
-- 1 | 1 | 1 | 'a'
SELECT k, a, b, v FROM o WHERE k = 1 AND a = 1 AND b = 2 ORDER BY c;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
SELECT k, a, b, v FROM o WHERE k = 1 AND a > 1 ORDER BY a ASC;
-- k | a | b | v
-- 1 | 2 | 2 | 'd'
-- 1 | 2 | 1 | 'c'
SELECT k, a, b, v FROM o WHERE k = 1 AND a IN (1, 2) ORDER BY a ASC;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
-- 1 | 1 | 1 | 'a'
-- 1 | 2 | 2 | 'd'
-- 1 | 2 | 1 | 'c'
SELECT k, a, b, v FROM o WHERE k = 1 AND (a, b) > (1, 1) ORDER BY a ASC;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
-- 1 | 2 | 2 | 'd'
-- 1 | 2 | 1 | 'c'
SELECT k, a, b, v FROM o WHERE k = 1 AND (a, b) IN ((1, 2), (2, 1)) ORDER BY a ASC;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
-- 1 | 2 | 1 | 'c'
SELECT k, a, b, v FROM o WHERE k = 1 ORDER BY a ASC LIMIT 3;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
-- 1 | 1 | 1 | 'a'
-- 1 | 2 | 2 | 'd'
SELECT k, a, b, v FROM o WHERE k = 1 ORDER BY a DESC LIMIT 1;
-- k | a | b | v
-- 1 | 2 | 1 | 'c'
SELECT k, a, b, v FROM o WHERE k IN (1, 2, 3) ORDER BY a;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
-- 1 | 1 | 1 | 'a'
-- 2 | 1 | 2 | 'f'
-- 2 | 1 | 1 | 'e'
-- 3 | 1 | 2 | 'j'
-- 3 | 1 | 1 | 'i'
-- 1 | 2 | 2 | 'd'
-- 1 | 2 | 1 | 'c'
-- 2 | 2 | 2 | 'h'
-- 2 | 2 | 1 | 'g'
-- 3 | 2 | 2 | 'l'
-- 3 | 2 | 1 | 'k'
SELECT k, a, b, v FROM o WHERE k IN (1, 2, 3) ORDER BY a DESC;
-- k | a | b | v
-- 1 | 2 | 1 | 'c'
-- 1 | 2 | 2 | 'd'
-- 2 | 2 | 1 | 'g'
-- 2 | 2 | 2 | 'h'
-- 3 | 2 | 1 | 'k'
-- 3 | 2 | 2 | 'l'
-- 1 | 1 | 1 | 'a'
-- 1 | 1 | 2 | 'b'
-- 2 | 1 | 1 | 'e'
-- 2 | 1 | 2 | 'f'
-- 3 | 1 | 1 | 'i'
-- 3 | 1 | 2 | 'j'
SELECT k, a, b, v FROM o WHERE k IN (1, 2, 3) ORDER BY a DESC, b ASC;
-- k | a | b | v
-- 1 | 2 | 1 | 'c'
-- 2 | 2 | 1 | 'g'
-- 3 | 2 | 1 | 'k'
-- 1 | 2 | 2 | 'd'
-- 2 | 2 | 2 | 'h'
-- 3 | 2 | 2 | 'l'
-- 1 | 1 | 1 | 'a'
-- 2 | 1 | 1 | 'e'
-- 3 | 1 | 1 | 'i'
-- 1 | 1 | 2 | 'b'
-- 2 | 1 | 2 | 'f'
-- 3 | 1 | 2 | 'j'
SELECT k, a, b, v FROM o WHERE k IN (3, 1) ORDER BY a ASC, b DESC LIMIT 3;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
-- 3 | 1 | 2 | 'j'
-- 1 | 1 | 1 | 'a'
SELECT k, a, b, v FROM o WHERE k IN (3, 1) AND a = 2 ORDER BY b DESC;
-- k | a | b | v
-- 1 | 2 | 2 | 'd'
-- 3 | 2 | 2 | 'l'
-- 1 | 2 | 1 | 'c'
-- 3 | 2 | 1 | 'k'
SELECT k, a, b, v FROM o WHERE k IN (1, 2) ORDER BY a PER PARTITION LIMIT 1;
-- k | a | b | v
-- 1 | 1 | 2 | 'b'
-- 2 | 1 | 2 | 'f'
SELECT k, a, b, v FROM o WHERE k IN () ORDER BY a;
-- k | a | b | v
-- (no rows)
SELECT k, a, b, v FROM o ORDER BY a;
-- error invalid: line 1:35 ORDER BY is only supported when the partition key is restricted by an EQ or an IN.
SELECT k, a, b, v FROM o WHERE k > 1 ORDER BY a ALLOW FILTERING;
-- error invalid: line 1:47 ORDER BY is only supported when the partition key is restricted by an EQ or an IN.
SELECT k, a, b, v FROM o WHERE token(k) > 0 ORDER BY a;
-- error invalid: line 1:54 ORDER BY is only supported when the partition key is restricted by an EQ or an IN.
--! pages 2
SELECT v FROM o WHERE k IN (1, 2) ORDER BY a;
-- v
-- 'b'
-- 'a'
-- (more)
-- v
-- 'f'
-- 'e'
-- (more)
-- v
-- 'd'
-- 'c'
-- (more)
-- v
-- 'h'
-- 'g'
-- (more)
-- v
-- (no rows)
--! pages 3
SELECT v FROM o WHERE k = 1 ORDER BY a ASC;
-- v
-- 'b'
-- 'a'
-- 'd'
-- (more)
-- v
-- 'c'
--! pages 100
SELECT v FROM o WHERE k IN (1, 2) ORDER BY a;
-- v
-- 'b'
-- 'a'
-- 'f'
-- 'e'
-- 'd'
-- 'c'
-- 'h'
-- 'g'

# Limits.
SELECT k, v FROM o LIMIT 3;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
SELECT k, v FROM o LIMIT 1;
-- k | v
-- 1 | 'c'
SELECT k, v FROM o LIMIT 0;
-- error invalid: line 1:26 LIMIT must be strictly positive
SELECT k, v FROM o LIMIT -1;
-- error invalid: line 1:26 LIMIT must be strictly positive
SELECT k, v FROM o LIMIT 100;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
-- 1 | 'b'
-- 2 | 'g'
-- 2 | 'h'
-- 2 | 'e'
-- 2 | 'f'
-- 3 | 'k'
-- 3 | 'l'
-- 3 | 'i'
-- 3 | 'j'
SELECT k, v FROM o PER PARTITION LIMIT 1;
-- k | v
-- 1 | 'c'
-- 2 | 'g'
-- 3 | 'k'
SELECT k, v FROM o PER PARTITION LIMIT 2;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 2 | 'g'
-- 2 | 'h'
-- 3 | 'k'
-- 3 | 'l'
SELECT k, v FROM o PER PARTITION LIMIT 2 LIMIT 3;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 2 | 'g'
SELECT k, v FROM o PER PARTITION LIMIT 0;
-- error invalid: line 1:40 PER PARTITION LIMIT must be strictly positive
SELECT k, v FROM o PER PARTITION LIMIT 100 LIMIT 5;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
-- 1 | 'b'
-- 2 | 'g'
SELECT k, v FROM o LIMIT 1.5;
-- error syntax: line 1:26 expected an integer or a bind marker, found '1.5'
SELECT k, v FROM o LIMIT 'x';
-- error syntax: line 1:26 expected an integer or a bind marker, found string 'x'
--! bind int:2
SELECT k, v FROM o LIMIT ?;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
--! bind int:0
SELECT k, v FROM o LIMIT ?;
-- error invalid: LIMIT must be strictly positive
--! bind int:-1
SELECT k, v FROM o LIMIT ?;
-- error invalid: LIMIT must be strictly positive
--! bind null
SELECT k, v FROM o LIMIT ?;
-- error invalid: Invalid null value of LIMIT
--! bind unset
SELECT k, v FROM o LIMIT ?;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
-- 1 | 'b'
-- 2 | 'g'
-- 2 | 'h'
-- 2 | 'e'
-- 2 | 'f'
-- 3 | 'k'
-- 3 | 'l'
-- 3 | 'i'
-- 3 | 'j'
--! bind int:1
SELECT k, v FROM o PER PARTITION LIMIT ?;
-- k | v
-- 1 | 'c'
-- 2 | 'g'
-- 3 | 'k'
--! bind int:2, int:3
SELECT k, v FROM o PER PARTITION LIMIT ? LIMIT ?;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 2 | 'g'
--! bind bigint:2
SELECT k, v FROM o LIMIT ?;
-- error invalid: bind marker 1 ([limit]): int takes 4 bytes, not 8
--! pages 1
SELECT k, v FROM o ;
-- k | v
-- 1 | 'c'
-- (more)
-- k | v
-- 1 | 'd'
-- (more)
-- k | v
-- 1 | 'a'
-- (more)
-- k | v
-- 1 | 'b'
-- (more)
-- k | v
-- 2 | 'g'
-- (more)
-- k | v
-- 2 | 'h'
-- (more)
-- k | v
-- 2 | 'e'
-- (more)
-- k | v
-- 2 | 'f'
-- (more)
-- k | v
-- 3 | 'k'
-- (more)
-- k | v
-- 3 | 'l'
-- (more)
-- k | v
-- 3 | 'i'
-- (more)
-- k | v
-- 3 | 'j'
-- (more)
-- k | v
-- (no rows)
--! pages 1
SELECT k, v FROM o LIMIT 7;
-- k | v
-- 1 | 'c'
-- (more)
-- k | v
-- 1 | 'd'
-- (more)
-- k | v
-- 1 | 'a'
-- (more)
-- k | v
-- 1 | 'b'
-- (more)
-- k | v
-- 2 | 'g'
-- (more)
-- k | v
-- 2 | 'h'
-- (more)
-- k | v
-- 2 | 'e'
--! pages 1
SELECT k, v FROM o PER PARTITION LIMIT 2;
-- k | v
-- 1 | 'c'
-- (more)
-- k | v
-- 1 | 'd'
-- (more)
-- k | v
-- 2 | 'g'
-- (more)
-- k | v
-- 2 | 'h'
-- (more)
-- k | v
-- 3 | 'k'
-- (more)
-- k | v
-- 3 | 'l'
-- (more)
-- k | v
-- (no rows)
--! pages 1
SELECT k, v FROM o PER PARTITION LIMIT 1 LIMIT 2;
-- k | v
-- 1 | 'c'
-- (more)
-- k | v
-- 2 | 'g'
--! pages 1
SELECT k, v FROM o WHERE k IN (3, 1, 2) LIMIT 8;
-- k | v
-- 1 | 'c'
-- (more)
-- k | v
-- 1 | 'd'
-- (more)
-- k | v
-- 1 | 'a'
-- (more)
-- k | v
-- 1 | 'b'
-- (more)
-- k | v
-- 2 | 'g'
-- (more)
-- k | v
-- 2 | 'h'
-- (more)
-- k | v
-- 2 | 'e'
-- (more)
-- k | v
-- 2 | 'f'
--! pages 1
SELECT k, v FROM o WHERE a = 1 ALLOW FILTERING;
-- k | v
-- 1 | 'a'
-- (more)
-- k | v
-- 1 | 'b'
-- (more)
-- k | v
-- 2 | 'e'
-- (more)
-- k | v
-- 2 | 'f'
-- (more)
-- k | v
-- 3 | 'i'
-- (more)
-- k | v
-- 3 | 'j'
-- (more)
-- k | v
-- (no rows)
--! pages 1
SELECT DISTINCT k FROM o;
-- k
-- 1
-- (more)
-- k
-- 2
-- (more)
-- k
-- 3
-- (more)
-- k
-- (no rows)
--! pages 2
SELECT k, v FROM o ;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- (more)
-- k | v
-- 1 | 'a'
-- 1 | 'b'
-- (more)
-- k | v
-- 2 | 'g'
-- 2 | 'h'
-- (more)
-- k | v
-- 2 | 'e'
-- 2 | 'f'
-- (more)
-- k | v
-- 3 | 'k'
-- 3 | 'l'
-- (more)
-- k | v
-- 3 | 'i'
-- 3 | 'j'
-- (more)
-- k | v
-- (no rows)
--! pages 2
SELECT k, v FROM o LIMIT 7;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- (more)
-- k | v
-- 1 | 'a'
-- 1 | 'b'
-- (more)
-- k | v
-- 2 | 'g'
-- 2 | 'h'
-- (more)
-- k | v
-- 2 | 'e'
--! pages 2
SELECT k, v FROM o PER PARTITION LIMIT 2;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- (more)
-- k | v
-- 2 | 'g'
-- 2 | 'h'
-- (more)
-- k | v
-- 3 | 'k'
-- 3 | 'l'
-- (more)
-- k | v
-- (no rows)
--! pages 2
SELECT k, v FROM o PER PARTITION LIMIT 1 LIMIT 2;
-- k | v
-- 1 | 'c'
-- 2 | 'g'
--! pages 2
SELECT k, v FROM o WHERE k IN (3, 1, 2) LIMIT 8;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- (more)
-- k | v
-- 1 | 'a'
-- 1 | 'b'
-- (more)
-- k | v
-- 2 | 'g'
-- 2 | 'h'
-- (more)
-- k | v
-- 2 | 'e'
-- 2 | 'f'
--! pages 2
SELECT k, v FROM o WHERE a = 1 ALLOW FILTERING;
-- k | v
-- 1 | 'a'
-- 1 | 'b'
-- (more)
-- k | v
-- 2 | 'e'
-- 2 | 'f'
-- (more)
-- k | v
-- 3 | 'i'
-- 3 | 'j'
-- (more)
-- k | v
-- (no rows)
--! pages 2
SELECT DISTINCT k FROM o;
-- k
-- 1
-- 2
-- (more)
-- k
-- 3
--! pages 3
SELECT k, v FROM o ;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
-- (more)
-- k | v
-- 1 | 'b'
-- 2 | 'g'
-- 2 | 'h'
-- (more)
-- k | v
-- 2 | 'e'
-- 2 | 'f'
-- 3 | 'k'
-- (more)
-- k | v
-- 3 | 'l'
-- 3 | 'i'
-- 3 | 'j'
-- (more)
-- k | v
-- (no rows)
--! pages 3
SELECT k, v FROM o LIMIT 7;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
-- (more)
-- k | v
-- 1 | 'b'
-- 2 | 'g'
-- 2 | 'h'
-- (more)
-- k | v
-- 2 | 'e'
--! pages 3
SELECT k, v FROM o PER PARTITION LIMIT 2;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 2 | 'g'
-- (more)
-- k | v
-- 2 | 'h'
-- 3 | 'k'
-- 3 | 'l'
-- (more)
-- k | v
-- (no rows)
--! pages 3
SELECT k, v FROM o PER PARTITION LIMIT 1 LIMIT 2;
-- k | v
-- 1 | 'c'
-- 2 | 'g'
--! pages 3
SELECT k, v FROM o WHERE k IN (3, 1, 2) LIMIT 8;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
-- (more)
-- k | v
-- 1 | 'b'
-- 2 | 'g'
-- 2 | 'h'
-- (more)
-- k | v
-- 2 | 'e'
-- 2 | 'f'
--! pages 3
SELECT k, v FROM o WHERE a = 1 ALLOW FILTERING;
-- k | v
-- 1 | 'a'
-- 1 | 'b'
-- 2 | 'e'
-- (more)
-- k | v
-- 2 | 'f'
-- 3 | 'i'
-- 3 | 'j'
-- (more)
-- k | v
-- (no rows)
--! pages 3
SELECT DISTINCT k FROM o;
-- k
-- 1
-- 2
-- 3
-- (more)
-- k
-- (no rows)
--! pages 5
SELECT k, v FROM o ;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
-- 1 | 'b'
-- 2 | 'g'
-- (more)
-- k | v
-- 2 | 'h'
-- 2 | 'e'
-- 2 | 'f'
-- 3 | 'k'
-- 3 | 'l'
-- (more)
-- k | v
-- 3 | 'i'
-- 3 | 'j'
--! pages 5
SELECT k, v FROM o LIMIT 7;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
-- 1 | 'b'
-- 2 | 'g'
-- (more)
-- k | v
-- 2 | 'h'
-- 2 | 'e'
--! pages 5
SELECT k, v FROM o PER PARTITION LIMIT 2;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 2 | 'g'
-- 2 | 'h'
-- 3 | 'k'
-- (more)
-- k | v
-- 3 | 'l'
--! pages 5
SELECT k, v FROM o PER PARTITION LIMIT 1 LIMIT 2;
-- k | v
-- 1 | 'c'
-- 2 | 'g'
--! pages 5
SELECT k, v FROM o WHERE k IN (3, 1, 2) LIMIT 8;
-- k | v
-- 1 | 'c'
-- 1 | 'd'
-- 1 | 'a'
-- 1 | 'b'
-- 2 | 'g'
-- (more)
-- k | v
-- 2 | 'h'
-- 2 | 'e'
-- 2 | 'f'
--! pages 5
SELECT k, v FROM o WHERE a = 1 ALLOW FILTERING;
-- k | v
-- 1 | 'a'
-- 1 | 'b'
-- 2 | 'e'
-- 2 | 'f'
-- 3 | 'i'
-- (more)
-- k | v
-- 3 | 'j'
--! pages 5
SELECT DISTINCT k FROM o;
-- k
-- 1
-- 2
-- 3
CREATE TABLE ups (k int, a int, s int STATIC, PRIMARY KEY (k, a));
-- CREATED TABLE ks.ups
CREATE TABLE downs (k int, a int, s int STATIC, PRIMARY KEY (k, a)) WITH CLUSTERING ORDER BY (a DESC);
-- CREATED TABLE ks.downs
INSERT INTO ups (k, s) VALUES (1, 1);
-- OK
INSERT INTO ups (k, a) VALUES (2, 1);
-- OK
INSERT INTO downs (k, s) VALUES (1, 1);
-- OK
INSERT INTO downs (k, a) VALUES (2, 1);
-- OK
SELECT a FROM ups WHERE k IN (1, 2) ORDER BY a ASC;
-- a
-- null
-- 1
SELECT a FROM ups WHERE k IN (1, 2) ORDER BY a DESC;
-- a
-- 1
-- null
SELECT a FROM downs WHERE k IN (1, 2) ORDER BY a ASC;
-- a
-- 1
-- null
SELECT a FROM downs WHERE k IN (1, 2) ORDER BY a DESC;
-- a
-- null
-- 1
