# Secondary indexes: CREATE and DROP INDEX, and what they answer.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int, c int, d text, s int static, v int, w text, l list<int>, se set<text>, m map<text,int>, f frozen<list<int>>, PRIMARY KEY ((k), c, d));
-- CREATED TABLE ks.t
CREATE INDEX ON t (v);
-- UPDATED TABLE ks.t
CREATE INDEX ON t (v);
-- error invalid: Index t_v_idx_1 is a duplicate of existing index t_v_idx
CREATE INDEX IF NOT EXISTS ON t (v);
-- OK
CREATE INDEX t_v_idx ON t (w);
-- error invalid: Index 't_v_idx' already exists
CREATE INDEX IF NOT EXISTS t_v_idx ON t (w);
-- OK
CREATE INDEX w1 ON t (w) USING 'sai';
-- UPDATED TABLE ks.t
CREATE CUSTOM INDEX w2 ON t (w) USING 'StorageAttachedIndex' WITH OPTIONS = {'case_sensitive': 'false', 'normalize': 'true'};
-- error invalid: Cannot create more than one storage-attached index on the same column: w
CREATE CUSTOM INDEX w3 ON t (w);
-- error invalid: line 1:1 CUSTOM index requires specifying the index class
CREATE INDEX ON t (k);
-- error invalid: Cannot create secondary index on the only partition key column k
CREATE INDEX ON t (c);
-- UPDATED TABLE ks.t
CREATE INDEX ON t (d);
-- UPDATED TABLE ks.t
CREATE INDEX ON t (s);
-- UPDATED TABLE ks.t
CREATE INDEX ON t (l);
-- UPDATED TABLE ks.t
CREATE INDEX ON t (se);
-- UPDATED TABLE ks.t
CREATE INDEX ON t (m);
-- UPDATED TABLE ks.t
CREATE INDEX ON t (keys(m));
-- UPDATED TABLE ks.t
CREATE INDEX ON t (entries(m));
-- UPDATED TABLE ks.t
CREATE INDEX ON t (f);
-- error invalid: Cannot create values() index on frozen column f. Frozen collections are immutable and must be fully indexed by using the 'full(f)' modifier
CREATE INDEX ON t (full(f));
-- UPDATED TABLE ks.t
CREATE INDEX ON t (nosuch);
-- error invalid: Undefined column name nosuch in table ks.t
CREATE INDEX ON nosuch (v);
-- error invalid: line 1:17 Table 'nosuch' doesn't exist
CREATE INDEX ON t (keys(v));
-- error invalid: Cannot create keys() index on v. Non-collection columns only support simple indexes
CREATE INDEX ON t (full(m));
-- error invalid: full() indexes can only be created on frozen collections
CREATE INDEX "Quoted Name" ON t (v);
-- error invalid: Index Quoted Name is a duplicate of existing index t_v_idx
CREATE CUSTOM INDEX zz ON t (v) USING 'nosuch';
-- error config: Unable to find custom indexer class 'nosuch'
CREATE CUSTOM INDEX zz ON t (v) USING 'sai' WITH OPTIONS = {'foo': 'bar'};
-- error config: Properties specified [foo] are not understood by StorageAttachedIndex
CREATE CUSTOM INDEX zz ON t (v) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'};
-- error invalid: CQL type int cannot be analyzed.
CREATE CUSTOM INDEX ii ON t (v) USING 'sai';
-- UPDATED TABLE ks.t
CREATE CUSTOM INDEX ii2 ON t (v) USING 'org.apache.cassandra.index.sai.StorageAttachedIndex';
-- error invalid: Cannot create more than one storage-attached index on the same column: v
SELECT table_name, index_name, kind, options FROM system_schema.indexes WHERE keyspace_name = 'ks';
-- table_name | index_name | kind | options
-- 't' | 'ii' | 'CUSTOM' | {'class_name': 'sai', 'target': 'v'}
-- 't' | 't_c_idx' | 'COMPOSITES' | {'target': 'c'}
-- 't' | 't_d_idx' | 'COMPOSITES' | {'target': 'd'}
-- 't' | 't_f_idx' | 'COMPOSITES' | {'target': 'full(f)'}
-- 't' | 't_l_idx' | 'COMPOSITES' | {'target': 'values(l)'}
-- 't' | 't_m_idx' | 'COMPOSITES' | {'target': 'values(m)'}
-- 't' | 't_m_idx_1' | 'COMPOSITES' | {'target': 'keys(m)'}
-- 't' | 't_m_idx_2' | 'COMPOSITES' | {'target': 'entries(m)'}
-- 't' | 't_s_idx' | 'COMPOSITES' | {'target': 's'}
-- 't' | 't_se_idx' | 'COMPOSITES' | {'target': 'values(se)'}
-- 't' | 't_v_idx' | 'COMPOSITES' | {'target': 'v'}
-- 't' | 'w1' | 'CUSTOM' | {'class_name': 'sai', 'target': 'w'}
DESCRIBE INDEX t_v_idx;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'index' | 't_v_idx' | 'CREATE INDEX t_v_idx ON ks.t (v);'
DESCRIBE INDEX w2;
-- error invalid: line 1:16 Table for existing index 'w2' not found in 'ks'
DESCRIBE t_v_idx;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'index' | 't_v_idx' | 'CREATE INDEX t_v_idx ON ks.t (v);'
INSERT INTO t (k,c,d,s,v,w,l,se,m,f) VALUES (1,1,'a',10,5,'Foo',[1,2],{'x','y'},{'a':1,'b':2},[1,2]);
-- OK
INSERT INTO t (k,c,d,s,v,w,l,se,m,f) VALUES (1,2,'b',10,6,'bar',[2,3],{'y'},{'a':2},[3]);
-- OK
INSERT INTO t (k,c,d,s,v,w) VALUES (2,1,'a',20,5,'foo');
-- OK
INSERT INTO t (k,c,d,v) VALUES (3,1,'a',7);
-- OK
SELECT k,c FROM t WHERE v = 5;
-- k | c
-- 1 | 1
-- 2 | 1
SELECT k,c FROM t WHERE v > 5;
-- k | c
-- 1 | 2
-- 3 | 1
SELECT k,c FROM t WHERE v = 5 AND w = 'foo';
-- k | c
-- 2 | 1
SELECT k,c FROM t WHERE v = 5 AND w = 'foo' ALLOW FILTERING;
-- k | c
-- 2 | 1
SELECT k,c FROM t WHERE s = 10;
-- k | c
-- 1 | 1
-- 1 | 2
SELECT k,c FROM t WHERE l CONTAINS 2;
-- k | c
-- 1 | 1
-- 1 | 2
SELECT k,c FROM t WHERE se CONTAINS 'y';
-- k | c
-- 1 | 1
-- 1 | 2
SELECT k,c FROM t WHERE m CONTAINS 2;
-- k | c
-- 1 | 1
-- 1 | 2
SELECT k,c FROM t WHERE m CONTAINS KEY 'a';
-- k | c
-- 1 | 1
-- 1 | 2
SELECT k,c FROM t WHERE m['a'] = 2;
-- k | c
-- 1 | 2
SELECT k,c FROM t WHERE f = [3];
-- k | c
-- 1 | 2
SELECT k,c FROM t WHERE c = 1;
-- k | c
-- 1 | 1
-- 2 | 1
-- 3 | 1
SELECT k,c FROM t WHERE d = 'a';
-- k | c
-- 1 | 1
-- 2 | 1
-- 3 | 1
SELECT k,c FROM t WHERE c > 1;
-- k | c
-- 1 | 2
SELECT k,c FROM t WHERE v IN (5, 6);
-- k | c
-- 1 | 1
-- 1 | 2
-- 2 | 1
SELECT k,c FROM t WHERE v = 5 OR w = 'x';
-- error syntax: line 1:31 expected AND, GROUP, ORDER, PER, LIMIT, ALLOW or end of statement, found 'OR'
SELECT k,c FROM t WHERE v != 5;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING
SELECT k,c FROM t WHERE k = 1 AND v = 5;
-- k | c
-- 1 | 1
SELECT k,c FROM t WHERE k = 1 AND v > 5;
-- k | c
-- 1 | 2
SELECT k,c FROM t WHERE k = 1 AND w = 'bar';
-- k | c
-- 1 | 2
SELECT k,c FROM t WHERE k IN (1,2) AND v = 5;
-- k | c
-- 1 | 1
-- 2 | 1
SELECT k,c FROM t WHERE k = 1 AND v = 5 ORDER BY c DESC;
-- k | c
-- 1 | 1
SELECT count(*) FROM t WHERE v = 5;
-- count
-- 2
SELECT DISTINCT k FROM t WHERE v = 5;
-- k
-- 1
-- 2
SELECT k,c FROM t WHERE token(k) > 0 AND v = 5;
-- k | c
-- (no rows)
SELECT k,c FROM t WHERE v = null;
-- error invalid: Invalid null value in condition for column v
SELECT k,c FROM t WHERE v = 5 LIMIT 1;
-- k | c
-- 1 | 1
SELECT k,c FROM t WHERE v = 5 PER PARTITION LIMIT 1;
-- k | c
-- 1 | 1
-- 2 | 1
SELECT k,c FROM t WHERE w LIKE 'f%';
-- k | c
-- 2 | 1
ALTER TABLE t DROP v;
-- error invalid: Cannot drop column v because it has dependent secondary indexes (ii, t_v_idx)
ALTER TABLE t RENAME c TO cc;
-- error invalid: Can't rename column c because it has dependent secondary indexes (t_c_idx)
SELECT index_name, options FROM system_schema.indexes WHERE keyspace_name = 'ks' AND table_name='t';
-- index_name | options
-- 'ii' | {'class_name': 'sai', 'target': 'v'}
-- 't_c_idx' | {'target': 'c'}
-- 't_d_idx' | {'target': 'd'}
-- 't_f_idx' | {'target': 'full(f)'}
-- 't_l_idx' | {'target': 'values(l)'}
-- 't_m_idx' | {'target': 'values(m)'}
-- 't_m_idx_1' | {'target': 'keys(m)'}
-- 't_m_idx_2' | {'target': 'entries(m)'}
-- 't_s_idx' | {'target': 's'}
-- 't_se_idx' | {'target': 'values(se)'}
-- 't_v_idx' | {'target': 'v'}
-- 'w1' | {'class_name': 'sai', 'target': 'w'}
DROP INDEX nosuch;
-- error invalid: Index 'ks.nosuch' doesn't exist
DROP INDEX IF EXISTS nosuch;
-- OK
DROP INDEX t_v_idx;
-- UPDATED TABLE ks.t
DROP INDEX ks.w1;
-- UPDATED TABLE ks.t
DROP TABLE t;
-- DROPPED TABLE ks.t
SELECT table_name, index_name, kind, options FROM system_schema.indexes WHERE keyspace_name = 'ks';
-- table_name | index_name | kind | options
-- (no rows)
CREATE TABLE u (a int, b int, c int, v int, w text, x text, dd double, dt timestamp, i inet, PRIMARY KEY ((a, b), c));
-- CREATED TABLE ks.u
CREATE CUSTOM INDEX u_a ON u (a) USING 'sai';
-- UPDATED TABLE ks.u
CREATE INDEX ON u (b);
-- UPDATED TABLE ks.u
CREATE CUSTOM INDEX u_v ON u (v) USING 'StorageAttachedIndex';
-- UPDATED TABLE ks.u
CREATE INDEX ua ON u (w) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'};
-- UPDATED TABLE ks.u
CREATE CUSTOM INDEX ux ON u (x) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false', 'normalize': 'true', 'ascii': 'true'};
-- UPDATED TABLE ks.u
CREATE CUSTOM INDEX ux2 ON u (x) USING 'sai';
-- error invalid: Cannot create more than one storage-attached index on the same column: x
CREATE INDEX ux2 ON u (x) USING 'legacy_local_table';
-- UPDATED TABLE ks.u
INSERT INTO u (a,b,c,v,w,x) VALUES (1,1,1,5,'Foo','Ärger');
-- OK
INSERT INTO u (a,b,c,v,w,x) VALUES (1,2,1,6,'foo','arger');
-- OK
INSERT INTO u (a,b,c,v,w,x) VALUES (2,2,1,7,'BAR','ARGER');
-- OK
SELECT a,b,c FROM u WHERE a = 1;
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 1
SELECT a,b,c FROM u WHERE b = 2;
-- a | b | c
-- 2 | 2 | 1
-- 1 | 2 | 1
SELECT a,b,c FROM u WHERE a = 1 AND b > 1;
-- a | b | c
-- 1 | 2 | 1
SELECT a,b,c FROM u WHERE a > 1;
-- a | b | c
-- 2 | 2 | 1
SELECT a,b,c FROM u WHERE v > 5;
-- a | b | c
-- 2 | 2 | 1
-- 1 | 2 | 1
SELECT a,b,c FROM u WHERE v >= 5 AND v < 7;
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 1
SELECT a,b,c FROM u WHERE v > 5 AND w = 'FOO';
-- a | b | c
-- 1 | 2 | 1
SELECT a,b,c FROM u WHERE v = 5 AND c = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.u (c)
SELECT a,b,c FROM u WHERE w = 'FOO';
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 1
SELECT a,b,c FROM u WHERE w > 'a';
-- a | b | c
-- 2 | 2 | 1
-- 1 | 2 | 1
-- 1 | 1 | 1
SELECT a,b,c FROM u WHERE x = 'arger';
-- a | b | c
-- 1 | 2 | 1
SELECT a,b,c FROM u WHERE x = 'Ärger';
-- a | b | c
-- 1 | 1 | 1
SELECT a,b,c FROM u WHERE v IN (5,6);
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 1
SELECT a,b,c FROM u WHERE v = 5 OR v = 6;
-- error syntax: line 1:33 expected AND, GROUP, ORDER, PER, LIMIT, ALLOW or end of statement, found 'OR'
SELECT a,b,c FROM u WHERE v != 5;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING
SELECT a,b,c FROM u WHERE v = 5 AND dd = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.u (dd)
SELECT a,b,c FROM u WHERE dd = 1;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.u (dd)
SELECT a,b,c FROM u WHERE w = 'foo' ALLOW FILTERING;
-- a | b | c
-- 1 | 2 | 1
-- 1 | 1 | 1
SELECT table_name, index_name, kind, options FROM system_schema.indexes WHERE keyspace_name = 'ks';
-- table_name | index_name | kind | options
-- 'u' | 'u_a' | 'CUSTOM' | {'class_name': 'sai', 'target': 'a'}
-- 'u' | 'u_b_idx' | 'COMPOSITES' | {'target': 'b'}
-- 'u' | 'u_v' | 'CUSTOM' | {'class_name': 'StorageAttachedIndex', 'target': 'v'}
-- 'u' | 'ua' | 'CUSTOM' | {'case_sensitive': 'false', 'class_name': 'sai', 'target': 'w'}
-- 'u' | 'ux' | 'CUSTOM' | {'ascii': 'true', 'case_sensitive': 'false', 'class_name': 'sai', 'normalize': 'true', 'target': 'x'}
-- 'u' | 'ux2' | 'COMPOSITES' | {'target': 'x'}
DESCRIBE INDEX ua;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'index' | 'ua' | 'CREATE CUSTOM INDEX ua ON ks.u (w) USING ''sai'' WITH OPTIONS = {''case_sensitive'': ''false''};'
SELECT * FROM system."IndexInfo";
-- table_name | index_name | value
-- 'ks' | 'u_a' | null
-- 'ks' | 'u_b_idx' | null
-- 'ks' | 'u_v' | null
-- 'ks' | 'ua' | null
-- 'ks' | 'ux' | null
-- 'ks' | 'ux2' | null
INSERT INTO u (a, b, c, v, dd) VALUES (5, 1, 1, 9, 1.5);
-- OK
INSERT INTO u (a, b, c, v, dd) VALUES (5, 1, 2, 9, 2.5);
-- OK
SELECT a, b, c FROM u WHERE v IN (5, 9);
-- a | b | c
-- 5 | 1 | 1
-- 5 | 1 | 2
-- 1 | 1 | 1
SELECT a, b, c FROM u WHERE v IN ();
-- a | b | c
-- (no rows)
SELECT a, b, c FROM u WHERE v = 9 AND dd = 1.5;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.u (dd)
SELECT a, b, c FROM u WHERE v = 9 AND dd = 1.5 ALLOW FILTERING;
-- a | b | c
-- 5 | 1 | 1
SELECT a, b, c FROM u WHERE v > 5 AND v < 9;
-- a | b | c
-- 2 | 2 | 1
-- 1 | 2 | 1
SELECT a, b, c FROM u WHERE v < 5;
-- a | b | c
-- (no rows)
SELECT a, b, c FROM u WHERE a = 5 AND b = 1 AND v = 9 ORDER BY c DESC;
-- a | b | c
-- 5 | 1 | 2
-- 5 | 1 | 1
UPDATE u SET v = 10 WHERE a = 5 AND b = 1 AND c = 1;
-- OK
SELECT a, b, c FROM u WHERE v = 9;
-- a | b | c
-- 5 | 1 | 2
DELETE FROM u WHERE a = 5 AND b = 1 AND c = 2;
-- OK
SELECT a, b, c FROM u WHERE v = 9;
-- a | b | c
-- (no rows)
SELECT count(*) FROM u WHERE v > 0;
-- count
-- 4
CREATE TABLE el (k int PRIMARY KEY, l list<int>, m map<text, int>);
-- CREATED TABLE ks.el
CREATE INDEX ON el (l);
-- UPDATED TABLE ks.el
CREATE INDEX ON el (entries(m));
-- UPDATED TABLE ks.el
INSERT INTO el (k, l, m) VALUES (1, [1, 2], {'a': 1, 'b': 2});
-- OK
INSERT INTO el (k, l, m) VALUES (2, [1], {'a': 1});
-- OK
SELECT k FROM el WHERE l CONTAINS 1 AND l CONTAINS 2;
-- k
-- 1
SELECT k FROM el WHERE m['a'] = 1 AND m['b'] = 2;
-- k
-- 1
SELECT k FROM el WHERE m CONTAINS KEY 'a';
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.el (keys(m))
CREATE TABLE counts (k int PRIMARY KEY, n counter);
-- CREATED TABLE ks.counts
CREATE INDEX ON counts (n);
-- error invalid: Secondary indexes are not supported on counter tables
CREATE INDEX ON system.local (rack);
-- error unauthorized: line 1:17 keyspace system is not user-modifiable
CREATE CUSTOM INDEX ON el (k);
-- error invalid: line 1:1 CUSTOM index requires specifying the index class
CREATE TABLE orders (k int, c int, d int, s int static, v int, w text, n int, tags set<text>, PRIMARY KEY (k, c, d));
-- CREATED TABLE ks.orders
CREATE INDEX ON orders (v) USING 'sai';
-- UPDATED TABLE ks.orders
CREATE INDEX ON orders (w) USING 'sai';
-- UPDATED TABLE ks.orders
CREATE INDEX ON orders (s) USING 'sai';
-- UPDATED TABLE ks.orders
CREATE INDEX ON orders (d) USING 'sai';
-- UPDATED TABLE ks.orders
CREATE INDEX ON orders (tags) USING 'sai';
-- UPDATED TABLE ks.orders
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (1, 0, 0, 10, 0, 'b', 0, {'a', 'b0'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (1, 1, 1, 10, 1, 'a', 1, {'a', 'b1'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (1, 2, 2, 10, 0, 'a', 2, {'a', 'b0'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (1, 3, 0, 10, 1, 'b', 3, {'a', 'b1'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (1, 4, 1, 10, 0, 'a', 4, {'a', 'b0'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (1, 5, 2, 10, 1, 'a', 5, {'a', 'b1'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (2, 0, 0, 20, 0, 'b', 0, {'a', 'b0'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (2, 1, 1, 20, 1, 'a', 1, {'a', 'b1'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (2, 2, 2, 20, 0, 'a', 2, {'a', 'b0'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (2, 3, 0, 20, 1, 'b', 3, {'a', 'b1'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (2, 4, 1, 20, 0, 'a', 4, {'a', 'b0'});
-- OK
INSERT INTO orders (k, c, d, s, v, w, n, tags) VALUES (2, 5, 2, 20, 1, 'a', 5, {'a', 'b1'});
-- OK
SELECT k, c, d, v FROM orders WHERE k = 1 AND v = 1;
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 3 | 0 | 1
-- 1 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND v > 0;
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 3 | 0 | 1
-- 1 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND v = 1 ORDER BY c DESC;
-- k | c | d | v
-- 1 | 5 | 2 | 1
-- 1 | 3 | 0 | 1
-- 1 | 1 | 1 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND v = 1 ORDER BY c DESC LIMIT 2;
-- k | c | d | v
-- 1 | 5 | 2 | 1
-- 1 | 3 | 0 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND c > 1 AND c < 5 AND v = 1;
-- k | c | d | v
-- 1 | 3 | 0 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND c IN (1, 3) AND v = 1;
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 3 | 0 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND (c, d) > (1, 1) AND v = 1;
-- k | c | d | v
-- 1 | 3 | 0 | 1
-- 1 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND c = 3 AND d = 0 AND v = 1;
-- k | c | d | v
-- 1 | 3 | 0 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND d = 1;
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 4 | 1 | 0
SELECT k, c, d, v FROM orders WHERE k = 1 AND d > 0 AND v = 1;
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND v = 1 AND w = 'a';
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND v = 1 AND n = 3;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.orders (n)
SELECT k, c, d, v FROM orders WHERE k = 1 AND v = 1 AND n = 3 ALLOW FILTERING;
-- k | c | d | v
-- 1 | 3 | 0 | 1
SELECT k, c, d, v FROM orders WHERE k IN (1, 2) AND v = 1 AND w = 'b';
-- k | c | d | v
-- 1 | 3 | 0 | 1
-- 2 | 3 | 0 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND s = 10;
-- k | c | d | v
-- 1 | 0 | 0 | 0
-- 1 | 1 | 1 | 1
-- 1 | 2 | 2 | 0
-- 1 | 3 | 0 | 1
-- 1 | 4 | 1 | 0
-- 1 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND s = 20;
-- k | c | d | v
-- (no rows)
SELECT k, c, d, v FROM orders WHERE k = 1 AND s = 10 AND v = 1;
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 3 | 0 | 1
-- 1 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND v = 1 PER PARTITION LIMIT 1;
-- k | c | d | v
-- 1 | 1 | 1 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND tags CONTAINS 'a' AND tags CONTAINS 'b1';
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 3 | 0 | 1
-- 1 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE k = 3 AND v = 1;
-- k | c | d | v
-- (no rows)
SELECT k, c, d, v FROM orders WHERE v = 1 AND w = 'a';
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 5 | 2 | 1
-- 2 | 1 | 1 | 1
-- 2 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE v = 1 AND w = 'a' AND s = 10;
-- k | c | d | v
-- 1 | 1 | 1 | 1
-- 1 | 5 | 2 | 1
SELECT k, c, d, v FROM orders WHERE tags CONTAINS 'a' AND tags CONTAINS 'b1' AND d = 0;
-- k | c | d | v
-- 1 | 3 | 0 | 1
-- 2 | 3 | 0 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND v = null;
-- error invalid: Invalid null value in condition for column v
SELECT count(*) FROM orders WHERE k = 1 AND v = 1;
-- count
-- 3
SELECT c, count(*) FROM orders WHERE k = 1 AND v = 1 GROUP BY c;
-- c | count
-- 1 | 1
-- 3 | 1
-- 5 | 1
SELECT DISTINCT k, s FROM orders WHERE k = 1 AND s = 10;
-- k | s
-- 1 | 10
UPDATE orders SET v = 2 WHERE k = 1 AND c = 3 AND d = 0;
-- OK
DELETE FROM orders WHERE k = 1 AND c = 5;
-- OK
SELECT k, c, d, v FROM orders WHERE k = 1 AND v = 1;
-- k | c | d | v
-- 1 | 1 | 1 | 1
SELECT k, c, d, v FROM orders WHERE k = 1 AND v >= 1 AND v <= 2 ORDER BY c DESC;
-- k | c | d | v
-- 1 | 3 | 0 | 2
-- 1 | 1 | 1 | 1
