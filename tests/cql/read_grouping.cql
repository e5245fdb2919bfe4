# GROUP BY, with limits, order and paging.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE g (k int, a int, b int, c int, v int, s int STATIC, PRIMARY KEY (k, a, b, c));
-- CREATED TABLE ks.g
INSERT INTO g (k, a, b, c, v) VALUES (1, 1, 1, 1, 1);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (1, 1, 1, 2, 2);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (1, 1, 2, 2, 4);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (1, 2, 1, 1, 5);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (1, 2, 2, 1, 7);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (1, 2, 2, 2, 8);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (2, 1, 1, 2, 10);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (2, 1, 2, 1, 11);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (2, 1, 2, 2, 12);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (2, 2, 1, 1, 13);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (2, 2, 2, 1, 15);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (2, 2, 2, 2, 16);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (3, 1, 1, 2, 18);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (3, 1, 2, 1, 19);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (3, 2, 1, 1, 21);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (3, 2, 1, 2, 22);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (3, 2, 2, 1, 23);
-- OK
INSERT INTO g (k, a, b, c, v) VALUES (3, 2, 2, 2, 24);
-- OK
UPDATE g SET s = 5 WHERE k = 1;
-- OK
UPDATE g SET s = 9 WHERE k = 4;
-- OK
SELECT k, a, b, c, v FROM g GROUP BY k;
-- k | a | b | c | v
-- 1 | 1 | 1 | 1 | 1
-- 2 | 1 | 1 | 2 | 10
-- 4 | null | null | null | null
-- 3 | 1 | 1 | 2 | 18
SELECT k, a, count(*), sum(v), min(v), max(v), avg(v) FROM g GROUP BY k;
-- k | a | count | system.sum(v) | system.min(v) | system.max(v) | system.avg(v)
-- 1 | 1 | 6 | 27 | 1 | 8 | 4
-- 2 | 1 | 6 | 77 | 10 | 16 | 12
-- 4 | null | 1 | 0 | null | null | 0
-- 3 | 1 | 6 | 127 | 18 | 24 | 21
--! pages 1
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 6 | 8
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 1 | 6 | 16
-- (more)
-- k | a | b | count | system.max(v)
-- 4 | null | null | 1 | null
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 1 | 6 | 24
--! pages 2
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 6 | 8
-- 2 | 1 | 1 | 6 | 16
-- (more)
-- k | a | b | count | system.max(v)
-- 4 | null | null | 1 | null
-- 3 | 1 | 1 | 6 | 24
--! pages 5
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 6 | 8
-- 2 | 1 | 1 | 6 | 16
-- 4 | null | null | 1 | null
-- 3 | 1 | 1 | 6 | 24
SELECT k, a, b, c, v FROM g GROUP BY k, a;
-- k | a | b | c | v
-- 1 | 1 | 1 | 1 | 1
-- 1 | 2 | 1 | 1 | 5
-- 2 | 1 | 1 | 2 | 10
-- 2 | 2 | 1 | 1 | 13
-- 4 | null | null | null | null
-- 3 | 1 | 1 | 2 | 18
-- 3 | 2 | 1 | 1 | 21
SELECT k, a, count(*), sum(v), min(v), max(v), avg(v) FROM g GROUP BY k, a;
-- k | a | count | system.sum(v) | system.min(v) | system.max(v) | system.avg(v)
-- 1 | 1 | 3 | 7 | 1 | 4 | 2
-- 1 | 2 | 3 | 20 | 5 | 8 | 6
-- 2 | 1 | 3 | 33 | 10 | 12 | 11
-- 2 | 2 | 3 | 44 | 13 | 16 | 14
-- 4 | null | 1 | 0 | null | null | 0
-- 3 | 1 | 2 | 37 | 18 | 19 | 18
-- 3 | 2 | 4 | 90 | 21 | 24 | 22
--! pages 1
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k, a;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 3 | 4
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 2 | 1 | 3 | 8
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 1 | 3 | 12
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 2 | 1 | 3 | 16
-- (more)
-- k | a | b | count | system.max(v)
-- 4 | null | null | 1 | null
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 1 | 2 | 19
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 1 | 4 | 24
--! pages 2
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k, a;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 3 | 4
-- 1 | 2 | 1 | 3 | 8
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 1 | 3 | 12
-- 2 | 2 | 1 | 3 | 16
-- (more)
-- k | a | b | count | system.max(v)
-- 4 | null | null | 1 | null
-- 3 | 1 | 1 | 2 | 19
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 1 | 4 | 24
--! pages 5
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k, a;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 3 | 4
-- 1 | 2 | 1 | 3 | 8
-- 2 | 1 | 1 | 3 | 12
-- 2 | 2 | 1 | 3 | 16
-- 4 | null | null | 1 | null
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 1 | 2 | 19
-- 3 | 2 | 1 | 4 | 24
SELECT k, a, b, c, v FROM g GROUP BY k, a, b;
-- k | a | b | c | v
-- 1 | 1 | 1 | 1 | 1
-- 1 | 1 | 2 | 2 | 4
-- 1 | 2 | 1 | 1 | 5
-- 1 | 2 | 2 | 1 | 7
-- 2 | 1 | 1 | 2 | 10
-- 2 | 1 | 2 | 1 | 11
-- 2 | 2 | 1 | 1 | 13
-- 2 | 2 | 2 | 1 | 15
-- 4 | null | null | null | null
-- 3 | 1 | 1 | 2 | 18
-- 3 | 1 | 2 | 1 | 19
-- 3 | 2 | 1 | 1 | 21
-- 3 | 2 | 2 | 1 | 23
SELECT k, a, count(*), sum(v), min(v), max(v), avg(v) FROM g GROUP BY k, a, b;
-- k | a | count | system.sum(v) | system.min(v) | system.max(v) | system.avg(v)
-- 1 | 1 | 2 | 3 | 1 | 2 | 1
-- 1 | 1 | 1 | 4 | 4 | 4 | 4
-- 1 | 2 | 1 | 5 | 5 | 5 | 5
-- 1 | 2 | 2 | 15 | 7 | 8 | 7
-- 2 | 1 | 1 | 10 | 10 | 10 | 10
-- 2 | 1 | 2 | 23 | 11 | 12 | 11
-- 2 | 2 | 1 | 13 | 13 | 13 | 13
-- 2 | 2 | 2 | 31 | 15 | 16 | 15
-- 4 | null | 1 | 0 | null | null | 0
-- 3 | 1 | 1 | 18 | 18 | 18 | 18
-- 3 | 1 | 1 | 19 | 19 | 19 | 19
-- 3 | 2 | 2 | 43 | 21 | 22 | 21
-- 3 | 2 | 2 | 47 | 23 | 24 | 23
--! pages 1
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k, a, b;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 2 | 2
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 1 | 2 | 1 | 4
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 2 | 1 | 1 | 5
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 2 | 2 | 2 | 8
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 1 | 1 | 10
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 2 | 2 | 12
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 2 | 1 | 1 | 13
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 2 | 2 | 2 | 16
-- (more)
-- k | a | b | count | system.max(v)
-- 4 | null | null | 1 | null
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 1 | 1 | 18
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 2 | 1 | 19
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 1 | 2 | 22
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 2 | 2 | 24
--! pages 2
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k, a, b;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 2 | 2
-- 1 | 1 | 2 | 1 | 4
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 2 | 1 | 1 | 5
-- 1 | 2 | 2 | 2 | 8
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 1 | 1 | 10
-- 2 | 1 | 2 | 2 | 12
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 2 | 1 | 1 | 13
-- 2 | 2 | 2 | 2 | 16
-- (more)
-- k | a | b | count | system.max(v)
-- 4 | null | null | 1 | null
-- 3 | 1 | 1 | 1 | 18
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 2 | 1 | 19
-- 3 | 2 | 1 | 2 | 22
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 2 | 2 | 24
--! pages 5
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k, a, b;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 2 | 2
-- 1 | 1 | 2 | 1 | 4
-- 1 | 2 | 1 | 1 | 5
-- 1 | 2 | 2 | 2 | 8
-- 2 | 1 | 1 | 1 | 10
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 2 | 2 | 12
-- 2 | 2 | 1 | 1 | 13
-- 2 | 2 | 2 | 2 | 16
-- 4 | null | null | 1 | null
-- 3 | 1 | 1 | 1 | 18
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 2 | 1 | 19
-- 3 | 2 | 1 | 2 | 22
-- 3 | 2 | 2 | 2 | 24
SELECT k, a, b, c, v FROM g GROUP BY k, a, b, c;
-- k | a | b | c | v
-- 1 | 1 | 1 | 1 | 1
-- 1 | 1 | 1 | 2 | 2
-- 1 | 1 | 2 | 2 | 4
-- 1 | 2 | 1 | 1 | 5
-- 1 | 2 | 2 | 1 | 7
-- 1 | 2 | 2 | 2 | 8
-- 2 | 1 | 1 | 2 | 10
-- 2 | 1 | 2 | 1 | 11
-- 2 | 1 | 2 | 2 | 12
-- 2 | 2 | 1 | 1 | 13
-- 2 | 2 | 2 | 1 | 15
-- 2 | 2 | 2 | 2 | 16
-- 4 | null | null | null | null
-- 3 | 1 | 1 | 2 | 18
-- 3 | 1 | 2 | 1 | 19
-- 3 | 2 | 1 | 1 | 21
-- 3 | 2 | 1 | 2 | 22
-- 3 | 2 | 2 | 1 | 23
-- 3 | 2 | 2 | 2 | 24
SELECT k, a, count(*), sum(v), min(v), max(v), avg(v) FROM g GROUP BY k, a, b, c;
-- k | a | count | system.sum(v) | system.min(v) | system.max(v) | system.avg(v)
-- 1 | 1 | 1 | 1 | 1 | 1 | 1
-- 1 | 1 | 1 | 2 | 2 | 2 | 2
-- 1 | 1 | 1 | 4 | 4 | 4 | 4
-- 1 | 2 | 1 | 5 | 5 | 5 | 5
-- 1 | 2 | 1 | 7 | 7 | 7 | 7
-- 1 | 2 | 1 | 8 | 8 | 8 | 8
-- 2 | 1 | 1 | 10 | 10 | 10 | 10
-- 2 | 1 | 1 | 11 | 11 | 11 | 11
-- 2 | 1 | 1 | 12 | 12 | 12 | 12
-- 2 | 2 | 1 | 13 | 13 | 13 | 13
-- 2 | 2 | 1 | 15 | 15 | 15 | 15
-- 2 | 2 | 1 | 16 | 16 | 16 | 16
-- 4 | null | 1 | 0 | null | null | 0
-- 3 | 1 | 1 | 18 | 18 | 18 | 18
-- 3 | 1 | 1 | 19 | 19 | 19 | 19
-- 3 | 2 | 1 | 21 | 21 | 21 | 21
-- 3 | 2 | 1 | 22 | 22 | 22 | 22
-- 3 | 2 | 1 | 23 | 23 | 23 | 23
-- 3 | 2 | 1 | 24 | 24 | 24 | 24
--! pages 1
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k, a, b, c;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 1 | 1
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 1 | 2
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 1 | 2 | 1 | 4
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 2 | 1 | 1 | 5
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 2 | 2 | 1 | 7
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 2 | 2 | 1 | 8
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 1 | 1 | 10
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 2 | 1 | 11
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 2 | 1 | 12
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 2 | 1 | 1 | 13
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 2 | 2 | 1 | 15
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 2 | 2 | 1 | 16
-- (more)
-- k | a | b | count | system.max(v)
-- 4 | null | null | 1 | null
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 1 | 1 | 18
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 2 | 1 | 19
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 1 | 1 | 21
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 1 | 1 | 22
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 2 | 1 | 23
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 2 | 1 | 24
--! pages 2
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k, a, b, c;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 1 | 1
-- 1 | 1 | 1 | 1 | 2
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 1 | 2 | 1 | 4
-- 1 | 2 | 1 | 1 | 5
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 2 | 2 | 1 | 7
-- 1 | 2 | 2 | 1 | 8
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 1 | 1 | 10
-- 2 | 1 | 2 | 1 | 11
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 1 | 2 | 1 | 12
-- 2 | 2 | 1 | 1 | 13
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 2 | 2 | 1 | 15
-- 2 | 2 | 2 | 1 | 16
-- (more)
-- k | a | b | count | system.max(v)
-- 4 | null | null | 1 | null
-- 3 | 1 | 1 | 1 | 18
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 1 | 2 | 1 | 19
-- 3 | 2 | 1 | 1 | 21
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 1 | 1 | 22
-- 3 | 2 | 2 | 1 | 23
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 2 | 1 | 24
--! pages 5
SELECT k, a, b, count(*), max(v) FROM g GROUP BY k, a, b, c;
-- k | a | b | count | system.max(v)
-- 1 | 1 | 1 | 1 | 1
-- 1 | 1 | 1 | 1 | 2
-- 1 | 1 | 2 | 1 | 4
-- 1 | 2 | 1 | 1 | 5
-- 1 | 2 | 2 | 1 | 7
-- (more)
-- k | a | b | count | system.max(v)
-- 1 | 2 | 2 | 1 | 8
-- 2 | 1 | 1 | 1 | 10
-- 2 | 1 | 2 | 1 | 11
-- 2 | 1 | 2 | 1 | 12
-- 2 | 2 | 1 | 1 | 13
-- (more)
-- k | a | b | count | system.max(v)
-- 2 | 2 | 2 | 1 | 15
-- 2 | 2 | 2 | 1 | 16
-- 4 | null | null | 1 | null
-- 3 | 1 | 1 | 1 | 18
-- 3 | 1 | 2 | 1 | 19
-- (more)
-- k | a | b | count | system.max(v)
-- 3 | 2 | 1 | 1 | 21
-- 3 | 2 | 1 | 1 | 22
-- 3 | 2 | 2 | 1 | 23
-- 3 | 2 | 2 | 1 | 24
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY k LIMIT 2;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 6 | 27
-- 2 | 1 | 1 | 6 | 77
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY k, a LIMIT 3;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 3 | 7
-- 1 | 2 | 1 | 3 | 20
-- 2 | 1 | 1 | 3 | 33
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY k, a PER PARTITION LIMIT 1;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 3 | 7
-- 2 | 1 | 1 | 3 | 33
-- 4 | null | null | 1 | 0
-- 3 | 1 | 1 | 2 | 37
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY k, a, b PER PARTITION LIMIT 2;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 2 | 3
-- 1 | 1 | 2 | 1 | 4
-- 2 | 1 | 1 | 1 | 10
-- 2 | 1 | 2 | 2 | 23
-- 4 | null | null | 1 | 0
-- 3 | 1 | 1 | 1 | 18
-- 3 | 1 | 2 | 1 | 19
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY k, a, b PER PARTITION LIMIT 2 LIMIT 3;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 2 | 3
-- 1 | 1 | 2 | 1 | 4
-- 2 | 1 | 1 | 1 | 10
SELECT k, a, b, count(*), sum(v) FROM g WHERE k = 1 GROUP BY a;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 3 | 7
-- 1 | 2 | 1 | 3 | 20
SELECT k, a, b, count(*), sum(v) FROM g WHERE k = 1 GROUP BY k, a;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 3 | 7
-- 1 | 2 | 1 | 3 | 20
SELECT k, a, b, count(*), sum(v) FROM g WHERE k = 1 AND a = 1 GROUP BY b;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 2 | 3
-- 1 | 1 | 2 | 1 | 4
SELECT k, a, b, count(*), sum(v) FROM g WHERE k = 1 AND a = 1 GROUP BY k, a, b;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 2 | 3
-- 1 | 1 | 2 | 1 | 4
SELECT k, a, b, count(*), sum(v) FROM g WHERE k IN (1, 2) GROUP BY k;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 6 | 27
-- 2 | 1 | 1 | 6 | 77
SELECT k, a, b, count(*), sum(v) FROM g WHERE k IN (3, 1, 2) GROUP BY k, a;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 3 | 7
-- 1 | 2 | 1 | 3 | 20
-- 2 | 1 | 1 | 3 | 33
-- 2 | 2 | 1 | 3 | 44
-- 3 | 1 | 1 | 2 | 37
-- 3 | 2 | 1 | 4 | 90
SELECT k, a, b, count(*), sum(v) FROM g WHERE k = 9 GROUP BY a;
-- k | a | b | count | system.sum(v)
-- (no rows)
SELECT k, a, b, count(*), sum(v) FROM g WHERE k IN () GROUP BY k;
-- k | a | b | count | system.sum(v)
-- (no rows)
SELECT k, a, b, count(*), sum(v) FROM g WHERE v > 5 GROUP BY k ALLOW FILTERING;
-- k | a | b | count | system.sum(v)
-- 1 | 2 | 2 | 2 | 15
-- 2 | 1 | 1 | 6 | 77
-- 3 | 1 | 1 | 6 | 127
SELECT k, a, b, count(*), sum(v) FROM g WHERE v > 5 GROUP BY k, a LIMIT 2 ALLOW FILTERING;
-- k | a | b | count | system.sum(v)
-- 1 | 2 | 2 | 2 | 15
-- 2 | 1 | 1 | 3 | 33
SELECT k, a, b, count(*), sum(v) FROM g WHERE k = 1 GROUP BY a ORDER BY a DESC;
-- k | a | b | count | system.sum(v)
-- 1 | 2 | 2 | 3 | 20
-- 1 | 1 | 2 | 3 | 7
SELECT k, a, b, count(*), sum(v) FROM g WHERE k = 2 GROUP BY a, b ORDER BY a DESC;
-- k | a | b | count | system.sum(v)
-- 2 | 2 | 2 | 2 | 31
-- 2 | 2 | 1 | 1 | 13
-- 2 | 1 | 2 | 2 | 23
-- 2 | 1 | 1 | 1 | 10
SELECT k, a, b, count(*), sum(v) FROM g WHERE token(k) > 0 GROUP BY k, a;
-- k | a | b | count | system.sum(v)
-- 3 | 1 | 1 | 2 | 37
-- 3 | 2 | 1 | 4 | 90
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY a;
-- error invalid: line 1:50 Group by currently only support groups of columns following their declared order in the PRIMARY KEY
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY k, b;
-- error invalid: line 1:53 Group by currently only support groups of columns following their declared order in the PRIMARY KEY
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY a, k;
-- error invalid: line 1:50 Group by currently only support groups of columns following their declared order in the PRIMARY KEY
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY v;
-- error invalid: line 1:50 Group by is currently only supported on the columns of the PRIMARY KEY, got v
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY s;
-- error invalid: line 1:50 Group by is currently only supported on the columns of the PRIMARY KEY, got s
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY nope;
-- error invalid: line 1:50 Undefined column name nope in table ks.g
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY k, k;
-- error invalid: line 1:53 Group by currently only support groups of columns following their declared order in the PRIMARY KEY
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY k, a + 1;
-- error invalid: line 1:53 Group by takes columns of the PRIMARY KEY, got a + 1
SELECT k, a, b, count(*), sum(v) FROM g GROUP BY k, abs(a);
-- error invalid: line 1:53 Only monotonic functions are supported in the GROUP BY clause. Got: abs
SELECT k, a, b, count(*), sum(v) FROM g WHERE a = 1 GROUP BY k, b ALLOW FILTERING;
-- k | a | b | count | system.sum(v)
-- 1 | 1 | 1 | 2 | 3
-- 1 | 1 | 2 | 1 | 4
-- 2 | 1 | 1 | 1 | 10
-- 2 | 1 | 2 | 2 | 23
-- 3 | 1 | 1 | 1 | 18
-- 3 | 1 | 2 | 1 | 19
--! pages 1
SELECT k, a, count(*), sum(v) FROM g GROUP BY k, a PER PARTITION LIMIT 1;
-- k | a | count | system.sum(v)
-- 1 | 1 | 3 | 7
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 3 | 33
-- (more)
-- k | a | count | system.sum(v)
-- 4 | null | 1 | 0
-- (more)
-- k | a | count | system.sum(v)
-- 3 | 1 | 2 | 37
--! pages 1
SELECT k, a, count(*), sum(v) FROM g GROUP BY k, a LIMIT 3;
-- k | a | count | system.sum(v)
-- 1 | 1 | 3 | 7
-- (more)
-- k | a | count | system.sum(v)
-- 1 | 2 | 3 | 20
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 3 | 33
--! pages 1
SELECT k, a, count(*), sum(v) FROM g GROUP BY k, a, b PER PARTITION LIMIT 2 LIMIT 5;
-- k | a | count | system.sum(v)
-- 1 | 1 | 2 | 3
-- (more)
-- k | a | count | system.sum(v)
-- 1 | 1 | 1 | 4
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 1 | 10
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 2 | 23
-- (more)
-- k | a | count | system.sum(v)
-- 4 | null | 1 | 0
--! pages 1
SELECT k, a, count(*), sum(v) FROM g WHERE k IN (1, 2, 3) GROUP BY k, a;
-- k | a | count | system.sum(v)
-- 1 | 1 | 3 | 7
-- (more)
-- k | a | count | system.sum(v)
-- 1 | 2 | 3 | 20
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 3 | 33
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 2 | 3 | 44
-- (more)
-- k | a | count | system.sum(v)
-- 3 | 1 | 2 | 37
-- (more)
-- k | a | count | system.sum(v)
-- 3 | 2 | 4 | 90
--! pages 1
SELECT k, a, count(*), sum(v) FROM g WHERE v > 3 GROUP BY k, a ALLOW FILTERING;
-- k | a | count | system.sum(v)
-- 1 | 1 | 1 | 4
-- (more)
-- k | a | count | system.sum(v)
-- 1 | 2 | 3 | 20
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 3 | 33
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 2 | 3 | 44
-- (more)
-- k | a | count | system.sum(v)
-- 3 | 1 | 2 | 37
-- (more)
-- k | a | count | system.sum(v)
-- 3 | 2 | 4 | 90
--! pages 1
SELECT k, a, count(*), sum(v) FROM g WHERE k = 1 GROUP BY a, b ORDER BY a DESC;
-- k | a | count | system.sum(v)
-- 1 | 2 | 2 | 15
-- (more)
-- k | a | count | system.sum(v)
-- 1 | 2 | 1 | 5
-- (more)
-- k | a | count | system.sum(v)
-- 1 | 1 | 1 | 4
-- (more)
-- k | a | count | system.sum(v)
-- 1 | 1 | 2 | 3
--! pages 2
SELECT k, a, count(*), sum(v) FROM g GROUP BY k, a PER PARTITION LIMIT 1;
-- k | a | count | system.sum(v)
-- 1 | 1 | 3 | 7
-- 2 | 1 | 3 | 33
-- (more)
-- k | a | count | system.sum(v)
-- 4 | null | 1 | 0
-- 3 | 1 | 2 | 37
--! pages 2
SELECT k, a, count(*), sum(v) FROM g GROUP BY k, a LIMIT 3;
-- k | a | count | system.sum(v)
-- 1 | 1 | 3 | 7
-- 1 | 2 | 3 | 20
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 3 | 33
--! pages 2
SELECT k, a, count(*), sum(v) FROM g GROUP BY k, a, b PER PARTITION LIMIT 2 LIMIT 5;
-- k | a | count | system.sum(v)
-- 1 | 1 | 2 | 3
-- 1 | 1 | 1 | 4
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 1 | 10
-- 2 | 1 | 2 | 23
-- (more)
-- k | a | count | system.sum(v)
-- 4 | null | 1 | 0
--! pages 2
SELECT k, a, count(*), sum(v) FROM g WHERE k IN (1, 2, 3) GROUP BY k, a;
-- k | a | count | system.sum(v)
-- 1 | 1 | 3 | 7
-- 1 | 2 | 3 | 20
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 3 | 33
-- 2 | 2 | 3 | 44
-- (more)
-- k | a | count | system.sum(v)
-- 3 | 1 | 2 | 37
-- 3 | 2 | 4 | 90
--! pages 2
SELECT k, a, count(*), sum(v) FROM g WHERE v > 3 GROUP BY k, a ALLOW FILTERING;
-- k | a | count | system.sum(v)
-- 1 | 1 | 1 | 4
-- 1 | 2 | 3 | 20
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 3 | 33
-- 2 | 2 | 3 | 44
-- (more)
-- k | a | count | system.sum(v)
-- 3 | 1 | 2 | 37
-- 3 | 2 | 4 | 90
--! pages 2
SELECT k, a, count(*), sum(v) FROM g WHERE k = 1 GROUP BY a, b ORDER BY a DESC;
-- k | a | count | system.sum(v)
-- 1 | 2 | 2 | 15
-- 1 | 2 | 1 | 5
-- (more)
-- k | a | count | system.sum(v)
-- 1 | 1 | 1 | 4
-- 1 | 1 | 2 | 3
--! pages 3
SELECT k, a, count(*), sum(v) FROM g GROUP BY k, a PER PARTITION LIMIT 1;
-- k | a | count | system.sum(v)
-- 1 | 1 | 3 | 7
-- 2 | 1 | 3 | 33
-- 4 | null | 1 | 0
-- (more)
-- k | a | count | system.sum(v)
-- 3 | 1 | 2 | 37
--! pages 3
SELECT k, a, count(*), sum(v) FROM g GROUP BY k, a LIMIT 3;
-- k | a | count | system.sum(v)
-- 1 | 1 | 3 | 7
-- 1 | 2 | 3 | 20
-- 2 | 1 | 3 | 33
--! pages 3
SELECT k, a, count(*), sum(v) FROM g GROUP BY k, a, b PER PARTITION LIMIT 2 LIMIT 5;
-- k | a | count | system.sum(v)
-- 1 | 1 | 2 | 3
-- 1 | 1 | 1 | 4
-- 2 | 1 | 1 | 10
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 1 | 2 | 23
-- 4 | null | 1 | 0
--! pages 3
SELECT k, a, count(*), sum(v) FROM g WHERE k IN (1, 2, 3) GROUP BY k, a;
-- k | a | count | system.sum(v)
-- 1 | 1 | 3 | 7
-- 1 | 2 | 3 | 20
-- 2 | 1 | 3 | 33
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 2 | 3 | 44
-- 3 | 1 | 2 | 37
-- 3 | 2 | 4 | 90
--! pages 3
SELECT k, a, count(*), sum(v) FROM g WHERE v > 3 GROUP BY k, a ALLOW FILTERING;
-- k | a | count | system.sum(v)
-- 1 | 1 | 1 | 4
-- 1 | 2 | 3 | 20
-- 2 | 1 | 3 | 33
-- (more)
-- k | a | count | system.sum(v)
-- 2 | 2 | 3 | 44
-- 3 | 1 | 2 | 37
-- 3 | 2 | 4 | 90
--! pages 3
SELECT k, a, count(*), sum(v) FROM g WHERE k = 1 GROUP BY a, b ORDER BY a DESC;
-- k | a | count | system.sum(v)
-- 1 | 2 | 2 | 15
-- 1 | 2 | 1 | 5
-- 1 | 1 | 1 | 4
-- (more)
-- k | a | count | system.sum(v)
-- 1 | 1 | 2 | 3
SELECT DISTINCT k, s FROM g GROUP BY k;
-- k | s
-- 1 | 5
-- 2 | null
-- 4 | 9
-- 3 | null
SELECT DISTINCT k, count(s) FROM g GROUP BY k;
-- k | system.count(s)
-- 1 | 1
-- 2 | 0
-- 4 | 1
-- 3 | 0
SELECT DISTINCT k FROM g GROUP BY k, a;
-- error invalid: line 1:38 Grouping on clustering columns is not allowed for SELECT DISTINCT queries
SELECT k, s, count(*) FROM g GROUP BY k;
-- k | s | count
-- 1 | 5 | 6
-- 2 | null | 6
-- 4 | 9 | 1
-- 3 | null | 6
SELECT count(*) FROM g GROUP BY k;
-- count
-- 6
-- 6
-- 1
-- 6
SELECT max(v) - min(v) AS range FROM g GROUP BY k;
-- range
-- 7
-- 6
-- null
-- 6
SELECT JSON k, sum(v) FROM g GROUP BY k;
-- [json]
-- '{"k": 1, "system.sum(v)": 27}'
-- '{"k": 2, "system.sum(v)": 77}'
-- '{"k": 4, "system.sum(v)": 0}'
-- '{"k": 3, "system.sum(v)": 127}'

