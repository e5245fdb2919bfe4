# LIKE, the analyzers of SASI, ASCII folding, and addresses in an index.
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
-- CREATED KEYSPACE ks
USE ks;
-- keyspace ks
CREATE TABLE t (k int, c int, plain text, prefix text, parts text, lower text, tags text, words text, bio text, n int, PRIMARY KEY (k, c));
-- CREATED TABLE ks.t
CREATE CUSTOM INDEX ON t (prefix) USING 'org.apache.cassandra.index.sasi.SASIIndex';
-- UPDATED TABLE ks.t
CREATE CUSTOM INDEX ON t (parts) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'mode': 'CONTAINS'};
-- UPDATED TABLE ks.t
CREATE CUSTOM INDEX ON t (lower) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'mode': 'CONTAINS', 'analyzer_class': 'org.apache.cassandra.index.sasi.analyzer.NonTokenizingAnalyzer', 'normalize_lowercase': 'true'};
-- UPDATED TABLE ks.t
CREATE CUSTOM INDEX ON t (tags) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'mode': 'PREFIX', 'analyzed': 'true', 'analyzer_class': 'org.apache.cassandra.index.sasi.analyzer.DelimiterAnalyzer', 'delimiter': '░'};
-- UPDATED TABLE ks.t
CREATE CUSTOM INDEX ON t (words) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'analyzer_class': 'org.apache.cassandra.index.sasi.analyzer.StandardAnalyzer'};
-- UPDATED TABLE ks.t
CREATE CUSTOM INDEX ON t (bio) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'mode': 'CONTAINS', 'analyzed': 'true', 'tokenization_normalize_lowercase': 'true'};
-- UPDATED TABLE ks.t
INSERT INTO t (k, c, plain, prefix, parts, lower, tags, words, bio, n) VALUES (1, 1, 'Pavel', 'Pavel', 'Pavel', 'Pavel', '░error░http.path=/api░', 'The quick brown fox', 'The quick brown fox', 1);
-- OK
INSERT INTO t (k, c, plain, prefix, parts, lower, tags, words, bio, n) VALUES (1, 2, 'pavlov', 'pavlov', 'pavlov', 'pavlov', '░http.path░http.path=/api/v2░', 'Quick, it''s a fox-hunt!', 'Quick, it''s a fox-hunt!', 2);
-- OK
INSERT INTO t (k, c, plain, prefix, parts, lower, tags, words, bio, n) VALUES (1, 3, '50% _off', '50% _off', '50% _off', '50% _off', '░ws░', 'Slow dogs, 3.5 km', 'Slow dogs, 3.5 km', 3);
-- OK
INSERT INTO t (k, c, plain, prefix, parts, lower, tags, words, bio, n) VALUES (1, 4, 'Zoë Pavel', 'Zoë Pavel', 'Zoë Pavel', 'Zoë Pavel', 'error', 'brown dogs', 'brown dogs', 4);
-- OK
INSERT INTO t (k, c) VALUES (1, 5);
-- OK

# With an index too, % and _ are wildcards anywhere.
SELECT c FROM t WHERE lower LIKE 'PA_%L%' ALLOW FILTERING;
-- c
-- 1
-- 2
SELECT c FROM t WHERE prefix LIKE '_o_ %l' ALLOW FILTERING;
-- c
-- 4
SELECT c FROM t WHERE parts LIKE '%\% \_%' ALLOW FILTERING;
-- c
-- 3
SELECT c FROM t WHERE prefix LIKE 'P%l';
-- c
-- 1

# Without an index.
SELECT c FROM t WHERE plain LIKE 'Pav%';
-- error invalid: line 1:23 LIKE restriction is only supported on properly indexed columns. plain LIKE 'Pav%' is not valid. Make an index, or use ALLOW FILTERING.
SELECT c FROM t WHERE plain LIKE 'Pav%' ALLOW FILTERING;
-- c
-- 1
SELECT c FROM t WHERE plain LIKE '%vel' ALLOW FILTERING;
-- c
-- 1
-- 4
SELECT c FROM t WHERE plain LIKE '%av%' ALLOW FILTERING;
-- c
-- 1
-- 2
-- 4
SELECT c FROM t WHERE plain LIKE 'Pavel' ALLOW FILTERING;
-- c
-- 1
SELECT c FROM t WHERE plain LIKE '50% _%' ALLOW FILTERING;
-- c
-- 3
SELECT c FROM t WHERE plain LIKE 'P_vel' ALLOW FILTERING;
-- c
-- 1
SELECT c FROM t WHERE plain LIKE 'P%l' ALLOW FILTERING;
-- c
-- 1
SELECT c FROM t WHERE plain LIKE '%' ALLOW FILTERING;
-- c
-- 1
-- 2
-- 3
-- 4
SELECT c FROM t WHERE plain LIKE '%%' ALLOW FILTERING;
-- c
-- 1
-- 2
-- 3
-- 4
SELECT c FROM t WHERE plain LIKE '' ALLOW FILTERING;
-- c
-- (no rows)
SELECT c FROM t WHERE n LIKE 1 ALLOW FILTERING;
-- error invalid: line 1:23 LIKE restriction is only supported on properly indexed columns. n LIKE 1 is not valid.
DELETE FROM t WHERE k = 1 AND plain LIKE 'a%';
-- error invalid: line 1:31 LIKE restriction is only supported on properly indexed columns. plain LIKE 'a%' is not valid.

