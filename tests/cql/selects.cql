# SELECT by partition key with slices, IN, order and limits.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int, a int, b int, c int, v text, PRIMARY KEY (k, a, b, c)) WITH CLUSTERING ORDER BY (a ASC, b DESC, c ASC);
-- CREATED TABLE ks.t
INSERT INTO t (k, a, b, c, v) VALUES (1, 1, 1, 1, 'p');
-- OK
INSERT INTO t (k, a, b, c, v) VALUES (1, 1, 1, 2, 'q');
-- OK
INSERT INTO t (k, a, b, c, v) VALUES (1, 1, 2, 1, 'r');
-- OK
INSERT INTO t (k, a, b, c, v) VALUES (1, 2, 1, 1, 's');
-- OK
INSERT INTO t (k, a, b, c, v) VALUES (1, 2, 3, 1, 't');
-- OK
INSERT INTO t (k, a, b, c, v) VALUES (1, 3, 1, 1, 'u');
-- OK
INSERT INTO t (k, a, b, c, v) VALUES (2, 1, 1, 1, 'x');
-- OK
INSERT INTO t (k, a, b, c, v) VALUES (2, 2, 2, 2, 'y');
-- OK

SELECT a, b, c FROM t WHERE k = 1;
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 1
-- 1 | 1 | 2
-- 2 | 3 | 1
-- 2 | 1 | 1
-- 3 | 1 | 1
SELECT a, b, c FROM t WHERE k = 1 ORDER BY a DESC;
-- a | b | c
-- 3 | 1 | 1
-- 2 | 1 | 1
-- 2 | 3 | 1
-- 1 | 1 | 2
-- 1 | 1 | 1
-- 1 | 2 | 1
SELECT a, b, c FROM t WHERE k = 1 ORDER BY a ASC, b DESC;
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 1
-- 1 | 1 | 2
-- 2 | 3 | 1
-- 2 | 1 | 1
-- 3 | 1 | 1
SELECT a, b, c FROM t WHERE k = 1 ORDER BY a DESC, b ASC, c DESC;
-- a | b | c
-- 3 | 1 | 1
-- 2 | 1 | 1
-- 2 | 3 | 1
-- 1 | 1 | 2
-- 1 | 1 | 1
-- 1 | 2 | 1
SELECT v FROM t WHERE k = 1 AND a = 1;
-- v
-- 'r'
-- 'p'
-- 'q'
SELECT v FROM t WHERE k = 1 AND a = 1 AND b = 1;
-- v
-- 'p'
-- 'q'
SELECT v FROM t WHERE k = 1 AND a = 1 AND b = 1 AND c = 2;
-- v
-- 'q'
SELECT v FROM t WHERE k = 1 AND a > 1;
-- v
-- 't'
-- 's'
-- 'u'
SELECT v FROM t WHERE k = 1 AND a >= 2 AND a < 3;
-- v
-- 't'
-- 's'
SELECT v FROM t WHERE k = 1 AND a > 3;
-- v
-- (no rows)
SELECT v FROM t WHERE k = 1 AND a > 2 AND a < 2;
-- v
-- (no rows)
SELECT v FROM t WHERE k = 1 AND a <= 1;
-- v
-- 'r'
-- 'p'
-- 'q'
SELECT v FROM t WHERE k = 1 AND a = 1 AND b > 1;
-- v
-- 'r'
SELECT v FROM t WHERE k = 1 AND a = 1 AND b >= 1;
-- v
-- 'r'
-- 'p'
-- 'q'
SELECT v FROM t WHERE k = 1 AND a = 1 AND b < 2;
-- v
-- 'p'
-- 'q'
SELECT v FROM t WHERE k = 1 AND a = 1 AND b <= 2 ORDER BY a DESC;
-- v
-- 'q'
-- 'p'
-- 'r'
SELECT v FROM t WHERE k = 1 AND a = 2 ORDER BY b ASC;
-- v
-- 's'
-- 't'
SELECT v FROM t WHERE k = 1 AND a IN (3, 1);
-- v
-- 'r'
-- 'p'
-- 'q'
-- 'u'
SELECT v FROM t WHERE k = 1 AND a IN (3, 1, 3) ORDER BY a DESC;
-- v
-- 'u'
-- 'q'
-- 'p'
-- 'r'
SELECT v FROM t WHERE k = 1 AND a IN (1, 2) AND b = 1;
-- v
-- 'p'
-- 'q'
-- 's'
SELECT v FROM t WHERE k = 1 AND a IN (1, 2) AND b IN (1, 3) AND c IN (1);
-- v
-- 'p'
-- 't'
-- 's'
SELECT v FROM t WHERE k = 1 AND a IN (1, 2) AND b > 1;
-- v
-- 'r'
-- 't'
SELECT v FROM t WHERE k = 1 AND a IN ();
-- v
-- (no rows)
SELECT v FROM t WHERE k = 1 AND (a = 1 AND b = 2);
-- error syntax: line 1:40 expected ')', found 'AND'
SELECT v FROM t WHERE k = 1 AND (a = 1) AND (b = 2);
-- v
-- 'r'

