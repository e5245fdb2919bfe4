# What is refused, and in which words.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int, c int, s text STATIC, v int, PRIMARY KEY (k, c));
-- CREATED TABLE ks.t

# Known, and not there yet.
CREATE INDEX i ON t (v);
-- UPDATED TABLE ks.t
CREATE CUSTOM INDEX i ON t (v) USING 'sai';
-- error invalid: Index 'i' already exists
CREATE CUSTOM INDEX ON t (v) USING 'StorageAttachedIndex' WITH OPTIONS = {'a': 'b'};
-- error config: Properties specified [a] are not understood by StorageAttachedIndex
DROP INDEX i;
-- UPDATED TABLE ks.t
CREATE FUNCTION f (a int) RETURNS NULL ON NULL INPUT RETURNS int LANGUAGE java AS 'return a;';
-- error invalid: line 1:1 CREATE FUNCTION is not supported yet. To count or sum by a column, use GROUP BY: SELECT c, count(*), sum(v) FROM t GROUP BY c ALLOW FILTERING
CREATE OR REPLACE FUNCTION f (a int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS $$ return a; $$;
-- error invalid: line 1:1 CREATE OR REPLACE FUNCTION is not supported yet. To count or sum by a column, use GROUP BY: SELECT c, count(*), sum(v) FROM t GROUP BY c ALLOW FILTERING
DROP FUNCTION f;
-- error invalid: line 1:15 function f does not exist
CREATE AGGREGATE a (int) SFUNC f STYPE int;
-- error invalid: line 1:1 CREATE AGGREGATE is not supported yet. To count or sum by a column, use GROUP BY: SELECT c, count(*), sum(v) FROM t GROUP BY c ALLOW FILTERING
CREATE OR REPLACE AGGREGATE a (int) SFUNC f STYPE int INITCOND 0;
-- error invalid: line 1:1 CREATE OR REPLACE AGGREGATE is not supported yet. To count or sum by a column, use GROUP BY: SELECT c, count(*), sum(v) FROM t GROUP BY c ALLOW FILTERING
DROP AGGREGATE a;
-- error invalid: line 1:16 aggregate a does not exist
CREATE TRIGGER x ON t USING 'y';
-- error invalid: line 1:1 CREATE TRIGGER is not supported yet
DROP TRIGGER x ON t;
-- error invalid: line 1:14 trigger x does not exist
GRANT EXECUTE ON FUNCTION f(int) TO r;
-- error invalid: line 1:18 permissions on a FUNCTION is not supported yet
CREATE TABLE x (k int PRIMARY KEY, v int MASKED WITH DEFAULT);
-- error invalid: line 1:42 MASKED WITH is not supported yet
ALTER TABLE t ALTER v MASKED WITH DEFAULT;
-- error invalid: line 1:23 MASKED WITH is not supported yet
SELECT * FROM t ORDER BY v ANN OF [1, 2] LIMIT 1;
-- error invalid: line 1:26 ANN ordering is only supported on float vector indexes
SELECT * FROM t WHERE expr(i, 'x');
-- error invalid: line 1:23 a custom index expression is not supported yet

# Syntax, with the place of the error.
SELEC * FROM t;
-- error syntax: line 1:1 expected a statement, found 'SELEC'
SELECT;
-- error syntax: line 1:7 expected '*' or a selector, found ';'
SELECT * FROM;
-- error syntax: line 1:14 expected a table name, found ';'
SELECT * FORM t;
-- error syntax: line 1:10 expected FROM, found 'FORM'
SELECT * FROM t WHERE;
-- error syntax: line 1:22 expected a column name, found ';'
SELECT * FROM t WHERE k;
-- error syntax: line 1:24 expected an operator, found ';'
SELECT * FROM t WHERE k =;
-- error syntax: line 1:26 expected a value, found ';'
SELECT * FROM t WHERE k = 1 AND;
-- error syntax: line 1:32 expected a column name, found ';'
SELECT * FROM t LIMIT;
-- error syntax: line 1:22 expected an integer or a bind marker, found ';'
SELECT * FROM t LIMIT x;
-- error syntax: line 1:23 expected an integer or a bind marker, found 'x'
SELECT * FROM t ORDER c;
-- error syntax: line 1:23 expected BY, found 'c'
SELECT a b FROM t;
-- error syntax: line 1:10 expected AS, ',' or FROM, found 'b'
SELECT (k FROM t;
-- error syntax: line 1:11 expected ',' or ')', found 'FROM'
SELECT f(k FROM t;
-- error syntax: line 1:12 expected ',' or ')', found 'FROM'
SELECT [k FROM t;
-- error syntax: line 1:11 expected ',' or ']', found 'FROM'
SELECT k.  FROM t;
-- error syntax: line 1:12 expected a field name, found 'FROM'
SELECT CAST(k int) FROM t;
-- error syntax: line 1:15 expected AS, found 'int'
SELECT CAST(k AS) FROM t;
-- error syntax: line 1:17 expected a native type, found ')'
SELECT k + FROM t;
-- error syntax: line 1:12 expected a selector, found 'FROM'
SELECT * FROM t; SELECT * FROM t;
-- error syntax: line 1:18 expected end of statement, found 'SELECT'
SELECT * FROM t WHERE k IN 1;
-- error syntax: line 1:28 expected '(' or a bind marker, found '1'
SELECT * FROM t WHERE (k, c) = 1;
-- error syntax: line 1:32 expected a tuple or a bind marker, found '1'
SELECT * FROM t WHERE k == 1;
-- error syntax: line 1:26 expected a value, found '='
SELECT * FROM t WHERE k <> 1;
-- error syntax: line 1:26 expected a value, found '>'
INSERT t (k) VALUES (1);
-- error syntax: line 1:8 expected INTO, found 't'
INSERT INTO t (k, c) VALUES (1;
-- error syntax: line 1:31 expected ',' or ')', found ';'
INSERT INTO t () VALUES ();
-- error syntax: line 1:16 expected a column name, found ')'
INSERT INTO t (k, c) VALUES (1, 'x);
-- error syntax: line 1:33 unterminated string
INSERT INTO t (k, c) VALUES (1, 0xabc);
-- error invalid: line 1:33 expected int for column 'c', found blob 0xabc
INSERT INTO t (k, c) VALUES (1, 12ab);
-- error syntax: line 1:33 malformed number '12ab'
INSERT INTO t (k, c) VALUES (1, $$x);
-- error syntax: line 1:33 unterminated string
INSERT INTO t (k, c) VALUES (1, {1: 2, 3});
-- error syntax: line 1:41 expected ':', found '}'
INSERT INTO t (k, c) VALUES (1, k);
-- error syntax: line 1:33 expected a value, found 'k'
INSERT INTO t (k, c) VALUES (1, 1) USING;
-- error syntax: line 1:41 expected TTL or TIMESTAMP, found ';'
INSERT INTO t (k, c) VALUES (1, 1) USING TTL;
-- error syntax: line 1:45 expected an integer or a bind marker, found ';'
INSERT INTO t (k, c) VALUES (1, 1) USING TTL 1 AND TTL 2;
-- error syntax: line 1:52 TTL is given twice
INSERT INTO t (k, c) VALUES (1, 1) USING TIMESTAMP 'x';
-- error syntax: line 1:52 expected an integer or a bind marker, found string 'x'
INSERT INTO t JSON;
-- error syntax: line 1:19 expected a string or a bind marker, found ';'
INSERT INTO t JSON 1;
-- error syntax: line 1:20 expected a string or a bind marker, found '1'
INSERT INTO t JSON '{}' DEFAULT;
-- error syntax: line 1:32 expected UNSET or NULL, found ';'
UPDATE t SET;
-- error syntax: line 1:13 expected a column name, found ';'
UPDATE t SET v;
-- error syntax: line 1:15 expected '=', found ';'
UPDATE t SET v = ;
-- error syntax: line 1:18 expected a value, found ';'
UPDATE t SET v = 1;
-- error syntax: line 1:19 expected ',' or WHERE, found ';'
UPDATE t SET v = v WHERE k = 1;
-- error syntax: line 1:20 expected '+' or '-', found 'WHERE'
UPDATE t SET v = c + 1 WHERE k = 1;
-- error syntax: line 1:18 Only expressions of the form X = X + <value> or X = X - <value> are supported.
UPDATE t SET v = 1 + c WHERE k = 1;
-- error syntax: line 1:22 Only expressions of the form X = <value> + X are supported.
UPDATE t SET v[1 = 2 WHERE k = 1;
-- error syntax: line 1:18 expected ']', found '='
UPDATE t SET v. = 2 WHERE k = 1;
-- error syntax: line 1:17 expected a field name, found '='
UPDATE t v = 1 WHERE k = 1;
-- error syntax: line 1:10 expected USING or SET, found 'v'
UPDATE t USING TIMESTAMP SET v = 1 WHERE k = 1;
-- error syntax: line 1:26 expected an integer or a bind marker, found 'SET'
DELETE;
-- error syntax: line 1:7 expected a column name, found ';'
DELETE FROM t;
-- error syntax: line 1:14 expected USING or WHERE, found ';'
DELETE * FROM t WHERE k = 1;
-- error syntax: line 1:8 expected a column name, found '*'
DELETE v[ FROM t WHERE k = 1;
-- error syntax: line 1:11 expected a value, found 'FROM'
DELETE FROM t USING TTL 1 WHERE k = 1;
-- error syntax: line 1:21 expected TIMESTAMP, found 'TTL'
CREATE;
-- error syntax: line 1:7 expected KEYSPACE, SCHEMA, TABLE, COLUMNFAMILY, TYPE, INDEX, ROLE, USER or MATERIALIZED, found ';'
CREATE x;
-- error syntax: line 1:8 expected KEYSPACE, SCHEMA, TABLE, COLUMNFAMILY, TYPE, INDEX, ROLE, USER or MATERIALIZED, found 'x'
CREATE TABLE;
-- error syntax: line 1:13 expected IF or a table name, found ';'
CREATE TABLE x;
-- error syntax: line 1:15 expected '(', found ';'
CREATE TABLE x ();
-- error syntax: line 1:17 expected a column name, found ')'
CREATE TABLE x (k int);
-- error invalid: line 1:22 expected a PRIMARY KEY, found ')'
CREATE TABLE x (k int PRIMARY KEY;
-- error syntax: line 1:34 expected ',' or ')', found ';'
CREATE TABLE x (k PRIMARY KEY);
-- error syntax: line 1:19 expected a type, found 'PRIMARY'
CREATE TABLE x (k list<int PRIMARY KEY);
-- error syntax: line 1:28 expected ',' or '>', found 'PRIMARY'
CREATE TABLE x (k int PRIMARY KEY) WITH;
-- error syntax: line 1:40 expected an option name, found ';'
CREATE TABLE x (k int PRIMARY KEY) WITH a;
-- error syntax: line 1:42 expected '=', found ';'
CREATE TABLE x (k int PRIMARY KEY) WITH a = b;
-- error syntax: line 1:45 expected a literal or a map of literals, found 'b'
CREATE TABLE select (k int PRIMARY KEY);
-- error syntax: line 1:14 expected IF or a table name, found 'select'
CREATE TABLE x (from int PRIMARY KEY);
-- error syntax: line 1:17 expected a column name, found 'from'
CREATE KEYSPACE;
-- error syntax: line 1:16 expected IF or a keyspace name, found ';'
CREATE KEYSPACE x WITH;
-- error syntax: line 1:23 expected an option name, found ';'
CREATE TYPE;
-- error syntax: line 1:12 expected IF or a type name, found ';'
CREATE TYPE x;
-- error syntax: line 1:14 expected '(', found ';'
CREATE TYPE x ();
-- error syntax: line 1:16 expected a field name, found ')'
CREATE TYPE x (a);
-- error syntax: line 1:17 expected a type, found ')'
ALTER;
-- error syntax: line 1:6 expected KEYSPACE, SCHEMA, TABLE, COLUMNFAMILY, TYPE, ROLE, USER or MATERIALIZED, found ';'
ALTER TABLE;
-- error syntax: line 1:12 expected IF or a table name, found ';'
ALTER TABLE t;
-- error syntax: line 1:14 expected ADD, DROP, RENAME, ALTER or WITH, found ';'
ALTER TABLE t ADD;
-- error syntax: line 1:18 expected IF, '(' or a column name, found ';'
ALTER TABLE t ADD a;
-- error syntax: line 1:20 expected a type, found ';'
ALTER TABLE t DROP;
-- error syntax: line 1:19 expected IF, '(' or a column name, found ';'
ALTER TABLE t RENAME a;
-- error syntax: line 1:23 expected TO, found ';'
ALTER TABLE t RENAME a TO;
-- error syntax: line 1:26 expected a column name, found ';'
ALTER TABLE t WITH;
-- error syntax: line 1:19 expected an option name, found ';'
ALTER TYPE x;
-- error syntax: line 1:13 expected ADD, RENAME or ALTER, found ';'
ALTER TYPE x ADD a;
-- error syntax: line 1:19 expected a type, found ';'
ALTER TYPE x RENAME a;
-- error syntax: line 1:22 expected TO, found ';'
ALTER KEYSPACE ks;
-- error syntax: line 1:18 expected WITH, found ';'
DROP;
-- error syntax: line 1:5 expected KEYSPACE, SCHEMA, TABLE, COLUMNFAMILY, TYPE, INDEX, ROLE, USER or MATERIALIZED, found ';'
DROP x;
-- error syntax: line 1:6 expected KEYSPACE, SCHEMA, TABLE, COLUMNFAMILY, TYPE, INDEX, ROLE, USER or MATERIALIZED, found 'x'
DROP TABLE;
-- error syntax: line 1:11 expected IF or a table name, found ';'
DROP TABLE IF t;
-- error syntax: line 1:15 expected EXISTS, found 't'
TRUNCATE;
-- error syntax: line 1:9 expected TABLE, COLUMNFAMILY or a table name, found ';'
TRUNCATE 1;
-- error syntax: line 1:10 expected TABLE, COLUMNFAMILY or a table name, found '1'
USE;
-- error syntax: line 1:4 expected a keyspace name, found ';'
USE 'ks';
-- error syntax: line 1:5 expected a keyspace name, found string 'ks'
DESCRIBE;
-- error syntax: line 1:9 expected FULL, CLUSTER, SCHEMA, KEYSPACES, TABLES, TYPES, FUNCTIONS, AGGREGATES, ONLY, KEYSPACE, MATERIALIZED, TABLE, COLUMNFAMILY, TYPE, FUNCTION, AGGREGATE, INDEX or a name, found ';'
DESCRIBE TABLE;
-- error syntax: line 1:15 expected a table name, found ';'
DESCRIBE 1;
-- error syntax: line 1:10 expected FULL, CLUSTER, SCHEMA, KEYSPACES, TABLES, TYPES, FUNCTIONS, AGGREGATES, ONLY, KEYSPACE, MATERIALIZED, TABLE, COLUMNFAMILY, TYPE, FUNCTION, AGGREGATE, INDEX or a name, found '1'
BEGIN;
-- error syntax: line 1:6 expected UNLOGGED, COUNTER or BATCH, found ';'
APPLY BATCH;
-- error syntax: line 1:1 expected a statement, found 'APPLY'
GRANT;
-- error syntax: line 1:6 expected ALL or a permission, found ';'
é;
-- error syntax: line 1:1 unexpected character 'é'
'x';
-- error syntax: line 1:1 expected a statement, found string 'x'
?;
-- error syntax: line 1:1 expected a statement, found '?'
:x;
-- error syntax: line 1:1 expected a statement, found ':'
/* open;
-- error syntax: line 1:1 unterminated comment
";
-- error syntax: line 1:1 unterminated name
SELECT * FROM t WHERE k = 1 -- comment;
-- k | c | s | v
-- (no rows)
SELECT * FROM t // comment;
-- k | c | s | v
-- (no rows)
SELECT * /* inner */ FROM t;
-- k | c | s | v
-- (no rows)

# Meaning.
SELECT * FROM nothing;
-- error invalid: line 1:15 unconfigured table nothing: table nothing does not exist in keyspace ks
SELECT * FROM nowhere.t;
-- error invalid: line 1:15 keyspace nowhere does not exist
SELECT nothing FROM t;
-- error invalid: line 1:8 Undefined column name nothing in table ks.t
SELECT * FROM t WHERE nothing = 1;
-- error invalid: line 1:23 Undefined column name nothing in table ks.t
INSERT INTO t (k, nothing) VALUES (1, 1);
-- error invalid: line 1:19 Undefined column name nothing in table ks.t
INSERT INTO t (k) VALUES (1);
-- error invalid: line 1:1 Some clustering key parts are missing: c
INSERT INTO t (c) VALUES (1);
-- error invalid: line 1:1 Some partition key parts are missing: k
INSERT INTO t (k, c, k) VALUES (1, 1, 1);
-- error invalid: line 1:22 column 'k' is given twice
INSERT INTO t (k, c) VALUES (1);
-- error invalid: line 1:16 Unmatched column names/values: 2 columns, 1 values
INSERT INTO t (k, c) VALUES (1, 2, 3);
-- error invalid: line 1:16 Unmatched column names/values: 2 columns, 3 values
INSERT INTO t (k, c) VALUES (null, 1);
-- error invalid: Invalid null value in condition for column k
INSERT INTO t (k, c) VALUES (1, null);
-- error invalid: Invalid null value in condition for column c
INSERT INTO t (k, c, v) VALUES (1, 1, 'x');
-- error invalid: line 1:39 expected int for column 'v', found string 'x'
INSERT INTO t (k, c, v) VALUES (1, 1, [1]);
-- error invalid: line 1:39 expected int for column 'v', found a list literal
INSERT INTO t (k, c, v) VALUES (1, 1, {a: 1});
-- error invalid: line 1:39 expected int for column 'v', found a user-defined type literal
INSERT INTO t (k, c, v) VALUES (1, 1, nothing(1));
-- error invalid: line 1:39 Unknown function 'nothing'
INSERT INTO t (k, c, v) VALUES (1, 1, now());
-- error invalid: line 1:39 Type error: cannot assign result of function system.now (type timeuuid) to column 'v' (type int)
INSERT INTO t (k, c, v) VALUES (1, 1, max(1));
-- error invalid: line 1:39 aggregation function max is not allowed here
INSERT INTO t (k, c, v) VALUES (1, 1, ks.f(1));
-- error invalid: line 1:39 Unknown function 'ks.f'
INSERT INTO t (k, c) VALUES (1, 1) USING TTL -1;
-- error invalid: A TTL must be greater or equal to 0, but was -1
INSERT INTO t (k, c) VALUES (1, 1) USING TTL 630720001;
-- error invalid: ttl is too large. requested (630720001) maximum (630720000)
INSERT INTO t (k, c) VALUES (1, 1) USING TIMESTAMP -9223372036854775808;
-- error invalid: Out of bound timestamp, must be in [-9223372036854775807, 9223372036854775807]
INSERT INTO t (k, c) VALUES (1, 1) USING TIMESTAMP 9223372036854775808;
-- error invalid: line 1:52 expected bigint for [timestamp], found integer 9223372036854775808 (out of range)
UPDATE t SET v = 1 WHERE k = 1;
-- error invalid: line 1:1 Some clustering keys are missing: c
UPDATE t SET v = 1 WHERE c = 1;
-- error invalid: line 1:1 Some partition key parts are missing: k
UPDATE t SET v = 1 WHERE k = 1 AND c > 1;
-- error invalid: line 1:1 Slice restrictions are not supported on the clustering columns in UPDATE statements
UPDATE t SET v = 1 WHERE k > 1 AND c = 1;
-- error invalid: line 1:1 Some partition key parts are missing: k
UPDATE t SET v = 1 WHERE k = 1 AND c = 1 AND v = 1;
-- error invalid: line 1:46 Non PRIMARY KEY columns found in where clause: v
UPDATE t SET k = 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 PRIMARY KEY part k found in SET part
UPDATE t SET c = 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 PRIMARY KEY part c found in SET part
UPDATE t SET v = 1, v = 2 WHERE k = 1 AND c = 1;
-- error syntax: line 1:21 Multiple incompatible setting of column v
UPDATE t SET s = 'x' WHERE k = 1 AND c = 1;
-- error invalid: line 1:1 Invalid restrictions on clustering columns since the UPDATE statement modifies only static columns
UPDATE t SET v = v + 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 Invalid operation (v = v + 1) for non counter column v
UPDATE t SET v += 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 Invalid operation (v = v + 1) for non counter column v
UPDATE t SET v = v - 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 Invalid operation (v = v - 1) for non counter column v
UPDATE t SET v = [1] + v WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 Invalid operation (v = [1] + v) for non list column v
UPDATE t SET v[0] = 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 Invalid operation (v[0] = 1) for non collection column v
UPDATE t SET v.f = 1 WHERE k = 1 AND c = 1;
-- error invalid: line 1:14 Invalid operation (v.f = 1) for non-UDT column v
DELETE k FROM t WHERE k = 1 AND c = 1;
-- error invalid: line 1:8 Invalid identifier k for deletion (should not be a PRIMARY KEY part)
DELETE nothing FROM t WHERE k = 1 AND c = 1;
-- error invalid: line 1:8 Undefined column name nothing in table ks.t
DELETE v FROM t WHERE k = 1;
-- error invalid: line 1:1 Range deletions are not supported for specific columns
DELETE v FROM t WHERE k = 1 AND c > 1;
-- error invalid: line 1:1 Range deletions are not supported for specific columns
DELETE v[1] FROM t WHERE k = 1 AND c = 1;
-- error invalid: line 1:8 Invalid deletion operation for non collection column v
DELETE v.f FROM t WHERE k = 1 AND c = 1;
-- error invalid: line 1:8 Invalid field deletion operation for non-UDT column v
DELETE s FROM t WHERE k = 1 AND c = 1;
-- error invalid: line 1:1 Invalid restrictions on clustering columns since the DELETE statement modifies only static columns
DELETE FROM t WHERE c = 1;
-- error invalid: line 1:1 Some partition key parts are missing: k
DELETE FROM t WHERE k > 1;
-- error invalid: line 1:1 Some partition key parts are missing: k
DELETE FROM t WHERE k = 1 AND v = 1;
-- error invalid: line 1:31 Non PRIMARY KEY columns found in where clause: v
USE nowhere;
-- error invalid: line 1:5 keyspace nowhere does not exist
CREATE TABLE t (k int PRIMARY KEY);
-- error already exists: table ks.t already exists
DROP TABLE nothing;
-- error invalid: line 1:12 table ks.nothing does not exist
DROP KEYSPACE nowhere;
-- error invalid: line 1:15 keyspace nowhere does not exist
TRUNCATE nothing;
-- error invalid: line 1:10 unconfigured table nothing: table nothing does not exist in keyspace ks
INSERT INTO system.local (key) VALUES ('x');
-- error invalid: line 1:13 table system.local is read-only
TRUNCATE system.local;
-- error invalid: line 1:10 table system.local is read-only
DROP TABLE system.local;
-- error unauthorized: line 1:12 keyspace system is not user-modifiable
CREATE TABLE system.x (k int PRIMARY KEY);
-- error unauthorized: line 1:14 keyspace system is not user-modifiable
DROP KEYSPACE system;
-- error unauthorized: line 1:15 keyspace system is not user-modifiable
DROP KEYSPACE system_traces;
-- error unauthorized: line 1:15 keyspace system_traces is not user-modifiable
DROP TABLE system_local.batches;
-- error unauthorized: line 1:12 keyspace system_local is not user-modifiable
