# Pages: through partitions, IN lists, limits, filters; with replicas that give less than they are asked for.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int, c int, s int STATIC, v int, PRIMARY KEY (k, c));
-- CREATED TABLE ks.t
INSERT INTO t (k, c, v) VALUES (1, 1, 1);
-- OK
INSERT INTO t (k, c, v) VALUES (1, 2, 2);
-- OK
INSERT INTO t (k, c, v) VALUES (1, 3, 3);
-- OK
INSERT INTO t (k, s) VALUES (2, 7);
-- OK
INSERT INTO t (k, c, v) VALUES (3, 1, 4);
-- OK
INSERT INTO t (k, c, v) VALUES (3, 2, 5);
-- OK

--! pages 2
SELECT k, c, v FROM t WHERE k = 1;
-- k | c | v
-- 1 | 1 | 1
-- 1 | 2 | 2
-- (more)
-- k | c | v
-- 1 | 3 | 3
--! pages 3
SELECT k, c, v FROM t WHERE k = 1;
-- k | c | v
-- 1 | 1 | 1
-- 1 | 2 | 2
-- 1 | 3 | 3
-- (more)
-- k | c | v
-- (no rows)
--! pages 1
SELECT k, c FROM t WHERE k = 1 ORDER BY c DESC;
-- k | c
-- 1 | 3
-- (more)
-- k | c
-- 1 | 2
-- (more)
-- k | c
-- 1 | 1
-- (more)
-- k | c
-- (no rows)
--! pages 2
SELECT k, c FROM t WHERE k IN (1, 2, 3);
-- k | c
-- 1 | 1
-- 1 | 2
-- (more)
-- k | c
-- 1 | 3
-- 2 | null
-- (more)
-- k | c
-- 3 | 1
-- 3 | 2
-- (more)
-- k | c
-- (no rows)
--! pages 4
SELECT k, c FROM t;
-- k | c
-- 1 | 1
-- 1 | 2
-- 1 | 3
-- 2 | null
-- (more)
-- k | c
-- 3 | 1
-- 3 | 2
--! pages 1
SELECT k, c, s FROM t;
-- k | c | s
-- 1 | 1 | null
-- (more)
-- k | c | s
-- 1 | 2 | null
-- (more)
-- k | c | s
-- 1 | 3 | null
-- (more)
-- k | c | s
-- 2 | null | 7
-- (more)
-- k | c | s
-- 3 | 1 | null
-- (more)
-- k | c | s
-- 3 | 2 | null
-- (more)
-- k | c | s
-- (no rows)
--! pages 2
SELECT k, c FROM t LIMIT 3;
-- k | c
-- 1 | 1
-- 1 | 2
-- (more)
-- k | c
-- 1 | 3
--! pages 2
SELECT k, c FROM t WHERE k IN (3, 1) LIMIT 4;
-- k | c
-- 1 | 1
-- 1 | 2
-- (more)
-- k | c
-- 1 | 3
-- 3 | 1
--! pages 1
SELECT k, c FROM t PER PARTITION LIMIT 2;
-- k | c
-- 1 | 1
-- (more)
-- k | c
-- 1 | 2
-- (more)
-- k | c
-- 2 | null
-- (more)
-- k | c
-- 3 | 1
-- (more)
-- k | c
-- 3 | 2
-- (more)
-- k | c
-- (no rows)
--! pages 1
SELECT k, c FROM t WHERE k IN (1, 2, 3) PER PARTITION LIMIT 2;
-- k | c
-- 1 | 1
-- (more)
-- k | c
-- 1 | 2
-- (more)
-- k | c
-- 2 | null
-- (more)
-- k | c
-- 3 | 1
-- (more)
-- k | c
-- 3 | 2
-- (more)
-- k | c
-- (no rows)
--! pages 3
SELECT k, c FROM t PER PARTITION LIMIT 2 LIMIT 4;
-- k | c
-- 1 | 1
-- 1 | 2
-- 2 | null
-- (more)
-- k | c
-- 3 | 1
--! pages 1
SELECT DISTINCT k FROM t;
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
--! pages 1
SELECT k, c FROM t WHERE v > 2 ALLOW FILTERING;
-- k | c
-- 1 | 3
-- (more)
-- k | c
-- 3 | 1
-- (more)
-- k | c
-- 3 | 2
-- (more)
-- k | c
-- (no rows)
--! pages 1
SELECT k, c FROM t WHERE v > 1 PER PARTITION LIMIT 1 ALLOW FILTERING;
-- k | c
-- 1 | 2
-- (more)
-- k | c
-- 3 | 1
-- (more)
-- k | c
-- (no rows)
--! pages 1
SELECT count(*) FROM t;
-- count
-- 6

--! replica_rows 1
SELECT k, c FROM t;
-- k | c
-- 1 | 1
-- 1 | 2
-- 1 | 3
-- 2 | null
-- 3 | 1
-- 3 | 2
# A page ends where one read of a partition has ended.
--! pages 100
SELECT k, c FROM t WHERE k IN (1, 2, 3) PER PARTITION LIMIT 2;
-- k | c
-- 1 | 1
-- (more)
-- k | c
-- 1 | 2
-- 2 | null
-- 3 | 1
-- (more)
-- k | c
-- 3 | 2
SELECT k, c FROM t PER PARTITION LIMIT 2 LIMIT 4;
-- k | c
-- 1 | 1
-- 1 | 2
-- 2 | null
-- 3 | 1
SELECT k, c FROM t WHERE v > 2 ALLOW FILTERING;
-- k | c
-- 1 | 3
-- 3 | 1
-- 3 | 2
SELECT count(*), max(v) FROM t;
-- count | system.max(v)
-- 6 | 5
--! pages 2
SELECT k, c FROM t;
-- k | c
-- 1 | 1
-- 1 | 2
-- (more)
-- k | c
-- 1 | 3
-- 2 | null
-- (more)
-- k | c
-- 3 | 1
-- 3 | 2
-- (more)
-- k | c
-- (no rows)
--! pages 2
SELECT k, c FROM t PER PARTITION LIMIT 1;
-- k | c
-- 1 | 1
-- 2 | null
-- (more)
-- k | c
-- 3 | 1