# Any index finds prefixes. Suffixes and substrings need the mode CONTAINS.
SELECT c FROM t WHERE prefix LIKE 'Pav%';
-- c
-- 1
SELECT c FROM t WHERE prefix LIKE 'Pavel';
-- c
-- 1
SELECT c FROM t WHERE prefix LIKE '%vel';
-- error invalid: index t_prefix_idx cannot find a LIKE value that begins with %: use ALLOW FILTERING, or make a SASIIndex with the option 'mode': 'CONTAINS' on prefix
SELECT c FROM t WHERE prefix LIKE '%vel' ALLOW FILTERING;
-- c
-- 1
-- 4
SELECT c FROM t WHERE parts LIKE '%vel';
-- c
-- 1
-- 4
SELECT c FROM t WHERE parts LIKE '%l';
-- c
-- 1
-- 4
SELECT c FROM t WHERE parts LIKE '%av%';
-- c
-- 1
-- 2
-- 4
SELECT c FROM t WHERE parts LIKE '%ë P%';
-- c
-- 4
SELECT c FROM t WHERE parts LIKE '%oë Pave%';
-- c
-- 4
SELECT c FROM t WHERE parts LIKE 'pav%';
-- c
-- 2
SELECT c FROM t WHERE parts LIKE '%pavel%';
-- c
-- (no rows)
SELECT c FROM t WHERE parts LIKE 'P%' AND parts LIKE '%l';
-- c
-- 1
SELECT c FROM t WHERE k = 1 AND parts LIKE '%av%' ORDER BY c DESC;
-- c
-- 4
-- 2
-- 1
SELECT c FROM t WHERE parts > 'Q';
-- c
-- 2
-- 4
--! bind text:%lov
SELECT c FROM t WHERE parts LIKE ?;
-- c
-- 2
--! pages 2
SELECT c FROM t WHERE parts LIKE '%av%';
-- c
-- 1
-- 2
-- (more)
-- c
-- 4

# Analyzers.
SELECT c FROM t WHERE lower LIKE 'PAV%';
-- c
-- 1
-- 2
SELECT c FROM t WHERE lower LIKE '%OË%';
-- c
-- 4
SELECT c FROM t WHERE lower = 'PAVEL';
-- c
-- 1
SELECT c FROM t WHERE tags LIKE 'error';
-- c
-- 1
-- 4
SELECT c FROM t WHERE tags LIKE 'http.path';
-- c
-- 2
SELECT c FROM t WHERE tags LIKE 'http.path=/api';
-- c
-- 1
SELECT c FROM t WHERE tags LIKE 'http.path=/api%';
-- c
-- 1
-- 2
SELECT c FROM t WHERE tags LIKE 'err';
-- c
-- (no rows)
SELECT c FROM t WHERE tags LIKE '░';
-- c
-- (no rows)
SELECT c FROM t WHERE tags LIKE 'error' AND n > 1 ALLOW FILTERING;
-- c
-- 4
SELECT c FROM t WHERE tags = 'error' ALLOW FILTERING;
-- c
-- 4
SELECT c FROM t WHERE words LIKE 'fox';
-- c
-- 1
-- 2
SELECT c FROM t WHERE words LIKE 'quick';
-- c
-- 1
SELECT c FROM t WHERE words LIKE 'it''s';
-- c
-- 2
SELECT c FROM t WHERE words LIKE '3.5';
-- c
-- 3
SELECT c FROM t WHERE words LIKE 'bro%';
-- c
-- 1
-- 4
SELECT c FROM t WHERE words LIKE 'dogs brown';
-- c
-- 4
SELECT c FROM t WHERE words LIKE 'brown cats';
-- c
-- (no rows)
SELECT c FROM t WHERE bio LIKE 'QUICK';
-- c
-- 1
-- 2
SELECT c FROM t WHERE bio LIKE '%OG%';
-- c
-- 3
-- 4
SELECT c FROM t WHERE bio LIKE '%ick';
-- c
-- 1
-- 2
SELECT c FROM t WHERE bio LIKE '%ow fo%';
-- c
-- 1
UPDATE t SET tags = '░other░' WHERE k = 1 AND c = 1;
-- OK
SELECT c FROM t WHERE tags LIKE 'error';
-- c
-- 4