# With floor().
CREATE TABLE t (k int, ts timestamp, d date, v int, PRIMARY KEY (k, ts, d));
-- CREATED TABLE ks.t
INSERT INTO t (k, ts, d, v) VALUES (1, '2026-01-01 10:00:00+0000', '2026-01-01', 1);
-- OK
INSERT INTO t (k, ts, d, v) VALUES (1, '2026-01-01 10:04:59+0000', '2026-01-02', 2);
-- OK
INSERT INTO t (k, ts, d, v) VALUES (1, '2026-01-01 10:05:00+0000', '2026-01-03', 3);
-- OK
INSERT INTO t (k, ts, d, v) VALUES (1, '2026-01-02 10:00:00+0000', '2026-01-04', 4);
-- OK
INSERT INTO t (k, ts, d, v) VALUES (2, '2026-02-01 00:00:00+0000', '2026-02-01', 5);
-- OK
SELECT k, floor(ts, 5m), sum(v) FROM t GROUP BY k, floor(ts, 5m);
-- k | system.floor(ts, 5m) | system.sum(v)
-- 1 | '2026-01-01 10:00:00.000+0000' | 3
-- 1 | '2026-01-01 10:05:00.000+0000' | 3
-- 1 | '2026-01-02 10:00:00.000+0000' | 4
-- 2 | '2026-02-01 00:00:00.000+0000' | 5
SELECT k, floor(ts, 1d), count(v) FROM t GROUP BY k, floor(ts, 1d);
-- k | system.floor(ts, 1d) | system.count(v)
-- 1 | '2026-01-01 00:00:00.000+0000' | 3
-- 1 | '2026-01-02 00:00:00.000+0000' | 1
-- 2 | '2026-02-01 00:00:00.000+0000' | 1
SELECT k, floor(ts, 1mo), count(v) FROM t GROUP BY k, floor(ts, 1mo);
-- k | system.floor(ts, 1mo) | system.count(v)
-- 1 | '2026-01-01 00:00:00.000+0000' | 4
-- 2 | '2026-02-01 00:00:00.000+0000' | 1
SELECT floor(ts, 1h), max(v) FROM t WHERE k = 1 GROUP BY floor(ts, 1h);
-- system.floor(ts, 1h) | system.max(v)
-- '2026-01-01 10:00:00.000+0000' | 3
-- '2026-01-02 10:00:00.000+0000' | 4
SELECT k, ts, floor(d, 2d), max(v) FROM t GROUP BY k, ts, floor(d, 2d);
-- k | ts | system.floor(d, 2d) | system.max(v)
-- 1 | '2026-01-01 10:00:00.000+0000' | '2026-01-01' | 1
-- 1 | '2026-01-01 10:04:59.000+0000' | '2026-01-01' | 2
-- 1 | '2026-01-01 10:05:00.000+0000' | '2026-01-03' | 3
-- 1 | '2026-01-02 10:00:00.000+0000' | '2026-01-03' | 4
-- 2 | '2026-02-01 00:00:00.000+0000' | '2026-01-31' | 5
--! pages 1
SELECT k, floor(ts, 5m), sum(v) FROM t GROUP BY k, floor(ts, 5m);
-- k | system.floor(ts, 5m) | system.sum(v)
-- 1 | '2026-01-01 10:00:00.000+0000' | 3
-- (more)
-- k | system.floor(ts, 5m) | system.sum(v)
-- 1 | '2026-01-01 10:05:00.000+0000' | 3
-- (more)
-- k | system.floor(ts, 5m) | system.sum(v)
-- 1 | '2026-01-02 10:00:00.000+0000' | 4
-- (more)
-- k | system.floor(ts, 5m) | system.sum(v)
-- 2 | '2026-02-01 00:00:00.000+0000' | 5
SELECT count(*) FROM t GROUP BY floor(k, 1d);
-- error invalid: line 1:33 Group by functions are only supported on clustering columns, got k
SELECT count(*) FROM t GROUP BY k, floor(ts, 1d), d;
-- error invalid: line 1:51 Functions are only supported on the last element of the GROUP BY clause
SELECT count(*) FROM t GROUP BY k, to_date(ts);
-- count
-- 3
-- 1
-- 1
SELECT count(*) FROM t GROUP BY k, floor(d, 1d);
-- error invalid: line 1:36 Group by currently only support groups of columns following their declared order in the PRIMARY KEY

