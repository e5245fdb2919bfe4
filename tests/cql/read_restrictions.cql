# WHERE: every kind of condition, on every kind of column.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE r (a int, b text, c int, d int, e int, s int STATIC, v int, w text, PRIMARY KEY ((a, b), c, d, e)) WITH CLUSTERING ORDER BY (c ASC, d DESC, e ASC);
-- CREATED TABLE ks.r
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'x', 1, 1, 1, 1, 'w1');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'x', 1, 1, 2, 2, 'w2');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'x', 1, 2, 1, 3, 'w0');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'x', 1, 2, 2, 4, 'w1');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'x', 2, 1, 1, 5, 'w2');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'x', 2, 1, 2, 6, 'w0');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'x', 2, 2, 1, 7, 'w1');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'x', 2, 2, 2, 8, 'w2');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'y', 1, 1, 1, 9, 'w0');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'y', 1, 1, 2, 10, 'w1');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'y', 1, 2, 1, 11, 'w2');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'y', 1, 2, 2, 12, 'w0');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'y', 2, 1, 1, 13, 'w1');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'y', 2, 1, 2, 14, 'w2');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'y', 2, 2, 1, 15, 'w0');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (1, 'y', 2, 2, 2, 16, 'w1');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (2, 'x', 1, 1, 1, 17, 'w2');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (2, 'x', 1, 1, 2, 18, 'w0');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (2, 'x', 1, 2, 1, 19, 'w1');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (2, 'x', 1, 2, 2, 20, 'w2');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (2, 'x', 2, 1, 1, 21, 'w0');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (2, 'x', 2, 1, 2, 22, 'w1');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (2, 'x', 2, 2, 1, 23, 'w2');
-- OK
INSERT INTO r (a, b, c, d, e, v, w) VALUES (2, 'x', 2, 2, 2, 24, 'w0');
-- OK
UPDATE r SET s = 100 WHERE a = 1 AND b = 'x';
-- OK
UPDATE r SET s = 300 WHERE a = 3 AND b = 'z';
-- OK

SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1;
-- v
-- 3
-- 4
-- 1
-- 2
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND d = 2;
-- v
-- 3
-- 4
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND d = 2 AND e = 1;
-- v
-- 3
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c IN (1, 2) AND d = 1;
-- v
-- 1
-- 2
-- 5
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c IN (2, 1) AND d IN (1, 2) AND e = 2;
-- v
-- 4
-- 2
-- 8
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c > 1;
-- v
-- 7
-- 8
-- 5
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c >= 1 AND c < 2;
-- v
-- 3
-- 4
-- 1
-- 2
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND d > 1;
-- v
-- 3
-- 4
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND d <= 1;
-- v
-- 1
-- 2
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND d >= 1 AND d <= 2 AND e = 1;
-- error invalid: line 1:77 Clustering column "e" cannot be restricted (preceding column "d" is restricted by a non-EQ relation)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c) = (1);
-- v
-- 3
-- 4
-- 1
-- 2
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) = (1, 2);
-- v
-- 3
-- 4
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d, e) = (1, 2, 1);
-- v
-- 3
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) > (1, 1);
-- v
-- 3
-- 4
-- 7
-- 8
-- 5
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) >= (1, 2);
-- v
-- 3
-- 4
-- 7
-- 8
-- 5
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) < (2, 1);
-- v
-- 3
-- 4
-- 1
-- 2
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) <= (1, 1);
-- v
-- 1
-- 2
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d, e) > (1, 2, 1);
-- v
-- 4
-- 7
-- 8
-- 5
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d, e) >= (1, 2, 1) AND (c, d, e) < (2, 1, 2);
-- v
-- 3
-- 4
-- 5
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) > (1, 1) AND (c) < (2);
-- v
-- 3
-- 4
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND (d, e) > (1, 1);
-- v
-- 3
-- 4
-- 2
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND (d, e) IN ((1, 1), (2, 2));
-- v
-- 4
-- 1
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) IN ((1, 1), (2, 2));
-- v
-- 1
-- 2
-- 7
-- 8
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d, e) IN ((1, 1, 1), (2, 2, 2), (9, 9, 9));
-- v
-- 1
-- 8
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) IN ((1, 1)) AND e = 2;
-- v
-- 2
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c IN ();
-- v
-- (no rows)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) IN ();
-- v
-- (no rows)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND e = 1;
-- error invalid: line 1:55 PRIMARY KEY column "e" cannot be restricted as preceding column "d" is not restricted
SELECT v FROM r WHERE a = 1 AND b = 'x' AND d = 1;
-- error invalid: line 1:45 PRIMARY KEY column "d" cannot be restricted as preceding column "c" is not restricted
SELECT v FROM r WHERE a = 1 AND b = 'x' AND e = 1;
-- error invalid: line 1:45 PRIMARY KEY column "e" cannot be restricted as preceding column "c" is not restricted
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c > 1 AND d = 1;
-- error invalid: line 1:55 Clustering column "d" cannot be restricted (preceding column "c" is restricted by a non-EQ relation)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = null;
-- error invalid: Invalid null value in condition for column c
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 'x';
-- error invalid: line 1:49 expected int for column 'c', found string 'x'
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND c = 2;
-- error invalid: line 1:55 c cannot be restricted by more than one relation if it includes an Equal
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c > 1 AND c > 2;
-- error invalid: line 1:55 More than one restriction was found for the start bound on c
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND c > 0;
-- error invalid: line 1:45 c cannot be restricted by more than one relation if it includes an Equal
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) > (1, 1) AND c > 0;
-- error invalid: line 1:65 More than one restriction was found for the start bound on c
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (d, c) = (1, 1);
-- error invalid: line 1:49 Clustering columns must appear in the PRIMARY KEY order in multi-column relations: (d, c) = (1, 1)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, c) = (1, 1);
-- error invalid: line 1:49 Column "c" appeared twice in a relation: (c, c) = (1, 1)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, e) = (1, 1);
-- error invalid: line 1:49 Clustering columns must appear in the PRIMARY KEY order in multi-column relations: (c, e) = (1, 1)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) = (1);
-- error invalid: line 1:54 Expected 2 elements in value tuple, but got 1
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (c, d) = (1, 2, 3);
-- error invalid: line 1:54 Expected 2 elements in value tuple, but got 3
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (v, c) = (1, 1);
-- error invalid: line 1:46 Multi-column relations can only be applied to clustering columns but was applied to: v
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (a, b) = (1, 'x');
-- error invalid: line 1:46 Multi-column relations can only be applied to clustering columns but was applied to: a
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c != 1;
-- v
-- 7
-- 8
-- 5
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c LIKE 'x%';
-- error invalid: line 1:45 LIKE restriction is only supported on properly indexed columns. c LIKE 'x%' is not valid.
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c IS NOT NULL;
-- error invalid: line 1:45 Unsupported restriction: c IS NOT NULL
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c CONTAINS 1;
-- error invalid: line 1:45 Cannot use CONTAINS on non-collection column c
SELECT v FROM r WHERE a = 1 AND b = 'x' AND w LIKE '%w%';
-- error invalid: line 1:45 LIKE restriction is only supported on properly indexed columns. w LIKE '%w%' is not valid. Make an index, or use ALLOW FILTERING.
SELECT v FROM r WHERE a = 1 AND b = 'x' AND v = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (v)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND w = 'w1';
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (w)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND s = 100;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (s)