# Options that are refused.
CREATE CUSTOM INDEX ON t (plain) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'mode': 'SUFFIX'};
-- error config: Incorrect index mode: SUFFIX
CREATE CUSTOM INDEX ON t (plain) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'mode': 'SPARSE'};
-- UPDATED TABLE ks.t
CREATE CUSTOM INDEX ON t (plain) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'analyzer_class': 'com.example.Mine'};
-- error config: Invalid analyzer class option specified [com.example.Mine]
CREATE CUSTOM INDEX ON t (n) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'analyzer_class': 'org.apache.cassandra.index.sasi.analyzer.StandardAnalyzer'};
-- error config: StandardAnalyzer does not support type int
CREATE CUSTOM INDEX ON t (plain) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'analyzer_class': 'org.apache.cassandra.index.sasi.analyzer.DelimiterAnalyzer', 'delimiter': '--'};
-- error config: the delimiter must be one character, not '--'
CREATE CUSTOM INDEX ON t (plain) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'analyzer_class': 'org.apache.cassandra.index.sasi.analyzer.NonTokenizingAnalyzer', 'normalize_lowercase': 'true', 'normalize_uppercase': 'true'};
-- error config: an analyzer cannot convert to both lower case and upper case
CREATE CUSTOM INDEX ON t (plain) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'analyzed': 'yes'};
-- error config: Illegal value for boolean option 'analyzed': yes

# ASCII folding changes Latin letters and punctuation, and no other script.
CREATE TABLE u (k int, c int, name text, names set<text>, ip inet, PRIMARY KEY (k, c));
-- CREATED TABLE ks.u
CREATE CUSTOM INDEX ON u (name) USING 'storageattachedindex' WITH OPTIONS = {'case_sensitive': 'false', 'normalize': 'true', 'ascii': 'true'};
-- UPDATED TABLE ks.u
CREATE INDEX ON u (names) USING 'SAI' WITH OPTIONS = {'ascii': 'true'};
-- UPDATED TABLE ks.u
CREATE INDEX ON u (ip) USING 'sai';
-- UPDATED TABLE ks.u
INSERT INTO u (k, c, name, names, ip) VALUES (1, 1, 'Łódź', {'Łódź'}, '10.0.0.1');
-- OK
INSERT INTO u (k, c, name, names, ip) VALUES (1, 2, 'Ærø', {'Ærø'}, '10.0.0.200');
-- OK
INSERT INTO u (k, c, name, names, ip) VALUES (1, 3, 'L’Aquila', {'L’Aquila'}, 'a00:5::1');
-- OK
INSERT INTO u (k, c, name, names, ip) VALUES (1, 4, 'Йорк', {'Йорк'}, '::1');
-- OK
INSERT INTO u (k, c, name, names, ip) VALUES (1, 5, 'ᴀb', {'ᴀb'}, '11.0.0.0');
-- OK
SELECT c FROM u WHERE name = 'lodz';
-- c
-- 1
SELECT c FROM u WHERE name = 'AERO';
-- c
-- 2
SELECT c FROM u WHERE name = 'l''aquila';
-- c
-- 3
SELECT c FROM u WHERE name = 'иорк';
-- c
-- (no rows)
SELECT c FROM u WHERE name = 'йорк';
-- c
-- 4
SELECT c FROM u WHERE name = 'ᴀb';
-- c
-- 5
SELECT c FROM u WHERE names CONTAINS 'AEro';
-- c
-- 2
SELECT c FROM u WHERE name LIKE 'lo%';
-- c
-- 1

# An index orders the address a.b.c.d as ::ffff:a.b.c.d. A bound must hold in the order of the bytes, too.
SELECT c FROM u WHERE ip >= '10.0.0.0' AND ip <= '10.0.0.255';
-- c
-- 1
-- 2
SELECT c FROM u WHERE ip > '10.0.0.1' AND ip < '11.0.0.0';
-- c
-- 2
SELECT c FROM u WHERE ip >= '0.0.0.0' AND ip <= '255.255.255.255';
-- c
-- 1
-- 2
-- 5
SELECT c FROM u WHERE ip >= 'a00::' AND ip < 'b00::';
-- c
-- 3
SELECT c FROM u WHERE ip > '10.0.0.200';
-- c
-- 5
SELECT c FROM u WHERE ip < '10.0.0.200';
-- c
-- 1
-- 4
SELECT c FROM u WHERE ip = '::ffff:10.0.0.1';
-- c
-- 1
SELECT c FROM u WHERE ip IN ('::1', '11.0.0.0');
-- c
-- 4
-- 5
SELECT index_name, table_name, column_name, is_queryable, is_building, is_string FROM system_views.sai_column_indexes WHERE keyspace_name = 'ks';
-- index_name | table_name | column_name | is_queryable | is_building | is_string
-- 'u_ip_idx' | 'u' | 'ip' | true | false | false
-- 'u_name_idx' | 'u' | 'name' | true | false | true
-- 'u_names_idx' | 'u' | 'names' | true | false | true

# An index that ignores case finds rows of several clustering prefixes, so their first row need not have the extreme.
CREATE TABLE folded (k int, name text, c int, PRIMARY KEY (k, name, c));
-- CREATED TABLE ks.folded
CREATE INDEX ON folded (name) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'};
-- UPDATED TABLE ks.folded
INSERT INTO folded (k, name, c) VALUES (1, 'A', 5);
-- OK
INSERT INTO folded (k, name, c) VALUES (1, 'a', 1);
-- OK
SELECT min(c) FROM folded WHERE name = 'a';
-- system.min(c)
-- 1