# Conditions on several columns.
SELECT a, b, c FROM t WHERE k = 1 AND (a, b) = (1, 1);
-- a | b | c
-- 1 | 1 | 1
-- 1 | 1 | 2
SELECT a, b, c FROM t WHERE k = 1 AND (a, b) > (1, 1);
-- a | b | c
-- 1 | 2 | 1
-- 2 | 3 | 1
-- 2 | 1 | 1
-- 3 | 1 | 1
SELECT a, b, c FROM t WHERE k = 1 AND (a, b) >= (1, 1);
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 1
-- 1 | 1 | 2
-- 2 | 3 | 1
-- 2 | 1 | 1
-- 3 | 1 | 1
SELECT a, b, c FROM t WHERE k = 1 AND (a, b, c) <= (2, 1, 1);
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 1
-- 1 | 1 | 2
-- 2 | 1 | 1
SELECT a, b, c FROM t WHERE k = 1 AND (a, b, c) < (2, 1, 1) AND (a, b) > (1, 1);
-- a | b | c
-- 1 | 2 | 1
SELECT a, b, c FROM t WHERE k = 1 AND (a, b) > (1, 1) AND a < 3;
-- a | b | c
-- 1 | 2 | 1
-- 2 | 3 | 1
-- 2 | 1 | 1
SELECT a, b, c FROM t WHERE k = 1 AND a = 1 AND (b, c) > (1, 1);
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 2
SELECT a, b, c FROM t WHERE k = 1 AND (a, b) IN ((3, 1), (1, 2), (3, 1), (9, 9));
-- a | b | c
-- 1 | 2 | 1
-- 3 | 1 | 1
SELECT a, b, c FROM t WHERE k = 1 AND (a, b) IN ((1, 1), (2, 1)) AND c = 1;
-- a | b | c
-- 1 | 1 | 1
-- 2 | 1 | 1
SELECT a, b, c FROM t WHERE k = 1 AND (a) > (1);
-- a | b | c
-- 2 | 3 | 1
-- 2 | 1 | 1
-- 3 | 1 | 1
--! bind int:1, int:1
SELECT a, b, c FROM t WHERE k = 1 AND (a, b) > (?, ?);
-- a | b | c
-- 1 | 2 | 1
-- 2 | 3 | 1
-- 2 | 1 | 1
-- 3 | 1 | 1
SELECT a FROM t WHERE k = 1 AND (a, b) > (1);
-- error invalid: line 1:42 Expected 2 elements in value tuple, but got 1
SELECT a FROM t WHERE k = 1 AND (a, c) > (1, 1);
-- error invalid: line 1:37 Clustering columns must appear in the PRIMARY KEY order in multi-column relations: (a, c) > (1, 1)
SELECT a FROM t WHERE k = 1 AND (b, a) > (1, 1);
-- error invalid: line 1:37 Clustering columns must appear in the PRIMARY KEY order in multi-column relations: (b, a) > (1, 1)
SELECT a FROM t WHERE k = 1 AND (a, v) > (1, 'x');
-- error invalid: line 1:37 Multi-column relations can only be applied to clustering columns but was applied to: v
SELECT a FROM t WHERE k = 1 AND (k, a) > (1, 1);
-- error invalid: line 1:34 Multi-column relations can only be applied to clustering columns but was applied to: k
SELECT a FROM t WHERE k = 1 AND (a, b) > ?;
-- error invalid: the statement takes 1 value, 0 given
SELECT a FROM t WHERE k = 1 AND (a, b) IN ?;
-- error invalid: the statement takes 1 value, 0 given
SELECT a FROM t WHERE k = 1 AND (b, c) > (1, 1);
-- error invalid: line 1:33 PRIMARY KEY column "b" cannot be restricted as preceding column "a" is not restricted
SELECT a FROM t WHERE k = 1 AND (a, b) > (1, 1) AND a = 1;
-- error invalid: line 1:53 a cannot be restricted by more than one relation if it includes an Equal
SELECT a FROM t WHERE k = 1 AND (a, b) > (1, 'x');
-- error invalid: line 1:46 expected int for column 'b', found string 'x'