# With ALLOW FILTERING.
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND e = 1 ALLOW FILTERING;
-- v
-- 3
-- 1
SELECT v FROM r WHERE a = 1 AND b = 'x' AND d = 1 ALLOW FILTERING;
-- v
-- 1
-- 2
-- 5
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND e = 1 ALLOW FILTERING;
-- v
-- 3
-- 1
-- 7
-- 5
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c > 1 AND d = 1 ALLOW FILTERING;
-- v
-- 5
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (d, e) = (1, 1) ALLOW FILTERING;
-- v
-- 1
-- 5
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (d, e) > (1, 1) ALLOW FILTERING;
-- v
-- 3
-- 4
-- 2
-- 7
-- 8
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND (d, e) IN ((1, 1), (2, 2)) ALLOW FILTERING;
-- v
-- 4
-- 1
-- 8
-- 5
SELECT v FROM r WHERE a = 1 AND b = 'x' AND v = 1 ALLOW FILTERING;
-- v
-- 1
SELECT v FROM r WHERE a = 1 AND b = 'x' AND v > 3 AND v <= 5 ALLOW FILTERING;
-- v
-- 4
-- 5
SELECT v FROM r WHERE a = 1 AND b = 'x' AND w = 'w1' ALLOW FILTERING;
-- v
-- 4
-- 1
-- 7
SELECT v FROM r WHERE a = 1 AND b = 'x' AND w IN ('w1', 'w2') ALLOW FILTERING;
-- v
-- 4
-- 1
-- 2
-- 7
-- 8
-- 5
SELECT v FROM r WHERE a = 1 AND b = 'x' AND s = 100 ALLOW FILTERING;
-- v
-- 3
-- 4
-- 1
-- 2
-- 7
-- 8
-- 5
-- 6
SELECT v FROM r WHERE a = 1 AND b = 'x' AND s > 100 ALLOW FILTERING;
-- v
-- (no rows)
SELECT v FROM r WHERE a = 1 AND b = 'x' AND v = null ALLOW FILTERING;
-- error invalid: Invalid null value in condition for column v
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c = 1 AND v > 1 AND w = 'w2' ALLOW FILTERING;
-- v
-- 2
SELECT v FROM r WHERE a = 1 AND b = 'x' AND c IN (1, 2) AND v = 5 ALLOW FILTERING;
-- v
-- 5

