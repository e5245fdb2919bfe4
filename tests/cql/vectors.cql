# ORDER BY ANN OF: the nearest vectors.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE vec (k int PRIMARY KEY, n int, e vector<float, 3>);
-- CREATED TABLE ks.vec
CREATE INDEX ON vec (e);
-- UPDATED TABLE ks.vec
CREATE CUSTOM INDEX ve ON vec (e) USING 'StorageAttachedIndex' WITH OPTIONS = {'similarity_function': 'cosine'};
-- UPDATED TABLE ks.vec
CREATE CUSTOM INDEX ve2 ON vec (e) USING 'sai' WITH OPTIONS = {'similarity_function': 'foo'};
-- error invalid: Similarity function foo was not recognized for column e. Valid values are: EUCLIDEAN, DOT_PRODUCT, COSINE
CREATE CUSTOM INDEX vn ON vec (n) USING 'sai';
-- UPDATED TABLE ks.vec
INSERT INTO vec (k,n,e) VALUES (1,1,[1,0,0]);
-- OK
INSERT INTO vec (k,n,e) VALUES (2,1,[0.9,0.1,0]);
-- OK
INSERT INTO vec (k,n,e) VALUES (3,2,[0,1,0]);
-- OK
INSERT INTO vec (k,n,e) VALUES (4,2,[0,0,0]);
-- OK
INSERT INTO vec (k,n) VALUES (5,2);
-- OK
SELECT k, similarity_cosine(e, [1,0,0]) FROM vec ORDER BY e ANN OF [1,0,0] LIMIT 2;
-- k | system.similarity_cosine(e, [1, 0, 0])
-- 1 | 1
-- 2 | 0.99694186
SELECT k FROM vec ORDER BY e ANN OF [1,0,0] LIMIT 10;
-- k
-- 1
-- 2
-- 3
SELECT k FROM vec ORDER BY e ANN OF [1,0,0];
-- error invalid: line 1:28 Top-K queries must have a limit specified and the limit must be less than the query page size
SELECT k FROM vec ORDER BY e ANN OF [1,0] LIMIT 1;
-- error invalid: line 1:37 Invalid vector literal for column 'e' of type vector<float, 3>: expected 3 elements, but given 2
SELECT k FROM vec WHERE n = 2 ORDER BY e ANN OF [1,0,0] LIMIT 2;
-- k
-- 3
SELECT k FROM vec WHERE n = 2 ORDER BY e ANN OF [1,0,0] LIMIT 2 ALLOW FILTERING;
-- k
-- 3
SELECT k FROM vec WHERE k = 3 ORDER BY e ANN OF [1,0,0] LIMIT 2;
-- k
-- 3
SELECT k FROM vec ORDER BY e ANN OF [1,0,0] LIMIT 2000;
-- error invalid: Use of ANN OF in an ORDER BY clause requires a LIMIT that is not greater than 1000. LIMIT was 2000
SELECT k FROM vec ORDER BY e LIMIT 2;
-- error invalid: line 1:28 ORDER BY is only supported when the partition key is restricted by an EQ or an IN.
SELECT k FROM vec ORDER BY n ANN OF 1 LIMIT 2;
-- error invalid: line 1:28 ANN ordering is only supported on float vector indexes
SELECT k FROM vec WHERE e = [1,0,0];
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING
SELECT k FROM vec WHERE e = [1,0,0] ALLOW FILTERING;
-- k
-- 1
SELECT count(*) FROM vec ORDER BY e ANN OF [1,0,0] LIMIT 2;
-- error invalid: line 1:35 Top-K queries can not be run with aggregation
SELECT k FROM vec ORDER BY e ANN OF [1,0,0], n ASC LIMIT 2;
-- error invalid: line 1:28 ANN ordering does not support any other ordering
SELECT k FROM vec ORDER BY e ANN OF [0,0,0] LIMIT 2;
-- error invalid: an all-zero vector has no cosine similarity to others
DESCRIBE INDEX ve;
-- keyspace_name | type | name | create_statement
-- 'ks' | 'index' | 've' | 'CREATE CUSTOM INDEX ve ON ks.vec (e) USING ''StorageAttachedIndex'' WITH OPTIONS = {''similarity_function'': ''cosine''};'
SELECT index_name, kind, options FROM system_schema.indexes WHERE keyspace_name = 'ks' AND table_name = 'vec';
-- index_name | kind | options
-- 've' | 'CUSTOM' | {'class_name': 'StorageAttachedIndex', 'similarity_function': 'cosine', 'target': 'e'}
-- 'vec_e_idx' | 'COMPOSITES' | {'target': 'e'}
-- 'vn' | 'CUSTOM' | {'class_name': 'sai', 'target': 'n'}
CREATE TABLE eu (k int, c int, s text STATIC, e vector<float, 2>, w text, PRIMARY KEY (k, c));
-- CREATED TABLE ks.eu
SELECT c FROM eu ORDER BY e ANN OF [0, 0] LIMIT 2;
-- error invalid: line 1:27 ANN ordering by e requires the column to be indexed: CREATE INDEX ON ks.eu (e)
CREATE CUSTOM INDEX eue ON eu (e) USING 'sai' WITH OPTIONS = {'similarity_function': 'nosuch'};
-- error invalid: Similarity function nosuch was not recognized for column e. Valid values are: EUCLIDEAN, DOT_PRODUCT, COSINE
CREATE CUSTOM INDEX eue ON eu (e) USING 'sai' WITH OPTIONS = {'similarity_function': 'euclidean'};
-- UPDATED TABLE ks.eu
INSERT INTO eu (k, c, e, w) VALUES (1, 1, [0, 0], 'a');
-- OK
INSERT INTO eu (k, c, e, w) VALUES (1, 2, [1, 1], 'b');
-- OK
INSERT INTO eu (k, c, e, w) VALUES (1, 3, [2, 2], 'a');
-- OK
INSERT INTO eu (k, c, e, w) VALUES (2, 1, [3, 3], 'b');
-- OK
INSERT INTO eu (k, c, w) VALUES (2, 2, 'a');
-- OK
SELECT k, c, similarity_euclidean(e, [0, 0]) FROM eu ORDER BY e ANN OF [0, 0] LIMIT 3;
-- k | c | system.similarity_euclidean(e, [0, 0])
-- 1 | 1 | 1
-- 1 | 2 | 0.33333334
-- 1 | 3 | 0.11111111
SELECT k, c FROM eu WHERE w = 'b' ORDER BY e ANN OF [0, 0] LIMIT 3;
-- error invalid: Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING, or make an index: CREATE INDEX ON ks.eu (w)
SELECT k, c FROM eu WHERE w = 'b' ORDER BY e ANN OF [0, 0] LIMIT 3 ALLOW FILTERING;
-- k | c
-- 1 | 2
-- 2 | 1
SELECT k, c FROM eu WHERE k = 1 ORDER BY e ANN OF [2, 2] LIMIT 2;
-- k | c
-- 1 | 3
-- 1 | 2
DELETE FROM eu WHERE k = 1 AND c = 1;
-- OK
UPDATE eu SET e = [9, 9] WHERE k = 1 AND c = 2;
-- OK
SELECT k, c FROM eu ORDER BY e ANN OF [0, 0] LIMIT 3;
-- k | c
-- 1 | 3
-- 2 | 1
-- 1 | 2
SELECT JSON k, c FROM eu ORDER BY e ANN OF [0, 0] LIMIT 1;
-- [json]
-- '{"k": 1, "c": 3}'
SELECT DISTINCT k FROM eu ORDER BY e ANN OF [0, 0] LIMIT 1;
-- error invalid: line 1:36 Top-K queries can not be run with aggregation
CREATE TABLE iv (k int PRIMARY KEY, e vector<int, 2>);
-- CREATED TABLE ks.iv
CREATE INDEX ON iv (e);
-- error invalid: An index on a vector takes a column of type vector<float, n> that is no part of the primary key
SELECT k, c FROM eu ORDER BY e ANN OF [0, 0] ASC LIMIT 1;
-- k | c
-- 1 | 3
SELECT k, c FROM eu ORDER BY e ANN OF [0, 0] DESC LIMIT 1;
-- error invalid: line 1:30 Descending ANN ordering is not supported
SELECT k, c FROM eu WHERE c = 2 ORDER BY e ANN OF [0, 0] LIMIT 3 ALLOW FILTERING;
-- k | c
-- 1 | 2

# ScyllaDB's class.
CREATE TABLE scylla (k int PRIMARY KEY, n int, e vector<float, 2>);
-- CREATED TABLE ks.scylla
CREATE CUSTOM INDEX ON scylla (n) USING 'vector_index';
-- error invalid: line 1:32 vector_index takes a column of type vector<float, n>
CREATE CUSTOM INDEX ON scylla (e) USING 'vector_index' WITH OPTIONS = {'similarity_function': 'EUCLIDEAN', 'search_beam_width': '64'};
-- UPDATED TABLE ks.scylla
INSERT INTO scylla (k, e) VALUES (1, [10, 10]);
-- OK
INSERT INTO scylla (k, e) VALUES (2, [1, 0]);
-- OK
SELECT k FROM scylla ORDER BY e ANN OF [1, 1] LIMIT 1;
-- k
-- 2