# Several partitions.
SELECT k, v FROM t WHERE k IN (2, 1) AND a = 1 AND b = 1;
-- k | v
-- 1 | 'p'
-- 1 | 'q'
-- 2 | 'x'
SELECT k, v FROM t WHERE k IN (2, 1, 2, 7);
-- k | v
-- 1 | 'r'
-- 1 | 'p'
-- 1 | 'q'
-- 1 | 't'
-- 1 | 's'
-- 1 | 'u'
-- 2 | 'x'
-- 2 | 'y'
SELECT k, v FROM t WHERE k IN ();
-- k | v
-- (no rows)
--! bind int:2, int:1
SELECT k, v FROM t WHERE k IN (?, ?) LIMIT 3;
-- k | v
-- 1 | 'r'
-- 1 | 'p'
-- 1 | 'q'
SELECT k FROM t WHERE k IN ?;
-- error invalid: the statement takes 1 value, 0 given
--! bind null
SELECT k FROM t WHERE k IN (1, ?);
-- error invalid: Invalid null value in condition for column k
--! bind unset
SELECT k FROM t WHERE k = ?;
-- error invalid: Invalid unset value in condition for column k

# Limits.
SELECT v FROM t WHERE k = 1 LIMIT 2;
-- v
-- 'r'
-- 'p'
SELECT v FROM t WHERE k = 1 ORDER BY a DESC LIMIT 2;
-- v
-- 'u'
-- 's'
SELECT k, v FROM t WHERE k IN (1, 2) PER PARTITION LIMIT 1;
-- k | v
-- 1 | 'r'
-- 2 | 'x'
SELECT k, v FROM t PER PARTITION LIMIT 2;
-- k | v
-- 1 | 'r'
-- 1 | 'p'
-- 2 | 'x'
-- 2 | 'y'
SELECT k, v FROM t PER PARTITION LIMIT 2 LIMIT 3;
-- k | v
-- 1 | 'r'
-- 1 | 'p'
-- 2 | 'x'
SELECT v FROM t WHERE k = 1 LIMIT 0;
-- error invalid: line 1:35 LIMIT must be strictly positive
SELECT v FROM t WHERE k = 1 LIMIT -1;
-- error invalid: line 1:35 LIMIT must be strictly positive
SELECT v FROM t WHERE k = 1 LIMIT 99999999999;
-- error invalid: line 1:35 expected int for [limit], found integer 99999999999 (out of range)
SELECT v FROM t WHERE k = 1 PER PARTITION LIMIT 0;
-- error invalid: line 1:49 PER PARTITION LIMIT must be strictly positive
--! bind int:1
SELECT v FROM t WHERE k = 1 LIMIT ?;
-- v
-- 'r'
--! bind int:0
SELECT v FROM t WHERE k = 1 LIMIT ?;
-- error invalid: LIMIT must be strictly positive
--! bind null
SELECT v FROM t WHERE k = 1 LIMIT ?;
-- error invalid: Invalid null value of LIMIT
--! bind unset
SELECT v FROM t WHERE k = 1 AND a = 1 LIMIT ?;
-- v
-- 'r'
-- 'p'
-- 'q'
--! bind int:-4
SELECT v FROM t PER PARTITION LIMIT ?;
-- error invalid: PER PARTITION LIMIT must be strictly positive