# Partition keys.
SELECT a, b, v FROM r WHERE a = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (a)
SELECT a, b, v FROM r WHERE b = 'x';
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (b)
SELECT a, b, v FROM r WHERE a = 1 AND c = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (a)
SELECT a, b, v FROM r WHERE a > 1;
-- error invalid: line 1:29 Only EQ and IN relation are supported on the partition key (unless you use the token() function or ALLOW FILTERING)
SELECT a, b, v FROM r WHERE a = 1 AND b > 'x';
-- error invalid: line 1:39 Only EQ and IN relation are supported on the partition key (unless you use the token() function or ALLOW FILTERING)
SELECT a, b, v FROM r WHERE a IN (1, 2);
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (a)
SELECT a, b, v FROM r WHERE c = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING
SELECT a, b, v FROM r WHERE v = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (v)
SELECT a, b, v FROM r WHERE s = 100;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (s)
SELECT a, b, v FROM r WHERE a = 1 AND b IN ('x', 'y') AND c = 1 AND d = 1 AND e = 1;
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'y' | 9
SELECT a, b, v FROM r WHERE a IN (1, 2) AND b IN ('x', 'y') AND c = 1 AND d = 1 AND e = 1;
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'y' | 9
-- 2 | 'x' | 17
SELECT a, b, v FROM r WHERE a IN (2, 1, 2) AND b = 'x' AND c = 2 AND d = 2 AND e = 2;
-- a | b | v
-- 1 | 'x' | 8
-- 2 | 'x' | 24
SELECT a, b, v FROM r WHERE a IN () AND b = 'x';
-- a | b | v
-- (no rows)
SELECT a, b, v FROM r WHERE a = null AND b = 'x';
-- error invalid: Invalid null value in condition for column a
SELECT a, b, v FROM r WHERE a = 1 AND b = null;
-- error invalid: Invalid null value in condition for column b
SELECT a, b, v FROM r WHERE token(a, b) > token(1, 'x') AND c = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING
SELECT a, b, v FROM r WHERE token(a, b) = token(1, 'x');
-- a | b | v
-- 1 | 'x' | 3
-- 1 | 'x' | 4
-- 1 | 'x' | 1
-- 1 | 'x' | 2
-- 1 | 'x' | 7
-- 1 | 'x' | 8
-- 1 | 'x' | 5
-- 1 | 'x' | 6
SELECT a, b, v FROM r WHERE token(a) > 1;
-- error invalid: line 1:29 The token() function must contains only partition key components, in their order
SELECT a, b, v FROM r WHERE token(b, a) > 1;
-- error invalid: line 1:29 The token() function must contains only partition key components, in their order
SELECT a, b, v FROM r WHERE token(a, b) > token(1);
-- error invalid: line 1:43 token() takes 2 arguments, 1 given
SELECT a, b, v FROM r WHERE token(a, b) > 0 AND token(a, b) <= 0;
-- a | b | v
-- (no rows)
SELECT a, b, v FROM r WHERE token(a, b) > 'x';
-- error invalid: line 1:43 expected bigint for the partition key token, found string 'x'
SELECT a, b, v FROM r WHERE token(a, b) != 1;
-- error invalid: line 1:29 Unsupported "!=" relation: token(a, b) != 1
SELECT a, b, v FROM r WHERE token(a, b) > 0 AND a = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.r (a)
SELECT a, b, v FROM r WHERE token(a, b) >= -9223372036854775808 AND token(a, b) < 9223372036854775807;
-- a | b | v
-- 2 | 'x' | 19
-- 2 | 'x' | 20
-- 2 | 'x' | 17
-- 2 | 'x' | 18
-- 2 | 'x' | 23
-- 2 | 'x' | 24
-- 2 | 'x' | 21
-- 2 | 'x' | 22
-- 3 | 'z' | null
-- 1 | 'x' | 3
-- 1 | 'x' | 4
-- 1 | 'x' | 1
-- 1 | 'x' | 2
-- 1 | 'x' | 7
-- 1 | 'x' | 8
-- 1 | 'x' | 5
-- 1 | 'x' | 6
-- 1 | 'y' | 11
-- 1 | 'y' | 12
-- 1 | 'y' | 9
-- 1 | 'y' | 10
-- 1 | 'y' | 15
-- 1 | 'y' | 16
-- 1 | 'y' | 13
-- 1 | 'y' | 14
SELECT a, b, v FROM r WHERE a = 3 AND b = 'z';
-- a | b | v
-- 3 | 'z' | null
SELECT a, b, v FROM r WHERE nope = 1;
-- error invalid: line 1:29 Undefined column name nope in table ks.r
SELECT a, b, v FROM r WHERE a = 1 ALLOW FILTERING;
-- a | b | v
-- 1 | 'x' | 3
-- 1 | 'x' | 4
-- 1 | 'x' | 1
-- 1 | 'x' | 2
-- 1 | 'x' | 7
-- 1 | 'x' | 8
-- 1 | 'x' | 5
-- 1 | 'x' | 6
-- 1 | 'y' | 11
-- 1 | 'y' | 12
-- 1 | 'y' | 9
-- 1 | 'y' | 10
-- 1 | 'y' | 15
-- 1 | 'y' | 16
-- 1 | 'y' | 13
-- 1 | 'y' | 14
SELECT a, b, v FROM r WHERE b = 'x' ALLOW FILTERING;
-- a | b | v
-- 2 | 'x' | 19
-- 2 | 'x' | 20
-- 2 | 'x' | 17
-- 2 | 'x' | 18
-- 2 | 'x' | 23
-- 2 | 'x' | 24
-- 2 | 'x' | 21
-- 2 | 'x' | 22
-- 1 | 'x' | 3
-- 1 | 'x' | 4
-- 1 | 'x' | 1
-- 1 | 'x' | 2
-- 1 | 'x' | 7
-- 1 | 'x' | 8
-- 1 | 'x' | 5
-- 1 | 'x' | 6
SELECT a, b, v FROM r WHERE a = 1 AND c = 1 AND d = 1 AND e = 1 ALLOW FILTERING;
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'y' | 9
SELECT a, b, v FROM r WHERE a > 1 ALLOW FILTERING;
-- a | b | v
-- 2 | 'x' | 19
-- 2 | 'x' | 20
-- 2 | 'x' | 17
-- 2 | 'x' | 18
-- 2 | 'x' | 23
-- 2 | 'x' | 24
-- 2 | 'x' | 21
-- 2 | 'x' | 22
-- 3 | 'z' | null
SELECT a, b, v FROM r WHERE c = 1 AND e = 2 ALLOW FILTERING;
-- a | b | v
-- 2 | 'x' | 20
-- 2 | 'x' | 18
-- 1 | 'x' | 4
-- 1 | 'x' | 2
-- 1 | 'y' | 12
-- 1 | 'y' | 10
SELECT a, b, v FROM r WHERE v = 1 ALLOW FILTERING;
-- a | b | v
-- 1 | 'x' | 1
SELECT a, b, v FROM r WHERE v IN (1, 9, 17) ALLOW FILTERING;
-- a | b | v
-- 2 | 'x' | 17
-- 1 | 'x' | 1
-- 1 | 'y' | 9
SELECT a, b, v FROM r WHERE s = 100 AND c = 1 AND d = 1 ALLOW FILTERING;
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'x' | 2
SELECT a, b, v FROM r WHERE token(a, b) > token(1, 'x') AND v > 3 ALLOW FILTERING;
-- a | b | v
-- 1 | 'y' | 11
-- 1 | 'y' | 12
-- 1 | 'y' | 9
-- 1 | 'y' | 10
-- 1 | 'y' | 15
-- 1 | 'y' | 16
-- 1 | 'y' | 13
-- 1 | 'y' | 14
SELECT a, b, v FROM r WHERE w = 'w0' AND d = 1 ALLOW FILTERING;
-- a | b | v
-- 2 | 'x' | 18
-- 2 | 'x' | 21
-- 1 | 'x' | 6
-- 1 | 'y' | 9