# ORDER BY over several partitions holds for groups, too: they are sorted by the clustering columns of their first rows.
CREATE TABLE o (k int, c int, d int, v int, PRIMARY KEY (k, c, d));
-- CREATED TABLE ks.o
BEGIN BATCH INSERT INTO o (k, c, d, v) VALUES (1, 1, 1, 1); INSERT INTO o (k, c, d, v) VALUES (1, 4, 1, 2); INSERT INTO o (k, c, d, v) VALUES (1, 4, 2, 3); INSERT INTO o (k, c, d, v) VALUES (2, 2, 1, 4); INSERT INTO o (k, c, d, v) VALUES (2, 5, 1, 5); APPLY BATCH;
-- OK
SELECT k, c, count(*) FROM o WHERE k IN (1, 2) GROUP BY k, c ORDER BY c DESC LIMIT 1;
-- k | c | count
-- 2 | 5 | 1
SELECT k, c, count(*) FROM o WHERE k IN (1, 2) GROUP BY k, c ORDER BY c DESC;
-- k | c | count
-- 2 | 5 | 1
-- 1 | 4 | 2
-- 2 | 2 | 1
-- 1 | 1 | 1
SELECT k, c, sum(v) FROM o WHERE k IN (1, 2) GROUP BY k, c ORDER BY c;
-- k | c | system.sum(v)
-- 1 | 1 | 1
-- 2 | 2 | 4
-- 1 | 4 | 5
-- 2 | 5 | 5
SELECT k, c, sum(v) FROM o WHERE k IN (1, 2) GROUP BY k ORDER BY c DESC;
-- k | c | system.sum(v)
-- 2 | 5 | 9
-- 1 | 4 | 6
SELECT k, c, sum(v) FROM o WHERE k IN (1, 2) GROUP BY k, c ORDER BY c DESC PER PARTITION LIMIT 1;
-- k | c | system.sum(v)
-- 2 | 5 | 5
-- 1 | 4 | 5