# Order.
SELECT v FROM t ORDER BY a;
-- error invalid: line 1:26 ORDER BY is only supported when the partition key is restricted by an EQ or an IN.
SELECT v FROM t WHERE k IN (1, 2) ORDER BY a;
-- v
-- 'r'
-- 'p'
-- 'q'
-- 'x'
-- 't'
-- 's'
-- 'y'
-- 'u'
SELECT v FROM t WHERE k = 1 ORDER BY b;
-- error invalid: line 1:38 Order by currently only supports the ordering of columns following their declared order in the PRIMARY KEY
SELECT v FROM t WHERE k = 1 ORDER BY v;
-- error invalid: line 1:38 Order by is currently only supported on the clustered columns of the PRIMARY KEY, got v
SELECT v FROM t WHERE k = 1 ORDER BY k;
-- error invalid: line 1:38 Order by is currently only supported on the clustered columns of the PRIMARY KEY, got k
SELECT v FROM t WHERE k = 1 ORDER BY nope;
-- error invalid: line 1:38 Undefined column name nope in table ks.t
SELECT v FROM t WHERE k = 1 ORDER BY a, b ASC;
-- error invalid: line 1:41 Unsupported order by relation
SELECT v FROM t WHERE k = 1 ORDER BY a, c;
-- error invalid: line 1:41 Order by currently only supports the ordering of columns following their declared order in the PRIMARY KEY
SELECT v FROM t WHERE k = 1 AND a IN (1, 2) ORDER BY b;
-- error invalid: line 1:54 Order by currently only supports the ordering of columns following their declared order in the PRIMARY KEY

# What needs filtering, or can never be.
SELECT v FROM t WHERE v = 'x';
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.t (v)
SELECT v FROM t WHERE a = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING
SELECT v FROM t WHERE k = 1 AND b = 1;
-- error invalid: line 1:33 PRIMARY KEY column "b" cannot be restricted as preceding column "a" is not restricted
SELECT v FROM t WHERE k = 1 AND a > 1 AND b = 1;
-- error invalid: line 1:43 Clustering column "b" cannot be restricted (preceding column "a" is restricted by a non-EQ relation)
SELECT v FROM t WHERE k > 1;
-- error invalid: line 1:23 Only EQ and IN relation are supported on the partition key (unless you use the token() function or ALLOW FILTERING)
SELECT v FROM t WHERE k = 1 AND v = 'x';
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.t (v)
SELECT v FROM t WHERE k = 1 AND k = 2;
-- error invalid: line 1:33 k cannot be restricted by more than one relation if it includes an Equal
SELECT v FROM t WHERE k = 1 AND a = 1 AND a = 1;
-- error invalid: line 1:43 a cannot be restricted by more than one relation if it includes an Equal
SELECT v FROM t WHERE k = 1 AND a = 1 AND a > 1;
-- error invalid: line 1:33 a cannot be restricted by more than one relation if it includes an Equal
SELECT v FROM t WHERE k = 1 AND a IN (1) AND a < 5;
-- error invalid: line 1:33 a cannot be restricted by more than one relation if it includes a IN
SELECT v FROM t WHERE k = 1 AND a > 1 AND a > 2;
-- error invalid: line 1:43 More than one restriction was found for the start bound on a
SELECT v FROM t WHERE k = 1 AND a < 1 AND a <= 2;
-- error invalid: line 1:43 More than one restriction was found for the end bound on a
SELECT v FROM t WHERE k != 1;
-- error invalid: line 1:23 Only EQ and IN relation are supported on the partition key (unless you use the token() function or ALLOW FILTERING)
SELECT v FROM t WHERE k = 1 AND v CONTAINS 'x';
-- error invalid: line 1:33 Cannot use CONTAINS on non-collection column v
SELECT v FROM t WHERE k = 1 AND v CONTAINS KEY 'x';
-- error invalid: line 1:33 Cannot use CONTAINS KEY on non-map column v
SELECT v FROM t WHERE k = 1 AND a = null;
-- error invalid: Invalid null value in condition for column a
SELECT v FROM t WHERE k = 'x';
-- error invalid: line 1:27 expected int for column 'k', found string 'x'
SELECT v FROM t WHERE k = 1 AND a > 'x';
-- error invalid: line 1:37 expected int for column 'a', found string 'x'
SELECT v FROM t GROUP BY k;
-- v
-- 'r'
-- 'x'