# Bind markers.
--! bind list<int>:[1, 2]
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND c IN ? AND d = 1;
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'x' | 2
-- 1 | 'x' | 5
-- 1 | 'x' | 6
--! bind list<int>:[]
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND c IN ?;
-- a | b | v
-- (no rows)
--! bind null
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND c IN ?;
-- error invalid: Invalid null value in condition for column c
--! bind unset
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND c IN ?;
-- error invalid: Invalid unset value in condition for column c
--! bind int:1, int:2
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND c IN (?, ?) AND d = 1 AND e = 1;
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'x' | 5
--! bind tuple<int, int>:(1, 2)
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND (c, d) = ?;
-- a | b | v
-- 1 | 'x' | 3
-- 1 | 'x' | 4
--! bind tuple<int, int>:(1, 1)
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND (c, d) > ?;
-- a | b | v
-- 1 | 'x' | 3
-- 1 | 'x' | 4
-- 1 | 'x' | 7
-- 1 | 'x' | 8
-- 1 | 'x' | 5
-- 1 | 'x' | 6
--! bind tuple<int, int>:(1, 1), tuple<int, int>:(2, 2)
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND (c, d) IN (?, ?);
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'x' | 2
-- 1 | 'x' | 7
-- 1 | 'x' | 8
--! bind list<tuple<int, int>>:[(1, 1), (2, 2)]
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND (c, d) IN ?;
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'x' | 2
-- 1 | 'x' | 7
-- 1 | 'x' | 8
--! bind int:1, int:2
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND (c, d) = (?, ?);
-- a | b | v
-- 1 | 'x' | 3
-- 1 | 'x' | 4
--! bind tuple<int, int>:(1, null)
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND (c, d) = ?;
-- error invalid: Invalid null value in condition for column d
--! bind int:1, text:x, int:2
SELECT a, b, v FROM r WHERE a = ? AND b = ? AND c = ?;
-- a | b | v
-- 1 | 'x' | 7
-- 1 | 'x' | 8
-- 1 | 'x' | 5
-- 1 | 'x' | 6
--! bind a=int:1, b=text:x
SELECT a, b, v FROM r WHERE a = :a AND b = :b AND c = 1 AND d = 1;
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'x' | 2
--! bind list<int>:[1, 2], list<text>:['x', 'y']
SELECT a, b, v FROM r WHERE a IN ? AND b IN ? AND c = 1 AND d = 1 AND e = 1;
-- a | b | v
-- 1 | 'x' | 1
-- 1 | 'y' | 9
-- 2 | 'x' | 17
--! bind int:1, text:x
SELECT a, b, v FROM r WHERE token(a, b) = token(?, ?);
-- a | b | v
-- 1 | 'x' | 3
-- 1 | 'x' | 4
-- 1 | 'x' | 1
-- 1 | 'x' | 2
-- 1 | 'x' | 7
-- 1 | 'x' | 8
-- 1 | 'x' | 5
-- 1 | 'x' | 6
--! bind bigint:0
SELECT a, b, v FROM r WHERE token(a, b) > ? AND token(a, b) < 0;
-- a | b | v
-- (no rows)
--! bind null
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND c = ?;
-- error invalid: Invalid null value in condition for column c
--! bind unset
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND c = ?;
-- error invalid: Invalid unset value in condition for column c
--! bind text:x
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND c = ?;
-- error invalid: bind marker 1 (c): int takes 4 bytes, not 1
--! bind int:1
SELECT a, b, v FROM r WHERE a = 1 AND b = 'x' AND c = ? AND d = ?;
-- error invalid: the statement takes 2 values, 1 given

# Static columns.
SELECT a, b, s FROM r WHERE a = 3 AND b = 'z';
-- a | b | s
-- 3 | 'z' | 300
SELECT a, b, c, s FROM r WHERE a = 3 AND b = 'z';
-- a | b | c | s
-- 3 | 'z' | null | 300
SELECT s FROM r WHERE a = 3 AND b = 'z' AND c = 1;
-- s
-- (no rows)
SELECT DISTINCT a, b, s FROM r WHERE a = 1 AND b = 'x';
-- a | b | s
-- 1 | 'x' | 100
SELECT DISTINCT a, b FROM r WHERE a = 1 AND b = 'x' AND c = 1;
-- error invalid: line 1:1 SELECT DISTINCT with WHERE clause only supports restriction by partition key and/or static columns.
SELECT DISTINCT a FROM r WHERE token(a, b) = token(1, 'x');
-- error invalid: line 1:1 SELECT DISTINCT queries must request all the partition key columns (missing b)
SELECT DISTINCT a, b, v FROM r;
-- error invalid: line 1:1 SELECT DISTINCT queries must only request partition key columns and/or static columns (not v)
SELECT DISTINCT a, b, s FROM r WHERE s = 300 ALLOW FILTERING;
-- a | b | s
-- 3 | 'z' | 300
SELECT a, b, s FROM r WHERE s > 100 ALLOW FILTERING;
-- a | b | s
-- 3 | 'z' | 300

# The empty text is a part of a key like any other; only a partition key of one column may not be empty.
CREATE TABLE parts (a text, b text, c text, d text, v int, PRIMARY KEY ((a, b), c, d));
-- CREATED TABLE ks.parts
INSERT INTO parts (a, b, c, d, v) VALUES ('x', '', '', '', 1);
-- OK
INSERT INTO parts (a, b, c, d, v) VALUES ('x', '', '', 'e', 2);
-- OK
INSERT INTO parts (a, b, c, d, v) VALUES ('x', '', 'f', '', 3);
-- OK
INSERT INTO parts (a, b, c, d, v) VALUES ('', '', 'f', '', 4);
-- OK
SELECT * FROM parts WHERE a = 'x' AND b = '';
-- a | b | c | d | v
-- 'x' | '' | '' | '' | 1
-- 'x' | '' | '' | 'e' | 2
-- 'x' | '' | 'f' | '' | 3
SELECT v FROM parts WHERE a = 'x' AND b IN ('', 'y') AND c = '';
-- v
-- 1
-- 2
SELECT v FROM parts WHERE a = 'x' AND b = '' AND c > '';
-- v
-- 3
SELECT v FROM parts WHERE a = 'x' AND b = '' AND (c, d) > ('', '');
-- v
-- 2
-- 3
SELECT v FROM parts WHERE a = 'x' AND b = '' AND (c, d) IN (('', ''), ('f', ''));
-- v
-- 1
-- 3
SELECT v FROM parts WHERE a = '' AND b = '';
-- v
-- 4
SELECT v FROM parts WHERE token(a, b) = token('', '');
-- v
-- 4
SELECT v FROM parts WHERE a = '' ALLOW FILTERING;
-- v
-- 4
UPDATE parts SET v = 5 WHERE a = '' AND b = '' AND c = 'f' AND d = '';
-- OK
DELETE FROM parts WHERE a = 'x' AND b = '' AND c = '';
-- OK
SELECT v FROM parts;
-- v
-- 3
-- 5
CREATE TABLE one (k text PRIMARY KEY);
-- CREATED TABLE ks.one
INSERT INTO one (k) VALUES ('a');
-- OK
SELECT k FROM one WHERE k = '';
-- error invalid: ks.one: key column k may not be empty
SELECT k FROM one WHERE token(k) > token('');
-- k
-- 'a'
SELECT token('') FROM one;
-- system.token('')
-- -9223372036854775808
SELECT k FROM one WHERE token(k) > 0 AND k = '' ALLOW FILTERING;
-- k
-- (no rows)
SELECT count(*) FROM one WHERE token(k) = token('a') AND k IN ('', 'a') ALLOW FILTERING;
-- count
-- 1
